#include "orrery/base/wire.h"

#include <algorithm>
#include <bit>

namespace orrery::wire {

namespace {

static_assert(std::endian::native == std::endian::little, "eight bytes of a varint are read and written as one word");

constexpr size_t kVarintBytesMax = 10;
constexpr size_t kWordBytes = sizeof(uint64_t);
constexpr int kWordVarintBits = 56;                   // what a word of a varint holds
constexpr uint64_t kMoreFollows = 0x8080808080808080;  // in each byte

// The low 56 bits, seven to a byte, and back. Without a loop, whose end the processor would guess wrong.
uint64_t Spread(uint64_t bits) {
  bits = (bits & 0x000000000FFFFFFF) | (bits & 0x00FFFFFFF0000000) << 4;
  bits = (bits & 0x00003FFF00003FFF) | (bits & 0x0FFFC0000FFFC000) << 2;
  return (bits & 0x007F007F007F007F) | (bits & 0x3F803F803F803F80) << 1;
}
uint64_t Compact(uint64_t word) {
  word = (word & 0x007F007F007F007F) | (word & 0x7F007F007F007F00) >> 1;
  word = (word & 0x00003FFF00003FFF) | (word & 0x3FFF00003FFF0000) >> 2;
  return (word & 0x000000000FFFFFFF) | (word & 0x0FFFFFFF00000000) >> 4;
}

// Writes kVarintBytesMax bytes, and returns how many of them count.
size_t PutVarint(char* bytes, uint64_t value) {
  const size_t count = size_t(std::bit_width(value | 1) + 6) / 7;
  const size_t followed = std::min(count - 1, kWordBytes);  // bytes of the word that another one follows
  const uint64_t word = Spread(value) | kMoreFollows >> 4 * (kWordBytes - followed) >> 4 * (kWordBytes - followed);
  std::memcpy(bytes, &word, kWordBytes);
  bytes[kWordBytes] = char(value >> kWordVarintBits);  // the top bit says that one more follows, and is its value
  bytes[kWordBytes + 1] = 1;
  return count;
}

size_t PutTag(char* bytes, uint64_t tag) {
  if (tag >= 0x80) return PutVarint(bytes, tag);
  *bytes = char(tag);
  return 1;
}

}  // namespace

void AppendVarint(std::string& out, uint64_t value) {
  if (value < 0x80) return out.push_back(char(value));  // tags and most lengths
  char bytes[kVarintBytesMax];
  out.append(bytes, PutVarint(bytes, value));
}

bool ReadVarint(std::string_view& in, uint64_t& value) {
  if (!in.empty() && uint8_t(in.front()) < 0x80) {  // as above
    value = uint8_t(in.front());
    in.remove_prefix(1);
    return true;
  }
  value = 0;
  int shift = 0;
  if (in.size() >= kWordBytes) {
    uint64_t word = 0;
    std::memcpy(&word, in.data(), kWordBytes);
    const uint64_t ends = ~word & kMoreFollows;
    value = Compact(word & (ends ^ (ends - 1)));
    in.remove_prefix(size_t(std::countr_zero(ends) + 1) / 8);
    if (ends != 0) return true;
    shift = kWordVarintBits;
  }
  for (; shift < 70; shift += 7) {
    if (in.empty()) return false;
    const auto byte = uint8_t(in.front());
    in.remove_prefix(1);
    if (shift == 63 && byte > 1) return false;  // would not fit 64 bits
    value |= uint64_t(byte & 0x7F) << shift;
    if (byte < 0x80) return true;
  }
  return false;
}

namespace internal {

void Writer::Flush() { out_.append(gathered_, std::exchange(gathered_bytes_, 0)); }

void Writer::Number(uint64_t tag, uint64_t value) {
  if (gathered_bytes_ + 2 * kVarintBytesMax > kGatheredMax) Flush();
  const size_t behind_tag = gathered_bytes_ + PutTag(gathered_ + gathered_bytes_, tag);
  gathered_bytes_ = behind_tag + PutVarint(gathered_ + behind_tag, value);
}

void Writer::Fixed64(uint64_t tag, uint64_t bits) {
  if (gathered_bytes_ + kVarintBytesMax + kWordBytes > kGatheredMax) Flush();
  gathered_bytes_ += PutTag(gathered_ + gathered_bytes_, tag);
  std::memcpy(gathered_ + gathered_bytes_, &bits, kWordBytes);
  gathered_bytes_ += kWordBytes;
}

void Writer::Bytes(uint64_t tag, std::string_view bytes) {
  Number(tag, bytes.size());
  if (bytes.size() <= kGatheredMax - gathered_bytes_) {
    gathered_bytes_ += bytes.copy(gathered_ + gathered_bytes_, bytes.size());
    return;
  }
  Flush();
  out_.append(bytes);
}

Writer::Nested Writer::Begin(uint64_t tag) {
  const size_t start = size();
  Number(tag, 0);
  return {start, size()};
}

void Writer::End(Nested nested, bool keep_empty) {
  const size_t bytes = size() - nested.body;
  const size_t length_at = nested.body - 1;
  if (bytes == 0 && !keep_empty) {
    if (nested.start < out_.size()) out_.resize(nested.start);
    gathered_bytes_ = nested.start - out_.size();
  } else if (bytes < 0x80) {
    (length_at < out_.size() ? out_[length_at] : gathered_[length_at - out_.size()]) = char(bytes);
  } else {
    Flush();
    char length[kVarintBytesMax];
    out_.replace(length_at, 1, length, PutVarint(length, bytes));
  }
}

size_t CountRepeated(std::string_view in, uint32_t number) {
  size_t count = 0;
  for (Field field; NextField(in, field) && field.number == number;) ++count;
  return count;
}

bool NextField(std::string_view& in, Field& field) {
  uint64_t tag = 0;
  if (!ReadVarint(in, tag) || tag >> 3 == 0 || tag >> 3 > UINT32_MAX) return false;
  field.number = uint32_t(tag >> 3);
  field.type = WireType(tag & 7);
  const auto fixed = [&](size_t bytes) {
    if (in.size() < bytes) return false;
    field.varint = 0;
    for (size_t i = 0; i < bytes; ++i) field.varint |= uint64_t(uint8_t(in[i])) << (8 * i);
    in.remove_prefix(bytes);
    return true;
  };
  switch (field.type) {
    case kVarint:
      return ReadVarint(in, field.varint);
    case kFixed64:
      return fixed(8);
    case kFixed32:
      return fixed(4);
    case kBytes: {
      uint64_t length = 0;
      if (!ReadVarint(in, length) || length > in.size()) return false;
      field.bytes = in.substr(0, length);
      in.remove_prefix(length);
      return true;
    }
  }
  return false;
}
}  // namespace internal

}  // namespace orrery::wire
