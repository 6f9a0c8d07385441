// The machine's file system, with reads that announce a KernelWait if their data is not in the page cache. Another
// thread then runs statements meanwhile, so the number of reads in flight is not limited by the number of CPUs.
#pragma once

#include <memory>

#include "rocksdb/file_system.h"

namespace orrery::storage {

std::shared_ptr<rocksdb::FileSystem> MakeAnnouncingFileSystem();

}  // namespace orrery::storage
