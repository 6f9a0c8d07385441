// Store: all replicas of one node's disk. It serves requests for the ranges whose lease it holds, drives their
// raft groups, moves RaftSnapshots, and runs the queues that split, replicate and clean up ranges.
//
// Thread safety: all methods, by many tasks at once, except Start and Stop (once each, in that order).
// Invariants: replicas of one store never overlap (I16, B22); nothing that promises durability leaves before
// the sync that covers it (B2); a command's effects and its applied index are one batch (A3, B6).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/time.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/api/descriptor.h"
#include "orrery/kv/api/lock_claims.h"
#include "orrery/kv/api/lock_report.h"
#include "orrery/kv/api/node_liveness.h"
#include "orrery/kv/api/placement_policy.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/kv/api/range_control.h"
#include "orrery/kv/api/resolved_changes.h"
#include "orrery/kv/api/sender.h"
#include "orrery/kv/api/stale_reads.h"
#include "orrery/kv/changes/command_sink.h"
#include "orrery/kv/store/damage.h"
#include "orrery/raft/raw_node.h"
#include "orrery/runtime/context.h"
#include "orrery/storage/engine/engine.h"
#include "orrery/storage/mvcc/stats.h"

namespace orrery::kv {

class HybridClock;

struct StoreOptions {
  NodeId node;
  StoreId store;
  uint64_t incarnation_mark = 0;  // in all raft messages; 0: none
  Duration max_clock_offset = 500ms;

  // Raft. Failover takes an election timeout (drawn from one to two times this) and a round trip.
  Duration tick_interval = 100ms;
  Duration election_timeout = 1000ms;
  Duration heartbeat_interval = 200ms;
  Duration lease_duration = 800ms;
  uint64_t seed = 0;  // of election jitter
  // Followers hear so much later of what no commit waits for: the spare one of entries, all of commits. 0: at once.
  // The spare one waits up to four times as long while the other one keeps up (SpareAppends).
  Duration spare_wait = 25ms;
  // A range without requests for this long goes quiet: no ticks, no messages, and no lease until somebody asks.
  // Needs StoreDeps::liveness. 0: never.
  Duration quiesce_after = 2s;

  // Limits (named, so that every queue has one).
  uint64_t range_bytes_max = 256ull << 20;      // a larger range is split
  uint64_t raft_log_bytes_max = 16ull << 20;    // beyond it the log is truncated although a voter lags
  uint64_t raft_log_entries_min = 64;           // kept behind the applied index, if followers are caught up
  uint64_t command_bytes_max = 60ull << 20;     // one proposal: any release's nodes take it as a message
  uint64_t proposed_bytes_max = 16ull << 20;    // of one range, not committed yet: what is more waits
  uint64_t load_bytes_min = 1ull << 20;         // a load's command of this size is ingested (bulk_load.md); 0: never
  uint64_t versions_counted_max = 10'000;       // under a latch: statistics of more are estimated, then recounted
  uint64_t scan_bytes_max = 16ull << 20;        // one batch's answer when the request sets no limit
  uint64_t snapshot_chunk_bytes = 512ull << 10;
  uint64_t snapshots_outgoing_max = 4;
  uint64_t range_memory_bytes = 256ull << 20;  // of all replicas with their caches
  uint64_t cpus = 2;                           // size the pools of the Raft driver and of garbage collection
  Duration proposal_timeout = 5s;               // then its outcome is ambiguous (R15)
  Duration push_delay = 50ms;                   // a waiter pushes a lock's holder after this
  Duration slow_sync = 1s;                      // a disk that takes so long over a synced write loses its leases (B57)
  // Transactions over ranges with the same voters, all led here, commit in one phase (docs/design/commits.md).
  bool joint_entries = false;
  Duration lend_after = 1s;                     // without writes, reads of a range are lent to other replicas (read_loans.md)

  // Queues.
  Duration queue_interval = 1s;                 // between looks at each range
  Duration cool_down = 5min;                    // without load, before a range may merge (BalancerOptions)
  Duration clean_up_interval = 10s;             // between looks at what transactions have left in a range
  Duration gc_interval = 30s;                   // between rankings of the ranges by their garbage
  Duration gc_ttl = 4h;                         // versions older than this are garbage
  Duration audit_interval = 24h;                // in which each range's replicas are compared once (I4); 0: never
  uint64_t audit_bytes_per_second = 32ull << 20;  // read for it, at most

