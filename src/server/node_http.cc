// The routes of the node's HTTP port. None shows keys or values of rows without the login of a superuser.
#include <array>
#include <atomic>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "orrery/base/json_dump.h"
#include "orrery/kv/cluster/membership.h"
#include "server/api/public_status.h"
#include "server/health/caught_up.h"
#include "server/node.h"

namespace orrery::server {
namespace {

struct CatchUpProgress {
  size_t CountBehind(const StatusResponse& status, const kv::NodeDescriptor& self) {
    const runtime::MutexLock lock(mutex);
    return CountRangesBehind(status, self, targets);
  }

  std::atomic<bool> is_complete{false};
  runtime::Mutex mutex{"catch_up"};
  std::map<RangeId, uint64_t> targets ABSL_GUARDED_BY(mutex);
};

}  // namespace

HttpResponse NodeImpl::Readiness() {
  constexpr std::array kReasons = {"starting", "waiting for a cluster: run dbctl init, or start the nodes to join",
                                   "ready", "draining"};
  const Phase phase = phase_;
  bool ready = phase == Phase::kReady;
  std::string reason = kReasons[size_t(phase)];
  auto conditions = nlohmann::json::array();
  for (const auto& condition : health_.Conditions()) {
    const std::string shown = PublicReason(condition.name, condition.reason);
    conditions.push_back({{"condition", condition.name}, {"reason", shown}});
    if (condition.effect != observability::Health::Effect::kBlocks) continue;
    if (std::exchange(ready, false) || conditions.size() == 1) reason = shown;
  }
  return {ready ? 200 : 503, "application/json",
          DumpJson(nlohmann::json{{"ready", ready}, {"reason", reason}, {"conditions", conditions}}) + "\n"};
}

HttpResponse NodeImpl::ShowRanges(const runtime::Context& context, const HttpRequest& request) {
  const std::string authorization = HeaderOf(request, "authorization");
  const bool logs_in = authorization.starts_with("Basic ");
  if (logs_in) {
    const CallerCredentials caller{.peer = request.peer, .tls = request.tls, .authorization = authorization};
    const Status login = ready_ ? caller_login_->CheckSuperuser(context, caller) : Unready();
    if (!login.ok()) {
      const int code = login.sqlstate().starts_with("28") ? 401 : login.sqlstate() == "42501" ? 403 : 503;
      HttpResponse refusal{code, "text/plain; charset=utf-8", std::string(login.message()) + "\n"};
      if (code == 401) refusal.headers.emplace_back("WWW-Authenticate", "Basic realm=\"OrreryDB\"");
      return refusal;
    }
  }
  StatusResponse status = status_->Collect(context, {StatusScope::kCluster, 1});
  if (!logs_in) HideRowData(status);
  return {200, "application/json", StatusToJson(status)};
}

void NodeImpl::RegisterHttp() {
  using runtime::Context;
  const auto live = [](const Context&, const HttpRequest&) {
    return HttpResponse{200, "application/json", "{\"live\":true}\n"};
  };
  const auto metrics = [this](const Context&, const HttpRequest&) {
    return HttpResponse{200, "text/plain; version=0.0.4; charset=utf-8", metrics_.PrometheusText()};
  };
  http_.Handle("/healthz", live);
  http_.Handle("/health", live);  // other databases' name for it
  http_.Handle("/readyz", [this](const Context&, const HttpRequest&) { return Readiness(); });
  // Checked only until it first succeeds, so that a later repair takes no node out of service.
  const auto progress = std::make_shared<CatchUpProgress>();
  http_.Handle("/readyz/replicas", [this, progress](const Context& context, const HttpRequest&) {
    if (progress->is_complete || phase_ != Phase::kReady) return Readiness();
    // The status omits an unheard peer, which may be the one with the newest entries.
    if (membership_->IsAwaitingHeartbeat()) {
      const nlohmann::json body{{"ready", false}, {"reason", "waiting to hear from the other nodes"}};
      return HttpResponse{503, "application/json", DumpJson(body) + "\n"};
    }
    const size_t behind = progress->CountBehind(status_->Collect(context, {StatusScope::kCluster, 1}), self_);
    if (behind > 0) {
      const nlohmann::json body{{"ready", false}, {"reason", "replicas are catching up"}, {"ranges", behind}};
      return HttpResponse{503, "application/json", DumpJson(body) + "\n"};
    }
    progress->is_complete = true;
    return Readiness();
  });
  http_.Handle("/metrics", metrics);
  http_.Handle("/_status/vars", metrics);
  http_.Handle("/api/nodes", [this](const Context& context, const HttpRequest&) {
    StatusResponse status = status_->Collect(context, {StatusScope::kCluster, 0});
    HideRowData(status);
    return HttpResponse{200, "application/json", StatusToJson(status)};
  });
  http_.Handle("/api/ranges", [this](const Context& c, const HttpRequest& request) { return ShowRanges(c, request); });
}

}  // namespace orrery::server
