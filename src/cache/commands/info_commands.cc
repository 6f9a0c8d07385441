// INFO, whose fields exporters and tools know by name. What has no meaning here is left out.
#include <unistd.h>

#include <algorithm>

#include "cache/commands/command_functions.h"
#include "cache/connection.h"

namespace orrery::cache {
namespace {

// "# Server\r\nname:value\r\n…".
class Section {
 public:
  explicit Section(std::string_view title) : text_("# " + std::string(title) + "\r\n") {}
  Section& Add(std::string_view name, std::string_view value) {
    text_.append(name).append(":").append(value).append("\r\n");
    return *this;
  }
  Section& Add(std::string_view name, uint64_t value) { return Add(name, std::to_string(value)); }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

Section AboutServer(Call& call) {
  const ServerState& state = call.connection.state();
  const runtime::Clock& clock = state.services.runtime.clock();
  const auto up_s = uint64_t((clock.MonoNow() - state.started) / 1s);
  Section section("Server");
  section.Add("redis_version", kRedisVersion).Add("redis_mode", ModeOf(state)).Add("os", "Linux").Add("arch_bits", 64);
  section.Add("process_id", uint64_t(getpid())).Add("run_id", state.run_id).Add("tcp_port", state.port());
  section.Add("server_time_usec", uint64_t(clock.WallNowNs() / 1000));
  section.Add("uptime_in_seconds", up_s).Add("uptime_in_days", up_s / 86'400);
  return section.Add("orrerydb_version", state.options.version);
}

Section AboutClients(Call& call) {
  const ServerState& state = call.connection.state();
  const std::vector<ClientEntryPtr> clients = state.clients.List();
  const auto tracking = std::ranges::count_if(clients, [](const auto& entry) { return entry->is_tracking.load(); });
  Section section("Clients");
  section.Add("connected_clients", clients.size()).Add("maxclients", state.options.clients_max);
  return section.Add("blocked_clients", 0).Add("tracking_clients", uint64_t(tracking));
}

std::string WithTwoDecimals(uint64_t hundredths) {
  return std::to_string(hundredths / 100) + (hundredths % 100 < 10 ? ".0" : ".") + std::to_string(hundredths % 100);
}

std::string InUnits(uint64_t bytes) {
  constexpr std::string_view kUnits = "BKMGT";
  size_t unit = 0;
  uint64_t hundredths = bytes * 100;
  for (; hundredths >= 102'400 && unit + 1 < kUnits.size(); ++unit) hundredths /= 1024;
  if (unit == 0) return std::to_string(bytes) + "B";
  return WithTwoDecimals(hundredths) + kUnits[unit];
}

ProcessUsage UsageOf(Call& call) {
  const auto& usage = call.connection.state().services.usage;
  return usage ? usage() : ProcessUsage();
}

Section AboutCpu(Call& call) {
  const ProcessUsage usage = UsageOf(call);
  Section section("CPU");
  section.Add("used_cpu_sys", std::to_string(usage.system_seconds));
  return section.Add("used_cpu_user", std::to_string(usage.user_seconds));
}

// Of the whole node: rows in memory are there for all its clients.
Section AboutMemory(Call& call) {
  const ProcessUsage usage = UsageOf(call);
  const uint64_t used = usage.memory_bytes;
  const uint64_t peak = std::max({used, usage.memory_bytes_peak, uint64_t{1}});
  Section section("Memory");
  section.Add("used_memory", used).Add("used_memory_human", InUnits(used));
  section.Add("used_memory_rss", used).Add("used_memory_rss_human", InUnits(used));
  section.Add("used_memory_peak", peak).Add("used_memory_peak_human", InUnits(peak));
  section.Add("used_memory_peak_perc", WithTwoDecimals(used * 10'000 / peak) + "%");
  return section.Add("maxmemory", 0).Add("maxmemory_human", "0B").Add("maxmemory_policy", "noeviction");
}

Section AboutPersistence(Call&) {
  Section section("Persistence");
  section.Add("loading", 0).Add("rdb_changes_since_last_save", 0).Add("rdb_bgsave_in_progress", 0);
  return section.Add("aof_enabled", 0).Add("aof_rewrite_in_progress", 0);
}

Section AboutStats(Call& call) {
  const ServerState& state = call.connection.state();
  const uint64_t commands = state.reads.value() + state.writes.value() + state.others.value();
  Section section("Stats");
  section.Add("total_connections_received", state.connections_total).Add("total_commands_processed", commands);
  section.Add("rejected_connections", 0).Add("expired_keys", state.expired.value()).Add("evicted_keys", 0);
  section.Add("evicted_clients", state.evicted_clients.value());
  section.Add("keyspace_hits", state.hits.value()).Add("keyspace_misses", state.misses.value());
  return section.Add("total_error_replies", state.errors.value());
}

Section AboutReplication(Call& call) {
  Section section("Replication");
  section.Add("role", "master").Add("connected_slaves", 0).Add("master_failover_state", "no-failover");
  return section.Add("master_replid", call.connection.state().run_id).Add("master_repl_offset", 0);
}

Section AboutCommands(Call& call) {
  Section section("Commandstats");
  for (const Command& command : AllCommands()) {
    const CommandUse& use = call.connection.state().UseOf(command);
    const uint64_t calls = use.calls;
    if (calls == 0) continue;
    const uint64_t hundredths = use.nanoseconds / 10 / calls;
    section.Add("cmdstat_" + std::string(command.name),
                "calls=" + std::to_string(calls) + ",usec=" + std::to_string(use.nanoseconds / 1000) +
                    ",usec_per_call=" + WithTwoDecimals(hundredths) +
                    ",rejected_calls=0,failed_calls=" + std::to_string(use.failed));
  }
  return section;
}

Section AboutCluster(Call& call) {
  return Section("Cluster").Add("cluster_enabled", call.connection.state().options.is_cluster);
}

// Exactly for a few keys, else as the planner's statistics have it: this is asked every few seconds.
Section AboutKeyspace(Call& call) {
  Section section("Keyspace");
  for (int number = 0; number < kNumberedDatabases; ++number) {
    const auto keys = call.connection.InDatabase(number, [&] { return EstimateKeys(call); });
    if (!keys.ok() || keys->all == 0) continue;
    section.Add("db" + std::to_string(number),
                "keys=" + std::to_string(keys->all) + ",expires=" + std::to_string(keys->that_end) + ",avg_ttl=0");
  }
  return section;
}

struct SectionMaker {
  std::string_view name;
  Section (*make)(Call& call);
  bool is_default = true;  // else it is among "all"
};
// In the order in which they stand, however they are asked for.
constexpr SectionMaker kSections[] = {
    {"server", AboutServer},   {"clients", AboutClients},
    {"memory", AboutMemory},   {"persistence", AboutPersistence},
    {"stats", AboutStats},     {"replication", AboutReplication},
    {"cpu", AboutCpu},         {"commandstats", AboutCommands, false},
    {"cluster", AboutCluster}, {"keyspace", AboutKeyspace},
};

bool IsWanted(const Call& call, const SectionMaker& section) {
  if (call.words.size() == 1) return section.is_default;
  for (size_t i = 1; i < call.words.size(); ++i) {
    if (call.Is(i, section.name) || call.Is(i, "all") || call.Is(i, "everything")) return true;
    if (section.is_default && call.Is(i, "default")) return true;
  }
  return false;
}

}  // namespace

Status Info(Call& call) {
  std::string text;
  for (const SectionMaker& section : kSections) {
    if (IsWanted(call, section)) text += (text.empty() ? "" : "\r\n") + section.make(call).text();
  }
  call.reply.Verbatim(text);
  return OkStatus();
}

}  // namespace orrery::cache
