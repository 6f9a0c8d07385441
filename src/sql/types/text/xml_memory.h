// XmlMemory owns the blocks that libxml2 allocates while it exists. An allocation or a long loop may
// unwind the stack through the library (base/library_watch.h); the blocks are then freed here. Returning null instead
// would rely on the library's handling of failed allocations, which is incomplete.
//
// It must be a local variable that outlives all objects of the library, and the task must not wait meanwhile.
#pragma once

#include <cstddef>

#include "orrery/base/library_watch.h"

namespace orrery::sql {

class XmlMemory {
 public:
  XmlMemory();
  ~XmlMemory();
  XmlMemory(const XmlMemory&) = delete;
  XmlMemory& operator=(const XmlMemory&) = delete;

 private:
  // Precedes each block. A block without an owner is linked to itself.
  struct alignas(std::max_align_t) Link {
    Link* previous = this;
    Link* next = this;
    void Unlink();
  };

  static void* Reallocate(void* block, size_t bytes);
  static void Free(void* block);

  Link blocks_;
  LibraryWatch watch_;
};

}  // namespace orrery::sql
