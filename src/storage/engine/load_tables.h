// The table files of a load, which RocksDB then ingests.
#pragma once

#include <string>

#include "orrery/storage/engine/write_batch.h"
#include "rocksdb/db.h"

namespace orrery::storage {

struct LoadTable {
  ColumnFamily cf;
  rocksdb::ColumnFamilyHandle* family;
  std::string path;
  bool exists = false;  // set once the file may exist; a family without rows gets none
};

// Writes and syncs both files, side by side. The rows of each family must be in key order.
rocksdb::Status WriteLoadTables(rocksdb::DB& db, const WriteBatch& rows, LoadTable& versions, LoadTable& locks);

}  // namespace orrery::storage
