// BlockPipeline writes a transaction's blocks of new or changed rows while its owner prepares the next. It belongs to
// the transaction, and is not thread-safe either.
//
// Invariant (T46): the transaction acts as if each block had been written when it was started. Only plain reads of
// other keys under READ COMMITTED overtake a block. After a block has failed, all reads, writes and commits return its
// error until Await has done so. Before a block that keeps the lock order waits for a lock, later blocks are voided and
// their locks released. A request that arrives after that release can still leave a void intent. The parts of one block
// on several ranges are locked concurrently.
#pragma once

#include <cstddef>

#include "orrery/base/kv_block.h"
#include "orrery/base/status.h"
#include "orrery/base/time.h"
#include "orrery/runtime/context.h"

namespace orrery::kv {

class BlockPipeline {
 public:
  struct Options {
    size_t in_flight_max = 1;  // including this block
    Duration lock_timeout{0};
    bool keeps_lock_order = false;  // so that it cannot deadlock where row-by-row writes would not
    bool inserts = false;           // the pairs are those of an InsertManyRequest instead of a ChangeManyRequest
    bool outlives_context = false;  // only the context of a call that waits for the block can cancel it
  };

  // `pairs` has strictly ascending keys. An error may be that of an earlier block. Within the statement, Await must
  // follow, or a rollback of the transaction or to a client's savepoint if no error was returned.
  virtual Status Start(const runtime::Context& context, KvBlock pairs, const Options& options) = 0;
  // Waits for all blocks, and returns the error of the first that failed, as Txn::Run would.
  virtual Status Await(const runtime::Context& context) = 0;

 protected:
  ~BlockPipeline() = default;
};

}  // namespace orrery::kv
