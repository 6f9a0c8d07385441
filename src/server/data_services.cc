#include "server/data_services.h"

#include "orrery/audit/stale_entries.h"
#include "orrery/base/ignore_error.h"
#include "orrery/replication/abandoned_cutovers.h"
#include "server/health/lost_changes.h"
#include "server/health/stalled_work.h"
#include "server/inheritance.h"

namespace orrery::server {

DataServices::DataServices(const services::DataSources& sources, DataServicesOptions options)
    : sources_(Completed(sources)),
      options_(std::move(options)),
      feeds_(sources_, options_.replication.metrics, options_.post),
      replication_(sources_, options_.replication),
      cold_(sources_, options_.cold),
      cron_(sources_, options_.replication.sessions) {}

services::DataSources DataServices::Completed(services::DataSources sources) {
  sources.update_conditions = [this] {
    const runtime::MutexLock lock(mutex_);
    has_changed_ = true;
    changed_.NotifyOne();
  };
  sources.ownership = [this](const runtime::Context& context, const std::string& record) {
    return OwnershipOf(context, sources_.database, record);
  };
  return sources;
}

// To leave an idle cluster quiet, only the first node and those that show a condition poll the records.
void DataServices::WatchConditions(const runtime::Context& context) {
  MonoTime undo_at;
  for (bool is_due = true; !context.cancelled();) {
    if (is_due || options_.is_first_node()) {
      const StatusOr<bool> is_raised = UpdateConditions(context.WithTimeout(1min));
      is_due = !is_raised.ok() || *is_raised;
    }
    const bool is_paused = std::ranges::count(options_.health.Conditions(), std::string("writes_paused"),
                                              &observability::Health::Condition::name) > 0;
    if (is_paused && options_.is_first_node() && context.runtime().clock().MonoNow() >= undo_at) {
      undo_at = context.runtime().clock().MonoNow() + 5s;  // each attempt changes the catalog
      IgnoreError(replication::UndoAbandonedCutovers(context.WithTimeout(20s), sources_,
                                                     options_.replication.sessions(), options_.replication.connect),
                  "the condition stays, and the next round tries again");
    }
    const runtime::Context pause = context.WithTimeout(is_due ? 1s : 20s);
    const runtime::MutexLock lock(mutex_);
    if (!has_changed_) IgnoreError(changed_.Wait(pause, mutex_), "a timeout ends the pause");
    is_due |= std::exchange(has_changed_, false);
  }
}

StatusOr<bool> DataServices::UpdateConditions(const runtime::Context& context) {
  const auto show = [&](std::string_view name, const std::string& reason) {
    if (reason.empty()) options_.health.Clear(name);
    else options_.health.Set(name, observability::Health::Effect::kWarns, reason);
  };
  ASSIGN_OR_RETURN(const std::string losses, DescribeLostChanges(context, sources_));
  show("lost_changes", losses);
  ASSIGN_OR_RETURN(const InheritanceResponse inherited, DecideInheritance(context, sources_.database, {}));
  constexpr char kSuspended[] =
      "backups, feeds or subscriptions are suspended after a recovery: see dbctl dr inherited";
  show("recovered", inherited.items.empty() ? "" : kSuspended);
  ASSIGN_OR_RETURN(const std::string faults, audit::DescribeFaults(context, sources_.database));
  show("audit_faults", faults);
  ASSIGN_OR_RETURN(const StalledWork stalled, FindStalledWork(context, sources_, replication_.standby()));
  show("writes_paused", stalled.pauses);
  show("stuck_follower", stalled.followers);
  return !losses.empty() || !faults.empty() || !inherited.items.empty() || !stalled.pauses.empty() ||
         !stalled.followers.empty();
}

Status DataServices::RefreshConditions(const runtime::Context& context) {
  const StatusOr<bool> is_raised = UpdateConditions(context);
  if (!is_raised.ok() || *is_raised) sources_.update_conditions();  // so that the node notices their end
  return is_raised.status();
}

void DataServices::Connect(runtime::TaskGroup& group, sql::SqlServices& services) {
  group.Spawn({.name = "subscriptions"}, [this](const runtime::Context& context) {
    IgnoreError(replication_.LaunchJobs(context), "it ends with the node");
    return OkStatus();
  });
  group.Spawn({.name = "data services"}, [this](const runtime::Context& context) {
    while (context.runtime().scheduler().SleepFor(context, 20s).ok()) Maintain(context.WithTimeout(1min));
    return OkStatus();
  });
  group.Spawn({.name = "data conditions"}, [this](const runtime::Context& context) {
    WatchConditions(context);
    return OkStatus();
  });
  group.Spawn({.name = "standing audit", .stack_bytes = size_t{8} << 20}, [this](const runtime::Context& context) {
    if (options_.audit_interval > Duration(0))
      audit::RunStandingAudit(context, AuditSources(), options_.audit_interval, options_.is_first_node);
    return OkStatus();
  });
  group.Spawn({.name = "stale entries", .stack_bytes = size_t{8} << 20}, [this](const runtime::Context& context) {
    audit::CorrectStaleEntries(context, AuditSources(), options_.is_first_node);
    return OkStatus();
  });
  services.replication = &replication_;
}

audit::Sources DataServices::AuditSources() const {
  return {sources_, options_.replication.cluster_id, options_.replication.sessions, options_.backup_locations};
}

void DataServices::AddFunctions(services::AdminFunctions& functions) {
  using runtime::Context;
  for (const char* name : {"cold.move", "cold.set_rule", "cold.drop_rule"})
    functions.Add(name, [this, name](const Context& c, std::string_view a) { return cold_.Administer(c, name, a); });
  functions.Add("create_change_feed", std::bind_front(&feeds::ChangeFeeds::Create, &feeds_));
  functions.Add("standby", std::bind_front(&replication::Standby::Call, &replication_.standby()));
  const services::AdminFunctions::Handler cancel = functions.Take("cancel_job");
  functions.Add("cancel_job", [this, cancel](const Context& c, std::string_view a) -> StatusOr<std::string> {
    ASSIGN_OR_RETURN(const bool was_failure, feeds_.DismissFailure(c, a));
    if (was_failure) return std::string("true");
    return cancel(c, a);
  });
}

// What fails is tried again the next time.
void DataServices::Maintain(const runtime::Context& context) {
  constexpr Duration kStalled = 5min;
  const bool is_short = options_.is_disk_short();
  const bool is_first = options_.is_first_node();
  if (is_first) IgnoreError(cron_.StartIfNeeded(context), "the next round tries again");
  if (is_short) IgnoreError(feeds_.CancelStalled(context, kStalled), "the next round tries again");
  if (is_short || is_first)
    IgnoreError(replication_.Maintain(context, is_short ? kStalled : replication::Slot::kLagMax),
                "the next round tries again");
  const StatusOr<size_t> unreadable = is_first ? cold_.CheckObjects(context) : size_t{0};
  if (unreadable.ok() && *unreadable == 0) options_.health.Clear("cold_data");
  if (unreadable.ok() && *unreadable > 0) {
    options_.health.Set("cold_data", observability::Health::Effect::kWarns,
                        "objects of cold tables are missing or unreachable: see dbctl events");
  }
  if (!is_first) return replication_.ForgetLags();
  IgnoreError(cold_.ApplyRules(context), "the next round tries again");
  IgnoreError(cold_.DeleteUnusedObjects(context), "the next round tries again");
}

}  // namespace orrery::server
