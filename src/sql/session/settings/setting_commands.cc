#include "sql/session/settings/setting_commands.h"

#include <span>
#include <string>

#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/session_info_source.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/settings.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/transaction_controller.h"

namespace orrery::sql {

Status SettingCommands::RunSet(const ParsedSet& node, ResultSink& sink) {
  SettingScope scope = node.local ? SettingScope::kLocal : SettingScope::kSession;
  const bool in_block = transaction_.in_block() || state_.IsAmongOthers();
  if (node.local && !in_block) {
    state_.Warn(sink, Severity::kWarning, "25P01", "SET LOCAL can only be used in transaction blocks");
    if (transaction_.state() == SessionTransaction::State::kNone) return OkStatus();
  }
  switch (node.kind) {
    case ParsedSet::Kind::kTransaction:
      if (!in_block) {
        state_.Warn(sink, Severity::kWarning, "25P01", "SET TRANSACTION can only be used in transaction blocks");
        return OkStatus();
      }
      return controller_.ApplyModes(node.modes);
    case ParsedSet::Kind::kSessionCharacteristics:
      for (const ParsedOption& mode : node.modes) {
        RETURN_IF_ERROR(state_.settings.Set("default_" + mode.name, mode.value, SettingScope::kSession));
      }
      return OkStatus();
    case ParsedSet::Kind::kResetAll: state_.settings.ResetAll(); break;
    case ParsedSet::Kind::kReset:
    case ParsedSet::Kind::kDefault:
      if (const std::string name = ToLower(node.name); SessionRoles::IsIdentity(name))
        RETURN_IF_ERROR(roles_.CheckMayChangeIdentity(name));
      RETURN_IF_ERROR(roles_.CheckMaySet(node.name));
      RETURN_IF_ERROR(node.local ? state_.settings.ResetLocally(node.name) : state_.settings.Reset(node.name));
      if (node.name == "transaction_timeout") controller_.AdoptTransactionTimeout();
      break;
    case ParsedSet::Kind::kCurrent: {
      ASSIGN_OR_RETURN(const std::string value, info_.ShowValue(node.name));
      return SetParameter(node.name, value, scope);
    }
    case ParsedSet::Kind::kValue: {
      std::string value;
      for (const std::string& part : node.values) {
        if (!value.empty()) value += ", ";
        value += part;
      }
      return SetParameter(node.name, value, scope);
    }
  }
  state_.AdoptFormat();
  return OkStatus();
}

Status SettingCommands::RunShow(const ParsedShow& node, ResultSink& sink) {
  if (node.name == "all") {
    for (const Settings::Row& row : state_.settings.All()) {
      Datum cells[3] = {Datum::Bytes(row.definition->name), Datum::Bytes(row.value),
                        Datum::Bytes(row.definition->description)};
      RETURN_IF_ERROR(sink.Row(std::span<const Datum>(cells, 3)));
    }
    return OkStatus();
  }
  ASSIGN_OR_RETURN(std::string value, info_.ShowValue(node.name));
  Datum cell = Datum::Bytes(value);
  return sink.Row(std::span<const Datum>(&cell, 1));
}

Status SettingCommands::SetParameter(const std::string& name, const std::string& value, SettingScope scope) {
  if (name == "transaction_isolation" || name == "transaction_read_only" || name == "transaction_deferrable") {
    if (transaction_.state() == SessionTransaction::State::kNone) return state_.settings.Check(name, value);
    return controller_.ApplyModes({{.name = name, .value = value, .has_value = true}});
  }
  if (SessionRoles::IsIdentity(name)) return roles_.Set(name, value, scope);
  RETURN_IF_ERROR(roles_.CheckMaySet(name));
  Timestamp token = state_.stale_reads.last_commit;
  if (name == kReadAfterSetting && transaction_.staleness.is_on() && transaction_.in_block() &&
      transaction_.statements_run + transaction_.savepoints.size() > 0 &&
      (value == kOwnCommits || ReadClock(value, token)) && token > transaction_.read_at) {
    return {Code::kFailedPrecondition, "25001", "orrery.read_after must be set before any query"};
  }
  RETURN_IF_ERROR(state_.settings.Set(name, value, scope));
  state_.NoteIfIgnored(name, value);
  if (name == "transaction_timeout") controller_.AdoptTransactionTimeout();
  state_.AdoptFormat();
  return OkStatus();
}

}  // namespace orrery::sql
