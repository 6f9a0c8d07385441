// Backups as this node makes them: what backup/service.h needs.
#include <algorithm>
#include <iterator>

#include "orrery/backup/archive.h"
#include "orrery/backup_jobs/job_views.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/services/logged_cause.h"
#include "orrery/services/store_survey.h"
#include "orrery/sql/session/index_check.h"
#include "orrery/sql/session/index_work.h"
#include "orrery/sql/session/local_sql.h"
#include "server/administration.h"
#include "server/data_services.h"
#include "server/inheritance.h"
#include "server/node.h"

namespace orrery::server {

using runtime::Context;

namespace {

// The tables are then analyzed automatically, like any that have been loaded.
void NoteRestoredRows(sql::StatisticsBook& statistics, const backup::RestoreReport& report) {
  for (const backup::TableTotals& table : report.tables)
    statistics.NoteChanges(DescriptorId(table.id), {.inserted = table.rows});
}

void LogFailedNode(observability::Logger& log, NodeId node, const Status& cause) {
  log.Info("a job continues without a node", {{"node", node.value()}, {"cause", services::CauseWithoutValues(cause)}});
}

bool IsStrained(const observability::Health& health) {
  return std::ranges::any_of(health.Conditions(), [](const observability::Health::Condition& condition) {
    return condition.effect == observability::Health::Effect::kBlocks || condition.name.ends_with("memory");
  });
}

// The node creates `sessions` after its backup services.
StatusOr<std::string> QueryForRehearsal(const std::unique_ptr<sql::SessionFactory>& sessions,
                                        sql::NodeSession::SearchPath search_path, const runtime::Context& context,
                                        const std::string& database, const std::string& text) {
  const sql::SessionStart start = sql::NodeSessionStart(
      {.role = sql::kRoleOid, .database = database, .purpose = "rehearsal", .search_path = search_path});
  ASSIGN_OR_RETURN(const auto session, sessions->Open(context, start));
  return sql::LocalSql(context, *session).Print(text);
}

// Likewise `data`.
StatusOr<std::string> AuditNow(const std::shared_ptr<DataServices>& data, const Context& context,
                               const backup::Place& place, const backup::Observer& observer) {
  ASSIGN_OR_RETURN(const audit::Report report, audit::VerifyNow(context, data->AuditSources(), place, observer));
  return wire::Encode(report);
}

}  // namespace

void NodeImpl::RegisterBackupHandlers() {
  const auto serve = [this](runtime::Method method, auto handle) {
    ServeAdministration(method, [this, handle](const Context& c, NodeId, std::string_view b) -> StatusOr<std::string> {
      if (!ready_) return Unready();
      return (backups_->desk().*handle)(c, b);
    });
  };
  serve(runtime::Method::kStartJob, &backup_jobs::BackupDesk::HandleStart);
  serve(runtime::Method::kJob, &backup_jobs::BackupDesk::HandleJob);
  serve(runtime::Method::kJobList, &backup_jobs::BackupDesk::HandleJobList);
  serve(runtime::Method::kBackupList, &backup_jobs::BackupDesk::HandleBackupList);
  ServeAdministration(runtime::Method::kArchive,
                      [this](const Context& c, NodeId, std::string_view b) -> StatusOr<std::string> {
                        if (!ready_) return Unready();
                        return backups_->HandleArchive(c, b);
                      });
  const auto decide = [this](const Context& c, NodeId, std::string_view b) -> StatusOr<std::string> {
    if (!ready_) return Unready();
    InheritanceRequest request;
    RETURN_IF_ERROR(wire::Decode(b, request));
    ASSIGN_OR_RETURN(const InheritanceResponse response, DecideInheritance(c, client_->database(), request));
    backups_->WakeArchive();
    return wire::Encode(response);
  };
  ServeAdministration(runtime::Method::kInheritance, decide);
  runtime_.transport().Serve(runtime::Method::kSpanWork, [this](const Context& c, NodeId from, std::string_view b) {
    return ready_ ? jobs_->workers().Serve(c, from, b) : StatusOr<std::string>(Unready());
  });
  runtime_.transport().Serve(
      runtime::Method::kResolveChanges, [this](const Context& c, NodeId, std::string_view b) -> StatusOr<std::string> {
        if (!ready_) return Unready();
        return services::HandleResolveChanges(c, std::bind_front(&kv::Store::ResolveChanges, store_.get()), b);
      });
}

std::vector<NodeId> NodeImpl::OtherLiveNodes() const {
  std::vector<NodeId> nodes;
  for (const kv::NodeState& node : membership_->Nodes())
    if (node.live && node.descriptor.node != self_.node) nodes.push_back(node.descriptor.node);
  return nodes;
}

kv::SurveyChanges NodeImpl::ChangeSurvey() {
  return [this](const Context& context, const kv::ResolveChangesRequest& request) {
    return services::SurveyStores(context, std::bind_front(&kv::Store::ResolveChanges, store_.get()), OtherLiveNodes(),
                                  request);
  };
}

void NodeImpl::StartBackups(const Context& context, sql::SqlServices& services) {
  const auto deps = [this] {
    return backup::ServiceDeps{
        .runtime = runtime_,
        .database = client_->database(),
        .catalog = *catalog_,
        .log = log_,
        .cluster_id = identity_->identity()->cluster_id,
        .node = self_.node,
        .clock_offset_max = options_.store.max_clock_offset,
        .survey = ChangeSurvey(),
        .is_stopping = [this] { return phase_ == Phase::kDraining; },
        .check_table = [this](const Context& c, sql::CatalogTxn& catalog, const sql::TablePtr& table,
                              bool may_be_stale) -> Status {
          const auto computed = may_be_stale ? sql::ComputedEntries::kRecompute : sql::ComputedEntries::kCheck;
          kv::Database& database = client_->database();
          RETURN_IF_ERROR(sql::CheckIndexes(c, database, *functions_, time_zones_.get(), catalog, table, computed));
          return sql::CheckForeignKeys(c, database, catalog, table);
        },
        .workers = &jobs_->workers()};
  };
  backup_jobs::BackupWork work{.cluster_id = identity_->identity()->cluster_id};
  work.open = [](const Context& c, const backup::Place& place) { return backup::Repository::Open(c, place); };
  work.create = [deps](const Context& c, const backup::CreateOptions& options, const backup::Observer& observer) {
    return backup::CreateBackup(c, deps(), options, observer);
  };
  work.restore = [this, deps](const Context& c, const backup::RestoreOptions& options,
                              const backup::Observer& observer) {
    StatusOr<backup::RestoreReport> report = backup::Restore(c, deps(), options, observer);
    if (report.ok() && !options.dry_run) NoteRestoredRows(*statistics_, *report);
    return report;
  };
  work.verify = &backup::VerifyBackup;
  work.audit = std::bind_front(&AuditNow, std::cref(data_));
  work.start_archiver = [deps](const Context& c) { return backup::Archiver::Start(c, deps()); };
  work.tidy = [deps](const Context& c) { IgnoreError(backup::DiscardAbandonedRestores(c, deps()), "it is repeated"); };
  work.query = std::bind_front(&QueryForRehearsal, std::cref(sessions_), sql::NodeSession::SearchPath::kCatalog);
  work.check = std::bind_front(&QueryForRehearsal, std::cref(sessions_), sql::NodeSession::SearchPath::kConfigured);
  const auto is_strained = [this] { return IsStrained(health_); };
  const auto may_downgrade = [this] { return !version_.IsActive(kv::Feature::kOnlineChanges); };
  const jobs::SpanWorkersOptions span_work{
      .helpers =
          [this] { return version_.IsActive(kv::Feature::kSpanWork) ? OtherLiveNodes() : std::vector<NodeId>(); },
      .ranges = std::bind_front(&NodeImpl::AdministerRanges, this),
      .on_failed_node = std::bind_front(&LogFailedNode, std::ref(log_)),
      .shared_bytes_min = options_.store.range_bytes_max / 256};
  jobs_ = std::make_unique<jobs::Registry>(
      context, client_->database(),
      jobs::RegistryOptions{self_.node, is_strained, options_.store.planted, may_downgrade, span_work});
  backup::AddSpanHandlers(jobs_->workers(), client_->database());
  sql::AddIndexHandlers(jobs_->workers(),
                        {client_->database(), *catalog_, *functions_, time_zones_.get(), &sql_memory_});
  services.jobs = jobs_.get();
  const auto older_nodes = [this] {
    return version_.IsActive(kv::Feature::kOnlineChanges) ? std::vector<NodeId>() : OtherLiveNodes();
  };
  backup_jobs::BackupsDeps parts{.runtime = runtime_,
                                 .database = client_->database(),
                                 .log = log_,
                                 .health = health_,
                                 .jobs = *jobs_,
                                 .node = self_.node,
                                 .work = std::move(work),
                                 .others = older_nodes,
                                 .peers = [this] { return OtherLiveNodes(); }};
  backups_ = std::make_unique<backup_jobs::Backups>(context, std::move(parts));
  backups_->Start();
  backups_->AddFunctions(admin_functions_);
}

void NodeImpl::AddJobViews(std::vector<sql::TablePtr>& views) {
  backup_jobs::AddViewsOfJobs([this] { return backup_jobs::JobViewSources{*jobs_, *backups_, version_}; }, views);
  views.push_back(audit::MakeVerificationView(client_->database(), options_.store.max_clock_offset));
}

}  // namespace orrery::server
