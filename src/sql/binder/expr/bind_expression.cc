// Expressions: dispatch, literals, names, and the constructs that are not functions.
#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/text_io.h"
#include "sql/binder/ddl/storage_parameters.h"
#include "sql/binder/expr/constant_evaluation.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {

// Where an expression begins is where errors about all of it point: `a + b` begins at a, `f(a)` at f.
ExprPtr ExpressionBinder::BeginningAt(ExprPtr expr, int position) {
  if (position == expr->position) return expr;
  if (expr.use_count() > 1) expr = std::make_shared<Expr>(*expr);
  std::const_pointer_cast<Expr>(expr)->position = position;  // nobody else has it
  return expr;
}

int ExpressionBinder::BeginningOf(const Expr& expr) {
  int begin = expr.position;
  for (const ExprPtr& arg : expr.args)
    if (arg && arg->position >= 0 && (begin < 0 || arg->position < begin)) begin = arg->position;
  return begin;
}

StatusOr<ExprPtr> ExpressionBinder::Bind(const P& expr, const Scope& scope) {
  RETURN_IF_ERROR(stack_.Check());
  ASSIGN_OR_RETURN(ExprPtr bound, BindKind(expr, scope));
  if (!collation_fault_.ok()) [[unlikely]]
    return std::exchange(collation_fault_, OkStatus());
  const int begin = BeginningOf(*bound);
  bound = BeginningAt(std::move(bound), begin >= 0 ? begin : expr.position);
  if (notes_) notes_->Bound(expr, bound, scope);
  return bound;
}

StatusOr<ExprPtr> ExpressionBinder::BindKind(const P& expr, const Scope& scope) {
  using Kind = P::Kind;
  switch (expr.kind) {
    case Kind::kNull:
    case Kind::kBoolean:
    case Kind::kInteger:
    case Kind::kDecimal:
    case Kind::kString: return Literal(expr);
    case Kind::kParameter: return Parameter(expr);
    case Kind::kColumn: return Column(expr, scope);
    case Kind::kOperator: return Operator(expr, scope);
    case Kind::kFunction: return expr.names[0] == kTypesByOid ? StoredRow(expr, scope) : Function(expr, scope);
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
    case Kind::kSubquery: return Subquery(expr, scope);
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
            return WholeRowOf(table, *level, expr.position);
      return Error("42601", "row expansion via \"*\" is not supported here", expr.position);
    case Kind::kDefault: return Error("42601", "DEFAULT is not allowed in this context", expr.position);
  }
  return InternalError("unknown kind of expression");
}

