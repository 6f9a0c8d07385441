#include "sql/catalog/sequences/sequence_counters.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/api/keys.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/runtime/probe.h"
#include "orrery/sql/catalog/sequence_holders.h"

namespace orrery::sql {

namespace {

constexpr uint64_t kFirstBlock = 33;  // the number asked for and 32 more, as PostgreSQL logs them
constexpr uint64_t kBlockMax = 1 << 16;
// A block that is used up sooner is followed by a longer one, one that lasts longer by a shorter one.
constexpr Duration kShortBlock = 200ms;
constexpr Duration kLongBlock = 2s;
// Where a reservation is slow, these multiples of its duration apply instead, so that half a block outlasts it.
constexpr int kShortBlockReservations = 4;
constexpr int kLongBlockReservations = 16;
constexpr Duration kReserveAheadTimeout = 30s;
// All releases must agree on the lease. The wait also covers the drift of monotonic clocks.
constexpr Duration kHolderLease = 400ms;
constexpr Duration kHolderLeaseWait = 500ms;
// Replacing a holder leaves a gap, so a connection that has broken gets this long to recover.
constexpr Duration kHolderPatience = 200ms;
constexpr Duration kSuspicionLifetime = 10s;
// A gateway that sends so many consecutive requests becomes the holder, which costs two writes.
constexpr uint64_t kHandoverRequests = 256;
constexpr size_t kReleaseTasksMax = 64;
constexpr size_t kReleasesInTaskMin = 16;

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

Status ClearSequenceHolders(const runtime::Context& context, kv::Txn& txn, std::span<const DescriptorId> storages,
                            HolderLeases leases) {
  kv::Batch write;
  for (const DescriptorId storage : storages) {
    kv::Batch read;
    read.Get(SequenceKey(storage));
    RETURN_IF_ERROR(txn.Run(context, read));
    ASSIGN_OR_RETURN(std::optional<SequenceRecord> record, DecodeRecord(read));
    if (!record || !record->holder) continue;
    record->holder = {};
    record->is_contested = leases == HolderLeases::kMayRun;
    ++record->revision;
    write.Put(SequenceKey(storage), wire::Encode(*record));
  }
  return write.requests.empty() ? OkStatus() : txn.Run(context, write);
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

struct SequenceCounters::Reservation {
  SequenceRecord before;
  SequenceBlock block;
  SequenceRecord after() const { return {before.epoch, block.last, true}; }
};

// While `busy` is set, the other fields belong to the task that has set it. Otherwise the mutex guards them. A counter
// is never both busy and reserving ahead, and Next continues to draw only during the latter.
struct SequenceCounters::Counter {
  Status AwaitIdle(const runtime::Context& context) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    while (busy || is_reserving) RETURN_IF_ERROR(idle.Wait(context, mutex));
    return OkStatus();
  }
  Status MakeBusy(const runtime::Context& context) {
    runtime::MutexLock lock(mutex);
    RETURN_IF_ERROR(AwaitIdle(context));
    busy = true;
    return OkStatus();
  }
  void Install(const SequenceRecord& before, const SequenceRecord& after, const SequenceBlock& block, int64_t step) {
    stored = after;
    given = {before.epoch, before.last, before.is_called};
    rest = {block.first, step, block.count, storage.value()};
    ++ticket;
    reserve_at = block.count / 2;
  }
  // A block that directly follows the current one extends it, so that a single node can still give back all the rest.
  void EndReserving(const std::optional<Reservation>& taken, Duration duration) {
    runtime::MutexLock lock(mutex);
    is_reserving = false;
    idle.NotifyAll();
    if (!taken) return;
    reservation_time = duration;
    if (taken->before != stored) {
      ahead = taken;
      return;
    }
    stored = taken->after();
    rest.count += taken->block.count;
    reserve_at = taken->block.count / 2;
  }
  bool HasValues() {
    if (rest.count == 0 && ahead) {
      Install(ahead->before, ahead->after(), ahead->block, rest.increment);
      ahead.reset();
    }
    return rest.count > 0;
  }
  void Discard() {
    stored.reset();
    ahead.reset();
    rest.count = 0;
    lease_end = {};
    ++ticket;
  }
  SequenceRun Draw(uint64_t count) {
    SequenceRun run = rest.Cut(count);
    run.ticket = ++ticket;
    NoteGiven();
    return run;
  }
  // These two count from the first caller that met the condition, because each caller's timeout may be shorter.
  Status AwaitContest(const runtime::Context& context, const SequenceRecord& record, Duration wait) {
    if (!record.is_contested) return OkStatus();
    const MonoTime now = context.runtime().clock().MonoNow();
    if (std::exchange(contested, record) != record) contested_since = now;
    return context.runtime().scheduler().SleepFor(context, std::max(Duration(0), wait - (now - contested_since)));
  }
  bool GivesUpOn(NodeId holder, MonoTime now) {
    if (std::exchange(suspect, holder) != holder || now - suspect_since > kSuspicionLifetime) suspect_since = now;
    return now - suspect_since >= kHolderPatience;
  }
  void NoteGiven() {
    given.last = int64_t(uint64_t(rest.first) - uint64_t(rest.increment));
    given.is_called = true;
  }

  runtime::Mutex mutex{"sequence_counter"};
  runtime::CondVar idle;
  bool busy ABSL_GUARDED_BY(mutex) = false;
  bool is_reserving ABSL_GUARDED_BY(mutex) = false;
  DescriptorId storage;
  Right right;
  SequenceRun rest;
  uint64_t ticket = 0;                   // of the last draw, until anything else changes `rest`
  SequenceRecord given;                  // what the record would be if the rest had not been taken
  std::optional<SequenceRecord> stored;  // the record as this node last wrote it
  uint64_t block_size = 0;
  MonoTime block_time;
  std::optional<Reservation> ahead;    // follows `rest` after the blocks of other nodes
  std::optional<uint64_t> reserve_at;  // the size of `rest` at which to reserve ahead; absent once that was tried
  Duration reservation_time{0};        // of the last one that was made ahead
  MonoTime lease_end;
  SequenceRecord contested;
  MonoTime contested_since;
  NodeId suspect;
  MonoTime suspect_since;
  NodeId last_gateway;
  uint64_t gateway_requests = 0;  // consecutive ones
};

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
  if (!counter) {
    counter = std::make_shared<Counter>();
    counter->storage = storage;
    counter->ticket = runtime_.random().Next() >> 1;  // unlike those of other nodes and incarnations
  }
  return counter;
}

SequenceCounters::CounterPtr SequenceCounters::FindExisting(DescriptorId storage) {
  runtime::MutexLock lock(mutex_);
  const auto found = counters_.find(storage.value());
  return found == counters_.end() ? nullptr : found->second;
}

StatusOr<std::optional<SequenceRecord>> SequenceCounters::Load(const runtime::Context& context, DescriptorId storage) {
  kv::Batch read;
  read.Get(SequenceKey(storage));
  RETURN_IF_ERROR(db_.Read(context, read));
  return DecodeRecord(read);
}

StatusOr<SequenceRun> SequenceCounters::Next(const runtime::Context& context, const Table& sequence, const Right& right,
                                             uint64_t count, Reserving reserving) {
  const CounterPtr counter = Find(sequence.descriptor.storage);
  SequenceRun run;
  std::optional<Order> order;
  while (true) {
    {
      runtime::MutexLock lock(counter->mutex);
      const auto can_draw = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(counter->mutex) {
        return !counter->busy && counter->HasValues() && counter->right == right;
      };
      while (!can_draw() && (counter->busy || counter->is_reserving))
        RETURN_IF_ERROR(counter->idle.Wait(context, counter->mutex));
      if (can_draw()) {
        run = counter->Draw(count);
        if (reserving == Reserving::kAhead) order = PlanAhead(counter, sequence);
        if (order) counter->is_reserving = true;
        break;
      }
      counter->busy = true;
    }
    const Work work(*counter);
    RETURN_IF_ERROR(Refill(context, *counter, sequence, right));
  }
  if (order) Submit(std::move(*order));
  return run;
}

std::optional<SequenceCounters::Order> SequenceCounters::PlanAhead(const CounterPtr& counter, const Table& sequence) {
  if (!counter->reserve_at) return std::nullopt;
  if (counter->rest.count > *counter->reserve_at && !ORRERY_BUGGIFY(runtime_, "sequence: an early block ahead"))
    return std::nullopt;
  counter->reserve_at.reset();
  if (ORRERY_BUGGIFY(runtime_, "sequence: no block ahead")) return std::nullopt;
  ChooseSize(*counter, sequence);
  return Order{counter, MakeTable(sequence.descriptor, sequence.schema_name), counter->given.epoch,
               counter->block_size};
}

void SequenceCounters::Submit(Order order) {
  {
    runtime::MutexLock lock(mutex_);
    if (takes_orders_) {
      orders_.push_back(std::move(order));
      return ordered_.NotifyOne();
    }
  }
  order.counter->EndReserving(std::nullopt, Duration(0));
}

void SequenceCounters::StartReservingAhead(runtime::TaskGroup& group) {
  {
    runtime::MutexLock lock(mutex_);
    takes_orders_ = true;
  }
  group.Spawn({.name = "sequence blocks"}, [this](const runtime::Context& own) { return ServeOrders(own); });
}

// Each order is a task, because the range of one counter may be unavailable.
Status SequenceCounters::ServeOrders(const runtime::Context& context) {
  runtime::TaskGroup tasks(context, "sequence block");
  for (Status waited; waited.ok();) {
    std::vector<Order> orders;
    {
      runtime::MutexLock lock(mutex_);
      while (waited.ok() && orders_.empty()) waited = ordered_.Wait(context, mutex_);
      takes_orders_ = waited.ok();
      orders.swap(orders_);
    }
    for (Order& order : orders) {
      tasks.Spawn({}, [this, order = std::move(order)](const runtime::Context& own) {
        Fulfil(own.WithTimeout(kReserveAheadTimeout), order);
        return OkStatus();
      });
    }
  }
  return tasks.Join();
}

void SequenceCounters::Fulfil(const runtime::Context& context, const Order& order) {
  const MonoTime begun = runtime_.clock().MonoNow();
  const StatusOr<std::optional<Reservation>> taken = TakeAhead(context, order);
  if (!taken.ok()) IgnoreError(taken.status(), "the caller that needs the block tries again, and reports the error");
  else if (*taken) ORRERY_PROBE(runtime_, "sequence: a block is reserved ahead");
  order.counter->EndReserving(taken.ok() ? *taken : std::nullopt, runtime_.clock().MonoNow() - begun);
}

// Takes nothing if the counter has been set or removed. A sequence cycles only on demand, because `last_value` would
// show it too early.
StatusOr<std::optional<SequenceCounters::Reservation>> SequenceCounters::TakeAhead(const runtime::Context& context,
                                                                                   const Order& order) {
  const std::string key = SequenceKey(order.sequence->descriptor.storage);
  const bool ascends = order.sequence->descriptor.sequence.increment > 0;
  std::optional<Reservation> taken;
  RETURN_IF_ERROR(db_.RunTxn(context, "sequence", [&](kv::Txn& txn) -> Status {
    taken.reset();
    kv::Batch batch;
    batch.Get(key, kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, batch));
    ASSIGN_OR_RETURN(const std::optional<SequenceRecord> record, DecodeRecord(batch));
    if (!record || record->epoch != order.epoch) return OkStatus();
    ASSIGN_OR_RETURN(const SequenceBlock block, NextBlock(*order.sequence, *record, order.size));
    if (ascends ? block.first <= record->last : block.first >= record->last) return OkStatus();
    taken = {*record, block};
    batch.Clear();
    batch.Put(key, wire::Encode(taken->after()));
    return txn.Run(context, batch);
  }));
  return taken;
}

