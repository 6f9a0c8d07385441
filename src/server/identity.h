// IdentityKeeper: how a node comes by its place in a cluster, once in the life of a store (A9). A new store
// waits until it is told by `dbctl init` (Method::kBootstrap), or until a member of an existing cluster answers
// its question (Method::kJoin); from then on the store knows, and refuses any other cluster.
//
// Making a cluster: the node that gets `init` asks everyone on its join list; those without a cluster become
// the others. It writes the plan down, adopts its own part, and hands the others theirs until all have them,
// also after a crash in between.
//
// Nodes that are to do so by themselves (`auto_init`) have the same join list, and only the first of it ever makes a
// cluster: when every one of them has answered that it has none. So a node whose disk was lost cannot make a second one
// as long as another node of the list remembers the first, whether that can be reached or not. Thread-safe.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/api/descriptor.h"
#include "orrery/kv/store/store.h"
#include "orrery/observability/log.h"
#include "orrery/runtime/runtime.h"
#include "orrery/server/admin_messages.h"
#include "orrery/storage/engine/engine.h"
#include "orrery/storage/store_records.h"

namespace orrery::server {

struct IdentityOptions {
  kv::NodeDescriptor self;         // addresses, locality, version, start time; ids are 0
  std::vector<std::string> join;   // rpc addresses
  std::string cluster;             // what it was told to be of: a name, an id, or nothing (cluster_id.h)
  std::string folder;              // of the store; the plan and the list of peers live here
  bool auto_init = false;      // the nodes of `join` make a cluster without being told to
};

class IdentityKeeper {
 public:
  IdentityKeeper(runtime::Runtime& runtime, storage::Engine& engine, observability::Logger& log, IdentityOptions options)
      : runtime_(runtime), engine_(engine), log_(log), options_(std::move(options)) {}

  // Reads what the store knows. The handlers below may be called from then on.
  Status Load();
  // Makes a cluster of this node alone.
  Status InitAlone(const runtime::Context& context);
  // Waits for an identity, asking the join addresses again and again.
  StatusOr<storage::StoreIdentity> Await(const runtime::Context& context);
  // For a store that has an identity: FailedPrecondition if it or a node on the join list is of another cluster.
  // Nodes that do not answer say nothing.
  Status CheckCluster(const runtime::Context& context);
  // After Await: hands out what is left of a plan of ours. Returns when nothing is.
  Status FinishPlan(const runtime::Context& context);

  std::optional<storage::StoreIdentity> identity() const;
  // Addresses of members learned on the way, remembered over restarts.
  std::vector<kv::NodeDescriptor> known_nodes() const;
  void RememberNodes(const std::vector<kv::NodeDescriptor>& nodes);
  // Addresses of others: the join list, and the nodes that this one has known. For its store may be gone.
  std::vector<std::string> Members() const;
  // Where this node was when its peers last told it of itself, if that is elsewhere; else empty.
  std::string FormerAddress() const;
  // Asks the members until one gives this node another place in the cluster, which it takes when it starts with an empty
  // store (docs/formats/admin_messages.md, `adoption`).
  Status ReservePlace(const runtime::Context& context);
  // Whether this node, whose store has no identity, was part of a cluster with others: it joins them again.
  bool HasLostStore() const;

  StatusOr<std::string> HandleBootstrap(const runtime::Context& context, std::string_view bytes);

 private:
  struct Plan {
    std::vector<BootstrapRequest> adoptions;  // for whom it is: the node of `node` in `nodes`
    template <class V> void Visit(V& v) { v(1, adoptions); }
  };
  // The file known_nodes. Only advice: where it is damaged, the join list has to do.
  struct Remembered {
    std::vector<kv::NodeDescriptor> nodes;
    std::string cluster_id;
    uint32_t checksum = 0;  // of the message without it; 0: written by a release that knew of none
    template <class V> void Visit(V& v) { v(1, nodes); v(2, cluster_id); v(3, checksum); }
  };

  static uint32_t ChecksumOf(Remembered remembered);
  StatusOr<Remembered> ReadKnownNodes() const;
  // The cluster to join: the one it was part of, or what it was told.
  std::string Wanted() const;
  StatusOr<BootstrapResponse> Init(const runtime::Context& context);
  StatusOr<std::vector<kv::NodeDescriptor>> FindFounders(const runtime::Context& context);
  StatusOr<Plan> MakePlan(const std::vector<kv::NodeDescriptor>& founders, std::string_view name);
  Status Adopt(const BootstrapRequest& request);
  Status FinishAdoption(const BootstrapRequest& request);
  void RememberCluster(const std::string& id);
  struct Answer {
    BootstrapResponse response;
    bool is_own = false;  // the address is this node's
  };
  // Nothing if nobody answers there.
  std::optional<Answer> AskWho(const runtime::Context& context, const std::string& address);
  // Everybody on the join list, if it is up to this node to make a cluster of them at this moment; else why it is not.
  StatusOr<std::vector<kv::NodeDescriptor>> FindAllFounders(const runtime::Context& context);
  Status InitTogether(const runtime::Context& context);
  StatusOr<BootstrapResponse> MakeCluster(const runtime::Context& context, std::vector<kv::NodeDescriptor> founders);
  // Whether there is an identity now. FailedPrecondition: the cluster does not take this node.
  StatusOr<bool> AskToJoin(const runtime::Context& context, const std::string& address);
  Status Settle(const storage::StoreIdentity& identity, uint32_t cluster_version);
  std::string PlanPath() const { return options_.folder + "/bootstrap_plan"; }
  std::string AdoptionPath() const { return options_.folder + "/adoption"; }
  std::string NodesPath() const { return options_.folder + "/known_nodes"; }

  runtime::Runtime& runtime_;
  storage::Engine& engine_;
  observability::Logger& log_;
  const IdentityOptions options_;
  mutable runtime::Mutex mutex_{"identity"};
  runtime::CondVar settled_;
  std::optional<storage::StoreIdentity> identity_ ABSL_GUARDED_BY(mutex_);
  std::vector<kv::NodeDescriptor> known_ ABSL_GUARDED_BY(mutex_);
  std::string known_cluster_ ABSL_GUARDED_BY(mutex_);  // whose nodes these are
  bool is_writing_ ABSL_GUARDED_BY(mutex_) = false;  // a task writes the list of nodes
  bool is_written_ ABSL_GUARDED_BY(mutex_) = true;   // as it is known now
  bool making_ ABSL_GUARDED_BY(mutex_) = false;  // one init or adoption at a time
};

}  // namespace orrery::server
