#include "orrery/kv/store/salvage.h"

#include <algorithm>
#include <set>

#include "kv/replica/command_effects.h"
#include "kv/replica/local_keys.h"
#include "kv/replica/raft_log.h"
#include "kv/replica/replica_applier.h"
#include "kv/store/offline_meta.h"
#include "kv/store/range_state.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/storage/store_records.h"

namespace orrery::kv {
namespace {

using storage::ColumnFamily;

// Visits the entries after `applied`. A merge ends them, because later entries need the absorbed range.
Status VisitLogTail(const storage::Engine& engine, RangeId range, RaftIndex applied,
                    const std::function<Status(const raft::Entry&, Command&)>& visit) {
  LogCacheBudget budget;
  RaftLog log(engine, range, budget);
  RETURN_IF_ERROR(log.Load({}));
  for (RaftIndex index = applied.Next(); index <= log.LastIndex(); index = index.Next()) {
    ASSIGN_OR_RETURN(const std::vector<raft::Entry> entries, log.Entries(index, index.Next(), 0));
    Command command;
    if (entries[0].kind == raft::EntryKind::kNormal) RETURN_IF_ERROR(wire::DecodeStrict(entries[0].payload, command));
    if (command.merge) break;
    RETURN_IF_ERROR(visit(entries[0], command));
  }
  return OkStatus();
}

StatusOr<SurvivingReplica> SurveyReplica(const storage::Engine& engine, RangeId range) {
  SurvivingReplica replica;
  ASSIGN_OR_RETURN(replica.descriptor, InstalledDescriptor(engine, range));
  LocalReplicaRecord local;
  RETURN_IF_ERROR(ReadRecord(engine, ColumnFamily::kState, local_keys::LocalReplica(range), local).status());
  ReplicaApplier applier(range);
  RETURN_IF_ERROR(applier.Load(engine).status());
  CommittedTerms log{range, {applier.state().index, applier.state().term}};
  RETURN_IF_ERROR(ReadRecord(engine, ColumnFamily::kState, local_keys::TermStarts(range), log.terms).status());
  replica.newest_write = applier.state().write_ts_max;
  const Status read =
      VisitLogTail(engine, range, log.last.index, [&](const raft::Entry& entry, const Command& command) {
        log.last = {entry.index, entry.term};
        log.terms.Note({entry.term, entry.index});
        replica.newest_write.Forward(command.write_ts);
        return OkStatus();
      });
  if (read.code() == Code::kUnimplemented) return read;
  replica.is_corrupt = MustBeReplaced(local.health) || read.code() == Code::kDataLoss;
  replica.last_term = log.last.term;
  replica.last_index = log.last.index;
  replica.log_terms = wire::Encode(log);
  return replica;
}

// Commits the whole log, as a new leader would. T31: a joint entry takes effect unless a chosen log lacks its sibling.
StatusOr<AppliedStateRecord> ReplayLog(storage::Engine& engine, const SurvivingReplica& source,
                                       const std::map<RangeId, CommittedTerms>& logs) {
  const RangeId range = source.descriptor.range;
  ReplicaApplier applier(range);
  Lease lease;
  RETURN_IF_ERROR(applier.Load(engine).status());
  RETURN_IF_ERROR(ReadRecord(engine, ColumnFamily::kState, local_keys::LeaseRecord(range), lease).status());
  const auto is_lost = [&](const Sibling& sibling) {
    return logs.contains(sibling.range) && logs.at(sibling.range).FateOf(sibling.entry()) != Fate::kCommitted;
  };
  const auto apply = [&](const raft::Entry& entry, Command& command) -> Status {
    if (!applier.Admits(command, lease) || std::ranges::any_of(command.siblings, is_lost)) return OkStatus();
    if (command.lease) {
      lease = *command.lease;
      applier.BeginLease();
      return OkStatus();
    }
    applier.Apply(command, entry.index);
    ASSIGN_OR_RETURN(const storage::WriteBatch effects, TakeEffects(command));
    return effects.empty() ? OkStatus() : engine.Write(effects, storage::SyncMode::kNoSync);
  };
  const Status replayed = VisitLogTail(engine, range, applier.state().index, apply);
  if (!replayed.ok() && !(source.is_corrupt && replayed.code() == Code::kDataLoss)) return replayed;
  return applier.state();
}

void StageRemovalOfReplicas(storage::WriteBatch& batch) {
  const RangeId last(~uint64_t{0} - 1);
  for (const auto key_of :
       {local_keys::Tombstone, local_keys::LocalReplica, local_keys::InstallMarker, local_keys::RangePrefix})
    batch.DeleteRange(ColumnFamily::kState, key_of(RangeId()), key_of(last));
  batch.DeleteRange(ColumnFamily::kRaft, local_keys::RaftPrefix(RangeId()), local_keys::RaftPrefix(last));
}

// `locator` is zero for range 1, which also has the counters.
Status RewriteRecords(storage::Engine& engine, ResidenceId locator, const std::vector<SalvagedRange>& plan,
                      SalvagedRecords records, Timestamp ts) {
  storage::OverlayBatch batch(engine);
  storage::MvccStats unused;
  std::map<std::string, RangeDescriptor> ranges;
  for (const SalvagedRange& range : plan) ranges[range.descriptor.start] = range.descriptor;
  RETURN_IF_ERROR(RewriteIndex(batch, locator, ranges, ts, unused));
  if (locator) return engine.Write(batch.TakeBatch(), storage::SyncMode::kNoSync);
  records.skipped_ids[std::string(kNextRangeId)] = plan.back().descriptor.range.value();
  RETURN_IF_ERROR(ChangeRecords(batch, records, ts, unused));
  return engine.Write(batch.TakeBatch(), storage::SyncMode::kNoSync);
}

// R17: a deletion stores its bounds, so a node that keeps nothing of a residence erases all of it at once.
RangeDescriptor WithoutForeignBounds(RangeDescriptor range, const std::set<ResidenceId>& own) {
  const ResidenceId residence = ResidenceOfRange(range.start, range.end);
  if (!residence || own.contains(residence)) return range;
  range.start = SpanOfResidence(residence).start;
  range.end = SpanOfResidence(residence).end;
  return range;
}

}  // namespace

StatusOr<StoreSurvey> SurveyStore(const storage::Engine& engine, NodeId node, StoreId store) {
  StoreSurvey survey{node, store};
  ASSIGN_OR_RETURN(survey.last_range_id, ReadStoredCounter(engine, kNextRangeId));
  const std::string prefix(local_keys::kLocalReplicaPrefix);
  const auto it = engine.NewIterator(ColumnFamily::kState, {prefix, ordered::PrefixEnd(prefix)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    RangeId range;
    if (!local_keys::ParseRangeSuffix(it->key(), prefix.size(), range))
      return DataLossError("malformed key of a replica");
    StatusOr<SurvivingReplica> replica = SurveyReplica(engine, range);
    if (replica.status().code() == Code::kNotFound || replica.status().code() == Code::kDataLoss) continue;
    RETURN_IF_ERROR(replica.status());
    survey.replicas.push_back(std::move(*replica));
    survey.last_range_id = std::max(survey.last_range_id, range.value());
  }
  RETURN_IF_ERROR(it->status());
  return survey;
}

Status CopyUnappliedWrites(const storage::Engine& engine, RangeId range, storage::Engine& copy) {
  ReplicaApplier applier(range);
  RETURN_IF_ERROR(applier.Load(engine).status());
  return VisitLogTail(engine, range, applier.state().index, [&](const raft::Entry&, Command& command) -> Status {
    ASSIGN_OR_RETURN(const storage::WriteBatch effects, TakeEffects(command));
    return effects.empty() ? OkStatus() : copy.Write(effects, storage::SyncMode::kNoSync);
  });
}

Status ApplySalvage(storage::Engine& engine, NodeId node, const std::vector<SalvagedRange>& plan,
                    const SalvagedRecords& records) {
  RETURN_IF_ERROR(CheckSalvageable(plan));
  ASSIGN_OR_RETURN(const auto bound, storage::ReadBound(engine, storage::kHlcUpperBoundName));
  Timestamp ts = bound.value_or(Timestamp());
  std::map<RangeId, CommittedTerms> logs;
  for (const SalvagedRange& range : plan) {
    CommittedTerms log;
    RETURN_IF_ERROR(wire::Decode(range.source.log_terms, log));
    logs.try_emplace(log.range, log);  // the best replica provides the range's first key
    ts.Forward(range.source.newest_write.Next());
  }
  std::map<RangeId, AppliedStateRecord> states;
  storage::WriteBatch batch;
  StageRemovalOfReplicas(batch);
  std::set<ResidenceId> own_residences;
  for (const SalvagedRange& range : plan)
    if (range.descriptor.FindNode(node)) own_residences.insert(ResidenceAround(range.descriptor.start));
  for (const auto& [range, source, loss] : plan) {
    InitialRange initial{
        .descriptor = range, .self = ReplicaId(1), .lease = {.term = kInitialTerm, .start = ts}, .write_ts_max = ts};
    if (range.FindNode(node) && loss != RangeLoss::kEverything) {
      const RangeId old = source.descriptor.range;
      if (!states.contains(old)) {
        ASSIGN_OR_RETURN(states[old], ReplayLog(engine, source, logs));
      }
      initial.gc_threshold = states[old].gc_threshold;
      initial.erased_at = states[old].erased_at;
      initial.mergeable = states[old].mergeable;
    } else if (!range.FindNode(node) || !HasMetaRecords(range)) {
      StageClearData(batch, WithoutForeignBounds(range, own_residences));
    }
    if (!range.FindNode(node)) continue;
    if (HasMetaRecords(range)) RETURN_IF_ERROR(RewriteRecords(engine, ResidenceAround(range.start), plan, records, ts));
    if (loss != RangeLoss::kEverything || HasMetaRecords(range)) {
      ASSIGN_OR_RETURN(initial.stats, storage::MvccComputeStats(engine, range.start, range.end));
    }
    StageInitialRange(batch, initial);
  }
  return engine.Write(batch, storage::SyncMode::kSync);
}

}  // namespace orrery::kv
