// What a node does when its peers remember more of its store than the store itself (server/incarnations.h).
#include "server/node.h"

namespace orrery::server {

using observability::Health;
using runtime::Context;

namespace {
// Of folders that stores were moved to (cli/start.cc).
constexpr std::string_view kFormerPrefix = "former-";
}  // namespace

std::optional<std::string> NodeImpl::RunsAt(NodeId node) const {
  if (!kv_built_ || !membership_->IsLive(node)) return std::nullopt;
  const auto found = membership_->Find(node);
  return found ? std::optional(found->rpc_address) : std::nullopt;
}

// A11, B58: before the store takes part in anything.
Status NodeImpl::Introduce(const Context& context) {
  TellFormerStores();
  const std::vector<std::string> members = identity_->Members();
  if (const Status recovered = witness_->CheckRecovered(recovered_sequence_); !recovered.ok()) {
    if (members.empty()) return recovered;
    return Exclude({Verdict::kOutdated, std::string(recovered.message())});
  }
  RETURN_IF_ERROR(incarnations_->Begin(self_, recovered_sequence_));
  if (incarnations_->HasFormer() && !witness_->last()) {
    log_.Warning(
        "the file witness is missing: whether the store lacks what it had confirmed, only other nodes can tell",
        {{"store", options_.store_folder}, {"others", members.size()}});
  }
  if (new_cluster_) return OkStatus();  // it was never part of anything
  StatusOr<PeersWord> word = PeersWord();
  UnlessStopped(context, [&](const Context& waiting) {
    word = incarnations_->Introduce(waiting, members, identity_->FormerAddress());
  });
  if (!word.ok()) return word.status();
  return word->verdict == Verdict::kGoesOn ? OkStatus() : Exclude(*word);
}

Status NodeImpl::Exclude(const PeersWord& word) {
  if (word.verdict == Verdict::kTwin) {
    return FailedPreconditionError("the store in " + options_.store_folder + " is a copy of one in use: " + word.reason)
        .WithHint("Stop one of the two nodes. To add a node, start it with an empty --store.");
  }
  runtime::MutexLock lock(mutex_);
  outdated_ = "older than what it had confirmed: " + word.reason;
  return DataLossError("the store in " + options_.store_folder +
                       " has lost writes that it had acknowledged: " + word.reason);
}

// A store whose own records cannot be read is as good as a lost one.
Status NodeImpl::GiveUpIfDamaged(const Status& started) {
  if (started.code() != Code::kDataLoss) return started;
  if (identity_->Members().empty()) {  // a lone node, or its list of the others is damaged as well
    return Status(started).WithHint(
        "If other nodes have these data, start this one with an empty --store and --join; "
        "if not, check the disk and restore a backup.");
  }
  runtime::MutexLock lock(mutex_);
  outdated_ = "damaged: " + std::string(started.message());
  return started;
}

bool NodeImpl::IsOutdated() {
  runtime::MutexLock lock(mutex_);
  return !outdated_.empty();
}

// The cluster gives the node another place as soon as it works without this store; until then its files may be the last
// copy of something, and stay where they are.
void NodeImpl::AwaitNewPlace(const Context& context) {
  std::string reason;
  {
    runtime::MutexLock lock(mutex_);
    reason = outdated_;
  }
  if (reason.empty()) return;
  health_.Set("outdated_store", Health::Effect::kBlocks,
              "the store takes no part, as it is " + reason +
                  ". The node gets an empty one as soon as the other nodes can work without it",
              {{"store", options_.store_folder}});
  UnlessStopped(context, [&](const Context& waiting) { has_new_place_ = identity_->ReservePlace(waiting).ok(); });
}

void NodeImpl::TellFormerStores() {
  const auto names = runtime_.file_system().List(options_.store_folder);
  if (!names.ok()) return;
  for (const std::string& name : *names) {
    if (!name.starts_with(kFormerPrefix)) continue;
    return health_.Set("former_store", Health::Effect::kWarns,
                       "a former store of this node, which was outdated or corrupt, is kept in " +
                           options_.store_folder + "/" + name + ": delete it once all ranges have their replicas");
  }
  health_.Clear("former_store");
}

}  // namespace orrery::server
