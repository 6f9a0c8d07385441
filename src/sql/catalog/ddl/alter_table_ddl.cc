#include "sql/catalog/ddl/alter_table_ddl.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/sql/catalog/exclusions.h"
#include "orrery/sql/catalog/granted_columns.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/placement_options.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/regional_tables.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/types/shown_expression.h"
#include "sql/catalog/access/role_resolver.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/foreign_key_ddl.h"
#include "sql/catalog/ddl/index_ddl.h"
#include "sql/catalog/ddl/sequence_ddl.h"
#include "sql/catalog/ddl/tuning_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/deparse/definition_forms.h"
#include "sql/catalog/dependencies/drop_objects.h"
#include "sql/catalog/partitions/inherited_columns.h"
#include "sql/catalog/partitions/inherited_parts.h"
#include "sql/catalog/partitions/region_settings.h"
#include "sql/catalog/replication/replication_ddl.h"
#include "sql/catalog/sequences/sequences.h"
#include "sql/catalog/writers/dependency_graph.h"
#include "sql/catalog/writers/residency.h"

namespace orrery::sql {
namespace {

DdlNotice FormerCopiesRemain(const std::string& table) {
  return {"WARNING", "01000",
          "copies of the earlier rows of \"" + table + "\" can remain in files outside its regions for some time"};
}

}  // namespace

Status AlterTableDdl::Run(const AlterTableCommand& command) {
  ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, command.table));
  if (!table) {
    if (!command.if_exists) return ddl_.schemas.NoTable(command.table);
    ddl_.result.notices.push_back(Skipping("00000", "relation \"" + command.table.name + "\" does not exist"));
    ddl_.result.skipped = true;
    return OkStatus();
  }
  RETURN_IF_ERROR(ddl_.scope.locking().maintains ? ddl_.privileges.CheckMayMaintain(ddl_.context, *table)
                                                 : ddl_.privileges.CheckOwner(ddl_.context, *table));
  if (table->is_sequence() && command.actions.empty()) return OkStatus();
  const bool of_owner = !command.actions.empty() && std::holds_alternative<SetOwnerCommand>(command.actions[0]);
  const auto* const options =
      command.actions.empty() ? nullptr : std::get_if<SetOptionsCommand>(command.actions.data());
  const bool suits_sequence = of_owner || (options != nullptr && options->unlogged.has_value());
  if (table->virtual_table && !(table->is_sequence() && suits_sequence)) return SystemCatalog(*table);
  const bool of_default = !command.actions.empty() && std::holds_alternative<AlterColumnCommand>(command.actions[0]);
  if (table->is_view() && !of_owner && !of_default && !command.actions.empty()) return SystemCatalog(*table);
  if (command.actions.empty()) return OkStatus();
  RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *table));
  RETURN_IF_ERROR(CheckAlterInHierarchy(ddl_, table, command));
  Alteration a{
      .table = table, .descriptor = table->descriptor, .reads_rows = command.reads_rows, .only = command.table.only};
  const auto changes_columns = [](const AlterAction& action) {
    return std::holds_alternative<AddColumnCommand>(action) || std::holds_alternative<DropColumnCommand>(action);
  };
  if (ddl_.scope.catalog().has_definition_ids() && std::ranges::any_of(command.actions, changes_columns))
    RETURN_IF_ERROR(DefinitionForms(ddl_).KeepMeanings(*table, a.descriptor));
  for (const AlterAction& action : command.actions) RETURN_IF_ERROR(ApplyAction(a, action));
  if (command.table.only && a.descriptor.is_partitioned() && !a.descriptor.children.empty()) {
    for (const DescriptorId index : a.new_indexes) MarksOfIndex(a.descriptor, index).incomplete = true;
    a.descriptor.primary_key_marks.incomplete |= !table->has_primary_key() && !a.descriptor.primary_key_name.empty();
  }
  RETURN_IF_ERROR(Finish(a));
  return AlterDescendants(ddl_, table, command);
}

Status AlterTableDdl::ApplyAction(Alteration& a, const AlterAction& action) {
  return std::visit([&](const auto& one) { return Apply(a, one); }, action);
}

