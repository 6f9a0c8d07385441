// IncarnationKeeper: no store takes part that has forgotten what it promised (rule A11 of correctness.md). A store
// numbers its starts and knows the last ones; its peers remember, on their disks, the start they last dealt with and
// how far its disk had confirmed its writes then. A store that does not go on from there is an old copy of itself, or
// its twin runs elsewhere. docs/design/server.md, "Old copies and twins". Thread-safe.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/kv/cluster/membership.h"
#include "orrery/runtime/runtime.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::server {

// One life of a store's node. Sequence numbers are Engine::LastSequence's.
struct Incarnation {
  uint64_t number = 0;     // from 1
  uint64_t mark = 0;       // drawn at random, never 0: two copies that start alike differ by it
  uint64_t recovered = 0;  // the store's sequence number as it was opened
  template <class V>
  void Visit(V& v) {
    v(1, number);
    v(2, mark);
    v(3, recovered);
  }
};
// What a peer remembers of a store.
struct PeerMemory {
  NodeId node;
  uint64_t number = 0;
  uint64_t mark = 0;
  uint64_t synced = 0;  // up to here its disk had confirmed its writes
  template <class V>
  void Visit(V& v) {
    v(1, node);
    v(2, number);
    v(3, mark);
    v(4, synced);
  }
};
enum class Verdict : uint8_t {
  kGoesOn = 0,
  kOutdated = 1,  // an old copy: it lacks what it had confirmed
  kTwin = 2,      // the node runs elsewhere
};
// Whether a store with these incarnations, the last ones, oldest first, goes on from what is remembered. Pure.
Verdict Judge(const PeerMemory& memory, const std::vector<Incarnation>& incarnations);

// runtime::Method::kIntroduction, a call by address or node.
struct IntroductionRequest {
  NodeId node;
  std::string rpc_address;
  std::vector<Incarnation> incarnations;
  uint64_t synced = 0;
  uint8_t remember = 0;  // 0: only a question, for others may object
  template <class V>
  void Visit(V& v) {
    v(1, node);
    v(2, rpc_address);
    v(3, incarnations);
    v(4, synced);
    v(5, remember);
  }
};
// The answering node introduces itself as well.
struct IntroductionResponse {
  Verdict verdict = Verdict::kGoesOn;
  std::string reason;
  NodeId node;
  std::vector<Incarnation> incarnations;
  uint64_t synced = 0;
  uint8_t serves = 0;
  template <class V>
  void Visit(V& v) {
    v(1, verdict);
    v(2, reason);
    v(3, node);
    v(4, incarnations);
    v(5, synced);
    v(6, serves);
  }
};

struct IncarnationHooks {
  std::function<bool()> serves;                                // this node does
  std::function<std::optional<std::string>(NodeId)> runs_at;   // the address of a node that was heard of lately
  std::function<uint64_t()> synced;                            // the sequence number that the witness has
  std::function<void(NodeId, const std::string&)> on_refused;  // the incarnation of a node was, and why: once for each
};
struct PeersWord {
  Verdict verdict = Verdict::kGoesOn;
  std::string reason;
};

class IncarnationKeeper {
 public:
  IncarnationKeeper(runtime::Runtime& runtime, storage::Engine& engine, const kv::ClusterVersion& version,
                    kv::PlantedBug planted, IncarnationHooks hooks)
      : runtime_(runtime), engine_(engine), version_(version), planted_(planted), hooks_(std::move(hooks)) {}

  // Reads what the store remembers of its peers. Handle and IsCurrent may be called from then on.
  Status Load();
  // Begins an incarnation of the store, which has an identity: durable when it returns.
  Status Begin(const kv::NodeDescriptor& self, uint64_t recovered_sequence);
  // Whether the store was started by a release that counts, before this time.
  bool HasFormer() const;
  // Asks who answers at these addresses what they remember of this store, before it takes part in anything. Waits some
  // seconds for all of them where nobody serves: they are being started, too, and one of them may know better.
  // `former_address`: where this node was before, or empty. A twin may be there; nobody is waited for.
  StatusOr<PeersWord> Introduce(const runtime::Context& context, const std::vector<std::string>& addresses,
                                const std::string& former_address);
  // A task's body: tells the live peers each second how far this store's disk has come, and those that have come back
  // who this is. Returns when somebody objects, or the context ends.
  PeersWord KeepIntroducing(const runtime::Context& context, const kv::Membership& membership);

  StatusOr<std::string> Handle(std::string_view bytes);
  // Of this incarnation: raft's messages carry it.
  uint64_t mark() const;
  // Whether a message with this mark is of the incarnation of the node that was introduced last. Others are not
  // listened to.
  bool IsCurrent(NodeId node, uint64_t mark) const;

 private:
  struct Peer {
    std::string address;
    NodeId node;  // if it is known, the call can go around a broken link
    bool awaited = true;
    bool answered = false;
    IntroductionResponse response;
  };
  enum class Purpose : uint8_t { kAsk, kRemember };

  IntroductionRequest RequestFor(Purpose purpose) const;
  void AskAll(const runtime::Context& context, std::vector<Peer>& peers, Purpose purpose);
  // What an answer says of the node that gave it.
  void Learn(const IntroductionResponse& response);
  Verdict JudgeLocked(const IntroductionRequest& request, std::string& reason) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // What is left to do without the mutex, as the disk may take its time.
  enum class Save : uint8_t { kNothing, kSoon, kNow };
  Save RememberLocked(NodeId node, const Incarnation& last, uint64_t synced) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SavePeers(Save save);
  uint64_t SyncedLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  runtime::Runtime& runtime_;
  storage::Engine& engine_;
  const kv::ClusterVersion& version_;
  const kv::PlantedBug planted_;
  const IncarnationHooks hooks_;
  mutable runtime::Mutex mutex_{"incarnations"};
  kv::NodeDescriptor self_ ABSL_GUARDED_BY(mutex_);
  std::vector<Incarnation> own_ ABSL_GUARDED_BY(mutex_);
  uint64_t begun_at_ ABSL_GUARDED_BY(mutex_) = 0;  // sequence number of the record of this incarnation: it is durable
  std::map<NodeId, PeerMemory> peers_ ABSL_GUARDED_BY(mutex_);
  uint64_t peers_changes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<NodeId, uint64_t> refused_ ABSL_GUARDED_BY(mutex_);  // marks that were spoken of
};

}  // namespace orrery::server
