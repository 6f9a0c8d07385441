// Join inputs: a tree of inner joins taken apart, through the subselects and views that it is written with. So a
// condition on a column of a subselect finds rows of the table below it, and all inputs are joined in the best order.
#pragma once

#include <vector>

#include "orrery/sql/binder/relation.h"
#include "sql/optimizer/columns.h"

namespace orrery::sql::optimizer {

struct JoinInputs {
  std::vector<RelationPtr> relations;  // one may read columns of others: it is made for each of their rows
  std::vector<ExprPtr> conjuncts;      // over columns of all of them
  Substitution computed;               // columns of subselects that are more than columns of the relations
  bool has_lateral = false;
};

// Whether the inputs of the join may be joined with others first.
bool IsInnerJoin(const Relation& r);
// Precondition: IsInnerJoin. `above`: conditions on its rows.
JoinInputs TakeApart(const Relation& join, std::vector<ExprPtr> above);
// A left-deep tree in the written order, except that an input waits until a condition connects it.
RelationPtr PutTogether(const JoinInputs& inputs);
// What was made of all that, with the columns that the join had.
RelationPtr WithColumnsOf(const Relation& join, RelationPtr made, const Substitution& computed);

}  // namespace orrery::sql::optimizer
