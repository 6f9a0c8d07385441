// RocksDB's files in an encrypted store (docs/formats/encryption.md). Sizes and offsets exclude a file's header.
#pragma once

#include <memory>

#include "orrery/runtime/store_keys.h"
#include "rocksdb/file_system.h"

namespace orrery::storage {

// It belongs above MakeLogFileSystem, because the zeros ahead of a log would reveal the key stream if they were
// encrypted. Without keys, returns `base`.
std::shared_ptr<rocksdb::FileSystem> MakeEncryptedFileSystem(std::shared_ptr<rocksdb::FileSystem> base,
                                                             std::shared_ptr<const runtime::StoreKeys> keys);

}  // namespace orrery::storage
