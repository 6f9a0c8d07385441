#include "orrery/sql/catalog/relation_sizes.h"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <utility>

#include "orrery/base/ordered_encoding.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/api/keys.h"

namespace orrery::sql {
namespace {
constexpr uint64_t kSampledEntries = 100;
constexpr uint64_t kPageBytes = uint64_t{1} << 20;
constexpr uint64_t kOwnBytesFirst = uint64_t{4} << 20;  // read before any of the rest of the range
}  // namespace

const std::map<std::string, uint64_t>& RelationSizes::Ranges() {
  if (ranges_) return *ranges_;
  ranges_.emplace();
  for (RangeSize& range : sources_.ranges(context_)) (*ranges_)[std::move(range.start_key)] = range.live_bytes;
  return *ranges_;
}

StatusOr<uint64_t> RelationSizes::Measure(const kv::Span& span, std::vector<kv::Span> others,
                                          uint64_t range_bytes) const {
  const auto read_page = [&](std::vector<kv::Span>& unread, uint64_t& bytes) -> Status {
    kv::Batch read;
    read.Scan(unread.back());
    read.max_bytes = kPageBytes;
    if (&unread == &others) read.wait = kv::WaitPolicy::kSkip;  // the writers of other tables must not block the caller
    RETURN_IF_ERROR(sources_.database->Read(context_, read));
    const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
    for (auto at = page.rows.Begin(); at.Next();) bytes += at.key().size() + at.value().size();
    unread.pop_back();
    if (page.resume) unread.push_back(*page.resume);
    return OkStatus();
  };
  for (kv::Span& other : others) {  // a scan of cold keys would read from object storage
    other.start = std::max(other.start, std::string(kv::kTableDataStart));
    other.end = std::min(other.end, std::string(kv::kColdKeysStart));
  }
  std::erase_if(others, [](const kv::Span& other) { return other.start >= other.end; });
  const bool is_cold = span.start >= kv::kColdKeysStart;
  uint64_t bytes = 0;
  uint64_t other_bytes = 0;
  for (std::vector<kv::Span> own{span}; !own.empty();) {
    if (bytes < kOwnBytesFirst + (others.empty() || is_cold ? 0 : other_bytes)) RETURN_IF_ERROR(read_page(own, bytes));
    else if (!others.empty()) RETURN_IF_ERROR(read_page(others, other_bytes));
    else return std::max(bytes, range_bytes - std::min(range_bytes, other_bytes));
  }
  return bytes;
}

StatusOr<uint64_t> RelationSizes::OfWhole(const Table& table) {
  uint64_t bytes = 0;
  if (!is_known() || table.virtual_table || !table.descriptor.storage) return bytes;
  const std::string begin = kv::TablePrefix(table.descriptor.storage);
  const std::string end = ordered::PrefixEnd(begin);
  auto at = Ranges().upper_bound(begin);
  if (at != Ranges().begin()) --at;
  for (; at != Ranges().end() && at->first < end; ++at) {
    const auto next = std::next(at);
    const bool is_own = at->first >= begin && next != Ranges().end() && next->first <= end;
    uint64_t part = at->second;
    if (!is_own) {
      const bool ends_within = next != Ranges().end() && next->first < end;
      const kv::Span span{std::max(begin, at->first), ends_within ? next->first : end};
      if (span.start >= span.end) continue;
      const std::string range_end = next == Ranges().end() ? std::string(kv::kMaxKey) : next->first;
      ASSIGN_OR_RETURN(part, Measure(span, {{at->first, span.start}, {span.end, range_end}}, at->second));
    }
    bytes += part;
  }
  return bytes;
}

// Each index has an entry a row, or several alike: what their first entries take says how the whole is shared out.
StatusOr<RelationSizes::Parts> RelationSizes::PartsOf(const Table& table) {
  if (const auto known = parts_.find(table.id()); known != parts_.end()) return known->second;
  ASSIGN_OR_RETURN(const uint64_t whole, OfWhole(table));
  Parts parts(table.indexes.size());
  uint64_t sampled = 0;
  for (size_t i = 0; i < parts.size() && whole > 0 && parts.size() > 1; ++i) {
    const std::string& prefix = table.indexes[i].key_prefix;
    kv::Batch read;
    read.Scan({prefix, ordered::PrefixEnd(prefix)});
    read.max_keys = kSampledEntries;
    RETURN_IF_ERROR(sources_.database->Read(context_, read));
    const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
    for (auto at = page.rows.Begin(); at.Next();) parts[i] += at.key().size() + at.value().size();
    sampled += parts[i];
  }
  for (uint64_t& part : parts) part = sampled == 0 ? 0 : uint64_t(double(whole) * double(part) / double(sampled));
  if (!parts.empty()) parts[0] += whole - std::accumulate(parts.begin(), parts.end(), uint64_t{0});
  return parts_.emplace(table.id(), std::move(parts)).first->second;
}

StatusOr<uint64_t> RelationSizes::OfIndex(const Table& table, size_t number) {
  ASSIGN_OR_RETURN(const Parts parts, PartsOf(table));
  return number < parts.size() ? parts[number] : 0;
}

StatusOr<uint64_t> RelationSizes::OfDatabase(DescriptorId database) {
  uint64_t bytes = 0;
  if (!is_known() || !sources_.tables) return bytes;
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, sources_.tables(context_, database));
  for (const TablePtr& table : tables) {
    ASSIGN_OR_RETURN(const uint64_t own, OfWhole(*table));
    bytes += own;
  }
  return bytes;
}

uint64_t RelationSizes::OfAll() {
  uint64_t bytes = 0;
  if (is_known())
    for (const auto& [start, live] : Ranges()) bytes += live;
  return bytes;
}

}  // namespace orrery::sql
