// StagedFiles implements Engine::Stage with one table file for each id, in the store's directory `staged`. Thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "orrery/storage/engine/engine.h"
#include "rocksdb/db.h"

namespace orrery::storage {

class StagedFiles {
 public:
  StagedFiles(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) : db_(db), family_(family) {}

  std::unique_ptr<StagedVersions> Create(uint64_t id) const;
  rocksdb::Status Ingest(uint64_t id) const;
  void Drop(std::optional<uint64_t> id) const;

 private:
  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle* const family_;
};

}  // namespace orrery::storage
