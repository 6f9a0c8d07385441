#include "sql/catalog/records.h"

#include <algorithm>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

namespace {
std::string IndexPrefix(DescriptorId table, uint64_t index) {
  std::string key(kv::kTableDataStart);
  AppendIndexPrefix(key, table.value(), index);
  return key;
}
kv::Span WholeIndex(DescriptorId table, uint64_t index) {
  const std::string prefix = IndexPrefix(table, index);
  return {prefix, ordered::PrefixEnd(prefix)};
}
std::string KeyWithId(std::string prefix, DescriptorId id) {
  if (id) ordered::AppendUint(prefix, id.value());
  return prefix;
}

kv::Span AccessRecordsOf(uint64_t index, DescriptorId database) {
  const std::string prefix = KeyWithId(IndexPrefix(kAccessTableId, index), database);
  return {prefix, ordered::PrefixEnd(prefix)};
}

// Indexes of the lease table: node leases, holds by table, and holds on roles and rights.
constexpr uint64_t kNodeLeaseIndex = 1;
constexpr uint64_t kHoldIndex = 2;
constexpr uint64_t kAccessHoldIndex = 3;
constexpr uint64_t kTemporarySchemaIndex = 4;
constexpr uint64_t kTemporaryHoldIndex = 5;
constexpr DescriptorId kCommentTableId{7};
}  // namespace

std::string NamespaceKey(DescriptorId parent, std::string_view name) {
  std::string key = IndexPrefix(kNamespaceTableId, 1);
  ordered::AppendUint(key, parent.value());
  ordered::AppendBytes(key, name);
  return key;
}

std::string DescriptorKey(DescriptorId id) {
  std::string key = IndexPrefix(kDescriptorTableId, 1);
  ordered::AppendUint(key, id.value());
  return key;
}

kv::Span AllDescriptors() { return WholeIndex(kDescriptorTableId, 1); }

std::string AccessKey(DescriptorId database) { return KeyWithId(IndexPrefix(kAccessTableId, 1), database); }
kv::Span AllAccessRecords() { return WholeIndex(kAccessTableId, 1); }
std::string RoleKey(RoleId id) {
  std::string key = IndexPrefix(kAccessTableId, kRoleIndex);
  ordered::AppendUint(key, id);
  return key;
}
kv::Span AllRoles() { return WholeIndex(kAccessTableId, kRoleIndex); }
std::string TypeKey(DescriptorId database, DescriptorId id) { return KeyWithId(TypeRecords(database).start, id); }
kv::Span TypeRecords(DescriptorId database) {
  return AccessRecordsOf(database ? kTypeIndex : kUndividedTypeIndex, database);
}
kv::Span AllDividedTypeRecords() { return WholeIndex(kAccessTableId, kTypeIndex); }
std::string RoutineKey(DescriptorId database, DescriptorId id) { return KeyWithId(RoutineRecords(database).start, id); }
kv::Span RoutineRecords(DescriptorId database) {
  return AccessRecordsOf(database ? kRoutineIndex : kUndividedRoutineIndex, database);
}

std::string StatisticsKey(DescriptorId table) {
  std::string key = IndexPrefix(kStatisticsTableId, 1);
  ordered::AppendUint(key, table.value());
  return key;
}
std::string StatisticsNewsKey() { return IndexPrefix(kStatisticsTableId, 2); }
std::string TableSummaryKey(DescriptorId table) {
  std::string key = IndexPrefix(kStatisticsTableId, 3);
  ordered::AppendUint(key, table.value());
  return key;
}
kv::Span AllTableSummaries() { return WholeIndex(kStatisticsTableId, 3); }
std::string CommentKey(const CommentId& id) {
  std::string key = IndexPrefix(kCommentTableId, 1);
  ordered::AppendUint(key, id.owner.value());
  ordered::AppendUint(key, id.class_oid);
  ordered::AppendUint(key, id.object.value());
  ordered::AppendUint(key, id.part);
  return key;
}
kv::Span AllComments() { return WholeIndex(kCommentTableId, 1); }
kv::Span AllExtensionFiles() { return WholeIndex(kCommentTableId, 2); }
kv::Span CommentsOf(DescriptorId owner) {
  std::string prefix = IndexPrefix(kCommentTableId, 1);
  ordered::AppendUint(prefix, owner.value());
  return {prefix, ordered::PrefixEnd(prefix)};
}
std::string AccessHoldKey(NodeId node) {
  std::string key = IndexPrefix(kLeaseTableId, kAccessHoldIndex);
  ordered::AppendUint(key, node.value());
  return key;
}
std::string TemporarySchemaKey(DescriptorId schema) {
  std::string key = IndexPrefix(kLeaseTableId, kTemporarySchemaIndex);
  ordered::AppendUint(key, schema.value());
  return key;
}
kv::Span AllTemporarySchemas() { return WholeIndex(kLeaseTableId, kTemporarySchemaIndex); }
std::string TemporaryHoldKey(NodeId node) {
  std::string key = IndexPrefix(kLeaseTableId, kTemporaryHoldIndex);
  ordered::AppendUint(key, node.value());
  return key;
}
kv::Span AllAccessHolds() { return WholeIndex(kLeaseTableId, kAccessHoldIndex); }

