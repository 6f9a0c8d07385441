// EVAL and SCRIPT (docs/design/cache.md, "Scripts"). Each takes its request and writes one reply.
#pragma once

#include "cache/commands.h"

namespace orrery::cache {

Status Eval(Call& call);
Status EvalSha(Call& call);
Status ScriptLoad(Call& call);
Status ScriptExists(Call& call);
Status ScriptFlush(Call& call);
Status ScriptKill(Call& call);

// Whether a script or an SQL statement may run it: it neither blocks nor concerns the connection.
bool MayRunNested(const Command& command);
// Runs the call's command for one of them, within KeepInHand.
Status RunNested(Call& call, const Command& command);

}  // namespace orrery::cache
