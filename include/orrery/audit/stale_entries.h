// Corrects the index entries that older releases have computed differently (docs/design/verification.md).
#pragma once

#include <functional>

#include "orrery/audit/audit.h"

namespace orrery::audit {

// A node's task. Once no older node remains, the responsible node visits each expression and partial index.
// Returns when that is done, or when the context ends.
void CorrectStaleEntries(const runtime::Context& context, const Sources& sources,
                         const std::function<bool()>& is_responsible);

}  // namespace orrery::audit