Status SequenceCounters::Refill(const runtime::Context& context, Counter& counter, const Table& sequence,
                                const Right& right) {
  if (counter.rest.count > 0) {  // of another right: it is still the node's unless the counter was set meanwhile
    ASSIGN_OR_RETURN(const std::optional<SequenceRecord> record, Load(context, counter.storage));
    if (!record || record->epoch != counter.given.epoch) counter.Discard();
  }
  if (counter.rest.count == 0) RETURN_IF_ERROR(TakeBlock(context, counter, sequence));
  counter.right = right;
  return OkStatus();
}

StatusOr<SequenceCounters::Drawn> SequenceCounters::NextAsHolder(const runtime::Context& context, const Table& sequence,
                                                                 const Demand& demand) {
  // A call that begins within the lease is concurrent with all that a later holder serves, however long it takes.
  const MonoTime begun = planted_ == kv::PlantedBug::kSequencePastLease ? MonoTime() : runtime_.clock().MonoNow();
  const CounterPtr counter = Find(sequence.descriptor.storage);
  while (true) {
    bool hands_over = false;
    {
      runtime::MutexLock lock(counter->mutex);
      RETURN_IF_ERROR(counter->AwaitIdle(context));
      if (counter->rest.count > 0 && begun < counter->lease_end) {
        if (std::exchange(counter->last_gateway, demand.gateway) != demand.gateway) counter->gateway_requests = 0;
        hands_over = demand.gateway != self_ && (++counter->gateway_requests > kHandoverRequests ||
                                                 ORRERY_BUGGIFY(runtime_, "sequence: early handover"));
        if (!hands_over) return Drawn{counter->Draw(demand.count), self_};
        counter->gateway_requests = 0;
      }
      counter->busy = true;
    }
    const Work work(*counter);
    if (hands_over) RETURN_IF_ERROR(Release(context, *counter, demand.gateway));
    ASSIGN_OR_RETURN(const NodeId holder, Hold(context, *counter, sequence, demand));
    if (holder != self_) return Drawn{{}, holder};
    RETURN_IF_ERROR(context.Check());
  }
}

