#include "kv/placement/load_history.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <string_view>
#include <utility>

#include "orrery/base/knobs.h"

namespace orrery::kv {
namespace {

constexpr double kRecentSeconds = 2;
constexpr double kLastingSeconds = 60;
constexpr double kSustainedSeconds = 6;
constexpr double kEvidenceMin = 40;  // requests
constexpr double kSharedCommitsMin = 10;
constexpr double kHotRateMin = 3;
constexpr double kUsedRateMin = 1;
constexpr size_t kSamplesKeptMax = 1024;

// Whether the load is so different that its past says nothing about it.
bool HasShifted(const RangeRates& recent, const RangeRates& lasting, double evidence) {
  const double now = recent.TotalRequests();
  const double before = lasting.TotalRequests();
  double shifted = 0;
  for (const auto& [gateway, rate] : recent.requests) {
    const auto earlier = lasting.requests.find(gateway);
    shifted += std::max(0.0, rate / now - (earlier == lasting.requests.end() ? 0 : earlier->second / before));
  }
  const double noise = std::sqrt(double(recent.requests.size()) / evidence);
  return now > 4 * before || shifted > 0.25 + noise;
}

}  // namespace

AllocatorRange ToAllocatorRange(const RangeActivity& activity, NodeId leaseholder) {
  const RangeDescriptor& descriptor = activity.descriptor;
  AllocatorRange range{descriptor.range, descriptor.start, descriptor.end,    {leaseholder},
                       activity.unfit,   activity.bytes,   activity.mergeable};
  for (const ReplicaDescriptor& replica : descriptor.replicas) {
    if (!replica.is_settled()) range.held = true;
    else if (!replica.votes()) range.non_voters.push_back(replica.node);
    else if (replica.node != leaseholder) range.voters.push_back(replica.node);
  }
  return range;
}

void LoadHistory::Average::Add(const RangeRates& more, double elapsed, double horizon) {
  const double kept = horizon / (horizon + elapsed);
  const RangeRates earlier = std::exchange(counts, more);
  counts.Add(earlier, kept);
  seconds = seconds * kept + elapsed;
  const auto is_negligible = [](const auto& count) { return count.second < 0.1; };
  std::erase_if(counts.requests, is_negligible);
  std::erase_if(counts.partners, is_negligible);
}

RangeRates LoadHistory::Average::Rates() const {
  RangeRates rates;
  if (seconds > 0) rates.Add(counts, 1 / seconds);
  return rates;
}

void LoadHistory::Record(MonoTime now, const AllocatorRange& range, RangeActivity& activity) {
  Entry& entry = entries_[range.range];
  if (!entry.range.end.empty() && entry.range.end != range.end) {  // split or merged
    entry = {.warm_until = entry.warm_until, .used_until = entry.used_until};
    for (auto& [id, other] : entries_) {
      other.recent.counts.partners.erase(range.range);
      other.lasting.counts.partners.erase(range.range);
    }
  }
  entry.range = range;
  if (!activity.requests.empty()) entry.requested = now;
  for (const GatewayRequests& from : activity.requests) entry.latest.requests[from.gateway] += from.count;
  entry.latest.writes += activity.writes;
  for (RequestSample& sample : activity.samples) {
    if (!activity.descriptor.ContainsKey(sample.key)) continue;
    entry.samples.push_back(std::move(sample));
    if (entry.samples.size() > kSamplesKeptMax) entry.samples.pop_front();
    ++entry.new_samples;
  }
}

void LoadHistory::CountCommits(const std::map<NodeId, RangeCommandResult>& reports) {
  std::map<std::string_view, const AllocatorRange*> by_end;
  for (const auto& [id, entry] : entries_) {
    if (!entry.latest.requests.empty() && entry.range.start >= kTableDataStart) by_end[entry.range.end] = &entry.range;
  }
  for (const auto& [node, report] : reports) {
    for (const CommitSample& commit : report.commits) {
      std::set<RangeId> ranges;
      for (const std::string& key : commit.keys) {
        const auto found = by_end.upper_bound(key);
        if (found != by_end.end() && found->second->start <= key) ranges.insert(found->second->range);
      }
      const double weight = double(report.commit_count) / double(report.commits.size());
      for (const RangeId range : ranges) {
        auto& partners = entries_[range].latest.partners;
        for (const RangeId other : ranges) partners[other] += weight;
        partners.erase(range);
      }
    }
  }
}

void LoadHistory::Advance(MonoTime now, Entry& entry) const {
  const double elapsed = double((now - updated_).count()) / 1e9;
  const RangeRates latest = std::exchange(entry.latest, {});
  // A low rate needs more time to show a shift.
  const double rate = std::max(entry.recent.Rates().TotalRequests(), kHotRateMin);
  entry.recent.Add(latest, elapsed, std::max(kRecentSeconds, 1.5 * kEvidenceMin / rate));
  const bool has_shifted = entry.recent.counts.TotalRequests() >= kEvidenceMin &&
                           entry.lasting.seconds > kRecentSeconds &&
                           HasShifted(entry.recent.Rates(), entry.lasting.Rates(), entry.recent.counts.TotalRequests());
  const bool is_forgotten = now - entry.requested > KnobTime("placement.load_forgotten_after");
  if (has_shifted || is_forgotten) {
    entry.recent = entry.lasting = {};
    entry.samples.clear();
    entry.keys = {};
    if (is_forgotten) return;
    entry.recent.Add(latest, elapsed, kRecentSeconds);
  }
  entry.lasting.Add(latest, elapsed, kLastingSeconds);
}

AllocatorRange LoadHistory::Summarize(MonoTime now, Entry& entry) const {
  AllocatorRange range = entry.range;
  const double seconds = entry.lasting.seconds;
  range.rates = entry.lasting.Rates();
  range.steady_seconds = seconds;
  std::erase_if(range.rates.partners, [&](const auto& shared) { return shared.second * seconds < kSharedCommitsMin; });
  const double rate = range.rates.TotalRequests();
  const bool is_known = rate * seconds >= kEvidenceMin;
  if (is_known && rate >= kUsedRateMin) entry.used_until = now + cool_down_;
  const bool is_hot =
      is_known && rate >= kHotRateMin && now - entry.requested < KnobTime("placement.load_paused_after");
  if (is_hot || !range.rates.partners.empty()) entry.warm_until = now + cool_down_;
  if (now < entry.used_until || rate >= kUsedRateMin) range.temperature = Temperature::kCold;
  if (now < entry.warm_until || rate >= kHotRateMin) range.temperature = Temperature::kWarm;
  if (is_hot) range.temperature = seconds < kSustainedSeconds ? Temperature::kHot : Temperature::kSustained;
  if (range.temperature != Temperature::kSustained || range.start < kTableDataStart) return range;
  if (entry.new_samples * 8 > entry.samples.size()) {
    entry.keys = FindSplitKeys(entry.samples);
    entry.new_samples = 0;
  }
  range.gateway_boundaries = entry.keys.gateway_boundaries;
  range.middle = entry.keys.middle;
  return range;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the samples are moved out of the reports
std::vector<AllocatorRange> LoadHistory::Update(MonoTime now, std::map<NodeId, RangeCommandResult> reports) {
  std::vector<AllocatorRange> ranges;
  std::set<RangeId> reported;
  for (auto& [node, report] : reports) {
    for (RangeActivity& activity : report.ranges) {
      AllocatorRange range = ToAllocatorRange(activity, node);
      if (!reported.insert(range.range).second) continue;  // its lease moved between two reports
      if (now - began_ >= cool_down_) range.temperature = Temperature::kDormant;
      if (activity.requests.empty() && !entries_.contains(range.range)) ranges.push_back(std::move(range));
      else Record(now, range, activity);
    }
  }
  CountCommits(reports);
  for (auto& [id, entry] : entries_) {
    Advance(now, entry);
    if (!reported.contains(id) && now - entry.requested >= KnobTime("placement.load_paused_after")) continue;
    ranges.push_back(Summarize(now, entry));
    if (!reported.contains(id)) ranges.back().held = true;  // its lease may be on its way
  }
  std::erase_if(entries_, [&](const auto& item) {
    const Entry& entry = item.second;
    return now >
           std::max({entry.requested + KnobTime("placement.load_forgotten_after"), entry.warm_until, entry.used_until});
  });
  updated_ = now;
  std::ranges::stable_sort(ranges, {}, &AllocatorRange::start);
  return ranges;
}

std::vector<RangeId> LoadHistory::WellSampled() const {
  std::vector<RangeId> ranges;
  for (const auto& [id, entry] : entries_) {
    if (entry.samples.size() == kSamplesKeptMax) ranges.push_back(id);
  }
  return ranges;
}

void LoadHistory::Describe(RangeSummary& range) const {
  constexpr size_t kHitsMin = 5;
  const auto found = entries_.find(range.descriptor.range);
  if (found == entries_.end()) return;
  const Entry& entry = found->second;
  const RangeRates rates = entry.lasting.Rates();
  range.requests_per_second = rates.TotalRequests();
  range.writes_per_second = rates.writes;
  std::map<std::string_view, size_t> hits;
  size_t most = kHitsMin - 1;
  for (const RequestSample& sample : entry.samples) {
    if (++hits[sample.key] <= most) continue;
    range.hot_key = sample.key;
    range.hot_key_share = double(++most) / double(entry.samples.size());
  }
}

}  // namespace orrery::kv
