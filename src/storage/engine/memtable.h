// The memtable of our stores: a SortedOnDemand in the place of RocksDB's skip list, whose search fetches some twenty
// places from memory, one after the other (docs/design/storage.md, "The memtable").
//
// Thread safety: as RocksDB asks of a memtable, one thread inserts (allow_concurrent_memtable_write must be off), any number
// read meanwhile. Keys are compared bytewise, whatever the family's comparator says: ours have no other.
#pragma once

#include <memory>

#include "rocksdb/memtablerep.h"

namespace orrery::storage {

// DB::GetApproximateMemTableStats counts no more entries of a memtable than these: enough to say that it are many.
// Lower counts are exact, which bulk/bulk_views.cc relies on.
inline constexpr uint64_t kEntriesCountedMax = 2000;

std::shared_ptr<rocksdb::MemTableRepFactory> MakeMemtableFactory();

}  // namespace orrery::storage
