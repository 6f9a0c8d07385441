#include "sql/session/settings/setting_layer.h"

#include <gtest/gtest.h>

#include <random>
#include <vector>

namespace orrery::sql {
namespace {

void CompareMarksWithCopies(unsigned seed) {
  std::mt19937 random(seed);
  SettingLayer layer;
  std::vector<std::pair<std::unique_ptr<SettingLayer::Mark>, SettingLayer::Values>> marks;
  for (int step = 0; step < 500; ++step) {
    const auto action = random() % 8;
    const size_t at = marks.empty() ? 0 : random() % marks.size();
    if (action < 4) {
      layer.Put(std::to_string(random() % 5), action == 0 ? std::nullopt : std::optional(std::to_string(step)));
    } else if (action < 6 || marks.empty()) {
      marks.emplace_back(std::make_unique<SettingLayer::Mark>(layer), layer.values());
    } else if (action == 6) {
      marks.erase(marks.begin() + ptrdiff_t(at));
    } else {
      const bool differs = layer.values() != marks[at].second;
      ASSERT_GE(marks[at].first->Restore(layer), differs) << seed;
      ASSERT_EQ(layer.values(), marks[at].second) << seed;
      marks.resize(at + 1);
    }
  }
  marks.clear();
  layer.Assign({});
  EXPECT_EQ(layer.bytes() + layer.replaced_bytes(), 0U) << seed;
}

TEST(SettingLayer, AMarkRestoresWhatACopyWould) {
  for (unsigned seed = 0; seed < 20; ++seed) CompareMarksWithCopies(seed);
}

}  // namespace
}  // namespace orrery::sql
