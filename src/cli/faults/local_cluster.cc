#include "cli/faults/local_cluster.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cli/configuration.h"
#include "cli/faults/interruptible.h"
#include "orrery/kv/api/keys.h"

namespace orrery::cli {
namespace {

constexpr Duration kClusterPatience = 120s;
constexpr size_t kReplicasPerRange = 3;

std::vector<char*> NullTerminated(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  return pointers;
}

StatusOr<pid_t> SpawnChild(std::vector<std::string> command, const std::string& log) {
  // The settings of the user's own nodes must not reach these, except for two that select what is tested.
  std::vector<std::string> variables = Environment();
  std::erase_if(variables, [](const std::string& v) {
    if (v.starts_with("ORRERY_ENCRYPTION_KEY_") || v.starts_with("ORRERY_CPUS=")) return false;
    return v.starts_with("ORRERY_") || v.starts_with("NOTIFY_");
  });
  const std::vector<char*> arguments = NullTerminated(command);
  const std::vector<char*> environment = NullTerminated(variables);
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child < 0) return ResourceExhaustedError("cannot start " + command[0]);
  if (child > 0) return child;
  const int output = open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  // In its own process group, the child does not receive the terminal's Ctrl-C.
  if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent && setpgid(0, 0) == 0 &&
      dup2(output, STDOUT_FILENO) >= 0 && dup2(output, STDERR_FILENO) >= 0) {
    execve(arguments[0], arguments.data(), environment.data());
  }
  _exit(127);
}

}  // namespace

StatusOr<std::string> CreateOutputDirectory(const std::string& wanted, const std::string& prefix) {
  for (int number = 1;; ++number) {
    std::string path = wanted.empty() ? prefix + std::to_string(number) : wanted;
    std::error_code error;
    if (std::filesystem::create_directory(path, error)) return path;
    if (!error && wanted.empty()) continue;
    return InvalidArgumentError("cannot create " + path + ": " + (error ? error.message() : "it already exists"))
        .WithHint("Specify a new directory with --output.");
  }
}

Status RunProgram(const runtime::Context& context, std::vector<std::string> command, const std::string& log) {
  ASSIGN_OR_RETURN(const pid_t child, SpawnChild(std::move(command), log));
  int status = 0;
  while (waitpid(child, &status, WNOHANG) == 0) {
    if (!Pause(context, 10ms).ok()) kill(child, SIGKILL);
  }
  return status == 0 ? OkStatus() : InternalError("the command failed; see " + log);
}

void RemoveStores(const LocalClusterOptions& options) {
  std::error_code ignored;
  for (int node = 1; node <= options.nodes + 1; ++node) {
    for (const char* name : {"/store", "/clock", "/disk"}) {
      std::filesystem::remove_all(absl::StrCat(options.directory, "/node", node, name), ignored);
    }
  }
}

LocalCluster::LocalCluster(const runtime::Context& context, LocalClusterOptions options)
    : context_(context), options_(std::move(options)), network_(context) {}

Status LocalCluster::Launch() {
  if (access(options_.program.c_str(), X_OK) != 0) {
    return NotFoundError("cannot run " + options_.program).WithHint("Specify the path of dbserver with --dbserver.");
  }
  // On an address of its own, a node's ports stay free while it is down.
  runtime::Random& random = context_.runtime().random();
  const uint64_t second_byte = 1 + random.Below(254);
  const std::string subnet = absl::StrCat("127.", second_byte, ".", random.Below(256), ".");
  for (int node = 1; node <= spare(); ++node) RETURN_IF_ERROR(Provision(node, absl::StrCat(subnet, node)));
  for (int node = 1; node <= size(); ++node) RETURN_IF_ERROR(Start(node));
  return Await("the first node",
               [&] { return QueryOnce(context_.WithTimeout(10s), EndpointOf(1), "SELECT 1").status(); });
}

Status LocalCluster::Create() {
  RETURN_IF_ERROR(Launch());
  RETURN_IF_ERROR(Await("the new cluster", [&] {
    return QueryOnce(context_.WithTimeout(10s), EndpointOf(1), "CREATE TABLE IF NOT EXISTS probes (node int)").status();
  }));
  return AwaitRecovery();
}

Status LocalCluster::Provision(int node, const std::string& host) {
  Node& slot = nodes_[node];
  std::vector<std::unique_ptr<runtime::Listener>> reservations;
  for (std::string* address : {&slot.sql, &slot.rpc, &slot.http, &slot.redis}) {
    ASSIGN_OR_RETURN(reservations.emplace_back(), context_.runtime().network().Listen(host + ":0"));
    *address = reservations.back()->address();
  }
  ASSIGN_OR_RETURN(slot.advertised, network_.Expose(node, slot.rpc));
  RETURN_IF_ERROR(context_.runtime().file_system().CreateFolder(DirectoryOf(node)));
  std::ofstream(DirectoryOf(node) + "/clock") << std::string(sizeof(int64_t), '\0');
  std::ofstream(DirectoryOf(node) + "/disk") << std::string(sizeof(storage::DiskFaults), '\0');
  ASSIGN_OR_RETURN(slot.disk, storage::MapDiskFaults(DirectoryOf(node) + "/disk"));
  return OkStatus();
}

