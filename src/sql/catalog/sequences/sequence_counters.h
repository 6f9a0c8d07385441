// SequenceCounters: the numbers of all sequences that this node gives out (docs/design/indexes.md, "Sequences").
//
// A counter is one key behind its sequence's storage. The node reserves a block of numbers in one write and hands them
// out in order. Uniqueness depends only on that conditional write. Thread-safe.
//
// With Next, each node has a block. Numbers are given under a `right`: something that lives as long as nobody else may
// change the counter but by taking later numbers (a lease on the descriptor, or a transaction's own version of it).
// Under another right the rest of a block counts only once the counter's epoch has been checked.
//
// Once half of a block is used, the next one can be reserved in the background. Invariant: that write follows the
// record only within the epoch of the current block, so it never consumes the values that a later setval has chosen.
//
// With NextAsHolder, only the node that the record names has a block (I29). Its lease begins before it reads or writes
// such a record. A node that replaces the holder without its consent lets a whole lease pass after doing so.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/types/sequence_source.h"

namespace orrery::sql {

// docs/formats/catalog.md. No record: the sequence is as new.
struct SequenceRecord {
  uint64_t epoch = 0;      // +1 whenever the counter is set
  int64_t last = 0;        // of all numbers that nodes have taken
  bool is_called = false;  // false: `last` itself comes next
  NodeId holder = {};
  bool is_contested = false;  // the lease of a previous holder may not have ended
  uint64_t revision = 0;      // +1 with each write by a holder, so that no record recurs
  friend bool operator==(const SequenceRecord&, const SequenceRecord&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, epoch);
    v(2, last);
    v(3, is_called);
    v(4, holder);
    v(5, is_contested);
    v(6, revision);
  }
};
std::string SequenceKey(DescriptorId storage);

// Consecutive numbers of a sequence.
struct SequenceBlock {
  int64_t first = 0;
  uint64_t count = 0;
  int64_t last = 0;
};
// Those that follow `state`, at most `wanted`. 2200H at the end of a sequence that does not cycle. Pure.
StatusOr<SequenceBlock> NextBlock(const Table& sequence, const SequenceRecord& state, uint64_t wanted);

class SequenceCounters {
 public:
  using Right = std::shared_ptr<const void>;

  enum class Reserving : uint8_t { kOnDemand, kAhead };
  struct Demand {
    uint64_t count = 1;
    NodeId gateway;           // only for its own sessions does a node become the holder uninvited
    NodeId unreachable = {};  // a holder that may be replaced
  };
  struct Drawn {
    SequenceRun run;  // empty if this node is not the holder
    NodeId holder;
  };
  struct Seen {
    SequenceState state;  // the end of the last block, unless that is this node's
    NodeId holder;
  };

  // The runtime and the database must outlive it.
  SequenceCounters(runtime::Runtime& runtime, kv::Database& db, const CatalogOptions& options)
      : runtime_(runtime), db_(db), self_(options.node), planted_(options.planted) {}

  // Both may return fewer values than were requested.
  StatusOr<SequenceRun> Next(const runtime::Context& context, const Table& sequence, const Right& right, uint64_t count,
                             Reserving reserving = Reserving::kOnDemand);
  StatusOr<Drawn> NextAsHolder(const runtime::Context& context, const Table& sequence, const Demand& demand);
  // Puts the end of a run back, unless later values have been drawn. Precondition: its first value was used.
  void Return(const SequenceRun& unused);
  StatusOr<Seen> Read(const runtime::Context& context, const Table& sequence);
  // Precondition: no other node has a right to the sequence, nor will get one before this returns.
  Status Set(const runtime::Context& context, const Table& sequence, const SequenceState& state);
  // Gives the rest of the node's block back if no other node has taken numbers since; else they are lost.
  void GiveBack(const runtime::Context& context, DescriptorId storage);
  void GiveBackAll(const runtime::Context& context);
  // Nobody can address the storage any more.
  void Forget(DescriptorId storage);
  // Serves Reserving::kAhead until the group is cancelled. At other times, all blocks are reserved on demand.
  void StartReservingAhead(runtime::TaskGroup& group);

 private:
  struct Counter;
  using CounterPtr = std::shared_ptr<Counter>;
  class Work;  // makes a counter busy for its lifetime
  struct Reservation;
  struct Order {
    CounterPtr counter;
    TablePtr sequence;
    uint64_t epoch = 0;
    uint64_t size = 0;
  };

  CounterPtr Find(DescriptorId storage);
  CounterPtr FindExisting(DescriptorId storage);
  // Precondition: the caller holds the counter's mutex, and has just drawn from it.
  std::optional<Order> PlanAhead(const CounterPtr& counter, const Table& sequence);
  void Submit(Order order);
  Status ServeOrders(const runtime::Context& context);
  void Fulfil(const runtime::Context& context, const Order& order);
  StatusOr<std::optional<Reservation>> TakeAhead(const runtime::Context& context, const Order& order);
  // These with the counter busy.
  Status Refill(const runtime::Context& context, Counter& counter, const Table& sequence, const Right& right);
  Status TakeBlock(const runtime::Context& context, Counter& counter, const Table& sequence);
  StatusOr<NodeId> Hold(const runtime::Context& context, Counter& counter, const Table& sequence, const Demand& demand);
  Status Depose(const runtime::Context& context, DescriptorId storage, SequenceRecord record);
  Status Reserve(const runtime::Context& context, Counter& counter, const Table& sequence,
                 const std::optional<SequenceRecord>& record);
  Status Release(const runtime::Context& context, Counter& counter, NodeId successor);
  void ChooseSize(Counter& counter, const Table& sequence) const;
  StatusOr<std::optional<SequenceRecord>> Load(const runtime::Context& context, DescriptorId storage);
  StatusOr<bool> Replace(const runtime::Context& context, DescriptorId storage,
                         const std::optional<SequenceRecord>& expected, const SequenceRecord& record);

  runtime::Runtime& runtime_;
  kv::Database& db_;
  const NodeId self_;
  const kv::PlantedBug planted_;
  runtime::Mutex mutex_{"sequence_counters"};
  absl::flat_hash_map<uint64_t, CounterPtr> counters_ ABSL_GUARDED_BY(mutex_);  // by storage
  runtime::CondVar ordered_;
  std::vector<Order> orders_ ABSL_GUARDED_BY(mutex_);
  bool takes_orders_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace orrery::sql
