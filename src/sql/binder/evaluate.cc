#include "orrery/sql/binder/evaluate.h"

#include "absl/container/inlined_vector.h"
#include "orrery/sql/binder/binder.h"
#include "orrery/sql/types/alike.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/field_collations.h"
#include "orrery/sql/types/interruptible_call.h"
#include "orrery/sql/types/record.h"
#include "sql/binder/expr/value_lists.h"

namespace orrery::sql {
namespace {

using Kind = Expr::Kind;
using Args = absl::InlinedVector<Datum, 3>;

// A leaf's value lives as long as the row, the parameters or the plan; anything else is a temporary.
bool IsLeaf(const Expr& e) {
  return e.kind == Kind::kConstant || e.kind == Kind::kParameter || e.kind == Kind::kSlot || e.kind == Kind::kVariable;
}

// If `e` is ROW(…) or a whole row, adds the collations of its fields to its value.
void AddFieldCollations(const Expr& e, Datum& record) {
  if (record.is_null() || (e.function != &RecordConstructor() && e.function != &WholeRow())) return;
  absl::InlinedVector<uint32_t, 8> collations;
  for (size_t i = e.function == &WholeRow() ? 1 : 0; i < e.args.size(); ++i)
    collations.push_back(e.args[i]->type.collation);
  record = WithFieldCollations(record, collations);
}

Status CallFunction(const Expr& e, const Function& function, ScalarEnv& env, std::span<const Datum> args, Datum* out) {
  if (function.strict) {
    for (const Datum& arg : args) {
      if (arg.is_null()) {
        *out = Datum::Null();
        return OkStatus();
      }
    }
  }
  if (function.needs_argument_types) [[unlikely]] {
    absl::InlinedVector<Oid, 4> types;
    for (const ExprPtr& arg : e.args) types.push_back(arg->type.oid);
    env.eval.argument_types = std::span<const Oid>(types.data(), types.size());
    Status status = CallInterruptibly(function, env.eval, args, out);
    env.eval.argument_types = {};
    if (!e.value.is_null() && status.ok() && !out->is_null()) *out = WithFieldNames(*out, e.value);
    if (e.type.oid == oid::kRecord && status.ok()) AddFieldCollations(e, *out);
    return status;
  }
  return CallInterruptibly(function, env.eval, args, out);
}

// Null if `e` must be evaluated.
const Datum* LeafValue(const Expr& e, const ScalarEnv& env, std::span<const Datum> row) {
  if (e.kind == Kind::kConstant) return &e.value;
  if (e.kind == Kind::kSlot && e.index < row.size()) return &row[e.index];
  return e.kind == Kind::kParameter && e.index < env.parameters.size() ? &env.parameters[e.index] : nullptr;
}

[[gnu::always_inline]] inline Status EvaluateCall(const Expr& e, ScalarEnv& env, std::span<const Datum> row,
                                                  std::span<Datum> args, Datum* out) {
  bool temporaries = false;
  for (size_t i = 0; i < e.args.size(); ++i) {
    if (const Datum* const value = LeafValue(*e.args[i], env, row)) {
      args[i] = *value;
      continue;
    }
    RETURN_IF_ERROR(Evaluate(*e.args[i], env, row, &args[i]));
    temporaries = temporaries || !IsLeaf(*e.args[i]);
  }
  RETURN_IF_ERROR(CallFunction(e, *e.function, env, std::span<const Datum>(args.data(), args.size()), out));
  if (temporaries && out->borrows()) *out = out->Owned();
  return OkStatus();
}

Status EvaluateFunction(const Expr& e, ScalarEnv& env, std::span<const Datum> row, Datum* out) {
  if (e.args.size() <= 2) {  // setting up a vector would cost more than most operators
    Datum args[2];
    return EvaluateCall(e, env, row, {args, e.args.size()}, out);
  }
  Args args(e.args.size());
  return EvaluateCall(e, env, row, {args.data(), args.size()}, out);
}

// Equality by `function` with SQL's NULL rule: nullopt for unknown.
StatusOr<std::optional<bool>> Equal(const Expr& e, ScalarEnv& env, const Datum& a, const Datum& b) {
  if (a.is_null() || b.is_null()) return std::optional<bool>();
  Datum args[2] = {a, b};
  Datum result;
  RETURN_IF_ERROR(CallEquality(*e.function, e.args[0]->type.oid, env.eval, args, &result));
  if (result.is_null()) return std::optional<bool>();
  return std::optional<bool>(result.as_bool());
}

// AND and OR: `decisive` is the value that settles it. PostgreSQL stops at the first decisive argument.
Status EvaluateLogic(const Expr& e, ScalarEnv& env, std::span<const Datum> row, bool decisive, Datum* out) {
  bool unknown = false;
  for (const ExprPtr& arg : e.args) {
    Datum value;
    RETURN_IF_ERROR(Evaluate(*arg, env, row, &value));
    if (value.is_null()) {
      unknown = true;
    } else if (value.as_bool() == decisive) {
      *out = Datum::Bool(decisive);
      return OkStatus();
    }
  }
  *out = unknown ? Datum::Null() : Datum::Bool(!decisive);
  return OkStatus();
}

// Lists shorter than this are compared faster than hashed.
constexpr size_t kShortList = 8;

// Whether the list of `e` was the same for all rows, and could answer by hash.
StatusOr<bool> AnswerByHash(const Expr& e, ScalarEnv& env, const Datum& value, Datum* out) {
  if (env.is_single_use) return false;
  if (env.lists == nullptr) env.lists = std::make_shared<ValueLists>();
  return env.lists->Answer(e, env, value, out);
}

Status EvaluateIn(const Expr& e, ScalarEnv& env, std::span<const Datum> row, Datum* out) {
  Datum needle;
  RETURN_IF_ERROR(Evaluate(*e.args[0], env, row, &needle));
  if (e.args.size() > kShortList) {
    ASSIGN_OR_RETURN(const bool answered, AnswerByHash(e, env, needle, out));
    if (answered) return OkStatus();
  }
  bool unknown = needle.is_null() && e.args.size() > 1;
  for (size_t i = 1; i < e.args.size() && !needle.is_null(); ++i) {
    Datum candidate;
    RETURN_IF_ERROR(Evaluate(*e.args[i], env, row, &candidate));
    ASSIGN_OR_RETURN(std::optional<bool> equal, Equal(e, env, needle, candidate));
    if (equal.value_or(false)) {
      *out = Datum::Bool(!e.negated);
      return OkStatus();
    }
    unknown = unknown || !equal;
  }
  *out = unknown ? Datum::Null() : Datum::Bool(e.negated);
  return OkStatus();
}

// x op ANY (array) and, negated, x op ALL (array).
Status EvaluateAnyArray(const Expr& e, ScalarEnv& env, std::span<const Datum> row, Datum* out) {
  Datum args[2], array;
  RETURN_IF_ERROR(Evaluate(*e.args[0], env, row, &args[0]));
  ASSIGN_OR_RETURN(const bool answered, AnswerByHash(e, env, args[0], out));
  if (answered) return OkStatus();
  RETURN_IF_ERROR(Evaluate(*e.args[1], env, row, &array));
  *out = Datum::Null();
  if (array.is_null()) return OkStatus();
  const ArgumentTypes types(env.eval, *e.function, e.args);
  const Array elements = Array::Unpack(array);
  bool unknown = false;
  for (const Datum& element : elements.elements) {
    args[1] = element;
    Datum result;
    if (!e.function->strict || (!args[0].is_null() && !element.is_null())) {
      RETURN_IF_ERROR(CallInterruptibly(*e.function, env.eval, std::span<const Datum>(args, 2), &result));
    }
    if (result.is_null()) {
      unknown = true;
    } else if (result.as_bool() != e.negated) {
      *out = Datum::Bool(!e.negated);
      return OkStatus();
    }
  }
  if (!unknown) *out = Datum::Bool(e.negated);
  return OkStatus();
}

Status EvaluateCase(const Expr& e, ScalarEnv& env, std::span<const Datum> row, Datum* out) {
  for (size_t i = 0; i + 1 < e.args.size(); i += 2) {
    ASSIGN_OR_RETURN(bool taken, IsTrue(*e.args[i], env, row));
    if (taken) return Evaluate(*e.args[i + 1], env, row, out);
  }
  if (e.args.size() % 2 == 0) {
    *out = Datum::Null();
    return OkStatus();
  }
  return Evaluate(*e.args.back(), env, row, out);
}

Status EvaluateExtreme(const Expr& e, ScalarEnv& env, std::span<const Datum> row, Datum* out) {
  *out = Datum::Null();
  for (const ExprPtr& arg : e.args) {
    Datum value;
    RETURN_IF_ERROR(Evaluate(*arg, env, row, &value));
    if (value.is_null()) continue;
    if (!out->is_null()) {
      ASSIGN_OR_RETURN(const std::strong_ordering order, CompareAlike(e.type.oid, *out, value));
      if (e.kind == Kind::kGreatest ? order >= 0 : order <= 0) continue;
    }
    *out = std::move(value);
  }
  return OkStatus();
}

bool FitsInteger(Oid type, int64_t value) {
  switch (type) {
    case oid::kInt2: return value >= INT16_MIN && value <= INT16_MAX;
    case oid::kInt4: return value >= INT32_MIN && value <= INT32_MAX;
    default: return true;
  }
}

bool Test(ParsedExpr::Test test, const Datum& value) {
  bool is_true = !value.is_null() && value.as_bool();
  bool is_false = !value.is_null() && !value.as_bool();
  switch (test) {
    case ParsedExpr::Test::kTrue: return is_true;
    case ParsedExpr::Test::kNotTrue: return !is_true;
    case ParsedExpr::Test::kFalse: return is_false;
    case ParsedExpr::Test::kNotFalse: return !is_false;
    case ParsedExpr::Test::kUnknown: return value.is_null();
    case ParsedExpr::Test::kNotUnknown: return !value.is_null();
  }
  return false;
}

Status EvaluateDistinct(const Expr& e, ScalarEnv& env, std::span<const Datum> row, Datum* out) {
  Datum a, b;
  RETURN_IF_ERROR(Evaluate(*e.args[0], env, row, &a));
  RETURN_IF_ERROR(Evaluate(*e.args[1], env, row, &b));
  bool distinct = a.is_null() != b.is_null();
  if (!a.is_null() && !b.is_null()) {
    ASSIGN_OR_RETURN(std::optional<bool> equal, Equal(e, env, a, b));
    distinct = !equal.value_or(false);
  }
  *out = Datum::Bool(distinct != e.negated);
  return OkStatus();
}

// VerifyPlan has looked at these: what it missed ends the statement, not the node.
Status OutOfRange(std::string_view what, uint32_t index) {
  return InternalError("no " + std::string(what) + " " + std::to_string(index) + " in this row or execution");
}

// The rest of the special forms, apart from the short ones in Evaluate.
Status EvaluateForm(const Expr& e, ScalarEnv& env, std::span<const Datum> row, Datum* out) {
  switch (e.kind) {
    case Kind::kCast: {
      Datum value;
      RETURN_IF_ERROR(Evaluate(*e.args[0], env, row, &value));
      const auto unchecked =
          !env.checks_domains && (e.cast->domain || e.cast->element) ? WithoutDomainChecks(e.cast) : nullptr;
      RETURN_IF_ERROR(EvaluateCast(env.eval, unchecked ? *unchecked : *e.cast, value, out));
      if (out->borrows() && !IsLeaf(*e.args[0])) *out = out->Owned();
      return OkStatus();
    }
    case Kind::kNarrow: {
      RETURN_IF_ERROR(Evaluate(*e.args[0], env, row, out));
      if (!out->is_null() && !FitsInteger(e.type.oid, out->as_int())) *out = Datum::Null();
      return OkStatus();
    }
    case Kind::kCoalesce:
      for (const ExprPtr& arg : e.args) {
        RETURN_IF_ERROR(Evaluate(*arg, env, row, out));
        if (!out->is_null()) return OkStatus();
      }
      return OkStatus();
    case Kind::kNullIf: {
      Datum a, b;
      RETURN_IF_ERROR(Evaluate(*e.args[0], env, row, &a));
      RETURN_IF_ERROR(Evaluate(*e.args[1], env, row, &b));
      ASSIGN_OR_RETURN(std::optional<bool> equal, Equal(e, env, a, b));
      *out = equal.value_or(false) ? Datum::Null() : std::move(a);  // args[2] differs only in its collation
      return OkStatus();
    }
    case Kind::kAnyArray: return EvaluateAnyArray(e, env, row, out);
    case Kind::kSubquery:
      if (env.subplans == nullptr) return InternalError("a subquery where there are no subplans");
      return env.subplans->Evaluate(e, row, out);
    case Kind::kLet: {
      Datum value;
      RETURN_IF_ERROR(Evaluate(*e.args[0], env, row, &value));
      value = value.Owned();
      const Datum* const outer = std::exchange(env.eval.let_value, &value);
      const Status status = Evaluate(*e.args[1], env, row, out);
      env.eval.let_value = outer;
      return status;
    }
    case Kind::kRaise: return e.error;
    default: return InternalError("expression kind has no physical form");
  }
}

}  // namespace

Status Evaluate(const Expr& e, ScalarEnv& env, std::span<const Datum> row, Datum* out) {
  switch (e.kind) {
    case Kind::kConstant: *out = e.value; return OkStatus();
    case Kind::kParameter:
      if (e.index >= env.parameters.size()) [[unlikely]]
        return OutOfRange("parameter", e.index);
      *out = env.parameters[e.index];
      return OkStatus();
    case Kind::kSlot:
      if (e.index >= row.size()) [[unlikely]]
        return OutOfRange("slot", e.index);
      *out = row[e.index];
      return OkStatus();
    case Kind::kVariable:
      if (e.index >= env.variables.size()) [[unlikely]]
        return OutOfRange("variable", e.index);
      *out = env.variables[e.index];
      return OkStatus();
    case Kind::kFunction: return EvaluateFunction(e, env, row, out);
    case Kind::kAnd: return EvaluateLogic(e, env, row, false, out);
    case Kind::kOr: return EvaluateLogic(e, env, row, true, out);
    case Kind::kNot:
      RETURN_IF_ERROR(Evaluate(*e.args[0], env, row, out));
      if (!out->is_null()) *out = Datum::Bool(!out->as_bool());
      return OkStatus();
    case Kind::kIsNull:
      RETURN_IF_ERROR(Evaluate(*e.args[0], env, row, out));
      *out = Datum::Bool(e.index == kTestsFields ? TestFields(*out, e.negated) : out->is_null() != e.negated);
      return OkStatus();
    case Kind::kBooleanTest:
      RETURN_IF_ERROR(Evaluate(*e.args[0], env, row, out));
      *out = Datum::Bool(Test(e.test, *out));
      return OkStatus();
    case Kind::kCase: return EvaluateCase(e, env, row, out);
    case Kind::kGreatest:
    case Kind::kLeast: return EvaluateExtreme(e, env, row, out);
    case Kind::kDistinct: return EvaluateDistinct(e, env, row, out);
    case Kind::kIn: return EvaluateIn(e, env, row, out);
    default: return EvaluateForm(e, env, row, out);
  }
}

StatusOr<bool> IsTrue(const Expr& condition, ScalarEnv& env, std::span<const Datum> row) {
  if (condition.kind == Kind::kAnd) {  // a part that is NULL decides already: the next ones may rely on it
    for (const ExprPtr& conjunct : condition.args) {
      ASSIGN_OR_RETURN(const bool holds, IsTrue(*conjunct, env, row));
      if (!holds) return false;
    }
    return true;
  }
  Datum value;
  RETURN_IF_ERROR(Evaluate(condition, env, row, &value));
  return !value.is_null() && value.as_bool();
}

Status EvaluateExpression(const Expr& expr, EvalContext& context, std::span<const Datum> parameters, Datum* out) {
  ScalarEnv env{.eval = context, .parameters = parameters, .is_single_use = true};
  return Evaluate(expr, env, {}, out);
}

const Function& LetValue() {
  static const Function kFunction = [] {
    Function f;
    f.name = "operand";
    f.volatility = Volatility::kVolatile;
    f.evaluate = [](EvalContext& context, std::span<const Datum>, Datum* out) {
      ORRERY_ASSERT(context.let_value != nullptr, "an operand is read inside its expression");
      *out = *context.let_value;
      return OkStatus();
    };
    return f;
  }();
  return kFunction;
}

StatusOr<Datum> EvaluateConstant(EvalContext& context, const Expr& expr) {
  Datum value;
  RETURN_IF_ERROR(EvaluateExpression(expr, context, {}, &value));
  return value.Owned();
}

}  // namespace orrery::sql
