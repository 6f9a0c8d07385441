// CatalogTxnImpl is one SQL transaction's view of the catalog: leased descriptors, overlaid with its own changes. It
// owns the parts in txn/ and forwards to them; each part refers only to those declared before it. Schema changes are
// run by the classes in ddl/. The catalog must outlive it. Not thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/base/time.h"
#include "orrery/base/timestamp.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/online_ddl.h"
#include "sql/catalog/access/privilege_checks.h"
#include "sql/catalog/catalog_impl.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/relations.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/descriptor_changes.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/txn/schema_lookup.h"
#include "sql/catalog/txn/table_pins.h"

namespace orrery::sql {

class CatalogTxnImpl final : public CatalogTxn, public RelationSource {
 public:
  explicit CatalogTxnImpl(CatalogImpl& catalog) : scope_(catalog) {}

  DdlContext MakeDdlContext(const runtime::Context& context, DdlResult& result) {
    return {context, scope_, changes_, schemas_, privileges_, lookup_, result};
  }

  // Settings.
  void SetTxn(kv::Txn* txn) override { scope_.SetTxn(txn); }
  void SetSearchPath(const std::vector<std::string>& schemas) override { scope_.SetSearchPath(schemas); }
  void SetDatabase(DescriptorId database) override { scope_.SetDatabase(database); }
  void SetAccess(const AccessPtr& access) override { scope_.SetAccess(access); }
  void SetTemporary(TemporarySchema* schema) override { scope_.SetTemporary(schema); }
  void SetRole(RoleId role) override { scope_.SetRole(role); }
  void SetReusesRelations(bool reuses) override { lookup_.SetReusesRelations(reuses); }
  void SetLockTimeout(Duration timeout) override { scope_.SetLockTimeout(timeout); }
  DdlLocking ExchangeLocking(DdlLocking locking) override { return scope_.ExchangeLocking(locking); }
  ChangeBasis* ExchangeBasis(ChangeBasis* basis) override;
  void SetLockOwner(LockOwner* owner) override { pins_.user().SetOwner(owner); }
  DescriptorId database() const override { return scope_.database(); }
  const TemporarySchema* temporary() const override { return scope_.temporary(); }

  // Lookups.
  DescriptorId FindSchema(std::string_view name) const override { return schemas_.FindSchema(name); }
  std::vector<std::string> SearchPath() const override { return schemas_.SearchPath(); }
  StatusOr<AccessPtr> FindAccess(const runtime::Context& context) override { return schemas_.FindAccess(context); }
  StatusOr<AccessPtr> FindAccessOfAll(const runtime::Context& context) override {
    return schemas_.FindAccessOfAll(context);
  }
  StatusOr<TableUse> FindTable(const runtime::Context& context, std::string_view schema,
                               std::string_view name) override {
    return lookup_.FindTable(context, schema, name);
  }
  StatusOr<TableUse> OpenTable(const runtime::Context& context, std::string_view schema, std::string_view name,
                               TableLockMode mode) override {
    return lookup_.FindTable(context, schema, name, mode);
  }
  StatusOr<TableUse> OpenTableById(const runtime::Context& context, DescriptorId id, TableLockMode mode) override {
    return lookup_.FindTableById(context, id, mode);
  }
  StatusOr<TableUse> FindTableForChange(const runtime::Context& context, std::string_view schema,
                                        std::string_view name) override {
    return lookup_.FindTableForChange(context, schema, name);
  }
  StatusOr<DescriptorId> FindIndex(const runtime::Context& context, std::string_view schema,
                                   std::string_view name) override {
    return lookup_.FindIndex(context, schema, name);
  }
  StatusOr<TableUse> FindTableById(const runtime::Context& context, DescriptorId id) override {
    return lookup_.FindTableById(context, id);
  }
  StatusOr<std::vector<TablePtr>> ListTables(const runtime::Context& context) override {
    return lookup_.ListTables(context);
  }
  StatusOr<RelationsPtr> FindRelations(const runtime::Context& context) override {
    return lookup_.FindRelations(context);
  }
  StatusOr<TablePtr> LockTable(const runtime::Context& context, std::string_view schema, std::string_view name,
                               Privileges any) override {
    return lookup_.LockTable(context, schema, name, any);
  }
  StatusOr<TablePtr> LockTableById(const runtime::Context& context, DescriptorId id, RoleId role,
                                   Privileges any) override {
    return lookup_.LockTableById(context, id, role, any);
  }
  bool Use(const std::vector<TableUse>& uses) override { return lookup_.Use(uses); }
  std::vector<TablePtr> VirtualTables() const override { return schemas_.virtual_tables(); }
  StatusOr<std::vector<Comment>> ListComments(const runtime::Context& context) override;
  StatusOr<std::vector<Dependency>> ListDependencies(const runtime::Context& context) override;

  // Sequences (sequences/sequences.cc).
  StatusOr<SequenceState> ReadSequence(const runtime::Context& context, const Table& sequence) override;
  StatusOr<SequenceRun> NextValues(const runtime::Context& context, DescriptorId sequence, uint64_t count) override;
  void ReturnValues(const runtime::Context& context, const SequenceRun& unused) override;
  Status SetSequence(const runtime::Context& context, DescriptorId sequence, const SequenceState& state) override;

  // Schema changes.
  Status RunDdl(const runtime::Context& context, const DdlCommand& command, DdlResult& result) override;
  Status Restore(const runtime::Context& context, const RestoreCommand& command, RestoreResult& result) override;
  Status SetAuthenticationRules(const runtime::Context& context, std::string_view rules) override;
  Status SetExtensions(const runtime::Context& context, const ChangeExtensions& change) override;
  OnlineDdl* online() override { return scope_.catalog().leases().has_lock_modes() ? &online_ : nullptr; }
  bool has_changes() const override { return !changes_.empty(); }
  size_t change_count() const override { return changes_.size(); }
  std::vector<RelationChange> ChangesSince(size_t change_count) const override { return changes_.Since(change_count); }
  std::vector<TablePtr> ShowEarlier(std::vector<TablePtr> tables) override {
    return changes_.ShowEarlier(std::move(tables));
  }
  AccessPtr OwnAccess() const override { return changes_.OwnAccess(); }
  bool IsNewStorage(const Table& table, size_t change_count) const override {
    return changes_.IsNewStorage(table, change_count);
  }
  Status NoteRowsBeside(const runtime::Context& context, const Table& table) override {
    return changes_.NoteRowsBeside(context, table);
  }

  // Commit and rollback.
  Timestamp CommitDeadline() const override { return pins_.CommitDeadline(); }
  Status HoldTablesForGood(const runtime::Context& context) override { return pins_.HoldTablesForGood(context); }
  StatusOr<std::string> DescribeChanges() const override { return changes_.DescribeChanges(); }
  Status TakeChanges(std::string_view described) override { return changes_.TakeChanges(described); }
  void LeaveChanges() override;
  void OnCommitted(const runtime::Context& context) override;
  void OnRolledBack(End end) override;
  void RollBackChanges(size_t change_count) override;

 private:
  StatusOr<TablePtr> OwnVersion(const runtime::Context& context, DescriptorId id);

  CatalogScope scope_;
  TablePins pins_{scope_};
  DescriptorChanges changes_{scope_, pins_};
  SchemaLookup schemas_{scope_, changes_};
  PrivilegeChecks privileges_{scope_, schemas_};
  DescriptorLookup lookup_{scope_, pins_, changes_, schemas_, privileges_};
  OnlineDdl online_{*this, pins_};
};

}  // namespace orrery::sql
