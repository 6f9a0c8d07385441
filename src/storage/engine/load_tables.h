// The table files of a load, which RocksDB then ingests.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "orrery/storage/engine/engine.h"
#include "orrery/storage/engine/write_batch.h"
#include "orrery/storage/load.h"
#include "rocksdb/db.h"
#include "storage/engine/rocksdb_errors.h"

namespace orrery::storage {

struct LoadTable {
  ColumnFamily cf;
  rocksdb::ColumnFamilyHandle* family;
  uint64_t number = 0;  // from 1, and unique while the store is open
  std::string path;
  LoadExtent extent;  // a family without rows gets no file
};

// Table files beside the store's own; their names are gone once the store has taken them in.
class LoadFiles final : public PreparedLoad {
 public:
  explicit LoadFiles(rocksdb::Env& env) : env_(env) {}
  ~LoadFiles() override {
    for (const File& file : files_) IgnoreError(env_.DeleteFile(file.path), "a leftover only takes space");
  }
  struct File {
    ColumnFamily cf;
    std::string path;
  };
  void Add(ColumnFamily cf, std::string path) { files_.push_back({cf, std::move(path)}); }
  const std::vector<File>& files() const { return files_; }
  std::vector<LoadExtent>& lock_runs() { return lock_runs_; }

 private:
  rocksdb::Env& env_;
  std::vector<File> files_;
  std::vector<LoadExtent> lock_runs_;
};

struct LoadTables {
  LoadTable versions;
  LoadTable locks;
  size_t run_max = 0;  // locks in each of LoadFiles::lock_runs
  // An ingestion first flushes the memtables that have keys within its files, and no write proceeds meanwhile. With
  // this, large ones are flushed while the files are written, and writes continue.
  bool flushes_ahead = false;
};

// Writes and syncs both files concurrently, and adds them to `files` even after a failure. The rows of each family must
// be in key order.
rocksdb::Status WriteLoadTables(rocksdb::DB& db, const WriteBatch& rows, const LoadTables& tables, LoadFiles& files);

}  // namespace orrery::storage
