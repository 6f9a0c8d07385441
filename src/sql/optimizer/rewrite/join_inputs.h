// Join inputs: a tree of inner joins taken apart, through the subselects and views that it is written with. So a
// condition on a column of a subselect finds rows of the table below it, and all inputs are joined in the best order.
#pragma once

#include <vector>

#include "orrery/sql/binder/relation.h"
#include "sql/optimizer/columns.h"

namespace orrery::sql::optimizer {

// A left join that is made after the inner joins around it.
struct LaterJoin {
  RelationPtr right;
  ExprPtr condition;
};

struct JoinInputs {
  std::vector<RelationPtr> relations;  // one may read columns of others: it is made for each of their rows
  std::vector<ExprPtr> conjuncts;      // over columns of all of them
  std::vector<LaterJoin> later;        // the first is made last
  Substitution computed;               // columns of subselects that are more than columns of the relations
  bool has_lateral = false;
};

// Whether the inputs of the join may be joined with others first.
bool IsInnerJoin(const Relation& r);
// Precondition: IsInnerJoin. `above`: conditions on its rows.
JoinInputs TakeApart(const Relation& join, std::vector<ExprPtr> above);
// What was made of all that, with the columns that the join had.
RelationPtr WithColumnsOf(const Relation& join, RelationPtr made, const Substitution& computed);

}  // namespace orrery::sql::optimizer
