// SequenceCounters: the numbers of all sequences that this node gives out (docs/design/indexes.md, "Sequences").
//
// A counter is one key behind its sequence's storage. The node takes a block of numbers in one write and gives them out
// in order to whoever asks. Numbers are given under a `right`: something that lives as long as nobody else may change
// the counter but by taking later numbers (a lease on the descriptor, or a transaction's own version of it). Under
// another right the rest of a block counts only once the counter's epoch has been looked at. Thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/container/flat_hash_map.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/types/sequence_source.h"

namespace orrery::sql {

// docs/formats/catalog.md. No record: the sequence is as new.
struct SequenceRecord {
  uint64_t epoch = 0;      // +1 whenever the counter is set
  int64_t last = 0;        // of all numbers that nodes have taken
  bool is_called = false;  // false: `last` itself comes next
  friend bool operator==(const SequenceRecord&, const SequenceRecord&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, epoch);
    v(2, last);
    v(3, is_called);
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

  // Both must outlive it.
  SequenceCounters(runtime::Runtime& runtime, kv::Database& db) : runtime_(runtime), db_(db) {}

  StatusOr<int64_t> Next(const runtime::Context& context, const Table& sequence, const Right& right);
  StatusOr<SequenceState> Read(const runtime::Context& context, const Table& sequence);
  // Precondition: no other node has a right to the sequence, nor will get one before this returns.
  Status Set(const runtime::Context& context, const Table& sequence, const SequenceState& state);
  // Gives the rest of the node's block back if no other node has taken numbers since; else they are lost.
  void GiveBack(const runtime::Context& context, DescriptorId storage);
  void GiveBackAll(const runtime::Context& context);
  // Nobody can address the storage any more.
  void Forget(DescriptorId storage);

 private:
  struct Counter {
    runtime::Mutex mutex{"sequence_counter"};
    runtime::CondVar idle;
    bool busy ABSL_GUARDED_BY(mutex) = false;  // somebody works on the record, and alone may change what follows
    Right right ABSL_GUARDED_BY(mutex);
    int64_t next ABSL_GUARDED_BY(mutex) = 0;
    int64_t increment ABSL_GUARDED_BY(mutex) = 1;
    uint64_t left ABSL_GUARDED_BY(mutex) = 0;
    SequenceRecord given ABSL_GUARDED_BY(mutex);  // what the record would be if the rest had not been taken
    std::optional<SequenceRecord> stored;         // the record as this node last wrote it
    uint64_t block_size = 0;
    MonoTime block_time;
  };
  using CounterPtr = std::shared_ptr<Counter>;
  class Work;  // makes a counter busy for its lifetime

  CounterPtr Find(DescriptorId storage);
  // These with the counter busy.
  Status Refill(const runtime::Context& context, Counter& counter, const Table& sequence, const Right& right);
  Status TakeBlock(const runtime::Context& context, Counter& counter, const Table& sequence, const Right& right);
  void ChooseSize(Counter& counter, const Table& sequence) const;
  StatusOr<bool> Replace(const runtime::Context& context, DescriptorId storage, const SequenceRecord& expected,
                         const SequenceRecord& record);

  runtime::Runtime& runtime_;
  kv::Database& db_;
  runtime::Mutex mutex_{"sequence_counters"};
  absl::flat_hash_map<uint64_t, CounterPtr> counters_ ABSL_GUARDED_BY(mutex_);  // by storage
};

}  // namespace orrery::sql
