#include "orrery/storage/mvcc/export.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "orrery/base/knobs.h"
#include "orrery/storage/engine/suffix_walks.h"
#include "storage/mvcc/internal.h"

namespace orrery::storage {
namespace {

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

// The intents of an export's span. They must be of an earlier state than the versions: an export's latch does not keep
// a transaction from replacing its intent with a later one, and the first value would then pass for committed.
class ExportedIntents {
 public:
  ExportedIntents(const Reader& reader, const EngineBounds& bounds, const MvccExportOptions& options)
      : locks_(reader.NewIterator(ColumnFamily::kLock, {bounds.lower, bounds.upper})), options_(options) {
    locks_->SeekToFirst();
  }

  // Returns the timestamp of the key's provisional version, or zero. Prefixes ascend from call to call.
  StatusOr<Timestamp> Find(std::string_view prefix) {
    RETURN_IF_ERROR(CheckBefore(prefix));
    if (!locks_->Valid() || !locks_->key().starts_with(prefix) || !IsAtIntent()) return Timestamp();
    RETURN_IF_ERROR(Decode());
    return record_.txn.write_ts;
  }

  // LockConflictError if intents before `end` may commit in the interval, or before it.
  Status Finish(std::string_view end) {
    RETURN_IF_ERROR(CheckBefore(end));
    return conflicts_.empty() ? OkStatus() : LockConflictStatus(std::move(conflicts_));
  }

 private:
  bool IsAtIntent() const {
    const std::string_view key = locks_->key();
    return key.ends_with(internal::kIntentKeyByte) && KeyPrefixBytes(key) + 1 == key.size();
  }

  Status Decode() {
    if (internal::HoldsSameRecord(locks_->key(), locks_->value(), record_bytes_)) return OkStatus();
    record_ = {};
    record_bytes_ = locks_->value();
    return DecodeLockRecord(locks_->key(), record_bytes_, record_);
  }

  Status CheckBefore(std::string_view end) {
    for (; locks_->Valid() && locks_->key() < end; locks_->Next()) {
      if (!IsAtIntent()) continue;
      RETURN_IF_ERROR(Decode());
      if (EarliestCommit(record_.txn, options_.pushed) > options_.to) continue;
      std::string user_key;
      std::string txn_id;
      LockStrength strength = LockStrength::kNone;
      if (!DecodeLockKey(locks_->key(), user_key, strength, txn_id)) return DataLossError("malformed lock key");
      conflicts_.push_back(internal::ConflictOf(user_key, record_, strength));
      if (conflicts_.size() == kConflictsMax) return LockConflictStatus(std::move(conflicts_));
    }
    return locks_->status();
  }

  const std::unique_ptr<Iterator> locks_;
  const MvccExportOptions& options_;
  std::string record_bytes_;  // the intents of a block have the same record
  LockRecord record_;
  std::vector<LockConflict> conflicts_;
};

class Exporter {
 public:
  Exporter(const Reader& reader, const EngineBounds& bounds, const MvccExportOptions& options, ExportedIntents& intents,
           const ExportVisitor& visitor)
      : versions_(NewSuffixIterator(reader, {.lower = bounds.lower, .upper = bounds.upper, .once = true},
                                    SuffixesOf(options))),
        options_(options),
        intents_(intents),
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
      Step(Knob<int>("mvcc.export_steps_max"), options_.to);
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
    const uint64_t bytes_before = bytes_;
    int64_t newest_ns = 0;
    Timestamp ts;
    for (int steps = 0; OnKey(ts) && ts > options_.from; ++steps) {
      if (ts > options_.to) {
        Step(steps, options_.to);
        continue;
      }
      ASSIGN_OR_RETURN(const Timestamp provisional, intents_.Find(prefix_));
      if (ts != provisional) {
        RETURN_IF_ERROR(Take(ts));
        if (options_.versions == VersionsWanted::kNewest) break;
        newest_ns = std::max(newest_ns, ts.wall_ns);
        if (options_.key_bytes_max != 0 && bytes_ - bytes_before > options_.key_bytes_max && ts.wall_ns + 1 < newest_ns)
          return {Code::kResourceExhausted, "54000", "a key has too many versions in the interval of an export"};
      }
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
    if (steps < Knob<int>("mvcc.export_steps_max")) return versions_->Next();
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
  ExportedIntents& intents_;
  const ExportVisitor& visitor_;
  std::string prefix_;  // of the current key
  std::string user_key_;
  std::string target_;
  std::vector<Timestamp> deletions_;  // of the current key, not given yet
  uint64_t bytes_ = 0;
  uint64_t looked_at_ = 0;
};

}  // namespace

StatusOr<std::optional<std::string>> MvccExport(const Reader& reader, std::string_view start, std::string_view end,
                                                const MvccExportOptions& options, const ExportVisitor& visitor) {
  if (!end.empty() && end <= start) return std::optional<std::string>();
  EngineBounds bounds = BoundsOf(start, end);
  ExportedIntents intents(reader, bounds, options);
  std::optional<std::string> rest;
  if (options.newest > options.from && !(options.keys && options.keys->empty())) {
    ASSIGN_OR_RETURN(rest, Exporter(reader, bounds, options, intents, visitor).Run());
  }
  if (rest) bounds = BoundsOf(start, *rest);
  RETURN_IF_ERROR(intents.Finish(bounds.upper));
  return rest;
}

}  // namespace orrery::storage
