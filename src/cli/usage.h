// What the process and its store's disk have just now.
#pragma once

#include <string>

#include "orrery/server/node.h"

namespace orrery::cli {

monitoring::NodeUsage ReadUsage(const std::string& store);

}  // namespace orrery::cli
