// UPDATE and DELETE … WHERE CURRENT OF: the changed row is the one with the key that the cursor's row came from. The
// cursor's query gives these keys behind its columns; the statement has them as parameters behind the client's.
#include <algorithm>

#include "orrery/sql/parser/cursor_words.h"
#include "sql/binder/query/select_block.h"

namespace orrery::sql {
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
void StatementBinder::AddRowKeys(Block& block) const {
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
    for (const Table::KeyPart& part : scan->table->key()) {
      const RelationColumn& column = scan->columns[part.ordinal];
      if (std::ranges::find(given, column.id, &RelationColumn::id) == given.end()) return;
      Target& key = keys.emplace_back();
      key.expr = MakeColumn(column.id, column.type, column.name);
      key.name = kRowKeyColumn;
      key.table_oid = uint32_t(scan->table->id().value());
      key.number = uint16_t(scan->table->columns()[part.ordinal].id);
    }
  }
  for (Block::Sort& sort : block.sort) sort.target += sort.target >= block.visible ? keys.size() : 0;
  block.targets.insert(block.targets.begin() + ptrdiff_t(block.visible), keys.begin(), keys.end());
  block.visible += keys.size();
}

// The condition of an UPDATE or DELETE; `row`: the columns of the target, by ordinal.
StatusOr<ExprPtr> StatementBinder::ConditionOfChange(const P& where, const Scope& scope, const Table& table,
                                                     std::span<const ColumnId> row) {
  if (!IsWord(where, kCurrentOf)) {
    ASSIGN_OR_RETURN(const ExprPtr condition, Bind(where, scope));
    return CoerceBool(condition, "WHERE");
  }
  if (through_) return Error("0A000", "WHERE CURRENT OF on a view is not implemented");
  std::vector<ExprPtr> parts;
  for (const Table::KeyPart& part : table.key()) {
    const ColumnDescriptor& column = table.columns()[part.ordinal];
    auto key = New(Expr::Kind::kParameter, {column.full_type().oid}, where.position);
    key->index = uint32_t(parameters_.size());
    parameters_.push_back(key->type.oid);
    const ExprPtr stored = MakeColumn(row[part.ordinal], column.full_type(), column.name);
    ASSIGN_OR_RETURN(ExprPtr equal, ApplyOperator("=", stored, std::move(key), where.position));
    parts.push_back(std::move(equal));
  }
  return MakeAnd(std::move(parts));
}

}  // namespace orrery::sql
