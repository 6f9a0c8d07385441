#include "server/survivor.h"

#include "orrery/base/wire.h"
#include "orrery/kv/store/salvage.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog_keys.h"
#include "orrery/sql/catalog/catalog_set.h"
#include "orrery/storage/mvcc.h"
#include "server/inheritance.h"
#include "server/recovery/catalog_repair.h"

namespace orrery::server {
namespace {

StatusOr<std::vector<StoredTable>> ReadStoredTables(const storage::Engine& engine) {
  storage::MvccScanOptions options;
  options.lock_policy = storage::LockPolicy::kInconsistent;
  const kv::Span span = sql::AllAccessRecords();
  ASSIGN_OR_RETURN(const auto records, storage::MvccScan(engine, span.start, span.end, Timestamp::Max(), options));
  ASSIGN_OR_RETURN(const sql::AccessPtr names, sql::DecodeNames(records.rows));
  const kv::Span all = sql::AllDescriptors();
  ASSIGN_OR_RETURN(const auto found, storage::MvccScan(engine, all.start, all.end, Timestamp::Max(), options));
  std::vector<StoredTable> tables;
  for (auto row = found.rows.Begin(); row.Next();) {
    ASSIGN_OR_RETURN(const sql::TableDescriptor table, sql::DecodeDescriptor(row.value()));
    const sql::SchemaDescriptor* const schema = names->FindSchema(table.schema);
    const sql::DatabaseDescriptor* const database = schema ? names->FindDatabase(schema->database) : nullptr;
    if (!database || table.state == sql::DescriptorState::kDropped || table.kind == sql::RelationKind::kView) continue;
    tables.push_back({database->name + "." + schema->name + "." + table.name,
                      {kv::TablePrefix(table.storage), kv::TablePrefix(table.storage.Next())}});
  }
  return tables;
}

Status NeverInCluster() { return FailedPreconditionError("the store was never part of a cluster"); }

Status SalvageStore(storage::Engine& engine, NodeId node, const std::vector<kv::SalvagedRange>& plan) {
  RETURN_IF_ERROR(kv::ApplySalvage(engine, node, plan, RecordsOfRecovery()));
  std::vector<kv::SurvivingReplica> replicas;
  for (const kv::SalvagedRange& range : plan)
    replicas.push_back({.descriptor = range.descriptor, .newest_write = range.source.newest_write});
  RecentRows rows;
  RETURN_IF_ERROR(AddRecentRows(engine, replicas, rows));
  return MarkStoreRecovered(engine, rows);
}

}  // namespace

StatusOr<SurvivorReport> ReportSurvivor(const storage::Engine& engine, const IdentityKeeper& identity) {
  const auto id = identity.identity();
  if (!id) return NeverInCluster();
  SurvivorReport report{.cluster_id = id->cluster_id, .known_nodes = identity.known_nodes()};
  ASSIGN_OR_RETURN(report.store, kv::SurveyStore(engine, id->node, id->store));
  if (auto tables = ReadStoredTables(engine); tables.ok()) report.tables = std::move(*tables);
  return report;
}

Status RewriteSurvivor(storage::Engine& engine, IdentityKeeper& identity, const RecoveryRequest& request) {
  const auto id = identity.identity();
  if (!id) return NeverInCluster();
  RETURN_IF_ERROR(SalvageStore(engine, id->node, request.ranges));
  RETURN_IF_ERROR(storage::ChangeClusterId(engine, request.new_cluster_id));
  RETURN_IF_ERROR(identity.Load());
  identity.RememberNodes(request.survivors);
  return OkStatus();
}

StatusOr<uint64_t> RewriteOnlySurvivor(storage::Engine& engine, NodeId node, StoreId store) {
  ASSIGN_OR_RETURN(const std::vector<kv::SalvagedRange> plan, kv::PlanSalvageOfStore(engine, node, store));
  RETURN_IF_ERROR(SalvageStore(engine, node, plan));
  return plan.size();
}

}  // namespace orrery::server
