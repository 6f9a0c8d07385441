// Scripts the parts of the first replica of a range from "a" to "z". Its two peers are plain Raft groups.
//
//   status                         the role, the lease and the queues
//   advance ms=N, tick, campaign   time and elections
//   replicate                      writes the logs and exchanges messages until nothing is left to send
//   apply                          applies and publishes what is committed, and finishes its proposals
//   acquire                        all the steps from an election to a valid lease
//   end-cycle                      the steps that every cycle takes for waiting proposals, the lease and quiescence
//   propose NAME [bytes=N] [lease=N], retire, store-failure
//   lock KEY, transfer
//   request NAME, end NAME, post message|snapshot|tick, take [exclusive]
//   route KEY, split KEY, freeze
//   disk peer=N level=L, judge own=L [silent=N]
//   drive                          a whole cycle for what is in the inbox
//   submit [impatient], space level=L, check-space put|delete|system, recover read|write, admits lease=N number=N
//   latch KEY, unlatch KEY, promise, close, writable KEY
//   lend KEY, recall KEY, borrow KEY [ahead=N], read-lent KEY, give-back
//   condemn health=N, peer id=N health=N, fail-over
//   siblings FATE..., hold new=N applied=N, last-entry [earlier-term]
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kv/replica/care.h"
#include "kv/replica/ready_loop/at_rest.h"
#include "kv/replica/ready_loop/joint.h"
#include "kv/replica/ready_loop/range_lease.h"
#include "kv/store/range_state.h"
#include "orrery/runtime/threads_runtime.h"
#include "support/testdata.h"
#include "support/transcript.h"
#include "transcript/kv_replica/scripted_host.h"

namespace orrery::kv {
namespace {

constexpr RangeId kRange{1};
constexpr std::array kLevels = {"enough", "full", "exhausted"};

constexpr std::array kFates = {"open", "committed", "lost"};

BatchRequest ReadOf(const std::string& key) {
  return {{.gateway = NodeId(2), .may_borrow = uint8_t(Borrower::kReplica)}, {GetRequest{.key = key}}};
}
BatchRequest WriteOf(const std::string& key) { return {{}, {PutRequest{.key = key}}}; }

uint8_t LevelNamed(const std::string& name) {
  return uint8_t(std::find(kLevels.begin(), kLevels.end(), name) - kLevels.begin());
}

std::string Describe(const Status& status) {
  if (status.ok()) return "ok";
  if (GetError<NotLeaseholderError>(status)) return "not leaseholder";
  if (GetError<RangeKeyMismatchError>(status)) return "key mismatch";
  if (GetError<RangeNotFoundError>(status)) return "range not found";
  if (status.code() == Code::kDeadlineExceeded) return "would wait";
  if (status.code() == Code::kDataLoss) return "data loss";
  if (status.sqlstate() == "53100") return "no space";
  return status.code() == Code::kAmbiguous ? "ambiguous" : status.ToString();
}

// A member of the Raft group, with its store.
struct Member {
  explicit Member(uint64_t id) : group(host, kRange, ReplicaId(id)) {
    InitialRange initial;
    initial.self = ReplicaId(id);
    initial.descriptor.range = kRange;
    initial.descriptor.start = "a";
    initial.descriptor.end = "z";
    for (const uint64_t n : {1, 2, 3}) initial.descriptor.replicas.push_back({NodeId(n), StoreId(n), ReplicaId(n)});
    storage::WriteBatch batch;
    StageInitialRange(batch, initial);
    EXPECT_TRUE(host.engine().Write(batch, storage::SyncMode::kNoSync).ok());
    EXPECT_TRUE(group.LoadState().ok());
    EXPECT_TRUE(group.LoadLog().ok());
    group.NoteApplied();
    EXPECT_TRUE(group.Start(group.NewConfig(raft::StartMode::kFresh, {})).ok());
  }

