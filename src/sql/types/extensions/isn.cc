#include "sql/types/extensions/isn.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/constant_text.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {
namespace {

constexpr int64_t kEanEnd = 10'000'000'000'000;

std::string IsnKindName(IsnKind kind) { return std::array{"EAN13", "ISBN", "ISMN", "ISSN", "UPC"}[size_t(kind)]; }
std::string EanDigits(const Datum& value) { return std::to_string(kEanEnd + value.as_int() / 2).substr(1); }

IsnKind KindOfEan(std::string_view digits) {
  if (digits.starts_with("9790")) return IsnKind::kIsmn;
  if (digits.starts_with("978") || digits.starts_with("979")) return IsnKind::kIsbn;
  return digits.starts_with("977") ? IsnKind::kIssn : digits.starts_with('0') ? IsnKind::kUpc : IsnKind::kEan;
}

char EanCheckDigit(std::string_view digits) {
  int sum = 0;
  for (size_t i = 0; i < 12; ++i) sum += (digits[i] - '0') * (i % 2 == 0 ? 1 : 3);
  return char('0' + (10 - sum % 10) % 10);
}

// Of the short forms of an ISBN and an ISSN.
char Modulo11CheckDigit(std::string_view digits) {
  size_t sum = 0;
  for (size_t i = 0; i < digits.size(); ++i) sum += size_t(digits[i] - '0') * (digits.size() + 1 - i);
  return "0X987654321"[sum % 11];
}

Status IsnError(const std::string& problem, std::string_view text, const std::string& advice = "") {
  return {Code::kInvalidArgument, "22P02", problem + " number: \"" + std::string(text) + "\"" + advice};
}

struct WrittenIsn {
  std::string ean;  // without the check digit
  bool is_short = true;
  char check = 0;  // '?' stands for the right one
  char right_check = 0;
};

std::optional<WrittenIsn> ReadIsn(std::string digits) {
  if (digits.empty()) return std::nullopt;
  WrittenIsn out{.ean = {}, .check = absl::ascii_toupper(uint8_t(digits.back()))};
  digits.pop_back();
  const bool is_music = digits.size() == 9 && (digits[0] == 'M' || digits[0] == 'm');
  if (is_music) digits.replace(0, 1, "9790");
  if (digits.find_first_not_of("0123456789") != std::string::npos) return std::nullopt;
  const bool is_modulo_11 = digits.size() == 7 || digits.size() == 9;
  if (!absl::ascii_isdigit(uint8_t(out.check)) && out.check != '?' && (out.check != 'X' || !is_modulo_11))
    return std::nullopt;
  switch (digits.size()) {
    case 7: out.ean = "977" + digits + "00"; break;
    case 9: out.ean = "978" + digits; break;
    case 11: out.ean = "0" + digits; break;
    case 12: out.ean = digits; break;
    default: return std::nullopt;
  }
  out.is_short = is_music || digits.size() < 12;
  out.right_check = is_modulo_11 ? Modulo11CheckDigit(digits) : EanCheckDigit(out.ean);
  return out;
}

StatusOr<Datum> ParseIsn(IsnKind kind, std::string_view text, const FormatContext& context) {
  const bool is_marked = text.ends_with('!');
  std::string digits(text.substr(0, text.size() - size_t(is_marked)));
  std::erase_if(digits, [](char c) { return c == '-' || c == ' '; });
  const std::string name = IsnKindName(kind);
  if (std::min(digits.find_first_not_of("0123456789"), digits.size()) > 13)
    return Status(Code::kOutOfRange, "22003",
                  "value \"" + std::string(text) + "\" is out of range for " + name + " type");
  const std::optional<WrittenIsn> written = ReadIsn(std::move(digits));
  if (!written) return IsnError("invalid input syntax for " + name, text);
  if (kind == IsnKind::kEan ? written->is_short : kind != KindOfEan(written->ean))
    return IsnError("cannot cast " + IsnKindName(KindOfEan(written->ean)) + " to " + name + " for", text);
  const bool is_invalid = written->check != '?' && (is_marked || written->check != written->right_check);
  if (is_invalid && !is_marked && !IsWeakIsnInput(context))
    return IsnError("invalid check digit for " + name, text, std::string(", should be ") + written->right_check);
  return Datum::Int(2 * std::stoll(written->ean + EanCheckDigit(written->ean)) + int(is_invalid));
}

std::string IsnText(const IsnType& type, const Datum& value) {
  const std::string digits = EanDigits(value);
  const auto after = std::ranges::upper_bound(IsnIntervals(), value.as_int() / 20, {}, &IsnInterval::first);
  std::string text;
  for (size_t i = 0; i < digits.size(); ++i) text.append(std::prev(after)->hyphens >> i & 1, '-').push_back(digits[i]);
  switch (type.is_short ? KindOfEan(digits) : IsnKind::kEan) {
    case IsnKind::kIsbn:
      if (!digits.starts_with("978")) break;
      text.back() = Modulo11CheckDigit(digits.substr(3, 9));
      return text.substr(4);
    case IsnKind::kIsmn: return "M" + text.substr(5);
    case IsnKind::kIssn: return text.substr(4, 8) + Modulo11CheckDigit(digits.substr(3, 7));
    case IsnKind::kUpc: return digits.substr(1);
    case IsnKind::kEan: break;
  }
  return text;
}

bool IsIsnValue(IsnKind kind, const Datum& value) {
  if (value.as_int() < 0 || value.as_int() / 2 >= kEanEnd) return false;
  const std::string digits = EanDigits(value);
  return digits.back() == EanCheckDigit(digits) && (kind == IsnKind::kEan || kind == KindOfEan(digits));
}

template <size_t kType>
constexpr TypeForms IsnFormsOf() {
  TypeForms forms{.kind = Datum::Kind::kInt};
  forms.parse = [](std::string_view text, const FormatContext& c) { return ParseIsn(kIsnTypes[kType].kind, text, c); };
  forms.append_text = [](const Datum& value, std::string& out) {
    out.append(IsnText(kIsnTypes[kType], value)).append(size_t(value.as_int() & 1), '!');
  };
  forms.receive = [](BinaryReader& in) -> StatusOr<Datum> {
    Datum value = Datum::Int(in.Take<int64_t>());
    if (IsIsnValue(kIsnTypes[kType].kind, value)) return value;
    return Status(Code::kInvalidArgument, "22P03", "incorrect binary data format");
  };
  forms.append_binary = [](const Datum& value, std::string& out) { PutBig(value.as_int(), out); };
  forms.is_valid = [](const Datum& value) { return IsIsnValue(IsnKind::kEan, value); };
  return forms;
}

}  // namespace

