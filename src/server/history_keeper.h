// HistoryKeeper: how long this node's store keeps old versions of each range, by what tables, backups and the archive
// want; and what becomes of dropped tables while a disk is short of room. Thread-safe.
#pragma once

#include <vector>

#include "orrery/kv/api/descriptor.h"
#include "orrery/kv/client/kv_client.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/history.h"
#include "orrery/sql/session/client_session.h"
#include "server/retention.h"

namespace orrery::server {

class HistoryKeeper {
 public:
  // `usual`: of tables that say nothing.
  HistoryKeeper(kv::Database& database, Duration usual) : database_(database), usual_(usual) {}

  // kv::StoreDeps::kept_since.
  StatusOr<Timestamp> KeptSince(const runtime::Context& context, const kv::RangeDescriptor& range, Timestamp usual);
  void SetRoom(sql::Room room);
  // Until the context ends.
  void Run(const runtime::Context& context);
  // Likewise. Protects the snapshots of the node's long transactions, for up to a day and while its disk has room.
  void ProtectTransactions(const runtime::Context& context, NodeId node, sql::SessionFactory& sessions,
                           const kv::KvClient& client);

 private:
  StatusOr<Retention::Tables> ReadTables(const runtime::Context& context);

  kv::Database& database_;
  const Duration usual_;
  runtime::Mutex mutex_{"history_keeper"};
  runtime::CondVar wake_;
  sql::Room room_ ABSL_GUARDED_BY(mutex_) = sql::Room::kEnough;
  Retention::Tables tables_ ABSL_GUARDED_BY(mutex_);
  MonoTime tables_until_ ABSL_GUARDED_BY(mutex_);
  std::optional<Retention> retention_ ABSL_GUARDED_BY(mutex_);  // so that ranking all ranges takes one read
  MonoTime retention_until_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::server
