#include "sql/catalog/ddl/table_ddl.h"

#include <algorithm>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/parser/parser.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/foreign_key_ddl.h"
#include "sql/catalog/ddl/index_ddl.h"
#include "sql/catalog/ddl/sequence_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/deparse/definition_forms.h"
#include "sql/catalog/deparse/whole_rows.h"
#include "sql/catalog/dependencies/drop_objects.h"
#include "sql/catalog/partitions/hierarchy_ddl.h"
#include "sql/catalog/partitions/inherited_columns.h"
#include "sql/catalog/records.h"
#include "sql/catalog/statistics/statistics_objects.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/writers/comment_store.h"
#include "sql/catalog/writers/descriptor_writer.h"
#include "sql/catalog/writers/residency.h"
#include "sql/catalog/writers/schema_locks.h"

namespace orrery::sql {
Status TableDdl::Run(const CreateTableCommand& command) {
  ASSIGN_OR_RETURN(const std::string schema, SchemaLocks(ddl_).SchemaForCreation(command.schema));
  const std::string& name = command.descriptor.name;
  ASSIGN_OR_RETURN(const NamespaceRecord existing, ddl_.lookup.FindRelation(ddl_.context, schema, name));
  if (existing.id) {
    if (!command.if_not_exists) return NameIsTaken(name);
    ddl_.result.notices.push_back(Skipping("42P07", std::string(NameIsTaken(name).message())));
    ddl_.result.skipped = true;
    ddl_.result.NoteReused(existing.id, name);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  if (access->FindType(ddl_.schemas.FindSchema(schema), name) != nullptr) {
    return Status(Code::kAlreadyExists, "42710", "type \"" + name + "\" already exists")
        .WithHint(
            "A relation has an associated type of the same name, so you must use a name that doesn't conflict "
            "with any existing type.");
  }
  TableDescriptor descriptor = command.descriptor;
  constexpr uint64_t kIdsOfTable = 4;
  ASSIGN_OR_RETURN(descriptor.id, ddl_.scope.NewId(ddl_.context, kIdsOfTable + descriptor.indexes.size()));
  descriptor.schema = ddl_.schemas.FindSchema(schema);
  descriptor.storage = descriptor.id;
  descriptor.collation = access->CollationOf(ddl_.scope.database());
  RETURN_IF_ERROR(ddl_.privileges.GiveOwner(ddl_.context, ddl_.scope.role(), descriptor));
  for (const ColumnSequence& sequence : command.sequences)
    RETURN_IF_ERROR(SequenceDdl(ddl_).MakeColumnSequence(schema, sequence, descriptor));
  if (command.choose_key_name) {
    IndexDescriptor key{.name = "", .constraint = IndexConstraint::kPrimaryKey};
    descriptor.primary_key_name.clear();
    RETURN_IF_ERROR(IndexDdl(ddl_).NameIndex(schema, descriptor, key));
    descriptor.primary_key_name = key.name;
  }
  std::vector<IndexDescriptor> indexes = std::move(descriptor.indexes);
  descriptor.indexes.clear();
  for (IndexDescriptor& index : indexes) {
    index.id = DescriptorId(descriptor.id.value() + kIdsOfTable + descriptor.indexes.size());
    index.number = descriptor.next_index++;
    RETURN_IF_ERROR(IndexDdl(ddl_).NameIndex(schema, descriptor, index));
    descriptor.indexes.push_back(std::move(index));
  }
  RETURN_IF_ERROR(NameCopiedStatistics(ddl_, descriptor));
  ddl_.changes.NoteCreated(descriptor.id);
  for (const AddForeignKeyCommand& key : command.foreign_keys)
    RETURN_IF_ERROR(ForeignKeyDdl(ddl_).AddForeignKey(key, schema, descriptor, nullptr));
  RETURN_IF_ERROR(HierarchyDdl(ddl_).LinkNew(command, schema, descriptor));
  RETURN_IF_ERROR(CheckCollationsOfNewKeys(nullptr, descriptor));
  RETURN_IF_ERROR(PlaceStorage(ddl_, descriptor));
  descriptor.values_apart = ddl_.scope.catalog().has_values_apart();
  ASSIGN_OR_RETURN(ddl_.result.made, writer_.Publish(nullptr, std::move(descriptor), RowStorage::kEmpty));
  for (const CopiedComments& copied : command.comments)
    RETURN_IF_ERROR(CommentStore(ddl_).CopyComments(copied, ddl_.result.made->descriptor));
  return OkStatus();
}

Status TableDdl::Run(const DropTablesCommand& command) {
  DropRequest request{.cascade = command.cascade};
  for (const TableName& name : command.tables) {
    ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, name));
    if (!table) {
      ASSIGN_OR_RETURN(const FoundIndex index, ddl_.lookup.FindIndexForChange(ddl_.context, name));
      if (index.table) {
        return Status(Code::kInvalidArgument, "42809", "\"" + name.name + "\" is not a table")
            .WithHint("Use DROP INDEX to remove an index.");
      }
      ASSIGN_OR_RETURN(const bool is_skipped, ddl_.schemas.SkipsSchema(name, command.if_exists, ddl_.result));
      if (is_skipped) continue;
      const std::string message = "table \"" + name.name + "\" does not exist";
      if (!command.if_exists) return Status(Code::kNotFound, "42P01", message);
      ddl_.result.notices.push_back(Skipping("00000", message));
      continue;
    }
    if (table->descriptor.kind != RelationKind::kTable) return SystemCatalog(*table).WithHint(HintToDrop(*table));
    RETURN_IF_ERROR(ddl_.privileges.CheckMayDrop(ddl_.context, *table));
    if (table->virtual_table) return SystemCatalog(*table);
    request.objects.emplace_back(ObjectClass::kRelation, table->id());
  }
  return DropObjects(ddl_, request);
}

