#include "sql/catalog/partitions/inherited_parts.h"

#include <set>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/types/shown_expression.h"
#include "orrery/sql/types/stored_names.h"
#include "sql/catalog/ddl/alter_table_ddl.h"
#include "sql/catalog/ddl/foreign_key_ddl.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/dependencies/drop_objects.h"

namespace orrery::sql {
namespace {

// Columns have the same names throughout a family, but not the same ids.
uint32_t ColumnIdIn(const Table& child, const Table& parent, uint32_t id) {
  const int of_parent = parent.OrdinalOfId(id);
  const int ordinal = of_parent < 0 ? -1 : child.FindColumn(parent.columns()[size_t(of_parent)].name);
  return ordinal < 0 ? 0 : child.columns()[size_t(ordinal)].id;
}

IndexDescriptor IndexCopyFor(const Table& partition, const Table& parent, IndexDescriptor index) {
  index.marks = {.parent = std::exchange(index.id, {})};
  index.name.clear();
  index.number = 0;
  for (IndexPart& part : index.parts) {
    part.column_id = ColumnIdIn(partition, parent, part.column_id);
    part.statistics.reset();
  }
  for (uint32_t& id : index.included) id = ColumnIdIn(partition, parent, id);
  return index;
}

Status InheritChecks(const std::vector<TablePtr>& parents, TableDescriptor& child) {
  std::erase_if(child.checks,
                [&](const auto& own) { return own.only_inherited && CountInheritedCheck(parents, own.name) == 0; });
  for (const TablePtr& parent : parents) {
    for (const CheckDescriptor& check : parent->descriptor.checks) {
      if (check.no_inherit) continue;
      if (!HasConstraint(child, check.name))
        child.checks.push_back(
            {.name = check.name, .sql = check.sql, .not_valid = check.not_valid, .only_inherited = true});
      const auto own = std::ranges::find(child.checks, check.name, &CheckDescriptor::name);
      if (own == child.checks.end() || !IsSameExpression(own->sql, check.sql) || own->no_inherit)
        return {Code::kAlreadyExists, "42710",
                "constraint \"" + check.name + "\" for relation \"" + child.name + "\" already exists"};
      own->not_valid &= check.not_valid;
      own->only_inherited |= child.is_partition;
    }
  }
  return OkStatus();
}

void DropInheritedIdentity(ColumnDescriptor& column) {
  if (!std::exchange(column.inherits_identity, false)) return;
  column.generated = Generated::kNever;
  column.default_sql.reset();
}

// A column has either a default or an identity. PostgreSQL retains a default that the parent's identity hides.
Status IdentityHidesDefault(const ColumnDescriptor& column, const TableDescriptor& partition, const Table* former) {
  const std::string name = "column \"" + column.name + "\" of relation \"" + partition.name + "\"";
  if (former != nullptr) return {Code::kFailedPrecondition, "55000", name + " already has a default value"};
  return UnsupportedError("a default in a partition for an identity column of its parent")
      .WithHint("Drop the default of " + name + " first.");
}

// In PostgreSQL 17, partitions share the identity of their parent. A link that was made under 15 stays as it is.
Status InheritIdentities(Dialect dialect, const Table& parent, const Table* former, TableDescriptor& partition) {
  for (ColumnDescriptor& column : partition.columns) {
    const int ordinal = column.hidden ? -1 : parent.FindColumn(column.name);
    if (ordinal < 0) continue;
    const ColumnDescriptor& from = parent.columns()[size_t(ordinal)];
    if (column.is_identity() && !column.inherits_identity) {
      if (former != nullptr || dialect == Dialect::k15) continue;
      return {Code::kFailedPrecondition, "55000",
              "table \"" + partition.name + "\" being attached contains an identity column \"" + column.name + "\""};
    }
    if (!from.is_identity()) DropInheritedIdentity(column);
    const int earlier = former != nullptr ? former->OrdinalOfId(from.id) : -1;
    const bool is_new = from.is_identity() && (earlier < 0 || !former->columns()[size_t(earlier)].is_identity());
    if (!column.inherits_identity && (!is_new || dialect == Dialect::k15)) continue;
    if (!column.inherits_identity && column.default_sql) return IdentityHidesDefault(column, partition, former);
    column.inherits_identity = true;
    column.generated = from.generated;
    column.default_sql = from.default_sql;
  }
  return OkStatus();
}

class PartitionCopier {
 public:
  PartitionCopier(const DdlContext& ddl, const Table& parent, const Table* former, Alteration& child)
      : ddl_(ddl), parent_(parent), former_(former), child_(child), own_(child.descriptor) {}

