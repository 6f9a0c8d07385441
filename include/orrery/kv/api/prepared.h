// Prepared transactions: PREPARE TRANSACTION has written all of one, and its client may be gone for days before it is
// committed or rolled back. docs/design/transactions.md, "Two-phase commit". Plain data.
#pragma once

#include <cstdint>
#include <limits>
#include <vector>

#include "orrery/kv/api/keys.h"
#include "orrery/kv/api/transaction.h"

namespace orrery::kv {

// The priority of a prepared transaction's record, and its mark: nobody outranks it, and it is never abandoned (T22).
inline constexpr int32_t kPreparedPriority = std::numeric_limits<int32_t>::max();

// What ends such a transaction, from any node.
struct PreparedState {
  Transaction txn;
  std::vector<Span> locks;
  template <class V>
  void Visit(V& v) {
    v(1, txn);
    v(2, locks);
  }
};

}  // namespace orrery::kv
