// Where a crew's watcher sleeps.
#include <gtest/gtest.h>

#include "orrery/runtime/threads_runtime.h"
#include "runtime/threads/alarm.h"

namespace orrery::runtime::internal {
namespace {

TEST(AlarmTest, ATimeThatWasPutOffEndsNoWaitThoughItWasPast) {
  const auto runtime = ThreadsRuntime::Create();
  Alarm alarm;
  alarm.Set(MonoTime{});
  alarm.Wait();
  const MonoTime later = runtime->clock().MonoNow() + 10ms;
  alarm.Set(later);
  alarm.Wait();
  EXPECT_GE(runtime->clock().MonoNow(), later);
}

TEST(AlarmTest, RingsEndOneWaitWhateverIsSetMeanwhile) {
  const auto runtime = ThreadsRuntime::Create();
  Alarm alarm;
  alarm.Ring();
  alarm.Ring();
  const MonoTime far = runtime->clock().MonoNow() + 30s;
  alarm.Set(far);
  alarm.Wait();
  EXPECT_LT(runtime->clock().MonoNow(), far);
  const MonoTime soon = runtime->clock().MonoNow() + 10ms;
  alarm.Set(soon);
  alarm.Wait();
  EXPECT_GE(runtime->clock().MonoNow(), soon);
}

}  // namespace
}  // namespace orrery::runtime::internal
