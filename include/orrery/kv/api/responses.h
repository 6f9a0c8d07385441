// The response to each kind of request in commands.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "orrery/base/kv_block.h"
#include "orrery/kv/api/transaction.h"
#include "orrery/storage/mvcc/departure.h"

namespace orrery::kv {

struct EmptyResponse {
  template <class V>
  void Visit(V&) {}
};
struct GetResponse {
  std::optional<std::string> value;
  Timestamp newer{};  // of the value or its removal, if a locking read found that above the read timestamp; else zero
  std::optional<storage::Departure> left{};  // of a Get for one row only (GetMode): it left the key at `newer`
  template <class V>
  void Visit(V& v) {
    v(1, value);
    v(2, newer);
    v(3, left);
  }
};
struct ScanResponse {
  KvBlock rows;
  std::optional<Span> resume;  // what was not scanned for a limit
  template <class V>
  void Visit(V& v) {
    v(1, rows);
    v(2, resume);
  }
};
struct EndTxnResponse {
  Timestamp commit_ts;
  uint8_t one_phase = 0;     // 1: committed without intents; nothing to resolve
  uint8_t all_resolved = 0;  // 1: every lock was on this range and went with the commit; nothing to resolve
  uint8_t is_staged = 0;     // 1: the record is STAGING at commit_ts
  template <class V>
  void Visit(V& v) {
    v(1, commit_ts);
    v(2, one_phase);
    v(3, all_resolved);
    v(4, is_staged);
  }
};
// One transaction that waits for another: what deadlock detection is made of (T21).
struct WaitEdge {
  TxnMeta waiter;
  std::string waits_for;  // transaction id
  bool is_read = false;   // the waiter only wants to move the other's timestamp
  friend bool operator==(const WaitEdge&, const WaitEdge&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, waiter);
    v(2, waits_for);
    v(3, is_read);
  }
};
struct PushTxnResponse {
  TxnRecord pushee;               // as it is now
  std::vector<WaitEdge> waiters;  // who waits for the pushee, directly and as far as known
  template <class V>
  void Visit(V& v) {
    v(1, pushee);
    v(2, waiters);
  }
};
struct ResolveIntentResponse {
  std::optional<Span> resume;
  uint64_t resolved_count = 0;
  template <class V>
  void Visit(V& v) {
    v(1, resume);
    v(2, resolved_count);
  }
};

}  // namespace orrery::kv
