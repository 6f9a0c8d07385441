#include "kv/store/census.h"

#include <algorithm>
#include <string>

#include "kv/replica/local_keys.h"
#include "orrery/base/knobs.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::kv {
namespace {

StatusOr<AppliedStateRecord> AppliedStateIn(const storage::Reader& snapshot, RangeId range) {
  AppliedStateRecord applied;
  ASSIGN_OR_RETURN(const bool found,
                   ReadRecord(snapshot, storage::ColumnFamily::kState, local_keys::AppliedState(range), applied));
  if (!found) return AbortedError("the replica has been removed");
  return applied;
}

}  // namespace

Status Census::AddSpan(const runtime::Context& context, const storage::Reader& snapshot, const Span& span,
                       int64_t versions_max) {
  constexpr int64_t kEntriesBetweenChecks = 4096;
  if (span.end <= span.start) return OkStatus();
  const storage::EngineBounds bounds = storage::BoundsOf(span.start, span.end);
  for (const auto cf : {storage::ColumnFamily::kMvcc, storage::ColumnFamily::kLock}) {
    const auto entries = snapshot.NewIterator(cf, {.lower = bounds.lower, .upper = bounds.upper, .once = true});
    for (entries->SeekToFirst(); entries->Valid() && versions_ <= versions_max; entries->Next()) {
      Add(cf);
      if ((versions_ + locks_) % kEntriesBetweenChecks == 0) RETURN_IF_ERROR(context.Check());
    }
    RETURN_IF_ERROR(entries->status());
  }
  return OkStatus();
}

Status Census::Check(const storage::Reader& snapshot, RangeId range) const {
  ASSIGN_OR_RETURN(const AppliedStateRecord applied, AppliedStateIn(snapshot, range));
  const storage::MvccStats& written = applied.stats;
  if (applied.estimated_at || (versions_ >= written.version_count && locks_ >= written.lock_count)) return OkStatus();
  return {Code::kDataLoss, "XX001",
          "rows are missing: the store has " + std::to_string(versions_) + " of " +
              std::to_string(written.version_count) + " row versions and " + std::to_string(locks_) + " of " +
              std::to_string(written.lock_count) + " locks"};
}

Status CheckCountsAround(const runtime::Context& context, const storage::Reader& snapshot, const RangeDescriptor& range,
                         const std::vector<Span>& copied) {
  constexpr int64_t kCostFactorMax = 4;
  ASSIGN_OR_RETURN(const AppliedStateRecord applied, AppliedStateIn(snapshot, range.range));
  if (applied.estimated_at) return OkStatus();
  Census census;
  std::vector<Span> others{{range.start, range.end}};
  for (const Span& span : copied) {
    const Span part{std::max(span.start, others.back().start), std::min(span.end, range.end)};
    if (part.end <= part.start) continue;
    RETURN_IF_ERROR(census.AddSpan(context, snapshot, part, INT64_MAX));
    others.back().end = part.start;
    others.push_back({part.end, range.end});
  }
  // Only the walk shows whether the rest is large. By the statistics, a great loss would look like a small copy.
  const int64_t budget = kCostFactorMax * census.versions() + Knob<int64_t>("store.always_counted_versions");
  for (const Span& span : others) RETURN_IF_ERROR(census.AddSpan(context, snapshot, span, budget));
  return census.versions() > budget ? OkStatus() : census.Check(snapshot, range.range);
}

}  // namespace orrery::kv
