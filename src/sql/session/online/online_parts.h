// The components of a session that online schema changes use. Holds only references. Not thread-safe.
#pragma once

#include "absl/functional/function_ref.h"
#include "orrery/sql/catalog/online_ddl.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_names.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/transaction_controller.h"

namespace orrery::sql {

struct OnlineParts {
  SessionState& state;
  CurrentTransaction& transaction;
  SessionRoles& roles;
  SessionNames& names;
  SessionCatalog& catalog;
  StatementCompiler& compiler;
  StatementRunner& runner;
  TransactionController& controller;

  // Runs `body` in a READ COMMITTED transaction, with retries, and ends it. Precondition: the session is in none.
  Status InTransaction(absl::FunctionRef<Status(OnlineDdl&, kv::Txn&)> body) const;
  // Binder::BindNextStep, but 55000 for a definition that older nodes could not read. `options` has routine_uses.
  StatusOr<std::optional<BoundDdl>> BindStep(const BinderOptions& options, const ParsedStatement& statement,
                                             SchemaSteps& steps) const;
  // How many rows a backfill processes between two checkpoints.
  uint64_t CheckpointRows() const;
};

}  // namespace orrery::sql
