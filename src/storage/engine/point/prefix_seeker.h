// PrefixSeeker: a RocksDB iterator for the point seeks of Reader::SeekInPrefix. Not thread-safe.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "orrery/storage/engine/write_batch.h"
#include "rocksdb/db.h"

namespace orrery::storage {

class PrefixSeeker {
 public:
  // `snapshot` may be null. `db` must outlive the seeker.
  PrefixSeeker(rocksdb::DB& db, ColumnFamily cf, rocksdb::ColumnFamilyHandle* family, const rocksdb::Snapshot* snapshot,
               bool fills_cache);
  PrefixSeeker(const PrefixSeeker&) = delete;  // the iterator points to `upper_`
  PrefixSeeker& operator=(const PrefixSeeker&) = delete;

  // Finds the first entry at or after `target` that begins with its first `prefix_bytes` bytes. False if there is none,
  // or if status() is an error.
  bool Seek(std::string_view target, size_t prefix_bytes, std::string& key, std::string& value);
  rocksdb::Status status() const { return iterator_->status(); }
  // Moves to the latest state of the store. After a failure the seeker must not be used.
  bool Refresh() { return iterator_->Refresh().ok(); }

 private:
  const bool has_filter_;
  std::string prefix_end_;
  rocksdb::Slice upper_;  // points into `prefix_end_`
  std::unique_ptr<rocksdb::Iterator> iterator_;
};

}  // namespace orrery::storage
