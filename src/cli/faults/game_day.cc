#include "cli/faults/game_day.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "cli/faults/interruptible.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/json_dump.h"
#include "server/administration.h"

namespace orrery::cli {
namespace {

enum class Mishap : uint8_t {
  kDeadNode,
  kPartition,
  kSlowDisk,
  kFillingDisk,
  kClock,
  kSlowStatement,
  kHotKey,
  kBlocker
};
struct Scenario {
  Mishap mishap;
  const char* name;
  const char* alert;
  const char* command;  // that repairs it; null: SQL does
};
constexpr Scenario kScenarios[] = {
    {Mishap::kDeadNode, "dead-node", "node_dead", "start"},
    {Mishap::kPartition, "partition", "network_partition", "reconnect"},
    {Mishap::kSlowDisk, "slow-disk", "slow_disk", "repair-disk"},
    {Mishap::kFillingDisk, "filling-disk", "disk_filling", "free-disk"},
    {Mishap::kClock, "clock-offset", "clock_offset", "set-clock"},
    {Mishap::kSlowStatement, "slow-statement", "statement_slowdown", nullptr},
    {Mishap::kHotKey, "hot-key", "hot_key", "spread"},
    {Mishap::kBlocker, "blocking-transaction", "blocking_transaction", nullptr},
};
constexpr const char* kGameDayHelp =
    "Find the cause in the console or with dbctl doctor. Repair it with SQL, or type one of: start NODE, "
    "reconnect NODE, repair-disk NODE, free-disk NODE, set-clock NODE, spread TABLE.";
constexpr const char* kShopSchema[] = {
    "CREATE TABLE orders (id int PRIMARY KEY, customer int NOT NULL, cents int NOT NULL)",
    "CREATE TABLE stock (id int PRIMARY KEY, amount int NOT NULL)",
    "CREATE TABLE visits (id int PRIMARY KEY, hits bigint NOT NULL)",
    "INSERT INTO orders SELECT g, g % 20000, g % 977 FROM generate_series(1, 200000) g",
    "INSERT INTO stock SELECT g, 1000 FROM generate_series(0, 9) g",
    "INSERT INTO visits SELECT g, 0 FROM generate_series(0, 99) g",
    "CREATE INDEX orders_customer_idx ON orders (customer)",
    "ANALYZE"};

class GameDay {
 public:
  GameDay(const runtime::Context& context, const GameDayOptions& options, const Scenario& scenario)
      : context_(context),
        options_(options),
        scenario_(scenario),
        cluster_(context, options.cluster),
        victim_(2 + int(context.runtime().random().Below(2))) {}

  Status Run() {
    std::fprintf(stderr, "Starting a practice cluster in %s\n", options_.cluster.directory.c_str());
    RETURN_IF_ERROR(cluster_.Create());
    for (const char* const statement : kShopSchema)
      RETURN_IF_ERROR(QueryOnce(context_, cluster_.EndpointOf(1), statement).status());
    runtime::TaskGroup shop(context_, "shop");
    for (int client = 0; client < 3; ++client)
      shop.Spawn({.name = "client"}, [this, client](const runtime::Context& task) { return RunClient(task, client); });
    Status status = Play();
    shop.Cancel();
    IgnoreError(shop.Join(), "the tasks were cancelled");
    return status;
  }

 private:
  Status RunClient(const runtime::Context& context, int client) {
    const auto connection = NewServerConnection(cluster_.EndpointOf(1));
    while (true) {
      const bool is_hot = client == 2 && is_active_ && scenario_.mishap == Mishap::kHotKey;
      RETURN_IF_ERROR(Pause(context, is_hot ? 1ms : 250ms));
      const uint64_t key = context.runtime().random().Below(20000);
      // The column cache would hide the loss of an index on so small a table.
      const std::string statement =
          client == 0 ? absl::StrCat("SET orrery.columnar = off; SELECT sum(cents) FROM orders WHERE customer = ", key)
          : client == 1 ? absl::StrCat("UPDATE stock SET amount = amount - 1 WHERE id = ", key % 10)
                        : absl::StrCat("UPDATE visits SET hits = hits + 1 WHERE id = ", is_hot ? 7 : key % 100);
      IgnoreError(Execute(context, *connection, statement), "errors are part of the exercise");
    }
  }

  static Status Execute(const runtime::Context& context, workload::Connection& connection, const std::string& sql) {
    workload::Rows rows;
    RETURN_IF_ERROR(connection.Ensure(context, checker::Isolation::kReadCommitted));
    return connection.Execute(context, sql, {}, rows);
  }

  void Say(const char* event, const std::string& text, nlohmann::json fields = nlohmann::json::object()) const {
    fields.update({{"event", event}, {"text", text}});
    std::puts((options_.prints_json ? DumpJson(fields) : text).c_str());
    std::fflush(stdout);
  }

