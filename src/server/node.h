// NodeImpl: the parts of a node and how they know each other.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <optional>

#include "orrery/backup_jobs/backups.h"
#include "orrery/cache/key_tracker.h"
#include "orrery/cache/resp_server.h"
#include "orrery/kv/changes/changed_keys.h"
#include "orrery/kv/client/kv_client.h"
#include "orrery/kv/client/resolved_interval.h"
#include "orrery/kv/cluster/membership.h"
#include "orrery/kv/cluster/version_keeper.h"
#include "orrery/kv/hlc/hybrid_clock.h"
#include "orrery/kv/placement/balancer.h"
#include "orrery/kv/placement/placement.h"
#include "orrery/observability/health.h"
#include "orrery/observability/metrics.h"
#include "orrery/server/cache_messages.h"
#include "orrery/server/node.h"
#include "orrery/services/admin_functions.h"
#include "orrery/sql/catalog/server_views.h"
#include "orrery/sql/pgwire/gatekeeper.h"
#include "orrery/sql/session/session_manager.h"
#include "orrery/storage/engine/durability_witness.h"
#include "server/api/api_server.h"
#include "server/audit_file.h"
#include "server/clock_gate.h"
#include "server/event_log.h"
#include "server/health/damage_news.h"
#include "server/health/silence_news.h"
#include "server/history_keeper.h"
#include "server/http/http_server.h"
#include "server/http/status_service.h"
#include "server/identity.h"
#include "server/incarnations.h"
#include "server/node_retirement.h"
#include "server/repair_rate.h"
#include "server/rule_keeper.h"
#include "server/security/certificate_desk.h"
#include "server/security/certificate_news.h"
#include "server/security/login_setup.h"
#include "server/sql_server.h"

namespace orrery::cold {
class ColdObjects;
}
namespace orrery::monitoring {
class Monitor;
}

namespace orrery::server {

class Console;
class DataServices;

constexpr Duration kTimeFarAhead = 5s;  // of a clock: more than a crash explains

Status SqlNodeNeedsUpgrade();

class NodeImpl final : public Node {
 public:
  NodeImpl(runtime::Runtime& runtime, storage::Engine& engine, observability::Logger& log, NodeOptions options,
           NodeHooks hooks);
  Status Run(const runtime::Context& context) override;
  void RequestStop() override;
  bool waits_for_clock() const override { return waits_for_clock_; }
  kv::Database* database() override { return ready_ ? &client_->database() : nullptr; }
  kv::Store* store() override { return ready_ ? store_.get() : nullptr; }
  sql::SessionFactory* sessions() override { return ready_ ? sessions_.get() : nullptr; }
  bool store_is_outdated() const override { return has_new_place_; }

 private:
  enum class Phase : uint8_t { kStarting, kWaiting, kReady, kDraining };

  // In this order; each step may use what the ones before it made.
  Status StartListening(runtime::TaskGroup& group);
  void WatchCertificates(runtime::TaskGroup& group);
  Status FindIdentity(const runtime::Context& context);
  void UnlessStopped(const runtime::Context& context, const std::function<void(const runtime::Context&)>& step);
  Status ReadRecords();  // the store's own
  std::string WitnessPath() const { return options_.store_folder + "/witness"; }
  Status OpenWitness();
  Status CheckVersion();
  // node_peers.cc: what the peers remember of the store.
  Status Introduce(const runtime::Context& context);
  Status Exclude(const PeersWord& word);
  Status GiveUpIfDamaged(const Status& started);
  bool IsOutdated();
  void AwaitNewPlace(const runtime::Context& context);
  void TellFormerStores();
  std::optional<std::string> RunsAt(NodeId node) const;  // its address, if it was heard of lately
  Status AgreeOnTime(const runtime::Context& context);
  Status WaitForBound(const runtime::Context& context);
  void KeepTime(const runtime::Context& context);
  Status BuildKv(const runtime::Context& context);
  void BuildClock();
  void BuildStore();
  void BuildVersionKeeper();
  void StartSessions(runtime::TaskGroup& group, const sql::SqlServices& services);
  Status StartKv(const runtime::Context& context, runtime::TaskGroup& group);
  Status UntilItCanBeRead(const runtime::Context& context,
                          const std::function<Status(const runtime::Context&)>& step);
  Status StartSql(const runtime::Context& context, runtime::TaskGroup& group);
  // node_logins.cc: who may come in, and who is told of it.
  Status OpenAudit();
  Status BuildGate(const runtime::Context& context, runtime::TaskGroup& group);
  void TellLogin(const sql::pgwire::LoginReport& report);
  void StartApi();
  sql::BuiltInRules ChooseBuiltInRules() const;
  // Registers a method for dbctl and for other nodes. With --require-login it refuses calls by address.
  void ServeAdministration(runtime::Method method, runtime::CallHandler handler);
  StatusOr<std::string> HandleStatus(const runtime::Context& context, NodeId from, std::string_view bytes);
  void CheckLoginSettings(const runtime::Context& context);
  void WarnOfOptionalLogins();
  Status StartResp(runtime::TaskGroup& group);  // node_resp.cc, as the next
  std::vector<cache::RespNode> RespNodes() const;
  std::vector<uint64_t> SilentNodes() const;
  bool IsCutOff() const;
  // node_cache.cc
  void RegisterCacheMetrics();
  sql::QueryEngine* BuildQueryEngine(runtime::TaskGroup& group);
  CacheReport ReportCache(const runtime::Context& context);
  std::vector<CacheReport> ReportCaches(const runtime::Context& context);
  void AddCacheViews(std::vector<sql::TablePtr>& views);
  Status Serve(const runtime::Context& context, runtime::TaskGroup& group);
  Status WaitForStop(const runtime::Context& context);
  void StayForRepairs(const runtime::Context& context);
  void StopAll(kv::StopMode mode);

