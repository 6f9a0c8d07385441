// The refresh check (T12): whether a span that was read at one timestamp is still the same at a later one.
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/knobs.h"
#include "orrery/storage/engine/newest_entries.h"
#include "storage/mvcc/deleted_walk.h"
#include "storage/mvcc/internal.h"

namespace orrery::storage {
namespace {

// T12 for one key: no version in (from, to] but the transaction's own provisional one.
Status RefreshKey(Iterator& versions, std::string_view prefix, Timestamp from, Timestamp to,
                  std::optional<Timestamp> own) {
  std::string target(prefix);
  std::string_view found;
  Timestamp ts;
  for (int steps = 0; versions.Valid(); ++steps) {
    if (!SplitVersionKey(versions.key(), found, ts)) return DataLossError("malformed version key");
    if (found != prefix) break;
    if (ts > from && ts <= to && !(own && ts == *own)) {
      std::string user_key;
      AppendUserKey(user_key, prefix);
      return RefreshFailedStatus(user_key, ts, std::nullopt);
    }
    if (steps < Knob<int>("mvcc.scan_steps_max")) {
      versions.Next();
      continue;
    }
    target.resize(prefix.size());
    if (ts > to) {
      AppendVersionSuffix(target, to);
    } else {
      internal::AppendAfterVersions(target);
    }
    versions.Seek(target);
    steps = 0;
  }
  return versions.status();
}

Status RefreshInterval(const Reader& reader, const EngineBounds& bounds, Timestamp from, Timestamp to,
                       const TxnMeta* txn) {
  const auto locks = reader.NewIterator(ColumnFamily::kLock, {bounds.lower, bounds.upper});
  std::vector<std::pair<std::string, Timestamp>> own;  // prefixes with an own intent, in order
  std::string user_key;
  std::string txn_id;
  LockStrength strength = LockStrength::kNone;
  for (locks->SeekToFirst(); locks->Valid(); locks->Next()) {
    LockRecord record;
    if (!DecodeLockKey(locks->key(), user_key, strength, txn_id)) return DataLossError("malformed lock key");
    if (strength != LockStrength::kIntent) continue;
    RETURN_IF_ERROR(DecodeLockRecord(locks->key(), locks->value(), record));
    if (internal::IsOwn(txn, record)) {
      own.emplace_back(locks->key().substr(0, locks->key().size() - 1), record.txn.write_ts);
    } else if (record.txn.write_ts <= to) {
      return RefreshFailedStatus(user_key, record.txn.write_ts, internal::ConflictOf(user_key, record, strength));
    }
  }
  RETURN_IF_ERROR(locks->status());

  const auto versions = reader.NewIterator(ColumnFamily::kMvcc, {bounds.lower, bounds.upper});
  auto next_own = own.begin();
  std::string_view prefix;
  Timestamp ts;
  versions->SeekToFirst();
  while (versions->Valid()) {
    if (!SplitVersionKey(versions->key(), prefix, ts)) return DataLossError("malformed version key");
    const std::string current(prefix);
    while (next_own != own.end() && next_own->first < current) ++next_own;
    const bool has_own = next_own != own.end() && next_own->first == current;
    RETURN_IF_ERROR(
        RefreshKey(*versions, current, from, to, has_own ? std::optional<Timestamp>(next_own->second) : std::nullopt));
  }
  return versions->status();
}

}  // namespace

// A run that a reader at `from` may pass has no row at `to` either. The scan may have left committed intents in it.
Status MvccRefresh(const Reader& reader, std::string_view start, std::string_view end, Timestamp from, Timestamp to,
                   const TxnMeta* txn) {
  EngineBounds rest = BoundsOf(start, end);
  const auto* const known = end.empty() ? nullptr : dynamic_cast<const NewestEntries*>(&reader);
  while (rest.lower < rest.upper) {
    std::optional<DeletedRun> run;
    if (known != nullptr) run = known->deleted_runs().Next(rest.lower, rest.upper, from);
    if (!run) return RefreshInterval(reader, rest, from, to, txn);
    if (rest.lower < run->begin) RETURN_IF_ERROR(RefreshInterval(reader, {rest.lower, run->begin}, from, to, txn));
    CheckDeletedRun(reader, *run, {rest.lower, rest.upper}, to);
    rest.lower = std::move(run->end);
  }
  return OkStatus();
}

}  // namespace orrery::storage
