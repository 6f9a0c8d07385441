// Reads the data blocks of one of RocksDB's table files in order, without its caches. Only the format that
// rocksdb_options.cc selects is supported. No failure is explained: the caller turns to RocksDB, which either reads the
// file or reports the error. Not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/wire.h"
#include "rocksdb/file_system.h"
#include "storage/engine/bulk/table_format.h"

namespace orrery::storage {

struct BlockEntry {
  uint64_t shared = 0;  // the length of the prefix that it has in common with the previous key
  std::string_view suffix;
  std::string_view value;
};

// False if `entries` is empty or malformed.
[[gnu::always_inline]] inline bool TakeBlockEntry(std::string_view& entries, BlockEntry& out) {
  const auto take = [&entries](uint64_t& number) {
    if (entries.empty() || (entries[0] & 0x80) != 0) return wire::ReadVarint(entries, number);
    number = uint8_t(entries[0]);
    entries.remove_prefix(1);
    return true;
  };
  uint64_t suffix = 0;
  uint64_t value = 0;
  if (!take(out.shared) || !take(suffix) || !take(value) || suffix > entries.size() || value > entries.size() - suffix)
    return false;
  out.suffix = {entries.data(), suffix};
  out.value = {out.suffix.end(), value};
  entries = {out.value.end(), entries.end()};
  return true;
}

class TableBlocks {
 public:
  // Skips the blocks whose keys are all before `lower`.
  TableBlocks(std::unique_ptr<rocksdb::FSRandomAccessFile> file, uint64_t file_bytes, std::string lower)
      : file_(std::move(file)), file_bytes_(file_bytes), lower_(std::move(lower)) {}

  bool Open();
  // The lowest start of the file's range deletions that end after `lower`.
  const std::optional<std::string>& first_erased() const { return first_erased_; }
  // The entries of the next block, which are valid until the next call. Empty at the end, and none after a failure.
  std::optional<std::string_view> Next();

 private:
  struct Place {
    uint64_t offset = 0;
    uint64_t bytes = 0;
    bool TakeFrom(std::string_view& in) { return wire::ReadVarint(in, offset) && wire::ReadVarint(in, bytes); }
  };

  std::optional<std::string_view> ReadBytes(Place place);
  std::optional<std::string_view> ReadEntries(Place place);
  template <class Visit>
  bool VisitPairs(Place place, const Visit& visit);
  bool ReadProperties(Place place);
  bool ReadErasures(Place place);
  bool ReadIndex(Place place, std::deque<Place>& out);

  const std::unique_ptr<rocksdb::FSRandomAccessFile> file_;
  const uint64_t file_bytes_;
  const std::string lower_;
  size_t index_tag_bytes_ = kEntryTagBytes;
  std::optional<std::string> first_erased_;
  std::deque<Place> partitions_;  // of the index, that are still to be read
  std::deque<Place> blocks_;
  std::string buffer_;
  std::string_view window_;  // the bytes that were read last
  uint64_t window_offset_ = 0;
  std::string decompressed_;
};

}  // namespace orrery::storage
