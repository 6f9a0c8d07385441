#include "server/health/stalled_work.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/str_join.h"
#include "orrery/backup/archive.h"
#include "orrery/feeds/feed_job.h"
#include "orrery/jobs/records.h"
#include "orrery/replication/abandoned_cutovers.h"
#include "orrery/replication/slots.h"
#include "orrery/replication/subscription_state.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/catalog/fenced_database.h"

namespace orrery::server {
namespace {

Status AddStuckSubscriptions(const runtime::Context& context, const services::DataSources& sources,
                             const std::vector<jobs::Record>& running, std::vector<std::string>& stuck) {
  using replication::SubscriptionState;
  constexpr Duration kSilenceMax = 30s;  // a subscription requests a message twice a second
  ASSIGN_OR_RETURN(const auto states, services::ListClusterRecords<SubscriptionState>(
                                          context, sources.database, replication::kSubscriptionRecords));
  ASSIGN_OR_RETURN(const sql::AccessPtr cluster, sources.catalog.FindAccessIn(context, sql::kDatabaseId));
  std::set<DescriptorId> orphans;  // standbys, until their subscription is found
  for (const sql::DatabaseDescriptor& database : cluster->databases()) {
    const auto is_mark = [](const std::string& setting) { return setting.starts_with("dbctl.standby="); };
    if (sql::IsFenced(database) && std::ranges::any_of(database.settings, is_mark)) orphans.insert(database.id);
  }
  if (states.empty() && orphans.empty()) return OkStatus();  // without loading the catalogs of all databases
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources.catalog.FindAccess(context));
  const int64_t now = sql::FromUnixUs(sources.database.Now().wall_ns / 1000);
  for (const sql::SubscriptionDescriptor& subscription : access->descriptor().subscriptions) {
    const sql::DatabaseDescriptor* const database = access->FindDatabase(subscription.database);
    const bool is_of_standby =
        database != nullptr && std::ranges::count(database->settings, "dbctl.standby=" + subscription.name) > 0;
    if (is_of_standby) orphans.erase(subscription.database);
    if (!subscription.enabled && !is_of_standby) continue;
    const auto stored = std::ranges::find(states, subscription.id, &SubscriptionState::id);
    const SubscriptionState state = stored != states.end() ? *stored : SubscriptionState();
    const auto job = std::ranges::find(running, state.job, &jobs::Record::id);
    const std::string subject = "the subscription with OID " + ToString(subscription.id);
    if (job == running.end() || job->request != jobs::Request::kRun || !state.error.empty() ||
        (!job->progress.phase.starts_with("copying") && state.heard_at != 0 &&
         now - state.heard_at > kSilenceMax / 1us))
      stuck.push_back(subject + " does not advance");
    if (is_of_standby && state.source == replication::SourceRole::kReplaced)
      stuck.push_back(subject + " follows a database that another one has replaced");
    if (is_of_standby && state.lacks_tables) stuck.push_back(subject + " misses tables: repeat dbctl migrate");
  }
  for (const DescriptorId database : orphans)
    stuck.push_back("the database with OID " + ToString(database) + " has dbctl.standby, but no such subscription");
  return OkStatus();
}

Status AddStuckConsumers(const runtime::Context& context, kv::Database& database, const sql::Access& access,
                         const std::vector<jobs::Record>& running, std::vector<std::string>& stuck) {
  constexpr Duration kFeedLagMax = 30s, kSlotLagMax = 1min;
  constexpr Duration kUnreadSlotLagMax = 5min;  // a consumer may connect only from time to time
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
    const sql::DatabaseDescriptor* const source = access.FindDatabase(slot.database);
    const auto names_it = [&](const std::string& setting) {
      return setting.starts_with("dbctl.follower_") && setting.ends_with(" " + slot.name);
    };
    const bool is_continuous =
        slot.IsActive(now) || (source != nullptr && std::ranges::any_of(source->settings, names_it));
    if (!slot.is_temporary && !slot.IsLost(now) && slot.Lag(now) > (is_continuous ? kSlotLagMax : kUnreadSlotLagMax))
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
  RETURN_IF_ERROR(AddStuckConsumers(context, sources.database, *access, running, found.stuck));
  ASSIGN_OR_RETURN(const backup::ArchiveSettings archive, backup::FindArchive(context, sources.database));
  if (!archive.url.empty()) {
    ASSIGN_OR_RETURN(const backup::ArchiveStatus status, backup::ReadArchiveStatus(context, sources.database));
    if (!status.error.empty()) found.stuck.emplace_back("the archive cannot be written: see dbctl archive status");
  }
  return StalledWork{absl::StrJoin(found.pauses, "; "), absl::StrJoin(found.stuck, "; ")};
}

}  // namespace orrery::server
