// Batches of writes that are sent in several parts because of their size.
#pragma once

#include "orrery/kv/client/database.h"

namespace orrery::kv {

// Whether the batch has several writes whose bytes may exceed the limit of one command.
bool IsTooLargeToSend(const Batch& batch);
// Txn::Run for such a batch. After an error none of its writes count.
Status RunInParts(const runtime::Context& context, Txn& txn, Batch& batch);

}  // namespace orrery::kv