  Status Run() {
    RETURN_IF_ERROR(InheritIdentities(ddl_.schemas.dialect(), parent_, former_, own_));
    RETURN_IF_ERROR(DropIndexes());
    for (const Table::Index& index : ShownIndexes(parent_))
      if (!index.descriptor.is_pending()) RETURN_IF_ERROR(CopyIndex(index.descriptor));
    const TableDescriptor& parent = parent_.descriptor;
    std::erase_if(own_.foreign_keys, [&](const auto& key) {
      return key.copy_of && std::ranges::count(parent.foreign_keys, key.copy_of, &ForeignKeyDescriptor::id) == 0;
    });
    for (const ForeignKeyDescriptor& key : parent.foreign_keys) RETURN_IF_ERROR(CopyForeignKey(key));
    std::erase_if(own_.triggers, [&](const TriggerDescriptor& copy) {
      return copy.copy_of != 0 && std::ranges::none_of(parent.triggers, [&](const auto& t) {
               return t.oid == copy.copy_of && t.for_each_row;
             });
    });
    for (const TriggerDescriptor& trigger : parent.triggers)
      if (trigger.for_each_row) RETURN_IF_ERROR(CopyTrigger(trigger));
    std::ranges::sort(own_.triggers, {}, &TriggerDescriptor::name);
    return OkStatus();
  }

 private:
  void MapColumns(std::vector<uint32_t>& ids) const {
    for (uint32_t& id : ids) id = ColumnIdIn(*child_.table, parent_, id);
  }

  Status DropIndexes() {
    for (const Table::Index& index : ShownIndexes(*child_.table)) {
      const IndexDescriptor& own = index.descriptor;
      const Table::Index* const original = parent_.FindIndex(own.marks.parent);
      if (!own.marks.parent || (original != nullptr && !original->descriptor.name.empty())) continue;
      const ObjectClass kind = own.constraint != IndexConstraint::kNone ? ObjectClass::kKey : ObjectClass::kIndex;
      const bool is_primary = &index == child_.table->indexes.data();
      RETURN_IF_ERROR(
          DropObjects(ddl_, {.objects = {{kind, own_.id, is_primary ? 0 : own.id.value()}}, .altered = &child_}));
    }
    return OkStatus();
  }

  Status CopyIndex(const IndexDescriptor& index) {
    const TablePtr now = MakeTable(own_, "");
    const auto is_attached = [&](const Table::Index& own) { return own.descriptor.marks.parent == index.id; };
    if (std::ranges::any_of(now->indexes, is_attached) || (index.marks.incomplete && former_ != nullptr))
      return OkStatus();
    for (const Table::Index& own : ShownIndexes(*now)) {
      const IndexMarks& marks = own.descriptor.marks;
      if (marks.parent || marks.incomplete || !IndexesMatch(parent_, index, *now, own.descriptor)) continue;
      MarksOfIndex(own_, own.descriptor.id).parent = index.id;
      return OkStatus();
    }
    const IndexDescriptor copy = IndexCopyFor(*now, parent_, index);
    if (index.id != parent_.indexes[0].descriptor.id)
      return AlterTableDdl(ddl_).ApplyAction(child_, AddIndexCommand{copy});
    AddPrimaryKeyCommand key{.buckets = parent_.descriptor.primary_key_buckets, .included = copy.included};
    for (const Table::KeyPart& part : parent_.key()) key.columns.push_back(parent_.columns()[part.ordinal].name);
    own_.primary_key_marks.parent = index.id;
    return AlterTableDdl(ddl_).ApplyAction(child_, key);
  }

