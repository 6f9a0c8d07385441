#include "sql/session/stats/table_sampler.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "orrery/base/ordered_encoding.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kSampledBlocks = 1000;
constexpr uint64_t kSmallTableRows = 1024;
constexpr double kSampledPartMax = 0.25;      // reading everything is then just as fast
constexpr double kVersionOverheadBytes = 17;  // a timestamp and a header, which a range's size includes

// The key at the given fraction of a span, if the eight bytes after the common prefix are taken as a number.
std::string KeyAtFraction(const kv::Span& span, double fraction) {
  const auto common = size_t(std::ranges::mismatch(span.start, span.end).in1 - span.start.begin());
  const auto number = [&](const std::string& key) {
    uint64_t value = 0;
    for (size_t i = common; i < common + 8; ++i) value = value << 8 | (i < key.size() ? uint8_t(key[i]) : 0);
    return value;
  };
  const uint64_t place = number(span.start) + uint64_t(double(number(span.end) - number(span.start)) * fraction);
  std::string key = span.start.substr(0, common);
  for (int shift = 56; shift >= 0; shift -= 8) key += char(place >> shift);
  return std::clamp(key, span.start, span.end);
}

}  // namespace

Status TableSampler::Row(std::span<const Datum> row) {
  const uint64_t block = rows_seen_++ / StatisticsCollector::kBlockRows;
  if (std::ceil(double(block + 1) * kept_part_) > std::ceil(double(block) * kept_part_)) collector_.Add(row);
  return OkStatus();
}

StatusOr<uint64_t> TableSampler::Read(const kv::Span& span, uint64_t limit) {
  if (span.start >= span.end) return uint64_t{0};
  env_.sampled_span = &span;
  const uint64_t charged = env_.memory.used_bytes();
  Execution execution(plan_, env_);
  const Status status = execution.Run(context_, limit, *this);
  env_.memory.Release(env_.memory.used_bytes() - charged);
  env_.sampled_span = nullptr;
  RETURN_IF_ERROR(status);
  return execution.row_count();
}

// A part of the range that has too few rows leaves its share to the next.
StatusOr<uint64_t> TableSampler::ReadBlocks(const kv::Span& range, uint64_t blocks) {
  uint64_t rows = 0;
  kv::Span part{range.start, range.start};
  for (uint64_t i = 1; i <= blocks; ++i) {
    part = {part.end, i == blocks ? range.end : KeyAtFraction(range, double(i) / double(blocks))};
    ASSIGN_OR_RETURN(const uint64_t read, Read(part, i * StatisticsCollector::kBlockRows - rows));
    rows += read;
  }
  return rows;
}

StatusOr<double> TableSampler::Run(const Table& table, const std::function<std::vector<RangeSize>()>& list_ranges) {
  const kv::Span all{table.key_prefix(), ordered::PrefixEnd(table.key_prefix())};
  Traffic& traffic = *env_.traffic;
  const auto row_bytes = [&] {
    return double(traffic.bytes_read) / std::max(1.0, double(traffic.rows_read)) + kVersionOverheadBytes;
  };
  kept_part_ = 0;
  ASSIGN_OR_RETURN(const uint64_t first_rows, Read(all, kSmallTableRows));
  kept_part_ = 1;
  std::vector<RangeSize> ranges = first_rows < kSmallTableRows ? std::vector<RangeSize>() : list_ranges();
  std::erase_if(ranges,
                [&](const RangeSize& range) { return range.start_key < all.start || range.start_key > all.end; });
  std::ranges::sort(ranges, {}, &RangeSize::start_key);
  double bytes = 0;
  for (size_t i = 0; i + 1 < ranges.size(); ++i) bytes += double(ranges[i].live_bytes);
  if (bytes / row_bytes() * kSampledPartMax < double(kSampledBlocks * StatisticsCollector::kBlockRows)) {
    RETURN_IF_ERROR(Read(all, 0).status());
    return 0.0;
  }
  const double part = double(kSampledBlocks * StatisticsCollector::kBlockRows) * row_bytes() / bytes;
  kept_part_ = part;
  ASSIGN_OR_RETURN(const uint64_t before, Read({all.start, ranges.front().start_key}, 0));
  kept_part_ = 1;
  traffic = {};
  double due = 0;
  for (size_t i = 0; i + 1 < ranges.size(); ++i) {
    due += double(kSampledBlocks) * double(ranges[i].live_bytes) / bytes;
    RETURN_IF_ERROR(ReadBlocks({ranges[i].start_key, ranges[i + 1].start_key}, uint64_t(due)).status());
    due -= std::floor(due);
  }
  const double between = traffic.rows_read == 0 ? 0 : bytes / row_bytes();
  kept_part_ = part;
  ASSIGN_OR_RETURN(const uint64_t after, Read({ranges.back().start_key, all.end}, 0));
  return double(before + after) + between;
}

}  // namespace orrery::sql
