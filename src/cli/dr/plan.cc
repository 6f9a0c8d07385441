#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <iostream>

#include "absl/strings/escaping.h"
#include "cli/api_client.h"
#include "cli/backup_words.h"
#include "cli/dr/dr.h"
#include "cli/local_backups.h"
#include "cli/operation/operation.h"
#include "orrery/base/hash.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/json_dump.h"
#include "orrery/server/admin_messages.h"
#include "orrery/v1/sql.pb.h"
#include "server/cluster_id.h"

namespace orrery::cli {
namespace {

using RecoveryStep = server::RecoveryRequest::Step;

constexpr int kDrPlanFormat = 1;
constexpr Duration kDrPatience = 120s;

Status CheckRecoveryMode(const std::string& address, const server::SurvivorReport& report) {
  if (report.in_recovery_mode) return OkStatus();
  return FailedPreconditionError("the node at " + address + " is not in recovery mode")
      .WithHint("Stop every surviving node, and start it with its usual options and --recovery.");
}

StatusOr<std::vector<std::string>> QueryColumn(const ApiSettings& settings, const std::string& query) {
  v1::QueryRequest request;
  request.set_statement(query);
  std::vector<std::string> values;
  RETURN_IF_ERROR(CallApi(settings, "Sql/Query", request, [&](std::string_view bytes) -> Status {
    v1::QueryResponse response;
    if (!response.ParseFromArray(bytes.data(), int(bytes.size()))) return DataLossError("malformed response");
    for (const v1::Row& row : response.rows()) values.push_back(row.values(0).text());
    return OkStatus();
  }));
  return values;
}

// A plan and its file. Every step may be repeated.
class Recovery {
 public:
  Recovery(const Settings& settings, const DrOptions& options) : settings_(settings), options_(options) {}

  Status Create() {
    ASSIGN_OR_RETURN(const bool exists, runtime_->file_system().Exists(path_));
    if (exists && (!Load().ok() || plan_.steps_done > 0))
      return FailedPreconditionError(path_ + " exists, and is not an unused plan")
          .WithHint("Name another file with --plan.");
    plan_ = {.archive = options_.archive};
    RETURN_IF_ERROR(options_.from == "archive" ? PlanRestore() : PlanFromSurvivors());
    RETURN_IF_ERROR(Save());
    if (settings_.format == "json") return PrintJson();
    for (size_t i = 0; i < Steps().size(); ++i) std::printf("%zu. %s\n", i + 1, Steps()[i].title);
    std::printf("%s%s\nWrote %s. Nothing was changed; continue with dbctl dr run.\n", LossText().c_str(),
                Fallback().c_str(), path_.c_str());
    return OkStatus();
  }

  Status Run() {
    RETURN_IF_ERROR(Load());
    if (options_.undo) return Undo();
    Operation operation;
    RETURN_IF_ERROR(CheckTarget(operation));
    for (size_t i = plan_.steps_done; i < Steps().size(); ++i)
      operation.Add({Steps()[i].title, [this] { return RunNextStep(); }});
    if (options_.is_dry_run) {
      for (const std::string& loss : plan_.losses) operation.LeaveBehind(loss);
      operation.PrintPlan(settings_.format);
      return OkStatus();
    }
    RETURN_IF_ERROR(operation.Run());
    if (settings_.format == "json") return PrintJson();
    if (plan_.stores.empty())
      std::printf("Recovered as of %s. Start an archive in a new location.\n",
                  MomentText(plan_.archive_time.wall_ns).c_str());
    else
      std::printf(
          "Recovered as cluster %s. Replace the lost nodes, with empty stores.\n"
          "To resume backups, change feeds and subscriptions, run dbctl dr inherited --take-over.\n",
          plan_.request.new_cluster_id.c_str());
    return OkStatus();
  }

 private:
  struct Step {
    const char* title;
    Status (Recovery::*run)();
    bool may_lose_data = false;
  };

