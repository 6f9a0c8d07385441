// What a domain asks of its values, ready to be evaluated: CastPath::domain. Private to sql/binder.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/binder/expr.h"
#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/user_types.h"

namespace orrery::sql {

// Returns the domain with this OID, or null.
inline const UserType* FindDomain(Oid oid) {
  const UserType* const type = FindUserType(oid);
  return type != nullptr && type->info.oid == oid && type->info.kind == 'd' ? type : nullptr;
}

// Returns the composite type with this OID or underlying this domain, or null.
inline const UserType* FindComposite(Oid oid) {
  const Oid base = BaseTypeOf(oid);
  const UserType* const type = FindUserType(base);
  return type != nullptr && type->info.oid == base && type->info.kind == 'c' ? type : nullptr;
}

class BindContext;

// Binds a domain's CHECK condition with a separate binder, and adds the functions it calls to `calls` (binder.cc).
StatusOr<ExprPtr> BindDomainCheck(BindContext& statement, const ParsedExpr& check, Type base, std::vector<Oid>* calls);

// VALUE in a condition: what EvalContext::checked_value has.
const Function& CheckedValue();

// Whether the function fills fields from text, so that its caller has to check the domains in the result.
bool BuildsUncheckedValues(const Function& function);

// Returns its argument. It is volatile, so the checks inside the argument run even if the query reads no such column.
const Function& AlwaysEvaluated();

// Immutable: plans share it.
class BoundDomain final : public DomainRules {
 public:
  struct Condition {
    std::string name;
    ExprPtr expr;  // over CheckedValue
  };
  // `name` as errors have it; conditions in the order in which they are tested.
  BoundDomain(std::string schema, std::string type, std::string name, bool not_null, std::vector<Condition> conditions)
      : schema_(std::move(schema)),
        type_(std::move(type)),
        name_(std::move(name)),
        not_null_(not_null),
        conditions_(std::move(conditions)) {}

  Status Check(EvalContext& context, const Datum& value) const override;

 private:
  const std::string schema_;
  const std::string type_;
  const std::string name_;
  const bool not_null_;
  const std::vector<Condition> conditions_;
};

}  // namespace orrery::sql
