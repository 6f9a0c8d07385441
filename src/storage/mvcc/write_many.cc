#include "orrery/storage/mvcc/write_many.h"

#include <memory>
#include <string>

#include "storage/mvcc/internal.h"

namespace orrery::storage {
namespace {

using internal::NewestVersion;
using internal::StatsDelta;
using internal::VersionBytes;

constexpr int kOldVersionsMax = 8;  // stepped over before the next key is sought; of locks likewise

// To the first entry at or behind `key`, which lies ahead.
void MoveAhead(Iterator& it, std::string_view key) {
  for (int steps = 0; it.Valid() && it.key() < key; ++steps) {
    if (steps == kOldVersionsMax) return it.Seek(key);
    it.Next();
  }
}

class ManyWriter {
 public:
  ManyWriter(OverlayBatch& batch, const EngineBounds& bounds, const MvccWriteOptions& options)
      : batch_(batch),
        options_(options),
        stats_(options.stats),
        versions_(batch.NewIterator(ColumnFamily::kMvcc, {bounds.lower, bounds.upper})),
        locks_(batch.NewIterator(ColumnFamily::kLock, {bounds.lower, bounds.upper})) {
    versions_->SeekToFirst();
    locks_->SeekToFirst();
    AppendVersionSuffix(suffix_, options.txn->write_ts);
  }

  // False: the write needs a look of its own, and nothing was done.
  StatusOr<bool> Write(const MvccManyWrite& write) {
    key_.clear();
    AppendKeyPrefix(key_, write.key);
    ASSIGN_OR_RETURN(const bool is_locked, IsLocked());
    if (is_locked) return false;
    NewestVersion before;
    ASSIGN_OR_RETURN(const Timestamp newest, MoveTo(before));
    if (before.exists && (newest > write.read_ts || newest >= options_.txn->write_ts)) return false;
    PutVersion(write, before);
    PutIntent(write.strength);
    return true;
  }
  void Finish() { stats_.Commit(); }

 private:
  // Mostly there are none at all in the span, and no look is taken.
  StatusOr<bool> IsLocked() {
    MoveAhead(*locks_, key_);
    if (!locks_->Valid()) RETURN_IF_ERROR(locks_->status());
    return locks_->Valid() && locks_->key().starts_with(key_);
  }

  // To the newest version of the key with the prefix `key_`.
  StatusOr<Timestamp> MoveTo(NewestVersion& newest) {
    MoveAhead(*versions_, key_);
    if (!versions_->Valid()) RETURN_IF_ERROR(versions_->status());
    if (!versions_->Valid() || !versions_->key().starts_with(key_)) return Timestamp();
    std::string_view prefix;
    Timestamp ts;
    if (!SplitVersionKey(versions_->key(), prefix, ts)) return DataLossError("malformed version key");
    VersionValue version;
    RETURN_IF_ERROR(DecodeVersionValue(versions_->key(), versions_->value(), version));
    newest = {true, version.tombstone, VersionBytes(versions_->value().size())};
    return ts;
  }

  void PutVersion(const MvccManyWrite& write, const NewestVersion& before) {
    const size_t prefix_bytes = key_.size();
    key_.append(suffix_);
    VersionValue version;
    version.tombstone = !write.value.has_value();
    if (write.value) version.payload = *write.value;
    if (options_.record_writer) {
      version.writer = options_.txn->id;
      version.writer_sequence = options_.txn->sequence;
    }
    internal::EncodeVersionValue(key_, version, value_);
    batch_.Put(ColumnFamily::kMvcc, key_, value_);
    stats_.AddVersion(VersionBytes(value_.size()));
    stats_.NewestChanged(write.key.size(), before, {true, version.tombstone, VersionBytes(value_.size())});
    key_.resize(prefix_bytes);
  }

  // All of one strength hold the same, but for the checksum, in which the key is.
  void PutIntent(LockStrength strength) {
    if (lock_bytes_.empty() || strength != strength_) {
      LockRecord record{*options_.txn, {}};
      record.lesser = uint8_t(IsLesser(strength));
      lock_bytes_ = EncodeLockRecord("", record);
      strength_ = strength;
    }
    key_.push_back(internal::kIntentKeyByte);
    internal::MoveLockRecord(key_, lock_bytes_);
    batch_.Put(ColumnFamily::kLock, key_, lock_bytes_);
    stats_.AddLock(LockStrength::kIntent, key_.size() + lock_bytes_.size());
  }

  OverlayBatch& batch_;
  const MvccWriteOptions& options_;
  StatsDelta stats_;
  const std::unique_ptr<Iterator> versions_;
  const std::unique_ptr<Iterator> locks_;
  std::string suffix_;
  std::string key_;
  std::string value_;
  std::string lock_bytes_;
  LockStrength strength_ = LockStrength::kNone;
};

}  // namespace

StatusOr<size_t> MvccWriteMany(OverlayBatch& batch, std::span<const MvccManyWrite> writes,
                               const MvccWriteOptions& options) {
  if (writes.empty()) return size_t{0};
  if (options.txn->id.size() != kTxnIdBytes) return InvalidArgumentError("a transaction id has 16 bytes");
  const EngineBounds bounds{BoundsOf(writes.front().key, "").lower, BoundsOf(writes.back().key, "").upper};
  ManyWriter writer(batch, bounds, options);
  size_t done = 0;
  for (; done < writes.size(); ++done) {
    ASSIGN_OR_RETURN(const bool written, writer.Write(writes[done]));
    if (!written) break;
  }
  writer.Finish();
  return done;
}

}  // namespace orrery::storage
