// StoreEncryption obtains a node's store key and applies it to the store (docs/guide/encryption.md). Not thread-safe.
#pragma once

#include <memory>
#include <string>

#include "cli/commands.h"
#include "orrery/observability/log.h"
#include "orrery/runtime/store_keys.h"
#include "runtime/threads/posix_file_system.h"

namespace orrery::cli {

void AddEncryptionOptions(CLI::App& app, StoreKeySource& source);

class StoreEncryption {
 public:
  StoreEncryption(std::string store, StoreKeySource source);

  // Null if no key is configured. It can be used after Unlock.
  std::shared_ptr<const runtime::StoreKeys> keys() const { return keys_; }

  // Reads the data keys and encrypts the files that are not encrypted yet. Changes nothing if the key is
  // wrong or missing. The caller holds the store's lock, and the engine is closed.
  Status Unlock();
  // Obtains the key again, changes to it if it is another one, and logs the outcome.
  void Reload(observability::Logger& log);

 private:
  StatusOr<std::vector<std::string>> Fetch();
  Status Convert();

  const std::string store_;
  const StoreKeySource source_;
  std::shared_ptr<runtime::StoreKeys> keys_;
  runtime::PosixFileSystem files_;  // does not decrypt, unlike the runtime's
};

}  // namespace orrery::cli
