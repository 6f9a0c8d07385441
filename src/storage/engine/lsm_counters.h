// Counts the few RocksDB events that ReadLsmStatistics reports; RocksDB's own statistics count hundreds.
#pragma once

#include <memory>

#include "rocksdb/statistics.h"

namespace orrery::storage {

std::shared_ptr<rocksdb::Statistics> NewLsmCounters();

}  // namespace orrery::storage
