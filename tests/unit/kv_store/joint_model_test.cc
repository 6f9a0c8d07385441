// The rule by which joint entries take effect (docs/design/commits.md, T31), held against every course that a raft
// group of three stores can take: terms, proposals, lost and delayed messages, elections by one group alone, commits,
// crashes. Groups influence each other by nothing but that rule, so what one group can come to is found once, and every
// two outcomes are then put side by side as the two halves of one entry.
#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <set>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "kv/replica/joint_entry.h"

namespace orrery::kv {
namespace {

constexpr int kStores = 3;
constexpr size_t kLengthMax = 3;
constexpr uint8_t kTermMax = 3;

using LogTerms = std::vector<uint8_t>;  // the term of each entry, from index 1 on: both say which entry it is

raft::EntryId IdOf(const LogTerms& log, size_t index) {
  return {RaftTerm(index == 0 ? 0 : log[index - 1]), RaftIndex(index)};
}
bool BeginsWith(const LogTerms& log, const LogTerms& with) {
  return log.size() >= with.size() && std::equal(with.begin(), with.end(), log.begin());
}

struct StoreLog {
  uint8_t term = 0;
  bool leads = false;
  LogTerms log;
};

struct Group {
  std::array<StoreLog, kStores> stores;
  LogTerms committed;
  raft::EntryId part;  // of the joint entry; index 0: not proposed yet

