#include "orrery/sql/catalog/regional_ddl.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/api/residence.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/placement_options.h"
#include "orrery/sql/catalog/regional_tables.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/text_io.h"
#include "sql/catalog/catalog_txn.h"
#include "sql/catalog/ddl/table_ddl.h"
#include "sql/catalog/dependencies/dependency_search.h"
#include "sql/catalog/partitions/inherited_parts.h"
#include "sql/catalog/partitions/region_settings.h"
#include "sql/catalog/records.h"
#include "sql/catalog/sequences/sequences.h"
#include "sql/catalog/writers/descriptor_writer.h"
#include "sql/catalog/writers/residency.h"

namespace orrery::sql {
namespace {

bool IsGlobalOption(std::string_view option) {
  constexpr std::string_view kName = "global=";
  if (!option.starts_with(kName)) return false;
  const StatusOr<Datum> value = ParseText({oid::kBool, -1}, option.substr(kName.size()), FormatContext());
  return value.ok() && value->as_bool();
}

// Rows are copied as they are, although the OID of their table changes.
bool DependsOnOwnOid(const TableDescriptor& table) {
  const auto is_stored = [](const ColumnDescriptor& column) {
    return column.generated == Generated::kStored && UsesColumn(column.default_sql.value_or(""), "tableoid");
  };
  const auto is_checked = [](const CheckDescriptor& check) { return UsesColumn(check.sql, "tableoid"); };
  return std::ranges::any_of(table.columns, is_stored) || std::ranges::any_of(table.checks, is_checked);
}

// Empty if there is nothing in the way.
std::string_view ObstacleToRegions(const TableDescriptor& table) {
  const auto is_vector = [](const IndexDescriptor& index) { return MetricOf(index).has_value(); };
  const auto is_of_redis = [](const std::string& option) { return option.starts_with("redis_"); };
  if (table.temporary) return "a temporary table";
  if (table.of_type != 0) return "a typed table";
  if (!table.parents.empty() || !table.children.empty()) return "a partition or a table with inheritance";
  if (kv::IsColdStorage(table.storage)) return "a table in cold storage";
  if (std::ranges::any_of(table.options, is_of_redis)) return "a table with Redis parameters";
  if (std::ranges::any_of(table.indexes, is_vector)) return "a table with a vector index";
  if (std::ranges::any_of(table.indexes, &IndexDescriptor::is_exclusion)) return "a table with an exclusion constraint";
  if (std::ranges::any_of(table.checks, &CheckDescriptor::no_inherit)) return "a table with a NO INHERIT constraint";
  if (DependsOnOwnOid(table)) return "a table with tableoid in a generated column or a check constraint";
  if (std::ranges::any_of(table.foreign_keys, &ForeignKeyDescriptor::not_valid))
    return "a table with a NOT VALID foreign key";
  return "";
}

Status CheckRegionColumn(const Table& table, const ColumnDescriptor& column) {
  const bool is_text = column.type == oid::kText || (column.type == oid::kVarchar && column.typmod < 0);
  if (is_text && column.generated == Generated::kNever && NondeterministicCollation(column.collation) == 0)
    return OkStatus();
  return UnsupportedError("column \"" + column.name + "\" of relation \"" + table.name() + "\" as a region column")
      .WithHint("It must be of type text, not be generated, and have a deterministic collation.");
}

// Subscribers would receive all rows again, as insertions into tables that they do not have.
Status CheckUnpublished(const DdlContext& ddl, const TableDescriptor& table) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindAccess(ddl.context));
  const auto covers = [&](const PublicationMember& member) {
    return member.object == table.id || member.object == table.schema;
  };
  for (const PublicationDescriptor& publication : access->descriptor().publications) {
    if (publication.database != ddl.scope.database()) continue;
    if (!publication.all_tables && std::ranges::none_of(publication.members, covers)) continue;
    return UnsupportedError("making a published table regional")
        .WithDetail("Table \"" + table.name + "\" is part of publication \"" + publication.name + "\".");
  }
  return OkStatus();
}

