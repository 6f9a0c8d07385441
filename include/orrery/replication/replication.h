// Replication is a node's logical replication in both directions (docs/design/logical_replication.md). Thread-safe.
#pragma once

#include "orrery/observability/metrics.h"
#include "orrery/replication/standby.h"
#include "orrery/replication/subscriptions.h"
#include "orrery/replication/wal_sender.h"

namespace orrery::replication {

struct ReplicationOptions {
  sql::QueryEngine& engine;
  observability::Registry& metrics;
  std::string cluster_id;
  ConnectToServer connect;
  Subscriptions::Sessions sessions;
};

class Replication final : public sql::ReplicationService {
 public:
  // Before the registry starts. Stop the registry before destroying this.
  Replication(const services::DataSources& sources, const ReplicationOptions& options);

  std::shared_ptr<sql::ReplicationSender> NewSender(sql::SenderSession session,
                                                    const sql::DatabaseDescriptor& database) override;
  StatusOr<std::string> CallSlotFunction(const runtime::Context& context, std::string_view function,
                                         DescriptorId database, std::string_view arguments) override;
  Status ChangeSubscription(const runtime::Context& context, const sql::SubscriptionChange& change) override {
    return subscriptions_.Change(context, change);
  }
  Status LaunchJobs(const runtime::Context& context) { return subscriptions_.LaunchJobs(context); }

  // One node should call this regularly. It sweeps the slots, and measures all lags for this node's metrics.
  Status Maintain(const runtime::Context& context, Duration slot_lag_max);
  void ForgetLags();
  const Standby& standby() const { return standby_; }

 private:
  const services::DataSources sources_;
  const Slots slots_;
  const SenderSources senders_;
  Subscriptions subscriptions_;
  const Standby standby_;
  runtime::Mutex mutex_{"replication"};
  std::vector<observability::Sample> lags_ ABSL_GUARDED_BY(mutex_);
};

void AddReplicationViews(kv::Database& database, std::vector<sql::TablePtr>& views);

}  // namespace orrery::replication
