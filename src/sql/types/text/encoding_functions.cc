// Conversions between character sets: PostgreSQL documentation, sections 9.4 and 24.3.
#include "orrery/sql/types/encoding.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/scalar_io.h"
#include "sql/types/text/east_asian.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

StatusOr<Encoding> Named(const Datum& name, std::string_view what) {
  const auto encoding = FindEncoding(name.as_bytes());
  if (encoding) return *encoding;
  return InvalidParameter("invalid " + std::string(what) + " name \"" + std::string(name.as_bytes()) + "\"");
}

// Sets other than UTF-8 between which PostgreSQL converts.
bool HasDirectConversion(Encoding from, Encoding to) {
  const auto is_cyrillic = [](Encoding e) {
    const std::string_view name = EncodingName(e);
    return name == "KOI8R" || name == "WIN1251" || name == "WIN866" || name == "ISO_8859_5";
  };
  const auto is_central = [](Encoding e) { return EncodingName(e) == "LATIN2" || EncodingName(e) == "WIN1250"; };
  return (is_cyrillic(from) && is_cyrillic(to)) || (is_central(from) && is_central(to));
}

Status CheckBytes(std::string_view bytes, Encoding encoding) {
  if (encoding == Encoding::kUtf8) return CheckText(bytes);
  if (IsEastAsian(encoding)) return CountEastAsian(bytes, encoding).status();
  if (bytes.find('\0') == std::string_view::npos) return OkStatus();
  return Status(Code::kInvalidArgument, "22021",
                "invalid byte sequence for encoding \"" + std::string(EncodingName(encoding)) + "\": 0x00");
}

// Between two single-byte sets; the error names the byte in its own set.
StatusOr<std::string> ConvertDirectly(std::string_view bytes, Encoding from, Encoding to) {
  std::string out;
  for (const char& byte : bytes) {
    const auto character = DecodeText({&byte, 1}, from);
    if (character.ok() && AppendEncoded(*character, to, out).ok()) continue;
    std::string hex;
    AppendByteaHex({&byte, 1}, hex);
    return Status(Code::kInvalidArgument, "22P05",
                  "character with byte sequence 0x" + hex + " in encoding \"" + std::string(EncodingName(from)) +
                      "\" has no equivalent in encoding \"" + std::string(EncodingName(to)) + "\"");
  }
  return out;
}

StatusOr<std::string> Convert(std::string_view bytes, Encoding from, Encoding to) {
  RETURN_IF_ERROR(CheckBytes(bytes, from));
  if (bytes.empty()) return std::string();
  if (from == to || to == Encoding::kSqlAscii) return std::string(bytes);
  if (from == Encoding::kSqlAscii) {
    RETURN_IF_ERROR(CheckBytes(bytes, to));
    return std::string(bytes);
  }
  const bool through_utf8 = from == Encoding::kUtf8 || to == Encoding::kUtf8;
  if (from == Encoding::kMuleInternal || to == Encoding::kMuleInternal ||
      (!through_utf8 && !HasDirectConversion(from, to))) {
    return Status(Code::kNotFound, "42883",
                  "default conversion function for encoding \"" + std::string(EncodingName(from)) + "\" to \"" +
                      std::string(EncodingName(to)) + "\" does not exist");
  }
  if (!through_utf8) return ConvertDirectly(bytes, from, to);
  ASSIGN_OR_RETURN(const std::string text, DecodeText(bytes, from));
  std::string out;
  RETURN_IF_ERROR(AppendEncoded(text, to, out));
  return out;
}

Status ConvertFunction(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const Encoding from, Named(a[1], "source encoding"));
  ASSIGN_OR_RETURN(const Encoding to, Named(a[2], "destination encoding"));
  ASSIGN_OR_RETURN(const std::string converted, Convert(a[0].as_bytes(), from, to));
  *out = Datum::Bytes(converted);
  return OkStatus();
}
Status ConvertFrom(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const Encoding from, Named(a[1], "source encoding"));
  ASSIGN_OR_RETURN(const std::string converted, Convert(a[0].as_bytes(), from, Encoding::kUtf8));
  *out = Datum::Bytes(converted);
  return OkStatus();
}
Status ConvertTo(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const Encoding to, Named(a[1], "destination encoding"));
  ASSIGN_OR_RETURN(const std::string converted, Convert(a[0].as_bytes(), Encoding::kUtf8, to));
  *out = Datum::Bytes(converted);
  return OkStatus();
}

Status LengthInEncoding(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const Encoding encoding, Named(a[1], "encoding"));
  RETURN_IF_ERROR(CheckBytes(a[0].as_bytes(), encoding));
  if (!IsConvertible(encoding)) return UnsupportedError("encoding " + std::string(EncodingName(encoding)));
  const std::string_view bytes = a[0].as_bytes();
  if (IsEastAsian(encoding)) return SetInt(int64_t(*CountEastAsian(bytes, encoding)), out);
  *out = Datum::Int(int64_t(encoding == Encoding::kUtf8 ? Utf8Length(bytes) : bytes.size()));
  return OkStatus();
}

