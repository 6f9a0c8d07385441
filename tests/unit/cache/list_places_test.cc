#include "cache/values/list_places.h"

#include <gtest/gtest.h>

#include <limits>

namespace orrery::cache {
namespace {

constexpr int64_t kLeast = std::numeric_limits<int64_t>::min();
constexpr int64_t kMost = std::numeric_limits<int64_t>::max();

Entry ListAt(std::string value) {
  return {.value = std::move(value), .expires_us = {}, .type = std::string(kListType)};
}

TEST(ListPlaces, IndexesCountFromBothEnds) {
  const ListPlaces places{.first = -2, .last = 1};
  EXPECT_EQ(places.size(), 4);
  EXPECT_EQ(places.At(0), -2);
  EXPECT_EQ(places.At(3), 1);
  EXPECT_EQ(places.At(-1), 1);
  EXPECT_EQ(places.At(-4), -2);
  for (const int64_t outside : {int64_t{4}, int64_t{-5}, kLeast, kMost}) EXPECT_EQ(places.At(outside), std::nullopt);
}

TEST(ListPlaces, CutsWhatIsThere) {
  const ListPlaces places{.first = 10, .last = 14};
  const struct {
    int64_t from, to, first, last;
  } cases[] = {{0, -1, 10, 14}, {1, 2, 11, 12}, {-2, -1, 13, 14},        {-99, 1, 10, 11},
               {3, 99, 13, 14}, {0, 0, 10, 10}, {kLeast, kMost, 10, 14}, {-5, -5, 10, 10}};
  for (const auto& c : cases) {
    const ListPlaces cut = places.Cut(c.from, c.to);
    EXPECT_EQ(cut.first, c.first) << c.from << " " << c.to;
    EXPECT_EQ(cut.last, c.last) << c.from << " " << c.to;
  }
  EXPECT_EQ(places.Cut(3, 2).size(), 0);
  EXPECT_EQ(places.Cut(5, 9).size(), 0);
  EXPECT_EQ(places.Cut(0, -6).size(), 0);
  EXPECT_EQ(places.Cut(0, kLeast).size(), 0);
}

TEST(ListPlaces, ReadsThemFromTheKeysRow) {
  const ListPlaces places = PlacesOf(ListAt("-3 17"));
  EXPECT_EQ(places.first, -3);
  EXPECT_EQ(places.last, 17);
  for (const char* none : {"", "x", "5", "5 4", "1 x", "hello world"})
    EXPECT_EQ(PlacesOf(ListAt(none)).size(), 0) << none;
}

}  // namespace
}  // namespace orrery::cache
