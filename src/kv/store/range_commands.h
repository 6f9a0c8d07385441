// RangeCommands executes the commands of kv/api/range_control.h on a store. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>

#include "kv/replica/load_sampler.h"
#include "kv/store/store_part.h"

namespace orrery::kv {

class RangeChanger;
class ReplicateQueue;

class RangeCommands : public StorePart {
 public:
  RangeCommands(PartHost& store, RangeChanger& changer, ReplicateQueue& replicate_queue)
      : StorePart(store), changer_(changer), replicate_queue_(replicate_queue) {}

  StatusOr<RangeCommandResult> Run(const runtime::Context& context, const RangeCommand& command);
  // A commit over several ranges passes through this gateway.
  void RecordCommit(const BatchRequest& batch) {
    commits_.Record([&](uint32_t) { return SampleCommit(batch); });
  }

 private:
  RangeActivity Describe(const Replica& replica) const;
  RangeCommandResult List(const Span& span) const;
  RangeCommandResult Report(const RangeCommand& command);
  Status Change(const runtime::Context& context, const ReplicaPtr& replica, const RangeCommand& command,
                NodeId& continue_at);
  Status Relocate(const runtime::Context& context, const ReplicaPtr& replica, const RangeCommand& command,
                  NodeId& continue_at);

  CommitSampler commits_;
  std::atomic<int64_t> reported_ns_{0};
  RangeChanger& changer_;
  ReplicateQueue& replicate_queue_;
};

}  // namespace orrery::kv
