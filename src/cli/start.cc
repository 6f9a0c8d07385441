// dbserver start: opens the store, puts the node together, serves until a signal.
#include <sys/resource.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <climits>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <utility>

#include "cli/allocator.h"
#include "cli/commands.h"
#include "cli/configuration.h"
#include "cli/descriptors.h"
#include "cli/dr/recovery_mode.h"
#include "cli/encryption/store_encryption.h"
#include "cli/first_password.h"
#include "cli/join_certificate.h"
#include "cli/memory.h"
#include "cli/program_pages.h"
#include "cli/usage.h"
#include "cli/version.h"
#include "orrery/base/containment.h"
#include "orrery/base/hash.h"
#include "orrery/base/work_limits.h"
#include "orrery/feeds/feed_sink.h"
#include "orrery/observability/log.h"
#include "orrery/runtime/threads_runtime.h"
#include "orrery/runtime/webhook_client.h"
#include "orrery/server/certificate_messages.h"
#include "orrery/server/node.h"
#include "orrery/storage/engine/cached_engine.h"
#include "orrery/storage/engine/faulty_disk.h"
#include "orrery/storage/engine/mem_engine.h"
#include "orrery/storage/engine/reclaim.h"
#include "orrery/storage/engine/rocksdb_engine.h"
#include "orrery/storage/engine/saved_runs.h"
#include "replication/libpq/libpq_server.h"
#include "server/administration.h"
#include "server/cluster_id.h"
#include "server/told_address.h"

