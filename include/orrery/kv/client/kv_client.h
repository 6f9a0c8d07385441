// KvClient: a node's client of KV, put together: routing, the transactions' coordinators and what they leave
// to do in the background (heartbeats of long transactions, clean-up after commits and rollbacks).
// Thread-safe after Start; Start and Stop once each.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "orrery/kv/api/lock_claims.h"
#include "orrery/kv/api/node_liveness.h"
#include "orrery/kv/client/database.h"
#include "orrery/kv/client/dist_sender.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/transport.h"

namespace orrery::kv {

class ColdRows;

using PeerList = std::function<std::vector<PeerSilence>()>;  // by node id

// What becomes of Database::Split, which says where a new table begins.
enum class TableRanges : uint8_t {
  kOwn,     // each table begins a range of its own
  kShared,  // small tables share one until it grows beyond its limit, so that a transaction over several of them
            // commits in one consensus round (1PC)
};

struct KvClientOptions {
  DistSenderOptions routing;
  size_t span_bytes_max = 256 * 1024;     // per transaction, for each of: spans read, spans locked (T12)
  size_t cleanup_queue_max = 4096;        // finished transactions whose locks wait to be resolved
  size_t cleanup_tasks = 2;
  TableRanges table_ranges = TableRanges::kOwn;
  bool parallel_commits = false;          // over several ranges: in one round (docs/design/commits.md)
  Duration heartbeat_interval = 1s;       // T22; only transactions older than this have a heartbeat
  // Readers wait for a staged commit, so none is staged while its writes may be queued for admission.
  const std::atomic<bool>* is_overloaded = nullptr;
  std::shared_ptr<ColdRows> cold = {};    // null: no table is cold
};

struct KvClientDeps {
  runtime::Runtime& runtime;
  HybridClock& clock;
  std::function<std::optional<RangeDescriptor>()> first_range;
  NodeSender* remote = nullptr;  // null: the runtime's transport
  std::function<Duration(NodeId)> silence = {};  // DistSender's
  const ClusterVersion* version = nullptr;       // null: every node is of this release
  std::function<Duration(const RangeDescriptor&)> quorum_silence = {};  // DistSender's
  PeerList peers = {};  // null: no snapshot is certain, and CollectClaims asks only this node
};

class KvClient {
 public:
  static std::unique_ptr<KvClient> Create(KvClientOptions options, KvClientDeps deps);
  virtual ~KvClient() = default;

  // Before Start: this node's store (its ranges are asked by a function call).
  virtual void SetLocal(Sender& local) = 0;
  // Starts the background tasks. Without it, clean-up is done by whoever ends a transaction, and nothing has
  // a heartbeat.
  virtual void Start(const runtime::Context& context) = 0;
  // Ends them. Every Txn is gone or finished by then; what is left to clean is left to others (T22).
  virtual void Stop() = 0;

  virtual Database& database() = 0;
  virtual DistSender& sender() = 0;  // also what a store's own requests go through
  // The earliest TxnOptions::read_at after `ts` among the open transactions that have an owner.
  virtual std::optional<Timestamp> OldestSnapshotAfter(Timestamp ts) const = 0;

  // For StoreDeps::collect_claims.
  virtual ClaimsByNode CollectClaims(const runtime::Context& context, const ClaimsRequest& request) = 0;
  virtual StatusOr<std::string> Serve(const runtime::Context& context, runtime::Method method,
                                      std::string_view request) = 0;
};

}  // namespace orrery::kv
