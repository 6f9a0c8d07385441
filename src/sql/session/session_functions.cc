#include "sql/session/session_functions.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/table_ranges.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/session/replication_service.h"
#include "orrery/sql/types/cluster_settings.h"
#include "orrery/sql/types/server_additions.h"
#include "orrery/sql/types/version_19.h"
#include "sql/session/commands/check_one_index.h"
#include "sql/session/commands/extension_scripts.h"
#include "sql/session/other_sessions.h"
#include "sql/session/routines/routine_host.h"
#include "sql/session/session_audit.h"
#include "sql/session/session_info_source.h"
#include "sql/session/session_locks.h"
#include "sql/session/session_notifications.h"
#include "sql/session/session_sequences.h"
#include "sql/session/session_state.h"
#include "sql/session/set_authentication_rules.h"
#include "sql/session/settings/setting_commands.h"
#include "sql/session/settings/settings.h"
#include "sql/session/teams/administrator_precedence.h"
#include "sql/session/transaction/as_of.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {
namespace {

// Programs that read both match the snapshot with the transaction IDs of a replication stream, and would skip changes.
Status SnapshotWithLsn() { return UnsupportedError("pg_current_snapshot() together with pg_current_wal_lsn()"); }

}  // namespace

StatusOr<uint64_t> SessionFunctions::AssignTransactionId() {
  if (!transaction_.id) {
    RETURN_IF_ERROR(state_.replay.NoteEffect());
    transaction_.NeedTransaction();
    ASSIGN_OR_RETURN(transaction_.id, state_.shared.outcomes.Assign(state_.context));
  }
  return transaction_.id->value();
}

StatusOr<TransactionSnapshot> SessionFunctions::CurrentSnapshot() {
  if (!state_.IsActive(kv::Feature::kSnapshots)) return AwaitsUpgrade("pg_current_snapshot()");
  const std::pair statement(state_.eval.statement_time, state_.eval.format.transaction_time);
  if (lsn_statement_ == statement) return SnapshotWithLsn();
  const bool is_repeated = std::exchange(snapshot_statement_, statement) == statement && !snapshot_at_.IsZero();
  if (!is_repeated) {  // the IDs that have ended on a node with a faster clock count too
    RETURN_IF_ERROR(transaction_.txn ? transaction_.MakeCertain()
                                     : state_.shared.services.database.Begin({})->MakeCertain(state_.context));
  }
  const Timestamp at = transaction_.txn ? transaction_.txn->read_timestamp()
                       : is_repeated    ? snapshot_at_
                                        : state_.shared.services.database.Now();
  if (at == snapshot_at_) return snapshot_;
  if (transaction_.txn) RETURN_IF_ERROR(FixSnapshot(state_.context, *transaction_.txn));
  ASSIGN_OR_RETURN(snapshot_, state_.shared.outcomes.SnapshotAt(state_.context, at));
  std::erase(snapshot_.in_progress, assigned_transaction_id());
  snapshot_at_ = at;
  return snapshot_;
}

uint64_t SessionFunctions::assigned_transaction_id() const { return transaction_.id ? transaction_.id->value() : 0; }

bool SessionFunctions::TransactionHasWritten() const { return transaction_.txn && transaction_.txn->has_writes(); }

StatusOr<TransactionOutcome> SessionFunctions::FindOutcome(uint64_t id) {
  return state_.shared.outcomes.Find(state_.context, id);
}

TimestampUs SessionFunctions::WallNow() {
  return state_.replay.Draw(ReplayState::kClock, [this] { return state_.WallNow(); });
}

uint64_t SessionFunctions::NextRandom() {
  return state_.replay.Draw(ReplayState::kRandom, [this] { return state_.random->Next(); });
}

uint64_t SessionFunctions::NextSecret() {
  return state_.replay.Draw(ReplayState::kSecret, [this] { return state_.runtime.random().Next(); });
}

uint64_t SessionFunctions::NextSeeded() {
  return state_.replay.Draw(ReplayState::kSeeded, [this] { return seeded_ ? seeded_->Next() : state_.random->Next(); });
}

// A replay takes the recorded numbers, so it must leave the generator where the first run has left it.
void SessionFunctions::SeedRandom(double seed) {
  if (state_.replay.Redraw(ReplayState::kSeed)) return;
  seeded_.emplace(seed);
  state_.replay.Record(ReplayState::kSeed, 0);
}

int64_t SessionFunctions::NextRowId() { return state_.shared.NextRowId(state_.runtime.clock()); }

Status SessionFunctions::Sleep(Duration duration) { return state_.Sleep(duration); }

SequenceSource* SessionFunctions::sequences() { return &sequences_; }

AdvisoryLocks* SessionFunctions::advisory_locks() { return &locks_; }

std::vector<std::string> SessionFunctions::ListeningChannels() { return notifications_.channels(); }

Status SessionFunctions::SendNotification(std::string_view channel, std::string_view payload) {
  return notifications_.Notify(channel, payload);
}

StatusOr<bool> SessionFunctions::CancelOther(int32_t pid) {
  RETURN_IF_ERROR(state_.replay.NoteEffect());
  ASSIGN_OR_RETURN(const bool found, SignalSession(state_, pid, SessionSignal::Kind::kCancel));
  if (!found) state_.NoteWarning("01000", "PID " + std::to_string(pid) + " is not a PostgreSQL backend process");
  return found;
}

