// DataServices owns what moves data into and out of a node's cluster: change feeds, logical replication and cold
// tables, the audit of that data, and the scheduler of pg_cron. Thread-safe.
#pragma once

#include "orrery/audit/audit.h"
#include "orrery/cold/cold_tables.h"
#include "orrery/feeds/change_feeds.h"
#include "orrery/observability/health.h"
#include "orrery/replication/replication.h"
#include "orrery/services/admin_functions.h"
#include "orrery/services/cron_scheduler.h"
#include "orrery/sql/session/session_manager.h"

namespace orrery::server {

struct DataServicesOptions {
  replication::ReplicationOptions replication;
  cold::ColdObjects& cold;
  feeds::WebhookPost post;
  std::function<bool()> is_first_node;  // of the live ones. It does the work that the cluster needs once
  std::function<bool()> is_disk_short;
  observability::Health& health;
  decltype(audit::Sources::locations) backup_locations;
  Duration audit_interval;  // zero: there is no standing audit
};

class DataServices {
 public:
  // Before the registry starts. Stop the registry before destroying this.
  DataServices(const services::DataSources& sources, DataServicesOptions options);

  // Starts the background tasks, and adds logical replication to `services`.
  void Connect(runtime::TaskGroup& group, sql::SqlServices& services);
  // After those of the backups.
  void AddFunctions(services::AdminFunctions& functions);
  audit::Sources AuditSources() const;
  // Derives the node's conditions from the cluster's records immediately.
  Status RefreshConditions(const runtime::Context& context);

 private:
  void Maintain(const runtime::Context& context);
  services::DataSources Completed(services::DataSources sources);
  void WatchConditions(const runtime::Context& context);
  // Returns whether any is raised.
  StatusOr<bool> UpdateConditions(const runtime::Context& context);

  runtime::Mutex mutex_{"data services"};
  runtime::CondVar changed_;
  bool has_changed_ ABSL_GUARDED_BY(mutex_) = false;
  const services::DataSources sources_;
  const DataServicesOptions options_;
  feeds::ChangeFeeds feeds_;
  replication::Replication replication_;
  cold::ColdTables cold_;
  services::CronScheduler cron_;
};

}  // namespace orrery::server
