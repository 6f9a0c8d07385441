#include "sql/catalog/partitions/hierarchy_ddl.h"

#include <set>

#include "orrery/sql/catalog/generated_sql.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/shown_expression.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/text_search.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl/alter_table_ddl.h"
#include "sql/catalog/ddl/foreign_key_ddl.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/locks/gates.h"
#include "sql/catalog/partitions/inherited_parts.h"
#include "sql/catalog/records.h"
#include "sql/catalog/writers/residency.h"

namespace orrery::sql {
namespace {

Status LinkError(std::string_view sqlstate, const std::string& message) {
  return {Code::kInvalidArgument, sqlstate, message};
}
std::string InQuotes(const std::string& name) { return "\"" + name + "\""; }

Status CheckSameShape(const Table& parent, const Table& child, Dialect dialect) {
  for (const ColumnDescriptor& column : child.columns()) {
    if (!parent.descriptor.is_partitioned() || column.hidden || parent.FindColumn(column.name) >= 0) continue;
    return LinkError("42804", "table " + InQuotes(child.name()) + " contains column " + InQuotes(column.name) +
                                  " not found in parent " + InQuotes(parent.name()))
        .WithDetail("The new partition may contain only the columns present in parent.");
  }
  const std::string differs = "child table " + InQuotes(child.name()) + " has different ";
  for (const ColumnDescriptor& column : parent.columns()) {
    if (column.hidden) continue;
    const std::string named = "column " + InQuotes(column.name);
    const int ordinal = child.FindColumn(column.name);
    if (ordinal < 0) return LinkError("42804", "child table is missing " + named);
    const ColumnDescriptor& own = child.columns()[size_t(ordinal)];
    if (own.type != column.type || own.typmod != column.typmod)
      return LinkError("42804", differs + "type for " + named);
    if (own.collation != column.collation) return LinkError("42P21", differs + "collation for " + named);
    if (column.not_null && !own.not_null) return LinkError("42804", named + " in child table must be marked NOT NULL");
    if (dialect == Dialect::k17 && column.generated != Generated::kStored && own.generated == Generated::kStored)
      return LinkError("42804", named + " in child table must not be a generated column");
    if (column.generated != Generated::kStored) continue;
    if (own.generated != Generated::kStored)
      return LinkError("42804", named + " in child table must be a generated column");
    if (dialect == Dialect::k15 && !IsSameExpression(own.default_sql.value_or(""), column.default_sql.value_or("")))
      return LinkError("42804", named + " in child table has a conflicting generation expression");
  }
  for (const CheckDescriptor& check : parent.descriptor.checks) {
    if (check.no_inherit) continue;
    const std::string named = "constraint " + InQuotes(check.name);
    const auto own = std::ranges::find(child.descriptor.checks, check.name, &CheckDescriptor::name);
    if (own == child.descriptor.checks.end()) return LinkError("42804", "child table is missing " + named);
    if (!IsSameExpression(own->sql, check.sql)) return LinkError("42804", differs + "definition for check " + named);
    if (own->no_inherit || (own->not_valid && !check.not_valid))
      return LinkError("42P17", named + " conflicts with " + (own->no_inherit ? "non-inherited" : "NOT VALID") +
                                    " constraint on child table " + InQuotes(child.name()));
  }
  return OkStatus();
}

bool IsEnforcedKey(const IndexDescriptor& index) {
  return index.unique || index.is_deferrable() || index.is_exclusion();
}

uint32_t DeclaredCollation(const TableDescriptor& table, const IndexPart& part) {
  if (part.collation != 0) return part.collation;
  const ColumnDescriptor& column = *std::ranges::find(table.columns, part.column_id, &ColumnDescriptor::id);
  if (column.collation != 0) return column.collation;
  return BaseTypeOf(column.type) == oid::kName ? kCCollation : kDefaultCollation;
}

enum class KeyCollations : uint8_t { kIgnored, kCompared };

// Each partition enforces a constraint by itself, so rows that conflict must have the same partition key.
Status CheckUniqueKey(const TableDescriptor& table, const IndexDescriptor& index, KeyCollations collations) {
  const std::string kind = index.constraint == IndexConstraint::kPrimaryKey ? "PRIMARY KEY"
                           : index.is_exclusion()                           ? "EXCLUDE"
                                                                            : "UNIQUE";
  for (const IndexPart& part : table.partition_key) {
    if (part.column_id == 0) {
      return LinkError("0A000", "unsupported " + kind + " constraint with partition key definition")
          .WithDetail(kind + " constraints cannot be used when partition keys include expressions.");
    }
    const std::string column = InQuotes(std::ranges::find(table.columns, part.column_id, &ColumnDescriptor::id)->name);
    const auto matches = [&](const IndexPart& own) {
      return own.column_id == part.column_id &&
             (collations == KeyCollations::kIgnored || DeclaredCollation(table, own) == DeclaredCollation(table, part));
    };
    if (const auto own = std::ranges::find_if(index.parts, matches); own != index.parts.end()) {
      if (!index.is_exclusion() || own->exclusion_operator == "=") continue;
      return LinkError("0A000", "cannot match partition key to index on column " + column +
                                    " using non-equal operator " + InQuotes(own->exclusion_operator));
    }
    return LinkError("0A000", "unique constraint on partitioned table must include all partitioning columns")
        .WithDetail(kind + " constraint on table " + InQuotes(table.name) + " lacks column " + column +
                    " which is part of the partition key.");
  }
  return OkStatus();
}

}  // namespace

bool NeedsPartitionsVersion(const TableDescriptor& table) {
  const auto is_new = [&](const IndexDescriptor& index) {
    for (const IndexPart& part : index.parts) {
      const auto column = std::ranges::find(table.columns, part.column_id, &ColumnDescriptor::id);
      const Oid type = column == table.columns.end() ? part.type : column->type;
      if (IsTypeOfVersion19(type) || (ElementTypeOf(BaseTypeOf(type)) != oid::kInvalid && !IsInverted(index)))
        return true;
    }
    return index.is_exclusion() || !index.declared_method.empty();
  };
  if (std::ranges::any_of(table.columns, IsTypeOfVersion19, &ColumnDescriptor::type)) return true;
  return table.is_partitioned() || !table.parents.empty() || !table.children.empty() || table.unlogged ||
         !table.primary_key_included.empty() || std::ranges::any_of(table.checks, &CheckDescriptor::no_inherit) ||
         std::ranges::any_of(table.indexes, is_new);
}

Status CheckCollationsOfNewKeys(const Table* before, const TableDescriptor& table) {
  if (!table.is_partitioned()) return OkStatus();
  const TablePtr made = MakeTable(table, "");
  for (const Table::Index& index : ShownIndexes(*made)) {
    const bool is_new = before == nullptr || before->FindIndex(index.descriptor.id) == nullptr;
    if (is_new && IsEnforcedKey(index.descriptor))
      RETURN_IF_ERROR(CheckUniqueKey(table, index.descriptor, KeyCollations::kCompared));
  }
  return OkStatus();
}

Status CheckPartitionedTable(const TableDescriptor& table) {
  if (!table.is_partitioned()) return OkStatus();
  const TablePtr made = MakeTable(table, "");
  for (const IndexPart& part : table.partition_key)
    if (part.column_id != 0 && made->OrdinalOfId(part.column_id) < 0)
      return LinkError("42P16", "cannot drop a column of the partition key of " + InQuotes(table.name));
  for (const Table::Index& index : ShownIndexes(*made)) {
    if (IsEnforcedKey(index.descriptor))
      RETURN_IF_ERROR(CheckUniqueKey(table, index.descriptor, KeyCollations::kIgnored));
  }
  if (std::ranges::any_of(table.checks, &CheckDescriptor::no_inherit))
    return LinkError("42P16", "cannot add NO INHERIT constraint to partitioned table " + InQuotes(table.name));
  for (const TriggerDescriptor& trigger : table.triggers) {
    if (trigger.for_each_row && !(trigger.old_table + trigger.new_table).empty())
      return LinkError("0A000", InQuotes(table.name) + " is a partitioned table")
          .WithDetail("ROW triggers with transition tables are not supported on partitioned tables.");
  }
  return OkStatus();
}

Status HierarchyDdl::Forbid(const TablePtr& table, const std::string& condition, const std::string& message) {
  ASSIGN_OR_RETURN(std::vector<TablePtr> all, LoadDescendants(ddl_, table));
  all.insert(all.begin(), table);
  for (const TablePtr& member : all) {
    RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *member));
    RETURN_IF_ERROR(ddl_.changes.CheckFresh(ddl_.context, member->id()));
  }
  ddl_.result.validations.push_back(
      {"SELECT NULL FROM " + SqlOfOwnRows(*table) + " WHERE " + condition + " LIMIT 1",
       LinkError("23514", message).WithFields({.schema = table->schema_name, .table = table->name()})});
  return OkStatus();
}

