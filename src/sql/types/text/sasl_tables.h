// Characters as SASLprep (RFC 4013) tells them apart. Sorted, for binary search.
#pragma once

#include <span>

#include "sql/types/text/unicode_tables.h"

namespace orrery::sql {

std::span<const CodeRange> SaslSpaces();     // become a plain one
std::span<const CodeRange> SaslIgnored();    // become nothing
std::span<const CodeRange> SaslForbidden();  // in what has come out, those included that Unicode 3.2 did not have
std::span<const CodeRange> SaslRightToLeft();
std::span<const CodeRange> SaslLeftToRight();

}  // namespace orrery::sql
