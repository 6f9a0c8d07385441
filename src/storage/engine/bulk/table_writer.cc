#include "storage/engine/bulk/table_writer.h"

#include <lz4.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <map>
#include <utility>

#include "orrery/base/assert.h"
#include "orrery/base/wire.h"
#include "rocksdb/comparator.h"
#include "rocksdb/slice_transform.h"
#include "rocksdb/table.h"
#include "storage/engine/bulk/table_format.h"
#include "storage/engine/rocksdb_options.h"

namespace ROCKSDB_NAMESPACE {
// The hash of RocksDB's filters. It is part of the file format, but not of the installed headers.
uint64_t Hash64(const char* data, size_t n);
}  // namespace ROCKSDB_NAMESPACE

namespace orrery::storage {
namespace {

constexpr size_t kEntriesPerRestart = 16;
constexpr size_t kPartitionBytes = 4096;
constexpr size_t kLengthBytesMax = 5;
constexpr size_t kUnwrittenBytesMax = size_t{256} << 10;

char* PutLength(char* out, size_t length) {
  for (; length >= 0x80; length >>= 7) *out++ = char(length | 0x80);
  *out++ = char(length);
  return out;
}

// In libstdc++ 12, std::ranges::copy copies constant bytes one at a time.
char* PutBytes(char* out, std::string_view bytes) { return out + bytes.copy(out, bytes.size()); }

template <class Number>
std::string LittleEndianBytes(Number number) {
  static_assert(std::endian::native == std::endian::little);
  return {reinterpret_cast<const char*>(&number), sizeof number};
}

std::string VarintBytes(uint64_t number) {
  std::string bytes;
  wire::AppendVarint(bytes, number);
  return bytes;
}

size_t SharedPrefixBytes(std::string_view a, std::string_view b) {
  const size_t end = std::min(a.size(), b.size());
  size_t at = 0;
  for (; at + sizeof(uint64_t) <= end; at += sizeof(uint64_t)) {
    uint64_t of_a = 0;
    uint64_t of_b = 0;
    std::memcpy(&of_a, a.data() + at, sizeof of_a);
    std::memcpy(&of_b, b.data() + at, sizeof of_b);
    if (of_a != of_b) return at + size_t(std::countr_zero(of_a ^ of_b)) / 8;
  }
  while (at < end && a[at] == b[at]) ++at;
  return at;
}

// Half of a hash selects a cache line, and the other half some bits in it. Five bytes describe this kind of filter.
std::string BloomFilterOf(const std::vector<uint64_t>& hashes) {
  constexpr size_t kLineBits = 512;
  constexpr int kProbes = 6;
  constexpr uint32_t kNextProbeFactor = 0x9e3779b9;
  const size_t lines = hashes.size() * kFilterBitsPerKey / kLineBits + 1;
  std::string filter(lines * kLineBits / 8, '\0');
  for (const uint64_t hash : hashes) {
    char* const line = filter.data() + (uint32_t(hash) * lines >> 32) * kLineBits / 8;
    auto probe = uint32_t(hash >> 32);
    for (int i = 0; i < kProbes; ++i, probe *= kNextProbeFactor) {
      const uint32_t bit = probe >> 23;
      line[bit / 8] = char(line[bit / 8] | 1 << bit % 8);
    }
  }
  return filter.append({char(-1), 0, kProbes, 0, 0});
}

}  // namespace

char* TableFileWriter::Block::Reserve(size_t bytes) {
  if (buffer_.size() < size_ + bytes) buffer_.resize(std::max(2 * buffer_.size(), size_ + bytes));
  return buffer_.data() + size_;
}

void TableFileWriter::Block::AddPair(std::string_view key, std::string_view value) {
  Restart();
  char* const out = PutLength(Reserve(3 * kLengthBytesMax + key.size() + value.size()), 0);
  Advance(PutBytes(PutBytes(PutLength(PutLength(out, key.size()), value.size()), key), value));
}

// A place needs no length.
void TableFileWriter::Block::AddIndexEntry(std::string_view key, std::string_view place) {
  Restart();
  char* const out = PutLength(Reserve(2 * kLengthBytesMax + key.size() + place.size()), 0);
  Advance(PutBytes(PutBytes(PutLength(out, key.size()), key), place));
}

std::string_view TableFileWriter::Block::Take() {
  restarts_.push_back(uint32_t(restarts_.size()));
  const std::string_view tail(reinterpret_cast<const char*>(restarts_.data()), restarts_.size() * sizeof(uint32_t));
  Advance(PutBytes(Reserve(tail.size()), tail));
  restarts_.clear();
  return {buffer_.data(), std::exchange(size_, 0)};
}

TableFileWriter::TableFileWriter(std::unique_ptr<rocksdb::FSWritableFile> file,
                                 const rocksdb::ColumnFamilyOptions& family, Options options)
    : file_(std::move(file)), prefixes_(family.prefix_extractor), options_(std::move(options)) {
  ORRERY_ASSERT(prefixes_ != nullptr, "only versions and locks are ingested");
  rocksdb::TablePropertiesCollectorFactory::Context context;
  context.column_family_id = options_.family_id;
  for (const auto& factory : family.table_properties_collector_factories)
    collectors_.emplace_back(factory->CreateTablePropertiesCollector(context));
}

void TableFileWriter::Add(std::string_view key, std::string_view value) {
  size_t shared = SharedPrefixBytes(last_key_, key);
  const bool extends_last = shared == last_key_.size();
  if (shared == key.size() || (!extends_last && uint8_t(key[shared]) < uint8_t(last_key_[shared]))) {
    status_ = rocksdb::Status::InvalidArgument("the keys of a table file do not ascend");
    return;
  }
  if (data_.bytes() >= kTableBlockBytes) EndBlock(shared + 1 < key.size() ? key.substr(0, shared + 1) : last_key_, key);
  if (block_entries_++ % kEntriesPerRestart == 0) {
    data_.Restart();
    shared = 0;
  }
  const std::string_view suffix = key.substr(shared);
  char* out = data_.Reserve(3 * kLengthBytesMax + suffix.size() + kEntryTagBytes + value.size());
  out = PutLength(PutLength(PutLength(out, shared), suffix.size() + kEntryTagBytes), value.size());
  out = PutBytes(out, suffix);
  constexpr uint64_t kTag = kPutEntry;  // the sequence number is assigned by the ingestion
  std::memcpy(out, &kTag, kEntryTagBytes);
  data_.Advance(PutBytes(out + kEntryTagBytes, value));
  AddToFilter(key);
  for (const auto& collector : collectors_) {
    const rocksdb::Status collected = collector->AddUserKey(key, value, rocksdb::kEntryPut, 0, file_bytes_);
    if (!collected.ok()) status_ = collected;
  }
  last_key_ = key;
  ++counts_.num_entries;
  counts_.raw_key_size += key.size() + kEntryTagBytes;
  counts_.raw_value_size += value.size();
}

void TableFileWriter::AddToFilter(std::string_view key) {
  if (!options_.has_filter) return;
  if (const size_t prefix_bytes = TerminatedBytes(key)) hashes_.push_back(rocksdb::Hash64(key.data(), prefix_bytes));
}

// `next_key` is empty after the last block.
void TableFileWriter::EndBlock(std::string_view highest, std::string_view next_key) {
  index_.AddIndexEntry(highest, WriteBlock(data_.Take(), true));
  block_entries_ = 0;
  ++counts_.num_data_blocks;
  if (next_key.empty() || std::max(index_.bytes(), hashes_.size() * kFilterBitsPerKey / 8) >= kPartitionBytes)
    EndPartition(highest, next_key);
}

// A seek between two partitions may consult either filter, so each has the nearest prefix of the other.
void TableFileWriter::EndPartition(std::string_view highest, std::string_view next_key) {
  AddToFilter(next_key);
  counts_.num_filter_entries += hashes_.size();
  partitions_.push_back({std::string(highest), std::string(index_.Take()), BloomFilterOf(hashes_)});
  hashes_.clear();
  AddToFilter(last_key_);
}

std::string TableFileWriter::WriteBlock(std::string_view block, bool compresses) {
  auto compression = uint8_t(rocksdb::kNoCompression);
  if (compresses && block.size() <= LZ4_MAX_INPUT_SIZE) {
    const size_t capacity = block.size() / 8 * 7;
    if (compressed_.size() < kLengthBytesMax + capacity) compressed_.resize(kLengthBytesMax + capacity);
    char* const out = PutLength(compressed_.data(), block.size());
    const int size = LZ4_compress_fast(block.data(), out, int(block.size()), int(capacity), options_.acceleration);
    if (size > 0) {
      block = {compressed_.data(), out + size};
      compression = rocksdb::kLZ4Compression;
    }
  }
  std::string place = VarintBytes(file_bytes_) + VarintBytes(block.size());
  const std::string trailer = char(compression) + LittleEndianBytes(TableBlockChecksum(block, compression));
  unwritten_.append(block).append(trailer);
  file_bytes_ += block.size() + trailer.size();
  if (unwritten_.size() >= kUnwrittenBytesMax) Flush();
  return place;
}

void TableFileWriter::Flush() {
  if (status_.ok()) status_ = file_->Append(unwritten_, {}, nullptr);
  unwritten_.clear();
}

std::string TableFileWriter::WritePartitions(std::string Partition::*part) {
  Block top;
  for (const Partition& partition : partitions_)
    top.AddIndexEntry(partition.highest, WriteBlock(partition.*part, false));
  counts_.top_level_index_size = top.bytes();
  return WriteBlock(top.Take(), false);
}

std::string TableFileWriter::WriteProperties() {
  constexpr uint32_t kIngestedFileVersion = 2;
  std::map<std::string, std::string> properties = {
      {"rocksdb.block.based.table.index.type",
       LittleEndianBytes(uint32_t{rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch})},
      {"rocksdb.block.based.table.prefix.filtering", "1"},
      {"rocksdb.block.based.table.whole.key.filtering", "0"},
      {"rocksdb.column.family.id", VarintBytes(options_.family_id)},
      {"rocksdb.comparator", rocksdb::BytewiseComparator()->Name()},
      {"rocksdb.compression", "LZ4"},
      {"rocksdb.creating.db.identity", "load"},
      {"rocksdb.creating.session.identity", options_.session},
      {"rocksdb.data.size", VarintBytes(counts_.data_size)},
      {"rocksdb.deleted.keys", VarintBytes(0)},
      {"rocksdb.external_sst_file.global_seqno", LittleEndianBytes(uint64_t{0})},
      {"rocksdb.external_sst_file.version", LittleEndianBytes(kIngestedFileVersion)},
      {"rocksdb.filter.size", VarintBytes(counts_.filter_size)},
      {"rocksdb.index.key.is.user.key", VarintBytes(1)},
      {"rocksdb.index.partitions", VarintBytes(partitions_.size())},
      {"rocksdb.index.size", VarintBytes(counts_.index_size)},
      {"rocksdb.index.value.is.delta.encoded", VarintBytes(1)},
      {"rocksdb.merge.operands", VarintBytes(0)},
      {"rocksdb.num.data.blocks", VarintBytes(counts_.num_data_blocks)},
      {"rocksdb.num.entries", VarintBytes(counts_.num_entries)},
      {"rocksdb.num.filter_entries", VarintBytes(counts_.num_filter_entries)},
      {"rocksdb.original.file.number", VarintBytes(options_.number)},
      {"rocksdb.prefix.extractor.name", prefixes_->AsString()},
      {"rocksdb.raw.key.size", VarintBytes(counts_.raw_key_size)},
      {"rocksdb.raw.value.size", VarintBytes(counts_.raw_value_size)},
      {"rocksdb.top-level.index.size", VarintBytes(counts_.top_level_index_size)}};
  for (const auto& collector : collectors_) {
    if (const rocksdb::Status collected = collector->Finish(&properties); !collected.ok()) status_ = collected;
  }
  Block block;
  for (const auto& [name, value] : properties) block.AddPair(name, value);
  return WriteBlock(block.Take(), false);
}

rocksdb::Status TableFileWriter::Finish() {
  if (!status_.ok()) return status_;
  ORRERY_ASSERT(block_entries_ > 0, "a table file has keys");
  EndBlock(last_key_, {});
  counts_.data_size = file_bytes_;
  Block directory;
  if (options_.has_filter)
    directory.AddPair("partitionedfilter.rocksdb.BuiltinBloomFilter", WritePartitions(&Partition::filter));
  counts_.filter_size = file_bytes_ - counts_.data_size;
  const std::string index = WritePartitions(&Partition::index);
  counts_.index_size = file_bytes_ - counts_.data_size - counts_.filter_size;
  directory.AddPair("rocksdb.properties", WriteProperties());
  std::string footer = char(rocksdb::kXXH3) + WriteBlock(directory.Take(), false) + index;
  footer.resize(kTableFooterBytes - sizeof kTableVersion - sizeof kTableMagic);
  unwritten_ += footer + LittleEndianBytes(kTableVersion) + LittleEndianBytes(kTableMagic);
  Flush();
  if (status_.ok()) status_ = file_->Flush({}, nullptr);
  if (status_.ok()) status_ = file_->Sync({}, nullptr);
  return status_.ok() ? file_->Close({}, nullptr) : status_;
}

}  // namespace orrery::storage
