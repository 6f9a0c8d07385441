#include "sql/catalog/ddl/foreign_key_ddl.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/user_types.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/partitions/inherited_parts.h"

namespace orrery::sql {

namespace {

Status KeyError(std::string_view sqlstate, const std::string& message) {
  return {Code::kInvalidArgument, sqlstate, message};
}

StatusOr<std::vector<uint32_t>> ColumnIds(const TableDescriptor& table, const std::vector<std::string>& names) {
  std::vector<uint32_t> out;
  for (const std::string& name : names) {
    const auto column = std::find_if(table.columns.begin(), table.columns.end(),
                                     [&](const ColumnDescriptor& c) { return !c.hidden && c.name == name; });
    if (column == table.columns.end())
      return KeyError("42703", "column \"" + name + "\" referenced in foreign key constraint does not exist");
    out.push_back(column->id);
  }
  return out;
}

const ColumnDescriptor& ColumnOf(const TableDescriptor& table, uint32_t id) {
  return *std::find_if(table.columns.begin(), table.columns.end(), [&](const auto& c) { return c.id == id; });
}

bool Contains(const std::vector<uint32_t>& columns, uint32_t id) {
  return std::find(columns.begin(), columns.end(), id) != columns.end();
}

bool SameColumns(std::vector<uint32_t> a, std::vector<uint32_t> b) {
  std::sort(a.begin(), a.end());
  std::sort(b.begin(), b.end());
  return a == b;
}

std::vector<uint32_t> PrimaryKeyOf(const TableDescriptor& table) {
  std::vector<uint32_t> out;
  for (const KeyColumn& part : table.primary_key) out.push_back(part.column_id);
  return out;
}

// Columns of a plain unique index; empty for any other.
std::vector<uint32_t> UniqueColumns(const IndexDescriptor& index) {
  std::vector<uint32_t> out;
  if (!index.unique || !index.predicate_sql.empty() || index.state != IndexState::kPublic) return out;
  for (const IndexPart& part : index.parts) {
    if (part.column_id == 0) return {};
    out.push_back(part.column_id);
  }
  return out;
}

// Parents are found through the index and children by the column's collation, so both must agree on what is equal.
bool ComparesAsColumns(const TableDescriptor& table, const IndexDescriptor& index) {
  return std::ranges::all_of(index.parts, [&](const IndexPart& part) {
    return part.collation == 0 || NondeterministicCollation(part.collation) ==
                                      NondeterministicCollation(ColumnOf(table, part.column_id).collation);
  });
}

// The unique index over just these columns, in any order; zero: the primary key's.
StatusOr<DescriptorId> FindUnique(const TableDescriptor& parent, const std::vector<uint32_t>& columns) {
  for (size_t i = 0; i < columns.size(); ++i)
    if (std::find(columns.begin(), columns.begin() + ptrdiff_t(i), columns[i]) != columns.begin() + ptrdiff_t(i))
      return KeyError("42830", "foreign key referenced-columns list must not contain duplicates");
  if (!parent.primary_key_name.empty() && SameColumns(PrimaryKeyOf(parent), columns)) return DescriptorId();
  DescriptorId unsuited;  // CheckTypes refuses it
  for (const IndexDescriptor& index : parent.indexes) {
    if (!SameColumns(UniqueColumns(index), columns)) continue;
    if (ComparesAsColumns(parent, index)) return index.id;
    unsuited = index.id;
  }
  if (unsuited) return unsuited;
  for (const IndexDescriptor& index : parent.indexes) {
    IndexDescriptor as_unique = index;
    as_unique.unique = index.is_deferrable();
    if (SameColumns(UniqueColumns(as_unique), columns))
      return KeyError("55000",
                      "cannot use a deferrable unique constraint for referenced table \"" + parent.name + "\"");
  }
  return KeyError("42830",
                  "there is no unique constraint matching given keys for referenced table \"" + parent.name + "\"");
}

// Whether values of the child's type can be compared with the parent's through its index: types of one family, or a
// child's that becomes the parent's by itself.
bool KeyTypesFit(Oid child, Oid parent) {
  enum Family { kInteger, kNumeric, kFloat, kText, kDates, kBits, kNetwork, kOther };
  const auto family = [](Oid type) {
    switch (type) {
      case oid::kInt2:
      case oid::kInt4:
      case oid::kInt8: return kInteger;
      case oid::kNumeric: return kNumeric;
      case oid::kFloat4:
      case oid::kFloat8: return kFloat;
      case oid::kText:
      case oid::kVarchar:
      case oid::kBpchar:
      case oid::kName: return kText;
      case oid::kDate:
      case oid::kTimestamp:
      case oid::kTimestamptz: return kDates;
      case oid::kBit:
      case oid::kVarbit: return kBits;
      case oid::kInet:
      case oid::kCidr: return kNetwork;
      default: return kOther;
    }
  };
  // The equality operator of enums accepts no domain.
  if (FindEnum(parent) != nullptr) return child == parent && parent == BaseTypeOf(parent);
  if (BaseTypeOf(child) == BaseTypeOf(parent)) return true;
  const Family from = family(BaseTypeOf(child));
  const Family to = family(BaseTypeOf(parent));
  if (from == kOther || to == kOther) return false;
  return from == to || (from < to && to <= kFloat);
}

std::string ChooseName(const TableDescriptor& child, const std::vector<uint32_t>& columns) {
  std::string joined;
  for (const uint32_t id : columns) joined += (joined.empty() ? "" : "_") + ColumnOf(child, id).name;
  for (int suffix = 0;; ++suffix) {
    std::string name = MakeObjectName(child.name, joined, "fkey" + (suffix == 0 ? "" : std::to_string(suffix)));
    if (!HasConstraint(child, name)) return name;
  }
}

Status CheckTypes(const DdlContext& ddl, const TableDescriptor& child, const TableDescriptor& parent,
                  const ForeignKeyDescriptor& key) {
  const auto index = std::ranges::find(parent.indexes, key.parent_index, &IndexDescriptor::id);
  if (key.parent_index && index != parent.indexes.end() && !ComparesAsColumns(parent, *index))
    return UnsupportedError("a foreign key to an index that adds or removes a nondeterministic collation");
  for (size_t i = 0; i < key.columns.size(); ++i) {
    const ColumnDescriptor& from = ColumnOf(child, key.columns[i]);
    const ColumnDescriptor& to = ColumnOf(parent, key.parent_columns[i]);
    if (NondeterministicCollation(from.collation) != NondeterministicCollation(to.collation)) {
      // Equal values of the child could refer to different parents.
      if (NondeterministicCollation(from.collation) != 0)
        return UnsupportedError("a foreign key from a nondeterministic collation to another one");
      if (BaseTypeOf(from.type) == oid::kName)
        return UnsupportedError("a foreign key from the type name to a nondeterministic collation");
      if (!ddl.scope.catalog().has_version_26()) return AwaitsUpgrade("a foreign key between these collations");
    }
    if (KeyTypesFit(from.type, to.type)) continue;
    return KeyError("42804", "foreign key constraint \"" + key.name + "\" cannot be implemented")
        .WithDetail("Key columns \"" + from.name + "\" and \"" + to.name + "\" are of incompatible types: " +
                    FormatType({from.type, -1}) + " and " + FormatType({to.type, -1}) + ".");
  }
  return OkStatus();
}

// An action may not set what is computed.
Status CheckActions(const TableDescriptor& child, const ForeignKeyDescriptor& key) {
  const auto is_generated = [&](uint32_t id) { return ColumnOf(child, id).generated == Generated::kStored; };
  if (std::none_of(key.columns.begin(), key.columns.end(), is_generated)) return OkStatus();
  const auto sets = [](ForeignKeyAction action) {
    return action == ForeignKeyAction::kSetNull || action == ForeignKeyAction::kSetDefault;
  };
  const bool of_update = sets(key.on_update) || key.on_update == ForeignKeyAction::kCascade;
  if (!of_update && !sets(key.on_delete)) return OkStatus();
  return KeyError("42601", std::string("invalid ON ") + (of_update ? "UPDATE" : "DELETE") +
                               " action for foreign key constraint containing generated column");
}

// Everything but the ids of key and parent.
Status Resolve(const DdlContext& ddl, const AddForeignKeyCommand& command, const TableDescriptor& child,
               const TableDescriptor& parent, ForeignKeyDescriptor& key) {
  ASSIGN_OR_RETURN(key.columns, ColumnIds(child, command.columns));
  ASSIGN_OR_RETURN(key.set_columns, ColumnIds(child, command.set_columns));
  for (const uint32_t id : key.set_columns)
    if (!Contains(key.columns, id))
      return KeyError("42P10", "column \"" + ColumnOf(child, id).name +
                                   "\" referenced in ON DELETE SET action must be part of foreign key");
  if (command.parent_columns.empty()) {
    if (parent.primary_key_name.empty() && !PrimaryKeyColumns(parent).empty())
      return KeyError("55000", "cannot use a deferrable primary key for referenced table \"" + parent.name + "\"");
    if (parent.primary_key_name.empty())
      return KeyError("42704", "there is no primary key for referenced table \"" + parent.name + "\"");
    key.parent_columns = PrimaryKeyOf(parent);
    key.parent_index = {};
  } else {
    ASSIGN_OR_RETURN(key.parent_columns, ColumnIds(parent, command.parent_columns));
    ASSIGN_OR_RETURN(key.parent_index, FindUnique(parent, key.parent_columns));
  }
  RETURN_IF_ERROR(CheckActions(child, key));
  const auto index = std::ranges::find(parent.indexes, key.parent_index, &IndexDescriptor::id);
  if ((key.parent_index ? index->marks : parent.primary_key_marks).incomplete)
    return KeyError("42830",
                    "there is no unique constraint matching given keys for referenced table \"" + parent.name + "\"");
  if (key.columns.size() != key.parent_columns.size())
    return KeyError("42830", "number of referencing and referenced columns for foreign key disagree");
  key.name = command.name.empty() ? ChooseName(child, key.columns) : command.name;
  if (!command.name.empty() && HasConstraint(child, key.name))
    return Status(Code::kAlreadyExists, "42710",
                  "constraint \"" + key.name + "\" for relation \"" + child.name + "\" already exists");
  return CheckTypes(ddl, child, parent, key);
}

void EraseReference(TableDescriptor& parent, DescriptorId child, DescriptorId key) {
  std::erase_if(parent.referenced_by, [&](const ReferenceDescriptor& reference) {
    return reference.child == child && reference.foreign_key == key;
  });
}

const ForeignKeyDescriptor* FindKey(const TableDescriptor& child, DescriptorId id) {
  for (const ForeignKeyDescriptor& key : child.foreign_keys)
    if (key.id == id) return &key;
  return nullptr;
}

}  // namespace

Status ForeignKeyDdl::AddForeignKey(const AddForeignKeyCommand& command, const std::string& schema,
                                    TableDescriptor& child, DescriptorId* key_id) {
  const TableName name{command.parent_schema, command.parent};
  TablePtr parent;
  const bool is_self = name.name == child.name &&
                       (name.schema.empty() || ddl_.schemas.FindSchema(name.schema) == ddl_.schemas.FindSchema(schema));
  if (!is_self) {
    ASSIGN_OR_RETURN(parent, ddl_.lookup.LoadForChange(ddl_.context, name));
    if (!parent) return ddl_.schemas.NoTable(name);
    if (parent->virtual_table) return SystemCatalog(*parent);
    if (parent->descriptor.kind != RelationKind::kTable)
      return KeyError("42809", "referenced relation \"" + parent->name() + "\" is not a table");
    const bool is_temporary = ddl_.scope.IsTemporary(schema);
    if (is_temporary != parent->descriptor.temporary) {
      const std::string kind = is_temporary ? "temporary" : "permanent";
      return KeyError("42P16", "constraints on " + kind + " tables may reference only " + kind + " tables");
    }
  }
  ForeignKeyDescriptor key = command.options;
  key.parent = is_self ? child.id : parent->id();
  RETURN_IF_ERROR(Resolve(ddl_, command, child, is_self ? child : parent->descriptor, key));
  if (!is_self)
    RETURN_IF_ERROR(ddl_.privileges.CheckTable(ddl_.context, *parent, privilege::kReferences, key.parent_columns));
  ASSIGN_OR_RETURN(key.id, ddl_.scope.NewId(ddl_.context, 1));
  const ReferenceDescriptor reference{child.id, key.id};
  if (key_id != nullptr) *key_id = key.id;
  child.foreign_keys.push_back(std::move(key));
  if (is_self) {
    child.referenced_by.push_back(reference);
    return OkStatus();
  }
  RETURN_IF_ERROR(ddl_.changes.Lock(ddl_.context, *parent, TableLockMode::kShareRowExclusive));
  if (parent->descriptor.is_partitioned()) {
    ASSIGN_OR_RETURN(const std::vector<TablePtr> partitions, LoadDescendants(ddl_, parent));
    for (const TablePtr& partition : partitions)
      RETURN_IF_ERROR(ddl_.changes.Lock(ddl_.context, *partition, TableLockMode::kShareRowExclusive));
  }
  TableDescriptor referenced = parent->descriptor;
  ++referenced.version;
  referenced.referenced_by.push_back(reference);
  return writer_.Publish(parent, std::move(referenced)).status();
}

Status ForeignKeyDdl::Apply(Alteration& a, const AddForeignKeyCommand& action) {
  DescriptorId key;
  RETURN_IF_ERROR(AddForeignKey(action, a.table->schema_name, a.descriptor, &key));
  if (action.options.not_valid) return OkStatus();
  ddl_.result.unchecked.push_back({a.descriptor.id, key});
  RETURN_IF_ERROR(ddl_.changes.CheckFresh(ddl_.context, a.descriptor.foreign_keys.back().parent));
  return ddl_.changes.CheckFresh(ddl_.context, a.descriptor.id);
}

Status ForeignKeyDdl::RemoveForeignKey(TableDescriptor& child, size_t position) {
  const ForeignKeyDescriptor key = child.foreign_keys[position];
  child.foreign_keys.erase(child.foreign_keys.begin() + ptrdiff_t(position));
  if (key.parent == child.id) {
    EraseReference(child, child.id, key.id);
    return OkStatus();
  }
  return writer_.ChangeOther(key.parent, [&](TableDescriptor& d) { EraseReference(d, child.id, key.id); });
}

StatusOr<bool> ForeignKeyDdl::DropForeignKey(Alteration& a, const std::string& name) {
  const std::vector<ForeignKeyDescriptor>& keys = a.descriptor.foreign_keys;
  const auto key = std::find_if(keys.begin(), keys.end(), [&](const auto& k) { return k.name == name; });
  if (key == keys.end()) return false;
  RETURN_IF_ERROR(RemoveForeignKey(a.descriptor, size_t(key - keys.begin())));
  return true;
}

bool ForeignKeyDdl::ValidateForeignKey(Alteration& a, const std::string& name) {
  for (ForeignKeyDescriptor& key : a.descriptor.foreign_keys) {
    if (key.name != name) continue;
    if (key.not_valid) ddl_.result.unchecked.push_back({a.descriptor.id, key.id});
    key.not_valid = false;
    return true;
  }
  return false;
}

Status ForeignKeyDdl::Apply(Alteration& a, const AlterConstraintCommand& action) {
  for (ForeignKeyDescriptor& key : a.descriptor.foreign_keys) {
    if (key.name != action.name) continue;
    key.deferrable = action.deferrable || action.initially_deferred;
    key.initially_deferred = action.initially_deferred;
    return OkStatus();
  }
  if (!HasConstraint(a.descriptor, action.name)) return a.NoSuchConstraint(action.name);
  return KeyError("42809", "constraint \"" + action.name + "\" of relation \"" + a.descriptor.name +
                               "\" is not a foreign key constraint");
}

// The column has another type now: its values have to be comparable still, and new ones to be looked at.
Status ForeignKeyDdl::CheckKeysOfType(Alteration& a, const ColumnDescriptor& column, bool values_change) {
  const auto other = [&](DescriptorId id) -> StatusOr<TableDescriptor> {
    if (id == a.descriptor.id) return a.descriptor;
    ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadById(ddl_.context, id));
    if (!table) return InternalError("table " + ToString(id) + " of a foreign key is missing");
    return table->descriptor;
  };
  for (const ForeignKeyDescriptor& key : a.descriptor.foreign_keys) {
    if (!Contains(key.columns, column.id)) continue;
    ASSIGN_OR_RETURN(const TableDescriptor parent, other(key.parent));
    RETURN_IF_ERROR(CheckTypes(ddl_, a.descriptor, parent, key));
    if (values_change && !key.not_valid) ddl_.result.unchecked.push_back({a.descriptor.id, key.id});
  }
  for (const ReferenceDescriptor& reference : a.descriptor.referenced_by) {
    ASSIGN_OR_RETURN(const TableDescriptor child, other(reference.child));
    const ForeignKeyDescriptor* const key = FindKey(child, reference.foreign_key);
    if (key == nullptr || !Contains(key->parent_columns, column.id)) continue;
    RETURN_IF_ERROR(CheckTypes(ddl_, child, a.descriptor, *key));
    if (!values_change || key->not_valid) continue;
    if (child.id != a.descriptor.id) RETURN_IF_ERROR(writer_.ChangeOther(child.id, [](TableDescriptor&) {}));
    ddl_.result.unchecked.push_back(reference);
  }
  return OkStatus();
}

