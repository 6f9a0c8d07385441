// Scripts the parts of the store of node 1. Its only replica is of range 2, from "a" to "m". That has started quiesced
// at index 10 of term 5, with its leader on node 2.
//
//   advance ms=N
//   fitness range=N health=N [why=W], forget range=N, sync ms=N         StoreHealth
//   die node=N                                                          QuietWaker
//   admission [backlog=N]                                               WriteAdmission, with a report of node 2
//   closed index=N ts=N, read KEY ts=N                                  ClosedTimestamps
//   question range=N term=N, announce, send-removals, acknowledge       RestSurvey
//   learn index=N term=N, fate index=N term=N                           SiblingFates, for another store's range
//   begin-change range=N, end-change range=N                            RangeChanger
//   meta generation=N [replica=N]                                       ReplicaGcQueue
//   chunk START snapshot=N sequence=N [checksum=N], drop-abandoned      SnapshotTransfer, for range 3 up to "z"
//   threshold [protected=HOURS]                                         MvccGcQueue
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kv/store/range_state.h"
#include "kv/store/store_impl.h"
#include "orrery/base/hash.h"
#include "orrery/runtime/threads_runtime.h"
#include "support/testdata.h"
#include "support/transcript.h"
#include "transcript/kv_replica/scripted_host.h"

namespace orrery::kv {
namespace {

constexpr RangeId kRange{2};

class Script final : public ScriptedHost<PartHost>, public NodeLiveness, public Sender {
 public:
  explicit Script(runtime::Runtime& threads) : context_(threads) {
    InitialRange initial{.descriptor = {kRange, "a", "m", {}, ReplicaId(9), RangeGeneration(2)}, .self = ReplicaId(1)};
    for (const uint64_t n : {1, 2, 3}) initial.descriptor.replicas.push_back({NodeId(n), StoreId(n), ReplicaId(n)});
    initial.lease.holder = initial.descriptor.replicas[1];
    initial.lease.term = kInitialTerm;
    storage::WriteBatch batch;
    StageInitialRange(batch, initial);
    EXPECT_TRUE(engine().Write(batch, storage::SyncMode::kNoSync).ok());
    EXPECT_TRUE(replica_->Load(raft::StartMode::kRestarted, {}, LoadAs::kAsleep).ok());
    replicas_.Insert(replica_);
    waker_.Watch(*replica_, QuietWaker::Heard::kBefore);

    deps_.on_slow_disk = [this](Duration took) { Print(took > Duration(0) ? "slow" : "recovered"); };
    deps_.on_overload = [this](bool is_limited) { Print(is_limited ? "limited" : "unlimited"); };
    deps_.on_damage = [this](const std::vector<DamagedReplica>& all) {
      if (all.empty()) Print("no corrupt replica");
      for (const DamagedReplica& one : all) Print("range " + ToString(one.range) + ": " + one.why);
    };
  }

  std::string Run(const transcript::Command& c) {
    if (!RunWatch(c) && !RunMessage(c) && !RunChange(c)) Print("unknown command");
    return printed_.empty() ? "ok\n" : std::exchange(printed_, {});
  }

  const StoreOptions& options() const override { return options_; }
  const StoreDeps& deps() const override { return deps_; }
  runtime::Runtime& runtime() const override { return context_.runtime(); }
  ReplicaMap& replicas() override { return replicas_; }
  ReplicaPtr Find(RangeId range) const override { return replicas_.Find(range); }
  NodeLife LifeOf(NodeId node) const override { return {!dead_.contains(node), 1}; }
  ReplicaPtr MakeUninitialised(const RaftEnvelope&, CycleOutput&) override { Unexpected(); }
  BatchResponse Send(const runtime::Context&, const BatchRequest&) override { Unexpected(); }
  StatusOr<std::optional<RangeDescriptor>> FindRangeOf(const runtime::Context&, std::string_view) override {
    return std::optional(meta_);
  }
  void Bury(const ReplicaPtr&, ReplicaId next, storage::WriteBatch&, CycleOutput&) override {
    Print("removed, barring the replicas below " + ToString(next));
  }
  void Transmit(NodeId to, RaftMessageBatch batch) override {
    survey_ = batch.rest_questions.at(0).survey;
    Print("a question to node " + ToString(to));
  }
  void RunInCycle(std::function<void(CycleOutput&)> action) override {
    CycleOutput out;
    action(out);
    if (!out.read_promise.IsZero()) Print("the cycle stores the promise");
    for (const RestAnswer& answer : out.messages[NodeId(2)].rest_answers)
      Print(answer.awake.empty() ? "confirmed" : "not confirmed");
  }

 private:
  void Print(const std::string& line) { printed_ += line + "\n"; }
  void PrintError(const Status& status) {
    if (!status.ok()) Print(std::string(status.message()));
  }

  bool RunWatch(const transcript::Command& c) {
    const RangeId range(c.GetUint("range"));
    if (c.name == "advance") {
      Advance(std::chrono::milliseconds(c.GetUint("ms")));
    } else if (c.name == "fitness") {
      health_.NoteFitness({.range = range, .health = ReplicaHealth(c.GetUint("health")), .why = c.Get("why")});
    } else if (c.name == "forget") {
      health_.Forget(range);
    } else if (c.name == "sync") {
      health_.NoteSyncs(std::chrono::milliseconds(c.GetUint("ms")), MonoNow());
    } else if (c.name == "die") {
      dead_.emplace(c.GetUint("node"));
      waker_.WatchNodes();
      waker_.WakeSome();
      Print(replica_->inbox().TakeFor({}).errands.empty() ? "not woken" : "woken");
    } else if (c.name == "admission") {
      if (c.Has("backlog")) admission_.Hear(NodeId(2), {.backlog = uint32_t(c.GetUint("backlog"))});
      admission_.Tick();
    } else {
      return false;
    }
    return true;
  }

