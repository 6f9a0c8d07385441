// The messages with which a new leaseholder recovers unreplicated locks from the gateways (T40;
// docs/design/lock_recovery.md). Plain data.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "orrery/kv/api/transaction.h"
#include "orrery/runtime/context.h"

namespace orrery::kv {

struct ClaimsRequest {
  Span span;
  Timestamp lease_start;
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, lease_start);
  }
};

struct ClaimedLock {
  std::string key;
  storage::LockStrength strength = storage::LockStrength::kNone;
  uint32_t sequence = 0;
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, strength);
    v(3, sequence);
  }
};

// An open transaction that has locks or its anchor in the span.
struct TxnClaims {
  TxnMeta txn;
  Timestamp since;                 // at or below min_ts, and the start of every lease that followed one of its grants
  Timestamp commit_from;           // if not zero, it may have committed at or above this time
  std::vector<ClaimedLock> locks;  // oldest first
  template <class V>
  void Visit(V& v) {
    v(1, txn);
    v(2, since);
    v(3, commit_from);
    v(4, locks);
  }
};

struct ClaimsResponse {
  std::vector<TxnClaims> txns;
  template <class V>
  void Visit(V& v) {
    v(1, txns);
  }
};

// The responses of the nodes that answered, including this one.
using ClaimsByNode = std::map<NodeId, ClaimsResponse>;
using ClaimsCollector = std::function<ClaimsByNode(const runtime::Context&, const ClaimsRequest&)>;

}  // namespace orrery::kv
