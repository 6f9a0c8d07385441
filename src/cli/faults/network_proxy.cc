#include "cli/faults/network_proxy.h"

#include <arpa/inet.h>

#include <filesystem>
#include <fstream>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "cli/faults/interruptible.h"
#include "orrery/base/ignore_error.h"
#include "runtime/threads/rpc/lane_wire.h"

namespace orrery::cli {
namespace {

// An IPv4 address and its port as /proc/net/tcp shows them.
std::string ProcAddress(const std::string& address) {
  const size_t colon = address.rfind(':');
  return absl::StrFormat("%08X:%04X", inet_addr(address.substr(0, colon).c_str()),
                         std::stoi(address.substr(colon + 1)));
}

// The node that owns each TCP socket of these processes, by the socket's two ends.
std::map<std::string, int> ListSockets(const std::map<int, pid_t>& processes) {
  constexpr size_t kInodeField = 9;
  constexpr size_t kAddressLength = 13;  // also the end of an IPv4-mapped IPv6 address, which gRPC uses
  std::map<std::string, int> owners;
  for (const auto& [node, pid] : processes) {
    std::error_code error;
    std::filesystem::directory_iterator file(absl::StrFormat("/proc/%d/fd", pid), error);
    for (std::error_code closed; !error && file != end(file); file.increment(error)) {
      owners[std::filesystem::read_symlink(file->path(), closed)] = node;
    }
  }
  std::map<std::string, int> sockets;
  for (const char* path : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream table(path);
    for (std::string line; std::getline(table, line);) {
      if (line.find(" 01 ") == std::string::npos) continue;  // not established
      const std::vector<std::string> fields = absl::StrSplit(line, ' ', absl::SkipEmpty());
      const auto owner =
          fields.size() > kInodeField ? owners.find("socket:[" + fields[kInodeField] + "]") : owners.end();
      const auto address = [&](size_t i) { return fields[i].substr(fields[i].size() - kAddressLength); };
      if (owner != owners.end()) sockets[address(1) + address(2)] = owner->second;
    }
  }
  return sockets;
}

}  // namespace

NetworkProxy::~NetworkProxy() {
  tasks_.Cancel();
  IgnoreError(tasks_.Join(), "the tasks were cancelled");
}

StatusOr<std::string> NetworkProxy::Expose(int node, const std::string& address) {
  runtime::Network& network = tasks_.context().runtime().network();
  ASSIGN_OR_RETURN(auto listener, network.Listen(address.substr(0, address.rfind(':')) + ":0"));
  std::string exposed = listener->address();
  tasks_.Spawn({}, [this, node, address, listener = std::move(listener)](const runtime::Context& context) {
    runtime::TaskGroup relays(context, "relay");
    for (auto caller = listener->Accept(context); caller.ok(); caller = listener->Accept(context)) {
      relays.Spawn({}, [&, stream = std::move(*caller)](const runtime::Context& relay) {
        Route route{ProcAddress(stream->peer()) + ProcAddress(listener->address()), node};
        Relay(relay, route, *stream, address);
        return OkStatus();
      });
    }
    return relays.Join();
  });
  return exposed;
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

void NetworkProxy::MakeRequestsLate(Duration interval) {
  late_interval_ = interval;
  late_requests_ = 0;
}

bool NetworkProxy::IsLateRequestDue(const runtime::Context& context) {
  const Duration interval = late_interval_;
  if (interval == 0s) return false;
  const int64_t period = context.runtime().clock().MonoNow().ns / interval.count();
  return last_late_period_.exchange(period) != period;
}

Status NetworkProxy::DeliverLate(const runtime::Context& context, runtime::ByteStream& callee,
                                 std::string_view request) {
  RETURN_IF_ERROR(Pause(context, Duration(2s) / (1 << context.runtime().random().Below(10))));
  RETURN_IF_ERROR(callee.Write(context, request));
  return Pause(context, 500ms);  // closing the connection would cancel the request
}

size_t NetworkProxy::links_holding_data() {
  const runtime::MutexLock lock(mutex_);
  return holding_.size();
}

// All nodes connect from the same address, so the caller is the one that owns the socket. 0 if none does.
// Concurrent lookups share their scans, so that a flood of new connections does not stall the intact links.
int NetworkProxy::FindCaller(const runtime::Context& context, const std::string& ends) {
  constexpr uint64_t kScansMax = 2;  // the table may skip an entry while it changes
  const runtime::MutexLock lock(mutex_);
  for (const uint64_t last = scans_ + is_scanning_ + kScansMax; scans_ < last && !callers_.contains(ends);) {
    if (std::exchange(is_scanning_, true)) {
      if (!scanned_.Wait(context, mutex_).ok()) return 0;
      continue;
    }
    const std::map<int, pid_t> processes = processes_;
    mutex_.Unlock();
    std::map<std::string, int> sockets = ListSockets(processes);
    mutex_.Lock();
    callers_ = std::move(sockets);
    is_scanning_ = false;
    ++scans_;
    scanned_.NotifyAll();
  }
  return callers_[ends];
}

void NetworkProxy::Relay(const runtime::Context& context, Route& route, runtime::ByteStream& caller,
                         const std::string& address) {
  const auto pump = [&](Flow flow, runtime::ByteStream& from, runtime::ByteStream& to) {
    char buffer[64 << 10];
    for (bool carries_calls = false;;) {
      const StatusOr<size_t> read = from.Read(context, buffer, sizeof buffer);
      const size_t size = read.ok() ? *read : 0;
      if (!Traverse(context, route, flow, size).ok() || size == 0) break;
      const std::string_view bytes(buffer, size);
      if (carries_calls && IsLateRequestDue(context)) {
        from.Close();
        if (DeliverLate(context, to, bytes).ok()) ++late_requests_;
        break;
      }
      carries_calls = carries_calls || bytes.starts_with(runtime::kCallLanePreface);
      if (!to.Write(context, bytes).ok()) break;
    }
    to.Close();
  };
  if (const auto callee = context.runtime().network().Connect(context, address); callee.ok()) {
    const auto responses = context.runtime().scheduler().Spawn(
        context, {.name = "relay"}, [&](const runtime::Context&) { pump(Flow::kToCaller, **callee, caller); });
    pump(Flow::kToCallee, caller, **callee);
    responses->Join();
  }
  const runtime::MutexLock lock(mutex_);
  callers_.erase(route.ends);
}

Status NetworkProxy::Traverse(const runtime::Context& context, Route& route, Flow flow, size_t bytes) {
  if (const Duration delay = delay_; delay > 0s) {
    delayed_bytes_ += bytes;
    RETURN_IF_ERROR(Pause(context, delay));
  }
  if (const runtime::MutexLock lock(mutex_); cut_.empty()) return OkStatus();
  if (route.caller == 0 && bytes > 0) route.caller = FindCaller(context, route.ends);
  const int caller = route.caller;
  if (caller == 0) return UnavailableError("the connection is closed");
  const Link link = flow == Flow::kToCallee ? Link(caller, route.callee) : Link(route.callee, caller);
  const runtime::MutexLock lock(mutex_);
  if (bytes > 0 && cut_.contains(link)) holding_.insert(link);
  return WaitUntil(context, mutex_, healed_,
                   [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !cut_.contains(link); });
}

}  // namespace orrery::cli