Status HierarchyDdl::CheckBound(const Table& parent, const std::string& name, const PartitionBound& bound) {
  const TableDescriptor& d = parent.descriptor;
  const PartitionMap map(d);
  if (!bound.end.empty() && map.KeyOf(bound.values) >= map.KeyOf(bound.end)) {
    return LinkError("42P17", "empty range bound specified for partition " + InQuotes(name))
        .WithDetail("Specified lower bound " + ValuesText(d, bound.values) +
                    " is greater than or equal to upper bound " + ValuesText(d, bound.end) + ".");
  }
  for (const ChildTable& other : d.children) {
    if (bound.modulus != 0 &&
        std::max(bound.modulus, other.bound.modulus) % std::min(bound.modulus, other.bound.modulus) != 0)
      return LinkError("42P17", "every hash partition modulus must be a factor of the next larger modulus");
  }
  if (const auto position = map.FindOverlap(bound)) {
    ASSIGN_OR_RETURN(const TablePtr other, LoadRelative(ddl_, d.children[*position].id));
    return LinkError(
        "42P17", "partition " + InQuotes(name) +
                     (bound.is_default ? " conflicts with existing default partition " : " would overlap partition ") +
                     InQuotes(other->name()));
  }
  if (d.children.empty() || !d.children.back().bound.is_default) return OkStatus();
  ASSIGN_OR_RETURN(const TablePtr fallback, LoadRelative(ddl_, d.children.back().id));
  return Forbid(fallback, Conjunction(BoundConditions(d, bound)),
                "updated partition constraint for default partition " + InQuotes(fallback->name()) +
                    " would be violated by some row");
}