StatusOr<ExprPtr> ExpressionBinder::Literal(const P& expr) {
  auto out = New(Expr::Kind::kConstant, {oid::kUnknown}, expr.position);
  switch (expr.kind) {
    case P::Kind::kBoolean:
      out->type = {oid::kBool};
      out->value = Datum::Bool(expr.integer != 0);
      break;
    case P::Kind::kInteger:
      out->type = {oid::kInt4};
      out->value = Datum::Int(expr.integer);
      break;
    case P::Kind::kDecimal: {
      // The grammar takes a minus sign into the number: -2147483648 comes this way, and is an integer.
      const bool digits =
          expr.text.find_first_not_of("0123456789", expr.text.starts_with('-') ? 1 : 0) == std::string::npos;
      if (digits && expr.text.size() < 21) {
        auto big = ParseText({oid::kInt8}, expr.text, options_.format);
        if (big.ok()) {
          const int64_t number = big->as_int();
          out->type = {number == int32_t(number) ? oid::kInt4 : oid::kInt8};
          out->value = std::move(*big);
          break;
        }
      }
      auto value = ParseText({oid::kNumeric}, expr.text, options_.format);
      if (!value.ok()) return At(value.status(), expr.position);
      out->type = {oid::kNumeric};
      out->value = std::move(*value);
      break;
    }
    case P::Kind::kString:
      if (Status valid = CheckText(expr.text); !valid.ok()) return At(valid, expr.position);
      out->value = Datum::Bytes(expr.text);
      if (!expr.type.empty()) return Coerce(std::move(out), {oid::kBit}, CastContext::kExplicit);
      break;
    default: break;  // NULL
  }
  return ExprPtr(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::Parameter(const P& expr) {
  const size_t index = size_t(expr.integer - 1);
  if (index >= parameters_.size())
    return Error("42P02", "there is no parameter $" + std::to_string(expr.integer), expr.position);
  auto out = New(Expr::Kind::kParameter, {parameters_[index]}, expr.position);
  out->index = uint32_t(index);
  return Ruled(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::Column(const P& expr, const Scope& scope) {
  if (expr.star) return StoredWholeRow(expr, scope);
  return expr.names.size() > 1 ? QualifiedColumn(expr, scope) : PlainColumn(expr, scope);
}

ExprPtr ExpressionBinder::ColumnExpr(const ScopeColumn& column, int position) {
  required_.Need(column.mention, privilege::kSelect, column.number);
  const std::string full = column.table.empty() ? column.name : column.table + "." + column.name;
  auto out = std::make_shared<Expr>(column.value ? *column.value : *MakeColumn(column.id, column.type, full));
  out->position = position;
  return out;
}

Status ExpressionBinder::BadLateral(std::string_view table, int position) const {
  return Error("42P10", "invalid reference to FROM-clause entry for table \"" + std::string(table) + "\"", position)
      .WithDetail("The combining JOIN type must be INNER or LEFT for a LATERAL reference.");
}

StatusOr<ExprPtr> ExpressionBinder::PlainColumn(const P& expr, const Scope& scope) {
  const std::string& name = expr.names.back();
  for (const Scope* level = &scope; level; level = level->parent) {
    const ScopeColumn* found = nullptr;
    for (const ScopeColumn& column : level->columns) {
      if (column.name != name || column.merged || column.access == Reach::kHidden) continue;
      if (found && found->id != column.id)
        return Error("42702", "column reference \"" + name + "\" is ambiguous", expr.position);
      found = &column;
    }
    if (!found) continue;
    if (found->access == Reach::kBadLateral) return BadLateral(found->table, expr.position);
    return ColumnExpr(*found, expr.position);
  }
  for (const Scope* level = &scope; level; level = level->parent) {
    const ScopeTable* stored = nullptr;
    for (const ScopeTable& candidate : level->tables) {
      if (candidate.access == Reach::kHidden) continue;
      if (candidate.alias == name) return WholeRowOf(candidate, *level, expr.position);
      if (!candidate.table || !IsSystemColumn(name)) continue;
      if (stored) return Error("42702", "column reference \"" + name + "\" is ambiguous", expr.position);
      stored = &candidate;
    }
    if (stored) return SystemColumn(*stored, *level, name, expr.position);
  }
  return MissingColumn("", name, scope, expr.position);
}

StatusOr<ExprPtr> ExpressionBinder::QualifiedColumn(const P& expr, const Scope& scope) {
  const std::string& name = expr.names.back();
  const std::string& table = expr.names[expr.names.size() - 2];
  const std::string schema = expr.names.size() > 2 ? expr.names[expr.names.size() - 3] : "";
  for (const Scope* level = &scope; level; level = level->parent) {
    const ScopeTable* found_table = nullptr;
    for (const ScopeTable& candidate : level->tables)
      if (candidate.access != Reach::kHidden && candidate.alias == table &&
          (schema.empty() || candidate.schema == schema))
        found_table = &candidate;
    if (!found_table) continue;
    if (found_table->access == Reach::kBadLateral) return BadLateral(table, expr.position);
    const ScopeColumn* found = nullptr;
    for (const ScopeColumn& column : level->columns) {
      if (column.name != name || column.table != table || column.access == Reach::kHidden) continue;
      if (found && found->id != column.id)
        return Error("42702", "column reference \"" + name + "\" is ambiguous", expr.position);
      found = &column;
    }
    if (found) return ColumnExpr(*found, expr.position);
    if (found_table->table && IsSystemColumn(name)) return SystemColumn(*found_table, *level, name, expr.position);
    return MissingColumn(table, name, scope, expr.position);
  }
  return MissingTable(table, scope, expr.position);
}

// No table of that name can be used from here: says what is known of it.
Status ExpressionBinder::MissingTable(std::string_view table, const Scope& scope, int position) const {
  const Status invalid =
      Error("42P01", "invalid reference to FROM-clause entry for table \"" + std::string(table) + "\"", position);
  for (const Scope* level = &scope; level; level = level->parent)
    for (const ScopeTable& candidate : level->tables) {
      if (candidate.alias == table)
        return invalid.WithHint("There is an entry for table \"" + std::string(table) +
                                "\", but it cannot be referenced from this part of the query.");
      if (candidate.table_name == table && candidate.access == Reach::kOpen)
        return invalid.WithHint("Perhaps you meant to reference the table alias \"" + candidate.alias + "\".");
    }
  return Error("42P01", "missing FROM-clause entry for table \"" + std::string(table) + "\"", position);
}

// (t).a is t.a, unless a column t comes first.
StatusOr<ExprPtr> ExpressionBinder::Field(const P& expr, const Scope& scope) {
  const P& of = *expr.args[0];
  const bool is_star = of.kind == P::Kind::kStar && of.args.empty();  // (t.*).a
  if ((is_star || of.kind == P::Kind::kColumn) && of.names.size() == 1 && !ParsePartName(expr.text)) {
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
      P column(P::Kind::kColumn, expr.position);
      column.names = {name, expr.text};
      return Column(column, scope);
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
  const std::vector<RowColumn> columns = ColumnsOfRow(*row);
  for (size_t i = 0; i < columns.size(); ++i)
    if (columns[i].name == expr.text) return FieldOfRecord(row, i, columns[i].type, expr.position);
  if (columns.empty()) return At(UnsupportedError("composite values"), expr.position);
  return Error("42703", "could not identify column \"" + expr.text + "\" in record data type", expr.position);
}

// (value).name is name(value), if there is such a function.
StatusOr<ExprPtr> ExpressionBinder::FieldOfScalar(const ExprPtr& value, const P& expr) {
  auto call = CallFunction(expr.text, {value}, expr.position);
  if (call.ok() || call.status().sqlstate() != "42883") return call;
  const std::string type(TypeName(value->type.oid));
  return Error("42809",
               "column notation ." + expr.text + " applied to type " + type + ", which is not a composite type",
               expr.position);
}

StatusOr<ExprPtr> ExpressionBinder::Keyword(const P& expr) {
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
    ASSIGN_OR_RETURN(ExprPtr call, CallFunction(word.function, {}, expr.position));
    const bool timed = word.function == "now" && word.type != oid::kDate;
    const int32_t typmod = timed ? int32_t(expr.integer) : -1;
    ASSIGN_OR_RETURN(const ExprPtr value, Coerce(call, {word.type, typmod}, CastContext::kExplicit));
    const auto named = std::make_shared<Expr>(*value);
    for (const char c : word.word) named->name += c == '_' ? c : char(c - 'a' + 'A');
    if (typmod >= 0) named->name += "(" + std::to_string(typmod) + ")";
    return ExprPtr(named);
  }
  return At(UnsupportedError(expr.text), expr.position);
}

StatusOr<ExprPtr> ExpressionBinder::Cast(const P& expr, const Scope& scope) {
  ASSIGN_OR_RETURN(const Type type, ResolveType(expr.type));
  if (auto value = StoredLabels(expr, type)) {
    ExprPtr constant = MakeConstant(type, std::move(*value));
    return HoldsComposite(type.oid) ? Ruled(std::move(constant)) : ExprOr(std::move(constant));
  }
  const int position = expr.position >= 0 ? expr.position : expr.type.position;
  const bool array = expr.args[0]->kind == P::Kind::kArray && ElementTypeOf(type.oid) != oid::kInvalid;
  ASSIGN_OR_RETURN(const ExprPtr arg, array ? ArrayExpr(*expr.args[0], scope, {BaseTypeOf(type.oid), type.typmod})
                                            : BindAs(*expr.args[0], scope, type, CastContext::kExplicit, position));
  const bool is_open = arg->type.oid == oid::kUnknown;
  if (!is_open && type.oid != oid::kAny) {
    const auto path = FindCast(options_.functions, arg->type.oid, type, CastContext::kExplicit);
    if (!path.ok()) return At(path.status(), position);
  }
  auto out = Coerce(arg, type, CastContext::kExplicit);
  if (!out.ok()) return At(out.status(), position);
  if (type.typmod < 0 && (*out)->type.typmod >= 0) out = WithoutModifier(*out);
  // A column under its own type, less the modifier, is still the column.
  if (is_open || *out == arg || (*out)->kind == Expr::Kind::kColumn) return out;
  return BeginningAt(std::move(*out), std::min(position, arg->position < 0 ? position : arg->position));
}

// varchar(5) as varchar: the same value.
ExprPtr ExpressionBinder::WithoutModifier(const ExprPtr& expr) {
  const Type plain{expr->type.oid, -1, expr->type.collation};
  if (expr->kind == Expr::Kind::kColumn || expr->kind == Expr::Kind::kConstant) {
    auto out = std::make_shared<Expr>(*expr);
    out->type = plain;
    return out;
  }
  return CastExpr(expr, {.source = plain.oid, .target = plain, .context = CastContext::kExplicit});
}

StatusOr<ExprPtr> ExpressionBinder::Logical(const P& expr, const Scope& scope) {
  const bool is_not = expr.kind == P::Kind::kNot;
  const std::string_view word = is_not ? "NOT" : expr.kind == P::Kind::kAnd ? "AND" : "OR";
  std::vector<ExprPtr> args;
  for (const ParsedExprPtr& arg : expr.args) {
    ASSIGN_OR_RETURN(const ExprPtr bound, Bind(*arg, scope));
    ASSIGN_OR_RETURN(ExprPtr condition, CoerceBool(bound, word));
    args.push_back(std::move(condition));
  }
  if (is_not) return Fold(MakeNot(std::move(args[0])));
  // An AND within an AND stays what it is: a query may be grouped by it.
  auto out = New(expr.kind == P::Kind::kAnd ? Expr::Kind::kAnd : Expr::Kind::kOr, {oid::kBool}, expr.position);
  out->args = std::move(args);
  return Fold(std::move(out));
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

StatusOr<ExprPtr> ExpressionBinder::Test(const P& expr, const Scope& scope) {
  if (expr.kind != P::Kind::kBooleanTest && expr.args[0]->kind == P::Kind::kRow) {
    std::vector<ExprPtr> tests;  // a row IS [NOT] NULL: all its fields are
    const auto add = [&](const ExprPtr& arg) {
      auto test = New(Expr::Kind::kIsNull, {oid::kBool}, expr.position);
      test->negated = expr.kind == P::Kind::kIsNotNull;
      test->args.push_back(arg);
      tests.push_back(std::move(test));
    };
    ASSIGN_OR_RETURN(const std::vector<ExprPtr> fields, Fields(expr.args[0]->args, scope));
    for (const ExprPtr& field : fields) add(field);
    return RowTest(std::move(tests), "", expr.position);
  }
  ASSIGN_OR_RETURN(ExprPtr arg, Bind(*expr.args[0], scope));
  const bool boolean = expr.kind == P::Kind::kBooleanTest;
  if (!boolean && (arg->function == &WholeRow() || arg->function == &RecordConstructor())) {
    std::vector<ExprPtr> tests;
    const size_t first = arg->function == &WholeRow() ? 1 : 0;
    for (const ExprPtr& field : std::span(arg->args).subspan(first)) {
      auto test = New(Expr::Kind::kIsNull, {oid::kBool}, expr.position);
      test->negated = expr.kind == P::Kind::kIsNotNull;
      test->args.push_back(field);
      tests.push_back(std::move(test));
    }
    return RowTest(std::move(tests), arg->name, arg->position);
  }
  auto out = New(boolean ? Expr::Kind::kBooleanTest : Expr::Kind::kIsNull, {oid::kBool}, expr.position);
  out->negated = expr.kind == P::Kind::kIsNotNull;
  out->test = expr.test;
  if (boolean) {
    static constexpr std::string_view kTests[] = {"IS TRUE",      "IS NOT TRUE", "IS FALSE",
                                                  "IS NOT FALSE", "IS UNKNOWN",  "IS NOT UNKNOWN"};
    ASSIGN_OR_RETURN(arg, CoerceBool(arg, kTests[size_t(expr.test)]));
  } else {
    ASSIGN_OR_RETURN(arg, KnownType(arg));
    if (RepresentedAs(arg->type.oid) == oid::kRecord) {
      ASSIGN_OR_RETURN(arg, Coerce(arg, {oid::kRecord}, CastContext::kImplicit));
      out->index = kTestsFields;
    }
  }
  out->args.push_back(std::move(arg));
  return Fold(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::Case(const P& expr, const Scope& scope) {
  auto out = New(Expr::Kind::kCase, {oid::kUnknown}, expr.position);
  const int sets_before = sets_;
  ExprPtr operand;
  if (expr.args[0]) {
    ASSIGN_OR_RETURN(operand, Bind(*expr.args[0], scope));
  }
  std::vector<ExprPtr> results;
  for (size_t i = 1; i + 1 < expr.args.size(); i += 2) {
    ASSIGN_OR_RETURN(ExprPtr when, Bind(*expr.args[i], scope));
    if (operand) {
      ASSIGN_OR_RETURN(when, ApplyOperator("=", operand, when, expr.args[i]->when_position));
    } else {
      ASSIGN_OR_RETURN(when, CoerceBool(when, "CASE/WHEN"));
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
  ASSIGN_OR_RETURN(const Oid common, CommonTypeOf(results, "CASE"));
  std::vector<Type> types;
  for (ExprPtr& result : results) {
    ASSIGN_OR_RETURN(result, Coerce(result, {common}, CastContext::kImplicit));
    types.push_back(result->type);
  }
  out->type = {common, CommonTypmod(types)};
  for (size_t i = 1; i < results.size(); ++i) out->args[2 * i - 1] = std::move(results[i]);
  out->args.push_back(std::move(results[0]));
  return Collated(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::Common(const P& expr, const Scope& scope, Expr::Kind kind,
                                           std::string_view construct) {
  auto out = New(kind, {oid::kUnknown}, expr.position);
  const int sets_before = sets_;
  for (const ParsedExprPtr& arg : expr.args) {
    ASSIGN_OR_RETURN(ExprPtr bound, Bind(*arg, scope));
    out->args.push_back(std::move(bound));
  }
  if (kind == Expr::Kind::kCoalesce) RETURN_IF_ERROR(NoSets(sets_before, construct));
  ASSIGN_OR_RETURN(const Oid common, CommonTypeOf(out->args, construct));
  std::vector<Type> types;
  for (ExprPtr& arg : out->args) {
    ASSIGN_OR_RETURN(arg, Coerce(arg, {common}, CastContext::kImplicit));
    types.push_back(arg->type);
  }
  out->type = {common, CommonTypmod(types)};
  return Fold(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::NullIf(const P& expr, const Scope& scope) {
  ASSIGN_OR_RETURN(ExprPtr a, Bind(*expr.args[0], scope));
  ASSIGN_OR_RETURN(ExprPtr b, Bind(*expr.args[1], scope));
  auto resolved = ResolveOperator(options_.functions, "=", a->type.oid, b->type.oid);
  if (!resolved.ok()) return At(resolved.status(), expr.position);
  // The result has the type in which the first argument is compared.
  ASSIGN_OR_RETURN(a, Coerce(a, {resolved->left}, CastContext::kImplicit));
  ASSIGN_OR_RETURN(b, Coerce(b, {resolved->right}, CastContext::kImplicit));
  auto out = New(Expr::Kind::kNullIf, a->type, expr.position);
  out->function = resolved->op->function;
  out->args = {a, b, a};
  return Fold(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::Between(const P& expr, const Scope& scope) {
  // Rows that are written out are compared column by column.
  const bool are_rows = std::all_of(expr.args.begin(), expr.args.end(),
                                    [](const ParsedExprPtr& arg) { return arg->kind == P::Kind::kRow; });
  std::vector<ExprPtr> args(3);
  for (size_t i = 0; i < args.size() && !are_rows; ++i) {
    ASSIGN_OR_RETURN(args[i], Bind(*expr.args[i], scope));
  }
  const auto compare = [&](std::string_view op, size_t bound) -> ExprOr {
    return are_rows ? CompareRows(op, *expr.args[0], *expr.args[bound], scope, expr.position)
                    : ApplyOperator(op, args[0], args[bound], expr.position);
  };
  const auto within = [&](size_t from, size_t to) -> ExprOr {
    ASSIGN_OR_RETURN(ExprPtr above, compare(">=", from));
    ASSIGN_OR_RETURN(ExprPtr below, compare("<=", to));
    return Fold(MakeAnd({std::move(above), std::move(below)}));
  };
  ASSIGN_OR_RETURN(ExprPtr inside, within(1, 2));
  if (expr.symmetric) {
    ASSIGN_OR_RETURN(ExprPtr turned, within(2, 1));
    auto either = New(Expr::Kind::kOr, {oid::kBool}, expr.position);
    either->args = {std::move(inside), std::move(turned)};
    inside = Fold(std::move(either));
  }
  return expr.negated ? Fold(MakeNot(std::move(inside))) : inside;
}

// A long list as an array: value = ANY (ARRAY[…]). Constants make one constant.
StatusOr<ExprPtr> ExpressionBinder::InArray(const ExprPtr& value, std::vector<ExprPtr> elements,
                                            const sql::Operator& equal, Oid type, const P& expr) {
  auto array = New(Expr::Kind::kFunction, {ArrayTypeOf(type)}, expr.position);
  array->function = &ArrayConstructor();
  for (const ExprPtr& element : elements) {
    ASSIGN_OR_RETURN(ExprPtr right, Coerce(element, {type}, CastContext::kImplicit));
    array->args.push_back(std::move(right));
  }
  auto out = New(Expr::Kind::kAnyArray, {oid::kBool}, expr.position);
  out->op = &equal;
  out->function = equal.function;
  ASSIGN_OR_RETURN(ExprPtr left, Coerce(value, {type}, CastContext::kImplicit));
  out->args = {std::move(left), Fold(std::move(array))};
  ExprPtr any = Fold(std::move(out));
  return expr.negated ? Fold(MakeNot(std::move(any))) : any;
}

StatusOr<ExprPtr> ExpressionBinder::In(const P& expr, const Scope& scope) {
  const bool rows = expr.args[0]->kind == P::Kind::kRow;
  std::vector<ExprPtr> tests;
  ExprPtr value;
  std::vector<ExprPtr> elements;
  if (!rows) {
    ASSIGN_OR_RETURN(value, Bind(*expr.args[0], scope));
    for (size_t i = 1; i < expr.args.size(); ++i) {
      ASSIGN_OR_RETURN(ExprPtr element, Bind(*expr.args[i], scope));
      elements.push_back(std::move(element));
    }
    // One type for all, if there is one: then it is a plain membership test.
    std::vector<Oid> types{value->type.oid};
    for (const ExprPtr& element : elements) types.push_back(element->type.oid);
    auto common = CommonType(options_.functions, types, "IN");
    const sql::Operator* equal = common.ok() ? options_.functions.ExactOperator("=", *common, *common) : nullptr;
    const TypeInfo* const kind = common.ok() ? FindType(*common) : nullptr;
    if (kind && kind->kind == 'e') equal = options_.functions.ExactOperator("=", oid::kAnyenum, oid::kAnyenum);
    if (equal && elements.size() > kListMax && ArrayTypeOf(*common) != oid::kInvalid) {
      return InArray(value, std::move(elements), *equal, *common, expr);
    }
    if (equal && elements.size() > 1) {
      auto out = New(Expr::Kind::kIn, {oid::kBool}, expr.position);
      out->negated = expr.negated;
      out->function = equal->function;
      out->op = equal;
      ASSIGN_OR_RETURN(ExprPtr left, Coerce(value, {*common}, CastContext::kImplicit));
      out->args.push_back(std::move(left));
      for (const ExprPtr& element : elements) {
        ASSIGN_OR_RETURN(ExprPtr right, Coerce(element, {*common}, CastContext::kImplicit));
        out->args.push_back(std::move(right));
      }
      return Fold(std::move(out));
    }
  }
  const std::string_view name = expr.negated ? "<>" : "=";
  for (size_t i = 1; i < expr.args.size(); ++i) {
    ASSIGN_OR_RETURN(ExprPtr test, rows ? CompareRows(name, *expr.args[0], *expr.args[i], scope, expr.position)
                                        : ApplyOperator(name, value, elements[i - 1], expr.position));
    tests.push_back(std::move(test));
  }
  if (tests.size() == 1) return tests[0];
  auto out = New(expr.negated ? Expr::Kind::kAnd : Expr::Kind::kOr, {oid::kBool}, expr.position);
  out->args = std::move(tests);
  return Fold(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::DistinctFrom(const P& expr, const Scope& scope) {
  const P& left = *expr.args[0];
  const P& right = *expr.args[1];
  if (left.kind != P::Kind::kRow || right.kind != P::Kind::kRow) {
    ASSIGN_OR_RETURN(ExprPtr a, Bind(left, scope));
    ASSIGN_OR_RETURN(ExprPtr b, Bind(right, scope));
    return DistinctValues(std::move(a), std::move(b), expr);
  }
  ASSIGN_OR_RETURN(std::vector<ExprPtr> a, Fields(left.args, scope));
  ASSIGN_OR_RETURN(std::vector<ExprPtr> b, Fields(right.args, scope));
  if (a.size() != b.size()) return Error("42601", "unequal number of entries in row expressions", expr.position);
  std::vector<ExprPtr> tests;  // rows are distinct if any of their fields are
  for (size_t i = 0; i < a.size(); ++i) {
    ASSIGN_OR_RETURN(ExprPtr test, DistinctValues(std::move(a[i]), std::move(b[i]), expr));
    tests.push_back(std::move(test));
  }
  if (tests.empty()) return MakeConstant({oid::kBool}, Datum::Bool(expr.negated));
  if (tests.size() == 1) return tests[0];
  auto out = New(expr.negated ? Expr::Kind::kAnd : Expr::Kind::kOr, {oid::kBool}, expr.position);
  out->args = std::move(tests);
  return Fold(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::DistinctValues(ExprPtr a, ExprPtr b, const P& expr) {
  auto resolved = ResolveOperator(options_.functions, "=", a->type.oid, b->type.oid);
  if (!resolved.ok()) return At(resolved.status(), expr.position);
  auto out = New(Expr::Kind::kDistinct, {oid::kBool}, expr.position);
  out->negated = expr.negated;
  out->function = resolved->op->function;
  ASSIGN_OR_RETURN(a, Coerce(a, {resolved->left}, CastContext::kImplicit));
  ASSIGN_OR_RETURN(b, Coerce(b, {resolved->right}, CastContext::kImplicit));
  out->args = {std::move(a), std::move(b)};
  return Fold(std::move(out));
}

}  // namespace orrery::sql
