// SessionNames: the database that a client is in, and what names of schemas mean to it at the moment. Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionRoles;
struct SessionState;

class SessionNames {
 public:
  SessionNames(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles);

  // Once.
  void Enter(DescriptorId database, int32_t pid) {
    database_ = temporary_.database = database;
    temporary_.name = "pg_temp_" + std::to_string(pid);
  }
  TemporarySchema& temporary() { return temporary_; }
  DescriptorId database() const { return database_; }
  // For work in a database that the transaction has created. Returns the previous one.
  DescriptorId ExchangeDatabase(DescriptorId database) {
    seen_ = nullptr;
    return std::exchange(database_, database);
  }
  // Looks whether names mean something else by now: a comparison where nothing has changed. The others tell what it
  // found. 3D000 if the database is gone.
  Status Refresh();
  // While it is the same, a name means the same schema and the same temporary relation; uncommitted schema changes
  // count too.
  std::string KeyOfPlan() const;
  bool IsCurrent(const std::string& plan_key) const;  // whether it is KeyOfPlan()
  // At the end of a transaction and at a rollback to a savepoint: later schema changes may come to the same number.
  void NextEpoch() { ++epoch_; }
  // What is committed of that, and the settings that binding reads: for the keys of cached plans.
  const std::string& plan_settings() const { return plan_settings_; }
  // The first of the search path that exists and may be used; empty: none.
  std::string_view current_schema() const { return current_schema_; }
  // What the database's strings are sorted by (BinderOptions).
  uint32_t collation() const { return collation_; }

 private:
  Status Read(const Access& access);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  DescriptorId database_ = kDatabaseId;
  TemporarySchema temporary_;
  AccessPtr seen_;
  uint64_t seen_changes_ = 0;  // of settings
  DescriptorId seen_temporary_id_;
  std::set<std::string, std::less<>> seen_temporary_;
  std::string key_;
  std::string plan_settings_;
  std::string current_schema_;
  uint32_t collation_ = 0;
  uint64_t epoch_ = 0;
};

}  // namespace orrery::sql
