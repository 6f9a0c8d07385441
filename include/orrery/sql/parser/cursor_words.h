// What the parser makes of WHERE CURRENT OF and of a cursor's query: expressions of the kind kKeyword, whose texts are
// the parser's own, so that no name a client writes can be mistaken for them.
#pragma once

#include <string>
#include <string_view>

#include "orrery/sql/parser/parsed_expression.h"

namespace orrery::sql {

// names: the cursor.
inline constexpr std::string_view kCurrentOf = "WHERE CURRENT OF";
// The last target of a cursor's query: the keys of the rows that each of its rows is made of, as far as PostgreSQL
// knows them again. They are columns named kRowKeyColumn, which nobody is shown.
inline constexpr std::string_view kRowKeys = "row keys";
inline constexpr std::string_view kRowKeyColumn = "\x01key";
// For a table with descendants, the first has the column number 0 and is the tableoid. The others, which are the keys
// of all members, have these names.
inline std::string FamilyKeyName(const auto& column) {
  return std::string(kRowKeyColumn) + (column.hidden ? '-' : '+') + std::to_string(column.type) + ' ' + column.name;
}

inline bool IsWord(const ParsedExpr& expr, std::string_view word) {
  return expr.kind == ParsedExpr::Kind::kKeyword && expr.text == word;
}

}  // namespace orrery::sql
