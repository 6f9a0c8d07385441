#include "backup/restored_rows.h"

#include <utility>

#include "orrery/kv/api/errors.h"
#include "orrery/runtime/runtime.h"

namespace orrery::backup {

namespace {

constexpr size_t kWrittenBytes = 4 << 20;  // at once
constexpr int kLeaseAttemptsMax = 30;

}  // namespace

Status RestoredRows::Append(std::string_view key, std::string_view value) {
  rows_.Append(key, value);
  return rows_.bytes() < kWrittenBytes ? OkStatus() : Write();
}

Status RestoredRows::Write() {
  if (rows_.empty()) return OkStatus();
  if (!loader_) {
    loader_.emplace(context_.Detached(), kv::Loader::kWriters, [this](const runtime::Context& context, KvBlock block) {
      return WriteBlock(context, std::move(block));
    });
  }
  ASSIGN_OR_RETURN(KvBlock full, rows_.Take());
  return loader_->Write(context_, std::move(full));
}

// A late renewal delays the restore, and one that fails leaves it to be resumed.
Status RestoredRows::Commit(const runtime::Context& context, kv::Batch& batch) const {
  for (int attempt = 0; attempt < kLeaseAttemptsMax; ++attempt) {
    if (!limit_ || database_.Now() < limit_()) {
      const Status status = kv::RunAloneBefore(context, database_, "restore", batch, limit_);
      if (kv::GetError<kv::TxnRetryError>(status) == nullptr) return status;
    }
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
  }
  return UnavailableError("the restore could not renew its lease");
}

// An earlier attempt has written the same values.
Status RestoredRows::WriteBlock(const runtime::Context& context, KvBlock rows) const {
  kv::Batch inserted;
  if (before_ == Before::kNothing) {
    inserted.InsertMany(std::move(rows));
    return Commit(context, inserted);
  }
  inserted.InsertMany(rows);
  const Status status = Commit(context, inserted);
  if (kv::GetError<kv::ConditionFailedError>(status) == nullptr) return status;
  kv::Batch written;
  for (auto row = rows.Begin(); row.Next();) written.Put(row.key(), row.value());
  return Commit(context, written);
}

Status RestoredRows::Flush() {
  RETURN_IF_ERROR(Write());
  if (!loader_) return OkStatus();
  const Status status = loader_->Finish(context_);
  loader_.reset();
  return status;
}

}  // namespace orrery::backup
