// PreparedTransactions: what PREPARE TRANSACTION has left to be ended, by identifier. A record here is no proof: one
// that names no prepared transaction (any more) is taken for none (kv::Database::FindPrepared). Thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/context.h"

namespace orrery::sql {

struct PreparedTransaction {
  std::string identifier;
  uint32_t owner = 0;  // RoleId
  DescriptorId database;
  int64_t prepared = 0;  // timestamptz's microseconds
  std::string state;     // for kv::Database::FindPrepared
  std::string locks;     // the same of the transaction that has its advisory locks; empty: there are none
  std::string changes;   // schema changes: CatalogTxn::DescribeChanges
  Timestamp noted;       // when this record was made
  template <class V>
  void Visit(V& v) {
    v(1, identifier);
    v(2, owner);
    v(3, database);
    v(4, prepared);
    v(5, state);
    v(6, locks);
    v(7, changes);
    v(8, noted);
  }
};

class PreparedTransactions {
 public:
  explicit PreparedTransactions(kv::Database& database) : database_(database) {}

  // A key that the transaction locks for itself, so that no other one has its identifier.
  static std::string LockKey(std::string_view identifier);
  static bool IsLockKey(std::string_view key);

  Status Put(const runtime::Context& context, const PreparedTransaction& transaction);
  struct Found {
    PreparedTransaction record;
    std::unique_ptr<kv::Txn> txn;  // null: there is none
  };
  StatusOr<Found> Find(const runtime::Context& context, std::string_view identifier);
  // Of one that has ended: gives its advisory locks back and forgets it.
  Status Finish(const runtime::Context& context, const PreparedTransaction& transaction);
  // The same of all that somebody has left behind who could not finish.
  Status Tend(const runtime::Context& context);
  // All that are there, by identifier.
  StatusOr<std::vector<PreparedTransaction>> List(const runtime::Context& context);

 private:
  // Unless another transaction has the identifier by now.
  Status Erase(const runtime::Context& context, const PreparedTransaction& transaction);
  StatusOr<std::vector<PreparedTransaction>> Records(const runtime::Context& context);
  StatusOr<std::unique_ptr<kv::Txn>> FindTxn(const runtime::Context& context, const PreparedTransaction& record);

  kv::Database& database_;
};

}  // namespace orrery::sql
