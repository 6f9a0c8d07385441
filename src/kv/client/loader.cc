#include "orrery/kv/client/loader.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "orrery/base/hash.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/block_writer.h"
#include "orrery/kv/client/run_before.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {
namespace {

// Blocks that wait to be written. What a load keeps in memory is these, the writers' and the one in the making.
constexpr size_t kWaitingMax = 1;

}  // namespace

Status RunAlone(const runtime::Context& context, Database& db, std::string_view name, Batch& batch) {
  return RunAloneBefore(context, db, name, batch, {});
}

Status RunAloneBefore(const runtime::Context& context, Database& db, std::string_view name, Batch& batch,
                      const CommitLimit& limit) {
  auto txn = db.Begin({.isolation = IsolationLevel::kSerializable, .name = name});
  for (int attempt = 0;; ++attempt) {
    if (limit) txn->LimitCommit(limit());
    Status status = txn->RunAndCommit(context, batch);
    if (status.ok()) return status;
    if (!GetError<TxnRetryError>(status) || attempt >= Knob<int>("client.load_attempts_max")) {
      (void)txn->Rollback(context).ok();
      return status;
    }
    RETURN_IF_ERROR(context.Check());
    if (GetError<TxnRetryError>(status)->reason != RetryReason::kSerializable) {
      RETURN_IF_ERROR(txn->Restart(context, status));
      continue;
    }
    // Its timestamp was pushed while the batch was under way, which can happen to a large one at every attempt. It has
    // read nothing that it does not write, so it may commit at the later timestamp.
    (void)txn->Rollback(context).ok();
    txn = db.Begin({.isolation = IsolationLevel::kReadCommitted, .name = name});
    txn->BeginStatement();
  }
}

uint32_t LoadedRows::KeyHash(std::string_view key) { return uint32_t(Hash64(key)); }

void LoadedRows::Append(std::string_view key, std::string_view value) {
  if (!key_rows_.empty()) key_rows_.push_back(key_rows_.back() + 1);
  AppendKey(key, value);
}

void LoadedRows::AppendEntry(std::string_view key, std::string_view value) {
  if (key_rows_.empty()) {
    for (uint32_t i = 0; i < key_hashes_.size(); ++i) key_rows_.push_back(i);
  }
  key_rows_.push_back(key_rows_.back());
  AppendKey(key, value);
}

void LoadedRows::AppendKey(std::string_view key, std::string_view value) {
  if (rows_.empty()) rows_.Reserve(taken_bytes_ + taken_bytes_ / 8);
  ascending_ = ascending_ && (rows_.empty() || key > last_key_);
  last_key_.assign(key);
  key_hashes_.push_back(KeyHash(key));
  rows_.Append(key, value);
}

void LoadedRows::Reset() {
  rows_.Clear();
  key_hashes_.clear();
  key_rows_.clear();
  last_key_.clear();
  ascending_ = true;
}

StatusOr<KvBlock> LoadedRows::Take() {
  taken_bytes_ = rows_.bytes();
  StatusOr<KvBlock> sorted = ascending_ ? StatusOr<KvBlock>(std::move(rows_)) : Sort();
  Reset();
  return sorted;
}

KvBlock LoadedRows::TakeUnsorted() {
  KvBlock rows = std::move(rows_);
  Reset();
  return rows;
}

StatusOr<KvBlock> LoadedRows::Sort() const {
  BlockWriter writer;
  writer.AddAll(rows_);
  if (const auto twice = writer.FindRepeated())
    return ToStatus(KvError{ConditionFailedError{std::string(twice->key), std::string(twice->earlier_value)}, {}});
  KvBlock sorted;
  sorted.Reserve(rows_.bytes());
  for (size_t next = 0; next < writer.count();) sorted.AppendBlock(writer.BlockAt(next, {}));
  return sorted;
}

struct Loader::Impl {
  struct Block {
    uint64_t number = 0;
    KvBlock rows;
  };

  Impl(const runtime::Context& context, size_t count, WriteBlock w)
      : write(std::move(w)), writers_max(count), writers(context, "loader") {}

  // The body of a writer.
  Status Run(const runtime::Context& context) {
    WriteBlocks(context);
    runtime::MutexLock lock(mutex);
    --running;
    ended.NotifyAll();
    return OkStatus();
  }
  void WriteBlocks(const runtime::Context& context) {
    for (;;) {
      auto block = blocks.Receive(context);
      if (!block.ok()) return Fail(kNoBlock, block.status());
      if (!*block || HasFailed()) return;
      const Status status = write(context, std::move((*block)->rows));
      if (!status.ok()) return Fail((*block)->number, status);
    }
  }
  // Of several errors, that of the earliest block counts: later ones may follow from it.
  void Fail(uint64_t number, const Status& status) {
    {
      runtime::MutexLock lock(mutex);
      if (error.ok() || number < failed) {
        error = status;
        failed = number;
      }
    }
    blocks.Close();
  }
  bool HasFailed() const {
    runtime::MutexLock lock(mutex);
    return !error.ok();
  }

  static constexpr uint64_t kNoBlock = ~uint64_t{0};

  const WriteBlock write;
  const size_t writers_max;
  runtime::Channel<Block> blocks{kWaitingMax};
  runtime::TaskGroup writers;
  size_t started = 0;
  uint64_t block_count = 0;
  bool joined = false;
  mutable runtime::Mutex mutex{"loader"};
  runtime::CondVar ended;
  size_t running ABSL_GUARDED_BY(mutex) = 0;
  Status error ABSL_GUARDED_BY(mutex);
  uint64_t failed ABSL_GUARDED_BY(mutex) = 0;
};

Loader::Loader(const runtime::Context& context, size_t writers, WriteBlock write)
    : impl_(std::make_unique<Impl>(context, writers, std::move(write))) {}

Loader::~Loader() {
  if (impl_->joined) return;
  impl_->blocks.Close();
  impl_->writers.Cancel();
  (void)impl_->writers.Join().ok();
}

Status Loader::Write(const runtime::Context& context, KvBlock rows) {
  Impl& impl = *impl_;
  if (impl.HasFailed()) return Finish(context);
  if (rows.empty()) return OkStatus();
  if (impl.started < impl.writers_max) {
    ++impl.started;
    {
      runtime::MutexLock lock(impl.mutex);
      ++impl.running;
    }
    impl.writers.Spawn({.name = "loader"}, [&impl](const runtime::Context& c) { return impl.Run(c); });
  }
  const Status sent = impl.blocks.Send(context, {impl.block_count++, std::move(rows)});
  return impl.HasFailed() ? Finish(context) : sent;
}

Status Loader::Finish(const runtime::Context& context) {
  Impl& impl = *impl_;
  Status waited;
  if (!impl.joined) {
    impl.blocks.Close();
    {
      runtime::MutexLock lock(impl.mutex);
      waited = WaitUntil(context, impl.mutex, impl.ended, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(impl.mutex) { return impl.running == 0; });
    }
    if (!waited.ok()) impl.writers.Cancel();
    (void)impl.writers.Join().ok();
    impl.joined = true;
  }
  runtime::MutexLock lock(impl.mutex);
  return impl.error.ok() ? waited : impl.error;
}

Status LoadAlone(const runtime::Context& context, Database& db, std::string_view name, KvBlock rows) {
  Batch batch;
  batch.InsertMany(std::move(rows));
  return RunAlone(context, db, name, batch);
}

}  // namespace orrery::kv
