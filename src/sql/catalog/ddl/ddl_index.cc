// Indexes: made, named, renamed, dropped. Their descriptors are in the table's.
#include <algorithm>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/object_oids.h"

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
    const bool is_short = column.type == oid::kNumeric ? column.typmod >= 0
                                                       : column.typmod >= 0 && column.typmod < kCharactersMax;
    return type && type->length == -1 && !is_short;
  });
}

}  // namespace

Status CatalogTxnImpl::NameIndex(const runtime::Context& context, std::string_view schema,
                                 const TableDescriptor& table, IndexDescriptor& index) {
  const auto is_taken = [&](const std::string& name) -> StatusOr<bool> {
    const auto is_it = [&](const IndexDescriptor& other) { return other.name == name; };
    const bool is_index = std::any_of(table.indexes.begin(), table.indexes.end(), is_it);
    if (name == table.name || is_index || HasConstraint(table, name)) return true;
    ASSIGN_OR_RETURN(const NamespaceRecord found, FindRelation(context, schema, name));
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

Status CatalogTxnImpl::Apply(Alteration& a, const AddIndexCommand& action) {
  RETURN_IF_ERROR(CheckSchema(a.context, a.table->descriptor.schema, privilege::kCreate));
  IndexDescriptor index = action.index;
  if (action.if_not_exists) {
    ASSIGN_OR_RETURN(const NamespaceRecord found, FindRelation(a.context, a.table->schema_name, index.name));
    if (found.id) {
      a.result.notices.push_back(Skipping("42P07", "relation \"" + index.name + "\" already exists"));
      return OkStatus();
    }
  }
  if (index.constraint == IndexConstraint::kPrimaryKey && !PrimaryKeyColumns(a.descriptor).empty()) {
    return {Code::kFailedPrecondition, "42P16",
            "multiple primary keys for table \"" + a.descriptor.name + "\" are not allowed"};
  }
  RETURN_IF_ERROR(NameIndex(a.context, a.table->schema_name, a.descriptor, index));
  ASSIGN_OR_RETURN(index.id, NewId(a.context, 1));
  // What another index of that number had left, in a transaction that was rolled back, would be found by this one.
  index.number = index.id.value();
  a.new_indexes.push_back(index.id);
  a.descriptor.indexes.push_back(std::move(index));
  return OkStatus();
}

// The binder has seen that the index fits; another action of the same statement may have taken it.
Status CatalogTxnImpl::Apply(Alteration& a, const AddConstraintUsingIndexCommand& action) {
  TableDescriptor& d = a.descriptor;
  const auto found = std::find_if(d.indexes.begin(), d.indexes.end(),
                                  [&](const IndexDescriptor& index) { return index.name == action.index; });
  if (found == d.indexes.end()) return NoSuchIndex({"", action.index});
  const std::string quoted = "\"" + action.index + "\"";
  if (found->constraint != IndexConstraint::kNone)
    return {Code::kFailedPrecondition, "55000", "index " + quoted + " is already associated with a constraint"};
  const std::string name = action.name.empty() ? action.index : action.name;
  if (name != action.index) {
    a.result.notices.push_back({.severity = "NOTICE",
                                .sqlstate = "00000",
                                .message = "ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index " + quoted +
                                           " to \"" + name + "\""});
    IndexDescriptor probe{.name = name, .constraint = action.constraint};
    RETURN_IF_ERROR(NameIndex(a.context, a.table->schema_name, d, probe));
  }
  if (action.constraint == IndexConstraint::kUnique) {
    found->name = name;
    found->constraint = IndexConstraint::kUnique;
    return OkStatus();
  }
  // Rows are under the primary key here: the index has done its work.
  RETURN_IF_ERROR(MoveReferences(a.context, d, found->id));
  std::vector<std::string> columns;
  for (const IndexPart& part : found->parts)
    for (const ColumnDescriptor& column : d.columns)
      if (column.id == part.column_id) columns.push_back(column.name);
  const IndexMarks marks = found->marks;
  d.indexes.erase(found);
  RETURN_IF_ERROR(MakePrimaryKey(a, columns, name));
  d.primary_key_marks = marks;
  return OkStatus();
}

StatusOr<CatalogTxnImpl::FoundIndex> CatalogTxnImpl::FindIndexForChange(const runtime::Context& context,
                                                                        const TableName& name) {
  const std::vector<std::string> path = name.schema.empty() ? SearchPath() : std::vector{name.schema};
  for (const std::string& schema : path) {
    if (!SchemaIdOf(schema)) continue;
    ASSIGN_OR_RETURN(const NamespaceRecord record, FindRelation(context, schema, name.name));
    if (!record.id) continue;
    if (!record.table) return FoundIndex();  // a table hides what is behind it
    ASSIGN_OR_RETURN(TablePtr table, LoadById(context, record.table));
    if (table) return FoundIndex{std::move(table), record.id};
  }
  return FoundIndex();
}

StatusOr<DescriptorId> CatalogTxnImpl::FindIndex(const runtime::Context& context, std::string_view schema,
                                                 std::string_view name) {
  const std::vector<std::string> path = schema.empty() ? SearchPath() : std::vector{std::string(schema)};
  for (const std::string& candidate : path) {
    if (!SchemaIdOf(candidate)) continue;
    kv::Batch lookup;
    lookup.Get(NamespaceKey(SchemaIdOf(candidate), name));
    RETURN_IF_ERROR(txn_ ? txn_->Run(context, lookup) : catalog_.db().Read(context, lookup));
    const auto& found = std::get<kv::GetResponse>(lookup.responses[0]).value;
    NamespaceRecord record;
    if (found) RETURN_IF_ERROR(wire::Decode(*found, record));
    if (record.table) return record.id;
  }
  return DescriptorId();
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const DropIndexesCommand& command, DdlResult& result) {
  for (const TableName& name : command.indexes) {
    ASSIGN_OR_RETURN(const FoundIndex found, FindIndexForChange(context, name));
    if (!found.table) {
      ASSIGN_OR_RETURN(const TablePtr table, LoadForChange(context, name));
      if (table) {
        return Status(Code::kInvalidArgument, "42809", "\"" + name.name + "\" is not an index")
            .WithHint(HintToDrop(*table));
      }
      if (!command.if_exists) return NoSuchIndex(name);
      result.notices.push_back(Skipping("00000", "index \"" + name.name + "\" does not exist"));
      continue;
    }
    RETURN_IF_ERROR(CheckMayDrop(context, *found.table, "index", name.name));
    TableDescriptor descriptor = found.table->descriptor;
    const IndexDescriptor* const index = IndexOf(descriptor, found.id);
    if (!index || index->constraint != IndexConstraint::kNone) {
      const std::string constraint = "constraint " + name.name + " on table " + descriptor.name;
      return Status(Code::kFailedPrecondition, "2BP01",
                    "cannot drop index " + name.name + " because " + constraint + " requires it")
          .WithHint("You can drop " + constraint + " instead.");
    }
    ++descriptor.version;
    const std::string object = "index " + name.name;
    RETURN_IF_ERROR(LockOut(context, *found.table));
    RETURN_IF_ERROR(DropReferencesToIndex(context, descriptor, found.id, {object, object, command.cascade}, result));
    std::erase_if(descriptor.indexes, [&](const IndexDescriptor& i) { return i.id == found.id; });
    RETURN_IF_ERROR(Publish(context, found.table, std::move(descriptor)).status());
  }
  return OkStatus();
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const AlterIndexCommand& command, DdlResult& result) {
  ASSIGN_OR_RETURN(const FoundIndex found, FindIndexForChange(context, command.index));
  if (!found.table) {
    ASSIGN_OR_RETURN(const TablePtr table, LoadForChange(context, command.index));
    if (table && !command.new_name.empty())  // ALTER INDEX renames tables as well
      return Run(context, RenameCommand{command.index, false, "", command.new_name, ""}, result);
    if (table) return {Code::kInvalidArgument, "42809", "\"" + command.index.name + "\" is not an index"};
    if (!command.if_exists) return NoTable(command.index);
    result.notices.push_back(Skipping("00000", "relation \"" + command.index.name + "\" does not exist"));
    return OkStatus();
  }
  RETURN_IF_ERROR(CheckOwner(context, *found.table, "index", command.index.name));
  if (!command.new_name.empty())
    RETURN_IF_ERROR(CheckSchema(context, found.table->descriptor.schema, privilege::kCreate));
  TableDescriptor descriptor = found.table->descriptor;
  ++descriptor.version;
  IndexDescriptor* const index = IndexOf(descriptor, found.id);
  if (!command.new_name.empty()) {
    ASSIGN_OR_RETURN(const NamespaceRecord taken, FindRelation(context, found.table->schema_name, command.new_name));
    if (taken.id) return {Code::kAlreadyExists, "42P07", "relation \"" + command.new_name + "\" already exists"};
    (index ? index->name : descriptor.primary_key_name) = command.new_name;
  } else if (command.statistics) {
    RETURN_IF_ERROR(SetStatistics(command, found.table->FindIndex(found.id)->descriptor, descriptor, result));
  } else if (index) {
    for (const std::string& option : command.options) {
      const std::string name = option.substr(0, option.find('='));
      std::erase_if(index->options, [&](const std::string& old) { return old.substr(0, old.find('=')) == name; });
      if (name != option) index->options.push_back(option);
    }
  } else {
    return UnsupportedError("options of a primary key's index");
  }
  RETURN_IF_ERROR(LockOut(context, *found.table));
  return Publish(context, found.table, std::move(descriptor)).status();
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const ReindexCommand& command, DdlResult& result) {
  std::vector<TablePtr> tables;
  if (!command.index.name.empty()) {
    ASSIGN_OR_RETURN(const FoundIndex found, FindIndexForChange(context, command.index));
    if (!found.table) {
      ASSIGN_OR_RETURN(const TablePtr table, LoadForChange(context, command.index));
      if (!table) return NoTable(command.index);
      return {Code::kInvalidArgument, "42809", "\"" + command.index.name + "\" is not an index"};
    }
    RETURN_IF_ERROR(CheckOwner(context, *found.table, "index", command.index.name));
    tables.push_back(found.table);
  } else if (!command.table.name.empty()) {
    ASSIGN_OR_RETURN(TablePtr table, LoadForChange(context, command.table));
    if (!table) {
      ASSIGN_OR_RETURN(const FoundIndex index, FindIndexForChange(context, command.table));
      if (!index.table) return NoTable(command.table);
      return {Code::kInvalidArgument, "42809", "\"" + command.table.name + "\" is not a table or materialized view"};
    }
    RETURN_IF_ERROR(CheckOwner(context, *table));
    if (table->virtual_table) return SystemCatalog(*table);
    tables.push_back(std::move(table));
  } else {
    ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
    const DatabaseDescriptor* const database = access->FindDatabase(database_);
    if (database == nullptr || !IsOwner(*access, role_, database->owner))
      return NotOwner("database", database != nullptr ? database->name : "");
    ASSIGN_OR_RETURN(tables, ListTables(context));
  }
  for (const TablePtr& table : tables) {
    if (table->descriptor.kind != RelationKind::kTable) continue;
    if (!table->has_primary_key() && table->descriptor.indexes.empty()) {
      if (command.table.name.empty() || HasLongValues(table->descriptor)) continue;
      result.notices.push_back({.severity = "NOTICE",
                                .sqlstate = "00000",
                                .message = "table \"" + table->name() + "\" has no indexes to reindex"});
      continue;
    }
    RETURN_IF_ERROR(LockOut(context, *table));
    RETURN_IF_ERROR(CheckFresh(DrainedAt(table->id())));
    TableDescriptor descriptor = table->descriptor;
    ++descriptor.version;
    ASSIGN_OR_RETURN(descriptor.storage, NewId(context));
    descriptor.rows_since = {};
    ASSIGN_OR_RETURN(TablePtr to, Publish(context, table, std::move(descriptor)));
    result.jobs.push_back({.from = table, .to = std::move(to)});
  }
  return OkStatus();
}

}  // namespace orrery::sql