  // Makes the next Ready durable, and returns it with all its messages in `messages`.
  raft::Ready Persist() {
    raft::Ready ready = group.TakeReady();
    storage::WriteBatch batch;
    group.log().StageEntries(batch, std::exchange(ready.entries, {}));
    if (ready.hard_state) group.log().StageHardState(batch, *ready.hard_state);
    EXPECT_TRUE(host.engine().Write(batch, storage::SyncMode::kSync).ok());
    group.log().OnWritten();
    if (ready.token) group.raft()->OnPersisted(ready.token, host.MonoNow());
    std::ranges::move(ready.messages_after_persist, std::back_inserter(ready.messages));
    return ready;
  }

  ScriptedHost<ReplicaHost> host;
  RaftGroup group;
};

class Script {
 public:
  explicit Script(runtime::Runtime& runtime) : context_(runtime) {
    Publish();
    host_.SetGateways([this](const runtime::Context&, const ClaimsRequest&) {
      Print("the gateways are queried");
      ClaimsByNode gateways;
      TxnClaims& claims = gateways[NodeId(2)].txns.emplace_back();
      claims.txn.id.assign(storage::kTxnIdBytes, 'c');
      claims.since = Timestamp::Max();
      claims.locks.push_back({.key = "c", .strength = LockStrength::kExclusive});
      return gateways;
    });
  }

  std::string Run(const transcript::Command& c) {
    out_ = {};
    out_.now = host_.MonoNow();
    is_driven_ = false;
    const bool is_known = RunInRaft(c) || RunProposal(c) || RunLease(c) || RunRequest(c) || RunState(c) ||
                          RunProposer(c) || RunLatch(c) || RunLoan(c) || RunCare(c) || RunJoint(c);
    if (!is_known) Print("unknown command");
    for (const auto& proposal : out_.finished) {
      Print((proposal->txn.id.empty() ? "own command" : proposal->txn.id) + ": " + Describe(proposal->status));
    }
    return printed_.empty() ? "ok\n" : std::exchange(printed_, {});
  }

 private:
  void Print(const std::string& line) { printed_ += line + "\n"; }

  void Publish() {
    const StateLock lock(state_);
    state_.Publish(lock, group_.descriptor(), group_.lease(), group_.applied());
    state_.PublishRaft(lock, group_.raft()->GetStatus(), group_.log().bytes());
  }

  void Replicate() {
    for (bool has_worked = true; std::exchange(has_worked, false);) {
      for (Member& member : members_) {
        if (!member.group.HasReady()) continue;
        has_worked = true;
        raft::Ready ready = member.Persist();
        for (raft::Message& message : ready.messages) {
          raft::RawNode& to = *members_.at(message.to.value() - 1).group.raft();
          EXPECT_TRUE(to.Step(std::move(message), out_.now).ok());
        }
        if (&member.group != &group_) {
          if (!ready.committed_entries.empty()) member.group.raft()->OnApplied(ready.committed_entries.back().index);
          continue;
        }
        std::ranges::move(ready.committed_entries, std::back_inserter(committed_));
        if (!ready.soft_state) continue;
        const raft::SoftState before = group_.soft_state();
        group_.SetSoftState(*ready.soft_state);
        lease_.OnSoftStateChanged(before);
      }
    }
    lease_.UpdateServing(out_.now);
  }

  void ApplyOwn(const Command& command, RaftIndex index) {
    EXPECT_TRUE(group_.applier().Admits(command, group_.lease()));
    if (command.lock_handover) lease_.Inherit({command.lease_sequence, *command.lock_handover});
    if (!command.lease) return group_.applier().Apply(command, index);
    group_.applier().BeginLease();
    proposals_.BeginOwnLease();
    lease_.TakeOver(*command.lease, RangeLease::Holder::kThisReplica);
    group_.SetLease(*command.lease, out_.effects);
  }