Status HierarchyDdl::Link(const TablePtr& parent, TableDescriptor& child, const PartitionBound* bound) {
  RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *parent));
  TableDescriptor after = parent->descriptor;
  const std::string name = InQuotes(after.name);
  if (std::ranges::count(child.parents, after.id) > 0)
    return LinkError("42P07", "relation " + name + " would be inherited from more than once");
  if (bound == nullptr && (after.is_partitioned() || after.is_partition))
    return LinkError(
        "42809",
        (after.is_partitioned() ? "cannot inherit from partitioned table " : "cannot inherit from partition ") + name);
  if (bound == nullptr && child.is_partitioned())
    return LinkError("42P17", "cannot create partitioned table as inheritance child");
  if (after.temporary != child.temporary) {
    if (bound == nullptr && child.temporary) return UnsupportedError("a temporary child of a permanent table");
    return LinkError("42809", "cannot link a temporary and a permanent relation");
  }
  RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *parent));
  auto place = std::ranges::upper_bound(after.children, child.id, {}, &ChildTable::id);
  if (bound != nullptr) {
    RETURN_IF_ERROR(CheckBound(*parent, child.name, *bound));
    RETURN_IF_ERROR(CheckResidencyOfPartition(after, child));
    const PartitionMap map(after);
    place = std::ranges::upper_bound(after.children, map.SortKeyOf(*bound), {},
                                     [&](const ChildTable& other) { return map.SortKeyOf(other.bound); });
    child.is_partition = true;
    for (ColumnDescriptor& column : child.columns) column.only_inherited = !column.hidden;
  }
  after.children.insert(place, {child.id, bound != nullptr ? *bound : PartitionBound()});
  child.parents.push_back(after.id);
  return writer_.Replace(parent, std::move(after)).status();
}

