#include <algorithm>
#include <cmath>
#include <set>

#include "orrery/sql/catalog/relation_sizes.h"
#include "sql/session/online/change_plan.h"
#include "sql/session/online/ddl_locks.h"
#include "sql/session/online/online_change.h"

namespace orrery::sql {
namespace {

struct ChangeMethod {
  std::string text;
  TableLockMode lock = TableLockMode::kAccessExclusive;     // held while it works
  TableLockMode awaited = TableLockMode::kAccessExclusive;  // it waits for the transactions that conflict with this
};

bool RewritesRows(const ChangeTrial& trial) {
  return std::ranges::any_of(trial.result.jobs, [](const TableJob& job) {
    return job.from->descriptor.storage != job.to->descriptor.storage;
  });
}

StatusOr<ChangeMethod> MethodOf(const OnlineParts& parts, const ParsedNode& node, const TablePtr& table,
                                const ChangeTrial& trial) {
  AlterPlan plan;
  if (parts.transaction.in_block()) {
    plan.obstacle = "it is in a transaction block";
  } else if (std::holds_alternative<ParsedCreateIndex>(node)) {
    if (MayRunOnline(node) && !table->descriptor.temporary) plan.change.emplace();
  } else {
    ASSIGN_OR_RETURN(plan, PlanAlter(parts, node, table, trial));
    ASSIGN_OR_RETURN(const bool is_small, plan.change ? IsSmallTable(parts, *table) : false);
    if (is_small) plan = {.obstacle = "the table is small or temporary"};
  }
  if (plan.change) {
    return ChangeMethod{"online job", TableLockMode::kShareUpdateExclusive,
                        RewritesRows(trial) ? TableLockMode::kAccessExclusive : TableLockMode::kShareRowExclusive};
  }
  const TableLockMode mode = LockingOf(node).mode;
  const bool has_reason = !plan.obstacle.empty() && mode != TableLockMode::kShareUpdateExclusive;
  return ChangeMethod{"one transaction" + (has_reason ? ", because " + std::string(plan.obstacle) : ""), mode, mode};
}

std::string LockLine(const Table& table, TableLockMode mode) {
  const std::string blocked = ModesConflict(mode, TableLockMode::kAccessShare)    ? "reads and writes"
                              : ModesConflict(mode, TableLockMode::kRowExclusive) ? "writes"
                                                                                  : "schema changes";
  return "Lock: " + std::string(LockModeName(mode)) + " on " + QuoteIdentifier(table.name()) + " (blocks " + blocked +
         ")";
}

Status AppendWork(SessionState& state, const Table& table, const ChangeTrial& trial, std::vector<std::string>& lines) {
  const SqlServices& services = state.shared.services;
  const bool builds = !trial.result.jobs.empty();
  if (!builds && !trial.validates && trial.result.unchecked.empty()) {
    lines.emplace_back("Work: catalog only");
    return OkStatus();
  }
  lines.emplace_back(RewritesRows(trial) ? "Work: rewrite the table and its indexes"
                     : builds            ? "Work: build an index"
                                         : "Work: check the rows");
  const TableStatisticsPtr known =
      services.statistics != nullptr ? services.statistics->Find(state.context, table.id()) : nullptr;
  lines.push_back("Rows: " + (known ? std::to_string(std::llround(known->rows)) : "unknown (run ANALYZE)"));
  RelationSizes sizes(state.context, {.database = &services.database, .ranges = services.range_sizes});
  if (!sizes.is_known()) return OkStatus();
  ASSIGN_OR_RETURN(const uint64_t bytes, RewritesRows(trial) ? sizes.OfWhole(table) : sizes.OfIndex(table, 0));
  lines.push_back("Bytes: " + std::to_string(bytes));
  return OkStatus();
}

void AppendBlockers(SessionState& state, const Table& table, TableLockMode mode, std::vector<std::string>& lines) {
  if (!state.shared.services.list_locks) return;
  for (const TableLock& lock : TableLocksIn(state.shared.services.list_locks(state.context))) {
    if (lock.table != table.id() || lock.pid == uint32_t(state.slot->pid()) || !lock.granted ||
        !ModesConflict(lock.mode, mode))
      continue;
    lines.push_back("Waits for: " + (lock.pid == 0 ? "a prepared transaction" : "process " + std::to_string(lock.pid)) +
                    " (" + std::string(LockModeName(lock.mode)) + " on " + QuoteIdentifier(table.name()) + ")");
  }
}

Status AppendPlan(const OnlineParts& parts, const ParsedStatement& statement, const TablePtr& table,
                  std::vector<std::string>& lines) {
  ASSIGN_OR_RETURN(const ChangeTrial trial, TryChange(parts, statement));
  if (!table) {
    lines.emplace_back("Work: none");
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const ChangeMethod method, MethodOf(parts, statement.node, table, trial));
  lines.push_back("Method: " + method.text);
  RETURN_IF_ERROR(AppendWork(parts.state, *table, trial, lines));
  lines.push_back(LockLine(*table, method.lock));
  if (method.lock != method.awaited && RewritesRows(trial))
    lines.push_back(LockLine(*table, method.awaited) + ", briefly at the end");
  AppendBlockers(parts.state, *table, method.awaited, lines);
  for (const auto& [before, after] : trial.changes) {
    if (!before || before->id() == table->id() || method.lock != method.awaited) continue;
    const bool is_parent = after && !after->is_sequence() &&
                           after->descriptor.referenced_by.size() > before->descriptor.referenced_by.size();
    const TableLockMode mode = is_parent ? TableLockMode::kShareRowExclusive : method.lock;
    lines.push_back(LockLine(*before, mode));
    AppendBlockers(parts.state, *before, mode, lines);
  }
  return OkStatus();
}

}  // namespace

const ParsedStatement* ExplainedChange(const ParsedNode& node) {
  const auto* const explain = std::get_if<ParsedExplain>(&node);
  if (explain == nullptr) return nullptr;
  const ParsedNode& inner = explain->statement->node;
  return std::holds_alternative<ParsedAlterTable>(inner) || std::holds_alternative<ParsedCreateIndex>(inner)
             ? explain->statement.get()
             : nullptr;
}

Status ExplainChange(const OnlineParts& parts, const ParsedStatement& statement, ResultSink& sink) {
  RETURN_IF_ERROR(parts.names.Refresh());
  OnlineDdl* const ddl = parts.catalog.Get().online();
  if (ddl == nullptr) return UnsupportedError("EXPLAIN of a schema change while older nodes are running");
  const auto* const alter = std::get_if<ParsedAlterTable>(&statement.node);
  const ParsedTableName& name = alter != nullptr ? alter->table : std::get<ParsedCreateIndex>(statement.node).table;
  ASSIGN_OR_RETURN(const TablePtr table, ddl->PeekOwned(parts.state.context, {name.schema, name.name}));
  std::vector<std::string> lines;
  // The trial would wait for these, and its result depends on what they commit.
  if (table) AppendBlockers(parts.state, *table, TableLockMode::kShareUpdateExclusive, lines);
  if (lines.empty()) RETURN_IF_ERROR(AppendPlan(parts, statement, table, lines));
  for (const std::string& line : lines) {
    const Datum value = Datum::Borrowed(line);
    RETURN_IF_ERROR(sink.Row({&value, 1}));
  }
  return OkStatus();
}

}  // namespace orrery::sql
