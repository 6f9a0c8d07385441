// MetricHistory stores a node's metrics for 31 days, at a resolution that falls with age, in memory and in files next
// to the store. It needs no quorum and writes nothing to ranges. Record and Save are for one task, and Query for any.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/observability/metrics.h"
#include "orrery/runtime/file_system.h"
#include "orrery/runtime/sync.h"

namespace orrery::monitoring {

using SeriesName = std::pair<std::string, std::string>;  // a metric and its labels
using MetricValues = std::map<SeriesName, double>;

// Gauges as they are in `after`, and counters as rates. A histogram becomes NAME_count, a rate, and NAME_p50 and
// NAME_p99, for each set of labels and for all of them together.
MetricValues ValuesBetween(const std::vector<observability::Reading>& before,
                           const std::vector<observability::Reading>& after, double seconds);
// The sum over all labels.
double TotalOf(const MetricValues& values, const std::string& metric);

struct HistoryQuery {
  std::vector<std::string> names;  // empty: all
  int64_t since = 0;               // Unix seconds, as all times here
  int64_t resolution = 0;          // at least this many seconds for a point
  template <class V>
  void Visit(V& v) {
    v(1, names);
    v(2, since);
    v(3, resolution);
  }
};

struct TimeSeries {
  std::string name;
  std::string labels;
  int64_t resolution = 0;
  std::vector<int64_t> times = {};  // of the starts of the intervals, ascending
  std::vector<double> values = {};
  template <class V>
  void Visit(V& v) {
    v(1, name);
    v(2, labels);
    v(3, resolution);
    v(4, times);
    v(5, values);
  }
};

class MetricHistory {
 public:
  struct Retention {
    int64_t resolution;
    int64_t seconds;
  };
  static constexpr std::array<Retention, 3> kRetentions = {{{10, 7200}, {300, 172'800}, {3600, 2'678'400}}};
  static constexpr size_t kSeriesMax = 1000;  // in one block; others are not stored

  MetricHistory(runtime::FileSystem& files, std::string directory) : files_(files), directory_(std::move(directory)) {}

  // Reads the files, and deletes corrupt ones.
  void Load();
  void Record(int64_t now, const std::vector<observability::Reading>& readings);
  // Writes the changed blocks and deletes the expired ones.
  Status Save();
  // Each moment appears once, at the finest permitted resolution that still has it. Coarser series come first.
  std::vector<TimeSeries> Query(const HistoryQuery& query) const;

 private:
  static constexpr int64_t kBlockPoints = 60;
  using Block = std::map<SeriesName, std::array<float, kBlockPoints>>;  // NaN: no value
  using BlockId = std::pair<int64_t, int64_t>;                          // resolution and start
  // The interval that is being filled. Rates and quantiles span all of it; they are not means of finer ones.
  struct Interval {
    int64_t start = -1;
    int64_t samples = 0;
    int64_t base_time = 0;
    std::vector<observability::Reading> base;
  };

  std::string PathOf(const BlockId& id) const;
  void AppendSeriesLocked(const HistoryQuery& query, int64_t resolution, std::pair<int64_t, int64_t> period,
                          std::vector<TimeSeries>& out) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  runtime::FileSystem& files_;
  const std::string directory_;
  std::array<Interval, kRetentions.size()> intervals_;
  std::vector<observability::Reading> previous_;
  std::set<BlockId> changed_;
  mutable runtime::Mutex mutex_{"metric_history"};
  int64_t latest_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<BlockId, Block> blocks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::monitoring
