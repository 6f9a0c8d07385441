#include "sql/catalog/partitions/inherited_columns.h"

#include <set>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/partitions.h"
#include "sql/catalog/ddl/alter_table_ddl.h"
#include "sql/catalog/partitions/inherited_parts.h"

namespace orrery::sql {
namespace {

Status HierarchyError(const std::string& message, std::string_view sqlstate = "42P16") {
  return {Code::kInvalidArgument, sqlstate, message};
}

// A column can change only in all tables that share it, so all of them must be the table or its descendants.
Status CheckColumnIsOwn(const DdlContext& ddl, const TablePtr& table, const std::string& column,
                        const std::string& verb) {
  ASSIGN_OR_RETURN(std::vector<TablePtr> family, LoadDescendants(ddl, table));
  family.push_back(table);
  for (const TablePtr& member : family) {
    if (member != table && member->descriptor.parents.size() == 1) continue;
    ASSIGN_OR_RETURN(std::vector<TablePtr> parents, LoadParents(ddl, member->descriptor));
    std::erase_if(parents,
                  [&](const TablePtr& parent) { return std::ranges::count(family, parent->id(), &Table::id) > 0; });
    if (CountInheritedColumn(parents, column) > 0)
      return HierarchyError("cannot " + verb + " inherited column \"" + column + "\"");
  }
  return OkStatus();
}

Status CheckNotPartitionKey(const TableDescriptor& table, const std::string& column, const std::string& verb) {
  if (std::ranges::none_of(table.partition_key,
                           [&](const IndexPart& part) { return UsesColumn(SqlOfPart(table, part), column); }))
    return OkStatus();
  return HierarchyError("cannot " + verb + " column \"" + column +
                        "\" because it is part of the partition key of relation \"" + table.name + "\"");
}

// A foreign key to a partitioned table is checked again only if that table itself is altered.
Status CheckNotReferencedAbove(const DdlContext& ddl, const TableDescriptor& partition, const std::string& column) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> ancestors, LoadAncestors(ddl, partition));
  for (const TablePtr& ancestor : ancestors) {
    const int ordinal = ancestor->FindColumn(column);
    if (ordinal < 0) continue;
    const uint32_t id = ancestor->descriptor.columns[size_t(ordinal)].id;
    for (const ReferenceDescriptor& reference : ancestor->descriptor.referenced_by) {
      ASSIGN_OR_RETURN(const TablePtr child, LoadRelative(ddl, reference.child));
      for (const ForeignKeyDescriptor& key : child->descriptor.foreign_keys) {
        if (key.id != reference.foreign_key || std::ranges::count(key.parent_columns, id) == 0) continue;
        return HierarchyError("cannot change column \"" + column + "\" in a partition of table \"" + ancestor->name() +
                                  "\" because constraint \"" + key.name + "\" references it",
                              "2BP01");
      }
    }
  }
  return OkStatus();
}

class AlterRules {
 public:
  AlterRules(const DdlContext& ddl, const TablePtr& table, const AlterTableCommand& command)
      : ddl_(ddl),
        table_(table),
        own_(table->descriptor),
        skips_children_(command.table.only && !own_.children.empty()),
        skips_partitions_(skips_children_ && own_.is_partitioned()) {}

