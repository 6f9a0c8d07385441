#include "kv/client/lent_rows.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "orrery/kv/api/get_limit.h"
#include "orrery/kv/api/sender.h"

namespace orrery::kv {

using runtime::MutexLock;

namespace {

constexpr size_t kRangesMax = 10'000;

const std::string& KeyOf(const Request& request) { return std::get<GetRequest>(request).key; }

}  // namespace

LentRows::Loan* LentRows::CurrentLocked(RangeId range, LentPart part, MonoTime now) {
  const auto found = ranges_.find(range.value());
  if (found == ranges_.end()) return nullptr;
  const auto loan = found->second.parts.find(part);
  return loan == found->second.parts.end() || now >= loan->second.until ? nullptr : &loan->second;
}

bool LentRows::Read(const BatchRequest& batch, Timestamp ts, MonoTime now, BatchResponse& response) {
  MutexLock lock(mutex_);
  Loan* const loan = CurrentLocked(batch.header.range, LentPartOf(batch), now);
  // A clock that is too far behind has not been advanced by the responses, and the rows may be newer than its time.
  if (loan == nullptr || ts < loan->read_min || ts > loan->read_max) return false;
  response.responses.reserve(batch.requests.size());
  uint64_t bytes = 0;
  for (const Request& request : batch.requests) {
    const auto found = by_key_.find(std::string_view(KeyOf(request)));
    const bool is_true = found != by_key_.end() && found->second->range == batch.header.range &&
                         (found->second->state == loan->state || planted_ == PlantedBug::kMixesStates);
    if (is_true && found->second->value) bytes += found->second->value->size();
    if (!is_true || ExceedsGetLimit(batch, bytes)) {
      response.responses.clear();
      return false;
    }
    rows_.splice(rows_.begin(), rows_, found->second);
    response.responses.emplace_back().emplace<GetResponse>().value = found->second->value;
  }
  response.ts = response.now = ts;
  if (loan->until - now < kLoanRenewal && !std::exchange(loan->next_is_due, true)) response.loan.emplace();
  return true;
}

LentRows::Part LentRows::Join(const runtime::Context& context, RangeId range, const std::string& key, MonoTime now) {
  MutexLock lock(mutex_);
  if (CurrentLocked(range, LentPartOf(key), now) == nullptr) return Part::kAsks;
  if (asked_.insert(key).second) return Part::kAsksForOthers;
  while (asked_.contains(key)) {
    if (!done_.Wait(context, mutex_).ok()) return Part::kAsks;
  }
  return Part::kLooksAgain;
}

void LentRows::Done(const std::string& key) {
  MutexLock lock(mutex_);
  asked_.erase(key);
  done_.NotifyAll();
}

std::optional<LentRows::State> LentRows::LastState(const BatchRequest& batch) const {
  MutexLock lock(mutex_);
  const auto found = ranges_.find(batch.header.range.value());
  if (found == ranges_.end()) return std::nullopt;
  const auto loan = found->second.parts.find(LentPartOf(batch));
  return loan == found->second.parts.end() ? std::nullopt : std::optional(loan->second.state);
}

// The part was in that state before the question and after the answer's reads, and no state comes back: so they are of
// it.
void LentRows::Learn(const BatchRequest& batch, const BatchResponse& response, const std::optional<State>& before,
                     MonoTime asked_at) {
  const State state{response.loan->lease, response.loan->applied};
  MutexLock lock(mutex_);
  if (ranges_.size() >= kRangesMax && !ranges_.contains(batch.header.range.value())) {
    // What was asked for before a recall is over by then, too.
    absl::erase_if(ranges_, [&](const auto& item) {
      const Range& old = item.second;
      return old.recalled_at + kLoanMax < asked_at &&
             std::ranges::all_of(old.parts, [&](const auto& part) { return part.second.until < asked_at; });
    });
  }
  Range& range = ranges_[batch.header.range.value()];
  // Of what was asked for before a recall came, the answer may have been overtaken by it.
  if (asked_at <= range.recalled_at) return;
  Loan& loan = range.parts[LentPartOf(batch)];
  const MonoTime until = asked_at + std::min(Duration(int64_t(response.loan->duration_ns)), kLoanMax);
  if (until > loan.until) {
    if (until > loan.until + kLoanMin) loan.next_is_due = false;  // or asking would never end
    loan.state = state;
    loan.read_max = response.loan->read_max;
    loan.until = until;
  }
  if (before != state || state != loan.state) return;
  loan.read_min.Forward(response.ts);
  for (size_t i = 0; i < batch.requests.size() && i < response.responses.size(); ++i) {
    const auto* const got = std::get_if<GetResponse>(&response.responses[i]);
    if (got != nullptr) KeepLocked(KeyOf(batch.requests[i]), got->value, batch.header.range, state);
  }
}

void LentRows::KeepLocked(std::string_view key, const std::optional<std::string>& value, RangeId range,
                          const State& state) {
  if (const auto found = by_key_.find(key); found != by_key_.end()) {
    if (planted_ == PlantedBug::kForgetsAbsence && !value) {
      found->second->state = state;
      return;
    }
    DropLocked(found->second);
  }
  const auto row = rows_.insert(rows_.begin(), Row{std::string(key), value, range, state});
  bytes_ += row->bytes();
  by_key_.emplace(std::string_view(row->key), row);
  while (bytes_ > bytes_max_ && !rows_.empty()) DropLocked(std::prev(rows_.end()));
}

void LentRows::DropLocked(Rows::iterator row) {
  bytes_ -= row->bytes();
  by_key_.erase(std::string_view(row->key));
  rows_.erase(row);
}

void LentRows::GiveBack(RangeId range, MonoTime now) {
  if (planted_ == PlantedBug::kKeepsRows) return;
  MutexLock lock(mutex_);
  Range& of = ranges_[range.value()];
  of.recalled_at = now;
  for (auto& [part, loan] : of.parts) loan.until = {};
}

size_t LentRows::bytes() const {
  MutexLock lock(mutex_);
  return bytes_;
}

}  // namespace orrery::kv
