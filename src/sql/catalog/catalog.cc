#include "orrery/sql/catalog/catalog.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/clearing.h"
#include "orrery/sql/catalog/history.h"
#include "orrery/sql/catalog/kept_storage.h"
#include "orrery/sql/catalog/prepared_transactions.h"
#include "orrery/sql/catalog/schemas.h"
#include "sql/catalog/catalog_impl.h"
#include "sql/catalog/catalog_txn.h"
#include "sql/catalog/ddl/database_dialect.h"
#include "sql/catalog/records.h"
#include "sql/catalog/system_views/later_catalogs.h"

namespace orrery::sql {

namespace {
constexpr Duration kLookAtWaitingClears = 1min;
}  // namespace

CatalogImpl::CatalogImpl(const runtime::Context& context, kv::Database& db, CatalogOptions options,
                         const ServerViews& views)
    : runtime_(context.runtime()),
      db_(db),
      on_schema_change_(views.on_schema_change),
      provide_residence_(views.provide_residence),
      version_(options.version),
      planted_(options.planted),
      leases_(runtime_, db, options),
      sequences_(runtime_, db, options),
      access_(runtime_, db, options.node),
      relations_(runtime_, db, access_),
      temporaries_(runtime_, db, options.node,
                   [this](const runtime::Context& c, DescriptorId schema) { return DropSchemaOfSession(c, schema); }),
      default_dialect_(options.default_dialect),
      scope_(context.WithCancel()) {
  virtual_[size_t(Dialect::k15)].tables = BuildVirtualTables(views);
  virtual_[size_t(Dialect::k17)].tables = LaterCatalogs(virtual_tables(Dialect::k15));
  for (VirtualTables& set : virtual_)
    for (const TablePtr& table : set.tables) set.by_name.emplace(table->schema_name + "." + table->name(), table);
  leases_.set_on_released([this](const runtime::Context& released, const Table& table) {
    if (table.is_sequence()) sequences_.GiveBack(released, table.descriptor.storage);
  });
  leases_.set_name_of_schema([this](const runtime::Context& c, DescriptorId id) -> StatusOr<std::string> {
    ASSIGN_OR_RETURN(const CatalogSet all, access_.FindCatalogs(c, kAllDatabases));
    for (const auto& [database, catalog] : all.databases)
      if (const SchemaDescriptor* const schema = Access(all.cluster, catalog).FindSchema(id)) return schema->name;
    return std::string();
  });
  leases_.set_refresh_names([this](const runtime::Context& c, DescriptorId database) {
    return database == kAllDatabases ? OkStatus() : access_.Refresh(c, database).status();
  });
}

CatalogImpl::~CatalogImpl() { Stop(); }

std::unique_ptr<Catalog> NewCatalog(const runtime::Context& context, kv::Database& db, CatalogOptions options) {
  return NewCatalog(context, db, options, ServerViews());
}

std::unique_ptr<Catalog> NewCatalog(const runtime::Context& context, kv::Database& db, CatalogOptions options,
                                    const ServerViews& views) {
  return std::make_unique<CatalogImpl>(context, db, options, views);
}

Status CatalogImpl::Bootstrap(const runtime::Context& context) {
  constexpr Schema kFirst[] = {{"pg_catalog", kPgCatalogSchemaId},  // nobody can drop this one
                               {"public", kPublicSchemaId},
                               {"information_schema", kInformationSchemaId}};
  kv::Batch read;
  read.Get(NamespaceKey(kDatabaseId, kFirst[0].name));
  RETURN_IF_ERROR(db_.Read(context, read));
  if (std::get<kv::GetResponse>(read.responses[0]).value) return OkStatus();
  if (has_database_catalogs()) IgnoreError(DivideCatalog(context, db_), "RenewAccess retries");
  if (default_dialect_ != Dialect::k15 && has_version_26()) {
    RETURN_IF_ERROR(RunChange(context, "set the dialect", nullptr,
                              [&](const DdlContext& ddl) { return SetInitialDialect(ddl, default_dialect_); }));
  }
  return db_.RunTxn(context, "create schemas", [&](kv::Txn& txn) {
    kv::Batch write;
    for (const Schema& schema : kFirst)
      write.Put(NamespaceKey(kDatabaseId, schema.name), wire::Encode(NamespaceRecord{schema.id}));
    return txn.Run(context, write);
  });
}

Status CatalogImpl::RenewAccess(const runtime::Context& context) {
  RETURN_IF_ERROR(access_.Renew(context));
  ASSIGN_OR_RETURN(const CatalogSet known, access_.FindCatalogs(context, kDatabaseId));
  if (known.cluster->descriptor.is_divided || !has_database_catalogs()) return OkStatus();
  RETURN_IF_ERROR(DivideCatalog(context, db_));
  return access_.Refresh(context, kAllDatabases).status();
}

void CatalogImpl::RenewAccessIfDue() {
  if (!access_.ShouldRenew()) return;
  runtime::MutexLock lock(mutex_);
  is_access_due_ = true;
  access_due_.NotifyOne();
}

Status CatalogImpl::HoldAccess(const runtime::Context& context) {
  while (true) {
    {
      runtime::MutexLock lock(mutex_);
      while (!std::exchange(is_access_due_, false)) RETURN_IF_ERROR(access_due_.Wait(context, mutex_));
    }
    IgnoreError(RenewAccess(context), "the next use of the roles retries");
  }
}

Status CatalogImpl::Start(const runtime::Context& context) {
  RETURN_IF_ERROR(Bootstrap(context).Annotate("creating the system catalog"));
  runtime_.transport().Serve(
      runtime::Method::kDescriptorLease,
      [this](const runtime::Context& call, NodeId, std::string_view bytes) -> StatusOr<std::string> {
        ReleaseRequest request;
        RETURN_IF_ERROR(wire::Decode(bytes, request));
        if (request.table == kAccessTableId || request.table == kDescriptorTableId) {
          relations_.Forget();
          if (request.table == kAccessTableId) access_.Forget(request.database);
          return wire::Encode(ReleaseResponse{db_.Now()});
        }
        ASSIGN_OR_RETURN(const Timestamp released,
                         leases_.Release(call, request, nullptr));
        return wire::Encode(ReleaseResponse{released});
      });
  sequences_.Start();
  worker_ = runtime_.scheduler().Spawn(scope_.context, {.name = "catalog"}, [this](const runtime::Context& task) {
    // A single job can wait for longer than the lease lasts, for a lock or for an unavailable range.
    runtime::TaskGroup renewal(task, "descriptor lease");
    renewal.Spawn({}, [this](const runtime::Context& own) {
      while (runtime_.scheduler().SleepFor(own, leases_.look_interval() / 2).ok()) {
        if (leases_.is_live()) IgnoreError(leases_.Renew(own), "the next round retries");
        IgnoreError(temporaries_.Renew(own), "the next round retries");
      }
      return OkStatus();
    });
    renewal.Spawn({.name = "access hold"}, [this](const runtime::Context& own) { return HoldAccess(own); });
    sequences_.StartReservingAhead(renewal);
    Work(task);
    renewal.Cancel();
    IgnoreError(renewal.Join(), "the tasks handle their own errors");
  });
  return OkStatus();
}

void CatalogImpl::Stop() {
  constexpr Duration kGiveBackTimeout = 2s;  // of all numbers that are left: then they are lost
  sequences_.Stop(scope_.context.WithTimeout(kGiveBackTimeout));
  {
    runtime::MutexLock lock(mutex_);
    stopping_ = true;
    wake_.NotifyAll();
  }
  scope_.Cancel();
  if (worker_) worker_->Join();
  worker_.reset();
}

std::unique_ptr<CatalogTxn> CatalogImpl::BeginTxn() { return std::make_unique<CatalogTxnImpl>(*this); }

TablePtr CatalogImpl::FindVirtual(Dialect dialect, std::string_view schema, std::string_view name) const {
  std::string key(schema);
  key.append(".").append(name);
  const auto& by_name = virtual_[size_t(dialect)].by_name;
  auto it = by_name.find(key);
  return it == by_name.end() ? nullptr : it->second;
}

void CatalogImpl::Enqueue(Job job) {
  runtime::MutexLock lock(mutex_);
  if (job.kind != Job::Kind::kRenew) {
    jobs_.push_back(std::move(job));
  } else if (!std::exchange(renewal_queued_, true)) {
    jobs_.push_front(std::move(job));  // what thousands of dropped tables leave to do takes longer than a lease
  }
  wake_.NotifyOne();
}

void CatalogImpl::SplitLater(DescriptorId storage) { Enqueue({Job::Kind::kSplit, storage, {}}); }
void CatalogImpl::ClearLater(DescriptorId storage) {
  ClearLater(kv::Span{kv::TablePrefix(storage), kv::TablePrefix(storage.Next())});
}
void CatalogImpl::ClearLater(kv::Span span) { Enqueue({Job::Kind::kClear, {}, std::move(span)}); }
void CatalogImpl::KeepForReads(DescriptorId storage, Duration history) {
  Enqueue({Job::Kind::kKeep, storage, {}, history});
}
void CatalogImpl::RenewIfDue() {
  if (leases_.wants_renewal()) Enqueue({Job::Kind::kRenew, {}, {}});
}

void CatalogImpl::Work(const runtime::Context& context) {
  const runtime::Clock& clock = runtime_.clock();
  MonoTime next_look = clock.MonoNow() + kLookAtWaitingClears;
  while (true) {
    Job job{};
    {
      runtime::MutexLock lock(mutex_);
      const runtime::Context limited = context.WithTimeout(leases_.look_interval());
      IgnoreError(runtime::WaitUntil(limited, mutex_, wake_, [&] { return stopping_ || !jobs_.empty(); }),
                  "a timeout starts the next round");
      if (stopping_ || !context.Check().ok()) return;
    }
    // A statement may be longer than the lease, and its commit is void beyond it.
    if (leases_.is_live()) RenewIfDue();
    if (has_names()) IgnoreError(temporaries_.Tend(context), "the next round retries");
    if (clock.MonoNow() >= next_look) {
      IgnoreError(ClearWhatHasWaited(context, db_), "the next round retries");
      IgnoreError(ClearKeptStorages(context, db_, Room::kEnough), "the next round retries");
      IgnoreError(PreparedTransactions(db_).Tend(context), "the next round retries");
      next_look = clock.MonoNow() + kLookAtWaitingClears;
    }
    {
      runtime::MutexLock lock(mutex_);
      if (jobs_.empty()) continue;
      job = std::move(jobs_.front());
      jobs_.pop_front();
      if (job.kind == Job::Kind::kRenew) renewal_queued_ = false;
    }
    // What fails here costs only room or parallelism; the next schema change or statement tries its own.
    Status ignored;
    switch (job.kind) {
      case Job::Kind::kSplit: ignored = db_.Split(context, kv::TablePrefix(job.storage)); break;
      case Job::Kind::kClear: ignored = ClearWhenUnneeded(context, db_, std::move(job.span)); break;
      case Job::Kind::kKeep: ignored = KeepStorage(context, db_, job.storage, job.history); break;
      case Job::Kind::kRenew: ignored = leases_.Renew(context); break;
      case Job::Kind::kDropTemporary: ignored = DropSchemaOfSession(context, job.storage); break;
    }
  }
}

}  // namespace orrery::sql
