#include "sql/types/text/east_asian.h"

#include <unicode/ucnv.h>
#include <unicode/utf16.h>

#include <algorithm>

namespace orrery::sql {
namespace {

constexpr Encoding kEucJp{1}, kEucCn{2}, kEucKr{3}, kEucTw{4}, kSjis{35}, kBig5{36}, kGbk{37}, kUhc{38}, kGb18030{39};
constexpr uint8_t kSingleShift2 = 0x8E, kSingleShift3 = 0x8F;  // of EUC

const char* IcuCharsetName(Encoding encoding) {
  constexpr std::pair<Encoding, const char*> kCharsets[] = {
      {kEucJp, "EUC-JP"}, {kEucCn, "GB2312"}, {kEucKr, "windows-949"}, {kEucTw, "EUC-TW"},   {kSjis, "windows-31j"},
      {kBig5, "Big5"},    {kGbk, "GBK"},      {kUhc, "windows-949"},   {kGb18030, "GB18030"}};
  for (const auto& [known, name] : kCharsets)
    if (known == encoding) return name;
  return nullptr;
}

// Characters that PostgreSQL converts and ICU's tables lack, because their codes mean other characters when read.
struct OneWayMapping {
  Encoding encoding;
  uint32_t point;
  std::string_view bytes;
};
constexpr OneWayMapping kOneWayMappings[] = {
    {kSjis, 0x00A2, "\x81\x91"}, {kSjis, 0x00A3, "\x81\x92"}, {kSjis, 0x00A5, "\\"},
    {kSjis, 0x00AC, "\x81\xCA"}, {kSjis, 0x2016, "\x81\x61"}, {kSjis, 0x203E, "~"},
    {kSjis, 0x2212, "\x81\x7C"}, {kSjis, 0x301C, "\x81\x60"}, {kGbk, 0x20AC, "\x80"}};

// ICU maps unassigned codes to private use characters, which mean nothing to another client.
bool IsPrivateUse(UChar32 point) { return (point >= 0xE000 && point <= 0xF8FF) || point >= 0xF0000; }

}  // namespace

bool IsEastAsian(Encoding encoding) { return IcuCharsetName(encoding) != nullptr; }

bool EmbedsAscii(Encoding encoding) { return encoding >= kSjis; }

size_t EastAsianLength(std::string_view bytes, Encoding encoding) {
  const auto first = uint8_t(bytes[0]);
  if (first < 0x80 || (encoding == kSjis && first >= 0xA1 && first <= 0xDF)) return 1;
  if (encoding == kEucJp && first == kSingleShift3) return 3;
  if (encoding == kEucTw && first == kSingleShift2) return 4;
  return encoding == kGb18030 && bytes.size() > 1 && bytes[1] >= '0' && bytes[1] <= '9' ? 4 : 2;
}

bool IsWellFormedEastAsian(std::string_view character, Encoding encoding) {
  if (character.size() != EastAsianLength(character, encoding) || character.find('\0') != character.npos) return false;
  if (character.size() == 1) return true;
  const auto has = [&](size_t i, uint8_t low, uint8_t high) {
    return uint8_t(character[i]) >= low && uint8_t(character[i]) <= high;
  };
  if (encoding == kSjis)
    return (has(0, 0x81, 0x9F) || has(0, 0xE0, 0xFC)) && (has(1, 0x40, 0x7E) || has(1, 0x80, 0xFC));
  if (encoding == kGb18030 && character.size() == 4)
    return has(0, 0x81, 0xFE) && has(2, 0x81, 0xFE) && has(3, '0', '9');
  if (encoding == kGb18030) return has(0, 0x81, 0xFE) && (has(1, 0x40, 0x7E) || has(1, 0x80, 0xFE));
  if (EmbedsAscii(encoding)) return true;
  if (encoding == kEucJp && has(0, kSingleShift2, kSingleShift2)) return has(1, 0xA1, 0xDF);
  if (character.size() > 2) character.remove_prefix(1);
  return std::ranges::all_of(character, [](char byte) { return uint8_t(byte) >= 0xA1 && uint8_t(byte) <= 0xFE; });
}

UConverter* EastAsianConverter::Open() {
  if (converter_) return converter_.get();
  UErrorCode error = U_ZERO_ERROR;
  converter_.reset(ucnv_open(IcuCharsetName(encoding_), &error), &ucnv_close);
  ucnv_setToUCallBack(converter_.get(), UCNV_TO_U_CALLBACK_STOP, nullptr, nullptr, nullptr, &error);
  ucnv_setFromUCallBack(converter_.get(), UCNV_FROM_U_CALLBACK_STOP, nullptr, nullptr, nullptr, &error);
  return converter_.get();
}

uint32_t EastAsianConverter::Decode(std::string_view character) {
  UChar units[4] = {};
  UErrorCode error = U_ZERO_ERROR;
  const int32_t count = ucnv_toUChars(Open(), units, 4, character.data(), int32_t(character.size()), &error);
  if (error > U_ZERO_ERROR || count != (U16_IS_LEAD(units[0]) ? 2 : 1)) return 0;
  const UChar32 point = count == 2 ? U16_GET_SUPPLEMENTARY(units[0], units[1]) : units[0];
  return point < 0x80 || (IsPrivateUse(point) && encoding_ != kGb18030) ? 0 : uint32_t(point);
}

bool EastAsianConverter::Append(uint32_t point, std::string& out) {
  for (const OneWayMapping& mapping : kOneWayMappings) {
    if (mapping.encoding != encoding_ || mapping.point != point) continue;
    out += mapping.bytes;
    return true;
  }
  if (IsPrivateUse(UChar32(point)) && encoding_ != kGb18030) return false;
  const bool is_pair = point > 0xFFFF;
  const UChar units[] = {is_pair ? U16_LEAD(point) : UChar(point), U16_TRAIL(point)};
  char bytes[8] = {};
  UErrorCode error = U_ZERO_ERROR;
  const int32_t count = ucnv_fromUChars(Open(), bytes, sizeof bytes, units, is_pair ? 2 : 1, &error);
  if (error > U_ZERO_ERROR || uint8_t(bytes[0]) < 0x80) return false;
  const std::string_view character(bytes, size_t(count));
  if (!IsWellFormedEastAsian(character, encoding_)) return false;
  out += character;
  return true;
}

}  // namespace orrery::sql
