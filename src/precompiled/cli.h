// base.h and the libraries of the command lines.
#pragma once

#include <CLI/CLI.hpp>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "orrery/runtime/threads_runtime.h"
#include "orrery/server/admin_messages.h"
#include "precompiled/base.h"
