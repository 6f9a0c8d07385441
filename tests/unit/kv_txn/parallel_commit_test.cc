// Every order in which the messages of one parallel commit can arrive (docs/design/commits.md): three keys on three
// ranges, the first with the record; a coordinator that may stop or lose patience anywhere; two contenders that meet
// its locks, push its record and recover it, at any moment, as if it were always abandoned; a reader that comes before
// the writes; the record erased, and what the ranges remember of it forgotten. What the record does is decided by the
// functions of record.h; the ranges beside it are as small as the rules are (T7, T14, T17). A message that is on its
// way may arrive at any time or never. No state may hold both that the transaction has committed and that it has not.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <compare>
#include <cstring>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "orrery/kv/txn/record.h"

namespace orrery::kv {
namespace {

using Proof = RecoverTxnRequest::Proof;

enum class Mistake : uint8_t {
  kNone,
  kRecoversUnprevented,  // who recovers does not keep a missing write from coming later
  kPushEndsStaged,       // a push takes STAGING for PENDING
  kActsOnOldStaging,     // a recovery ends the record whatever it says by now
  kCountsHigherIntents,  // a write above the staged timestamp counts
  kAnswersBeforeAll,     // the client hears "committed" when the record is staged
};

using Ts = uint8_t;           // wall time × 8 + logical time
constexpr Ts kWrite = 2 * 8;  // where the transaction would write
constexpr Ts kRead = 3 * 8;   // where others read
constexpr Timestamp kEarly{9, 0};
constexpr Timestamp kLate{kAbandonedAfter.count() * 2, 0};
constexpr int64_t kBegin = 1;
constexpr int64_t kAfterAll = 100;

Timestamp Decode(Ts ts) { return {ts / 8, ts % 8u}; }
Ts Encode(Timestamp ts) { return Ts(ts.wall_ns * 8 + ts.logical); }

enum Held : uint8_t { kNothing, kIntent, kVersion, kRemoved };
struct Key {
  uint8_t arrived = 0;  // the write
  uint8_t held = kNothing;
  Ts landed = 0;  // as the coordinator was told
  Ts at = 0;
  Ts read = 0;  // nothing comes at or below this any more
};
// Somebody who looks into the transaction's fate; the last one is its own coordinator.
struct Recovery {
  uint8_t step = 0;  // 0: idle; 1 and 2: asks the key of that number; 3: its verdict is on its way
  uint8_t missing = 0;
  Ts staged = 0;  // the staging that it has seen
  auto operator<=>(const Recovery&) const = default;
};
enum Coordinator : uint8_t { kWaits, kCommitsByRecord, kLooks, kSaidCommitted, kSaidFailed, kSaysNothing };
enum Answer : uint8_t { kNoAnswer, kStaged, kPending, kRefused };
constexpr size_t kOwn = 2;

struct State {  // bytes only: compared as such
  uint8_t has_record = 0;
  uint8_t status = 0;
  Ts record_ts = 0;
  uint8_t mark = 0;  // outcome
  Ts mark_ts = 0;
  Ts pushed_to = 0;
  uint8_t forgotten = 0;  // a new lease: no marks, and no new record
  Ts moved_to = 0;        // a pusher was told that the transaction goes there
  uint8_t staging = 0;    // Answer
  Ts staged_at = 0;
  uint8_t coordinator = kWaits;
  uint8_t commit_sent = 0;  // by the record: 1 on its way, 2 arrived
  Ts commit_at = 0;
  Ts said_at = 0;  // what the client was told
  std::array<Key, 3> keys;
  std::array<Recovery, 3> recoveries;
  bool operator==(const State& o) const { return std::memcmp(this, &o, sizeof(State)) == 0; }
};
struct HashOf {
  size_t operator()(const State& s) const {
    return std::hash<std::string_view>()({reinterpret_cast<const char*>(&s), sizeof(State)});
  }
};

class Model {
 public:
  Model(IsolationLevel isolation, Mistake mistake) : isolation_(isolation), mistake_(mistake) {}

  // The first contradiction, or nothing.
  std::string Explore() {
    std::vector<State> open{State{}};
    seen_.insert(open[0]);
    while (!open.empty()) {
      const State state = open.back();
      open.pop_back();
      if (std::string why = Contradiction(state); !why.empty()) return why;
      next_.clear();
      AddArrivals(state);
      AddCoordinator(state);
      for (size_t i = 0; i < state.recoveries.size(); ++i) AddRecovery(state, i);
      AddContention(state);
      AddUpkeep(state);
      if (!why_.empty()) return why_;
      for (State& next : next_) {
        // The contenders are alike: which of them has come how far makes no difference.
        if (next.recoveries[1] < next.recoveries[0]) std::swap(next.recoveries[0], next.recoveries[1]);
        if (seen_.insert(next).second) open.push_back(next);
      }
    }
    return "";
  }
  template <class Predicate>
  size_t Count(const Predicate& predicate) const {
    return size_t(std::count_if(seen_.begin(), seen_.end(), predicate));
  }
  size_t state_count() const { return seen_.size(); }

