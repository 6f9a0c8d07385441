// BulkViews finds out what the state of kMvcc consists of, for bulk iterators. It must be a listener of the database,
// and be notified of each range deletion in that family, because RocksDB does not show those of memtables. Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/runtime/sync.h"
#include "rocksdb/listener.h"
#include "storage/engine/bulk/bulk_iterator.h"

namespace orrery::storage {

class BulkViews final : public rocksdb::EventListener {
 public:
  // Before and after the write, once for each deletion.
  void BeginErasure(std::string_view begin, std::string_view end);
  void EndErasure(const rocksdb::DB& db);
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& flush) override;

  using GeneralIterator = std::function<std::unique_ptr<Iterator>(const rocksdb::Snapshot*)>;
  struct Walk {
    std::shared_ptr<rocksdb::ManagedSnapshot> snapshot;  // which the iterator reads
    std::unique_ptr<Iterator> iterator;
  };
  Walk NewWalk(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const IteratorOptions& bounds,
               const GeneralIterator& general);
  // The lowest and highest key of each table file according to the manifest, in ascending order.
  std::shared_ptr<const std::vector<std::string>> FileBounds(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family);

 private:
  struct Erasure {
    std::string begin;
    std::string end;
    uint64_t sequence = UINT64_MAX;  // not below its own
  };

  runtime::Mutex mutex_{"bulk views"};
  std::vector<Erasure> erasures_ ABSL_GUARDED_BY(mutex_);  // cover those that are in memtables
  size_t erasing_ ABSL_GUARDED_BY(mutex_) = 0;
  std::shared_ptr<const FileRuns> runs_ ABSL_GUARDED_BY(mutex_);
  uint64_t runs_layout_ ABSL_GUARDED_BY(mutex_) = 0;
  std::shared_ptr<const std::vector<std::string>> bounds_ ABSL_GUARDED_BY(mutex_);
  uint64_t bounds_layout_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::storage
