// Expressions as SQL text, in the manner of PostgreSQL's ruleutils.c: what EXPLAIN shows and descriptors keep.
#include "orrery/sql/binder/expr.h"
#include "orrery/sql/catalog/routine_calls.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/call_syntax.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/constant_text.h"
#include "orrery/sql/types/name_byte.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/special_form.h"
#include "orrery/sql/types/user_types.h"
#include "sql/binder/expr/constant_evaluation.h"
#include "sql/binder/expr/keyword_calls.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {

namespace {

std::string QuoteLiteral(std::string_view text) {
  std::string out = "'";
  for (const char c : text) {
    if (c == '\'') out.push_back('\'');
    out.push_back(c);
  }
  return out + "'";
}

std::string ConstantSql(const Expr& expr) {
  const Oid type = expr.type.oid;
  if (expr.value.is_null()) return "NULL::" + FormatType(expr.type);
  const std::string text = ConstantText(type, expr.value);
  if (type == oid::kBool) return expr.value.as_bool() ? "true" : "false";
  const bool digits = text.find_first_not_of("0123456789.") == std::string::npos;
  if (type == oid::kInt4 && digits) return text;
  if (type == oid::kNumeric && digits && text.find('.') != std::string::npos) return text;
  return QuoteLiteral(text) + "::" + FormatType(expr.type);
}

std::string List(const std::vector<ExprPtr>& args, size_t from = 0) {
  std::string out;
  for (size_t i = from; i < args.size(); ++i) out += (i > from ? ", " : "") + ExprToSql(*args[i]);
  return out;
}

std::string Joined(const std::vector<ExprPtr>& args, std::string_view word) {
  std::string out = "(";
  for (size_t i = 0; i < args.size(); ++i) {
    if (i > 0) out.append(" ").append(word).append(" ");
    out += ExprToSql(*args[i]);
  }
  return out + ")";
}

std::string BracketSql(const Expr& expr) {
  const bool slice = expr.function == &ArraySlice();
  std::string out = "(" + ExprToSql(*expr.args[0]) + ")";
  for (size_t i = 1; i < expr.args.size(); i += slice ? 2 : 1) {
    out += "[" + ExprToSql(*expr.args[i]) + (slice ? ":" + ExprToSql(*expr.args[i + 1]) : "") + "]";
  }
  return out;
}

// (row).field of a composite type; empty for others.
std::string FieldSql(const Expr& expr) {
  if (expr.function != &RecordField() || !IsConstant(*expr.args[1])) return "";
  const UserType* const type = FindUserType(BaseTypeOf(expr.args[0]->type.oid));
  const auto position = size_t(expr.args[1]->value.as_int());
  if (type == nullptr || position >= type->fields.size()) return "";
  return "(" + ExprToSql(*expr.args[0]) + ")." + QuoteIdentifier(type->fields[position].name);
}

std::string KeywordCallSql(const Expr& expr) {
  std::string out;
  for (const char c : KeywordFormOf(expr))
    out += c >= '0' && c <= '9' ? ExprToSql(*expr.args[size_t(c - '0')]) : std::string(1, c);
  return out;
}

class BoundFormText final : public FormOutput {
 public:
  BoundFormText(const Expr& call, std::string_view type)
      : call_(call), type_(type), form_(SpecialForm::Decode(call.args.back()->value.as_bytes())) {}

  std::string Write() && {
    WriteForm(form_, *this);
    return std::move(out_);
  }

 private:
  void Text(std::string_view text) override { out_ += text; }
  void Name(std::string_view identifier) override { out_ += QuoteIdentifier(identifier); }
  void ResultType() override { out_ += type_; }
  bool ReturnsString() const override { return IsStringType(call_.type.oid); }
  void Argument(size_t index) override {
    const Expr& arg = *call_.args[index];
    const bool is_bare = arg.type.oid == oid::kUnknown || form_.arguments[index].role == FormRole::kPath;
    if (!is_bare || !IsConstant(arg)) out_ += ExprToSql(arg);
    else out_ += arg.value.is_null() ? "NULL" : QuoteLiteral(arg.value.as_bytes());
  }

