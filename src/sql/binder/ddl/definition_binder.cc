#include "sql/binder/ddl/definition_binder.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/binder/varying_input.h"
#include "orrery/sql/catalog/column_tuning.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/routine_calls.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/stored_names.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/sequence_binder.h"
#include "sql/binder/ddl/storage_parameters.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/keyword_calls.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/routines/sql_functions.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {
namespace {

bool IsWholeRow(const Expr& expr) { return expr.function == &RecordConstructor() && expr.name.ends_with(".*"); }

bool HasWholeRow(const Expr& expr) {
  return IsWholeRow(expr) ||
         std::ranges::any_of(expr.args, [](const ExprPtr& arg) { return arg && HasWholeRow(*arg); });
}

// A stored call omits trailing defaults.
StatusOr<std::vector<ExprPtr>> WithDefaultArguments(ExpressionBinder& binder, const RoutineCall& call,
                                                    std::vector<ExprPtr> args) {
  size_t position = 0;
  for (const RoutineParameter& parameter : call.routine->parameters) {
    if (!parameter.is_input() || position++ < args.size()) continue;
    ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(parameter.default_sql));
    ASSIGN_OR_RETURN(const ExprPtr value, binder.Bind(*parsed, Scope()));
    const Type type{call.scalar.arguments[args.size()]};
    ASSIGN_OR_RETURN(args.emplace_back(), binder.coercer().Coerce(value, type, CastContext::kAssignment));
  }
  return args;
}

}  // namespace

// As in PostgreSQL, the constraints of a domain do not count: they can fail, but never change a value. An SQL function
// that can be inlined counts as its body.
bool DefinitionBinder::IsImmutableDefinition(const Expr& expr) const {
  if (!std::ranges::all_of(expr.args, [this](const ExprPtr& arg) { return !arg || IsImmutableDefinition(*arg); }))
    return false;
  Expr own = expr;
  own.cast = WithoutDomainChecks(expr.cast);
  if (OwnVolatility(own) == Volatility::kImmutable) return true;
  constexpr Oid kTruncateInZone = 1284;  // date_trunc(text, timestamptz, text), immutable since PostgreSQL 16
  if (expr.function != nullptr && expr.function->oid == kTruncateInZone)
    return context_.options().format.dialect == Dialect::k17;
  const RoutineCall* const call = expr.function != nullptr && !expr.op ? expr.function->evaluate.routine() : nullptr;
  if (call == nullptr) return false;
  const BindMode mode = std::exchange(context_.mode(), {.places = false});
  const StatusOr<std::vector<ExprPtr>> args = WithDefaultArguments(expressions_, *call, expr.args);
  const ExprPtr body = args.ok() ? InlineCall(context_, expressions_, *call, *args) : nullptr;
  context_.mode() = mode;
  return body && VolatilityOf(*body) == Volatility::kImmutable;
}

StatusOr<ColumnDescriptor> DefinitionBinder::ColumnOf(const ParsedColumnDefinition& parsed, std::string_view table) {
  if (IsSystemColumn(parsed.name))
    return context_.Error("42701", "column name \"" + parsed.name + "\" conflicts with a system column name");
  ColumnDescriptor out;
  out.name = parsed.name;
  Type type;
  if (const std::optional<Type> serial = SequenceBinder::SerialType(parsed.type)) {
    type = *serial;
  } else {
    ASSIGN_OR_RETURN(type, catalog_.ResolveType(parsed.type));
  }
  const TypeInfo* info = FindType(type.oid);
  if (info && (info->kind == 'p' || type.oid == oid::kUnknown))
    return context_.Error("42P16", "column \"" + parsed.name + "\" has pseudo-type " + std::string(TypeName(type.oid)),
                          parsed.position);
  out.type = type.oid;
  out.typmod = type.typmod;
  ASSIGN_OR_RETURN(out.collation, CollationOfColumn(parsed, type));
  out.not_null = parsed.not_null;
  ASSIGN_OR_RETURN(const char compression, CompressionNamed(parsed.compression, type.oid));
  ASSIGN_OR_RETURN(const char storage, TunedStorage(parsed.storage, type.oid));
  if (compression != 0 || storage != 0)
    out.tuning = ColumnTuning{.statistics = {}, .storage = storage, .compression = compression, .options = {}};
  if (parsed.generated) {
    if (parsed.default_value) {
      return context_.Error("42601",
                            "both default and generation expression specified for column \"" + parsed.name +
                                "\" of table \"" + std::string(table) + "\"",
                            parsed.position);
    }
    out.generated = Generated::kStored;
  }
  if (parsed.default_value) {
    StatusOr<std::string> sql = Stored(DefaultSql(parsed.default_value, out));
    if (Postpones(*parsed.default_value, sql.status())) return out;
    ASSIGN_OR_RETURN(out.default_sql, std::move(sql));
    if (IsNoDefault(*out.default_sql, out)) out.default_sql.reset();
  }
  return out;
}

