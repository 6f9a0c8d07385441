// Queries as SQL text, in the words and lines of PostgreSQL's ruleutils.c: what descriptors of views keep, and what
// pg_get_viewdef() shows of it. Pure functions.
//
// A kept query says all that the binder has found out: columns by their tables, casts, names of results; relations with
// rows of their own by id, so that they may be called otherwise: "#"."16384". A policy's condition with a subquery is
// kept as the one result of such a query over its table.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/parser/parsed_query.h"
#include "orrery/sql/types/shown_expression.h"

namespace orrery::sql {

// The schema of relations in kept queries: no other has this name there.
inline constexpr std::string_view kRelationsById = "#";

// Among the columns that a view needs of a table: its primary key, by which it reads columns that it does not group by.
inline constexpr uint32_t kPrimaryKeyPart = UINT32_MAX;
// The only part in the dependency record of a relation that nothing but rules use.
inline constexpr uint32_t kRulesPart = UINT32_MAX - 1;
// Another constraint with an index is this plus the id of the index.
inline constexpr uint32_t kConstraintParts = 0x8000'0000;

struct QueryStyle {
  bool kept = false;  // for a descriptor: BETWEEN and IN as they are
  Parentheses parentheses = Parentheses::kAll;
  // Lines are broken where they would be longer, but for 0: at every column and table. −1: never.
  int line_size = 0;
  std::vector<std::string> columns = {};  // what the results are called; empty: as the query says
  // The name of a relation by id; its schema is empty where nobody needs it.
  std::function<std::optional<ParsedTableName>(DescriptorId)> relation = nullptr;
  // Whether the operators of an extension need no schema.
  std::function<bool(std::string_view extension)> is_visible = nullptr;
  bool omits_sole_relation = false;  // before the columns of an outermost query that reads only that relation
  bool spells_system_user = false;   // as a keyword, which it is since PostgreSQL 16
};
std::string QueryText(const ParsedSelect& query, const QueryStyle& style);
std::string ExpressionText(const ParsedExpr& expression, const QueryStyle& style);

// Of a table's stored expression: whether it is a kept query.
bool IsKeptQuery(std::string_view sql);
// The relations that a kept query reads, and those that it or a stored expression has as constants of regclass.
std::vector<DescriptorId> RelationsNamedBy(std::string_view sql);
// Whether it is a kept query that cannot do without that column.
bool ReadsColumn(std::string_view sql, const TableDescriptor& relation, uint32_t column);

// The tree of a stored query, for its structure alone: ReadStoredQuery resolves what it refers to.
StatusOr<ParsedSelectPtr> ParseQuery(std::string_view sql);

}  // namespace orrery::sql
