// CRC-32C for RocksDB, which sums each byte of its log and of its tables with it. Debian builds RocksDB for processors
// without SSE 4.2, so it looks bytes up in tables; the linker sends its calls here instead (CMakeLists.txt). The sums
// are the same. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>

namespace orrery::storage {

// The sum of some bytes and these behind them, given `crc`, that of the former. By the processor's own instruction,
// where it has one.
uint32_t ExtendCrc32c(uint32_t crc, const char* bytes, size_t size) asm("__wrap__ZN7rocksdb6crc32c6ExtendEjPKcm");
// The same by RocksDB's own function.
uint32_t ExtendCrc32cByTables(uint32_t crc, const char* bytes,
                              size_t size) asm("__real__ZN7rocksdb6crc32c6ExtendEjPKcm");

}  // namespace orrery::storage
