// Salvage rebuilds a cluster from the stores that survived the loss of a majority (docs/design/zones.md). Every part of
// the key space becomes a new range with one replica, on the store that has its newest data.
#pragma once

#include <map>

#include "orrery/kv/api/descriptor.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::kv {

struct SurvivingReplica {
  RangeDescriptor descriptor;
  RaftTerm last_term;  // of the part of its log that can be replayed
  RaftIndex last_index;
  Timestamp newest_write;
  bool is_corrupt = false;
  std::string log_terms;  // encoded; decides joint entries
  template <class V>
  void Visit(V& v) {
    v(1, descriptor);
    v(2, last_term);
    v(3, last_index);
    v(4, newest_write);
    v(5, is_corrupt);
    v(6, log_terms);
  }
};

struct StoreSurvey {
  NodeId node;
  StoreId store;
  std::vector<SurvivingReplica> replicas;
  uint64_t last_range_id = 0;
  template <class V>
  void Visit(V& v) {
    v(1, node);
    v(2, store);
    v(3, replicas);
    v(4, last_range_id);
  }
};

enum class RangeLoss : uint8_t {
  kNone = 0,          // a majority survived
  kRecentWrites = 1,  // may be missing
  kEverything = 2,    // no replica survived, so the range starts empty
};

struct SalvagedRange {
  RangeDescriptor descriptor;
  SurvivingReplica source;  // on the same store; it may cover more
  RangeLoss loss = RangeLoss::kNone;
  template <class V>
  void Visit(V& v) {
    v(1, descriptor);
    v(2, source);
    v(3, loss);
  }
};

// Only reads. The result is exact if no node runs on the store.
StatusOr<StoreSurvey> SurveyStore(const storage::Engine& engine, NodeId node, StoreId store);

// Ranges in key order that cover all keys. Pure. Precondition: there is a survivor.
std::vector<SalvagedRange> PlanSalvage(const std::vector<StoreSurvey>& survivors);
// FailedPrecondition if range 1 or a part of the catalog is lost.
Status CheckSalvageable(const std::vector<SalvagedRange>& plan);

// The plan for a store that is the only survivor, on which no node runs. It completes interrupted snapshots first.
// FailedPrecondition unless the store has a replica for every key.
StatusOr<std::vector<SalvagedRange>> PlanSalvageOfStore(storage::Engine& engine, NodeId node, StoreId store);

// Changes to the records of range 1, by name.
struct SalvagedRecords {
  std::map<std::string, uint64_t> skipped_ids;  // counters, which lost replicas may have advanced
  std::vector<std::string> deleted;
};

// Does one store's part, while no node runs on it. Atomic and synced.
Status ApplySalvage(storage::Engine& engine, NodeId node, const std::vector<SalvagedRange>& plan,
                    const SalvagedRecords& records);

}  // namespace orrery::kv
