// Row locks: which clauses of FOR UPDATE and its kin a query block stands under, where they are allowed, and which
// tables they mean. The scans get the lock; a kLock above the block's sort is where it is taken.
#include <algorithm>

#include "sql/binder/query/select_block.h"

namespace orrery::sql {
namespace {

// Not waiting wins over waiting, and an error over leaving rows out.
int RankOf(RowWait wait) { return wait == RowWait::kNowait ? 2 : wait == RowWait::kSkipLocked ? 1 : 0; }

bool Means(const ParsedLocking& clause, const std::string& alias) {
  const auto is_meant = [&](const ParsedTableName& name) { return name.name == alias; };
  return clause.of.empty() || std::any_of(clause.of.begin(), clause.of.end(), is_meant);
}

}  // namespace

LockClause StatementBinder::LockOf(const Scope& scope, const std::string& alias) {
  LockClause lock;
  if (!scope.locking) return lock;
  for (const ParsedLocking& clause : *scope.locking) {
    if (!Means(clause, alias)) continue;
    lock.strength = std::max(lock.strength, clause.strength);
    if (RankOf(clause.wait) > RankOf(lock.wait)) lock.wait = clause.wait;
  }
  return lock;
}

// What a subquery in FROM is under: the clauses that mean it lock all tables in it.
LockClauses StatementBinder::LocksWithin(const Scope& scope, const std::string& alias) {
  LockClauses within;
  if (!scope.locking) return within;
  for (const ParsedLocking& clause : *scope.locking) {
    if (Means(clause, alias)) within.push_back({.strength = clause.strength, .wait = clause.wait, .of = {}});
  }
  return within;
}

Status StatementBinder::LocksNotAllowed(const LockClauses& locking, std::string_view with) const {
  if (locking.empty()) return OkStatus();
  return Error("0A000", std::string(NameOf(locking[0].strength)) + " is not allowed with " + std::string(with));
}

Status StatementBinder::LocksOnValues(const LockClauses& locking) const {
  return Error("0A000", std::string(NameOf(locking[0].strength)) + " cannot be applied to VALUES");
}

Status StatementBinder::CheckLocking(const Block& block, SeriesInTargets series) const {
  const ParsedSelect& select = block.select;
  const char* forbidden = select.distinct                             ? "DISTINCT clause"
                          : !select.group_by.empty() || !select.grouping_sets.empty() ? "GROUP BY clause"
                          : select.having                            ? "HAVING clause"
                          : !block.query.aggregates.empty()          ? "aggregate functions"
                          : !block.query.windows.empty()             ? "window functions"
                          : series == SeriesInTargets::kSome ? "set-returning functions in the target list"
                                                                     : nullptr;
  if (forbidden) return LocksNotAllowed(block.locking, forbidden);
  for (const ParsedLocking& clause : select.locking) {
    const std::string name(NameOf(clause.strength));
    for (const ParsedTableName& table : clause.of) {
      if (!table.schema.empty())
        return Error("42601", name + " must specify unqualified relation names", table.position);
      // Also one inside a join that has a name: only expressions do not see it.
      const auto is_meant = [&](const ScopeTable& t) { return t.alias == table.name; };
      const auto found = std::find_if(block.scope.tables.begin(), block.scope.tables.end(), is_meant);
      if (found == block.scope.tables.end())
        return Error("42P01", "relation \"" + table.name + "\" in " + name + " clause not found in FROM clause",
                     table.position);
      if (!found->unlockable.empty())
        return Error("0A000", name + " cannot be applied to " + std::string(found->unlockable), table.position);
    }
  }
  return OkStatus();
}

// A plain subquery in FROM is one with the block around it: its rows are locked there, above that one's sort.
bool StatementBinder::LocksByItself(const Block& block) {
  if (block.locking.empty()) return false;
  const ParsedSelect& select = block.select;
  return !select.locking.empty() || !select.order_by.empty() || select.limit || select.offset;
}

}  // namespace orrery::sql
