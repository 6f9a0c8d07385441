// Binds statements about routines and triggers, and those that only routines have.
#pragma once

#include <optional>

#include "orrery/sql/binder/routine_binding.h"
#include "orrery/sql/parser/parsed_routines.h"
#include "sql/binder/expr/expression_binder.h"

namespace orrery::sql {

// CREATE, ALTER, DROP and COMMENT.
StatusOr<std::optional<BoundDdl>> BindRoutineStep(BindContext& context, ExpressionBinder& expressions,
                                                  const ParsedStatement& statement, SchemaSteps& steps);
// An existing user-defined object. kNotFound if there is none.
StatusOr<RoutinePtr> FindNamedRoutine(BindContext& context, const ParsedRoutineName& name);
StatusOr<TriggerDescriptor> BindTrigger(BindContext& context, ExpressionBinder& expressions,
                                        const CreateTrigger& create);

// A query of the procedure's input arguments.
StatusOr<BoundNode> BindProcedureCall(BindContext& context, ExpressionBinder& expressions, const CallProcedure& call);
// A query of the new value of the variable (PlQuery::assigned).
StatusOr<BoundNode> BindPartAssignment(BindContext& context, ExpressionBinder& expressions, const ParsedUpdate& update);
// Adds to RoutineUses::changes.
void NoteTriggers(const BindContext& context, const BoundNode& change);
// `change` is the privilege for INSERT, UPDATE or DELETE.
bool HasInsteadTrigger(const Table& view, Privileges change);

}  // namespace orrery::sql
