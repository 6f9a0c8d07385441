// Passes the cancellation of a worker to the functions that it calls. A worker never pauses, because it holds a slot.
#pragma once

#include <cstdint>

#include "orrery/base/work_limits.h"
#include "orrery/runtime/context.h"

namespace orrery::sql {

class WorkerGuard final : public WorkGuard {
 public:
  explicit WorkerGuard(const runtime::Context& context) : context_(context) {}
  Status Check(uint64_t) override { return context_.Check(); }
  uint64_t UnchargedBytes() const override { return 0; }  // its batches are charged by the statement

 private:
  const runtime::Context& context_;
};

}  // namespace orrery::sql