  Status CopyForeignKey(ForeignKeyDescriptor key) {
    key.copy_of = key.id;
    MapColumns(key.columns);
    MapColumns(key.set_columns);
    auto& keys = own_.foreign_keys;
    auto found = std::ranges::find(keys, key.copy_of, &ForeignKeyDescriptor::copy_of);
    if (found == keys.end()) {
      found = std::ranges::find_if(keys, [&](ForeignKeyDescriptor other) {
        const bool is_copy = bool(other.copy_of);
        other.id = other.copy_of = key.id;
        other.name = key.name;
        return !is_copy && wire::Encode(other) == wire::Encode(key);
      });
    }
    if (found != keys.end()) {
      key.id = found->id;
      key.name = found->name;
      if (found->copy_of) {
        *found = std::move(key);
        return OkStatus();
      }
      RETURN_IF_ERROR(ForeignKeyDdl(ddl_).DropForeignKey(child_, key.name).status());
    } else {
      ASSIGN_OR_RETURN(key.id, ddl_.scope.NewId(ddl_.context, 1));
      const std::string wanted = key.name;
      for (int i = 1; HasConstraint(own_, key.name); ++i) key.name = MakeObjectName(wanted, "", std::to_string(i));
      if (former_ == nullptr) ddl_.result.unchecked.push_back({own_.id, key.id});
      // The referenced table's writers must see the partition's rows from now on.
      ASSIGN_OR_RETURN(const TablePtr referenced, LoadRelative(ddl_, key.parent));
      RETURN_IF_ERROR(ddl_.changes.Lock(ddl_.context, *referenced, TableLockMode::kShareRowExclusive));
    }
    keys.push_back(std::move(key));
    return OkStatus();
  }

  Status CopyTrigger(TriggerDescriptor trigger) {
    trigger.copy_of = trigger.oid;
    MapColumns(trigger.columns);
    trigger.when_sql = WithQuotedNames(trigger.when_sql, "", [&](std::string_view name) -> std::optional<std::string> {
      for (const ColumnDescriptor& column : parent_.columns())
        if (name == "#" + std::to_string(column.id))
          return "\"#" + std::to_string(ColumnIdIn(*child_.table, parent_, column.id)) + "\"";
      return std::nullopt;
    });
    const auto namesake = std::ranges::find(own_.triggers, trigger.name, &TriggerDescriptor::name);
    if (namesake != own_.triggers.end() && namesake->copy_of != trigger.oid)
      return {Code::kAlreadyExists, "42710",
              "trigger \"" + trigger.name + "\" for relation \"" + own_.name + "\" already exists"};
    auto own = std::ranges::find(own_.triggers, trigger.oid, &TriggerDescriptor::copy_of);
    if (own == own_.triggers.end()) {
      ASSIGN_OR_RETURN(const DescriptorId id, ddl_.scope.NewId(ddl_.context, 1));
      own = own_.triggers.insert(own, {.oid = Oid(id.value()), .firing = trigger.firing});
    }
    // A partition may have switched its copy.
    const auto is_unswitched = [&](const auto& old) { return old.oid == trigger.oid && old.firing == trigger.firing; };
    if (former_ != nullptr && std::ranges::any_of(former_->descriptor.triggers, is_unswitched))
      trigger.firing = own->firing;
    trigger.oid = own->oid;
    trigger.comment = own->comment;
    *own = std::move(trigger);
    return OkStatus();
  }

  const DdlContext& ddl_;
  const Table& parent_;
  const Table* const former_;
  Alteration& child_;
  TableDescriptor& own_;
};

std::string InheritableParts(const TableDescriptor& table) {
  TableDescriptor parts{.checks = table.checks};
  if (table.is_partitioned()) {
    parts.primary_key = table.primary_key;
    for (const IndexDescriptor& index : table.indexes) parts.parents.push_back(index.id);
    parts.foreign_keys = table.foreign_keys;
    parts.triggers = table.triggers;
    for (const ColumnDescriptor& column : table.columns) {
      if (column.is_identity())
        parts.columns.push_back({.id = column.id, .default_sql = column.default_sql, .generated = column.generated});
    }
  }
  return wire::Encode(parts);
}

}  // namespace

Status InheritParts(const DdlContext& ddl, Alteration& child, const Table* former) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> parents, LoadParents(ddl, child.descriptor));
  RETURN_IF_ERROR(InheritChecks(parents, child.descriptor));
  return child.descriptor.is_partition ? PartitionCopier(ddl, *parents[0], former, child).Run() : OkStatus();
}

Status PropagateToChildren(const DdlContext& ddl, size_t change_count) {
  while (change_count < ddl.changes.size()) {
    for (const auto& change : ddl.changes.Since(std::exchange(change_count, ddl.changes.size()))) {
      if (!change.before || !change.after || change.after->descriptor.children.empty()) continue;
      if (InheritableParts(change.before->descriptor) == InheritableParts(change.after->descriptor)) continue;
      for (const ChildTable& link : change.after->descriptor.children) {
        ASSIGN_OR_RETURN(const TablePtr child, ddl.lookup.LoadById(ddl.context, link.id));
        if (!child) continue;
        RETURN_IF_ERROR(ddl.changes.LockOut(ddl.context, *child));
        Alteration a{child, child->descriptor};
        RETURN_IF_ERROR(InheritParts(ddl, a, change.before.get()));
        if (wire::Encode(a.descriptor) == wire::Encode(child->descriptor)) continue;
        a.reads_rows = a.descriptor.checks.size() > child->descriptor.checks.size() ||
                       a.descriptor.foreign_keys.size() > child->descriptor.foreign_keys.size();
        RETURN_IF_ERROR(AlterTableDdl(ddl).Finish(a));
      }
    }
  }
  return OkStatus();
}