Status AlterTableDdl::Finish(Alteration& a) {
  const TablePtr& table = a.table;
  ++a.descriptor.version;
  // CASCADE may have dropped a generated column that a parent still has.
  if (a.descriptor.columns.size() < table->columns().size()) {
    ASSIGN_OR_RETURN(const std::vector<TablePtr> parents, LoadParents(ddl_, a.descriptor));
    for (const ColumnDescriptor& column : table->columns())
      if (!column.hidden && a.FindColumn(column.name) < 0 && CountInheritedColumn(parents, column.name) > 0)
        return {Code::kInvalidArgument, "42P16", "cannot drop inherited column \"" + column.name + "\""};
  }
  if (a.rewrites) {
    RETURN_IF_ERROR(RenewStorage(ddl_, a.descriptor));
    a.descriptor.rows_since = {};
    for (ColumnDescriptor& column : a.descriptor.columns)  // rows have all of them, once new ones are filled
      if (table->OrdinalOfId(column.id) >= 0) column.missing.reset();
  }
  const bool reads_rows = a.reads_rows || a.rewrites || !a.new_indexes.empty();
  if (reads_rows) RETURN_IF_ERROR(ddl_.changes.CheckFresh(ddl_.context, table->id()));
  ASSIGN_OR_RETURN(TablePtr to, writer_.Publish(table, std::move(a.descriptor)));
  for (const IndexDescriptor& index : to->descriptor.indexes) {
    if (a.computed.empty() && table->FindIndex(index.id) != nullptr) continue;
    if (index.is_exclusion()) ddl_.result.validations.push_back(ExclusionValidation(*to, index));
    if (index.is_deferrable()) ddl_.result.validations.push_back(DeferrableKeyValidation(*to, index));
  }
  if (a.rewrites) ddl_.result.jobs.push_back({.from = table, .to = std::move(to), .computed = std::move(a.computed)});
  else if (!a.new_indexes.empty()) ddl_.result.jobs.push_back({table, std::move(to), std::move(a.new_indexes), {}});
  return OkStatus();
}

Status AlterTableDdl::Apply(Alteration& a, const AddPrimaryKeyCommand& action) {
  IndexDescriptor index{.name = action.name, .constraint = IndexConstraint::kPrimaryKey};
  RETURN_IF_ERROR(IndexDdl(ddl_).NameIndex(a.table->schema_name, a.descriptor, index));
  a.descriptor.primary_key_buckets = action.buckets;
  a.descriptor.primary_key_included = action.included;
  return MakePrimaryKey(a, action.columns, index.name);
}

Status AlterTableDdl::MakePrimaryKey(Alteration& a, const std::vector<std::string>& columns, const std::string& name) {
  TableDescriptor& d = a.descriptor;
  for (const std::string& column : columns)
    if (a.FindColumn(column) < 0)
      return {Code::kNotFound, "42703", "column \"" + column + "\" named in key does not exist"};
  if (!PrimaryKeyColumns(d).empty()) {
    return {Code::kFailedPrecondition, "42P16", "multiple primary keys for table \"" + d.name + "\" are not allowed"};
  }
  std::vector<KeyColumn> key;
  for (const std::string& column_name : columns) {
    ColumnDescriptor& column = d.columns[size_t(a.FindColumn(column_name))];
    if (!IsIndexedType(column.type)) return UnsupportedError("a key of type " + std::string(TypeName(column.type)));
    column.not_null = true;
    key.push_back({.column_id = column.id});
  }
  d.primary_key_name = name;
  d.primary_key = std::move(key);
  // The row id has no more work to do.
  std::erase_if(d.columns, [&](const ColumnDescriptor& column) { return column.hidden && !a.InKey(column.id); });
  a.rewrites = true;
  return OkStatus();
}

Status AlterTableDdl::Apply(Alteration& a, const AddCheckCommand& action) {
  CheckDescriptor check = action.check;
  if (check.name.empty()) check.name = ChooseCheckName(a.descriptor, check.sql);
  for (CheckDescriptor& inherited : a.descriptor.checks) {
    const bool is_same =
        inherited.name == check.name && IsSameExpression(inherited.sql, check.sql) && !check.no_inherit;
    if (is_same && !a.descriptor.is_partition && std::exchange(inherited.only_inherited, false)) return OkStatus();
  }
  if (HasConstraint(a.descriptor, check.name)) {
    return {Code::kAlreadyExists, "42710",
            "constraint \"" + check.name + "\" for relation \"" + a.table->name() + "\" already exists"};
  }
  a.descriptor.checks.push_back(std::move(check));
  return OkStatus();
}