// Takes one step towards a lease and a block, or returns the other node that should be asked, if any.
StatusOr<NodeId> SequenceCounters::Hold(const runtime::Context& context, Counter& counter, const Table& sequence,
                                        const Demand& demand) {
  const MonoTime before_read = runtime_.clock().MonoNow();
  ASSIGN_OR_RETURN(const std::optional<SequenceRecord> record, Load(context, counter.storage));
  if (record != counter.stored) counter.Discard();
  const NodeId holder = record ? record->holder : NodeId();
  if (holder == self_ && counter.rest.count > 0) {
    counter.lease_end = before_read + kHolderLease;
  } else if (holder == self_ || (!holder && demand.gateway == self_)) {
    RETURN_IF_ERROR(Reserve(context, counter, sequence, record));
  } else if (holder && holder == demand.unreachable && counter.GivesUpOn(holder, before_read)) {
    // Two nodes that cannot reach each other would otherwise interrupt each other's wait for ever.
    RETURN_IF_ERROR(counter.AwaitContest(context, *record, 2 * kHolderLeaseWait));
    RETURN_IF_ERROR(Depose(context, counter.storage, *record));
  } else {
    return holder;
  }
  return self_;
}

Status SequenceCounters::Depose(const runtime::Context& context, DescriptorId storage, SequenceRecord record) {
  ORRERY_PROBE(runtime_, "sequence: an unreachable holder is replaced");
  const SequenceRecord expected = record;
  record.holder = self_;
  record.is_contested = true;
  ++record.revision;
  return Replace(context, storage, expected, record).status();
}

