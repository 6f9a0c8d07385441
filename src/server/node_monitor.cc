// Connects the monitor, the console and the data services to the rest of the node.
#include <charconv>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "orrery/monitoring/health_report.h"
#include "orrery/monitoring/monitor.h"
#include "orrery/services/cluster_records.h"
#include "server/administration.h"
#include "server/api/public_status.h"
#include "server/console/console.h"
#include "server/data_services.h"
#include "server/health/measurements.h"
#include "server/node.h"
#include "server/statement_logging.h"

namespace orrery::server {
namespace {

// "name=a&name=b&seconds=600". The resolution is the one that has all of the period.
HttpResponse ShowHistory(const runtime::Context& context, monitoring::Monitor& monitor, const HttpRequest& request) {
  constexpr size_t kNamesMax = 20;
  monitoring::HistoryQuery query;
  uint32_t seconds = 3600;
  bool is_valid = true;
  const std::vector<std::string> parameters = absl::StrSplit(request.query, '&');
  for (const std::string_view parameter : parameters) {
    const std::string_view value = parameter.substr(parameter.find('=') + 1);
    if (parameter.starts_with("name=")) query.names.emplace_back(value);
    else
      is_valid &=
          parameter.starts_with("seconds=") && std::from_chars(value.begin(), value.end(), seconds).ec == std::errc();
  }
  if (!is_valid || query.names.empty() || query.names.size() > kNamesMax)
    return {400, "text/plain; charset=utf-8", "specify name=METRIC up to 20 times, and optionally seconds=N\n"};
  query.since = Duration(context.runtime().clock().WallNowNs()) / 1s - seconds;
  for (const monitoring::MetricHistory::Retention& retention : monitoring::MetricHistory::kRetentions) {
    query.resolution = retention.resolution;
    if (seconds <= retention.seconds) break;
  }
  return {.body = monitoring::HistoryReport(context, monitor, query)};
}

}  // namespace

void NodeImpl::StartMonitor(runtime::TaskGroup& group) {
  using runtime::Context;
  monitor_ = std::make_shared<monitoring::Monitor>(monitoring::MonitorSources{
      .runtime = runtime_,
      .log = log_,
      .metrics = metrics_,
      .health = health_,
      .engine = engine_,
      .store_folder = options_.store_folder,
      .clock_offset_max = options_.store.max_clock_offset,
      .has_tls = options_.certificates != nullptr,
      .usage = hooks_.usage,
      .lsm = hooks_.lsm,
      .post_alert = hooks_.post_alert,
      .public_reason = &PublicReason,
      .parts = [this] { return Parts(); },
      .sql =
          [this] {
            return ready_ ? monitoring::SqlParts{sessions_.get(), catalog_.get(), statistics_.get()}
                          : monitoring::SqlParts();
          },
      .is_silent = [this](NodeId node) { return silence_news_.IsSilent(node); },
      .locks = [this](const Context& c) { return ListLocks(c); },
      .ranges = [this](const Context& c, const auto& request) { return AdministerRanges(c, request); },
      .probe =
          [this](const Context& c) {
            RETURN_IF_ERROR(ProbeWrites(c, client_->database(), self_.node));
            RETURN_IF_ERROR(data_->RefreshConditions(c));
            runtime::TaskGroup probe(c, "health probe");  // SQL needs a larger stack than the caller's
            probe.Spawn({.name = "health probe", .stack_bytes = size_t{8} << 20},
                        [this](const Context& own) { return ProbeSession(own, *sessions_); });
            return probe.Join();
          },
      .census = [this](const Context& c) { return CompareReplicasWithRules(c, client_->database(), *placement_); },
      .join_count = options_.join.size(),
      .post_traces = hooks_.post_traces});
  monitor_->Start(group);
  ServeAdministration(runtime::Method::kHealthReport,
                      [this](const Context& c, NodeId, std::string_view) -> StatusOr<std::string> {
                        return monitoring::HealthReport(c, *monitor_, /*age_max=*/0s);
                      });
  http_.Handle("/api/health", [this](const Context& c, const HttpRequest&) {
    return HttpResponse{.body = monitoring::HealthReport(c, *monitor_, monitoring::kPublicDiagnosisAge)};
  });
  http_.Handle("/api/history",
               [this](const Context& c, const HttpRequest& request) { return ShowHistory(c, *monitor_, request); });
  if (!options_.serves_console) return;
  std::vector<std::string> names = options_.console_hosts;
  names.insert(names.end(), {options_.http_address, self_.http_address});
  console_ = std::make_shared<Console>(http_, std::move(names));
}

// Those of the archive and the schedules, or else that of the latest manual backup.
static StatusOr<std::vector<audit::Location>> FindBackupLocations(backup_jobs::Backups& backups, jobs::Registry& jobs,
                                                                  const runtime::Context& context) {
  std::vector<audit::Location> found;
  const auto add = [&](const auto& one) {
    if (!one.url.empty() && std::ranges::count(found, one.url, &audit::Location::url) == 0)
      found.push_back({one.url, one.passphrase_file});
  };
  ASSIGN_OR_RETURN(const auto archive, services::ReadClusterRecord<backup::ArchiveSettings>(context, jobs.database(),
                                                                                            backup::kArchiveSettings));
  add(archive);
  ASSIGN_OR_RETURN(const auto schedules, backups.schedules().List(context));
  std::ranges::for_each(schedules, add);
  ASSIGN_OR_RETURN(const std::vector<jobs::Record> records, jobs.List(context));
  for (auto record = records.rbegin(); found.empty() && record != records.rend(); ++record) {
    const backup_jobs::JobReport job = backup_jobs::ReportOfJob(*record);
    if (job.made && !record->payload.empty()) add(audit::Location{job.url});  // a job with secrets has no payload
  }
  return found;
}

void NodeImpl::ConnectServices(runtime::TaskGroup& group, sql::SqlServices& services) {
  const auto is_first_node = [this] {
    return ready_ && std::ranges::none_of(membership_->Nodes(), [&](const kv::NodeState& node) {
             return node.live && node.descriptor.node < self_.node;
           });
  };
  const auto is_disk_short = [this] {
    if (!hooks_.usage) return false;
    const monitoring::NodeUsage usage = hooks_.usage();
    return usage.disk_free_bytes < usage.disk_used_bytes / 10 ||
           engine_.CheckSpace().level != storage::SpaceLevel::kEnough;
  };
  const replication::ReplicationOptions replication{*query_engine_, metrics_, identity_->identity()->cluster_id,
                                                    hooks_.connect,
                                                    [this]() -> sql::SessionFactory& { return *sessions_; }};
  data_ = std::make_shared<DataServices>(
      services::DataSources{client_->database(), *catalog_, *jobs_, log_, version_, options_.store.max_clock_offset,
                            ChangeSurvey()},
      DataServicesOptions{replication, *cold_, hooks_.post, is_first_node, is_disk_short, health_,
                          std::bind_front(&FindBackupLocations, std::ref(*backups_), std::ref(*jobs_)),
                          options_.store.audit_interval});
  data_->Connect(group, services);
  services.redis = [this](const runtime::Context& context, sql::RedisCall& call) -> StatusOr<std::string> {
    if (!ready_) return Status(Code::kUnavailable, "57P03", "the node is starting or stopping");
    if (!resp_) return UnsupportedError("orrery.redis() on a node without --resp-addr");
    return resp_->ServeSql(context, call);
  };
  services.log_statement = [this](const sql::LoggedStatement& logged) { LogStatement(log_, logged); };
  services.statements = &monitor_->statements();
  services.scans = [this](const runtime::Context& context) {
    std::vector<sql::ScanCount> scans;
    for (const monitoring::MonitorResponse& response : monitor_->Gather(context, {monitoring::Monitor::Topic::kScans}))
      scans.insert(scans.end(), response.scans.begin(), response.scans.end());
    return scans;
  };
  admin_functions_.Add("reset_tables", [this](const runtime::Context& context, std::string_view arguments) {
    const auto tables = nlohmann::json::parse(arguments).value("tables", std::vector<uint64_t>());
    monitor_->Gather(context, {.topic = monitoring::Monitor::Topic::kResetTables, .tables = tables});
    return std::string("null");
  });
  admin_functions_.Add("reset_statements", [this](const runtime::Context& context, std::string_view arguments) {
    const auto filter = nlohmann::json::parse(arguments);
    const auto field = [&](const char* name) { return uint64_t(filter.value(name, int64_t{0})); };
    monitor_->Gather(context, {monitoring::Monitor::Topic::kResetStatements,
                               {},
                               {field("query"), field("database"), uint32_t(field("role"))}});
    return std::string("null");
  });
  data_->AddFunctions(admin_functions_);
  const services::AdminFunctions::Handler standby = admin_functions_.Take("standby");
  admin_functions_.Add("standby", [this, standby](const runtime::Context& context, std::string_view line) {
    StatusOr<std::string> result = standby(context, line);
    if (line.starts_with("take_over") || line.starts_with("promote"))
      backups_->archive().Wake();  // it may have one now
    return result;
  });
  repair_rate_->AddFunctions(admin_functions_);
  services.administer = std::bind_front(&services::AdminFunctions::Call, &admin_functions_);
}

}  // namespace orrery::server
