// What RocksDB's errors mean for a store (docs/design/storage.md, "When the disk fails").
#pragma once

#include <cerrno>
#include <string_view>
#include <system_error>

#include "orrery/base/ignore_error.h"
#include "rocksdb/status.h"

namespace orrery::storage {

using orrery::IgnoreError;
inline void IgnoreError(const rocksdb::Status& /*status*/, std::string_view /*reason*/) {}

// RocksDB keeps only the text of most error numbers, at the end of its message.
inline bool HasErrno(const rocksdb::Status& status, int number) {
  return status.IsIOError() && status.getState() != nullptr &&
         std::string_view(status.getState()).ends_with(std::generic_category().message(number));
}

inline bool IsOutOfSpace(const rocksdb::Status& status) { return status.IsNoSpace() || HasErrno(status, EDQUOT); }

// B56. Whether a failed read or open is the file's fault, unlike a shortage of descriptors or a wrong owner.
inline bool IsFileLost(const rocksdb::Status& status) {
  return HasErrno(status, EIO) || HasErrno(status, ENOENT) || HasErrno(status, EBADMSG) || HasErrno(status, EUCLEAN) ||
         HasErrno(status, ENODATA);
}

}  // namespace orrery::storage
