#include "sql/binder/ddl/alter_steps.h"

#include <array>
#include <cstdint>
#include <set>
#include <string_view>

namespace orrery::sql {
namespace {

enum class AlterPass : uint8_t { kDrop, kAlterType, kAddColumn, kExpression, kNotNull, kKeys, kConstraints, kRest };
constexpr size_t kAlterPassCount = size_t(AlterPass::kRest) + 1;

AlterPass PassOf(const ParsedConstraint& constraint) {
  const bool is_key =
      constraint.kind == ParsedConstraint::Kind::kPrimaryKey || constraint.kind == ParsedConstraint::Kind::kUnique;
  return is_key ? AlterPass::kKeys : AlterPass::kConstraints;
}

AlterPass PassOf(const ParsedAlterTable::Command& command) {
  using Action = ParsedAlterTable::Kind;
  switch (command.kind) {
    case Action::kDropColumn:
    case Action::kDropConstraint:
    case Action::kDropDefault:
    case Action::kDropNotNull:
    case Action::kDropExpression:
    case Action::kDropIdentity: return AlterPass::kDrop;
    case Action::kAlterType: return AlterPass::kAlterType;
    case Action::kAddColumn: return AlterPass::kAddColumn;
    case Action::kSetExpression: return AlterPass::kExpression;
    case Action::kSetNotNull: return AlterPass::kNotNull;
    case Action::kAddConstraint: return PassOf(command.constraint);
    case Action::kSetDefault:
    case Action::kAddIdentity: return AlterPass::kConstraints;
    default: return AlterPass::kRest;
  }
}

// The names of the columns that the USING clauses read.
std::set<std::string_view> ColumnsOfUsing(const ParsedAlterTable& alter) {
  std::vector<const ParsedExpr*> open;
  for (const ParsedAlterTable::Command& command : alter.commands)
    if (command.kind == ParsedAlterTable::Kind::kAlterType && command.expr) open.push_back(command.expr.get());
  std::set<std::string_view> names;
  while (!open.empty()) {
    const ParsedExpr& expr = *open.back();
    open.pop_back();
    if (expr.kind == ParsedExpr::Kind::kColumn) names.insert(expr.names.begin(), expr.names.end());
    for (const ParsedExprPtr& argument : expr.args)
      if (argument) open.push_back(argument.get());
  }
  return names;
}

// A new step begins at a second action on one column or constraint, and at a generated column, which may read the
// columns that were added before it. An action that links tables is a step by itself.
void AppendDivided(const AlterStepItems& pass, std::vector<AlterStepItems>& steps) {
  std::set<std::string_view> touched;
  for (const AlterItem& item : pass) {
    const ParsedAlterTable::Command& command = *item.command;
    const bool is_action = item.column_constraint == nullptr;
    const bool adds_column = is_action && command.kind == ParsedAlterTable::Kind::kAddColumn;
    const std::string_view name = adds_column ? command.column.name : command.name;
    const bool is_repeated = is_action && !name.empty() && touched.contains(name);
    const bool is_apart =
        &item == pass.data() || !command.other.name.empty() || !(&item - 1)->command->other.name.empty();
    if (is_apart || is_repeated || (adds_column && command.column.generated)) {
      steps.emplace_back();
      touched.clear();
    }
    if (is_action) touched.insert(name);
    steps.back().push_back(item);
  }
}

}  // namespace

std::vector<AlterStepItems> PlanAlterSteps(const ParsedAlterTable& alter) {
  std::array<AlterStepItems, kAlterPassCount> passes;
  AlterStepItems& types = passes[size_t(AlterPass::kAlterType)];
  // USING reads the rows as they were before the statement: such a column is dropped by the same rewrite.
  const std::set<std::string_view> read = ColumnsOfUsing(alter);
  const auto is_late_drop = [&](const ParsedAlterTable::Command& command) {
    return command.kind == ParsedAlterTable::Kind::kDropColumn && read.contains(command.name);
  };
  for (const ParsedAlterTable::Command& command : alter.commands)
    if (is_late_drop(command)) types.push_back({.command = &command});
  for (const ParsedAlterTable::Command& command : alter.commands) {
    if (!is_late_drop(command)) passes[size_t(PassOf(command))].push_back({.command = &command});
    if (command.kind != ParsedAlterTable::Kind::kAddColumn) continue;
    for (const ParsedConstraint& constraint : command.column.constraints)
      passes[size_t(PassOf(constraint))].push_back({.command = &command, .column_constraint = &constraint});
  }
  std::vector<AlterStepItems> steps;
  for (const AlterStepItems& pass : passes) {
    if (&pass != &types) AppendDivided(pass, steps);
    else if (!pass.empty()) steps.push_back(pass);
  }
  if (steps.empty()) steps.emplace_back();
  return steps;
}

}  // namespace orrery::sql