Status HierarchyDdl::LinkNew(const CreateTableCommand& command, const std::string& schema, TableDescriptor& table) {
  if (command.parents.empty()) return OkStatus();
  for (const std::string& message : command.notices) ddl_.result.notices.push_back({"NOTICE", "00000", message});
  table.temporary = ddl_.scope.IsTemporary(schema);
  for (const DescriptorId id : command.parents) {
    ASSIGN_OR_RETURN(const TablePtr parent, LoadRelative(ddl_, id));
    if (command.bound) InheritResidency(parent->descriptor, table);
    RETURN_IF_ERROR(Link(parent, table, command.bound ? &*command.bound : nullptr));
  }
  Alteration a{MakeTable(table, schema), table};
  RETURN_IF_ERROR(InheritParts(ddl_, a, nullptr));
  table = std::move(a.descriptor);
  // There are no rows to check or to move, and the id of a row id that was never stored is free again.
  ddl_.result.unchecked.clear();
  for (CheckDescriptor& check : table.checks) check.not_valid = false;
  table.next_column_id = table.columns.back().id + 1;
  return OkStatus();
}

Status HierarchyDdl::Attach(const TablePtr& parent, const TablePtr& child, const PartitionBound* bound) {
  const TableDescriptor& own = child->descriptor;
  if (bound != nullptr && own.is_partition) return LinkError("42809", InQuotes(own.name) + " is already a partition");
  if (bound != nullptr && !own.parents.empty())
    return LinkError("42809", "cannot attach inheritance child as partition");
  if (bound != nullptr && !own.is_partitioned() && !own.children.empty())
    return LinkError("42809", "cannot attach inheritance parent as partition");
  if (bound == nullptr && own.is_partitioned())
    return LinkError("42809", "cannot change inheritance of partitioned table");
  ASSIGN_OR_RETURN(const std::vector<TablePtr> below, LoadDescendants(ddl_, child));
  if (parent->id() == own.id || std::ranges::count(below, parent->id(), &Table::id) > 0) {
    return LinkError("42P07", "circular inheritance not allowed")
        .WithDetail(InQuotes(parent->name()) + " is already a child of " + InQuotes(own.name) + ".");
  }
  Alteration a{child, own};
  RETURN_IF_ERROR(Link(parent, a.descriptor, bound));
  RETURN_IF_ERROR(CheckSameShape(*parent, *child, ddl_.schemas.dialect()));
  RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *child));
  ASSIGN_OR_RETURN(const std::vector<TablePtr> ancestors, LoadAncestors(ddl_, a.descriptor));
  DescriptorId member = own.id;
  for (const TablePtr& ancestor : ancestors) {
    const PartitionBound& limit = FindChild(ancestor->descriptor, std::exchange(member, ancestor->id()))->bound;
    RETURN_IF_ERROR(Forbid(child, "NOT " + Conjunction(BoundConditions(ancestor->descriptor, limit)),
                           "partition constraint of relation " + InQuotes(own.name) + " is violated by some row"));
  }
  RETURN_IF_ERROR(InheritParts(ddl_, a, nullptr));
  return AlterTableDdl(ddl_).Finish(a);
}