StatusOr<Oid> DefinitionBinder::CollationOfColumn(const ParsedColumnDefinition& parsed, Type type) {
  return catalog_.CollationOf(type, parsed.collation, parsed.collation_position);
}

StatusOr<std::string> DefinitionBinder::DefaultSql(const ParsedExprPtr& expr, const ColumnDescriptor& column) {
  const Unplaced unplaced(*this);
  Scope nothing;
  nothing.clause = "DEFAULT expressions";
  if (expr->kind == ParsedExpr::Kind::kColumn)
    return context_.Error("0A000", "cannot use column reference in DEFAULT expression", expr->position);
  ASSIGN_OR_RETURN(ExprPtr bound, expressions_.BindAs(*expr, nothing, column.full_type(), CastContext::kAssignment));
  if (bound->type.oid != oid::kUnknown &&
      !CanCast(context_.options().functions, bound->type.oid, column.type, CastContext::kAssignment))
    return context_
        .Error("42804",
               "column \"" + column.name + "\" is of type " + FormatType({column.type, -1}) +
                   " but default expression is of type " + std::string(TypeName(bound->type.oid)),
               expr->position)
        .WithHint("You will need to rewrite or cast the expression.");
  // A computed default is cast for each row; a constant is stored in the column's type.
  if (!IsConstant(*bound)) {
    if (HasSubquery(*bound))
      return context_.Error("0A000", "cannot use subquery in DEFAULT expression", expr->position);
    if (expr->kind == ParsedExpr::Kind::kRow && HoldsComposite(bound->type.oid))
      return std::string(kUncastRow) + StoredSql(bound);
    ASSIGN_OR_RETURN(const ExprPtr assigned,
                     coercer_.Coerce(bound, {BaseTypeOf(column.type)}, CastContext::kAssignment));
    if (IsUserDefinedCast(*assigned)) bound = assigned;
    const std::function<ExprPtr(const ExprPtr&)> stored = [&](const ExprPtr& e) {
      return WithStoredType(MapChildren(e, stored));
    };
    return ExprToSql(*stored(bound));
  }
  // The base type is enough: assignment applies the modifier to each row.
  ASSIGN_OR_RETURN(bound, coercer_.Coerce(bound, {column.type}, CastContext::kAssignment));
  if (HasSubquery(*bound)) return context_.Error("0A000", "cannot use subquery in DEFAULT expression", expr->position);
  return StoredSql(bound);
}

// DEFAULT NULL is stored only where it overrides the default of a domain or, as in PostgreSQL, has a type modifier.
bool DefinitionBinder::IsNoDefault(std::string_view default_sql, const ColumnDescriptor& column) {
  const TypeInfo* const type = FindType(column.type);
  return default_sql.starts_with("NULL::") && column.typmod < 0 && (type == nullptr || type->kind != 'd');
}

StatusOr<std::string> DefinitionBinder::CheckSql(const ParsedExpr& expr, const TableDescriptor& table) {
  const Unplaced unplaced(*this);
  ASSIGN_OR_RETURN(const ExprPtr bound, RowExpression(expr, table, {"check constraints", "check constraint"}));
  ASSIGN_OR_RETURN(const ExprPtr condition, coercer_.CoerceBool(bound, "CHECK"));
  return StoredSql(condition);
}

// GENERATED ALWAYS AS (…) STORED.
Status DefinitionBinder::Generate(const ParsedExpr& expr, const TableDescriptor& table, ColumnDescriptor& column) {
  const Unplaced unplaced(*this);
  ASSIGN_OR_RETURN(const ExprPtr bound,
                   RowExpression(expr, table, {"column generation expressions", "column generation expression"},
                                 column.full_type()));
  if (!IsImmutableDefinition(*bound)) return context_.Error("42P17", "generation expression is not immutable");
  const std::string sql = StoredSql(bound);
  for (const ColumnDescriptor& other : table.columns) {
    const bool is_itself = other.name == column.name;
    if ((other.generated != Generated::kStored && !is_itself) || !UsesColumn(sql, other.name)) continue;
    return context_
        .Error("42P17", "cannot use generated column \"" + other.name + "\" in column generation expression",
               expr.position)
        .WithDetail("A generated column cannot reference another generated column.");
  }
  if (bound->type.oid != oid::kUnknown && bound->type.oid != column.type &&
      !CanCast(context_.options().functions, bound->type.oid, column.type, CastContext::kAssignment)) {
    return context_
        .Error("42804", "column \"" + column.name + "\" is of type " + FormatType({column.type, -1}) +
                            " but default expression is of type " + std::string(TypeName(bound->type.oid)))
        .WithHint("You will need to rewrite or cast the expression.");
  }
  ASSIGN_OR_RETURN(const ExprPtr value, coercer_.Coerce(bound, {column.type}, CastContext::kAssignment));
  column.default_sql = StoredSql(value);
  if (expr.kind == ParsedExpr::Kind::kRow && HoldsComposite(bound->type.oid))
    column.default_sql = std::string(kUncastRow) + sql;
  return OkStatus();
}

