// Rows that a node without a replica keeps while their range is lent to it: true, or not answered.
#include "kv/client/lent_rows.h"

#include <gtest/gtest.h>

#include "orrery/kv/api/keys.h"
#include "orrery/kv/api/sender.h"

namespace orrery::kv {
namespace {

constexpr RangeId kRange{7};
constexpr size_t kPlenty = 1 << 20;

// Capital letters are rows of another table.
BatchRequest Get(std::string_view name) {
  const std::string table = TablePrefix(DescriptorId(name < "a" ? 16'385 : 16'384));
  BatchRequest batch;
  batch.header.range = kRange;
  batch.requests.emplace_back(GetRequest{table + "\x01\x01" + std::string(name)});
  return batch;
}

MonoTime At(Duration time) { return MonoTime{} + time; }

// A gateway that reads, and its leaseholder, whose range is in state `applied`.
struct Gateway {
  explicit Gateway(size_t bytes_max = kPlenty, PlantedBug planted = PlantedBug::kNone) : rows(bytes_max, planted) {}

  void Ask(std::string_view key, std::optional<std::string> value, uint64_t applied, Duration asked_at) {
    BatchResponse response;
    response.responses.emplace_back().emplace<GetResponse>().value = std::move(value);
    response.ts = {5, 0};
    response.loan = ReadLoan{LeaseSequence(1), RaftIndex(applied), Timestamp{1'000, 0}, uint64_t(kLoanMax.count())};
    rows.Learn(Get(key), response, rows.LastState(Get(key)), At(asked_at));
  }
  // What it answers by itself; "-": no such row; "?": it has to ask.
  std::string Read(std::string_view key, Duration now, Timestamp ts = {10, 0}) {
    BatchResponse response;
    if (!rows.Read(Get(key), ts, At(now), response)) return "?";
    is_next_due = response.loan.has_value();
    return std::get<GetResponse>(response.responses[0]).value.value_or("-");
  }

  LentRows rows;
  bool is_next_due = false;
};

TEST(LentRows, AnswerWhatWasReadInTheStateThatIsLent) {
  Gateway gateway;
  gateway.Ask("a", "1", 5, 1ms);
  EXPECT_EQ(gateway.Read("a", 2ms), "?");  // the range may have been written between the read and the loan
  gateway.Ask("a", "1", 5, 3ms);
  gateway.Ask("b", std::nullopt, 5, 4ms);
  EXPECT_EQ(gateway.Read("a", 5ms), "1");
  EXPECT_EQ(gateway.Read("b", 5ms), "-");
  EXPECT_EQ(gateway.Read("c", 5ms), "?");
  EXPECT_EQ(gateway.Read("a", 5ms, Timestamp{1'001, 0}), "?");  // above what was lent
  EXPECT_EQ(gateway.Read("a", 5ms, Timestamp{4, 0}), "?");      // below what was read
  EXPECT_EQ(gateway.Read("a", 4ms + kLoanMax), "?");            // it is over

  gateway.Ask("b", "2", 6, 100ms);  // written meanwhile
  EXPECT_EQ(gateway.Read("a", 101ms), "?");
  EXPECT_EQ(gateway.Read("b", 101ms), "?");
  gateway.Ask("b", "2", 6, 102ms);
  EXPECT_EQ(gateway.Read("b", 103ms), "2");
}

TEST(LentRows, AreLentByParts) {
  Gateway gateway;
  gateway.Ask("a", "1", 5, 1ms);
  gateway.Ask("a", "1", 5, 2ms);
  gateway.Ask("A", "2", 7, 3ms);
  EXPECT_EQ(gateway.Read("A", 4ms), "?");
  gateway.Ask("A", "2", 7, 5ms);
  EXPECT_EQ(gateway.Read("a", 6ms) + gateway.Read("A", 6ms), "12");
  gateway.rows.GiveBack(kRange, At(7ms));
  EXPECT_EQ(gateway.Read("a", 8ms) + gateway.Read("A", 8ms), "??");
}

TEST(LentRows, OutliveLoansInWhichNothingWasWritten) {
  Gateway gateway;
  gateway.Ask("a", "1", 5, 1ms);
  gateway.Ask("a", "1", 5, 2ms);
  gateway.Ask("b", "2", 5, 500ms);
  EXPECT_EQ(gateway.Read("a", 501ms), "1");
}

TEST(LentRows, AreGivenBack) {
  Gateway gateway;
  gateway.Ask("a", "1", 5, 1ms);
  gateway.Ask("a", "1", 5, 2ms);
  gateway.rows.GiveBack(kRange, At(10ms));
  EXPECT_EQ(gateway.Read("a", 11ms), "?");
  gateway.Ask("a", "1", 5, 9ms);  // the recall has overtaken this answer
  EXPECT_EQ(gateway.Read("a", 11ms), "?");
  gateway.Ask("a", "2", 6, 12ms);
  gateway.Ask("a", "2", 6, 13ms);
  EXPECT_EQ(gateway.Read("a", 14ms), "2");
}

TEST(LentRows, WantTheNextLoanOnceBeforeOneEnds) {
  Gateway gateway;
  gateway.Ask("a", "1", 5, 0ms);
  gateway.Ask("a", "1", 5, 1ms);
  EXPECT_EQ(gateway.Read("a", 2ms), "1");
  EXPECT_FALSE(gateway.is_next_due);
  EXPECT_EQ(gateway.Read("a", kLoanMax - kLoanRenewal + 2ms), "1");
  EXPECT_TRUE(gateway.is_next_due);
  EXPECT_EQ(gateway.Read("a", kLoanMax - kLoanRenewal + 3ms), "1");
  EXPECT_FALSE(gateway.is_next_due);
}

TEST(LentRows, ThoseUsedLastStay) {
  Gateway gateway(1'000);
  gateway.Ask("a", "1", 5, 0ms);
  for (const std::string key : {"a", "b", "c", "d", "e"}) {
    gateway.Ask(key, std::string(100, 'x'), 5, 1ms + Duration(key[0]));
    EXPECT_NE(gateway.Read("a", 2ms), "?") << key;
    EXPECT_LE(gateway.rows.bytes(), 1'000U);
  }
  EXPECT_EQ(gateway.Read("b", 2ms), "?");
  EXPECT_NE(gateway.Read("e", 2ms), "?");
}

TEST(LentRows, PlantedBugsAreMistakes) {
  Gateway keeps(kPlenty, PlantedBug::kKeepsRows);
  keeps.Ask("a", "1", 5, 0ms);
  keeps.Ask("a", "1", 5, 1ms);
  keeps.rows.GiveBack(kRange, At(2ms));
  EXPECT_EQ(keeps.Read("a", 3ms), "1");

  Gateway mixes(kPlenty, PlantedBug::kMixesStates);
  mixes.Ask("a", "1", 5, 1ms);
  mixes.Ask("a", "1", 5, 2ms);
  mixes.Ask("b", "1", 6, 3ms);
  EXPECT_EQ(mixes.Read("a", 4ms), "1");

  Gateway forgets(kPlenty, PlantedBug::kForgetsAbsence);
  forgets.Ask("a", "1", 5, 1ms);
  forgets.Ask("a", "1", 5, 2ms);
  forgets.Ask("b", "1", 6, 3ms);
  forgets.Ask("a", std::nullopt, 6, 4ms);
  EXPECT_EQ(forgets.Read("a", 5ms), "1");
}

}  // namespace
}  // namespace orrery::kv