namespace orrery::cli {
std::unique_ptr<Containment> ContainFailures(observability::Logger& log) {
  ReportCrashes();
  if (std::getenv("DBSERVER_FATAL_ASSERTIONS") != nullptr) return nullptr;
  return std::make_unique<Containment>([&log](const InternalFailure& failure) {
    log.Error("internal error",
              {{"cause", failure.message}, {"fingerprint", int64_t(failure.statement)}, {"stack", failure.stack}});
  });
}

namespace {

enum class JoinMode { kAlone, kJoin };

int exit_code = 0;

int Fail(const Status& status) {
  std::fprintf(stderr, "dbserver: %s\n", std::string(status.message()).c_str());
  if (!status.fields().hint.empty()) std::fprintf(stderr, "hint: %s\n", status.fields().hint.c_str());
  return 1;
}

// Without TLS whoever connects is superuser, so only this machine may, unless the operator says that the
// network is one of trusted machines. Names are judged by all they resolve to.
Status CheckListenAddresses(const StartSettings& s) {
  const std::pair<const char*, const std::string*> addresses[] = {
      {"--sql-addr", &s.sql_address}, {"--rpc-addr", &s.rpc_address}, {"--http-addr", &s.http_address},
      {"--resp-addr", &s.resp_address}};
  for (const auto& [option, address] : addresses) {
    if (s.insecure_listen || address->empty() || (!s.certs.empty() && !s.plaintext_too)) continue;
    auto outside = runtime::ReachableFromOutside(*address);
    if (!outside.ok()) return outside.status().Annotate(option);
    if (outside->empty()) continue;
    return FailedPreconditionError(std::string(option) + " " + *address + " would listen on " + *outside +
                                   ", which other machines can reach: without certificates (--certs) there is no TLS, and "
                                   "any client would be superuser")
        .WithHint("Listen on 127.0.0.1, [::1] or localhost. Or, in a network that only trusted machines and containers "
                  "share, add --insecure-listen.");
  }
  return OkStatus();
}

// What other nodes are told must lead them here.
Status CheckJoining(const StartSettings& s) {
  if (!s.join.empty() && s.advertise_address.empty() && server::IsWildcard(s.rpc_address)) {
    return InvalidArgumentError("--rpc-addr " + s.rpc_address + " stands for all addresses of this machine, and tells the "
                                "nodes of --join none to which they could connect")
        .WithHint("Add --advertise-addr and the name or address by which the others reach this machine.");
  }
  if (s.role == "sql" && s.join.empty())
    return InvalidArgumentError("--role=sql needs --join: the node stores no data");
  if (s.role == "storage" && !s.resp_address.empty())
    return InvalidArgumentError("--role=storage serves no clients, so it cannot have --resp-addr");
  if (s.auto_init && s.join.size() < 2) {
    return InvalidArgumentError("--auto-init creates a cluster of the nodes of --join, which names fewer than two")
        .WithHint("Name each of the first nodes there, this one too. A single node needs neither option.");
  }
  return OkStatus();
}

// A lone node may be joined later.
std::string AdvertisedAddress(const StartSettings& s) {
  if (!s.advertise_address.empty() || !server::IsWildcard(s.rpc_address)) return s.advertise_address;
  char name[HOST_NAME_MAX + 1] = {};
  return gethostname(name, HOST_NAME_MAX) == 0 ? name : "";
}

void TellManager(const std::string& state) {
  if (const Status told = runtime::TellServiceManager(state); !told.ok()) Fail(told);  // a node serves without it, too
}

// A folder that holds something else is not taken over.
Status PrepareFolder(runtime::FileSystem& files, const std::string& folder) {
  ASSIGN_OR_RETURN(const bool exists, files.Exists(folder));
  if (!exists) return files.CreateFolder(folder);
  auto names = files.List(folder);
  if (!names.ok()) return names.status().Annotate("opening the store " + folder);
  RETURN_IF_ERROR(CheckNoUnfinishedRecovery(files, folder));
  for (const auto& name : *names) {
    if (name == "engine" || name == "lock") return OkStatus();
  }
  std::erase(*names, "lost+found");  // of a new file system that is mounted here
  if (names->empty()) return OkStatus();
  return FailedPreconditionError("the directory " + folder + " is not empty and holds no OrreryDB store (found \"" +
                                 names->front() + "\")")
      .WithHint("Name a new or empty directory with --store.");
}

void PrintReady(const server::NodeReadyInfo& info, const StartSettings& settings) {
  std::printf("OrreryDB %s, node %s: %s\n", VersionText().c_str(), ToString(info.node).c_str(),
              info.new_cluster ? "initialised new cluster or joined one" : "restarted");
  if (!info.sql_address.empty()) std::printf("  sql    postgresql://postgres@%s/postgres\n", info.sql_address.c_str());
  const char* const http = settings.certs.empty() ? "http" : "https";
  if (!info.http_address.empty()) std::printf("  http   %s://%s\n", http, info.http_address.c_str());
  if (!info.resp_address.empty()) std::printf("  redis  redis://%s\n", info.resp_address.c_str());
  std::printf("  rpc    %s\n  store  %s\n", info.rpc_address.c_str(), settings.store.c_str());
  if (!info.sql_address.empty())
    std::printf("  connect with: psql postgresql://postgres@%s/postgres\n", info.sql_address.c_str());
  std::fflush(stdout);
}

server::NodeOptions MakeNodeOptions(const StartSettings& settings, JoinMode mode, const DescriptorShares& descriptors,
                                    const MemoryShares& memory) {
  server::NodeOptions options;
  options.store_folder = settings.store;
  options.sql_address = settings.sql_address;
  options.rpc_address = settings.rpc_address;
  options.http_address = settings.http_address;
  options.resp_address = settings.resp_address;
  options.resp_namespace = settings.resp_namespace;
  options.resp_cluster = settings.resp_cluster;
  options.resp_own_slots = settings.resp_own_slots;
  options.advertise_address = AdvertisedAddress(settings);
  options.join = settings.join;
  options.auto_init = settings.auto_init;
  options.cluster = settings.cluster;
  options.locality = settings.locality;
  options.certificate_folder = settings.certs;
  if (settings.role != "all") options.role = settings.role == "sql" ? kv::NodeRole::kSql : kv::NodeRole::kStorage;
  options.minority_logins = settings.minority_logins;
  options.version = VersionText();
  options.init_alone = mode == JoinMode::kAlone;
  options.store.max_clock_offset = std::chrono::milliseconds(settings.max_clock_offset_ms);
  // A huge value means "never", and must not overflow into "at once".
  constexpr uint64_t kCenturySeconds = uint64_t{100} * 365 * 86'400;
  options.store.range_bytes_max = std::min(settings.range_mib, uint64_t{1} << 40) << 20;
  options.repair_delay = std::chrono::seconds(std::min(settings.repair_delay_s, kCenturySeconds));
  options.store.audit_interval = std::chrono::minutes(std::min(settings.audit_interval_min, kCenturySeconds / 60));
  options.sql_connections_max = descriptors.sessions;
  options.sql_streams_max = descriptors.streams;
  options.descriptor_shortage = descriptors.shortage;
  options.sql_memory_bytes = memory.statements;
  options.column_cache_bytes = memory.column_cache;
  options.column_file_bytes = settings.column_files_mib.value_or(DiskBytes(settings.store) / 10 >> 20) << 20;
  options.cold_cache_bytes = std::max(options.cold_cache_bytes, memory.column_cache / 4);
  options.query_workers = runtime::ProcessorCount();
  options.trusts_others = settings.insecure_listen;
  options.requires_login = settings.require_login;
  options.serves_console = !settings.no_console;
  options.console_hosts = settings.console_hosts;
  options.audit_log = settings.audit_log;
  options.audit_classes = settings.audit_classes;
  options.drain_wait = std::chrono::seconds(settings.drain_wait_s);
  options.holds_upgrade = settings.hold_upgrade;
  options.default_dialect = settings.postgres_version == "17" ? sql::Dialect::k17 : sql::Dialect::k15;
  options.table_ranges = settings.table_ranges == "own" ? kv::TableRanges::kOwn : kv::TableRanges::kShared;
  options.store.joint_entries = settings.commit_ways == "joint" || settings.commit_ways == "both";
  options.parallel_commits = settings.commit_ways == "parallel" || settings.commit_ways == "both";
  options.store.cpus = runtime::ProcessorCount();
  options.store.range_memory_bytes = memory.ranges;
  if (settings.test_scale_model) {
    options.store.gc_interval = 10s;
    options.store.gc_ttl = 1min;
  }
  if (const char* const name = std::getenv("DBSERVER_TEST_PLANT"))
    options.store.planted = kv::PlantedBugByName(name).value_or(kv::PlantedBug::kNone);
  if (settings.test_restless != 0) {
    options.restless_seed = settings.test_restless;
    options.statistics_tick = 500ms;
    options.store.gc_interval = 2s;
    options.store.gc_ttl = 30s;
  }
  return options;
}

// Takes as many as the system allows, if the node needs them.
DescriptorShares TakeDescriptors(uint64_t connections_max) {
  const uint64_t wanted = DescriptorsFor(connections_max) + kSpareStoreFilesMax;
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return ShareDescriptors(wanted, connections_max);
  if (limit.rlim_cur < wanted && limit.rlim_cur < limit.rlim_max) {
    const rlim_t before = std::exchange(limit.rlim_cur, std::min<rlim_t>(wanted, limit.rlim_max));
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0) limit.rlim_cur = before;
  }
  return ShareDescriptors(limit.rlim_cur, connections_max);
}

// They take some 50 MB more (docs/design/performance.md).
bool MayUseHugePages(const MemoryShares& memory) { return memory.all >= uint64_t{512} << 20; }

StatusOr<MemoryShares> TakeMemory(const StartSettings& settings) {
  const MemoryWishes wishes{.all = settings.max_memory_mib,
                            .block_cache = settings.cache_mib,
                            .version_cache = settings.version_cache_mib,
                            .column_cache = settings.column_cache_mib};
  const auto shares = ShareMemory(UsableMemoryBytes(), wishes, DiskBytes(settings.store));
  if (shares && !MayUseHugePages(*shares)) ForgoHugePages();
  if (shares) return *shares;
  return InvalidArgumentError("--max-memory " + std::to_string(*settings.max_memory_mib) +
                              " leaves less than " + std::to_string(kStatementBytesMin >> 20) +
                              " MiB for statements after the caches")
      .WithHint("Give the node more, or less to --cache, --version-cache and --column-cache.");
}

uint64_t DiskReserveBytes(const StartSettings& settings) {
  if (settings.disk_reserve_mib) return *settings.disk_reserve_mib << 20;
  constexpr uint64_t kBytesMin = 64ull << 20;
  constexpr uint64_t kBytesMax = 1ull << 30;
  return std::clamp<uint64_t>(DiskBytes(settings.store) / 20, kBytesMin, kBytesMax);
}

// A process that was killed a moment ago holds its locks until the system has done away with it: who starts the next one at once
// should not be told that the store is in use.
template <class Open>
auto OpenPatiently(const runtime::Context& context, observability::Logger& log, const Open& open) {
  constexpr Duration kPatience = 3s;
  runtime::Runtime& runtime = context.runtime();
  const MonoTime until = runtime.clock().MonoNow() + kPatience;
  for (bool first = true;; first = false) {
    auto opened = open();
    if (opened.ok() || opened.status().code() != Code::kFailedPrecondition || runtime.clock().MonoNow() > until) return opened;
    if (first) log.Info("waiting for the process that holds the store to end", {{"why", opened.status().message()}});
    if (!runtime.scheduler().SleepFor(context, 20ms).ok()) return opened;
  }
}

enum class Ended : uint8_t { kBySignal, kByItself };

// Waits for SIGTERM or SIGINT (drain), or for the node to end by itself (SIGUSR2 from its task).
Ended ServeUntilSignal(server::Node& node, const sigset_t& signals, const std::function<void()>& reload) {
  for (;;) {
    int signal = 0;
    if (sigwait(&signals, &signal) != 0) continue;
    if (signal == SIGHUP) {  // a closed terminal is no reason to stop
      reload();
      continue;
    }
    if (signal == SIGUSR2) return Ended::kByItself;
    TellManager("STOPPING=1");
    node.RequestStop();
    return Ended::kBySignal;
  }
}

// The store's files go to a folder below, which is a store of its own. The witness first: without the engine it would speak of
// the next one.
Status MoveStoreAway(const std::string& folder, observability::Logger& log) {
  std::error_code error;
  std::string to;
  for (int n = 1; to.empty() || std::filesystem::exists(to, error); ++n) to = folder + "/former-" + std::to_string(n);
  std::filesystem::create_directory(to, error);
  for (const char* file : {"/witness", "/engine"}) {
    if (!error && std::filesystem::exists(folder + file, error)) std::filesystem::rename(folder + file, to + file, error);
  }
  if (error) return Status(Code::kInternal, "58030", "moving the outdated store to " + to + ": " + error.message());
  log.Warning("the node goes on with an empty store: the old one was outdated or damaged", {{"kept", to}});
  return OkStatus();
}

// What was freed stays with the allocator for seconds, which is good for speed. Near the limit it goes back at once.
void KeepHeapWithin(const runtime::Context& context, uint64_t bytes_max) {
  const uint64_t near_bytes = bytes_max / 4 * 3;
  while (context.runtime().scheduler().SleepFor(context, 250ms).ok()) {
    uint64_t pages = 0;  // of the process: far cheaper to ask for than the heap's
    std::ifstream("/proc/self/statm") >> pages >> pages;
    if (pages * uint64_t(sysconf(_SC_PAGESIZE)) < near_bytes) continue;
    ForgoHugePages();
    const HeapBytes heap = MeasureHeap();
    if (heap.resident > near_bytes && heap.resident - std::min(heap.in_use, heap.resident) > bytes_max / 16) ReturnFreedMemory();
  }
}

// Beside the node, whose start does not wait for the whole program to be read.
void TendMemory(const runtime::Context& context, const MemoryShares& memory) {
  if (MayUseHugePages(memory)) (void)AskForHugeProgramPages();
  KeepHeapWithin(context, memory.all);
}

void StartUpkeep(runtime::TaskGroup& group, const MemoryShares& memory, storage::Engine& engine) {
  group.Spawn({.name = "memory"}, [&](const runtime::Context& context) {
    TendMemory(context, memory);
    return OkStatus();
  });
  group.Spawn({.name = "engine upkeep"}, [&](const runtime::Context& context) {
    storage::RunEngineUpkeep(context, engine);
    return OkStatus();
  });
}

// `settings` outlive the node.
server::NodeHooks MakeHooks(const StartSettings& settings, storage::Engine& engine, const StoreEncryption& encryption) {
  server::NodeHooks hooks;
  hooks.on_ready = [&](const server::NodeReadyInfo& info) {
    PrintReady(info, settings);
    TellManager("READY=1\nSTATUS=Serving SQL at " + info.sql_address);
  };
  hooks.usage = [&, faults = storage::MapDiskFaults(settings.test_disk)] {
    monitoring::NodeUsage usage = ReadUsage(settings.store);
    if (faults.ok() && (*faults)->free_bytes != 0) usage.disk_free_bytes = (*faults)->free_bytes;
    return usage;
  };
  hooks.lsm = [&] { return storage::ReadLsmStatistics(engine); };
  hooks.post = runtime::WebhookClient{Environment(), feeds::kSinkIsAhead};
  const auto post_json_to = [&](const std::string& url) -> decltype(hooks.post_alert) {
    if (url.empty()) return {};
    return [url, post = hooks.post](const runtime::Context& context, const std::string& json) {
      return post(context, url, {"Content-Type: application/json"}, json);
    };
  };
  hooks.connect = &replication::ConnectWithLibpq;
  hooks.post_alert = post_json_to(settings.alert_webhook);
  hooks.post_traces = post_json_to(settings.trace_collector);
  hooks.on_waiting = [&] {
    if (settings.auto_init) {
      std::printf("Waiting for the other nodes of --join: the cluster is created once all of them are up.\n");
    } else {
      std::printf("Waiting for a cluster: run `dbctl init --host %s` once the nodes are up.\n", settings.rpc_address.c_str());
    }
    std::fflush(stdout);
    TellManager("STATUS=Waiting for a cluster");
  };
  hooks.return_freed_memory = ReturnFreedMemory;
  if (encryption.keys()) hooks.store_key = [keys = encryption.keys()] { return keys->fingerprint(); };
  return hooks;
}

// Null: no TLS.
StatusOr<std::shared_ptr<runtime::Certificates>> TakeCertificates(const StartSettings& settings) {
  RETURN_IF_ERROR(FetchCertificate(settings));
  if (settings.certs.empty()) return std::shared_ptr<runtime::Certificates>();
  auto opened = runtime::Certificates::Open({.folder = settings.certs, .plaintext_too = settings.plaintext_too});
  if (!opened.ok()) return opened.status().Annotate("--certs " + settings.certs);
  return opened;
}

runtime::ThreadsRuntimeOptions MakeRuntimeOptions(const StartSettings& settings,
                                                  std::shared_ptr<runtime::Certificates> certificates,
                                                  std::shared_ptr<runtime::RpcPort> rpc,
                                                  std::shared_ptr<const runtime::StoreKeys> store_keys = nullptr) {
  return {.certificates = std::move(certificates),
          .administrators_may_call = server::AdministrativeMethods(),
          .strangers_may_call = server::MethodsForStrangers(),
          .rpc = std::move(rpc),
          .s3_access_key = settings.s3_access_key,
          .s3_secret_key = settings.s3_secret_key,
          .s3_session_token = settings.s3_session_token,
          .s3_environment = Environment(),
          .s3_instance_metadata = settings.s3_instance_metadata,
          .wall_offset_file = settings.test_clock,
          .compression = std::make_shared<runtime::WireCompression>(),
          .store_keys = std::move(store_keys)};
}

storage::StoreOptions MakeStoreOptions(const StartSettings& settings, const DescriptorShares& descriptors,
                                       const MemoryShares& memory) {
  storage::StoreOptions store;
  store.block_cache_bytes = memory.block_cache;
  store.memtable_bytes = memory.memtables;
  // An open file keeps its properties and the top of its index in memory.
  store.open_files_max = int(std::min(descriptors.store_files, std::max<uint64_t>(512, memory.all >> 18)));
  store.cpus = int(runtime::ProcessorCount());
  if (settings.test_scale_model) store.file_bytes = 4 << 20;
  store.disk_reserve_bytes = DiskReserveBytes(settings);
  store.short_walks = storage::StoreOptions::ShortWalks(settings.test_short_walks);
  return store;
}

// An engine in memory if the store is damaged, and why: the node asks the others for another place, or ends.
StatusOr<std::unique_ptr<storage::Engine>> OpenEngine(const runtime::Context& context, observability::Logger& log,
                                                      const StartSettings& settings, storage::StoreOptions options,
                                                      StoreEncryption& encryption, Status& unreadable) {
  RETURN_IF_ERROR(encryption.Unlock());
  options.keys = encryption.keys();
  // Nodes with the same ranges get the same writes, and with the same memtables would compact at the same moment.
  options.memtable_bytes -= context.runtime().random().Below(options.memtable_bytes / 4 + 1);
  const std::string& folder = settings.store;
  auto engine = OpenPatiently(context, log, [&]() -> StatusOr<std::unique_ptr<storage::Engine>> {
    if (settings.test_disk.empty()) return storage::OpenStore(folder + "/engine", options);
    ASSIGN_OR_RETURN(storage::DiskFaults* const faults, storage::MapDiskFaults(settings.test_disk));
    return storage::OpenStoreOnFaultyDisk(folder + "/engine", options, *faults);
  });
  if (engine.ok()) return engine;
  const Status why = engine.status().Annotate("opening the store " + folder);
  if (why.code() != Code::kDataLoss) return why;
  unreadable = why;
  return std::unique_ptr<storage::Engine>(std::make_unique<storage::MemEngine>());
}

void WarnOfSettings(observability::Logger& log, const StartSettings& settings) {
  if (settings.insecure_listen && !settings.require_login) {
    log.Warning(
        "--insecure-listen: any client without TLS can connect as a superuser, unless authentication rules say "
        "otherwise");
  }
  if (const char* const passphrase = std::getenv("ORRERY_BACKUP_PASSPHRASE"); passphrase && *passphrase != '\0') {
    log.Warning("only dbctl reads ORRERY_BACKUP_PASSPHRASE: in SQL, backups are encrypted only by passphrase_file");
  }
}

void WarnAboutRuns(observability::Logger& log, const Status& status) {
  if (!status.ok()) log.Warning("the first scans will walk over deleted rows", {{"why", status.message()}});
}

enum class Next : uint8_t { kEnd, kStartAnew };

// Returns the exit status.
int ReportStop(observability::Logger& log, const Status& of_node, const Status& of_closing) {
  if (!of_node.ok()) return Fail(of_node);
  if (!of_closing.ok()) return Fail(of_closing.Annotate("closing the store"));
  log.Info("stopped");
  return 0;
}

// One life of the node. Returns the exit status.
int ServeStore(const StartSettings& settings, JoinMode mode, const sigset_t& signals, Next& next) {
  const auto certificates = TakeCertificates(settings);
  if (!certificates.ok()) return Fail(certificates.status());
  StoreEncryption encryption(settings.store, settings.store_key);
  const auto runtime_options =
      MakeRuntimeOptions(settings, *certificates, std::make_shared<runtime::RpcPort>(), encryption.keys());
  auto runtime = runtime::ThreadsRuntime::Create(runtime_options);
  const auto format = observability::ParseLogFormat(settings.log_format);
  const auto level = observability::ParseLogLevel(settings.log_level);
  if (!format.ok() || !level.ok()) return Fail(format.ok() ? level.status() : format.status());
  auto sink = observability::NewStderrSink();
  observability::Logger log(runtime->clock(), *sink, *format, *level);
  const std::unique_ptr<Containment> containment = ContainFailures(log);
  WarnOfSettings(log, settings);
  const DescriptorShares descriptors = TakeDescriptors(settings.max_connections);
  const auto memory = TakeMemory(settings);
  if (!memory.ok()) return Fail(memory.status());
  const WorkLimits work_limits(memory->all, HeapHasSpace);
  const auto first_password = ReadFirstPassword(settings.password_file, runtime->random());
  if (!first_password.ok()) return Fail(first_password.status());
  if (const Status folder = PrepareFolder(runtime->file_system(), settings.store); !folder.ok()) return Fail(folder);
  const runtime::Context root{*runtime};
  auto lock = OpenPatiently(root, log, [&] { return runtime->file_system().Lock(settings.store + "/lock"); });
  if (!lock.ok()) return Fail(lock.status().Annotate("the store " + settings.store + " is in use"));
  Status unreadable;
  auto engine =
      OpenEngine(root, log, settings, MakeStoreOptions(settings, descriptors, *memory), encryption, unreadable);
  if (!engine.ok()) return Fail(engine.status());
  // A quarter of the rows' memory is for those that are scanned.
  const uint64_t row_bytes = memory->version_cache;
  storage::CachedEngine cached(**engine, row_bytes / 4 * 3, row_bytes / 4);
  WarnAboutRuns(log, storage::RestoreDeletedRuns(cached));
  server::NodeOptions options = MakeNodeOptions(settings, mode, descriptors, *memory);
  options.unreadable_store = unreadable;
  options.certificates = *certificates;
  options.rpc = runtime_options.rpc;
  options.compression = runtime_options.compression;
  options.first_password = *first_password;
  auto node =
      server::Node::Create(*runtime, cached, log, std::move(options), MakeHooks(settings, **engine, encryption));
  const auto scope = root.WithCancel();
  Status result;
  auto task = runtime->scheduler().Spawn(scope.context, {.name = "node"}, [&](const runtime::Context& context) {
    result = node->Run(context);
    kill(getpid(), SIGUSR2);
  });
  runtime::TaskGroup upkeep(root, "upkeep");
  StartUpkeep(upkeep, *memory, **engine);
  const Ended ended = ServeUntilSignal(*node, signals, [&] { encryption.Reload(log); });
  task->Join();
  upkeep.Cancel();
  (void)upkeep.Join().ok();
  const bool outdated = ended == Ended::kByItself && node->store_is_outdated();
  const bool waits_for_clock = ended == Ended::kByItself && node->waits_for_clock();
  node.reset();
  WarnAboutRuns(log, storage::SaveDeletedRuns(cached));
  const Status closed = (*engine)->Close();
  if (outdated) {
    if (const Status moved = MoveStoreAway(settings.store, log); !moved.ok()) return Fail(moved);
    next = Next::kStartAnew;
    return 0;
  }
  if (!waits_for_clock || !closed.ok()) return ReportStop(log, result, closed);
  log.Warning("starting again: the node serves once its clock agrees with the others'", {{"cause", result}});
  next = Next::kStartAnew;
  return 0;
}

Status CheckObjectCredentials(const StartSettings& s) {
  if (s.s3_access_key.empty() == s.s3_secret_key.empty()) return OkStatus();
  return InvalidArgumentError("--s3-access-key and --s3-secret-key belong together, and one of them is missing");
}

int Run(StartSettings settings) {
  const JoinMode mode = settings.join.empty() ? JoinMode::kAlone : JoinMode::kJoin;
  if (const Status told = server::CheckTold(settings.cluster); !told.ok()) {
    Fail(told);
    return 2;
  }
  if (const Status addresses = CheckListenAddresses(settings); !addresses.ok()) {
    Fail(addresses);
    return 2;
  }
  if (const Status joining = CheckJoining(settings); !joining.ok()) {
    Fail(joining);
    return 2;
  }
  if (const Status credentials = CheckObjectCredentials(settings); !credentials.ok()) {
    Fail(credentials);
    return 2;
  }
  // Before any thread is made: signals go to the main thread's sigwait alone.
  sigset_t signals;
  sigemptyset(&signals);
  for (const int s : {SIGTERM, SIGINT, SIGHUP, SIGUSR2}) sigaddset(&signals, s);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  if (settings.recovery) {
    const auto certificates = TakeCertificates(settings);
    if (!certificates.ok()) return Fail(certificates.status());
    const auto runtime = runtime::ThreadsRuntime::Create(MakeRuntimeOptions(settings, *certificates, nullptr));
    const StatusOr<bool> starts = ServeRecovery(*runtime, settings, signals);
    if (!starts.ok() || !*starts) return starts.ok() ? 0 : Fail(starts.status());
    settings.cluster.clear();  // it may be the former ID
  }

  for (;;) {
    Next next = Next::kEnd;
    const int status = ServeStore(settings, mode, signals, next);
    if (next == Next::kEnd) return status;
  }
}

void AddHiddenTestOptions(CLI::App& app, StartSettings& s) {
  app.add_option("--test-clock", s.test_clock)->group("");
  app.add_option("--test-disk", s.test_disk)->group("");
  app.add_option("--test-short-walks", s.test_short_walks)->group("")->check(CLI::Range(0, 2));
  app.add_flag("--test-scale-model", s.test_scale_model)->group("");
  app.add_option("--test-restless", s.test_restless)->group("");
}

void AddReceiverOptions(CLI::App& app, StartSettings& s) {
  const auto is_http = [](const std::string& url) {
    return url.empty() || url.starts_with("http://") || url.starts_with("https://") ? ""
                                                                                    : "must be an HTTP or HTTPS URL";
  };
  app.add_option("--alert-webhook", s.alert_webhook, "URL that receives alerts")->check(is_http);
  app.add_option("--trace-collector", s.trace_collector, "OTLP/HTTP URL that receives traced and slow statements")
      ->check(is_http);
}

void AddRedisOptions(CLI::App& app, StartSettings& s) {
  app.add_option("--resp-addr", s.resp_address, "Redis clients connect here (default: nowhere)");
  app.add_option("--resp-namespace", s.resp_namespace,
                 "Table (schema.table) that stores plain Redis keys; see dbctl cache namespace (default: redis.keys, "
                 "created on demand)");
  app.add_flag("--resp-cluster", s.resp_cluster, "Present the nodes to Redis clients as a Redis Cluster");
  s.resp_own_slots = true;
  const auto list_all = [&s](int64_t count) { s.resp_own_slots = count <= 0; };
  app.add_flag_function("--resp-all-slots", list_all, "With --resp-cluster, list the keys of all nodes' slots");
}

}  // namespace