  Status operator()(const AddColumnCommand& action) const {
    if (own_.is_partition) return HierarchyError("cannot add column to a partition", "42809");
    if (action.column.is_identity() && !own_.children.empty() && !SharesIdentities())
      return HierarchyError("cannot recursively add identity column to table that has child tables");
    return skips_children_ ? HierarchyError("column must be added to child tables too") : OkStatus();
  }
  Status operator()(const DropColumnCommand& action) const {
    ASSIGN_OR_RETURN(const std::vector<TablePtr> parents, LoadParents(ddl_, own_));
    if (CountInheritedColumn(parents, action.name) > 0)
      return HierarchyError("cannot drop inherited column \"" + action.name + "\"");
    RETURN_IF_ERROR(CheckNotPartitionKey(own_, action.name, "drop"));
    return CheckReachesPartitions("drop column");
  }
  Status operator()(const AlterTypeCommand& action) const {
    RETURN_IF_ERROR(CheckColumnIsOwn(ddl_, table_, action.name, "alter"));
    if (skips_children_)
      return HierarchyError("type of inherited column \"" + action.name + "\" must be changed in child tables too");
    return CheckNotPartitionKey(own_, action.name, "alter");
  }
  Status operator()(const AlterColumnCommand& action) const {
    using enum AlterColumnCommand::Kind;
    if (action.kind == kSetNotNull) return CheckPartitionsNotNull(action.name);
    if (action.kind == kSetExpression && ddl_.schemas.dialect() == Dialect::k15) {  // its dump could not be restored
      ASSIGN_OR_RETURN(const std::vector<TablePtr> parents, LoadParents(ddl_, own_));
      if (skips_children_ || CountInheritedColumn(parents, action.name) > 0)
        return UnsupportedError("a generation expression that differs from the parent's under PostgreSQL 15");
    }
    if (action.kind == kSetExpression) return CheckNotReferencedAbove(ddl_, own_, action.name);
    if (action.kind == kDropExpression)
      return CheckColumnIsOwn(ddl_, table_, action.name, "drop generation expression from");
    if (action.kind != kDropNotNull) return OkStatus();
    ASSIGN_OR_RETURN(const std::vector<TablePtr> above, LoadAncestors(ddl_, own_));
    if (!above.empty() && IsNotNull(*above[0], action.name))
      return HierarchyError("column \"" + action.name + "\" is marked NOT NULL in parent table");
    return CheckReachesPartitions("remove constraint");
  }
  Status operator()(const IdentityCommand& action) const {
    using enum IdentityCommand::Kind;
    const std::string cannot = action.kind == kAdd   ? "cannot add identity to a column"
                               : action.kind == kSet ? "cannot change identity column"
                                                     : "cannot drop identity from a column";
    if (skips_partitions_ && SharesIdentities()) return HierarchyError(cannot + " of only the partitioned table");
    const int ordinal = table_->FindColumn(action.column);
    const bool is_refused = action.kind == kAdd ? own_.is_partition && ddl_.schemas.dialect() == Dialect::k17
                                                : ordinal >= 0 && own_.columns[size_t(ordinal)].inherits_identity;
    return is_refused ? HierarchyError(cannot + " of a partition") : OkStatus();
  }
  Status operator()(const AddPrimaryKeyCommand& action) const {
    for (const std::string& column : action.columns) RETURN_IF_ERROR(CheckPartitionsNotNull(column));
    return OkStatus();
  }
  Status operator()(const AddCheckCommand& action) const {
    return skips_children_ && !action.check.no_inherit ? HierarchyError("constraint must be added to child tables too")
                                                       : OkStatus();
  }
  Status operator()(const AddForeignKeyCommand& action) const {
    if (!own_.is_partitioned() || (!skips_partitions_ && !action.options.not_valid)) return OkStatus();
    return HierarchyError(std::string(skips_partitions_ ? "cannot use ONLY for" : "cannot add NOT VALID") +
                              " foreign key on partitioned table \"" + own_.name + "\" referencing relation \"" +
                              action.parent + "\"",
                          "42809");
  }
  Status operator()(const AddConstraintUsingIndexCommand& action) const {
    if (!own_.is_partitioned() && !IsCopy(action.index)) return OkStatus();
    return HierarchyError("ALTER TABLE / ADD CONSTRAINT USING INDEX is not supported on partitioned tables", "0A000");
  }
  Status operator()(const AlterConstraintCommand& action) const {
    return IsCopy(action.name)
               ? HierarchyError("cannot alter constraint \"" + action.name + "\" on relation \"" + own_.name + "\"",
                                "55000")
               : OkStatus();
  }
  Status operator()(const DropConstraintCommand& action) const {
    ASSIGN_OR_RETURN(const std::vector<TablePtr> parents, LoadParents(ddl_, own_));
    if (IsCopy(action.name) || CountInheritedCheck(parents, action.name) > 0)
      return HierarchyError("cannot drop inherited constraint \"" + action.name + "\" of relation \"" + own_.name +
                            "\"");
    return CountInheritedCheck({table_}, action.name) > 0 ? CheckReachesPartitions("remove constraint") : OkStatus();
  }
  Status operator()(const ValidateConstraintCommand& action) const {
    return skips_children_ && CountInheritedCheck({table_}, action.name) > 0
               ? HierarchyError("constraint must be validated on child tables too")
               : OkStatus();
  }
  Status operator()(const auto&) const { return OkStatus(); }