  const Expr& call_;
  const std::string_view type_;
  const SpecialForm form_;
  std::string out_;
};

std::string FunctionSql(const Expr& expr) {
  if (IsFormFunction(expr.function)) return FormSql(expr, FormatType(expr.type));
  if (expr.name == kKeywordCall && !KeywordFormOf(expr).empty()) return KeywordCallSql(expr);
  if (expr.name == "AT TIME ZONE" && expr.args.size() == 1) return "(" + ExprToSql(*expr.args[0]) + " AT LOCAL)";
  if (expr.name == "AT TIME ZONE")
    return "(" + ExprToSql(*expr.args[1]) + " AT TIME ZONE " + ExprToSql(*expr.args[0]) + ")";
  if (expr.name == "EXTRACT" && IsConstant(*expr.args[0]) && !expr.args[0]->value.is_null())
    return "EXTRACT(" + std::string(expr.args[0]->value.as_bytes()) + " FROM " + ExprToSql(*expr.args[1]) + ")";
  if (!expr.name.empty() && expr.args.empty()) return expr.name;
  if (expr.op && expr.args.size() == 1)
    return "(" + std::string(expr.op->name) + " " + ExprToSql(*expr.args[0]) + ")";
  if (expr.op)
    return "(" + ExprToSql(*expr.args[0]) + " " + std::string(expr.op->name) + " " + ExprToSql(*expr.args[1]) + ")";
  if (const CallSyntax* const form = FindCallSyntax(expr.function->name); form && expr.function->oid < kFirstUserOid)
    return std::string(form->before) + List(expr.args) + std::string(form->after);
  if (expr.function == &ArrayConstructor()) return "ARRAY[" + List(expr.args) + "]";
  if (expr.function == &ArraySubscript() || expr.function == &ArraySlice() || expr.function == &NameByte() ||
      expr.function == &PointCoordinate())
    return BracketSql(expr);
  if (std::string field = FieldSql(expr); !field.empty()) return field;
  const std::vector<Oid>& declared = expr.function->arguments;
  const RoutineCall* const call = expr.function->evaluate.routine();
  const bool is_variadic = call == nullptr ? expr.function->variadic_any
                                           : expr.args.size() == declared.size() &&
                                                 std::ranges::count(call->routine->parameters, ParameterMode::kVariadic,
                                                                    &RoutineParameter::mode) > 0;
  if (!is_variadic || declared.empty() || declared.back() == oid::kAny)
    return QuoteIdentifier(expr.function->name) + "(" + List(expr.args) + ")";
  std::string out = QuoteIdentifier(expr.function->name) + "(";
  for (size_t i = 0; i + 1 < expr.args.size(); ++i) out += ExprToSql(*expr.args[i]) + ", ";
  return out + "VARIADIC " + ExprToSql(*expr.args.back()) + ")";
}

bool IsBinaryOperator(const Expr& expr) { return expr.op != nullptr && expr.args.size() == 2; }

// Written out, (a, b) < (c, d) would evaluate a and c twice. Empty if the expression no longer has that shape.
std::string RowOrderSql(const Expr& expr) {
  std::vector<ExprPtr> left, right;
  for (const Expr* rest = &expr;; rest = rest->args[1]->args[1].get()) {
    const Expr& first = IsRowOrder(*rest) ? *rest->args[0] : *rest;
    if (!IsBinaryOperator(first)) return "";
    left.push_back(first.args[0]);
    right.push_back(first.args[1]);
    if (&first == rest) return "(ROW(" + List(left) + ") " + std::string(first.op->name) + " ROW(" + List(right) + "))";
    if (rest->args.size() != 2 || rest->args[1]->args.size() != 2) return "";
  }
}

std::string OrSql(const Expr& expr) {
  const std::string rows = IsRowOrder(expr) && HasSideEffects(expr) ? RowOrderSql(expr) : "";
  return rows.empty() ? Joined(expr.args, "OR") : rows;
}

// The x of CASE x WHEN …, if it must be evaluated only once; otherwise empty.
std::string SharedOperandSql(const Expr& expr) {
  std::string shortest;  // the others have casts, which binding adds again
  for (size_t i = 0; expr.index == kSharesOperand && i + 1 < expr.args.size(); i += 2) {
    if (!IsBinaryOperator(*expr.args[i])) return "";
    const std::string operand = ExprToSql(*expr.args[i]->args[0]);
    if (i == 0 || operand.size() < shortest.size()) shortest = operand;
  }
  return shortest;
}

std::string CaseSql(const Expr& expr) {
  const std::string operand = SharedOperandSql(expr);
  std::string out = operand.empty() ? "CASE" : "CASE " + operand;
  for (size_t i = 0; i + 1 < expr.args.size(); i += 2) {
    const Expr& when = operand.empty() ? *expr.args[i] : *expr.args[i]->args[1];
    out += " WHEN " + ExprToSql(when) + " THEN " + ExprToSql(*expr.args[i + 1]);
  }
  return out + " ELSE " + ExprToSql(*expr.args.back()) + " END";
}

std::string TestSql(const Expr& expr) {
  static constexpr const char* kTests[] = {" IS TRUE)", " IS NOT TRUE)", " IS FALSE)",
                                           " IS NOT FALSE)", " IS UNKNOWN)", " IS NOT UNKNOWN)"};
  return "(" + ExprToSql(*expr.args[0]) + kTests[int(expr.test)];
}

}  // namespace

