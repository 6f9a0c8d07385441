// Session::TwoPhase: PREPARE TRANSACTION, and the end of what it has prepared, from any session. Made for a statement.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/prepared_transactions.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "sql/session/session.h"

namespace orrery::sql {

class Session::TwoPhase {
 public:
  explicit TwoPhase(Session& session);

  // The session's transaction is over, whatever this returns.
  Status Prepare(const std::string& identifier, ResultSink& sink);
  // COMMIT PREPARED, ROLLBACK PREPARED.
  Status End(const ParsedTransaction& node, ResultSink& sink);
  StatusOr<std::vector<PreparedTransactionRow>> List();  // pg_prepared_xacts

 private:
  Status CheckMayPrepare(const std::string& identifier);
  Status TryPrepare(const std::string& identifier);
  Status Note(std::string_view state, std::string& part, PreparedTransaction& record);

  Session& session_;
  PreparedTransactions prepared_;
};

}  // namespace orrery::sql