namespace {
constexpr uint64_t kNeededIndex = 1;     // of the dependency table
constexpr uint64_t kDependentIndex = 2;  // likewise
std::string PairPrefix(uint64_t index, DescriptorId first) {
  std::string key = IndexPrefix(kDependencyTableId, index);
  ordered::AppendUint(key, first.value());
  return key;
}
}  // namespace

std::string DependencyKey(DescriptorId needed, DescriptorId dependent) {
  std::string key = PairPrefix(kNeededIndex, needed);
  ordered::AppendUint(key, dependent.value());
  return key;
}
std::string NeedKey(DescriptorId dependent, DescriptorId needed) {
  std::string key = PairPrefix(kDependentIndex, dependent);
  ordered::AppendUint(key, needed.value());
  return key;
}
kv::Span DependenciesOn(DescriptorId needed) {
  std::string prefix = PairPrefix(kNeededIndex, needed);
  return {prefix, ordered::PrefixEnd(prefix)};
}
kv::Span NeedsOf(DescriptorId dependent) {
  std::string prefix = PairPrefix(kDependentIndex, dependent);
  return {prefix, ordered::PrefixEnd(prefix)};
}
kv::Span AllDependencies() { return WholeIndex(kDependencyTableId, kNeededIndex); }
kv::Span AllNeeds() { return WholeIndex(kDependencyTableId, kDependentIndex); }

StatusOr<TableDescriptor> DecodeDescriptor(std::string_view bytes) {
  TableDescriptor out;
  RETURN_IF_ERROR(wire::Decode(bytes, out).Annotate("table descriptor"));
  const auto has_column = [&](uint32_t id) {
    return std::any_of(out.columns.begin(), out.columns.end(), [&](const auto& column) { return column.id == id; });
  };
  bool good = bool(out.id) && bool(out.storage);
  const bool has_rows = out.kind == RelationKind::kTable || out.kind == RelationKind::kMaterializedView;
  good = good && (!has_rows || !out.primary_key.empty());
  for (const KeyColumn& part : out.primary_key) good = good && has_column(part.column_id);
  for (const IndexDescriptor& index : out.indexes) {
    good = good && !index.parts.empty() && index.number != out.primary_index;
    for (const IndexPart& part : index.parts) good = good && (part.column_id == 0 || has_column(part.column_id));
    for (const uint32_t column : index.included) good = good && has_column(column);
  }
  for (const ColumnDescriptor& column : out.columns)  // types that users make may not be known here yet
    good = good && (column.type >= kFirstUserOid || FindType(column.type) != nullptr);
  if (out.change && !out.change->target.empty()) good = good && DecodeDescriptor(out.change->target).ok();
  if (!good) return DataLossError("table descriptor " + ToString(out.id) + " is damaged");
  UseColumnNames(out);
  return out;
}

std::string NodeLeaseKey(NodeId node) {
  std::string key = IndexPrefix(kLeaseTableId, kNodeLeaseIndex);
  ordered::AppendUint(key, node.value());
  return key;
}

std::string HoldKey(DescriptorId table, NodeId node) {
  std::string key = IndexPrefix(kLeaseTableId, kHoldIndex);
  ordered::AppendUint(key, table.value());
  ordered::AppendUint(key, node.value());
  return key;
}

kv::Span HoldsOf(DescriptorId table) {
  std::string prefix = IndexPrefix(kLeaseTableId, kHoldIndex);
  ordered::AppendUint(prefix, table.value());
  return {prefix, ordered::PrefixEnd(prefix)};
}

}  // namespace orrery::sql
