// Subscriptions completes the statements about subscriptions, and runs a job for each enabled one. Thread-safe.
#pragma once

#include "orrery/jobs/job.h"
#include "orrery/replication/remote_server.h"
#include "orrery/replication/subscription_state.h"
#include "orrery/services/data_sources.h"
#include "orrery/sql/session/replication_service.h"

namespace orrery::replication {

class Subscriptions {
 public:
  using Sessions = std::function<sql::SessionFactory&()>;
  // Before the registry starts. Stop the registry before destroying this.
  Subscriptions(const services::DataSources& sources, ConnectToServer connect, Sessions sessions);

  Status Change(const runtime::Context& context, const sql::SubscriptionChange& change);
  // Until the context ends: launches the jobs of statements that have committed.
  Status LaunchJobs(const runtime::Context& context);

 private:
  Status Drop(const runtime::Context& context, const sql::SubscriptionChange& change);
  Status ReplaceJob(const runtime::Context& context, const sql::SubscriptionChange& change, SubscriptionState& state);
  void Resume(const runtime::Context& context, jobs::Job& job);
  // Returns OK if the subscription no longer wants this job.
  Status Work(jobs::Job& job, const SubscriptionState& payload, pgoutput::Lsn& suspect);
  StatusOr<std::unique_ptr<sql::ClientSession>> OpenSession(const runtime::Context& context, const sql::Access& access,
                                                            const sql::SubscriptionDescriptor& subscription) const;

  const services::DataSources& sources_;
  const ConnectToServer connect_;
  const Sessions sessions_;
  runtime::Mutex mutex_{"subscriptions"};
  runtime::CondVar created_;
  std::deque<jobs::Record> unlaunched_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::replication
