#include "sql/binder/ddl/typed_tables.h"

#include <algorithm>

#include "orrery/sql/types/user_types.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/storage_parameters.h"

namespace orrery::sql {
namespace {

Status TakeColumnsOfType(BindContext& context, const ParsedTypeName& name, TableDescriptor& table) {
  ASSIGN_OR_RETURN(const Type resolved, CatalogResolver(context).ResolveType(name));
  const UserType* const type = FindUserType(resolved.oid);
  if (type == nullptr || type->info.oid != resolved.oid || type->info.kind != 'c' || type->relation != oid::kInvalid)
    return context.Error("42809", "type " + FormatType({resolved.oid}) + " is not a composite type");
  table.of_type = resolved.oid;
  for (const UserType::Field& field : type->fields) {
    if (field.dropped) continue;
    if (IsSystemColumn(field.name))
      return context.Error("42701", "column name \"" + field.name + "\" conflicts with a system column name");
    table.columns.push_back({.id = table.next_column_id++,
                             .name = field.name,
                             .type = field.type.oid,
                             .typmod = field.type.typmod,
                             .collation = field.type.collation});
  }
  return OkStatus();
}

}  // namespace

Status DefineTypedTable(BindContext& context, const ParsedCreateTable& create, TableDescriptor& table) {
  if (!create.of_type) return OkStatus();
  for (const ParsedColumnDefinition& column : create.columns) {
    if (column.identity || column.generated) {
      const std::string kind = column.identity ? "identity" : "generated";
      return context.Error("0A000", kind + " columns are not supported on typed tables");
    }
    if (std::ranges::count(create.columns, column.name, &ParsedColumnDefinition::name) > 1)
      return context.Error("42701", "column \"" + column.name + "\" specified more than once");
  }
  return TakeColumnsOfType(context, *create.of_type, table);
}

StatusOr<Oid> BindTableType(BindContext& context, const ParsedAlterTable::Command& command, const Table& table) {
  const std::string quoted = "\"" + table.name() + "\"";
  if (command.kind == ParsedAlterTable::Kind::kNotOfType) {
    if (table.descriptor.of_type == 0) return context.Error("42809", quoted + " is not a typed table");
    return oid::kInvalid;
  }
  if (table.descriptor.kind != RelationKind::kTable) return context.Error("42809", quoted + " is not a table");
  TableDescriptor wanted;
  RETURN_IF_ERROR(TakeColumnsOfType(context, command.column.type, wanted));
  if (!table.descriptor.parents.empty()) return context.Error("42809", "typed tables cannot inherit");
  auto next = wanted.columns.begin();
  for (const ColumnDescriptor& column : table.columns()) {
    if (column.hidden) continue;
    if (next == wanted.columns.end()) return context.Error("42804", "table has extra column \"" + column.name + "\"");
    if (column.name != next->name)
      return context.Error("42804",
                           "table has column \"" + column.name + "\" where type requires \"" + next->name + "\"");
    if (column.full_type() != next->full_type())
      return context.Error("42804", "table " + quoted + " has different type for column \"" + column.name + "\"");
    ++next;
  }
  if (next != wanted.columns.end()) return context.Error("42804", "table is missing column \"" + next->name + "\"");
  return wanted.of_type;
}

Status CheckKeepsTableType(const ParsedAlterTable::Command& command, const Table& table) {
  if (table.descriptor.of_type == 0) return OkStatus();
  const auto cannot = [](const std::string& action) {
    return Status(Code::kInvalidArgument, "42809", "cannot " + action + " typed table");
  };
  switch (command.kind) {
    case ParsedAlterTable::Kind::kAddColumn: return cannot("add column to");
    case ParsedAlterTable::Kind::kDropColumn: return cannot("drop column from");
    case ParsedAlterTable::Kind::kAlterType: return cannot("alter column type of");
    default: return OkStatus();
  }
}

}  // namespace orrery::sql
