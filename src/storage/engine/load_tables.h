// The table files of a load, which RocksDB then ingests.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/storage/engine/engine.h"
#include "orrery/storage/engine/write_batch.h"
#include "rocksdb/db.h"

namespace orrery::storage {

struct LoadTable {
  ColumnFamily cf;
  rocksdb::ColumnFamilyHandle* family;
  uint64_t number = 0;  // from 1, and unique while the store is open
  std::string path;
  bool exists = false;          // set once the file may exist; a family without rows gets none
  std::string_view first = {};  // of its keys, in the load's rows
  std::string_view last = {};
};

// Table files beside the store's own; their names are gone once the store has taken them in.
class LoadFiles final : public PreparedLoad {
 public:
  explicit LoadFiles(rocksdb::Env& env) : env_(env) {}
  ~LoadFiles() override {
    for (const File& file : files_) (void)env_.DeleteFile(file.path).ok();
  }
  struct File {
    ColumnFamily cf;
    std::string path;
  };
  void Add(ColumnFamily cf, std::string path) { files_.push_back({cf, std::move(path)}); }
  const std::vector<File>& files() const { return files_; }

 private:
  rocksdb::Env& env_;
  std::vector<File> files_;
};

// Writes and syncs both files, side by side. The rows of each family must be in key order.
rocksdb::Status WriteLoadTables(rocksdb::DB& db, const WriteBatch& rows, LoadTable& versions, LoadTable& locks);

// An ingestion first flushes the memtables that have keys within its file, and no write proceeds meanwhile. If they are
// large, this flushes them now and waits, while writes continue.
void FlushAheadOf(rocksdb::DB& db, const LoadTable& table);

}  // namespace orrery::storage
