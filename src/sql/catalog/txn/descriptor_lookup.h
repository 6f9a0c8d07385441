// DescriptorLookup finds relations by name or id, the transaction's own versions first. Queries use leased descriptors
// (FindTable); schema changes read and lock the stored ones (LoadForChange, LoadById). Methods that CatalogTxn also has
// follow its contract. It belongs to one transaction and is not thread-safe. The arguments of its constructor must
// outlive it.
#pragma once

#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/ddl/sequence_ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/access/privilege_checks.h"
#include "sql/catalog/records.h"
#include "sql/catalog/relation_cache.h"
#include "sql/catalog/relations.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/descriptor_changes.h"
#include "sql/catalog/txn/schema_lookup.h"
#include "sql/catalog/txn/table_pins.h"

namespace orrery::sql {

struct FoundIndex {
  TablePtr table;  // null if there is no such index
  DescriptorId id;
};

class DescriptorLookup {
 public:
  DescriptorLookup(CatalogScope& scope, TablePins& pins, DescriptorChanges& changes, SchemaLookup& schemas,
                   PrivilegeChecks& privileges)
      : scope_(scope), pins_(pins), changes_(changes), schemas_(schemas), privileges_(privileges) {}

  StatusOr<TableUse> FindTable(const runtime::Context& context, std::string_view schema, std::string_view name,
                               TableLockMode mode = TableLockMode::kAccessShare);
  StatusOr<TableUse> FindTableById(const runtime::Context& context, DescriptorId id,
                                   TableLockMode mode = TableLockMode::kAccessShare);
  StatusOr<std::vector<TablePtr>> ListTables(const runtime::Context& context);
  // The relations of all databases.
  StatusOr<std::vector<TablePtr>> ListAllTables(const runtime::Context& context);
  StatusOr<RelationsPtr> FindRelations(const runtime::Context& context);
  bool Use(const std::vector<TableUse>& uses);
  // The record of the name in the schema; its id is zero if there is none.
  StatusOr<NamespaceRecord> FindRelation(const runtime::Context& context, std::string_view schema,
                                         std::string_view name);
  // LoadFrom, LoadById and LoadForChange return a relation as the transaction sees it, or null, and lock its
  // descriptor.
  StatusOr<TablePtr> LoadFrom(const runtime::Context& context, std::string_view schema, std::string_view name);
  StatusOr<TablePtr> LoadById(const runtime::Context& context, DescriptorId id);
  // If the transaction's own locks on a loaded relation would block a new lease, locks it again and returns it.
  // Otherwise returns null.
  StatusOr<TablePtr> TakeLoaded(const runtime::Context& context, DescriptorId id);
  StatusOr<TablePtr> LoadForChange(const runtime::Context& context, const TableName& name);
  StatusOr<TableUse> FindTableForChange(const runtime::Context& context, std::string_view schema,
                                        std::string_view name);
  StatusOr<FoundIndex> FindIndexForChange(const runtime::Context& context, const TableName& name);
  StatusOr<DescriptorId> FindIndex(const runtime::Context& context, std::string_view schema, std::string_view name);
  // Like ListAllTables, including those committed after the transaction's snapshot.
  StatusOr<std::vector<TablePtr>> LatestTables(const runtime::Context& context);
  // "table t" as in messages, schema-qualified unless the search path finds it.
  std::string Described(const runtime::Context& context, const Table& relation);
  StatusOr<TablePtr> LockTable(const runtime::Context& context, std::string_view schema, std::string_view name,
                               Privileges any);
  StatusOr<TablePtr> LockTableById(const runtime::Context& context, DescriptorId id, RoleId role, Privileges any);
  // Discards the result that FindRelations has cached.
  void ForgetRelations() { relations_ = {}; }
  void SetReusesRelations(bool reuses) { reuses_relations_ = reuses; }

 private:
  // Applies the transaction's later changes to the last result of FindRelations. Null if that must be read again.
  RelationsPtr UpdatedRelations(const RelationScope& scope) const;
  StatusOr<TableUse> UseById(const runtime::Context& context, DescriptorId id, TableLockMode mode);
  StatusOr<TablePtr> LoadAlongPath(const runtime::Context& context, const TableName& name);
  StatusOr<TablePtr> LoadToLock(TableLockMode mode, absl::FunctionRef<StatusOr<TablePtr>()> load);
  StatusOr<TablePtr> LockLoaded(const runtime::Context& context, TablePtr table, RoleId role, Privileges any);
  StatusOr<TableUse> FindIn(const runtime::Context& context, std::string_view schema, std::string_view name,
                            TableLockMode mode);
  // A table on which the transaction has a strong lock needs no lease.
  StatusOr<TableUse> UseOwn(const runtime::Context& context, TablePtr table, TableLockMode mode);
  StatusOr<TableLeasePtr> Lease(const runtime::Context& context, const LeaseManager::Wanted& wanted);
  // Whether the transaction's snapshot predates rows that were bulk loaded into the table.
  bool SnapshotIsOlder(const Table& table) const;
  bool MayBeOlder(const LeaseGroup& group) const;
  // The table as such a snapshot may use it.
  StatusOr<TableUse> AsOfSnapshot(const runtime::Context& context, TableUse use);

  CatalogScope& scope_;
  TablePins& pins_;
  DescriptorChanges& changes_;
  SchemaLookup& schemas_;
  PrivilegeChecks& privileges_;
  kv::LockStrength load_strength_ = kv::LockStrength::kExclusive;  // shared during LOCK TABLE IN SHARE MODE
  struct Listed {
    RelationsPtr found;
    Timestamp at;  // the read timestamp of the transaction
    size_t change_count = 0;
    uint64_t removals = 0;  // DescriptorChanges::removals
    std::tuple<uint64_t, DescriptorId, DescriptorId> scope;
    Timestamp quiet_since;  // the start of the quiet period in which it was read; zero if there was none
  } relations_;             // the last result of FindRelations
  RelationCache::QuietPeriod quiet_;
  bool reuses_relations_ = true;
};

}  // namespace orrery::sql
