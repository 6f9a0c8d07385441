// dbctl faults run and check (docs/guide/fault_suite.md).
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <memory>

#include "absl/strings/str_join.h"
#include "cli/commands.h"
#include "cli/dbctl.h"
#include "cli/faults/fault_types.h"
#include "cli/faults/game_day.h"
#include "cli/faults/interruptible.h"
#include "cli/faults/reports.h"
#include "cli/faults/suite.h"
#include "cli/workload_options.h"

namespace orrery::cli {
namespace {

constexpr int kExitInconclusive = 3;

struct FaultsSettings {
  SuiteOptions suite;
  std::vector<std::string> workloads;
  std::vector<std::string> levels = checker::IsolationNames();
  std::string expected;
  uint32_t seconds = 0;
  std::string format = "table";
  std::string history_file;
  std::string report_file;
};

// Exit status 1 is reserved for the verdict "failed".
int ExitStatusOf(const StatusOr<checker::Verdict>& verdict) {
  if (!verdict.ok()) Fail(verdict.status());
  if (!verdict.ok() || *verdict == checker::Verdict::kInconclusive) return kExitInconclusive;
  return *verdict == checker::Verdict::kPassed ? 0 : 1;
}

StatusOr<checker::Verdict> JudgeAndReport(const checker::History& history, const FaultsSettings& s) {
  std::fprintf(stderr, "Checking %zu transactions\n", history.operations.size());
  const checker::Judgement judgement = Judge(history);
  std::fputs((s.format == "json" ? JsonReport(history, judgement) : TextReport(history, judgement)).c_str(), stdout);
  std::fflush(stdout);
  if (s.report_file.empty()) return judgement.verdict;
  std::ofstream report(s.report_file);
  if (!(report << HtmlReport(history, judgement)).flush()) return InternalError("cannot write " + s.report_file);
  std::fprintf(stderr, "History: %s\nReport:  %s\n", s.history_file.c_str(), s.report_file.c_str());
  return judgement.verdict;
}

std::vector<checker::WorkloadRecord> SelectedWorkloads(const FaultsSettings& s) {
  std::vector<checker::WorkloadRecord> selected;
  for (const workload::WorkloadType& type : workload::WorkloadTypes()) {
    for (size_t i = 0; i < checker::IsolationNames().size(); ++i) {
      const auto level = checker::Isolation(i);
      if (std::ranges::count(s.workloads, type.name) == 0 || std::ranges::count(s.levels, NameOf(level)) == 0) continue;
      selected.push_back({std::string(type.name), level, checker::ParseIsolation(s.expected).value_or(level)});
    }
  }
  return selected;
}

StatusOr<checker::Verdict> RunFaults(const runtime::Context& context, FaultsSettings s) {
  SuiteOptions& suite = s.suite;
  std::error_code ignored;
  if (suite.seed == 0) suite.seed = 1 + context.runtime().random().Below(1'000'000);
  if (s.seconds != 0) suite.schedule.duration = s.seconds * 1s;
  if (suite.cluster.program.empty()) {
    suite.cluster.program = std::filesystem::read_symlink("/proc/self/exe", ignored).replace_filename("dbserver");
  }
  std::erase(suite.schedule.faults, "none");
  suite.workloads = SelectedWorkloads(s);
  if (suite.workloads.empty()) return InvalidArgumentError("no workload is selected");
  ASSIGN_OR_RETURN(suite.cluster.directory, CreateOutputDirectory(suite.cluster.directory, "faults-"));
  const StatusOr<checker::History> history = RunSuite(context, suite);
  if (!history.ok()) {
    std::filesystem::remove(suite.cluster.directory, ignored);  // only if it is empty
    return history.status();
  }
  s.history_file = suite.cluster.directory + "/history.jsonl";
  s.report_file = suite.cluster.directory + "/report.html";
  std::ofstream file(s.history_file);
  WriteHistory(*history, file);
  if (!file.flush()) return InternalError("cannot write " + s.history_file);
  ASSIGN_OR_RETURN(const checker::Verdict verdict, JudgeAndReport(*history, s));
  if (verdict != checker::Verdict::kFailed && !suite.keeps_database) RemoveStores(suite.cluster);
  return verdict;
}

StatusOr<checker::Verdict> CheckHistoryFile(const FaultsSettings& s) {
  std::ifstream file(s.history_file);
  if (!file) return NotFoundError("cannot read " + s.history_file);
  std::fprintf(stderr, "Reading %s\n", s.history_file.c_str());
  StatusOr<checker::History> history = checker::ReadHistory(file);
  RETURN_IF_ERROR(history.status().Annotate(s.history_file));
  for (checker::WorkloadRecord& workload : history->workloads) {
    workload.expected = checker::ParseIsolation(s.expected).value_or(workload.expected);
  }
  return JudgeAndReport(*history, s);
}

CLI::Option* AddSelection(CLI::App& command, const char* name, std::vector<std::string>& selected,
                          const std::vector<std::string>& choices) {
  return command.add_option(name, selected, "Some of " + absl::StrJoin(choices, ", ") + " (default: all)")
      ->delimiter(',')
      ->check(CLI::IsMember(choices).description(""));
}

void AddFaultsRunOptions(CLI::App& run, FaultsSettings& s) {
  SuiteOptions& suite = s.suite;
  for (const workload::WorkloadType& type : workload::WorkloadTypes()) s.workloads.emplace_back(type.name);
  for (const FaultType& type : FaultTypes()) suite.schedule.faults.emplace_back(type.name);
  suite.schedule.faults.emplace_back("none");
  CLI::Option* const url =
      run.add_option("--url", suite.urls, "Test this existing server, without faults; repeat it for each node");
  run.add_option("--nodes", suite.cluster.nodes, "Number of nodes to start")
      ->check(CLI::Range(3, 9))
      ->capture_default_str()
      ->excludes(url);
  AddSecondsOption(run, "--duration", s.seconds, "Such as 90s or 30m (default: each fault once; without faults, 60s)");
  AddSelection(run, "--workloads", s.workloads, s.workloads);
  AddSelection(run, "--isolation", s.levels, s.levels);
  AddSelection(run, "--faults", suite.schedule.faults, suite.schedule.faults)->excludes(url);
  run.add_option("--clients", suite.traffic.clients, "Concurrent connections")
      ->check(CLI::Range(2, 1000))
      ->capture_default_str();
  run.add_option("--rate", suite.traffic.rate, "Maximum transactions per second")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  run.add_flag("--replay", suite.replays, "Turn on orrery.replay_transactions")->excludes(url);
  run.add_option("--seed", suite.seed, "Seed of the fault schedule and the clients' choices (default: random)");
  run.add_option("--output", suite.cluster.directory, "New directory for the results and nodes (default: faults-N)");
  run.add_flag("--keep", suite.keeps_database, "Keep the stores, or the database that was created with --url");
  run.add_option("--dbserver", suite.cluster.program, "Server program (default: the one next to dbctl)")->excludes(url);
}

void AddGameDayCommand(CLI::App& parent) {
  struct Arguments {
    GameDayOptions options;
    uint32_t baseline_seconds = 120;
    std::string format = "table";
  };
  const auto given = std::make_shared<Arguments>();
  CLI::App* const command =
      parent.add_subcommand("gameday", "Inject one fault into a practice cluster, and tell when you have repaired it");
  command
      ->add_option("--fault", given->options.fault,
                   "One of " + absl::StrJoin(GameDayFaults(), ", ") + " (default: random)")
      ->check(CLI::IsMember(GameDayFaults()).description(""));
  AddSecondsOption(*command, "--baseline", given->baseline_seconds, "Time before the fault (default: 2m)");
  command->add_option("--output", given->options.cluster.directory, "New directory for the nodes (default: faults-N)");
  AddFormatOption(*command, given->format);
  const auto play = [given](const runtime::Context& context) -> Status {
    GameDayOptions& options = given->options;
    options.baseline = given->baseline_seconds * 1s;
    options.prints_json = given->format == "json";
    options.cluster.nodes = 3;
    std::error_code ignored;
    options.cluster.program = std::filesystem::read_symlink("/proc/self/exe", ignored).replace_filename("dbserver");
    ASSIGN_OR_RETURN(options.cluster.directory, CreateOutputDirectory(options.cluster.directory, "faults-"));
    return RunGameDay(context, options);
  };
  command->callback([play] {
    SetExitCode(RunInterruptibly([&](const runtime::Context& context) {
      const Status status = play(context);
      return status.ok() ? 0 : Fail(status);
    }));
  });
}

}  // namespace

void AddFaultsCommands(CLI::App& app) {
  CLI::App* const parent = app.add_subcommand("faults", "Test transactional guarantees under faults");
  parent->require_subcommand(1);
  const auto s = std::make_shared<FaultsSettings>();
  CLI::App* const run = parent->add_subcommand(
      "run", "Run workloads on a temporary cluster under faults. Exit status: 0 passed, 1 failed, 3 inconclusive");
  AddFaultsRunOptions(*run, *s);
  run->callback([s] {
    SetExitCode(
        RunInterruptibly([&](const runtime::Context& context) { return ExitStatusOf(RunFaults(context, *s)); }));
  });
  CLI::App* const check = parent->add_subcommand("check", "Judge the history of an earlier run");
  check->add_option("file", s->history_file, "The run's history.jsonl")->required();
  check->add_option("--report", s->report_file, "Write the HTML report to this file");
  check->callback([s] { SetExitCode(ExitStatusOf(CheckHistoryFile(*s))); });
  AddGameDayCommand(*parent);
  for (CLI::App* const command : {run, check}) {
    command->add_option("--expect", s->expected, "Judge by this isolation level instead of the one that was used")
        ->check(CLI::IsMember(checker::IsolationNames()));
    AddFormatOption(*command, s->format);
  }
}

}  // namespace orrery::cli
