// MvccGcQueue removes the versions that no read may want any more (I18, T25; docs/design/replica.md, "Garbage
// collection"). Thread-safe; Run is the body of one task.
//
// Invariant: the GC threshold passes no protected timestamp. If those are unknown, nothing is collected.
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <vector>

#include "kv/store/store_part.h"
#include "kv/store/write_admission.h"

namespace orrery::kv {

class MvccGcQueue : public StorePart {
 public:
  MvccGcQueue(PartHost& store, WriteAdmission& admission) : StorePart(store), admission_(admission) {}

  void Run(const runtime::Context& context);
  // The range's versions must be readable from this timestamp on.
  StatusOr<Timestamp> ThresholdOf(const runtime::Context& context, const RangeDescriptor& range);
  void AddMetrics(StoreMetrics& metrics) const;

 private:
  // Of a range with old versions. It survives the moves of the lease.
  struct Progress {
    MonoTime seen;     // with old versions, for the first time
    Timestamp walked;  // the threshold of this store's last complete walk
    std::optional<MonoTime> due;
  };
  struct Candidate {
    ReplicaPtr replica;
    Progress* progress;
    double score;
  };

  std::vector<Candidate> Rank(const runtime::Context& context);
  // The range is due from 1 on.
  double Score(const AppliedStateRecord& applied, const Progress& progress, Timestamp threshold) const;
  void Visit(const runtime::Context& context, const Candidate& candidate);
  // Returns the threshold up to which it has collected.
  StatusOr<Timestamp> Collect(const runtime::Context& context, Replica& replica);

  WriteAdmission& admission_;
  std::map<RangeId, Progress> progress_;  // of Run; each of its workers uses only the entry of its candidate
  std::atomic<int64_t> garbage_bytes_{0};
  std::atomic<int64_t> oldest_due_ns_{0};  // monotonic; 0: no range has remained due for a whole round
  std::atomic<uint64_t> failures_{0};
};

}  // namespace orrery::kv
