#include "sql/exec/chunks/column_file.h"

#include <lz4.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "orrery/base/hash.h"
#include "orrery/runtime/disposable_files.h"
#include "sql/exec/spill/spill_file.h"

namespace orrery::sql::columnar {
namespace {

constexpr std::string_view kColumnFileMagic = "ORRYCOL1";
constexpr uint64_t kFilePartBytesMax = uint64_t{1} << 28;

struct FilePreamble {
  char magic[8];
  uint32_t header_bytes;
  uint32_t checksum;
};
static_assert(sizeof(FilePreamble) == 16 && std::endian::native == std::endian::little);

template <class Bytes>
std::string_view CharsOf(const Bytes& bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size() * sizeof bytes[0]};
}

std::span<char> WritableChars(Buffer<uint8_t>& bytes) { return {reinterpret_cast<char*>(bytes.data()), bytes.size()}; }

Status CorruptColumnFile(const std::string& path) { return DataLossError("column file " + path + " is corrupt"); }

StatusOr<Vector> DecodeDatumVector(std::string_view bytes, size_t count_expected) {
  Vector out{.form = Form::kDatum};
  out.datums.reserve(count_expected);
  RETURN_IF_ERROR(DecodeDatums(bytes, out.datums));
  for (const Datum& value : out.datums) out.heap_bytes += value.heap_bytes();
  return out;
}

}  // namespace

ChunkKeys ChunkKeys::Of(const KvBlock& rows) {
  ChunkKeys out;
  out.ends.reserve(rows.count());
  for (auto row = rows.Begin(); row.Next();) {
    if (out.ends.empty()) out.bytes.reserve(std::min(rows.bytes(), rows.count() * (row.key().size() + 1)));
    out.bytes += row.key();
    out.ends.push_back(uint32_t(out.bytes.size()));
  }
  return out;
}

std::string_view ChunkKeys::At(size_t row) const {
  const size_t begin = row == 0 ? 0 : ends[row - 1];
  return std::string_view(bytes).substr(begin, ends[row] - begin);
}

size_t ChunkKeys::LowerBound(std::string_view key) const {
  const auto is_before = [&](const uint32_t& end) { return At(size_t(&end - ends.data())) < key; };
  return size_t(std::partition_point(ends.begin(), ends.end(), is_before) - ends.begin());
}

ColumnFileWriter::ColumnFileWriter(const kv::Span& span, Timestamp ts, const KvBlock& rows, uint64_t hash) {
  const ChunkKeys keys = ChunkKeys::Of(rows);
  header_ = {
      {span, ts, keys.size(), std::string(keys.At(0)), std::string(keys.At(keys.size() - 1))}, hash, rows.bytes()};
  std::vector<uint32_t> lengths(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) lengths[i] = uint32_t(keys.At(i).size());
  Store(std::string(CharsOf(lengths)) + keys.bytes, header_.keys);
}

void ColumnFileWriter::AddColumn(std::string identity, const Vector& packed) {
  FilePart part{.identity = std::move(identity),
                .form = packed.form,
                .scale = packed.scale,
                .width = packed.width,
                .has_tags = !packed.tags.empty(),
                .min = packed.bounds.first,
                .max = packed.bounds.second};
  std::string bytes(CharsOf(packed.offsets).substr(0, header_.snapshot.rows * packed.width));
  bytes += CharsOf(packed.tags);
  EncodeDatums(packed.dictionary ? packed.dictionary->datums : packed.datums, bytes);
  Store(bytes, part);
  header_.columns.push_back(std::move(part));
}

// Packed numbers are read several times faster than they are decompressed, so compression must save a quarter.
void ColumnFileWriter::Store(const std::string& bytes, FilePart& part) {
  std::string compressed(bytes.size() / 4 * 3, '\0');
  compressed.resize(
      size_t(LZ4_compress_default(bytes.data(), compressed.data(), int(bytes.size()), int(compressed.size()))));
  const std::string& stored = compressed.empty() ? bytes : compressed;
  part.offset = parts_.size();
  part.stored_bytes = stored.size();
  part.bytes = bytes.size();
  part.checksum = Hash64(stored);
  parts_ += stored;
}

std::string ColumnFileWriter::Finish() const {
  const std::string header = wire::Encode(header_);
  FilePreamble preamble{{}, uint32_t(header.size()), Checksum32(header)};
  kColumnFileMagic.copy(preamble.magic, sizeof preamble.magic);
  return std::string(CharsOf(std::span(&preamble, 1))) + header + parts_;
}

bool ColumnFile::HasMagic(std::string_view bytes) { return bytes.starts_with(kColumnFileMagic); }

