#include "orrery/kv/client/loader.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "kv/client/block_task.h"
#include "orrery/base/hash.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/block_writer.h"
#include "orrery/kv/client/run_before.h"

namespace orrery::kv {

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

Loader::Loader(const runtime::Context& context, size_t writers, WriteBlock write)
    : context_(context), writers_max_(writers), write_(std::move(write)) {}

Loader::~Loader() = default;

Status Loader::DrainTo(const runtime::Context& context, size_t count) {
  for (; started_.size() > (error_.ok() ? count : 0); started_.erase(started_.begin())) {
    const Status status = started_.front()->Join(context);
    if (error_.ok()) error_ = status;
  }
  return error_;
}

Status Loader::Write(const runtime::Context& context, KvBlock rows) {
  if (rows.empty()) return error_;
  RETURN_IF_ERROR(DrainTo(context, writers_max_ - 1));
  auto write = [this, rows = std::move(rows)](const runtime::Context& c) mutable { return write_(c, std::move(rows)); };
  started_.push_back(std::make_unique<BlockTask>(context_, std::move(write)));
  return OkStatus();
}

Status LoadAlone(const runtime::Context& context, Database& db, std::string_view name, KvBlock rows) {
  Batch batch;
  batch.InsertMany(std::move(rows));
  return RunAlone(context, db, name, batch);
}

}  // namespace orrery::kv
