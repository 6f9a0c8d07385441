// CatalogImpl: the node's catalog: leases, virtual tables, and the background task that renews the lease,
// gives new tables their range and clears data nobody can address any more. Thread-safe.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "orrery/base/hash.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/server_views.h"
#include "sql/catalog/access/access_cache.h"
#include "sql/catalog/lease_manager.h"
#include "sql/catalog/relation_cache.h"
#include "sql/catalog/sequences/sequence_router.h"
#include "sql/catalog/temporary_schemas.h"

namespace orrery::sql {

struct DdlContext;  // ddl/ddl_context.h

class CatalogImpl final : public Catalog {
 public:
  CatalogImpl(const runtime::Context& context, kv::Database& db, CatalogOptions options, const ServerViews& views);
  ~CatalogImpl() override;

  Status Start(const runtime::Context& context) override;
  void Stop() override;
  std::unique_ptr<CatalogTxn> BeginTxn() override;
  bool is_standby() const override { return access_.is_standby(); }
  uint64_t generation() const override { return leases_.generation(); }
  std::vector<kv::LockReport> ListTableLocks() const override { return leases_.users().Reports(); }
  StatusOr<AccessPtr> FindAccessIn(const runtime::Context& context, DescriptorId database) override {
    RenewAccessIfDue();
    return access_.Find(context, database);
  }
  bool IsCurrent(const Access& access) override {
    RenewAccessIfDue();
    return access_.IsCurrent(access);
  }
  // After a commit that changed roles or rights: returns when every node knows.
  void AnnounceAccess(DescriptorId database) {
    relations_.Forget();  // they have the names of their schemas
    access_.Announce(scope_.context, database);
  }
  StatusOr<kv::ResidenceId> ProvideResidence(const runtime::Context& context, const kv::Residence& wanted) const {
    return provide_residence_ ? provide_residence_(context, wanted) : UnsupportedError("strict residency");
  }
  void AnnouncePlacement(bool has_placement) const {
    if (on_schema_change_) on_schema_change_(has_placement);
  }
  // The same after one that changed relations; `others`: which other nodes may show, too.
  enum class SeenBy : uint8_t { kThisNode, kAllNodes };
  void AnnounceRelations(SeenBy who) {
    relations_.Forget();
    if (who == SeenBy::kAllNodes) access_.TellHolders(scope_.context, kDescriptorTableId);
  }

  Status SettleTemporary(const runtime::Context& context, TemporarySchema& schema) override;  // temporary_cleanup.cc
  Status DropTemporary(const runtime::Context& context, TemporarySchema& schema) override;
  void EndTemporary(const TemporarySchema& schema) override;

