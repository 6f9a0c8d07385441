#include "orrery/sql/catalog/stored_statements.h"

#include <utility>
#include <variant>

#include "orrery/sql/parser/parser.h"
#include "sql/catalog/deparse/query_writer.h"
#include "sql/catalog/query_walker.h"

namespace orrery::sql {
namespace {

StatusOr<ParsedStatement> ParseStoredStatement(std::string_view sql) {
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> statements, Parse(sql, {.in_routine = true, .is_stored = true}));
  if (statements.size() != 1 || std::holds_alternative<ParsedUnsupported>(statements[0].node))
    return InternalError("the stored body of a routine is corrupt");
  return std::move(statements[0]);
}

}  // namespace

ChangeClauses ClausesOfChange(const ParsedNode& node) {
  auto& own = const_cast<ParsedNode&>(node);
  if (auto* const s = std::get_if<ParsedInsert>(&own))
    return {.ctes = &s->ctes, .table = &s->table, .alias = &s->alias, .returning = &s->returning, .insert = s};
  if (auto* const s = std::get_if<ParsedUpdate>(&own))
    return {&s->ctes, &s->table, &s->alias, s->from, &s->where, &s->returning, s->set};
  if (auto* const s = std::get_if<ParsedDelete>(&own))
    return {&s->ctes, &s->table, &s->alias, s->from, &s->where, &s->returning};
  if (!std::holds_alternative<MergeStatementPtr>(node)) return {};
  auto& merge = const_cast<MergeStatement&>(*std::get<MergeStatementPtr>(node));
  ChangeClauses out{&merge.ctes, &merge.table, &merge.alias, {&merge.source, 1}, &merge.on};
  out.actions = merge.actions;
  return out;
}

StatusOr<std::string> WriteStoredStatement(ParsedNode& statement, const RelationLookup& lookup) {
  std::vector<PartId> parts;
  RETURN_IF_ERROR(ReferByIds(statement, lookup, parts));
  const QueryStyle style{.kept = true};
  QueryWriter writer(style);
  writer.BodyStatement(statement);
  return StoredQueryHeader(QueryForm::kIds, parts) + writer.Take();
}

StatusOr<ParsedStatement> ReadStoredStatement(std::string_view sql, const RelationLookup& lookup) {
  ASSIGN_OR_RETURN(ParsedStatement statement, ParseStoredStatement(sql));
  RETURN_IF_ERROR(ReferByNames(statement.node, lookup, nullptr));
  return statement;
}

StatusOr<std::string> StoredBodyText(const RoutineDescriptor& routine, const RelationLookup& lookup, QueryStyle style) {
  const bool is_atomic = routine.body.starts_with('b') || routine.body.starts_with('B');
  if (!is_atomic) style.line_size = -1;
  std::string out;
  for (const std::string& sql : routine.statements) {
    ASSIGN_OR_RETURN(ParsedStatement statement, ParseStoredStatement(sql));
    RETURN_IF_ERROR(ReferByNames(statement.node, lookup, &routine));
    QueryWriter writer(style);
    if (sql.ends_with(kWrittenAsReturn)) {
      out += is_atomic ? " RETURN " : "RETURN ";
      writer.Expression(*std::get<ParsedSelectPtr>(statement.node)->targets[0].expr);
    } else {
      writer.BodyStatement(statement.node);
    }
    out += writer.Take() + (is_atomic ? ";\n" : "");
  }
  return is_atomic ? "BEGIN ATOMIC\n" + out + "END" : out;
}

}  // namespace orrery::sql
