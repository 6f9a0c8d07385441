// `dbserver start --recovery`: the node takes no part in its cluster, and serves only `dbctl dr`.
#pragma once

#include <csignal>

#include "cli/commands.h"
#include "orrery/runtime/runtime.h"

namespace orrery::cli {

// FailedPrecondition if the store is half rewritten. Only recovery mode may open it then.
Status CheckNoUnfinishedRecovery(runtime::FileSystem& files, const std::string& store);

// True when dbctl asks for a normal start, false after a signal to stop. `signals` are blocked and include SIGUSR2.
StatusOr<bool> ServeRecovery(runtime::Runtime& runtime, const StartSettings& settings, const sigset_t& signals);

}  // namespace orrery::cli
