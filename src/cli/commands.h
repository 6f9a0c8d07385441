// The commands of dbserver. Each Add… registers one with its options; when the command line names it, it runs
// and leaves its exit code: 0 done, 1 failed, 2 wrong usage.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace CLI {
class App;
}

namespace orrery {
class Containment;
namespace observability {
class Logger;
}
}  // namespace orrery

namespace orrery::cli {

// Both empty: the store is not encrypted.
struct StoreKeySource {
  std::string file;
  std::string command;
};

struct StartSettings {
  std::string store = "orrery-data";
  StoreKeySource store_key;
  std::string sql_address = "127.0.0.1:15432";
  std::string rpc_address = "127.0.0.1:15532";
  std::string http_address = "127.0.0.1:15632";
  std::string resp_address;      // server::NodeOptions, as the next
  std::string resp_namespace;
  uint32_t drain_wait_s = 10;
  bool resp_cluster = false;
  bool resp_own_slots = false;
  std::string advertise_address;  // server::NodeOptions
  std::string password_file;     // the first password of `postgres`
  bool no_console = false;
  std::vector<std::string> console_hosts;
  std::string alert_webhook;
  std::string trace_collector;
  std::string audit_log;         // a file, or "log"
  std::string audit_classes = "login,schema,role,setting,read,write";
  bool insecure_listen = false;  // addresses may be other than loopback though nothing asks clients who they are
  bool require_login = false;
  bool hold_upgrade = false;
  std::string certs;           // a folder (runtime/certificates.h); empty: no TLS
  bool plaintext_too = false;  // with certificates
  std::string token;           // for them (cli/join_certificate.h)
  std::vector<std::string> join;
  bool auto_init = false;
  std::string cluster;
  std::string locality;
  std::string role = "all";
  bool minority_logins = false;
  bool recovery = false;
  std::string log_format = "text";
  std::string log_level = "info";
  std::string s3_access_key;     // ThreadsRuntimeOptions
  std::string s3_secret_key;
  std::string s3_session_token;
  bool s3_instance_metadata = false;
  std::optional<uint64_t> cache_mib;
  std::optional<uint64_t> version_cache_mib;  // none: cli/memory.h
  std::optional<uint64_t> column_cache_mib;   // likewise
  std::optional<uint64_t> column_files_mib;   // else a tenth of the disk
  std::optional<uint64_t> max_memory_mib;     // likewise
  std::optional<uint64_t> disk_reserve_mib;  // none: a twentieth of the disk, 64 MiB to 1 GiB
  uint64_t max_clock_offset_ms = 500;
  uint64_t range_mib = 256;
  uint64_t repair_delay_s = 300;
  uint64_t audit_interval_min = 24 * 60;
  uint64_t max_connections = 10'000;
  std::string table_ranges = "shared";
  std::string postgres_version = "15";
  std::string commit_ways = "both";  // over several ranges: docs/design/commits.md
  std::string test_clock;  // ThreadsRuntimeOptions::wall_offset_file
  int test_short_walks = 0;  // storage::StoreOptions::ShortWalks
  std::string test_disk;   // storage/engine/faulty_disk.h
  bool test_scale_model = false;  // small files and a minute of history, for ./dev bench soak
  uint64_t test_restless = 0;  // NodeOptions::restless_seed
  std::string config;      // a file of settings: cli/configuration.h
};

void AddStartOptions(CLI::App& app, StartSettings& settings);
void AddStartCommand(CLI::App& app);
void AddConfigCommand(CLI::App& app);
void AddDemoCommand(CLI::App& app);

// Logs crashes and contained failures. `log` must outlive the result. Tests set DBSERVER_FATAL_ASSERTIONS, which turns
// containment off, so that they cannot miss a failure.
std::unique_ptr<Containment> ContainFailures(observability::Logger& log);
void AddRecoverCommand(CLI::App& app);
void AddVersionCommand(CLI::App& app, const char* program);
// `app` has the options of `settings`.
int RunSingleNode(CLI::App& app, const StartSettings& settings);
int ExitCode();
void SetExitCode(int code);

}  // namespace orrery::cli
