#include "orrery/kv/api/residence.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "orrery/kv/api/cold_keys.h"

namespace orrery::kv {
namespace {

constexpr ResidenceId kFirst(1);
constexpr ResidenceId kSecond(2);

std::string IndexIn(ResidenceId residence, char index) {
  return TablePrefix(InResidence(residence, DescriptorId(200))) + '\x01' + index;
}

TEST(ResidenceTest, KeysAndStorageIdsAgree) {
  for (const uint64_t number : {uint64_t{1}, uint64_t{2}, kResidencesMax}) {
    const ResidenceId residence(number);
    const Span whole = SpanOfResidence(residence);
    EXPECT_EQ(ResidenceOf(InResidence(residence, DescriptorId(200))), residence);
    EXPECT_EQ(ResidenceOfData(IndexIn(residence, 1)), residence);
    EXPECT_EQ(ResidenceAround(whole.start), residence);
    EXPECT_FALSE(ResidenceOfData(whole.start));
    EXPECT_EQ(ResidenceOfData(DataStartOf(residence)), residence);
    EXPECT_FALSE(ResidenceAround(whole.end));
    EXPECT_EQ(ResidenceOfRange(whole.start, whole.end), residence);
    EXPECT_FALSE(ResidenceOfRange(whole.start, kMaxKey));
    EXPECT_LT(whole.end, kColdKeysStart);
  }
  EXPECT_FALSE(ResidenceOf(DescriptorId(200 | kColdStorageBit)));
  EXPECT_FALSE(ResidenceAround(IndexIn(ResidenceId(), 1)));
}

TEST(ResidenceTest, RangeOneHasOnlyTheRecordsWithoutValues) {
  const Span whole = SpanOfResidence(kFirst);
  const Span records{whole.start, DataStartOf(kFirst)};
  for (const std::string& end : {whole.start, records.end, whole.end + '\0', std::string(kMaxKey)})
    EXPECT_EQ(MetaKey(end), std::string(kMetaPrefix) + end);
  for (const std::string& end : {IndexIn(kFirst, 1) + "value", whole.end}) {
    EXPECT_TRUE(records.Contains(MetaKey(end)));
    EXPECT_TRUE(MetaRecordsAfter(kFirst, records.end).Contains(MetaKey(end)));
    EXPECT_FALSE(MetaRecordsAfter(kFirst, end).Contains(MetaKey(end)));
  }
}

TEST(ResidenceTest, BordersComeFirstAndInOrder) {
  const Span whole = SpanOfResidence(kFirst);
  const std::string key = IndexIn(kFirst, 1);
  std::vector<std::string> borders;
  for (std::string start(kTableDataStart); const auto border = MissingBorder(start, kMaxKey, key); start = *border)
    borders.push_back(*border);
  EXPECT_EQ(borders, (std::vector{whole.start, DataStartOf(kFirst), whole.end}));
  EXPECT_EQ(MissingBorder(kTableDataStart, kMaxKey, whole.end), whole.start);
  EXPECT_FALSE(MissingBorder(DataStartOf(kFirst), whole.end, key));
}

TEST(ResidenceTest, ForeignSpansLoseTheirValues) {
  const std::string own = IndexIn(kFirst, 1) + "own";
  const std::string foreign = IndexIn(kSecond, 1);
  std::vector<Span> spans{{"\x08plain", ""}, {own, ""}, {foreign + "a", ""}, {foreign + "b", foreign + "c"}};
  WidenForeignSpans(kFirst, spans);
  EXPECT_EQ(spans, (std::vector<Span>{{"\x08plain", ""}, {own, ""}, {foreign, IndexIn(kSecond, 2)}}));
  spans = {{own, foreign + "a"}};
  WidenForeignSpans(ResidenceId(), spans);
  EXPECT_EQ(spans, (std::vector<Span>{{IndexIn(kFirst, 1), IndexIn(kSecond, 2)}}));
}

}  // namespace
}  // namespace orrery::kv
