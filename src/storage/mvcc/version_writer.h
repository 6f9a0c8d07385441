// VersionWriter puts the versions of many keys at one timestamp, and their intents. It produces the same bytes as
// EncodeVersionValue and EncodeLockRecord, but encodes only once what the keys have in common. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/mvcc/internal.h"

namespace orrery::storage::internal {

class VersionWriter {
 public:
  // Both must outlive the writer.
  VersionWriter(OverlayBatch& batch, Timestamp ts, const MvccWriteOptions& options);

  // Selects the key of the following calls. Returns its prefix, which is valid until the next selection.
  std::string_view Select(std::string_view user_key);
  // Without a payload it is a tombstone. Returns the version's VersionBytes.
  int64_t PutVersion(std::optional<std::string_view> payload);
  // Returns the bytes of the lock's key and record. Preconditions: the options have a transaction, and it directly
  // follows PutVersion.
  size_t PutIntent(LockStrength strength);

 private:
  OverlayBatch& batch_;
  const MvccWriteOptions& options_;
  const Timestamp ts_;
  std::string suffix_;
  std::string tombstone_;
  std::string value_;  // begins with the `head_bytes_` that precede each payload
  size_t head_bytes_ = 0;
  std::string key_;  // begins with the prefix
  size_t prefix_bytes_ = 0;
  std::string lock_record_;
  LockStrength strength_ = LockStrength::kNone;  // of `lock_record_`
  size_t ops_at_intent_ = 0;                     // of the batch, after the latest one
};

}  // namespace orrery::storage::internal
