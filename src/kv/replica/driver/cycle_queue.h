// CycleQueue decides which ranges each cycle of the driver takes (docs/design/replica.md, "The Raft driver"). It is
// pure, and the driver's mutex guards it.
//
// Invariants:
//  1. A range is in at most one cycle. Work that arrives meanwhile makes it ready again when that cycle ends.
//  2. An exclusive cycle is the only one that runs. Once one is wanted, no shared cycle begins.
//  3. All parts of a joint commit are in one cycle (T31). While it waits for one of its ranges, the others are reserved
//     for it, so it does not starve.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "kv/replica/driver/driven_range.h"

namespace orrery::kv {

struct JointPart {
  std::shared_ptr<DrivenRange> range;
  std::shared_ptr<Proposal> proposal;
};

struct CycleWork {
  std::vector<std::shared_ptr<DrivenRange>> ranges;
  std::vector<std::vector<JointPart>> commits;  // their ranges are among `ranges`
  bool is_exclusive = false;
};

class CycleQueue {
 public:
  // A cycle has a fixed cost, so ready ranges are not divided into smaller shares than this.
  static constexpr size_t kShareMin = 4;

  // With one worker, every cycle is exclusive.
  explicit CycleQueue(size_t workers) : has_one_worker_(workers == 1) {}

  void Add(std::shared_ptr<DrivenRange> range);
  void AddExclusive(std::shared_ptr<DrivenRange> range);
  void AddCommit(std::vector<JointPart> parts) { commits_.push_back(std::move(parts)); }

  // False: Take would return no range.
  bool MayBegin() const;
  // The work of a new cycle, leaving equal shares to `idle` other workers. Without ranges, no cycle begins.
  CycleWork Take(size_t idle);
  void End(const CycleWork& work);
  size_t running() const { return running_; }

 private:
  void TakeCommits(CycleWork& work);
  void TakeRange(const std::shared_ptr<DrivenRange>& range, CycleWork& work) const;

  const bool has_one_worker_;
  std::vector<std::shared_ptr<DrivenRange>> ready_;  // exactly the ranges that are due and not driven, oldest first
  std::vector<std::vector<JointPart>> commits_;      // oldest first
  bool wants_exclusive_ = false;
  bool runs_exclusive_ = false;
  size_t running_ = 0;
  uint64_t selection_ = 0;  // counts the calls of Take
};

}  // namespace orrery::kv
