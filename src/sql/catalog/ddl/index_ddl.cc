#include "sql/catalog/ddl/index_ddl.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl/alter_table_ddl.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/foreign_key_ddl.h"
#include "sql/catalog/ddl/table_ddl.h"
#include "sql/catalog/ddl/tuning_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/dependencies/drop_objects.h"
#include "sql/catalog/partitions/inherited_parts.h"
#include "sql/catalog/records.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/writers/residency.h"

namespace orrery::sql {

namespace {

Status NoSuchIndex(const TableName& name) {
  return {Code::kNotFound, "42704", "index \"" + name.name + "\" does not exist"};
}

IndexDescriptor* IndexOf(TableDescriptor& table, DescriptorId id) {
  for (IndexDescriptor& index : table.indexes)
    if (index.id == id) return &index;
  return nullptr;
}

// PostgreSQL keeps long values in a table of their own, which has an index.
bool HasLongValues(const TableDescriptor& table) {
  constexpr int32_t kCharactersMax = 500;  // that surely fit into the row
  return std::any_of(table.columns.begin(), table.columns.end(), [](const ColumnDescriptor& column) {
    const TypeInfo* const type = FindType(column.type);
    const bool is_short =
        column.type == oid::kNumeric ? column.typmod >= 0 : column.typmod >= 0 && column.typmod < kCharactersMax;
    return type && type->length == -1 && !is_short;
  });
}

}  // namespace

Status IndexDdl::NameIndex(std::string_view schema, const TableDescriptor& table, IndexDescriptor& index) {
  const auto is_taken = [&](const std::string& name) -> StatusOr<bool> {
    const auto is_it = [&](const IndexDescriptor& other) { return other.name == name; };
    const bool is_index = std::any_of(table.indexes.begin(), table.indexes.end(), is_it);
    if (name == table.name || is_index || HasConstraint(table, name)) return true;
    ASSIGN_OR_RETURN(const NamespaceRecord found, ddl_.lookup.FindRelation(ddl_.context, schema, name));
    return bool(found.id);
  };
  if (index.name.empty()) {
    for (int attempt = 0;; ++attempt) {
      index.name = IndexNameFor(table, index, attempt);
      ASSIGN_OR_RETURN(const bool taken, is_taken(index.name));
      if (!taken) return OkStatus();
    }
  }
  const auto has_name = [&](const auto& constraint) { return constraint.name == index.name; };
  const bool of_constraint = std::any_of(table.checks.begin(), table.checks.end(), has_name) ||
                             std::any_of(table.foreign_keys.begin(), table.foreign_keys.end(), has_name);
  if (of_constraint && index.constraint != IndexConstraint::kNone) {
    return {Code::kAlreadyExists, "42710",
            "constraint \"" + index.name + "\" for relation \"" + table.name + "\" already exists"};
  }
  if (of_constraint) return OkStatus();
  ASSIGN_OR_RETURN(const bool taken, is_taken(index.name));
  if (!taken) return OkStatus();
  return {Code::kAlreadyExists, "42P07", "relation \"" + index.name + "\" already exists"};
}

static Status CheckIsOnlyPrimaryKey(const TableDescriptor& table, const IndexDescriptor& added) {
  if (added.constraint != IndexConstraint::kPrimaryKey || PrimaryKeyColumns(table).empty()) return OkStatus();
  return {Code::kFailedPrecondition, "42P16", "multiple primary keys for table \"" + table.name + "\" are not allowed"};
}

static Status CheckNoForeignKeyUses(const DdlContext& ddl, const TableDescriptor& table, const IndexDescriptor& index) {
  const auto uses = [&](const ForeignKeyDescriptor& key) { return key.parent_index == index.id; };
  bool is_used = std::ranges::any_of(table.foreign_keys, uses);
  for (const ReferenceDescriptor& reference : table.referenced_by) {
    ASSIGN_OR_RETURN(const TablePtr child, ddl.lookup.LoadById(ddl.context, reference.child));
    is_used = is_used || (child && std::ranges::any_of(child->descriptor.foreign_keys, uses));
  }
  return is_used ? UnsupportedError("USING INDEX … DEFERRABLE with an index that a foreign key uses") : OkStatus();
}

Status IndexDdl::Apply(Alteration& a, const AddIndexCommand& action) {
  RETURN_IF_ERROR(ddl_.privileges.CheckSchema(ddl_.context, a.table->descriptor.schema, privilege::kCreate));
  IndexDescriptor index = action.index;
  if (action.if_not_exists) {
    ASSIGN_OR_RETURN(const NamespaceRecord found,
                     ddl_.lookup.FindRelation(ddl_.context, a.table->schema_name, index.name));
    if (found.id) {
      ddl_.result.notices.push_back(Skipping("42P07", "relation \"" + index.name + "\" already exists"));
      return OkStatus();
    }
  }
  RETURN_IF_ERROR(CheckIsOnlyPrimaryKey(a.descriptor, index));
  RETURN_IF_ERROR(NameIndex(a.table->schema_name, a.descriptor, index));
  return AddIndex(a, std::move(index));
}

Status IndexDdl::AddIndex(Alteration& a, IndexDescriptor index) {
  ASSIGN_OR_RETURN(index.id, ddl_.scope.NewId(ddl_.context, 1));
  // What another index of that number had left, in a transaction that was rolled back, would be found by this one.
  index.number = index.id.value();
  a.new_indexes.push_back(index.id);
  a.descriptor.indexes.push_back(std::move(index));
  return OkStatus();
}

// The binder has seen that the index fits; another action of the same statement may have taken it.
Status IndexDdl::Apply(Alteration& a, const AddConstraintUsingIndexCommand& action) {
  TableDescriptor& d = a.descriptor;
  const auto found = std::find_if(d.indexes.begin(), d.indexes.end(),
                                  [&](const IndexDescriptor& index) { return index.name == action.index; });
  if (found == d.indexes.end()) return NoSuchIndex({"", action.index});
  const std::string quoted = "\"" + action.index + "\"";
  if (found->constraint != IndexConstraint::kNone)
    return {Code::kFailedPrecondition, "55000", "index " + quoted + " is already associated with a constraint"};
  const std::string name = action.name.empty() ? action.index : action.name;
  if (name != action.index) {
    ddl_.result.notices.push_back(
        {.severity = "NOTICE",
         .sqlstate = "00000",
         .message = "ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index " + quoted + " to \"" + name + "\""});
    IndexDescriptor probe{.name = name, .constraint = action.constraint};
    RETURN_IF_ERROR(NameIndex(a.table->schema_name, d, probe));
  }
  if (action.deferrable) {  // its entries have another form, which admits duplicates, so it is built again
    RETURN_IF_ERROR(CheckNoForeignKeyUses(ddl_, d, *found));
    IndexDescriptor index = *found;
    index.name = name;
    index.unique = false;
    index.constraint = action.constraint;
    index.initially_deferred = action.initially_deferred;
    d.indexes.erase(found);
    RETURN_IF_ERROR(CheckIsOnlyPrimaryKey(d, index));
    return AddIndex(a, std::move(index));
  }
  if (action.constraint == IndexConstraint::kUnique) {
    found->name = name;
    found->constraint = IndexConstraint::kUnique;
    return OkStatus();
  }
  // Rows are under the primary key here: the index has done its work.
  RETURN_IF_ERROR(ForeignKeyDdl(ddl_).MoveReferences(d, found->id));
  std::vector<std::string> columns;
  for (const IndexPart& part : found->parts)
    for (const ColumnDescriptor& column : d.columns)
      if (column.id == part.column_id) columns.push_back(column.name);
  const IndexMarks marks = found->marks;
  d.primary_key_buckets = BucketsOf(found->options);
  d.indexes.erase(found);
  RETURN_IF_ERROR(AlterTableDdl(ddl_).MakePrimaryKey(a, columns, name));
  d.primary_key_marks = marks;
  return OkStatus();
}

Status IndexDdl::Run(const DropIndexesCommand& command) {
  DropRequest request{.cascade = command.cascade};
  for (const TableName& name : command.indexes) {
    ASSIGN_OR_RETURN(const FoundIndex found, ddl_.lookup.FindIndexForChange(ddl_.context, name));
    if (!found.table) {
      ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, name));
      if (table) {
        return Status(Code::kInvalidArgument, "42809", "\"" + name.name + "\" is not an index")
            .WithHint(HintToDrop(*table));
      }
      if (!command.if_exists) return NoSuchIndex(name);
      ddl_.result.notices.push_back(Skipping("00000", "index \"" + name.name + "\" does not exist"));
      continue;
    }
    RETURN_IF_ERROR(ddl_.privileges.CheckMayDrop(ddl_.context, *found.table, "index", name.name));
    TableDescriptor descriptor = found.table->descriptor;
    const IndexDescriptor* const index = IndexOf(descriptor, found.id);
    if (index && index->marks.parent) {
      ASSIGN_OR_RETURN(const TablePtr parent, LoadRelative(ddl_, descriptor.parents[0]));
      const Table::Index* const original = parent->FindIndex(index->marks.parent);
      if (original != nullptr)
        return {Code::kFailedPrecondition, "2BP01",
                "cannot drop index " + name.name + " because index " + original->descriptor.name + " requires it"};
    }
    request.objects.emplace_back(ObjectClass::kIndex, descriptor.id, index ? index->id.value() : 0);
  }
  return DropObjects(ddl_, request);
}

