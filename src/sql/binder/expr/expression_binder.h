// ExpressionBinder converts parsed expressions to bound ones. It walks the tree, and owns the parts that resolve names,
// functions, casts and collations. Subqueries go to a SubqueryBinder. A literal or parameter whose type is not yet
// determined has type `unknown`.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/parser/routine_kinds.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/subquery_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

struct SpecialForm;

class ExpressionBinder {
 public:
  // The assignment of `value` to a field, element or slice of a column.
  struct AssignedPart {
    const ColumnDescriptor& column;
    std::span<const ParsedStep> steps;
    const ParsedExpr& value;
    int position;
  };

  ExpressionBinder(BindContext& context, SubqueryBinder& subqueries)
      : context_(context),
        subqueries_(subqueries),
        catalog_(context),
        collations_(context),
        coercer_(context, catalog_, collations_),
        functions_(context, catalog_, collations_, coercer_),
        columns_(context, functions_) {}
  ExpressionBinder(const ExpressionBinder&) = delete;
  ExpressionBinder& operator=(const ExpressionBinder&) = delete;

  StatusOr<ExprPtr> Bind(const ParsedExpr& expr, const Scope& scope);
  // Like Bind, but the fields of ROW(…) take their types from a composite `target`.
  StatusOr<ExprPtr> BindAs(const ParsedExpr& expr, const Scope& scope, Type target, CastContext context,
                           int cast_position = -1);
  // Binds the entries of a row or of VALUES, and expands t.* to its columns.
  StatusOr<std::vector<ExprPtr>> Fields(const std::vector<ParsedExprPtr>& fields, const Scope& scope);
  // Expands (value).* to named fields.
  StatusOr<std::vector<ExprPtr>> FieldsOfValue(const ParsedExpr& expr, const Scope& scope);
  StatusOr<std::vector<ExprPtr>> Arguments(const ParsedExpr& expr, const Scope& scope);
  ExprPtr RowOfSubquery(const Output& output, int position);
  // Returns `old` with the part replaced. A null `old` stands for NULL.
  StatusOr<ExprPtr> AssignPart(ExprPtr old, const AssignedPart& part, const Scope& scope);

  // The same with a value that is already bound. `part.value` then only identifies it.
  StatusOr<ExprPtr> AssignBoundPart(ExprPtr old, const AssignedPart& part, ExprPtr value, const Scope& scope);

  // routines/bind_calls.cc. The call has no function if a built-in one is meant.
  struct BoundCall {
    const RoutineCall* call = nullptr;
    std::vector<ExprPtr> args;
  };
  StatusOr<BoundCall> ResolveCall(const ParsedExpr& expr, const Scope& scope,
                                  RoutineKind kind = RoutineKind::kFunction);
  ExprPtr RowsOfCall(const ParsedExpr& expr, BoundCall bound);
  // routines/bind_variables.cc. Null if the name is not that of a variable.
  StatusOr<ExprPtr> Variable(std::span<const std::string> name, int position);
  // The fields of variable.*; empty if there is no such variable.
  StatusOr<std::vector<ExprPtr>> FieldsOfVariable(const ParsedExpr& star);
  StatusOr<ExprPtr> DomainCondition(const ParsedExpr& expr, Type base);
  StatusOr<ExprPtr> DomainDefault(const ColumnDescriptor& column);
  // The name of the output column for an expression without an alias.
  std::string TargetName(const ParsedExpr& expr) const;

  CatalogResolver& catalog() { return catalog_; }
  CollationResolver& collations() { return collations_; }
  TypeCoercer& coercer() { return coercer_; }
  FunctionResolver& functions() { return functions_; }
  ColumnResolver& columns() { return columns_; }
  // A whole row as a value of its table's row type; any other expression unchanged.
  StatusOr<ExprPtr> WithRowType(const ExprPtr& expr);

 private:
  static constexpr size_t kListMax = 1000;  // a longer IN list becomes an array

