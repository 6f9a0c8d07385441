// Functions that read or write literals, names and sizes: PostgreSQL documentation, sections 9.4 and 9.27.
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/scalar_io.h"
#include "sql/types/text/string_helpers.h"
#include "sql/types/text/utf8.h"
#include "sql/types/value_order.h"

namespace orrery::sql {
namespace {

bool IsBlank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

// pg_size_bytes('1.5 GB').
Status SizeBytes(EvalContext& context, Args a, Datum* out) {
  const std::string_view text = TrimSpace(a[0].as_bytes());
  const Status bad = InvalidParameter("invalid size: \"" + std::string(a[0].as_bytes()) + "\"");
  size_t end = !text.empty() && (text[0] == '-' || text[0] == '+') ? 1 : 0;
  size_t digits = 0;
  for (bool has_point = false; end < text.size() && (IsDigit(text[end]) || (text[end] == '.' && !has_point)); ++end) {
    has_point = has_point || text[end] == '.';
    digits += text[end] != '.';
  }
  if (digits == 0) return bad;
  if (end < text.size() && (text[end] | 0x20) == 'e') {  // an exponent, if digits follow
    size_t exponent = end + 1;
    if (exponent < text.size() && (text[exponent] == '-' || text[exponent] == '+')) ++exponent;
    const size_t first = exponent;
    while (exponent < text.size() && IsDigit(text[exponent])) ++exponent;
    if (exponent > first) end = exponent;
  }
  ASSIGN_OR_RETURN(Numeric size, Numeric::Parse(text.substr(0, end)));
  std::string unit(TrimSpace(text.substr(end)));
  const std::string written = unit;
  for (char& c : unit) c = AsciiLower(c);
  const bool knows_b = context.format.dialect == Dialect::k17;
  if (knows_b && unit == "b") unit.clear();
  constexpr std::string_view kUnits[] = {"bytes", "kb", "mb", "gb", "tb", "pb"};
  size_t power = 0;
  while (!unit.empty() && power < std::size(kUnits) && kUnits[power] != unit) ++power;
  if (power == std::size(kUnits)) {
    return bad.WithDetail("Invalid size unit: \"" + written + "\".")
        .WithHint(std::string("Valid units are \"bytes\", ") + (knows_b ? "\"B\", " : "") +
                  "\"kB\", \"MB\", \"GB\", \"TB\", and \"PB\".");
  }
  ASSIGN_OR_RETURN(size, Numeric::Multiply(size, Numeric::FromInt(int64_t(1) << (10 * power))));
  ASSIGN_OR_RETURN(const int64_t bytes, size.ToInt64());
  *out = Datum::Int(bytes);
  return OkStatus();
}

// parse_ident: the parts of a qualified name.
class NameParts {
 public:
  explicit NameParts(std::string_view text) : text_(text), in_(text) {}

  StatusOr<std::vector<Datum>> Read(bool is_strict) {
    std::vector<Datum> parts;
    bool after_point = false;
    while (true) {
      SkipBlanks();
      ASSIGN_OR_RETURN(const bool found, Part(parts));
      if (!found) {
        if (!in_.empty() && in_[0] == '.') return Bad("No valid identifier before \".\".");
        return after_point ? Bad("No valid identifier after \".\".") : Bad("");
      }
      SkipBlanks();
      if (in_.empty()) return parts;
      if (in_[0] != '.') return is_strict ? StatusOr<std::vector<Datum>>(Bad("")) : parts;
      in_.remove_prefix(1);
      after_point = true;
    }
  }

 private:
  Status Bad(std::string_view detail) const {
    const Status status = InvalidParameter("string is not a valid identifier: \"" + std::string(text_) + "\"");
    return detail.empty() ? status : status.WithDetail(detail);
  }
  void SkipBlanks() {
    while (!in_.empty() && IsBlank(in_[0])) in_.remove_prefix(1);
  }
  static bool BeginsName(char c) {
    return uint8_t(c) >= 128 || c == '_' || (AsciiLower(c) >= 'a' && AsciiLower(c) <= 'z');
  }

