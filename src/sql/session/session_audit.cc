#include "sql/session/session_audit.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/parser/hidden_passwords.h"
#include "orrery/sql/parser/parsed_routines.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/parser/statement_traits.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/session_info_source.h"
#include "sql/session/session_state.h"

namespace orrery::sql {
namespace {

// WITH (audit), (audit = on) and so on: the binder has seen that the value is a boolean.
bool IsMarked(const Table& table) {
  constexpr std::string_view kMark = "audit=";
  return std::ranges::any_of(table.descriptor.options, [&](const std::string& option) {
    if (!option.starts_with(kMark)) return false;
    return ParseBoolSetting(std::string_view(option).substr(kMark.size())).value_or(true);
  });
}

std::string MarkedTables(const std::vector<TableUse>& uses) {
  std::string names;
  for (const TableUse& use : uses) {
    if (!use.table || use.is_named || !IsMarked(*use.table)) continue;
    if (!names.empty()) names += ", ";
    names += use.table->schema_name + "." + use.table->name();
  }
  return names;
}

std::optional<AuditClass> ClassOf(const ParsedNode& node) {
  switch (TraitsOf(node).audited_as) {
    case AuditedAs::kSetting: return AuditClass::kSetting;
    case AuditedAs::kRole: return AuditClass::kRole;
    case AuditedAs::kSchema: return AuditClass::kSchema;
    case AuditedAs::kByTables: break;
  }
  return std::nullopt;
}

// The prepared statement or the cursor's query that `node` runs, if any.
const CompiledStatement* StatementRunBy(PortalSet& portals, const ParsedNode& node) {
  if (const auto* const explain = std::get_if<ParsedExplain>(&node)) return portals.RowsOf(explain->statement->node);
  const auto* const fetch = std::get_if<ParsedFetch>(&node);
  const auto* const cursor = std::get_if<ParsedDeclareCursor>(&node);
  if (fetch == nullptr && cursor == nullptr) return portals.RowsOf(node);
  const auto portal = portals.portals().find(fetch != nullptr ? fetch->cursor : cursor->name);
  return portal != portals.portals().end() ? portal->second.compiled.get() : nullptr;
}

bool OnlyReads(const CompiledStatement& compiled) {
  const auto* const copy = compiled.parsed ? std::get_if<ParsedCopy>(&compiled.parsed->node) : nullptr;
  if (copy != nullptr) return !copy->from;
  return compiled.plan == nullptr || (PlanOf(*compiled.plan).read_only && compiled.after.empty());
}

}  // namespace

bool SessionAudit::WantsText(const CompiledStatement& compiled) const {
  const AuditLog* const log = state_.shared.services.audit;
  return log != nullptr && log->Wants(OnlyReads(compiled) ? AuditClass::kRead : AuditClass::kWrite) &&
         !MarkedTables(compiled.uses).empty();
}

void SessionAudit::Tell(const CompiledStatement& compiled, const Status& outcome) const {
  const AuditLog* const log = state_.shared.services.audit;
  if (log == nullptr || compiled.parsed == nullptr) return;
  const ParsedStatement& parsed = *compiled.parsed;
  if (const auto what = ClassOf(parsed.node)) return Write(*what, compiled.command, "", parsed.text(), outcome);
  if (!log->Wants(AuditClass::kRead) && !log->Wants(AuditClass::kWrite)) return;
  const CompiledStatement* const inner = StatementRunBy(portal_set_, parsed.node);
  const CompiledStatement& used = inner != nullptr ? *inner : compiled;
  const std::string tables = MarkedTables(used.uses);
  if (tables.empty()) return;
  Write(OnlyReads(used) ? AuditClass::kRead : AuditClass::kWrite, compiled.command, tables, parsed.text(), outcome);
}

void SessionAudit::TellQuery(const std::vector<TableUse>& uses, AuditClass what, const Status& outcome) const {
  if (state_.shared.services.audit == nullptr) return;
  const std::string tables = MarkedTables(uses);
  if (!tables.empty()) Write(what, "SELECT", tables, state_.query_text, outcome);
}

void SessionAudit::TellPart(AuditClass what, std::string_view command, const Status& outcome) const {
  if (state_.shared.services.audit == nullptr) return;
  Write(what, command, "", state_.query_text, outcome);
}

void SessionAudit::Write(AuditClass what, std::string_view command, std::string_view tables, std::string_view statement,
                         const Status& outcome) const {
  AuditLog& log = *state_.shared.services.audit;
  if (!log.Wants(what)) return;
  const ActivityRow row = state_.slot->activity().Row();
  const std::string address =
      row.client_port < 0 ? row.client_address : row.client_address + ":" + std::to_string(row.client_port);
  log.Write({.what = what,
             .user = info_.session_user(),
             .database = state_.database,
             .application = row.application_name,
             .address = address,
             .pid = row.pid,
             .command = command,
             .tables = tables,
             .statement = WithoutPasswords(statement),
             .reason = {},
             .outcome = outcome});
}

}  // namespace orrery::sql
