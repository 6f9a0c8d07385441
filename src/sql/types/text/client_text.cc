#include "orrery/sql/types/client_text.h"

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/text_search.h"
#include "orrery/sql/types/user_types.h"

namespace orrery::sql {
namespace {

uint32_t LoadUint32(std::string_view bytes) {
  const auto byte = [&](size_t i) { return uint32_t(uint8_t(bytes[i])); };
  return byte(0) << 24 | byte(1) << 16 | byte(2) << 8 | byte(3);
}
void AppendUint32(std::string& out, uint32_t value) {
  for (int shift = 24; shift >= 0; shift -= 8) out += char(value >> shift);
}

// Walks over the binary form of an array or row; false from a method: the bytes are malformed.
class Recoder {
 public:
  Recoder(Encoding client, TextDirection direction) : client_(client), direction_(direction) {}

  StatusOr<std::string> Value(Oid type, std::string_view binary) {
    if (IsText(type)) return String(binary);
    if (IsVersioned(type) && !binary.empty()) {
      ASSIGN_OR_RETURN(const std::string text, String(binary.substr(1)));
      return std::string(binary.substr(0, 1)) + text;
    }
    const bool row = RepresentedAs(type) == oid::kRecord;
    const Oid element = ElementTypeOf(type);
    if (!HasText(type) && !HasText(element)) return std::string(binary);
    std::string out;
    ASSIGN_OR_RETURN(const bool whole, type == kHstore    ? Pairs(binary, out)
                                       : HasLexemes(type) ? Lexemes(type, binary, out)
                                       : row              ? Row(binary, out)
                                                          : Elements(element, binary, out));
    return whole ? out : std::string(binary);
  }

 private:
  static bool IsText(Oid type) {
    return IsStringType(type) || type == oid::kJson || type == kXmlType || FindEnum(type) != nullptr;
  }
  // A byte with a version, and text.
  static bool IsVersioned(Oid type) {
    return type == oid::kJsonb || type == oid::kJsonpath || type == kLtree || type == kLquery || type == kLtxtquery;
  }
  static bool HasLexemes(Oid type) { return type == kTsVector || type == kTsQuery; }
  static bool HasText(Oid type) {
    return IsText(type) || IsVersioned(type) || HasLexemes(type) || type == kHstore ||
           RepresentedAs(type) == oid::kRecord;
  }
  StatusOr<std::string> String(std::string_view bytes) {
    if (direction_ == TextDirection::kFromClient) return DecodeText(bytes, client_);
    std::string out;
    RETURN_IF_ERROR(AppendEncoded(bytes, client_, out));
    return out;
  }

  // A length word and as many bytes, at the front of `rest`; -1 is NULL.
  StatusOr<bool> Field(Oid type, std::string_view& rest, std::string& out) {
    if (rest.size() < 4) return false;
    const uint32_t length = LoadUint32(rest);
    rest.remove_prefix(4);
    if (length == UINT32_MAX) {
      AppendUint32(out, length);
      return true;
    }
    if (length > rest.size()) return false;
    ASSIGN_OR_RETURN(const std::string value, Value(type, rest.substr(0, length)));
    rest.remove_prefix(length);
    AppendUint32(out, uint32_t(value.size()));
    out += value;
    return true;
  }

  StatusOr<bool> Elements(Oid element, std::string_view rest, std::string& out) {
    if (rest.size() < 12 || LoadUint32(rest) > Array::kDimensionsMax) return false;
    const size_t header = 12 + size_t{8} * LoadUint32(rest);
    return Fields(element, header, rest, out);
  }

  static bool CopyBytes(size_t count, std::string_view& rest, std::string& out) {
    if (count > rest.size()) return false;
    out.append(rest.substr(0, count));
    rest.remove_prefix(count);
    return true;
  }

  // After their number, a tsvector has lexemes with their positions, and a tsquery has operators and flagged lexemes.
  // A lexeme ends with a zero byte.
  StatusOr<bool> Lexemes(Oid type, std::string_view rest, std::string& out) {
    constexpr std::string_view kOperator = "\2", kPhraseOperator = "\2\4";
    const bool is_query = type == kTsQuery;
    if (!CopyBytes(4, rest, out)) return false;
    while (!rest.empty()) {
      if (is_query && rest.starts_with(kOperator)) {
        if (!CopyBytes(rest.starts_with(kPhraseOperator) ? 4 : 2, rest, out)) return false;
        continue;
      }
      if (is_query && !CopyBytes(3, rest, out)) return false;
      const size_t end = rest.find('\0');
      if (end == std::string_view::npos) return false;
      ASSIGN_OR_RETURN(const std::string lexeme, String(rest.substr(0, end)));
      out.append(lexeme).push_back('\0');
      rest.remove_prefix(end + 1);
      if (is_query) continue;
      if (rest.size() < 2) return false;
      const size_t positions = size_t(uint8_t(rest[0])) << 8 | uint8_t(rest[1]);
      if (!CopyBytes(2 + 2 * positions, rest, out)) return false;
    }
    return true;
  }

  // Of an hstore: their number, and then keys and values.
  StatusOr<bool> Pairs(std::string_view rest, std::string& out) { return Fields(oid::kText, 4, rest, out); }

  StatusOr<bool> Fields(Oid type, size_t header, std::string_view rest, std::string& out) {
    if (rest.size() < header) return false;
    out.assign(rest.substr(0, header));
    rest.remove_prefix(header);
    while (!rest.empty()) {
      ASSIGN_OR_RETURN(const bool whole, Field(type, rest, out));
      if (!whole) return false;
    }
    return true;
  }

  StatusOr<bool> Row(std::string_view rest, std::string& out) {
    if (rest.size() < 4) return false;
    out.assign(rest.substr(0, 4));
    rest.remove_prefix(4);
    while (!rest.empty()) {
      if (rest.size() < 4) return false;
      const Oid type = LoadUint32(rest);
      out.append(rest.substr(0, 4));
      rest.remove_prefix(4);
      ASSIGN_OR_RETURN(const bool whole, Field(type, rest, out));
      if (!whole) return false;
    }
    return true;
  }

  const Encoding client_;
  const TextDirection direction_;
};

}  // namespace

StatusOr<std::string> RecodeBinary(Oid type, std::string_view binary, Encoding client, TextDirection direction) {
  return Recoder(client, direction).Value(type, binary);
}

Status EncodeReport(const Status& report, Encoding client) {
  std::string message;
  RETURN_IF_ERROR(AppendEncoded(report.message(), client, message));
  ErrorFields fields = report.fields();
  for (std::string* const field : {&fields.detail, &fields.hint, &fields.where, &fields.schema, &fields.table,
                                   &fields.column, &fields.data_type, &fields.constraint}) {
    std::string encoded;
    RETURN_IF_ERROR(AppendEncoded(*field, client, encoded));
    *field = std::move(encoded);
  }
  return Status(report.code(), report.sqlstate(), message).WithFields(std::move(fields));
}

}  // namespace orrery::sql