  std::span<const Step> Steps() const {
    static constexpr Step kFromSurvivors[] = {
        {"Check that the stores are unchanged, and save a copy of each", &Recovery::SaveStores},
        {"Rebuild every range from its newest replica, and exclude the lost nodes", &Recovery::RewriteStores, true},
        {"Start the survivors", &Recovery::StartSurvivors},
        {"Verify tables against their indexes", &Recovery::VerifyTables}};
    static constexpr Step kFromArchive[] = {
        {"Read the archive and verify its checksums", &Recovery::ReadArchive},
        {"Restore into the new, empty cluster at --host, and verify rows and foreign keys", &Recovery::RestoreArchive,
         true},
        {"Verify tables against their indexes", &Recovery::VerifyTables}};
    return plan_.stores.empty() ? std::span<const Step>(kFromArchive) : kFromSurvivors;
  }

  Status RunNextStep() {
    const Step& step = Steps()[plan_.steps_done];
    if (step.may_lose_data) RETURN_IF_ERROR(Confirm(LossText()));
    if (const Status status = (this->*step.run)(); !status.ok()) {
      const std::string& hint = status.fields().hint;
      return status.WithHint((hint.empty() ? "Run the command again to resume." : hint) + " " + Fallback());
    }
    ++plan_.steps_done;
    return Save();
  }

  StatusOr<std::string> IdentifyTarget() const {
    Settings node = settings_;
    if (!plan_.stores.empty()) node.host = plan_.stores[0].address;
    server::StatusResponse status;
    RETURN_IF_ERROR(
        Ask(node, runtime::Method::kStoreStatus, server::StatusRequest{server::StatusScope::kNode}, status));
    return status.cluster_id;
  }

  // The steps before the last check their target themselves: the stores by their fingerprints, or that it is empty.
  Status CheckTarget(Operation& operation) const {
    if (!plan_.archive_cluster.empty()) operation.Identify("archived cluster", plan_.archive_cluster);
    if (plan_.steps_done + 1 < Steps().size()) return OkStatus();
    ASSIGN_OR_RETURN(const std::string found, IdentifyTarget());
    operation.Identify("recovered cluster", found);
    const std::string& recorded = plan_.stores.empty() ? plan_.target : plan_.request.new_cluster_id;
    if (found == recorded || (recorded.empty() && plan_.steps_done < Steps().size())) return OkStatus();
    return FailedPreconditionError("the plan was already used" +
                                   (recorded.empty() ? "" : " for cluster " + recorded + ", and this is " + found))
        .WithHint("To recover this cluster, write a new plan with dbctl dr plan --plan FILE.");
  }

  std::string Fallback() const {
    if (plan_.stores.empty())
      return "Fallback: plan again with an earlier --to. The archive and the old stores are never changed.";
    const std::string undo = "Fallback: dbctl dr run --undo returns the stores to their saved state.";
    return plan_.archive.empty()
               ? undo
               : undo + " Or plan again with --from archive --to " + MomentText(plan_.archive_time.wall_ns) + ".";
  }

  std::string LossText() const {
    std::string text = "Data that may be lost:\n";
    for (const std::string& loss : plan_.losses) text += "  " + loss + "\n";
    return text;
  }

  Status Confirm(const std::string& warning) const {
    std::fputs(warning.c_str(), stderr);
    if (options_.yes) return OkStatus();
    std::string answer;
    if (isatty(STDIN_FILENO) != 0 && std::fputs("Type yes to continue: ", stderr) >= 0) std::getline(std::cin, answer);
    return answer == "yes" ? OkStatus()
                           : FailedPreconditionError("the step was not confirmed").WithHint("Use --yes to confirm it.");
  }

  Status PlanRestore() {
    if (options_.archive.empty()) return InvalidArgumentError("--from archive needs --archive");
    ASSIGN_OR_RETURN(const ArchiveState archive, AssessArchive(options_));
    plan_.archive_time = archive.time;
    plan_.archive_cluster = archive.cluster;
    plan_.losses = {"all commits after " + MomentText(archive.time.wall_ns) + " of cluster " + archive.cluster};
    return OkStatus();
  }