// A query that groups by the primary key may select other columns, which the wider key would make invalid.
Status CheckKeyMayWiden(const DdlContext& ddl, const TableDescriptor& table) {
  const ObjectAddress key(ObjectClass::kKey, table.id);
  DependencySearch search(ddl, nullptr);
  RETURN_IF_ERROR(search.Lock({key}));
  for (const ObjectDependency& edge : search.DependentsOf(key)) {
    if (edge.type != DependencyType::kNormal || edge.dependent.kind == ObjectClass::kForeignKey) continue;
    return UnsupportedError("adding the region to a primary key that a query groups by")
        .WithDetail(search.Describe(edge.dependent) + " depends on " + search.Describe(key) + ".");
  }
  return OkStatus();
}

Status CheckFollower(const DdlContext& ddl, const RegionFollower& follower) {
  const Table& table = *follower.table;
  const std::string named = "constraint \"" + follower.key.name + "\" of relation \"" + table.name() + "\"";
  RETURN_IF_ERROR(ddl.privileges.CheckOwner(ddl.context, table));
  if (table.descriptor.change) {  // its job would publish a descriptor that lacks this change
    return {Code::kFailedPrecondition, "55006",
            "table \"" + table.name() + "\" is being changed by job " + std::to_string(table.descriptor.change->job)};
  }
  if (follower.key.not_valid)
    return UnsupportedError("adding the region to a NOT VALID foreign key").WithHint("Validate " + named + " first.");
  const auto is_nullable = [&](uint32_t id) { return !table.columns()[size_t(table.OrdinalOfId(id))].not_null; };
  const bool is_full = follower.key.match_full && std::ranges::any_of(follower.key.columns, is_nullable);
  if (const Status status = CheckMayFollowRegion(is_full, follower.key.on_update); !status.ok())
    return status.WithDetail("It is " + named + ".");
  const int ordinal = table.FindColumn(follower.column);
  // The new column would be merged with one of a child, whose values the foreign key does not constrain.
  if (ordinal < 0 && !table.descriptor.is_partitioned() && !table.descriptor.children.empty())
    return UnsupportedError("adding the region to a table with inheritance children")
        .WithHint("Add column \"" + follower.column + "\" to \"" + table.name() + "\" first.");
  if (ordinal < 0 || follower.key.parent == table.id()) return OkStatus();
  const ColumnDescriptor& column = table.columns()[size_t(ordinal)];
  RETURN_IF_ERROR(CheckRegionColumn(table, column));
  if (column.not_null) return OkStatus();
  // Rows without a region would escape the constraint.
  return UnsupportedError("adding a nullable region column to " + named)
      .WithHint("Make column \"" + column.name + "\" NOT NULL first.");
}

// Returns the names of the keys that have become weaker.
std::vector<std::string> AddRegionToKeys(TableDescriptor& table, uint32_t region) {
  std::vector<std::string> widened;
  if (!table.primary_key_name.empty() && std::ranges::count(table.primary_key, region, &KeyColumn::column_id) == 0) {
    table.primary_key.push_back({.column_id = region});
    std::erase(table.primary_key_included, region);
    widened.push_back(table.primary_key_name);
  }
  for (IndexDescriptor& index : table.indexes) {
    if (!index.unique && !index.is_deferrable()) continue;
    if (std::ranges::count(index.parts, region, &IndexPart::column_id) > 0) continue;
    index.parts.push_back({.column_id = region});
    std::erase(index.included, region);
    widened.push_back(index.name);
  }
  return widened;
}

void AddRegionToForeignKey(TableDescriptor& table, const RegionFollower& follower, uint32_t parent_region) {
  ForeignKeyDescriptor& key = *std::ranges::find(table.foreign_keys, follower.key.id, &ForeignKeyDescriptor::id);
  const bool sets = key.on_delete == ForeignKeyAction::kSetNull || key.on_delete == ForeignKeyAction::kSetDefault;
  if (sets && key.set_columns.empty()) key.set_columns = key.columns;  // the row stays in its region
  const auto is_region = [&](const ColumnDescriptor& c) { return !c.hidden && c.name == follower.column; };
  key.columns.push_back(std::ranges::find_if(table.columns, is_region)->id);
  key.parent_columns.push_back(parent_region);
}