 private:
  bool SharesIdentities() const { return own_.is_partitioned() && ddl_.schemas.dialect() == Dialect::k17; }
  static bool IsNotNull(const Table& table, const std::string& column) {
    const int ordinal = table.FindColumn(column);
    return ordinal >= 0 && table.columns()[size_t(ordinal)].not_null;
  }
  bool IsCopy(const std::string& name) const {
    return std::ranges::any_of(table_->indexes,
                               [&](const auto& i) { return i.descriptor.name == name && i.descriptor.marks.parent; }) ||
           std::ranges::any_of(own_.foreign_keys, [&](const auto& key) { return key.name == name && key.copy_of; });
  }
  Status CheckReachesPartitions(const std::string& what) const {
    if (!skips_partitions_) return OkStatus();
    return HierarchyError("cannot " + what + " from only the partitioned table when partitions exist")
        .WithHint("Do not specify the ONLY keyword.");
  }
  Status CheckPartitionsNotNull(const std::string& column) const {
    if (!skips_partitions_ || IsNotNull(*table_, column)) return OkStatus();
    ASSIGN_OR_RETURN(const std::vector<TablePtr> below, LoadDescendants(ddl_, table_));
    if (std::ranges::all_of(below, [&](const TablePtr& child) { return IsNotNull(*child, column); })) return OkStatus();
    return HierarchyError("constraint must be added to child tables too");
  }

  const DdlContext& ddl_;
  const TablePtr& table_;
  const TableDescriptor& own_;
  const bool skips_children_, skips_partitions_;
};

// Applies the actions of a command to one descendant, whose parents have been changed.
class DescendantAlterer {
 public:
  DescendantAlterer(const DdlContext& ddl, const Table& before, const AlterTableCommand& command, Alteration& child)
      : ddl_(ddl), before_(before), only_(command.table.only), child_(child) {}

  Status operator()(AddColumnCommand action) const {
    if (before_.FindColumn(action.column.name) >= 0) return OkStatus();  // IF NOT EXISTS
    if (const int ordinal = child_.FindColumn(action.column.name); ordinal >= 0) {
      RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *child_.table));  // the parent would show its values
      const std::string& name = child_.descriptor.name;
      if (child_.descriptor.columns[size_t(ordinal)].full_type() != action.column.full_type())
        return HierarchyError(
            "child table \"" + name + "\" has different type for column \"" + action.column.name + "\"", "42804");
      ddl_.result.notices.push_back(
          {"NOTICE", "00000",
           "merging definition of column \"" + action.column.name + "\" for child \"" + name + "\""});
      return OkStatus();
    }
    if (std::exchange(action.sequence, std::nullopt)) {
      ASSIGN_OR_RETURN(const TablePtr root, LoadRelative(ddl_, before_.id()));
      action.column.default_sql = root->columns()[size_t(root->FindColumn(action.column.name))].default_sql;
      action.computed_sql = *action.column.default_sql;
    }
    action.column.only_inherited = true;
    action.column.inherits_identity = action.column.is_identity();
    return Apply(action);
  }
  // Also for the generated columns that were dropped with it.
  Status operator()(const DropColumnCommand& action) const {
    ASSIGN_OR_RETURN(const std::vector<TablePtr> parents, LoadParents(ddl_, child_.descriptor));
    if (only_) AdoptInheritedParts(child_.descriptor, parents);
    const int ordinal = child_.FindColumn(action.name);
    if (ordinal < 0 || !child_.descriptor.columns[size_t(ordinal)].only_inherited ||
        CountInheritedColumn(parents, action.name) > 0)
      return OkStatus();
    RETURN_IF_ERROR(CheckNotPartitionKey(child_.descriptor, action.name, "drop"));
    return Apply(action);
  }
  Status operator()(const AddCheckCommand& action) const {
    return action.check.no_inherit ? OkStatus() : ddl_.privileges.CheckOwner(ddl_.context, *child_.table);
  }
  Status operator()(const DropConstraintCommand& action) const {
    const auto check = std::ranges::find(before_.descriptor.checks, action.name, &CheckDescriptor::name);
    if (check != before_.descriptor.checks.end() && !check->no_inherit)
      RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *child_.table));
    ASSIGN_OR_RETURN(const std::vector<TablePtr> parents, LoadParents(ddl_, child_.descriptor));
    if (only_ && !child_.descriptor.is_partition) AdoptInheritedParts(child_.descriptor, parents);
    return OkStatus();
  }
  Status operator()(const AlterTypeCommand& action) const {
    RETURN_IF_ERROR(CheckNotPartitionKey(child_.descriptor, action.name, "alter"));
    const auto own = std::ranges::find(action.descendants, child_.descriptor.id, &AlterTypeCommand::table);
    if (own == action.descendants.end())
      return {Code::kAborted, "40001", "the children of the table were changed concurrently"};
    return Apply(*own);
  }
  Status operator()(const AlterColumnCommand& action) const { return only_ ? OkStatus() : Apply(action); }
  Status operator()(const TuneColumnCommand& action) const {
    return only_ || !action.options.empty() ? OkStatus() : Apply(action);
  }
  Status operator()(const auto&) const { return OkStatus(); }

 private:
  Status Apply(const AlterAction& action) const { return AlterTableDdl(ddl_).ApplyAction(child_, action); }

  const DdlContext& ddl_;
  const Table& before_;
  const bool only_;
  Alteration& child_;
};

}  // namespace