  Status Play() {
    ASSIGN_OR_RETURN(const server::NodeReport gateway, cluster_.ReportOf(1));
    ASSIGN_OR_RETURN(const server::NodeReport victim, cluster_.ReportOf(victim_));
    const std::string console = "http://" + gateway.node.http_address, url = cluster_.EndpointOf(1).url;
    Say("ready",
        absl::StrCat("Console: ", console, "\nSQL:     ", url, "\ndbctl:   --host ", cluster_.RpcAddressOf(1),
                     "\nThe shop runs undisturbed for ", options_.baseline / 1s, " s."),
        {{"console", console}, {"url", url}, {"host", cluster_.RpcAddressOf(1)}});
    RETURN_IF_ERROR(Pause(context_, options_.baseline));
    RETURN_IF_ERROR(SetFault(true));
    const MonoTime start = NowOf(context_);
    Say("fault", absl::StrCat("Something has gone wrong. ", kGameDayHelp));
    const std::string subject = scenario_.mishap == Mishap::kHotKey ? "visits" : ToString(victim.node.node);
    for (bool was_raised = false;;) {
      RETURN_IF_ERROR(Pause(context_, 1s));
      RETURN_IF_ERROR(ObeyCommands(subject));
      Progress();
      const auto report = cluster_.Call(1, runtime::Method::kHealthReport, "");
      if (!report.ok()) continue;
      const auto alerts = nlohmann::json::parse(*report)["alerts"];
      const bool is_raised = std::ranges::any_of(alerts, [&](const nlohmann::json& alert) {
        return alert["alert"] == scenario_.alert && alert["status"] == "firing";
      });
      const int64_t seconds = (NowOf(context_) - start) / 1s;
      if (is_raised && !std::exchange(was_raised, true))
        Say("alert", absl::StrCat("An alert was raised after ", seconds, " s."), {{"seconds", seconds}});
      if (is_active_ || is_raised) continue;
      RETURN_IF_ERROR(cluster_.AwaitRecovery());
      Say("repaired", absl::StrCat("Repaired after ", seconds, " s. The fault was: ", scenario_.name, "."),
          {{"seconds", seconds}, {"fault", scenario_.name}, {"wrong_commands", wrong_commands_}});
      return OkStatus();
    }
  }

  Status SetFault(bool is_active) {
    is_active_ = is_active;
    switch (scenario_.mishap) {
      case Mishap::kDeadNode: return is_active ? cluster_.Stop({victim_}, SIGKILL) : cluster_.Start(victim_);
      case Mishap::kPartition:
        cluster_.network().Cut(is_active ? std::set<NetworkProxy::Link>{{1, victim_}, {victim_, 1}, {2, 3}, {3, 2}}
                                         : std::set<NetworkProxy::Link>());
        break;
      case Mishap::kSlowDisk: cluster_.disk(victim_).sync_delay_ms = is_active ? 300 : 0; break;
      case Mishap::kFillingDisk: cluster_.disk(victim_).free_bytes = is_active ? uint64_t{8} << 30 : 0; break;
      case Mishap::kClock: return cluster_.SetClockOffset(victim_, is_active ? 320ms : 0ms);
      case Mishap::kSlowStatement:
        return QueryOnce(context_, cluster_.EndpointOf(1), "DROP INDEX orders_customer_idx").status();
      case Mishap::kHotKey: break;
      case Mishap::kBlocker:
        blocker_ = NewServerConnection(cluster_.EndpointOf(victim_));
        RETURN_IF_ERROR(Execute(context_, *blocker_, "SET application_name = stocktaking"));
        return Execute(context_, *blocker_, "BEGIN; UPDATE stock SET amount = 1000");
    }
    return OkStatus();
  }

  // Fills the disk further, and notices repairs by SQL.
  void Progress() {
    constexpr uint64_t kBytesPerSecond = 10 << 20;
    std::atomic<uint64_t>& free_bytes = cluster_.disk(victim_).free_bytes;
    if (free_bytes > kBytesPerSecond) free_bytes -= kBytesPerSecond;
    if (scenario_.command != nullptr || !is_active_) return;
    const auto repaired = QueryOnce(
        context_, cluster_.EndpointOf(1),
        blocker_ ? "SELECT 1 WHERE NOT EXISTS (SELECT FROM pg_stat_activity WHERE application_name = 'stocktaking')"
                 : "SELECT 1 FROM pg_index WHERE indrelid = 'orders'::regclass AND indkey[0] = 2 AND indisvalid");
    if (!repaired.ok() || repaired->empty()) return;
    is_active_ = false;
    Say("accepted", "That was it. Waiting for the cluster to recover.");
  }

  Status ObeyCommands(const std::string& subject) {
    char buffer[256];
    if (pollfd input{STDIN_FILENO, POLLIN, 0}; poll(&input, 1, 0) > 0)
      typed_.append(buffer, size_t(std::max<ssize_t>(0, read(STDIN_FILENO, buffer, sizeof buffer))));
    for (size_t end; (end = typed_.find('\n')) != std::string::npos; typed_.erase(0, end + 1)) {
      std::string line = typed_.substr(0, end);
      absl::RemoveExtraAsciiWhitespace(&line);
      if (line.empty() || !is_active_) continue;
      if (scenario_.command != nullptr && line == absl::StrCat(scenario_.command, " ", subject)) {
        RETURN_IF_ERROR(SetFault(false));
        Say("accepted", "That was it. Waiting for the cluster to recover.");
      } else {
        ++wrong_commands_;
        Say("rejected", absl::StrCat("That has no effect. ", kGameDayHelp));
      }
    }
    return OkStatus();
  }

  const runtime::Context& context_;
  const GameDayOptions& options_;
  const Scenario& scenario_;
  LocalCluster cluster_;
  const int victim_;  // never node 1, which serves the console and the shop
  std::atomic<bool> is_active_{false};
  std::unique_ptr<workload::Connection> blocker_;
  std::string typed_;
  int wrong_commands_ = 0;
};

}  // namespace

std::vector<std::string> GameDayFaults() {
  std::vector<std::string> names;
  for (const Scenario& scenario : kScenarios) names.emplace_back(scenario.name);
  return names;
}

Status RunGameDay(const runtime::Context& context, const GameDayOptions& options) {
  const Scenario* chosen = &kScenarios[context.runtime().random().Below(std::size(kScenarios))];
  for (const Scenario& scenario : kScenarios) {
    if (options.fault == scenario.name) chosen = &scenario;
  }
  Status status = GameDay(context, options, *chosen).Run();
  RemoveStores(options.cluster);
  return status;
}

}  // namespace orrery::cli