// Bytes of a character at most, by PostgreSQL's numbers.
constexpr std::string_view kMaxLengths = "133343441111111111111111111111111112222432";

// What to_ascii makes of the bytes from 128 on: letters lose their accents, what has none like it is a blank.
struct AsciiTable {
  std::string_view encoding;
  std::string_view to_191;
  std::string_view from_192;
};
constexpr std::string_view kAsciiOfLatin1 = "AAAAAAACEEEEIIII NOOOOOxOUUUUYTBaaaaaaaceeeeiiii nooooo/ouuuuyty";
constexpr AsciiTable kAsciiTables[] = {
    {"LATIN1", "                                  cL Y  \"Ca  -R     'u .,      ?", kAsciiOfLatin1},
    {"LATIN2", "                                 A L LS \"SSTZ-ZZ a,l'ls ,sstz\"zz",
     "RAAAALCCCEEEEIIDDNNOOOOxRUUUUYTBraaaalccceeeeiiddnnoooo/ruuuuyt."},
    {"LATIN9", "                                  cL YS sCa  -R     Zu .z   EeY?", kAsciiOfLatin1},
    {"WIN1250", "  ' \"    %S<STZZ `'\"\".--  s>stzz   L A  \"CS  -RZ  ,l'u .,as L\"lz",
     "RAAAALCCCEEEEIIDDNNOOOOxRUUUUYTBraaaalccceeeeiiddnnoooo/ruuuuyt "},
};

// The bytes are those of the text here, which is UTF-8 whatever encoding is named: so PostgreSQL does it.
Status AsciiOf(std::string_view bytes, Encoding encoding, Datum* out) {
  const std::string_view name = EncodingName(encoding);
  for (const AsciiTable& table : kAsciiTables) {
    if (table.encoding != name) continue;
    std::string text(bytes);
    for (char& c : text) {
      const auto byte = uint8_t(c);
      if (byte >= 192) {
        c = table.from_192[byte - 192];
      } else if (byte >= 128) {
        c = table.to_191[byte - 128];
      }
    }
    return SetText(text, out);
  }
  return Status(Code::kUnimplemented, "0A000",
                "encoding conversion from " + std::string(name) + " to ASCII not supported");
}

Status ToAscii(EvalContext&, Args a, Datum* out) { return AsciiOf(a[0].as_bytes(), Encoding::kUtf8, out); }
Status ToAsciiOfNumber(EvalContext&, Args a, Datum* out) {
  const int64_t number = a[1].as_int();
  if (number >= 0 && number < int64_t(kMaxLengths.size())) return AsciiOf(a[0].as_bytes(), Encoding(number), out);
  return Status(Code::kNotFound, "42704", std::to_string(number) + " is not a valid encoding code");
}
Status ToAsciiOfName(EvalContext&, Args a, Datum* out) {
  if (const auto encoding = FindEncoding(a[1].as_bytes())) return AsciiOf(a[0].as_bytes(), *encoding, out);
  return Status(Code::kNotFound, "42704", std::string(a[1].as_bytes()) + " is not a valid encoding name");
}

}  // namespace

void RegisterEncodingFunctions(EvaluatorTable& table) {
  table.Add("pg_convert", &ConvertFunction);
  table.Add("pg_convert_from", &ConvertFrom);
  table.Add("pg_convert_to", &ConvertTo);
  table.Add("length_in_encoding", &LengthInEncoding);
  table.Add("to_ascii_default", &ToAscii);
  table.Add("to_ascii_enc", &ToAsciiOfNumber);
  table.Add("to_ascii_encname", &ToAsciiOfName);
  table.Add("PG_char_to_encoding", [](EvalContext&, Args a, Datum* out) -> Status {
    const auto encoding = FindEncoding(a[0].as_bytes());
    *out = Datum::Int(encoding ? int(*encoding) : -1);
    return OkStatus();
  });
  table.Add("PG_encoding_to_char", [](EvalContext&, Args a, Datum* out) -> Status {
    const int64_t number = a[0].as_int();
    *out = Datum::Bytes(number < 0 || number > 255 ? std::string_view() : EncodingName(Encoding(number)));
    return OkStatus();
  });
  table.Add("pg_encoding_max_length_sql", [](EvalContext&, Args a, Datum* out) -> Status {
    const int64_t number = a[0].as_int();
    const bool exists = number >= 0 && number < int64_t(kMaxLengths.size());
    *out = exists ? Datum::Int(kMaxLengths[size_t(number)] - '0') : Datum();
    return OkStatus();
  });
}

}  // namespace orrery::sql
