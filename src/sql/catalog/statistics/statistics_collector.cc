// From rows to statistics: a reservoir of rows, then each column by itself, sorted.
#include <algorithm>
#include <cmath>
#include <numeric>

#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/types/row_codec.h"

namespace orrery::sql {
namespace {

// What PostgreSQL takes for each entry of a histogram, and the reason is the same: the error of a bucket's size.
constexpr size_t kRowsPerTarget = 300;
constexpr size_t kSampledValuesMax = 600'000;  // over all columns
constexpr size_t kRowsMin = 3000;
// Longer values are counted and not kept: no condition is worth their room.
constexpr size_t kValueBytesMax = 256;
constexpr double kMoreThanAverage = 1.25;  // of a value that counts as common

struct Sampled {
  std::string key;  // empty: NULL
  uint32_t width = 0;
};

uint32_t WidthOf(const Datum& value, size_t key_bytes) {
  switch (value.kind()) {
    case Datum::Kind::kBytes: return uint32_t(value.as_bytes().size());
    case Datum::Kind::kInterval: return 16;
    case Datum::Kind::kBool: return 1;
    case Datum::Kind::kFloat: return 8;
    default: return uint32_t(key_bytes);
  }
}

// Values of the sample that are equal: how many, and where the first stands among the sorted ones.
struct Group {
  size_t first = 0;
  size_t count = 0;
};

// Of how many values there are in the table, by how many of the sample came once (Haas and Stokes' estimator, which
// PostgreSQL uses as well).
double EstimateDistinct(const std::vector<Group>& groups, double once, double sampled, double rows) {
  const double found = double(groups.size());
  if (sampled >= rows) return found;
  const double estimate = sampled * found / (sampled - once + once * sampled / rows);
  return std::clamp(estimate, found, rows);
}

double Correlation(const std::vector<uint32_t>& places) {
  const double n = double(places.size());
  if (n < 2) return 1;
  double sum = 0;
  for (size_t i = 0; i < places.size(); ++i) sum += double(i) * double(places[i]);
  const double mean = (n - 1) / 2;
  const double variance = (n * n - 1) / 12;
  return (sum / n - mean * mean) / variance;
}

}  // namespace

class StatisticsCollector::Impl {
 public:
  Impl(std::vector<Column> columns, uint64_t seed)
      : columns_(std::move(columns)), random_(seed), values_(columns_.size()) {
    size_t target = 0;
    for (const Column& column : columns_) target = std::max(target, column.target);
    const size_t fits = kSampledValuesMax / std::max<size_t>(1, columns_.size());
    sample_max_ = std::max(kRowsMin, std::min(target * kRowsPerTarget, fits));
  }

  void Add(std::span<const Datum> row) {
    const uint64_t number = rows_++;
    size_t place = size_t(number);
    if (number >= sample_max_) {
      place = size_t(Next() % rows_);  // Algorithm R: each row stays with the same chance
      if (place >= sample_max_) return;
    }
    for (size_t i = 0; i < columns_.size(); ++i) {
      if (place == values_[i].size()) values_[i].emplace_back();
      Take(columns_[i], row[i], values_[i][place]);
    }
    if (place == order_.size()) order_.push_back(0);
    order_[place] = number;
  }

  TableStatistics Finish(const std::vector<std::vector<uint32_t>>& groups, double table_rows) {
    has_blocks_ = table_rows > double(rows_);
    if (has_blocks_) rows_ = uint64_t(table_rows);
    TableStatistics out;
    out.rows = double(rows_);
    // Of each sampled row: how many came before it.
    std::vector<uint32_t> by_arrival(order_.size());
    std::iota(by_arrival.begin(), by_arrival.end(), 0);
    std::sort(by_arrival.begin(), by_arrival.end(), [&](uint32_t a, uint32_t b) { return order_[a] < order_[b]; });
    std::vector<uint32_t> arrival(order_.size());
    for (uint32_t i = 0; i < by_arrival.size(); ++i) arrival[by_arrival[i]] = i;
    for (size_t i = 0; i < columns_.size(); ++i) {
      ColumnStatistics& described =
          columns_[i].expression_sql.empty()
              ? out.columns.emplace_back()
              : out.derived.emplace_back(DerivedStatistics{.expression_sql = columns_[i].expression_sql}).values;
      described = Describe(columns_[i], values_[i], arrival);
    }
    for (const std::vector<uint32_t>& group : groups) AddGroup(group, arrival, out);
    std::sort(out.columns.begin(), out.columns.end(),
              [](const ColumnStatistics& a, const ColumnStatistics& b) { return a.column < b.column; });
    return out;
  }

 private:
  void AddGroup(const std::vector<uint32_t>& group, const std::vector<uint32_t>& arrival, TableStatistics& out) const {
    std::vector<Sampled> values(order_.size());
    for (const uint32_t id : group) {
      const auto column = std::ranges::find(columns_, id, &Column::id);
      if (column == columns_.end()) return;
      for (size_t row = 0; row < values.size(); ++row) {
        const std::string& key = values_[size_t(column - columns_.begin())][row].key;
        if (key.empty()) AppendKeyColumn(values[row].key, column->type, Datum());
        values[row].key += key;
      }
    }
    out.derived.push_back({.columns = group, .values = Describe({}, values, arrival)});
    out.derived.back().values.bounds.clear();
  }

  uint64_t Next() {  // splitmix64
    uint64_t z = (random_ += 0x9E3779B97F4A7C15);
    z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
    z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
    return z ^ (z >> 31);
  }

