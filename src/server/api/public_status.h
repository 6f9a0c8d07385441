// The state of the cluster without data of tables, for callers that have not logged in as a superuser. Pure functions.
#pragma once

#include <string>
#include <string_view>

#include "orrery/server/admin_messages.h"

namespace orrery::server {

// The reason of a condition without the error that it quotes, if that error may contain keys or values of rows.
std::string PublicReason(std::string_view condition, std::string_view reason);

// Replaces reasons by PublicReason. A range boundary within an index keeps its table and index, followed by
// "<hidden N>": boundaries remain distinct and in order, and each range still ends where the next one starts.
void HideRowData(StatusResponse& status);

}  // namespace orrery::server