Status CheckAlterInHierarchy(const DdlContext& ddl, const TablePtr& table, const AlterTableCommand& command) {
  for (const AlterAction& action : command.actions)
    RETURN_IF_ERROR(std::visit(AlterRules(ddl, table, command), action));
  return OkStatus();
}

Status AlterDescendants(const DdlContext& ddl, const TablePtr& before, const AlterTableCommand& command) {
  ASSIGN_OR_RETURN(std::vector<TablePtr> pending, LoadDescendants(ddl, before));
  std::set<DescriptorId> unchanged;
  for (const TablePtr& table : pending) unchanged.insert(table->id());
  for (size_t i = 0; i < pending.size(); ++i) {
    ASSIGN_OR_RETURN(const TablePtr child, LoadRelative(ddl, pending[i]->id()));
    if (std::ranges::any_of(child->descriptor.parents, [&](DescriptorId id) { return unchanged.contains(id); })) {
      pending.push_back(child);
      continue;
    }
    unchanged.erase(child->id());
    Alteration a{.table = child, .descriptor = child->descriptor, .reads_rows = command.reads_rows};
    for (const AlterAction& action : command.actions)
      RETURN_IF_ERROR(std::visit(DescendantAlterer(ddl, *before, command, a), action));
    if (!a.rewrites && wire::Encode(a.descriptor) == wire::Encode(child->descriptor)) continue;
    RETURN_IF_ERROR(ddl.privileges.CheckOwner(ddl.context, *child));
    RETURN_IF_ERROR(ddl.changes.LockOut(ddl.context, *child));
    RETURN_IF_ERROR(AlterTableDdl(ddl).Finish(a));
  }
  return OkStatus();
}

StatusOr<std::vector<TablePtr>> RenamedDescendants(const DdlContext& ddl, const TablePtr& table,
                                                   const RenameCommand& command) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> parents, LoadParents(ddl, table->descriptor));
  if (CountInheritedCheck(parents, command.constraint) > 0)
    return HierarchyError("cannot rename inherited constraint \"" + command.constraint + "\"");
  if (command.column.empty()) return std::vector<TablePtr>();
  if (command.table.only && !table->descriptor.children.empty())
    return HierarchyError("inherited column \"" + command.column + "\" must be renamed in child tables too");
  RETURN_IF_ERROR(CheckColumnIsOwn(ddl, table, command.column, "rename"));
  ASSIGN_OR_RETURN(std::vector<TablePtr> descendants, LoadDescendants(ddl, table));
  for (const TablePtr& child : descendants) RETURN_IF_ERROR(ddl.privileges.CheckOwner(ddl.context, *child));
  return descendants;
}

}  // namespace orrery::sql