StatusOr<ColumnFilePtr> ColumnFile::Open(runtime::FileSystem& files, std::string path) {
  constexpr uint32_t kHeaderBytesMax = 1 << 24;
  FilePreamble preamble{};
  RETURN_IF_ERROR(runtime::ReadDisposable(files, path, 0, {reinterpret_cast<char*>(&preamble), sizeof preamble}));
  if (!HasMagic({preamble.magic, sizeof preamble.magic}) || preamble.header_bytes > kHeaderBytesMax)
    return CorruptColumnFile(path);
  std::string bytes(preamble.header_bytes, '\0');
  RETURN_IF_ERROR(runtime::ReadDisposable(files, path, sizeof preamble, bytes));
  FileHeader header;
  if (Checksum32(bytes) != preamble.checksum || !wire::Decode(bytes, header).ok() || header.snapshot.rows == 0 ||
      header.snapshot.rows > kFilePartBytesMax || header.snapshot.span.start >= header.snapshot.span.end)
    return CorruptColumnFile(path);
  return std::make_shared<const ColumnFile>(files, std::move(path), std::move(header), sizeof preamble + bytes.size());
}

const FilePart* ColumnFile::FindColumn(std::string_view identity) const {
  const auto found = std::ranges::find(header_.columns, identity, &FilePart::identity);
  return found != header_.columns.end() ? &*found : nullptr;
}

uint64_t ColumnFile::disk_bytes() const {
  const FilePart& last = header_.columns.empty() ? header_.keys : header_.columns.back();
  return header_bytes_ + last.offset + last.stored_bytes;
}

uint64_t ColumnFile::memory_bytes() const {
  return sizeof(ColumnFile) + path_.size() + header_bytes_ + header_.columns.size() * sizeof(FilePart);
}

StatusOr<Buffer<uint8_t>> ColumnFile::ReadPart(const FilePart& part) const {
  if (part.bytes > kFilePartBytesMax || part.stored_bytes > part.bytes) return CorruptColumnFile(path_);
  Buffer<uint8_t> stored(part.stored_bytes);
  RETURN_IF_ERROR(runtime::ReadDisposable(files_, path_, header_bytes_ + part.offset, WritableChars(stored)));
  if (Hash64(CharsOf(stored)) != part.checksum) return CorruptColumnFile(path_);
  if (part.stored_bytes == part.bytes) return stored;
  Buffer<uint8_t> bytes(part.bytes);
  const int size =
      LZ4_decompress_safe(CharsOf(stored).data(), WritableChars(bytes).data(), int(stored.size()), int(bytes.size()));
  if (size != int(bytes.size())) return CorruptColumnFile(path_);
  return bytes;
}

StatusOr<ChunkKeys> ColumnFile::ReadKeys() const {
  ASSIGN_OR_RETURN(const Buffer<uint8_t> bytes, ReadPart(header_.keys));
  const size_t length_bytes = header_.snapshot.rows * sizeof(uint32_t);
  if (bytes.size() < length_bytes) return CorruptColumnFile(path_);
  ChunkKeys out{std::string(CharsOf(bytes).substr(length_bytes)), std::vector<uint32_t>(header_.snapshot.rows)};
  std::memcpy(out.ends.data(), bytes.data(), length_bytes);
  uint64_t total = 0;
  for (uint32_t& end : out.ends) end = uint32_t(total += end);
  if (total != out.bytes.size()) return CorruptColumnFile(path_);
  return out;
}

StatusOr<VectorPtr> ColumnFile::ReadColumn(const FilePart& part) const {
  ASSIGN_OR_RETURN(Buffer<uint8_t> bytes, ReadPart(part));
  const size_t rows = header_.snapshot.rows;
  const size_t word_bytes = rows * part.width;
  const size_t tag_bytes = part.has_tags ? rows : 0;
  if (part.form > Form::kCoded || part.scale > kDecimalScaleMax || bytes.size() < word_bytes + tag_bytes ||
      (part.form == Form::kDatum ? part.width != 0 : part.width > 8 || !std::has_single_bit(part.width)))
    return CorruptColumnFile(path_);
  Vector out{.form = part.form, .scale = part.scale, .width = part.width, .bounds = {part.min, part.max}};
  if (out.has_datums()) {
    const bool is_coded = part.form == Form::kCoded;
    ASSIGN_OR_RETURN(Vector values,
                     DecodeDatumVector(CharsOf(bytes).substr(word_bytes + tag_bytes), is_coded ? 0 : rows));
    if (is_coded ? part.min < 0 || part.max >= std::ssize(values.datums) : values.size() != rows)
      return CorruptColumnFile(path_);
    if (is_coded) {
      out.dictionary = Share(std::move(values));
    } else {
      out = std::move(values);
    }
  }
  out.tags.assign(bytes.begin() + ptrdiff_t(word_bytes), bytes.begin() + ptrdiff_t(word_bytes + tag_bytes));
  if (word_bytes == bytes.size()) {
    out.offsets = std::move(bytes);
  } else if (word_bytes > 0) {
    out.offsets.resize(word_bytes);
    std::memcpy(out.offsets.data(), bytes.data(), word_bytes);
  }
  return Share(std::move(out));
}

}  // namespace orrery::sql::columnar