Status SequenceCounters::Reserve(const runtime::Context& context, Counter& counter, const Table& sequence,
                                 const std::optional<SequenceRecord>& record) {
  const SequenceRecord found = record.value_or(InitialRecord(sequence));
  // A rest remains from before the cluster was upgraded.
  const SequenceRecord before = counter.rest.count > 0 ? counter.given : found;
  RETURN_IF_ERROR(counter.AwaitContest(context, found, kHolderLeaseWait));
  ChooseSize(counter, sequence);
  ASSIGN_OR_RETURN(const SequenceBlock block, NextBlock(sequence, before, counter.block_size));
  counter.Discard();
  const SequenceRecord after{found.epoch, block.last, true, self_, false, found.revision + 1};
  const MonoTime before_write = runtime_.clock().MonoNow();
  ASSIGN_OR_RETURN(const bool is_written, Replace(context, counter.storage, record, after));
  if (!is_written) return OkStatus();
  counter.Install(before, after, block, sequence.descriptor.sequence.increment);
  counter.lease_end = before_write + kHolderLease;
  return OkStatus();
}

// Ends the node's block and lease, and stores the exact position unless another node has written since.
Status SequenceCounters::Release(const runtime::Context& context, Counter& counter, NodeId successor) {
  const std::optional<SequenceRecord> stored = counter.stored;
  counter.Discard();
  if (!stored || stored == counter.given) return OkStatus();
  SequenceRecord record = counter.given;
  record.holder = successor;
  if (stored->holder) record.revision = stored->revision + 1;
  return Replace(context, counter.storage, stored, record).status();
}

void SequenceCounters::Return(const SequenceRun& unused) {
  const CounterPtr counter = FindExisting(DescriptorId(unused.storage));
  if (!counter) return;
  runtime::MutexLock lock(counter->mutex);
  if (counter->busy || counter->ticket != unused.ticket) return;
  ++counter->ticket;
  counter->rest.first = unused.first;
  counter->rest.count += unused.count;
  counter->NoteGiven();
}

void SequenceCounters::ChooseSize(Counter& counter, const Table& sequence) const {
  const MonoTime now = runtime_.clock().MonoNow();
  const Duration lasted = now - counter.block_time;
  if (counter.block_size == 0 || lasted > std::max(kLongBlock, kLongBlockReservations * counter.reservation_time)) {
    counter.block_size = std::max(kFirstBlock, counter.block_size / 2);
  } else if (lasted < std::max(kShortBlock, kShortBlockReservations * counter.reservation_time)) {
    counter.block_size = std::min(kBlockMax, counter.block_size * 2);
  }
  counter.block_size = std::max(counter.block_size, std::min(uint64_t(sequence.descriptor.sequence.cache), kBlockMax));
  counter.block_time = now;
}