// The index becomes the primary key.
Status ForeignKeyDdl::MoveReferences(TableDescriptor& parent, DescriptorId from_index) {
  const auto move = [&](TableDescriptor& d) {
    for (ForeignKeyDescriptor& key : d.foreign_keys)
      if (key.parent == parent.id && key.parent_index == from_index) key.parent_index = {};
  };
  for (const ReferenceDescriptor& reference : parent.referenced_by) {
    if (reference.child == parent.id) move(parent);
    else RETURN_IF_ERROR(writer_.ChangeOther(reference.child, move));
  }
  return OkStatus();
}

// The tables to empty: CASCADE adds those that refer to them, else that is an error.
StatusOr<std::vector<TablePtr>> ForeignKeyDdl::TablesToTruncate(const TruncateTablesCommand& command) {
  std::vector<TablePtr> tables;
  for (const TableName& name : command.tables) {
    ASSIGN_OR_RETURN(TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, name));
    if (!table) return ddl_.schemas.NoTable(name);
    if (table->virtual_table) return SystemCatalog(*table);
    RETURN_IF_ERROR(ddl_.privileges.CheckTable(ddl_.context, *table, privilege::kTruncate));
    tables.push_back(std::move(table));
  }
  const auto add_descendants = [&](size_t i, bool only) -> Status {
    const bool is_partitioned = tables[i]->descriptor.is_partitioned();
    if (only && is_partitioned) return KeyError("42809", "cannot truncate only a partitioned table");
    if (only) return OkStatus();
    ASSIGN_OR_RETURN(const std::vector<TablePtr> below, LoadDescendants(ddl_, tables[i]));
    tables.insert(tables.end(), below.begin(), below.end());
    return OkStatus();
  };
  for (size_t i = 0; i < command.tables.size(); ++i) RETURN_IF_ERROR(add_descendants(i, command.tables[i].only));
  for (size_t i = 0; i < tables.size(); ++i) {
    const TablePtr table = tables[i];
    std::vector<ReferenceDescriptor> references = table->descriptor.referenced_by;
    ASSIGN_OR_RETURN(const std::vector<TablePtr> ancestors, LoadAncestors(ddl_, table->descriptor));
    for (const TablePtr& ancestor : ancestors)
      std::ranges::copy(ancestor->descriptor.referenced_by, std::back_inserter(references));
    for (const ReferenceDescriptor& reference : references) {
      const auto is_child = [&](const TablePtr& other) { return other->id() == reference.child; };
      if (std::any_of(tables.begin(), tables.end(), is_child)) continue;
      ASSIGN_OR_RETURN(TablePtr child, ddl_.lookup.LoadById(ddl_.context, reference.child));
      if (!child) return InternalError("table " + ToString(reference.child) + " of a foreign key is missing");
      if (!command.cascade) {
        return Status(Code::kUnimplemented, "0A000", "cannot truncate a table referenced in a foreign key constraint")
            .WithDetail("Table \"" + child->name() + "\" references \"" + table->name() + "\".")
            .WithHint("Truncate table \"" + child->name() + "\" at the same time, or use TRUNCATE ... CASCADE.");
      }
      ddl_.result.notices.push_back({.severity = "NOTICE",
                                     .sqlstate = "00000",
                                     .message = "truncate cascades to table \"" + child->name() + "\""});
      RETURN_IF_ERROR(ddl_.privileges.CheckTable(ddl_.context, *child, privilege::kTruncate));
      tables.push_back(std::move(child));
      RETURN_IF_ERROR(add_descendants(tables.size() - 1, !tables.back()->descriptor.is_partitioned()));
    }
  }
  return tables;
}

}  // namespace orrery::sql
