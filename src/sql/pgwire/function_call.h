// The FunctionCall message, by which drivers use large objects.
#pragma once

#include <string>
#include <string_view>

#include "orrery/sql/session/client_session.h"

namespace orrery::sql::pgwire {

// Appends the FunctionCallResponse. After an error the caller must fail the transaction.
Status RunFunctionCall(const runtime::Context& context, ClientSession& session, std::string_view body,
                       std::string& out);

}  // namespace orrery::sql::pgwire
