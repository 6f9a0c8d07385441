// Connects the allocator and the administration of ranges and upgrades to a node.
#include <string>
#include <vector>

#include "orrery/kv/store/range_checks.h"
#include "orrery/server/admin_messages.h"
#include "server/administration.h"
#include "server/node.h"
#include "server/range_admin.h"
#include "server/survivor.h"

namespace orrery::server {
namespace {

std::string VotersText(const kv::Voters& voters) {
  std::string text;
  for (const NodeId node : voters) text += (text.empty() ? "" : ",") + ToString(node);
  return text;
}

// Keys are users' data, so events do not contain them.
void LogMove(observability::Logger& log, const kv::RangeMove& move, const Status& status) {
  const std::string_view cause = kv::ReasonText(move.reason);
  if (!status.ok()) {
    log.Info("a range could not be changed", {{"range", move.range}, {"cause", cause}, {"error", status}});
  } else if (move.merge_into) {
    log.Event("range merged", {{"range", move.range}, {"cause", cause}, {"into", move.merge_into}});
  } else if (!move.split_keys.empty()) {
    log.Event("range split", {{"range", move.range}, {"cause", cause}, {"parts", move.split_keys.size() + 1}});
  } else {
    log.Event(move.CopiesData() ? "range moved" : "range lease moved",
              {{"range", move.range}, {"cause", cause}, {"from", VotersText(move.from)}, {"to", VotersText(move.to)}});
  }
}

}  // namespace

void NodeImpl::BuildBalancer() {
  rule_keeper_ = std::make_unique<RuleKeeper>(*membership_, version_, client_->database(), *placement_,
                                              client_->sender().global_spans());
  balancer_ = kv::Balancer::Create(
      {options_.store.queue_interval, options_.store.cool_down, int64_t(options_.store.range_bytes_max)},
      {.membership = *membership_,
       .version = &version_,
       .local_store = [this](const runtime::Context& c, const auto& command) { return store_->RunCommand(c, command); },
       .list_ranges = [this](const runtime::Context& c,
                             const auto& span) { return client_->database().ListRanges(c, span); },
       .on_move =
           [this](const kv::RangeMove& move, const Status& status) {
             if (status.ok()) ++range_moves_;
             LogMove(log_, move, status);
           },
       .placement = placement_.get()});
}

void NodeImpl::LogRepair(RangeId range, const kv::PlacementAction& action) {
  const kv::ReplicaDescriptor none;
  log_.Event("range repaired", {{"range", range},
                                {"cause", action.is_for_rule ? "to meet its placement rule or span more failure domains"
                                          : action.remove ? "a replica was lost, corrupt, surplus or on a leaving node"
                                                          : "it had too few replicas"},
                                {"added", action.add.value_or(none).node},
                                {"removed", action.remove.value_or(none).node}});
  if (!action.second) return;
  LogRepair(range,
            action.add ? kv::PlacementAction{.add = action.second} : kv::PlacementAction{.remove = action.second});
}

StatusOr<kv::RangeAdminResponse> NodeImpl::AdministerRanges(const runtime::Context& context,
                                                            const kv::RangeAdminRequest& request) {
  if (!kv_built_) return Unready();
  if (request.kind == kv::RangeAdminRequest::Kind::kCheck) {
    ASSIGN_OR_RETURN(const kv::RuleMap rules, rule_keeper_->Read(context));
    ASSIGN_OR_RETURN(kv::RangeAdminResponse all, balancer_->Administer(context, {}));
    const std::vector<kv::PlacementNode> nodes = placement_->Nodes();
    for (kv::RangeSummary& range : all.ranges) {
      range.violations = kv::FindViolations(rules, nodes, range.descriptor, range.leaseholder);
      for (kv::PlacementViolation& violation : range.violations) {
        if (!violation.obstacle.empty()) continue;
        if (!version_.IsActive(kv::Feature::kZones)) violation.obstacle = "the cluster's upgrade is not finalized";
        if (nodes.size() == 1) violation.obstacle = "the cluster has only one node";
        if (membership_->QuorumSilence(range.descriptor) > kv::kSilenceMax)
          violation.obstacle = "the range has no majority";
      }
    }
    return all;
  }
  if (request.kind != kv::RangeAdminRequest::Kind::kSplit) return balancer_->Administer(context, request);
  RETURN_IF_ERROR(SplitRangesAt(context, client_->sender(), {request.span.start}));
  return kv::RangeAdminResponse();
}

void NodeImpl::RegisterRangeHandlers() {
  using Answer = StatusOr<std::string>;
  for (const runtime::Method method : {runtime::Method::kClaims, runtime::Method::kClockSurvey}) {
    runtime_.transport().Serve(method, [this, method](const runtime::Context& c, NodeId from, std::string_view bytes) {
      return from && kv_built_ ? client_->Serve(c, method, bytes) : Answer(Unready());
    });
  }
  runtime_.transport().Serve(runtime::Method::kRangeCheck, [this](const runtime::Context& c, NodeId from, auto bytes) {
    return from && kv_built_ ? kv::ServeRangeCheck(*store_, c, bytes) : Answer(Unready());
  });
  ServeAdministration(runtime::Method::kRangeCommand,
                      [this](const runtime::Context& c, NodeId, std::string_view bytes) -> Answer {
                        if (!kv_built_) return Unready();
                        return store_->HandleCommand(c, bytes);
                      });
  ServeAdministration(runtime::Method::kRangeAdmin,
                      [this](const runtime::Context& c, NodeId, std::string_view bytes) -> Answer {
                        kv::RangeAdminRequest request;
                        RETURN_IF_ERROR(wire::Decode(bytes, request));
                        ASSIGN_OR_RETURN(const kv::RangeAdminResponse response, AdministerRanges(c, request));
                        return wire::Encode(response);
                      });
  ServeAdministration(runtime::Method::kRecovery,
                      [this](const runtime::Context&, NodeId, std::string_view bytes) -> Answer {
                        RecoveryRequest request;
                        RETURN_IF_ERROR(wire::Decode(bytes, request));
                        if (request.step != RecoveryRequest::Step::kSurvey)
                          return FailedPreconditionError("the node was not started with --recovery");
                        ASSIGN_OR_RETURN(const SurvivorReport report, ReportSurvivor(engine_, *identity_));
                        return wire::Encode(report);
                      });
  ServeAdministration(runtime::Method::kMembership,
                      [this](const runtime::Context& c, NodeId, std::string_view bytes) -> Answer {
                        if (!ready_) return Unready();
                        RETURN_IF_ERROR(retirement_->Change(c, bytes));
                        return std::string();
                      });
  ServeAdministration(runtime::Method::kUpgrade,
                      [this](const runtime::Context& c, NodeId, std::string_view bytes) -> Answer {
                        UpgradeRequest request;
                        RETURN_IF_ERROR(wire::Decode(bytes, request));
                        if (!ready_) return Unready();
                        if (request.action == UpgradeRequest::Action::kHold) {
                          RETURN_IF_ERROR(version_keeper_->Hold(c));
                          log_.Event("cluster version held", {{"version", version_.active()}});
                        }
                        if (request.action == UpgradeRequest::Action::kFinalize)
                          RETURN_IF_ERROR(version_keeper_->Finalize(c));
                        ASSIGN_OR_RETURN(const bool held, version_keeper_->IsHeld(c));
                        return wire::Encode(UpgradeResponse{version_.active(), held});
                      });
}

}  // namespace orrery::server