Status NameOrderedSequences(const DdlContext& ddl, const TableDescriptor& table) {
  std::set<DescriptorId> used;
  for (const ColumnDescriptor& column : table.columns)
    for (const DescriptorId id : RelationsIn(column.default_sql.value_or(""))) used.insert(id);
  for (const DescriptorId id : used) {
    ASSIGN_OR_RETURN(const TablePtr sequence, ddl.lookup.LoadById(ddl.context, id));
    if (!sequence || !sequence->is_sequence() || sequence->descriptor.sequence.cache > 1) continue;
    ddl.result.notices.push_back({"NOTICE", "00000",
                                  "sequence \"" + sequence->name() + "\" is ordered, so its values may cross regions",
                                  "With a CACHE above 1, each node draws its values in blocks."});
  }
  return OkStatus();
}

// What decides the bytes of rows and index entries.
std::string EncodedRowLayout(const TableDescriptor& table) {
  TableDescriptor layout{.primary_key = table.primary_key, .primary_index = table.primary_index};
  for (const ColumnDescriptor& column : table.columns)
    layout.columns.push_back({.id = column.id, .type = column.type, .collation = column.collation});
  for (const IndexDescriptor& index : table.indexes)
    layout.indexes.push_back({.number = index.number, .parts = index.parts, .included = index.included});
  return wire::Encode(layout);
}

// Unlike in PARTITION OF, columns keep the parent's ids, because rows are copied under those.
CreateTableCommand DefineRegionPartition(const Table& parent, const std::string& region) {
  const TableDescriptor& from = parent.descriptor;
  CreateTableCommand command{.schema = parent.schema_name, .parents = {from.id}};
  command.bound = PartitionBound{.values = {MakePartitionValue(oid::kText, Datum::Borrowed(region))}};
  TableDescriptor& table = command.descriptor;
  table.columns = from.columns;
  for (ColumnDescriptor& column : table.columns) {
    column.sequences.clear();
    column.grants.reset();
    if (!column.is_identity()) continue;
    column.generated = Generated::kNever;
    column.default_sql.reset();
  }
  table.primary_key = from.primary_key;
  table.next_column_id = from.next_column_id;
  table.unlogged = from.unlogged;
  for (const std::string& option : from.options)  // TableDdl copies strict residency; the rest is inherited
    if (IsSharedWithRegions(option)) table.options.push_back(option);
  table.options.push_back("lease_region=" + region);
  return command;
}

// What CREATE TABLE decides by itself, or does not take from a parent.
void AlignWithParent(const Table& parent, TableDescriptor& partition) {
  const TableDescriptor& from = parent.descriptor;
  partition.owner = from.owner;
  partition.grants.reset();                    // default privileges would open a way around the parent's policies
  partition.row_security = from.row_security;  // and so would pg_read_all_data
  partition.force_row_security = from.force_row_security;
  partition.next_column_id = from.next_column_id;
  partition.values_apart = from.values_apart;
  partition.small_values_apart = from.small_values_apart;
  partition.ignores_foreign_keys = from.ignores_foreign_keys;
  partition.replica_identity = from.replica_identity;
  partition.primary_key_marks.replica_identity = from.primary_key_marks.replica_identity;
  for (IndexDescriptor& index : partition.indexes)
    index.marks.replica_identity = parent.FindIndex(index.marks.parent)->descriptor.marks.replica_identity;
  for (const CheckDescriptor& check : from.checks)
    std::ranges::find(partition.checks, check.name, &CheckDescriptor::name)->not_valid = check.not_valid;
}

Status CheckStrictTableAllows(const Table& table, const std::string& region) {
  const OwnResidency own = ResidencyOf(table.descriptor.options);
  if (!own.is_strict || own.locations.empty() || std::ranges::count(own.locations, region) > 0) return OkStatus();
  return Status(Code::kInvalidArgument, "42P17",
                "strict table \"" + table.name() + "\" cannot have a partition in region \"" + region + "\"")
      .WithHint("Add the region to its parameter \"regions\".");
}

Status SetRegionalOptions(TableDescriptor& table, std::span<const std::string> placement) {
  for (const std::string& option : placement) {
    const std::string name = option.substr(0, option.find('=') + 1);
    std::erase_if(table.options, [&](const std::string& former) { return former.starts_with(name); });
    table.options.push_back(option);
  }
  table.options.emplace_back(kRegionalOption);
  if (std::ranges::any_of(table.options, IsGlobalOption)) return UnsupportedError("making a global table regional");
  return OkStatus();
}

