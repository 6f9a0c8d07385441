// What orrery.events and `dbctl events` show: the events of this node, and of all others that live.
#include <algorithm>

#include "orrery/monitoring/monitor_views.h"
#include "orrery/runtime/threads_runtime.h"
#include "orrery/sql/catalog/provided_view.h"
#include "orrery/sql/session/team_usage.h"
#include "server/data_services.h"
#include "server/node.h"
#include "server/residence_provider.h"

namespace orrery::server {

namespace cell = sql::cell;

using runtime::Context;

namespace {
constexpr Duration kEventsTimeout = 2s;
}  // namespace

// A node that waits for a cluster, or cannot be part of it, tells its own.
EventListResponse NodeImpl::ListEvents(const Context& context, const EventListRequest& request) {
  EventListResponse all{.events = events_.List(request.since_wall_ns)};
  const auto id = identity_->identity();
  const NodeId self = id ? id->node : NodeId();
  for (EventRecord& event : all.events) event.node = self;
  if (request.scope == StatusScope::kNode || !kv_built_) return all;
  for (const kv::NodeState& node : membership_->Nodes()) {
    if (!node.live || node.descriptor.node == self) continue;
    EventListResponse answer;
    const Status asked = runtime::CallMessage(runtime_.transport(), context.WithTimeout(kEventsTimeout),
                                              node.descriptor.node, runtime::Method::kEventList,
                                              EventListRequest{StatusScope::kNode, request.since_wall_ns}, answer);
    if (!asked.ok())
      all.missing.push_back("node " + ToString(node.descriptor.node) + ": " + std::string(asked.message()));
    std::move(answer.events.begin(), answer.events.end(), std::back_inserter(all.events));
  }
  std::stable_sort(all.events.begin(), all.events.end(),
                   [](const EventRecord& a, const EventRecord& b) { return a.wall_ns < b.wall_ns; });
  return all;
}

StatusOr<std::string> NodeImpl::HandleEventList(const Context& context, std::string_view bytes) {
  EventListRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  return wire::Encode(ListEvents(context, request));
}

sql::ServerViews NodeImpl::MakeViews() {
  std::vector<sql::TablePtr> views = monitoring::BuildMonitorViews(*monitor_);
  cold::AddColdViews(client_->database(), views);
  replication::AddReplicationViews(client_->database(), views);
  constexpr sql::ViewShape kEventsView{
      15901, "events", "time timestamptz, node int8, severity text, event text, cause text, evidence text"};
  views.push_back(sql::ProvideView(kEventsView, [this](sql::ViewRead& read) {
    for (const EventRecord& event : ListEvents(read.context, {}).events) {
      read.rows.push_back({cell::Time(sql::FromUnixUs(event.wall_ns / 1000)), cell::Int(event.node.value()),
                           sql::Datum::Bytes(event.severity), sql::Datum::Bytes(event.event), cell::Text(event.cause),
                           sql::Datum::Bytes(event.evidence)});
    }
    return OkStatus();
  }));
  AddJobViews(views);
  AddCacheViews(views);
  teams_ = sql::NewTeams(runtime::ProcessorCount());
  views.push_back(sql::ProvideTeamUsage(teams_));
  return {
      .ranges = [this](const Context& c, const auto& request) { return AdministerRanges(c, request); },
      .on_schema_change = [this](bool has_placement) { rule_keeper_->OnSchemaChange(has_placement); },
      .provide_residence = [this](const Context& c, const kv::Residence& wanted) -> StatusOr<kv::ResidenceId> {
        RETURN_IF_ERROR(CheckHasNoStandby(c, client_->database(), *catalog_));
        return ResidenceProvider(client_->database(), client_->sender(), *placement_, *rule_keeper_).Provide(c, wanted);
      },
      .built_in_rules = ChooseBuiltInRules(),
      .provided = std::move(views)};
}

}  // namespace orrery::server
