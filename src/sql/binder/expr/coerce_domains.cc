// Casts to domains, and the constraints of domains inside arrays and composite values.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/stack_limit.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/relation_names.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/domain_rules.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/expr/type_coercer.h"

namespace orrery::sql {

StatusOr<TypeCoercer::Domain> TypeCoercer::BindDomain(Oid domain) {
  Domain out;
  const UserType* const made = FindDomain(domain);
  ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
  bool not_null = false;
  std::vector<BoundDomain::Condition> conditions;
  for (Oid level = domain; made != nullptr && level >= kFirstUserOid;) {
    const TypeDescriptor* const descriptor = access->FindType(DescriptorId(level));
    if (descriptor == nullptr || descriptor->kind != UserTypeKind::kDomain) break;
    not_null = not_null || descriptor->not_null;
    std::vector<BoundDomain::Condition> own;
    for (const DomainCheck& check : descriptor->checks) {
      ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(check.sql));
      ASSIGN_OR_RETURN(ExprPtr condition,
                       BindDomainCheck(context_, *parsed, {descriptor->base, descriptor->base_typmod}, &out.calls));
      own.push_back({check.name, std::move(condition)});
    }
    std::sort(own.begin(), own.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
    conditions.insert(conditions.begin(), own.begin(), own.end());  // base domains come first
    level = descriptor->base;
  }
  const std::string name = TypeNameOnPath(domain, context_.options().catalog.SearchPath());
  if (not_null || !conditions.empty())
    out.rules = std::make_shared<BoundDomain>(made->schema, made->name, name, not_null, std::move(conditions));
  return out;
}

StatusOr<std::shared_ptr<const DomainRules>> TypeCoercer::RulesOf(Oid domain) {
  auto known = domains_.find(domain);
  if (known == domains_.end()) {
    ASSIGN_OR_RETURN(Domain bound, BindDomain(domain));
    known = domains_.emplace(domain, std::move(bound)).first;
  }
  // Every use asks for EXECUTE, because the first may be in a part of the statement that does not run.
  for (const Oid function : known->second.calls) context_.required().Call(function);
  return known->second.rules;
}

StatusOr<ExprPtr> TypeCoercer::CoerceToDomain(const ExprPtr& expr, Oid domain, CastContext context) {
  const UserType* const made = FindDomain(domain);
  // A parameter without a type gets the domain, whose input refuses a value that an explicit cast would truncate.
  const bool is_open = expr->kind == Expr::Kind::kParameter && expr->type.oid == oid::kUnknown &&
                       context_.parameters()[expr->index] == oid::kUnknown;
  ASSIGN_OR_RETURN(const ExprPtr value, Coerce(expr, made->base, context));
  if (is_open) context_.parameters()[expr->index] = domain;
  CastPath path{.source = made->base.oid, .target = {made->base.oid, -1}, .domain_type = domain, .context = context};
  ASSIGN_OR_RETURN(path.domain, RulesOf(domain));
  const auto out = std::make_shared<Expr>(*CastExpr(value, std::move(path)));
  ASSIGN_OR_RETURN(const Oid collation, catalog_.CollationOf({domain}));
  if (collation != 0) out->type.collation = collation;
  return ExprPtr(out);
}

// Returns the constraints of the domains inside a value as a cast of the type to itself, or null if there are none.
StatusOr<std::shared_ptr<const CastPath>> TypeCoercer::RulesWithin(Oid type) {
  RETURN_IF_ERROR(CheckStackDepth());
  auto path = std::make_shared<CastPath>(CastPath{.source = type, .target = {type, -1}});
  if (type < kFirstUserOid) return std::shared_ptr<const CastPath>();
  if (FindDomain(type) != nullptr) {
    path->source = BaseTypeOf(type);
    path->target = {path->source, -1};
    ASSIGN_OR_RETURN(const auto within, RulesWithin(path->source));
    if (within) *path = *within;
    path->domain_type = type;
    ASSIGN_OR_RETURN(path->domain, RulesOf(type));
    return path->domain || within ? path : std::shared_ptr<const CastPath>();
  }
  if (const Oid element = ElementTypeOf(type); element != oid::kInvalid) {
    path->method = CastPath::Method::kArray;
    ASSIGN_OR_RETURN(path->element, RulesWithin(element));
    return path->element ? path : std::shared_ptr<const CastPath>();
  }
  const UserType* const composite = FindComposite(type);
  if (composite == nullptr) return std::shared_ptr<const CastPath>();
  path->method = CastPath::Method::kRecord;
  bool has_rules = false;
  for (const UserType::Field& field : composite->fields) {
    std::shared_ptr<const CastPath> inner;
    if (!field.dropped) {
      ASSIGN_OR_RETURN(inner, RulesWithin(field.type.oid));
    }
    has_rules = has_rules || inner;
    if (!inner) inner = std::make_shared<CastPath>(CastPath{.source = field.type.oid, .target = {field.type.oid, -1}});
    path->fields.push_back(std::move(inner));
  }
  return has_rules ? path : std::shared_ptr<const CastPath>();
}

StatusOr<ExprPtr> TypeCoercer::Ruled(ExprPtr expr) {
  if (expr->type.oid < kFirstUserOid) return expr;
  context_.MarkNamesTypes();
  ASSIGN_OR_RETURN(const auto rules, RulesWithin(expr->type.oid));
  return rules ? CastExpr(std::move(expr), *rules) : expr;
}

// Adds the constraints for elements and fields that are cast to a domain.
Status TypeCoercer::AddRules(CastPath& path) {
  if (path.domain_type != 0 && !path.domain) {
    ASSIGN_OR_RETURN(path.domain, RulesOf(path.domain_type));
  }
  if (path.method == CastPath::Method::kText ||
      path.method == CastPath::Method::kRow) {  // input functions do not check domains
    ASSIGN_OR_RETURN(path.element, RulesWithin(path.target.oid));
    return OkStatus();
  }
  if (!path.element) return OkStatus();
  auto element = std::make_shared<CastPath>(*path.element);
  RETURN_IF_ERROR(AddRules(*element));
  path.element = std::move(element);
  return OkStatus();
}

}  // namespace orrery::sql
