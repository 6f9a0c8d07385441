#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <string>
#include <vector>

#include "orrery/monitoring/alerts.h"
#include "orrery/monitoring/baseline.h"
#include "orrery/monitoring/metric_history.h"
#include "orrery/runtime/threads_runtime.h"
#include "orrery/sql/parser/fingerprint.h"
#include "orrery/sql/session/statement_statistics.h"
#include "server/console/console.h"

namespace orrery::server {
namespace {

TEST(Fingerprint, IgnoresConstantsButNotStructure) {
  const std::vector<std::vector<std::string>> groups = {
      {"SELECT a FROM t WHERE b = 1", "select A /* x */ from T where b=-1.5e-3;", "SELECT a FROM t WHERE b = $1",
       "SELECT a FROM t WHERE b = $q$'$q$"},
      {"SELECT \"A\" FROM t WHERE b = 1"},
      {"SELECT a FROM t WHERE b - 1", "SELECT a FROM t WHERE b -2"},
      {"SELECT a IN (1)", "SELECT a IN (1, 2, 'x')"},
      {"SELECT a IN (1, b)"},
      {"SELECT 1"},
      {"SELECT 1, 2"},
      {"INSERT INTO t VALUES (1, 2)", "INSERT INTO t VALUES (3, 4), (5, 6)"},
      {"TABLE t ORDER BY 1, 2"},
      {"TABLE t ORDER BY 1, 3"},
      {"TABLE t1"},
      {"TABLE t2"}};
  for (const auto& group : groups) {
    for (const auto& other : groups) {
      for (const std::string& text : other)
        EXPECT_EQ(sql::Fingerprint(group[0]) == sql::Fingerprint(text), &group == &other) << group[0] << " | " << text;
    }
  }
  EXPECT_EQ(sql::WithoutConstants(" SELECT $2, E'a\\'b', .5 ORDER BY 1, f(a, 7) LIMIT 3; ", 100),
            "SELECT $2, $3, $4 ORDER BY 1, f(a, $5) LIMIT $6");
  EXPECT_EQ(sql::WithoutConstants("SELECT äöü", 10), "SELECT ...");
}

TEST(StatementStatistics, StaysBoundedAndKeepsWhatMatters) {
  for (const size_t text_bytes : {10, 8000}) {
    sql::StatementStatistics statistics;
    const auto describe = [&] { return sql::StatementDetails{std::string(text_bytes, 'x'), {}, {}, {}}; };
    for (uint64_t i = 1; i <= 100'000; ++i)
      statistics.Record({.key = {i % 100 == 0 ? 7 : i * 0x9e3779b97f4a7c15}, .duration = 1ms}, describe);
    size_t count = 0, calls = 0;
    statistics.ForEach([&](const sql::StatementRecord& record) {
      ++count;
      if (record.key.query == 7) calls = record.calls;
    });
    EXPECT_LE(count, sql::StatementStatistics::kStatementsMax);
    EXPECT_LE(count * text_bytes, sql::StatementStatistics::kBytesMax);
    EXPECT_EQ(calls, 1000U);
  }
}

TEST(StatementStatistics, PercentilesSurviveMerging) {
  sql::StatementRecord low, high;
  for (int i = 1; i <= 1000; ++i) AddCall(i * 1ms, i <= 300 ? low : high);
  MergeRecord(low, high);
  EXPECT_EQ(high.min_ms, 1);
  for (const double fraction : {0.01, 0.5, 0.99}) {
    EXPECT_GE(PercentileMs(high, fraction), 1000 * fraction);
    EXPECT_LE(PercentileMs(high, fraction), 1250 * fraction);
  }
}

TEST(MetricHistory, KeepsAMonthInBoundedSpaceAcrossRestarts) {
  constexpr int64_t kDay = 86'400, kStart = 20'000 * kDay, kEnd = kStart + 50 * kDay;
  const auto runtime = runtime::ThreadsRuntime::Create({});
  runtime::FileSystem& files = runtime->file_system();
  const std::string directory = std::filesystem::temp_directory_path() / ("orrery-metrics-" + std::to_string(getpid()));
  const auto readings = [](int64_t now) {
    return std::vector<observability::Reading>{{"count", "", true, 3.0 * double(now)}, {"level", "", false, 5}};
  };
  monitoring::MetricHistory before(files, directory);
  for (int64_t now = kStart; now < kEnd; now += 100) {
    before.Record(now, readings(now));
    if (now == kStart + kDay) {
      ASSERT_TRUE(before.Save().ok());
    }
  }
  ASSERT_TRUE(before.Save().ok());
  EXPECT_LE(files.List(directory)->size(), 39U);
  ASSERT_TRUE(files.WriteFileAtomic(directory + "/10-0.v1", "corrupt").ok());

  monitoring::MetricHistory after(files, directory);
  after.Load();
  after.Record(kEnd, readings(kEnd));
  const std::vector<monitoring::TimeSeries> series = after.Query({{"count"}});
  ASSERT_EQ(series.size(), 3U);
  int64_t covered = kEnd - 31 * kDay;
  for (const monitoring::TimeSeries& part : series) {
    EXPECT_EQ(part.times.front(), covered);
    covered = part.times.back() + part.resolution;
    EXPECT_EQ(part.values, std::vector<double>(part.times.size(), 3));
  }
  const std::vector<monitoring::TimeSeries> hourly = after.Query({{"level"}, kEnd - kDay, 3600});
  ASSERT_EQ(hourly.size(), 1U);
  EXPECT_EQ(hourly[0].values, std::vector<double>(25, 5));
  EXPECT_FALSE(*files.Exists(directory + "/10-0.v1"));
  std::filesystem::remove_all(directory);
}

TEST(Alerts, NeedALastingViolationAndDoNotFlap) {
  monitoring::AlertEvaluator evaluator;
  std::string changes;
  int64_t now = 0;
  for (const char offset : std::string("99199991991199")) {
    now += 10;
    const auto changed = evaluator.Evaluate({{{"orrery_node_clock_offset_ratio", ""}, (offset - '0') / 10.0},
                                             {{"orrery_sql_errors_total", "class=\"23\""}, 1}},
                                            2, {now, now});
    changes += changed.empty() ? '.' : changed[0].resolved == 0 ? '+' : '-';
  }
  EXPECT_EQ(changes, ".....+.....-..");
  EXPECT_TRUE(evaluator.Evaluate({{{"orrery_sql_errors_total", "class=\"23\""}, 1}}, 2, {999, 999}).empty());
  ASSERT_EQ(evaluator.Alerts().size(), 1U);
  EXPECT_EQ(evaluator.Alerts()[0].summary, "The clock of node 2 is off by 0.9 of the maximum offset");
}

TEST(Baseline, ReportsARiseUntilItIsUsual) {
  monitoring::Baseline baseline;
  for (int i = 0; i < 12; ++i) EXPECT_EQ(baseline.Observe(2, 10), 1);
  for (int i = 1; i < monitoring::Baseline::kPatience; ++i) ASSERT_EQ(baseline.Observe(40, 10), 20);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(baseline.Observe(40, 10), 1);
}

TEST(Console, KnowsItsHosts) {
  for (const char* host : {"127.0.0.1:80", "[::1]:80", "LOCALHOST", "db1.example:15632"})
    EXPECT_TRUE(IsOwnHost(host, {"DB1.example:1"})) << host;
  for (const char* host : {"", ":80", "other.example", "127.0.0.1.other.example", "localhost.other.example:80"})
    EXPECT_FALSE(IsOwnHost(host, {"db1.example", ""})) << host;
}

}  // namespace
}  // namespace orrery::server