  void Apply() {
    for (const raft::Entry& entry : std::exchange(committed_, {})) {
      const auto own = proposals_.FindInFlight({entry.term, entry.index});
      if (own) ApplyOwn(own->command, entry.index);
      joint_.NoteApplied(entry, out_.effects);
      group_.applier().Advance({entry.term, entry.index});
      if (own) proposals_.CompleteApplied(own, true, out_);
      group_.raft()->OnApplied(entry.index);
    }
    Publish();
    {
      ToWake to_wake;
      proposals_.ReleaseCompleted(StateLock(state_), to_wake);
    }
    proposals_.FinishCompleted(out_);
    lease_.UpdateServing(out_.now);
  }

  bool RunInRaft(const transcript::Command& c) {
    if (c.name == "advance") {
      for (Member& member : members_) member.host.Advance(std::chrono::milliseconds(c.GetUint("ms")));
    } else if (c.name == "campaign") {
      Print(Describe(group_.raft()->Campaign(out_.now)));
    } else if (c.name == "tick") {
      group_.raft()->Tick(out_.now);
      quiescence_.MaybeQuiesce({.has_work = lease_.is_leaving() || !proposals_.is_empty()}, out_.now);
    } else if (c.name == "replicate") {
      Replicate();
    } else if (c.name == "apply") {
      Apply();
    } else if (c.name == "acquire") {
      EXPECT_TRUE(group_.raft()->Campaign(out_.now).ok());
      for (int round = 0; round < 2; ++round) {
        lease_.MaybeProposeLease(out_.now);
        Replicate();
        Apply();
      }
    } else {
      return false;
    }
    return true;
  }

  bool RunProposal(const transcript::Command& c) {
    if (c.name == "propose") {
      const auto proposal = std::make_shared<Proposal>();
      proposal->txn.id = c.args.at(0);
      proposal->command.lease_sequence = LeaseSequence(c.GetUint("lease", group_.lease().sequence.value()));
      proposal->command.effects.assign(c.GetUint("bytes"), 'x');
      proposals_.ProposeAll({proposal}, out_);
      Print(proposal->entry.index ? "in flight, number " + std::to_string(proposal->command.lease_applied_index)
                                  : "not in the log");
    } else if (c.name == "retire") {
      lease_.StopServing();
      group_.Retire();
      proposals_.FinishAll(AmbiguousError("removed"), out_);
      state_.Retire(StateLock(state_));
    } else if (c.name == "store-failure") {
      proposals_.OnStoreFailure(InternalError("disk"), out_);
    } else {
      return false;
    }
    return true;
  }

  bool RunLease(const transcript::Command& c) {
    if (c.name == "lock") {
      TxnMeta txn;
      txn.id.assign(storage::kTxnIdBytes, 't');
      const StateLock lock(state_);
      sequencer_.concurrency(lock).OnLockAcquired(txn, c.args.at(0), LockStrength::kExclusive,
                                                  LockDurability::kUnreplicated);
    } else if (c.name == "transfer") {
      Print(Describe(lease_.TransferLeadershipTo(NodeId(2), LeaseMove::kPutOff, out_.now)));
    } else if (c.name == "end-cycle") {
      proposals_.ProposeAll({}, out_);
      lease_.ContinueHandOver(out_.now);
      lease_.MaybeProposeLease(out_.now);
      lease_.MaybeOpenAdmission(out_.now);
      quiescence_.NoteQuiet(out_.now, [this](ReplicaHost::Quiet quiet) {
        Print(quiet == ReplicaHost::Quiet::kYes ? "the store is told: quiesced" : "the store is told: awake");
      });
    } else if (c.name == "status") {
      Print(std::string(raft::RoleName(group_.soft_state().role)) + ", lease " + ToString(group_.lease().sequence) +
            (gate_.IsLeaseholder() ? ", serving" : ", not serving") + (gate_.IsLeaving() ? ", gate closed" : "") +
            (gate_.lease().is_renewing() ? ", renewing" : "") + (quiescence_.is_quiet() ? ", quiesced" : "") +
            (proposals_.is_empty() ? "" : ", has proposals"));
    } else {
      return false;
    }
    return true;
  }

