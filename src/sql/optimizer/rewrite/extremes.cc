#include "sql/optimizer/rewrite/extremes.h"

#include <algorithm>
#include <memory>

#include "orrery/sql/types/row_codec.h"
#include "sql/optimizer/guards.h"

namespace orrery::sql::optimizer {
namespace {

bool IsExtreme(const AggregateCall& call) {
  return call.function && (call.function->name == "min" || call.function->name == "max") && call.args.size() == 1 &&
         !call.filter && call.order_by.empty() && CanSubstitute(call.args[0]) && IsKeyType(call.args[0]->type.oid) &&
         call.function->oid < kFirstUserDescriptorId;
}

SortKey OrderFor(const AggregateCall& call) {
  const bool min = call.function->name == "min";
  return {.expr = call.args[0],
          .direction = min ? SortDirection::kAscending : SortDirection::kDescending,
          .nulls = min ? NullsOrder::kLast : NullsOrder::kFirst};
}

// Whether an index may order the rows, and nothing depends on how often or how far they are read.
bool IsMadeOfTables(const Relation& r) {
  if (r.kind == Relation::Kind::kScan) return !r.table->virtual_table;
  const bool keeps_order = r.kind == Relation::Kind::kFilter || r.kind == Relation::Kind::kProject ||
                           r.kind == Relation::Kind::kJoin || r.kind == Relation::Kind::kSetOp;
  return keeps_order && std::ranges::all_of(r.inputs, [](const RelationPtr& input) { return IsMadeOfTables(*input); });
}

ExprPtr FirstOf(const AggregateCall& call, const RelationPtr& input) {
  const RelationPtr filter = Above(Relation::Kind::kFilter, input);
  filter->condition = MakeNotNull(call.args[0]);
  const RelationPtr sort = Above(Relation::Kind::kSort, filter);
  sort->sort_keys = {OrderFor(call)};
  const RelationPtr project = Above(Relation::Kind::kProject, sort);
  project->columns = {{call.output.id, call.output.name, call.args[0]->type}};
  project->exprs = {call.args[0]};
  const RelationPtr limit = Above(Relation::Kind::kLimit, project);
  limit->limit = MakeConstant({oid::kInt8, -1}, Datum::Int(1));
  auto out = std::make_shared<Expr>();
  out->kind = Expr::Kind::kSubquery;
  out->subquery_kind = Expr::SubqueryKind::kScalar;
  out->type = call.output.type;
  out->query = limit;
  return out;
}

}  // namespace

RelationPtr ExtremesAsSubqueries(const Relation& r) {
  if (!r.exprs.empty() || !r.grouping_sets.empty() || r.aggregates.empty() ||
      !std::ranges::all_of(r.aggregates, IsExtreme) || !IsMadeOfTables(*r.inputs[0]) || HasSideEffects(r))
    return nullptr;
  // The test for NULL may sink below joins and filters, so it must not fail for the rows that they reject.
  const Relation& input = *r.inputs[0];
  const bool is_table =
      (input.kind == Relation::Kind::kFilter ? *input.inputs[0] : input).kind == Relation::Kind::kScan;
  RelationPtr project = Above(Relation::Kind::kProject, std::make_shared<Relation>());
  project->columns = r.columns;
  for (const AggregateCall& call : r.aggregates) {
    if (!is_table && !IsLeakproof(*call.args[0])) return nullptr;
    project->exprs.push_back(FirstOf(call, r.inputs[0]));
  }
  return project;
}

}  // namespace orrery::sql::optimizer
