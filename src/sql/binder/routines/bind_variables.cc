// References to the variables and parameters of a routine.
#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/binder/routine_binding.h"
#include "orrery/sql/catalog/row_types.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/query/query_notes.h"

namespace orrery::sql {

StatusOr<ExprPtr> ExpressionBinder::Variable(std::span<const std::string> name, int position) {
  if (context_.variables() == nullptr) return ExprPtr();
  ASSIGN_OR_RETURN(VariableSource::Match match, context_.variables()->Find(name));
  if (match.parts == 0) return ExprPtr();
  if (match.parts < name.size() && !IsCompositeType(match.value ? match.value->type.oid : match.use.type.oid))
    return ExprPtr();
  if (match.parts == 1) context_.NotePiece(position, {BodyPiece::Kind::kParameter});
  if (!match.value) {
    std::vector<VariableUse>& uses = context_.options().routine_uses->variables;
    auto use = std::ranges::find_if(uses, [&](const VariableUse& other) {
      return other.variable == match.use.variable && other.field == match.use.field;
    });
    if (use == uses.end()) {
      match.use.slot = uint32_t(context_.parameters().size());
      context_.parameters().push_back(match.use.type.oid);
      use = uses.insert(use, match.use);
    }
    auto parameter = New(Expr::Kind::kParameter, use->type, position);
    parameter->index = use->slot;
    match.value = std::move(parameter);
  }
  for (const std::string& field : name.subspan(match.parts)) {
    ASSIGN_OR_RETURN(match.value, FieldOfType(match.value, field, position));
  }
  return std::move(match.value);
}

StatusOr<ExprPtr> ExpressionBinder::ColumnOrVariable(const ParsedExpr& expr, const Scope& scope) {
  const VariableSource* const variables = expr.in_routine ? context_.variables() : nullptr;
  if (variables != nullptr && variables->conflict() == VariableConflict::kUseVariable) {
    if (auto variable = Variable(expr.names, expr.position); variable.ok() && *variable) return variable;
  }
  StatusOr<ExprPtr> column = columns_.Column(expr, scope);
  if (column.status().sqlstate() == "42703" && expr.names.size() >= 2 &&
      (context_.mode().folds || context_.mode().notes)) {
    auto meaning = std::make_unique<ParsedExpr>(ParsedExpr::Kind::kFunction, expr.position);  // t.f may mean f(t)
    ParsedExpr& call = *meaning;
    call.names = {expr.names.back()};
    call.args.push_back(std::make_unique<ParsedExpr>(ParsedExpr::Kind::kStar, expr.position));
    call.args[0]->names = {expr.names[expr.names.size() - 2]};
    QueryNotes* const notes = std::exchange(context_.mode().notes, nullptr);
    const auto routine = ResolveCall(call, scope);
    context_.mode().notes = notes;
    arguments_.erase(call.args[0].get());
    if (routine.ok() && routine->call != nullptr)
      return Call(notes ? notes->Respell(expr, std::move(meaning)) : call, scope);
  }
  if (variables == nullptr || column.status().sqlstate() == "42702") return column;
  if (column.ok() && variables->conflict() != VariableConflict::kError) return column;
  StatusOr<ExprPtr> variable = Variable(expr.names, expr.position);
  if (!column.ok()) return variable.ok() && !*variable ? column : variable;
  if (!variable.ok() || !*variable) return column;
  const std::string name = (expr.names.size() > 1 ? expr.names[0] + "." : "") + expr.names.back();
  return context_.Error("42702", "column reference \"" + name + "\" is ambiguous", expr.position)
      .WithDetail("It could refer to either a PL/pgSQL variable or a table column.");
}

StatusOr<std::vector<ExprPtr>> ExpressionBinder::FieldsOfVariable(const ParsedExpr& star) {
  std::vector<ExprPtr> out;
  ASSIGN_OR_RETURN(const ExprPtr row, Variable(star.names, star.position));
  if (!row) return out;
  if (context_.mode().notes != nullptr) context_.mode().notes->Bound(star, row, Scope());
  std::vector<std::string> name = star.names;
  name.emplace_back();
  const bool is_anonymous = row->type.oid == oid::kRecord;  // its fields may have equal names
  for (const RowColumn& column : is_anonymous ? columns_.ColumnsOfRow(*row) : ColumnsOfComposite(row->type.oid)) {
    name.back() = column.name;
    ASSIGN_OR_RETURN(const ExprPtr field, is_anonymous ? FieldOfRecord(row, out.size(), column.type, star.position)
                                                       : Variable(name, star.position));
    if (!field) return std::vector<ExprPtr>();
    const auto named = std::make_shared<Expr>(*field);
    named->name = column.name;
    out.push_back(named);
  }
  return out;
}

}  // namespace orrery::sql