// True if the record was `expected`, and is `record` now. False and errors leave it unknown.
StatusOr<bool> SequenceCounters::Replace(const runtime::Context& context, DescriptorId storage,
                                         const std::optional<SequenceRecord>& expected, const SequenceRecord& record) {
  const std::unique_ptr<kv::Txn> txn = db_.Begin({.isolation = kv::IsolationLevel::kSerializable, .name = "sequence"});
  kv::Batch write;
  write.ConditionalPut(SequenceKey(storage), wire::Encode(record),
                       expected ? std::optional(wire::Encode(*expected)) : std::nullopt);
  const Status status = txn->RunAndCommit(context, write);
  if (kv::GetError<kv::ConditionFailedError>(status) || kv::GetError<kv::TxnRetryError>(status) ||
      status.code() == Code::kAmbiguous)
    return false;
  RETURN_IF_ERROR(status);
  return true;
}

Status SequenceCounters::TakeBlock(const runtime::Context& context, Counter& counter, const Table& sequence) {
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
  counter.Install(before, after(), block, sequence.descriptor.sequence.increment);
  counter.lease_end = {};
  return OkStatus();
}

StatusOr<SequenceCounters::Seen> SequenceCounters::Read(const runtime::Context& context, const Table& sequence) {
  const CounterPtr counter = FindExisting(sequence.descriptor.storage);
  std::optional<Work> work;  // so that this node does not change the record after it has been read
  if (counter) {
    RETURN_IF_ERROR(counter->MakeBusy(context));
    work.emplace(*counter);
  }
  ASSIGN_OR_RETURN(const std::optional<SequenceRecord> record, Load(context, sequence.descriptor.storage));
  const SequenceRecord now = record.value_or(InitialRecord(sequence));
  if (!counter || counter->stored != now) return Seen{{now.last, 0, now.is_called}, now.holder};
  return Seen{{counter->given.last, int64_t(counter->rest.count), counter->given.is_called}, now.holder};
}

Status SequenceCounters::Set(const runtime::Context& context, const Table& sequence, const SequenceState& state) {
  const CounterPtr counter = Find(sequence.descriptor.storage);
  RETURN_IF_ERROR(counter->MakeBusy(context));
  const Work work(*counter);
  counter->Discard();
  SequenceRecord next;
  RETURN_IF_ERROR(db_.RunTxn(context, "set sequence", [&](kv::Txn& txn) -> Status {
    kv::Batch batch;
    batch.Get(SequenceKey(sequence.descriptor.storage), kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, batch));
    ASSIGN_OR_RETURN(const std::optional<SequenceRecord> record, DecodeRecord(batch));
    next = {record ? record->epoch + 1 : 1, state.last_value, state.is_called};
    next.is_contested = record && (record->is_contested || (record->holder && record->holder != self_));
    batch.Clear();
    batch.Put(SequenceKey(sequence.descriptor.storage), wire::Encode(next));
    return txn.Run(context, batch);
  }));
  return next.is_contested ? runtime_.scheduler().SleepFor(context, kHolderLeaseWait) : OkStatus();
}

void SequenceCounters::GiveBack(const runtime::Context& context, DescriptorId storage) {
  const CounterPtr counter = FindExisting(storage);
  if (!counter || !counter->MakeBusy(context).ok()) return;
  const Work work(*counter);
  // A failure costs the numbers, as another node's block in between does.
  IgnoreError(Release(context, *counter, NodeId()), "the unused values become a gap");
  // A counter that has other users stays: a second one for the same storage would also act as the holder.
  runtime::MutexLock lock(mutex_);
  const auto found = counters_.find(storage.value());
  if (found != counters_.end() && found->second == counter && counter.use_count() == 2) counters_.erase(found);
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
  // Concurrent writes share their syncs.
  const size_t tasks = std::min(kReleaseTasksMax, 1 + storages.size() / kReleasesInTaskMin);
  const auto give_back = [&](const runtime::Context& own, size_t first) {
    for (size_t i = first; i < storages.size(); i += tasks) GiveBack(own, DescriptorId(storages[i]));
  };
  std::vector<std::unique_ptr<runtime::Task>> others;
  for (size_t first = 1; first < tasks; ++first) {
    others.push_back(runtime_.scheduler().Spawn(context, {.name = "sequence release"},
                                                [&, first](const runtime::Context& own) { give_back(own, first); }));
  }
  give_back(context, 0);
  for (const auto& task : others) task->Join();
}

}  // namespace orrery::sql
