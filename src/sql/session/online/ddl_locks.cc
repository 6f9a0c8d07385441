#include "sql/session/online/ddl_locks.h"

#include <algorithm>

#include "orrery/sql/parser/parsed_grants.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/parser/parsed_routines.h"
#include "orrery/sql/parser/parsed_views.h"
#include "sql/session/online/regional_change.h"

namespace orrery::sql {
namespace {

TableLockMode ModeOfAction(const ParsedAlterTable::Command& command) {
  using enum AlterTableKind;
  switch (command.kind) {
    case kValidateConstraint:
    case kSetOptions:
    case kResetOptions:
    case kSetStatistics:
    case kSetColumnOptions:
    case kResetColumnOptions:
    case kClusterOn: return TableLockMode::kShareUpdateExclusive;
    case kAddConstraint:
      return command.constraint.kind == ParsedConstraint::Kind::kForeignKey ? TableLockMode::kShareRowExclusive
                                                                            : TableLockMode::kAccessExclusive;
    default: return TableLockMode::kAccessExclusive;
  }
}

}  // namespace

bool IsConcurrentRefresh(const ParsedNode& node) {
  const auto* const view = std::get_if<ViewStatementPtr>(&node);
  const auto* const refresh = view != nullptr ? std::get_if<RefreshView>(&(*view)->what) : nullptr;
  return refresh != nullptr && refresh->concurrently;
}

DdlLocking LockingOf(const ParsedNode& node) {
  using enum TableLockMode;
  if (IsRegionalChange(node)) return {kAccessExclusive};
  if (const auto* alter = std::get_if<ParsedAlterTable>(&node)) {
    TableLockMode mode = kShareUpdateExclusive;
    for (const ParsedAlterTable::Command& command : alter->commands) mode = std::max(mode, ModeOfAction(command));
    return {.mode = mode, .maintains = alter->command == "CLUSTER"};
  }
  if (const auto* grant = std::get_if<GrantStatementPtr>(&node);
      grant && std::holds_alternative<GrantPrivileges>((*grant)->what))
    return {.mode = kShareUpdateExclusive, .waits_for_jobs = false};
  if (const auto* names = std::get_if<NameStatementPtr>(&node);
      names && std::holds_alternative<CommentOn>((*names)->action))
    return {kShareUpdateExclusive};
  if (const auto* rename = std::get_if<ParsedRename>(&node); rename && rename->kind == ParsedRename::Kind::kIndex)
    return {kShareUpdateExclusive};
  if (std::holds_alternative<ParsedAlterIndex>(node) || std::holds_alternative<StatisticsStatementPtr>(node))
    return {kShareUpdateExclusive};
  // For the table of OWNED BY. The sequence itself is always locked exclusively.
  if (std::holds_alternative<ParsedCreateSequence>(node) || std::holds_alternative<ParsedAlterSequence>(node))
    return {kShareUpdateExclusive};
  if (std::holds_alternative<ParsedCreateIndex>(node)) return {kShare};
  if (RoutineActionOf<CreateTrigger>(node) || RoutineActionOf<SwitchTriggers>(node)) return {kShareRowExclusive};
  if (IsConcurrentRefresh(node)) return {.mode = kExclusive, .maintains = true};
  return {kAccessExclusive};
}

}  // namespace orrery::sql
