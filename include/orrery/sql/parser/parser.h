// Parse: SQL text → ParsedStatements, by the grammar of PostgreSQL 17 with the keywords of 15 (dialect.h). Pure
// and thread-safe. Never crashes on any input: length and nesting are limited.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

// Levels of expressions in each other, as in a chain a + b + c …; more: 54001. A stored expression has parentheses at
// each level, of which the grammar takes fewer than 10,000.
inline constexpr int kExpressionDepthMax = 6000;

struct ParserLimits {
  size_t query_bytes_max = 64u << 20;  // longer: 54000
  int depth_max = 400;                 // of queries, joins and statements in each other; deeper: 54001
  bool in_routine = false;             // sets ParsedExpr::in_routine
  bool is_stored = false;              // sets ParsedExpr::is_stored
};

// The statements of a query string, in order; empty for an empty string. Syntax errors are 42601 with
// PostgreSQL's message and character position.
StatusOr<std::vector<ParsedStatement>> Parse(std::string_view query, const ParserLimits& limits = {});

// One expression, as stored in descriptors (DEFAULT, CHECK). `text` need not outlive the call.
StatusOr<ParsedExprPtr> ParseExpression(std::string_view text, const ParserLimits& limits = {});

// 1-based character position of a byte offset, as error fields have it; 0 for an unknown offset.
int CharacterPosition(std::string_view query, int byte_offset);

// "SELECT", "INSERT", "CREATE TABLE": the command's name, as command tags begin.
std::string_view CommandName(const ParsedNode& node);

// The grammar's words, as pg_get_keywords() lists them.
struct Keyword {
  std::string_view word;
  char category;       // U: unreserved, C: unreserved but no function or type, T: may be one, R: reserved
  bool is_bare_label;  // may name a column without AS
};
std::span<const Keyword> Keywords();

// What a result column or an index's part is called after its expression (PostgreSQL's FigureColname). `strength`: 2 for
// a name of its own, 1 for that of a type or keyword, 0 for none. `subquery` names those of scalar subqueries.
using SubqueryNamer = std::function<std::string(const ParsedSelect&)>;
std::string NameOfExpression(const ParsedExpr& expr, int& strength, const SubqueryNamer& subquery);

// An identifier as SQL text: quoted where it must be.
std::string QuoteIdentifier(std::string_view name);

}  // namespace orrery::sql
