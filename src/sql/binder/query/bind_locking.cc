// Row locks: which clauses of FOR UPDATE and its kin a query block stands under, where they are allowed, and which
// tables they mean. The scans get the lock; a kLock above the block's sort is where it is taken.
#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/table_family.h"
#include "orrery/sql/parser/cursor_words.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/query/query_binder.h"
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

LockClause QueryBinder::LockOf(const Scope& scope, const std::string& alias) {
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
LockClauses QueryBinder::LocksWithin(const Scope& scope, const std::string& alias) {
  LockClauses within;
  if (!scope.locking) return within;
  for (const ParsedLocking& clause : *scope.locking) {
    if (Means(clause, alias)) within.push_back({.strength = clause.strength, .wait = clause.wait, .of = {}});
  }
  return within;
}

Status QueryBinder::LocksNotAllowed(const LockClauses& locking, std::string_view with) const {
  if (locking.empty()) return OkStatus();
  return context_.Error("0A000",
                        std::string(NameOf(locking[0].strength)) + " is not allowed with " + std::string(with));
}

Status QueryBinder::LocksOnValues(const LockClauses& locking) const {
  return context_.Error("0A000", std::string(NameOf(locking[0].strength)) + " cannot be applied to VALUES");
}

Status QueryBinder::CheckLocking(const Block& block, SeriesInTargets series) const {
  const ParsedSelect& select = block.select;
  const char* forbidden = select.distinct                                             ? "DISTINCT clause"
                          : !select.group_by.empty() || !select.grouping_sets.empty() ? "GROUP BY clause"
                          : select.having                                             ? "HAVING clause"
                          : !block.query.aggregates.empty()                           ? "aggregate functions"
                          : !block.query.windows.empty()                              ? "window functions"
                          : series == SeriesInTargets::kSome ? "set-returning functions in the target list"
                                                             : nullptr;
  if (forbidden) return LocksNotAllowed(block.locking, forbidden);
  for (const ParsedLocking& clause : select.locking) {
    const std::string name(NameOf(clause.strength));
    for (const ParsedTableName& table : clause.of) {
      if (!table.schema.empty())
        return context_.Error("42601", name + " must specify unqualified relation names", table.position);
      // Also one inside a join that has a name: only expressions do not see it.
      const auto is_meant = [&](const ScopeTable& t) { return t.alias == table.name; };
      const auto found = std::find_if(block.scope.tables.begin(), block.scope.tables.end(), is_meant);
      if (found == block.scope.tables.end())
        return context_.Error(
            "42P01", "relation \"" + table.name + "\" in " + name + " clause not found in FROM clause", table.position);
      if (!found->unlockable.empty())
        return context_.Error("0A000", name + " cannot be applied to " + std::string(found->unlockable),
                              table.position);
    }
  }
  return OkStatus();
}

// A plain subquery in FROM is one with the block around it: its rows are locked there, above that one's sort.
bool QueryBinder::LocksByItself(const Block& block) {
  if (block.locking.empty()) return false;
  const ParsedSelect& select = block.select;
  return !select.locking.empty() || !select.order_by.empty() || select.limit || select.offset;
}

namespace {

struct Scans {
  std::vector<const Relation*> found;
  bool has_joins = false;
};

void FindScans(const Relation& relation, Scans& out) {
  using Kind = Relation::Kind;
  if (relation.kind == Kind::kScan && !relation.table->virtual_table) out.found.push_back(&relation);
  out.has_joins = out.has_joins || relation.kind == Kind::kJoin;
  if (relation.kind != Kind::kJoin && relation.kind != Kind::kFilter && relation.kind != Kind::kProject) return;
  for (const RelationPtr& input : relation.inputs) FindScans(*input, out);
}

}  // namespace

// PostgreSQL knows the rows of tables that FOR UPDATE and its kin lock, and of a single table that is read as it is.
void QueryBinder::AddRowKeys(Block& block) const {
  const ParsedSelect& select = block.select;
  const bool is_wanted = !select.targets.empty() && IsWord(*select.targets.back().expr, kRowKeys);
  if (!is_wanted || select.distinct || block.IsGrouped() || !block.query.window_calls.empty()) return;
  Scans scans;
  FindScans(*block.relation, scans);
  const bool locks = !block.locking.empty();
  if (!locks && (scans.has_joins || scans.found.size() != 1)) return;
  std::vector<Target> keys;
  const std::vector<RelationColumn>& given = block.relation->columns;
  for (const Relation* scan : scans.found) {
    if (locks && scan->lock.strength == RowLock::kNone) continue;
    for (const uint32_t ordinal : IdentityOf(*scan->table)) {
      const RelationColumn& column = scan->columns[ordinal];
      if (std::ranges::find(given, column.id, &RelationColumn::id) == given.end()) return;
      Target& key = keys.emplace_back();
      key.expr = MakeColumn(column.id, column.type, column.name);
      key.name = kRowKeyColumn;
      key.table_oid = uint32_t(scan->table->id().value());
      key.number = uint16_t(scan->table->columns()[ordinal].id);
      if (!scan->table->family) continue;
      if (ordinal == scan->table->family->tableoid) key.number = 0;
      else key.name = FamilyKeyName(OwnColumnOf(*scan->table->family, ordinal));
    }
  }
  for (Block::Sort& sort : block.sort) sort.target += sort.target >= block.visible ? keys.size() : 0;
  block.targets.insert(block.targets.begin() + ptrdiff_t(block.visible), keys.begin(), keys.end());
  block.visible += keys.size();
}

}  // namespace orrery::sql
