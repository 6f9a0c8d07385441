// macaddr and macaddr8: their six or eight bytes are the Datum.
#include <array>
#include <cstdio>

#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/scalar_io.h"
#include "sql/types/text/string_helpers.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {
namespace {

constexpr size_t kMacBytes = 6;
constexpr size_t kMac8Bytes = 8;
constexpr std::string_view kMiddle = "\xFF\xFE";  // of a macaddr8 that was a macaddr

StatusOr<Datum> ParseMac(std::string_view text, const FormatContext&) {
  const std::string copy(text);
  std::array<int, kMacBytes> part = {};
  std::array<char, 2> rest = {};
  // Whatever follows the last digits is read into `rest`, and is one too many.
  for (const char* format :
       {"%x:%x:%x:%x:%x:%x%1s", "%x-%x-%x-%x-%x-%x%1s", "%2x%2x%2x:%2x%2x%2x%1s", "%2x%2x%2x-%2x%2x%2x%1s",
        "%2x%2x.%2x%2x.%2x%2x%1s", "%2x%2x-%2x%2x-%2x%2x%1s", "%2x%2x%2x%2x%2x%2x%1s"}) {
    const int count =
        std::sscanf(copy.c_str(), format, &part[0], &part[1], &part[2], &part[3], &part[4], &part[5], rest.data());
    if (count != int(kMacBytes)) continue;
    std::string bytes;
    for (const int value : part) {
      if (value < 0 || value > 255) {
        return Status(Code::kOutOfRange, "22003", "invalid octet value in \"macaddr\" value: \"" + copy + "\"");
      }
      bytes += char(value);
    }
    return Datum::Bytes(bytes);
  }
  return BadSyntax("macaddr", text);
}

std::string WithMiddle(std::string_view mac) {
  return std::string(mac.substr(0, 3)).append(kMiddle).append(mac.substr(3));
}

// Pairs of digits, with one kind of separator or none between them. A lone character at the end goes unnoticed.
StatusOr<Datum> ParseMac8(std::string_view text, const FormatContext&) {
  std::string_view rest = text;
  while (!rest.empty() && IsSpace(rest[0])) rest.remove_prefix(1);
  std::string bytes;
  char separator = 0;
  while (rest.size() >= 2) {
    const auto pair = bytes.size() < kMac8Bytes ? DecodeHex(rest.substr(0, 2)) : StatusOr<std::string>(std::string());
    if (!pair.ok() || pair->size() != 1) return BadSyntax("macaddr8", text);
    bytes += *pair;
    rest.remove_prefix(2);
    if (!rest.empty() && (rest[0] == ':' || rest[0] == '-' || rest[0] == '.')) {
      if (separator != 0 && separator != rest[0]) return BadSyntax("macaddr8", text);
      separator = rest[0];
      rest.remove_prefix(1);
    }
    if ((bytes.size() == kMacBytes || bytes.size() == kMac8Bytes) && !rest.empty() && IsSpace(rest[0])) {
      if (!TrimSpace(rest).empty()) return BadSyntax("macaddr8", text);
      rest = {};
    }
  }
  if (bytes.size() == kMacBytes) return Datum::Bytes(WithMiddle(bytes));
  if (bytes.size() != kMac8Bytes) return BadSyntax("macaddr8", text);
  return Datum::Bytes(bytes);
}

void AppendMac(const Datum& value, std::string& out) {
  const std::string_view bytes = value.as_bytes();
  for (size_t i = 0; i < bytes.size(); ++i) {
    if (i > 0) out += ':';
    AppendByteaHex(bytes.substr(i, 1), out);
  }
}
void AppendMacBinary(const Datum& value, std::string& out) { out += value.as_bytes(); }

StatusOr<Datum> ReceiveMac(BinaryReader& in) {
  const std::string_view bytes = in.TakeBytes(kMacBytes);
  RETURN_IF_ERROR(in.fault());
  return Datum::Bytes(bytes);
}

StatusOr<Datum> ReceiveMac8(BinaryReader& in) {
  const bool is_short = in.size() == kMacBytes;
  const std::string_view bytes = in.TakeBytes(is_short ? kMacBytes : kMac8Bytes);
  RETURN_IF_ERROR(in.fault());
  return Datum::Bytes(is_short ? WithMiddle(bytes) : std::string(bytes));
}

template <size_t kSize>
bool HasBytes(const Datum& value) {
  return value.as_bytes().size() == kSize;
}

template <class F>
Status EachByte(Args a, F&& operation, Datum* out) {
  std::string bytes(a[0].as_bytes());
  const std::string_view other = a.back().as_bytes();
  for (size_t i = 0; i < bytes.size(); ++i) bytes[i] = char(operation(uint8_t(bytes[i]), uint8_t(other[i])));
  return SetText(bytes, out);
}

void AddMacOperators(EvaluatorTable& table, const std::string& type) {
  table.AddComparisons<&CompareAs<oid::kBytea>>(type + "_");
  table.AddCmp<&CompareAs<oid::kBytea>>(type + "_cmp");
  table.Add(type + "_and", [](EvalContext&, Args a, Datum* out) -> Status {
    return EachByte(
        a, [](int x, int y) { return x & y; }, out);
  });
  table.Add(type + "_or", [](EvalContext&, Args a, Datum* out) -> Status {
    return EachByte(
        a, [](int x, int y) { return x | y; }, out);
  });
  table.Add(type + "_not", [](EvalContext&, Args a, Datum* out) -> Status {
    return EachByte(
        a, [](int x, int) { return ~x; }, out);
  });
  // The maker's part is left.
  table.Add(type + "_trunc", [](EvalContext&, Args a, Datum* out) -> Status {
    std::string bytes(a[0].as_bytes().substr(0, 3));
    bytes.resize(a[0].as_bytes().size());
    return SetText(bytes, out);
  });
}

}  // namespace

