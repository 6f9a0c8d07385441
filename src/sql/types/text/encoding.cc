#include "orrery/sql/types/encoding.h"

#include <algorithm>
#include <array>
#include <span>

#include "orrery/sql/types/text_io.h"
#include "sql/types/text/east_asian.h"
#include "sql/types/text/encoding_tables.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

// By PostgreSQL's numbers.
constexpr std::string_view kNames[] = {
    "SQL_ASCII",     "EUC_JP",  "EUC_CN",  "EUC_KR",  "EUC_TW",     "EUC_JIS_2004", "UTF8",
    "MULE_INTERNAL", "LATIN1",  "LATIN2",  "LATIN3",  "LATIN4",     "LATIN5",       "LATIN6",
    "LATIN7",        "LATIN8",  "LATIN9",  "LATIN10", "WIN1256",    "WIN1258",      "WIN866",
    "WIN874",        "KOI8R",   "WIN1251", "WIN1252", "ISO_8859_5", "ISO_8859_6",   "ISO_8859_7",
    "ISO_8859_8",    "WIN1250", "WIN1253", "WIN1254", "WIN1255",    "WIN1257",      "KOI8U",
    "SJIS",          "BIG5",    "GBK",     "UHC",     "GB18030",    "JOHAB",        "SHIFT_JIS_2004"};

struct Alias {
  std::string_view name;
  std::string_view encoding;
};
constexpr Alias kAliases[] = {
    {"abc", "WIN1258"},      {"alt", "WIN866"},       {"iso88591", "LATIN1"},  {"iso885910", "LATIN6"},
    {"iso885913", "LATIN7"}, {"iso885914", "LATIN8"}, {"iso885915", "LATIN9"}, {"iso885916", "LATIN10"},
    {"iso88592", "LATIN2"},  {"iso88593", "LATIN3"},  {"iso88594", "LATIN4"},  {"iso88599", "LATIN5"},
    {"koi8", "KOI8R"},       {"mskanji", "SJIS"},     {"shiftjis", "SJIS"},    {"tcvn", "WIN1258"},
    {"tcvn5712", "WIN1258"}, {"unicode", "UTF8"},     {"vscii", "WIN1258"},    {"win", "WIN1251"},
    {"win932", "SJIS"},      {"win936", "GBK"},       {"win949", "UHC"},       {"win950", "BIG5"}};

// Letters and digits alone, in lower case.
std::string Simplified(std::string_view name) {
  std::string out;
  for (const char c : name) {
    if (c >= 'A' && c <= 'Z') out += char(c + 32);
    if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) out += c;
  }
  return out;
}

struct CodeByte {
  uint32_t point = 0;
  char byte = 0;
  bool operator<(const CodeByte& other) const { return point < other.point; }
};
using ByPoint = std::array<CodeByte, 128>;

// The upper half of a single-byte set, sorted by code points; null for other encodings.
const ByPoint* PointsOf(Encoding encoding) {
  static const auto* const kAll = [] {
    auto* all = new std::array<ByPoint, std::size(kNames)>;
    for (size_t e = 0; e < all->size(); ++e) {
      const uint16_t* const upper = UpperHalf(Encoding(e));
      if (upper == nullptr) continue;
      for (size_t i = 0; i < 128; ++i) (*all)[e][i] = {upper[i], char(128 + i)};
      std::sort((*all)[e].begin(), (*all)[e].end());
    }
    return all;
  }();
  return UpperHalf(encoding) == nullptr ? nullptr : &(*kAll)[size_t(encoding)];
}

std::string HexList(std::string_view bytes) {
  constexpr std::string_view kHex = "0123456789abcdef";
  std::string out;
  for (const char c : bytes) {
    if (!out.empty()) out += ' ';
    out += "0x";
    out += kHex[uint8_t(c) >> 4];
    out += kHex[uint8_t(c) & 15];
  }
  return out;
}

Status NoEquivalent(std::string_view character, Encoding from, Encoding to) {
  return Status(Code::kInvalidArgument, "22P05",
                "character with byte sequence " + HexList(character) + " in encoding \"" +
                    std::string(EncodingName(from)) + "\" has no equivalent in encoding \"" +
                    std::string(EncodingName(to)) + "\"");
}

size_t AsciiPrefix(std::string_view text) {
  return size_t(std::find_if(text.begin(), text.end(), [](char c) { return uint8_t(c) >= 128; }) - text.begin());
}

Status EncodeEastAsian(std::string_view utf8, Encoding to, std::string& out) {
  EastAsianConverter converter(to);
  for (std::string_view character; !utf8.empty(); utf8.remove_prefix(character.size())) {
    character = utf8.substr(0, Utf8CharBytes(utf8));
    if (character.size() == 1) out += character;
    else if (!converter.Append(Utf8CodePoint(character), out)) return NoEquivalent(character, Encoding::kUtf8, to);
  }
  return OkStatus();
}

