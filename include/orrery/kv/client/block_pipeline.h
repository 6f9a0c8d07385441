// BlockPipeline writes a transaction's blocks of changes (kv/api/change_block.h) while its owner prepares the next. It
// belongs to the transaction, and is not thread-safe either.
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
  };

  // `changes` has strictly ascending keys. An error may be that of an earlier block. Await must follow in any case,
  // within the statement.
  virtual Status Start(const runtime::Context& context, KvBlock changes, const Options& options) = 0;
  // Waits for all blocks, and returns the error of the first that failed, as Txn::Run would.
  virtual Status Await(const runtime::Context& context) = 0;

 protected:
  ~BlockPipeline() = default;
};

}  // namespace orrery::kv