 private:
  // ---- The record's range.
  Transaction Txn(Ts write_ts) const {
    Transaction txn;
    txn.meta = {.id = "t",
                .anchor_key = "a",
                .write_ts = Decode(write_ts),
                .min_ts = {kBegin, 0},
                .isolation = uint8_t(isolation_)};
    txn.read_ts = Decode(kWrite);
    return txn;
  }
  std::optional<TxnRecord> RecordOf(const State& s) const {
    if (!s.has_record) return std::nullopt;
    TxnRecord record{.meta = Txn(s.record_ts).meta, .status = TxnStatus(s.status), .last_heartbeat = kEarly};
    return record;
  }
  static RecordMark MarkOf(const State& s) {
    return {.outcome = TxnStatus(s.mark),
            .commit_ts = Decode(s.mark_ts),
            .low_water = {s.forgotten ? kAfterAll : 0, 0},
            .pushed_to = Decode(s.pushed_to)};
  }
  static void Take(State& s, const RecordChange& change, const RecordMarkChange& mark = {}) {
    if (change.kind == RecordChange::Kind::kWrite) {
      s.has_record = 1;
      s.status = uint8_t(change.record.status);
      s.record_ts = Encode(change.record.meta.write_ts);
    } else if (change.kind == RecordChange::Kind::kErase) {
      s.has_record = s.status = s.record_ts = 0;
    }
    if (mark.kind == RecordMarkChange::Kind::kFinished) {
      s.mark = uint8_t(mark.outcome);
      s.mark_ts = Encode(mark.ts);
    } else if (mark.kind == RecordMarkChange::Kind::kPushed) {
      s.pushed_to = std::max(s.pushed_to, Encode(mark.ts));
    }
  }
  PushResult Push(State& s, PushType type, int32_t priority, Timestamp now) const {
    PushTxnRequest request{.pushee = Txn(kWrite).meta,
                           .pusher = TxnMeta{.id = "p", .priority = priority},
                           .type = type,
                           .push_to = Decode(kRead)};
    auto record = RecordOf(s);
    if (mistake_ == Mistake::kPushEndsStaged && record && record->status == TxnStatus::kStaging) {
      record->status = TxnStatus::kPending;
    }
    PushResult result = PushTxn(record, MarkOf(s), request, now);
    Take(s, result.change, result.mark);
    return result;
  }

  // ---- What the coordinator has sent.
  static Ts Land(Key& key, Ts wanted) {  // T7
    key.arrived = 1;
    key.held = kIntent;
    key.landed = key.at = std::max(wanted, key.read >= wanted ? Ts(key.read + 1) : wanted);
    return key.at;
  }
  void AddArrivals(const State& state) {
    for (size_t i = 1; i < state.keys.size(); ++i) {
      if (state.keys[i].arrived) continue;
      State s = state;
      Land(s.keys[i], kWrite);
      next_.push_back(s);
    }
    if (state.staging == kNoAnswer) {
      State s = state;
      const Ts write_ts = Land(s.keys[0], kWrite);
      const EndTxnRequest request{.outcome = TxnStatus::kStaging};
      const EndTxnResult result = StageTxn(RecordOf(s), MarkOf(s), Txn(write_ts), request, kEarly);
      if (result.error) {  // the whole command is without effect
        s.keys[0] = state.keys[0];
        s.staging = kRefused;
      } else {
        Take(s, result.change);
        s.staging = result.status == TxnStatus::kStaging ? kStaged : kPending;
        s.staged_at = Encode(result.change.record.meta.write_ts);
      }
      next_.push_back(s);
    }
    if (state.commit_sent == 1) {
      State s = state;
      s.commit_sent = 2;
      Transaction txn = Txn(s.commit_at);
      txn.read_ts = txn.meta.write_ts;  // refreshed
      const EndTxnResult result = EndTxn(RecordOf(s), MarkOf(s), txn, {}, LocksLeft::kSome);
      if (!result.error) Take(s, result.change, result.mark);
      next_.push_back(s);  // the answer is lost
      if (s.coordinator != kCommitsByRecord) return;
      s.coordinator = result.error ? kSaidFailed : kSaidCommitted;
      if (!result.error) s.said_at = Encode(result.commit_ts);
      next_.push_back(s);
    }
  }

