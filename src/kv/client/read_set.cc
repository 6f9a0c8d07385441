#include "kv/client/read_set.h"

#include <algorithm>

#include "orrery/kv/api/key_span.h"

namespace orrery::kv {

bool ReadSet::Note(const BatchHeader& header, IsolationLevel isolation, std::span<const Request> requests,
                   std::span<const Response> responses) {
  bool has_read = false;
  for (size_t i = 0; i < requests.size(); ++i) {
    if (TraitsOf(requests[i]).reads == Reads::kNothing) continue;
    has_read = true;
    const auto* get = std::get_if<GetRequest>(&requests[i]);
    // Under READ COMMITTED a statement may repeat a scan, but it does not look a key up twice.
    if (isolation == IsolationLevel::kReadCommitted && (get != nullptr || !ReadsOnly(requests[i]))) continue;
    const Response* response = i < responses.size() ? &responses[i] : nullptr;
    const std::optional<KeySpan> keys = KeysRead(requests[i], response);
    if (!keys) continue;
    if (isolation != IsolationLevel::kSerializable && ReadsOnly(requests[i])) {
      if (plain_ts_ != header.txn->read_ts) plain_.Clear();
      plain_ts_ = header.txn->read_ts;
      plain_.Add(keys->start, keys->end);
    }
    const bool is_kept_by_lock = get != nullptr && get->mode != GetMode::kPlain && get->mode != GetMode::kLockIfAbsent;
    const auto* found = std::get_if<GetResponse>(response);
    const bool is_skipped = found != nullptr && !found->value && header.wait == WaitPolicy::kSkip;
    if (isolation != IsolationLevel::kReadCommitted && !is_kept_by_lock && !is_skipped)
      to_refresh_.Add(keys->start, keys->end);
    if (isolation == IsolationLevel::kSerializable && is_kept_by_lock) kept_.Add(keys->start, keys->end);
  }
  return has_read;
}

bool ReadSet::WasReadBefore(const Transaction& txn, std::span<const Request> requests) {
  if (txn.uncertainty_limit <= txn.read_ts || plain_ts_ != txn.read_ts) return false;
  return std::ranges::all_of(requests, [&](const Request& request) {
    const KeySpan keys = KeySpanOf(request, {});
    return ReadsOnly(request) && plain_.Covers(keys.start, keys.end);
  });
}

}  // namespace orrery::kv
