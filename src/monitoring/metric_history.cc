#include "orrery/monitoring/metric_history.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <limits>

#include "orrery/base/hash.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"

namespace orrery::monitoring {
namespace {

using observability::Histogram;
using observability::Reading;

struct StoredSeries {
  std::string name, labels, points;
  template <class V>
  void Visit(V& v) {
    v(1, name);
    v(2, labels);
    v(3, points);
  }
};
struct StoredBlock {
  int64_t resolution = 0;
  int64_t start = 0;
  std::vector<StoredSeries> series;
  template <class V>
  void Visit(V& v) {
    v(1, resolution);
    v(2, start);
    v(3, series);
  }
};
struct BlockFile {
  std::string block;
  uint32_t checksum = 0;
  template <class V>
  void Visit(V& v) {
    v(1, block);
    v(2, checksum);
  }
};

void AddDifference(const Reading* before, const Reading& after, Histogram::Snapshot& sum) {
  for (size_t i = 0; i < Histogram::kBucketCount; ++i) {
    const uint64_t count = after.histogram->buckets[i] - (before != nullptr ? before->histogram->buckets[i] : 0);
    sum.buckets[i] += count;
    sum.count += count;
  }
}

}  // namespace

MetricValues ValuesBetween(const std::vector<Reading>& before, const std::vector<Reading>& after, double seconds) {
  std::map<std::pair<std::string_view, std::string_view>, const Reading*> earlier;
  for (const Reading& reading : before) earlier[{reading.name, reading.labels}] = &reading;
  MetricValues values;
  std::map<SeriesName, Histogram::Snapshot> histograms;
  std::map<std::string, double> units;
  for (const Reading& reading : after) {
    const Reading* const old = earlier[{reading.name, reading.labels}];
    const SeriesName name(reading.name, reading.labels);
    if (!reading.is_counter && !reading.histogram) values[name] = reading.value;
    if (before.empty() || seconds <= 0) continue;
    if (reading.is_counter) values[name] = std::max(0.0, reading.value - (old != nullptr ? old->value : 0)) / seconds;
    if (!reading.histogram) continue;
    units[reading.name] = reading.value;
    AddDifference(old, reading, histograms[name]);
    if (!reading.labels.empty()) AddDifference(old, reading, histograms[{reading.name, ""}]);
  }
  for (const auto& [name, histogram] : histograms) {
    values[{name.first + "_count", name.second}] = double(histogram.count) / seconds;
    if (histogram.count == 0) continue;
    values[{name.first + "_p50", name.second}] = double(histogram.Quantile(0.5)) * units[name.first];
    values[{name.first + "_p99", name.second}] = double(histogram.Quantile(0.99)) * units[name.first];
  }
  return values;
}

double TotalOf(const MetricValues& values, const std::string& metric) {
  double total = 0;
  for (auto at = values.lower_bound({metric, ""}); at != values.end() && at->first.first == metric; ++at) {
    total += at->second;
    if (at->first.second.empty()) break;  // it is the total
  }
  return total;
}

std::string MetricHistory::PathOf(const BlockId& id) const {
  return directory_ + "/" + std::to_string(id.first) + "-" + std::to_string(id.second) + ".v1";
}

void MetricHistory::Load() {
  const auto names = files_.List(directory_);
  if (!names.ok()) return;
  for (const std::string& name : *names) {
    if (name.find(".v1") == std::string::npos) continue;
    const std::string path = directory_ + "/" + name;
    const auto bytes = files_.ReadFile(path);
    if (!bytes.ok()) continue;
    BlockFile file;
    StoredBlock stored;
    if (!wire::Decode(*bytes, file).ok() || file.checksum != Checksum32(file.block) ||
        !wire::Decode(file.block, stored).ok() || PathOf({stored.resolution, stored.start}) != path) {
      IgnoreError(files_.Remove(path), "the next start skips the file again");
      continue;
    }
    const runtime::MutexLock lock(mutex_);
    Block& block = blocks_[{stored.resolution, stored.start}];
    for (const StoredSeries& series : stored.series) {
      if (series.points.size() == sizeof(Block::mapped_type))
        std::memcpy(block[{series.name, series.labels}].data(), series.points.data(), series.points.size());
    }
  }
}

void MetricHistory::Record(int64_t now, const std::vector<Reading>& readings) {
  if (now <= 0) return;
  std::set<std::string_view> gauges;
  for (const Reading& reading : readings) {
    if (!reading.is_counter) gauges.insert(reading.name);
  }
  const runtime::MutexLock lock(mutex_);
  for (size_t tier = 0; tier < kRetentions.size(); ++tier) {
    const int64_t resolution = kRetentions[tier].resolution;
    const int64_t span = resolution * kBlockPoints;
    Interval& interval = intervals_[tier];
    if (const int64_t start = now - now % resolution; start != interval.start || interval.base.empty())
      interval = {start, 0, latest_, previous_};
    ++interval.samples;
    const BlockId id(resolution, now - now % span);
    Block& block = blocks_[id];
    changed_.insert(id);
    for (const auto& [name, value] : ValuesBetween(interval.base, readings, double(now - interval.base_time))) {
      if (!block.contains(name)) {
        if (block.size() == kSeriesMax) continue;
        block[name].fill(std::numeric_limits<float>::quiet_NaN());
      }
      float& point = block[name][size_t(now % span / resolution)];
      const bool is_mean = gauges.contains(name.first) && !std::isnan(point);
      point = float(is_mean ? point + (value - point) / double(interval.samples) : value);
    }
    // Blocks expire by their number, so that a wrong clock erases no history.
    const auto first = blocks_.lower_bound({resolution, 0});
    if (std::distance(first, blocks_.lower_bound({resolution + 1, 0})) <= kRetentions[tier].seconds / span + 2)
      continue;
    changed_.insert(first->first);
    blocks_.erase(first);
  }
  latest_ = now;
  previous_ = readings;
}

Status MetricHistory::Save() {
  RETURN_IF_ERROR(files_.CreateFolder(directory_));
  for (; !changed_.empty(); changed_.erase(changed_.begin())) {
    const BlockId id = *changed_.begin();
    StoredBlock stored{id.first, id.second, {}};
    if (const runtime::MutexLock lock(mutex_); blocks_.contains(id)) {
      for (const auto& [name, points] : blocks_[id])
        stored.series.push_back({name.first, name.second, {reinterpret_cast<const char*>(&points), sizeof points}});
    }
    BlockFile file{wire::Encode(stored)};
    file.checksum = Checksum32(file.block);
    RETURN_IF_ERROR(stored.series.empty() ? files_.Remove(PathOf(id))
                                          : files_.WriteFileAtomic(PathOf(id), wire::Encode(file)));
  }
  return OkStatus();
}

std::vector<TimeSeries> MetricHistory::Query(const HistoryQuery& query) const {
  const runtime::MutexLock lock(mutex_);
  std::vector<TimeSeries> out;
  int64_t from = std::max(query.since, latest_ - kRetentions.back().seconds);
  for (size_t tier = kRetentions.size(); tier-- > 0;) {
    const int64_t resolution = kRetentions[tier].resolution;
    const bool is_finest = tier == 0 || kRetentions[tier - 1].resolution < query.resolution;
    const int64_t until =
        is_finest ? latest_ + 1 : ((latest_ - kRetentions[tier - 1].seconds) / resolution + 1) * resolution;
    if (from < until) AppendSeriesLocked(query, resolution, {from - from % resolution, until}, out);
    from = std::max(from, until);
  }
  return out;
}

void MetricHistory::AppendSeriesLocked(const HistoryQuery& query, int64_t resolution,
                                       std::pair<int64_t, int64_t> period, std::vector<TimeSeries>& out) const {
  const std::set<std::string_view> wanted(query.names.begin(), query.names.end());
  std::map<SeriesName, size_t> positions;
  for (const auto& [id, block] : blocks_) {
    if (id.first != resolution) continue;
    for (const auto& [name, points] : block) {
      if (!wanted.empty() && !wanted.contains(name.first)) continue;
      const auto [position, is_new] = positions.try_emplace(name, out.size());
      if (is_new) out.push_back({name.first, name.second, resolution});
      for (size_t i = 0; i < points.size(); ++i) {
        const int64_t time = id.second + int64_t(i) * resolution;
        if (time < period.first || time >= period.second || std::isnan(points[i])) continue;
        out[position->second].times.push_back(time);
        out[position->second].values.push_back(points[i]);
      }
    }
  }
  std::erase_if(out, [](const TimeSeries& series) { return series.times.empty(); });
}

}  // namespace orrery::monitoring
