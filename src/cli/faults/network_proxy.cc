#include "cli/faults/network_proxy.h"

#include <arpa/inet.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "absl/strings/str_format.h"
#include "cli/faults/interruptible.h"

namespace orrery::cli {
namespace {

// An IPv4 address and its port as /proc/net/tcp shows them.
std::string ProcAddress(const std::string& address) {
  const size_t colon = address.rfind(':');
  return absl::StrFormat("%08X:%04X", inet_addr(address.substr(0, colon).c_str()),
                         std::stoi(address.substr(colon + 1)));
}

// The target of the links in /proc/PID/fd to the socket with these two ends; empty if there is none.
std::string FindSocket(const std::string& ends) {
  constexpr int kInodeField = 10;
  std::ifstream table("/proc/net/tcp");
  for (std::string line; std::getline(table, line);) {
    if (line.find(ends) == std::string::npos) continue;
    std::istringstream fields(line);
    std::string field;
    for (int i = 0; i < kInodeField; ++i) fields >> field;
    return "socket:[" + field + "]";
  }
  return "";
}

bool HasOpen(pid_t pid, const std::string& target) {
  std::error_code error;
  for (std::filesystem::directory_iterator file(absl::StrFormat("/proc/%d/fd", pid), error), end; !error && file != end;
       file.increment(error)) {
    if (std::error_code closed; std::filesystem::read_symlink(file->path(), closed) == target) return true;
  }
  return false;
}

}  // namespace

NetworkProxy::~NetworkProxy() {
  tasks_.Cancel();
  (void)tasks_.Join();
}

StatusOr<std::string> NetworkProxy::Expose(int node, const std::string& address) {
  runtime::Network& network = tasks_.context().runtime().network();
  ASSIGN_OR_RETURN(auto listener, network.Listen(address.substr(0, address.rfind(':')) + ":0"));
  const runtime::MutexLock lock(mutex_);
  exposed_[node] = listener->address();
  tasks_.Spawn({}, [this, node, address, listener = std::move(listener)](const runtime::Context& context) {
    runtime::TaskGroup relays(context, "relay");
    for (auto caller = listener->Accept(context); caller.ok(); caller = listener->Accept(context)) {
      relays.Spawn({}, [&, stream = std::move(*caller)](const runtime::Context& relay) {
        Relay(relay, *stream, node, address);
        return OkStatus();
      });
    }
    return relays.Join();
  });
  return exposed_[node];
}

void NetworkProxy::SetProcess(int node, pid_t pid) {
  const runtime::MutexLock lock(mutex_);
  processes_[node] = pid;
}

void NetworkProxy::Cut(std::set<Link> links) {
  const runtime::MutexLock lock(mutex_);
  cut_ = std::move(links);
  holding_.clear();
  healed_.NotifyAll();
}

void NetworkProxy::Delay(Duration delay) {
  delay_ = delay;
  delayed_bytes_ = 0;
}

size_t NetworkProxy::links_holding_data() {
  const runtime::MutexLock lock(mutex_);
  return holding_.size();
}

// All nodes connect from the same address, so the caller is the one that owns the socket. 0 if none does.
int NetworkProxy::FindCaller(const std::string& peer, int callee) {
  constexpr int kAttemptsMax = 3;  // the table may skip an entry while it changes
  std::map<int, pid_t> processes;
  std::string ends;
  {
    const runtime::MutexLock lock(mutex_);
    processes = processes_;
    ends = ProcAddress(peer) + " " + ProcAddress(exposed_[callee]);
  }
  std::string target;
  for (int attempt = 0; attempt < kAttemptsMax && target.empty(); ++attempt) target = FindSocket(ends);
  for (const auto& [node, pid] : processes) {
    if (pid != 0 && !target.empty() && HasOpen(pid, target)) return node;
  }
  return 0;
}

void NetworkProxy::Relay(const runtime::Context& context, runtime::ByteStream& caller, int node,
                         const std::string& address) {
  const auto callee = context.runtime().network().Connect(context, address);
  const int source = callee.ok() ? FindCaller(caller.peer(), node) : 0;
  if (source == 0) return;
  const auto responses =
      context.runtime().scheduler().Spawn(context, {.name = "relay"}, [&](const runtime::Context& c) {
        Pump(c, {node, source}, **callee, caller);
      });
  Pump(context, {source, node}, caller, **callee);
  responses->Join();
}

void NetworkProxy::Pump(const runtime::Context& context, Link link, runtime::ByteStream& from,
                        runtime::ByteStream& to) {
  char buffer[64 << 10];
  for (;;) {
    const StatusOr<size_t> read = from.Read(context, buffer, sizeof buffer);
    const size_t size = read.ok() ? *read : 0;
    if (!Traverse(context, link, size).ok() || size == 0 || !to.Write(context, {buffer, size}).ok()) break;
  }
  to.Close();
}

Status NetworkProxy::Traverse(const runtime::Context& context, Link link, size_t bytes) {
  if (const Duration delay = delay_; delay > 0s) {
    delayed_bytes_ += bytes;
    RETURN_IF_ERROR(Pause(context, delay));
  }
  const runtime::MutexLock lock(mutex_);
  if (bytes > 0 && cut_.contains(link)) holding_.insert(link);
  return WaitUntil(context, mutex_, healed_, [&] { return !cut_.contains(link); });
}

}  // namespace orrery::cli