  void Say(State s, Coordinator what, Ts at = 0) {
    s.coordinator = what;
    s.said_at = at;
    s.recoveries[kOwn] = {};
    next_.push_back(s);
  }
  void AddCoordinator(const State& state) {
    if (state.coordinator == kWaits || state.coordinator == kCommitsByRecord) {
      State s = state;  // it has waited long enough, or heard of an error
      s.coordinator = kLooks;
      next_.push_back(s);
    }
    if (state.coordinator == kWaits) {
      const bool staged = state.staging == kStaged;
      if (mistake_ == Mistake::kAnswersBeforeAll && staged) Say(state, kSaidCommitted, state.staged_at);
      const Ts highest = std::max({state.staged_at, state.keys[1].landed, state.keys[2].landed});
      const bool all = (staged || state.staging == kPending) && state.keys[1].arrived && state.keys[2].arrived;
      if (!all) return;
      if (staged && highest == state.staged_at) return Say(state, kSaidCommitted, state.staged_at);
      State s = state;
      s.coordinator = kCommitsByRecord;
      s.commit_sent = 1;
      s.commit_at = highest;
      next_.push_back(s);
    } else if (state.coordinator == kLooks && state.recoveries[kOwn].step == 0) {
      State s = state;
      const PushResult seen = Push(s, PushType::kQuery, 0, kEarly);
      if (seen.pushee.status == TxnStatus::kCommitted) return Say(s, kSaidCommitted, Encode(seen.pushee.meta.write_ts));
      if (seen.pushee.status == TxnStatus::kStaging) {
        s.recoveries[kOwn] = {.step = 1, .staged = Encode(seen.pushee.meta.write_ts)};
        next_.push_back(s);
        return;
      }
      const EndTxnRequest abort{.outcome = TxnStatus::kAborted};
      const EndTxnResult ended = EndTxn(RecordOf(s), MarkOf(s), Txn(kWrite), abort, LocksLeft::kSome);
      if (ended.error) return Say(s, kSaysNothing);
      Take(s, ended.change, ended.mark);
      if (ended.status == TxnStatus::kCommitted) return Say(s, kSaidCommitted, Encode(ended.commit_ts));
      Say(s, kSaidFailed);
    }
  }

  // ---- Recovery.
  void AddRecovery(const State& state, size_t who) {
    State s = state;
    Recovery& r = s.recoveries[who];
    if (r.step == 0) {
      if (who == kOwn) return;
      const PushResult seen = Push(s, PushType::kQuery, 0, kLate);
      if (seen.must_recover) r = {.step = 1, .staged = Encode(seen.pushee.meta.write_ts)};
      next_.push_back(s);
      return;
    }
    if (r.step < 3) {
      Key& key = s.keys[r.step];
      const bool counts = key.at <= r.staged || mistake_ == Mistake::kCountsHigherIntents;
      const bool found = key.held == kIntent && counts;
      if (!found) {
        r.missing = 1;
        if (mistake_ != Mistake::kRecoversUnprevented) key.read = std::max(key.read, r.staged);
      }
      ++r.step;
      next_.push_back(s);
      return;
    }
    RecoverTxnRequest request{
        .txn = Txn(r.staged).meta, .proof = r.missing ? Proof::kMissing : Proof::kCommitted, .locks = {}};
    auto record = RecordOf(s);
    if (mistake_ == Mistake::kActsOnOldStaging && record) {
      record->status = TxnStatus::kStaging;
      record->meta.write_ts = request.txn.write_ts;
    }
    const RecoverResult result = RecoverTxn(record, MarkOf(s), request, LocksLeft::kSome);
    Take(s, result.change, result.mark);
    r = {};
    next_.push_back(s);
    if (who != kOwn) return;
    if (result.txn.status == TxnStatus::kCommitted) return Say(s, kSaidCommitted, Encode(result.txn.meta.write_ts));
    if (result.txn.status == TxnStatus::kAborted) Say(s, kSaidFailed);
  }

