// CREATE TABLE AS and SELECT INTO: a table with the columns of a query, and then the query's rows.
#include <algorithm>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/parser/parsed_views.h"
#include "orrery/sql/types/collation.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/storage_parameters.h"
#include "sql/binder/ddl/view_ddl_binder.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/expr/constant_parts.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_binder.h"

namespace orrery::sql {

Status ViewDdlBinder::AddResultColumns(const std::vector<ResultColumn>& result, const std::vector<std::string>& names,
                                       TableDescriptor& table) const {
  for (size_t i = 0; i < result.size(); ++i) {
    ColumnDescriptor column;
    column.id = table.next_column_id++;
    column.name = i < names.size() ? names[i] : result[i].name;
    column.type = result[i].type.oid;
    column.typmod = result[i].type.typmod;
    column.collation = result[i].type.collation & ~kExplicitCollation;
    if (column.collation == kUnclearCollation)
      return context_
          .Error("42P22", "no collation was derived for column \"" + column.name + "\" with collatable type " +
                              std::string(TypeName(column.type)))
          .WithHint("Use the COLLATE clause to set the collation explicitly.");
    if (column.collation == kDefaultCollation) column.collation = 0;
    if (table.kind != RelationKind::kView && IsSystemColumn(column.name))
      return context_.Error("42701", "column name \"" + column.name + "\" conflicts with a system column name");
    for (const ColumnDescriptor& other : table.columns)
      if (other.name == column.name)
        return context_.Error("42701", "column \"" + column.name + "\" specified more than once");
    const TypeInfo* const info = FindType(column.type);
    if (!info || info->kind == 'p')
      return context_.Error("42P16",
                            "column \"" + column.name + "\" has pseudo-type " + std::string(TypeName(column.type)));
    table.columns.push_back(std::move(column));
  }
  return OkStatus();
}

StatusOr<BoundDdl> ViewDdlBinder::TableAs(const CreateTableAs& create) {
  ASSIGN_OR_RETURN(Output output, queries_.Select(*create.query, nullptr, Unknowns::kToText));
  if (create.with_data)
    PlanModifiers(*output.root, context_.options().format, output.result);  // the table has what came out
  if (create.columns.size() > output.result.size())
    return context_.Error("42601", "too many column names were specified");
  CreateTableCommand command;
  command.schema = create.table.schema;
  command.if_not_exists = create.if_not_exists;
  command.descriptor.name = create.table.name;
  command.descriptor.on_commit = create.on_commit;
  command.descriptor.unlogged = create.unlogged;
  ASSIGN_OR_RETURN(command.descriptor.options, ReadStorageParameters(create.options));
  const Status fault = AddResultColumns(output.result, create.columns, command.descriptor);
  if (!fault.ok()) {
    ASSIGN_OR_RETURN(const bool is_taken, catalog_.IsTaken(create.table));
    if (!is_taken) return fault;
  }
  AddRowId(command.descriptor);
  return BoundDdl{std::move(command), {}};
}

// An INSERT of what the query gives, whose columns are the table's first ones.
StatusOr<BoundDdl> ViewDdlBinder::RowsOf(Output output, const TablePtr& table) {
  std::vector<ExprPtr> exprs;
  for (size_t i = 0; i < table->columns().size(); ++i) {
    const ColumnDescriptor& column = table->columns()[i];
    if (i >= output.result.size()) {
      exprs.push_back(MakeConstant(column.full_type(), Datum()));
      continue;
    }
    const RelationColumn& from = output.root->columns[i];
    ASSIGN_OR_RETURN(ExprPtr value, coercer_.Assign(MakeColumn(from.id, from.type, from.name), column, -1));
    exprs.push_back(std::move(value));
  }
  BoundInsert insert;
  insert.table = table;
  insert.input = rows_.FullRow(*table, std::move(output.root), std::move(exprs));
  for (size_t i = 0; i < table->columns().size(); ++i) insert.new_row.push_back(context_.NewColumn());
  ASSIGN_OR_RETURN(insert.rules, rows_.RowRules(table, insert.new_row, RowBinder::RowChange::kWrite));
  auto rows = std::make_shared<BoundStatement>();
  rows->command = "INSERT";
  rows->node = std::move(insert);
  rows->constant_errors = FindConstantErrors(rows->node, context_.options().format);
  RETURN_IF_ERROR(context_.FinishParameters(*rows));
  rows->uses = std::move(context_.uses());
  rows->privileges = context_.required().Take();
  rows->functions = context_.required().Calls();
  rows->made_for = context_.policies().made_for;
  rows->cacheable = false;
  BoundDdl out;
  out.rows = std::move(rows);
  return out;
}

}  // namespace orrery::sql
