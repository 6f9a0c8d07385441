#include "orrery/sql/exec/copy_binary.h"

#include "orrery/sql/types/client_text.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kSignature("PGCOPY\n\377\r\n\0", 11);
constexpr size_t kHeaderBytes = 19;  // signature, flags, length of the extension
constexpr uint32_t kCriticalFlags = 0xffff0000;
constexpr uint32_t kHasOids = 1u << 16;

Status BadBinaryFile(std::string_view message) { return {Code::kInvalidArgument, "22P04", message}; }

uint32_t LoadUint(std::string_view bytes, size_t at, size_t count) {
  uint32_t value = 0;
  for (size_t i = at; i < at + count; ++i) value = value << 8 | uint8_t(bytes[i]);
  return value;
}
void AppendUint(std::string& out, uint32_t value, int count) {
  for (int shift = 8 * (count - 1); shift >= 0; shift -= 8) out += char(value >> shift);
}

}  // namespace

void CopyBinaryParser::Append(std::string_view bytes) {
  buffer_.erase(0, position_);
  position_ = 0;
  buffer_.append(bytes);
}

StatusOr<bool> CopyBinaryParser::Incomplete() const {
  if (finished_) return BadBinaryFile("unexpected EOF in COPY data");
  if (buffered_bytes() > CopyParser::kLineBytesMax)
    return Status(Code::kResourceExhausted, "54000", "COPY row is too long");
  return false;
}

StatusOr<bool> CopyBinaryParser::ReadHeader() {
  const std::string_view begin = std::string_view(buffer_).substr(0, kSignature.size());
  if (!kSignature.starts_with(begin) || (finished_ && begin.size() < kSignature.size()))
    return BadBinaryFile("COPY file signature not recognized");
  if (buffer_.size() < kHeaderBytes) {
    if (finished_) return BadBinaryFile("invalid COPY file header (missing flags)");
    return false;
  }
  const uint32_t flags = LoadUint(buffer_, 11, 4);
  if ((flags & kHasOids) != 0) return BadBinaryFile("invalid COPY file header (WITH OIDS)");
  if ((flags & kCriticalFlags) != 0) return BadBinaryFile("unrecognized critical flags in COPY file header");
  const uint32_t extension = LoadUint(buffer_, 15, 4);
  if (extension > CopyParser::kLineBytesMax) return BadBinaryFile("invalid COPY file header (missing length)");
  if (buffer_.size() < kHeaderBytes + extension) {
    if (finished_) return BadBinaryFile("invalid COPY file header (wrong length)");
    return false;
  }
  position_ = kHeaderBytes + extension;
  has_header_ = true;
  return true;
}

StatusOr<bool> CopyBinaryParser::NextRow(std::vector<CopyField>& fields) {
  if (!has_header_) {
    ASSIGN_OR_RETURN(const bool whole, ReadHeader());
    if (!whole) return false;
  }
  fields.clear();
  const std::string_view all(buffer_);
  if (ended_) {
    if (position_ < all.size()) return BadBinaryFile("received copy data after EOF marker");
    return false;
  }
  size_t at = position_;
  // Data may end without its mark.
  if (finished_ && at == all.size()) return false;
  ++row_number_;
  const auto incomplete = [&]() -> StatusOr<bool> {
    auto result = Incomplete();
    if (result.ok()) --row_number_;
    return result;
  };
  if (all.size() - at < 2) return incomplete();
  const auto count = int16_t(LoadUint(all, at, 2));
  at += 2;
  if (count == -1) {
    --row_number_;
    ended_ = true;
    position_ = at;
    return NextRow(fields);
  }
  if (count != int16_t(column_count_))
    return BadBinaryFile("row field count is " + std::to_string(count) + ", expected " + std::to_string(column_count_));
  for (size_t i = 0; i < column_count_; ++i) {
    if (all.size() - at < 4) return incomplete();
    const auto length = int32_t(LoadUint(all, at, 4));
    at += 4;
    if (length < -1) return BadBinaryFile("invalid field size");
    const size_t size = length < 0 ? 0 : size_t(length);
    if (all.size() - at < size) return incomplete();
    fields.push_back({all.substr(at, size), length < 0});
    at += size;
  }
  position_ = at;
  return true;
}

void AppendCopyBinaryHeader(std::string& out) {
  out += kSignature;
  out.append(8, '\0');
}

Status AppendCopyBinaryRow(std::span<const Datum> row, std::span<const Type> types, Encoding client, std::string& out) {
  AppendUint(out, uint32_t(row.size()), 2);
  for (size_t i = 0; i < row.size(); ++i) {
    if (row[i].is_null()) {
      AppendUint(out, UINT32_MAX, 4);
      continue;
    }
    std::string value;
    AppendBinary(types[i].oid, row[i], value);
    if (client != Encoding::kUtf8) {
      ASSIGN_OR_RETURN(value, RecodeBinary(types[i].oid, value, client, TextDirection::kToClient));
    }
    AppendUint(out, uint32_t(value.size()), 4);
    out += value;
  }
  return OkStatus();
}

void AppendCopyBinaryEnd(std::string& out) { AppendUint(out, 0xffff, 2); }

}  // namespace orrery::sql