  // ---- Others, who read the keys or meet the locks.
  void AddContention(const State& state) {
    for (size_t i = 0; i < state.keys.size(); ++i) {
      const Key& key = state.keys[i];
      if (key.held != kIntent || key.at > kRead) {
        State s = state;
        s.keys[i].read = std::max(key.read, kRead);
        next_.push_back(s);
      }
      if (key.held != kIntent) continue;
      State moved = state;
      if (state.moved_to > key.at) {
        moved.keys[i].at = state.moved_to;
        next_.push_back(moved);
      }
      AddPush(state, i, PushType::kTimestamp, 0, kEarly);
      AddPush(state, i, PushType::kAbort, 1, kEarly);
      AddPush(state, i, PushType::kAbort, 0, kLate);
    }
  }
  // Whoever learns that the transaction is over resolves the lock he has met.
  void AddPush(const State& state, size_t met, PushType type, int32_t priority, Timestamp now) {
    State s = state;
    const PushResult result = Push(s, type, priority, now);
    if (result.must_wait || result.must_recover) return;
    const TxnRecord& pushee = result.pushee;
    Key& key = s.keys[met];
    if (pushee.status == TxnStatus::kPending && type == PushType::kTimestamp) {
      s.moved_to = std::max(s.moved_to, Encode(pushee.meta.write_ts));
    } else if (pushee.status == TxnStatus::kAborted) {
      key.held = kRemoved;
    } else if (pushee.status == TxnStatus::kCommitted) {
      const Ts at = Encode(pushee.meta.write_ts);
      if (key.at > at) why_ = "T17: an intent stands above its commit";
      key.held = kVersion;
      key.at = at;
    }
    next_.push_back(s);
  }

  void AddUpkeep(const State& state) {
    const TxnStatus status = TxnStatus(state.status);
    const bool final = state.has_record && (status == TxnStatus::kCommitted || status == TxnStatus::kAborted);
    const bool resolved =
        std::none_of(state.keys.begin(), state.keys.end(), [](const Key& k) { return k.held == kIntent; });
    if (final && resolved) {
      State s = state;
      const EraseResult erased = EraseRecord(*RecordOf(s));
      Take(s, erased.change, erased.mark);
      next_.push_back(s);
    }
    if (!state.forgotten) {
      State s = state;
      s.mark = s.mark_ts = s.pushed_to = 0;
      s.forgotten = 1;
      next_.push_back(s);
    }
  }

  static std::string Contradiction(const State& s) {
    std::vector<Ts> committed;
    bool aborted = s.coordinator == kSaidFailed;
    if (s.coordinator == kSaidCommitted) committed.push_back(s.said_at);
    for (const Key& key : s.keys) {
      if (key.held == kVersion) committed.push_back(key.at);
      aborted = aborted || key.held == kRemoved;
    }
    const auto note = [&](uint8_t status, Ts at) {
      if (TxnStatus(status) == TxnStatus::kCommitted) committed.push_back(at);
      aborted = aborted || TxnStatus(status) == TxnStatus::kAborted;
    };
    if (s.has_record) note(s.status, s.record_ts);
    note(s.mark, s.mark_ts);
    if (committed.empty()) return "";
    if (aborted) return "I11: committed, and not committed";
    for (const Ts at : committed) {
      if (at != committed[0]) return "T17: committed at two timestamps";
    }
    return "";
  }

  const IsolationLevel isolation_;
  const Mistake mistake_;
  std::unordered_set<State, HashOf> seen_;
  std::vector<State> next_;
  std::string why_;
};

class ParallelCommitTest : public ::testing::TestWithParam<IsolationLevel> {};
INSTANTIATE_TEST_SUITE_P(Levels, ParallelCommitTest,
                         ::testing::Values(IsolationLevel::kReadCommitted, IsolationLevel::kSerializable));

TEST_P(ParallelCommitTest, EveryOrderAgreesOnTheOutcome) {
  Model model(GetParam(), Mistake::kNone);
  EXPECT_EQ(model.Explore(), "");
  RecordProperty("states", int(model.state_count()));
  // It has seen what it is about: answers in one round, later commits by the record, and both verdicts of a recovery.
  const auto said = [](const State& s, Coordinator what) { return s.coordinator == what; };
  EXPECT_GT(
      model.Count([&](const State& s) { return said(s, kSaidCommitted) && s.status == uint8_t(TxnStatus::kStaging); }),
      0u);
  EXPECT_GT(model.Count([&](const State& s) { return said(s, kSaidCommitted) && s.commit_sent != 0; }), 0u);
  EXPECT_GT(model.Count([&](const State& s) { return said(s, kWaits) && s.status == uint8_t(TxnStatus::kCommitted); }),
            0u);
  EXPECT_GT(model.Count([&](const State& s) { return said(s, kWaits) && s.status == uint8_t(TxnStatus::kAborted); }),
            0u);
}

TEST(ParallelCommitMistakesTest, EachIsFound) {
  for (const Mistake mistake : {Mistake::kRecoversUnprevented, Mistake::kPushEndsStaged, Mistake::kActsOnOldStaging,
                                Mistake::kCountsHigherIntents, Mistake::kAnswersBeforeAll}) {
    EXPECT_NE(Model(IsolationLevel::kReadCommitted, mistake).Explore(), "") << "mistake " << int(mistake);
  }
}

}  // namespace
}  // namespace orrery::kv
