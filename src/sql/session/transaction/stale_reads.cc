#include "sql/session/transaction/stale_reads.h"

#include "sql/session/session_state.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/transaction_controller.h"

namespace orrery::sql {
namespace {

constexpr Duration kTokenAheadMax = 1s;  // nodes stop if their clocks differ by more

// Waits for a token from a node whose clock is ahead. Reads fail with one that is further in the future.
Timestamp OldestAllowed(SessionState& state, Duration age) {
  kv::Database& database = state.shared.services.database;
  const Staleness& wanted = state.settings.hot().staleness;
  const Timestamp token = wanted.after_own_commits ? state.stale_reads.last_commit : wanted.after;
  for (;;) {
    const Timestamp now = database.Now();
    const Duration ahead(token.wall_ns - now.wall_ns);
    if (token <= now || ahead > kTokenAheadMax || !state.Sleep(ahead + 1ms).ok())
      return std::max(token, Timestamp{std::max<int64_t>(1, now.wall_ns - age.count()), 0});
  }
}

std::string ClockText(Timestamp ts) {
  const std::string logical = std::to_string(ts.logical);
  return std::to_string(ts.wall_ns) + "." + std::string(10 - logical.size(), '0') + logical;
}

}  // namespace

Timestamp ChooseStaleTimestamp(SessionState& state, Duration bound) {
  const SqlServices& services = state.shared.services;
  const Timestamp oldest = OldestAllowed(state, bound);
  if (services.stale_reads == nullptr) return std::max(oldest, services.database.Now());
  const Timestamp chosen = services.stale_reads->Choose(state.context, oldest);
  return std::max(chosen, OldestAllowed(state, bound));  // the choice may have taken time
}

void AdoptStaleness(SessionState& state, CurrentTransaction& transaction, TransactionController& controller) {
  const Staleness& wanted = state.settings.hot().staleness;
  if ((!wanted.is_on() && !transaction.staleness.is_on()) || wanted == transaction.staleness || state.is_node) return;
  const bool is_used = transaction.statements_run > 0 || !transaction.savepoints.empty() || transaction.id ||
                       (transaction.txn && transaction.txn->has_writes()) || transaction.has_explicit_time ||
                       transaction.state() == SessionTransaction::State::kFailed;
  if (transaction.state() == SessionTransaction::State::kNone)
    transaction.BeginTransaction(SessionTransaction::State::kImplicit);
  else if (is_used) return;
  controller.LeaveTransaction();
  transaction.staleness = wanted;
  transaction.read_at = transaction.last_known = {};
  if (!wanted.is_on()) return;
  transaction.read_at =
      wanted.exact > Duration(0) ? OldestAllowed(state, wanted.exact) : ChooseStaleTimestamp(state, wanted.max);
  const SqlServices& services = state.shared.services;
  if (services.is_cut_off && services.is_cut_off())
    transaction.last_known = std::max(transaction.read_at, services.stale_reads->Choose(state.context, {1, 0}));
}

kv::TxnOptions PastTxnOptions(const SessionTransaction& transaction, Timestamp at) {
  return {.isolation = transaction.isolation,
          .read_at = at,
          .read_from = transaction.is_cut_off() ? kv::ReadFrom::kClosedOnly : kv::ReadFrom::kNearest};
}

std::unique_ptr<kv::Txn> BeginPastTxn(SessionState& state, const SessionTransaction& transaction) {
  kv::Database& database = state.shared.services.database;
  state.stale_reads.last_read = transaction.read_at;
  state.stale_reads.last_age = Duration(database.Now().wall_ns - transaction.read_at.wall_ns);
  state.stale_reads.needs_label = transaction.is_cut_off();
  kv::TxnOptions options = PastTxnOptions(transaction, transaction.read_at);
  options.owner = uint32_t(state.slot->pid());
  return database.Begin(options);
}

void LabelStaleRead(SessionState& state) {
  if (state.client == nullptr || !std::exchange(state.stale_reads.needs_label, false)) return;
  state.Warn(
      *state.client, Severity::kWarning, "01000",
      "this node reaches no majority: the data is " + std::to_string(state.stale_reads.last_age / 1ms) + " ms old",
      "The transaction reads AS OF SYSTEM TIME " + ClockText(state.stale_reads.last_read) + ".");
}

std::optional<std::string> ShowStaleReadState(const SessionState& state, std::string_view name) {
  const StaleReadState& reads = state.stale_reads;
  if (name == "orrery.read_token")
    return ClockText(std::max({reads.last_commit, reads.last_read, state.settings.hot().staleness.after}));
  if (name == "orrery.read_timestamp") return reads.last_read.IsZero() ? "" : ClockText(reads.last_read);
  if (name == "orrery.read_age") return reads.last_read.IsZero() ? "" : std::to_string(reads.last_age / 1ms) + "ms";
  return std::nullopt;
}

}  // namespace orrery::sql