int ExitCode() { return exit_code; }
void SetExitCode(int code) { exit_code = code; }

static void AddMemoryOptions(CLI::App& app, StartSettings& s) {
  app.add_option("--cache", s.cache_mib, "Block cache in MiB (default: an eighth of --max-memory, at least 64)");
  app.add_option("--version-cache", s.version_cache_mib, "Cache of hot rows in MiB (default: a sixth of --max-memory)");
  app.add_option(
      "--column-cache", s.column_cache_mib,
      "Cache of columns and query results in MiB (default: a quarter of the memory that other caches leave)");
  app.add_option("--column-files", s.column_files_mib,
                 "Disk space for the column files of reports in MiB; 0 disables them (default: a tenth of the disk)");
  app.add_option("--max-memory", s.max_memory_mib,
                 "Memory limit in MiB, including caches (default: three quarters of the machine's or container's "
                 "memory)");
  app.add_option_function<size_t>("--cpus", runtime::SetProcessorCount,
                                  "Size the pools of threads for this many CPUs (default: those that it may use)")
      ->check(CLI::Range(1, 1024));
  app.add_option("--drain-wait", s.drain_wait_s, "Seconds that a stopping node waits for repairs that need it")
      ->capture_default_str();
}

static void AddClusterOptions(CLI::App& app, StartSettings& s) {
  app.add_option("--role", s.role, "sql: serve clients and hold no replicas; storage: the reverse; all: both")
      ->check(CLI::IsMember({"all", "sql", "storage"}))
      ->capture_default_str();
  app.add_flag("--recovery", s.recovery, "Serve only dbctl dr, without a login, until it starts the node");
  app.add_flag("--minority-logins", s.minority_logins,
               "Accept logins while this node reaches no majority. A password that was revoked meanwhile still works");
  app.add_flag("--hold-upgrade", s.hold_upgrade, "Keep an older cluster's version until dbctl upgrade finalize");
  app.add_option("--postgres-version", s.postgres_version, "Release of PostgreSQL that new databases behave as")
      ->check(CLI::IsMember({"15", "17"}))
      ->capture_default_str();
  app.add_option("--table-ranges", s.table_ranges, "shared: small tables share a range; own: a range for each")
      ->check(CLI::IsMember({"shared", "own"}))->capture_default_str();
  app.add_option("--commit-ways", s.commit_ways,
                 "Which transactions over several ranges commit in one round trip: joint (one node leads all "
                 "ranges), parallel (several nodes do), both, or two-rounds (none)")
      ->check(CLI::IsMember({"two-rounds", "joint", "parallel", "both"}))->capture_default_str();
}

