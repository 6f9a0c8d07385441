#include "cache/server_state.h"

#include <algorithm>
#include <utility>

#include "orrery/base/hash.h"

namespace orrery::cache {
namespace {

std::string NewRunId(runtime::Random& random) {
  constexpr size_t kDigits = 40;
  std::string bytes;
  while (bytes.size() < kDigits / 2) {
    for (uint64_t word = random.Next(), i = 0; i < sizeof word; ++i) bytes += char(word >> 8 * i);
  }
  return HexEncode(std::string_view(bytes).substr(0, kDigits / 2));
}

observability::Counter& CounterOfKind(observability::Registry& metrics, const char* kind) {
  return metrics.GetCounter("orrery_resp_commands_total", "Requests of Redis clients, by kind.", {{"kind", kind}});
}

}  // namespace

ClientEntryPtr ClientRegistry::Add(std::string peer, MonoTime now) {
  runtime::MutexLock lock(mutex_);
  auto entry = std::make_shared<ClientEntry>(next_id_++, std::move(peer), now);
  clients_.emplace(entry->id, entry);
  return entry;
}

void ClientRegistry::Remove(uint64_t id) {
  runtime::MutexLock lock(mutex_);
  clients_.erase(id);
}

std::vector<ClientEntryPtr> ClientRegistry::List() const {
  runtime::MutexLock lock(mutex_);
  std::vector<ClientEntryPtr> all;
  for (const auto& [id, entry] : clients_) all.push_back(entry);
  return all;
}

size_t ClientRegistry::count() const {
  runtime::MutexLock lock(mutex_);
  return clients_.size();
}

void Broadcasts::Set(const ClientEntryPtr& client, std::vector<std::string> prefixes) {
  runtime::MutexLock lock(mutex_);
  clients_.insert_or_assign(client->id, std::pair(client, std::move(prefixes)));
  tracker_.WantWritten(true);
}

void Broadcasts::Remove(uint64_t client) {
  runtime::MutexLock lock(mutex_);
  clients_.erase(client);
  tracker_.WantWritten(!clients_.empty());
}

std::vector<Broadcasts::Client> Broadcasts::List() const {
  runtime::MutexLock lock(mutex_);
  std::vector<Client> all;
  for (const auto& [id, client] : clients_) {
    runtime::MutexLock entry_lock(client.first->mutex);
    all.push_back({.id = id, .role = client.first->role, .prefixes = client.second});
  }
  return all;
}

void WaitingClients::Set(uint64_t client, Client state) {
  runtime::MutexLock lock(mutex_);
  clients_.insert_or_assign(client, std::move(state));
}

void WaitingClients::SetLooks(uint64_t client, bool looks) {
  runtime::MutexLock lock(mutex_);
  if (const auto found = clients_.find(client); found != clients_.end()) found->second.looks = looks;
}

void WaitingClients::Remove(uint64_t client) {
  runtime::MutexLock lock(mutex_);
  clients_.erase(client);
}

void WaitingClients::WakeDue(MonoTime now) const {
  std::vector<std::function<void()>> wakes;
  {
    runtime::MutexLock lock(mutex_);
    for (const auto& [id, client] : clients_) {
      if (client.looks || (client.deadline && now >= *client.deadline)) wakes.push_back(client.wake);
    }
  }
  for (const auto& wake : wakes) wake();
}

uint64_t CursorTable::Keep(ScanPosition position) {
  constexpr uint64_t kCursorMax = uint64_t{1} << 53;  // what JavaScript's numbers hold
  runtime::MutexLock lock(mutex_);
  uint64_t cursor = 0;
  do {
    cursor = random_.Below(kCursorMax);
  } while (cursor == 0 || positions_.contains(cursor));
  if (order_.size() >= kCursorsMax) {
    positions_.erase(order_.front());
    order_.pop_front();
  }
  order_.push_back(cursor);
  positions_.emplace(cursor, std::move(position));
  return cursor;
}

std::optional<ScanPosition> CursorTable::Find(uint64_t cursor) const {
  runtime::MutexLock lock(mutex_);
  const auto found = positions_.find(cursor);
  return found == positions_.end() ? std::nullopt : std::optional(found->second);
}

// Redis keeps 32 words of 128 bytes, and says how much more there was.
void SlowLog::Add(SlowRequest request, std::span<const std::string_view> words) {
  constexpr size_t kWordsMax = 32;
  constexpr size_t kBytesMax = 128;
  const size_t shown = words.size() > kWordsMax ? kWordsMax - 1 : words.size();
  for (const std::string_view word : words.first(shown)) {
    std::string& kept = request.words.emplace_back(word.substr(0, kBytesMax));
    if (word.size() > kBytesMax) kept += "... (" + std::to_string(word.size() - kBytesMax) + " more bytes)";
  }
  if (shown < words.size()) {
    request.words.push_back("... (" + std::to_string(words.size() - shown) + " more arguments)");
  }
  runtime::MutexLock lock(mutex_);
  request.id = next_id_++;
  entries_.push_front(std::move(request));
  if (entries_.size() > kEntriesMax) entries_.pop_back();
}

std::vector<SlowRequest> SlowLog::Newest(size_t count) const {
  runtime::MutexLock lock(mutex_);
  return {entries_.begin(), entries_.begin() + std::ptrdiff_t(std::min(count, entries_.size()))};
}

size_t SlowLog::size() const {
  runtime::MutexLock lock(mutex_);
  return entries_.size();
}

void SlowLog::Clear() {
  runtime::MutexLock lock(mutex_);
  entries_.clear();
}

ServerState::ServerState(const RespServices& all, RespOptions chosen)
    : services(all),
      options(std::move(chosen)),
      started(all.runtime.clock().MonoNow()),
      run_id(NewRunId(all.runtime.random())),
      broadcasts(*all.tracker),
      cursors(all.runtime.random()),
      uses(AllCommands().size()),
      reads(CounterOfKind(all.metrics, "read")),
      writes(CounterOfKind(all.metrics, "write")),
      others(CounterOfKind(all.metrics, "other")),
      errors(all.metrics.GetCounter("orrery_resp_errors_total", "Requests of Redis clients that returned an error.")),
      hits(all.metrics.GetCounter("orrery_resp_hits_total", "Key lookups by Redis clients that found the key.")),
      misses(all.metrics.GetCounter("orrery_resp_misses_total",
                                    "Key lookups by Redis clients that did not find the key.")),
      expired(all.metrics.GetCounter("orrery_resp_expired_total", "Rows of expired strings that this node removed.")),
      evicted_clients(all.metrics.GetCounter("orrery_resp_evicted_clients_total",
                                             "Stalled Redis clients that were disconnected to free memory.")),
      latency(all.metrics.GetHistogram("orrery_resp_latency_seconds",
                                       "Time from reading a Redis client's request to its reply.",
                                       observability::HistogramUnit::kNanoseconds)) {}

}  // namespace orrery::cache
