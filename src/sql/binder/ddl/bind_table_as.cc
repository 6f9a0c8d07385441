// CREATE TABLE AS and SELECT INTO: a table with the columns of a query, and then the query's rows. LIKE: columns of
// other tables.
#include <algorithm>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parsed_views.h"
#include "sql/binder/ddl/storage_parameters.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/expr/constant_parts.h"
#include "sql/binder/schema_binder.h"

namespace orrery::sql {

Status SchemaBinder::AddResultColumns(const std::vector<ResultColumn>& result, const std::vector<std::string>& names,
                                      TableDescriptor& table) const {
  for (size_t i = 0; i < result.size(); ++i) {
    ColumnDescriptor column;
    column.id = table.next_column_id++;
    column.name = i < names.size() ? names[i] : result[i].name;
    column.type = result[i].type.oid;
    column.typmod = result[i].type.typmod;
    column.collation = result[i].type.collation & ~kExplicitCollation;
    if (column.collation == kUnclearCollation)
      return Error("42P22", "no collation was derived for column \"" + column.name + "\" with collatable type " +
                                std::string(TypeName(column.type)))
          .WithHint("Use the COLLATE clause to set the collation explicitly.");
    if (column.collation == kDefaultCollation) column.collation = 0;
    if (IsSystemColumn(column.name))
      return Error("42701", "column name \"" + column.name + "\" conflicts with a system column name");
    for (const ColumnDescriptor& other : table.columns)
      if (other.name == column.name) return Error("42701", "column \"" + column.name + "\" specified more than once");
    const TypeInfo* const info = FindType(column.type);
    if (!info || info->kind == 'p')
      return Error("42P16", "column \"" + column.name + "\" has pseudo-type " + std::string(TypeName(column.type)));
    table.columns.push_back(std::move(column));
  }
  return OkStatus();
}

StatusOr<BoundDdl> SchemaBinder::TableAs(const CreateTableAs& create) {
  ASSIGN_OR_RETURN(Output output, Select(*create.query, nullptr, Unknowns::kToText));
  if (create.with_data) PlanModifiers(*output.root, options_.format, output.result);  // the table has what came out
  if (create.columns.size() > output.result.size()) return Error("42601", "too many column names were specified");
  CreateTableCommand command;
  command.schema = create.table.schema;
  command.if_not_exists = create.if_not_exists;
  command.descriptor.name = create.table.name;
  command.descriptor.on_commit = create.on_commit;
  ASSIGN_OR_RETURN(command.descriptor.options, ReadStorageParameters(create.options));
  const Status fault = AddResultColumns(output.result, create.columns, command.descriptor);
  if (!fault.ok()) {
    ASSIGN_OR_RETURN(const bool is_taken, IsTaken(create.table));
    if (!is_taken) return fault;
  }
  AddRowId(command.descriptor);
  return BoundDdl{std::move(command), {}};
}

// An INSERT of what the query gives, whose columns are the table's first ones.
StatusOr<BoundDdl> SchemaBinder::RowsOf(Output output, const TablePtr& table) {
  std::vector<ExprPtr> exprs;
  for (size_t i = 0; i < table->columns().size(); ++i) {
    const ColumnDescriptor& column = table->columns()[i];
    if (i >= output.result.size()) {
      exprs.push_back(MakeConstant(column.full_type(), Datum()));
      continue;
    }
    const RelationColumn& from = output.root->columns[i];
    ASSIGN_OR_RETURN(ExprPtr value, Assign(MakeColumn(from.id, from.type, from.name), column, -1));
    exprs.push_back(std::move(value));
  }
  BoundInsert insert;
  insert.table = table;
  insert.input = FullRow(*table, std::move(output.root), std::move(exprs));
  for (size_t i = 0; i < table->columns().size(); ++i) insert.new_row.push_back(NewColumn());
  ASSIGN_OR_RETURN(insert.rules, RowRules(table, insert.new_row, RowChange::kWrite));
  auto rows = std::make_shared<BoundStatement>();
  rows->command = "INSERT";
  rows->node = std::move(insert);
  rows->constant_errors = FindConstantErrors(rows->node, options_.format);
  RETURN_IF_ERROR(FinishParameters(*rows));
  rows->uses = std::move(uses_);
  rows->privileges = required_.Take();
  rows->functions = required_.functions();
  rows->made_for = policies_.made_for;
  rows->cacheable = false;
  BoundDdl out;
  out.rows = std::move(rows);
  return out;
}

// ---- LIKE

StatusOr<TablePtr> SchemaBinder::LikeTable(const ParsedLike& like) {
  ASSIGN_OR_RETURN(TablePtr table, FindTable(like.table));
  if (table->is_sequence()) {
    return Error("42809", "relation \"" + table->name() + "\" is invalid in LIKE clause", like.table.position)
        .WithDetail("This operation is not supported for sequences.");
  }
  if (options_.role == 0 || options_.role == kRoleOid) return table;
  ASSIGN_OR_RETURN(const AccessPtr access, options_.catalog.FindAccess(context_));
  const bool may_read = access->IsSuperuser(options_.role) ||
                        (TablePrivileges(*access, options_.role, *table).held & privilege::kSelect) != 0;
  if (!may_read) return PermissionDenied(KindName(*table), table->name());
  return table;
}

namespace {

SequenceOptions OptionsOfSequence(const SequenceDescriptor& s) {
  SequenceOptions out;
  out.type = s.type;
  out.increment = s.increment;
  out.min = SequenceOptions::Limit{s.min};
  out.max = SequenceOptions::Limit{s.max};
  out.start = s.start;
  out.cache = s.cache;
  out.cycle = s.cycle;
  return out;
}

}  // namespace

Status SchemaBinder::LikeColumns(const ParsedLike& like, CreateTableCommand& command) {
  ASSIGN_OR_RETURN(const TablePtr from, LikeTable(like));
  TableDescriptor& table = command.descriptor;
  const size_t first = table.columns.size();
  for (const ColumnDescriptor& column : from->columns()) {
    if (column.hidden) continue;
    for (const ColumnDescriptor& other : table.columns)
      if (other.name == column.name) return Error("42701", "column \"" + column.name + "\" specified more than once");
    ColumnDescriptor& copy = table.columns.emplace_back();
    copy.id = table.next_column_id++;
    copy.name = column.name;
    copy.type = column.type;
    copy.typmod = column.typmod;
    copy.collation = column.collation;
    copy.not_null = column.not_null;
    ColumnTuning tuning;
    if (column.tuning && like.storage) tuning.storage = column.tuning->storage;
    if (column.tuning && like.compression) tuning.compression = column.tuning->compression;
    if (tuning != ColumnTuning()) copy.tuning = std::move(tuning);
    const bool is_stored = column.generated == Generated::kStored;
    if (column.default_sql && !column.is_identity() && (is_stored ? like.generated : like.defaults)) {
      copy.default_sql = column.default_sql;
      copy.generated = column.generated;
    }
    if (!column.is_identity() || !like.identity) continue;
    copy.generated = column.generated;
    ColumnSequence& sequence = command.sequences.emplace_back();
    sequence.column_id = copy.id;
    for (const DescriptorId id : column.sequences) {
      ASSIGN_OR_RETURN(const TableUse use, options_.catalog.FindTableById(context_, id));
      if (use.table && use.table->descriptor.sequence.identity)
        sequence.options = OptionsOfSequence(use.table->descriptor.sequence);
    }
  }
  const size_t first_index = table.indexes.size();
  RETURN_IF_ERROR(LikeConstraints(like, *from, first, table));
  if (like.comments) {
    CopiedComments& copied = command.comments.emplace_back();
    copied.from = from->id();
    size_t next = first;
    for (const ColumnDescriptor& column : from->columns())
      if (!column.hidden) copied.columns.emplace_back(column.id, table.columns[next++].id);
    for (size_t i = first_index; i < table.indexes.size(); ++i)
      copied.indexes.emplace_back(from->descriptor.indexes[i - first_index].id, i);
  }
  if (like.indexes && from->has_primary_key()) command.choose_key_name = true;
  return OkStatus();
}

// Expressions name columns alone, which are called as they were. Indexes get names of their own.
Status SchemaBinder::LikeConstraints(const ParsedLike& like, const Table& from, size_t first,
                                     TableDescriptor& table) const {
  if (like.constraints) {
    for (const CheckDescriptor& check : from.descriptor.checks) {
      CheckDescriptor& copy = table.checks.emplace_back(CheckDescriptor{check.name, check.sql});
      if (like.comments) copy.comment = check.comment;
    }
  }
  if (!like.indexes) return OkStatus();
  const auto id_of = [&](uint32_t column) -> uint32_t {
    const int ordinal = from.OrdinalOfId(column);
    return ordinal < 0 ? 0 : table.columns[first + size_t(ordinal)].id;
  };
  if (from.has_primary_key() && !table.primary_key.empty())
    return Error("42P16", "multiple primary keys for table \"" + table.name + "\" are not allowed");
  if (from.has_primary_key()) {
    table.primary_key_name = table.name + "_pkey";
    for (const KeyColumn& part : from.descriptor.primary_key)
      table.primary_key.push_back({.column_id = id_of(part.column_id), .direction = part.direction});
  }
  for (IndexDescriptor index : from.descriptor.indexes) {
    if (index.constraint == IndexConstraint::kPrimaryKey && !PrimaryKeyColumns(table).empty())
      return Error("42P16", "multiple primary keys for table \"" + table.name + "\" are not allowed");
    index.id = {};
    index.number = 0;
    index.name.clear();
    index.marks = {};
    for (IndexPart& part : index.parts) {
      part.statistics.reset();
      if (part.column_id != 0) part.column_id = id_of(part.column_id);
    }
    for (uint32_t& column : index.included) column = id_of(column);
    table.indexes.push_back(std::move(index));
  }
  return OkStatus();
}

}  // namespace orrery::sql
