#include "storage/mvcc/version_writer.h"

#include <cstring>
#include <span>

namespace orrery::storage::internal {

VersionWriter::VersionWriter(OverlayBatch& batch, Timestamp ts, const MvccWriteOptions& options)
    : batch_(batch), options_(options), ts_(ts) {
  AppendVersionSuffix(suffix_, ts);
  VersionValue version;
  if (options.record_writer && options.txn != nullptr) {
    version.writer = options.txn->id;
    version.writer_sequence = options.txn->sequence;
  }
  value_ = EncodeVersionValue("", version);
  head_bytes_ = value_.size();
  version.tombstone = true;
  tombstone_ = EncodeVersionValue("", version);
}

std::string_view VersionWriter::Select(std::string_view user_key) {
  if (const size_t most = 2 * user_key.size() + 2 + kVersionSuffixBytes; key_.size() < most) key_.resize(most);
  prefix_bytes_ = size_t(PutKeyPrefix(key_.data(), user_key) - key_.data());
  return {key_.data(), prefix_bytes_};
}

int64_t VersionWriter::PutVersion(std::optional<std::string_view> payload) {
  std::memcpy(key_.data() + prefix_bytes_, suffix_.data(), kVersionSuffixBytes);
  const std::string_view key(key_.data(), prefix_bytes_ + kVersionSuffixBytes);
  std::span<char> value = tombstone_;
  if (payload) {
    if (value_.size() < head_bytes_ + payload->size()) value_.resize(head_bytes_ + payload->size());
    value = {value_.data(), head_bytes_ + payload->copy(value_.data() + head_bytes_, payload->size())};
  }
  SetChecksum(key, value);
  batch_.Put(ColumnFamily::kMvcc, key, {value.data(), value.size()});
  return VersionBytes(value.size());
}

size_t VersionWriter::PutIntent(LockStrength strength) {
  // The caller may have put another lock in between.
  const bool is_similar = strength == strength_ && batch_.batch().op_count() == ops_at_intent_ + 1;
  if (strength != strength_) {
    LockRecord record{*options_.txn, {}};
    record.txn.write_ts = ts_;
    record.lesser = uint8_t(IsLesser(strength));
    lock_record_ = EncodeLockRecord("", record);
    strength_ = strength;
  }
  key_[prefix_bytes_] = kIntentKeyByte;
  const std::string_view key(key_.data(), prefix_bytes_ + 1);
  SetChecksum(key, lock_record_);
  if (is_similar && options_.abbreviates_locks) batch_.PutSimilarLock(key, lock_record_);
  else batch_.Put(ColumnFamily::kLock, key, lock_record_);
  ops_at_intent_ = batch_.batch().op_count();
  return key.size() + lock_record_.size();
}

}  // namespace orrery::storage::internal
