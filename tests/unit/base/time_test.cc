#include "orrery/base/time.h"

#include <gtest/gtest.h>

namespace orrery {
namespace {

// An overflow in a constant expression does not compile.
TEST(MonoTime, AdditionSaturatesAndAcceptsNegativeDurations) {
  constexpr MonoTime kEarlier = MonoTime{5} + Duration(-2);
  constexpr MonoTime kNever = MonoTime{5} + Duration::max();
  EXPECT_EQ(kEarlier, MonoTime{3});
  EXPECT_EQ(kNever, MonoTime::Infinite());
}

}  // namespace
}  // namespace orrery