StatusOr<ExprPtr> DefinitionBinder::RowExpression(const ParsedExpr& expr, const TableDescriptor& table,
                                                  const StoredKind& kind, Type target) {
  Scope scope;
  scope.clause = kind.clause;
  scope.tables.push_back({table.name, "", table.name, nullptr});
  for (const ColumnDescriptor& column : table.columns)
    if (!column.hidden)
      scope.columns.push_back(
          {.table = table.name, .name = column.name, .id = context_.NewColumn(), .type = column.full_type()});
  if (kind.name == "check constraint" || kind.name == "column generation expression")
    scope.system_columns = {{.table = table.name, .name = "tableoid", .id = context_.NewColumn(), .type = {oid::kOid}}};
  ASSIGN_OR_RETURN(ExprPtr bound, expressions_.BindAs(expr, scope, target, CastContext::kAssignment));
  // Stored values would go stale when a column is added, and a child's row has another type.
  const bool is_of_index = kind.name == kIndexExpression.name || kind.name == kIndexPredicate.name;
  if (is_of_index && HasWholeRow(*bound)) context_.NeedVersion26();
  if (HasWholeRow(*bound) &&
      ((kind.name != "check constraint" && !is_of_index) || table.is_partitioned() || !table.children.empty()))
    return UnsupportedError("a whole-row reference in this " + std::string(kind.name));
  if (HasSubquery(*bound))
    return context_.Error("0A000", "cannot use subquery in " + std::string(kind.name), expr.position);
  return bound;
}

StatusOr<std::string> DefinitionBinder::ConditionAgain(const std::string& sql, const TableDescriptor& table,
                                                       const StoredKind& kind) {
  ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(sql));
  ASSIGN_OR_RETURN(const ExprPtr expr, RowExpression(*parsed, table, kind));
  ASSIGN_OR_RETURN(const ExprPtr condition, coercer_.CoerceBool(expr, "WHERE"));
  if (kind.name == kIndexPredicate.name) RETURN_IF_ERROR(CheckImmutable(*condition, kind));
  return StoredSql(condition);
}

// A deletion computes the row's index entries again, and would miss one that other settings have made.
static Status CheckInputIsFixed(const Expr& expr, std::string_view place) {
  if (const auto type = VaryingJsonType(expr)) {
    return UnsupportedError("an " + std::string(place) + " with type " + FormatType(*type) + " in an SQL/JSON call")
        .WithHint("Index a generated column that has this expression.");
  }
  for (const ExprPtr& arg : expr.args) RETURN_IF_ERROR(arg ? CheckInputIsFixed(*arg, place) : OkStatus());
  return OkStatus();
}

Status DefinitionBinder::CheckImmutable(const Expr& expr, const StoredKind& kind) const {
  if (IsImmutableDefinition(expr)) return CheckInputIsFixed(expr, kind.name);
  return context_.Error("42P17", "functions in " + std::string(kind.name) + " must be marked IMMUTABLE");
}

// Column names are unqualified, so that renaming the table needs no rewriting. Implicit casts are shown in arguments,
// as in PostgreSQL. The outermost one is omitted if it is built in, because assigning the value adds it again.
std::string DefinitionBinder::StoredSql(const ExprPtr& expr) {
  const std::function<ExprPtr(const ExprPtr&)> bare = [&](const ExprPtr& e) -> ExprPtr {
    if (e->kind == Expr::Kind::kColumn) return MakeColumn(e->column, e->type, e->name);
    if (const Expr& row = e->kind == Expr::Kind::kCast && e->cast->context != CastContext::kExplicit ? *e->args[0] : *e;
        IsWholeRow(row)) {
      const auto text = std::make_shared<Expr>(row);
      text->name = QuoteIdentifier(row.name.substr(0, row.name.size() - 2)) + ".*";
      text->args.clear();
      return text;
    }
    const ExprPtr mapped = WithStoredType(MapChildren(WithoutArgumentCasts(e), bare));
    if (mapped->kind != Expr::Kind::kCast || e->cast->context == CastContext::kExplicit) return mapped;
    const auto written = std::make_shared<Expr>(*mapped);
    const auto cast = std::make_shared<CastPath>(*e->cast);
    cast->context = CastContext::kExplicit;
    written->cast = cast;
    return written;
  };
  const Expr* outermost = expr.get();
  while (outermost->kind == Expr::Kind::kCast && outermost->cast->context != CastContext::kExplicit &&
         !IsUserDefinedCast(*outermost))
    outermost = outermost->args[0].get();
  return ExprToSql(*bare(std::make_shared<Expr>(*outermost)));
}

StatusOr<std::string> DefinitionBinder::Stored(StatusOr<std::string> sql) const {
  if (sql.ok() || !alters_) return sql;
  ErrorFields fields = sql.status().fields();
  fields.position = 0;
  return sql.status().WithFields(std::move(fields));
}

}  // namespace orrery::sql
