#include "server/data_services.h"

namespace orrery::server {

DataServices::DataServices(const DataSources& sources, DataServicesOptions options)
    : version_(sources.version),
      options_(std::move(options)),
      feeds_({sources.database, sources.catalog, sources.clock_offset_max}, sources.jobs, sources.log,
             options_.replication.metrics, options_.post),
      replication_(sources, options_.replication),
      cold_(sources, options_.cold) {}

void DataServices::Connect(runtime::TaskGroup& group, sql::SqlServices& services) {
  group.Spawn({.name = "subscriptions"}, [this](const runtime::Context& context) {
    (void)replication_.LaunchJobs(context).ok();  // it ends with the node
    return OkStatus();
  });
  group.Spawn({.name = "data services"}, [this](const runtime::Context& context) {
    while (context.runtime().scheduler().SleepFor(context, 20s).ok()) Maintain(context.WithTimeout(1min));
    return OkStatus();
  });
  services.replication = &replication_;
  services.administer = [this, others = std::move(services.administer)](
                            const runtime::Context& context, std::string_view command,
                            std::string_view arguments) -> StatusOr<std::string> {
    if (command.starts_with("cold.")) return cold_.Administer(context, command, arguments);
    if (command != "create_change_feed") return others(context, command, arguments);
    if (!version_.IsActive(kv::Feature::kMonitoring))
      return UnsupportedError("a change feed before the upgrade is finalized");
    return feeds_.Create(context, arguments);
  };
}

// What fails is tried again the next time.
void DataServices::Maintain(const runtime::Context& context) {
  constexpr Duration kStalled = 5min;
  const bool is_short = options_.is_disk_short();
  const bool is_first = options_.is_first_node();
  if (is_short) (void)feeds_.CancelStalled(context, kStalled).ok();
  if (is_short || is_first) (void)replication_.Maintain(context, is_short ? kStalled : Slot::kLagMax).ok();
  if (!is_first) return replication_.ForgetLags();
  (void)cold_.ApplyRules(context).ok();
  (void)cold_.DeleteUnusedObjects(context).ok();
}

}  // namespace orrery::server
