#include "orrery/kv/store/salvage.h"

#include <algorithm>
#include <set>

#include "kv/replica/command_effects.h"
#include "kv/replica/local_keys.h"
#include "kv/replica/raft_log.h"
#include "kv/replica/replica_applier.h"
#include "kv/store/offline_meta.h"
#include "kv/store/range_state.h"
#include "orrery/base/hash.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/storage/store_records.h"

namespace orrery::kv {
namespace {

using storage::ColumnFamily;

// The entries after a merge also change the absorbed range. They can be replayed only if that range is certain to be
// salvaged from the same store.
enum class AtMerge : uint8_t { kStop, kContinue };

// Visits the entries after `applied`, until `visit` returns false.
Status VisitLogTail(const storage::Engine& engine, RangeId range, RaftIndex applied,
                    const std::function<StatusOr<bool>(const raft::Entry&, Command&)>& visit) {
  LogCacheBudget budget;
  RaftLog log(engine, range, budget);
  RETURN_IF_ERROR(log.Load({}));
  for (RaftIndex index = applied.Next(); index <= log.LastIndex(); index = index.Next()) {
    ASSIGN_OR_RETURN(const std::vector<raft::Entry> entries, log.Entries(index, index.Next(), 0));
    Command command;
    if (entries[0].kind == raft::EntryKind::kNormal) RETURN_IF_ERROR(wire::DecodeStrict(entries[0].payload, command));
    ASSIGN_OR_RETURN(const bool continues, visit(entries[0], command));
    if (!continues) break;
  }
  return OkStatus();
}

StatusOr<SurvivingReplica> SurveyReplica(const storage::Engine& engine, RangeId range, AtMerge at_merge) {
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
        if (command.merge && at_merge == AtMerge::kStop) return false;
        log.last = {entry.index, entry.term};
        log.terms.Note({entry.term, entry.index});
        replica.newest_write.Forward(command.write_ts);
        return true;
      });
  if (read.code() == Code::kUnimplemented) return read;
  replica.is_corrupt = MustBeReplaced(local.health) || read.code() == Code::kDataLoss;
  replica.last_term = log.last.term;
  replica.last_index = log.last.index;
  replica.log_terms = wire::Encode(log);
  return replica;
}

