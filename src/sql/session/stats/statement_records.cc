#include "orrery/sql/session/statement_records.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

namespace orrery::sql {
namespace {

// Four buckets for each power of two, in units of a quarter of a microsecond.
constexpr int kLatencyUnitBits = 8;

size_t LatencyBucket(Duration duration) {
  const auto units = uint64_t(std::max<int64_t>(4, duration.count() >> kLatencyUnitBits));
  const size_t power = std::bit_width(units) - 3;
  return 4 * power + (units >> power) - 4;
}

template <class T>
void AddElements(const std::vector<T>& from, std::vector<T>& to) {
  to.resize(std::max(to.size(), from.size()));
  for (size_t i = 0; i < from.size(); ++i) to[i] += from[i];
}

}  // namespace

void AddCall(Duration duration, StatementRecord& record) {
  const double ms = double(duration.count()) / 1e6;
  record.min_ms = record.calls++ == 0 ? ms : std::min(record.min_ms, ms);
  record.max_ms = std::max(record.max_ms, ms);
  record.total_ms += ms;
  record.squares += ms * ms;
  const size_t bucket = LatencyBucket(duration);
  if (bucket >= record.latencies.size()) record.latencies.resize(bucket + 1);
  ++record.latencies[bucket];
}

void MergeRecord(StatementRecord other, StatementRecord& record) {
  if (other.calls > 0) record.min_ms = record.calls == 0 ? other.min_ms : std::min(record.min_ms, other.min_ms);
  record.max_ms = std::max(record.max_ms, other.max_ms);
  record.calls += other.calls;
  record.errors += other.errors;
  record.rows += other.rows;
  record.retries += other.retries;
  record.requests += other.requests;
  record.total_ms += other.total_ms;
  record.squares += other.squares;
  record.last_run = std::max(record.last_run, other.last_run);
  AddElements(other.latencies, record.latencies);
  AddElements(other.wait_ms, record.wait_ms);
  if (record.example.text.empty()) record.example = std::move(other.example);
  for (PlanRecord& plan : other.plans) {
    const auto known = std::ranges::find(record.plans, plan.id, &PlanRecord::id);
    if (known == record.plans.end()) {
      record.plans.push_back(std::move(plan));
      continue;
    }
    if (plan.measured > known->measured) std::swap(plan, *known);
    known->first_run = std::min(known->first_run, plan.first_run);
    known->last_run = std::max(known->last_run, plan.last_run);
    known->calls += plan.calls;
    known->total_ms += plan.total_ms;
  }
}

double PercentileMs(const StatementRecord& record, double fraction) {
  double calls = 0;
  for (size_t bucket = 0; bucket < record.latencies.size(); ++bucket) {
    calls += double(record.latencies[bucket]);
    if (calls < fraction * double(record.calls)) continue;
    return std::min(record.max_ms, std::ldexp(double(bucket % 4 + 5), int(bucket / 4) + kLatencyUnitBits) / 1e6);
  }
  return record.max_ms;
}

const PlanRecord* CurrentPlan(const StatementRecord& record) {
  return record.plans.empty() ? nullptr : &*std::ranges::max_element(record.plans, {}, &PlanRecord::last_run);
}

}  // namespace orrery::sql
