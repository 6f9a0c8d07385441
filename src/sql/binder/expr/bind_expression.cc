// Expressions: dispatch, literals, and the constructs that are not functions.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/stack_limit.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/overloads.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/constant_evaluation.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/repeated_operands.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_notes.h"

namespace orrery::sql {

// Whether the construct gives an untyped literal the type of its other operands. `expr` may be null.
static bool InfersOperandTypes(const ParsedExpr* expr) {
  using enum ParsedExpr::Kind;
  constexpr ParsedExpr::Kind kKinds[] = {kOperator, kAnyArray, kIn,    kBetween, kDistinctFrom,
                                         kCoalesce, kGreatest, kLeast, kNullIf,  kCase};
  return expr != nullptr && std::ranges::count(kKinds, expr->kind) > 0;
}

// A value that derives no collation from its arguments has that of its domain.
static StatusOr<ExprPtr> WithDomainCollation(CatalogResolver& catalog, ExprPtr expr) {
  const auto is_collatable = [](const ExprPtr& e) { return e && IsCollatable(e->type.oid); };
  const bool is_derived = expr->kind == Expr::Kind::kColumn || expr->kind == Expr::Kind::kSubquery ||
                          (expr->kind != Expr::Kind::kCast && std::ranges::any_of(expr->args, is_collatable));
  if (expr->type.collation != 0 || !is_collatable(expr) || is_derived) return expr;
  ASSIGN_OR_RETURN(const Oid collation, catalog.CollationOf(expr->type));
  if (collation == 0) return expr;
  const auto out = std::make_shared<Expr>(*expr);
  out->type.collation = collation;
  return ExprPtr(out);
}

StatusOr<ExprPtr> ExpressionBinder::Bind(const ParsedExpr& expr, const Scope& scope) {
  RETURN_IF_ERROR(CheckStackDepth());
  if (!arguments_.empty()) {
    if (auto known = arguments_.extract(&expr)) return std::move(known.mapped());
  }
  const ParsedExpr* const outer = std::exchange(context_.nesting().expr, &expr);
  StatusOr<ExprPtr> result = BindKind(expr, scope);
  context_.nesting().expr = outer;
  ASSIGN_OR_RETURN(ExprPtr bound, std::move(result));
  RETURN_IF_ERROR(CheckRepetition(expr, *bound));
  if (expr.kind == ParsedExpr::Kind::kCollate && !InfersOperandTypes(outer)) {
    ASSIGN_OR_RETURN(bound, coercer_.KnownType(bound));
  }
  if (bound->type.oid >= kFirstUserOid) {
    ASSIGN_OR_RETURN(bound, WithDomainCollation(catalog_, std::move(bound)));
  }
  if (collations_.has_fault()) [[unlikely]]
    return collations_.TakeFault();
  const int begin = BeginningOf(*bound);
  bound = BeginningAt(std::move(bound), begin >= 0 ? begin : expr.position);
  if (context_.mode().notes) context_.mode().notes->Bound(expr, bound, scope);
  return bound;
}

// Whether an enclosing query computes aggregates or window functions, whose arguments may come from a subquery's text.
static bool HasHoistedCalls(const Scope& scope) {
  for (const Scope* level = &scope; level; level = level->parent)
    if (level->query && !(level->query->aggregates.empty() && level->query->window_calls.empty())) return true;
  return false;
}

StatusOr<ExprPtr> ExpressionBinder::BindKind(const ParsedExpr& expr, const Scope& scope) {
  using Kind = ParsedExpr::Kind;
  switch (expr.kind) {
    case Kind::kNull:
    case Kind::kBoolean:
    case Kind::kInteger:
    case Kind::kDecimal:
    case Kind::kString: return Literal(expr);
    case Kind::kParameter: return Parameter(expr);
    case Kind::kColumn: return ColumnOrVariable(expr, scope);
    case Kind::kOperator: return Operator(expr, scope);
    case Kind::kFunction: return expr.names[0] == kTypesByOid ? StoredRow(expr, scope) : Call(expr, scope);
    case Kind::kCast: return Cast(expr, scope);
    case Kind::kAnd:
    case Kind::kOr:
    case Kind::kNot: return Logical(expr, scope);
    case Kind::kIsNull:
    case Kind::kIsNotNull:
    case Kind::kBooleanTest: return Test(expr, scope);
    case Kind::kCase: return Case(expr, scope);
    case Kind::kCoalesce: return Common(expr, scope, Expr::Kind::kCoalesce, "COALESCE");
    case Kind::kGreatest: return Common(expr, scope, Expr::Kind::kGreatest, "GREATEST");
    case Kind::kLeast: return Common(expr, scope, Expr::Kind::kLeast, "LEAST");
    case Kind::kNullIf: return NullIf(expr, scope);
    case Kind::kIn: return In(expr, scope);
    case Kind::kBetween: return Between(expr, scope);
    case Kind::kDistinctFrom: return DistinctFrom(expr, scope);
    case Kind::kSubquery: {
      const size_t mentions = context_.required().mention_count();
      ASSIGN_OR_RETURN(ExprPtr bound, Subquery(expr, scope));
      if (bound->query && context_.nesting().sets == 0 && !HasHoistedCalls(scope))
        context_.required().NoteSubquery(bound->query, mentions);
      return bound;
    }
    case Kind::kAnyArray: return AnyArray(expr, scope);
    case Kind::kKeyword: return Keyword(expr);
    case Kind::kCollate: return CollateExpr(expr, scope);
    case Kind::kRow: return RowExpr(expr, scope);
    case Kind::kGrouping: return GroupingExpr(expr, scope);
    case Kind::kArray: return ArrayExpr(expr, scope, {});
    case Kind::kSubscript: return SubscriptExpr(expr, scope);
    case Kind::kField: return Field(expr, scope);
    case Kind::kStar:
      for (const Scope* level = &scope; level && !expr.names.empty(); level = level->parent)
        for (const ScopeTable& table : level->tables)
          if (table.alias == expr.names.back() && table.access == Reach::kOpen)
            return columns_.WholeRowOf(table, *level, expr.position);
      if (auto row = Variable(expr.names, expr.position); !row.ok() || *row) return row;
      return context_.Error("42601", "row expansion via \"*\" is not supported here", expr.position);
    case Kind::kDefault: return context_.Error("42601", "DEFAULT is not allowed in this context", expr.position);
  }
  return InternalError("unknown kind of expression");
}

StatusOr<ExprPtr> ExpressionBinder::Literal(const ParsedExpr& expr) {
  auto out = New(Expr::Kind::kConstant, {oid::kUnknown}, expr.position);
  switch (expr.kind) {
    case ParsedExpr::Kind::kBoolean:
      out->type = {oid::kBool};
      out->value = Datum::Bool(expr.integer != 0);
      break;
    case ParsedExpr::Kind::kInteger:
      out->type = {oid::kInt4};
      out->value = Datum::Int(expr.integer);
      break;
    case ParsedExpr::Kind::kDecimal: {
      // The grammar takes a minus sign into the number: -2147483648 comes this way, and is an integer.
      const bool digits =
          expr.text.find_first_not_of("0123456789", expr.text.starts_with('-') ? 1 : 0) == std::string::npos;
      if (digits && expr.text.size() < 21) {
        auto big = ParseText({oid::kInt8}, expr.text, context_.options().format);
        if (big.ok()) {
          const int64_t number = big->as_int();
          out->type = {number == int32_t(number) ? oid::kInt4 : oid::kInt8};
          out->value = std::move(*big);
          break;
        }
      }
      auto value = ParseText({oid::kNumeric}, expr.text, context_.options().format);
      if (!value.ok()) return context_.At(value.status(), expr.position);
      out->type = {oid::kNumeric};
      out->value = std::move(*value);
      break;
    }
    case ParsedExpr::Kind::kString:
      if (Status valid = CheckText(expr.text); !valid.ok()) return context_.At(valid, expr.position);
      out->value = Datum::Bytes(expr.text);
      if (!expr.type.empty()) return coercer_.Coerce(std::move(out), {oid::kBit}, CastContext::kExplicit);
      break;
    default: break;  // NULL
  }
  return ExprPtr(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::Parameter(const ParsedExpr& expr) {
  const size_t index = size_t(expr.integer - 1);
  const bool is_variable = expr.in_routine && context_.variables() != nullptr;
  if (is_variable) {
    if (auto value = Variable(std::vector{"$" + std::to_string(expr.integer)}, expr.position); !value.ok() || *value)
      return value;
  }
  if (is_variable || index >= context_.parameters().size())
    return context_.Error("42P02", "there is no parameter $" + std::to_string(expr.integer), expr.position);
  auto out = New(Expr::Kind::kParameter, {context_.parameters()[index]}, expr.position);
  out->index = uint32_t(index);
  ASSIGN_OR_RETURN(ExprPtr checked, coercer_.Ruled(out));
  // The server passes stored keys. The checks of their domains would run as the owner of another table.
  return context_.options().role == 0 ? ExprPtr(std::move(out)) : checked;
}

// (t).a is t.a, unless a column t comes first.
StatusOr<ExprPtr> ExpressionBinder::Field(const ParsedExpr& expr, const Scope& scope) {
  const ParsedExpr& of = *expr.args[0];
  const bool is_star = of.kind == ParsedExpr::Kind::kStar && of.args.empty();  // (t.*).a
  if ((is_star || of.kind == ParsedExpr::Kind::kColumn) && of.names.size() == 1 && !ParsePartName(expr.text)) {
    const std::string& name = of.names[0];
    for (const Scope* level = &scope; level; level = level->parent) {
      const auto is_column = [&](const ScopeColumn& column) {
        return !column.merged && column.name == name && column.access != Reach::kHidden;
      };
      if (!is_star && std::any_of(level->columns.begin(), level->columns.end(), is_column)) break;
      const auto is_table = [&](const ScopeTable& table) {
        return table.alias == name && table.access != Reach::kHidden;
      };
      if (std::none_of(level->tables.begin(), level->tables.end(), is_table)) continue;
      ParsedExpr column(ParsedExpr::Kind::kColumn, expr.position);
      column.names = {name, expr.text};
      return columns_.Column(column, scope);
    }
  }
  ASSIGN_OR_RETURN(const ExprPtr row, Bind(of, scope));
  if (row->type.oid != oid::kRecord && RepresentedAs(row->type.oid) == oid::kRecord)
    return FieldOfType(row, expr.text, expr.position);
  if (RepresentedAs(row->type.oid) != oid::kRecord) return FieldOfScalar(row, expr);
  if (row->type.typmod >= 0 && (expr.text == "x" || expr.text == "n")) {  // of _pg_expandarray
    const size_t number = expr.text == "x" ? 0 : 1;
    return FieldOfRecord(row, number, {number == 0 ? Oid(row->type.typmod) : oid::kInt4}, expr.position);
  }
  const std::vector<RowColumn> columns = columns_.ColumnsOfRow(*row);
  for (size_t i = 0; i < columns.size(); ++i)
    if (columns[i].name == expr.text) return FieldOfRecord(row, i, columns[i].type, expr.position);
  if (columns.empty()) return context_.At(UnsupportedError("composite values"), expr.position);
  return context_.Error("42703", "could not identify column \"" + expr.text + "\" in record data type", expr.position);
}

// (value).name is name(value), if there is such a function.
StatusOr<ExprPtr> ExpressionBinder::FieldOfScalar(const ExprPtr& value, const ParsedExpr& expr) {
  auto call = functions_.CallFunction(expr.text, {value}, expr.position);
  if (call.ok() || call.status().sqlstate() != "42883") return call;
  const std::string type(TypeName(value->type.oid));
  return context_.Error(
      "42809", "column notation ." + expr.text + " applied to type " + type + ", which is not a composite type",
      expr.position);
}

StatusOr<ExprPtr> ExpressionBinder::Keyword(const ParsedExpr& expr) {
  struct Word {
    std::string_view word;
    std::string_view function;
    Oid type;
  };
  static constexpr Word kWords[] = {
      {"current_date", "now", oid::kDate},
      {"current_time", "now", oid::kTimetz},
      {"current_timestamp", "now", oid::kTimestamptz},
      {"localtimestamp", "now", oid::kTimestamp},
      {"localtime", "now", oid::kTime},
      {"current_role", "current_user", oid::kName},
      {"current_user", "current_user", oid::kName},
      {"user", "current_user", oid::kName},
      {"session_user", "session_user", oid::kName},
      {"current_catalog", "current_database", oid::kName},
      {"current_schema", "current_schema", oid::kName},
  };
  for (const Word& word : kWords) {
    if (word.word != expr.text) continue;
    ASSIGN_OR_RETURN(ExprPtr call, functions_.CallFunction(word.function, {}, expr.position));
    const bool timed = word.function == "now" && word.type != oid::kDate;
    const int32_t typmod = timed ? int32_t(expr.integer) : -1;
    ASSIGN_OR_RETURN(const ExprPtr value, coercer_.Coerce(call, {word.type, typmod}, CastContext::kExplicit));
    const auto named = std::make_shared<Expr>(*value);
    for (const char c : word.word) named->name += c == '_' ? c : char(c - 'a' + 'A');
    if (typmod >= 0) named->name += "(" + std::to_string(typmod) + ")";
    return ExprPtr(named);
  }
  return context_.At(UnsupportedError(expr.text), expr.position);
}

namespace {
// The system catalogs have text where PostgreSQL's have pg_node_tree or anyarray. Tools cast such a column to the type
// that they expect, which must leave it unchanged.
enum class TextOrigin : uint8_t { kCatalog, kSubquery, kOther };

TextOrigin OriginOfText(const Expr& arg, const Scope& scope) {
  if (arg.kind != Expr::Kind::kColumn || arg.type.oid != oid::kText) return TextOrigin::kOther;
  for (const Scope* level = &scope; level != nullptr; level = level->parent) {
    const auto column = std::ranges::find(level->columns, arg.column, &ScopeColumn::id);
    if (column == level->columns.end()) continue;
    if (column->table_oid == 0) return TextOrigin::kSubquery;
    return column->table_oid < kFirstUserOid ? TextOrigin::kCatalog : TextOrigin::kOther;
  }
  return TextOrigin::kOther;
}

bool IsNodeTree(const ParsedTypeName& type) {
  const size_t count = type.names.size();
  return type.names.back() == "pg_node_tree" && (count == 1 || type.names[count - 2] == "pg_catalog") &&
         type.array_dimensions == 0 && type.modifiers.empty();
}
}  // namespace

StatusOr<ExprPtr> ExpressionBinder::Cast(const ParsedExpr& expr, const Scope& scope) {
  StatusOr<Type> resolved = catalog_.ResolveType(expr.type);
  if (resolved.status().sqlstate() == "42704" && IsNodeTree(expr.type)) {
    context_.NeedVersion26();
    ASSIGN_OR_RETURN(ExprPtr tree, Bind(*expr.args[0], scope));
    if (expr.args[0]->kind == ParsedExpr::Kind::kNull) return MakeConstant({oid::kText}, Datum::Null());
    if (OriginOfText(*tree, scope) != TextOrigin::kOther) return tree;  // a subquery may have made the cast above
    return context_.Error("0A000", "cannot accept a value of type pg_node_tree", tree->position);
  }
  ASSIGN_OR_RETURN(const Type type, std::move(resolved));
  if (auto value = StoredLabels(expr, type)) {
    ExprPtr constant = MakeConstant(type, std::move(*value));
    return HoldsComposite(type.oid) ? coercer_.Ruled(std::move(constant)) : StatusOr<ExprPtr>(std::move(constant));
  }
  const int position = expr.position >= 0 ? expr.position : expr.type.position;
  const bool array = expr.args[0]->kind == ParsedExpr::Kind::kArray && ElementTypeOf(type.oid) != oid::kInvalid;
  ASSIGN_OR_RETURN(const ExprPtr arg, array ? ArrayExpr(*expr.args[0], scope, {BaseTypeOf(type.oid), type.typmod})
                                            : BindAs(*expr.args[0], scope, type, CastContext::kExplicit, position));
  const bool is_open = arg->type.oid == oid::kUnknown;
  constexpr Oid kInternal = 2281;
  if (is_open && type.oid == kInternal)
    return context_.Error("42846", "cannot cast type unknown to internal", position);
  if (is_open && type.oid == oid::kTrigger)
    return context_.Error("0A000", "cannot accept a value of type trigger", arg->position);
  if (type.oid == oid::kAnyarray && OriginOfText(*arg, scope) == TextOrigin::kCatalog) {
    context_.NeedVersion26();
    return arg;
  }
  if (!is_open && type.oid != oid::kAny) {
    const auto path = FindCast(context_.options().functions, arg->type.oid, type, CastContext::kExplicit);
    if (!path.ok()) return context_.At(path.status(), position);
    if (IsPolymorphicType(type.oid)) return arg;  // the cast only checks the type
  }
  auto out = coercer_.Coerce(arg, type, CastContext::kExplicit);
  if (!out.ok()) return context_.At(out.status(), position);
  if (type.typmod < 0 && (*out)->type.typmod >= 0) out = WithoutModifier(*out);
  // A column under its own type, less the modifier, is still the column.
  if (is_open || *out == arg || (*out)->kind == Expr::Kind::kColumn) return out;
  return BeginningAt(std::move(*out), std::min(position, arg->position < 0 ? position : arg->position));
}

StatusOr<ExprPtr> ExpressionBinder::Logical(const ParsedExpr& expr, const Scope& scope) {
  const bool is_not = expr.kind == ParsedExpr::Kind::kNot;
  const std::string_view word = is_not ? "NOT" : expr.kind == ParsedExpr::Kind::kAnd ? "AND" : "OR";
  std::vector<ExprPtr> args;
  for (const ParsedExprPtr& arg : expr.args) {
    ASSIGN_OR_RETURN(const ExprPtr bound, Bind(*arg, scope));
    ASSIGN_OR_RETURN(ExprPtr condition, coercer_.CoerceBool(bound, word));
    args.push_back(std::move(condition));
  }
  if (is_not) return coercer_.Fold(MakeNot(std::move(args[0])));
  // An AND within an AND stays what it is: a query may be grouped by it.
  auto out = New(expr.kind == ParsedExpr::Kind::kAnd ? Expr::Kind::kAnd : Expr::Kind::kOr, {oid::kBool}, expr.position);
  out->args = std::move(args);
  return coercer_.Fold(std::move(out));
}

namespace {
// Of the tests of its fields. `name`: of a whole row, for a grouping query that may not read it.
ExprPtr RowTest(std::vector<ExprPtr> tests, std::string_view name, int position) {
  // Both tests hold of a row without fields. PostgreSQL finds out when the statement runs, so it is no constant here.
  if (tests.empty()) tests.assign(2, MakeConstant({oid::kBool}, Datum::Bool(true)));
  auto out = std::make_shared<Expr>(*MakeAnd(std::move(tests)));
  out->index = kRowTest;
  out->name = name;
  out->position = position;
  return out;
}
}  // namespace

StatusOr<ExprPtr> ExpressionBinder::Test(const ParsedExpr& expr, const Scope& scope) {
  if (expr.kind != ParsedExpr::Kind::kBooleanTest && expr.args[0]->kind == ParsedExpr::Kind::kRow) {
    std::vector<ExprPtr> tests;  // a row IS [NOT] NULL: all its fields are
    const auto add = [&](const ExprPtr& arg) {
      auto test = New(Expr::Kind::kIsNull, {oid::kBool}, expr.position);
      test->negated = expr.kind == ParsedExpr::Kind::kIsNotNull;
      test->args.push_back(arg);
      tests.push_back(std::move(test));
    };
    ASSIGN_OR_RETURN(const std::vector<ExprPtr> fields, Fields(expr.args[0]->args, scope));
    for (const ExprPtr& field : fields) add(field);
    return RowTest(std::move(tests), "", expr.position);
  }
  ASSIGN_OR_RETURN(ExprPtr arg, Bind(*expr.args[0], scope));
  const bool boolean = expr.kind == ParsedExpr::Kind::kBooleanTest;
  if (!boolean && (arg->function == &WholeRow() || arg->function == &RecordConstructor())) {
    std::vector<ExprPtr> tests;
    const size_t first = arg->function == &WholeRow() ? 1 : 0;
    for (const ExprPtr& field : std::span(arg->args).subspan(first)) {
      auto test = New(Expr::Kind::kIsNull, {oid::kBool}, expr.position);
      test->negated = expr.kind == ParsedExpr::Kind::kIsNotNull;
      test->args.push_back(field);
      tests.push_back(std::move(test));
    }
    return RowTest(std::move(tests), arg->name, arg->position);
  }
  auto out = New(boolean ? Expr::Kind::kBooleanTest : Expr::Kind::kIsNull, {oid::kBool}, expr.position);
  out->negated = expr.kind == ParsedExpr::Kind::kIsNotNull;
  out->test = expr.test;
  if (boolean) {
    static constexpr std::string_view kTests[] = {"IS TRUE",      "IS NOT TRUE", "IS FALSE",
                                                  "IS NOT FALSE", "IS UNKNOWN",  "IS NOT UNKNOWN"};
    ASSIGN_OR_RETURN(arg, coercer_.CoerceBool(arg, kTests[size_t(expr.test)]));
  } else {
    ASSIGN_OR_RETURN(arg, coercer_.KnownType(arg));
    if (RepresentedAs(arg->type.oid) == oid::kRecord) {
      ASSIGN_OR_RETURN(arg, coercer_.Coerce(arg, {oid::kRecord}, CastContext::kImplicit));
      out->index = kTestsFields;
    }
  }
  out->args.push_back(std::move(arg));
  return coercer_.Fold(std::move(out));
}

namespace {

// An operand that its expression mentions several times. One that is large or has side effects is evaluated once.
class SharedOperand {
 public:
  // Replaces `operand`, which may be null, with a reference to its value.
  SharedOperand(const BindMode& mode, ExprPtr& operand) {
    if (!operand || !mode.folds || !(IsTooLargeToRepeat(*operand) || HasSideEffects(*operand))) return;
    const auto reference = New(Expr::Kind::kFunction, operand->type, operand->position);
    reference->function = &LetValue();
    value_ = std::exchange(operand, reference);
  }

  ExprPtr Around(ExprPtr body) const {
    if (!value_) return body;
    const auto out = New(Expr::Kind::kLet, body->type, body->position);
    out->args = {value_, std::move(body)};
    return out;
  }

 private:
  ExprPtr value_;
};

}  // namespace

StatusOr<ExprPtr> ExpressionBinder::Case(const ParsedExpr& expr, const Scope& scope) {
  auto out = New(Expr::Kind::kCase, {oid::kUnknown}, expr.position);
  const int sets_before = context_.nesting().sets;
  ExprPtr operand;
  if (expr.args[0]) {
    ASSIGN_OR_RETURN(operand, Bind(*expr.args[0], scope));
  }
  if (operand && !context_.mode().folds && HasSideEffects(*operand)) out->index = kSharesOperand;
  const SharedOperand shared(context_.mode(), operand);
  std::vector<ExprPtr> results;
  for (size_t i = 1; i + 1 < expr.args.size(); i += 2) {
    ASSIGN_OR_RETURN(ExprPtr when, Bind(*expr.args[i], scope));
    if (operand) {
      ASSIGN_OR_RETURN(when, functions_.ApplyOperator("=", operand, when, expr.args[i]->when_position));
    } else {
      ASSIGN_OR_RETURN(when, coercer_.CoerceBool(when, "CASE/WHEN"));
    }
    ASSIGN_OR_RETURN(ExprPtr then, Bind(*expr.args[i + 1], scope));
    out->args.push_back(std::move(when));
    out->args.push_back(nullptr);
    results.push_back(std::move(then));
  }
  ExprPtr otherwise = MakeConstant({oid::kUnknown}, Datum());
  if (expr.args.back()) {
    ASSIGN_OR_RETURN(otherwise, Bind(*expr.args.back(), scope));
  }
  RETURN_IF_ERROR(NoSets(sets_before, "CASE"));
  results.insert(results.begin(), std::move(otherwise));  // PostgreSQL lets ELSE speak first
  ASSIGN_OR_RETURN(const Oid common, coercer_.CommonTypeOf(results, "CASE"));
  std::vector<Type> types;
  for (ExprPtr& result : results) {
    ASSIGN_OR_RETURN(result, coercer_.Coerce(result, {common}, CastContext::kImplicit));
    types.push_back(result->type);
  }
  out->type = {common, CommonTypmod(types)};
  for (size_t i = 1; i < results.size(); ++i) out->args[2 * i - 1] = std::move(results[i]);
  out->args.push_back(std::move(results[0]));
  return shared.Around(collations_.Collated(std::move(out)));
}

StatusOr<ExprPtr> ExpressionBinder::Common(const ParsedExpr& expr, const Scope& scope, Expr::Kind kind,
                                           std::string_view construct) {
  auto out = New(kind, {oid::kUnknown}, expr.position);
  const int sets_before = context_.nesting().sets;
  for (const ParsedExprPtr& arg : expr.args) {
    ASSIGN_OR_RETURN(ExprPtr bound, Bind(*arg, scope));
    out->args.push_back(std::move(bound));
  }
  if (kind == Expr::Kind::kCoalesce) RETURN_IF_ERROR(NoSets(sets_before, construct));
  ASSIGN_OR_RETURN(const Oid common, coercer_.CommonTypeOf(out->args, construct));
  std::vector<Type> types;
  for (ExprPtr& arg : out->args) {
    ASSIGN_OR_RETURN(arg, coercer_.Coerce(arg, {common}, CastContext::kImplicit));
    types.push_back(arg->type);
  }
  out->type = {common, CommonTypmod(types)};
  return coercer_.Fold(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::NullIf(const ParsedExpr& expr, const Scope& scope) {
  ASSIGN_OR_RETURN(ExprPtr a, Bind(*expr.args[0], scope));
  ASSIGN_OR_RETURN(ExprPtr b, Bind(*expr.args[1], scope));
  auto resolved = functions_.ChooseOperator("=", a->type.oid, b->type.oid);
  if (!resolved.ok()) return context_.At(resolved.status(), expr.position);
  // The result has the type in which the first argument is compared.
  ASSIGN_OR_RETURN(a, coercer_.Coerce(a, {resolved->left}, CastContext::kImplicit));
  ASSIGN_OR_RETURN(b, coercer_.Coerce(b, {resolved->right}, CastContext::kImplicit));
  auto out = New(Expr::Kind::kNullIf, a->type, expr.position);
  out->function = resolved->op->function;
  ExprPtr large = IsTooLargeToRepeat(*a) ? a : nullptr;  // it is evaluated once anyway
  const SharedOperand shared(context_.mode(), large);
  out->args = {large ? large : a, b, large ? large : a};
  return shared.Around(coercer_.Fold(std::move(out)));
}

StatusOr<ExprPtr> ExpressionBinder::Between(const ParsedExpr& expr, const Scope& scope) {
  // Rows that are written out are compared column by column.
  const bool are_rows = std::all_of(expr.args.begin(), expr.args.end(),
                                    [](const ParsedExprPtr& arg) { return arg->kind == ParsedExpr::Kind::kRow; });
  std::vector<ExprPtr> args(3);
  for (size_t i = 0; i < args.size() && !are_rows; ++i) {
    ASSIGN_OR_RETURN(args[i], Bind(*expr.args[i], scope));
  }
  // Tools divide a table by its number of pages in this way, and would miss rows.
  if (!are_rows && args[0]->type.oid == oid::kTid && args[0]->name == "ctid")
    return context_.At(UnsupportedError("a range of ctid values"), expr.position);
  const auto compare = [&](std::string_view op, size_t bound) -> StatusOr<ExprPtr> {
    // An earlier comparison may have given a parameter its type.
    for (const size_t i : {size_t{0}, bound}) {
      if (are_rows || args[i]->kind != Expr::Kind::kParameter || args[i]->type.oid != oid::kUnknown) continue;
      ASSIGN_OR_RETURN(args[i], Bind(*expr.args[i], scope));
    }
    return are_rows ? CompareRows(op, *expr.args[0], *expr.args[bound], scope, expr.position)
                    : functions_.ApplyOperator(op, args[0], args[bound], expr.position);
  };
  const auto within = [&](size_t from, size_t to) -> StatusOr<ExprPtr> {
    ASSIGN_OR_RETURN(ExprPtr above, compare(">=", from));
    ASSIGN_OR_RETURN(ExprPtr below, compare("<=", to));
    return coercer_.Fold(MakeAnd({std::move(above), std::move(below)}));
  };
  ASSIGN_OR_RETURN(ExprPtr inside, within(1, 2));
  if (expr.symmetric) {
    ASSIGN_OR_RETURN(ExprPtr turned, within(2, 1));
    auto either = New(Expr::Kind::kOr, {oid::kBool}, expr.position);
    either->args = {std::move(inside), std::move(turned)};
    inside = coercer_.Fold(std::move(either));
  }
  return expr.negated ? coercer_.Fold(MakeNot(std::move(inside))) : inside;
}

// A long list as an array: value = ANY (ARRAY[…]). Constants make one constant.
StatusOr<ExprPtr> ExpressionBinder::InArray(const ExprPtr& value, std::vector<ExprPtr> elements,
                                            const sql::Operator& equal, Oid type, const ParsedExpr& expr) {
  auto array = New(Expr::Kind::kFunction, {ArrayTypeOf(type)}, expr.position);
  array->function = &ArrayConstructor();
  for (const ExprPtr& element : elements) {
    ASSIGN_OR_RETURN(ExprPtr right, coercer_.Coerce(element, {type}, CastContext::kImplicit));
    array->args.push_back(std::move(right));
  }
  auto out = New(Expr::Kind::kAnyArray, {oid::kBool}, expr.position);
  out->op = &equal;
  out->function = equal.function;
  ASSIGN_OR_RETURN(ExprPtr left, coercer_.Coerce(value, {type}, CastContext::kImplicit));
  out->args = {std::move(left), coercer_.Fold(std::move(array))};
  ExprPtr any = coercer_.Fold(std::move(out));
  return expr.negated ? coercer_.Fold(MakeNot(std::move(any))) : any;
}

namespace {
bool ReadsAnyColumn(const ExprPtr& expr) {
  return expr->kind == Expr::Kind::kColumn || std::ranges::any_of(expr->args, ReadsAnyColumn);
}
// PostgreSQL compares each column of an IN list by itself. One type for all items gives the same only in these cases.
bool CompareAlike(const ExprPtr& value, const std::vector<ExprPtr>& elements) {
  const auto family = [](Oid type) {
    return type == oid::kInt2 || type == oid::kInt4 ? oid::kInt8 : type == oid::kVarchar ? oid::kText : type;
  };
  return std::ranges::all_of(elements, [&](const ExprPtr& element) {
    return element->type.oid == oid::kUnknown || family(element->type.oid) == family(value->type.oid);
  });
}

}  // namespace

// IN as PostgreSQL stores it: the elements that read no column form an array, and the others are compared one by one.
StatusOr<ExprPtr> ExpressionBinder::StoredIn(const ParsedExpr& expr, const ExprPtr& value,
                                             std::vector<ExprPtr> elements) {
  std::vector<Oid> types{value->type.oid};
  for (const ExprPtr& element : elements)
    if (!ReadsAnyColumn(element)) types.push_back(element->type.oid);
  const auto common = CommonType(context_.options().functions, types, "IN");
  ExprPtr out;
  if (types.size() > 2 && common.ok() && *common != oid::kRecord && ArrayTypeOf(*common) != oid::kInvalid) {
    auto array = New(Expr::Kind::kFunction, {ArrayTypeOf(*common)}, expr.position);
    array->function = &ArrayConstructor();
    for (const ExprPtr& element : elements) {
      if (ReadsAnyColumn(element)) continue;
      ASSIGN_OR_RETURN(array->args.emplace_back(), coercer_.Coerce(element, {*common}, CastContext::kImplicit));
    }
    ASSIGN_OR_RETURN(out, CompareWithArray(expr, value, coercer_.Fold(std::move(array))));
    std::erase_if(elements, std::not_fn(ReadsAnyColumn));
  }
  auto all = New(expr.negated ? Expr::Kind::kAnd : Expr::Kind::kOr, {oid::kBool}, expr.position);
  if (out) all->args.push_back(std::move(out));
  for (const ExprPtr& element : elements) {
    ASSIGN_OR_RETURN(all->args.emplace_back(),
                     functions_.ApplyOperator(expr.negated ? "<>" : "=", value, element, expr.position));
  }
  return all->args.size() == 1 ? all->args[0] : coercer_.Fold(std::move(all));
}

StatusOr<ExprPtr> ExpressionBinder::In(const ParsedExpr& expr, const Scope& scope) {
  const bool rows = expr.args[0]->kind == ParsedExpr::Kind::kRow;
  std::vector<ExprPtr> tests;
  ExprPtr value;
  std::vector<ExprPtr> elements;
  if (!rows) {
    ASSIGN_OR_RETURN(value, Bind(*expr.args[0], scope));
    for (size_t i = 1; i < expr.args.size(); ++i) {
      ASSIGN_OR_RETURN(ExprPtr element, Bind(*expr.args[i], scope));
      if (element->type.oid == oid::kUnknown && expr.args.size() > 2 && HoldsComposite(value->type.oid)) {
        ASSIGN_OR_RETURN(element, coercer_.Coerce(element, {BaseTypeOf(value->type.oid)}, CastContext::kImplicit));
      }
      elements.push_back(std::move(element));
    }
    std::vector<bool> reads_column;
    for (const ExprPtr& element : elements) reads_column.push_back(ReadsAnyColumn(element));
    const bool has_columns = std::ranges::count(reads_column, true) > 0;
    if (has_columns && elements.size() > 1 && context_.mode().notes) {
      ASSIGN_OR_RETURN(const ParsedExpr* const tests, context_.mode().notes->SplitList(expr, reads_column));
      return Bind(*tests, scope);
    }
    // QueryWriter adds the array of a view's varchar list.
    const bool is_stored = !context_.mode().folds && !(context_.mode().notes && value->type.oid == oid::kVarchar);
    if (is_stored) return StoredIn(expr, value, std::move(elements));
    if (has_columns && !CompareAlike(value, elements)) {
      const SharedOperand shared(context_.mode(), value);
      ASSIGN_OR_RETURN(ExprPtr tests, StoredIn(expr, value, std::move(elements)));
      return shared.Around(std::move(tests));
    }
    // One type for all, if there is one: then it is a plain membership test.
    std::vector<Oid> types{value->type.oid};
    for (const ExprPtr& element : elements) types.push_back(element->type.oid);
    auto common = CommonType(context_.options().functions, types, "IN");
    const sql::Operator* equal =
        common.ok() ? context_.options().functions.ExactOperator("=", *common, *common) : nullptr;
    const TypeInfo* const kind = common.ok() ? FindType(*common) : nullptr;
    if (kind && kind->kind == 'e')
      equal = context_.options().functions.ExactOperator("=", oid::kAnyenum, oid::kAnyenum);
    if (equal && elements.size() > kListMax && ArrayTypeOf(*common) != oid::kInvalid) {
      return InArray(value, std::move(elements), *equal, *common, expr);
    }
    if (equal && elements.size() > 1) {
      auto out = New(Expr::Kind::kIn, {oid::kBool}, expr.position);
      out->negated = expr.negated;
      out->function = equal->function;
      out->op = equal;
      ASSIGN_OR_RETURN(ExprPtr left, coercer_.Coerce(value, {*common}, CastContext::kImplicit));
      out->args.push_back(std::move(left));
      for (const ExprPtr& element : elements) {
        ASSIGN_OR_RETURN(ExprPtr right, coercer_.Coerce(element, {*common}, CastContext::kImplicit));
        out->args.push_back(std::move(right));
      }
      return coercer_.Fold(std::move(out));
    }
  }
  const SharedOperand shared(context_.mode(), value);
  const std::string_view name = expr.negated ? "<>" : "=";
  for (size_t i = 1; i < expr.args.size(); ++i) {
    ASSIGN_OR_RETURN(ExprPtr test, rows ? CompareRows(name, *expr.args[0], *expr.args[i], scope, expr.position)
                                        : functions_.ApplyOperator(name, value, elements[i - 1], expr.position));
    tests.push_back(std::move(test));
  }
  if (tests.size() == 1) return shared.Around(tests[0]);
  auto out = New(expr.negated ? Expr::Kind::kAnd : Expr::Kind::kOr, {oid::kBool}, expr.position);
  out->args = std::move(tests);
  return shared.Around(coercer_.Fold(std::move(out)));
}

StatusOr<ExprPtr> ExpressionBinder::DistinctFrom(const ParsedExpr& expr, const Scope& scope) {
  const ParsedExpr& left = *expr.args[0];
  const ParsedExpr& right = *expr.args[1];
  if (left.kind != ParsedExpr::Kind::kRow || right.kind != ParsedExpr::Kind::kRow) {
    ASSIGN_OR_RETURN(ExprPtr a, Bind(left, scope));
    ASSIGN_OR_RETURN(ExprPtr b, Bind(right, scope));
    return DistinctValues(std::move(a), std::move(b), expr);
  }
  ASSIGN_OR_RETURN(std::vector<ExprPtr> a, Fields(left.args, scope));
  ASSIGN_OR_RETURN(std::vector<ExprPtr> b, Fields(right.args, scope));
  if (a.size() != b.size())
    return context_.Error("42601", "unequal number of entries in row expressions", expr.position);
  std::vector<ExprPtr> tests;  // rows are distinct if any of their fields are
  for (size_t i = 0; i < a.size(); ++i) {
    ASSIGN_OR_RETURN(ExprPtr test, DistinctValues(std::move(a[i]), std::move(b[i]), expr));
    tests.push_back(std::move(test));
  }
  if (tests.empty()) return MakeConstant({oid::kBool}, Datum::Bool(expr.negated));
  if (tests.size() == 1) return tests[0];
  auto out = New(expr.negated ? Expr::Kind::kAnd : Expr::Kind::kOr, {oid::kBool}, expr.position);
  out->args = std::move(tests);
  return coercer_.Fold(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::DistinctValues(ExprPtr a, ExprPtr b, const ParsedExpr& expr) {
  auto resolved = functions_.ChooseOperator("=", a->type.oid, b->type.oid);
  if (!resolved.ok()) return context_.At(resolved.status(), expr.position);
  auto out = New(Expr::Kind::kDistinct, {oid::kBool}, expr.position);
  out->negated = expr.negated;
  out->function = resolved->op->function;
  ASSIGN_OR_RETURN(a, coercer_.Coerce(a, {resolved->left}, CastContext::kImplicit));
  ASSIGN_OR_RETURN(b, coercer_.Coerce(b, {resolved->right}, CastContext::kImplicit));
  out->args = {std::move(a), std::move(b)};
  return coercer_.Fold(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::CollateExpr(const ParsedExpr& expr, const Scope& scope) {
  ASSIGN_OR_RETURN(ExprPtr arg, Bind(*expr.args[0], scope));
  ASSIGN_OR_RETURN(const Oid collation, catalog_.FindCollationNamed(expr.names, expr.position));
  if (arg->type.oid != oid::kUnknown && !IsCollatable(arg->type.oid))
    return context_.Error("42804", "collations are not supported by type " + std::string(TypeName(arg->type.oid)),
                          expr.position);
  if (!IsConstant(*arg) && arg->kind != Expr::Kind::kParameter) {
    ASSIGN_OR_RETURN(arg, coercer_.KnownType(arg));
  }
  auto out = New(Expr::Kind::kCast, {arg->type.oid, arg->type.typmod, kExplicitCollation | collation}, arg->position);
  out->cast = std::make_shared<const CastPath>(
      CastPath{.source = arg->type.oid, .target = {arg->type.oid, -1, out->type.collation}});
  out->value = Datum::Int(expr.position);
  out->args = {std::move(arg)};
  if (out->type.oid == oid::kUnknown) return ExprPtr(std::move(out));  // TypeCoercer finishes it
  return coercer_.Fold(std::move(out));
}

// CASE and COALESCE may leave a function out: how many rows there would be then is undefined.
Status ExpressionBinder::NoSets(int sets_before, std::string_view construct) const {
  if (context_.nesting().sets == sets_before) return OkStatus();
  return context_
      .Error("0A000", "set-returning functions are not allowed in " + std::string(construct), last_set_position_)
      .WithHint("You might be able to move the set-returning function into a LATERAL FROM item.");
}

// Names of different strength: a cast gives its type's (1) where what it casts has none of its own (2).
std::string ExpressionBinder::NameFor(const ParsedExpr& expr, int& strength) const {
  return NameOfExpression(expr, strength, [this](const ParsedSelect& subquery) {
    const auto name = scalar_names_.find(&subquery);
    return name == scalar_names_.end() ? std::string() : name->second;
  });
}

std::string ExpressionBinder::TargetName(const ParsedExpr& expr) const {
  int strength = 0;
  return NameFor(expr, strength);
}

}  // namespace orrery::sql