Status HierarchyDdl::CheckUnreferenced(const Table& partition) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> ancestors, LoadAncestors(ddl_, partition.descriptor));
  for (const TablePtr& ancestor : ancestors) {
    for (const ReferenceDescriptor& reference : ancestor->descriptor.referenced_by) {
      ASSIGN_OR_RETURN(const TablePtr user, LoadRelative(ddl_, reference.child));
      const auto key =
          std::ranges::find(user->descriptor.foreign_keys, reference.foreign_key, &ForeignKeyDescriptor::id);
      if (key == user->descriptor.foreign_keys.end()) continue;
      RETURN_IF_ERROR(ddl_.changes.CheckFresh(ddl_.context, partition.id(), DescriptorChanges::Fresh::kAllRows));
      std::vector<std::string> same;
      for (size_t i = 0; i < key->columns.size(); ++i)
        same.push_back("c." + SqlOfPart(user->descriptor, {key->columns[i]}) + " = p." +
                       SqlOfPart(ancestor->descriptor, {key->parent_columns[i]}));
      ddl_.result.validations.push_back(
          {"SELECT NULL FROM " + SqlOfOwnRows(*user) + " c, " + SqlOfOwnRows(partition) + " p WHERE " +
               Conjunction(same) + " LIMIT 1",
           LinkError("23503", "removing partition " + InQuotes(partition.name()) + " violates foreign key constraint " +
                                  InQuotes(key->name))});
    }
  }
  return OkStatus();
}

Status HierarchyDdl::ForgetParent(DescriptorId parent, const TablePtr& child) {
  TableDescriptor after = child->descriptor;
  std::erase(after.parents, parent);
  ASSIGN_OR_RETURN(const std::vector<TablePtr> others, LoadParents(ddl_, after));
  AdoptInheritedParts(after, others);
  RETURN_IF_ERROR(writer_.Replace(child, std::move(after)).status());
  for (const ForeignKeyDescriptor& key : child->descriptor.foreign_keys) {
    if (!key.copy_of) continue;
    RETURN_IF_ERROR(writer_.ChangeOther(key.parent, [&](TableDescriptor& d) {
      d.referenced_by.push_back({child->id(), key.id});
    }));
    // Its rows may have referred to each other through the partitioned table.
    if (key.parent == parent) ddl_.result.unchecked.push_back({child->id(), key.id});
  }
  return OkStatus();
}

Status HierarchyDdl::Detach(const TablePtr& parent, const TablePtr& child) {
  TableDescriptor after = parent->descriptor;
  if (std::erase_if(after.children, [&](const ChildTable& other) { return other.id == child->id(); }) == 0) {
    if (after.is_partitioned())
      return LinkError(
          "42P01", "relation " + InQuotes(child->name()) + " is not a partition of relation " + InQuotes(after.name));
    return LinkError("42P01",
                     "relation " + InQuotes(after.name) + " is not a parent of relation " + InQuotes(child->name()));
  }
  RETURN_IF_ERROR(writer_.Replace(parent, std::move(after)).status());
  RETURN_IF_ERROR(ForgetParent(parent->id(), child));
  return CheckUnreferenced(*child);
}

Status HierarchyDdl::Run(const LinkTablesCommand& command) {
  using enum LinkTablesCommand::Kind;
  if (command.kind == kAttachIndex) return AttachIndex(command);
  const auto load = [&](const TableName& name) -> StatusOr<TablePtr> {
    ASSIGN_OR_RETURN(TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, name));
    if (!table) return ddl_.schemas.NoTable(name);
    if (table->virtual_table || table->descriptor.kind != RelationKind::kTable) return SystemCatalog(*table);
    return table;
  };
  ASSIGN_OR_RETURN(const TablePtr parent, load(command.parent));
  ASSIGN_OR_RETURN(const TablePtr child, load(command.child));
  RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, command.kind == kDetach ? *parent : *child));
  if ((command.kind == kInherit || command.kind == kDisinherit) && child->descriptor.is_partition)
    return LinkError("42809", "cannot change inheritance of a partition");
  if (command.kind == kDetach || command.kind == kDisinherit) return Detach(parent, child);
  return Attach(parent, child, command.kind == kAttach ? &command.bound : nullptr);
}

namespace {
// Locks the descriptors of a partition's ancestors, then its own.
Status LoadFromRoot(const DdlContext& ddl, DescriptorId id) {
  if (ddl.changes.FindOwn(id)) return OkStatus();
  ASSIGN_OR_RETURN(const CommittedValue stored,
                   ReadCommitted(ddl.context, ddl.scope.catalog().db(), DescriptorKey(id)));
  if (!stored.value) return OkStatus();
  ASSIGN_OR_RETURN(const TableDescriptor table, DecodeDescriptor(*stored.value));
  if (table.is_partition) RETURN_IF_ERROR(LoadFromRoot(ddl, table.parents[0]));
  return ddl.lookup.LoadById(ddl.context, id).status();
}
}  // namespace

