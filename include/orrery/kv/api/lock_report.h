// LockReport: who holds a key, or waits for one, as its leaseholder knows it at one moment. For views such as pg_locks,
// never for decisions. Plain data with wire form.
#pragma once

#include <string>
#include <vector>

#include "orrery/kv/api/batch.h"

namespace orrery::kv {

struct LockReport {
  std::string key;
  TxnMeta txn;
  LockStrength strength = LockStrength::kNone;  // held, or wanted; kNone: a plain read that waits for an intent
  LockDurability durability = LockDurability::kUnreplicated;
  uint8_t granted = 0;  // 0: it waits
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, txn);
    v(3, strength);
    v(4, durability);
    v(5, granted);
  }
};

// The locks that one node knows of.
struct LockList {
  std::vector<LockReport> locks;
  std::vector<Span> spans;  // that the list accounts for
  uint8_t has_spans = 0;    // 0 from earlier releases
  template <class V>
  void Visit(V& v) {
    v(1, locks);
    v(2, spans);
    v(3, has_spans);
  }
};

}  // namespace orrery::kv
