// ServerState: what the connections of a node's Redis port share: who is there, where scans stopped, what took long,
// and the counts. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cache/channels.h"
#include "cache/commands.h"
#include "cache/hot_keys.h"
#include "cache/scripts/script_cache.h"
#include "cache/shared_writes.h"
#include "cache/stalled_clients.h"
#include "orrery/cache/resp_server.h"
#include "orrery/observability/metrics.h"
#include "orrery/runtime/stream_server.h"
#include "orrery/runtime/sync.h"

namespace orrery::cache {

// A connection as others see it.
struct ClientEntry {
  ClientEntry(uint64_t client_id, std::string client_peer, MonoTime now)
      : id(client_id), peer(std::move(client_peer)), since(now), last_ns(now.ns) {}

  const uint64_t id;
  const std::string peer;
  const MonoTime since;
  std::atomic<int64_t> last_ns;                                // MonoTime of the last request
  std::atomic<const std::string_view*> last_command{nullptr};  // its name, in the table of commands
  std::atomic<int> queued{-1};                                 // requests since MULTI; −1: none is open
  std::atomic<int> protocol{2};
  std::atomic<int> selected{0};            // the numbered database
  std::atomic<size_t> subscriptions[2]{};  // by Channels::Match
  bool is_subscriber() const { return subscriptions[0] + subscriptions[1] > 0; }
  std::atomic<bool> is_killed{false};
  std::atomic<bool> is_tracking{false};
  enum class ScriptState : uint8_t { kNone, kRunning, kKilled };
  std::atomic<ScriptState> script{ScriptState::kNone};
  runtime::Mutex mutex{"resp client"};
  std::string name ABSL_GUARDED_BY(mutex);
  std::string user ABSL_GUARDED_BY(mutex);
  sql::RoleId role ABSL_GUARDED_BY(mutex) = 0;
  std::string library ABSL_GUARDED_BY(mutex);
  std::string library_version ABSL_GUARDED_BY(mutex);
  std::shared_ptr<runtime::StreamWaker> waker ABSL_GUARDED_BY(mutex);
};
using ClientEntryPtr = std::shared_ptr<ClientEntry>;

class ClientRegistry {
 public:
  ClientEntryPtr Add(std::string peer, MonoTime now);
  void Remove(uint64_t id);
  std::vector<ClientEntryPtr> List() const;  // by id
  size_t count() const;

 private:
  mutable runtime::Mutex mutex_{"resp clients"};
  uint64_t next_id_ ABSL_GUARDED_BY(mutex_) = 1;
  std::map<uint64_t, ClientEntryPtr> clients_ ABSL_GUARDED_BY(mutex_);
};

// Clients that want to hear of every row that is written (CLIENT TRACKING … BCAST).
class Broadcasts {
 public:
  struct Client {
    uint64_t id = 0;
    sql::RoleId role = 0;
    std::vector<std::string> prefixes;  // of the keys; none: all
  };
  explicit Broadcasts(KeyTracker& tracker) : tracker_(tracker) {}
  void Set(const ClientEntryPtr& client, std::vector<std::string> prefixes);
  void Remove(uint64_t client);
  std::vector<Client> List() const;

 private:
  KeyTracker& tracker_;
  mutable runtime::Mutex mutex_{"resp broadcasts"};
  std::map<uint64_t, std::pair<ClientEntryPtr, std::vector<std::string>>> clients_ ABSL_GUARDED_BY(mutex_);
};

// Clients that wait for a key (client_wait.h), as far as somebody has to wake them.
class WaitingClients {
 public:
  struct Client {
    std::function<void()> wake;
    std::optional<MonoTime> deadline;  // nothing: it waits for ever
    bool looks = false;                // again and again: the node does not hear of all its keys
  };
  void Set(uint64_t client, Client state);
  void SetLooks(uint64_t client, bool looks);
  void Remove(uint64_t client);
  // Those that look, and those whose time is over.
  void WakeDue(MonoTime now) const;

