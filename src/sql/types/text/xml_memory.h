// XmlMemory owns the blocks that libxml2 allocates while it exists. Each allocation counts as work, and may therefore
// unwind the stack through the library (base/work_limits.h); the blocks are then freed here. Returning null instead
// would rely on the library's handling of failed allocations, which is incomplete.
//
// It must be a local variable that outlives all objects of the library, and the task must not wait meanwhile.
#pragma once

#include <cstddef>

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
  bool is_abandoned_ = false;  // the library was unwound, so its objects may be inconsistent
};

}  // namespace orrery::sql