StatusOr<bool> SessionFunctions::TerminateOther(int32_t pid, Duration timeout) {
  constexpr Duration kLookPause = 20ms;
  RETURN_IF_ERROR(state_.replay.NoteEffect());
  ASSIGN_OR_RETURN(const bool found, SignalSession(state_, pid, SessionSignal::Kind::kEnd));
  if (!found) state_.NoteWarning("01000", "PID " + std::to_string(pid) + " is not a PostgreSQL backend process");
  if (!found || timeout == Duration::zero()) return found;
  const MonoTime until = state_.runtime.clock().MonoNow() + timeout;
  for (;;) {
    ASSIGN_OR_RETURN(const bool is_there, SignalSession(state_, pid, SessionSignal::Kind::kLook));
    if (!is_there) return true;
    const Duration left = until - state_.runtime.clock().MonoNow();
    if (left <= Duration::zero()) break;
    RETURN_IF_ERROR(state_.Sleep(std::min(left, kLookPause)));
  }
  state_.NoteWarning("01000", "backend with PID " + std::to_string(pid) + " did not terminate within " +
                                  std::to_string(timeout / 1ms) + " milliseconds");
  return false;
}

StatusOr<std::string> SessionFunctions::ChangeSetting(std::string_view name, std::string_view value,
                                                      SettingReach reach) {
  if (name == kAuthenticationRules) {
    RETURN_IF_ERROR(state_.replay.NoteEffect());
    const bool has_changes =
        transaction_.catalog && transaction_.catalog->has_changes();  // would wait for its own locks
    const AdministratorPrecedence precedence(state_, AdministratorPrecedence::Waiter::kSeparateTransaction);
    const Status set =
        has_changes ? Status(Code::kFailedPrecondition, "25001",
                             "the rules of authentication cannot change after the schema in one transaction")
                    : SetAuthenticationRules(state_.context, state_.shared.services, info_.current_user(), value);
    audit_.TellPart(AuditClass::kRole, name, set);
    if (!set.ok()) return set;
    return std::string(value);
  }
  transaction_.NeedTransaction();  // so that the change is undone if the statement fails
  const auto scope = reach == SettingReach::kTransaction ? SettingScope::kLocal : SettingScope::kSession;
  RETURN_IF_ERROR(setting_commands_.SetParameter(ToLower(name), std::string(value), scope));
  audit_.TellPart(AuditClass::kSetting, "set_config", OkStatus());
  return info_.ShowValue(name);
}

StatusOr<std::string> SessionFunctions::Administer(std::string_view command, std::string_view arguments) {
  if (command == "redis") return state_.routines->CallRedis(arguments);
  if (command == kDumpConfiguration) return NoteConfigurationTable(state_, arguments);
  RETURN_IF_ERROR(state_.replay.NoteEffect());
  ASSIGN_OR_RETURN(const AccessPtr access, state_.shared.services.catalog.FindAccess(state_.context));
  const RoleDescriptor* const role = access->Find(info_.current_user());
  if (command.starts_with("ranges.") && role != nullptr && transaction_.catalog) {
    if (transaction_.IsReadOnly())
      return Status(Code::kFailedPrecondition, "25006", "cannot change ranges in a read-only transaction");
    RangeFunctionCall call{command.substr(command.find('.') + 1), 0, arguments.substr(arguments.find(' ') + 1),
                           role->id};
    std::from_chars(arguments.data(), arguments.data() + arguments.size(), call.relation);
    return CallRangeFunction(state_.context, state_.shared.services.ranges, *transaction_.catalog, state_.eval.format,
                             call);
  }
  if (command.starts_with("slots.")) {
    const bool is_public = command == "slots.current" || command == "slots.system";
    if (!is_public && (role == nullptr || !(role->superuser || role->replication)))
      return Status(Code::kPermissionDenied, "42501", "must be superuser or replication role to use replication slots");
    ReplicationService* const service = state_.shared.services.replication;
    const DatabaseDescriptor* const database = access->FindDatabase(info_.current_database());
    if (service == nullptr || database == nullptr) return UnsupportedError("replication on this node");
    const auto call = [&] { return service->CallSlotFunction(state_.context, command, database->id, arguments); };
    if (command != "slots.current" || !arguments.ends_with("exact")) return call();
    // The call waits, and monitoring queries make it for each slot.
    const std::pair statement(state_.eval.statement_time, state_.eval.format.transaction_time);
    if (snapshot_statement_ == statement) return SnapshotWithLsn();
    if (lsn_statement_ != statement) {
      ASSIGN_OR_RETURN(lsn_, call());
      lsn_statement_ = statement;
    }
    return lsn_;
  }
  if (role == nullptr || !role->superuser)
    return Status(Code::kPermissionDenied, "42501", "must be superuser to administer the cluster");
  if (command == "check_index") {
    if (!transaction_.catalog || transaction_.catalog->has_changes() || TransactionHasWritten())
      return Status(Code::kFailedPrecondition, "25001", "cannot check an index in a transaction that has written");
    RETURN_IF_ERROR(CheckOneIndex(state_, *transaction_.catalog, arguments));
    return std::string();
  }
  if (command == kPutExtensionFile) return PutExtensionFile(state_, transaction_, arguments);
  if (command == "audit_step") return state_.routines->CallAuditStep(arguments);
  if (command.starts_with("cold.") && access->cluster().is_standby)
    return Status(Code::kFailedPrecondition, "25006", "cannot move the tables of a standby");
  if (!state_.shared.services.administer) return UnsupportedError("administration of the cluster by this node");
  return state_.shared.services.administer(state_.context, command, arguments);
}

}  // namespace orrery::sql
