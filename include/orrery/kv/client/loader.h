// Loading rows that nobody can address before the load ends (docs/design/bulk_load.md): batches in transactions of
// their own, several at a time.
#pragma once

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "orrery/base/kv_block.h"
#include "orrery/kv/client/database.h"

namespace orrery::kv {

class BlockTask;

// Runs a batch of writes as a transaction of its own, which commits with it: in one phase, without intents, if one
// range holds all of it. Retries it on TxnRetryError, at READ COMMITTED once it has been pushed. Other errors are those
// of Txn::RunAndCommit.
Status RunAlone(const runtime::Context& context, Database& db, std::string_view name, Batch& batch);

// Rows on their way to be inserted, in the order of their keys however they came. Not thread-safe.
class LoadedRows {
 public:
  void Append(std::string_view key, std::string_view value);
  // Another key that the last row brings along, of an index.
  void AppendEntry(std::string_view key, std::string_view value);
  size_t bytes() const { return rows_.bytes(); }
  bool empty() const { return rows_.empty(); }
  uint64_t count() const { return rows_.count(); }  // of keys
  // One a key, in the order in which they came: whoever knows where the rows are from finds that of a key again.
  const std::vector<uint32_t>& key_hashes() const { return key_hashes_; }
  // Likewise the number of the row that brought it, from 0. Empty: each row has one key.
  const std::vector<uint32_t>& key_rows() const { return key_rows_; }
  static uint32_t KeyHash(std::string_view key);
  // Leaves this empty. ConditionFailedError if a key is there twice: the first to come again.
  StatusOr<KvBlock> Take();
  // The same in the order in which they came, and without that check.
  KvBlock TakeUnsorted();

 private:
  void AppendKey(std::string_view key, std::string_view value);
  StatusOr<KvBlock> Sort() const;
  void Reset();

  KvBlock rows_;
  std::vector<uint32_t> key_hashes_;
  std::vector<uint32_t> key_rows_;
  size_t taken_bytes_ = 0;  // of the last block, which the next will resemble
  std::string last_key_;
  bool ascending_ = true;  // strictly
};

// Writes block after block of rows in tasks of its own: the caller makes the next while the last ones are replicated.
// Not thread-safe.
class Loader {
 public:
  static constexpr size_t kWriters = 2;  // one is near the log while the other makes the next command
  using WriteBlock = std::function<Status(const runtime::Context& context, KvBlock rows)>;
  // At most `writers` tasks call `write` at once. `context` is that of the whole load; its end fails it.
  Loader(const runtime::Context& context, size_t writers, WriteBlock write);
  // Gives up what is not written; waits for what is being written.
  ~Loader();
  Loader(const Loader&) = delete;
  Loader& operator=(const Loader&) = delete;

  // Rows by ascending key, each key once. Waits while enough are on their way. Once a block has failed the answer is the error of
  // the earliest that did, and all have ended.
  Status Write(const runtime::Context& context, KvBlock rows);
  // Waits until everything is written, or has ended after an error. Nothing may be written afterwards.
  Status Finish(const runtime::Context& context) { return DrainTo(context, 0); }

 private:
  // Leaves at most `count` blocks in flight, and none after an error.
  Status DrainTo(const runtime::Context& context, size_t count);

  const runtime::Context context_;
  const size_t writers_max_;
  const WriteBlock write_;
  std::vector<std::unique_ptr<BlockTask>> started_;  // oldest first
  Status error_;
};

// The rows in a transaction of their own.
Status LoadAlone(const runtime::Context& context, Database& db, std::string_view name, KvBlock rows);

}  // namespace orrery::kv