  // All of it in one number: what has been seen is looked up by it.
  uint64_t Packed() const {
    uint64_t packed = 0;
    const auto add = [&](const LogTerms& log) {
      for (size_t i = 0; i < kLengthMax; ++i) packed = packed << 2 | (i < log.size() ? log[i] : 0);
    };
    for (const StoreLog& store : stores) {
      packed = packed << 3 | uint64_t(store.term << 1 | int(store.leads));
      add(store.log);
    }
    add(committed);
    return packed << 4 | part.index.value() << 2 | part.term.value();
  }
};

// Whoever votes, and its own store: a majority.
bool Elect(Group& group, int candidate, int voter) {
  StoreLog& winner = group.stores[candidate];
  StoreLog& other = group.stores[voter];
  const uint8_t term = winner.term + 1;
  const bool up_to_date = IdOf(winner.log, winner.log.size()) >= IdOf(other.log, other.log.size());
  if (candidate == voter || other.term >= term || !up_to_date) return false;
  winner.term = other.term = term;
  winner.leads = true;
  other.leads = false;
  winner.log.push_back(term);
  return true;
}

// One entry, the first that the other has not.
bool Replicate(Group& group, int from, int to) {
  const StoreLog& leader = group.stores[from];
  StoreLog& other = group.stores[to];
  if (from == to || !leader.leads || other.term > leader.term) return false;
  size_t same = 0;
  while (same < leader.log.size() && same < other.log.size() && leader.log[same] == other.log[same]) ++same;
  if (same == leader.log.size()) return false;
  other.log.resize(same);
  other.log.push_back(leader.log[same]);
  other.leads = other.leads && other.term == leader.term;
  other.term = leader.term;
  return true;
}

bool Commit(Group& group, int by) {
  const StoreLog& leader = group.stores[by];
  if (!leader.leads) return false;
  for (size_t length = leader.log.size(); length > group.committed.size(); --length) {
    const LogTerms prefix(leader.log.begin(), leader.log.begin() + long(length));
    int holders = 0;
    for (const StoreLog& store : group.stores) holders += BeginsWith(store.log, prefix);
    if (leader.log[length - 1] != leader.term || holders * 2 <= kStores) continue;
    EXPECT_TRUE(BeginsWith(prefix, group.committed)) << "I3: the model of raft is wrong";
    group.committed = prefix;
    return true;
  }
  return false;
}

// All that can happen next within the bounds.
void ForEachNext(const Group& group, const std::function<void(const Group&)>& visit) {
  const auto attempt = [&](const std::function<bool(Group&)>& step) {
    Group next = group;
    if (step(next)) visit(next);
  };
  for (int s = 0; s < kStores; ++s) {
    const StoreLog& store = group.stores[s];
    attempt([&](Group& next) { return std::exchange(next.stores[s].leads, false); });  // a crash
    attempt([&](Group& next) { return Commit(next, s); });
    for (int to = 0; to < kStores; ++to) {
      attempt([&](Group& next) { return Replicate(next, s, to); });
      if (store.log.size() == kLengthMax || store.term == kTermMax) continue;
      attempt([&](Group& next) { return Elect(next, s, to); });
    }
    if (!store.leads || store.log.size() == kLengthMax) continue;
    attempt([&](Group& next) {
      next.stores[s].log.push_back(store.term);
      return true;
    });
    attempt([&](Group& next) {
      next.stores[s].log.push_back(store.term);
      next.part = {RaftTerm(store.term), RaftIndex(next.stores[s].log.size())};
      return !group.part.index;
    });
  }
}

// What a store may know of a group: the log of its replica there, and how much of that is committed.
struct Knowledge {
  const LogTerms& log;
  size_t committed;
};
using Rule = std::function<Fate(const Knowledge&, raft::EntryId)>;

// By which the product decides: from the log, or from what is kept of one that was cut.
Fate Decide(const Knowledge& known, raft::EntryId part) {
  const size_t at = std::min<size_t>(known.committed, part.index.value());
  const Fate fate = FateOf(part, IdOf(known.log, at));
  CommittedTerms terms;
  for (size_t i = 1; i <= known.committed; ++i) (void)terms.terms.Note(IdOf(known.log, i));
  const raft::EntryId last = IdOf(known.log, known.committed);
  terms.last = {last.index, last.term};
  EXPECT_EQ(terms.FateOf(part), fate);
  return fate;
}

// Of a group with a part of the joint entry, all that matters to the other.
struct ModelOutcome {
  bool stands = false;        // the part is committed, so its replicas apply it once they know the sibling's fate
  std::set<Fate> told;        // of this part, by what some store may know
  Fate healed = Fate::kOpen;  // the same once a majority lives and has a leader
  friend auto operator<=>(const ModelOutcome&, const ModelOutcome&) = default;
};

ModelOutcome OutcomeOf(const Group& group, const Rule& rule) {
  ModelOutcome outcome;
  const size_t index = group.part.index.value();
  outcome.stands = group.committed.size() >= index && IdOf(group.committed, index) == group.part;
  for (const StoreLog& store : group.stores) {
    for (size_t known = 0; known <= group.committed.size(); ++known) {
      const LogTerms prefix(group.committed.begin(), group.committed.begin() + long(known));
      if (BeginsWith(store.log, prefix)) outcome.told.insert(rule({store.log, known}, group.part));
    }
  }
  Group healed = group;
  for (int turn = 0; turn < 2 * kStores; ++turn) {  // the first may still have to hear of the term
    const int s = turn % kStores;
    const auto& stores = healed.stores;
    healed.stores[s].term = std::max({stores[0].term, stores[1].term, stores[2].term});
    if (!Elect(healed, s, (s + 1) % kStores) && !Elect(healed, s, (s + 2) % kStores)) continue;
    for (int to = 0; to < kStores; ++to) {
      while (Replicate(healed, s, to)) {
      }
    }
    EXPECT_TRUE(Commit(healed, s));
    outcome.healed = rule({healed.stores[s].log, healed.committed.size()}, group.part);
    break;
  }
  return outcome;
}

struct Verdict {
  size_t states = 0;
  bool halved = false;     // one part took effect and its sibling never does, or replicas differ
  bool undecided = false;  // for ever
};

Verdict Check(const Rule& rule) {
  Verdict verdict;
  absl::flat_hash_set<uint64_t> seen;
  std::vector<Group> open(1);
  std::set<ModelOutcome> outcomes;
  seen.insert(open.front().Packed());
  while (!open.empty()) {
    const Group group = std::move(open.back());
    open.pop_back();
    if (group.part.index) outcomes.insert(OutcomeOf(group, rule));
    ForEachNext(group, [&](const Group& next) {
      if (seen.insert(next.Packed()).second) open.push_back(next);
    });
  }
  verdict.states = seen.size();
  for (const ModelOutcome& here : outcomes) {
    for (const ModelOutcome& sibling : outcomes) {
      const bool takes_effect = here.stands && sibling.told.contains(Fate::kCommitted);
      const bool is_void = here.stands && sibling.told.contains(Fate::kLost);
      const bool sibling_is_void = sibling.stands && here.told.contains(Fate::kLost);
      verdict.halved |= takes_effect && (is_void || sibling_is_void || !sibling.stands);
      verdict.undecided |= here.stands && sibling.healed == Fate::kOpen;
    }
  }
  return verdict;
}

TEST(JointModel, PartsTakeEffectTogetherOrNotAtAll) {
  const Verdict verdict = Check(Decide);
  EXPECT_GT(verdict.states, 10'000u);
  EXPECT_FALSE(verdict.halved);
  EXPECT_FALSE(verdict.undecided);
}

TEST(JointModel, FindsAPartThatDoesNotLookAtItsSibling) {
  EXPECT_TRUE(Check([](const Knowledge&, raft::EntryId) { return Fate::kCommitted; }).halved);
}

TEST(JointModel, FindsAnIndexTakenForTheEntry) {
  EXPECT_TRUE(Check([](const Knowledge& known, raft::EntryId part) {
                return known.committed >= part.index.value() ? Fate::kCommitted : Decide(known, part);
              }).halved);
}

TEST(JointModel, FindsALogTakenForCommitted) {
  EXPECT_TRUE(Check([](const Knowledge& known, raft::EntryId part) {
                return known.log.size() >= part.index.value() && IdOf(known.log, part.index.value()) == part
                           ? Fate::kCommitted
                           : Decide(known, part);
              }).halved);
}

// A new leader's log may end before the index, and nobody may ever write there.
TEST(JointModel, FindsAWaitForAnIndexThatMayNeverCome) {
  const Verdict verdict = Check([](const Knowledge& known, raft::EntryId part) {
    return known.committed >= part.index.value() ? Decide(known, part) : Fate::kOpen;
  });
  EXPECT_FALSE(verdict.halved);
  EXPECT_TRUE(verdict.undecided);
}

}  // namespace
}  // namespace orrery::kv
