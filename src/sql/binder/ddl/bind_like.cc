// CREATE TABLE … (LIKE …): copies the columns of another table and, on request, its constraints and indexes.
#include <utility>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/type_names.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/ddl_binder.h"
#include "sql/binder/ddl/storage_parameters.h"

namespace orrery::sql {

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

TablePtr TableOfAttributes(const TypeDescriptor& type) {
  TableDescriptor table;
  table.id = type.relation;
  table.name = type.name;
  for (const TypeAttribute& attribute : type.attributes) {
    const uint32_t id = table.next_column_id++;
    if (!attribute.dropped)
      table.columns.push_back({.id = id,
                               .name = attribute.name,
                               .type = attribute.type,
                               .typmod = attribute.typmod,
                               .collation = attribute.collation});
  }
  return MakeTable(std::move(table), "");
}

}  // namespace

StatusOr<TablePtr> DdlBinder::LikeTable(const ParsedLike& like) {
  auto found = catalog_.FindTable(like.table);
  if (found.status().sqlstate() == "42P01") {
    ParsedTypeName name;
    name.names = {like.table.schema, like.table.name};
    ASSIGN_OR_RETURN(const Oid oid, catalog_.MadeType(name));
    ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
    const TypeDescriptor* const type = access->FindType(DescriptorId(oid));
    if (type != nullptr && type->kind == UserTypeKind::kComposite) return TableOfAttributes(*type);
  }
  ASSIGN_OR_RETURN(TablePtr table, std::move(found));
  if (table->is_sequence()) {
    return context_.Error("42809", "relation \"" + table->name() + "\" is invalid in LIKE clause", like.table.position)
        .WithDetail("This operation is not supported for sequences.");
  }
  if (context_.options().role == 0 || context_.options().role == kRoleOid) return table;
  ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
  const bool may_read = access->IsSuperuser(context_.options().role) ||
                        (TablePrivileges(*access, context_.options().role, *table).held & privilege::kSelect) != 0;
  if (!may_read) return PermissionDenied(KindName(*table), table->name());
  return table;
}

Status DdlBinder::LikeColumns(const ParsedLike& like, CreateTableCommand& command) {
  ASSIGN_OR_RETURN(const TablePtr from, LikeTable(like));
  TableDescriptor& table = command.descriptor;
  for (const ColumnDescriptor& column : from->columns()) {
    if (column.hidden) continue;
    if (IsSystemColumn(column.name))  // a view can have such a column
      return context_.Error("42701", "column name \"" + column.name + "\" conflicts with a system column name");
    ColumnDescriptor copy;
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
    if (column.is_identity() && like.identity) copy.generated = column.generated;
    RETURN_IF_ERROR(AddOwnColumn(copy, command));
    if (!copy.is_identity()) continue;
    ColumnSequence& sequence = command.sequences.emplace_back();
    sequence.column_id = copy.id;
    sequence.options.type = copy.type;
    const ColumnDescriptor* owner = &column;
    for (TablePtr at = from; owner->inherits_identity;) {
      ASSIGN_OR_RETURN(at, catalog_.UseTable(at->descriptor.parents.at(0)));  // the statement keeps the table
      owner = &at->columns().at(size_t(at->FindColumn(column.name)));
    }
    for (const DescriptorId id : owner->sequences) {
      ASSIGN_OR_RETURN(const TableUse use, context_.options().catalog.FindTableById(context_.runtime_context(), id));
      if (use.table && use.table->descriptor.sequence.identity)
        sequence.options = OptionsOfSequence(use.table->descriptor.sequence);
    }
  }
  const size_t first_index = table.indexes.size();
  RETURN_IF_ERROR(LikeConstraints(like, *from, table));
  if (like.comments) {
    CopiedComments& copied = command.comments.emplace_back();
    copied.from = from->id();
    for (const ColumnDescriptor& column : from->columns())
      if (!column.hidden)
        copied.columns.emplace_back(column.id,
                                    std::ranges::find(table.columns, column.name, &ColumnDescriptor::name)->id);
    for (size_t i = first_index; i < table.indexes.size(); ++i)
      copied.indexes.emplace_back(from->descriptor.indexes[i - first_index].id, i);
  }
  if (like.indexes && from->has_primary_key()) command.choose_key_name = true;
  return OkStatus();
}

// Expressions use unqualified column names, which are unchanged. Indexes get new names.
Status DdlBinder::LikeConstraints(const ParsedLike& like, const Table& from, TableDescriptor& table) const {
  const auto has_row = [](const std::string& sql) { return !WholeRowIn(sql).empty(); };
  const auto indexes_row = [&](const IndexDescriptor& index) {
    return has_row(index.predicate_sql) || std::ranges::any_of(index.parts, has_row, &IndexPart::expression_sql);
  };
  if ((like.constraints && std::ranges::any_of(from.descriptor.checks, has_row, &CheckDescriptor::sql)) ||
      (like.indexes && std::ranges::any_of(from.descriptor.indexes, indexes_row)))
    return context_.Error("0A000", "cannot convert whole-row table reference");
  if (like.constraints) {
    for (const CheckDescriptor& check : from.descriptor.checks) {
      CheckDescriptor& copy = table.checks.emplace_back(CheckDescriptor{check.name, check.sql});
      copy.no_inherit = check.no_inherit;
      if (like.comments) copy.comment = check.comment;
    }
  }
  const auto id_of = [&](uint32_t column) -> uint32_t {
    const int ordinal = from.OrdinalOfId(column);
    return ordinal < 0
               ? 0
               : std::ranges::find(table.columns, from.columns()[size_t(ordinal)].name, &ColumnDescriptor::name)->id;
  };
  for (StatisticsObject object : like.statistics ? from.descriptor.statistics : std::vector<StatisticsObject>()) {
    for (uint32_t& column : object.columns) column = id_of(column);
    if (!like.comments) object.comment.clear();
    table.statistics.push_back(std::move(object));
  }
  if (!like.indexes) return OkStatus();
  if (from.has_primary_key() && !table.primary_key.empty())
    return context_.Error("42P16", "multiple primary keys for table \"" + table.name + "\" are not allowed");
  if (from.has_primary_key()) {
    table.primary_key_name = table.name + "_pkey";
    for (const uint32_t id : from.descriptor.primary_key_included) table.primary_key_included.push_back(id_of(id));
    table.primary_key_buckets = from.descriptor.primary_key_buckets;
    for (const KeyColumn& part : from.descriptor.primary_key)
      table.primary_key.push_back({.column_id = id_of(part.column_id), .direction = part.direction});
  }
  for (IndexDescriptor index : from.descriptor.indexes) {
    index.state = IndexState::kPublic;
    if (index.constraint == IndexConstraint::kPrimaryKey && !PrimaryKeyColumns(table).empty())
      return context_.Error("42P16", "multiple primary keys for table \"" + table.name + "\" are not allowed");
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
