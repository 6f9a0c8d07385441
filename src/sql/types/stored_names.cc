#include "orrery/sql/types/stored_names.h"

#include <algorithm>
#include <charconv>
#include <utility>
#include <vector>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/constant_text.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/user_types.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kTypeById = "pg_type.\"";

// The position after the literal or quoted identifier that begins at `at`.
size_t EndOfQuoted(std::string_view sql, size_t at) {
  const char quote = sql[at];
  while (true) {
    at = sql.find(quote, at + 1);
    if (at == std::string_view::npos) return sql.size();
    if (++at == sql.size() || sql[at] != quote) return at;
  }
}

const UserType* CompositeOf(Oid type) {
  const Oid base = BaseTypeOf(type);
  const UserType* const made = FindUserType(base);
  return made != nullptr && made->info.oid == base && made->info.kind == 'c' ? made : nullptr;
}

Datum TextById(Oid type, const Datum& value) {
  if (value.is_null()) return {};
  if (type < kFirstUserOid) return Datum::Bytes(ConstantText(type, value));
  if (FindEnum(type) != nullptr) return Datum::Bytes(std::to_string(value.as_int()));
  Array texts;
  if (const UserType* const composite = CompositeOf(type)) {
    std::vector<Datum> fields;
    for (const RowField& field : FieldsOf(value)) {
      const bool is_there = fields.size() < composite->fields.size() && !composite->fields[fields.size()].dropped;
      fields.push_back(is_there ? TextById(field.type, field.value) : Datum());
    }
    texts = Array::OfList(oid::kText, std::move(fields));
  } else if (const Oid element = ElementTypeOf(BaseTypeOf(type)); element >= kFirstUserOid) {
    texts = Array::Unpack(value);
    texts.element = oid::kText;
    for (Datum& item : texts.elements) item = TextById(element, item);
  } else {
    return Datum::Bytes(ConstantText(type, value));
  }
  return Datum::Bytes(FormatText(ArrayTypeOf(oid::kText), texts.Pack(), FormatContext()));
}

StatusOr<Datum> ValueById(Type type, const Datum& stored, const FormatContext& context) {
  if (stored.is_null()) return Datum();
  const std::string_view text = stored.as_bytes();
  const UserType* const composite = CompositeOf(type.oid);
  const Oid element = ElementTypeOf(BaseTypeOf(type.oid));
  if (composite == nullptr && element < kFirstUserOid) {
    ASSIGN_OR_RETURN(const Datum value, ParseText(FindEnum(type.oid) ? Type{oid::kInt8, -1} : type, text, context));
    return value.Owned();
  }
  ASSIGN_OR_RETURN(const Datum packed, ParseText({ArrayTypeOf(oid::kText), -1}, text, context));
  Array texts = Array::Unpack(packed);
  if (composite == nullptr) {
    texts.element = element;
    for (Datum& item : texts.elements) {
      ASSIGN_OR_RETURN(item, ValueById({element, -1}, item, context));
    }
    return texts.Pack();
  }
  std::vector<RowField> fields;
  for (size_t i = 0; i < composite->fields.size(); ++i) {
    const UserType::Field& field = composite->fields[i];
    fields.push_back({field.type.oid, Datum()});
    if (field.dropped || i >= texts.elements.size()) continue;
    ASSIGN_OR_RETURN(fields.back().value, ValueById(field.type, texts.elements[i], context));
  }
  return PackFields(fields);
}

// The OID in pg_type."16400" at the beginning of `rest`, which is advanced past it; 0 if there is none.
Oid TakeTypeById(std::string_view& rest) {
  if (!rest.starts_with(kTypeById)) return 0;
  Oid type = 0;
  const char* const end = std::from_chars(rest.data() + kTypeById.size(), rest.data() + rest.size(), type).ptr;
  const auto size = size_t(end - rest.data());
  if (size >= rest.size() || rest[size] != '"') return 0;
  rest.remove_prefix(size + 1);
  return type;
}

// `literal` with its quotes; `rest` follows it.
std::string ConstantByName(std::string_view literal, std::string_view rest) {
  if (!literal.starts_with("'#") || !rest.starts_with("::")) return std::string(literal);
  rest.remove_prefix(2);
  Oid type = TakeTypeById(rest);
  if (type != 0 && rest.starts_with("[]")) type = ArrayTypeOf(type);
  if (!HoldsComposite(type)) return std::string(literal);
  std::string text;
  for (size_t i = 1; i + 1 < literal.size(); i += literal[i] == '\'' ? 2 : 1) text += literal[i];
  const auto value = ParseStoredRow(type, text, FormatContext{.dialect = Dialect::k17});  // which accepts the most
  if (!value.ok()) return std::string(literal);
  std::string out = "'";
  for (const char c : FormatText(type, *value, FormatContext())) out.append(c == '\'' ? 2 : 1, c);
  return out + "'";
}

