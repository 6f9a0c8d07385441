// OLD and NEW of a rule, and the rules that apply to a relation.
#pragma once

#include <string>
#include <vector>

#include "sql/binder/bind_context.h"

namespace orrery::sql {

// The enabled rules that the statement being bound has yet to apply to the relation, in the order of their names.
std::vector<const RuleDescriptor*> PendingRules(BindContext& context, const Table& relation, Privileges change);

// `change` is a bound INSERT, UPDATE or DELETE.
const TablePtr& TargetOfChange(const BoundNode& change);
RelationPtr& InputOfChange(BoundNode& change);
std::vector<ExprPtr>& ReturningOfChange(BoundNode& change);
std::vector<ResultColumn>& ResultOfChange(BoundNode& change);

std::vector<uint32_t> VisibleColumnIds(const Table& relation);
// Adds OLD or NEW with a value for each ordinal. Only qualified names find its columns.
void AddRuleRow(const Table& relation, const std::string& alias, const std::vector<ExprPtr>& values, Scope& scope);
// Over the input of the change.
RuleRows RowsOfChange(BoundNode& change);
// The same for a change that will not run, which is consumed. As in PostgreSQL, a default is evaluated where NEW refers
// to it, and nowhere else.
RuleRows TakeRowsOfChange(BoundNode& change);

RelationPtr OneEmptyRow();
RelationPtr RuleFilter(RelationPtr input, ExprPtr condition);
// `values` for each of the rows, whose columns they may refer to.
RelationPtr ValuesForRows(const RuleRows& rows, const RelationPtr& values);
// The value of RuleState::from for a command.
const std::vector<ParsedFromPtr>* FromOfCommand(const ParsedNode& command);

}  // namespace orrery::sql
