// dbctl workload init, run and check (docs/guide/workloads.md).
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "cli/commands.h"
#include "cli/dbctl.h"
#include "cli/faults/interruptible.h"
#include "cli/faults/load_run.h"
#include "cli/faults/server_connection.h"
#include "cli/workload_options.h"
#include "orrery/base/json_dump.h"
#include "orrery/checker/judge.h"

namespace orrery::cli {
namespace {

struct WorkloadSettings {
  std::string name;  // also of its schema
  std::string format = "table";
  int64_t scale = 1;
  bool drops = false;
  bool at_home = false;
  std::string isolation = "read-committed";
  std::string mix;
  uint32_t seconds = 60;
  uint32_t progress_seconds = 5;
  WorkloadRunOptions load{.urls = {"postgresql://postgres@127.0.0.1:15432/postgres"}};
};

// The table dbctl_workload marks a schema as ours. It gets its row, the scale, when the load is complete.
void CreateWorkloadSchema(const WorkloadSettings& s, workload::Client& client) {
  if (!client.Query("SELECT 1 FROM pg_namespace WHERE nspname = $1", s.name).empty()) {
    const Status exists = AlreadyExistsError("schema " + s.name + " already exists");
    if (client.Query("SELECT to_regclass('@dbctl_workload')").Text().empty()) {
      client.Fail(exists.WithHint("dbctl did not create it and will not drop it. Use another database."));
    }
    if (!s.drops) client.Fail(exists.WithHint("Add --drop to replace it."));
    // The tables go without CASCADE, which would take the user's views and foreign keys in other schemas along.
    const std::string tables = client
                                   .Query(
                                       "SELECT string_agg(oid::regclass::text, ', ') FROM pg_class "
                                       "WHERE relkind IN ('r', 'p') AND relnamespace = $1::regnamespace",
                                       s.name)
                                   .Text();
    client.Query("DROP TABLE " + tables + "; DROP SCHEMA " + s.name + " CASCADE");
  }
  client.Query("CREATE SCHEMA " + s.name + "; CREATE TABLE @dbctl_workload (scale int)");
}

Status InitWorkload(const runtime::Context& context, const WorkloadSettings& s) {
  const std::vector<std::string> statements = workload::FindWorkloadType(s.name)->create({.scale = s.scale})->Setup();
  const MonoTime start = NowOf(context);
  RETURN_IF_ERROR(WithClient(context, {s.load.urls[0]}, s.name, [&](workload::Client& client) {
    CreateWorkloadSchema(s, client);
    MonoTime announced = start;
    for (size_t i = 0; i < statements.size() && client.ok(); ++i) {
      client.Query(statements[i]);
      if (NowOf(context) - announced < 2s) continue;
      announced = NowOf(context);
      std::fprintf(stderr, "Loading %s: %zu%%\n", s.name.c_str(), 100 * (i + 1) / statements.size());
    }
    const workload::Rows tables = client.Query("SELECT tablename FROM pg_tables WHERE schemaname = $1", s.name);
    for (size_t row = 0; row < tables.size(); ++row) client.Query("ANALYZE @" + tables.Text(0, row));
    client.Query("INSERT INTO @dbctl_workload VALUES ($1)", s.scale);
  }));
  std::printf(s.format == "json" ? "{\"schema\": \"%s\", \"scale\": %d, \"seconds\": %.1f}\n"
                                 : "Loaded schema %s at scale %d in %.1f s.\n",
              s.name.c_str(), int(s.scale), double((NowOf(context) - start) / 1.0s));
  return OkStatus();
}

StatusOr<std::unique_ptr<workload::Workload>> OpenWorkload(const runtime::Context& context, const WorkloadSettings& s) {
  const StatusOr<workload::Rows> scale =
      QueryOnce(context.WithTimeout(30s), {s.load.urls[0]}, "SELECT scale FROM " + s.name + ".dbctl_workload");
  if (scale.ok() ? scale->Int() < 1 : scale.status().sqlstate() == "42P01") {
    return NotFoundError("the workload " + s.name + " is not loaded").WithHint("Run: dbctl workload init " + s.name);
  }
  RETURN_IF_ERROR(scale.status());
  // A random start keeps the IDs of different runs apart, also if they run concurrently.
  const auto first_id = int64_t(context.runtime().random().Next() >> 2);
  return workload::FindWorkloadType(s.name)->create({scale->Int(), first_id, s.mix.empty() ? 'a' : s.mix[0]});
}

Status RunWorkload(const runtime::Context& context, const WorkloadSettings& s) {
  if (!s.mix.empty() && s.name != "ycsb") return InvalidArgumentError("--mix applies only to ycsb");
  if (s.at_home && s.name != "tpcc") return InvalidArgumentError("--home applies only to tpcc");
  ASSIGN_OR_RETURN(const auto workload, OpenWorkload(context, s));
  WorkloadRunOptions options = s.load;
  options.client.schema = s.name;
  options.client.isolation = checker::ParseIsolation(s.isolation).value_or(options.client.isolation);
  if (s.at_home) options.client.homes = std::ssize(options.urls);
  options.duration = s.seconds * 1s;
  options.progress_interval = s.progress_seconds * 1s;
  if (options.seed == 0) options.seed = context.runtime().random().Next();
  const WorkloadResult result = RunLoad(context, *workload, options);
  std::fputs((s.format == "json" ? LoadJson(result) : LoadText(result)).c_str(), stdout);
  for (const auto& [sqlstate, error] : result.errors) {
    if (checker::IsUnexpectedError(sqlstate)) return InternalError("unexpected error: " + error.first_message);
  }
  return result.total.outcomes.at("SUCCESS") > 0 ? OkStatus() : UnavailableError("no transaction committed");
}

Status CheckWorkload(const runtime::Context& context, const WorkloadSettings& s) {
  ASSIGN_OR_RETURN(const auto workload, OpenWorkload(context, s));
  nlohmann::ordered_json report = {{"passed", true}};
  uint64_t violated = 0;
  for (const workload::Invariant& invariant : workload->Invariants()) {
    std::string violation;
    RETURN_IF_ERROR(WithClient(context, {s.load.urls[0]}, s.name, [&](workload::Client& client) {
      CheckInvariant(invariant, client);
      violation = client.operation().violation;
    }));
    violated += !violation.empty();
    report["invariants"].push_back({{"name", invariant.name}, {"holds", violation.empty()}, {"violation", violation}});
    if (s.format != "json")
      std::puts((violation.empty() ? "ok      " + invariant.name : "FAILED  " + violation).c_str());
    std::fflush(stdout);
  }
  report["passed"] = violated == 0;
  if (s.format == "json") std::puts(DumpJson(report, 2).c_str());
  return violated == 0 ? OkStatus() : DataLossError(CountText(violated, "invariant") + " violated");
}

}  // namespace

void AddWorkloadCommands(CLI::App& app) {
  CLI::App* const parent = app.add_subcommand("workload", "Load, run and check sample applications");
  parent->require_subcommand(1);
  const auto s = std::make_shared<WorkloadSettings>();
  std::vector<std::string> names;
  for (const workload::WorkloadType& type : workload::WorkloadTypes()) {
    if (type.is_application) names.emplace_back(type.name);
  }
  const auto add = [&](const char* name, const char* help, decltype(&RunWorkload) body) {
    CLI::App* const command = parent->add_subcommand(name, help);
    command->add_option("workload", s->name, "bank, orders, tpcc or ycsb")->required()->check(CLI::IsMember(names));
    command->add_option("--url", s->load.urls, "PostgreSQL connection URI; repeat it to spread clients over nodes")
        ->allow_extra_args(false)
        ->envname("DATABASE_URL")
        ->default_str(s->load.urls[0]);
    AddFormatOption(*command, s->format);
    command->callback([s, body] {
      SetExitCode(RunInterruptibly([&](const runtime::Context& context) {
        const Status status = body(context, *s);
        return status.ok() ? 0 : Fail(status);
      }));
    });
    return command;
  };
  CLI::App* const init = add("init", "Create and fill a workload's tables, in a schema of its name", InitWorkload);
  init->add_option("--scale", s->scale, "Size factor; for tpcc, the number of warehouses")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  init->add_flag("--drop", s->drops, "Replace the schema of an earlier init");
  CLI::App* const run = add("run", "Run a workload, and show rates and latencies", RunWorkload);
  run->add_option("--clients", s->load.clients, "Concurrent connections")
      ->check(CLI::Range(1, 5000))
      ->capture_default_str();
  AddSecondsOption(*run, "--duration", s->seconds, "Length of the run, such as 90s, 10m or 24h")->capture_default_str();
  AddSecondsOption(*run, "--progress", s->progress_seconds, "Time between lines of progress")->capture_default_str();
  run->add_option("--rate", s->load.rate, "Transactions per second (default: unlimited)")
      ->check(CLI::Range(1, 10'000'000));
  run->add_option("--pause", s->load.client.pause_ms, "Milliseconds to wait between the statements of a transaction")
      ->check(CLI::Range(0, 1000));
  run->add_option("--isolation", s->isolation, "read-committed, repeatable-read or serializable")
      ->check(CLI::IsMember(checker::IsolationNames()))
      ->capture_default_str();
  run->add_option("--mix", s->mix, "YCSB mix, a to f (default: a)")
      ->check(CLI::IsMember({"a", "b", "c", "d", "e", "f"}));
  run->add_flag("--home", s->at_home, "For tpcc: give the clients of each --url their own warehouses");
  run->add_option("--seed", s->load.seed, "Seed of the clients' choices (default: random)");
  add("check", "Check a workload's invariants, also while it runs", CheckWorkload);
}

}  // namespace orrery::cli
