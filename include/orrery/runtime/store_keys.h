// The keys of an encrypted store (docs/formats/encryption.md). The operator's store key encrypts the data keys, and
// each file has a key of its own, derived from a data key and the nonce in its header. Both classes are thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/runtime/file_system.h"
#include "orrery/runtime/sync.h"

namespace orrery::runtime {

// AES-256 in counter mode. Different contents must never be encrypted at the same offset.
class FileCipher {
 public:
  static constexpr size_t kHeaderBytes = 48;
  static bool IsEncrypted(std::string_view start_of_file);

  // The key exists only in this object.
  static FileCipher Ephemeral();
  explicit FileCipher(std::string key) : key_(std::move(key)) {}

  // Encrypts or decrypts. The offset does not count the header. `out` may be `in`.
  void Apply(uint64_t offset, std::string_view in, char* out) const;

 private:
  std::string key_;
};

class StoreKeys {
 public:
  static constexpr std::string_view kFileName = "data_keys";

  // One key on each line, in hexadecimal or base64. Errors do not quote the text.
  static StatusOr<std::vector<std::string>> Parse(std::string_view text);
  static std::string Fingerprint(std::string_view store_key);

  explicit StoreKeys(std::string directory) : directory_(std::move(directory)) {}
  const std::string& directory() const { return directory_; }

  // The first call reads the data keys with any of `store_keys`, or fails with PermissionDenied. If they are not
  // encrypted with the first of them, or do not exist, adds a data key, stores all under that one and returns true.
  // Calls must not overlap.
  StatusOr<bool> Use(FileSystem& files, const std::vector<std::string>& store_keys);

  // These need a successful Use.
  std::string fingerprint() const;  // of the store key in use
  std::string NewHeader() const;
  StatusOr<FileCipher> CipherFor(std::string_view header) const;  // DataLoss if the header is corrupt

 private:
  const std::string directory_;

  mutable Mutex mutex_{"store_keys"};
  std::string fingerprint_ ABSL_GUARDED_BY(mutex_);
  std::string data_keys_ ABSL_GUARDED_BY(mutex_);  // concatenated, the newest last
};

// Encrypts temporary files and the store's events and metrics, and passes all other files through. It also reads those
// that were written before the store was encrypted. `base` must outlive it.
std::unique_ptr<FileSystem> NewEncryptingFiles(FileSystem& base, std::shared_ptr<const StoreKeys> keys);

}  // namespace orrery::runtime