  bool RunRequest(const transcript::Command& c) {
    if (c.name == "request") {
      requests_[c.args.at(0)] = std::make_unique<ActiveRequest>(activity_);
    } else if (c.name == "end") {
      requests_.erase(c.args.at(0));
    } else if (c.name == "post" && c.args.at(0) == "tick") {
      inbox_.PostTick();
    } else if (c.name == "post") {
      RaftEnvelope envelope;
      envelope.message.type = c.args.at(0) == "snapshot" ? raft::MessageType::kSnap : raft::MessageType::kApp;
      inbox_.PostMessage(std::move(envelope));
    } else if (c.name == "take") {
      out_.is_exclusive = !c.args.empty();
      const Inbox taken = inbox_.TakeFor(out_);
      if (!taken.errands.empty()) group_.raft()->Wake(out_.now);
      constexpr std::array kNeeds = {"no", "a shared", "an exclusive"};
      Print("messages: " + std::to_string(taken.messages.size()) +
            ", errands: " + std::to_string(taken.errands.size()) + (taken.tick ? ", tick" : "") + "; needs " +
            kNeeds.at(size_t(inbox_.Needs())) + " cycle");
    } else {
      return false;
    }
    return true;
  }

  void Judge(const transcript::Command& c) {
    raft::GroupStatus status;
    for (const uint64_t id : {1, 2, 3}) {
      raft::PeerStatus& peer = status.peers.emplace_back();
      peer.id = ReplicaId(id);
      peer.recently_active = id != c.GetUint("silent");
    }
    const auto verdict = space_.Judge(ReplicaId(1), PeerSpace::Level(LevelNamed(c.Get("own"))), status);
    Print(std::string("space: ") + kLevels.at(size_t(verdict.space.level)));
    if (verdict.successor) Print("the lease goes to " + ToString(verdict.successor));
    for (const uint64_t id : {2, 3}) {
      if (space_.DeniesEntries(ReplicaId(id))) Print(std::to_string(id) + " is denied entries");
    }
  }

  bool RunState(const transcript::Command& c) {
    if (c.name == "route") {
      BatchRequest batch;
      batch.requests.emplace_back(GetRequest{.key = c.args.at(0)});
      Print(Describe(state_.CheckRouting(StateLock(state_), batch)));
    } else if (c.name == "split") {
      RangeDescriptor left = *group_.descriptor();
      left.end = c.args.at(0);
      group_.SetDescriptor(left, out_.effects);
      state_.PublishSplit(StateLock(state_), group_.descriptor());
    } else if (c.name == "freeze") {
      Command command;
      command.freeze.emplace();
      group_.applier().Apply(command, group_.applied().index);
    } else if (c.name == "disk") {
      Print(space_.Note(ReplicaId(c.GetUint("peer")), LevelNamed(c.Get("level"))) ? "changed" : "unchanged");
    } else if (c.name == "judge") {
      Judge(c);
    } else {
      return false;
    }
    return true;
  }

  void Drive() {
    Inbox taken = inbox_.TakeFor(out_);
    for (const Errand& errand : taken.errands) std::get<CycleAction>(errand)(out_);
    proposals_.ProposeAll(std::move(taken.proposals), out_);
    Replicate();
    Apply();
    for (const auto& proposal : out_.finished) proposal->waiter.Notify();
  }

  runtime::Context Impatient() const { return context_.WithTimeout(Duration(0)); }
  Timestamp Present() const { return {host_.WallNowNs(), 0}; }

