// What each table file of kMvcc tells of the last bytes of its keys: the first and the last in bytewise order
// (docs/formats/storage.md). Deleted keys count as those that are there: a file that hides one is as old, and as new.
#pragma once

#include <memory>

#include "orrery/storage/engine/suffix_walks.h"
#include "rocksdb/table_properties.h"

namespace orrery::storage {

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeSuffixCollectorFactory();

// Whether the file may hold or hide an entry with such a suffix. True if it does not say, or deletes ranges.
bool MayConcern(const rocksdb::TableProperties& table, const SuffixBounds& suffixes);

}  // namespace orrery::storage