  bool RunMessage(const transcript::Command& c) {
    const RaftIndex index(c.GetUint("index"));
    const RaftTerm term(c.GetUint("term"));
    const Timestamp ts{int64_t(c.GetUint("ts", 1)), 0};
    if (c.name == "closed") {
      closed_.Hear({.closed = {{kRange, index, ts}}});
    } else if (c.name == "read") {
      const BatchRequest batch{{.range = kRange, .ts = ts}, {GetRequest{.key = c.args.at(0)}}};
      BatchResponse response;
      Print(closed_.Read(*replica_, batch, response) ? "served" : "refused");
    } else if (c.name == "question") {
      rest_.Hear(NodeId(2), {.rest_questions = {{1, ts, {{RangeId(c.GetUint("range")), ReplicaId(1), term}}}}});
    } else if (c.name == "announce") {
      rest_.AnnounceRemoval(context_, kRange, NodeId(3));
    } else if (c.name == "send-removals") {
      rest_.SendRemovals();
    } else if (c.name == "acknowledge") {
      rest_.Hear(NodeId(3), {.rest_answers = {{survey_, {}}}});
    } else if (c.name == "learn") {
      CommittedTerms log{RangeId(3), {index, term}};
      log.terms.Note({term, index});
      siblings_.Learn(std::move(log));
    } else if (c.name == "fate") {
      constexpr std::array kFates = {"open", "committed", "lost"};
      Print(kFates.at(size_t(siblings_.FateOf(runtime(), {RangeId(3), "m", index, term}, replica_))));
    } else {
      return false;
    }
    return true;
  }

  void PrintThreshold(const transcript::Command& c) {
    deps_.kept_since = [this, c](const auto&, const auto&, Timestamp usual) -> StatusOr<Timestamp> {
      if (!c.Has("protected")) return DataLossError("in another range");
      return std::min(usual, Timestamp{WallNowNs() - Duration(1h).count() * int64_t(c.GetUint("protected")), 0});
    };
    const Timestamp now = clock().Now();
    const StatusOr<Timestamp> threshold = garbage_.ThresholdOf(context_, *replica_->descriptor());
    if (threshold.ok()) Print(std::to_string(Duration(now.wall_ns - threshold->wall_ns) / 1h) + " hours ago");
    else Print(threshold.status().code() == Code::kUnavailable ? "unavailable" : threshold.status().ToString());
  }

  bool RunChange(const transcript::Command& c) {
    if (c.name == "begin-change") {
      if (!changer_.BeginChange(RangeId(c.GetUint("range")))) Print("refused");
    } else if (c.name == "end-change") {
      changer_.EndChange(RangeId(c.GetUint("range")));
    } else if (c.name == "meta") {
      meta_ = *replica_->descriptor();
      meta_.generation = RangeGeneration(c.GetUint("generation"));
      if (c.Has("replica")) meta_.replicas[0].replica = ReplicaId(c.GetUint("replica"));
      else meta_.replicas.erase(meta_.replicas.begin());
      PrintError(removals_.MaybeRemoveReplica(context_, replica_));
    } else if (c.name == "chunk") {
      const SnapshotChunk chunk{.range = RangeId(3),
                                .to = {NodeId(1), StoreId(1), ReplicaId(1)},
                                .snapshot = c.GetUint("snapshot"),
                                .sequence = c.GetUint("sequence"),
                                .checksum = c.GetUint("checksum", Hash64("")),
                                .descriptor = {RangeId(3), c.args.at(0), "z"}};
      PrintError(snapshots_.HandleChunk(context_, NodeId(2), wire::Encode(chunk)).status());
    } else if (c.name == "drop-abandoned") {
      snapshots_.DropAbandoned();
    } else if (c.name == "threshold") {
      PrintThreshold(c);
    } else {
      return false;
    }
    return true;
  }

  const runtime::Context context_;
  const StoreOptions options_{NodeId(1), StoreId(1)};
  StoreDeps deps_{engine(), clock(), *this};
  const ReplicaPtr replica_ = std::make_shared<Replica>(*this, kRange, ReplicaId(1));
  ReplicaMap replicas_;
  QuietWaker waker_{replicas_, this};
  StoreHealth health_{deps_, 1s};
  SiblingFates siblings_{options_, deps_, replicas_, {}};
  WriteAdmission admission_{*this};
  MvccGcQueue garbage_{*this, admission_};
  ConsistencyQueue consistency_{*this};
  SnapshotTransfer snapshots_{*this, admission_, changer_, consistency_, removals_};
  RangeChanger changer_{*this, snapshots_, garbage_, removals_, rest_};
  ReplicaGcQueue removals_{*this, changer_, rest_};
  RestSurvey rest_{*this, removals_};
  ClosedTimestamps closed_{*this, rest_};

  std::set<NodeId> dead_;
  RangeDescriptor meta_;
  uint64_t survey_ = 0;  // the last one that was sent
  std::string printed_;
};

TEST(StoreTranscript, Parts) {
  const auto threads = runtime::ThreadsRuntime::Create();
  transcript::RunFolder(kTestdata, [&] {
    return [script = std::make_shared<Script>(*threads)](const transcript::Command& c) { return script->Run(c); };
  });
}

}  // namespace
}  // namespace orrery::kv