  bool RunProposer(const transcript::Command& c) {
    if (c.name == "drive") {
      Drive();
    } else if (c.name == "submit") {
      is_driven_ = c.args.empty();
      Print(Describe(proposer_.Propose(is_driven_ ? context_ : Impatient(), {})));
    } else if (c.name == "space") {
      proposer_.SetSpace({PeerSpace::Level(LevelNamed(c.Get("level")))});
    } else if (c.name == "check-space") {
      BatchRequest batch = WriteOf(c.args.at(0) == "system" ? ClusterKey("k") : UserDataStart());
      if (c.args.at(0) == "delete") batch.requests = {DeleteRequest{.key = UserDataStart()}};
      Print(Describe(proposer_.CheckSpaceFor(batch)));
    } else if (c.name == "recover") {
      is_driven_ = true;
      const Status status = recovery_.Await(context_, c.args.at(0) == "read" ? ReadOf("k") : WriteOf("k")).status();
      Print(Describe(status) + ", locks: " + std::to_string(sequencer_.concurrency(StateLock(state_)).lock_count()));
    } else if (c.name == "admits") {
      const Command command{.lease_sequence = LeaseSequence(c.GetUint("lease")),
                            .lease_applied_index = c.GetUint("number")};
      Print(group_.applier().Admits(command, group_.lease()) ? "yes" : "no");
    } else {
      return false;
    }
    return true;
  }

  bool RunLatch(const transcript::Command& c) {
    if (c.name == "latch") {
      const BatchRequest batch = WriteOf(c.args.at(0));
      const auto write = NewPendingRequest(batch, Present(), *group_.descriptor());
      const Status status = sequencer_.AcquireLatches(Impatient(), *write);
      Print(Describe(status));
      if (status.ok()) writes_[c.args.at(0)] = write;
      else sequencer_.Abandon(*write);
    } else if (c.name == "unlatch") {
      sequencer_.Abandon(*writes_.at(c.args.at(0)));
    } else if (c.name == "promise") {
      lease_.ExtendPromise(0);
      Replicate();
    } else if (c.name == "close") {
      const auto closing = AtRest(host_, group_, state_, gate_, activity_, sequencer_).Close(Present(), out_);
      Print(closing ? std::to_string(Duration(Present().wall_ns - closing->closed.ts.wall_ns) / 1ms) + " ms ago"
                    : "refused");
    } else if (c.name == "writable") {
      const Timestamp ts = sequencer_.reads(StateLock(state_)).WritableAt(c.args.at(0), Present(), "");
      Print(ts > Present() ? "only later" : "now");
    } else {
      return false;
    }
    return true;
  }

  bool RunLoan(const transcript::Command& c) {
    if (c.name == "lend") {
      Print(follower_reads_.Lend(StateLock(state_), ReadOf(c.args.at(0)), out_.now) ? "granted" : "refused");
    } else if (c.name == "recall") {
      const bool is_lent = follower_reads_.MustRecall(StateLock(state_), *writes_.at(c.args.at(0)), out_.now);
      Print(is_lent ? Describe(follower_reads_.RecallLoans(context_)) : "not necessary");
    } else if (c.name == "borrow") {
      const RaftIndex applied(group_.applied().index.value() + c.GetUint("ahead"));
      const ReadLoan loan{group_.lease().sequence, applied, Timestamp::Max(), uint64_t(Duration(50ms).count())};
      follower_reads_.AcceptLoan(LentPartOf(c.args.at(0)), loan, out_.now);
    } else if (c.name == "read-lent") {
      BatchResponse response;
      Print(follower_reads_.ReadLent(ReadOf(c.args.at(0)), response) ? "served" : "refused");
    } else if (c.name == "give-back") {
      EXPECT_GE(follower_reads_.GiveBackLoan().now, Present());
    } else {
      return false;
    }
    return true;
  }

  void PrintStoredHealth() {
    LocalReplicaRecord stored;
    EXPECT_TRUE(
        ReadRecord(host_.engine(), storage::ColumnFamily::kState, local_keys::LocalReplica(kRange), stored).ok());
    Print("reported, with health " + std::to_string(int(stored.health)) + " on disk");
  }