const TypeForms* FindIsnForms(Oid type) {
  static constexpr std::array kForms = {IsnFormsOf<0>(), IsnFormsOf<1>(), IsnFormsOf<2>(), IsnFormsOf<3>(),
                                        IsnFormsOf<4>(), IsnFormsOf<5>(), IsnFormsOf<6>(), IsnFormsOf<7>()};
  const size_t position = (type - IsnTypeOid(0)) / 2;
  return position < kForms.size() && type == IsnTypeOid(position) ? &kForms[position] : nullptr;
}

std::string ConstantText(Oid type, const Datum& value, const FormatContext& context) {
  constexpr Oid kLong = IsnTypeOid(3), kShort = IsnTypeOid(6);
  static_assert(kIsnTypes[3].name == "issn13" && kIsnTypes[6].name == "issn");
  const auto has_issue = [](const Datum& issn) { return !issn.is_null() && EanDigits(issn).substr(10, 2) != "00"; };
  const Oid base = BaseTypeOf(type), element = ElementTypeOf(base);
  if (base == kShort && has_issue(value)) return FormatText(kLong, value, context);
  if (element == oid::kInvalid || BaseTypeOf(element) != kShort) return FormatText(type, value, context);
  Array array = Array::Unpack(value);
  if (std::ranges::none_of(array.elements, has_issue)) return FormatText(type, value, context);
  array.element = kLong;
  return FormatText(ArrayTypeOf(kLong), array.Pack(), context);
}

bool IsWeakIsnInput(const FormatContext& context) {
  return context.session != nullptr && context.session->Setting(kWeakIsnSetting) == "on";
}

Status CheckIsnKind(const Datum& value, IsnKind kind) {
  const std::string digits = EanDigits(value);
  const IsnKind actual = KindOfEan(digits);
  if (actual == kind) return OkStatus();
  const std::string source = actual == IsnKind::kEan ? "EAN13" : "EAN13(" + IsnKindName(actual) + ")";
  return IsnError("cannot cast " + source + " to " + IsnKindName(kind) + " for", digits);
}

}  // namespace orrery::sql
