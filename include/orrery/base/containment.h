// Containment limits the damage of a bug in the SQL layers to the work that hit it (docs/design/sql.md).
//
// Inside Contain(), a failed assertion of the SQL layers or of StatusOr, or an exception of the standard library,
// unwinds the stack. Any other failed assertion ends the process. So do all of them while no Containment exists, as in
// unit tests and the simulator. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "orrery/base/status.h"
#include "orrery/base/task_state.h"

namespace orrery {

struct InternalFailure {
  std::string message;
  std::string stack;       // one function a line; empty for an exception
  uint64_t statement = 0;  // TaskState::statement
};

// At most one exists in a process. It must outlive the tasks that call Contain().
class Containment {
 public:
  using Report = std::function<void(const InternalFailure&)>;
  explicit Containment(Report report);
  ~Containment();
  Containment(const Containment&) = delete;
  Containment& operator=(const Containment&) = delete;

 private:
  const Report report_;
};

// XX000 if `work` was unwound. The objects that it was changing may then be inconsistent, and must be discarded.
Status Contain(absl::FunctionRef<void()> work);
// The same, but otherwise returns the result of `work`.
Status ContainStatus(absl::FunctionRef<Status()> work);

// Every failure in `work` ends the process, even inside Contain(). An exception leaves the flag unset to show it.
template <class Work>
auto Uncontained(const Work& work) {
  const bool was_contained = std::exchange(CurrentTask().is_contained, false);
  auto result = work();
  CurrentTask().is_contained = was_contained;
  return result;
}

uint64_t ContainedFailureCount();

// From now on, a fatal signal writes the stack and the statement's fingerprint to standard error.
void ReportCrashes();

}  // namespace orrery