 private:
  mutable runtime::Mutex mutex_{"resp waiting clients"};
  std::map<uint64_t, Client> clients_ ABSL_GUARDED_BY(mutex_);
};

// Where a SCAN stopped. Clients take cursors for numbers, which keys are not; and they go on through any connection.
struct ScanPosition {
  std::string table;              // whose rows
  std::vector<std::string> last;  // the key of the last one that was looked at
};

class CursorTable {
 public:
  explicit CursorTable(runtime::Random& random) : random_(random) {}
  // The oldest cursors make room for new ones.
  uint64_t Keep(ScanPosition position);
  // A client may ask again with the same cursor.
  std::optional<ScanPosition> Find(uint64_t cursor) const;

 private:
  static constexpr size_t kCursorsMax = 10'000;

  runtime::Random& random_;
  mutable runtime::Mutex mutex_{"resp cursors"};
  std::map<uint64_t, ScanPosition> positions_ ABSL_GUARDED_BY(mutex_);
  std::deque<uint64_t> order_ ABSL_GUARDED_BY(mutex_);
};

struct SlowRequest {
  uint64_t id = 0;
  int64_t unix_s = 0;
  int64_t micros = 0;
  std::vector<std::string> words;  // shortened
  std::string peer;
  std::string client;
  std::string user;
};

class SlowLog {
 public:
  static constexpr Duration kSlow = 10ms;  // Redis' default, as the number of entries
  void Add(SlowRequest request, std::span<const std::string_view> words);
  std::vector<SlowRequest> Newest(size_t count) const;
  size_t size() const;
  void Clear();

 private:
  static constexpr size_t kEntriesMax = 128;
  mutable runtime::Mutex mutex_{"resp slow log"};
  uint64_t next_id_ ABSL_GUARDED_BY(mutex_) = 0;
  std::deque<SlowRequest> entries_ ABSL_GUARDED_BY(mutex_);
};

// Of one command, since the node's start.
struct CommandUse {
  std::atomic<uint64_t> calls{0};
  std::atomic<uint64_t> failed{0};
  std::atomic<uint64_t> nanoseconds{0};
  void Add(Duration took, bool is_ok, uint64_t count = 1) {
    calls.fetch_add(count, std::memory_order_relaxed);
    nanoseconds.fetch_add(count * uint64_t(took.count()), std::memory_order_relaxed);
    if (!is_ok) failed.fetch_add(count, std::memory_order_relaxed);
  }
};

struct ServerState {
  ServerState(const RespServices& all, RespOptions chosen);
  CommandUse& UseOf(const Command& command) { return uses[size_t(&command - AllCommands().data())]; }
  bool is_upgraded() const { return !services.is_upgraded || services.is_upgraded(); }
  std::string port() const { return address.substr(address.rfind(':') + 1); }

  const RespServices services;
  const RespOptions options;
  const MonoTime started;
  const std::string run_id;      // 40 hexadecimal digits, as Redis has them
  std::string address;           // as bound; before the first client
  std::string namespace_schema;  // of options.default_namespace
  std::string namespace_table;
  bool makes_namespace = false;  // with the first key that goes there
  runtime::Mutex creation_mutex{"resp namespaces"};
  std::set<std::string> tables_in_creation ABSL_GUARDED_BY(creation_mutex);
  ClientRegistry clients;
  Channels channels{services};
  ScriptCache scripts{services};
  Broadcasts broadcasts;
  WaitingClients waiting_clients;
  CursorTable cursors;
  SlowLog slow_log;
  HotKeys hot_keys;
  SharedWrites shared_writes;
  StalledClients stalled_clients{services.memory.limit_bytes() / 2};
  std::vector<CommandUse> uses;  // in the order of AllCommands
  std::atomic<uint64_t> connections_total{0};
  observability::Counter& reads;
  observability::Counter& writes;
  observability::Counter& others;
  observability::Counter& errors;
  observability::Counter& hits;
  observability::Counter& misses;
  observability::Counter& expired;
  observability::Counter& evicted_clients;
  observability::Histogram& latency;
};

inline std::string_view ModeOf(const ServerState& state) { return state.options.is_cluster ? "cluster" : "standalone"; }

}  // namespace orrery::cache
