// Transactions of one batch for whoever may write up to a moment only, as somebody else may go on from then.
#pragma once

#include <string_view>

#include "orrery/kv/client/database.h"

namespace orrery::kv {

// RunAlone (loader.h) with a limit, which each attempt evaluates. An empty one means that there is no limit.
Status RunAloneBefore(const runtime::Context& context, Database& db, std::string_view name, Batch& batch,
                      const CommitLimit& limit);

}  // namespace orrery::kv
