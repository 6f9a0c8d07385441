// FunctionResolver chooses the function or operator for a name and bound arguments, coerces the arguments and builds
// the call. It binds no parsed expression: a ParsedExpr argument supplies only the name, syntax and position of a call.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/types/functions.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/type_coercer.h"

namespace orrery::sql {

class FunctionResolver {
 public:
  FunctionResolver(BindContext& context, CatalogResolver& catalog, CollationResolver& collations, TypeCoercer& coercer)
      : context_(context), catalog_(catalog), collations_(collations), coercer_(coercer) {}

  // Every call in an expression finds its function or operator through these three. Their errors have no position.
  std::span<const Function* const> Overloads(std::string_view name) const {
    return context_.options().functions.Overloads(name);
  }
  StatusOr<ResolvedFunction> ChooseFunction(std::string_view name, std::span<const Oid> types) const;
  StatusOr<ResolvedOperator> ChooseOperator(std::string_view name, Oid left, Oid right) const;

  StatusOr<ExprPtr> ApplyOperator(std::string_view name, ExprPtr left, ExprPtr right, int position);
  StatusOr<ExprPtr> CompareRow(std::string_view name, std::span<const ExprPtr> left, std::span<const ExprPtr> right,
                               int position);
  Status CheckOrders(std::string_view name, std::span<const ExprPtr> left, std::span<const ExprPtr> right,
                     int position);

  // Builds a call of a built-in function that the binder itself needs.
  StatusOr<ExprPtr> CallFunction(std::string_view name, std::vector<ExprPtr> args, int position);
  StatusOr<ResolvedFunction> ResolveVariadic(const ParsedExpr& expr, std::span<const ExprPtr> args) const;
  static void PackVariadic(const sql::Function& function, std::vector<ExprPtr>& args);
  StatusOr<ExprPtr> FunctionStyleCast(const ParsedExpr& expr, const ExprPtr& value);
  StatusOr<ExprPtr> ScalarCall(const ParsedExpr& expr, const ResolvedFunction& resolved, std::vector<ExprPtr> args);
  bool IsOfExtension(std::string_view function) const;

  // Set-returning functions.
  bool ReturnsSet(std::string_view function) const;
  StatusOr<ExprPtr> SetFunctionOf(const ParsedExpr& expr, std::vector<ExprPtr> args);
  StatusOr<ExprPtr> RowsOf(std::string_view name, const ParsedExpr& expr, std::vector<ExprPtr> args);

  // Window functions.
  static bool IsWindowFunction(std::string_view name);
  Status WindowFunctionOf(const ParsedExpr& expr, std::vector<ExprPtr>& args, WindowCall& call);

  Status NoAggregateSyntax(const ParsedExpr& expr) const;
  Status NoSuchFunction(const ParsedExpr& expr, std::span<const ExprPtr> args) const;

 private:
  StatusOr<ExprPtr> Series(const ParsedExpr& expr, std::vector<ExprPtr> args);
  StatusOr<ExprPtr> Subscripts(const ParsedExpr& expr, const std::vector<ExprPtr>& args);
  StatusOr<ExprPtr> ExpandedArray(const ParsedExpr& expr, const std::vector<ExprPtr>& args);

  BindContext& context_;
  CatalogResolver& catalog_;
  CollationResolver& collations_;
  TypeCoercer& coercer_;
};

}  // namespace orrery::sql
