// Audits: the replicas of a range compare their data, one range after the other, all of them once in `audit_interval`
// (I4).
//
//   leaseholder proposes an audit ─► each replica, as it applies it, takes a snapshot and makes a digest, slowly
//     ─► digests come with raft's messages ─► a minority that differs is named by a second command, and replaced (B58)
//
// A replica that cannot read its data, or has fewer entries than its writes have counted, finds that out on the way.
// The count can be wrong too: a split takes it from the leaseholder's data. So the leaseholder judges a shortfall.
#include <algorithm>

#include "kv/store/census.h"
#include "kv/store/range_state.h"
#include "kv/store/store_impl.h"
#include "orrery/base/hash.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/store/range_checks.h"
#include "orrery/storage/mvcc.h"

namespace orrery::kv {

using runtime::MutexLock;
using storage::ColumnFamily;

namespace {

constexpr uint64_t kBytesAtOnce = 1 << 20;

// A damaged replica reports this, so that the leader need not wait. No two agree, even for an older leader.
uint64_t DigestOfDamage(uint64_t audit, ReplicaId replica) { return Hash64(ToString(replica), audit); }

// A replica with fewer entries than were counted reports the upper half of its digest, and this as the lower half.
constexpr uint32_t kShortfallMark = 0x73686f72;

uint64_t MarkShortfall(uint64_t digest) { return digest >> 32 << 32 | kShortfallMark; }
bool IsShortfall(uint64_t digest) { return uint32_t(digest) == kShortfallMark; }

std::string ReplicaOn(NodeId node, RangeId range) {
  return "the replica of range " + ToString(range) + " on node " + ToString(node);
}

// Removes the digests that report a shortfall, starts the repair, and returns the fault.
StatusOr<std::string> JudgeShortfalls(const runtime::Context& context, Replica& replica, const RangeDescriptor& range,
                                      std::map<ReplicaId, uint64_t>& digests) {
  ReplicaCare& care = replica.care();
  const auto voters = size_t(std::ranges::count_if(range.replicas, &ReplicaDescriptor::is_settled));
  const auto is_first = [&](const auto& digest) { return digest.second == digests.begin()->second; };
  if (digests.size() > std::max<size_t>(1, voters / 2) && digests.contains(replica.id()) &&
      std::ranges::all_of(digests, is_first)) {
    Command estimate;
    estimate.estimated = 1;
    RETURN_IF_ERROR(replica.proposer().Propose(context, std::move(estimate)));
    RETURN_IF_ERROR(replica.Recount(context));
    return "the replicas of range " + ToString(range.range) + " agree, but had fewer rows than their statistics";
  }
  std::string fault;
  std::vector<ReplicaId> followers;
  bool is_own = false;
  for (const ReplicaDescriptor& member : range.replicas) {
    const auto digest = digests.find(member.replica);
    if (digest == digests.end() || !IsShortfall(digest->second)) continue;
    fault += (fault.empty() ? "" : "; ") + ReplicaOn(member.node, range.range) + " lacks rows";
    if (member.replica == replica.id()) is_own = true;
    else followers.push_back(member.replica);
    digests.erase(digest);
  }
  if (!followers.empty() && !digests.empty()) RETURN_IF_ERROR(care.TellDiffering(context, followers));
  if (is_own) care.NoteDamage(DataLossError("rows are missing"));
  return fault;
}

StatusOr<RangeDigest> ReadDigest(const storage::Engine& engine, RangeId range) {
  const auto snapshot = engine.NewSnapshot();
  ASSIGN_OR_RETURN(const RangeDescriptor descriptor, InstalledDescriptor(*snapshot, range));
  AppliedStateRecord applied;
  RETURN_IF_ERROR(ReadRecord(*snapshot, ColumnFamily::kState, local_keys::AppliedState(range), applied).status());
  ASSIGN_OR_RETURN(uint64_t digest, storage::MvccDigest(*snapshot, descriptor.start, descriptor.end));
  auto it = snapshot->NewIterator(ColumnFamily::kState, {local_keys::TxnRecordsStart(descriptor.start),
                                                         local_keys::TxnRecordsStart(descriptor.end)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) digest = Hash64(it->value(), Hash64(it->key(), digest));
  RETURN_IF_ERROR(it->status());
  digest = Hash64(wire::Encode(applied.stats), digest);
  return RangeDigest{applied.index, digest};
}

}  // namespace

// ---- Of a leaseholder.

// Ranges that were here when the store started have their turns spread over the interval.
bool ConsistencyQueue::IsAuditDue(const Replica& replica, MonoTime now) {
  const auto descriptor = replica.descriptor();
  if (!descriptor || descriptor->replicas.size() < 2 || !replica.OwnsLease()) return false;
  const Duration interval = options().audit_interval;
  MutexLock lock(mutex_);
  auto& audited = audited_[replica.range()];
  if (!audited)
    audited = now - Duration(int64_t(Hash64(ToString(replica.range()), options().seed) % uint64_t(interval.count())));
  return now - *audited >= interval;
}

void ConsistencyQueue::RunAudits(const runtime::Context& context) {
  const Duration pause = std::clamp(options().audit_interval / Knob<int>("store.audit_polls_per_interval"),
                                    options().tick_interval, KnobTime("store.audit_poll_max"));
  while (Sleep(context, pause).ok()) {
    if (!store().HasFeature(Feature::kAudits)) continue;
    for (const auto& replica : store().replicas().All()) {
      if (context.cancelled()) return;
      if (!IsAuditDue(*replica, Now())) continue;
      IgnoreError(AuditUnlessProven(context, replica, INT64_MAX), "the range's next turn retries");
      MutexLock lock(mutex_);
      audited_[replica->range()] = Now();
    }
  }
}

StatusOr<RangeCheckResponse> ConsistencyQueue::AuditUnlessProven(const runtime::Context& context,
                                                                 const ReplicaPtr& replica, int64_t since_wall_ns) {
  const auto range = replica->descriptor();
  {
    MutexLock lock(mutex_);
    while (running_.contains(range->range)) RETURN_IF_ERROR(finished_.Wait(context, mutex_));
    const auto [generation, wall_ns] = proven_[range->range];
    if (generation == range->generation && wall_ns >= since_wall_ns)
      return RangeCheckResponse{.end = range->end, .proven_wall_ns = wall_ns};
    running_.insert(range->range);
  }
  StatusOr<RangeCheckResponse> result = Audit(context, replica);
  MutexLock lock(mutex_);
  if (result.ok()) proven_[range->range] = {range->generation, result->proven_wall_ns};
  if (result.ok()) audited_[range->range] = Now();
  running_.erase(range->range);
  finished_.NotifyAll();
  return result;
}

StatusOr<RangeCheckResponse> ConsistencyQueue::Audit(const runtime::Context& context, const ReplicaPtr& replica) {
  const int64_t bytes = replica->applied_state().ShownStats().TotalBytes();
  const Duration reading = Duration(int64_t(double(bytes) / double(options().audit_bytes_per_second) * 1e9));
  const int64_t began_wall_ns = store().runtime().clock().WallNowNs();
  const auto before = replica->descriptor();
  ReplicaCare& care = replica->care();
  const uint64_t audit = store().runtime().random().Next() | 1;
  ASSIGN_OR_RETURN(auto digests,
                   care.CompareData(context, audit, Now() + 2 * reading + KnobTime("store.digest_timeout")));
  audits_.fetch_add(1, std::memory_order_relaxed);
  const auto descriptor = replica->descriptor();
  RangeCheckResponse result{.end = std::min(before->end, descriptor->end)};
  for (const ReplicaDescriptor& member : before->replicas) {
    const auto digest = digests.find(member.replica);
    if (digest != digests.end() && digest->second == DigestOfDamage(audit, member.replica)) {
      result.fault = ReplicaOn(member.node, replica->range()) + " lacks rows or cannot be read";
      digests.erase(digest);
    } else if (digest == digests.end() && member.is_settled() && descriptor->FindReplica(member.replica)) {
      result.obstacle = ReplicaOn(member.node, replica->range()) + " has not responded";
    }
  }
  if (std::ranges::any_of(digests, [](const auto& digest) { return IsShortfall(digest.second); })) {
    const size_t responses = digests.size();
    ASSIGN_OR_RETURN(result.fault, JudgeShortfalls(context, *replica, *before, digests));
    // A correction of the statistics leaves no other trace, and a copy or a snapshot may have requested this audit.
    const MutexLock lock(mutex_);
    if (digests.size() == responses) unreported_[replica->range()] = result.fault;
  }
  if (std::ranges::all_of(digests, [&](const auto& d) { return d.second == digests.begin()->second; })) {
    if (result.fault.empty() && result.obstacle.empty()) result.proven_wall_ns = began_wall_ns;
    return result;
  }
  const std::vector<ReplicaId> differing = NotTheMajoritys(digests, descriptor->replicas.size());
  DifferingReplicas found{replica->range(), {}};
  for (const ReplicaId id : differing) {
    if (const auto* r = descriptor->FindReplica(id)) found.differing.push_back(r->node);
  }
  if (deps().on_difference) deps().on_difference(found);
  result.fault = found.differing.empty()
                     ? "the replicas of range " + ToString(found.range) + " differ, and no majority agrees"
                     : ReplicaOn(found.differing.front(), found.range) + " differs from the others";
  const Status told = differing.empty() ? OkStatus() : care.TellDiffering(context, differing);
  if (!told.ok()) result.fault += ", and its replacement may not have begun: " + std::string(told.message());
  return result;
}

bool ConsistencyQueue::IsClearedByAudit(const runtime::Context& context, Replica& replica) {
  if (!store().HasFeature(Feature::kAudits) || MustBeReplaced(replica.fitness().own())) return false;
  if (std::ranges::count_if(replica.descriptor()->replicas, &ReplicaDescriptor::is_settled) < 2) return false;
  const auto snapshot = deps().engine.NewSnapshot();
  const StatusOr<RangeDescriptor> range = InstalledDescriptor(*snapshot, replica.range());
  if (!range.ok() || !Census().AddSpan(context, *snapshot, {range->start, range->end}, INT64_MAX).ok()) return false;
  IgnoreError(AuditUnlessProven(context, replica.shared_from_this(), INT64_MAX).status(), "the next census decides");
  const auto later = deps().engine.NewSnapshot();
  const StatusOr<RangeDescriptor> now = InstalledDescriptor(*later, replica.range());
  if (!now.ok()) return false;
  return CheckCountsAround(context, *later, *now, {{now->start, now->end}}).ok();
}

StatusOr<RangeCheckResponse> ConsistencyQueue::Count(const runtime::Context& context, Replica& replica,
                                                     const std::vector<Span>& spans) {
  const auto snapshot = deps().engine.NewSnapshot();
  ASSIGN_OR_RETURN(const RangeDescriptor range, InstalledDescriptor(*snapshot, replica.range()));
  if (!range.ContainsKey(spans.front().start)) return RangeCheckResponse{};
  const Status counted = CheckCountsAround(context, *snapshot, range, spans);
  if (counted.ok()) return RangeCheckResponse{.end = range.end};
  if (counted.code() != Code::kDataLoss) return counted;
  if (IsClearedByAudit(context, replica)) return RangeCheckResponse{.end = range.end};
  RETURN_IF_ERROR(context.Check());
  // The copy goes on if a sound replica takes the lease.
  if (Status moved = replica.care().FailOver(context, counted); moved.code() != Code::kDataLoss) return moved;
  const std::string subject = ReplicaOn(options().node, range.range);
  return RangeCheckResponse{.end = range.end, .fault = subject + " is damaged: " + std::string(counted.message())};
}

StatusOr<RangeCheckResponse> ConsistencyQueue::Check(const runtime::Context& context,
                                                     const RangeCheckRequest& request) {
  if (request.kind > RangeCheckRequest::Kind::kReplicas) return UnsupportedError("this check of a range");
  if (request.spans.empty()) return InvalidArgumentError("a check of a range has no span");
  const ReplicaPtr replica = store().Find(request.range);
  const auto range = replica ? replica->descriptor() : nullptr;
  if (!range || !range->ContainsKey(request.spans.front().start)) return RangeCheckResponse{};
  if (replica->IsLeaving() || !replica->EnsureLease(context).ok())
    return RangeCheckResponse{.leader = replica->rest().leader};
  if (request.kind == RangeCheckRequest::Kind::kCounts) return Count(context, *replica, request.spans);
  if (!store().HasFeature(Feature::kAudits)) return UnsupportedError("a comparison of replicas during this upgrade");
  for (const ReplicaDescriptor& member : range->replicas) {
    const bool is_own = member.node == options().node;
    const std::string subject = ReplicaOn(member.node, range->range);
    if (!is_own && deps().liveness && !store().LifeOf(member.node).live)
      return RangeCheckResponse{.end = range->end, .obstacle = subject + " is unreachable"};
    if (!is_own && MustBeReplaced(replica->fitness().Of(member.replica)))
      return RangeCheckResponse{.end = range->end, .fault = subject + " is damaged"};
  }
  ASSIGN_OR_RETURN(RangeCheckResponse result, AuditUnlessProven(context, replica, request.since_wall_ns));
  const MutexLock lock(mutex_);
  if (auto earlier = unreported_.extract(range->range); earlier && result.fault.empty())
    result = {.end = result.end, .fault = std::move(earlier.mapped())};
  return result;
}

StatusOr<std::string> ServeRangeCheck(Store& store, const runtime::Context& context, std::string_view request) {
  RangeCheckRequest check;
  RETURN_IF_ERROR(wire::Decode(request, check));
  ASSIGN_OR_RETURN(const RangeCheckResponse response,
                   dynamic_cast<StoreImpl&>(store).consistency().Check(context, check));
  return wire::Encode(response);
}

void ConsistencyQueue::Forget(RangeId range) {
  MutexLock lock(mutex_);
  audited_.erase(range);
  proven_.erase(range);
  unreported_.erase(range);
}

// ---- Of every replica.

StatusOr<RangeDigest> StoreImpl::Digest(RangeId range) const {
  auto digest = ReadDigest(deps_.engine, range);
  if (const ReplicaPtr replica = Find(range)) replica->care().NoteDamage(digest.status());
  return digest;
}

void StoreImpl::MakeDigest(AuditJob job) { digests_wanted_->TrySend(std::move(job)); }

void ConsistencyQueue::RunDigests(const runtime::Context& context, runtime::Channel<AuditJob>& jobs) {
  for (;;) {
    auto job = jobs.Receive(context);
    if (!job.ok() || !*job) return;
    const auto digest = DigestSlowly(context, **job);
    ReplicaCare& care = (*job)->replica->care();
    care.NoteDamage(digest.status());
    if (digest.ok()) care.SetDigest((*job)->audit, *digest);
    if (digest.status().code() == Code::kDataLoss)
      care.SetDigest((*job)->audit, DigestOfDamage((*job)->audit, (*job)->replica->id()));
  }
}

StatusOr<uint64_t> ConsistencyQueue::DigestSlowly(const runtime::Context& context, const AuditJob& job) {
  const RangeDescriptor& range = *job.descriptor;
  const Duration pause = Duration(int64_t(double(kBytesAtOnce) / double(options().audit_bytes_per_second) * 1e9));
  uint64_t digest = Hash64(wire::Encode(job.stats), range.generation.value());
  uint64_t bytes = 0;
  Census census;
  for (const EngineSpan& part : DataSpansOf(range)) {
    const auto it = job.data->NewIterator(part.cf, part.bounds);
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      digest = Hash64(it->value(), Hash64(it->key(), digest + uint64_t(part.cf)));
      census.Add(part.cf);
      bytes += it->key().size() + it->value().size();
      if (bytes < kBytesAtOnce) continue;
      bytes = 0;
      RETURN_IF_ERROR(Sleep(context, pause));
    }
    RETURN_IF_ERROR(it->status());
  }
  const Status counted = census.Check(*job.data, range.range);
  if (counted.code() == Code::kDataLoss && range.replicas.size() > 1) return MarkShortfall(digest);
  RETURN_IF_ERROR(counted);
  return digest;
}

}  // namespace orrery::kv
