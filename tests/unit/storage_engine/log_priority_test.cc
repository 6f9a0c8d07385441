// When flushes and compactions pause. Time passes only while they do.
#include "storage/engine/log_priority.h"

#include "gtest/gtest.h"

namespace orrery::storage {
namespace {

using rocksdb::Env;

class SteppedEnv final : public rocksdb::EnvWrapper {
 public:
  SteppedEnv() : EnvWrapper(Env::Default()) {}
  uint64_t NowNanos() override { return now_ns_; }
  void SleepForMicroseconds(int micros) override { now_ns_ += uint64_t(micros) * 1000; }

 private:
  uint64_t now_ns_ = 1;
};

constexpr Env::IOPriority kFlush = Env::IO_HIGH;
constexpr Env::IOPriority kCompaction = Env::IO_LOW;

bool Pauses(SteppedEnv& env, LogPriority& priority, Env::IOPriority of) {
  const uint64_t before = env.NowNanos();
  EXPECT_EQ(priority.RequestToken(4096, 0, of, nullptr, LogPriority::OpType::kWrite), 4096U);
  return env.NowNanos() > before;
}

TEST(LogPriorityTest, AFlushThatBlocksTheLogDoesNotPauseForIt) {
  SteppedEnv env;
  LogPriority priority(env, 2);
  priority.BeginWrite();
  EXPECT_FALSE(Pauses(env, priority, kFlush));
  env.SleepForMicroseconds(50'000);
  EXPECT_TRUE(Pauses(env, priority, kFlush));
  {
    const LogPriority::Ingestion ingestion(priority);
    EXPECT_FALSE(Pauses(env, priority, kFlush));
    EXPECT_TRUE(Pauses(env, priority, kCompaction));
  }
  EXPECT_TRUE(Pauses(env, priority, kFlush));
  priority.EndWrite();
  EXPECT_FALSE(Pauses(env, priority, kFlush));
}

TEST(LogPriorityTest, CompactionsYieldToLoadsOnlyOnASmallMachineWithoutBacklog) {
  SteppedEnv env;
  LogPriority small(env, 2);
  small.NoteLoad(0);
  EXPECT_FALSE(Pauses(env, small, kFlush));
  EXPECT_TRUE(Pauses(env, small, kCompaction));
  EXPECT_FALSE(Pauses(env, small, kCompaction));
  small.NoteLoad(0.5);
  EXPECT_FALSE(Pauses(env, small, kCompaction));
  LogPriority large(env, 16);
  large.NoteLoad(0);
  EXPECT_FALSE(Pauses(env, large, kCompaction));
}

}  // namespace
}  // namespace orrery::storage