// `adopted`, unless it is zero, already holds the partition's rows, and its entries under the parent's index numbers.
StatusOr<TablePtr> CreateRegionPartition(const DdlContext& ddl, DescriptorId parent_id, const std::string& region,
                                         DescriptorId adopted) {
  ASSIGN_OR_RETURN(const TablePtr parent, LoadRelative(ddl, parent_id));
  RETURN_IF_ERROR(CheckStrictTableAllows(*parent, region));
  CreateTableCommand command = DefineRegionPartition(*parent, region);
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindAccess(ddl.context));
  for (int attempt = 0;; ++attempt) {
    command.descriptor.name = MakeObjectName(parent->name(), "", region + (attempt > 0 ? std::to_string(attempt) : ""));
    ASSIGN_OR_RETURN(const NamespaceRecord taken,
                     ddl.lookup.FindRelation(ddl.context, parent->schema_name, command.descriptor.name));
    if (!taken.id && access->FindType(parent->descriptor.schema, command.descriptor.name) == nullptr) break;
  }
  DdlResult created;
  RETURN_IF_ERROR(TableDdl(ddl.WithResult(created)).Run(command));
  std::ranges::move(created.validations, std::back_inserter(ddl.result.validations));  // of a default partition
  TableDescriptor partition = created.made->descriptor;
  AlignWithParent(*parent, partition);
  if (adopted) {
    if (kv::ResidenceOf(adopted) != kv::ResidenceOf(partition.storage))
      return InternalError("R17: the rows of partition \"" + partition.name + "\" were copied to other regions");
    ddl.changes.KeepStorage(adopted);  // the job tries again after a rollback
    partition.storage = adopted;
    partition.rows_since = ddl.scope.txn()->read_timestamp();
    partition.primary_index = parent->descriptor.primary_index;
    partition.next_index = parent->descriptor.next_index;
    for (IndexDescriptor& index : partition.indexes)
      index.number = parent->FindIndex(index.marks.parent)->descriptor.number;
    if (EncodedRowLayout(partition) != EncodedRowLayout(parent->descriptor))
      return InternalError("partition \"" + partition.name + "\" cannot read the rows that were copied for it");
  }
  return DescriptorWriter(ddl).Replace(created.made, std::move(partition));
}

DescriptorId CopyOfRegion(const TableDescriptor* copy, const std::string& region) {
  if (copy == nullptr) return {};
  const auto is_it = [&](const ChildTable& child) { return RegionOfBound(child.bound) == region; };
  const auto found = std::ranges::find_if(copy->children, is_it);
  return found == copy->children.end() ? DescriptorId() : found->id;
}

// Null unless the foreign key must gain the region column, whose id is `region`.
const ForeignKeyDescriptor* FollowingKey(const Table& child, const ReferenceDescriptor& reference, uint32_t region) {
  const auto& keys = child.descriptor.foreign_keys;
  const auto key = std::ranges::find(keys, reference.foreign_key, &ForeignKeyDescriptor::id);
  return key == keys.end() || std::ranges::count(key->parent_columns, region) > 0 ? nullptr : &*key;
}

Status LockRegionalRelative(const DdlContext& ddl, DescriptorId id, TableLockMode mode) {
  ASSIGN_OR_RETURN(const TablePtr table, ddl.lookup.LoadById(ddl.context, id));
  if (!table) return UnavailableError("a related table was dropped meanwhile");
  RETURN_IF_ERROR(ddl.changes.Lock(ddl.context, *table, mode));
  if (mode != TableLockMode::kAccessExclusive) return OkStatus();
  for (const ChildTable& child : table->descriptor.children) RETURN_IF_ERROR(LockRegionalRelative(ddl, child.id, mode));
  return OkStatus();
}

}  // namespace

Status CheckMayFollowRegion(bool is_match_full_with_nulls, ForeignKeyAction on_update) {
  if (is_match_full_with_nulls) return UnsupportedError("adding the region to a nullable foreign key with MATCH FULL");
  if (on_update == ForeignKeyAction::kSetNull || on_update == ForeignKeyAction::kSetDefault)
    return UnsupportedError("adding the region to a foreign key with ON UPDATE SET NULL or SET DEFAULT");
  return OkStatus();
}

