#include "kv/store/written_together.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>

namespace orrery::kv {
namespace {

using LedRange = WrittenTogether::LedRange;

constexpr MonoTime kBegin{1'000'000'000};

LedRange Led(uint64_t range, uint64_t node) { return {RangeId(range), NodeId(node)}; }

// Who follows the wishes: the leaders after some rounds.
std::map<uint64_t, uint64_t> Settle(std::map<uint64_t, uint64_t> leaders,
                                    const std::vector<std::vector<uint64_t>>& commits) {
  for (int round = 0; round < 5; ++round) {
    WrittenTogether together;
    for (int i = 0; i < 10; ++i) {
      for (const auto& commit : commits) {
        std::vector<LedRange> ranges;
        for (const uint64_t range : commit) ranges.push_back(Led(range, leaders[range]));
        together.Note(ranges);
      }
    }
    for (const LedRange& wish : together.TakeWishes(kBegin)) leaders[wish.range.value()] = wish.leader.value();
    EXPECT_TRUE(together.TakeWishes(kBegin).empty());
  }
  return leaders;
}

TEST(WrittenTogether, AllGoWhereTheFirstIs) {
  const auto leaders = Settle({{10, 1}, {11, 2}, {12, 2}, {13, 3}}, {{10, 11, 12, 13}});
  EXPECT_EQ(leaders, (std::map<uint64_t, uint64_t>{{10, 1}, {11, 1}, {12, 1}, {13, 1}}));
}

// A large table beside small ones, as pgbench's: each commit meets one of its ranges.
TEST(WrittenTogether, RangesOfALargeTableComeToTheSmallOnes) {
  const auto leaders =
      Settle({{5, 2}, {10, 1}, {11, 2}, {12, 3}, {21, 2}, {22, 3}},
             {{5, 10, 11, 12}, {10, 11, 12, 21}, {10, 11, 12, 22}});
  for (const uint64_t range : {11, 12, 21, 22}) EXPECT_EQ(leaders.at(range), leaders.at(10)) << range;
}

// pgbench's history in the last range of its accounts, which a split has given a high id.
TEST(WrittenTogether, RangesOfALargeTableComeToALaterOne) {
  const auto leaders = Settle({{5, 1}, {6, 1}, {19, 2}}, {{5, 19}, {6, 19}});
  EXPECT_EQ(leaders, (std::map<uint64_t, uint64_t>{{5, 2}, {6, 2}, {19, 2}}));
}

// By the commits that are led apart alone, 19 would go to 5, then to 6, and so on.
TEST(WrittenTogether, ARangeDoesNotLeaveItsCompanyForAPartOfIt) {
  const auto leaders = Settle({{5, 1}, {6, 2}, {19, 2}}, {{5, 19}, {6, 19}});
  EXPECT_EQ(leaders, (std::map<uint64_t, uint64_t>{{5, 2}, {6, 2}, {19, 2}}));
}

// Some ranges that every commit writes, and some of which it writes one: whatever their ids, and wherever they begin.
TEST(WrittenTogether, AnyLargeTableComesTogetherWithTheSmallOnes) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    std::mt19937_64 random(seed);
    std::vector<uint64_t> ids{1, 2, 3, 4, 5, 6, 7, 8};
    std::shuffle(ids.begin(), ids.end(), random);
    const auto small = ptrdiff_t(1 + random() % 3);
    ids.resize(size_t(small) + 1 + random() % 5);
    std::map<uint64_t, uint64_t> before;
    for (const uint64_t id : ids) before[id] = 1 + random() % 3;
    std::vector<std::vector<uint64_t>> commits;
    for (auto large = ids.begin() + small; large != ids.end(); ++large) {
      std::vector<uint64_t> commit(ids.begin(), ids.begin() + small);
      commit.push_back(*large);
      commits.insert(commits.end(), 2 + random() % 8, commit);
    }
    const auto leaders = Settle(before, commits);
    for (const auto& [id, leader] : leaders) ASSERT_EQ(leader, leaders.begin()->second) << "seed " << seed;
  }
}

// 2 follows 1, 1 follows the busier 3, and 3 follows 2.
TEST(WrittenTogether, NothingGoesInCircles) {
  std::vector<std::vector<uint64_t>> commits(70, {1, 2, 3});
  commits.insert(commits.end(), 10, {1, 2});
  commits.insert(commits.end(), 20, {2, 3});
  commits.insert(commits.end(), 20, {3, 4});
  const auto leaders = Settle({{1, 1}, {2, 2}, {3, 3}, {4, 3}}, commits);
  EXPECT_EQ(leaders, (std::map<uint64_t, uint64_t>{{1, 1}, {2, 1}, {3, 1}, {4, 1}}));
}

TEST(WrittenTogether, CommitsThatAreLedTogetherCostNothingByThemselves) {
  WrittenTogether together;
  together.Note({Led(1, 1), Led(2, 1)});
  EXPECT_FALSE(together.IsCounting());
  together.Note({Led(1, 1), Led(3, 2)});
  EXPECT_TRUE(together.IsCounting());
  (void)together.TakeWishes(kBegin);
  EXPECT_FALSE(together.IsCounting());
}

// Each pair of `count` ranges, which begin spread over three nodes.
struct AnyTwo {
  explicit AnyTwo(uint64_t count) {
    for (uint64_t a = 1; a <= count; ++a) {
      before[a] = 1 + a % 3;
      for (uint64_t b = 1; b < a; ++b) commits.push_back({b, a});
    }
  }
  std::map<uint64_t, uint64_t> before;
  std::vector<std::vector<uint64_t>> commits;
};

// Where everything meets everything, one node would have to lead it all.
TEST(WrittenTogether, ChanceMeetingsOfManyMoveNothing) {
  const AnyTwo many(33);
  EXPECT_EQ(Settle(many.before, many.commits), many.before);
}

TEST(WrittenTogether, ChanceMeetingsOfFewBringThemTogether) {
  for (uint64_t count = 2; count <= 32; ++count) {
    const AnyTwo few(count);
    const auto leaders = Settle(few.before, few.commits);
    for (const auto& [id, leader] : leaders) ASSERT_EQ(leader, leaders.begin()->second) << count << " ranges";
  }
}

// As sysbench's: each of three statements takes any table. Three gateways see commits of their own, and all wish before
// any lease has moved.
TEST(WrittenTogether, GatewaysAgreeOnTablesThatAreTakenAtRandom) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    std::mt19937_64 random(seed);
    std::vector<uint64_t> leaders(3 + random() % 14);
    for (uint64_t& leader : leaders) leader = 1 + random() % 3;
    for (int second = 0; second < 6; ++second) {
      const std::vector<uint64_t> before = leaders;
      for (int gateway = 0; gateway < 3; ++gateway) {
        WrittenTogether together;
        for (int commit = 0; commit < 150; ++commit) {
          const std::set<uint64_t> tables{random() % before.size(), random() % before.size(), random() % before.size()};
          std::vector<LedRange> ranges;
          for (const uint64_t table : tables) ranges.push_back(Led(table + 1, before[table]));
          if (ranges.size() > 1) together.Note(ranges);
        }
        for (const LedRange& wish : together.TakeWishes(kBegin)) leaders[wish.range.value() - 1] = wish.leader.value();
      }
    }
    ASSERT_EQ(std::ranges::count(leaders, leaders.front()), std::ssize(leaders)) << "seed " << seed;
  }
}