Status AlterTableDdl::Apply(Alteration& a, const DropConstraintCommand& action) {
  TableDescriptor& d = a.descriptor;
  const auto drop_key = [&](DescriptorId index) {
    return DropObjects(ddl_, {{{ObjectClass::kKey, d.id, index.value()}}, action.cascade, &a});
  };
  if (!d.primary_key_name.empty() && action.name == d.primary_key_name) return drop_key({});
  const auto index = std::find_if(d.indexes.begin(), d.indexes.end(), [&](const IndexDescriptor& i) {
    return i.name == action.name && i.constraint != IndexConstraint::kNone;
  });
  if (index != d.indexes.end()) return drop_key(index->id);
  if (std::erase_if(d.checks, [&](const auto& check) { return check.name == action.name; }) > 0) return OkStatus();
  ASSIGN_OR_RETURN(const bool was_foreign_key, ForeignKeyDdl(ddl_).DropForeignKey(a, action.name));
  if (was_foreign_key) return OkStatus();
  const Status missing = a.NoSuchConstraint(action.name);
  if (!action.if_exists) return missing;
  ddl_.result.notices.push_back(Skipping("00000", std::string(missing.message())));
  return OkStatus();
}

Status AlterTableDdl::Apply(Alteration& a, const ValidateConstraintCommand& action) {
  for (CheckDescriptor& check : a.descriptor.checks) {
    if (check.name != action.name) continue;
    check.not_valid = false;
    return OkStatus();
  }
  if (ForeignKeyDdl(ddl_).ValidateForeignKey(a, action.name)) return OkStatus();
  if (!HasConstraint(a.descriptor, action.name)) return a.NoSuchConstraint(action.name);
  return {Code::kInvalidArgument, "42809",
          "constraint \"" + action.name + "\" of relation \"" + a.table->name() +
              "\" is not a foreign key or check constraint"};
}

Status AlterTableDdl::Apply(Alteration& a, const AddColumnCommand& action) {
  ColumnDescriptor column = action.column;
  if (a.FindColumn(column.name) >= 0) {
    const std::string message = "column \"" + column.name + "\" of relation \"" + a.table->name() + "\" already exists";
    if (!action.if_not_exists) return {Code::kAlreadyExists, "42701", message};
    ddl_.result.notices.push_back(Skipping("42701", message));
    return OkStatus();
  }
  column.id = a.descriptor.next_column_id++;
  if (!action.missing.is_null()) {
    const TupleColumn tuple_column{column.id, column.type};
    AppendTuple(column.missing.emplace(), std::span(&tuple_column, 1), std::span(&action.missing, 1));
  }
  if (!action.computed_sql.empty()) {
    a.computed.push_back({column.id, action.computed_sql});
    a.rewrites = true;
  }
  // The hidden row id stays last, so that ordinals of visible columns are those of SELECT *.
  auto at = a.descriptor.columns.end();
  if (!a.descriptor.columns.empty() && a.descriptor.columns.back().hidden) --at;
  const auto inserted = a.descriptor.columns.insert(at, std::move(column));
  if (!action.sequence) return OkStatus();
  ColumnSequence sequence = *action.sequence;
  sequence.column_id = inserted->id;
  RETURN_IF_ERROR(SequenceDdl(ddl_).MakeColumnSequence(a.table->schema_name, sequence, a.descriptor));
  a.computed.push_back({sequence.column_id, *inserted->default_sql});
  a.rewrites = true;
  return OkStatus();
}

Status AlterTableDdl::Apply(Alteration& a, const DropColumnCommand& action) {
  TableDescriptor& d = a.descriptor;
  const int ordinal = a.FindColumn(action.name);
  if (ordinal < 0) {
    if (!action.if_exists) return a.NoSuchColumn(action.name);
    ddl_.result.notices.push_back(
        Skipping("00000", "column \"" + action.name + "\" of relation \"" + a.table->name() + "\" does not exist"));
    return OkStatus();
  }
  const ColumnDescriptor& column = d.columns[size_t(ordinal)];
  if (!column.sequences.empty() && !a.only) {
    // Descendants lose the column later. Until then, its default must not hold on to the sequence.
    ASSIGN_OR_RETURN(const std::vector<TablePtr> below, LoadDescendants(ddl_, a.table));
    DropRequest defaults;
    for (const TablePtr& child : below) {
      for (const ColumnDescriptor& copy : child->columns()) {
        if (copy.name == column.name && copy.only_inherited && copy.default_sql && copy.generated == Generated::kNever)
          defaults.objects.emplace_back(ObjectClass::kDefault, child->id(), copy.id);
      }
    }
    RETURN_IF_ERROR(DropObjects(ddl_, defaults));
  }
  return DropObjects(ddl_, {{{ObjectClass::kColumn, d.id, column.id}}, action.cascade, &a});
}