Endpoint LocalCluster::EndpointOf(int node) const {
  const Node& slot = nodes_.at(node);
  // The parameters override libpq's environment variables, which could lead to another server.
  return {.url = "postgresql://postgres@" + slot.sql +
                 "/postgres?sslmode=disable&gssencmode=disable&options=&hostaddr=" +
                 slot.sql.substr(0, slot.sql.rfind(':')),
          .redis_address = slot.redis};
}

Status LocalCluster::AwaitRefusal(int node, std::string_view reason) {
  const runtime::Context limited = context_.WithTimeout(kClusterPatience);
  int status = 0;
  while (!Reap(node, WNOHANG, status)) RETURN_IF_ERROR(Pause(limited, 10ms).Annotate("a lost node was not refused"));
  ASSIGN_OR_RETURN(const std::string log, context_.runtime().file_system().ReadFile(DirectoryOf(node) + "/log"));
  return WIFEXITED(status) && log.find(reason) != std::string::npos ? OkStatus() : UnexpectedEnd(node, status);
}

Status LocalCluster::Start(int node, const std::vector<std::string>& more_options) {
  Node& slot = nodes_.at(node);
  ORRERY_ASSERT(slot.pid == 0, "a node has one process");
  const std::string directory = DirectoryOf(node);
  std::vector<std::string> command = {options_.program,
                                      "start",
                                      "--store=" + StoreOf(node),
                                      "--sql-addr=" + slot.sql,
                                      "--rpc-addr=" + slot.rpc,
                                      "--http-addr=" + slot.http,
                                      "--resp-addr=" + slot.redis,
                                      "--advertise-addr=" + slot.advertised,
                                      "--test-clock=" + directory + "/clock",
                                      "--test-disk=" + directory + "/disk",
                                      "--max-memory=768",
                                      "--disk-reserve=64"};
  const bool is_alone = size() == 1 && node == 1;
  for (int other = 1; other <= size() && !is_alone; ++other) command.push_back("--join=" + nodes_.at(other).advertised);
  command.push_back(absl::StrCat("--locality=region=z", node % LocalClusterOptions::kZones));
  command.insert(command.end(), more_options.begin(), more_options.end());
  if (node != spare() && !is_alone) command.emplace_back("--auto-init");
  ASSIGN_OR_RETURN(slot.pid, SpawnChild(std::move(command), directory + "/log"));
  network_.SetProcess(node, slot.pid);
  return OkStatus();
}

void LocalCluster::Signal(int node, int signal) {
  if (const pid_t pid = nodes_.at(node).pid; pid > 0) kill(pid, signal);
}

bool LocalCluster::IsPaused(int node) const {
  siginfo_t info{};
  return waitid(P_PID, nodes_.at(node).pid, &info, WSTOPPED | WNOHANG | WNOWAIT) == 0 && info.si_pid != 0;
}

bool LocalCluster::Reap(int node, int options, int& status) {
  pid_t& pid = nodes_.at(node).pid;
  if (pid != 0 && waitpid(pid, &status, options) == 0) return false;
  pid = 0;
  network_.SetProcess(node, 0);
  return true;
}

Status LocalCluster::UnexpectedEnd(int node, int status) const {
  const std::string how = WIFSIGNALED(status) ? absl::StrCat("signal ", WTERMSIG(status))
                                              : absl::StrCat("exit status ", WEXITSTATUS(status));
  return InternalError(absl::StrCat("node ", node, " ended with ", how, "; see ", DirectoryOf(node), "/log"));
}

Status LocalCluster::Stop(const std::vector<int>& nodes, int signal) {
  for (const int node : nodes) Signal(node, signal);
  const runtime::Context limited = context_.WithTimeout(kClusterPatience);
  for (const int node : nodes) {
    int status = 0;
    while (!Reap(node, WNOHANG, status)) RETURN_IF_ERROR(Pause(limited, 10ms).Annotate("stopping a node"));
    const bool is_expected = signal == SIGKILL ? WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL : status == 0;
    if (!is_expected) return UnexpectedEnd(node, status);
  }
  return OkStatus();
}

void LocalCluster::KillAll() {
  for (const auto& [node, slot] : nodes_) Signal(node, SIGKILL);
  int status = 0;
  for (const auto& [node, slot] : nodes_) Reap(node, 0, status);
}

