// money: cents, in the format of lc_monetary C. Functions and operators are those of PostgreSQL's cash.c.
#include <array>
#include <cmath>

#include "orrery/sql/types/numeric.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/text/string_helpers.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {
namespace {

constexpr int kCentDigits = 2;
constexpr int64_t kCents = 100;

Status MoneyOutOfRange() { return Status(Code::kOutOfRange, "22003", "money out of range"); }

// Reads $1,234.56 with a sign or a bracket in front or behind. The value is gathered below zero, where there is room
// for the least one.
class MoneyReader {
 public:
  explicit MoneyReader(std::string_view text) : text_(text), rest_(text) {}

  StatusOr<Datum> Read() {
    SkipBlanksAndSymbol();
    if (TakeIf('-') || TakeIf('(')) negative_ = true;
    else TakeIf('+');
    SkipBlanksAndSymbol();
    ReadDigits();
    while (IsDigit(Peek())) rest_.remove_prefix(1);
    while (!rest_.empty()) {
      if (TakeIf('-')) negative_ = true;
      else if (IsSpace(Peek()) || Peek() == ')' || Peek() == '+' || Peek() == '$') rest_.remove_prefix(1);
      else return BadSyntax("money", text_);
    }
    if (overflows_ || (!negative_ && value_ == INT64_MIN)) return ValueOutOfRange("money", text_);
    return Datum::Int(negative_ ? value_ : -value_);
  }

 private:
  char Peek() const { return rest_.empty() ? '\0' : rest_[0]; }
  bool TakeIf(char c) {
    if (Peek() != c) return false;
    rest_.remove_prefix(1);
    return true;
  }
  void SkipBlanks() {
    while (IsSpace(Peek())) rest_.remove_prefix(1);
  }
  void SkipBlanksAndSymbol() {
    SkipBlanks();
    TakeIf('$');
    SkipBlanks();
  }
  void Add(int digit) {
    overflows_ =
        overflows_ || __builtin_mul_overflow(value_, 10, &value_) || __builtin_sub_overflow(value_, digit, &value_);
  }
  void ReadDigits() {
    bool has_point = false;
    int decimals = 0;
    for (; !rest_.empty(); rest_.remove_prefix(1)) {
      if (IsDigit(Peek()) && decimals < kCentDigits) {
        Add(Peek() - '0');
        decimals += has_point ? 1 : 0;
      } else if (Peek() == '.' && !has_point) {
        has_point = true;
      } else if (Peek() != ',') {
        break;
      }
    }
    if (IsDigit(Peek()) && Peek() >= '5') overflows_ = overflows_ || __builtin_sub_overflow(value_, 1, &value_);
    for (; decimals < kCentDigits; ++decimals) Add(0);
  }