  PlantedBug planted = PlantedBug::kNone;       // of tests of the tests; the client has to be told as well
};

struct StoreDeps {
  storage::Engine& engine;
  HybridClock& clock;
  Sender& sender;                        // for requests that replicas send themselves: push, resolve, meta
  PlacementPolicy* placement = nullptr;  // null: replicas stay where they are
  const NodeLiveness* liveness = nullptr;  // null: no range goes quiet, as nobody would tell of a leader's death
  CommandSink* changes = nullptr;        // null: nobody follows
  const ClusterVersion* version = nullptr;  // null: all nodes understand all that this one does
  // Called, from any task, with each new descriptor of range 1 that this store knows: gossip spreads it.
  std::function<void(const RangeDescriptor&)> on_first_range;
  // Called when Engine::CheckSpace has told another level.
  std::function<void(const storage::DiskSpace&)> on_disk_space = {};
  // Called when the log has a command that this release does not understand in full: the node must stop, and the error
  // says what to do. Its replica has stopped before it.
  std::function<void(const Status&)> on_unknown_command = {};
  // Called, from any task, when this store has heard that a node holds a range's lease. Must not block.
  std::function<void(const RangeDescriptor&, NodeId)> on_lease = {};
  // Whether raft messages of a node with this mark are listened to (A11). Null: all are.
  std::function<bool(NodeId, uint64_t incarnation_mark)> is_current = {};
  // Called, one at a time, with all damaged replicas here whenever there is one more or less, or one has to serve.
  // Must not block.
  std::function<void(const std::vector<DamagedReplica>&)> on_damage = {};
  // Called when the disk has become slow, with the time that a synced write took, and with zero when it is well again.
  std::function<void(Duration)> on_slow_disk = {};
  // Called when compactions meet damage although no replica here is damaged: a file of the store is to blame.
  std::function<void()> on_damaged_file = {};
  // Called, from any task, by the leaseholder that has found it out.
  std::function<void(const DifferingReplicas&)> on_difference = {};
  // Since when the range's versions are kept, where the cluster's rule is `usual`: gc_ttl ago. Null: since then. May wait.
  std::function<StatusOr<Timestamp>(const runtime::Context&, const RangeDescriptor&, Timestamp usual)> kept_since = {};
  // Called when a leaseholder takes back reads that it has lent to this node (read_loans.md): none is answered under that
  // loan once this returns. Null: nothing is borrowed but by replicas.
  std::function<void(RangeId)> on_recall = {};
  // Called, from any task, after the replicate queue has changed the replicas of a range.
  std::function<void(RangeId, const PlacementAction&)> on_repair = {};
  // Asks the gateways for their locks after a lease change (T40). Null: only a handover preserves locks.
  ClaimsCollector collect_claims = {};
  std::function<void(RangeId, const Status&)> on_gc_failure = {};
  // Called at each tick with whether admission control limits the rate of writes. Must not block.
  std::function<void(bool)> on_overload = {};
  // The bytes a second at which the store receives snapshots; 0 or null: unlimited. Must not block.
  std::function<uint64_t()> repair_rate = {};
};

struct RangeStatus {
  RangeDescriptor descriptor;
  Lease lease;
  bool lease_valid_here = false;
  bool lease_rests_here = false;  // held here, and not valid only because the range is quiet: the next request renews it
  raft::GroupStatus raft;
  storage::MvccStats stats;
  bool stats_estimated = false;  // not yet recounted after a split or a large deletion
  uint64_t raft_log_bytes = 0;
  Timestamp gc_threshold;
};

struct StoreMetrics {
  uint64_t range_count = 0;
  uint64_t lease_count = 0;    // valid or resting
  uint64_t quiet_count = 0;    // replicas that cost nothing at present
  uint64_t times_quiet = 0;    // replicas have gone quiet
  uint64_t commands_applied = 0;
  uint64_t loads_ingested = 0;  // of those, whose rows went into the store as a file (bulk_load.md)
  uint64_t commits_together = 0;  // transactions over several ranges in one phase
  uint64_t raft_groups_synced = 0;     // synced batches
  uint64_t entries_synced = 0;         // entries in them: the ratio is the group commit's size
  uint64_t raft_cycles = 0;
  uint64_t raft_cycles_concurrent = 0;  // began while another was running
  uint64_t splits = 0;
  uint64_t merges = 0;
  uint64_t locks_inherited = 0;        // from former leaseholders and left halves of splits (B44)
  uint64_t locks_lost = 0;             // in memory, as a lease ended here that did not take them along
  uint64_t locks_recovered = 0;        // from gateways (T40)
  uint64_t snapshots_sent = 0;
  uint64_t snapshots_installed = 0;
  uint64_t ambiguous_results = 0;
  uint64_t lock_waits = 0;
  uint64_t loans_made = 0;             // of reads, by leaseholders here
  uint64_t loans_recalled = 0;         // before a write
  uint64_t loans_waited_out = 0;       // of those: whose borrower did not answer
  uint64_t garbage_walks = 0;          // over ranges, for old versions
  uint64_t keys_collected = 0;         // of which old versions were removed
  uint64_t recounts = 0;               // of ranges whose statistics were estimates
  uint64_t audits = 0;                 // of ranges whose replicas were compared
  uint64_t damaged_count = 0;          // replicas that are to be replaced (B58)
  uint64_t damage_told = 0;            // requests that failed for unreadable data, as no other replica could serve them
  uint64_t changes_under_way = 0;      // of replicas, led from here
  uint64_t garbage_bytes = 0;          // old versions in the ranges led here, including retained history
  uint64_t garbage_overdue_seconds = 0;
  uint64_t garbage_failures = 0;
  uint64_t range_memory_bytes = 0;
  uint64_t leases_expired = 0;
  uint64_t writes_queued = 0;  // for admission
  uint64_t writes_refused = 0;
  uint64_t admission_wait_us = 0;
  uint64_t backlog_percent = 0;
  uint64_t log_pressure_percent = 0;
  uint64_t write_rate_limit = 0;  // bytes a second, of the slowest store that this one writes to; 0: none
};

// Of the ranges that this node is the one to count: each is counted by one node of the cluster.
struct RangeTrouble {
  uint64_t under_replicated = 0;  // fewer sound voters on live nodes than there should be
  uint64_t unavailable = 0;       // no majority of them
};

struct RangeDigest {
  RaftIndex applied;
  uint64_t digest = 0;  // of all versions, locks and transaction records of the range
};

// The first ranges of a new cluster: range 1 = [kMinKey, kTableDataStart) with meta and cluster records, and
// range 2 = table data; each with these replicas (node and store; replica ids become 1, 2, … in order), and
// the counters of ids in use. Every store named must get the same call, with the same timestamp and cluster version,
// before its Store starts. The store's identity (storage/store_records.h) is the caller's to write.
Status BootstrapStore(storage::Engine& engine, StoreId store, std::vector<ReplicaDescriptor> replicas, Timestamp ts,
                      uint32_t cluster_version = kNewestClusterVersion);

enum class StopMode : uint8_t {
  kDrain,      // hand leases to others first, finish requests
  kImmediate,  // as in a crash, but tasks end in order
};

class Store : public Sender {
 public:
  // Collaborators outlive the store.
  static std::unique_ptr<Store> Create(const StoreOptions& options, StoreDeps deps);

