#include "sql/catalog/txn/table_pins.h"

#include <algorithm>

#include "orrery/kv/client/database.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

Timestamp TablePins::CommitDeadline() const {
  if (pins_.empty()) return Timestamp::Max();
  Timestamp deadline = scope_.catalog().leases().expiration();
  for (const auto& pin : pins_) deadline = std::min(deadline, pin->deadline());
  return deadline;
}

void TablePins::Unpin() {
  for (const auto& pin : pins_) scope_.catalog().leases().Unpin(*pin);
  pins_.clear();
}

// A lease ends with its node. A lock on the descriptor survives it and also blocks every schema change.
Status TablePins::HoldTablesForGood(const runtime::Context& context) {
  if (scope_.used_temporary())
    return {Code::kUnimplemented, "0A000", "cannot PREPARE a transaction that has operated on temporary objects"};
  kv::Batch hold;
  for (const auto& pin : pins_) {
    hold.Get(DescriptorKey(pin->table->id()), kv::LockStrength::kShared, kv::LockDurability::kReplicated);
  }
  if (hold.requests.empty()) return OkStatus();
  return scope_.WaitForLocks(context,
                             [&](const runtime::Context& limited) { return scope_.txn()->Run(limited, hold); });
}

}  // namespace orrery::sql