  std::string_view text_, rest_;
  bool negative_ = false;
  bool overflows_ = false;
  int64_t value_ = 0;
};

StatusOr<Datum> ParseMoney(std::string_view text, const FormatContext&) { return MoneyReader(text).Read(); }

uint64_t Magnitude(int64_t value) { return value < 0 ? -uint64_t(value) : uint64_t(value); }

void AppendMoney(const Datum& value, std::string& out) {
  const uint64_t cents = Magnitude(value.as_int());
  std::string whole = std::to_string(cents / kCents);
  for (size_t at = whole.size(); at > 3;) whole.insert(at -= 3, ",");
  const std::string part = std::to_string(kCents + int64_t(cents % kCents)).substr(1);
  out += (value.as_int() < 0 ? "-$" : "$") + whole + "." + part;
}

StatusOr<Datum> ReceiveMoney(BinaryReader& in) {
  const auto value = in.Take<int64_t>();
  RETURN_IF_ERROR(in.fault());
  return Datum::Int(value);
}
void AppendMoneyBinary(const Datum& value, std::string& out) { PutBig(value.as_int(), out); }
bool IsMoney(const Datum&) { return true; }

// Up to 999 in words, as on cheques.
std::string NumberInWords(uint64_t value) {
  constexpr std::array<const char*, 21> kSmall = {"zero",     "one",      "two",      "three",   "four",    "five",
                                                  "six",      "seven",    "eight",    "nine",    "ten",     "eleven",
                                                  "twelve",   "thirteen", "fourteen", "fifteen", "sixteen", "seventeen",
                                                  "eighteen", "nineteen", "twenty"};
  constexpr std::array<const char*, 10> kTens = {"",      "ten",   "twenty",  "thirty", "forty",
                                                 "fifty", "sixty", "seventy", "eighty", "ninety"};
  if (value <= 20) return kSmall[value];
  const uint64_t below = value % 100;
  std::string out = value > 99 ? std::string(kSmall[value / 100]) + " hundred" : "";
  if (below == 0) return out;
  if (!out.empty()) out += below < 20 ? " and " : " ";
  if (below < 20) return out + kSmall[below];
  out += kTens[below / 10];
  return below % 10 == 0 ? out : out + " " + kSmall[below % 10];
}

std::string InWords(int64_t value) {
  constexpr std::array<const char*, 6> kPowers = {"",          " thousand ", " million ",
                                                  " billion ", " trillion ", " quadrillion "};
  const uint64_t cents = Magnitude(value);
  const uint64_t dollars = cents / kCents;
  std::string out;
  uint64_t power = 1'000'000'000'000'000;
  for (size_t i = kPowers.size(); i-- > 0; power /= 1000)
    if (const uint64_t part = dollars / power % 1000; part != 0) out += NumberInWords(part) + kPowers[i];
  if (out.empty()) out = "zero";
  out += dollars == 1 ? " dollar and " : " dollars and ";
  out += NumberInWords(cents % kCents) + (cents % kCents == 1 ? " cent" : " cents");
  if (value < 0) out = "minus " + out;
  out[0] = AsciiUpper(out[0]);
  return out;
}

Status SetRounded(double cents, Datum* out) {
  const double rounded = std::rint(cents);
  if (std::isnan(rounded) || rounded < -9223372036854775808.0 || rounded >= 9223372036854775808.0)
    return MoneyOutOfRange();
  *out = Datum::Int(int64_t(rounded));
  return OkStatus();
}

// money · number, whichever comes first.
template <size_t kMoney>
Status MultiplyByInteger(EvalContext&, Args a, Datum* out) {
  int64_t product = 0;
  if (__builtin_mul_overflow(a[kMoney].as_int(), a[1 - kMoney].as_int(), &product)) return MoneyOutOfRange();
  *out = Datum::Int(product);
  return OkStatus();
}
template <size_t kMoney>
Status MultiplyByFloat(EvalContext&, Args a, Datum* out) {
  return SetRounded(double(a[kMoney].as_int()) * a[1 - kMoney].as_float(), out);
}
Status DivideByInteger(EvalContext&, Args a, Datum* out) {
  if (a[1].as_int() == 0) return DivisionByZero();
  if (a[1].as_int() == -1 && a[0].as_int() == INT64_MIN) return MoneyOutOfRange();
  *out = Datum::Int(a[0].as_int() / a[1].as_int());
  return OkStatus();
}
Status DivideByFloat(EvalContext&, Args a, Datum* out) {
  if (a[1].as_float() == 0) return DivisionByZero();
  return SetRounded(double(a[0].as_int()) / a[1].as_float(), out);
}

void AddMoneyArithmetic(EvaluatorTable& table) {
  table.Add("cash_pl", [](EvalContext&, Args a, Datum* out) -> Status {
    int64_t sum = 0;
    if (__builtin_add_overflow(a[0].as_int(), a[1].as_int(), &sum)) return MoneyOutOfRange();
    *out = Datum::Int(sum);
    return OkStatus();
  });
  table.Add("cash_mi", [](EvalContext&, Args a, Datum* out) -> Status {
    int64_t difference = 0;
    if (__builtin_sub_overflow(a[0].as_int(), a[1].as_int(), &difference)) return MoneyOutOfRange();
    *out = Datum::Int(difference);
    return OkStatus();
  });
  for (const std::string type : {"int2", "int4", "int8"}) {
    table.Add("cash_mul_" + type, &MultiplyByInteger<0>);
    table.Add(type + "_mul_cash", &MultiplyByInteger<1>);
    table.Add("cash_div_" + type, &DivideByInteger);
  }
  for (const std::string type : {"flt4", "flt8"}) {
    table.Add("cash_mul_" + type, &MultiplyByFloat<0>);
    table.Add(type + "_mul_cash", &MultiplyByFloat<1>);
    table.Add("cash_div_" + type, &DivideByFloat);
  }
  table.Add("cash_div_cash", [](EvalContext&, Args a, Datum* out) -> Status {
    if (a[1].as_int() == 0) return DivisionByZero();
    *out = Datum::Float(double(a[0].as_int()) / double(a[1].as_int()));
    return OkStatus();
  });
}

Status FromWhole(EvalContext&, Args a, Datum* out) {
  int64_t cents = 0;
  if (__builtin_mul_overflow(a[0].as_int(), kCents, &cents)) return OutOfRange("bigint");
  *out = Datum::Int(cents);
  return OkStatus();
}

}  // namespace

const TypeForms kMoneyForms = {.kind = Datum::Kind::kInt,
                               .parse = &ParseMoney,
                               .append_text = &AppendMoney,
                               .receive = &ReceiveMoney,
                               .append_binary = &AppendMoneyBinary,
                               .is_valid = &IsMoney};

void RegisterMoneyFunctions(EvaluatorTable& table) {
  table.AddComparisons<&CompareAs<oid::kInt8>>("cash_");
  table.AddLargerSmaller<&CompareAs<oid::kInt8>>("cash");
  table.AddCmp<&CompareAs<oid::kInt8>>("cash_cmp");
  AddMoneyArithmetic(table);
  table.Add("int4_cash", &FromWhole);
  table.Add("int8_cash", &FromWhole);
  table.Add("cash_numeric", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Numeric::FromScaledInt(a[0].as_int(), kCentDigits).ToDatum();
    return OkStatus();
  });
  table.Add("numeric_cash", [](EvalContext&, Args a, Datum* out) -> Status {
    ASSIGN_OR_RETURN(const Numeric cents, Numeric::Multiply(Numeric::FromDatum(a[0]), Numeric::FromInt(kCents)));
    return SetInt(cents.ToInt64(), out);
  });
  table.Add("cash_words",
            [](EvalContext&, Args a, Datum* out) -> Status { return SetText(InWords(a[0].as_int()), out); });
}

}  // namespace orrery::sql
