// The order in which the actions of one ALTER TABLE run. Pure.
#pragma once

#include <vector>

#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

struct AlterItem {
  const ParsedAlterTable::Command* command = nullptr;
  const ParsedConstraint* column_constraint = nullptr;  // of ADD COLUMN, instead of the command itself
};
// Actions that are bound against one version of the table and applied together, with at most one rewrite.
using AlterStepItems = std::vector<AlterItem>;

// PostgreSQL's passes, each divided where an action has to see the effect of an earlier one. There is at least one
// step. The items point into `alter`.
std::vector<AlterStepItems> PlanAlterSteps(const ParsedAlterTable& alter);

}  // namespace orrery::sql
