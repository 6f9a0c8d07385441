// RaftSnapshots (A7, docs/formats/snapshot.md). The sender reads an engine snapshot and streams it in chunks;
// the receiver stages them, versions as one file, and installs them when its raft group wants them: marker
// (synced), old data away, chunks in, log replaced and marker away (synced). A restart with a marker does the
// same again; staged chunks without a marker are waste.
#include <algorithm>

#include "kv/replica/local_keys.h"
#include "kv/store/census.h"
#include "kv/store/queues.h"
#include "kv/store/range_changer.h"
#include "kv/store/range_state.h"
#include "kv/store/snapshot_transfer.h"
#include "kv/store/write_admission.h"
#include "orrery/base/hash.h"
#include "orrery/base/knobs.h"
#include "orrery/storage/mvcc.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::kv {

using runtime::MutexLock;
using storage::ColumnFamily;

namespace {

// With more transfers than the rate allows for, each would take too long.
constexpr uint64_t kTransfersMax = 8;
constexpr uint64_t kTransferRateMin = 4 << 20;
// An ingested file is written once; other writes go to two logs, a flush and compactions.
constexpr size_t kFileBytesPerToken = 8;
// Answers a first chunk: the log has all that is missing.
constexpr std::string_view kNotNeeded = "not needed";

// How long after the rows the state is read that says how far they go, by a planted bug.
constexpr Duration kTorn = 50ms;

// A range's data as chunks of puts: its own records from `state`, its rows from `rows`, which is the same snapshot.
class ChunkReader {
 public:
  ChunkReader(const storage::Reader& state, const storage::Reader& rows, const RangeDescriptor& descriptor,
              uint64_t chunk_bytes)
      : state_(state), rows_(rows), range_(descriptor.range), chunk_bytes_(chunk_bytes) {
    const auto [versions, locks, transactions] = DataSpansOf(descriptor);
    const storage::IteratorOptions records{local_keys::RangePrefix(range_), local_keys::RangePrefixEnd(range_), true};
    parts_ = {{ColumnFamily::kState, records}, transactions, locks, versions};
  }
  // False after the last one.
  StatusOr<bool> Next(storage::WriteBatch& chunk) {
    chunk.Clear();
    while (part_ < parts_.size()) {
      const EngineSpan& part = parts_[part_];
      if (!iterator_) {
        const storage::Reader& reader = part_ == 0 ? state_ : rows_;
        iterator_ = reader.NewIterator(part.cf, part.bounds);
        iterator_->SeekToFirst();
      }
      for (; iterator_->Valid(); iterator_->Next()) {
        if (chunk.bytes().size() >= chunk_bytes_) return true;
        chunk.Put(part.cf, iterator_->key(), iterator_->value());
        census_.Add(part.cf);
      }
      RETURN_IF_ERROR(iterator_->status());
      iterator_.reset();
      ++part_;
    }
    RETURN_IF_ERROR(census_.Check(rows_, range_));
    return !chunk.empty();
  }
  bool has_read_all() const { return part_ == parts_.size(); }

 private:
  const storage::Reader& state_;
  const storage::Reader& rows_;
  const RangeId range_;
  const uint64_t chunk_bytes_;
  Census census_;
  std::vector<EngineSpan> parts_;
  size_t part_ = 0;
  std::unique_ptr<storage::Iterator> iterator_;
};

// Whether the replica can go on from the sender's log. A follower that is late in applying a split has nothing of the
// right half when its leader first speaks to it, which takes that for a newcomer; by now the split has brought it all.
bool CanGoOn(const Replica& replica, const SnapshotChunk& chunk) {
  return chunk.log_first && replica.id() == chunk.to.replica && replica.initialised() &&
         replica.applied_state().index.Next() >= chunk.log_first;
}

// Writes chunks to the engine. Before Feature::kStagedFiles they may hold many versions, which are ingested.
class ChunkWriter {
 public:
  ChunkWriter(storage::Engine& engine, uint64_t load_bytes_min) : engine_(engine), load_bytes_min_(load_bytes_min) {}

