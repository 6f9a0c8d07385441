// References: rows that refer to others, as foreign keys do. Who adds one keeps the row it refers to by FOR KEY SHARE;
// others change that row meanwhile, and remove it only when nothing refers to it. A part of the bank's clients.
#pragma once

#include <string>

#include "orrery/kv/client/database.h"
#include "simulator/checkers/model.h"
#include "simulator/cluster.h"

namespace orrery::cli {

class References {
 public:
  explicit References(RunReport& report) : report_(report) {}
  // One operation of a client. READ COMMITTED: nothing but its locks keeps it right.
  void Step(ClientEnv& env);
  // At the end each reference has the row it was made to.
  void Check(const VersionModel& model);

 private:
  enum class Kind : uint8_t { kAdd, kRefer, kChange, kRemove };
  Status Run(ClientEnv& env, const runtime::Context& context, kv::Txn& txn, Kind kind, uint64_t row);
  Status Refer(ClientEnv& env, const runtime::Context& context, kv::Txn& txn, uint64_t row);
  Status Remove(ClientEnv& env, const runtime::Context& context, kv::Txn& txn, uint64_t row);

  RunReport& report_;
  uint64_t last_life_ = 0;  // of a row: one that was removed and added again is another
  uint64_t last_reference_ = 0;
};

}  // namespace orrery::cli
