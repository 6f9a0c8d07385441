// NetworkProxy relays all TCP connections between the nodes of a local cluster, and can cut or delay each direction
// between two of them without privileges. A cut link holds its bytes back until it heals, which is what packet loss
// looks like to a user of TCP. Thread-safe, except that only the owner calls Expose.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "orrery/runtime/runtime.h"

namespace orrery::cli {

class NetworkProxy {
 public:
  using Link = std::pair<int, int>;  // from one node to another

  explicit NetworkProxy(const runtime::Context& context) : tasks_(context, "proxy") {}
  ~NetworkProxy();

  // Returns an address on the same host that leads to `address`, for the node to advertise.
  StatusOr<std::string> Expose(int node, const std::string& address);
  // Identifies the connections that the node opens. 0: the node has no process.
  void SetProcess(int node, pid_t pid);

  // Each replaces the previous setting.
  void Cut(std::set<Link> links);
  void Delay(Duration delay);
  // At this interval, breaks a caller's connection and delivers its KV request up to two seconds later. Zero: never.
  void MakeRequestsLate(Duration interval);
  // Since the last call of the respective function.
  uint64_t late_requests() const { return late_requests_; }
  size_t links_holding_data();
  uint64_t delayed_bytes() const { return delayed_bytes_; }

 private:
  struct Route {
    std::string ends;  // the caller's address and ours, as the kernel's socket table shows them
    int callee = 0;
    std::atomic<int> caller{0};  // determined only when a link is cut, because that is slow
  };
  enum class Flow : uint8_t { kToCallee, kToCaller };

  void Relay(const runtime::Context& context, Route& route, runtime::ByteStream& caller, const std::string& address);
  Status Traverse(const runtime::Context& context, Route& route, Flow flow, size_t bytes);
  bool IsLateRequestDue(const runtime::Context& context);
  Status DeliverLate(const runtime::Context& context, runtime::ByteStream& callee, std::string_view request);
  int FindCaller(const runtime::Context& context, const std::string& ends);

  std::atomic<Duration> delay_{Duration(0)};
  std::atomic<uint64_t> delayed_bytes_{0};
  std::atomic<Duration> late_interval_{Duration(0)};
  std::atomic<int64_t> last_late_period_{0};
  std::atomic<uint64_t> late_requests_{0};
  runtime::Mutex mutex_{"network_proxy"};
  runtime::CondVar healed_;
  std::set<Link> cut_ ABSL_GUARDED_BY(mutex_);
  std::set<Link> holding_ ABSL_GUARDED_BY(mutex_);
  runtime::CondVar scanned_;
  bool is_scanning_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t scans_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<int, pid_t> processes_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, int> callers_ ABSL_GUARDED_BY(mutex_);  // a cache, by Route::ends
  runtime::TaskGroup tasks_;
};

}  // namespace orrery::cli
