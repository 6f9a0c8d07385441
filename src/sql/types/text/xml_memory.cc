#include "sql/types/text/xml_memory.h"

#include <libxml/parser.h>
#include <libxml/xmlmemory.h>

#include <cstdlib>
#include <cstring>
#include <new>

#include "orrery/base/task_state.h"

namespace orrery::sql {
namespace {

LibraryCode XmlLibraryCode() {
  static const LibraryCode kCode = FindLibraryCode("libxml2.so");
  return kCode;
}

}  // namespace

XmlMemory::XmlMemory() : watch_(XmlLibraryCode()) {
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
    if (watch_.has_unwound()) std::free(link);
  }
}

void XmlMemory::Link::Unlink() {
  previous->next = next;
  next->previous = previous;
  previous = next = this;
}

void* XmlMemory::Reallocate(void* block, size_t bytes) {
  XmlMemory* const owner = CurrentTask().xml_memory;
  if (owner != nullptr) owner->watch_.OnAllocate(bytes);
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
  XmlMemory* const owner = CurrentTask().xml_memory;
  if (owner != nullptr) owner->watch_.OnFree();
  if (block == nullptr || (owner != nullptr && owner->watch_.has_unwound())) return;
  Link* const link = static_cast<Link*>(block) - 1;
  link->Unlink();
  std::free(link);
}

}  // namespace orrery::sql