std::string FormSql(const Expr& call, std::string_view type) { return BoundFormText(call, type).Write(); }

std::string ExprToSql(const Expr& expr) {
  using Kind = Expr::Kind;
  switch (expr.kind) {
    case Kind::kConstant: return ConstantSql(expr);
    case Kind::kParameter:
    case Kind::kVariable: return "$" + std::to_string(expr.index + (expr.kind == Kind::kParameter));
    case Kind::kColumn:
    case Kind::kSlot: {
      if (expr.name.empty()) return "?column?";
      return (expr.qualifier.empty() ? "" : QuoteIdentifier(expr.qualifier) + ".") + QuoteIdentifier(expr.name);
    }
    case Kind::kFunction: return FunctionSql(expr);
    case Kind::kCast:
      if (!expr.name.empty()) return expr.name;
      if (IsCollated(expr.type.oid)) return ExprToSql(*expr.args[0]);
      if ((expr.cast->target.collation & kExplicitCollation) != 0) {
        const Collation* const collation = FindCollation(expr.cast->target.collation & ~kExplicitCollation);
        return "(" + ExprToSql(*expr.args[0]) + " COLLATE \"" + (collation ? collation->name : "") + "\")";
      }
      if (expr.cast->context == CastContext::kImplicit && expr.cast->target.typmod < 0 &&
          expr.cast->method == CastPath::Method::kFunction)
        return ExprToSql(*expr.args[0]);
      return "(" + ExprToSql(*expr.args[0]) + ")::" + FormatType(expr.type);
    case Kind::kNarrow: return ExprToSql(*expr.args[0]);
    case Kind::kAnd: return Joined(expr.args, "AND");
    case Kind::kOr: return OrSql(expr);
    case Kind::kNot: return "(NOT " + ExprToSql(*expr.args[0]) + ")";
    case Kind::kIsNull: return "(" + ExprToSql(*expr.args[0]) + (expr.negated ? " IS NOT NULL)" : " IS NULL)");
    case Kind::kBooleanTest: return TestSql(expr);
    case Kind::kCase: return CaseSql(expr);
    case Kind::kCoalesce: return "COALESCE(" + List(expr.args) + ")";
    case Kind::kLet: return "(" + ExprToSql(*expr.args[1]) + " WITH operand() = " + ExprToSql(*expr.args[0]) + ")";
    case Kind::kNullIf: return "NULLIF(" + ExprToSql(*expr.args[0]) + ", " + ExprToSql(*expr.args[1]) + ")";
    case Kind::kGreatest: return "GREATEST(" + List(expr.args) + ")";
    case Kind::kLeast: return "LEAST(" + List(expr.args) + ")";
    case Kind::kDistinct:
      return (expr.negated ? "(NOT (" : "(") + ExprToSql(*expr.args[0]) + " IS DISTINCT FROM " +
             ExprToSql(*expr.args[1]) + (expr.negated ? "))" : ")");
    case Kind::kIn:
      return "(" + ExprToSql(*expr.args[0]) + (expr.negated ? " <> ALL (ARRAY[" : " = ANY (ARRAY[") +
             List(expr.args, 1) + "]))";
    case Kind::kAnyArray:
      return "(" + ExprToSql(*expr.args[0]) + " " + std::string(expr.op->name) + (expr.negated ? " ALL (" : " ANY (") +
             ExprToSql(*expr.args[1]) + "))";
    case Kind::kSubquery: return "(SubPlan " + std::to_string(expr.index + 1) + ")";
    case Kind::kRaise: return "(unsupported)";
    case Kind::kSet: return expr.name + "(" + List(expr.args) + ")";
  }
  return "?";
}

}  // namespace orrery::sql
