// TypeCoercer converts bound expressions to other types. It gives literals and parameters of type `unknown` their
// types, adds casts and domain constraints, and folds constants.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string_view>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

class TypeCoercer {
 public:
  enum class Needs : uint8_t { kEquality, kOrder };

  TypeCoercer(BindContext& context, CatalogResolver& catalog, CollationResolver& collations)
      : context_(context), catalog_(catalog), collations_(collations) {}

  StatusOr<ExprPtr> Coerce(const ExprPtr& expr, Type target, CastContext context);
  // `construct`, here and below, names the clause or construct in errors.
  StatusOr<ExprPtr> CoerceBool(const ExprPtr& expr, std::string_view construct);
  // Applies the assignment cast to the column's type.
  StatusOr<ExprPtr> Assign(const ExprPtr& expr, const ColumnDescriptor& column, int position);
  // The same for a stored default or generation expression.
  StatusOr<ExprPtr> AssignStored(const ExprPtr& expr, const ColumnDescriptor& column);
  // Resolves `unknown` to text.
  StatusOr<ExprPtr> KnownType(const ExprPtr& expr);
  Status CoerceOutput(Output& output, std::span<const Type> types, CastContext context, std::string_view construct);
  StatusOr<ExprPtr> CoerceToDomain(const ExprPtr& expr, Oid domain, CastContext context);
  // Adds the constraints of the domains in the expression's type, for a value that has not been checked.
  StatusOr<ExprPtr> Ruled(ExprPtr expr);

  StatusOr<Oid> CommonTypeOf(std::span<const ExprPtr> exprs, std::string_view construct);
  Status CheckConverts(Oid type, Oid common, std::string_view construct, int position) const;
  Status CheckCompares(Oid type, Needs needs, int position) const;

  // Completes a new expression: derives its collation, records the call, and evaluates it if it is constant.
  ExprPtr Fold(ExprPtr expr);

 private:
  // coerce.cc
  StatusOr<ExprPtr> CoerceTo(const ExprPtr& expr, Type target, CastContext context);
  StatusOr<ExprPtr> CoerceUnknown(const ExprPtr& expr, Type target, CastContext context);

  // coerce_domains.cc
  struct Domain {
    std::shared_ptr<const DomainRules> rules;  // null if the domain has no constraints
    std::vector<Oid> calls;                    // the functions in them
  };
  StatusOr<Domain> BindDomain(Oid domain);
  StatusOr<std::shared_ptr<const DomainRules>> RulesOf(Oid domain);
  StatusOr<std::shared_ptr<const CastPath>> RulesWithin(Oid type);
  Status AddRules(CastPath& path);

  BindContext& context_;
  CatalogResolver& catalog_;
  CollationResolver& collations_;
  bool assigns_stored_ = false;
  std::map<Oid, Domain> domains_;
};

}  // namespace orrery::sql
