// A store whose disk another process can make full or slow, for `dbctl faults run`. The faults are injected below
// RocksDB, so they need no privileges. The two processes share a DiskFaults by mapping the same file.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "orrery/storage/engine/rocksdb_engine.h"

namespace orrery::storage {

struct DiskFaults {
  std::atomic<uint64_t> free_bytes;     // the free space to report; 0: the real amount
  std::atomic<uint64_t> sync_delay_ms;  // added to every sync
  std::atomic<uint64_t> delayed_syncs;  // counted by the store
  std::atomic<uint64_t> write_rate;     // in bytes a second, shared by all files; 0: unlimited
};

// Maps the file for the lifetime of the process. InvalidArgument unless it has the size of a DiskFaults.
StatusOr<DiskFaults*> MapDiskFaults(const std::string& file);

// As OpenStore. `faults` must outlive the store.
StatusOr<std::unique_ptr<Engine>> OpenStoreOnFaultyDisk(const std::string& path, const StoreOptions& options,
                                                        DiskFaults& faults);

}  // namespace orrery::storage