Status TableDdl::Run(const TruncateTablesCommand& command) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, ForeignKeyDdl(ddl_).TablesToTruncate(command));
  for (const TablePtr& listed : tables) {
    // It is locked, but has a newer version if it is listed twice.
    ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadById(ddl_.context, listed->id()));
    if (!table) return InternalError("table " + listed->name() + " is missing although it is locked");
    if (table->descriptor.kind != RelationKind::kTable) return SystemCatalog(*table);
    RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *table));
    TableDescriptor descriptor = table->descriptor;
    ++descriptor.version;
    if (ddl_.scope.catalog().has_partitions()) ++descriptor.truncations;
    RETURN_IF_ERROR(RenewStorage(ddl_, descriptor));
    RETURN_IF_ERROR(writer_.Publish(table, std::move(descriptor), RowStorage::kEmpty).status());
    if (command.restart_identity) RETURN_IF_ERROR(SequenceDdl(ddl_).RestartOwned(*table));
  }
  return OkStatus();
}

namespace {

Status RenameColumn(const Table& table, const RenameCommand& command, TableDescriptor& descriptor) {
  if (descriptor.of_type != 0) return {Code::kInvalidArgument, "42809", "cannot rename column of typed table"};
  const int ordinal = table.FindColumn(command.column);
  if (ordinal < 0) return {Code::kNotFound, "42703", "column \"" + command.column + "\" does not exist"};
  if (table.FindColumn(command.new_name) >= 0) {
    return {Code::kAlreadyExists, "42701",
            "column \"" + command.new_name + "\" of relation \"" + table.name() + "\" already exists"};
  }
  RETURN_IF_ERROR(CheckPoliciesOfRenamed(descriptor, command.column));
  UseColumnIds(descriptor);
  descriptor.columns[size_t(ordinal)].name = command.new_name;
  UseColumnNames(descriptor);
  return OkStatus();
}

// PostgreSQL renames in the descendants first, so their errors take precedence.
Status RenameInParent(const DdlContext& ddl, const TablePtr& table, const RenameCommand& command,
                      TableDescriptor& descriptor) {
  Status own = RenameColumn(*table, command, descriptor);
  if (own.ok() || table->descriptor.children.empty()) return own;
  ASSIGN_OR_RETURN(const std::vector<TablePtr> children, RenamedDescendants(ddl, table, command));
  for (const TablePtr& child : children) {
    TableDescriptor unused = child->descriptor;
    RETURN_IF_ERROR(RenameColumn(*child, command, unused));
  }
  return own;
}

Status RenameConstraint(const Table& table, const RenameCommand& command, TableDescriptor& descriptor) {
  if (!HasConstraint(descriptor, command.constraint)) {
    return {Code::kNotFound, "42704",
            "constraint \"" + command.constraint + "\" for table \"" + table.name() + "\" does not exist"};
  }
  const std::string relation = " for relation \"" + table.name() + "\" ";
  const auto is_index = [&](const std::string& name) {
    const auto has_name = [&](const Table::Index& index) { return index.descriptor.name == name; };
    return std::any_of(table.indexes.begin(), table.indexes.end(), has_name);
  };
  if (is_index(command.constraint) && is_index(command.new_name)) return NameIsTaken(command.new_name);
  if (HasConstraint(descriptor, command.new_name)) {
    return {Code::kAlreadyExists, "42710", "constraint \"" + command.new_name + "\"" + relation + "already exists"};
  }
  if (!descriptor.primary_key_name.empty() && descriptor.primary_key_name == command.constraint) {
    descriptor.primary_key_name = command.new_name;
    return OkStatus();
  }
  const auto rename = [&](auto& objects) {
    for (auto& object : objects) {
      if (object.name != command.constraint) continue;
      object.name = command.new_name;
      return true;
    }
    return false;
  };
  for (const IndexDescriptor& index : descriptor.indexes)  // an index alone is no constraint
    if (index.name == command.constraint && index.constraint != IndexConstraint::kNone && rename(descriptor.indexes))
      return OkStatus();
  if (!rename(descriptor.checks)) rename(descriptor.foreign_keys);
  return OkStatus();
}

}  // namespace

