#include "server/health/lost_changes.h"

#include "absl/strings/str_join.h"
#include "orrery/feeds/feed_job.h"
#include "orrery/replication/slots.h"
#include "orrery/replication/subscription_state.h"
#include "orrery/services/cluster_records.h"

namespace orrery::server {

StatusOr<std::string> DescribeLostChanges(const runtime::Context& context, const services::DataSources& sources) {
  constexpr size_t kShownMax = 10;
  kv::Database& database = sources.database;
  std::vector<std::string> losses;
  ASSIGN_OR_RETURN(const auto feeds,
                   services::ListClusterRecords<feeds::FailedFeed>(context, database, feeds::kFailedFeeds));
  for (const feeds::FailedFeed& feed : feeds)
    losses.push_back("the change feed of job " + std::to_string(feed.job) + " has failed");
  ASSIGN_OR_RETURN(const auto slots,
                   services::ListClusterRecords<replication::Slot>(context, database, replication::kSlotRecords));
  for (const replication::Slot& slot : slots) {
    if (slot.is_invalidated && !slot.is_temporary) losses.push_back("replication slot " + slot.name + " is lost");
  }
  ASSIGN_OR_RETURN(const auto states, services::ListClusterRecords<replication::SubscriptionState>(
                                          context, database, replication::kSubscriptionRecords));
  for (const replication::SubscriptionState& state : states) {
    if (!state.discards && !state.has_gap) continue;
    ASSIGN_OR_RETURN(const sql::AccessPtr access, sources.catalog.FindAccess(context));
    const auto& all = access->descriptor().subscriptions;
    const auto found = std::ranges::find(all, state.id, &sql::SubscriptionDescriptor::id);
    if (found == all.end()) continue;
    losses.push_back("subscription " + found->name +
                     (state.has_gap ? " has missed changes" : " discards the changes of a new table"));
  }
  if (losses.size() > kShownMax) {
    losses[kShownMax] = "and " + std::to_string(losses.size() - kShownMax) + " more";
    losses.resize(kShownMax + 1);
  }
  return absl::StrJoin(losses, "; ");
}

}  // namespace orrery::server
