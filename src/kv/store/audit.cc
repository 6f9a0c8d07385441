// Audits: the replicas of a range compare their data, one range after the other, all of them once in `audit_interval`
// (I4).
//
//   leaseholder proposes an audit ─► each replica, as it applies it, takes a snapshot and makes a digest, slowly
//     ─► digests come with raft's messages ─► a minority that differs is named by a second command, and replaced (B58)
//
// Whoever cannot read its data finds that out on the way.
#include <algorithm>

#include "kv/store/store_impl.h"
#include "orrery/base/hash.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::kv {

using runtime::MutexLock;
using storage::ColumnFamily;

namespace {

constexpr uint64_t kBytesAtOnce = 1 << 20;
// Beside the time that reading takes: for commands on their way, and replicas that have others to read first.
constexpr Duration kPatience = 20s;
constexpr int kLooksPerInterval = 100;
constexpr Duration kLookMax = 60s;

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
  const Duration pause = std::clamp(options().audit_interval / kLooksPerInterval, options().tick_interval, kLookMax);
  while (Sleep(context, pause).ok()) {
    if (!store().HasFeature(Feature::kAudits)) continue;
    for (const auto& replica : store().AllReplicas()) {
      if (context.cancelled()) return;
      if (!IsAuditDue(*replica, Now())) continue;
      (void)Audit(context, replica).ok();  // what has come to nothing is tried in its next turn
      MutexLock lock(mutex_);
      audited_[replica->range()] = Now();
    }
  }
}

Status ConsistencyQueue::Audit(const runtime::Context& context, const ReplicaPtr& replica) {
  const int64_t bytes = std::max<int64_t>(0, replica->applied_state().stats.TotalBytes());
  const Duration reading = Duration(int64_t(double(bytes) / double(options().audit_bytes_per_second) * 1e9));
  Replica::Care care(*replica);
  const uint64_t audit = store().runtime().random().Next() | 1;
  ASSIGN_OR_RETURN(const auto digests, care.CompareData(context, audit, Now() + 2 * reading + kPatience));
  audits_.fetch_add(1, std::memory_order_relaxed);
  const bool same = std::ranges::all_of(digests, [&](const auto& d) { return d.second == digests.begin()->second; });
  if (same) return OkStatus();
  const auto descriptor = replica->descriptor();
  const std::vector<ReplicaId> differing = NotTheMajoritys(digests, descriptor->replicas.size());
  if (deps().on_difference) {
    DifferingReplicas found{replica->range(), {}};
    for (const ReplicaId id : differing) {
      if (const auto* r = descriptor->FindReplica(id)) found.differing.push_back(r->node);
    }
    deps().on_difference(found);
  }
  return differing.empty() ? OkStatus() : care.TellDiffering(context, differing);
}

void ConsistencyQueue::Forget(RangeId range) {
  MutexLock lock(mutex_);
  audited_.erase(range);
}

// ---- Of every replica.

void StoreImpl::MakeDigest(AuditJob job) { (void)digests_wanted_->TrySend(std::move(job)); }

void ConsistencyQueue::RunDigests(const runtime::Context& context, runtime::Channel<AuditJob>& jobs) {
  for (;;) {
    auto job = jobs.Receive(context);
    if (!job.ok() || !*job) return;
    const auto digest = DigestSlowly(context, **job);
    Replica::Care care(*(*job)->replica);
    care.NoteDamage(digest.status());
    if (digest.ok()) care.SetDigest((*job)->audit, *digest);
  }
}

StatusOr<uint64_t> ConsistencyQueue::DigestSlowly(const runtime::Context& context, const AuditJob& job) {
  const RangeDescriptor& range = *job.descriptor;
  const auto bounds = storage::BoundsOf(range.start, range.end);
  struct Part {
    ColumnFamily cf;
    std::string lower;
    std::string upper;
  };
  const Part parts[] = {
      {ColumnFamily::kMvcc, bounds.lower, bounds.upper},
      {ColumnFamily::kLock, bounds.lower, bounds.upper},
      {ColumnFamily::kState, local_keys::TxnRecordsStart(range.start), local_keys::TxnRecordsStart(range.end)}};
  const Duration pause = Duration(int64_t(double(kBytesAtOnce) / double(options().audit_bytes_per_second) * 1e9));
  uint64_t digest = Hash64(wire::Encode(job.stats), range.generation.value());
  uint64_t bytes = 0;
  for (const Part& part : parts) {
    const auto it = job.data->NewIterator(part.cf, {.lower = part.lower, .upper = part.upper, .once = true});
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      digest = Hash64(it->value(), Hash64(it->key(), digest + uint64_t(part.cf)));
      bytes += it->key().size() + it->value().size();
      if (bytes < kBytesAtOnce) continue;
      bytes = 0;
      RETURN_IF_ERROR(Sleep(context, pause));
    }
    RETURN_IF_ERROR(it->status());
  }
  return digest;
}

}  // namespace orrery::kv