  // Reads the replicas from the engine and starts the store's tasks, all under `context`.
  virtual Status Start(const runtime::Context& context) = 0;
  virtual void Stop(StopMode mode) = 0;

  // Sender for the ranges here: header.range says which. The calling task does the work.
  // NotLeaseholder, RangeNotFound, RangeKeyMismatch: not executed, route anew.
  BatchResponse Send(const runtime::Context& context, const BatchRequest& request) override = 0;

  // Handlers of runtime::Method::kRaftMessages (one-way) and kRaftSnapshot (call); the server registers them.
  virtual void HandleRaftMessages(const runtime::Context& context, NodeId from, std::string_view message) = 0;
  virtual StatusOr<std::string> HandleSnapshotChunk(const runtime::Context& context, NodeId from,
                                                    std::string_view request) = 0;

  // Executes a command of the allocator or an operator. The second form is the handler of runtime::Method::kRangeCommand.
  virtual StatusOr<RangeCommandResult> RunCommand(const runtime::Context& context, const RangeCommand& command) = 0;
  StatusOr<std::string> HandleCommand(const runtime::Context& context, std::string_view request);

  // What exports of the ranges whose lease is here would return. It waits for no transaction.
  virtual ResolvedChanges ResolveChanges(const runtime::Context& context, const ResolveChangesRequest& request) = 0;

  virtual StaleReads& stale_reads() = 0;

  // In order of range id.
  virtual std::vector<RangeStatus> ListRanges() const = 0;
  // Whether a sound replica here has the key's range: then StoreDeps::changes hears of its changes.
  virtual bool Follows(std::string_view key) const = 0;
  virtual StoreMetrics GetMetrics() const = 0;
  virtual RangeTrouble CountTrouble() const = 0;  // looks at every range
  // Locks, and who waits for them, of the ranges whose lease is here; at most so many.
  virtual LockList ListLocks(size_t reports_max) const = 0;
  // Of the replica here, at its applied index (I4): equal indexes mean equal digests on all replicas.
  virtual StatusOr<RangeDigest> Digest(RangeId range) const = 0;
};

}  // namespace orrery::kv