  static void Take(const Column& column, const Datum& value, Sampled& out) {
    out.key.clear();
    out.width = 0;
    if (value.is_null()) return;
    AppendKeyColumn(out.key, column.type, value);
    out.width = WidthOf(value, out.key.size());
    if (out.key.size() > kValueBytesMax) out.key.substr(0, kValueBytesMax).swap(out.key);  // frees the rest
  }

  ColumnStatistics Describe(const Column& column, const std::vector<Sampled>& values,
                            const std::vector<uint32_t>& arrival) const {
    ColumnStatistics out;
    out.column = column.id;
    std::vector<uint32_t> sorted;
    double width = 0;
    for (uint32_t i = 0; i < values.size(); ++i) {
      if (values[i].key.empty()) continue;
      sorted.push_back(i);
      width += values[i].width;
    }
    const double all = double(values.size());
    if (sorted.empty()) {
      out.null_part = values.empty() ? 0 : 1;
      return out;
    }
    out.null_part = 1 - double(sorted.size()) / all;
    out.width = width / double(sorted.size());
    std::sort(sorted.begin(), sorted.end(), [&](uint32_t a, uint32_t b) {
      const int order = values[a].key.compare(values[b].key);
      return order != 0 ? order < 0 : arrival[a] < arrival[b];
    });
    std::vector<Group> groups;
    for (size_t i = 0; i < sorted.size(); ++i) {
      if (i > 0 && values[sorted[i]].key == values[sorted[i - 1]].key) {
        ++groups.back().count;
      } else {
        groups.push_back({i, 1});
      }
    }
    const double not_null = double(rows_) * (1 - out.null_part);
    double once = 0;
    for (const Group& group : groups) {
      // The rows of one block are one observation.
      const uint64_t spread = order_[sorted[group.first + group.count - 1]] - order_[sorted[group.first]];
      if (group.count == 1 || (has_blocks_ && spread < kBlockRows - 1)) once += double(group.count);
    }
    out.distinct = EstimateDistinct(groups, once, double(sorted.size()), not_null);
    if (column.distinct != 0)  // somebody knows better
      out.distinct = column.distinct > 0 ? column.distinct : -column.distinct * double(rows_);
    SetCommon(values, sorted, column.target, groups, out);
    SetBounds(values, sorted, column.target, groups, out);
    std::vector<uint32_t> places;
    places.reserve(sorted.size());
    std::vector<uint32_t> ranks;
    for (const uint32_t i : sorted) places.push_back(arrival[i]);
    ranks = places;
    std::sort(ranks.begin(), ranks.end());  // NULLs left gaps
    for (uint32_t& place : places) place = uint32_t(std::ranges::lower_bound(ranks, place) - ranks.begin());
    out.correlation = Correlation(places);
    return out;
  }

  // Moves the common ones out of `groups`.
  void SetCommon(const std::vector<Sampled>& values, const std::vector<uint32_t>& sorted, size_t target,
                 std::vector<Group>& groups, ColumnStatistics& out) const {
    const auto all = double(values.size());
    // Few values, and all of them were seen often: they are all there are.
    const bool are_all_seen = sample_max_ >= rows_ || out.distinct <= double(groups.size()) * 1.1;
    const bool is_list = groups.size() <= target && are_all_seen;
    const double average = double(sorted.size()) / std::max(out.distinct, double(groups.size()));
    // In a sample, some of many equally frequent values are several deviations above the average by chance.
    const double chance = all >= double(rows_) ? 0 : average + 4 * std::sqrt(average) + (has_blocks_ ? kBlockRows : 2);
    const double least = is_list ? 2 : std::max({2.0, kMoreThanAverage * average, chance});
    std::vector<Group> common;
    for (const Group& group : groups) {
      if (double(group.count) >= least) common.push_back(group);
    }
    std::stable_sort(common.begin(), common.end(), [](const Group& a, const Group& b) { return a.count > b.count; });
    if (common.size() > target) common.resize(target);
    for (const Group& group : common) {
      out.common.push_back(values[sorted[group.first]].key);
      out.common_parts.push_back(double(group.count) / all);
    }
    std::vector<size_t> firsts;
    for (const Group& group : common) firsts.push_back(group.first);
    std::sort(firsts.begin(), firsts.end());
    std::erase_if(groups, [&](const Group& group) { return std::ranges::binary_search(firsts, group.first); });
  }

  void SetBounds(const std::vector<Sampled>& values, const std::vector<uint32_t>& sorted, size_t target,
                 const std::vector<Group>& groups, ColumnStatistics& out) const {
    if (groups.size() < 2) return;
    std::vector<uint32_t> rest;
    for (const Group& group : groups) {
      for (size_t i = 0; i < group.count; ++i) rest.push_back(sorted[group.first + i]);
    }
    const size_t buckets = std::min(target, groups.size() - 1);
    for (size_t i = 0; i <= buckets; ++i) out.bounds.push_back(values[rest[i * (rest.size() - 1) / buckets]].key);
  }

  const std::vector<Column> columns_;
  size_t sample_max_ = 0;
  uint64_t random_;
  uint64_t rows_ = 0;
  bool has_blocks_ = false;
  std::vector<std::vector<Sampled>> values_;  // of each column, by place in the sample
  std::vector<uint64_t> order_;               // by place: the row's number
};

StatisticsCollector::StatisticsCollector(std::vector<Column> columns, uint64_t seed)
    : impl_(std::make_unique<Impl>(std::move(columns), seed)) {}
StatisticsCollector::~StatisticsCollector() = default;
void StatisticsCollector::Add(std::span<const Datum> row) { impl_->Add(row); }
TableStatistics StatisticsCollector::Finish(const std::vector<std::vector<uint32_t>>& groups, double table_rows) {
  return impl_->Finish(groups, table_rows);
}

}  // namespace orrery::sql
