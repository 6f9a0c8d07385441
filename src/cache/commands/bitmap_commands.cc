// Strings as arrays of bits. Bit 0 is the most significant one of the first byte.
#include <algorithm>
#include <bit>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cache/commands/command_functions.h"
#include "cache/values/collections.h"

namespace orrery::cache {

namespace {

bool BitAt(std::string_view bytes, uint64_t offset) {
  return offset / 8 < bytes.size() && (uint8_t(bytes[offset / 8]) & 0x80 >> offset % 8) != 0;
}

// An integer of 1 to 64 bits at any offset.
struct BitSpan {
  uint64_t offset = 0;
  int width = 1;
  bool is_signed = false;

  __int128_t least() const { return is_signed ? -(__int128_t{1} << (width - 1)) : 0; }
  __int128_t most() const { return least() + (__int128_t{1} << width) - 1; }
  int64_t Read(std::string_view bytes) const {
    uint64_t value = is_signed && BitAt(bytes, offset) ? UINT64_MAX : 0;
    for (int i = 0; i < width; ++i) value = value << 1 | uint64_t(BitAt(bytes, offset + uint64_t(i)));
    return int64_t(value);
  }
  // Extends the string with zeros if necessary.
  void Write(std::string& bytes, uint64_t value) const {
    const uint64_t end = offset + uint64_t(width);
    bytes.resize(std::max(bytes.size(), (end + 7) / 8));
    for (uint64_t at = end; at-- > offset; value >>= 1) {
      if (BitAt(bytes, at) != ((value & 1) != 0)) bytes[at / 8] = char(bytes[at / 8] ^ 0x80 >> at % 8);
    }
  }
};

StatusOr<uint64_t> BitOffsetIn(std::string_view word, int unit = 1) {
  const __int128_t offset = __int128_t{ParseInteger(word).value_or(-1)} * unit;
  if (offset >= 0 && offset / 8 < RequestLimits().string_bytes_max) return uint64_t(offset);
  return Refusal("ERR bit offset is not an integer or out of range");
}

// The bits [first, second) of "start [end [BYTE|BIT]]", from word i on.
StatusOr<std::pair<uint64_t, uint64_t>> ReadBitRange(const Call& call, size_t i, std::string_view bytes) {
  const auto words = call.words.subspan(i);
  const bool counts = call.Is(0, "bitcount");
  if (words.size() > 3 || (counts && words.size() == 1)) return SyntaxError();
  ASSIGN_OR_RETURN(int64_t first, IntegerIn(words.empty() ? "0" : words[0]));
  const bool has_wrong_unit = words.size() == 3 && !call.Is(i + 2, "bit") && !call.Is(i + 2, "byte");
  if (has_wrong_unit && !counts) return SyntaxError();
  ASSIGN_OR_RETURN(int64_t last, IntegerIn(words.size() < 2 ? "-1" : words[1]));
  if (counts && first < 0 && last < first) return std::pair<uint64_t, uint64_t>();
  if (has_wrong_unit) return SyntaxError();
  const int64_t unit = call.Is(i + 2, "bit") ? 1 : 8;
  const int64_t size = std::ssize(bytes) * 8 / unit;
  first = std::clamp<int64_t>(first < 0 ? first + size : first, 0, size);
  last = std::min(std::max<int64_t>(last < 0 ? last + size : last, 0), size - 1);
  return std::pair(uint64_t(first * unit), uint64_t((last + 1) * unit));
}

struct BitOperation {
  enum class Kind : uint8_t { kGet, kSet, kAdd };
  enum class Overflow : uint8_t { kWrap, kSaturate, kFail };
  Kind kind = Kind::kGet;
  Overflow overflow = Overflow::kWrap;
  BitSpan span;
  int64_t operand = 0;
};

// "i8 #2", from word i on.
StatusOr<BitSpan> ReadBitSpan(const Call& call, size_t i) {
  const std::string_view type = call.word(i);
  const bool is_signed = type.starts_with('i');
  const int64_t width = is_signed || type.starts_with('u') ? ParseInteger(type.substr(1)).value_or(0) : 0;
  if (width < 1 || width > (is_signed ? 64 : 63))
    return Refusal("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");
  const std::string_view place = call.word(i + 1);
  ASSIGN_OR_RETURN(const uint64_t offset,
                   place.starts_with('#') ? BitOffsetIn(place.substr(1), int(width)) : BitOffsetIn(place));
  return BitSpan{offset, int(width), is_signed};
}

StatusOr<std::vector<BitOperation>> ReadBitOperations(const Call& call) {
  std::vector<BitOperation> operations;
  BitOperation next;
  for (size_t i = 2; i < call.words.size();) {
    if (call.HasValue(i, "overflow")) {
      const auto overflow = call.Choice(i + 1, {"wrap", "sat", "fail"});
      if (!overflow) return Refusal("ERR Invalid OVERFLOW type specified");
      next.overflow = BitOperation::Overflow(*overflow);
      i += 2;
      continue;
    }
    const auto kind = call.Choice(i, {"get", "set", "incrby"});
    const size_t words = kind == 0 ? 3 : 4;
    if (!kind || i + words > call.words.size()) return SyntaxError();
    next.kind = BitOperation::Kind(*kind);
    ASSIGN_OR_RETURN(next.span, ReadBitSpan(call, i + 1));
    ASSIGN_OR_RETURN(next.operand, IntegerIn(words == 4 ? call.word(i + 3) : "0"));
    operations.push_back(next);
    i += words;
  }
  return operations;
}

void ApplyBitOperation(const BitOperation& operation, std::string& bytes, ReplyWriter& reply) {
  const BitSpan& span = operation.span;
  const int64_t before = span.Read(bytes);
  if (operation.kind == BitOperation::Kind::kGet) return reply.Integer(before);
  const bool adds = operation.kind == BitOperation::Kind::kAdd;
  __int128_t exact = operation.operand;
  if (adds) exact += before;
  else if (!span.is_signed) exact = uint64_t(operation.operand);
  const __int128_t nearest = std::clamp(exact, span.least(), span.most());
  const bool fails = nearest != exact && operation.overflow == BitOperation::Overflow::kFail;
  span.Write(bytes, uint64_t(fails ? before : operation.overflow == BitOperation::Overflow::kWrap ? exact : nearest));
  if (fails) reply.Null();
  else reply.Integer(adds ? span.Read(bytes) : before);
}

// Creates the key if it is missing.
Status ChangeBits(Call& call, const std::function<void(std::string&)>& change) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  return ChangeTogether(call, target, [&] {
    return ChangeString(call, target, [&](std::optional<Entry>& entry) -> StatusOr<Changed> {
      if (!entry) entry.emplace();
      change(entry->value);
      return Changed::kYes;
    });
  });
}

}  // namespace

