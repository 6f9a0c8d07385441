#include "server/restless.h"

#include <algorithm>
#include <map>

#include "orrery/base/hash.h"
#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/keys.h"
#include "orrery/runtime/runtime.h"
#include "orrery/storage/mvcc.h"

namespace orrery::server {
namespace {

// Any change may be refused, because the other nodes and the allocator make theirs at the same time.
class RangeShuffler {
 public:
  RangeShuffler(const runtime::Context& context, kv::Store& store, storage::Engine& engine, uint64_t seed)
      : context_(context), store_(store), engine_(engine), state_(seed) {}

  void Run() {
    while (context_.runtime().scheduler().SleepFor(context_, 50ms + int64_t(Below(200)) * 1ms).ok()) {
      const auto report = store_.RunCommand(context_, {.kind = Kind::kReportAll});
      if (!report.ok() || report->ranges.empty()) continue;
      const std::vector<kv::RangeActivity>& ranges = report->ranges;
      std::vector<const kv::RangeActivity*> used;
      for (const kv::RangeActivity& range : ranges) {
        if (!range.samples.empty() && range.descriptor.start >= kv::kTableDataStart) used.push_back(&range);
      }
      const bool is_crowded = Below(kLeasesMax) < ranges.size();
      if (is_crowded) Merge(ranges);
      else if (!used.empty()) Split(*Choose(used));
      MoveLease((used.empty() || Below(2) == 0 ? Choose(ranges) : *Choose(used)).descriptor);
    }
  }

 private:
  using Kind = kv::RangeCommand::Kind;
  static constexpr size_t kLeasesMax = 24;

  uint64_t Below(uint64_t bound) { return (state_ = Hash64("restless", state_)) % bound; }
  template <class T>
  const T& Choose(const std::vector<T>& items) {
    return items[Below(items.size())];
  }
  void Try(const kv::RangeCommand& command) {
    IgnoreError(store_.RunCommand(context_.WithTimeout(10s), command), "changes of ranges may refuse each other");
  }

  // At a stored key soon after one that was requested.
  void Split(const kv::RangeActivity& range) {
    const std::string& from = std::max(Choose(range.samples).key, range.descriptor.start);
    if (from >= range.descriptor.end) return;
    const auto distance = int64_t{1} << Below(16);
    const auto found = storage::MvccFindSplitKey(*engine_.NewSnapshot(), from, range.descriptor.end, distance);
    const std::string key = found.ok() ? found->value_or("") : "";
    if (!key.empty()) Try({.kind = Kind::kSplit, .range = range.descriptor.range, .keys = {key}});
  }

  void Merge(const std::vector<kv::RangeActivity>& ranges) {
    std::map<std::string_view, RangeId> by_end;
    for (const kv::RangeActivity& range : ranges) by_end[range.descriptor.end] = range.descriptor.range;
    std::vector<kv::RangeCommand> merges;
    for (const kv::RangeActivity& right : ranges) {
      const auto left = by_end.find(right.descriptor.start);
      if (!right.mergeable || left == by_end.end()) continue;
      merges.push_back({.kind = Kind::kMerge, .range = left->second, .right = right.descriptor.range, .force = true});
    }
    if (!merges.empty()) Try(Choose(merges));
  }

  // As a drain does it, without waiting for a moment in which the range has no locks.
  void MoveLease(const kv::RangeDescriptor& range) {
    kv::BatchRequest batch;
    batch.header.range = range.range;
    batch.header.generation = range.generation;
    batch.requests.emplace_back(kv::AdminTransferLeaseRequest{Choose(range.replicas).node});
    store_.Send(context_.WithTimeout(10s), batch);
  }

  const runtime::Context& context_;
  kv::Store& store_;
  storage::Engine& engine_;
  uint64_t state_;
};

}  // namespace

void RunRestlessly(const runtime::Context& context, kv::Store& store, storage::Engine& engine, uint64_t seed) {
  RangeShuffler(context, store, engine, seed).Run();
}

}  // namespace orrery::server
