#include "kv/client/locks/local_checks.h"

#include <algorithm>

#include "orrery/kv/api/key_span.h"
#include "orrery/kv/api/sender.h"

namespace orrery::kv {

void LocalChecks::Add(std::string_view key, uint32_t sequence) {
  if (checks_.try_emplace(std::string(key), Check{.sequence = sequence}).second) last_sequence_ = sequence;
}

void LocalChecks::NoteWrittenRows(const std::vector<Request>& requests, uint32_t sequence) {
  const auto note = [&](std::string_view key) {
    const auto check = checks_.find(key);
    if (check == checks_.end() || check->second.protected_since != 0) return;
    check->second.protected_since = sequence;
    last_sequence_ = std::max(last_sequence_, sequence);
  };
  for (const Request& request : requests) {
    if (const KvBlock* const block = BlockOf(request)) {
      for (auto row = block->Begin(); row.Next();) note(row.key());
    } else if (WritesRows(request)) {
      note(KeySpanOf(request, {}).start);
    }
  }
}

void LocalChecks::RollBackTo(uint32_t savepoint) {
  if (last_sequence_ <= savepoint) return;
  last_sequence_ = savepoint;
  std::erase_if(checks_, [&](const auto& entry) { return entry.second.sequence > savepoint; });
  for (auto& [key, check] : checks_) {
    if (check.protected_since > savepoint) check.protected_since = 0;
  }
}

std::vector<std::string_view> LocalChecks::Unprotected() const {
  std::vector<std::string_view> keys;
  for (const auto& [key, check] : checks_) {
    if (check.protected_since == 0) keys.emplace_back(key);
  }
  return keys;
}

void LocalChecks::NoteConfirmed(Timestamp ts) { confirmed_until_ = {ts.wall_ns + kStandingMargin.count(), 0}; }

void LocalChecks::NoteLocked(uint32_t sequence) {
  for (auto& [key, check] : checks_) {
    if (check.protected_since == 0) check.protected_since = sequence;
  }
  last_sequence_ = std::max(last_sequence_, sequence);
  confirmed_until_ = Timestamp::Max();
}

}  // namespace orrery::kv
