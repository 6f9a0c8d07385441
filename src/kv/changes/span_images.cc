#include "orrery/kv/changes/span_images.h"

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>
#include <vector>

#include "orrery/storage/engine/cached_engine.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::kv {
namespace {

constexpr size_t kWatchBytesMin = 2048;
constexpr size_t kWatchBytesPerRow = 8;  // tracks about a tenth of the keys
constexpr size_t kDifferenceBytesMax = size_t{4} << 20;

// Invariant: a key that the watch has not recorded has no intent, and its newest version is the one that was copied and
// is not above `newest_`.
class WatchedImage final : public SpanImage {
 public:
  WatchedImage(storage::SpanWatches& watches, const Span& span, size_t rows_max)
      : watches_(watches),
        span_(span),
        keys_(rows_max),
        watch_(watches.Start(storage::KeyPrefix(span.start), storage::KeyPrefix(span.end), bytes_max())) {}
  ~WatchedImage() override { watches_.Stop(watch_); }

  const Span& span() const override { return span_; }
  bool IsUseful() const override { return keys_read_ <= keys_ / 2 + 16 && watches_.IsActive(watch_); }
  size_t bytes_max() const override { return kWatchBytesMin + keys_ * kWatchBytesPerRow; }

  Status Copy(const storage::Reader& reader, Timestamp ts, ImageSource::Limits limits, KvBlock& rows) {
    const storage::IteratorOptions bounds{.lower = watch_.lower, .upper = watch_.upper, .once = true};
    const auto locks = reader.NewIterator(storage::ColumnFamily::kLock, bounds);
    const auto versions = reader.NewIterator(storage::ColumnFamily::kMvcc, bounds);
    std::vector<std::string> unsettled;
    std::string prefix;
    std::string key;
    locks->SeekToFirst();
    versions->SeekToFirst();
    for (keys_ = 0; versions->Valid(); ++keys_) {
      std::string_view found;
      Timestamp version_ts;
      if (!storage::SplitVersionKey(versions->key(), found, version_ts)) return DataLossError("malformed version key");
      prefix = found;
      if (keys_ >= limits.rows || rows.bytes() >= limits.bytes) {
        watch_.upper = prefix;
        break;
      }
      while (locks->Valid() && locks->key() < prefix) locks->Next();
      if (version_ts > ts || (locks->Valid() && locks->key().starts_with(prefix))) {
        unsettled.push_back(prefix);
      } else {
        storage::VersionValue version;
        RETURN_IF_ERROR(storage::DecodeVersionValue(versions->key(), versions->value(), version));
        RETURN_IF_ERROR(DecodePrefix(prefix, key));
        if (!version.tombstone) rows.Append(key, version.payload);
        newest_.Forward(version_ts);
      }
      SkipVersions(*versions, prefix);
    }
    RETURN_IF_ERROR(locks->status());
    RETURN_IF_ERROR(versions->status());
    watches_.Narrow(watch_, bytes_max(), unsettled);
    return DecodePrefix(watch_.upper, span_.end);
  }

  StatusOr<std::optional<KvBlock>> Differences(const Span& span, const storage::Reader& reader, Timestamp ts,
                                               const storage::MvccReadOptions& options) const {
    const auto written = watches_.Written(watch_, storage::KeyPrefix(span.start), storage::KeyPrefix(span.end));
    if (!written || ts < newest_) return std::optional<KvBlock>();
    KvBlock out;
    out.Append("", "");
    std::string key;
    std::vector<storage::LockConflict> conflicts;
    for (const std::string& prefix : *written) {
      RETURN_IF_ERROR(DecodePrefix(prefix, key));
      const auto value = storage::MvccGet(reader, key, ts, options);
      if (value.ok()) {
        const std::optional<storage::MvccValue>& row = *value;
        out.Append(key, row ? '+' + row->value : "");
        if (out.bytes() > kDifferenceBytesMax) return std::optional<KvBlock>();
        continue;
      }
      const auto* const conflict = value.status().payload<storage::LockConflictError>();
      if (conflict == nullptr) return value.status();
      conflicts.insert(conflicts.end(), conflict->locks.begin(), conflict->locks.end());
      if (conflicts.size() >= storage::kConflictsMax) break;
    }
    if (!conflicts.empty()) return storage::LockConflictStatus(std::move(conflicts));
    keys_read_ += written->size();
    return std::optional(std::move(out));
  }

 private:
  static Status DecodePrefix(std::string_view prefix, std::string& key) {
    key.clear();
    return storage::AppendUserKey(key, prefix) ? OkStatus() : DataLossError("malformed version key");
  }
  static void SkipVersions(storage::Iterator& versions, const std::string& prefix) {
    constexpr int kStepsBeforeSeek = 8;
    for (int steps = 0; steps < kStepsBeforeSeek; ++steps) {
      versions.Next();
      if (!versions.Valid() || !versions.key().starts_with(prefix)) return;
    }
    versions.Seek(prefix + std::string(storage::kVersionSuffixBytes + 1, '\xff'));
  }

  storage::SpanWatches& watches_;
  Span span_;
  size_t keys_;
  storage::SpanWatches::Handle watch_;
  Timestamp newest_;
  mutable std::atomic<size_t> keys_read_{0};
};

class EngineImages final : public ImageSource {
 public:
  explicit EngineImages(storage::CachedEngine& engine) : engine_(engine) {}

  StatusOr<std::unique_ptr<SpanImage>> Capture(const Span& span, Timestamp ts, Limits limits, KvBlock& rows) override {
    auto image = std::make_unique<WatchedImage>(engine_.watches(), span, limits.rows);
    RETURN_IF_ERROR(image->Copy(engine_, ts, limits, rows));
    return std::unique_ptr<SpanImage>(std::move(image));
  }

 private:
  storage::CachedEngine& engine_;
};

}  // namespace

std::unique_ptr<ImageSource> NewImageSource(storage::Engine& engine) {
  auto* const cached = dynamic_cast<storage::CachedEngine*>(&engine);
  return cached != nullptr ? std::make_unique<EngineImages>(*cached) : nullptr;
}

StatusOr<std::optional<KvBlock>> ReadDifferences(const ScanBase& base, const storage::Reader& reader, Timestamp ts,
                                                 const storage::MvccReadOptions& options) {
  return static_cast<const WatchedImage&>(base.image).Differences(base.span, reader, ts, options);
}

}  // namespace orrery::kv
