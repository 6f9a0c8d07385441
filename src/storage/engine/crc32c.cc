#include "storage/engine/crc32c.h"

#include <cstring>

namespace orrery::storage {

#if defined(__x86_64__)
namespace {

[[gnu::target("sse4.2")]] uint32_t ExtendByInstruction(uint32_t crc, const char* bytes, size_t size) {
  uint64_t sum = ~crc;
  size_t at = 0;
  for (uint64_t word = 0; at + sizeof(word) <= size; at += sizeof(word)) {
    std::memcpy(&word, bytes + at, sizeof(word));
    sum = __builtin_ia32_crc32di(sum, word);
  }
  for (; at < size; ++at) sum = __builtin_ia32_crc32qi(uint32_t(sum), uint8_t(bytes[at]));
  return ~uint32_t(sum);
}

}  // namespace
#endif

// Only RocksDB calls it, of which the compiler knows nothing.
[[gnu::used]] uint32_t ExtendCrc32c(uint32_t crc, const char* bytes, size_t size) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("sse4.2")) return ExtendByInstruction(crc, bytes, size);
#endif
  return ExtendCrc32cByTables(crc, bytes, size);
}

}  // namespace orrery::storage
