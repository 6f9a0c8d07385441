// Traffic installs the suite's workloads, runs their clients and records the operations. One task owns it.
//
// Clients form teams, with a member on each node. The members of a team start their transactions at the same moment and
// in the same workload, so that they conflict even at a low rate.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "cli/faults/server_connection.h"
#include "orrery/runtime/runtime.h"
#include "orrery/workload/workload.h"

namespace orrery::cli {

struct TrafficOptions {
  uint32_t clients = 60;
  uint32_t rate = 250;  // transactions per second, at most
};

class Traffic {
 public:
  // Runs the workloads that `history` declares. Others must leave its operations alone between Start and Stop.
  Traffic(const runtime::Context& context, std::vector<Endpoint> endpoints, TrafficOptions options,
          checker::History& history);
  ~Traffic() { Stop(); }

  // Marks a workload as not run if the server does not support it. FailedPrecondition if that leaves none.
  Status Install();
  void Start();
  // Lets the running transactions finish.
  void Stop();
  // Reads the final state of every workload through every node.
  Status Audit();

  Duration Elapsed() const;  // since Start
  uint64_t committed() const { return committed_; }
  // Prints a line of progress, with the elapsed time.
  void Announce(const std::string& text) const;

 private:
  struct Instance {
    uint32_t index = 0;  // in the history
    std::string schema;
    std::unique_ptr<workload::Workload> workload;
  };
  struct Process {
    uint32_t number = 0;
    uint32_t endpoint = 0;
    std::unique_ptr<workload::Connection> connection;
    workload::Rng rng;
  };
  using Body = void (*)(workload::Workload&, workload::Client&);

  Process NewProcess(uint32_t number) const;
  void RunClient(const runtime::Context& pacing, uint32_t number, uint32_t teams);
  Status Perform(Process& process, const Instance& instance, Duration timeout, Body body);

  const runtime::Context context_;
  const std::vector<Endpoint> endpoints_;
  const TrafficOptions options_;
  std::vector<Instance> instances_;
  MonoTime start_;
  std::atomic<uint64_t> committed_{0};
  runtime::Mutex mutex_{"traffic"};  // guards the history's operations
  checker::History& history_;
  runtime::TaskGroup clients_;
};

}  // namespace orrery::cli
