#include "orrery/kv/changes/span_images.h"

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/knobs.h"
#include "orrery/storage/engine/cached_engine.h"
#include "orrery/storage/mvcc/keys.h"
#include "orrery/storage/mvcc/live_rows.h"

namespace orrery::kv {
namespace {

constexpr size_t kWatchBytesMin = 2048;
constexpr size_t kWatchBytesPerRow = 10;  // tracks about a tenth of the keys

using KeyPrefixes = std::vector<std::string>;

Status MalformedVersion() { return DataLossError("malformed version key"); }

Status DecodePrefix(std::string_view prefix, std::string& key) {
  key.clear();
  return storage::AppendUserKey(key, prefix) ? OkStatus() : MalformedVersion();
}

// The keys that have a version above `ts`, or none if there are more than `keys_max`. The engine skips older files.
StatusOr<std::optional<KeyPrefixes>> KeysChangedSince(const storage::Reader& reader, const Span& span, Timestamp ts,
                                                      size_t keys_max) {
  storage::SuffixBounds newer;
  storage::AppendVersionSuffix(newer.first, Timestamp::Max());
  storage::AppendVersionSuffix(newer.beyond, ts);
  const auto versions = storage::NewSuffixIterator(
      reader, {.lower = storage::KeyPrefix(span.start), .upper = storage::KeyPrefix(span.end), .once = true}, newer);
  KeyPrefixes keys;
  for (versions->SeekToFirst(); versions->Valid(); versions->Next()) {
    std::string_view prefix;
    Timestamp version_ts;
    if (!storage::SplitVersionKey(versions->key(), prefix, version_ts)) return MalformedVersion();
    if (version_ts > ts && (keys.empty() || keys.back() != prefix)) keys.emplace_back(prefix);
    if (keys.size() > keys_max) return std::optional<KeyPrefixes>();
  }
  RETURN_IF_ERROR(versions->status());
  return std::optional(std::move(keys));
}

// The timestamp of the key's newest version, zero if it has none. The highest timestamp if the key has a lock.
StatusOr<Timestamp> SettledSince(const storage::Reader& reader, const std::string& prefix) {
  std::string key;
  std::string value;
  ASSIGN_OR_RETURN(bool found, reader.SeekInPrefix(storage::ColumnFamily::kLock, prefix, prefix.size(), key, value));
  if (found) return Timestamp::Max();
  ASSIGN_OR_RETURN(found, reader.SeekInPrefix(storage::ColumnFamily::kMvcc, prefix, prefix.size(), key, value));
  std::string_view unused;
  Timestamp ts;
  if (found && !storage::SplitVersionKey(key, unused, ts)) return MalformedVersion();
  return ts;
}

// Invariant: a key that the watch has not recorded has no intent, and its newest version is the one in the copy and is
// not above `newest_`. The same holds for a key that was last recorded before an ImageMark, and that mark's copy.
class WatchedImage final : public SpanImage {
 public:
  WatchedImage(storage::CachedEngine& engine, const Span& span, size_t rows_max)
      : engine_(engine),
        watches_(engine.watches()),
        span_(span),
        keys_(rows_max),
        watch_(watches_.Start(storage::KeyPrefix(span.start), storage::KeyPrefix(span.end), WatchBytesMax())) {}
  ~WatchedImage() override { watches_.Stop(watch_); }

  const Span& span() const override { return span_; }
  State state() const override {
    if (has_lost_source_ || (is_outlived_ && !is_proven_)) return State::kObsolete;
    const storage::SpanWatches::Load load = watches_.LoadOf(watch_);
    if (load == storage::SpanWatches::Load::kEnded) return State::kEnded;
    const bool is_worn = load == storage::SpanWatches::Load::kHeavy || is_outlived_ || keys_read_ > keys_ / 2 + 16;
    return is_worn ? State::kWorn : State::kCurrent;
  }

  Status Copy(Timestamp ts, ImageSource::Limits limits, KvBlock& rows) {
    const storage::IteratorOptions bounds{.lower = watch_.lower, .upper = watch_.upper, .once = true};
    const auto locks = engine_.NewIterator(storage::ColumnFamily::kLock, bounds);
    const auto versions = storage::BulkIteratorOf(engine_, bounds);
    KeyPrefixes unsettled;
    std::string prefix;
    locks->SeekToFirst();
    versions->SeekToFirst();
    for (keys_ = 0; versions->Valid();) {
      std::string_view found;
      Timestamp version_ts;
      if (!storage::SplitVersionKey(versions->key(), found, version_ts)) return MalformedVersion();
      prefix = found;
      if (keys_ >= limits.rows || rows.bytes() >= limits.bytes) {
        watch_.upper = prefix;
        break;
      }
      while (locks->Valid() && locks->key() < prefix) locks->Next();
      if (version_ts > ts || (locks->Valid() && locks->key().starts_with(prefix))) {
        unsettled.push_back(prefix);
      } else {
        const storage::LiveRowLimits rest{ts, limits.rows - keys_, limits.bytes - rows.bytes(),
                                          locks->Valid() ? locks->key() : std::string_view()};
        ASSIGN_OR_RETURN(const storage::LiveRowCounts copied, storage::CopyLiveRows(*versions, rest, rows));
        newest_.Forward(std::max(version_ts, copied.newest));
        keys_ += copied.rows;
        if (copied.rows > 0) continue;  // or else the key is deleted
      }
      storage::SkipVersions(*versions, prefix);
      ++keys_;
    }
    RETURN_IF_ERROR(locks->status());
    RETURN_IF_ERROR(versions->status());
    watches_.Narrow(watch_, WatchBytesMax());
    watches_.Record(watch_, unsettled);
    return DecodePrefix(watch_.upper, span_.end);
  }

