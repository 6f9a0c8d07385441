// The parts of RocksDB's block-based table format, version 5, that TableBlocks and TableWriter share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "orrery/base/hash.h"

namespace orrery::storage {

// Follows each key in a data block. Its first byte is the entry's kind, and the rest is its sequence number.
inline constexpr size_t kEntryTagBytes = 8;
inline constexpr char kDeletionEntry = 0;
inline constexpr char kPutEntry = 1;

// The footer has the kind of the checksums, the places of the directory and the index, the version and a magic number.
inline constexpr size_t kTableFooterBytes = 53;
inline constexpr uint32_t kTableVersion = 5;
inline constexpr uint64_t kTableMagic = 0x88e241b785f4cff7;

// A stored block is followed by its kind of compression and this checksum of both.
inline uint32_t TableBlockChecksum(std::string_view stored, uint8_t compression) {
  constexpr uint32_t kCompressionFactor = 0x6b9083d9;
  return Checksum32(stored) ^ compression * kCompressionFactor;
}

}  // namespace orrery::storage
