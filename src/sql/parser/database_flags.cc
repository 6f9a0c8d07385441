#include "sql/parser/database_flags.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/parser/parsed_names.h"

namespace orrery::sql {

ParsedNode AlterDatabaseOr(ParsedNode statement) {
  if (!std::holds_alternative<ParsedUpdate>(statement)) return statement;
  const ParsedUpdate& update = std::get<ParsedUpdate>(statement);
  using Kind = ParsedExpr::Kind;
  using Names = std::vector<std::string>;
  const ParsedExpr* const where = update.where.get();
  if (update.table.name != "pg_database" || (!update.table.schema.empty() && update.table.schema != "pg_catalog") ||
      !update.ctes.empty() || !update.from.empty() || !update.returning.empty())
    return statement;
  if (where == nullptr || where->kind != Kind::kOperator || where->names != Names{"="} || where->args.size() != 2 ||
      where->args[0]->kind != Kind::kColumn || where->args[0]->names != Names{"datname"} ||
      where->args[1]->kind != Kind::kString)
    return statement;
  AlterDatabase alter{where->args[1]->text, {}};
  for (const ParsedAssignment& set : update.set) {
    const bool is_template = set.column == "datistemplate";
    if ((!is_template && set.column != "datallowconn") || !set.expr || !set.steps.empty()) return statement;
    if (set.expr->kind != Kind::kBoolean && set.expr->kind != Kind::kString) return statement;
    std::string value = set.expr->kind == Kind::kString ? set.expr->text : set.expr->integer != 0 ? "t" : "f";
    if (value == "t" || value == "f") value = value == "t" ? "true" : "false";
    alter.options.push_back({is_template ? "is_template" : "allow_connections", value, true});
  }
  return std::make_shared<const NameStatement>(NameStatement{.command = "UPDATE", .action = std::move(alter)});
}

}  // namespace orrery::sql
