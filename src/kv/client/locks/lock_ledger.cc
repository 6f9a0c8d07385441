#include "kv/client/locks/lock_ledger.h"

#include <algorithm>

#include "orrery/base/knobs.h"
#include "orrery/kv/api/keys.h"
#include "orrery/kv/api/seen_rows.h"

namespace orrery::kv {
namespace {

// Half of this exceeds the largest write buffer, so older locks have been replaced by intents.
constexpr size_t kLedgerBytesMax = size_t{12} << 20;

size_t LedgerBytesOf(const ClaimedLock& lock) { return sizeof lock + lock.key.size(); }

bool WasLocked(const GetRequest& get, const GetResponse& answer, WaitPolicy wait) {
  if (get.mode == GetMode::kLockIfAbsent) return !answer.value && get.lock != LockStrength::kShared;
  return answer.value || (wait != WaitPolicy::kSkip && !MayLeaveUnlocked(get));
}

}  // namespace

std::vector<ClaimedLock> GrantedLocksOf(const BatchRequest& request, const BatchResponse& response) {
  const auto locks_in_memory = [](const auto* read) {
    return read && read->lock != LockStrength::kNone && read->durability == LockDurability::kUnreplicated;
  };
  const uint32_t sequence = request.header.txn ? request.header.txn->meta.sequence : 0;
  std::vector<ClaimedLock> granted;
  for (size_t i = 0; i < request.requests.size() && i < response.responses.size(); ++i) {
    const auto* get = std::get_if<GetRequest>(&request.requests[i]);
    const auto* answer = std::get_if<GetResponse>(&response.responses[i]);
    if (locks_in_memory(get) && answer && WasLocked(*get, *answer, request.header.wait))
      granted.push_back({get->key, get->lock, sequence});
    const auto* scan = std::get_if<ScanRequest>(&request.requests[i]);
    const auto* page = std::get_if<ScanResponse>(&response.responses[i]);
    if (!locks_in_memory(scan) || !page) continue;
    for (auto row = page->rows.Begin(); row.Next();) granted.push_back({std::string(row.key()), scan->lock, sequence});
  }
  return granted;
}

bool LockLedger::Add(std::vector<ClaimedLock>& granted) {
  for (const Span& span : std::exchange(reported_, {})) {
    if (std::ranges::any_of(granted, [&](const ClaimedLock& lock) { return span.Contains(lock.key); })) return false;
  }
  for (const ClaimedLock& lock : granted) bytes_ += LedgerBytesOf(lock);
  if (locks_.empty()) locks_.swap(granted);
  else std::ranges::move(granted, std::back_inserter(locks_));
  if (bytes_ <= kLedgerBytesMax) return true;
  auto kept = locks_.begin();
  while (bytes_ > kLedgerBytesMax / 2) bytes_ -= LedgerBytesOf(*kept++);
  locks_.erase(locks_.begin(), kept);
  return true;
}

void LockLedger::RollBackTo(uint32_t savepoint) {
  for (; !locks_.empty() && locks_.back().sequence > savepoint; locks_.pop_back())
    bytes_ -= LedgerBytesOf(locks_.back());
}

std::vector<ClaimedLock> LockLedger::Report(const Span& span) {
  if (reported_.size() == Knob("client.reported_spans_max"))
    reported_ = {Span{std::string(kMinKey), std::string(kMaxKey)}};
  reported_.push_back(span);
  std::vector<ClaimedLock> inside;
  std::ranges::copy_if(locks_, std::back_inserter(inside),
                       [&](const ClaimedLock& lock) { return span.Contains(lock.key); });
  return inside;
}

}  // namespace orrery::kv
