#include "sql/session/portals/current_row.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/catalog/table_family.h"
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

// Whether `table` is `root`, or one of its descendants that the query reads.
bool IsReadThrough(const CompiledStatement& query, DescriptorId root, DescriptorId table) {
  std::map<DescriptorId, const Table*> unvisited;
  for (const TableUse& use : query.uses)
    if (use.table && table != root) unvisited[use.table->id()] = use.table.get();
  std::vector<DescriptorId> above{table};
  for (size_t i = 0; i < above.size(); ++i) {
    if (const auto found = unvisited.extract(above[i]))
      std::ranges::copy(found.mapped()->descriptor.parents, std::back_inserter(above));
  }
  return std::ranges::count(above, root) > 0;
}

// The member of the target that has the cursor's row; null if the row is in another table.
const Table* MemberWithRow(const Table& target, const Datum& tableoid) {
  const DescriptorId id(tableoid.is_null() ? 0 : uint64_t(tableoid.as_int()));
  if (!target.family) return id == target.id() ? &target : nullptr;
  const auto found = target.family->by_id.find(id);
  return found == target.family->by_id.end() ? nullptr : target.family->members[found->second].table.get();
}

// The column as the cursor's query knows it. It may have been renamed since.
const ColumnDescriptor& AsDeclared(const CompiledStatement& query, const Table& table, const ColumnDescriptor& column) {
  for (const TableUse& use : query.uses) {
    const bool is_it = use.table && !use.table->family && use.table->id() == table.id();
    const int ordinal = is_it ? use.table->OrdinalOfId(column.id) : -1;
    if (ordinal >= 0 && use.table->columns()[size_t(ordinal)].type == column.type)
      return use.table->columns()[size_t(ordinal)];
  }
  return column;
}

// The values of IdentityOf(target) for a row of its member. They are all NULL if the row has been deleted.
std::vector<Datum> IdentityOfRow(const Table& target, const Table& member, std::vector<Datum> key) {
  if (!target.family) return key;
  const TableFamily& family = *target.family;
  std::vector<Datum> own(member.columns().size()), row(target.columns().size()), out;
  for (size_t i = 0; i < key.size(); ++i) own[member.key()[i].ordinal] = key[i];
  if (!key[0].is_null()) family.Widen(family.members[family.by_id.at(member.id())], own, row);
  out.reserve(family.identity.size());
  for (const uint32_t ordinal : family.identity) out.push_back(row[ordinal].Owned());
  return out;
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
  if (!is_it || !target || bound.parameter_types.size() != given + IdentityOf(*target).size())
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
    const ResultColumn& key = portal.keys[i];
    const DescriptorId scanned(key.table_oid);
    const bool is_start = key.column_number == 0
                              ? IsReadThrough(*portal.compiled, scanned, table.id())
                              : !table.family && scanned == table.id() && key.column_number == first_column;
    if (!is_start || key.name != kRowKeyColumn) continue;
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
  const Table& target = *compiled.cursor_target;
  const bool reads_family = portal.keys[begin].column_number == 0;
  const Table* const member = reads_family ? MemberWithRow(target, keys[begin]) : &target;
  if (member == nullptr) {
    out.resize(given.size() + IdentityOf(target).size());
    return out;
  }
  const auto columns = std::span(portal.keys).subspan(begin);
  std::vector<Datum> key;
  for (const Table::KeyPart& part : member->key()) {
    const ColumnDescriptor& declared = AsDeclared(*portal.compiled, *member, member->columns()[part.ordinal]);
    const auto named = std::ranges::find(columns, FamilyKeyName(declared), &ResultColumn::name);
    const size_t offset = reads_family ? size_t(named - columns.begin()) : key.size();
    if (offset >= columns.size()) return BadCursor(portal.name, "was declared before the key of its table changed");
    key.push_back(keys[begin + offset].Owned());
  }
  if (moves != nullptr) moves->Follow(*member, portal.key_moves_before, key);
  std::ranges::move(IdentityOfRow(target, *member, std::move(key)), std::back_inserter(out));
  return out;
}

}  // namespace orrery::sql
