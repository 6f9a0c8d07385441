// The RocksDB engine with RocksDB itself in view: for its implementation and its own tests.
#pragma once

#include <memory>
#include <string>

#include "orrery/storage/engine/rocksdb_engine.h"
#include "rocksdb/db.h"
#include "rocksdb/env.h"

namespace orrery::storage {

class RocksDbEngine : public Engine {
 public:
  virtual rocksdb::DB& db() = 0;
  virtual void ReclaimErased() = 0;  // ErasedSpans::Reclaim
  virtual bool CompactSome() = 0;    // one run of tombstones and one group of small files. False: there was none
  // The number and total duration of synced writes.
  virtual uint64_t syncs() const = 0;
  virtual uint64_t sync_ns() const = 0;
};

// As OpenStore, over the files of `env`, which must outlive the store.
StatusOr<std::unique_ptr<RocksDbEngine>> OpenStoreIn(rocksdb::Env& env, const std::string& path,
                                                     const StoreOptions& options);

}  // namespace orrery::storage
