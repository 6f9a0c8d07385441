#include "sql/session/portals/current_row.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/parser/cursor_words.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "sql/session/portals/portal.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/runner/plan_cache.h"

namespace orrery::sql {
namespace {

Status BadCursor(const std::string& name, const std::string& what) {
  return {Code::kFailedPrecondition, "24000", "cursor \"" + name + "\" " + what};
}

// The condition of an UPDATE or DELETE; null for others.
const ParsedExpr* ConditionOf(const ParsedNode& node) {
  if (const auto* update = std::get_if<ParsedUpdate>(&node)) return update->where.get();
  if (const auto* deletion = std::get_if<ParsedDelete>(&node)) return deletion->where.get();
  return nullptr;
}

}  // namespace

Status CurrentRow::Bound(const ParsedStatement& parsed, const BoundStatement& bound, size_t given,
                         CompiledStatement& out) {
  given = std::max(given, size_t(parsed.parameter_count));
  if (bound.parameter_types.size() <= given) return OkStatus();
  const ParsedExpr* const condition = ConditionOf(parsed.node);
  const bool is_it = condition != nullptr && IsWord(*condition, kCurrentOf);
  const auto* const update = std::get_if<BoundUpdate>(&bound.node);
  const auto* const deletion = std::get_if<BoundDelete>(&bound.node);
  const TablePtr target = update ? update->table : deletion ? deletion->table : nullptr;
  if (!is_it || !target || bound.parameter_types.size() != given + target->key().size())
    return UnsupportedError("WHERE CURRENT OF inside of another statement");
  out.cursor = condition->names[0];
  out.cursor_target = target;
  out.parameter_types.resize(given);
  return OkStatus();
}

CompiledStatementPtr CurrentRow::WithoutKeys(const CompiledStatementPtr& query, std::vector<ResultColumn>& keys) {
  const auto first = std::ranges::find(query->result, kRowKeyColumn, &ResultColumn::name);
  if (first == query->result.end()) return query;
  keys.assign(first, query->result.end());
  auto shown = std::make_shared<CompiledStatement>(*query);
  shown->result.resize(query->result.size() - keys.size());
  if (!shown->declared.empty()) shown->declared.resize(shown->result.size());
  return shown;
}

// PostgreSQL cannot identify a table's current row above a sort.
bool CurrentRow::IsSorted(const PhysicalNode& node) {
  return node.kind == PhysicalKind::kSort ||
         std::ranges::any_of(node.inputs, [](const auto& input) { return input && IsSorted(*input); });
}

// The position of the table's key among the portal's key columns.
StatusOr<size_t> CurrentRow::FindKey(const Portal& portal, const Table& table) const {
  const PhysicalPlan& plan = PlanOf(*portal.compiled->plan);
  const uint16_t first_column = uint16_t(table.columns()[table.key()[0].ordinal].id);
  size_t count = 0;
  size_t found = 0;
  for (size_t i = 0; i < portal.keys.size(); ++i) {
    if (portal.keys[i].table_oid != table.id().value() || portal.keys[i].column_number != first_column) continue;
    ++count;
    found = i;
  }
  const std::string name = " table \"" + table.name() + "\"";
  if (plan.locks != RowLock::kNone && count != 1)
    return BadCursor(portal.name, (count == 0 ? "does not have a FOR UPDATE/SHARE reference to"
                                              : "has multiple FOR UPDATE/SHARE references to") +
                                      name);
  if (count == 0 || (plan.locks == RowLock::kNone && IsSorted(*plan.root)))
    return BadCursor(portal.name, "is not a simply updatable scan of" + name);
  return found;
}

StatusOr<std::vector<Datum>> CurrentRow::AddKey(const CompiledStatement& compiled, std::span<const Datum> given,
                                                const KeyMoves* moves) const {
  const auto at = portal_set_.portals().find(compiled.cursor);
  if (at == portal_set_.portals().end())
    return Status(Code::kNotFound, "34000", "cursor \"" + compiled.cursor + "\" does not exist");
  const Portal& portal = at->second;
  if (!portal.compiled || !RunsInPieces(*portal.compiled)) return BadCursor(portal.name, "is not a SELECT query");
  if (portal.outlives) return BadCursor(portal.name, "is held from a previous transaction");
  ASSIGN_OR_RETURN(const size_t begin, FindKey(portal, *compiled.cursor_target));
  if (portal.position == 0 || portal.is_behind_end) return BadCursor(portal.name, "is not positioned on a row");
  std::span<const Datum> keys = portal.row_keys;
  if (portal.kept) {
    ASSIGN_OR_RETURN(const std::span<const Datum> row, portal.kept->row(portal.position - 1));
    keys = row.subspan(row.size() - portal.keys.size());
  }
  std::vector<Datum> out(given.begin(), given.end());
  for (size_t i = 0; i < compiled.cursor_target->key().size(); ++i) out.push_back(keys[begin + i].Owned());
  if (moves != nullptr)
    moves->Follow(*compiled.cursor_target, portal.key_moves_before, std::span(out).subspan(given.size()));
  return out;
}

}  // namespace orrery::sql
