#include "server/incarnations.h"

#include <algorithm>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/transport.h"
#include "orrery/server/admin_messages.h"
#include "orrery/storage/store_records.h"

namespace orrery::server {

using runtime::Context;
using runtime::MutexLock;

namespace {

constexpr std::string_view kOwnName = "incarnations";
constexpr std::string_view kPeersName = "peer_incarnations";
constexpr size_t kIncarnationsKept = 64;
constexpr int kMarkBits = 40;  // raft's messages carry it

// Questions are repeated, and those who are being started cannot be reached at first; what is to be remembered takes a
// sync.
constexpr Duration kQuickAskTimeout = 300ms;
constexpr Duration kRememberTimeout = 1s;
constexpr Duration kQuickAskInterval = 100ms;
// How long to wait for those that may know better, where nobody serves yet.
constexpr Duration kPatience = 5s;
// A node that was just killed still counts as running, for as long as membership takes it for live.
constexpr Duration kTwinPatience = 5s;
constexpr Duration kTellInterval = 1s;

struct OwnRecord {
  std::vector<Incarnation> last;
  template <class V>
  void Visit(V& v) {
    v(1, last);
  }
};
struct PeersRecord {
  std::vector<PeerMemory> peers;
  template <class V>
  void Visit(V& v) {
    v(1, peers);
  }
};

template <class T>
StatusOr<T> ReadOrDefault(const storage::Reader& reader, std::string_view name) {
  T record;
  ASSIGN_OR_RETURN(const auto bytes, storage::ReadLocalRecord(reader, name));
  if (bytes) RETURN_IF_ERROR(wire::Decode(*bytes, record).Annotate(name));
  return record;
}

}  // namespace

Verdict Judge(const PeerMemory& memory, const std::vector<Incarnation>& incarnations) {
  if (incarnations.empty() || memory.number < incarnations.front().number)
    return Verdict::kGoesOn;  // too long ago to tell
  const uint64_t at = memory.number - incarnations.front().number;
  if (at >= incarnations.size() || incarnations[at].mark != memory.mark) return Verdict::kOutdated;
  const bool is_last = at + 1 == incarnations.size();
  return is_last || incarnations[at + 1].recovered >= memory.synced ? Verdict::kGoesOn : Verdict::kOutdated;
}

Status IncarnationKeeper::Load() {
  ASSIGN_OR_RETURN(OwnRecord own, ReadOrDefault<OwnRecord>(engine_, kOwnName));
  ASSIGN_OR_RETURN(const PeersRecord peers, ReadOrDefault<PeersRecord>(engine_, kPeersName));
  MutexLock lock(mutex_);
  own_ = std::move(own.last);
  for (const PeerMemory& peer : peers.peers) peers_[peer.node] = peer;
  return OkStatus();
}

Status IncarnationKeeper::Begin(const kv::NodeDescriptor& self, uint64_t recovered_sequence) {
  const uint64_t drawn = runtime_.random().Fork("incarnation")->Next() ^ uint64_t(runtime_.clock().WallNowNs());
  Incarnation next{
      .number = 1, .mark = std::max<uint64_t>(1, drawn & ((1ull << kMarkBits) - 1)), .recovered = recovered_sequence};
  storage::WriteBatch batch;
  {
    MutexLock lock(mutex_);
    self_ = self;
    if (!own_.empty()) next.number = own_.back().number + 1;
    own_.push_back(next);
    if (own_.size() > kIncarnationsKept) own_.erase(own_.begin());
    begun_at_ = engine_.LastSequence() + 1;  // the record's own number, or one before it: durable with it
    storage::PutLocalRecord(batch, kOwnName, wire::Encode(OwnRecord{own_}));
  }
  return engine_.Write(batch, storage::SyncMode::kSync);
}

bool IncarnationKeeper::HasFormer() const {
  MutexLock lock(mutex_);
  return own_.size() > 1;
}

uint64_t IncarnationKeeper::mark() const {
  MutexLock lock(mutex_);
  return own_.empty() ? 0 : own_.back().mark;
}

uint64_t IncarnationKeeper::SyncedLocked() const { return std::max(begun_at_, hooks_.synced()); }

bool IncarnationKeeper::IsCurrent(NodeId node, uint64_t mark) const {
  MutexLock lock(mutex_);
  const auto peer = peers_.find(node);
  if (peer == peers_.end() || planted_ == kv::PlantedBug::kTrustsOldCopies) return true;
  // Of a release that has none: those end when the cluster's version goes up.
  if (mark == 0) return !version_.IsActive(kv::Feature::kIncarnations);
  return peer->second.mark == mark;
}

// ---- answering ---------------------------------------------------------------------------------------------

StatusOr<std::string> IncarnationKeeper::Handle(std::string_view bytes) {
  IntroductionRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  if (!request.node || request.incarnations.empty())
    return InvalidArgumentError("an introduction without a node or incarnation");
  const Incarnation& last = request.incarnations.back();
  IntroductionResponse response;
  Save save = Save::kNothing;
  bool tell = false;
  {
    MutexLock lock(mutex_);
    if (!self_.node) return UnavailableError("this node is not part of a cluster yet, or is starting");
    response.verdict = JudgeLocked(request, response.reason);
    if (response.verdict != Verdict::kGoesOn) {
      tell = std::exchange(refused_[request.node], last.mark) != last.mark;
    } else if (request.remember != 0) {
      save = RememberLocked(request.node, last, request.synced);
    }
    response.node = self_.node;
    response.incarnations = own_;
    response.synced = SyncedLocked();
  }
  SavePeers(save);
  if (tell) hooks_.on_refused(request.node, response.reason);
  response.serves = hooks_.serves() ? 1 : 0;
  return wire::Encode(response);
}

Verdict IncarnationKeeper::JudgeLocked(const IntroductionRequest& request, std::string& reason) {
  if (planted_ == kv::PlantedBug::kTrustsOldCopies) return Verdict::kGoesOn;
  const Incarnation& last = request.incarnations.back();
  const std::string who = "node " + ToString(request.node);
  if (request.node == self_.node) {
    if (own_.back().mark == last.mark || !hooks_.serves()) return Verdict::kGoesOn;
    reason = who + " runs at " + self_.rpc_address;
    return Verdict::kTwin;
  }
  const auto peer = peers_.find(request.node);
  if (peer == peers_.end() || peer->second.mark == last.mark) return Verdict::kGoesOn;
  if (const auto address = hooks_.runs_at(request.node); address && *address != request.rpc_address) {
    reason = who + " runs at " + *address;
    return Verdict::kTwin;
  }
  const Verdict verdict = Judge(peer->second, request.incarnations);
  if (verdict == Verdict::kOutdated) {
    reason = "node " + ToString(self_.node) +
             " remembers more of it than it has: its disk had confirmed writes up to number " +
             std::to_string(peer->second.synced) + ", in its start number " + std::to_string(peer->second.number) +
             "; it came back with those up to " + std::to_string(last.recovered) + ", as start number " +
             std::to_string(last.number);
  }
  return verdict;
}

// A new incarnation is durable before it is answered. How far a known one has come may be lost with this node's last
// second.
IncarnationKeeper::Save IncarnationKeeper::RememberLocked(NodeId node, const Incarnation& last, uint64_t synced) {
  PeerMemory& peer = peers_[node];
  const bool is_new = peer.mark != last.mark;
  if (!is_new && peer.synced >= synced) return Save::kNothing;
  peer = {.node = node, .number = last.number, .mark = last.mark, .synced = synced};
  ++peers_changes_;
  return is_new ? Save::kNow : Save::kSoon;
}

// Whoever writes last writes the latest.
void IncarnationKeeper::SavePeers(Save save) {
  if (save == Save::kNothing) return;
  for (uint64_t saved = 0;;) {
    storage::WriteBatch batch;
    {
      MutexLock lock(mutex_);
      if (saved == peers_changes_) return;
      saved = peers_changes_;
      PeersRecord record;
      for (const auto& [id, memory] : peers_) record.peers.push_back(memory);
      storage::PutLocalRecord(batch, kPeersName, wire::Encode(record));
    }
    IgnoreError(engine_.Write(batch, save == Save::kNow ? storage::SyncMode::kSync : storage::SyncMode::kNoSync),
                "a failing disk ends the node");
  }
}

// ---- asking ------------------------------------------------------------------------------------------------

IntroductionRequest IncarnationKeeper::RequestFor(Purpose purpose) const {
  MutexLock lock(mutex_);
  return {.node = self_.node,
          .rpc_address = self_.rpc_address,
          .incarnations = own_,
          .synced = SyncedLocked(),
          .remember = uint8_t(purpose == Purpose::kRemember)};
}

void IncarnationKeeper::AskAll(const Context& context, std::vector<Peer>& peers, Purpose purpose) {
  const std::string request = wire::Encode(RequestFor(purpose));
  const Duration timeout = purpose == Purpose::kAsk ? kQuickAskTimeout : kRememberTimeout;
  runtime::TaskGroup group(context, "introductions");
  for (Peer& peer : peers) {
    group.Spawn({.name = "introduction"}, [this, &peer, &request, timeout](const Context& c) {
      const Context limited = c.WithTimeout(timeout);
      const auto bytes =
          peer.node ? runtime_.transport().Call(limited, peer.node, runtime::Method::kIntroduction, request)
                    : runtime_.transport().CallAddress(limited, peer.address, runtime::Method::kIntroduction, request);
      peer.response = {};
      peer.answered = bytes.ok() && wire::Decode(*bytes, peer.response).ok();
      // An older release, or a node of another cluster by now: it will never say more.
      const Code code = bytes.status().code();
      if (code == Code::kUnimplemented || code == Code::kFailedPrecondition) peer.answered = true;
      return OkStatus();
    });
  }
  IgnoreError(group.Join(), "each task records its own result");
  for (const Peer& peer : peers) Learn(peer.response);
}

void IncarnationKeeper::Learn(const IntroductionResponse& response) {
  if (!response.node || response.incarnations.empty()) return;
  Save save = Save::kNothing;
  {
    MutexLock lock(mutex_);
    const auto peer = peers_.find(response.node);
    // One that is refused hears of it when it introduces itself.
    if (peer != peers_.end() && Judge(peer->second, response.incarnations) != Verdict::kGoesOn) return;
    if (response.node != self_.node)
      save = RememberLocked(response.node, response.incarnations.back(), response.synced);
  }
  SavePeers(save);
}

StatusOr<PeersWord> IncarnationKeeper::Introduce(const Context& context, const std::vector<std::string>& addresses,
                                                 const std::string& former_address) {
  std::vector<Peer> peers;
  for (const std::string& address : addresses) peers.push_back({.address = address});
  if (!former_address.empty()) peers.push_back({.address = former_address, .awaited = false});
  runtime::Clock& clock = runtime_.clock();
  const MonoTime begin = clock.MonoNow();
  for (Purpose purpose = Purpose::kAsk;;) {
    AskAll(context, peers, purpose);
    RETURN_IF_ERROR(context.Check());
    PeersWord word;
    bool complete = true;
    bool someone_serves = false;
    for (const Peer& peer : peers) {
      if (peer.response.verdict > word.verdict) word = {peer.response.verdict, peer.response.reason};
      complete &= peer.answered || !peer.awaited;
      someone_serves |= peer.response.serves != 0;
    }
    const Duration waited = clock.MonoNow() - begin;
    if (word.verdict == Verdict::kOutdated || (word.verdict == Verdict::kTwin && waited >= kTwinPatience)) return word;
    if (word.verdict == Verdict::kGoesOn) {
      if (purpose == Purpose::kRemember) return word;
      if (complete || someone_serves || waited >= kPatience) {
        purpose = Purpose::kRemember;
        // Those that are down are told when they are back.
        std::erase_if(peers, [](const Peer& peer) { return !peer.answered; });
        continue;
      }
    }
    RETURN_IF_ERROR(runtime_.scheduler().SleepFor(context, kQuickAskInterval));
  }
}

PeersWord IncarnationKeeper::KeepIntroducing(const Context& context, const kv::Membership& membership) {
  struct Told {
    int64_t incarnation = 0;
    uint64_t synced = 0;
    bool operator==(const Told&) const = default;
  };
  std::map<NodeId, Told> told;
  do {
    const uint64_t synced = RequestFor(Purpose::kRemember).synced;
    std::vector<Peer> peers;
    std::vector<std::pair<NodeId, Told>> telling;
    for (const kv::NodeState& node : membership.Nodes()) {
      const Told now{node.descriptor.started_at_ns, synced};
      if (!node.live || node.descriptor.node == membership.self() || told[node.descriptor.node] == now) continue;
      peers.push_back({.address = node.descriptor.rpc_address, .node = node.descriptor.node});
      telling.emplace_back(node.descriptor.node, now);
    }
    if (!peers.empty()) AskAll(context, peers, Purpose::kRemember);
    for (size_t i = 0; i < peers.size(); ++i) {
      if (peers[i].response.verdict != Verdict::kGoesOn) return {peers[i].response.verdict, peers[i].response.reason};
      if (peers[i].answered) told[telling[i].first] = telling[i].second;
    }
  } while (runtime_.scheduler().SleepFor(context, kTellInterval).ok());
  return {};
}

}  // namespace orrery::server
