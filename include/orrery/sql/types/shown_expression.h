// Stored expressions as PostgreSQL shows them: pg_get_expr, pg_get_indexdef, `\d`. Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace orrery::sql {

// kAll: around every operation. kPretty: only where the meaning needs them, and a few that PostgreSQL is fond of.
enum class Parentheses : uint8_t { kAll, kPretty };

// `sql` is an expression as ExprToSql writes it, or a list of them with commas. Other text comes back as it is.
std::string ShowExpression(std::string_view sql, Parentheses parentheses);
// Whether it is a call and nothing else: an index part that needs no parentheses around it.
bool IsBareCall(std::string_view sql);
// A text that is equal for stored expressions that differ only in the syntax of calls, as TRIM and btrim do.
std::string ComparableExpression(std::string_view sql);
inline bool IsSameExpression(std::string_view a, std::string_view b) {
  return a == b || ComparableExpression(a) == ComparableExpression(b);
}

}  // namespace orrery::sql