Status AlterTableDdl::Apply(Alteration& a, const AlterColumnCommand& action) {
  using Kind = AlterColumnCommand::Kind;
  const int ordinal = a.FindColumn(action.name);
  if (ordinal < 0) return a.NoSuchColumn(action.name);
  ColumnDescriptor& column = a.descriptor.columns[size_t(ordinal)];
  const std::string named = "column \"" + action.name + "\" of relation \"" + a.table->name() + "\"";
  switch (action.kind) {
    case Kind::kSetDefault: column.default_sql = action.default_sql; break;
    case Kind::kDropDefault: column.default_sql.reset(); break;
    case Kind::kSetNotNull: column.not_null = true; break;
    case Kind::kDropNotNull:
      if (std::ranges::count(PrimaryKeyColumns(a.descriptor), column.id) > 0)
        return {Code::kFailedPrecondition, "42P16", "column \"" + action.name + "\" is in a primary key"};
      for (const IndexDescriptor& index : a.descriptor.indexes) {
        if (index.marks.replica_identity && std::ranges::count(index.parts, column.id, &IndexPart::column_id) > 0)
          return {Code::kFailedPrecondition, "42P16",
                  "column \"" + action.name + "\" is in index used as replica identity"};
      }
      column.not_null = false;
      break;
    case Kind::kSetExpression:
      if (column.generated != Generated::kStored)
        return {Code::kFailedPrecondition, "55000", named + " is not a generated column"};
      column.default_sql = action.default_sql;
      a.computed.push_back({column.id, action.default_sql});
      a.rewrites = true;
      return ForeignKeyDdl(ddl_).CheckKeysOfType(a, column, true);
    case Kind::kDropExpression:
      if (column.generated != Generated::kStored) {
        const std::string message = named + " is not a stored generated column";
        if (!action.if_exists) return {Code::kFailedPrecondition, "55000", message};
        ddl_.result.notices.push_back(Skipping("00000", message));
        break;
      }
      column.generated = Generated::kNever;
      column.default_sql.reset();
      break;
  }
  return OkStatus();
}

Status AlterTableDdl::Apply(Alteration& a, const AlterTypeCommand& action) {
  const int ordinal = a.FindColumn(action.name);
  if (ordinal < 0) return a.NoSuchColumn(action.name);
  ColumnDescriptor& column = a.descriptor.columns[size_t(ordinal)];
  RETURN_IF_ERROR(CheckTypeMayChange(ddl_, {ObjectClass::kColumn, a.descriptor.id, column.id}, action.name, &a));
  if (column.is_identity() && !column.inherits_identity) {
    ASSIGN_OR_RETURN(const TablePtr sequence, SequenceDdl(ddl_).IdentityOf(column));
    RETURN_IF_ERROR(
        SequenceDdl(ddl_).ChangeOptions(sequence, {.type = action.type.oid}, SequenceChange::kAlterIdentity));
  }
  column.type = action.type.oid;
  column.typmod = action.type.typmod;
  column.collation = action.type.collation;
  column.default_sql = action.default_sql;
  if (column.tuning) {  // of the old type
    column.tuning->storage = '\0';
    column.tuning->compression = '\0';
    if (*column.tuning == ColumnTuning()) column.tuning.reset();
  }
  for (const IndexDescriptor& changed : action.indexes)
    for (IndexDescriptor& index : a.descriptor.indexes)
      if (index.id == changed.id) index = changed;
  for (const CheckDescriptor& changed : action.checks)
    for (CheckDescriptor& check : a.descriptor.checks)
      if (check.name == changed.name) check = changed;
  RETURN_IF_ERROR(ForeignKeyDdl(ddl_).CheckKeysOfType(a, column, !action.using_sql.empty()));
  if (action.using_sql.empty()) return OkStatus();
  a.computed.push_back({column.id, action.using_sql});
  a.rewrites = true;
  return OkStatus();
}

