// What PostgreSQL's planner finds out about the constant parts of a query before anything runs: errors
// (constant_errors.h), and what of an expression is left. Pure functions. Private to the binder.
#pragma once

#include <span>
#include <vector>

#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/binder/relation.h"
#include "orrery/sql/types/eval_cache.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

// A longer text is made when the statement runs, within what its session may have.
inline constexpr size_t kFoldedBytesMax = size_t{1} << 20;

// Of a query or data change; nothing for other statements.
ConstantErrors FindConstantErrors(const BoundNode& node, const FormatContext& format);

// planned_modifiers.cc: sets the modifiers that a query's columns have once it is planned; `expr`: of one column.
void PlanModifiers(const Relation& root, const FormatContext& format, std::vector<ResultColumn>& result);
void PlanModifier(const Expr& expr, const FormatContext& format, ResultColumn& column);

}  // namespace orrery::sql