std::string AttributeByName(std::string_view quoted) {
  const auto part = quoted.size() > 2 ? ParsePartName(quoted.substr(1, quoted.size() - 2)) : std::nullopt;
  const UserType* const type = part ? CompositeOf(part->object) : nullptr;
  if (!part || type == nullptr || part->number > type->fields.size()) return std::string(quoted);
  return QuoteIdent(type->fields[part->number - 1].name);
}

// pg_type."16400"(a, b) while its arguments are read.
struct OpenRow {
  const UserType* type = nullptr;
  int depth = 0;                    // of brackets around it
  std::vector<size_t> starts = {};  // of its arguments in the output
};

void CloseRow(const OpenRow& row, std::string& out) {
  std::string list;
  for (size_t i = 0; i < row.type->fields.size(); ++i) {
    if (row.type->fields[i].dropped) continue;
    std::string_view argument;
    if (i < row.starts.size()) {
      const size_t end = i + 1 < row.starts.size() ? row.starts[i + 1] - 1 : out.size();
      argument = std::string_view(out).substr(row.starts[i], end - row.starts[i]);
    }
    if (argument.starts_with(' ')) argument.remove_prefix(1);
    list.append(list.empty() ? "" : ", ").append(argument.empty() ? "NULL" : argument);
  }
  out.resize(row.starts[0]);
  out += "ROW(" + list + ")::" + std::string(kTypeById) + std::to_string(row.type->info.oid) + "\"";
}

}  // namespace

std::string PartName(PartId part) { return "#" + std::to_string(part.object) + "." + std::to_string(part.number); }

std::optional<PartId> ParsePartName(std::string_view name) {
  if (!name.starts_with('#')) return std::nullopt;
  PartId part;
  const char* const end = name.data() + name.size();
  const char* const dot = std::from_chars(name.data() + 1, end, part.object).ptr;
  if (dot == end || *dot != '.' || std::from_chars(dot + 1, end, part.number).ptr != end) return std::nullopt;
  return part.object >= kFirstUserOid && part.number > 0 ? std::optional(part) : std::nullopt;
}

std::string WithQuotedNames(std::string_view sql, std::string_view qualifier, const ReplaceName& replace) {
  const std::string prefix = qualifier.empty() ? "\"" : "\"" + std::string(qualifier) + "\".\"";
  std::string out;
  for (size_t at = sql.find_first_of("'\""); at != std::string_view::npos; at = sql.find_first_of("'\"")) {
    const bool matches = sql.substr(at).starts_with(prefix);
    const size_t open = matches ? at + prefix.size() - 1 : at;
    const size_t end = EndOfQuoted(sql, open);
    const auto replaced = matches && end > open + 1 ? replace(sql.substr(open + 1, end - open - 2)) : std::nullopt;
    out.append(sql.substr(0, replaced ? at : end)).append(replaced.value_or(""));
    sql.remove_prefix(end);
  }
  return out.append(sql);
}

bool HoldsComposite(Oid type) {
  while (type >= kFirstUserOid && CompositeOf(type) == nullptr) type = ElementTypeOf(BaseTypeOf(type));
  return type >= kFirstUserOid;
}

std::string StoredRowText(Oid type, const Datum& value) {
  const Datum text = TextById(type, value);
  return "#" + std::string(text.as_bytes());
}

StatusOr<Datum> ParseStoredRow(Oid type, std::string_view text, const FormatContext& context) {
  if (!text.starts_with('#')) return Status(Code::kInvalidArgument, "22P02", "malformed stored record literal");
  return ValueById({type, -1}, Datum::Bytes(text.substr(1)), context);
}

std::string WithAttributeNames(std::string_view sql) {
  std::string out;
  std::vector<OpenRow> rows;
  int depth = 0;
  while (!sql.empty()) {
    const char c = sql[0];
    if (c == '\'' || c == '"') {
      const std::string_view quoted = sql.substr(0, EndOfQuoted(sql, 0));
      sql.remove_prefix(quoted.size());
      out += c == '\''             ? ConstantByName(quoted, sql)
             : out.ends_with(").") ? AttributeByName(quoted)
                                   : std::string(quoted);
      continue;
    }
    std::string_view rest = sql;
    if (const Oid id = TakeTypeById(rest); id != 0 && rest.starts_with('(') && CompositeOf(id) != nullptr) {
      rows.push_back({.type = CompositeOf(id), .depth = depth++, .starts = {out.size()}});
      sql = rest.substr(1);
      continue;
    }
    sql.remove_prefix(1);
    depth += int(c == '(' || c == '[') - int(c == ')' || c == ']');
    if (c == ')' && !rows.empty() && rows.back().depth == depth) {
      CloseRow(rows.back(), out);
      rows.pop_back();
      continue;
    }
    out += c;
    if (c == ',' && !rows.empty() && rows.back().depth + 1 == depth) rows.back().starts.push_back(out.size());
  }
  return out;
}

}  // namespace orrery::sql
