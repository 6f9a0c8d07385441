// FormBinder binds the special forms of SQL/JSON and SQL/XML (special_form.h). A bound form has the operands as they
// were written, and converts them itself, so that a stored definition shows no casts that the user has not written.
//
// It is a temporary of one task. The arguments of its constructor must outlive it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "orrery/sql/types/special_form.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

// The form that a call means, if any.
StatusOr<std::optional<SpecialForm>> FormOfCall(BindContext& context, const ParsedExpr& call);

class FormBinder {
 public:
  // A form whose operands are bound. `args` correspond to `form.arguments`.
  struct Operands {
    const ParsedExpr& written;
    SpecialForm form;
    std::vector<ExprPtr> args = {};
    Type type = {};  // of the result; it may be a domain
  };

  FormBinder(BindContext& context, ExpressionBinder& expressions)
      : context_(context), expressions_(expressions), coercer_(expressions.coercer()) {}

  // Binds any form that is neither an aggregate nor a table.
  StatusOr<ExprPtr> Scalar(const ParsedExpr& call, const SpecialForm& form, const Scope& scope);

  // The steps of that, for the other forms.
  StatusOr<Operands> BindOperands(const ParsedExpr& call, const SpecialForm& form, const Scope& scope);
  StatusOr<ExprPtr> Operand(const ParsedExpr& arg, FormKind kind, FormArgument& argument, const Scope& scope);
  StatusOr<ExprPtr> Fallback(const ParsedExpr& arg, Type type, const Scope& scope);
  StatusOr<ExprPtr> ConvertedTo(const ExprPtr& value, Type type, FormKind kind);
  // Sets `type` and `form.result`.
  Status ResolveResult(Operands& operands);
  void NoteForStorage(const ParsedExpr& written, const SpecialForm& form, Type type);
  // Returns the arguments of the form's function.
  std::vector<ExprPtr> ArgumentsOfCall(Operands operands);
  StatusOr<ExprPtr> JsonQuery(Operands operands);
  ExprPtr Call(Operands operands);
  // Checks the domain of a result that has been computed in the base type.
  StatusOr<ExprPtr> AsResult(ExprPtr value, Type type);

 private:
  StatusOr<ExprPtr> MergeAction(const ParsedExpr& call, const Scope& scope) const;
  Status CheckFormat(const Expr& value, FormKind kind, FormArgument& argument) const;
  Status CheckResult(const Operands& operands) const;
  StatusOr<ExprPtr> ImpliedFallback(const Operands& operands, FormRole role);
  StatusOr<ExprPtr> WithFallbacksApart(Operands operands, const ExprPtr& on_empty, const ExprPtr& on_error);

  BindContext& context_;
  ExpressionBinder& expressions_;
  TypeCoercer& coercer_;
};

}  // namespace orrery::sql
