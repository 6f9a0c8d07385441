#include "sql/catalog/sequences/sequence_counters.h"

#include <algorithm>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/api/keys.h"

namespace orrery::sql {

namespace {

constexpr uint64_t kFirstBlock = 33;  // the number asked for and 32 more, as PostgreSQL logs them
constexpr uint64_t kBlockMax = 1 << 16;
// A block that is used up sooner is followed by a longer one, one that lasts longer by a shorter one.
constexpr Duration kShortBlock = 200ms;
constexpr Duration kLongBlock = 2s;

SequenceRecord InitialRecord(const Table& sequence) { return {.last = sequence.descriptor.sequence.start}; }

StatusOr<std::optional<SequenceRecord>> DecodeRecord(const kv::Batch& read) {
  const auto* const got = std::get_if<kv::GetResponse>(&read.responses[0]);
  if (got == nullptr) return DataLossError("malformed answer to a read");
  if (!got->value) return std::optional<SequenceRecord>();
  SequenceRecord record;
  RETURN_IF_ERROR(wire::Decode(*got->value, record).Annotate("counter of a sequence"));
  return std::optional(record);
}

}  // namespace

std::string SequenceKey(DescriptorId storage) {
  std::string key(kv::kTableDataStart);
  AppendIndexPrefix(key, storage.value(), 1);
  return key;
}

StatusOr<SequenceBlock> NextBlock(const Table& sequence, const SequenceRecord& state, uint64_t wanted) {
  using Wide = __int128;  // the sum may lie beyond int64
  const SequenceDescriptor& s = sequence.descriptor.sequence;
  const bool up = s.increment > 0;
  Wide first = state.last;
  if (state.is_called) {
    first += s.increment;
    if (up ? first > s.max : first < s.min) {
      if (!s.cycle) {
        const std::string end = up ? "maximum" : "minimum";
        return Status(Code::kOutOfRange, "2200H",
                      "nextval: reached " + end + " value of sequence \"" + sequence.name() + "\" (" +
                          std::to_string(up ? s.max : s.min) + ")");
      }
      first = up ? s.min : s.max;
    }
  }
  const Wide room = ((up ? s.max : s.min) - first) / s.increment;  // how many follow the first
  const auto more = uint64_t(std::min<Wide>(room, Wide(wanted) - 1));
  return SequenceBlock{int64_t(first), more + 1, int64_t(first + Wide(more) * s.increment)};
}

// ---------------------------------------------------------------------------------------------------------

class SequenceCounters::Work {
 public:
  // Precondition: the caller has found it idle and set `busy`.
  explicit Work(Counter& counter) : counter_(counter) {}
  ~Work() {
    runtime::MutexLock lock(counter_.mutex);
    counter_.busy = false;
    counter_.idle.NotifyAll();
  }
  Work(const Work&) = delete;
  Work& operator=(const Work&) = delete;