const TypeForms kMacaddrForms = {.parse = &ParseMac,
                                 .append_text = &AppendMac,
                                 .receive = &ReceiveMac,
                                 .append_binary = &AppendMacBinary,
                                 .is_valid = &HasBytes<kMacBytes>};
const TypeForms kMacaddr8Forms = {.parse = &ParseMac8,
                                  .append_text = &AppendMac,
                                  .receive = &ReceiveMac8,
                                  .append_binary = &AppendMacBinary,
                                  .is_valid = &HasBytes<kMac8Bytes>};

void RegisterMacFunctions(EvaluatorTable& table) {
  AddMacOperators(table, "macaddr");
  AddMacOperators(table, "macaddr8");
  table.Add("macaddr8_set7bit", [](EvalContext&, Args a, Datum* out) -> Status {
    std::string bytes(a[0].as_bytes());
    bytes[0] = char(uint8_t(bytes[0]) | 2);
    return SetText(bytes, out);
  });
  table.Add("macaddrtomacaddr8",
            [](EvalContext&, Args a, Datum* out) -> Status { return SetText(WithMiddle(a[0].as_bytes()), out); });
  table.Add("macaddr8tomacaddr", [](EvalContext&, Args a, Datum* out) -> Status {
    const std::string_view bytes = a[0].as_bytes();
    if (bytes.substr(3, 2) != kMiddle) {
      return Status(Code::kOutOfRange, "22003", "macaddr8 data out of range to convert to macaddr")
          .WithHint(
              "Only addresses that have FF and FE as values in the 4th and 5th bytes from the left, for example "
              "xx:xx:xx:ff:fe:xx:xx:xx, are eligible to be converted from macaddr8 to macaddr.");
    }
    return SetText(std::string(bytes.substr(0, 3)).append(bytes.substr(5)), out);
  });
}

}  // namespace orrery::sql