void AddStartOptions(CLI::App& app, StartSettings& s) {
  app.add_option("--config", s.config,
                 "Configuration file with lines such as `sql-addr = 127.0.0.1:15432`. The command line overrides the "
                 "environment (ORRERY_SQL_ADDR), which overrides the file");
  app.add_option("--store", s.store, "Data directory")->capture_default_str();
  app.add_option("--sql-addr", s.sql_address, "PostgreSQL clients connect here")->capture_default_str();
  app.add_option("--rpc-addr", s.rpc_address, "Other nodes and dbctl connect here")->capture_default_str();
  app.add_option("--http-addr", s.http_address, "The console, health and metrics")->capture_default_str();
  app.add_flag("--no-console", s.no_console, "Serve only health and metrics there");
  app.add_option("--console-host", s.console_hosts, "Further host names of the console")->delimiter(',');
  AddReceiverOptions(app, s);
  AddRedisOptions(app, s);
  app.add_option("--advertise-addr", s.advertise_address,
                 "Host or host:port at which other nodes reach this node (default: --rpc-addr)");
  app.add_flag("--insecure-listen", s.insecure_listen,
               "Allow addresses other than loopback without TLS. Any client can then connect as a superuser, unless "
               "authentication rules prevent it. Use only in trusted networks");
  app.add_flag("--require-login", s.require_login,
               "Require a password from every client, including local ones, and a superuser's login from dbctl. A "
               "certificate replaces a password only with the method cert");
  app.add_option("--certs", s.certs,
                 "Enable TLS with ca.crt, node.crt and node.key in this directory (see dbctl cert)");
  app.add_flag("--plaintext-too", s.plaintext_too,
               "With --certs: also accept connections without TLS, while a cluster migrates to TLS");
  app.add_option("--token", s.token, "With --join: obtain this node's certificate (see dbctl token create)");
  app.add_option("--password-file", s.password_file,
                 "File that contains the initial password of postgres (default: ORRERY_PASSWORD)");
  app.add_option("--audit-log", s.audit_log, "Audit log file, or log to use the node's log");
  app.add_option("--audit", s.audit_classes, "Classes of events to audit, separated by commas")
      ->capture_default_str();
  app.add_option("--join", s.join, "Addresses (rpc) of the cluster's nodes")->delimiter(',');
  app.add_flag("--auto-init", s.auto_init,
               "Initialize a cluster automatically when all nodes of --join are up. All nodes need the same --join");
  app.add_option("--cluster", s.cluster, "Name or ID of the only cluster that this node may create or join");
  app.add_option("--locality", s.locality,
                 "Location of this node, such as region=eu,az=a. Replicas are spread over locations");
  app.add_option("--log-format", s.log_format, "text or json")->capture_default_str();
  app.add_option("--log-level", s.log_level, "debug, info, warning, error or off")->capture_default_str();
  app.add_option("--s3-access-key", s.s3_access_key, "S3 access key of this node (default: AWS_ACCESS_KEY_ID)");
  app.add_option("--s3-secret-key", s.s3_secret_key,
                 "S3 secret key. Prefer the configuration file or the environment, because other users can see a "
                 "command line");
  app.add_option("--s3-session-token", s.s3_session_token, "S3 session token, for temporary credentials");
  app.add_flag("--s3-instance-metadata", s.s3_instance_metadata,
               "Use the EC2 instance metadata service if there is no other source of S3 credentials");
  AddEncryptionOptions(app, s.store_key);
  AddMemoryOptions(app, s);
  app.add_option("--disk-reserve", s.disk_reserve_mib,
                 "Disk space in MiB that new data may not use (default: a twentieth of the disk, 64 to 1024)");
  app.add_option("--max-clock-offset", s.max_clock_offset_ms,
                 "Maximum clock offset between nodes, in ms")->capture_default_str();
  app.add_option("--range-size", s.range_mib, "Ranges larger than this are split, in MiB")->capture_default_str();
  app.add_option("--repair-delay", s.repair_delay_s,
                 "Seconds after which an unreachable node's replicas are rebuilt on other nodes; use the same value "
                 "on all nodes")
      ->capture_default_str();
  app.add_option("--audit-interval", s.audit_interval_min, "Minutes between the rounds of the standing audit; 0: never")
      ->capture_default_str();
  AddClusterOptions(app, s);
  AddHiddenTestOptions(app, s);
  app.add_option("--max-connections", s.max_connections, "Maximum number of SQL sessions")->capture_default_str();
}