void AdoptInheritedParts(TableDescriptor& table, const std::vector<TablePtr>& parents) {
  for (ColumnDescriptor& column : table.columns)
    column.only_inherited &= CountInheritedColumn(parents, column.name) > 0;
  for (CheckDescriptor& check : table.checks) check.only_inherited &= CountInheritedCheck(parents, check.name) > 0;
  table.is_partition = false;
  std::ranges::for_each(table.columns, DropInheritedIdentity);
  table.primary_key_marks.parent = {};
  for (IndexDescriptor& index : table.indexes) index.marks.parent = {};
  for (ForeignKeyDescriptor& key : table.foreign_keys) key.copy_of = {};
  std::erase_if(table.triggers, [](const TriggerDescriptor& trigger) { return trigger.copy_of != 0; });
}

bool IndexesMatch(const Table& parent, const IndexDescriptor& index, const Table& partition,
                  const IndexDescriptor& own) {
  IndexDescriptor wanted = IndexCopyFor(partition, parent, index);
  IndexDescriptor found = IndexCopyFor(partition, partition, own);
  for (IndexDescriptor* const each : {&wanted, &found}) {
    each->predicate_sql = ComparableExpression(each->predicate_sql);
    for (IndexPart& part : each->parts) part.expression_sql = ComparableExpression(part.expression_sql);
  }
  wanted.marks = found.marks;
  wanted.options = found.options;
  if (wanted.unique && wanted.constraint == IndexConstraint::kNone) wanted.constraint = found.constraint;
  return wire::Encode(wanted) == wire::Encode(found);
}

IndexMarks& MarksOfIndex(TableDescriptor& table, DescriptorId index) {
  const auto found = std::ranges::find(table.indexes, index, &IndexDescriptor::id);
  return found == table.indexes.end() ? table.primary_key_marks : found->marks;
}

StatusOr<TablePtr> LoadRelative(const DdlContext& ddl, DescriptorId id) {
  ASSIGN_OR_RETURN(TablePtr table, ddl.lookup.LoadById(ddl.context, id));
  if (!table) return InternalError("table " + ToString(id) + " of a hierarchy is missing");
  return table;
}

StatusOr<std::vector<TablePtr>> LoadParents(const DdlContext& ddl, const TableDescriptor& table) {
  std::vector<TablePtr> out;
  for (const DescriptorId id : table.parents) {
    ASSIGN_OR_RETURN(out.emplace_back(), LoadRelative(ddl, id));
  }
  return out;
}

StatusOr<std::vector<TablePtr>> LoadAncestors(const DdlContext& ddl, const TableDescriptor& table) {
  std::vector<TablePtr> out;
  for (const TableDescriptor* below = &table; below->is_partition; below = &out.back()->descriptor) {
    ASSIGN_OR_RETURN(out.emplace_back(), LoadRelative(ddl, below->parents[0]));
  }
  return out;
}

StatusOr<std::vector<TablePtr>> LoadDescendants(const DdlContext& ddl, const TablePtr& table) {
  std::vector<TablePtr> out{table};
  std::set<DescriptorId> seen;
  for (size_t i = 0; i < out.size(); ++i) {
    for (const ChildTable& child : out[i]->descriptor.children) {
      if (!seen.insert(child.id).second) continue;
      ASSIGN_OR_RETURN(out.emplace_back(), LoadRelative(ddl, child.id));
    }
  }
  out.erase(out.begin());
  return out;
}

int CountInheritedColumn(const std::vector<TablePtr>& parents, std::string_view name) {
  return int(std::ranges::count_if(parents, [&](const TablePtr& parent) { return parent->FindColumn(name) >= 0; }));
}

int CountInheritedCheck(const std::vector<TablePtr>& parents, std::string_view name) {
  const auto is_it = [&](const CheckDescriptor& check) { return check.name == name && !check.no_inherit; };
  return int(std::ranges::count_if(
      parents, [&](const TablePtr& parent) { return std::ranges::any_of(parent->descriptor.checks, is_it); }));
}

}  // namespace orrery::sql