StatusOr<std::vector<RegionFollower>> RegionalDdl::Prepare(const TablePtr& table, const std::string& column) {
  const DdlContext ddl = catalog_.MakeDdlContext(context_, result_);
  const TableDescriptor& d = table->descriptor;
  if (const std::string_view obstacle = ObstacleToRegions(d); !obstacle.empty())
    return UnsupportedError("making " + std::string(obstacle) + " regional");
  const int ordinal = table->FindColumn(column);
  const uint32_t region = ordinal < 0 ? 0 : d.columns[size_t(ordinal)].id;
  if (region != 0) RETURN_IF_ERROR(CheckRegionColumn(*table, d.columns[size_t(ordinal)]));
  if (!ddl.changes.IsNewStorage(*table, 0)) RETURN_IF_ERROR(CheckUnpublished(ddl, d));
  if (table->has_primary_key() && std::ranges::count(d.primary_key, region, &KeyColumn::column_id) == 0)
    RETURN_IF_ERROR(CheckKeyMayWiden(ddl, d));
  std::vector<RegionFollower> followers;
  for (const ReferenceDescriptor& reference : d.referenced_by) {
    ASSIGN_OR_RETURN(const TablePtr child, LoadRelative(ddl, reference.child));
    const ForeignKeyDescriptor* const key = FollowingKey(*child, reference, region);
    if (key == nullptr) continue;
    std::string name = child->id() == d.id ? column : std::string(kDefaultRegionColumn);
    if (const ColumnDescriptor* const own = RegionColumnOf(child->descriptor)) name = own->name;
    RETURN_IF_ERROR(CheckFollower(ddl, followers.emplace_back(RegionFollower{child, *key, std::move(name)})));
    ASSIGN_OR_RETURN(std::vector<TablePtr> family, LoadDescendants(ddl, child));
    family.insert(family.begin(), child);
    for (const TablePtr& member : family) {
      RETURN_IF_ERROR(ddl.changes.LockOut(context_, *member));
      RETURN_IF_ERROR(ddl.changes.CheckFresh(context_, member->id()));
    }
  }
  RETURN_IF_ERROR(ddl.changes.CheckFresh(context_, d.id));
  return followers;
}

Status RegionalDdl::Partition(DescriptorId table, const RegionalLayout& layout,
                              std::span<const RegionFollower> followers) {
  const DdlContext ddl = catalog_.MakeDdlContext(context_, result_);
  const DescriptorWriter writer(ddl);
  const size_t change_count = ddl.changes.size();
  ASSIGN_OR_RETURN(const TablePtr plain, LoadRelative(ddl, table));
  TableDescriptor d = plain->descriptor;
  ColumnDescriptor& column = d.columns[size_t(plain->FindColumn(layout.column))];
  column.not_null = true;
  const uint32_t region = column.id;
  const std::string in_quotes = "\"" + layout.column + "\"";
  for (const std::string& key : AddRegionToKeys(d, region)) {
    result_.notices.push_back({"WARNING", "01000", "key \"" + key + "\" is now unique only within each region",
                               "It has gained column " + in_quotes + ", which ON CONFLICT must name too."});
  }
  for (const RegionFollower& follower : followers) {
    const auto widen = [&](TableDescriptor& child) { AddRegionToForeignKey(child, follower, region); };
    if (follower.table->id() == table) widen(d);
    else RETURN_IF_ERROR(writer.ChangeOther(follower.table->id(), widen));
    result_.unchecked.push_back({follower.table->id(), follower.key.id});
  }
  d.strategy = PartitionStrategy::kList;
  d.partition_key = {{.column_id = region}};
  RETURN_IF_ERROR(SetRegionalOptions(d, layout.placement));
  d.rows_since = {};
  RETURN_IF_ERROR(RenewStorage(ddl, d));
  if (ResidencyOf(d.options).is_strict && !ddl.changes.IsNewStorage(*plain, 0)) {
    result_.notices.push_back(
        {"WARNING", "01000",
         "copies of the earlier rows of \"" + d.name + "\" can remain in files outside their regions for some time"});
  }
  if (layout.copy != nullptr && EncodedRowLayout(*layout.copy) != EncodedRowLayout(d))
    return InternalError("table \"" + d.name + "\" has changed while it was being copied");
  RETURN_IF_ERROR(NameOrderedSequences(ddl, d));
  RETURN_IF_ERROR(writer.Replace(plain, std::move(d)).status());
  for (const std::string& name : layout.regions) {
    ASSIGN_OR_RETURN(TablePtr partition, CreateRegionPartition(ddl, table, name, CopyOfRegion(layout.copy, name)));
    if (layout.copy == nullptr) result_.jobs.push_back({.from = plain, .to = std::move(partition)});
  }
  return PropagateToChildren(ddl, change_count);
}

