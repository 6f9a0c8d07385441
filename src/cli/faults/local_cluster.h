// LocalCluster runs dbserver processes on loopback addresses, with a proxy between them and a clock and a disk that can
// be manipulated. It signals only its own children and writes only below its directory (H10). The kernel kills the
// children when the thread that started them ends, so only the main thread may use this class.
//
// Nodes are numbered from 1. A node keeps its number and addresses when it loses its store and gets a new node ID.
#pragma once

#include <sys/types.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cli/faults/network_proxy.h"
#include "cli/faults/server_connection.h"
#include "orrery/server/admin_messages.h"
#include "orrery/storage/engine/faulty_disk.h"

namespace orrery::cli {

struct LocalClusterOptions {
  std::string program;
  std::string directory;
  int nodes = 5;
  static constexpr int kZones = 3;  // node n is in zone z(n % 3)
};

// The directory must be new, because files in it are deleted and corrupted. If `wanted` is empty, it is numbered.
StatusOr<std::string> CreateOutputDirectory(const std::string& wanted, const std::string& prefix);

// Runs the command to its end, with its output appended to `log`. Fails unless it exits with status 0.
Status RunProgram(const runtime::Context& context, std::vector<std::string> command, const std::string& log);

// Deletes the stores of a cluster that has stopped. The logs remain.
void RemoveStores(const LocalClusterOptions& options);

class LocalCluster {
 public:
  LocalCluster(const runtime::Context& context, LocalClusterOptions options);
  ~LocalCluster() { KillAll(); }

  // Starts all nodes but the spare, and waits until they serve.
  Status Create();
  // Like Create, but waits only for the first node and leaves the database empty.
  Status Launch();
  int size() const { return options_.nodes; }
  int spare() const { return options_.nodes + 1; }
  const runtime::Context& context() const { return context_; }
  Endpoint EndpointOf(int node) const;
  std::string StoreOf(int node) const { return DirectoryOf(node) + "/store"; }
  NetworkProxy& network() { return network_; }
  storage::DiskFaults& disk(int node) { return *nodes_.at(node).disk; }

  const std::string& RpcAddressOf(int node) const { return nodes_.at(node).rpc; }
  Status Start(int node, const std::vector<std::string>& more_options = {});
  // Waits for the node to exit with an error that contains `reason`.
  Status AwaitRefusal(int node, std::string_view reason);
  void Signal(int node, int signal);
  bool IsPaused(int node) const;
  // Sends SIGKILL or SIGTERM to the nodes and waits for their end. An error if one ends in any other way.
  Status Stop(const std::vector<int>& nodes, int signal);
  void KillAll();
  Status SetClockOffset(int node, Duration offset);
  Status RemoveStore(int node);

  // An administrative call, which bypasses the proxy.
  StatusOr<std::string> Call(int node, runtime::Method method, const std::string& request, Duration timeout = 5s);
  StatusOr<server::NodeReport> ReportOf(int node);
  // Commits a write through the node.
  Status Probe(int node);

  // Repeats `attempt` until it succeeds. Fails when its error has not changed for two minutes, after ten minutes in
  // total, or as soon as a node ends by itself.
  Status Await(const std::string& what, const std::function<Status()>& attempt);
  // Until every range has its replicas on running nodes and survives any zone, and every node commits a write.
  Status AwaitRecovery();

 private:
  struct Node {
    std::string sql, rpc, http, redis, advertised;
    storage::DiskFaults* disk = nullptr;
    pid_t pid = 0;  // not yet reaped, so it cannot belong to another process
  };
  std::string DirectoryOf(int node) const { return options_.directory + "/node" + std::to_string(node); }
  Status Provision(int node, const std::string& host);
  // False if the process is still running.
  bool Reap(int node, int options, int& status);
  Status UnexpectedEnd(int node, int status) const;
  Status CheckReplication();

  const runtime::Context context_;
  const LocalClusterOptions options_;
  NetworkProxy network_;
  std::map<int, Node> nodes_;
};

}  // namespace orrery::cli
