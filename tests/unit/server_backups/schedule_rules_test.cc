// When scheduled backups are due, and which ones nobody needs any more.
#include "orrery/backup_jobs/schedule_rules.h"

#include <gtest/gtest.h>

namespace orrery::backup_jobs {
namespace {

constexpr int64_t kHour = int64_t{3600} * 1'000'000'000;
constexpr int64_t kStart = 1000 * kHour;

BackupSchedule Hourly() {
  return {.name = "hourly",
          .url = "file:///b",
          .every_ns = kHour,
          .keep_ns = 10 * kHour,
          .full_every_ns = 4 * kHour,
          .created_wall_ns = kStart,
          .next_wall_ns = kStart};
}

backup::Manifest Backup(const std::string& id, int64_t hour, const std::string& parent = "") {
  backup::Manifest manifest;
  manifest.id = id;
  manifest.kind = parent.empty() ? backup::Kind::kFull : backup::Kind::kIncremental;
  manifest.parent = parent;
  manifest.schedule = "hourly";
  manifest.to = {hour * kHour, 0};
  return manifest;
}

Outdated OutdatedSince(const std::vector<backup::Manifest>& all, int64_t since,
                       const std::vector<BackupSchedule>& others = {}) {
  return FindOutdated(all, Hourly(), others, {since + Hourly().keep_ns, 0});
}

using Ids = std::vector<std::string>;

TEST(ScheduleRules, GoOnAtTheSameMinutes) {
  BackupSchedule schedule = Hourly();
  EXPECT_TRUE(IsFullDue(schedule, kStart));
  const backup::Manifest full = Backup("a", 1000);
  NoteRun(schedule, {.made = &full}, kStart + kHour / 10);
  EXPECT_EQ(schedule.next_wall_ns, kStart + kHour);
  EXPECT_EQ(schedule.newest_wall_ns, kStart);
  EXPECT_FALSE(IsFullDue(schedule, kStart + kHour));
  EXPECT_TRUE(IsFullDue(schedule, kStart + 4 * kHour - kHour / 100)) << "a little early, not an interval late";
  NoteRun(schedule, {.made = &full}, kStart + 5 * kHour + 1);
  EXPECT_EQ(schedule.next_wall_ns, kStart + 6 * kHour) << "what was missed is not made up for";
}

TEST(ScheduleRules, TryAgainSoonAfterAFailure) {
  BackupSchedule schedule = Hourly();
  EXPECT_EQ(WhatIsWrong(schedule, kStart), std::nullopt);
  NoteRun(schedule, {.error = "no such bucket"}, kStart + 1);
  EXPECT_LT(schedule.next_wall_ns, kStart + kHour / 4);
  EXPECT_EQ(WhatIsWrong(schedule, kStart + 2),
            "the backup schedule hourly has failed once, and there is no backup yet: no such bucket");
  const backup::Manifest full = Backup("a", 1000);
  NoteRun(schedule, {.made = &full}, kStart + kHour / 4);
  EXPECT_EQ(schedule.next_wall_ns, kStart + kHour) << "a retry does not move later runs";
  EXPECT_EQ(WhatIsWrong(schedule, kStart + kHour), std::nullopt);
  EXPECT_EQ(schedule.failed_runs, 1u);
  EXPECT_EQ(WhatIsWrong(schedule, kStart + 5 * kHour),
            "the backup schedule hourly is behind: the newest backup is from 5 hours ago");
}

TEST(ScheduleRules, DoNotRepeatABackupBecauseOldOnesRemain) {
  BackupSchedule schedule = Hourly();
  const backup::Manifest full = Backup("a", 1000);
  NoteRun(schedule, {.made = &full, .error = "old ones could not be removed"}, kStart + 1);
  EXPECT_EQ(schedule.next_wall_ns, kStart + kHour);
  EXPECT_EQ(schedule.failed_runs, 1u);
  EXPECT_NE(WhatIsWrong(schedule, kStart + 2), std::nullopt);
}

TEST(ScheduleRules, KeepWhatAMomentInTheWindowNeeds) {
  const std::vector<backup::Manifest> all = {Backup("a", 1),      Backup("b", 2, "a"), Backup("c", 3),
                                             Backup("d", 4, "c"), Backup("e", 5, "d"), Backup("f", 6)};
  EXPECT_EQ(OutdatedSince(all, 5 * kHour).backups, (Ids{"b", "a"})) << "e rests on d and c";
  EXPECT_EQ(OutdatedSince(all, 5 * kHour + 1).backups, (Ids{"b", "a"})) << "e tells how it was then";
  EXPECT_EQ(OutdatedSince(all, 6 * kHour).backups, (Ids{"e", "d", "c", "b", "a"}));
  EXPECT_EQ(OutdatedSince(all, 1 * kHour).backups, Ids{});
  EXPECT_EQ(OutdatedSince(all, 0).backups, Ids{});
}

TEST(ScheduleRules, DeleteOnlyTheirOwnBackups) {
  std::vector<backup::Manifest> all = {Backup("monthly", 1), Backup("parent", 2), Backup("manual", 3, "parent"),
                                       Backup("old", 4), Backup("new", 5)};
  all[0].schedule = "monthly";
  all[2].schedule = "";
  EXPECT_EQ(OutdatedSince(all, 9 * kHour).backups, Ids{"old"});
}

TEST(ScheduleRules, KeepTheArchiveForTheLongestRetention) {
  std::vector<backup::Manifest> all = {Backup("archive", 1), Backup("long", 2), Backup("old", 4), Backup("new", 5)};
  all[0].schedule = "";
  all[0].starts_archive = true;
  all[1].schedule = "long";
  BackupSchedule other{.name = "long", .url = "file:///b/", .keep_ns = 100 * kHour};
  EXPECT_EQ(OutdatedSince(all, 9 * kHour, {other}).backups, Ids{"old"});
  EXPECT_TRUE(OutdatedSince(all, 9 * kHour, {other}).archive_until.IsZero());
  other.keep_ns = 16 * kHour;
  EXPECT_EQ(OutdatedSince(all, 9 * kHour, {other}).backups, (Ids{"old", "archive"}));
  EXPECT_EQ(OutdatedSince(all, 9 * kHour, {other}).archive_until, all[1].to);
  EXPECT_EQ(OutdatedSince(all, 9 * kHour).archive_until, all[3].to) << "the other schedule was dropped";
}

}  // namespace
}  // namespace orrery::backup_jobs