  void RegisterHandlers();
  void RegisterSessionHandlers();
  StatusOr<std::string> HandleJoin(const runtime::Context& context, std::string_view bytes);
  std::vector<kv::LockReport> ListLocks(const runtime::Context& context);
  kv::LockList ListOwnLocks(size_t row_locks_max) const;
  std::vector<sql::RangeSize> ListRangeSizes(const runtime::Context& context);
  uint64_t CountSessionsElsewhere(const runtime::Context& context, uint64_t database);
  std::vector<sql::ActivityRow> ActivityElsewhere(const runtime::Context& context);
  StatusOr<bool> SignalSession(const runtime::Context& context, NodeId node, const sql::SessionSignal& signal);
  // node_events.cc
  StatusOr<std::string> HandleEventList(const runtime::Context& context, std::string_view bytes);
  EventListResponse ListEvents(const runtime::Context& context, const EventListRequest& request);
  sql::ServerViews MakeViews();
  // node_backups.cc
  void RegisterBackupHandlers();
  void StartBackups(const runtime::Context& context, sql::SqlServices& services);
  std::vector<NodeId> OtherLiveNodes() const;
  kv::SurveyChanges ChangeSurvey();
  void AddJobViews(std::vector<sql::TablePtr>& views);
  // node_zones.cc
  void StartZones(runtime::TaskGroup& group);
  void ShareZones(sql::SqlServices& services);
  void KeepRolesCurrent(const runtime::Context& context);
  StatusOr<sql::AccessPtr> FindLoginAccess(const runtime::Context& context, DescriptorId database);
  // node_ranges.cc
  void BuildBalancer();
  void RegisterRangeHandlers();
  void LogRepair(RangeId range, const kv::PlacementAction& action);
  StatusOr<kv::RangeAdminResponse> AdministerRanges(const runtime::Context& context,
                                                    const kv::RangeAdminRequest& request);
  // node_monitor.cc
  void StartMonitor(runtime::TaskGroup& group);
  void ConnectServices(runtime::TaskGroup& group, sql::SqlServices& services);
  // node_http.cc
  void RegisterHttp();
  HttpResponse Readiness();
  HttpResponse ShowRanges(const runtime::Context& context, const HttpRequest& request);

  void RegisterMetrics();
  void RegisterNodeMetrics();  // node_metrics.cc
  monitoring::StatusParts Parts();
  void TellAddresses(kv::NodeDescriptor& self) const;  // as the options have them
  ClockAnswer TellTime();
  void Fail(const Status& status);  // the node cannot go on
  void Fence(const Status& fault);  // not before its clock is right
  void TellDiskSpace(const storage::DiskSpace& space);
  void TellTooOld(const kv::NodeDescriptor& node);
  kv::NodeLoad Load();
  Status Unready() const;           // why requests of peers are refused

  runtime::Runtime& runtime_;
  storage::Engine& engine_;
  observability::Logger& log_;
  NodeOptions options_;
  const NodeHooks hooks_;
  kv::NodeDescriptor self_;
  MonoTime started_;