Status IndexDdl::Run(const AlterIndexCommand& command) {
  ASSIGN_OR_RETURN(const FoundIndex found, ddl_.lookup.FindIndexForChange(ddl_.context, command.index));
  if (!found.table) {
    ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, command.index));
    if (table && !command.new_name.empty())  // ALTER INDEX renames tables as well
      return TableDdl(ddl_).Run(RenameCommand{command.index, false, "", command.new_name, ""});
    if (table) return {Code::kInvalidArgument, "42809", "\"" + command.index.name + "\" is not an index"};
    if (!command.if_exists) return ddl_.schemas.NoTable(command.index);
    ddl_.result.notices.push_back(Skipping("00000", "relation \"" + command.index.name + "\" does not exist"));
    return OkStatus();
  }
  RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *found.table, "index", command.index.name));
  if (!command.new_name.empty())
    RETURN_IF_ERROR(ddl_.privileges.CheckSchema(ddl_.context, found.table->descriptor.schema, privilege::kCreate));
  TableDescriptor descriptor = found.table->descriptor;
  ++descriptor.version;
  IndexDescriptor* const index = IndexOf(descriptor, found.id);
  if (!command.new_name.empty()) {
    ASSIGN_OR_RETURN(const NamespaceRecord taken,
                     ddl_.lookup.FindRelation(ddl_.context, found.table->schema_name, command.new_name));
    if (taken.id) return {Code::kAlreadyExists, "42P07", "relation \"" + command.new_name + "\" already exists"};
    (index ? index->name : descriptor.primary_key_name) = command.new_name;
  } else if (command.statistics) {
    RETURN_IF_ERROR(TuningDdl(ddl_).SetStatistics(command, found.table->FindIndex(found.id)->descriptor, descriptor));
  } else {
    if (!index && !ddl_.scope.catalog().has_version_26()) return AwaitsUpgrade("an option of a primary key's index");
    std::vector<std::string>& options = index ? index->options : descriptor.primary_key_options;
    for (const std::string& option : command.options) {
      const std::string name = option.substr(0, option.find('='));
      std::erase_if(options, [&](const std::string& old) { return old.substr(0, old.find('=')) == name; });
      if (name != option) options.push_back(option);
    }
  }
  RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *found.table));
  return writer_.Publish(found.table, std::move(descriptor)).status();
}

