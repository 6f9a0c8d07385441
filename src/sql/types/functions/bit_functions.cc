// Functions, operators and casts of bit strings: PostgreSQL documentation, section 9.6.
#include <algorithm>
#include <bit>
#include <limits>
#include <optional>

#include "orrery/base/work_limits.h"
#include "sql/types/bit_string.h"
#include "sql/types/coerce.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {
namespace {

Status SetBits(const BitString& bits, Datum* out) {
  *out = bits.ToDatum();
  return OkStatus();
}

template <BitOperation kOperation>
Status CombineTwo(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(*out, CombineBits(kOperation, a[0], a[1]));
  return OkStatus();
}

// To the left for a positive number; what comes in is zero.
BitString Shifted(const BitString& bits, int64_t by) {
  const size_t distance = std::min(bits.size(), size_t(by < 0 ? -by : by));
  if (by >= 0) return bits.Part(distance, bits.size());
  BitString out(distance);
  out.Append(bits.Part(0, bits.size() - distance));
  return out;
}

Status NegativeLength() { return Status(Code::kInvalidArgument, "22011", "negative substring length not allowed"); }

// From bit `start` >= 1 on.
StatusOr<BitString> SubstringOf(const BitString& bits, int64_t start, std::optional<int64_t> length) {
  const auto size = int64_t(bits.size());
  if (length && *length < 0) return NegativeLength();
  const int64_t begin = std::max<int64_t>(start, 1);
  const int64_t end = length ? std::min(start + *length, size + 1) : size + 1;
  if (begin > size || end <= begin) return BitString();
  return bits.Part(size_t(begin - 1), size_t(end - begin));
}

Status SubstringOfBits(EvalContext&, Args a, Datum* out) {
  const auto length = a.size() > 2 ? std::optional(a[2].as_int()) : std::nullopt;
  ASSIGN_OR_RETURN(const BitString part, SubstringOf(BitString::Of(a[0]), a[1].as_int(), length));
  return SetBits(part, out);
}

// overlay(bits PLACING part FROM start [FOR length])
Status OverlayBits(EvalContext&, Args a, Datum* out) {
  const BitString bits = BitString::Of(a[0]);
  const BitString part = BitString::Of(a[1]);
  const int64_t start = a[2].as_int();
  if (start <= 0) return NegativeLength();
  const int64_t end = start + (a.size() > 3 ? a[3].as_int() : int64_t(part.size()));
  if (end > std::numeric_limits<int32_t>::max()) return OutOfRange("integer");
  ASSIGN_OR_RETURN(BitString whole, SubstringOf(bits, 1, start - 1));
  ASSIGN_OR_RETURN(const BitString rest, SubstringOf(bits, end, std::nullopt));
  whole.Append(part);
  whole.Append(rest);
  return SetBits(whole, out);
}

Status BitPosition(EvalContext&, Args a, Datum* out) {
  const BitString bits = BitString::Of(a[0]);
  const BitString part = BitString::Of(a[1]);
  *out = Datum::Int(0);
  if (bits.size() == 0 || part.size() > bits.size()) return OkStatus();
  for (size_t at = 0; at + part.size() <= bits.size(); ++at) {
    size_t same = 0;
    while (same < part.size() && bits.Get(at + same) == part.Get(same)) ++same;
    SpendWork(same);
    if (same < part.size()) continue;
    *out = Datum::Int(int64_t(at) + 1);
    return OkStatus();
  }
  return OkStatus();
}

Status CheckBitIndex(const BitString& bits, int64_t index) {
  if (index >= 0 && index < int64_t(bits.size())) return OkStatus();
  return Status(Code::kInvalidArgument, "2202E",
                "bit index " + std::to_string(index) + " out of valid range (0.." +
                    std::to_string(int64_t(bits.size()) - 1) + ")");
}

Status GetBit(EvalContext&, Args a, Datum* out) {
  const BitString bits = BitString::Of(a[0]);
  RETURN_IF_ERROR(CheckBitIndex(bits, a[1].as_int()));
  *out = Datum::Int(bits.Get(size_t(a[1].as_int())) ? 1 : 0);
  return OkStatus();
}

Status SetBit(EvalContext&, Args a, Datum* out) {
  BitString bits = BitString::Of(a[0]);
  RETURN_IF_ERROR(CheckBitIndex(bits, a[1].as_int()));
  const int64_t bit = a[2].as_int();
  if (bit != 0 && bit != 1) return InvalidParameter("new bit must be 0 or 1");
  bits.Set(size_t(a[1].as_int()), bit == 1);
  return SetBits(bits, out);
}

// The lowest bits of a number, with its sign in front where there is room. bit without a length is bit(1).
Status FromInteger(EvalContext&, Args a, Datum* out) {
  const int64_t value = a[0].as_int();
  const int64_t length = a[1].as_int() <= 0 ? 1 : a[1].as_int();
  BitString bits{size_t(length)};
  for (size_t i = 0; i < bits.size(); ++i) {
    const size_t shift = std::min<size_t>(bits.size() - 1 - i, 63);
    if ((value >> shift & 1) != 0) bits.Set(i, true);
  }
  return SetBits(bits, out);
}

template <class T>
Status ToInteger(EvalContext&, Args a, Datum* out) {
  const BitString bits = BitString::Of(a[0]);
  if (bits.size() > sizeof(T) * 8) return OutOfRange(sizeof(T) == 4 ? "integer" : "bigint");
  uint64_t value = 0;
  for (size_t i = 0; i < bits.size(); ++i) value = value << 1 | (bits.Get(i) ? 1 : 0);
  *out = Datum::Int(int64_t(T(value)));
  return OkStatus();
}

template <Oid kType>
Status FitLengthOf(EvalContext&, Args a, Datum* out) {
  *out = a[0];
  return ApplyTypmod({kType, int32_t(a[1].as_int())}, a[2].as_bool() ? CastContext::kExplicit : CastContext::kImplicit,
                     out);
}

void AddBitMeasures(EvaluatorTable& table) {
  for (const char* symbol : {"bitlength", "sql_bit_length_1812"}) {
    table.Add(symbol, [](EvalContext&, Args a, Datum* out) -> Status {
      *out = Datum::Int(int64_t(BitString::Of(a[0]).size()));
      return OkStatus();
    });
  }
  table.Add("bitoctetlength", [](EvalContext&, Args a, Datum* out) -> Status {
    const BitString bits = BitString::Of(a[0]);
    *out = Datum::Int(int64_t(bits.bytes().size()));
    return OkStatus();
  });
  table.Add("bit_bit_count", [](EvalContext&, Args a, Datum* out) -> Status {
    const BitString bits = BitString::Of(a[0]);  // outlives the loop's range
    int64_t count = 0;
    for (const char c : bits.bytes()) count += std::popcount(uint8_t(c));
    *out = Datum::Int(count);
    return OkStatus();
  });
}

void AddBitOperators(EvaluatorTable& table) {
  table.AddComparisons<&CompareAs<oid::kVarbit>>("bit");
  table.AddCmp<&CompareAs<oid::kVarbit>>("bitcmp");
  table.Add("bit_and", &CombineTwo<BitOperation::kAnd>);
  table.Add("bit_or", &CombineTwo<BitOperation::kOr>);
  table.Add("bitxor", &CombineTwo<BitOperation::kXor>);
  table.Add("bitnot", [](EvalContext&, Args a, Datum* out) -> Status {
    BitString bits = BitString::Of(a[0]);
    for (char& c : bits.bytes()) c = char(~uint8_t(c));
    return SetBits(bits.Part(0, bits.size()), out);
  });
  table.Add("bitshiftleft", [](EvalContext&, Args a, Datum* out) -> Status {
    return SetBits(Shifted(BitString::Of(a[0]), a[1].as_int()), out);
  });
  table.Add("bitshiftright", [](EvalContext&, Args a, Datum* out) -> Status {
    return SetBits(Shifted(BitString::Of(a[0]), -a[1].as_int()), out);
  });
  table.Add("bitcat", [](EvalContext&, Args a, Datum* out) -> Status {
    BitString bits = BitString::Of(a[0]);
    bits.Append(BitString::Of(a[1]));
    return SetBits(bits, out);
  });
}

}  // namespace

void RegisterBitFunctions(EvaluatorTable& table) {
  AddBitMeasures(table);
  AddBitOperators(table);
  for (const char* symbol : {"bitsubstr", "bitsubstr_no_len"}) table.Add(symbol, &SubstringOfBits);
  for (const char* symbol : {"bitoverlay", "bitoverlay_no_len"}) table.Add(symbol, &OverlayBits);
  table.Add("bitposition", &BitPosition);
  table.Add("bitgetbit", &GetBit);
  table.Add("bitsetbit", &SetBit);
  table.Add("bitfromint4", &FromInteger);
  table.Add("bitfromint8", &FromInteger);
  table.Add("bittoint4", &ToInteger<int32_t>);
  table.Add("bittoint8", &ToInteger<int64_t>);
  table.Add("bit", &FitLengthOf<oid::kBit>);
  table.Add("varbit", &FitLengthOf<oid::kVarbit>);
}

}  // namespace orrery::sql