// Three warehouses of three tables each. One order in ten takes stock of another warehouse.
TEST(WrittenTogether, CompaniesThatSeldomMeetStayApart) {
  std::vector<std::vector<uint64_t>> commits;
  for (const uint64_t first : {10, 20, 30}) {
    commits.insert(commits.end(), 9, {first, first + 1, first + 2});
    commits.push_back({first, first + 1, first + 2, first % 30 + 10});
  }
  const auto leaders =
      Settle({{10, 1}, {11, 2}, {12, 3}, {20, 2}, {21, 3}, {22, 1}, {30, 3}, {31, 1}, {32, 2}}, commits);
  for (const auto& [range, leader] : leaders) EXPECT_EQ(leader, range / 10) << range;
}

TEST(WrittenTogether, AFewCommitsSayNothing) {
  WrittenTogether together;
  for (int i = 0; i < 5; ++i) together.Note({Led(1, 1), Led(2, 2)});
  EXPECT_TRUE(together.TakeWishes(kBegin).empty());
}

// Others ask for the range through another node, which it follows each time: it must not be on its way all the time.
TEST(WrittenTogether, GivesInToWhoTakesARangeBack) {
  WrittenTogether together;
  const auto count_wishes = [&](int from, int to, uint64_t leader) {
    size_t count = 0;
    for (int second = from; second < to; ++second) {
      for (int i = 0; i < 10; ++i) together.Note({Led(1, leader), Led(2, 9)});
      count += together.TakeWishes(kBegin + second * 1s).size();
    }
    return count;
  };
  EXPECT_GE(count_wishes(0, 10, 1), 3u);  // it may not have been able to go at first
  (void)count_wishes(10, 300, 1);
  EXPECT_LE(count_wishes(300, 900, 1), 10u);
  EXPECT_GE(count_wishes(900, 902, 2), 1u);  // another place is another wish
}

TEST(WrittenTogether, CompanyIsForgotten) {
  WrittenTogether together;
  together.NoteCommitted(RangeId(1), kBegin);
  EXPECT_TRUE(together.WasLately(RangeId(1), kBegin + 10s));
  EXPECT_FALSE(together.WasLately(RangeId(2), kBegin + 10s));
  EXPECT_FALSE(together.WasLately(RangeId(1), kBegin + 100s));
}

}  // namespace
}  // namespace orrery::kv
