#include "orrery/backup/restore_change.h"

#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/errors.h"

namespace orrery::backup {

namespace {
constexpr int kAttemptsMax = 100;
}  // namespace

RestoreChange::RestoreChange(const runtime::Context& context, const ServiceDeps& deps)
    : context_(context),
      txn_(deps.database.Begin({.isolation = kv::IsolationLevel::kReadCommitted, .name = "restore"})),
      catalog_(deps.catalog.BeginTxn()) {
  catalog_->SetTxn(txn_.get());
}

RestoreChange::~RestoreChange() {
  if (!txn_) return;
  IgnoreError(txn_->Rollback(context_.Detached()), "an abandoned transaction expires");
  catalog_->OnRolledBack(keeps_storages_ ? sql::CatalogTxn::End::kUnknown : sql::CatalogTxn::End::kRolledBack);
}

Status RestoreChange::RunUntilDone(kv::SavepointUse use, uint32_t savepoint, const std::function<Status()>& body) {
  const size_t changes = catalog_->change_count();
  for (int attempt = 0;; ++attempt) {
    const Status status = body();
    const auto* const retry = kv::GetError<kv::TxnRetryError>(status);
    if (retry == nullptr || retry->aborted() || attempt == kAttemptsMax || !context_.Check().ok()) return status;
    catalog_->RollBackChanges(changes);
    RETURN_IF_ERROR(txn_->RollbackTo(context_, savepoint, use));
    RETURN_IF_ERROR(txn_->RestartStatement(context_, status));
  }
}

Status RestoreChange::Run(const std::function<Status()>& body) {
  txn_->BeginStatement();
  const auto use = kv::SavepointUse::kStatement;
  return RunUntilDone(use, txn_->CreateSavepoint(use), body);
}

Status RestoreChange::Try(const std::function<Status()>& body, Status& failure) {
  txn_->BeginStatement();
  const auto use = kv::SavepointUse::kClient;
  const uint32_t savepoint = txn_->CreateSavepoint(use);
  const size_t changes = catalog_->change_count();
  failure = RunUntilDone(use, savepoint, body);
  if (failure.ok()) return OkStatus();
  RETURN_IF_ERROR(context_.Check());
  catalog_->RollBackChanges(changes);
  return txn_->RollbackTo(context_, savepoint, use);
}

Status RestoreChange::Commit() {
  txn_->LimitCommitToLease([this] { return catalog_->CommitDeadline(); });
  const Status status = txn_->Commit(context_);
  if (kv::GetError<kv::TxnRetryError>(status) != nullptr) return status;  // certainly not committed
  if (status.ok()) catalog_->OnCommitted(context_);
  else catalog_->OnRolledBack(sql::CatalogTxn::End::kUnknown);
  txn_.reset();
  return status;
}

}  // namespace orrery::backup
