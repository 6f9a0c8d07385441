#include "orrery/kv/concurrency/timestamp_cache.h"

#include <algorithm>
#include <utility>

#include "orrery/base/knobs.h"

namespace orrery::kv {
namespace {

template <class Table>
void DropPage(Table (&pages)[2], Timestamp (&max)[2], Timestamp& low_water) {
  low_water.Forward(max[1]);
  pages[1] = std::move(pages[0]);
  pages[0] = Table();
  max[1] = std::exchange(max[0], Timestamp());
}

// Whether the span is all keys that begin with `span.start`.
bool IsBeginning(SpanRef span) {
  std::string_view last = span.start;
  while (!last.empty() && last.back() == '\xff') last.remove_suffix(1);
  return !last.empty() && span.end.size() == last.size() && uint8_t(span.end.back()) == uint8_t(last.back()) + 1 &&
         span.end.starts_with(last.substr(0, last.size() - 1));
}

}  // namespace

TimestampCache::TimestampCache(Timestamp low_water, TimestampCacheOptions options)
    : options_(options), keys_low_water_(low_water), records_low_water_(low_water), points_(options.keys_max),
      beginnings_(options.keys_max) {}

TimestampCache::~TimestampCache() = default;

void TimestampCache::AddRead(SpanRef span, Timestamp ts, std::string_view txn_id) {
  if (ts < keys_low_water_) return;
  if (!span.is_point()) return AddSpan(span, {ts, txn_id});
  points_.Add(Hash64(span.start), {ts, txn_id});
}

bool TimestampCache::KeepsBeginnings(size_t bytes) {
  if (std::find(beginning_lengths_.begin(), beginning_lengths_.end(), bytes) != beginning_lengths_.end()) return true;
  if (beginning_lengths_.size() == Knob("locks.read_prefix_lengths_max")) return false;
  beginning_lengths_.push_back(bytes);
  return true;
}

void TimestampCache::AddSpan(SpanRef span, const ReadMark& read) {
  if (IsBeginning(span) && KeepsBeginnings(span.start.size())) return beginnings_.Add(Hash64(span.start), read);
  if (spans_[0].size() + 2 > options_.spans_per_page_max) DropPage(spans_, spans_max_, keys_low_water_);
  spans_max_[0].Forward(read.ts);
  bound_bytes_ = (3 * bound_bytes_ + span.start.size()) / 4;
  Steps& steps = spans_[0];
  const auto boundary = [&](const Probe& key) {
    const auto it = steps.lower_bound(key);
    if (it != steps.end() && it->first.text == key.text) return it;
    ReadMark mark = it == steps.begin() ? ReadMark{} : std::prev(it)->second;
    return steps.emplace_hint(it, key.text, mark);
  };
  boundary(span.end);
  const auto start = boundary(span.start);  // the last insertion: it still stands
  for (auto it = start; it->first.text < span.end; ++it) it->second.Add(read);
  // Boundaries between equal steps are not needed any more.
  auto it = start;
  while (it != steps.end() && it->first.text <= span.end) {
    const bool same = it == steps.begin() ? it->second == ReadMark{} : std::prev(it)->second == it->second;
    it = same ? steps.erase(it) : std::next(it);
  }
}

void TimestampCache::MaxOverSteps(const Steps& steps, SpanRef span, ReadMark& max) {
  auto it = steps.upper_bound(Probe(span.start));
  if (it != steps.begin()) max.Add(std::prev(it)->second);
  if (span.is_point()) return;
  for (; it != steps.end() && it->first.text < span.end; ++it) max.Add(it->second);
}

ReadMark TimestampCache::GetMax(SpanRef span) const {
  ReadMark max{keys_low_water_, {}};
  max.Add(span.is_point() ? points_.Get(Hash64(span.start)) : points_.latest());
  if (!span.is_point()) max.Add(beginnings_.latest());
  for (const size_t length : beginning_lengths_) {
    if (span.is_point() && length <= span.start.size()) max.Add(beginnings_.Get(Hash64(span.start.substr(0, length))));
  }
  for (const Steps& steps : spans_) {
    if (!steps.empty()) MaxOverSteps(steps, span, max);
  }
  return max;
}

Timestamp TimestampCache::WritableAt(std::string_view key, Timestamp ts, std::string_view txn_id) const {
  if (ts > Summarize().keys) return ts;  // as most commits are, which take the present time
  const ReadMark mark = GetMax(key);
  if (ts > mark.ts) return ts;
  return !txn_id.empty() && mark.txn_id == txn_id ? mark.ts : mark.ts.Next();
}

TimestampCache::Mark& TimestampCache::MarkOf(const TxnKey& txn_id, Timestamp min_ts) {
  if (auto it = marks_[0].find(txn_id); it != marks_[0].end()) {
    marks_max_[0].Forward(min_ts);
    return it->second;
  }
  if (marks_[0].size() >= options_.records_per_page_max) {
    DropPage(marks_, marks_max_, records_low_water_);
    marks_[0].reserve(options_.records_per_page_max);  // or it is copied each time that it has doubled
  }
  marks_max_[0].Forward(min_ts);
  Mark mark;
  if (auto it = marks_[1].find(txn_id); it != marks_[1].end()) {
    mark = it->second;
    marks_[1].erase(it);
  }
  return marks_[0].emplace(txn_id, mark).first->second;
}

void TimestampCache::MarkFinished(std::string_view txn_id, TxnStatus outcome, Timestamp commit_ts,
                                  Timestamp min_ts) {
  Mark& mark = MarkOf(txn_id, min_ts);
  mark.outcome = outcome;
  mark.commit_ts = commit_ts;
  if (!allowed_.empty()) allowed_.erase(txn_id);
  if (!alive_.empty()) alive_.erase(txn_id);
}

void TimestampCache::MarkPushed(std::string_view txn_id, Timestamp to, Timestamp min_ts) {
  MarkOf(txn_id, min_ts).pushed_to.Forward(to);
  if (const auto it = allowed_.find(TxnKey(txn_id)); it != allowed_.end()) it->second.pushed_to.Forward(to);
}

RecordMark TimestampCache::GetRecordMark(std::string_view txn_id) const {
  RecordMark out;
  out.low_water = records_low_water_;
  const TxnKey key(txn_id);
  const size_t hash = TxnKey::Hash()(key);
  for (const auto& page : marks_) {
    if (auto it = page.find(key, hash); it != page.end()) {
      out.outcome = it->second.outcome;
      out.commit_ts = it->second.commit_ts;
      out.pushed_to = it->second.pushed_to;
      break;
    }
  }
  if (const auto it = allowed_.find(key, hash); it != allowed_.end()) {
    out.low_water = it->second.low_water;
    out.pushed_to.Forward(it->second.pushed_to);
  }
  if (const auto it = alive_.find(key, hash); it != alive_.end()) out.alive_at = it->second;
  return out;
}

void TimestampCache::AllowRecord(std::string_view txn_id, Timestamp min_ts, const UnwrittenRecord& record) {
  if (!record.pushed_to.IsZero()) MarkPushed(txn_id, record.pushed_to, min_ts);
  allowed_[txn_id] = record;
}

void TimestampCache::RaiseLowWater(const ReadSummary& summary) {
  keys_low_water_.Forward(summary.keys);
  records_low_water_.Forward(summary.records);
  allowed_.clear();
  alive_.clear();
}

void TimestampCache::ForgetReadsUpTo(Timestamp ts) {
  keys_low_water_.Forward(std::max(points_.ForgetUpTo(ts), beginnings_.ForgetUpTo(ts)));
  for (int page = 0; page < 2 && spans_max_[1] <= ts; ++page) DropPage(spans_, spans_max_, keys_low_water_);
}

void TimestampCache::ForgetMarksUpTo(Timestamp ts) {
  const auto is_old = [ts](const auto& mark) { return mark.second.commit_ts <= ts; };
  for (int page = 0; page < 2 && marks_max_[1] <= ts && std::ranges::all_of(marks_[1], is_old); ++page)
    DropPage(marks_, marks_max_, records_low_water_);
}

size_t TimestampCache::read_bytes() const {
  const size_t bounds = spans_[0].size() + spans_[1].size();
  return points_.bytes() + beginnings_.bytes() + bounds * (sizeof(Steps::value_type) * 3 / 2 + bound_bytes_);
}

// By size, because the capacity of a table may depend on the process's hash seed.
size_t TimestampCache::mark_bytes() const {
  return 2 * (marks_[0].size() + marks_[1].size()) * sizeof(ByTxn<Mark>::value_type);
}

ReadSummary TimestampCache::Summarize() const {
  ReadSummary out{keys_low_water_, records_low_water_};
  out.keys.Forward(points_.latest().ts);
  out.keys.Forward(beginnings_.latest().ts);
  for (int page = 0; page < 2; ++page) {
    out.keys.Forward(spans_max_[page]);
    out.records.Forward(marks_max_[page]);
  }
  return out;
}

}  // namespace orrery::kv
