#include "sql/binder/expr/domain_rules.h"

#include "orrery/base/stack_limit.h"
#include "orrery/sql/binder/binder.h"
#include "orrery/sql/types/soft_errors.h"

namespace orrery::sql {

namespace {

Status ReadChecked(EvalContext& context, std::span<const Datum>, Datum* out) {
  if (context.checked_value == nullptr) return InternalError("VALUE outside of a domain's condition");
  *out = *context.checked_value;
  return OkStatus();
}

}  // namespace

const Function& CheckedValue() {
  static const Function kFunction = [] {
    Function f;
    f.name = "value";
    f.strict = false;
    f.volatility = Volatility::kStable;
    f.evaluate = &ReadChecked;
    return f;
  }();
  return kFunction;
}

const Function& AlwaysEvaluated() {
  static const Function kFunction = [] {
    Function f;
    f.name = "checked";
    f.variadic_any = true;
    f.volatility = Volatility::kVolatile;
    f.evaluate = [](EvalContext&, std::span<const Datum> args, Datum* out) {
      *out = args[0];
      return OkStatus();
    };
    return f;
  }();
  return kFunction;
}

bool BuildsUncheckedValues(const Function& function) {
  if (function.name == "populate_record") return true;  // of hstore
  return function.name.starts_with("json") &&
         (function.name.ends_with("_record") || function.name.ends_with("_recordset"));
}

Status BoundDomain::Check(EvalContext& context, const Datum& value) const {
  const auto fault = [&](std::string_view sqlstate, const std::string& message, const std::string& constraint) {
    ErrorFields fields;
    fields.schema = schema_;
    fields.data_type = type_;
    fields.constraint = constraint;
    return Status(Code::kInvalidArgument, sqlstate, message).WithFields(std::move(fields));
  };
  if (not_null_ && value.is_null()) return fault("23502", "domain " + name_ + " does not allow null values", "");
  // A condition may call for another domain's, and stands among the arguments of a function.
  RETURN_IF_ERROR(CheckStackDepth());
  const Datum* const outer = std::exchange(context.checked_value, &value);
  const std::span<const Oid> types = context.argument_types;
  Status status;
  for (const Condition& condition : conditions_) {
    const auto result = EvaluateConstant(context, *condition.expr);
    if (!result.ok() && !IsSoftError(result.status())) status = result.status();
    else if (!result.ok()) status = result.status().WithPayload(std::make_shared<RaisedByCondition>());
    else if (!result->is_null() && !result->as_bool())
      status = fault("23514", "value for domain " + name_ + " violates check constraint \"" + condition.name + "\"",
                     condition.name);
    if (!status.ok()) break;
  }
  context.checked_value = outer;
  context.argument_types = types;
  return status;
}

}  // namespace orrery::sql
