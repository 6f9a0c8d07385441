// TransactionIds is the session's side of pg_current_xact_id(), pg_xact_status() and their txid_ forms. A
// VolatileSource that has transactions also implements this interface. Not thread-safe.
#pragma once

#include <cstdint>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

enum class TransactionOutcome : uint8_t { kForgotten, kInProgress, kCommitted, kAborted };

// IDs below xmin have ended, as have those below xmax that are not listed.
struct TransactionSnapshot {
  uint64_t xmin = 0;
  uint64_t xmax = 0;
  std::vector<uint64_t> in_progress;  // ascending
};

class TransactionIds {
 public:
  virtual ~TransactionIds() = default;
  // The current transaction's ID, which is assigned by the first call.
  virtual StatusOr<uint64_t> AssignTransactionId() = 0;
  // 0 if none has been assigned.
  virtual uint64_t assigned_transaction_id() const = 0;
  virtual bool TransactionHasWritten() const = 0;
  // 22023 if the ID is in the future.
  virtual StatusOr<TransactionOutcome> FindOutcome(uint64_t id) = 0;
  virtual StatusOr<TransactionSnapshot> CurrentSnapshot() = 0;
};

// Null outside a session.
TransactionIds* TransactionIdsOf(const EvalContext& context);

// The transaction's ID if it has one, and otherwise a number derived from its start time. Assigns no ID.
uint64_t ApproximateTransactionId(const EvalContext& context);

}  // namespace orrery::sql