  // bind_expression.cc
  std::string NameFor(const ParsedExpr& expr, int& strength) const;
  StatusOr<ExprPtr> BindKind(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> Literal(const ParsedExpr& expr);
  StatusOr<ExprPtr> Parameter(const ParsedExpr& expr);
  StatusOr<ExprPtr> Field(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> FieldOfScalar(const ExprPtr& value, const ParsedExpr& expr);
  StatusOr<ExprPtr> Keyword(const ParsedExpr& expr);
  StatusOr<ExprPtr> Cast(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> CollateExpr(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> Logical(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> Test(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> Case(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> Common(const ParsedExpr& expr, const Scope& scope, Expr::Kind kind, std::string_view construct);
  StatusOr<ExprPtr> NullIf(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> Between(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> In(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> InArray(const ExprPtr& value, std::vector<ExprPtr> elements, const sql::Operator& equal, Oid type,
                            const ParsedExpr& expr);
  StatusOr<ExprPtr> DistinctFrom(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> DistinctValues(ExprPtr a, ExprPtr b, const ParsedExpr& expr);
  Status NoSets(int sets_before, std::string_view construct) const;

  // bind_function.cc
  StatusOr<ExprPtr> Operator(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> CompareRows(std::string_view name, const ParsedExpr& left, const ParsedExpr& right,
                                const Scope& scope, int position);
  StatusOr<ExprPtr> Function(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> CallInSchema(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> SetReturning(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> Aggregate(const ParsedExpr& expr, const ResolvedFunction& resolved, std::vector<ExprPtr> args,
                              const Scope& scope);
  StatusOr<ExprPtr> AddAggregate(const ParsedExpr& expr, AggregateCall call, Type type, const Scope& scope);
  Status AggregateOrder(const ParsedExpr& expr, const Scope& scope, AggregateCall& call);
  StatusOr<const Scope*> LevelOf(const AggregateCall& call, const Scope& scope) const;
  Status NestedAggregate(const AggregateCall& call, ColumnId inner) const;
  StatusOr<ExprPtr> FormExpr(const ParsedExpr& expr, const SpecialForm& form, const Scope& scope);
  // `of_form` is the call of an aggregate that is a special form.
  StatusOr<ExprPtr> WindowExpr(const ParsedExpr& expr, const Scope& scope, WindowCall of_form = {});
  StatusOr<ExprPtr> GroupingExpr(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> Subquery(const ParsedExpr& expr, const Scope& scope);
  Status UseCollationKeys(std::string_view name, std::vector<ExprPtr>& left, Output& output);
  StatusOr<ExprPtr> QuantifiedSubquery(const ParsedExpr& expr, const Scope& scope, Output output);
  StatusOr<ExprPtr> CompareRowWithSubquery(const ParsedExpr& expr, const Scope& scope);
  Status CompareInside(std::string_view name, std::span<const ExprPtr> left, int position, Output& output);

  // bind_ordered_set.cc
  StatusOr<ExprPtr> WithinGroup(const ParsedExpr& expr, const Scope& scope);

  // bind_array.cc
  StatusOr<ExprPtr> RowExpr(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> ArrayExpr(const ParsedExpr& expr, const Scope& scope, Type target);
  StatusOr<ExprPtr> ArrayIndex(const ParsedExpr& subscript, const Scope& scope);
  StatusOr<ExprPtr> SubscriptExpr(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> CompareWithArray(const ParsedExpr& expr, ExprPtr left, ExprPtr right);
  StatusOr<ExprPtr> StoredIn(const ParsedExpr& expr, const ExprPtr& value, std::vector<ExprPtr> elements);
  StatusOr<ExprPtr> AnyArray(const ParsedExpr& expr, const Scope& scope);

  // bind_subscripts.cc
  StatusOr<ExprPtr> JsonSubscript(const ParsedExpr& subscript, const Scope& scope);
  StatusOr<ExprPtr> JsonSubscriptExpr(const ParsedExpr& expr, const ExprPtr& json, const Scope& scope);
  StatusOr<ExprPtr> AssignJsonPart(const ExprPtr& old, const AssignedPart& part, size_t step, const Scope& scope);

  // bind_type.cc
  std::optional<Datum> StoredLabels(const ParsedExpr& cast, Type type) const;
  ExprPtr CallAsField(const ParsedExpr& call, const ExprPtr& row);
  StatusOr<ExprPtr> FieldOfType(const ExprPtr& row, const std::string& name, int position);
  StatusOr<ExprPtr> ColumnOrVariable(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> Call(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> Argument(const ParsedExpr& call, const ParsedExpr& arg, const Scope& scope);
  StatusOr<ExprPtr> PlaceSet(const ParsedExpr& expr, const Scope& scope, ExprPtr out);
  StatusOr<ExprPtr> StoredRow(const ParsedExpr& call, const Scope& scope);
  ExprPtr FieldOfRecord(const ExprPtr& row, size_t number, Type type, int position);

  // bind_parts.cc
  StatusOr<ExprPtr> AssignStep(const ExprPtr& old, Type type, const AssignedPart& part, size_t step,
                               const Scope& scope);
  StatusOr<ExprPtr> AssignField(const ExprPtr& old, Type type, const AssignedPart& part, size_t step,
                                const Scope& scope);
  StatusOr<ExprPtr> AssignElement(const ExprPtr& old, Type type, const AssignedPart& part, size_t step,
                                  const Scope& scope);
  StatusOr<ExprPtr> AssignSlice(const ExprPtr& array, ExprPtr value, std::span<const ParsedStep> steps,
                                const Scope& scope);

  BindContext& context_;
  SubqueryBinder& subqueries_;
  CatalogResolver catalog_;
  CollationResolver collations_;
  TypeCoercer coercer_;
  FunctionResolver functions_;
  ColumnResolver columns_;
  std::map<const ParsedSelect*, std::string> scalar_names_;   // the column names of scalar subqueries
  int last_set_position_ = -1;                                // of the last set-returning call
  std::unordered_map<const ParsedExpr*, ExprPtr> arguments_;  // that ResolveCall has bound for a built-in function
};

}  // namespace orrery::sql
