#include "orrery/sql/catalog/stored_statements.h"

#include <absl/strings/str_replace.h>

#include <utility>
#include <variant>

#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/quoted_identifiers.h"
#include "sql/catalog/deparse/query_writer.h"
#include "sql/catalog/query_walker.h"

namespace orrery::sql {
namespace {

StatusOr<ParsedStatement> ParseStoredStatement(std::string_view sql, DescriptorId rule_of = {}) {
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> statements, Parse(sql, {.in_routine = !rule_of, .is_stored = true}));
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
  ChangeClauses out{&merge.ctes, &merge.table, &merge.alias, {&merge.source, 1}, &merge.on, &merge.returning};
  out.actions = merge.actions;
  return out;
}

StatusOr<std::string> WriteStoredStatement(ParsedNode& statement, const RelationLookup& lookup, DescriptorId rule_of) {
  std::vector<PartId> parts;
  RETURN_IF_ERROR(ReferByIds(statement, lookup, parts, rule_of));
  const QueryStyle style{.kept = true};
  QueryWriter writer(style);
  writer.BodyStatement(statement);
  return StoredQueryHeader(QueryForm::kIds, parts) + writer.Take();
}

StatusOr<ParsedStatement> ReadStoredStatement(std::string_view sql, const RelationLookup& lookup,
                                              DescriptorId rule_of) {
  ASSIGN_OR_RETURN(ParsedStatement statement, ParseStoredStatement(sql, rule_of));
  RETURN_IF_ERROR(ReferByNames(statement.node, lookup, nullptr, rule_of));
  return statement;
}

StatusOr<std::string> StoredBodyText(const RoutineDescriptor& routine, const RelationLookup& lookup, QueryStyle style) {
  const bool is_atomic = routine.body.starts_with('b') || routine.body.starts_with('B');
  if (!is_atomic) style.line_size = -1;
  std::string out;
  for (const std::string& sql : routine.statements) {
    ASSIGN_OR_RETURN(ParsedStatement statement, ParseStoredStatement(sql));
    RETURN_IF_ERROR(ReferByNames(statement.node, lookup, &routine, {}));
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

StatusOr<std::string> StoredRuleText(const RuleDescriptor& rule, DescriptorId relation, const RelationLookup& lookup,
                                     const QueryStyle& style) {
  const auto text_of = [&](const std::string& sql) -> StatusOr<std::string> {
    const RoutineDescriptor no_parameters;
    ASSIGN_OR_RETURN(ParsedStatement statement, ParseStoredStatement(sql, relation));
    RETURN_IF_ERROR(ReferByNames(statement.node, lookup, &no_parameters, relation));
    QueryWriter writer(style);
    if (&sql == &rule.condition_sql) writer.Expression(*std::get<ParsedSelectPtr>(statement.node)->where);
    else writer.RuleStatement(statement.node);
    return writer.Take();
  };
  std::string out;
  if (!rule.condition_sql.empty()) {
    ASSIGN_OR_RETURN(const std::string condition, text_of(rule.condition_sql));
    out = "\n   WHERE " + condition;
  }
  out += rule.is_instead ? " DO INSTEAD " : " DO ";
  const bool is_list = rule.commands.size() > 1;
  out += is_list ? "(" : rule.commands.empty() ? "NOTHING" : "";
  for (const RuleCommand& command : rule.commands) {
    if (command.sql.empty() && out.back() == ' ') out.pop_back();
    ASSIGN_OR_RETURN(const std::string text,
                     command.sql.empty() ? "\n NOTIFY " + QuoteIdentifier(command.channel) : text_of(command.sql));
    out += text;
    if (!command.payload.empty()) out += ", '" + absl::StrReplaceAll(command.payload, {{"'", "''"}}) + "'";
    if (is_list) out += ";\n";
  }
  return out + (is_list ? ");" : ";");
}

}  // namespace orrery::sql