  bool RunCare(const transcript::Command& c) {
    if (c.name == "condemn") {
      care_.Condemn(ReplicaHealth(c.GetUint("health")), DataLossError("checksum"));
    } else if (c.name == "peer") {
      fitness_.NotePeer(ReplicaId(c.GetUint("id")), ReplicaHealth(c.GetUint("health")));
    } else if (c.name == "fail-over") {
      is_driven_ = true;
      Print(Describe(care_.FailOver(context_, DataLossError("checksum"))));
    } else {
      return false;
    }
    return true;
  }

  bool RunJoint(const transcript::Command& c) {
    if (c.name == "siblings") {
      Command command;
      for (const std::string& fate : c.args) command.siblings.push_back({.start = fate});
      const auto fate_of = [](const Sibling& one) {
        return Fate(std::find(kFates.begin(), kFates.end(), one.start) - kFates.begin());
      };
      Print(kFates.at(size_t(joint_.FateOf(command, fate_of))));
    } else if (c.name == "hold") {
      std::vector<raft::Entry> entries(c.GetUint("new"));
      for (raft::Entry& entry : entries) entry.index = RaftIndex(++entries_made_);
      joint_.TakeHeld(entries);
      joint_.Hold(entries, c.GetUint("applied"));
      for (const raft::Entry& entry : entries) Print("applied " + ToString(entry.index));
      if (joint_.holds_entries()) Print("others are held");
    } else if (c.name == "last-entry") {
      const raft::EntryId next = group_.raft()->NextEntry();
      joint_.Publish();
      const raft::EntryId last{c.args.empty() ? next.term : next.term.Prev(), next.index.Prev()};
      Print(kFates.at(size_t(joint_.committed().FateOf(last, nullptr))));
    } else {
      return false;
    }
    return true;
  }

  const runtime::Context context_;
  std::array<Member, 3> members_{Member(1), Member(2), Member(3)};
  ScriptedHost<ReplicaHost>& host_ = members_[0].host;
  RaftGroup& group_ = members_[0].group;
  Fitness fitness_;
  ReplicaInbox inbox_{[this](ReplicaInbox::Urgency) { is_driven_ ? Drive() : Print("a cycle is scheduled"); }};
  PublishedState state_{kRange, ReplicaId(1), PlantedBug::kNone};
  LeaseGate gate_{host_, state_, inbox_};
  RequestActivity activity_{gate_.lease(), inbox_};
  RequestSequencer sequencer_{host_, state_, gate_};
  FollowerReads follower_reads_{host_, state_, fitness_, gate_, sequencer_};
  Proposer proposer_{host_, state_, inbox_, gate_, activity_};
  LockRecovery recovery_{host_, state_, gate_, sequencer_, proposer_};
  ProposalQueue proposals_{host_, group_, state_, sequencer_};
  PeerSpace space_;
  Quiescence quiescence_{host_, group_, fitness_, state_, gate_.lease(), activity_, sequencer_};
  RangeLease lease_{host_,  group_, proposals_, space_,          quiescence_, fitness_,
                    state_, gate_,  sequencer_, follower_reads_, recovery_};
  JointEntries joint_{host_, group_};
  ReplicaCare care_{host_,     fitness_,        group_,    lease_,
                    space_,    state_,          inbox_,    gate_,
                    activity_, follower_reads_, proposer_, [this](const Status&) { PrintStoredHealth(); }};

  CycleOutput out_;
  std::vector<raft::Entry> committed_;
  std::map<std::string, std::unique_ptr<ActiveRequest>> requests_;
  std::map<std::string, std::shared_ptr<PendingRequest>> writes_;  // by key
  bool is_driven_ = false;  // the command waits for a cycle, which runs as soon as it is scheduled
  uint64_t entries_made_ = 0;
  std::string printed_;
};

TEST(ReplicaTranscript, Parts) {
  const auto threads = runtime::ThreadsRuntime::Create();
  transcript::RunFolder(kTestdata, [&] {
    return [script = std::make_shared<Script>(*threads)](const transcript::Command& c) { return script->Run(c); };
  });
}

}  // namespace
}  // namespace orrery::kv
