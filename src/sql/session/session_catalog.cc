#include "sql/session/session_catalog.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/extension_users.h"
#include "orrery/sql/catalog/past_catalog.h"
#include "orrery/sql/catalog/routine_calls.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "sql/session/other_sessions.h"
#include "sql/session/session_names.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/stale_reads.h"

namespace orrery::sql {

CatalogTxn& SessionCatalog::Get() {
  if (!transaction_.catalog) {
    state_.frames.DropCatalogInfo();
    transaction_.catalog = state_.shared.services.catalog.BeginTxn();
    transaction_.catalog->SetLockOwner(this);
    if (const Timestamp at = transaction_.read_at; !at.IsZero()) {
      auto then = state_.shared.services.database.Begin(PastTxnOptions(transaction_, at));
      transaction_.catalog = NewPastCatalog(std::move(transaction_.catalog), std::move(then),
                                            state_.shared.services.database, transaction_.last_known);
    }
    transaction_.catalog->SetDatabase(names_.database());
    transaction_.catalog->SetTemporary(&names_.temporary());
    if (transaction_.txn) transaction_.catalog->SetTxn(transaction_.txn.get());
  }
  const std::string_view first_schema = state_.frames.top().first_schema();
  if (first_schema.empty()) {
    transaction_.catalog->SetSearchPath(state_.settings.hot().search_path);
  } else {
    std::vector<std::string> path = state_.settings.hot().search_path;
    path.emplace(path.begin(), first_schema);
    transaction_.catalog->SetSearchPath(path);
  }
  transaction_.catalog->SetAccess(roles_.known());
  transaction_.catalog->SetRole(roles_.acting());
  transaction_.catalog->SetReusesRelations(
      !SeedChooses(state_.settings.hot().execution.seed, SeededChoice::kRereadCatalog));
  transaction_.catalog->SetLockTimeout(state_.settings.hot().lock_timeout);
  return *transaction_.catalog;
}

void SessionCatalog::ReleaseCatalog() {
  if (!transaction_.catalog) return;
  transaction_.catalog->OnRolledBack(transaction_.rollback_end());
  transaction_.catalog.reset();
}

const FunctionCatalog& SessionCatalog::Functions() const {
  const FunctionCatalog& built_in = state_.shared.Functions(ExtensionBits());
  const auto& routines = roles_.known()->descriptor().routines;
  if (!routines) return built_in;
  if (built_in_ != &built_in || with_routines_->additions().routines != routines) {
    if (transaction_.state() == SessionTransaction::State::kNone && transaction_.replaced_functions.size() > 1)
      transaction_.replaced_functions.clear();
    transaction_.replaced_functions.push_back(
        std::exchange(with_routines_, WithRoutines(built_in, *routines, names_.database())));
    built_in_ = &built_in;
  }
  return *with_routines_;
}

uint32_t SessionCatalog::ExtensionBits() const { return ExtensionBitsOf(*roles_.known(), names_.database()); }

uint32_t SessionCatalog::pid() const { return uint32_t(state_.slot->pid()); }

Status SessionCatalog::WatchForDeadlock(const runtime::Context& context, Wait wait) {
  const DeadlockWatch::Wait watched(state_.shared.deadlocks, context, pid());
  const Status status = wait(watched.context());
  const std::optional<SessionDeadlock> deadlock = status.ok() ? std::nullopt : watched.deadlock();
  return deadlock ? DeadlockError(state_, *deadlock) : status;
}

}  // namespace orrery::sql