  StatusOr<bool> Part(std::vector<Datum>& parts) {
    std::string name;
    if (!in_.empty() && in_[0] == '"') {
      in_.remove_prefix(1);
      for (;; in_.remove_prefix(1)) {
        if (in_.empty()) return Bad("String has unclosed double quotes.");
        if (in_.starts_with("\"\"")) {
          in_.remove_prefix(1);
        } else if (in_[0] == '"') {
          break;
        }
        name += in_[0];
      }
      in_.remove_prefix(1);
      if (name.empty()) return Bad("Quoted identifier must not be empty.");
    } else if (!in_.empty() && BeginsName(in_[0])) {
      for (; !in_.empty() && (BeginsName(in_[0]) || IsDigit(in_[0]) || in_[0] == '$'); in_.remove_prefix(1)) {
        name += AsciiLower(in_[0]);
      }
    } else {
      return false;
    }
    parts.push_back(Datum::Bytes(name));
    return true;
  }

  const std::string_view text_;
  std::string_view in_;
};

Status ParseIdent(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(std::vector<Datum> parts, NameParts(a[0].as_bytes()).Read(a.size() < 2 || a[1].as_bool()));
  *out = Array::OfList(oid::kText, std::move(parts)).Pack();
  return OkStatus();
}

// unistr: \XXXX, \+XXXXXX, \uXXXX and \UXXXXXXXX; two surrogates make one character.
Status UnescapeUnicode(EvalContext&, Args a, Datum* out) {
  const std::string_view text = a[0].as_bytes();
  std::string result;
  uint32_t high_surrogate = 0;
  const auto error = [](std::string_view message) { return Status(Code::kInvalidArgument, "42601", message); };
  for (size_t i = 0; i < text.size();) {
    const bool is_escape = text[i] == '\\' && !text.substr(i).starts_with("\\\\");
    if (!is_escape) {
      if (high_surrogate != 0) return error("invalid Unicode surrogate pair");
      result += text[i];
      i += text[i] == '\\' ? 2 : 1;
      continue;
    }
    const char kind = i + 1 < text.size() ? text[i + 1] : '\0';
    const size_t prefix = kind == '+' || kind == 'u' || kind == 'U' ? 2 : 1;
    const size_t length = kind == '+' ? 6 : kind == 'U' ? 8 : 4;
    const std::string_view digits = text.substr(i + prefix, length);
    uint64_t point = 0;
    for (const char c : digits) {
      const size_t value = std::string_view("0123456789abcdef").find(AsciiLower(c));
      if (value == std::string_view::npos) point = UINT32_MAX;
      point = std::min<uint64_t>(point * 16 + value, UINT32_MAX);
    }
    if (digits.size() < length || point == UINT32_MAX) {
      return error("invalid Unicode escape")
          .WithHint("Unicode escapes must be \\XXXX, \\+XXXXXX, \\uXXXX, or \\UXXXXXXXX.");
    }
    if (point == 0 || point > 0x10FFFF) return error("invalid Unicode escape value");
    i += prefix + length;
    const bool is_low = point >= 0xDC00 && point < 0xE000;
    if (is_low != (high_surrogate != 0)) return error("invalid Unicode surrogate pair");
    if (is_low) point = 0x10000 + ((high_surrogate - 0xD800) << 10) + (point - 0xDC00);
    high_surrogate = point >= 0xD800 && point < 0xDC00 ? uint32_t(point) : 0;
    if (high_surrogate == 0) AppendUtf8(result, uint32_t(point));
  }
  if (high_surrogate != 0) return error("invalid Unicode surrogate pair");
  return SetText(result, out);
}

// width_bucket(value, thresholds): how many thresholds, which ascend, are not above the value.
Status BucketOfArray(EvalContext& context, Args a, Datum* out) {
  const Array thresholds = Array::Unpack(a[1]);
  if (thresholds.dimensions.size() > 1) {
    return Status(Code::kInvalidArgument, "2202E", "thresholds must be one-dimensional array");
  }
  for (const Datum& d : thresholds.elements) {
    if (d.is_null()) return Status(Code::kInvalidArgument, "22004", "thresholds array must not contain NULLs");
  }
  const Oid type = CollatedType(thresholds.element, CollationOfType(context.argument_types[0]));
  size_t low = 0;
  for (size_t high = thresholds.elements.size(); low < high;) {
    const size_t middle = (low + high) / 2;
    if (CompareDatums(type, a[0], thresholds.elements[middle]) < 0) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  *out = Datum::Int(int64_t(low));
  return OkStatus();
}

}  // namespace

void RegisterLiteralFunctions(EvaluatorTable& table) {
  table.Add("pg_size_bytes", &SizeBytes);
  table.Add("parse_ident", &ParseIdent);
  table.Add("unistr", &UnescapeUnicode);
  table.AddTyped("width_bucket_array", &BucketOfArray);
}

}  // namespace orrery::sql
