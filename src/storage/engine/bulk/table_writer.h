// Writes a table file of puts for ingestion, in the format that rocksdb_options.cc selects for versions. RocksDB's
// SstFileWriter is slow for short keys, which it copies, parses and compares in several layers. table_writer_test.cc
// checks that RocksDB reads both alike. Not thread-safe.
//
// The file consists of data blocks, filter partitions and their index, index partitions and their index, properties,
// a directory and a footer. The partitions of the filter and of the index end after the same data blocks.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "rocksdb/file_system.h"
#include "rocksdb/options.h"
#include "rocksdb/table_properties.h"

namespace orrery::storage {

class TableFileWriter {
 public:
  struct Options {
    uint32_t family_id = 0;
    bool has_filter = true;  // of the prefixes that the family extracts
    int acceleration = 1;    // of LZ4: more is faster, and compresses less
    // RocksDB caches blocks by these two, so no other file may have both.
    std::string session;
    uint64_t number = 0;
  };
  TableFileWriter(std::unique_ptr<rocksdb::FSWritableFile> file, const rocksdb::ColumnFamilyOptions& family,
                  Options options);

  // `key` must stay valid until Finish. One that does not follow the previous key makes Finish fail.
  void Add(std::string_view key, std::string_view value);
  // Completes, syncs and closes the file, or returns the first error. Precondition: a key was added.
  rocksdb::Status Finish();

 private:
  // The entries of one block, and the offsets of those that share no prefix with their predecessor.
  class Block {
   public:
    size_t bytes() const { return size_; }
    void Restart() { restarts_.push_back(uint32_t(size_)); }
    // Returns the end of the entries, with room for so many more bytes. Advance sets the new end.
    char* Reserve(size_t bytes);
    void Advance(const char* end) { size_ = size_t(end - buffer_.data()); }
    void AddPair(std::string_view key, std::string_view value);
    void AddIndexEntry(std::string_view key, std::string_view place);
    // The complete block, which is valid until the next one is begun.
    std::string_view Take();

   private:
    std::string buffer_;
    size_t size_ = 0;
    std::vector<uint32_t> restarts_;
  };
  struct Partition {
    std::string highest;  // not below any of its keys, and below those of the next
    std::string index;
    std::string filter;
  };

  void AddToFilter(std::string_view key);
  void EndBlock(std::string_view highest, std::string_view next_key);
  void EndPartition(std::string_view highest, std::string_view next_key);
  // Each returns the encoded place of what it has written.
  std::string WriteBlock(std::string_view block, bool compresses);
  std::string WritePartitions(std::string Partition::*part);
  std::string WriteProperties();
  void Flush();

  const std::unique_ptr<rocksdb::FSWritableFile> file_;
  const std::shared_ptr<const rocksdb::SliceTransform> prefixes_;
  const Options options_;
  std::vector<std::unique_ptr<rocksdb::TablePropertiesCollector>> collectors_;
  rocksdb::TableProperties counts_;
  rocksdb::Status status_;
  std::string_view last_key_;
  size_t block_entries_ = 0;
  Block data_;
  Block index_;                   // of the current partition
  std::vector<uint64_t> hashes_;  // of its prefixes
  std::vector<Partition> partitions_;
  std::string compressed_;
  std::string unwritten_;
  uint64_t file_bytes_ = 0;  // including the unwritten ones
};

}  // namespace orrery::storage