 private:
  Counter& counter_;
};

SequenceCounters::CounterPtr SequenceCounters::Find(DescriptorId storage) {
  runtime::MutexLock lock(mutex_);
  CounterPtr& counter = counters_[storage.value()];
  if (!counter) counter = std::make_shared<Counter>();
  return counter;
}

StatusOr<int64_t> SequenceCounters::Next(const runtime::Context& context, const Table& sequence, const Right& right) {
  const CounterPtr counter = Find(sequence.descriptor.storage);
  while (true) {
    {
      runtime::MutexLock lock(counter->mutex);
      RETURN_IF_ERROR(runtime::WaitUntil(context, counter->mutex, counter->idle,
                                         [&]()
                                             ABSL_EXCLUSIVE_LOCKS_REQUIRED(counter->mutex) { return !counter->busy; }));
      if (counter->left > 0 && counter->right == right) {
        const int64_t value = counter->next;
        // Beyond the last one there may be no such number.
        if (--counter->left > 0) counter->next += counter->increment;
        counter->given.last = value;
        counter->given.is_called = true;
        return value;
      }
      counter->busy = true;
    }
    const Work work(*counter);
    RETURN_IF_ERROR(Refill(context, *counter, sequence, right));
  }
}

Status SequenceCounters::Refill(const runtime::Context& context, Counter& counter, const Table& sequence,
                                const Right& right) {
  bool has_rest = false;
  {
    runtime::MutexLock lock(counter.mutex);
    has_rest = counter.left > 0;
  }
  if (has_rest) {  // of another right: it is still the node's unless the counter was set meanwhile
    kv::Batch read;
    read.Get(SequenceKey(sequence.descriptor.storage));
    RETURN_IF_ERROR(db_.Read(context, read));
    ASSIGN_OR_RETURN(const std::optional<SequenceRecord> record, DecodeRecord(read));
    runtime::MutexLock lock(counter.mutex);
    if (record && counter.stored && record->epoch == counter.stored->epoch) {
      counter.right = right;
      return OkStatus();
    }
    counter.left = 0;
  }
  return TakeBlock(context, counter, sequence, right);
}

void SequenceCounters::ChooseSize(Counter& counter, const Table& sequence) const {
  const MonoTime now = runtime_.clock().MonoNow();
  const Duration lasted = now - counter.block_time;
  if (counter.block_size == 0 || lasted > kLongBlock) {
    counter.block_size = std::max(kFirstBlock, counter.block_size / 2);
  } else if (lasted < kShortBlock) {
    counter.block_size = std::min(kBlockMax, counter.block_size * 2);
  }
  counter.block_size = std::max(counter.block_size, std::min(uint64_t(sequence.descriptor.sequence.cache), kBlockMax));
  counter.block_time = now;
}

// True if the record was `expected`, and is `record` now. Any error may mean so as well.
StatusOr<bool> SequenceCounters::Replace(const runtime::Context& context, DescriptorId storage,
                                         const SequenceRecord& expected, const SequenceRecord& record) {
  const std::unique_ptr<kv::Txn> txn = db_.Begin({.isolation = kv::IsolationLevel::kSerializable, .name = "sequence"});
  kv::Batch write;
  write.ConditionalPut(SequenceKey(storage), wire::Encode(record), wire::Encode(expected));
  const Status status = txn->RunAndCommit(context, write);
  if (kv::GetError<kv::ConditionFailedError>(status)) return false;
  RETURN_IF_ERROR(status);
  return true;
}

Status SequenceCounters::TakeBlock(const runtime::Context& context, Counter& counter, const Table& sequence,
                                   const Right& right) {
  ChooseSize(counter, sequence);
  SequenceRecord before;
  SequenceBlock block;
  const auto after = [&] { return SequenceRecord{before.epoch, block.last, true}; };
  bool taken = false;
  if (counter.stored) {  // as a rule nobody has come between: one round
    before = *counter.stored;
    ASSIGN_OR_RETURN(block, NextBlock(sequence, before, counter.block_size));
    const auto replaced = Replace(context, sequence.descriptor.storage, before, after());
    RETURN_IF_ERROR(context.Check());
    taken = replaced.ok() && *replaced;  // after an error these numbers may be lost, and no more than that
  }
  if (!taken) {
    RETURN_IF_ERROR(db_.RunTxn(context, "sequence", [&](kv::Txn& txn) -> Status {
      kv::Batch batch;
      batch.Get(SequenceKey(sequence.descriptor.storage), kv::LockStrength::kExclusive);
      RETURN_IF_ERROR(txn.Run(context, batch));
      ASSIGN_OR_RETURN(const std::optional<SequenceRecord> record, DecodeRecord(batch));
      before = record.value_or(InitialRecord(sequence));
      ASSIGN_OR_RETURN(block, NextBlock(sequence, before, counter.block_size));
      batch.Clear();
      batch.Put(SequenceKey(sequence.descriptor.storage), wire::Encode(after()));
      return txn.Run(context, batch);
    }));
  }
  runtime::MutexLock lock(counter.mutex);
  counter.stored = after();
  counter.given = before;
  counter.right = right;
  counter.next = block.first;
  counter.increment = sequence.descriptor.sequence.increment;
  counter.left = block.count;
  return OkStatus();
}

StatusOr<SequenceState> SequenceCounters::Read(const runtime::Context& context, const Table& sequence) {
  kv::Batch read;
  read.Get(SequenceKey(sequence.descriptor.storage));
  RETURN_IF_ERROR(db_.Read(context, read));
  ASSIGN_OR_RETURN(const std::optional<SequenceRecord> record, DecodeRecord(read));
  const SequenceRecord now = record.value_or(InitialRecord(sequence));
  const CounterPtr counter = Find(sequence.descriptor.storage);
  runtime::MutexLock lock(counter->mutex);
  RETURN_IF_ERROR(runtime::WaitUntil(context, counter->mutex, counter->idle,
                                     [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(counter->mutex) { return !counter->busy; }));
  const bool is_own = counter->stored == now;
  if (!is_own) return SequenceState{now.last, 0, now.is_called};
  return SequenceState{counter->given.last, int64_t(counter->left), counter->given.is_called};
}

Status SequenceCounters::Set(const runtime::Context& context, const Table& sequence, const SequenceState& state) {
  const CounterPtr counter = Find(sequence.descriptor.storage);
  {
    runtime::MutexLock lock(counter->mutex);
    RETURN_IF_ERROR(runtime::WaitUntil(context, counter->mutex, counter->idle,
                                       [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(counter->mutex) { return !counter->busy; }));
    counter->busy = true;
    counter->left = 0;
  }
  const Work work(*counter);
  counter->stored.reset();
  return db_.RunTxn(context, "set sequence", [&](kv::Txn& txn) -> Status {
    kv::Batch batch;
    batch.Get(SequenceKey(sequence.descriptor.storage), kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, batch));
    ASSIGN_OR_RETURN(const std::optional<SequenceRecord> record, DecodeRecord(batch));
    const SequenceRecord next{record ? record->epoch + 1 : 1, state.last_value, state.is_called};
    batch.Clear();
    batch.Put(SequenceKey(sequence.descriptor.storage), wire::Encode(next));
    return txn.Run(context, batch);
  });
}

void SequenceCounters::GiveBack(const runtime::Context& context, DescriptorId storage) {
  CounterPtr counter;
  {
    runtime::MutexLock lock(mutex_);
    const auto it = counters_.find(storage.value());
    if (it == counters_.end()) return;
    counter = it->second;
    counters_.erase(it);
  }
  SequenceRecord given;
  {
    runtime::MutexLock lock(counter->mutex);
    if (!runtime::WaitUntil(context, counter->mutex, counter->idle,
                            [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(counter->mutex) { return !counter->busy; })
             .ok())
      return;
    if (counter->left == 0 || !counter->stored) return;
    counter->busy = true;
    counter->left = 0;
    given = counter->given;
  }
  const Work work(*counter);
  const SequenceRecord stored = *counter->stored;
  counter->stored.reset();
  // A failure costs the numbers, as another node's block in between does.
  (void)Replace(context, storage, stored, given).ok();
}

void SequenceCounters::Forget(DescriptorId storage) {
  runtime::MutexLock lock(mutex_);
  counters_.erase(storage.value());
}

void SequenceCounters::GiveBackAll(const runtime::Context& context) {
  std::vector<uint64_t> storages;
  {
    runtime::MutexLock lock(mutex_);
    for (const auto& [storage, counter] : counters_) storages.push_back(storage);
  }
  std::sort(storages.begin(), storages.end());
  for (const uint64_t storage : storages) GiveBack(context, DescriptorId(storage));
}

}  // namespace orrery::sql