  Status PlanFromSurvivors() {
    if (!options_.to.empty()) return InvalidArgumentError("--to needs --from archive");
    ASSIGN_OR_RETURN(const Assessment found, Assess(settings_, options_));
    RETURN_IF_ERROR(found.archive_error);
    if (const Status possible = kv::CheckSalvageable(found.ranges); !possible.ok())
      return possible.WithHint("Start a new cluster, and plan with --from archive --archive URL.");
    if (found.json["ranges"].empty())
      return FailedPreconditionError("every range has a majority, so no recovery is needed");
    for (const auto& [address, report] : found.survivors) {
      RETURN_IF_ERROR(CheckRecoveryMode(address, report));
      plan_.stores.push_back({address, FingerprintOf(report)});
    }
    const std::string_view name = server::NameOfCluster(found.survivors[0].report.cluster_id);
    plan_.request = {.new_cluster_id = server::NewClusterId(runtime_->random(), name),
                     .ranges = found.ranges,
                     .survivors = found.members};
    plan_.archive_time = found.archive_time;
    plan_.losses = found.losses;
    plan_.losses.emplace_back("parts of the last transactions that wrote to several ranges");
    plan_.losses.emplace_back("all replication slots: their consumers must start again with a copy");
    plan_.losses.emplace_back("the last changes that subscriptions have applied: such a subscription stops");
    for (const kv::NodeDescriptor& node : found.lost)
      plan_.losses.push_back("whatever only node " + ToString(node.node) +
                             " has: it is declared lost and cannot rejoin");
    return OkStatus();
  }

  nlohmann::ordered_json Describe() const {
    nlohmann::ordered_json json = {{"format", kDrPlanFormat}, {"losses", plan_.losses}, {"fallback", Fallback()}};
    for (size_t i = 0; i < Steps().size(); ++i)
      json["steps"].push_back({{"step", Steps()[i].title}, {"done", i < plan_.steps_done}});
    return json;
  }

  static std::string Dump(const nlohmann::ordered_json& json) { return DumpJson(json, 2) + "\n"; }

  Status PrintJson() const {
    return std::fputs(Dump(Describe()).c_str(), stdout) >= 0 ? OkStatus() : InternalError("cannot print");
  }

  Status Save() {
    nlohmann::ordered_json json = Describe();
    const std::string bytes = wire::Encode(plan_);
    json["checksum"] = Checksum32(bytes);
    json["plan"] = absl::Base64Escape(bytes);
    return runtime_->file_system().WriteFileAtomic(path_, Dump(json));
  }

  Status Load() {
    ASSIGN_OR_RETURN(const std::string text, runtime_->file_system().ReadFile(path_));
    auto json = nlohmann::json::parse(text, nullptr, false);
    std::string bytes;
    const bool is_valid = json.is_object() && json["format"] == kDrPlanFormat && json["plan"].is_string() &&
                          absl::Base64Unescape(json["plan"].get<std::string>(), &bytes) &&
                          json["checksum"] == Checksum32(bytes);
    return is_valid ? wire::Decode(bytes, plan_)
                    : InvalidArgumentError(path_ + " is not a recovery plan of this release");
  }

  Status Await(const std::function<Status()>& attempt) {
    const runtime::Context context = runtime::Context(*runtime_).WithTimeout(kDrPatience);
    Status status = attempt();
    while (!status.ok() && runtime_->scheduler().SleepFor(context, 200ms).ok()) status = attempt();
    return status;
  }

  Status AskAll(RecoveryStep step) {
    plan_.request.step = step;
    for (const DrPlan::Store& store : plan_.stores) {
      plan_.request.fingerprint = store.fingerprint;
      RETURN_IF_ERROR(AskSurvivor(settings_, store.address, plan_.request).status());
    }
    return OkStatus();
  }

  Status SaveStores() { return AskAll(RecoveryStep::kSave); }

  // The first pass finds a store that has changed since, before any is rewritten.
  Status RewriteStores() {
    RETURN_IF_ERROR(SaveStores());
    return AskAll(RecoveryStep::kRewrite);
  }

  Status StartSurvivors() {
    return Await([&] {
      Status result;
      for (const DrPlan::Store& store : plan_.stores) {
        Settings node = settings_;
        node.host = store.address;
        const Status serving = CheckServing(node);
        if (serving.ok()) continue;
        result = serving;
        IgnoreError(AskSurvivor(node, node.host, {RecoveryStep::kStart, plan_.request.new_cluster_id}),
                    "the node may be starting, which the next round shows");
      }
      return result;
    });
  }

