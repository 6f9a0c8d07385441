// SpanWorkers is a node's end of span work (span_work.h). It runs attempts for other coordinators, and passes the
// messages of other nodes' attempts to its own. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/jobs/span_work.h"
#include "orrery/kv/api/range_admin.h"
#include "orrery/runtime/sync.h"
#include "orrery/runtime/transport.h"

namespace orrery::jobs {

class SpanLease;
struct SpanRequest;

// For tests of the tests (docs/design/simulation.md).
enum class PlantedSpanBug : uint8_t {
  kNone,
  kSkipsFence,  // W36: a run ends although a failed attempt may still commit
};

struct SpanWorkersOptions {
  // The other live nodes; none before Feature::kSpanWork is active. Empty: there are none.
  std::function<std::vector<NodeId>()> helpers = {};
  kv::RangeAdmin ranges = {};                                      // required with `helpers`
  std::function<void(NodeId, const Status&)> on_failed_node = {};  // for the log. Optional
  uint64_t shared_bytes_min = uint64_t{1} << 20;                   // less work stays on its coordinator
  PlantedSpanBug planted = PlantedSpanBug::kNone;
};

class SpanWorkers {
 public:
  // Returns the result since the last checkpoint.
  using Handler =
      std::function<StatusOr<std::string>(const runtime::Context&, std::string_view payload, SpanAttempt& attempt)>;

  // The database must outlive it.
  SpanWorkers(NodeId node, kv::Database& database, SpanWorkersOptions options)
      : node_(node), database_(database), options_(std::move(options)) {}

  // Before the first call of Serve.
  void SetHandler(const std::string& kind, Handler handler) { handlers_[kind] = std::move(handler); }
  // The handler of runtime::Method::kSpanWork.
  StatusOr<std::string> Serve(const runtime::Context& context, NodeId from, std::string_view request);
  // Interrupts the attempts of other coordinators, waits for them, and refuses new ones. Idempotent.
  void Stop(const runtime::Context& context);

  struct Counts {
    uint64_t bytes = 0;     // that attempts on this node have reported
    uint64_t failures = 0;  // of attempts on other nodes that this one has coordinated
  };
  std::map<std::string, Counts> counts() const;  // by kind

  // For the coordinator.
  NodeId node() const { return node_; }
  const SpanWorkersOptions& options() const { return options_; }
  void Count(const std::string& kind, Counts added);
  void AddLease(uint64_t attempt, std::shared_ptr<SpanLease> lease);
  void RemoveLease(uint64_t attempt);

 private:
  StatusOr<std::string> RunAttempt(const runtime::Context& context, NodeId coordinator, const SpanRequest& request);

  const NodeId node_;
  kv::Database& database_;
  const SpanWorkersOptions options_;
  std::map<std::string, Handler> handlers_;

  mutable runtime::Mutex mutex_{"span_workers"};
  runtime::CondVar ended_;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
  size_t running_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, std::shared_ptr<SpanLease>> leases_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, Counts> counts_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::jobs
