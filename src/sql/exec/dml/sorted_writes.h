// SortedWrites collects unconditional writes from many batches of one statement, and sends them in key order as blocks
// (docs/design/bulk_load.md). Of several writes to a key, the last counts. Not thread-safe.
#pragma once

#include <string_view>

#include "orrery/kv/client/block_writer.h"
#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

class SortedWrites {
 public:
  // Blocks of rows keep the lock order, because two statements that lock them out of order could deadlock. Index
  // entries are protected by the locks of their rows, so they need an order only while those are in flight.
  enum class Of : uint8_t { kRows, kEntries };
  enum class LockOrder : uint8_t { kKept, kAny };
  explicit SortedWrites(Of of) : of_(of) {}

  bool empty() const { return writes_.empty(); }
  bool has_blocks_in_flight() const { return pipeline_ != nullptr; }
  size_t count() const { return writes_.count(); }
  uint64_t bytes() const { return writes_.bytes(); }

  void Add(std::string_view key, const kv::BlockChange& change) { writes_.AddChange(key, change); }
  // Sends all that was added. The last blocks may still be in flight, so Await must follow even after an error.
  Status Start(const runtime::Context& context, ExecEnv& env, const Table& table, LockOrder order);
  Status Await(const runtime::Context& context, const Table& table);

 private:
  Status Send(const runtime::Context& context, ExecEnv& env, const Table& table, KvBlock block, LockOrder order);

  Of of_;
  kv::BlockWriter writes_;
  kv::BlockPipeline* pipeline_ = nullptr;  // until Await
};

// Waits for the blocks that any part of the statement has in flight. This must precede a savepoint, because a block may
// have to be written again under a later sequence number.
Status AwaitAllBlocks(const runtime::Context& context, kv::Txn& txn);

}  // namespace orrery::sql
