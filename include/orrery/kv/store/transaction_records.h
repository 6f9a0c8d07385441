// Lists transaction records for monitoring.
#pragma once

#include <vector>

#include "orrery/kv/api/transaction.h"
#include "orrery/kv/store/store.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::kv {

// Up to 10,000 records of the ranges that the store leads, without their lists of keys. Thread-safe.
std::vector<TxnRecord> ListTransactionRecords(const storage::Engine& engine, const Store& store);

}  // namespace orrery::kv