namespace {

// After the command line, the environment and the file. Nothing: a mistake, which has been told.
std::optional<std::vector<Setting>> TakeSettings(CLI::App& command) {
  auto taken = Configure(command, Environment());
  if (taken.ok()) return std::move(*taken);
  Fail(taken.status());
  return std::nullopt;
}

}  // namespace

void AddConfigCommand(CLI::App& app) {
  auto settings = std::make_shared<StartSettings>();
  auto format = std::make_shared<std::string>("table");
  auto* config = app.add_subcommand("config", "Show the effective value and the source of each option");
  AddStartOptions(*config, *settings);
  config->add_option("--format", *format, "table or json")->check(CLI::IsMember({"table", "json"}))->group(kNoSettings);
  config->callback([config, settings, format] {
    const auto taken = TakeSettings(*config);
    if (taken) std::fputs((*format == "json" ? SettingsJson(*taken) : SettingsTable(*taken)).c_str(), stdout);
    SetExitCode(taken ? 0 : 2);
  });
}

void AddStartCommand(CLI::App& app) {
  auto settings = std::make_shared<StartSettings>();
  auto* start = app.add_subcommand("start", "Start a node; without --join, a single-node cluster");
  start->footer(
      "Examples:\n  dbserver start --store /data/orrery\n  dbserver start --config /etc/orrery/dbserver.conf");
  AddStartOptions(*start, *settings);
  start->callback([settings, start] {
    if (!TakeSettings(*start)) return SetExitCode(2);
    SetExitCode(Run(*settings));
  });
}

int RunSingleNode(CLI::App& app, const StartSettings& settings) { return TakeSettings(app) ? Run(settings) : 2; }

void AddVersionCommand(CLI::App& app, const char* program) {
  app.set_version_flag("--version", std::string(program) + " " + VersionText());
  auto json = std::make_shared<std::string>("text");
  auto* version = app.add_subcommand("version", "Print version and commit");
  version->add_option("--format", *json, "text or json")->check(CLI::IsMember({"text", "json"}));
  version->callback([json, program] {
    if (*json == "json") {
      std::printf("{\"program\": \"%s\", \"version\": \"%s\", \"commit\": \"%s\"}\n", program, ReleaseNumber(),
                  SourceCommit());
    } else {
      std::printf("%s %s\n", program, VersionText().c_str());
    }
  });
}

}  // namespace orrery::cli