  // Every later write left a version above the snapshot, with two exceptions. Garbage collection is detected when the
  // differences are read. An erased span has lost the snapshot's first or last row.
  StatusOr<bool> CatchUp(const SpanSnapshot& snapshot) {
    if (watch_.upper != storage::KeyPrefix(span_.end)) return AbortedError("another image of the span has begun");
    if (snapshot.sources.empty()) return false;  // an older version, which did not check its scans, has written it
    sources_ = snapshot.sources;
    range_start_ = snapshot.range_start;
    snapshot_ts_ = newest_ = snapshot.ts;
    storage::MvccReadOptions committed;
    committed.lock_policy = storage::LockPolicy::kInconsistent;
    for (const std::string& key : {snapshot.first_key, snapshot.last_key}) {
      ASSIGN_OR_RETURN(const auto row, storage::MvccGet(engine_, key, snapshot.ts, committed));
      if (!row) return false;
    }
    ASSIGN_OR_RETURN(const auto changed, KeysChangedSince(engine_, span_, snapshot.ts, ChangedKeysMax()));
    if (!changed) return false;
    watches_.Record(watch_, *changed);
    RETURN_IF_ERROR(RecordLockedKeys());
    return state() != State::kEnded;
  }

  StatusOr<std::optional<KvBlock>> Differences(const ScanBase& base, const ImageRead& read) const {
    if (!HasSourcesIn(read.range) || !KnowsHistory(base.span, read.gc_threshold)) return std::optional<KvBlock>();
    const bool is_recent = read.ts >= std::max(newest_, base.applied.newest);
    auto written = watches_.WrittenAfter(watch_, is_recent ? base.applied.sequence : 0,
                                         storage::KeyPrefix(base.span.start), storage::KeyPrefix(base.span.end));
    if (!written) return std::optional<KvBlock>();
    if (read.ts < newest_) {
      ASSIGN_OR_RETURN(const auto newer, KeysChangedSince(engine_, base.span, read.ts, ChangedKeysMax()));
      if (!newer) return std::optional<KvBlock>();
      KeyPrefixes both;
      std::ranges::set_union(written->keys, *newer, std::back_inserter(both));
      written->keys = std::move(both);
    }
    ImageMark mark;
    if (is_recent && base.span == span_) {
      mark = {written->sequence, base.applied.newest};
      RETURN_IF_ERROR(Settle(written->keys, read.ts, mark));
    } else {
      keys_read_ += written->keys.size();
    }
    return ReadKeys(written->keys, read, mark);
  }

 private:
  size_t WatchBytesMax() const { return kWatchBytesMin + keys_ * kWatchBytesPerRow; }
  size_t ChangedKeysMax() const { return keys_ / 4 + 16; }

  // The snapshot may have passed intents below its timestamp (T45). The watch sees those that are resolved meanwhile.
  Status RecordLockedKeys() {
    const auto locks = engine_.NewIterator(storage::ColumnFamily::kLock, {watch_.lower, watch_.upper, true});
    for (locks->SeekToFirst(); locks->Valid() && state() != State::kEnded; locks->Next())
      watches_.Record(watch_, KeyPrefixes{std::string(locks->key().substr(0, storage::KeyPrefixBytes(locks->key())))});
    return locks->status();
  }

  bool HasSourcesIn(const RangeDescriptor& range) const {
    if (range.start < range_start_ ||
        std::ranges::any_of(sources_, [&](ReplicaId source) { return range.FindReplica(source) == nullptr; }))
      has_lost_source_ = true;
    return !has_lost_source_;
  }

  // Once the catch-up is known to have missed nothing, the watch suffices.
  bool KnowsHistory(const Span& span, Timestamp gc_threshold) const {
    if (snapshot_ts_.IsZero()) return true;
    if (gc_threshold >= snapshot_ts_) {
      is_outlived_ = true;
      return is_proven_;
    }
    if (span == span_) is_proven_ = true;
    return true;
  }

  // Keys that other readers may see differently are recorded again, so that they stay beyond the mark.
  Status Settle(const KeyPrefixes& keys, Timestamp ts, ImageMark& mark) const {
    KeyPrefixes unsettled;
    for (const std::string& prefix : keys) {
      ASSIGN_OR_RETURN(const Timestamp since, SettledSince(engine_, prefix));
      if (since > ts) {
        unsettled.push_back(prefix);
      } else {
        mark.newest.Forward(since);
      }
    }
    watches_.Record(watch_, unsettled);
    return OkStatus();
  }

