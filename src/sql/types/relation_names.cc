#include "orrery/sql/types/relation_names.h"

#include <algorithm>
#include <charconv>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/user_types.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {

std::string WithRelationNames(std::string_view sql, const std::function<std::optional<std::string>(Oid)>& name_of) {
  constexpr std::string_view kCast = "'::regclass";
  std::string out;
  for (size_t at = sql.find(kCast); at != std::string_view::npos; at = sql.find(kCast)) {
    const size_t quote = sql.substr(0, at).rfind('\'');
    Oid relation = 0;
    const char* const begin = sql.data() + quote + 1;
    const bool is_number = quote != std::string_view::npos && quote + 1 < at &&
                           std::from_chars(begin, sql.data() + at, relation).ptr == sql.data() + at;
    const std::optional<std::string> name = is_number ? name_of(relation) : std::nullopt;
    if (name) {
      out += sql.substr(0, quote + 1);
      for (const char c : *name) out.append(c == '\'' ? 2 : 1, c);
    } else {
      out += sql.substr(0, at);
    }
    out += kCast;
    sql.remove_prefix(at + kCast.size());
  }
  return out.append(sql);
}

namespace {

// What stands between the quotes of a constant: numbers of labels, alone or in an array.
std::optional<std::string> LabelsOf(std::string_view stored, const UserType& type, bool is_array) {
  const Oid element = is_array ? type.info.oid : oid::kInvalid;
  const Oid oid = is_array ? type.array.oid : type.info.oid;
  if (FindEnum(type.info.oid) == nullptr) return std::nullopt;
  const auto numbers = ParseText({is_array ? ArrayTypeOf(oid::kInt8) : oid::kInt8, -1}, stored, FormatContext());
  if (!numbers.ok()) return std::nullopt;
  if (!is_array) return FormatText(oid, *numbers, FormatContext());
  Array array = Array::Unpack(*numbers);
  array.element = element;
  return FormatText(oid, array.Pack(), FormatContext());
}

}  // namespace

std::string TypeNameOnPath(Oid type, const std::vector<std::string>& path) {
  const UserType* const made = FindUserType(type);
  if (made == nullptr) return std::string(TypeName(type));
  const bool is_visible = made->schema == "pg_temp" || std::ranges::find(path, made->schema) != path.end();
  return (is_visible ? "" : QuoteIdent(made->schema) + ".") + QuoteIdent(made->name) +
         (made->info.oid == type ? "" : "[]");
}

std::string WithTypeNames(std::string_view sql, const std::vector<std::string>* path) {
  constexpr std::string_view kBegin = "pg_type.\"";
  const std::string with_attributes = WithAttributeNames(WithUnqualifiedObjects(sql));
  sql = with_attributes;
  if (IsUncastRow(sql)) sql = sql.substr(0, sql.rfind("::")).substr(kUncastRow.size());
  std::string out;
  for (size_t at = sql.find(kBegin); at != std::string_view::npos; at = sql.find(kBegin)) {
    const size_t digits = at + kBegin.size();
    Oid oid = 0;
    const char* const end = std::from_chars(sql.data() + digits, sql.data() + sql.size(), oid).ptr;
    const UserType* const type = FindUserType(oid);
    const size_t behind = size_t(end - sql.data()) + 1;
    std::string_view before = sql.substr(0, at);
    if (type == nullptr || behind > sql.size()) {
      out += sql.substr(0, digits);
      sql.remove_prefix(digits);
      continue;
    }
    const bool is_array = sql.substr(behind).starts_with("[]");
    if (before.ends_with("'::")) {
      const size_t close = before.size() - 3;
      const size_t open = before.substr(0, close).rfind('\'');
      const auto labels = open == std::string_view::npos
                              ? std::nullopt
                              : LabelsOf(before.substr(open + 1, close - open - 1), *type, is_array);
      if (labels) {
        out += before.substr(0, open + 1);
        for (const char c : *labels) out.append(c == '\'' ? 2 : 1, c);
        before = before.substr(close);
      }
    }
    out += before;
    out += path != nullptr ? TypeNameOnPath(oid, *path) : type->sql_name;
    sql.remove_prefix(behind);
  }
  return out.append(sql);
}

}  // namespace orrery::sql
