// Interprets --workload, --schema and --isolation of `dbserver sim`.
#pragma once

#include <string>

#include "orrery/base/status.h"
#include "simulator/run.h"

namespace orrery::cli {

struct WorkloadChoice {
  std::string workload = "bank";  // a name; with a schema, a file
  std::string schema;
  std::string isolation;
};

// The built-in names, separated by commas.
std::string SimWorkloadNames();
// Sets the workload of `options`. InvalidArgument for an unknown name, or a file that is unreadable or malformed.
Status ChooseWorkload(const WorkloadChoice& choice, RunOptions& options);
// The choice as options for a shell, with a leading space.
std::string ReplayOptions(const WorkloadChoice& choice);

}  // namespace orrery::cli
