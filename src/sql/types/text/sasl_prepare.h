// SASLprep (RFC 4013): the same password, typed in different ways, becomes the same text. Pure function.
#pragma once

#include <string>
#include <string_view>

namespace orrery::sql {

// As PostgreSQL's server and libpq have it: a text that RFC 4013 forbids, or that is no UTF-8, stays as it is.
std::string SaslPrepare(std::string_view password);

}  // namespace orrery::sql