StatusOr<StoreSurvey> SurveyReplicas(const storage::Engine& engine, NodeId node, StoreId store, AtMerge at_merge) {
  StoreSurvey survey{node, store};
  ASSIGN_OR_RETURN(survey.last_range_id, ReadStoredCounter(engine, kNextRangeId));
  const std::string prefix(local_keys::kLocalReplicaPrefix);
  const auto it = engine.NewIterator(ColumnFamily::kState, {prefix, ordered::PrefixEnd(prefix)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    RangeId range;
    if (!local_keys::ParseRangeSuffix(it->key(), prefix.size(), range))
      return DataLossError("malformed key of a replica");
    StatusOr<SurvivingReplica> replica = SurveyReplica(engine, range, at_merge);
    if (replica.status().code() == Code::kNotFound || replica.status().code() == Code::kDataLoss) continue;
    RETURN_IF_ERROR(replica.status());
    survey.replicas.push_back(std::move(*replica));
    survey.last_range_id = std::max(survey.last_range_id, range.value());
  }
  RETURN_IF_ERROR(it->status());
  return survey;
}

Status StageEffects(Command& command, storage::OverlayBatch& batch) {
  ASSIGN_OR_RETURN(const storage::WriteBatch effects, TakeEffects(command));
  effects.ForEach([&](const storage::WriteBatch::Op& op) {
    switch (op.kind) {
      case storage::WriteBatch::OpKind::kPut: return batch.Put(op.cf, op.key, op.value);
      case storage::WriteBatch::OpKind::kDelete: return batch.Delete(op.cf, op.key);
      case storage::WriteBatch::OpKind::kDeleteRange: return batch.DeleteRange(op.cf, op.key, op.value);
    }
  });
  return OkStatus();
}

struct ReplayedLog {
  AppliedStateRecord state;
  std::string merged_end;  // the range's end after the last merge in the log, if any
};

// Commits the surveyed log, as a new leader would. T31: a joint entry takes effect unless a chosen log lacks its
// sibling.
StatusOr<ReplayedLog> ReplayLog(const storage::Engine& engine, const SurvivingReplica& source,
                                const std::map<RangeId, CommittedTerms>& logs, storage::OverlayBatch& batch) {
  const RangeId range = source.descriptor.range;
  ReplicaApplier applier(range);
  Lease lease;
  RETURN_IF_ERROR(applier.Load(engine).status());
  RETURN_IF_ERROR(ReadRecord(engine, ColumnFamily::kState, local_keys::LeaseRecord(range), lease).status());
  const auto is_lost = [&](const Sibling& sibling) {
    return logs.contains(sibling.range) && logs.at(sibling.range).FateOf(sibling.entry()) != Fate::kCommitted;
  };
  std::string merged_end;
  const auto apply = [&](const raft::Entry& entry, Command& command) -> StatusOr<bool> {
    if (entry.index > source.last_index) return false;
    if (!applier.Admits(command, lease) || std::ranges::any_of(command.siblings, is_lost)) return true;
    if (command.lease) {
      lease = *command.lease;
      applier.BeginLease();
      return true;
    }
    if (command.merge) merged_end = std::max(merged_end, command.merge->merged.end);
    applier.Apply(command, entry.index);
    RETURN_IF_ERROR(StageEffects(command, batch));
    return true;
  };
  const Status replayed = VisitLogTail(engine, range, applier.state().index, apply);
  if (!replayed.ok() && !(source.is_corrupt && replayed.code() == Code::kDataLoss)) return replayed;
  return ReplayedLog{applier.state(), merged_end};
}

using StatesByRange = std::map<RangeId, AppliedStateRecord>;

// From right to left, because the entries after a merge follow those of the absorbed range.
StatusOr<StatesByRange> ReplayLogs(const storage::Engine& engine, NodeId node, const std::vector<SalvagedRange>& plan,
                                   storage::OverlayBatch& batch) {
  std::map<RangeId, CommittedTerms> logs;
  for (const SalvagedRange& range : plan) {
    CommittedTerms log;
    RETURN_IF_ERROR(wire::Decode(range.source.log_terms, log));
    logs.try_emplace(log.range, log);  // the best replica provides the range's first key
  }
  StatesByRange states;
  for (auto part = plan.rbegin(); part != plan.rend(); ++part) {
    if (!part->descriptor.FindNode(node) || part->loss == RangeLoss::kEverything) continue;
    if (states.contains(part->source.descriptor.range)) continue;
    ASSIGN_OR_RETURN(const ReplayedLog log, ReplayLog(engine, part->source, logs, batch));
    states[part->source.descriptor.range] = log.state;
    for (auto right = part.base(); right != plan.end() && right->descriptor.start < log.merged_end; ++right) {
      AppliedStateRecord& absorbed = states[right->source.descriptor.range];  // it may have lost versions since
      absorbed.gc_threshold.Forward(log.state.gc_threshold);
      absorbed.erased_at.Forward(log.state.erased_at);
    }
  }
  return states;
}

// The operator accepts what is left of a corrupt replica (B67). If it cannot be read whole, the node counts it later.
Status CountRows(const storage::Reader& reader, InitialRange& range) {
  const StatusOr<storage::MvccStats> counted =
      storage::MvccComputeStats(reader, range.descriptor.start, range.descriptor.end);
  if (counted.ok()) range.stats = *counted;
  else if (counted.status().code() == Code::kDataLoss) range.estimated = 1;
  else return counted.status();
  return OkStatus();
}

void StageRemovalOfReplicas(storage::WriteBatch& batch) {
  const RangeId last(~uint64_t{0} - 1);
  for (const auto key_of :
       {local_keys::Tombstone, local_keys::LocalReplica, local_keys::InstallMarker, local_keys::RangePrefix})
    batch.DeleteRange(ColumnFamily::kState, key_of(RangeId()), key_of(last));
  batch.DeleteRange(ColumnFamily::kRaft, local_keys::RaftPrefix(RangeId()), local_keys::RaftPrefix(last));
}

// `locator` is zero for range 1, which also has the counters.
Status RewriteRecords(storage::OverlayBatch& batch, ResidenceId locator, const std::vector<SalvagedRange>& plan,
                      SalvagedRecords records, Timestamp ts) {
  storage::MvccStats unused;
  std::map<std::string, RangeDescriptor> ranges;
  for (const SalvagedRange& range : plan) ranges[range.descriptor.start] = range.descriptor;
  RETURN_IF_ERROR(RewriteIndex(batch, locator, ranges, ts, unused));
  if (locator) return OkStatus();
  records.skipped_ids[std::string(kNextRangeId)] = plan.back().descriptor.range.value();
  return ChangeRecords(batch, records, ts, unused);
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
  return SurveyReplicas(engine, node, store, AtMerge::kStop);
}

StatusOr<std::vector<SalvagedRange>> PlanSalvageOfStore(storage::Engine& engine, NodeId node, StoreId store) {
  RETURN_IF_ERROR(CompleteInstalls(engine, /*load_bytes_min=*/0));
  ASSIGN_OR_RETURN(const StoreSurvey survey, SurveyReplicas(engine, node, store, AtMerge::kContinue));
  std::vector<SalvagedRange> plan = PlanSalvage({survey});
  const auto lost = std::ranges::find(plan, RangeLoss::kEverything, &SalvagedRange::loss);
  if (lost == plan.end()) return plan;
  return FailedPreconditionError("the store has not all ranges: none of its replicas begins with the key " +
                                 Printable(lost->descriptor.start))
      .WithHint("Other nodes' stores have the rest. Try one that was in use for longer.");
}

Status ApplySalvage(storage::Engine& engine, NodeId node, const std::vector<SalvagedRange>& plan,
                    const SalvagedRecords& records) {
  RETURN_IF_ERROR(CheckSalvageable(plan));
  ASSIGN_OR_RETURN(const auto bound, storage::ReadBound(engine, storage::kHlcUpperBoundName));
  Timestamp ts = bound.value_or(Timestamp());
  std::set<ResidenceId> own_residences;
  for (const SalvagedRange& range : plan) {
    ts.Forward(range.source.newest_write.Next());
    if (range.descriptor.FindNode(node)) own_residences.insert(ResidenceAround(range.descriptor.start));
  }
  storage::OverlayBatch rows(engine);
  ASSIGN_OR_RETURN(const StatesByRange states, ReplayLogs(engine, node, plan, rows));
  storage::WriteBatch replicas;
  StageRemovalOfReplicas(replicas);
  for (const auto& [range, source, loss] : plan) {
    InitialRange initial{
        .descriptor = range, .self = ReplicaId(1), .lease = {.term = kInitialTerm, .start = ts}, .write_ts_max = ts};
    if (range.FindNode(node) && loss != RangeLoss::kEverything) {
      const AppliedStateRecord& state = states.at(source.descriptor.range);
      initial.stats = state.stats;
      initial.gc_threshold = state.gc_threshold;
      initial.erased_at = state.erased_at;
      initial.mergeable = state.mergeable;
    } else if (!range.FindNode(node) || !HasMetaRecords(range)) {
      StageClearData(replicas, WithoutForeignBounds(range, own_residences));
    }
    if (!range.FindNode(node)) continue;
    if (HasMetaRecords(range)) RETURN_IF_ERROR(RewriteRecords(rows, ResidenceAround(range.start), plan, records, ts));
    if (loss != RangeLoss::kEverything || HasMetaRecords(range)) RETURN_IF_ERROR(CountRows(rows, initial));
    StageInitialRange(replicas, initial);
  }
  storage::WriteBatch batch = rows.TakeBatch();
  batch.Append(replicas);
  return engine.Write(batch, storage::SyncMode::kSync);
}

}  // namespace orrery::kv
