// An iterator that merges the entries of RocksDB's files itself (docs/design/storage.md, "Bulk walks").
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "orrery/storage/engine/engine.h"
#include "rocksdb/db.h"
#include "rocksdb/snapshot.h"

namespace orrery::storage {

struct TableFile {
  std::string path;
  uint64_t bytes = 0;
  std::string lowest;  // key
  std::string highest;
  uint64_t first_sequence = 0;  // that of all entries of an ingested file, which store none
};
using FileRun = std::vector<TableFile>;  // in key order
using FileRuns = std::vector<FileRun>;   // the files of level 0, and the other levels

// One state of a column family. Within [lower, limit), it consists of the files and of these puts, which are newer.
struct BulkView {
  std::string lower;
  std::string limit;
  std::shared_ptr<const FileRuns> runs = {};
  std::string puts = {};  // of the memtables, by AppendBlockPut in key order
  std::shared_ptr<rocksdb::ManagedSnapshot> snapshot = {};
  std::unique_ptr<Iterator> general = {};  // over the same state, whose files it keeps in existence
};

void AppendBlockPut(std::string& entries, std::string_view key, std::string_view value);

// Equivalent to `view.general`, to which it leaves everything but forward steps below the limit.
std::unique_ptr<Iterator> MakeBulkIterator(rocksdb::FileSystem& files, BulkView view);

}  // namespace orrery::storage
