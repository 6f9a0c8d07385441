// The dispatch of schema changes, CREATE TABLE and RENAME.
#include <algorithm>

#include "orrery/sql/catalog/names.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/ddl_binder.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/ddl/grant_binder.h"
#include "sql/binder/ddl/index_binder.h"
#include "sql/binder/ddl/sequence_binder.h"
#include "sql/binder/ddl/storage_parameters.h"
#include "sql/binder/ddl/type_ddl_binder.h"
#include "sql/binder/ddl/typed_tables.h"

namespace orrery::sql {

namespace {

std::vector<TableName> Names(const std::vector<ParsedTableName>& names) {
  std::vector<TableName> out;
  for (const ParsedTableName& name : names) out.push_back({name.schema, name.name, name.only});
  return out;
}

std::vector<const ParsedConstraint*> AllConstraintsOf(const ParsedCreateTable& create) {
  std::vector<const ParsedConstraint*> out;
  for (const ParsedColumnDefinition& parsed : create.columns)
    for (const ParsedConstraint& constraint : parsed.constraints) out.push_back(&constraint);
  for (const ParsedConstraint& constraint : create.constraints) out.push_back(&constraint);
  return out;
}

}  // namespace

StatusOr<BoundNode> DdlBinder::Node(const ParsedStatement& statement) {
  const ParsedNode& node = statement.node;
  if (const auto* create = std::get_if<ParsedCreateTable>(&node)) return CreateTable(*create);
  if (const auto* alter = std::get_if<ParsedAlterTable>(&node)) return AlterTable(*alter);
  if (const auto* create = std::get_if<ParsedCreateSequence>(&node)) return sequences_.Create(*create);
  if (const auto* alter = std::get_if<ParsedAlterSequence>(&node)) return sequences_.Alter(*alter);
  if (const auto* drop = std::get_if<ParsedDropSequence>(&node)) return SequenceBinder::Drop(*drop);
  if (const auto* drop = std::get_if<ParsedDropTable>(&node))
    return BoundNode(BoundDdl{DropTablesCommand{Names(drop->tables), drop->if_exists, drop->cascade}, {}});
  if (const auto* drop = std::get_if<ParsedDropIndex>(&node))
    return BoundNode(BoundDdl{DropIndexesCommand{Names(drop->indexes), drop->if_exists, drop->cascade}, {}});
  if (const auto* create = std::get_if<ParsedCreateIndex>(&node)) return indexes_.CreateIndex(*create);
  if (const auto* alter = std::get_if<ParsedAlterIndex>(&node)) return indexes_.AlterIndex(*alter);
  if (const auto* reindex = std::get_if<ParsedReindex>(&node)) return indexes_.Reindex(*reindex);
  if (const auto* truncate = std::get_if<ParsedTruncate>(&node))
    return BoundNode(
        BoundDdl{TruncateTablesCommand{Names(truncate->tables), truncate->cascade, truncate->restart_identity}, {}});
  if (const auto* rename = std::get_if<ParsedRename>(&node)) return Rename(*rename);
  if (const auto* roles = std::get_if<RoleStatementPtr>(&node)) return BoundNode(BoundDdl{*roles, {}});
  if (const auto* grants = std::get_if<GrantStatementPtr>(&node)) return grants_.Grants(*grants);
  if (const auto* names = std::get_if<NameStatementPtr>(&node)) return BoundNode(BoundDdl{*names, {}});
  if (const auto* types = std::get_if<TypeStatementPtr>(&node)) return types_.Types(*types);
  return BoundNode(BoundUtility{});  // statements about views are bound only by NextStep
}

StatusOr<BoundNode> DdlBinder::CreateTable(const ParsedCreateTable& create) {
  const std::string& schema = create.table.schema;
  if (!schema.empty() && schema != "pg_temp" && !context_.options().catalog.FindSchema(schema))
    return context_.Error("3F000", "schema \"" + schema + "\" does not exist", create.table.position);
  CreateTableCommand command;
  command.schema = create.table.schema;
  command.if_not_exists = create.if_not_exists;
  const Status fault = Define(create, command);
  if (!fault.ok()) {
    ASSIGN_OR_RETURN(const bool is_taken, catalog_.IsTaken(create.table));
    if (!is_taken || !create.if_not_exists) return fault;
  }
  return BoundNode(BoundDdl{std::move(command), {}});
}

Status DdlBinder::Define(const ParsedCreateTable& create, CreateTableCommand& command) {
  context_.mode().folds = false;
  TableDescriptor& table = command.descriptor;
  table.name = create.table.name;
  table.on_commit = create.on_commit;
  ASSIGN_OR_RETURN(table.options, ReadStorageParameters(create.options));
  table.unlogged = create.unlogged;
  RETURN_IF_ERROR(InheritColumns(create, command));
  RETURN_IF_ERROR(DefineTypedTable(context_, create, table));
  auto like = create.likes.begin();
  const auto add_likes = [&](size_t column) -> Status {
    for (; like != create.likes.end() && like->column <= column; ++like) RETURN_IF_ERROR(LikeColumns(*like, command));
    return OkStatus();
  };
  for (const ParsedColumnDefinition& parsed : create.columns) {
    RETURN_IF_ERROR(add_likes(size_t(&parsed - create.columns.data())));
    if (create.bound || create.of_type) {
      RETURN_IF_ERROR(PartitionColumnOptions(parsed, table));
      continue;
    }
    ASSIGN_OR_RETURN(ColumnDescriptor column, definitions_.ColumnOf(parsed, table.name));
    ASSIGN_OR_RETURN(std::optional<ColumnSequence> sequence, sequences_.OfColumn(parsed, table.name, column));
    RETURN_IF_ERROR(AddOwnColumn(column, command));
    if (sequence) {
      sequence->column_id = column.id;
      command.sequences.push_back(std::move(*sequence));
    }
  }
  RETURN_IF_ERROR(add_likes(create.columns.size()));
  for (const ParsedColumnDefinition& parsed : create.columns) {
    if (!parsed.generated) continue;
    const auto is_it = [&](const ColumnDescriptor& column) { return column.name == parsed.name; };
    ColumnDescriptor& column = *std::find_if(table.columns.begin(), table.columns.end(), is_it);
    RETURN_IF_ERROR(definitions_.Generate(*parsed.generated, table, column));
  }
  const std::vector<const ParsedConstraint*> constraints = AllConstraintsOf(create);
  using Kind = ParsedConstraint::Kind;
  for (const ParsedConstraint* constraint : constraints) {
    if (constraint->kind != Kind::kPrimaryKey) continue;
    command.choose_key_name = constraint->name.empty() && !constraint->foreign_key.deferrable;
    RETURN_IF_ERROR(indexes_.AddKey(*constraint, table));
  }
  for (const ParsedConstraint* constraint : constraints) {
    if (constraint->kind == Kind::kUnique) {
      ASSIGN_OR_RETURN(IndexDescriptor index, indexes_.UniqueIndex(*constraint, table, IndexBinder::KeyOf::kNewTable));
      if (!IndexBinder::IsRepeated(index, table)) table.indexes.push_back(std::move(index));
    }
    if (constraint->kind == Kind::kExclusion) {
      ASSIGN_OR_RETURN(table.indexes.emplace_back(), indexes_.ExclusionIndex(*constraint, table));
    }
    if (constraint->kind == Kind::kForeignKey) {
      ASSIGN_OR_RETURN(command.foreign_keys.emplace_back(), ForeignKeyOf(*constraint));
      command.foreign_keys.back().options.not_valid = false;  // there are no rows that it might not hold for
    }
    if (constraint->kind == Kind::kCheck) RETURN_IF_ERROR(DefineCheck(*constraint, table));
  }
  RETURN_IF_ERROR(PartitionBy(create, table));
  if (table.primary_key.empty()) AddRowId(table);
  return OkStatus();
}

Status DdlBinder::DefineCheck(const ParsedConstraint& constraint, TableDescriptor& table) {
  StatusOr<std::string> sql = definitions_.CheckSql(*constraint.check, table);
  if (!sql.ok()) return definitions_.Postpones(*constraint.check, sql.status()) ? OkStatus() : sql.status();
  std::string name = constraint.name.empty() ? ChooseCheckName(table, *sql) : constraint.name;
  for (const CheckDescriptor& other : table.checks)
    if (other.name == name)
      return context_.Error("42710", "check constraint \"" + name + "\" already exists", constraint.position);
  table.checks.push_back({.name = std::move(name), .sql = std::move(*sql), .no_inherit = constraint.no_inherit});
  return OkStatus();
}

// The second step of CREATE TABLE. The table is empty, so its checks need no validation.
StatusOr<std::optional<BoundDdl>> DdlBinder::AddPostponed(const ParsedCreateTable& create, SchemaSteps& steps) {
  context_.mode().folds = false;
  const std::vector<const ParsedExpr*> postponed = std::exchange(steps.postponed, {});
  const Table& table = *steps.made;
  AlterTableCommand command{.table = {table.schema_name, table.name()}};
  for (const ParsedColumnDefinition& parsed : create.columns) {
    if (std::ranges::count(postponed, parsed.default_value.get()) == 0) continue;
    const ColumnDescriptor& column = table.columns()[size_t(table.FindColumn(parsed.name))];
    ASSIGN_OR_RETURN(std::string sql, definitions_.DefaultSql(parsed.default_value, column));
    command.actions.emplace_back(AlterColumnCommand{.name = parsed.name, .default_sql = std::move(sql)});
  }
  for (const ParsedConstraint* const constraint : AllConstraintsOf(create)) {
    if (std::ranges::count(postponed, constraint->check.get()) == 0) continue;
    ASSIGN_OR_RETURN(std::string sql, definitions_.CheckSql(*constraint->check, table.descriptor));
    command.actions.emplace_back(
        AddCheckCommand{{.name = constraint->name, .sql = std::move(sql), .no_inherit = constraint->no_inherit}});
  }
  return std::optional(BoundDdl{std::move(command), {}});
}

StatusOr<BoundNode> DdlBinder::Rename(const ParsedRename& rename) {
  using Kind = ParsedRename::Kind;
  const TableName name{rename.table.schema, rename.table.name, rename.table.only};
  if (rename.kind == Kind::kIndex) {
    AlterIndexCommand command{.index = name, .if_exists = rename.if_exists, .new_name = rename.new_name};
    return BoundNode(BoundDdl{std::move(command), {}});
  }
  RenameCommand command{.table = name, .if_exists = rename.if_exists, .new_name = rename.new_name};
  if (rename.kind == Kind::kConstraint) command.constraint = rename.old_name;
  if (rename.kind == Kind::kColumn) {
    if (IsSystemColumn(rename.old_name))
      return context_.Error("0A000", "cannot rename system column \"" + rename.old_name + "\"");
    if (IsSystemColumn(rename.new_name))
      return context_.Error("42701", "column name \"" + rename.new_name + "\" conflicts with a system column name");
    command.column = rename.old_name;
  }
  return BoundNode(BoundDdl{std::move(command), {}});
}

}  // namespace orrery::sql
