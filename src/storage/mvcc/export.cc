#include "orrery/storage/mvcc/export.h"

#include <utility>
#include <vector>

#include "orrery/storage/engine/suffix_walks.h"
#include "storage/mvcc/internal.h"

namespace orrery::storage {
namespace {

// Steps over single versions before a seek is cheaper.
constexpr int kStepsMax = 8;
// What a version costs beside its key and value.
constexpr uint64_t kVersionBytes = 16;

// Versions in (from, to], newest first, as keys end.
SuffixBounds SuffixesOf(const MvccExportOptions& options) {
  static_assert(kSuffixBytes == kVersionSuffixBytes);
  SuffixBounds bounds;
  AppendVersionSuffix(bounds.first, options.to);
  AppendVersionSuffix(bounds.beyond, options.from);
  return bounds;
}

class Exporter {
 public:
  Exporter(const Reader& reader, const EngineBounds& bounds, const MvccExportOptions& options,
           const ExportVisitor& visitor)
      : versions_(NewSuffixIterator(reader, {.lower = bounds.lower, .upper = bounds.upper, .once = true},
                                    SuffixesOf(options))),
        options_(options),
        visitor_(visitor) {}

  StatusOr<std::optional<std::string>> Run() {
    if (options_.keys) return VisitKeys(*options_.keys);
    versions_->SeekToFirst();
    while (versions_->Valid()) {
      std::string_view prefix;
      Timestamp ts;
      if (!SplitVersionKey(versions_->key(), prefix, ts)) return DataLossError("malformed version key");
      prefix_.assign(prefix);
      user_key_.clear();
      if (!AppendUserKey(user_key_, prefix_)) return DataLossError("malformed version key");
      if (LimitReached()) return std::optional<std::string>(std::move(user_key_));
      RETURN_IF_ERROR(VisitKey());
    }
    RETURN_IF_ERROR(versions_->status());
    return std::optional<std::string>();
  }

 private:
  StatusOr<std::optional<std::string>> VisitKeys(const std::vector<std::string>& keys) {
    for (const std::string& key : keys) {
      if (LimitReached()) return std::optional(key);
      user_key_ = key;
      prefix_.clear();
      AppendKeyPrefix(prefix_, key);
      Step(kStepsMax, options_.to);
      RETURN_IF_ERROR(VisitKey());
      RETURN_IF_ERROR(versions_->status());
    }
    return std::optional<std::string>();
  }

  bool LimitReached() const {
    return (options_.bytes_max != 0 && bytes_ >= options_.bytes_max) ||
           (options_.versions_max != 0 && looked_at_ >= options_.versions_max);
  }

  // Newest to oldest; leaves the iterator on the next key.
  Status VisitKey() {
    deletions_.clear();
    Timestamp ts;
    for (int steps = 0; OnKey(ts) && ts > options_.from; ++steps) {
      if (ts > options_.to) {
        Step(steps, options_.to);
        continue;
      }
      RETURN_IF_ERROR(Take(ts));
      if (options_.versions == VersionsWanted::kNewest) break;
      Step(0, {});
    }
    for (int steps = 0; !options_.keys && OnKey(ts); ++steps) Step(steps, {});
    return OkStatus();
  }

  // The version's timestamp, if the iterator still stands on the current key.
  bool OnKey(Timestamp& ts) const {
    if (!versions_->Valid()) return false;
    std::string_view prefix;
    return SplitVersionKey(versions_->key(), prefix, ts) && prefix == prefix_;
  }

  // To the next version; after some, straight to the first at or below `ts`.
  void Step(int steps, Timestamp ts) {
    ++looked_at_;
    if (steps < kStepsMax) return versions_->Next();
    target_.assign(prefix_);
    AppendVersionSuffix(target_, ts);
    if (ts.IsZero()) target_.push_back('\0');  // behind the last
    versions_->Seek(target_);
  }

  Status Take(Timestamp ts) {
    VersionValue version;
    RETURN_IF_ERROR(DecodeVersionValue(versions_->key(), versions_->value(), version));
    if (version.tombstone && options_.from.IsZero()) {
      deletions_.push_back(ts);  // until there is something that it ends
      return OkStatus();
    }
    for (const Timestamp deleted : std::exchange(deletions_, {})) Give(deleted, std::nullopt);
    Give(ts, version.tombstone ? std::nullopt : std::optional(version.payload));
    return OkStatus();
  }

  void Give(Timestamp ts, std::optional<std::string_view> value) {
    bytes_ += kVersionBytes + user_key_.size() + (value ? value->size() : 0);
    visitor_(user_key_, ts, value);
  }

  const std::unique_ptr<Iterator> versions_;
  const MvccExportOptions& options_;
  const ExportVisitor& visitor_;
  std::string prefix_;  // of the current key
  std::string user_key_;
  std::string target_;
  std::vector<Timestamp> deletions_;  // of the current key, not given yet
  uint64_t bytes_ = 0;
  uint64_t looked_at_ = 0;
};

// Provisional versions stand at their intents' timestamps: where no intent lies at or below `to`, no version there is
// provisional.
Status CheckForIntents(const Reader& reader, const EngineBounds& bounds, Timestamp to) {
  std::vector<LockConflict> conflicts;
  const auto locks = reader.NewIterator(ColumnFamily::kLock, {bounds.lower, bounds.upper});
  std::string user_key;
  std::string txn_id;
  LockStrength strength;
  for (locks->SeekToFirst(); locks->Valid() && conflicts.size() < kConflictsMax; locks->Next()) {
    if (!DecodeLockKey(locks->key(), user_key, strength, txn_id)) return DataLossError("malformed lock key");
    if (!IsIntent(strength)) continue;
    LockRecord record;
    RETURN_IF_ERROR(DecodeLockRecord(locks->key(), locks->value(), record));
    if (record.txn.write_ts <= to) conflicts.push_back(internal::ConflictOf(user_key, record, strength));
  }
  RETURN_IF_ERROR(locks->status());
  return conflicts.empty() ? OkStatus() : LockConflictStatus(std::move(conflicts));
}

}  // namespace

StatusOr<std::optional<std::string>> MvccExport(const Reader& reader, std::string_view start, std::string_view end,
                                                const MvccExportOptions& options, const ExportVisitor& visitor) {
  if (!end.empty() && end <= start) return std::optional<std::string>();
  EngineBounds bounds = BoundsOf(start, end);
  std::optional<std::string> rest;
  if (options.newest > options.from && !(options.keys && options.keys->empty())) {
    ASSIGN_OR_RETURN(rest, Exporter(reader, bounds, options, visitor).Run());
  }
  if (rest) bounds = BoundsOf(start, *rest);
  RETURN_IF_ERROR(CheckForIntents(reader, bounds, options.to));
  return rest;
}

}  // namespace orrery::storage