Status AlterTableDdl::Apply(Alteration& a, const SetOptionsCommand& action) {
  if (action.of_type) {
    a.descriptor.of_type = *action.of_type;
    return OkStatus();
  }
  if (action.unlogged.value_or(false)) {
    ASSIGN_OR_RETURN(const std::vector<std::string> publications, PublicationsOf(ddl_, a.table->id()));
    if (!publications.empty()) {
      return {Code::kFailedPrecondition, "55000",
              "cannot change table \"" + a.table->name() + "\" to unlogged because it is part of a publication"};
    }
  }
  if (action.unlogged) {
    a.descriptor.unlogged = *action.unlogged;
    return OkStatus();
  }
  RETURN_IF_ERROR(ShareOptionsWithRegions(ddl_, a.table, {a.descriptor.options, action.options}));
  a.descriptor.options = action.options;
  if (ChangesResidence(a.table->descriptor, a.descriptor)) {
    a.rewrites = true;
    if (ResidencyOf(action.options).is_strict) ddl_.result.notices.push_back(FormerCopiesRemain(a.table->name()));
  }
  return CheckResidencyOfFamily(ddl_, a.descriptor);
}

// ALTER TABLE … OWNER TO. Sequences that belong to columns go along, and so do the partitions of a regional table.
Status AlterTableDdl::Apply(Alteration& a, const SetOwnerCommand& action) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  const RoleResolver roles(*access, ddl_.scope.role());
  using Kind = ParsedRoleName::Kind;
  ASSIGN_OR_RETURN(const RoleId owner,
                   roles.Find({action.role.empty() ? Kind::kCurrentUser : Kind::kNamed, action.role}));
  const RoleId old_owner = OwnerOf(a.descriptor);
  if (owner == old_owner) return OkStatus();
  if (a.descriptor.kind == RelationKind::kSequence && a.descriptor.sequence.owner_table) {
    ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadById(ddl_.context, a.descriptor.sequence.owner_table));
    return Status(Code::kFailedPrecondition, "0A000", "cannot change owner of sequence \"" + a.descriptor.name + "\"")
        .WithDetail("Sequence \"" + a.descriptor.name + "\" is linked to table \"" + (table ? table->name() : "") +
                    "\".");
  }
  if (!access->IsSuperuser(ddl_.scope.role())) {
    RETURN_IF_ERROR(roles.CheckMember(owner));
    if (!(SchemaPrivileges(*access, owner, a.descriptor.schema).held & privilege::kCreate))
      return PermissionDenied("schema", ddl_.schemas.SchemaNameOf(a.descriptor.schema));
  }
  const auto give = [&](TableDescriptor& d) {
    d.owner = owner == kRoleOid ? 0 : owner;
    if (d.grants) ChangeOwner(d.grants->list, old_owner, owner);
    for (ColumnDescriptor* const column : GrantableColumns(d))
      if (column->grants) ChangeOwner(column->grants->list, old_owner, owner);
  };
  give(a.descriptor);
  for (const ColumnDescriptor& column : a.descriptor.columns)
    for (const DescriptorId sequence : column.sequences) RETURN_IF_ERROR(writer_.ChangeOther(sequence, give));
  if (RegionColumnOf(a.descriptor) == nullptr) return OkStatus();
  for (const ChildTable& child : a.descriptor.children) {
    ASSIGN_OR_RETURN(const TablePtr partition, LoadRelative(ddl_, child.id));
    if (OwnerOf(partition->descriptor) == old_owner) RETURN_IF_ERROR(writer_.ChangeOther(child.id, give));
  }
  return OkStatus();
}

Status AlterTableDdl::Apply(Alteration& a, const SetRowSecurityCommand& action) {
  a.descriptor.row_security = action.enabled.value_or(a.descriptor.row_security);
  a.descriptor.force_row_security = action.forced.value_or(a.descriptor.force_row_security);
  return ShareRowSecurityWithRegions(ddl_, a.table, a.descriptor);
}

Status AlterTableDdl::Apply(Alteration& a, const AddIndexCommand& action) { return IndexDdl(ddl_).Apply(a, action); }

Status AlterTableDdl::Apply(Alteration& a, const AddConstraintUsingIndexCommand& action) {
  return IndexDdl(ddl_).Apply(a, action);
}

Status AlterTableDdl::Apply(Alteration& a, const AddForeignKeyCommand& action) {
  return ForeignKeyDdl(ddl_).Apply(a, action);
}

Status AlterTableDdl::Apply(Alteration& a, const AlterConstraintCommand& action) {
  return ForeignKeyDdl(ddl_).Apply(a, action);
}

Status AlterTableDdl::Apply(Alteration& a, const IdentityCommand& action) { return SequenceDdl(ddl_).Apply(a, action); }

Status AlterTableDdl::Apply(Alteration& a, const TuneColumnCommand& action) { return TuningDdl(ddl_).Apply(a, action); }

Status AlterTableDdl::Apply(Alteration& a, const MarkIndexCommand& action) { return TuningDdl(ddl_).Apply(a, action); }

}  // namespace orrery::sql
