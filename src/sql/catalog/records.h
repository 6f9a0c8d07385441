// The system tables' rows: keys and values of namespace, descriptor and lease records
// (docs/formats/catalog.md). Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/kv/api/keys.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog_keys.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// (parent, name) → id. Indexes have their names among the tables'.
std::string NamespaceKey(DescriptorId parent, std::string_view name);
struct NamespaceRecord {
  DescriptorId id;
  DescriptorId table;  // of an index: whose descriptor has it; zero: the object has one of its own
  template <class V> void Visit(V& v) { v(1, id); v(2, table); }
};

// Node → until when all its table leases hold. A lapsed lease begins a new epoch: holds of older epochs
// are void.
std::string NodeLeaseKey(NodeId node);
struct NodeLeaseRecord {
  uint64_t epoch = 0;
  Timestamp expiration;
  template <class V> void Visit(V& v) { v(1, epoch); v(2, expiration); }
};

// (table, node) → the node may use the table while its lease of that epoch lasts.
std::string HoldKey(DescriptorId table, NodeId node);
kv::Span HoldsOf(DescriptorId table);
struct HoldRecord {
  NodeId node;
  uint64_t epoch = 0;
  uint64_t version = 0;
  template <class V> void Visit(V& v) { v(1, node); v(2, epoch); v(3, version); }
};

// Roles and rights: AccessDescriptor, RoleDescriptor by id, and the nodes that use a copy of them.
inline constexpr DescriptorId kAccessTableId{6};
std::string RoleKey(RoleId id);
kv::Span AllRoles();
// They are in a table of the catalog, so that backups and standbys have them (extension_files.h).
kv::Span AllExtensionFiles();
// With kAllDatabases, these are the keys of an undivided catalog.
std::string TypeKey(DescriptorId database, DescriptorId id);
kv::Span TypeRecords(DescriptorId database);
std::string RoutineKey(DescriptorId database, DescriptorId id);
kv::Span RoutineRecords(DescriptorId database);
inline constexpr uint64_t kRoleIndex = 2, kUndividedTypeIndex = 3, kUndividedRoutineIndex = 4, kTypeIndex = 5,
                          kRoutineIndex = 6;
kv::Span AllDividedTypeRecords();
std::string AccessHoldKey(NodeId node);
kv::Span AllAccessHolds();
struct AccessHoldRecord {
  NodeId node;
  Timestamp expiration;  // by that node's clock
  template <class V> void Visit(V& v) { v(1, node); v(2, expiration); }
};

// Temporary schemas, and the nodes that keep theirs (temporary_schemas.h).
std::string TemporarySchemaKey(DescriptorId schema);
kv::Span AllTemporarySchemas();
struct TemporarySchemaRecord {
  DescriptorId schema;
  NodeId node;
  uint64_t run = 0;  // of the node, between its start and its end
  template <class V> void Visit(V& v) { v(1, schema); v(2, node); v(3, run); }
};
std::string TemporaryHoldKey(NodeId node);
struct TemporaryHoldRecord {
  NodeId node;
  uint64_t run = 0;
  Timestamp expiration;  // by that node's clock
  template <class V> void Visit(V& v) { v(1, node); v(2, run); v(3, expiration); }
};

// (needed, dependent) → DependencyRecord, and the same by (dependent, needed).
inline constexpr DescriptorId kDependencyTableId{8};
std::string DependencyKey(DescriptorId needed, DescriptorId dependent);
std::string NeedKey(DescriptorId dependent, DescriptorId needed);
kv::Span DependenciesOn(DescriptorId needed);
kv::Span NeedsOf(DescriptorId dependent);
kv::Span AllDependencies();
kv::Span AllNeeds();
struct DependencyRecord {
  DescriptorId needed;
  DescriptorId dependent;
  std::vector<uint32_t> columns;  // ids, of the needed one; empty: the whole
  template <class V> void Visit(V& v) { v(1, needed); v(2, dependent); v(3, columns); }
};

// id → TableStatistics; and which tables have new ones, for the nodes that know older ones.
inline constexpr DescriptorId kStatisticsTableId{10};
std::string StatisticsKey(DescriptorId table);
std::string StatisticsNewsKey();
std::string TableSummaryKey(DescriptorId table);
kv::Span AllTableSummaries();
struct StatisticsNews {
  static constexpr size_t kTablesMax = 200;
  uint64_t version = 0;              // grows by one with each table
  std::vector<DescriptorId> tables;  // the latest, the last one for `version`
  template <class V> void Visit(V& v) { v(1, version); v(2, tables); }
};

// Messages of Method::kDescriptorLease.
struct ReleaseRequest {
  DescriptorId table;  // kAccessTableId: the node's copy of roles and rights
  int64_t wait_ns = 0;
  // These only from cluster version 18 on. The node waits for its transactions whose locks conflict with `mode`.
  uint8_t mode = 0;      // a strong TableLockMode; 0: ACCESS EXCLUSIVE
  uint64_t version =
      0;  // not 0: only for users of older versions, and it closes the version gate instead of the mode's
  DescriptorId database = {};  // with kAccessTableId: only this catalog has changed. From cluster version 23 on
  template <class V>
  void Visit(V& v) {
    v(1, table);
    v(2, wait_ns);
    v(13, mode);
    v(14, version);
    v(15, database);
  }
};
struct ReleaseResponse {
  Timestamp released;  // every transaction that used the table had ended by then
  template <class V> void Visit(V& v) { v(1, released); }
};

}  // namespace orrery::sql
