// The order in which the transactions of a deadlock are chosen as its victim (T21).
#pragma once

#include <tuple>

#include "orrery/kv/api/transaction.h"

namespace orrery::kv {

// Whether `a` is chosen rather than `b`: it has the lower priority, then is younger, then has the larger ID.
inline bool GivesWay(const TxnMeta& a, const TxnMeta& b) {
  return std::tie(b.priority, a.min_ts, a.id) > std::tie(a.priority, b.min_ts, b.id);
}

}  // namespace orrery::kv
