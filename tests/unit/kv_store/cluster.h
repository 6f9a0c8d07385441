// A cluster of stores under the simulator: nodes with a MemEngine, a hybrid clock, a Store and a sender that
// knows where every range is. Crashes keep what the engine's crash image keeps.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "orrery/kv/hlc/hybrid_clock.h"
#include "orrery/kv/store/store.h"
#include "orrery/runtime/sim/simulator.h"
#include "orrery/storage/engine/mem_engine.h"

namespace orrery::kv {

class Cluster;

inline const std::string kKey = "\x10k";  // some user key

// Routes by asking the stores themselves (tests only): newest descriptor that holds the key, its holder first.
class TestSender final : public Sender {
 public:
  explicit TestSender(Cluster& cluster) : cluster_(cluster) {}
  BatchResponse Send(const runtime::Context& context, const BatchRequest& request) override;

 private:
  Cluster& cluster_;
};

// What the nodes know of each other: the truth, at once; or that all live, whatever happens.
class TestLiveness final : public NodeLiveness {
 public:
  explicit TestLiveness(const Cluster& cluster) : cluster_(cluster) {}
  NodeLife LifeOf(NodeId node) const override;

 private:
  const Cluster& cluster_;
};

class FixedPlacement final : public PlacementPolicy {
 public:
  explicit FixedPlacement(Cluster& cluster) : cluster_(cluster) {}
  PlacementAction Decide(const PlacementQuestion& question) override;

 private:
  Cluster& cluster_;
};

struct ClusterOptions {
  uint64_t seed = 1;
  uint64_t nodes = 1;
  uint64_t range_bytes_max = 256ull << 20;
  uint64_t raft_log_entries_min = 64;
  uint64_t raft_log_bytes_max = 16ull << 20;
  uint64_t load_bytes_min = 1;  // every load is ingested
  uint64_t proposed_bytes_max = 16ull << 20;
  Duration gc_interval = 10min;
  Duration gc_ttl = 4h;
  uint64_t versions_counted_max = 10'000;
  Duration quiesce_after{0};
  Duration audit_interval{0};
  bool buggify = false;
  bool nodes_are_blind = false;  // they take each other for alive
  CommandSink* changes = nullptr;
  std::function<void(const Status&)> on_unknown_command = {};
  std::function<uint64_t()> damage_met = {};  // what engines say of their work in the background
  std::function<void()> on_damaged_file = {};
  std::function<StatusOr<Timestamp>(const runtime::Context&)> protected_since = {};
  uint64_t cache_bytes = 256ull << 10;  // 4 KiB keep next to nothing
  PlantedBug planted = PlantedBug::kNone;
  uint64_t replication = 0;  // the placement policy brings ranges to this many replicas; 0: no policy
  Duration effect_time{0};   // a write of rows takes so long to be seen, after its sync if it has one
  std::function<double(NodeId)> backlog = {};
  uint64_t disk_bytes_per_second = 0;  // of synced writes; 0: unlimited
  std::function<void(StoreOptions&, StoreDeps&)> adjust = {};
  std::function<void(const PlacementQuestion&)> on_question = {};  // each one that a leaseholder asks the policy
};

class Cluster {
 public:
  explicit Cluster(ClusterOptions options);

  // Runs the body as the simulation's driver, with all nodes up.
  Status Run(std::function<Status(const runtime::Context&)> body);

  void Start(NodeId node);
  void Crash(NodeId node);
  void Wipe(NodeId node, StoreId new_store);  // of a crashed node: its disk is lost, it comes back as another store

  // ---- For the body.
  BatchResponse Send(const runtime::Context& context, BatchRequest batch);
  Status Put(const runtime::Context& context, const std::string& key, const std::string& value);
  StatusOr<std::optional<std::string>> Get(const runtime::Context& context, const std::string& key);
  StatusOr<std::vector<std::pair<std::string, std::string>>> Scan(const runtime::Context& context, Span span);
  Transaction NewTxn(const std::string& anchor, uint8_t isolation = 2);
  // Of the leaseholder, or none.
  NodeId LeaseholderOf(const std::string& key);
  bool OnThreeVoters(const std::string& key);  // its range, as its leaseholder knows it
  // Waits up to `limit` of virtual time.
  bool Eventually(const runtime::Context& context, Duration limit, const std::function<bool()>& condition);
  // Every replica of every range at the same applied index has the same digest.
  Status CheckReplicasAgree(const runtime::Context& context);

  Store* store(NodeId node);
  uint64_t sent_by_stores() const { return sent_by_stores_; }  // requests, such as pushes
  storage::MemEngine& engine(NodeId node) { return *nodes_[node].engine; }  // of a node that is up
  // Every replica of every range on the nodes that are up; no replica at all is no quiet.
  bool AllQuiet();
  void FillDisk(NodeId node, storage::SpaceLevel level = storage::SpaceLevel::kFull);
  void FreeDisk(NodeId node);
  // Of a node that is up; its timestamps follow at once, as they do with the next tick of a real one.
  void SetClock(NodeId node, Duration offset) {
    sim_.SetWallClock(node, offset, 0);
    nodes_[node].clock->Maintain();
  }
  // Every synced write of the node takes so long from now on, also after a restart.
  void SlowDown(NodeId node, Duration sync) { nodes_[node].sync_time = sync; }
  StoreId StoreOf(NodeId node) { return nodes_[node].store_id; }
  runtime::Simulator& sim() { return sim_; }
  std::vector<NodeId> nodes() const;
  const ClusterOptions& options() const { return options_; }

 private:
  friend class TestSender;
  friend class TestLiveness;
  struct Node {
    StoreId store_id;
    storage::MemEngineImage image;
    storage::MemEngine* engine = nullptr;
    Store* store = nullptr;
    HybridClock* clock = nullptr;
    bool bootstrapped = false;
    int64_t incarnation = 0;
    Duration sync_time{0};
  };
  void Main(const runtime::Context& context, NodeId id);

  const ClusterOptions options_;
  runtime::Simulator sim_;
  std::map<NodeId, Node> nodes_;
  uint64_t next_txn_ = 1;
  uint64_t sent_by_stores_ = 0;
};

// A body's expectation: returns the Status on failure.
#define CLUSTER_CHECK(condition) \
  do {                           \
    if (!(condition)) return InternalError(std::string("check failed at line ") + std::to_string(__LINE__) + ": " #condition); \
  } while (0)

}  // namespace orrery::kv