Status TableDdl::Run(const RenameCommand& command) {
  ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, command.table));
  const bool whole = command.column.empty() && command.constraint.empty();
  if (!table) {
    if (whole) {  // ALTER TABLE may name an index as well
      return IndexDdl(ddl_).Run(AlterIndexCommand{command.table, command.if_exists, command.new_name, {}});
    }
    if (!command.if_exists) return ddl_.schemas.NoTable(command.table);
    ddl_.result.notices.push_back(Skipping("00000", "relation \"" + command.table.name + "\" does not exist"));
    return OkStatus();
  }
  RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *table));
  if (whole) RETURN_IF_ERROR(ddl_.privileges.CheckSchema(ddl_.context, table->descriptor.schema, privilege::kCreate));
  if (table->virtual_table && !table->is_sequence()) return SystemCatalog(*table);
  TableDescriptor descriptor = table->descriptor;
  ++descriptor.version;
  if (whole) RETURN_IF_ERROR(CheckPoliciesOfRenamed(descriptor));
  if (whole) {
    SetTableName(descriptor, command.new_name);
  } else if (table->is_sequence()) {
    return Status(Code::kInvalidArgument, "42809", "cannot rename columns of relation \"" + table->name() + "\"")
        .WithDetail("This operation is not supported for sequences.");
  } else if (!command.column.empty()) RETURN_IF_ERROR(RenameInParent(ddl_, table, command, descriptor));
  else RETURN_IF_ERROR(RenameConstraint(*table, command, descriptor));
  if (whole && command.new_name == table->name()) return NameIsTaken(command.new_name);
  RETURN_IF_ERROR(ddl_.changes.Lock(ddl_.context, *table, TableLockMode::kAccessExclusive));
  if (command.constraint.empty() && !table->is_sequence())
    RETURN_IF_ERROR(DefinitionForms(ddl_).KeepMeanings(*table, descriptor));
  ASSIGN_OR_RETURN(const std::vector<TablePtr> children, RenamedDescendants(ddl_, table, command));
  RETURN_IF_ERROR(writer_.Publish(table, std::move(descriptor)).status());
  for (const TablePtr& child : children) {
    TableDescriptor after = child->descriptor;
    RETURN_IF_ERROR(RenameColumn(*child, command, after));
    RETURN_IF_ERROR(writer_.Replace(child, std::move(after)).status());
  }
  return OkStatus();
}

}  // namespace orrery::sql
