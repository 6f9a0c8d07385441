// A ColumnFile holds the keys and columns of one snapshot of a span (docs/formats/column_files.md). The object is the
// file's header; its parts are read and verified one by one. Immutable.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/kv/api/span_image.h"
#include "orrery/runtime/file_system.h"
#include "sql/exec/columnar/vector.h"

namespace orrery::sql::columnar {

struct ChunkKeys {
  std::string bytes;  // one after the other
  std::vector<uint32_t> ends;

  static ChunkKeys Of(const KvBlock& rows);
  size_t size() const { return ends.size(); }
  std::string_view At(size_t row) const;
  size_t LowerBound(std::string_view key) const;
};

struct FilePart {
  std::string identity = {};  // of the column
  uint64_t offset = 0;        // from the end of the header
  uint64_t stored_bytes = 0;  // less than `bytes` if it is compressed
  uint64_t bytes = 0;
  uint64_t checksum = 0;
  Form form = Form::kNull;
  uint8_t scale = 0;
  uint8_t width = 0;
  bool has_tags = false;
  int64_t min = 0;
  int64_t max = 0;
  template <class V>
  void Visit(V& v) {
    v(1, identity);
    v(2, offset);
    v(3, stored_bytes);
    v(4, bytes);
    v(5, checksum);
    v(6, form);
    v(7, scale);
    v(8, width);
    v(9, has_tags);
    v(10, min);
    v(11, max);
  }
};

struct FileHeader {
  kv::SpanSnapshot snapshot;
  uint64_t hash = 0;  // as in Chunk
  uint64_t row_bytes = 0;
  FilePart keys = {};
  std::vector<FilePart> columns = {};
  template <class V>
  void Visit(V& v) {
    v(1, snapshot);
    v(2, hash);
    v(3, row_bytes);
    v(4, keys);
    v(5, columns);
  }
};

class ColumnFileWriter {
 public:
  // Precondition: there are rows.
  ColumnFileWriter(const kv::Span& span, Timestamp ts, const KvBlock& rows, uint64_t hash);
  void AddSource(const std::string& range_start, ReplicaId replica) {
    header_.snapshot.range_start = range_start;
    header_.snapshot.sources.push_back(replica);
  }
  void AddColumn(std::string identity, const Vector& packed);
  std::string Finish() const;

 private:
  void Store(const std::string& bytes, FilePart& part);

  FileHeader header_;
  std::string parts_;
};

// Errors are DataLoss, or those of the file system.
class ColumnFile {
 public:
  static bool HasMagic(std::string_view bytes);
  // `files` must outlive the result.
  static StatusOr<std::shared_ptr<const ColumnFile>> Open(runtime::FileSystem& files, std::string path);
  ColumnFile(runtime::FileSystem& files, std::string path, FileHeader header, uint64_t header_bytes)
      : files_(files), path_(std::move(path)), header_(std::move(header)), header_bytes_(header_bytes) {}

  const std::string& path() const { return path_; }
  const FileHeader& header() const { return header_; }
  const FilePart* FindColumn(std::string_view identity) const;
  uint64_t disk_bytes() const;
  uint64_t memory_bytes() const;

  StatusOr<ChunkKeys> ReadKeys() const;
  StatusOr<VectorPtr> ReadColumn(const FilePart& part) const;

 private:
  StatusOr<Buffer<uint8_t>> ReadPart(const FilePart& part) const;

  runtime::FileSystem& files_;
  const std::string path_;
  const FileHeader header_;
  const uint64_t header_bytes_;
};
using ColumnFilePtr = std::shared_ptr<const ColumnFile>;

}  // namespace orrery::sql::columnar
