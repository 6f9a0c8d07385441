#include <algorithm>
#include <ctime>
#include <set>

#include "absl/strings/str_join.h"
#include "cli/backup_words.h"
#include "cli/dr/dr.h"
#include "cli/local_backups.h"
#include "cli/operation/terminal_text.h"

namespace orrery::cli {
namespace {

Status FindSurvivors(const Settings& settings, const DrOptions& options, Assessment& out) {
  std::map<NodeId, kv::NodeDescriptor> known;
  std::set<NodeId> asked;
  std::set<NodeId> found;
  const auto add = [&](const std::string& address) -> Status {
    ASSIGN_OR_RETURN(server::SurvivorReport report, AskSurvivor(settings, address));
    if (!out.survivors.empty() && report.cluster_id != out.survivors[0].report.cluster_id)
      return FailedPreconditionError("the node at " + address + " belongs to another cluster");
    for (const kv::NodeDescriptor& node : report.known_nodes) {
      if (node.started_at_ns >= known[node.node].started_at_ns) known[node.node] = node;
    }
    // A node that was restarted with --role sql has replicas until other nodes can take them.
    const auto self = known.find(report.store.node);
    const bool is_storage =
        (self != known.end() && self->second.role != kv::NodeRole::kSql) || !report.store.replicas.empty();
    if (is_storage && found.insert(report.store.node).second) out.survivors.push_back({address, std::move(report)});
    return OkStatus();
  };
  const Status first = add(settings.host);
  if (!first.ok() && (options.archive.empty() || first.code() == Code::kPermissionDenied)) return first;
  for (const std::string& address : options.survivors) RETURN_IF_ERROR(add(address));
  for (auto node = known.begin(); node != known.end();) {
    if (found.contains(node->first) || !asked.insert(node->first).second) {
      ++node;
      continue;
    }
    const Status status = add(std::string(node->second.rpc_address));
    if (status.code() == Code::kPermissionDenied || status.code() == Code::kUnimplemented ||
        status.code() == Code::kAborted)
      return status;  // it is alive
    node = known.begin();
  }
  for (const auto& [id, node] : known) {
    if (found.contains(id)) out.members.push_back(node);
    else if (node.role != kv::NodeRole::kSql) out.lost.push_back(node);
  }
  return OkStatus();
}

void DescribeLosses(Assessment& out) {
  std::vector<server::StoredTable> tables = {{"the system catalog", {std::string(kv::kMinKey), kv::UserDataStart()}}};
  std::set<std::string> seen;
  for (const DrSurvivor& survivor : out.survivors) {
    for (const server::StoredTable& table : survivor.report.tables) {
      if (seen.insert(table.span.start).second) tables.push_back(table);
    }
  }
  std::map<std::string, Timestamp> intact_until;  // zero: rows are lost
  for (const auto& [range, source, loss] : out.ranges) {
    if (loss == kv::RangeLoss::kNone) continue;
    std::vector<std::string> names;
    for (const server::StoredTable& table : tables) {
      if (!table.span.Overlaps({range.start, range.end})) continue;
      Timestamp& until = intact_until.try_emplace(names.emplace_back(table.name), Timestamp::Max()).first->second;
      until = std::min(until, source.newest_write);
    }
    out.json["ranges"].push_back({{"range", source.descriptor.range.value()},
                                  {"state", loss == kv::RangeLoss::kEverything ? "lost" : "unavailable"},
                                  {"newest_write", MomentText(source.newest_write.wall_ns)},
                                  {"tables", names}});
  }
  std::map<Timestamp, std::vector<std::string>> groups;  // small tables share a range, and so their fate
  for (const auto& [name, until] : intact_until) {
    if (until.IsZero())
      out.losses.push_back(ForTerminal(name) + ": SOME OR ALL ROWS ARE LOST, because no replica survived");
    else groups[until].push_back(ForTerminal(name));
  }
  for (const auto& [until, names] : groups)
    out.losses.push_back(absl::StrJoin(names, ", ") + ": writes after " + MomentText(until.wall_ns) + " may be lost");
}

}  // namespace

StatusOr<server::SurvivorReport> AskSurvivor(Settings settings, const std::string& address,
                                             const server::RecoveryRequest& request) {
  constexpr uint64_t kChangeSecondsMax = 86'400;  // a rewrite reads the whole store
  using Step = server::RecoveryRequest::Step;
  settings.host = address;
  if (request.step != Step::kSurvey && request.step != Step::kStart) settings.timeout_s = kChangeSecondsMax;
  server::SurvivorReport report;
  RETURN_IF_ERROR(Ask(settings, runtime::Method::kRecovery, request, report));
  return report;
}

StatusOr<ArchiveState> AssessArchive(const DrOptions& options) {
  ASSIGN_OR_RETURN(backup::Place place, BackupPlace(options.archive, options.passphrase_file));
  place.cluster = options.cluster;
  std::string cluster;
  Timestamp to;
  if (!options.to.empty()) {
    ASSIGN_OR_RETURN(to, ReadMoment(options.to, Duration(std::time(nullptr) * 1s).count()));
  }
  RETURN_IF_ERROR(
      WithLocalBackups(place, [&](const runtime::Context& context, backup::Repository& repository) -> Status {
        ASSIGN_OR_RETURN(const std::vector<backup::Manifest> chain, repository.FindChain(context, to));
        if (to.IsZero()) to = chain.back().to;
        cluster = chain.back().cluster_id;
        return OkStatus();
      }));
  return ArchiveState{to, cluster};
}

StatusOr<Assessment> Assess(const Settings& settings, const DrOptions& options) {
  Assessment out;
  RETURN_IF_ERROR(FindSurvivors(settings, options, out));
  for (const char* list : {"survivors", "lost_nodes", "ranges"}) out.json[list] = nlohmann::json::array();
  std::vector<kv::StoreSurvey> stores;
  for (const auto& [address, report] : out.survivors) {
    stores.push_back(report.store);
    out.json["survivors"].push_back(
        {{"node", report.store.node.value()}, {"address", address}, {"recovery_mode", report.in_recovery_mode}});
  }
  for (const kv::NodeDescriptor& node : out.lost) out.json["lost_nodes"].push_back(node.node.value());
  if (!stores.empty()) out.ranges = kv::PlanSalvage(stores);
  DescribeLosses(out);
  out.json["losses"] = out.losses;
  out.json["survivors_suffice"] = kv::CheckSalvageable(out.ranges).ok();
  if (options.archive.empty()) return out;
  const StatusOr<ArchiveState> archive = AssessArchive(options);
  out.archive_error = archive.status();
  if (!archive.ok()) return out;
  out.archive_time = archive->time;
  out.json["archive_cluster"] = archive->cluster;
  out.json["archive_time"] = MomentText(out.archive_time.wall_ns);
  return out;
}

void PrintAssessment(const Assessment& assessment) {
  for (const auto& [address, report] : assessment.survivors) {
    std::printf("node %s at %s: %s, %s\n", ToString(report.store.node).c_str(), address.c_str(),
                report.in_recovery_mode ? "in recovery mode" : "running",
                CountText(report.store.replicas.size(), "replica").c_str());
  }
  for (const kv::NodeDescriptor& node : assessment.lost)
    std::printf("node %s at %s: lost or unreachable\n", ToString(node.node).c_str(), node.rpc_address.c_str());
  const size_t affected = assessment.json["ranges"].size();
  if (assessment.survivors.empty()) std::puts("No node responds.");
  else if (affected == 0) std::puts("Every range has a majority. No recovery is needed.");
  else
    std::printf("%zu of %zu ranges have no majority. After a recovery from the survivors:\n", affected,
                assessment.ranges.size());
  for (const std::string& loss : assessment.losses) std::printf("  %s\n", loss.c_str());
  if (!kv::CheckSalvageable(assessment.ranges).ok())
    std::puts("Unless nodes return, only a backup can restore this cluster.");
  if (!assessment.archive_time.IsZero())
    std::printf("The archive restores a consistent state as of %s.\n",
                MomentText(assessment.archive_time.wall_ns).c_str());
}

}  // namespace orrery::cli
