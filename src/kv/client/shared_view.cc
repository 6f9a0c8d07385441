#include "orrery/kv/client/shared_view.h"

#include <cstdint>

#include "orrery/base/status_or.h"

namespace orrery::kv {

namespace {

// Marks the current view as read, which fixes its timestamp, and returns a copy.
ReadView PinView(Txn& txn) {
  ReadView current;
  txn.ExchangeView(current);
  current.has_read = true;
  ReadView copy = current;
  txn.ExchangeView(current);
  return copy;
}

}  // namespace

StatusOr<ReadView> ShareView(const runtime::Context& context, Txn& txn, uint32_t own_writes_up_to) {
  ReadView view = PinView(txn);
  if (view.sequence == 0) view.sequence = own_writes_up_to;
  if (view.sequence == 0) {
    ASSIGN_OR_RETURN(view.sequence, txn.OwnWritesSoFar(context));
  }
  return view;
}

}  // namespace orrery::kv
