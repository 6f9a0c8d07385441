#include "storage/engine/bulk/table_blocks.h"

#include <lz4.h>

#include <algorithm>
#include <bit>
#include <cstring>

#include "rocksdb/table.h"

namespace orrery::storage {
namespace {

constexpr uint64_t kTableBlockBytesMax = uint64_t{4} << 20;

template <class Number>
Number LittleEndianAt(std::string_view bytes, size_t offset) {
  static_assert(std::endian::native == std::endian::little);
  Number number = 0;
  bytes.copy(reinterpret_cast<char*>(&number), sizeof number, offset);
  return number;
}

}  // namespace

// Consecutive reads double the window.
std::optional<std::string_view> TableBlocks::ReadBytes(Place place) {
  constexpr uint64_t kReadAheadMax = uint64_t{128} << 10;
  if (place.offset > file_bytes_ || place.bytes > file_bytes_ - place.offset) return std::nullopt;
  const bool follows = place.offset >= window_offset_ && place.offset <= window_offset_ + window_.size();
  if (!follows || place.offset + place.bytes > window_offset_ + window_.size()) {
    const uint64_t ahead = follows ? std::min(2 * window_.size(), kReadAheadMax) : 0;
    const uint64_t bytes = std::clamp(ahead, place.bytes, file_bytes_ - place.offset);
    window_ = {};
    if (buffer_.size() < bytes) buffer_.resize(bytes);
    rocksdb::Slice read;
    if (!file_->Read(place.offset, bytes, {}, &read, buffer_.data(), nullptr).ok() || read.size() != bytes)
      return std::nullopt;
    window_ = read.ToStringView();
    window_offset_ = place.offset;
  }
  return window_.substr(place.offset - window_offset_, place.bytes);
}

// The entries of a block are followed by the offsets of some of them, and the number of these.
std::optional<std::string_view> TableBlocks::ReadEntries(Place place) {
  constexpr size_t kWord = sizeof(uint32_t);
  if (place.bytes > kTableBlockBytesMax) return std::nullopt;
  const std::optional<std::string_view> stored = ReadBytes({place.offset, place.bytes + 1 + kWord});
  if (!stored) return std::nullopt;
  std::string_view block = stored->substr(0, place.bytes);
  const auto compression = uint8_t((*stored)[place.bytes]);
  if (TableBlockChecksum(block, compression) != LittleEndianAt<uint32_t>(*stored, place.bytes + 1)) return std::nullopt;
  if (compression != rocksdb::kNoCompression) {
    uint64_t bytes = 0;
    if (compression != rocksdb::kLZ4Compression || !wire::ReadVarint(block, bytes) || bytes > kTableBlockBytesMax)
      return std::nullopt;
    decompressed_.resize(bytes);
    if (LZ4_decompress_safe(block.data(), decompressed_.data(), int(block.size()), int(bytes)) != int(bytes))
      return std::nullopt;
    block = decompressed_;
  }
  if (block.size() < kWord) return std::nullopt;
  const uint64_t tail = kWord + kWord * LittleEndianAt<uint32_t>(block, block.size() - kWord);
  if (tail > block.size()) return std::nullopt;
  return block.substr(0, block.size() - tail);
}

// False if `visit` returns false. It must not read another block.
template <class Visit>
bool TableBlocks::VisitPairs(Place place, const Visit& visit) {
  const std::optional<std::string_view> entries = ReadEntries(place);
  if (!entries) return false;
  std::string key;
  for (std::string_view rest = *entries; !rest.empty();) {
    BlockEntry entry;
    if (!TakeBlockEntry(rest, entry) || entry.shared > key.size()) return false;
    if (!visit(key.erase(entry.shared).append(entry.suffix), entry.value)) return false;
  }
  return true;
}

bool TableBlocks::Open() {
  const std::optional<std::string_view> footer = ReadBytes({file_bytes_ - kTableFooterBytes, kTableFooterBytes});
  if (!footer || (*footer)[0] != rocksdb::kXXH3 ||
      LittleEndianAt<uint32_t>(*footer, kTableFooterBytes - 12) != kTableVersion ||
      LittleEndianAt<uint64_t>(*footer, kTableFooterBytes - 8) != kTableMagic)
    return false;
  Place directory;
  Place index;
  if (std::string_view rest = footer->substr(1); !directory.TakeFrom(rest) || !index.TakeFrom(rest)) return false;
  Place properties;
  Place erasures;
  const bool is_known = VisitPairs(directory, [&](std::string_view name, std::string_view value) {
    if (name == "rocksdb.properties") return properties.TakeFrom(value);
    return name == "rocksdb.range_del" ? erasures.TakeFrom(value) : name.starts_with("partitionedfilter.");
  });
  return is_known && ReadProperties(properties) && (erasures.bytes == 0 || ReadErasures(erasures)) &&
         ReadIndex(index, partitions_);
}

bool TableBlocks::ReadProperties(Place place) {
  bool is_partitioned = false;
  bool omits_lengths = false;  // of the values in the index
  const bool is_read = VisitPairs(place, [&](std::string_view name, std::string_view value) {
    if (name == "rocksdb.index.key.is.user.key" && value == "\1") index_tag_bytes_ = 0;
    if (name == "rocksdb.index.value.is.delta.encoded") omits_lengths = value == "\1";
    if (name == "rocksdb.block.based.table.index.type")
      is_partitioned = LittleEndianAt<uint32_t>(value, 0) == rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
    return true;
  });
  return is_read && is_partitioned && omits_lengths;
}

bool TableBlocks::ReadErasures(Place place) {
  return VisitPairs(place, [this](std::string_view start, std::string_view end) {
    if (start.size() < kEntryTagBytes) return false;
    start.remove_suffix(kEntryTagBytes);
    if (end > lower_ && (!first_erased_ || start < *first_erased_)) first_erased_ = start;
    return true;
  });
}

// An entry has a key that is not below any of its block, and the block's place. Keys share no prefixes here.
bool TableBlocks::ReadIndex(Place place, std::deque<Place>& out) {
  const std::optional<std::string_view> entries = ReadEntries(place);
  if (!entries) return false;
  for (std::string_view rest = *entries; !rest.empty();) {
    uint64_t shared = 0;
    uint64_t bytes = 0;
    if (!wire::ReadVarint(rest, shared) || shared != 0 || !wire::ReadVarint(rest, bytes) || bytes > rest.size() ||
        bytes < index_tag_bytes_)
      return false;
    const std::string_view highest = rest.substr(0, bytes - index_tag_bytes_);
    rest.remove_prefix(bytes);
    Place block;
    if (!block.TakeFrom(rest)) return false;
    if (highest >= lower_) out.push_back(block);
  }
  return true;
}

std::optional<std::string_view> TableBlocks::Next() {
  for (; blocks_.empty(); partitions_.pop_front()) {
    if (partitions_.empty()) return std::string_view();
    if (!ReadIndex(partitions_.front(), blocks_)) return std::nullopt;
  }
  const std::optional<std::string_view> entries = ReadEntries(blocks_.front());
  blocks_.pop_front();
  return entries && !entries->empty() ? entries : std::nullopt;
}

}  // namespace orrery::storage
