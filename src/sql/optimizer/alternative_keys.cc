// Rows that are found by whichever of several conditions, `a = 1 OR b = 2`: each is answered by an index of its own,
// which gives the keys of its rows; the rows of all keys, each once, are then looked up and tested.
#include <algorithm>

#include "sql/optimizer/builder.h"

namespace orrery::sql::optimizer {

StatusOr<Built> Builder::BuildAlternatives(const Relation& scan, const std::vector<ExprPtr>& conjuncts,
                                           const std::vector<Access>& accesses) {
  std::vector<RelationColumn> key;
  std::vector<ColumnId> key_ids;
  for (const Table::KeyPart& part : scan.table->key()) {
    const auto ordinal = std::find(scan.ordinals.begin(), scan.ordinals.end(), part.ordinal);
    key.push_back(scan.columns[size_t(ordinal - scan.ordinals.begin())]);
    key_ids.push_back(key.back().id);
  }
  auto keys = std::make_unique<PhysicalSetOperation>();
  keys->operation = SetOperation::kUnion;
  keys->of_keys = true;
  double rows = 0;
  for (const Access& access : accesses) {
    ColumnSet columns(key_ids.begin(), key_ids.end());
    for (const ExprPtr& e : access.match.rest) AddReads(e, columns);
    ASSIGN_OR_RETURN(Built built, BuildAccess(scan, access, columns, 0));
    SetEstimate(*built.node, access.passed, access.cost);
    ASSIGN_OR_RETURN(built, Arrange(std::move(built), key_ids, key));
    rows += built.node->estimate.rows;
    keys->inputs.push_back(std::move(built.node));
  }
  keys->output = keys->inputs[0]->output;
  SetEstimate(*keys, rows);

  auto join = std::make_unique<PhysicalLookupJoin>();
  join->table = scan.table;
  join->alias = scan.alias;
  join->full_key = true;
  join->finds_rows_of_keys = true;
  join->output = keys->output;
  Built built;
  for (uint32_t i = 0; i < key.size(); ++i) {
    join->keys.push_back(MakeSlot(i, key[i].type, key[i].name));
    built.slots.push_back(0);  // the row's own columns come behind
  }
  std::vector<ColumnId> wanted;
  std::vector<RelationColumn> wanted_columns;
  for (size_t i = 0; i < scan.columns.size(); ++i) {
    if (!needed_.contains(scan.columns[i].id)) continue;
    join->ordinals.push_back(scan.ordinals[i]);
    join->output.push_back({scan.columns[i].name, scan.columns[i].type});
    wanted.push_back(scan.columns[i].id);
    wanted_columns.push_back(scan.columns[i]);
  }
  built.slots.insert(built.slots.end(), wanted.begin(), wanted.end());
  ASSIGN_OR_RETURN(join->residual, Translate(MakeAnd(conjuncts), built.slots));
  join->inputs.push_back(keys->inputs.size() == 1 ? std::move(keys->inputs[0]) : std::move(keys));
  SetEstimate(*join, rows, Cost{0, rows * cost::kGet}.PlusStartup(join->inputs[0]->estimate.total_cost));
  built.node = std::move(join);
  return Arrange(std::move(built), wanted, wanted_columns);
}

}  // namespace orrery::sql::optimizer