Status HierarchyDdl::AttachIndex(const LinkTablesCommand& command) {
  // CompleteIndex goes upwards, which would deadlock with another job of pg_restore that goes downwards.
  const TableName& name = command.parent;
  for (const std::string& schema : name.schema.empty() ? ddl_.schemas.SearchPath() : std::vector{name.schema}) {
    if (!ddl_.schemas.FindSchema(schema)) continue;
    ASSIGN_OR_RETURN(const NamespaceRecord record, ddl_.lookup.FindRelation(ddl_.context, schema, name.name));
    if (record.table) RETURN_IF_ERROR(LoadFromRoot(ddl_, record.table));
    if (record.id) break;
  }
  ASSIGN_OR_RETURN(const FoundIndex parent, ddl_.lookup.FindIndexForChange(ddl_.context, command.parent));
  ASSIGN_OR_RETURN(const FoundIndex child, ddl_.lookup.FindIndexForChange(ddl_.context, command.child));
  if (!parent.table || !child.table) return ddl_.schemas.NoTable(parent.table ? command.child : command.parent);
  RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *parent.table, "index", command.parent.name));
  if (!parent.table->descriptor.is_partitioned())
    return LinkError("42809", InQuotes(command.parent.name) + " is not a partitioned index");
  const IndexDescriptor& own = child.table->FindIndex(child.id)->descriptor;
  const std::string message =
      "cannot attach index " + InQuotes(own.name) + " as a partition of index " + InQuotes(command.parent.name);
  if (own.marks.parent == parent.id) return CompleteIndex(parent.table->id(), parent.id);
  if (own.marks.parent)
    return LinkError("55000", message)
        .WithDetail("Index " + InQuotes(own.name) + " is already attached to another index.");
  if (std::ranges::any_of(child.table->indexes,
                          [&](const auto& other) { return other.descriptor.marks.parent == parent.id; }))
    return LinkError("55000", message)
        .WithDetail("Another index is already attached for partition " + InQuotes(child.table->name()) + ".");
  if (FindChild(parent.table->descriptor, child.table->id()) == nullptr)
    return LinkError("55000", message)
        .WithDetail("Index " + InQuotes(own.name) + " is not an index on any partition of table " +
                    InQuotes(parent.table->name()) + ".");
  if (!IndexesMatch(*parent.table, parent.table->FindIndex(parent.id)->descriptor, *child.table, own))
    return LinkError("42P17", message).WithDetail("The index definitions do not match.");
  RETURN_IF_ERROR(writer_.ChangeOther(child.table->id(),
                                      [&](TableDescriptor& d) { MarksOfIndex(d, child.id).parent = parent.id; }));
  return CompleteIndex(parent.table->id(), parent.id);
}

Status HierarchyDdl::CompleteIndex(DescriptorId table, DescriptorId index) {
  while (index) {
    ASSIGN_OR_RETURN(const TablePtr parent, LoadRelative(ddl_, table));
    const auto is_ready = [&](const Table::Index& own) {
      return own.descriptor.marks.parent == index && !own.descriptor.marks.incomplete;
    };
    // Dumps tend to attach the last partition last.
    for (auto link = parent->descriptor.children.rbegin(); link != parent->descriptor.children.rend(); ++link) {
      ASSIGN_OR_RETURN(const TablePtr child, LoadRelative(ddl_, link->id));
      if (std::ranges::none_of(child->indexes, is_ready)) return OkStatus();
    }
    RETURN_IF_ERROR(writer_.ChangeOther(table, [&](TableDescriptor& d) { MarksOfIndex(d, index).incomplete = false; }));
    index = parent->FindIndex(index)->descriptor.marks.parent;
    if (index) table = parent->descriptor.parents[0];
  }
  return OkStatus();
}

}  // namespace orrery::sql