Status LocalCluster::SetClockOffset(int node, Duration offset) {
  const int64_t nanoseconds = offset.count();
  std::fstream file(DirectoryOf(node) + "/clock");  // not truncated, because the node has mapped it
  file.write(reinterpret_cast<const char*>(&nanoseconds), sizeof nanoseconds).flush();
  return file ? OkStatus() : InternalError("cannot write to " + DirectoryOf(node));
}

Status LocalCluster::RemoveStore(int node) {
  std::error_code error;
  std::filesystem::remove_all(StoreOf(node), error);
  return error ? InternalError("removing " + StoreOf(node) + ": " + error.message()) : OkStatus();
}

StatusOr<std::string> LocalCluster::Call(int node, runtime::Method method, const std::string& request,
                                         Duration timeout) {
  return context_.runtime().transport().CallAddress(context_.WithTimeout(timeout), nodes_.at(node).rpc, method,
                                                    request);
}

StatusOr<server::NodeReport> LocalCluster::ReportOf(int node) {
  const server::StatusRequest request{.scope = server::StatusScope::kNode, .with_ranges = 1};
  ASSIGN_OR_RETURN(const std::string bytes, Call(node, runtime::Method::kStoreStatus, wire::Encode(request)));
  server::StatusResponse response;
  RETURN_IF_ERROR(wire::Decode(bytes, response));
  if (response.nodes.empty()) return UnavailableError(absl::StrCat("node ", node, " is starting"));
  return std::move(response.nodes[0]);
}

Status LocalCluster::Probe(int node) {
  const std::string insert = absl::StrCat("INSERT INTO probes VALUES (", node, ")");
  return QueryOnce(context_.WithTimeout(5s), EndpointOf(node), insert).status().Annotate(absl::StrCat("node ", node));
}

Status LocalCluster::Await(const std::string& what, const std::function<Status()>& attempt) {
  const MonoTime latest = NowOf(context_) + 5 * kClusterPatience;
  MonoTime deadline = latest;
  std::set<std::string> obstacles;
  for (;;) {
    for (const auto& [node, slot] : nodes_) {
      if (int status = 0; slot.pid != 0 && Reap(node, WNOHANG, status)) return UnexpectedEnd(node, status);
    }
    const Status status = attempt();
    if (obstacles.emplace(status.message()).second) deadline = std::min(latest, NowOf(context_) + kClusterPatience);
    if (status.ok() || NowOf(context_) > deadline) return status.Annotate("timed out waiting for " + what);
    RETURN_IF_ERROR(Pause(context_, 200ms));
  }
}

Status LocalCluster::CheckReplication() {
  std::map<std::string, kv::RangeDescriptor> ranges;  // the newest descriptor for each start key
  std::set<std::pair<RangeId, NodeId>> present;
  std::map<NodeId, int> zones;
  for (int node = 1; node <= size(); ++node) {
    ASSIGN_OR_RETURN(const server::NodeReport report, ReportOf(node));
    if (report.ready == 0 || report.damaged_replicas > 0) {
      const std::string why = report.conditions.empty() ? "" : ": " + report.conditions[0].reason;
      return UnavailableError(absl::StrCat("node ", node, " is not ready", why));
    }
    zones[report.node.node] = node % LocalClusterOptions::kZones;
    for (const server::RangeReport& replica : report.ranges) {
      if (replica.descriptor.end.empty()) continue;  // awaits its first snapshot
      present.emplace(replica.descriptor.range, report.node.node);
      kv::RangeDescriptor& newest = ranges[replica.descriptor.start];
      if (replica.descriptor.generation >= newest.generation) newest = replica.descriptor;
    }
  }
  for (std::string key; key != kv::kMaxKey; key = ranges[key].end) {
    const kv::RangeDescriptor& range = ranges[key];
    size_t voters = 0;
    size_t running = 0;
    std::array<size_t, LocalClusterOptions::kZones> by_zone{};
    for (const kv::ReplicaDescriptor& replica : range.replicas) {
      if (!replica.votes()) continue;
      ++voters;
      ++by_zone[zones[replica.node]];
      running += present.contains({range.range, replica.node});
    }
    if (running >= kReplicasPerRange && running == voters && std::ranges::max(by_zone) * 2 < voters) continue;
    return UnavailableError(absl::StrCat("range ", range.range.value(), " has ", running, " of ", voters, " replicas, ",
                                         std::ranges::max(by_zone), " in one zone"));
  }
  return OkStatus();
}

Status LocalCluster::AwaitRecovery() {
  return Await("the cluster to recover", [&]() -> Status {
    RETURN_IF_ERROR(CheckReplication());
    for (int node = 1; node <= size(); ++node) RETURN_IF_ERROR(Probe(node));
    return OkStatus();
  });
}

}  // namespace orrery::cli
