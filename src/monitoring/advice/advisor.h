// Advice for the reader's database, based on the statements and tables that the reader may see.
#pragma once

#include <vector>

#include "orrery/monitoring/monitor_views.h"

namespace orrery::monitoring {

StatusOr<std::vector<Advice>> Advise(const ViewRead& read);

}  // namespace orrery::monitoring
