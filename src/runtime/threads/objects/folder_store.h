// The ObjectStore of a folder, also one that several machines have mounted. An object is a file; what is being written
// stands in .partial until it is whole.
#pragma once

#include <memory>

#include "orrery/runtime/object_store.h"
#include "runtime/object_location.h"

namespace orrery::runtime {

std::unique_ptr<ObjectStore> NewFolderStore(FolderLocation location);

}  // namespace orrery::runtime
