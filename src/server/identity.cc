#include "server/identity.h"

#include <algorithm>
#include <map>
#include <utility>

#include "orrery/base/hash.h"
#include "orrery/kv/api/cluster_version.h"
#include "server/cluster_id.h"

namespace orrery::server {
namespace {

constexpr Duration kAskTimeout = 1s;
constexpr Duration kAskInterval = 500ms;
// How long `init` looks for the others on the join list: they are usually being started at this moment.
constexpr int kFounderRounds = 10;
// The first ranges get this many replicas; nodes beyond get theirs by and by, as any node that joins later.
constexpr size_t kFirstReplicasMax = 3;

Status AlreadyInitialised(const storage::StoreIdentity& identity) {
  return Status(Code::kAlreadyExists, "this node is already part of cluster " + identity.cluster_id);
}

}  // namespace

Status IdentityKeeper::Load() {
  if (auto unfinished = runtime_.file_system().ReadFile(AdoptionPath()); unfinished.ok()) {
    BootstrapRequest request;
    RETURN_IF_ERROR(wire::Decode(*unfinished, request).Annotate("reading " + AdoptionPath()));
    RETURN_IF_ERROR(FinishAdoption(request));
  }
  auto remembered = ReadKnownNodes();
  if (!remembered.ok()) {
    log_.Warning("the list of known nodes is damaged: those of --join are asked instead", {{"cause", remembered.status()}});
    remembered = Remembered();
  }
  {
    runtime::MutexLock lock(mutex_);
    known_ = std::move(remembered->nodes);
    known_cluster_ = std::move(remembered->cluster_id);
  }
  ASSIGN_OR_RETURN(auto identity, storage::ReadStoreIdentity(engine_));  // last: without it the others are asked
  runtime::MutexLock lock(mutex_);
  identity_ = std::move(identity);
  if (identity_) known_cluster_ = identity_->cluster_id;
  return OkStatus();
}

void IdentityKeeper::RememberCluster(const std::string& id) {
  runtime::MutexLock lock(mutex_);
  known_cluster_ = id;
}

bool IdentityKeeper::HasLostStore() const {
  runtime::MutexLock lock(mutex_);
  return !identity_ && known_.size() > 1;
}

uint32_t IdentityKeeper::ChecksumOf(Remembered remembered) {
  remembered.checksum = 0;
  return std::max<uint32_t>(1, Checksum32(wire::Encode(remembered)));
}

StatusOr<IdentityKeeper::Remembered> IdentityKeeper::ReadKnownNodes() const {
  Remembered remembered;
  const auto bytes = runtime_.file_system().ReadFile(NodesPath());
  if (bytes.status().code() == Code::kNotFound) return remembered;
  if (!bytes.ok()) return bytes.status();
  RETURN_IF_ERROR(wire::Decode(*bytes, remembered).Annotate(NodesPath()));
  if (remembered.checksum == 0 || remembered.checksum == ChecksumOf(remembered)) return remembered;
  return DataLossError(NodesPath() + " fails its checksum");
}

std::vector<std::string> IdentityKeeper::Members() const {
  std::vector<std::string> addresses = options_.join;
  runtime::MutexLock lock(mutex_);
  for (const auto& node : known_) {
    if (!identity_ || node.node != identity_->node) addresses.push_back(node.rpc_address);
  }
  std::erase(addresses, options_.self.rpc_address);
  std::sort(addresses.begin(), addresses.end());
  addresses.erase(std::unique(addresses.begin(), addresses.end()), addresses.end());
  return addresses;
}

std::string IdentityKeeper::FormerAddress() const {
  runtime::MutexLock lock(mutex_);
  for (const auto& node : known_) {
    if (identity_ && node.node == identity_->node && node.rpc_address != options_.self.rpc_address) return node.rpc_address;
  }
  return "";
}

std::string IdentityKeeper::Wanted() const {
  runtime::MutexLock lock(mutex_);
  if (identity_) return identity_->cluster_id;
  return known_cluster_.empty() ? options_.cluster : known_cluster_;
}

std::optional<storage::StoreIdentity> IdentityKeeper::identity() const {
  runtime::MutexLock lock(mutex_);
  return identity_;
}

std::vector<kv::NodeDescriptor> IdentityKeeper::known_nodes() const {
  runtime::MutexLock lock(mutex_);
  return known_;
}

void IdentityKeeper::RememberNodes(const std::vector<kv::NodeDescriptor>& nodes) {
  {
    runtime::MutexLock lock(mutex_);
    known_ = nodes;
    is_written_ = false;
    if (std::exchange(is_writing_, true)) return;  // two at once would take each other's file away
  }
  for (;;) {
    Remembered remembered;
    {
      runtime::MutexLock lock(mutex_);
      if (std::exchange(is_written_, true)) {
        is_writing_ = false;
        return;
      }
      remembered.nodes = known_;
      remembered.cluster_id = known_cluster_;
    }
    remembered.checksum = ChecksumOf(remembered);
    const Status written = runtime_.file_system().WriteFileAtomic(NodesPath(), wire::Encode(remembered));
    if (!written.ok()) log_.Warning("the list of nodes could not be written", {{"error", written}});
  }
}

Status IdentityKeeper::Settle(const storage::StoreIdentity& identity, uint32_t cluster_version) {
  ASSIGN_OR_RETURN(const auto present, storage::ReadStoreIdentity(engine_));
  if (!present) RETURN_IF_ERROR(storage::InitializeStoreIdentity(engine_, identity));
  RETURN_IF_ERROR(storage::RememberClusterVersion(engine_, cluster_version));
  runtime::MutexLock lock(mutex_);
  identity_ = identity;
  settled_.NotifyAll();
  return OkStatus();
}

// Two synced writes, identity and first ranges; the file makes them one: the store is not started before it is
// gone, and a crash in between is finished by Load.
Status IdentityKeeper::Adopt(const BootstrapRequest& request) {
  RETURN_IF_ERROR(runtime_.file_system().WriteFileAtomic(AdoptionPath(), wire::Encode(request)));
  return FinishAdoption(request);
}

Status IdentityKeeper::FinishAdoption(const BootstrapRequest& request) {
  const storage::StoreIdentity identity{.cluster_id = request.cluster_id, .node = request.node, .store = request.store};
  ASSIGN_OR_RETURN(const auto present, storage::ReadStoreIdentity(engine_));
  if (!present) RETURN_IF_ERROR(storage::InitializeStoreIdentity(engine_, identity));
  const bool replica = std::any_of(request.replicas.begin(), request.replicas.end(),
                                   [&](const auto& r) { return r.store == request.store; });
  if (replica) {
    RETURN_IF_ERROR(kv::BootstrapStore(engine_, request.store, request.replicas, request.ts, request.cluster_version));
  }
  RememberCluster(request.cluster_id);
  RememberNodes(request.nodes);
  RETURN_IF_ERROR(runtime_.file_system().Remove(AdoptionPath()));
  return Settle(identity, request.cluster_version);
}

Status IdentityKeeper::InitAlone(const runtime::Context&) {
  kv::NodeDescriptor self = options_.self;
  self.node = NodeId(1);
  self.store = StoreId(1);
  ASSIGN_OR_RETURN(const Plan plan, MakePlan({self}, options_.cluster.empty() ? kAloneName : options_.cluster));
  return Adopt(plan.adoptions.front());
}

StatusOr<IdentityKeeper::Plan> IdentityKeeper::MakePlan(const std::vector<kv::NodeDescriptor>& founders,
                                                        std::string_view name) {
  if (IsClusterId(name)) {
    return FailedPreconditionError("this node was told to join cluster " + std::string(name) + ", which is there already")
        .WithHint("Name its nodes with --join. For a new cluster, leave --cluster out or give it a name.");
  }
  BootstrapRequest common;
  common.step = BootstrapStep::kAdopt;
  common.cluster_id = NewClusterId(runtime_.random(), name);
  common.nodes = founders;
  common.ts = {runtime_.clock().WallNowNs(), 0};
  common.cluster_version = kv::UnderstoodBy(options_.self);
  for (const auto& founder : founders)
    common.cluster_version = std::min(common.cluster_version, kv::UnderstoodBy(founder));
  // An odd number: two replicas survive less than one (R10).
  const size_t replicas = founders.size() >= kFirstReplicasMax ? kFirstReplicasMax : 1;
  for (size_t i = 0; i < replicas; ++i) {
    common.replicas.push_back({.node = founders[i].node, .store = founders[i].store, .replica = ReplicaId(i + 1)});
  }
  Plan plan;
  for (size_t i = 0; i < replicas; ++i) {
    plan.adoptions.push_back(common);
    plan.adoptions.back().node = founders[i].node;
    plan.adoptions.back().store = founders[i].store;
  }
  return plan;
}

std::optional<IdentityKeeper::Answer> IdentityKeeper::AskWho(const runtime::Context& context,
                                                             const std::string& address) {
  BootstrapRequest question;
  question.step = BootstrapStep::kPropose;
  auto bytes = runtime_.transport().CallAddress(context.WithTimeout(kAskTimeout), address, runtime::Method::kBootstrap,
                                                wire::Encode(question));
  Answer answer;
  if (!bytes.ok() || !wire::Decode(*bytes, answer.response).ok()) return std::nullopt;
  answer.is_own = answer.response.self.started_at_ns == options_.self.started_at_ns &&
                  answer.response.self.rpc_address == options_.self.rpc_address;
  return answer;
}

// This node first, then those on the join list that have no cluster, in the list's order: their numbers do not depend
// on which of them is up first.
StatusOr<std::vector<kv::NodeDescriptor>> IdentityKeeper::FindFounders(const runtime::Context& context) {
  std::map<size_t, kv::NodeDescriptor> others;  // by their place on the list
  std::vector<bool> answered(options_.join.size(), false);
  std::string busy;
  for (int round = 0; round < kFounderRounds; ++round) {
    busy.clear();
    for (size_t i = 0; i < options_.join.size(); ++i) {
      if (answered[i]) continue;
      const auto who = AskWho(context, options_.join[i]);
      if (!who) continue;
      const BootstrapResponse& answer = who->response;
      if (!who->is_own && answer.making && answer.cluster_id.empty()) {
        busy = options_.join[i];
        continue;
      }
      answered[i] = true;
      if (who->is_own) continue;
      if (!answer.cluster_id.empty()) {
        return FailedPreconditionError("the node at " + options_.join[i] + " is already part of cluster " +
                                       answer.cluster_id + "; this node joins it by itself, no init is needed");
      }
      if (answer.told != options_.cluster) {
        return FailedPreconditionError("the node at " + options_.join[i] + " was told to be of cluster \"" + answer.told +
                                       "\", this one of \"" + options_.cluster + "\"")
            .WithHint("Start all nodes of a cluster with the same --cluster, or all without it.");
      }
      others.emplace(i, answer.self);
    }
    if (std::all_of(answered.begin(), answered.end(), [](bool a) { return a; })) break;
    RETURN_IF_ERROR(runtime_.scheduler().SleepFor(context, kAskInterval / 2));
  }
  if (!busy.empty()) return UnavailableError("the node at " + busy + " is making a cluster at this moment");
  std::vector<kv::NodeDescriptor> founders = {options_.self};
  for (auto& [place, other] : others) founders.push_back(std::move(other));
  return founders;
}

StatusOr<std::vector<kv::NodeDescriptor>> IdentityKeeper::FindAllFounders(const runtime::Context& context) {
  std::vector<kv::NodeDescriptor> founders;
  for (const std::string& address : options_.join) {
    const auto who = AskWho(context, address);
    if (!who) return UnavailableError(address + " does not answer yet");
    const BootstrapResponse& answer = who->response;
    if (!answer.cluster_id.empty()) return UnavailableError(address + " has a cluster, which does not serve yet");
    if (answer.join != options_.join || answer.told != options_.cluster) {
      return UnavailableError(address + " was told another --join or --cluster than this node");
    }
    if (founders.empty() && !who->is_own) return UnavailableError(address + " makes the cluster once all nodes of --join are up");
    if (!who->is_own && answer.making) return UnavailableError(address + " is making a cluster");
    const auto is_same = [&](const auto& other) { return other.rpc_address == answer.self.rpc_address; };
    if (std::any_of(founders.begin(), founders.end(), is_same)) {
      return UnavailableError("two addresses of --join lead to the node at " + answer.self.rpc_address);
    }
    founders.push_back(answer.self);
  }
  return founders;
}

Status IdentityKeeper::InitTogether(const runtime::Context& context) {
  RETURN_IF_ERROR(FindAllFounders(context).status());
  {
    runtime::MutexLock lock(mutex_);
    if (identity_) return OkStatus();
    if (std::exchange(making_, true)) return UnavailableError("a cluster is being made at this moment");
  }
  // Asked again: `dbctl init` may have gone to another of them. Both have left their mark before they ask, so at least one
  // sees the other's.
  const auto founders = FindAllFounders(context);
  const Status made = founders.ok() ? MakeCluster(context, *founders).status() : founders.status();
  runtime::MutexLock lock(mutex_);
  making_ = false;
  return made;
}

StatusOr<BootstrapResponse> IdentityKeeper::Init(const runtime::Context& context) {
  ASSIGN_OR_RETURN(auto founders, FindFounders(context));
  return MakeCluster(context, std::move(founders));
}

StatusOr<BootstrapResponse> IdentityKeeper::MakeCluster(const runtime::Context& context,
                                                        std::vector<kv::NodeDescriptor> founders) {
  if (options_.self.role == kv::NodeRole::kSql) {
    return FailedPreconditionError("a node with --role=sql cannot create a cluster")
        .WithHint("Send dbctl init to a storage node, and name one first in --join.");
  }
  std::erase_if(founders, [](const auto& node) { return node.role == kv::NodeRole::kSql; });  // they join later
  for (size_t i = 0; i < founders.size(); ++i) {
    founders[i].node = NodeId(i + 1);
    founders[i].store = StoreId(i + 1);
  }
  ASSIGN_OR_RETURN(const Plan plan, MakePlan(founders, options_.cluster));
  RETURN_IF_ERROR(runtime_.file_system().WriteFileAtomic(PlanPath(), wire::Encode(plan)));
  RETURN_IF_ERROR(Adopt(plan.adoptions.front()));
  log_.Info("cluster made", {{"cluster", plan.adoptions.front().cluster_id}, {"replicas", plan.adoptions.size()}});
  // A first round at once, so that `init` returns with everyone in; FinishPlan goes on where this fails.
  (void)FinishPlan(context.WithTimeout(kAskTimeout * 5));
  BootstrapResponse response;
  response.cluster_id = plan.adoptions.front().cluster_id;
  response.nodes = founders;
  return response;
}

Status IdentityKeeper::FinishPlan(const runtime::Context& context) {
  auto bytes = runtime_.file_system().ReadFile(PlanPath());
  if (!bytes.ok()) return OkStatus();  // no plan, or finished
  Plan plan;
  RETURN_IF_ERROR(wire::Decode(*bytes, plan).Annotate("reading " + PlanPath()));
  // Left by a crash before this node had adopted its own part, and it has joined another cluster since.
  const auto own = identity();
  if (own && !plan.adoptions.empty() && plan.adoptions.front().cluster_id != own->cluster_id) {
    return runtime_.file_system().Remove(PlanPath());
  }
  for (const BootstrapRequest& adoption : plan.adoptions) {
    if (adoption.node == plan.adoptions.front().node) continue;  // our own part is done
    const auto to = std::find_if(adoption.nodes.begin(), adoption.nodes.end(),
                                 [&](const auto& n) { return n.node == adoption.node; });
    if (to == adoption.nodes.end()) return DataLossError("bootstrap plan without address: " + PlanPath());
    for (;;) {
      auto answer = runtime_.transport().CallAddress(context.WithTimeout(kAskTimeout), to->rpc_address,
                                                     runtime::Method::kBootstrap, wire::Encode(adoption));
      // Already a member of some cluster: it adopted earlier, or its store was replaced since and joined anew.
      if (answer.ok() || answer.status().code() == Code::kAlreadyExists) break;
      RETURN_IF_ERROR(runtime_.scheduler().SleepFor(context, kAskInterval));
    }
  }
  return runtime_.file_system().Remove(PlanPath());
}

StatusOr<std::string> IdentityKeeper::HandleBootstrap(const runtime::Context& context, std::string_view bytes) {
  BootstrapRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  BootstrapResponse response;
  {
    runtime::MutexLock lock(mutex_);
    response.self = options_.self;
    response.told = options_.cluster;
    response.join = options_.join;
    response.making = making_ ? 1 : 0;
    if (identity_) response.cluster_id = identity_->cluster_id;
    if (request.step == BootstrapStep::kPropose) return wire::Encode(response);
    if (identity_) {
      const bool same = request.step == BootstrapStep::kAdopt && identity_->cluster_id == request.cluster_id;
      if (same) return wire::Encode(response);
      return AlreadyInitialised(*identity_);
    }
    if (making_) return UnavailableError("a cluster is being made at this moment");
    making_ = true;
  }
  StatusOr<BootstrapResponse> made = response;
  if (request.step == BootstrapStep::kInit) {
    made = Init(context);
  } else if (const Status adopted = Adopt(request); !adopted.ok()) {
    made = adopted;
  }
  runtime::MutexLock lock(mutex_);
  making_ = false;
  if (!made.ok()) return made.status();
  return wire::Encode(*made);
}

Status IdentityKeeper::CheckCluster(const runtime::Context& context) {
  const auto ours = identity();
  if (!ours) return OkStatus();
  if (!options_.cluster.empty() && !IsMeant(options_.cluster, ours->cluster_id)) {
    return FailedPreconditionError("the store in " + options_.folder + " belongs to cluster " + ours->cluster_id +
                                   ", not to " + options_.cluster)
        .WithHint("Use another --store for that cluster, or the --cluster of this one.");
  }
  BootstrapRequest question;
  question.step = BootstrapStep::kPropose;
  for (const std::string& address : options_.join) {
    auto bytes = runtime_.transport().CallAddress(context.WithTimeout(kAskTimeout), address,
                                                  runtime::Method::kBootstrap, wire::Encode(question));
    if (bytes.status().code() != Code::kFailedPrecondition) continue;
    return FailedPreconditionError("the store in " + options_.folder + " belongs to cluster " + ours->cluster_id +
                                   ", but at " + address + ": " + std::string(bytes.status().message()))
        .WithHint("Use another --store for that cluster, or --join nodes of this one.");
  }
  return OkStatus();
}

StatusOr<bool> IdentityKeeper::AskToJoin(const runtime::Context& context, const std::string& address) {
  auto bytes = runtime_.transport().CallAddress(context.WithTimeout(kAskTimeout), address, runtime::Method::kJoin,
                                                wire::Encode(JoinRequest{.self = options_.self, .told = Wanted()}));
  JoinResponse answer;
  if (bytes.status().code() == Code::kFailedPrecondition)
    return bytes.status().Annotate("joining the cluster at " + address);
  if (!bytes.ok() || !wire::Decode(*bytes, answer).ok() || !answer.node) return false;
  // Members of older releases do not ask what cluster is meant.
  if (!IsMeant(Wanted(), answer.cluster_id)) return NotMeant(answer.cluster_id).Annotate("joining the cluster at " + address);
  {
    runtime::MutexLock lock(mutex_);
    if (identity_ || making_) return true;
    making_ = true;
  }
  RememberCluster(answer.cluster_id);
  RememberNodes(answer.nodes);
  const Status settled =
      Settle({.cluster_id = answer.cluster_id, .node = answer.node, .store = answer.store}, answer.cluster_version);
  if (!settled.ok()) log_.Error("the node's identity could not be written", {{"error", settled}});
  runtime::MutexLock lock(mutex_);
  making_ = false;
  return settled.ok();
}

Status IdentityKeeper::ReservePlace(const runtime::Context& context) {
  for (;;) {
    for (const std::string& address : Members()) {
      auto bytes = runtime_.transport().CallAddress(context.WithTimeout(kAskTimeout), address, runtime::Method::kJoin,
                                                    wire::Encode(JoinRequest{.self = options_.self, .told = Wanted()}));
      JoinResponse answer;
      if (!bytes.ok() || !wire::Decode(*bytes, answer).ok() || !answer.node) continue;
      if (!IsMeant(Wanted(), answer.cluster_id)) continue;
      BootstrapRequest place;
      place.step = BootstrapStep::kAdopt;
      place.cluster_id = answer.cluster_id;
      place.node = answer.node;
      place.store = answer.store;
      place.nodes = answer.nodes;
      place.cluster_version = answer.cluster_version;
      return runtime_.file_system().WriteFileAtomic(AdoptionPath(), wire::Encode(place));
    }
    RETURN_IF_ERROR(runtime_.scheduler().SleepFor(context, kAskInterval));
  }
}

StatusOr<storage::StoreIdentity> IdentityKeeper::Await(const runtime::Context& context) {
  std::string told;
  for (;;) {
    {
      runtime::MutexLock lock(mutex_);
      if (identity_) return *identity_;
    }
    for (const std::string& address : Members()) {
      const auto settled = AskToJoin(context, address);
      // Of the nodes that it has known, another cluster's may have the address by now; the operator's list is meant.
      const bool listed = std::find(options_.join.begin(), options_.join.end(), address) != options_.join.end();
      if (!settled.ok() && listed) return settled.status();
      if (settled.ok() && *settled) break;
    }
    if (options_.auto_init && !identity() && !HasLostStore()) {
      const Status made = InitTogether(context);
      if (!made.ok() && made.message() != told) log_.Info("waiting for a cluster", {{"why", made.message()}});
      told = std::string(made.message());
    }
    runtime::MutexLock lock(mutex_);
    if (identity_) return *identity_;
    const Status waited = settled_.Wait(context.WithTimeout(kAskInterval), mutex_);
    if (!waited.ok() && waited.code() != Code::kDeadlineExceeded) return waited;
    RETURN_IF_ERROR(context.Check());
  }
}

}  // namespace orrery::server
