// LoadHistory turns the stores' reports into the rates and split keys that the allocator needs. It remembers only
// ranges that had requests recently. Pure; not thread-safe.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "kv/placement/split_keys.h"
#include "orrery/kv/api/range_control.h"
#include "orrery/kv/placement/allocator.h"
#include "orrery/kv/placement/balancer.h"

namespace orrery::kv {

class LoadHistory {
 public:
  // A range is warm, and does not merge, until it has had no load for `cool_down`.
  LoadHistory(MonoTime now, Duration cool_down) : began_(now), updated_(now), cool_down_(cool_down) {}

  // Adds one report of each store. Returns the ranges that were reported or have load, by start key.
  std::vector<AllocatorRange> Update(MonoTime now, std::map<NodeId, RangeCommandResult> reports);
  std::vector<RangeId> WellSampled() const;
  // Fills in the rates and the hottest key.
  void Describe(RangeSummary& range) const;

 private:
  // An average in which older counts weigh less.
  struct Average {
    RangeRates counts;
    double seconds = 0;
    void Add(const RangeRates& more, double elapsed, double horizon);
    RangeRates Rates() const;
  };
  struct Entry {
    AllocatorRange range;  // as last reported
    RangeRates latest;     // the counts of this round
    Average recent;
    Average lasting;
    std::deque<RequestSample> samples;
    size_t new_samples = 0;  // since `keys` were computed
    SplitKeys keys;
    MonoTime requested;
    MonoTime warm_until;
    MonoTime used_until;
  };

  void Record(MonoTime now, const AllocatorRange& range, RangeActivity& activity);
  void CountCommits(const std::map<NodeId, RangeCommandResult>& reports);
  void Advance(MonoTime now, Entry& entry) const;
  AllocatorRange Summarize(MonoTime now, Entry& entry) const;

  MonoTime began_;
  MonoTime updated_;
  Duration cool_down_;
  std::map<RangeId, Entry> entries_;
};

AllocatorRange ToAllocatorRange(const RangeActivity& activity, NodeId leaseholder);

}  // namespace orrery::kv
