// The bodies of SQL functions, where the binder needs them: for inlining, and to check them when they are created.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "orrery/sql/binder/routine_binding.h"
#include "sql/binder/expr/expression_binder.h"

namespace orrery::sql {

// The parameters of an SQL function, with an expression for each. The arguments must outlive the object.
class SqlArguments final : public VariableSource {
 public:
  SqlArguments(const PlProgram& program, std::span<const ExprPtr> values) : program_(program), values_(values) {}
  StatusOr<Match> Find(std::span<const std::string> name) const override;

 private:
  const PlProgram& program_;
  const std::span<const ExprPtr> values_;
};

// The body of the function in place of its call; null if that would change the result, or the number of evaluations.
ExprPtr InlineCall(BindContext& context, ExpressionBinder& expressions, const RoutineCall& call,
                   const std::vector<ExprPtr>& args);
// The query of a set-returning function in place of its call in FROM, with the function's columns; likewise.
using BindQuery = std::function<StatusOr<Output>(const ParsedSelect&)>;
std::optional<Output> InlineQuery(BindContext& context, const RoutineCall& call, const std::vector<ExprPtr>& args,
                                  const BindQuery& bind);

// Parses the body and binds what can be bound. A standard body gets its stored form and its dependencies.
Status CheckBody(BindContext& context, RoutineDescriptor& routine);

}  // namespace orrery::sql
