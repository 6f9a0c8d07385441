#include "sql/types/bit_string.h"

#include <algorithm>

#include "sql/types/text/string_helpers.h"
#include "sql/types/text/utf8.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {
namespace {

constexpr size_t kHeadBytes = 4;

std::string_view BitsOf(const Datum& value) { return value.as_bytes().substr(kHeadBytes); }
size_t SizeOf(const Datum& value) { return BinaryReader(value.as_bytes()).Take<uint32_t>(); }

Status TooManyBits() {
  return Status(Code::kResourceExhausted, "54000", "bit string length exceeds the maximum allowed (2147483640)");
}

// 101, b101 or x1F, as the grammar hands on B'101' and X'1F'.
StatusOr<Datum> ParseBits(std::string_view text, const FormatContext&) {
  const char head = text.empty() ? '\0' : AsciiLower(text[0]);
  const bool is_hex = head == 'x';
  std::string_view digits = text.substr(is_hex || head == 'b' ? 1 : 0);
  if (is_hex && digits.size() > BitString::kSizeMax / 4) return TooManyBits();
  BitString out(digits.size() * (is_hex ? 4 : 1));
  for (size_t at = 0; !digits.empty(); at += is_hex ? 4 : 1) {
    const char c = AsciiLower(digits[0]);
    const int value = IsDigit(c) ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : 16;
    if (value > (is_hex ? 15 : 1)) {
      return Status(Code::kInvalidArgument, "22P02",
                    "\"" + std::string(digits.substr(0, Utf8Prefix(digits, 1))) + "\" is not a valid " +
                        (is_hex ? "hexadecimal" : "binary") + " digit");
    }
    if (is_hex) out.bytes()[at / 8] = char(uint8_t(out.bytes()[at / 8]) | value << (at % 8 == 0 ? 4 : 0));
    else if (value != 0) out.Set(at, true);
    digits.remove_prefix(1);
  }
  return out.ToDatum();
}

void AppendBits(const Datum& value, std::string& out) {
  const BitString bits = BitString::Of(value);
  for (size_t i = 0; i < bits.size(); ++i) out += bits.Get(i) ? '1' : '0';
}

StatusOr<Datum> ReceiveBits(BinaryReader& in) {
  const auto size = in.Take<int32_t>();
  RETURN_IF_ERROR(in.fault());
  if (size < 0 || size_t(size) > BitString::kSizeMax) return BadBinary("invalid length in external bit string");
  const std::string_view bytes = in.TakeBytes((size_t(size) + 7) / 8);
  RETURN_IF_ERROR(in.fault());
  BitString whole(bytes.size() * 8);
  whole.bytes() = bytes;
  return whole.Part(0, size_t(size)).ToDatum();
}

void AppendBitsBinary(const Datum& value, std::string& out) { out += value.as_bytes(); }

bool AreBits(const Datum& value) {
  const std::string_view bytes = value.as_bytes();
  if (bytes.size() < kHeadBytes) return false;
  const size_t size = SizeOf(value);
  if (size > BitString::kSizeMax || BitsOf(value).size() != (size + 7) / 8) return false;
  return size % 8 == 0 || uint8_t(bytes.back() << size % 8) == 0;
}

std::strong_ordering CompareBits(const Datum& a, const Datum& b) {
  const std::string_view x = BitsOf(a);
  const std::string_view y = BitsOf(b);
  const size_t common = std::min(x.size(), y.size());
  const int order = x.substr(0, common).compare(y.substr(0, common));
  return order != 0 ? order <=> 0 : SizeOf(a) <=> SizeOf(b);
}

// The bytes, then how many bits of the last one count.
void AppendBitsKey(const Datum& value, ordered::Direction direction, std::string& out) {
  ordered::AppendBytes(out, BitsOf(value), direction);
  ordered::AppendUint(out, (SizeOf(value) + 7) % 8, direction);
}

bool ReadBitsKey(std::string_view& in, ordered::Direction direction, Datum& out) {
  std::string bytes;
  uint64_t last = 0;
  if (!ordered::ReadBytes(in, bytes, direction) || !ordered::ReadUint(in, last, direction) || last > 7) return false;
  if (bytes.empty() && last != 7) return false;
  std::string packed;
  PutBig(uint32_t(bytes.empty() ? 0 : bytes.size() * 8 - 7 + last), packed);
  out = Datum::Bytes(packed + bytes);
  return AreBits(out);
}

Status FitBit(int32_t length, CastContext context, Datum* value) {
  const size_t size = SizeOf(*value);
  if (length <= 0 || size == size_t(length)) return OkStatus();
  if (context != CastContext::kExplicit) {
    return Status(
        Code::kInvalidArgument, "22026",
        "bit string length " + std::to_string(size) + " does not match type bit(" + std::to_string(length) + ")");
  }
  *value = BitString::Of(*value).Part(0, size_t(length)).ToDatum();
  return OkStatus();
}

Status FitVarbit(int32_t length, CastContext context, Datum* value) {
  if (length <= 0 || SizeOf(*value) <= size_t(length)) return OkStatus();
  if (context != CastContext::kExplicit) {
    return Status(Code::kInvalidArgument, "22001",
                  "bit string too long for type bit varying(" + std::to_string(length) + ")");
  }
  *value = BitString::Of(*value).Part(0, size_t(length)).ToDatum();
  return OkStatus();
}

}  // namespace