  kv::Database& db() { return db_; }
  TemporarySchemas& temporaries() { return temporaries_; }
  AccessCache& access() { return access_; }
  LeaseManager& leases() { return leases_; }
  SequenceRouter& sequences() { return sequences_; }
  RelationCache& relations() { return relations_; }
  // Whether descriptors may have what older releases would skip (schema_objects.h).
  bool has_schema_objects() const { return version_ == nullptr || version_->IsActive(kv::Feature::kSchemaObjects); }
  // Whether there may be roles beside the first, and privileges.
  bool has_access() const { return version_ == nullptr || version_->IsActive(kv::Feature::kAccess); }
  // Whether there may be databases, schemas and types that users have made, and comments.
  bool has_names() const { return version_ == nullptr || version_->IsActive(kv::Feature::kNames); }
  // Whether a primary key may be deferrable.
  bool has_deferrable_keys() const { return version_ == nullptr || version_->IsActive(kv::Feature::kDeferrableKeys); }
  // Whether tables may have what ALTER TABLE sets beside a definition.
  bool has_table_tuning() const { return version_ == nullptr || version_->IsActive(kv::Feature::kTableTuning); }
  // Whether stored definitions refer to columns and attributes by id.
  bool has_definition_ids() const;
  bool has_object_ids() const { return version_ == nullptr || version_->IsActive(kv::Feature::kObjectIds); }
  bool has_hash_sharding() const { return version_ == nullptr || version_->IsActive(kv::Feature::kHashSharding); }
  bool has_view_defaults() const;
  bool has_values_apart() const { return version_ == nullptr || version_->IsActive(kv::Feature::kValuesApart); }
  bool has_partitions() const { return version_ == nullptr || version_->IsActive(kv::Feature::kPartitions); }
  bool has_version_26() const { return version_ == nullptr || version_->IsActive(kv::Feature::kOrderedCounters); }
  bool has_rules() const { return version_ == nullptr || version_->IsActive(kv::Feature::kRules); }
  bool has_composite_keys() const { return version_ == nullptr || version_->IsActive(kv::Feature::kCompositeKeys); }
  bool has_database_catalogs() const {
    return version_ == nullptr || version_->IsActive(kv::Feature::kDatabaseCatalogs);
  }
  bool has_routines() const { return version_ == nullptr || version_->IsActive(kv::Feature::kRoutines); }
  // Whether functions, built-in types and languages may have privileges.
  bool has_built_in_rights() const { return version_ == nullptr || version_->IsActive(kv::Feature::kBuiltInRights); }
  // Whether all nodes tell of changed relations (relation_cache.h): they do from the release that has parallel commits.
  bool hears_of_relations() const { return version_ == nullptr || version_->IsActive(kv::Feature::kParallelCommits); }
  kv::PlantedBug planted() const { return planted_; }
  // For work that no caller waits for by a context of his own.
  const runtime::Context& context() const { return scope_.context; }
  const std::vector<TablePtr>& virtual_tables(Dialect dialect) const { return virtual_[size_t(dialect)].tables; }
  // Null if there is none.
  TablePtr FindVirtual(Dialect dialect, std::string_view schema, std::string_view name) const;
  Dialect default_dialect() const { return default_dialect_; }

  // Work for the background task: `key` becomes the start of a range; a storage is emptied.
  void SplitLater(DescriptorId storage);
  void ClearLater(DescriptorId storage);
  void ClearLater(kv::Span span);
  // A storage that was given up is emptied when its history has gone by.
  void KeepForReads(DescriptorId storage, Duration history);
  // Has the lease renewed soon if it is time.
  void RenewIfDue();

 private:
  struct Job {
    enum class Kind : uint8_t { kSplit, kClear, kKeep, kRenew, kDropTemporary } kind;
    DescriptorId storage;  // kSplit; kDropTemporary: the schema
    kv::Span span;         // kClear
    Duration history{0};   // kKeep
  };
  void Enqueue(Job job);
  void Work(const runtime::Context& context);
  Status Bootstrap(const runtime::Context& context);
  // Also divides the catalog once the cluster version allows it.
  Status RenewAccess(const runtime::Context& context);
  void RenewAccessIfDue();
  // This is not a job, because the jobs before it may wait for the ranges of an unreachable region.
  Status HoldAccess(const runtime::Context& context);
  // A schema change of the server's own.
  Status RunChange(const runtime::Context& context, std::string_view name, TemporarySchema* temporary,
                   const std::function<Status(const DdlContext&)>& body);
  Status DropSchemaOfSession(const runtime::Context& context, DescriptorId schema);

  runtime::Runtime& runtime_;
  kv::Database& db_;
  const std::function<void(bool)> on_schema_change_;
  const decltype(ServerViews::provide_residence) provide_residence_;
  const kv::ClusterVersion* const version_;  // null: as in CatalogOptions
  const kv::PlantedBug planted_;
  LeaseManager leases_;
  SequenceRouter sequences_;
  AccessCache access_;
  RelationCache relations_;
  TemporarySchemas temporaries_;
  const Dialect default_dialect_;
  struct VirtualTables {
    std::vector<TablePtr> tables;
    absl::flat_hash_map<std::string, TablePtr, StringHash, StringEq> by_name;  // "schema.name"
  };
  std::array<VirtualTables, 2> virtual_;  // by Dialect

  runtime::Mutex mutex_{"catalog_jobs"};
  runtime::CondVar wake_;
  std::deque<Job> jobs_ ABSL_GUARDED_BY(mutex_);
  bool renewal_queued_ ABSL_GUARDED_BY(mutex_) = false;
  runtime::CondVar access_due_;
  bool is_access_due_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  runtime::Context::Cancellable scope_;
  std::unique_ptr<runtime::Task> worker_;
};

}  // namespace orrery::sql
