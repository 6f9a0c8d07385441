#include "orrery/backup_jobs/shared_directories.h"

#include <algorithm>
#include <string_view>

#include "orrery/backup_jobs/backup_messages.h"
#include "orrery/runtime/runtime.h"

namespace orrery::backup_jobs {
namespace {

using runtime::Context;

constexpr std::string_view kDirectoryCondition = "backup_directory";
constexpr Duration kMarkerTimeout = std::chrono::seconds(2);
constexpr Duration kDirectoryPoll = std::chrono::seconds(10);
constexpr Duration kDirectoryTrusted = std::chrono::minutes(10);  // a mount can disappear

std::string MarkerName(uint64_t marker) { return "marker-" + std::to_string(marker); }

}  // namespace

Status SharedDirectories::ReadMarker(const Context& context, const std::string& url, uint64_t marker) {
  if (!url.starts_with("file:")) return InvalidArgumentError("only directories have markers");
  ASSIGN_OR_RETURN(const auto store, context.runtime().OpenObjectStore({.url = url}));
  return store->Get(context, MarkerName(marker)).status();
}

Status SharedDirectories::Probe(const Context& context, const std::string& url) const {
  const std::vector<NodeId> peers = peers_();
  if (peers.empty() || !url.starts_with("file:")) return OkStatus();
  const ArchiveRequest request{
      .step = ArchiveStep::kReadMarker, .url = url, .passphrase_file = {}, .marker = context.runtime().random().Next()};
  ASSIGN_OR_RETURN(const auto store, context.runtime().OpenObjectStore({.url = url}));
  RETURN_IF_ERROR(store->Put(context, MarkerName(request.marker), "temporary"));
  Status outcome;
  for (auto peer = peers.begin(); peer != peers.end() && outcome.ok(); ++peer) {
    ArchiveResponse response;
    const Status called = runtime::CallMessage(context.runtime().transport(), context.WithTimeout(kMarkerTimeout),
                                               *peer, runtime::Method::kArchive, request, response);
    if (!called.ok() || response.warning.empty()) continue;
    outcome = FailedPreconditionError("node " + std::to_string(peer->value()) +
                                      " cannot read what this node has written to " + url + ": " + response.warning);
  }
  const Status deleted = store->Delete(context.Detached().WithTimeout(kMarkerTimeout), MarkerName(request.marker));
  return outcome.ok() ? deleted : outcome;
}

std::string SharedDirectories::Check(const Context& context, const std::string& url) {
  const Status status = Probe(context, url);
  if (status.ok() || context.cancelled()) return "";
  std::string reason = "the nodes do not share a backup directory: " + std::string(status.message());
  health_.Set(kDirectoryCondition, observability::Health::Effect::kWarns, reason);
  return reason;
}

void SharedDirectories::Run(const Context& context, const Locations& locations) {
  std::pair<std::set<std::string>, std::vector<NodeId>> passed;
  MonoTime passed_at;
  while (context.runtime().scheduler().SleepFor(context, kDirectoryPoll).ok()) {
    const MonoTime now = context.runtime().clock().MonoNow();
    auto current = std::pair(locations(), peers_());
    if (current != passed || now - passed_at >= kDirectoryTrusted) {
      passed = {};
      if (!std::ranges::all_of(current.first, [&](const auto& url) { return Check(context, url).empty(); })) continue;
      passed = std::move(current);
      passed_at = now;
    }
    health_.Clear(kDirectoryCondition);
  }
}

}  // namespace orrery::backup_jobs