  Status Add(storage::WriteBatch chunk) {
    constexpr size_t kFileBytes = 32 << 20;
    versions_.Append(chunk.TakeOut([](const auto& op) { return op.cf == ColumnFamily::kMvcc; }));
    if (!chunk.empty()) RETURN_IF_ERROR(engine_.Write(chunk, storage::SyncMode::kNoSync));
    return versions_.bytes().size() < kFileBytes ? OkStatus() : Flush();
  }

  Status Flush() {
    const storage::WriteBatch rows = std::exchange(versions_, {});
    if (rows.empty()) return OkStatus();
    // Many small files would make the engine stall all writes.
    if (load_bytes_min_ > 0 && rows.bytes().size() >= 8 * load_bytes_min_ && rows.IsLoad()) {
      auto file = engine_.PrepareLoad(rows);
      if (file.ok()) return engine_.Ingest(rows, std::move(*file));
    }
    return engine_.Write(rows, storage::SyncMode::kNoSync);
  }

 private:
  storage::Engine& engine_;
  const uint64_t load_bytes_min_;
  storage::WriteBatch versions_;
};

// From the marker on: may run again after a crash at any point, as the chunks stay until the last batch.
Status InstallChunks(storage::Engine& engine, RangeId range, const InstallMarkerRecord& marker,
                     uint64_t load_bytes_min) {
  storage::WriteBatch clear;
  RangeDescriptor old;
  ASSIGN_OR_RETURN(const bool found, ReadRecord(engine, ColumnFamily::kState, local_keys::Descriptor(range), old));
  if (found) StageClearData(clear, old);
  clear.DeleteRange(ColumnFamily::kState, local_keys::RangePrefix(range), local_keys::RangePrefixEnd(range));
  RETURN_IF_ERROR(engine.Write(clear, storage::SyncMode::kNoSync));
  storage::WriteBatch done;
  ChunkWriter writer(engine, load_bytes_min);
  for (uint64_t i = 0; i < marker.chunk_count; ++i) {
    const std::string key = local_keys::StagedChunk(range, i);
    std::string bytes;
    ASSIGN_OR_RETURN(const bool present, engine.GetInto(ColumnFamily::kState, key, bytes));
    if (!present) return DataLossError("a staged chunk of a RaftSnapshot is missing");
    ASSIGN_OR_RETURN(const std::string_view body, OpenRecord(key, bytes));
    ASSIGN_OR_RETURN(storage::WriteBatch chunk, storage::WriteBatch::FromBytes(std::string(body)));
    RETURN_IF_ERROR(writer.Add(std::move(chunk)));
    done.Delete(ColumnFamily::kState, key);
  }
  RETURN_IF_ERROR(writer.Flush());
  if (marker.staged != 0) {
    RangeDescriptor installed;
    RETURN_IF_ERROR(ReadRecord(engine, ColumnFamily::kState, local_keys::Descriptor(range), installed).status());
    const auto bounds = storage::BoundsOf(installed.start, installed.end);
    RETURN_IF_ERROR(engine.IngestStaged(marker.staged, {bounds.lower, bounds.upper}));
  }
  raft::HardState hard;  // term and vote as they were (A7, B20)
  RETURN_IF_ERROR(ReadRecord(engine, ColumnFamily::kRaft, local_keys::HardState(range), hard).status());
  hard.term = std::max(hard.term, marker.meta.term);
  hard.commit = std::max(hard.commit, marker.meta.index);
  PutRecord(done, ColumnFamily::kRaft, local_keys::HardState(range), hard);
  PutRecord(done, ColumnFamily::kRaft, local_keys::TruncatedState(range),
            TruncatedStateRecord{marker.meta.index, marker.meta.term});
  PutRecord(done, ColumnFamily::kState, local_keys::LocalReplica(range), LocalReplicaRecord{marker.replica});
  auto it = engine.NewIterator(ColumnFamily::kRaft, {local_keys::LogPrefix(range), local_keys::HardState(range)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) done.Delete(ColumnFamily::kRaft, it->key());
  RETURN_IF_ERROR(it->status());
  done.Delete(ColumnFamily::kState, local_keys::InstallMarker(range));
  RETURN_IF_ERROR(engine.Write(done, storage::SyncMode::kSync));
  if (marker.staged != 0) engine.DropStaged(marker.staged);
  return OkStatus();
}

}  // namespace

std::array<EngineSpan, 3> DataSpansOf(const RangeDescriptor& range) {
  const auto rows = storage::BoundsOf(range.start, range.end);
  return {{{ColumnFamily::kMvcc, {rows.lower, rows.upper, true}},
           {ColumnFamily::kLock, {rows.lower, rows.upper, true}},
           {ColumnFamily::kState,
            {local_keys::TxnRecordsStart(range.start), local_keys::TxnRecordsStart(range.end), true}}}};
}

void StageClearData(storage::WriteBatch& batch, const RangeDescriptor& range) {
  storage::MvccClearRange(batch, range.start, range.end);
  batch.DeleteRange(ColumnFamily::kState, local_keys::TxnRecordsStart(range.start),
                    local_keys::TxnRecordsStart(range.end));
}

StatusOr<RangeDescriptor> InstalledDescriptor(const storage::Reader& reader, RangeId range) {
  RangeDescriptor descriptor;
  ASSIGN_OR_RETURN(const bool found,
                   ReadRecord(reader, ColumnFamily::kState, local_keys::Descriptor(range), descriptor));
  ASSIGN_OR_RETURN(const auto installing, reader.Get(ColumnFamily::kState, local_keys::InstallMarker(range)));
  if (!found || installing) return NotFoundError("no replica of range " + ToString(range));
  return descriptor;
}

Status CompleteInstalls(storage::Engine& engine, uint64_t load_bytes_min) {
  ASSIGN_OR_RETURN(const auto markers, ListByRange<InstallMarkerRecord>(engine, local_keys::kInstallMarkerPrefix));
  for (const auto& [range, marker] : markers) RETURN_IF_ERROR(InstallChunks(engine, range, marker, load_bytes_min));
  return OkStatus();
}

// ---- Sending.

void SnapshotTransfer::Enqueue(std::shared_ptr<Replica> replica, RaftEnvelope envelope) {
  const std::pair<uint64_t, uint64_t> key{envelope.range.value(), envelope.to.replica.value()};
  {
    MutexLock lock(mutex_);
    if (!sending_.try_emplace(key).second) return;  // under way; raft hears of its end
  }
  (void)outgoing_.TrySend({std::move(replica), std::move(envelope)});
}

void SnapshotTransfer::RunSender(const runtime::Context& context) {
  for (;;) {
    auto job = outgoing_.Receive(context);
    if (!job.ok() || !*job) return;
    const ReplicaId peer = (*job)->envelope.to.replica;
    const ReplicaPtr replica = (*job)->replica;
    const StatusOr<bool> sent = SendSnapshot(context, **job);
    if (sent.ok() && *sent) store().counters().snapshots_sent.fetch_add(1, std::memory_order_relaxed);
    {
      MutexLock lock(mutex_);
      sending_.erase({replica->range().value(), peer.value()});
    }
    if (!sent.ok()) (void)Sleep(context, KnobTime("store.snapshot_retry_pause")).ok();
    replica->Post([peer, ok = sent.ok()](Replica& self, CycleOutput&) {
      self.raft()->ReportSnapshot(peer, ok ? raft::RawNode::SnapshotResult::kDelivered
                                           : raft::RawNode::SnapshotResult::kFailed);
    });
    replica->inbox().Schedule(ReplicaInbox::Urgency::kNow);
  }
}

// False: the replica needs none.
StatusOr<bool> SnapshotTransfer::SendSnapshot(const runtime::Context& context, OutgoingSnapshot& job) {
  if (job.replica->fitness().own() >= ReplicaHealth::kDiffers)
    return FailedPreconditionError("damaged data are not passed on (B58)");
  const auto rows = deps().engine.NewSnapshot();
  std::unique_ptr<storage::EngineSnapshot> later;
  if (options().planted == PlantedBug::kTearsSnapshots) {
    (void)Sleep(context, kTorn).ok();
    later = deps().engine.NewSnapshot();
  }
  const storage::Reader& state = later ? *later : *rows;
  const RangeId range = job.envelope.range;
  ASSIGN_OR_RETURN(const RangeDescriptor descriptor, InstalledDescriptor(state, range));
  AppliedStateRecord applied;
  raft::ConfState membership;
  ASSIGN_OR_RETURN(bool found, ReadRecord(state, ColumnFamily::kState, local_keys::AppliedState(range), applied));
  ASSIGN_OR_RETURN(found, ReadRecord(state, ColumnFamily::kState, local_keys::Membership(range), membership));
  job.envelope.message.snapshot = raft::SnapshotMeta{applied.index, applied.term, membership};
  SnapshotChunk chunk;
  chunk.range = range;
  chunk.to = job.envelope.to;
  chunk.snapshot = store().runtime().random().Next() | 1;
  chunk.descriptor = descriptor;
  TruncatedStateRecord truncated;
  ASSIGN_OR_RETURN(found, ReadRecord(state, ColumnFamily::kRaft, local_keys::TruncatedState(range), truncated));
  if (found) chunk.log_first = truncated.index.Next();
  ChunkReader reader(state, *rows, descriptor, options().snapshot_chunk_bytes);
  storage::WriteBatch data;
  for (;;) {
    // The first chunk is empty, so that a refusal costs little.
    const StatusOr<bool> read = chunk.sequence == 0 ? StatusOr<bool>(true) : reader.Next(data);
    if (!read.ok()) {
      if (!reader.has_read_all() || !consistency_.IsClearedByAudit(context, *job.replica))
        job.replica->care().NoteDamage(read.status());
      return read.status();
    }
    const bool more = *read;
    if (!more) {
      chunk.last = job.envelope;
      data.Clear();
    }
    chunk.bytes = data.bytes();
    chunk.checksum = Hash64(chunk.bytes);
    auto answer =
        store().runtime().transport().Call(context.WithTimeout(KnobTime("store.snapshot_chunk_timeout")), chunk.to.node,
                                           runtime::Method::kRaftSnapshot, wire::Encode(chunk));
    if (!answer.ok()) return answer.status();
    if (*answer == kNotNeeded) return false;
    if (!more) return true;
    ++chunk.sequence;
    chunk.descriptor = {};
    chunk.log_first = {};
    MutexLock lock(mutex_);
    if (chunk.sequence > 1) sending_[{range.value(), chunk.to.replica.value()}] = Now();
  }
}

MonoTime SnapshotTransfer::LastProgress(RangeId range, ReplicaId to) {
  MutexLock lock(mutex_);
  const auto found = sending_.find({range.value(), to.value()});
  return found == sending_.end() ? MonoTime() : found->second;
}

// ---- Receiving.

Status SnapshotTransfer::Pace(const runtime::Context& context, size_t bytes) {
  RETURN_IF_ERROR(admission_.AdmitBackground(context, {}, bytes / kFileBytesPerToken));
  const uint64_t rate = deps().repair_rate ? deps().repair_rate() : 0;
  if (rate == 0) return OkStatus();
  MonoTime turn;
  {
    MutexLock lock(mutex_);
    turn = std::max(next_turn_, Now());
    next_turn_ = turn + Duration(int64_t(1e9 * double(bytes) / double(rate)));
  }
  return context.runtime().scheduler().SleepUntil(context, turn);
}

Status SnapshotTransfer::Begin(const SnapshotChunk& chunk) {
  RETURN_IF_ERROR(CheckNoOverlap(chunk.descriptor));
  const uint64_t rate = deps().repair_rate ? deps().repair_rate() : 0;
  const uint64_t slots = rate == 0 ? kTransfersMax : std::clamp<uint64_t>(rate / kTransferRateMin, 1, kTransfersMax);
  MutexLock lock(mutex_);
  if (incoming_.contains(chunk.range.value())) return UnavailableError("another RaftSnapshot of the range is arriving");
  const auto is_streaming = [](const auto& other) { return !other.second.complete; };
  if (chunk.descriptor.start >= UserDataStart() && uint64_t(std::ranges::count_if(incoming_, is_streaming)) >= slots)
    return UnavailableError("too many RaftSnapshots are arriving");
  incoming_[chunk.range.value()] = Incoming{chunk.snapshot, 0, chunk.descriptor, Now(), false, {}};
  return OkStatus();
}

// A snapshot of less than a chunk is not worth a file.
Status SnapshotTransfer::Stage(SnapshotChunk& chunk, Incoming& incoming) {
  if (chunk.last) return incoming.versions ? incoming.versions->Finish() : OkStatus();
  if (store().disk_space() != storage::SpaceLevel::kEnough) RETURN_IF_ERROR(deps().engine.CheckSpace().status);
  if (incoming.versions ||
      (chunk.bytes.size() >= options().snapshot_chunk_bytes && store().HasFeature(Feature::kStagedFiles))) {
    ASSIGN_OR_RETURN(storage::WriteBatch versions, storage::WriteBatch::FromBytes(std::move(chunk.bytes)));
    chunk.bytes = versions.TakeOut([](const auto& op) { return op.cf != ColumnFamily::kMvcc; }).TakeBytes();
    if (!versions.empty() && !incoming.versions) {
      incoming.versions = deps().engine.Stage(chunk.snapshot);
      MutexLock lock(mutex_);
      staged_.insert(chunk.snapshot);
    }
    if (!versions.empty()) RETURN_IF_ERROR(incoming.versions->Add(versions));
  }
  if (chunk.bytes.empty()) return OkStatus();
  storage::WriteBatch stage;
  const std::string key = local_keys::StagedChunk(chunk.range, incoming.staged_chunks++);
  stage.Put(ColumnFamily::kState, key, SealRecord(key, chunk.bytes));
  return deps().engine.Write(stage, storage::SyncMode::kNoSync);
}

void SnapshotTransfer::DropAbandoned() {
  std::set<uint64_t> unused;
  {
    MutexLock lock(mutex_);
    std::erase_if(incoming_, [now = Now()](const auto& item) {
      return !item.second.complete && !item.second.is_staging &&
             now - item.second.touched > KnobTime("store.snapshot_chunk_timeout");
    });
    unused.swap(staged_);
    for (const auto& [range, incoming] : incoming_) staged_.insert(unused.extract(incoming.snapshot));
  }
  for (const uint64_t id : unused) deps().engine.DropStaged(id);
}

StatusOr<std::string> SnapshotTransfer::HandleChunk(const runtime::Context& context, NodeId from,
                                                    std::string_view request) {
  SnapshotChunk chunk;
  RETURN_IF_ERROR(wire::Decode(request, chunk));
  if (chunk.to.store != options().store) return FailedPreconditionError("another store is meant");
  if (Hash64(chunk.bytes) != chunk.checksum) return DataLossError("a chunk of a RaftSnapshot was damaged");
  if (chunk.last && (!chunk.last->message.snapshot || chunk.last->from.node != from))
    return InvalidArgumentError("no snapshot");
  if (chunk.sequence == 0) {
    if (const ReplicaPtr here = store().Find(chunk.range); here && CanGoOn(*here, chunk))
      return std::string(kNotNeeded);
    RETURN_IF_ERROR(Begin(chunk));
  }
  Incoming incoming;
  {
    MutexLock lock(mutex_);
    const auto it = incoming_.find(chunk.range.value());
    if (it == incoming_.end() || it->second.snapshot != chunk.snapshot || it->second.complete ||
        it->second.is_staging || it->second.next_sequence != chunk.sequence) {
      return FailedPreconditionError("the chunk belongs to no transfer");
    }
    incoming = it->second;
    it->second.is_staging = true;
  }
  Status staged = chunk.last ? OkStatus() : Pace(context, chunk.bytes.size());
  if (staged.ok()) staged = Stage(chunk, incoming);
  ++incoming.next_sequence;
  incoming.touched = Now();
  incoming.complete = chunk.last.has_value();
  if (chunk.last) incoming.meta = *chunk.last->message.snapshot;
  {
    MutexLock lock(mutex_);
    if (staged.ok()) incoming_[chunk.range.value()] = incoming;
    else incoming_.erase(chunk.range.value());
  }
  RETURN_IF_ERROR(staged);
  if (!chunk.last) return std::string();
  const RangeDescriptor& descriptor = incoming.descriptor;
  store().RunInCycle([this, descriptor, envelope = std::move(*chunk.last)](CycleOutput& out) mutable {
    // After the cycle's writes: it may be deleting a replica in this span.
    const ReplicaPtr replica = store().MakeUninitialised(envelope, out);
    out.snapshot_offers.push_back([this, replica, descriptor, envelope] { Offer(replica, descriptor, envelope); });
  });
  store().driver().Nudge();
  return std::string();
}

// Reserves the span and hands the message to the Raft group. The next cycle begins to install it or ignores it.
void SnapshotTransfer::Offer(const ReplicaPtr& replica, const RangeDescriptor& descriptor, RaftEnvelope envelope) {
  const uint64_t range = envelope.range.value();
  const bool fits = replica && store().Find(envelope.range) == replica && CheckNoOverlap(descriptor).ok();
  uint64_t snapshot = 0;
  {
    MutexLock lock(mutex_);
    if (!fits) return (void)incoming_.erase(range);
    ORRERY_ASSERT(incoming_[range].complete, "A7: a snapshot is offered when all its chunks are staged");
    incoming_[range].reserved = true;
    snapshot = incoming_[range].snapshot;
  }
  replica->inbox().PostMessage(std::move(envelope));
  replica->Post([this, range, snapshot](Replica&, CycleOutput& out) {
    out.after.push_back([this, range, snapshot] {
      MutexLock lock(mutex_);
      const auto it = incoming_.find(range);
      if (it != incoming_.end() && it->second.snapshot == snapshot && !it->second.installing) incoming_.erase(it);
    });
  });
  store().driver().Enqueue(replica);
}

// B22. An overlapping replica has a split to apply, or is obsolete and must be checked, because nobody contacts it.
// The exception is the frozen right range of a merge that the snapshot contains.
Status SnapshotTransfer::CheckNoOverlap(const RangeDescriptor& descriptor) {
  RangeId other;
  for (const ReplicaPtr& replica : store().replicas().FindOverlapping(descriptor)) {
    const ReplicaPtr absorber = changer_.FindAbsorber(*replica);
    const bool is_absorbed = absorber && absorber->range() == descriptor.range &&
                             absorber->descriptor()->generation < descriptor.generation;
    if (is_absorbed) continue;
    other = replica->range();
    replica_gc_.Suspect(other);
  }
  MutexLock lock(mutex_);
  for (const auto& [range, incoming] : incoming_) {
    const bool overlaps = incoming.descriptor.start < descriptor.end && descriptor.start < incoming.descriptor.end;
    if (incoming.reserved && overlaps && RangeId(range) != descriptor.range) other = RangeId(range);
  }
  return other ? FailedPreconditionError("a replica of range " + ToString(other) + " overlaps") : OkStatus();
}

bool SnapshotTransfer::IsInstalling(RangeId range) {
  MutexLock lock(mutex_);
  const auto it = incoming_.find(range.value());
  return it != incoming_.end() && it->second.installing;
}

StatusOr<bool> SnapshotTransfer::Install(Replica& replica, const raft::SnapshotMeta& meta, CycleOutput& out) {
  const RangeId range = replica.range();
  Incoming incoming;
  {
    MutexLock lock(mutex_);
    const auto it = incoming_.find(range.value());
    if (it == incoming_.end() || !it->second.reserved || !(it->second.meta == meta)) {
      return DataLossError("the RaftSnapshot that the group wants is not staged");
    }
    incoming = it->second;
    it->second.installing = true;
    staged_.erase(incoming.snapshot);
  }
  if (!incoming.installing) {
    ORRERY_ASSERT(out.is_exclusive, "B22: an installation may remove the replicas that it overlaps");
    InstallJob job{replica.shared_from_this(), {incoming.staged_chunks, replica.id(), meta}};
    if (incoming.versions) job.marker.staged = incoming.snapshot;
    PutRecord(job.begin, ColumnFamily::kState, local_keys::InstallMarker(range), job.marker);
    const std::vector<ReplicaPtr> absorbed = store().replicas().FindOverlapping(incoming.descriptor);
    for (const ReplicaPtr& right : absorbed) {
      ORRERY_PROBE(store().runtime(), "store: a snapshot contains a merge");
      store().Bury(right, kNoMoreReplicas, job.begin, out);
    }
    // A merge may need a frozen replica at any moment, and the span of an absorbed one is free from now on.
    const bool is_urgent = !absorbed.empty() || replica.applied_state().freeze;
    if (is_urgent || !installs_.TrySend(job)) incoming.result = Write(job);
  }
  if (!incoming.result) return false;
  Status status = *incoming.result;
  if (status.ok()) {
    storage::WriteBatch nothing;
    replica.log().StageReset(nothing, {meta.index, meta.term});
    store().counters().snapshots_installed.fetch_add(1, std::memory_order_relaxed);
    status = replica.ReloadAfterInstall();
  }
  if (status.ok()) store().replicas().NoteStart(range, incoming.descriptor.start);
  if (deps().changes != nullptr) deps().changes->OnMissed();
  MutexLock lock(mutex_);
  incoming_.erase(range.value());
  RETURN_IF_ERROR(status);
  return true;
}

Status SnapshotTransfer::Write(const InstallJob& job) {
  RETURN_IF_ERROR(deps().engine.Write(job.begin, storage::SyncMode::kSync));
  return InstallChunks(deps().engine, job.replica->range(), job.marker, options().load_bytes_min);
}

void SnapshotTransfer::RunInstaller(const runtime::Context& context) {
  for (;;) {
    const auto job = installs_.Receive(context);
    if (!job.ok() || !*job) return;
    if (context.runtime().probes().Buggify("store: a snapshot takes long to install", 300)) {
      if (!Sleep(context, Duration(int64_t(context.runtime().random().Below(1'000'000'000)))).ok()) return;
    }
    const Status written = Write(**job);
    {
      MutexLock lock(mutex_);
      incoming_[(*job)->replica->range().value()].result = written;
    }
    (*job)->replica->inbox().Schedule(ReplicaInbox::Urgency::kNow);
  }
}

// At start: installs that a crash interrupted are completed, transfers that it interrupted are forgotten.
Status SnapshotTransfer::FinishInstalls() {
  RETURN_IF_ERROR(CompleteInstalls(deps().engine, options().load_bytes_min));
  deps().engine.DropStaged(std::nullopt);
  storage::WriteBatch waste;
  const auto it = deps().engine.NewIterator(
      ColumnFamily::kState, {std::string(local_keys::kStagedPrefix), ordered::PrefixEnd(local_keys::kStagedPrefix)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) waste.Delete(ColumnFamily::kState, it->key());
  RETURN_IF_ERROR(it->status());
  return waste.empty() ? OkStatus() : deps().engine.Write(waste, storage::SyncMode::kNoSync);
}

}  // namespace orrery::kv
