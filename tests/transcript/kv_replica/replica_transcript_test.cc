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
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kv/replica/ready_loop/range_lease.h"
#include "kv/store/range_state.h"
#include "support/testdata.h"
#include "support/transcript.h"
#include "transcript/kv_replica/scripted_host.h"

namespace orrery::kv {
namespace {

constexpr RangeId kRange{1};
constexpr std::array kLevels = {"enough", "full", "exhausted"};

uint8_t LevelNamed(const std::string& name) {
  return uint8_t(std::find(kLevels.begin(), kLevels.end(), name) - kLevels.begin());
}

std::string Describe(const Status& status) {
  if (status.ok()) return "ok";
  if (GetError<NotLeaseholderError>(status)) return "not leaseholder";
  if (GetError<RangeKeyMismatchError>(status)) return "key mismatch";
  if (GetError<RangeNotFoundError>(status)) return "range not found";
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

  ScriptedHost host;
  RaftGroup group;
};

class Script {
 public:
  Script() { Publish(); }

  std::string Run(const transcript::Command& c) {
    out_ = {};
    out_.now = host_.MonoNow();
    if (!RunInRaft(c) && !RunProposal(c) && !RunLease(c) && !RunRequest(c) && !RunState(c)) Print("unknown command");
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

  std::array<Member, 3> members_{Member(1), Member(2), Member(3)};
  ScriptedHost& host_ = members_[0].host;
  RaftGroup& group_ = members_[0].group;
  Fitness fitness_;
  ReplicaInbox inbox_{[this](ReplicaInbox::Urgency) { Print("a cycle is scheduled"); }};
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

  CycleOutput out_;
  std::vector<raft::Entry> committed_;
  std::map<std::string, std::unique_ptr<ActiveRequest>> requests_;
  std::string printed_;
};

TEST(ReplicaTranscript, Parts) {
  transcript::RunFolder(kTestdata, [] {
    return [script = std::make_shared<Script>()](const transcript::Command& c) { return script->Run(c); };
  });
}

}  // namespace
}  // namespace orrery::kv