  static StatusOr<std::optional<KvBlock>> ReadKeys(const KeyPrefixes& keys, const ImageRead& read, ImageMark mark) {
    KvBlock out;
    out.Append("", wire::Encode(mark));
    std::string key;
    std::vector<storage::LockConflict> conflicts;
    for (const std::string& prefix : keys) {
      RETURN_IF_ERROR(DecodePrefix(prefix, key));
      const auto value = storage::MvccGet(read.reader, key, read.ts, read.options);
      if (value.ok()) {
        const std::optional<storage::MvccValue>& row = *value;
        out.Append(key, row ? '+' + row->value : "");
        if (out.bytes() > Knob("store.image_difference_bytes_max")) return std::optional<KvBlock>();
        continue;
      }
      const auto* const conflict = value.status().payload<storage::LockConflictError>();
      if (conflict == nullptr) return value.status();
      conflicts.insert(conflicts.end(), conflict->locks.begin(), conflict->locks.end());
      if (conflicts.size() >= storage::kConflictsMax) break;
    }
    if (!conflicts.empty()) return storage::LockConflictStatus(std::move(conflicts));
    return std::optional(std::move(out));
  }

  const storage::Reader& engine_;
  storage::SpanWatches& watches_;
  Span span_;
  size_t keys_;
  storage::SpanWatches::Handle watch_;
  std::vector<ReplicaId> sources_;  // of the snapshot
  std::string range_start_;         // likewise
  mutable std::atomic<bool> has_lost_source_{false};
  Timestamp newest_;
  Timestamp snapshot_ts_;                         // zero: the rows were copied while the watch was active
  mutable std::atomic<bool> is_proven_{false};    // nothing above the snapshot was collected before the catch-up
  mutable std::atomic<bool> is_outlived_{false};  // the GC threshold has passed the snapshot
  mutable std::atomic<size_t> keys_read_{0};      // by readers that could not advance the mark
};

class EngineImages final : public ImageSource {
 public:
  explicit EngineImages(storage::CachedEngine& engine) : engine_(engine) {}

  StatusOr<std::unique_ptr<SpanImage>> Capture(const Span& span, Timestamp ts, Limits limits, KvBlock& rows) override {
    auto image = std::make_unique<WatchedImage>(engine_, span, limits.rows);
    RETURN_IF_ERROR(image->Copy(ts, limits, rows));
    return std::unique_ptr<SpanImage>(std::move(image));
  }

  StatusOr<std::unique_ptr<SpanImage>> Open(const SpanSnapshot& snapshot) override {
    engine_.watches().StopOverlapping(storage::KeyPrefix(snapshot.span.start), storage::KeyPrefix(snapshot.span.end));
    auto image = std::make_unique<WatchedImage>(engine_, snapshot.span, snapshot.rows);
    ASSIGN_OR_RETURN(const bool is_usable, image->CatchUp(snapshot));
    return std::unique_ptr<SpanImage>(is_usable ? std::move(image) : nullptr);
  }

  // Bisects the keys byte by byte.
  std::optional<std::string> FindMiddle(const Span& span, uint64_t bytes_min) override {
    constexpr size_t kVaryingBytesMax = 24;
    const storage::SizeEstimates* const sizes = engine_.size_estimates();
    const std::string lower = storage::KeyPrefix(span.start);
    const uint64_t half = sizes == nullptr ? 0 : sizes->EstimateBytes(lower, storage::KeyPrefix(span.end)) / 2;
    if (half < std::max<uint64_t>(1, bytes_min)) return std::nullopt;
    std::string key(span.start.begin(), std::ranges::mismatch(span.start, span.end).in1);
    for (size_t bytes = 0; bytes < kVaryingBytesMax; ++bytes) {
      key.push_back('\0');
      for (int bit = 0x80; bit > 0; bit >>= 1) {
        key.back() = char(key.back() ^ bit);
        const uint64_t before = key <= span.start ? 0
                                : key >= span.end ? 2 * half
                                                  : sizes->EstimateBytes(lower, storage::KeyPrefix(key));
        if (before > half - half / 8 && before < half + half / 8) return key;
        if (before > half) key.back() = char(key.back() ^ bit);
      }
    }
    return std::nullopt;
  }

  bool HasVersionsIn(const Span& span) override {
    const auto versions = engine_.NewIterator(
        storage::ColumnFamily::kMvcc, {.lower = storage::KeyPrefix(span.start), .upper = storage::KeyPrefix(span.end)});
    versions->SeekToFirst();
    return versions->Valid();
  }

 private:
  storage::CachedEngine& engine_;
};

}  // namespace

std::unique_ptr<ImageSource> NewImageSource(storage::Engine& engine, size_t bytes_max) {
  auto* const cached = dynamic_cast<storage::CachedEngine*>(&engine);
  if (cached == nullptr) return nullptr;
  cached->watches().LimitTotal(bytes_max);
  return std::make_unique<EngineImages>(*cached);
}

StatusOr<std::optional<KvBlock>> ReadDifferences(const ScanBase& base, const ImageRead& read) {
  return static_cast<const WatchedImage&>(base.image).Differences(base, read);
}

}  // namespace orrery::kv