Status SetBit(Call& call) {
  ASSIGN_OR_RETURN(const uint64_t offset, BitOffsetIn(call.word(2)));
  const auto bit = call.Choice(3, {"0", "1"});
  if (!bit) return Refusal("ERR bit is not an integer or out of range");
  const BitOperation operation{.kind = BitOperation::Kind::kSet, .span = {offset}, .operand = *bit};
  return ChangeBits(call, [&](std::string& bytes) { ApplyBitOperation(operation, bytes, call.reply); });
}

Status GetBit(Call& call) {
  ASSIGN_OR_RETURN(const uint64_t offset, BitOffsetIn(call.word(2)));
  ASSIGN_OR_RETURN(const auto bytes, ReadStringAt(call, call.word(1)));
  call.reply.Integer(bytes && BitAt(*bytes, offset) ? 1 : 0);
  return OkStatus();
}

Status BitCount(Call& call) {
  ASSIGN_OR_RETURN(const auto bytes, ReadStringAt(call, call.word(1)));
  int64_t count = 0;
  if (bytes) {
    ASSIGN_OR_RETURN(const auto range, ReadBitRange(call, 2, *bytes));
    for (auto [at, end] = range; at < end;) {
      const bool is_whole = at % 8 == 0 && at + 8 <= end;
      count += is_whole ? std::popcount(uint8_t((*bytes)[at / 8])) : int(BitAt(*bytes, at));
      at += is_whole ? 8 : 1;
    }
  }
  call.reply.Integer(count);
  return OkStatus();
}

Status BitPos(Call& call) {
  ASSIGN_OR_RETURN(const int64_t bit, IntegerIn(call.word(2)));
  if (bit != 0 && bit != 1) return Refusal("ERR The bit argument must be 1 or 0.");
  ASSIGN_OR_RETURN(const auto bytes, ReadStringAt(call, call.word(1)));
  if (!bytes) {
    call.reply.Integer(-bit);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const auto range, ReadBitRange(call, 3, *bytes));
  auto [at, end] = range;
  while (at < end && BitAt(*bytes, at) != (bit == 1)) at += (*bytes)[at / 8] == char(bit - 1) ? 8 - at % 8 : 1;
  const bool continues_with_zeros = bit == 0 && call.words.size() < 5 && range.first < end;
  call.reply.Integer(at < end || continues_with_zeros ? int64_t(at) : -1);
  return OkStatus();
}

Status BitOp(Call& call) {
  enum Operator : uint8_t { kAnd, kOr, kXor, kNot };
  const auto how = call.Choice(1, {"and", "or", "xor", "not"});
  if (!how) return SyntaxError();
  if (how == kNot && call.words.size() != 4) return Refusal("ERR BITOP NOT must be called with a single source key.");
  ASSIGN_OR_RETURN(const Target to, FindString(call, call.word(2)));
  return ChangeTogether(call, to, [&]() -> Status {
    std::string result;
    for (size_t i = 3; i < call.words.size(); ++i) {
      RETURN_IF_ERROR(CheckCommandTime(call.context));
      ASSIGN_OR_RETURN(auto found, ReadStringAt(call, call.word(i)));
      std::string bytes = std::move(found).value_or("");
      result.resize(std::max(result.size(), bytes.size()));
      bytes.resize(result.size());
      if (how == kNot) std::ranges::transform(bytes, result.begin(), std::bit_not<char>());
      else if (how == kOr || i == 3) std::ranges::transform(result, bytes, result.begin(), std::bit_or<char>());
      else if (how == kAnd) std::ranges::transform(result, bytes, result.begin(), std::bit_and<char>());
      else std::ranges::transform(result, bytes, result.begin(), std::bit_xor<char>());
    }
    call.reply.Integer(std::ssize(result));
    return result.empty() ? RemoveEntry(call, to).status() : SetString(call, to, result, std::nullopt);
  });
}

Status BitField(Call& call) {
  ASSIGN_OR_RETURN(const std::vector<BitOperation> operations, ReadBitOperations(call));
  const auto apply = [&](std::string& bytes) {
    call.reply.Array(operations.size());
    for (const BitOperation& operation : operations) ApplyBitOperation(operation, bytes, call.reply);
  };
  if (std::ranges::count(operations, BitOperation::Kind::kGet, &BitOperation::kind) < std::ssize(operations))
    return call.Is(0, "bitfield") ? ChangeBits(call, apply)
                                  : Refusal("ERR BITFIELD_RO only supports the GET subcommand");
  ASSIGN_OR_RETURN(auto bytes, ReadStringAt(call, call.word(1)));
  apply(bytes ? *bytes : bytes.emplace());
  return OkStatus();
}

}  // namespace orrery::cache