BitString BitString::Of(const Datum& value) {
  BitString out(SizeOf(value));
  out.bytes_ = BitsOf(value);
  return out;
}

Datum BitString::ToDatum() const {
  std::string packed;
  packed.reserve(kHeadBytes + bytes_.size());
  PutBig(uint32_t(size_), packed);
  return Datum::Bytes(packed += bytes_);
}

void BitString::Set(size_t at, bool bit) {
  const auto mask = uint8_t(0x80 >> at % 8);
  char& byte = bytes_[at / 8];
  byte = char(bit ? uint8_t(byte) | mask : uint8_t(byte) & ~mask);
}

uint8_t BitString::ByteAt(size_t bit) const {
  const size_t at = bit / 8;
  const unsigned high = at < bytes_.size() ? uint8_t(bytes_[at]) : 0;
  const unsigned low = at + 1 < bytes_.size() ? uint8_t(bytes_[at + 1]) : 0;
  return uint8_t((high << 8 | low) << bit % 8 >> 8);
}

void BitString::ClearRest() {
  if (size_ % 8 != 0) bytes_.back() = char(uint8_t(bytes_.back()) & 0xFF << (8 - size_ % 8));
}

BitString BitString::Part(size_t from, size_t count) const {
  BitString out(count);
  for (size_t i = 0; i < out.bytes_.size(); ++i) out.bytes_[i] = char(ByteAt(from + i * 8));
  out.ClearRest();
  return out;
}

void BitString::Append(const BitString& other) {
  const size_t at = size_;
  size_ += other.size_;
  bytes_.resize((size_ + 7) / 8);
  for (size_t i = 0; i < other.bytes_.size(); ++i) {
    const unsigned two = unsigned(uint8_t(other.bytes_[i])) << 8 >> at % 8;
    const size_t byte = at / 8 + i;
    bytes_[byte] = char(uint8_t(bytes_[byte]) | two >> 8);
    if (byte + 1 < bytes_.size()) bytes_[byte + 1] = char(two);
  }
}

StatusOr<Datum> CombineBits(BitOperation operation, const Datum& a, const Datum& b) {
  if (SizeOf(a) != SizeOf(b)) {
    const char* const name = operation == BitOperation::kAnd ? "AND" : operation == BitOperation::kOr ? "OR" : "XOR";
    return Status(Code::kInvalidArgument, "22026", std::string("cannot ") + name + " bit strings of different sizes");
  }
  std::string out(a.as_bytes());
  const std::string_view other = b.as_bytes();
  for (size_t i = kHeadBytes; i < out.size(); ++i) {
    const auto x = uint8_t(out[i]);
    const auto y = uint8_t(other[i]);
    out[i] = char(operation == BitOperation::kAnd ? x & y : operation == BitOperation::kOr ? x | y : x ^ y);
  }
  return Datum::Bytes(out);
}

const TypeForms kBitForms = {.parse = &ParseBits,
                             .append_text = &AppendBits,
                             .receive = &ReceiveBits,
                             .append_binary = &AppendBitsBinary,
                             .is_valid = &AreBits,
                             .compare = &CompareBits,
                             .append_key = &AppendBitsKey,
                             .read_key = &ReadBitsKey,
                             .fit = &FitBit};
const TypeForms kVarbitForms = {.parse = &ParseBits,
                                .append_text = &AppendBits,
                                .receive = &ReceiveBits,
                                .append_binary = &AppendBitsBinary,
                                .is_valid = &AreBits,
                                .compare = &CompareBits,
                                .append_key = &AppendBitsKey,
                                .read_key = &ReadBitsKey,
                                .fit = &FitVarbit};

}  // namespace orrery::sql