  Status VerifyTables() {
    ApiSettings api{settings_};
    if (!plan_.stores.empty()) api.host = plan_.stores[0].address;
    ASSIGN_OR_RETURN(const auto databases, QueryColumn(api,
                                                       "SELECT datname::pg_catalog.text FROM pg_catalog.pg_database "
                                                       "WHERE datallowconn AND NOT datistemplate"));
    for (const std::string& database : databases) {
      api.database = database;
      ASSIGN_OR_RETURN(const auto faults, QueryColumn(api, "SELECT f::pg_catalog.text FROM orrery.index_faults f"));
      if (faults.empty()) continue;
      return DataLossError("database " + database + " has " + CountText(faults.size(), "fault") + ", such as " +
                           faults[0])
          .WithHint("The cluster is running. Repair what orrery.index_faults lists, and run the command again.");
    }
    return OkStatus();
  }

  StatusOr<backup::Place> ArchivePlace() const {
    ASSIGN_OR_RETURN(backup::Place place, BackupPlace(plan_.archive, options_.passphrase_file));
    place.cluster = plan_.archive_cluster;
    return place;
  }

  Status ReadArchive() {
    ASSIGN_OR_RETURN(const backup::Place place, ArchivePlace());
    return WithLocalBackups(place, [&](const runtime::Context& context, backup::Repository& repository) -> Status {
      ASSIGN_OR_RETURN(const std::vector<backup::Manifest> chain, repository.FindChain(context, plan_.archive_time));
      for (size_t i = 0; i < chain.size(); ++i) {
        for (const backup::DataObject& object : chain[i].objects) {
          const Status read = repository.Read(context, object).status();
          if (!read.ok())
            return i == 0 ? read : read.WithHint("It is intact up to " + MomentText(chain[i - 1].to.wall_ns) + ".");
        }
      }
      return OkStatus();
    });
  }

  Status RestoreArchive() {
    RETURN_IF_ERROR(Await([&] { return CheckServing(settings_); }));
    ASSIGN_OR_RETURN(const std::string target, IdentifyTarget());
    if (!plan_.target.empty() && plan_.target != target) plan_.last_job_before.reset();
    plan_.target = target;
    backup_jobs::JobListResponse jobs;  // a restore outlives the dbctl that started it
    RETURN_IF_ERROR(Ask(settings_, runtime::Method::kJobList, backup_jobs::JobListRequest(), jobs));
    for (const backup_jobs::JobReport& job : jobs.jobs) {
      if (job.kind != backup_jobs::JobKind::kRestore || !job.url.starts_with(plan_.archive) ||
          job.job <= plan_.last_job_before.value_or(job.job))
        continue;
      if (job.state == backup_jobs::JobState::kRunning)
        return AbortedError("restore job " + std::to_string(job.job) + " is still running");
      if (job.state == backup_jobs::JobState::kDone && job.restored && job.restored->to == plan_.archive_time)
        return OkStatus();
    }
    plan_.last_job_before = jobs.jobs.empty() ? 0 : jobs.jobs.back().job;
    RETURN_IF_ERROR(Save());
    ASSIGN_OR_RETURN(const backup::Place place, ArchivePlace());
    return RunRestore(settings_, {.place = place, .to = plan_.archive_time}).status();
  }

  Status Undo() {
    if (plan_.stores.empty() || plan_.steps_done == 0)
      return FailedPreconditionError("this plan has changed no existing store");
    for (const DrPlan::Store& store : plan_.stores) {
      if (const auto report = AskSurvivor(settings_, store.address); report.ok())
        RETURN_IF_ERROR(CheckRecoveryMode(store.address, *report));
    }
    RETURN_IF_ERROR(Confirm("Commits since the recovery will remain only in each store's undone-* directory.\n"));
    plan_.steps_done = 1;
    RETURN_IF_ERROR(Save());
    RETURN_IF_ERROR(AskAll(RecoveryStep::kUndo));
    if (settings_.format == "json") return PrintJson();
    std::puts("The stores are as before the recovery. The nodes are still in recovery mode.");
    return OkStatus();
  }

  const Settings& settings_;
  const DrOptions& options_;
  const std::string path_ = std::filesystem::absolute(options_.plan_file.empty() ? "." : options_.plan_file);
  const std::unique_ptr<runtime::Runtime> runtime_ = runtime::ThreadsRuntime::Create();
  DrPlan plan_;
};

}  // namespace

Status WriteDrPlan(const Settings& settings, const DrOptions& options) { return Recovery(settings, options).Create(); }

Status RunDrPlan(const Settings& settings, const DrOptions& options) { return Recovery(settings, options).Run(); }

}  // namespace orrery::cli
