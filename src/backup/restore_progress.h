// RestoreProgress: how far a restore is (unfinished.h), so that the same command, at any node, goes on where one has
// stopped whose node was lost, or whose store was away for too long. It owns the storages that the rows go to until a
// transaction makes them visible. Not thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "backup/unfinished.h"
#include "orrery/backup/restore_change.h"

namespace orrery::backup {

class RestoreProgress {
 public:
  // `wanted` has `url`, `what`, `command` and `to`. A restore with the same `what` is taken over, or awaited while its
  // node works; `wait` is called meanwhile.
  static StatusOr<std::unique_ptr<RestoreProgress>> Begin(const runtime::Context& context, const ServiceDeps& deps,
                                                          UnfinishedRestore wanted, const std::function<void()>& wait);

  const UnfinishedRestore& restore() const { return restore_; }
  // Whether an earlier attempt may have written rows, and the portions that it has recorded.
  bool is_resumed() const { return is_resumed_; }
  const std::vector<FinishedPortion>& finished() const { return finished_; }

  // A part of the transaction that makes the database.
  Status NoteDatabase(const runtime::Context& context, kv::Txn& txn, const std::string& name, DescriptorId id);
  // A part of the transaction that creates the schema.
  Status NoteSchema(const runtime::Context& context, kv::Txn& txn, DescriptorId id);
  // Before anything is written there.
  Status NoteStorages(const runtime::Context& context, std::vector<UnfinishedRestore::Storage> storages);
  // A part of the transaction that makes all of it visible. Aborted: another node has gone on with it.
  Status Finish(const runtime::Context& context, kv::Txn& txn);
  // Until then nobody else goes on with it. What it writes has to be committed before.
  Timestamp OwnedUntil() const;
  // Whoever wants the same goes on from here.
  void Leave() { protection_->Leave(); }
  // It has failed for good, unless it is finished or another node's: nothing stays.
  void Discard(const runtime::Context& context);

 private:
  RestoreProgress(const ServiceDeps& deps, UnfinishedRestore restore) : deps_(deps), restore_(std::move(restore)) {}

  const ServiceDeps& deps_;
  UnfinishedRestore restore_;
  std::unique_ptr<kv::HeldProtection> protection_;  // of no version: it says that the node lives
  bool is_resumed_ = false;
  std::vector<FinishedPortion> finished_;
};

}  // namespace orrery::backup