StatusOr<std::string> DecodeEastAsian(std::string_view bytes, Encoding from) {
  RETURN_IF_ERROR(CountEastAsian(bytes, from).status());
  EastAsianConverter converter(from);
  std::string out;
  for (std::string_view character; !bytes.empty(); bytes.remove_prefix(character.size())) {
    character = bytes.substr(0, EastAsianLength(bytes, from));
    const uint32_t point = uint8_t(character[0]) < 0x80 ? uint8_t(character[0]) : converter.Decode(character);
    if (point == 0) return NoEquivalent(character, from, Encoding::kUtf8);
    AppendUtf8(out, point);
  }
  return out;
}

}  // namespace

StatusOr<size_t> CountEastAsian(std::string_view bytes, Encoding encoding) {
  size_t count = 0;
  for (; !bytes.empty(); ++count) {
    const std::string_view character = bytes.substr(0, EastAsianLength(bytes, encoding));
    if (!IsWellFormedEastAsian(character, encoding)) {
      const std::string name(EncodingName(encoding));
      return Status(Code::kInvalidArgument, "22021",
                    "invalid byte sequence for encoding \"" + name + "\": " + HexList(character));
    }
    bytes.remove_prefix(character.size());
  }
  return count;
}

size_t CompleteCharacterBytes(std::string_view bytes, Encoding encoding) {
  if (!IsEastAsian(encoding)) return bytes.size();
  size_t end = 0;
  while (end < bytes.size()) {
    const size_t next = end + EastAsianLength(bytes.substr(end), encoding);
    if (next > bytes.size()) break;
    end = next;
  }
  return end;
}

std::optional<Encoding> FindEncoding(std::string_view name) {
  std::string simple = Simplified(name);
  if (simple.starts_with("windows") && simple.size() > 7) simple.erase(3, 4);
  for (const Alias& alias : kAliases) {
    if (alias.name == simple) simple = Simplified(alias.encoding);
  }
  for (size_t e = 0; e < std::size(kNames); ++e) {
    if (Simplified(kNames[e]) == simple) return Encoding(e);
  }
  return std::nullopt;
}

std::string_view EncodingName(Encoding encoding) {
  return size_t(encoding) < std::size(kNames) ? kNames[size_t(encoding)] : std::string_view();
}

bool IsConvertible(Encoding encoding) {
  return encoding == Encoding::kUtf8 || encoding == Encoding::kSqlAscii || UpperHalf(encoding) != nullptr ||
         IsEastAsian(encoding);
}

Status AppendEncoded(std::string_view utf8, Encoding to, std::string& out) {
  if (to == Encoding::kUtf8 || to == Encoding::kSqlAscii) {
    out += utf8;
    return OkStatus();
  }
  if (IsEastAsian(to)) return EncodeEastAsian(utf8, to, out);
  const ByPoint* const points = PointsOf(to);
  if (points == nullptr) return UnsupportedError("encoding " + std::string(EncodingName(to)));
  while (!utf8.empty()) {
    const size_t ascii = AsciiPrefix(utf8);
    out += utf8.substr(0, ascii);
    utf8.remove_prefix(ascii);
    if (utf8.empty()) break;
    const std::string_view character = utf8.substr(0, Utf8CharBytes(utf8));
    const uint32_t point = Utf8CodePoint(character);
    const auto found = std::lower_bound(points->begin(), points->end(), CodeByte{point, 0});
    if (found == points->end() || found->point != point) return NoEquivalent(character, Encoding::kUtf8, to);
    out += found->byte;
    utf8.remove_prefix(character.size());
  }
  return OkStatus();
}

StatusOr<std::string> DecodeText(std::string_view bytes, Encoding from) {
  if (from == Encoding::kUtf8 || from == Encoding::kSqlAscii) {
    RETURN_IF_ERROR(CheckText(bytes));
    return std::string(bytes);
  }
  if (IsEastAsian(from)) return DecodeEastAsian(bytes, from);
  const uint16_t* const upper = UpperHalf(from);
  if (upper == nullptr) return UnsupportedError("encoding " + std::string(EncodingName(from)));
  if (bytes.find('\0') != std::string_view::npos) {
    return Status(Code::kInvalidArgument, "22021",
                  "invalid byte sequence for encoding \"" + std::string(EncodingName(from)) + "\": 0x00");
  }
  std::string out;
  out.reserve(bytes.size());
  while (!bytes.empty()) {
    const size_t ascii = AsciiPrefix(bytes);
    out += bytes.substr(0, ascii);
    bytes.remove_prefix(ascii);
    if (bytes.empty()) break;
    const uint16_t point = upper[uint8_t(bytes[0]) - 128];
    if (point == 0) return NoEquivalent(bytes.substr(0, 1), from, Encoding::kUtf8);
    AppendUtf8(out, point);
    bytes.remove_prefix(1);
  }
  return out;
}

}  // namespace orrery::sql
