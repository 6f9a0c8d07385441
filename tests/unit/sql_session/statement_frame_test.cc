// A nested statement inherits the state of the outer one, and leaves it as it was.
#include "sql/session/runner/statement_frame.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "orrery/sql/exec/memory.h"
#include "sql/session/settings/settings.h"

namespace orrery::sql {
namespace {

class StatementFrameTest : public testing::Test {
 public:
  static constexpr uint64_t kStatementBytesMax = uint64_t{1} << 20;

  Settings settings{nullptr};
  MemoryAccount memory{MemoryPool::kUnlimited};
  StatementFrames frames{settings, memory, kStatementBytesMax};
};

TEST_F(StatementFrameTest, InheritsAndRestoresOuterState) {
  {
    const StatementFrame outer(frames, {.as_server = true, .first_schema = "a"});
    {
      const StatementFrame inner(frames, {.as_server = true, .first_schema = "b"});
      const StatementFrame plain(frames);
      EXPECT_EQ(frames.top().depth(), 3);
      EXPECT_TRUE(frames.top().is_server());
      EXPECT_EQ(frames.top().first_schema(), "b");
    }
    EXPECT_TRUE(frames.top().is_server());
    EXPECT_EQ(frames.top().first_schema(), "a");
  }
  EXPECT_EQ(frames.top().depth(), 0);
  EXPECT_FALSE(frames.top().is_server());
  EXPECT_EQ(frames.top().first_schema(), "");
}

TEST_F(StatementFrameTest, RestoresRoleAndSettings) {
  settings.BeginTransaction();
  const uint32_t before = settings.hot().acting_role;
  const Settings::Identity owner{.role = before + 1, .name = "", .is_superuser = false};
  {
    const StatementFrame frame(frames, {.role = &owner});
    EXPECT_EQ(settings.hot().acting_role, owner.role);
    ASSERT_TRUE(settings.Set("application_name", "inner", SettingScope::kSession).ok());
  }
  EXPECT_EQ(settings.hot().acting_role, before);
  EXPECT_EQ(settings.Get("application_name"), "");
}

TEST_F(StatementFrameTest, KeepsNoticesInOrder) {
  frames.top().notes().push_back({Severity::kWarning, InternalError("outer")});
  {
    StatementFrame frame(frames);
    frame.notes().push_back({Severity::kNotice, InternalError("inner")});
  }
  ASSERT_EQ(frames.top().notes().size(), 2U);
  EXPECT_EQ(frames.top().notes()[0].severity, Severity::kWarning);
  EXPECT_EQ(frames.top().notes()[1].severity, Severity::kNotice);
}

TEST_F(StatementFrameTest, LimitsAndReleasesMemory) {
  {
    StatementFrame frame(frames);
    ASSERT_TRUE(frame.memory().Charge(kStatementBytesMax / 2).ok());
    EXPECT_GT(memory.used_bytes(), 0U);
    EXPECT_FALSE(frame.memory().Charge(kStatementBytesMax).ok());
  }
  EXPECT_EQ(memory.used_bytes(), 0U);
}

}  // namespace
}  // namespace orrery::sql
