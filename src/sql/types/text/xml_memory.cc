#include "sql/types/text/xml_memory.h"

#include <libxml/parser.h>
#include <libxml/xmlmemory.h>

#include <cstdlib>
#include <cstring>
#include <new>

#include "orrery/base/task_state.h"
#include "orrery/base/work_limits.h"

namespace orrery::sql {

XmlMemory::XmlMemory() {
  [[maybe_unused]] static const bool kIsInitialized = [] {
    const auto allocate = [](size_t bytes) { return Reallocate(nullptr, bytes); };
    const auto duplicate = [](const char* text) {
      const size_t bytes = std::strlen(text) + 1;
      void* const copy = Reallocate(nullptr, bytes);
      return static_cast<char*>(copy != nullptr ? std::memcpy(copy, text, bytes) : nullptr);
    };
    xmlMemSetup(&Free, allocate, &Reallocate, duplicate);
    xmlInitParser();
    return true;
  }();
  CurrentTask().xml_memory = this;
}

XmlMemory::~XmlMemory() {
  xmlResetLastError();  // the thread's state refers to blocks
  CurrentTask().xml_memory = nullptr;
  while (blocks_.next != &blocks_) {
    Link* const link = blocks_.next;
    link->Unlink();
    if (is_abandoned_) std::free(link);
  }
}

void XmlMemory::Link::Unlink() {
  previous->next = next;
  next->previous = previous;
  previous = next = this;
}

void* XmlMemory::Reallocate(void* block, size_t bytes) {
  constexpr size_t kStepsPerBlock = 2048;  // the library has long loops between its allocations
  XmlMemory* const owner = CurrentTask().xml_memory;
  if (owner != nullptr && !owner->is_abandoned_) {
    owner->is_abandoned_ = true;
    SpendWork(kStepsPerBlock);
    AnnounceAllocation(bytes);
    owner->is_abandoned_ = false;
  }
  Link* const old = block != nullptr ? static_cast<Link*>(block) - 1 : nullptr;
  const bool is_owned = owner != nullptr && (old == nullptr || old->next != old);
  if (old != nullptr) old->Unlink();
  void* const memory = std::realloc(old, sizeof(Link) + bytes);
  if (memory == nullptr) return nullptr;
  Link* const link = new (memory) Link;
  if (is_owned) {
    *link = {&owner->blocks_, owner->blocks_.next};
    link->previous->next = link->next->previous = link;
  }
  return link + 1;
}

void XmlMemory::Free(void* block) {
  const XmlMemory* const owner = CurrentTask().xml_memory;
  if (block == nullptr || (owner != nullptr && owner->is_abandoned_)) return;
  Link* const link = static_cast<Link*>(block) - 1;
  link->Unlink();
  std::free(link);
}

}  // namespace orrery::sql