Status RegionalDdl::LockForSwitch(const Table& table, std::vector<DescriptorId>& order) {
  const DdlContext ddl = catalog_.MakeDdlContext(context_, result_);
  const uint32_t region = RegionColumnOf(table.target->descriptor)->id;
  std::map<DescriptorId, TableLockMode> modes;
  for (const ForeignKeyDescriptor& key : table.descriptor.foreign_keys)
    modes[key.parent] = TableLockMode::kShareRowExclusive;  // the partitions copy the foreign key
  for (const ReferenceDescriptor& reference : table.descriptor.referenced_by) {
    ASSIGN_OR_RETURN(const TablePtr child, ddl.lookup.LoadById(context_, reference.child));
    if (child && FollowingKey(*child, reference, region)) modes[reference.child] = TableLockMode::kAccessExclusive;
  }
  modes[table.id()] = TableLockMode::kAccessExclusive;
  std::erase_if(order, [&](DescriptorId id) { return !modes.contains(id); });
  for (const auto& [id, mode] : modes)
    if (std::ranges::count(order, id) == 0) order.push_back(id);
  for (auto id = order.begin(); id != order.end(); ++id) {
    Status status = LockRegionalRelative(ddl, *id, modes.at(*id));
    if (status.ok()) continue;
    std::rotate(order.begin(), id, id + 1);
    return status;
  }
  return OkStatus();
}

Status RegionalDdl::Complete(DescriptorId table, std::span<const std::string> regions) {
  const DdlContext ddl = catalog_.MakeDdlContext(context_, result_);
  ASSIGN_OR_RETURN(const TablePtr parent, LoadRelative(ddl, table));
  RETURN_IF_ERROR(ddl.privileges.CheckOwner(context_, *parent));
  TableDescriptor d = parent->descriptor;
  if (d.strategy != PartitionStrategy::kList || d.partition_key[0].column_id == 0)
    return UnsupportedError("making a table regional that is not partitioned by LIST of a column");
  if (d.temporary) return UnsupportedError("making a temporary table regional");
  RETURN_IF_ERROR(CheckRegionColumn(*parent, d.columns[size_t(parent->OrdinalOfId(d.partition_key[0].column_id))]));
  if (RegionColumnOf(d) == nullptr) {
    RETURN_IF_ERROR(SetRegionalOptions(d, {}));
    RETURN_IF_ERROR(DescriptorWriter(ddl).Replace(parent, d).status());
  }
  const PartitionMap partitions(d);
  for (const std::string& region : regions) {
    const Datum value = Datum::Borrowed(region);
    const std::optional<uint32_t> position = partitions.Route({&value, 1});
    if (position && !d.children[*position].bound.is_default) continue;
    RETURN_IF_ERROR(CreateRegionPartition(ddl, table, region, {}).status());
  }
  return OkStatus();
}

StatusOr<std::vector<TablePtr>> RegionalDdl::List(DescriptorId database) {
  const DdlContext ddl = catalog_.MakeDdlContext(context_, result_);
  ASSIGN_OR_RETURN(const AccessPtr names, catalog_.FindAccessOfAll(context_));
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, ddl.lookup.LatestTables(context_));
  std::erase_if(tables, [&](const TablePtr& table) {
    const SchemaDescriptor* const schema = names->FindSchema(table->descriptor.schema);
    return schema == nullptr || schema->database != database ||
           RegionColumnOf((table->target ? table->target : table)->descriptor) == nullptr;
  });
  if (database != ddl.scope.database()) return tables;
  for (TablePtr& table : tables) {  // this waits for a conversion, which may fail
    ASSIGN_OR_RETURN(table, ddl.lookup.LoadById(context_, table->id()));
  }
  std::erase_if(tables, [](const TablePtr& table) { return !table || RegionColumnOf(table->descriptor) == nullptr; });
  return tables;
}

}  // namespace orrery::sql
