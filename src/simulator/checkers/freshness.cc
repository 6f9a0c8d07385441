#include "simulator/checkers/freshness.h"

#include <algorithm>
#include <numeric>

namespace orrery::cli {
namespace {

std::string Text(const std::optional<int64_t>& value) { return value ? std::to_string(*value) : "no row"; }

// The last state that was asked for by the time; the states' times rise.
size_t LastBegun(const std::vector<RowState>& states, int64_t time) {
  const auto behind = std::upper_bound(states.begin(), states.end(), time,
                                       [](int64_t t, const RowState& state) { return t < state.begun; });
  return behind == states.begin() ? 0 : size_t(behind - states.begin()) - 1;
}

size_t LastKnown(const std::vector<RowState>& states, int64_t time) {
  size_t last = 0;
  for (size_t i = 0; i < states.size(); ++i) {
    if (states[i].known <= time) last = i;
  }
  return last;
}

std::optional<ReadFinding> FindingOf(const std::vector<RowState>& states, const RowRead& read, size_t known,
                                     size_t newest_read, size_t last, size_t& seen) {
  const size_t oldest = std::max(known, newest_read);
  for (seen = oldest; seen <= last && states[seen].value != read.value;) ++seen;
  if (seen <= last) return std::nullopt;
  const std::string what = read.who + " gave " + Text(read.value) + ", after " + Text(states[oldest].value);
  size_t at = oldest;
  bool was_deleted = false;
  for (; at > 0 && states[at].value != read.value; --at) was_deleted |= !states[at].value;
  if (states[at].value != read.value) return ReadFinding{kNeverMadeUp, what};
  if (was_deleted && read.value) return ReadFinding{kNeverRevived, what};
  return ReadFinding{at < newest_read ? kNeverBackwards : kNeverStale, what};
}

}  // namespace

std::vector<ReadFinding> JudgeReads(const std::vector<RowState>& states, std::vector<RowRead> reads) {
  std::sort(reads.begin(), reads.end(), [](const RowRead& a, const RowRead& b) { return a.begun < b.begun; });
  std::vector<size_t> by_end(reads.size());
  std::iota(by_end.begin(), by_end.end(), size_t{0});
  std::sort(by_end.begin(), by_end.end(), [&](size_t a, size_t b) { return reads[a].ended < reads[b].ended; });
  std::vector<ReadFinding> findings;
  std::vector<size_t> seen(reads.size(), 0);  // of each read: the oldest state that it can have given
  size_t ended = 0;
  size_t newest = 0;
  for (size_t i = 0; i < reads.size(); ++i) {
    for (; ended < by_end.size() && reads[by_end[ended]].ended < reads[i].begun; ++ended)
      newest = std::max(newest, seen[by_end[ended]]);
    const size_t last = LastBegun(states, reads[i].ended);
    auto finding = FindingOf(states, reads[i], LastKnown(states, reads[i].begun), newest, last, seen[i]);
    if (!finding) continue;
    seen[i] = 0;
    findings.push_back(std::move(*finding));
  }
  return findings;
}

}  // namespace orrery::cli
