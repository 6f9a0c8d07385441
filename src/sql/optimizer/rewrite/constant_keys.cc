#include "sql/optimizer/rewrite/constant_keys.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace orrery::sql::optimizer {
namespace {

// Whether the column is the same for all rows of one run of `input`.
bool IsSameForAll(ColumnId id, const Relation& input) {
  if (input.kind != Relation::Kind::kProject) return false;
  const auto column =
      std::find_if(input.columns.begin(), input.columns.end(), [&](const RelationColumn& c) { return c.id == id; });
  if (column == input.columns.end()) return false;
  const ExprPtr& made = input.exprs[size_t(column - input.columns.begin())];
  return VolatilityOf(*made) != Volatility::kVolatile && !HasSubquery(*made) &&
         !Intersects(Reads(made), Outputs(*input.inputs[0]));
}

}  // namespace

std::vector<SortKey> VaryingSortKeys(const Relation& sort) {
  std::vector<SortKey> keys;
  for (const SortKey& key : sort.sort_keys)
    if (key.expr->kind != Expr::Kind::kColumn || !IsSameForAll(key.expr->column, *sort.inputs[0])) keys.push_back(key);
  return keys;
}

RelationPtr DistinctByVarying(const Relation& r) {
  const Relation& input = *r.inputs[0];
  auto varying = std::make_shared<Relation>(input);
  varying->columns.clear();
  varying->exprs.clear();
  auto out = std::make_shared<Relation>(input);
  for (size_t i = 0; i < input.columns.size(); ++i) {
    const RelationColumn& column = input.columns[i];
    if (IsSameForAll(column.id, input)) continue;
    varying->columns.push_back(column);
    varying->exprs.push_back(input.exprs[i]);
    out->exprs[i] = MakeColumn(column.id, column.type, column.name);
  }
  if (varying->columns.size() == input.columns.size()) return nullptr;
  auto rows = std::make_shared<Relation>(r);
  if (varying->columns.empty()) {  // one row is as good as all
    rows->kind = Relation::Kind::kLimit;
    rows->limit = MakeConstant({oid::kInt8, -1}, Datum::Int(1));
    return rows;
  }
  rows->columns = varying->columns;
  rows->on.clear();
  for (const RelationColumn& column : varying->columns) rows->on.push_back(column.id);
  rows->inputs = {std::move(varying)};
  out->inputs = {std::move(rows)};
  return out;
}

}  // namespace orrery::sql::optimizer
