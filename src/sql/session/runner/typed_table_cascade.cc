#include "sql/session/runner/typed_table_cascade.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/parser/parsed_types.h"

namespace orrery::sql {
namespace {

bool CascadesToTables(const TypeStatement& statement) {
  if (const auto* const rename = std::get_if<RenameInType>(&statement.action))
    return rename->part == RenameInType::Part::kAttribute && rename->cascade;
  const auto* const alter = std::get_if<AlterAttributes>(&statement.action);
  return alter != nullptr && std::ranges::all_of(alter->commands, &ParsedAlterTable::Command::cascade);
}

ParsedNode SameChangeOfTable(const TypeStatement& statement, const ParsedTableName& table) {
  if (const auto* const rename = std::get_if<RenameInType>(&statement.action))
    return ParsedRename{ParsedRename::Kind::kColumn, table, false, rename->old_name, rename->new_name};
  ParsedAlterTable out{.table = table};
  for (const ParsedAlterTable::Command& from : std::get<AlterAttributes>(statement.action).commands) {
    out.commands.push_back({.kind = from.kind, .name = from.name, .if_exists = from.if_exists, .cascade = true});
    out.commands.back().column = {
        .name = from.column.name, .type = from.column.type, .collation = from.column.collation};
  }
  return out;
}

ParsedNode ChangeOfTableType(const ParsedTableName& table, ParsedAlterTable::Kind kind, const ParsedTypeName& type) {
  ParsedAlterTable out{.table = table};
  out.commands.push_back({.kind = kind, .column = {.type = type}});
  return out;
}

}  // namespace

StatusOr<std::vector<ParsedStatement>> CascadeToTypedTables(const runtime::Context& context, CatalogTxn& catalog,
                                                            RoleId role, const ParsedStatement& statement) {
  std::vector<ParsedStatement> out;
  const auto* const change = std::get_if<TypeStatementPtr>(&statement.node);
  if (change == nullptr || !CascadesToTables(**change)) return out;
  const std::vector<std::string>& names = (*change)->type.names;
  const std::string schema = names.size() > 1 ? names[names.size() - 2] : "";
  ASSIGN_OR_RETURN(const Oid type, FindTypeNamed(context, catalog, role, schema, names.back()));
  ASSIGN_OR_RETURN(const std::vector<TablePtr> all, catalog.ListTables(context));
  std::vector<ParsedTableName> tables;
  for (const TablePtr& table : all) {
    if (type != oid::kInvalid && table->descriptor.of_type == type)
      tables.push_back({.schema = table->schema_name, .name = table->name()});
  }
  if (tables.empty()) return out;
  const auto add = [&](ParsedNode node) {
    out.push_back({statement.source, statement.begin, statement.size, 0, std::move(node), statement.dialect});
  };
  using Kind = ParsedAlterTable::Kind;
  for (const ParsedTableName& table : tables) add(ChangeOfTableType(table, Kind::kNotOfType, {}));
  add(*change);
  for (const ParsedTableName& table : tables) {
    add(SameChangeOfTable(**change, table));
    add(ChangeOfTableType(table, Kind::kOfType, (*change)->type));
  }
  return out;
}

}  // namespace orrery::sql