// The tables of a schema, or of the database if `schema_name` is empty. The current role must own it.
static StatusOr<std::vector<TablePtr>> ListTablesToReindex(const DdlContext& ddl, const std::string& schema_name) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindAccess(ddl.context));
  const bool maintains = access->Inherits(ddl.scope.role(), kMaintainer);
  if (!maintains && schema_name.empty()) {
    const DatabaseDescriptor* const database = access->FindDatabase(ddl.scope.database());
    if (database == nullptr || !IsOwner(*access, ddl.scope.role(), database->owner))
      return NotOwner("database", database != nullptr ? database->name : "");
  } else if (!maintains && !IsSchemaOwner(*access, ddl.scope.role(), ddl.schemas.FindSchema(schema_name))) {
    return NotOwner("schema", schema_name);
  }
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, ddl.lookup.ListTables(ddl.context));
  if (!schema_name.empty())
    std::erase_if(tables, [&](const TablePtr& table) { return table->schema_name != schema_name; });
  return tables;
}

Status IndexDdl::Run(const ReindexCommand& command) {
  std::vector<TablePtr> tables;
  if (!command.index.name.empty()) {
    ASSIGN_OR_RETURN(const FoundIndex found, ddl_.lookup.FindIndexForChange(ddl_.context, command.index));
    if (!found.table) {
      ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, command.index));
      if (!table) return ddl_.schemas.NoTable(command.index);
      return {Code::kInvalidArgument, "42809", "\"" + command.index.name + "\" is not an index"};
    }
    RETURN_IF_ERROR(ddl_.privileges.CheckMayMaintain(ddl_.context, *found.table, "index", command.index.name));
    tables.push_back(found.table);
  } else if (!command.table.name.empty()) {
    ASSIGN_OR_RETURN(TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, command.table));
    if (!table) {
      ASSIGN_OR_RETURN(const FoundIndex index, ddl_.lookup.FindIndexForChange(ddl_.context, command.table));
      if (!index.table) return ddl_.schemas.NoTable(command.table);
      return {Code::kInvalidArgument, "42809", "\"" + command.table.name + "\" is not a table or materialized view"};
    }
    RETURN_IF_ERROR(ddl_.privileges.CheckMayMaintain(ddl_.context, *table));
    if (table->virtual_table) return SystemCatalog(*table);
    tables.push_back(std::move(table));
  } else {
    ASSIGN_OR_RETURN(tables, ListTablesToReindex(ddl_, command.table.schema));
  }
  if (!(command.index.name + command.table.name).empty() && tables[0]->descriptor.is_partitioned()) {
    ASSIGN_OR_RETURN(tables, LoadDescendants(ddl_, tables[0]));
  }
  for (const TablePtr& table : tables) {
    if (table->descriptor.kind != RelationKind::kTable) continue;
    if (!table->has_primary_key() && table->descriptor.indexes.empty()) {
      if (command.table.name.empty() || HasLongValues(table->descriptor)) continue;
      ddl_.result.notices.push_back({.severity = "NOTICE",
                                     .sqlstate = "00000",
                                     .message = "table \"" + table->name() + "\" has no indexes to reindex"});
      continue;
    }
    RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *table));
    RETURN_IF_ERROR(ddl_.changes.CheckFresh(ddl_.context, table->id()));
    TableDescriptor descriptor = table->descriptor;
    ++descriptor.version;
    RETURN_IF_ERROR(RenewStorage(ddl_, descriptor));
    descriptor.rows_since = {};
    descriptor.values_apart = ddl_.scope.catalog().has_values_apart();
    ASSIGN_OR_RETURN(TablePtr to, writer_.Publish(table, std::move(descriptor)));
    ddl_.result.jobs.push_back({.from = table, .to = std::move(to)});
  }
  return OkStatus();
}

}  // namespace orrery::sql
