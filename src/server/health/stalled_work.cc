#include "server/health/stalled_work.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_join.h"
#include "orrery/backup/archive.h"
#include "orrery/feeds/feed_job.h"
#include "orrery/jobs/records.h"
#include "orrery/replication/abandoned_cutovers.h"
#include "orrery/replication/slots.h"
#include "orrery/replication/subscription_state.h"
#include "orrery/services/cluster_records.h"

namespace orrery::server {
namespace {

Status AddStuckSubscriptions(const runtime::Context& context, const services::DataSources& sources,
                             const std::vector<jobs::Record>& running, std::vector<std::string>& stuck) {
  using replication::SubscriptionState;
  constexpr Duration kSilenceMax = 30s;  // a subscription requests a message twice a second
  ASSIGN_OR_RETURN(const auto states, services::ListClusterRecords<SubscriptionState>(
                                          context, sources.database, replication::kSubscriptionRecords));
  if (states.empty()) return OkStatus();  // without loading the catalogs of all databases
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources.catalog.FindAccess(context));
  const int64_t now = sql::FromUnixUs(sources.database.Now().wall_ns / 1000);
  for (const sql::SubscriptionDescriptor& subscription : access->descriptor().subscriptions) {
    const sql::DatabaseDescriptor* const database = access->FindDatabase(subscription.database);
    const bool is_of_standby =
        database != nullptr && std::ranges::count(database->settings, "dbctl.standby=" + subscription.name) > 0;
    if (!subscription.enabled && !is_of_standby) continue;
    const auto stored = std::ranges::find(states, subscription.id, &SubscriptionState::id);
    const SubscriptionState state = stored != states.end() ? *stored : SubscriptionState();
    const auto job = std::ranges::find(running, state.job, &jobs::Record::id);
    if (job == running.end() || job->request != jobs::Request::kRun || !state.error.empty() ||
        (job->progress.phase == "following" && state.heard_at != 0 && now - state.heard_at > kSilenceMax / 1us))
      stuck.push_back("the subscription with OID " + ToString(subscription.id) + " does not advance");
  }
  return OkStatus();
}

Status AddStuckConsumers(const runtime::Context& context, kv::Database& database,
                         const std::vector<jobs::Record>& running, std::vector<std::string>& stuck) {
  constexpr Duration kFeedLagMax = 30s, kSlotLagMax = 1min;
  const Timestamp now = database.Now();
  for (const jobs::Record& job : running) {
    if (job.kind != feeds::kFeedJobs || job.request == jobs::Request::kCancel) continue;
    feeds::FeedSpec spec;
    feeds::FeedCheckpoint checkpoint;
    RETURN_IF_ERROR(wire::Decode(job.payload, spec));
    RETURN_IF_ERROR(wire::Decode(job.checkpoint, checkpoint));
    const bool is_late = !checkpoint.resolved.IsZero() &&
                         Duration(now.wall_ns - checkpoint.target.wall_ns - spec.every_ns) > kFeedLagMax;
    const bool has_lapsed = now.wall_ns - checkpoint.needed().wall_ns > spec.lag_ns_max;
    if (job.request == jobs::Request::kPause ? has_lapsed : is_late || job.progress.phase.starts_with("retrying"))
      stuck.push_back("the change feed of job " + std::to_string(job.id) + " does not keep up");
  }
  ASSIGN_OR_RETURN(const auto slots,
                   services::ListClusterRecords<replication::Slot>(context, database, replication::kSlotRecords));
  for (const replication::Slot& slot : slots) {
    if (!slot.is_temporary && !slot.IsLost(now) && slot.Lag(now) > kSlotLagMax)
      stuck.push_back("replication slot " + slot.name + " is over a minute behind");
  }
  return OkStatus();
}

}  // namespace

StatusOr<StalledWork> FindStalledWork(const runtime::Context& context, const services::DataSources& sources,
                                      const replication::Standby& standby) {
  ASSIGN_OR_RETURN(replication::StandbyTroubles found, standby.FindTroubles(context));
  ASSIGN_OR_RETURN(const auto running,
                   services::ListClusterRecords<jobs::Record>(context, sources.database, jobs::kRunningJobs));
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources.catalog.FindAccessIn(context, sql::kDatabaseId));
  if (!access->cluster().is_standby) {
    RETURN_IF_ERROR(AddStuckSubscriptions(context, sources, running, found.stuck));
    for (const sql::DatabaseDescriptor& database : access->databases()) {
      if (!replication::FindCutoverPause(database)) continue;
      found.pauses.push_back("a cutover of the database with OID " + ToString(database.id) +
                             " has paused writes: repeat it if it was interrupted");
    }
  }
  RETURN_IF_ERROR(AddStuckConsumers(context, sources.database, running, found.stuck));
  ASSIGN_OR_RETURN(const backup::ArchiveSettings archive, backup::FindArchive(context, sources.database));
  if (!archive.url.empty()) {
    ASSIGN_OR_RETURN(const backup::ArchiveStatus status, backup::ReadArchiveStatus(context, sources.database));
    if (!status.error.empty()) found.stuck.emplace_back("the archive cannot be written: see dbctl archive status");
  }
  return StalledWork{absl::StrJoin(found.pauses, "; "), absl::StrJoin(found.stuck, "; ")};
}

}  // namespace orrery::server