  observability::Registry metrics_;
  EventLog events_;
  observability::Health health_;
  DamageNews damage_news_;
  SilenceNews silence_news_;
  std::unique_ptr<CertificateNews> certificate_news_;  // null: no TLS
  std::unique_ptr<CertificateDesk> certificate_desk_;  // as that
  HttpServer http_;
  std::shared_ptr<monitoring::Monitor> monitor_;
  std::shared_ptr<Console> console_;  // null: none is wanted
  std::unique_ptr<IdentityKeeper> identity_;
  std::unique_ptr<IncarnationKeeper> incarnations_;
  const uint64_t recovered_sequence_;  // of the engine as it was opened
  std::unique_ptr<storage::DurabilityWitness> witness_;
  Timestamp clock_bound_;  // of the former incarnation; settled before anybody can ask
  Timestamp kept_bound_;        // what counts of it
  int64_t agreed_time_ns_ = 0;  // of the others' timestamps, as this node started
  std::unique_ptr<kv::HybridClock> clock_;
  kv::ClusterVersion version_;
  std::unique_ptr<kv::Membership> membership_;
  std::unique_ptr<kv::MembershipPlacement> placement_;
  std::shared_ptr<cold::ColdObjects> cold_;
  std::unique_ptr<kv::KvClient> client_;
  std::unique_ptr<HistoryKeeper> history_;
  std::unique_ptr<RepairRate> repair_rate_;
  std::atomic<bool> is_overloaded_{false};
  std::unique_ptr<RuleKeeper> rule_keeper_;
  cache::KeyTracker tracked_keys_;  // of Redis clients
  kv::ChangedKeys changed_keys_{tracked_keys_};
  std::unique_ptr<kv::Store> store_;
  std::unique_ptr<kv::VersionKeeper> version_keeper_;
  std::unique_ptr<kv::Balancer> balancer_;
  std::atomic<uint64_t> range_moves_{0};
  std::shared_ptr<const sql::FunctionCatalog> functions_;
  std::unique_ptr<sql::TimeZoneDatabase> time_zones_;
  std::unique_ptr<sql::Catalog> catalog_;
  std::unique_ptr<sql::StatisticsBook> statistics_;
  sql::MemoryPool sql_memory_;
  std::shared_ptr<sql::Teams> teams_;
  std::shared_ptr<sql::QueryEngine> query_engine_;
  std::unique_ptr<AuditFile> audit_;  // null: nobody wants to know
  std::unique_ptr<sql::SessionFactory> sessions_;
  std::unique_ptr<sql::SessionFactory> client_sessions_;  // opens those of clients in sessions_
  std::unique_ptr<LoginSetup> login_setup_;
  std::unique_ptr<sql::pgwire::Gatekeeper> gate_;
  std::unique_ptr<SqlServer> sql_;
  std::unique_ptr<CallerLogin> caller_login_;
  std::unique_ptr<DbctlCalls> dbctl_calls_;  // null: dbctl needs no login
  std::unique_ptr<ApiServer> api_;  // null: none is wanted
  std::unique_ptr<cache::RespServer> resp_;  // null: none is wanted
  std::unique_ptr<StatusService> status_;
  std::unique_ptr<NodeRetirement> retirement_;
  services::AdminFunctions admin_functions_;
  std::shared_ptr<DataServices> data_;  // outlives the tasks of jobs_
  std::unique_ptr<jobs::Registry> jobs_;
  std::unique_ptr<backup_jobs::Backups> backups_;
  bool new_cluster_ = false;
  bool has_new_place_ = false;

  std::atomic<bool> kv_built_{false};  // the handlers of peers may use clock, membership, client and store
  std::atomic<bool> ready_{false};
  std::atomic<bool> waits_for_clock_{false};
  std::atomic<bool> warned_of_logins_{false};
  std::atomic<uint64_t> crowd_refusals_{0};  // clients that were sent away as the node had no room for them
  std::atomic<uint64_t> login_requests_{0};
  std::atomic<Phase> phase_{Phase::kStarting};
  runtime::Mutex mutex_{"node"};
  runtime::CondVar stop_cv_;
  bool stop_requested_ ABSL_GUARDED_BY(mutex_) = false;
  Status failure_ ABSL_GUARDED_BY(mutex_);
  std::string outdated_ ABSL_GUARDED_BY(mutex_);  // what is wrong with a store that takes no part any more
  std::map<NodeId, int64_t> too_old_ ABSL_GUARDED_BY(mutex_);  // their incarnations that were spoken of
};

}  // namespace orrery::server
