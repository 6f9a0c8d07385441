// Operators, calls of functions, aggregates and window functions, and subqueries in expressions.
#include <algorithm>
#include <array>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/routine_calls.h"
#include "orrery/sql/types/administrative_functions.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/call_syntax.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/field_collations.h"
#include "orrery/sql/types/ordered_set.h"
#include "orrery/sql/types/range_types.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/stored_objects.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/constant_evaluation.h"
#include "sql/binder/expr/domain_rules.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/form_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/json_casts.h"
#include "sql/binder/expr/missing_functions.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/query/same_query.h"
#include "sql/binder/query/select_block.h"

namespace orrery::sql {

namespace {
// Functions whose arguments have names in PostgreSQL's catalog, or defaults: zero, or `left_out` where others follow,
// or what `defaults` has in its place.
struct NamedArguments {
  std::string_view function;
  std::array<std::string_view, 7> names;
  bool optional = false;
  std::string_view left_out = {};
  std::array<std::string_view, 7> defaults = {};

  std::string_view DefaultOf(size_t position) const {
    return defaults[position].data() == nullptr ? left_out : defaults[position];
  }
};
constexpr std::string_view kRequired;  // unlike "", which is a default
constexpr std::array<std::string_view, 7> kPathArguments = {"target", "path", "vars", "silent"};
constexpr NamedArguments kNamedArguments[] = {
    {"jsonb_set", {"jsonb_in", "path", "replacement", "create_if_missing"}},
    {"jsonb_set_lax", {"jsonb_in", "path", "replacement", "create_if_missing", "null_value_treatment"}, false, "true"},
    {"jsonb_insert", {"jsonb_in", "path", "replacement", "insert_after"}},
    {"jsonb_path_exists", kPathArguments, false, "{}"},
    {"jsonb_path_match", kPathArguments, false, "{}"},
    {"jsonb_path_query", kPathArguments, false, "{}"},
    {"jsonb_path_query_array", kPathArguments, false, "{}"},
    {"jsonb_path_query_first", kPathArguments, false, "{}"},
    {"jsonb_path_exists_tz", kPathArguments, false, "{}"},
    {"jsonb_path_match_tz", kPathArguments, false, "{}"},
    {"jsonb_path_query_tz", kPathArguments, false, "{}"},
    {"jsonb_path_query_array_tz", kPathArguments, false, "{}"},
    {"jsonb_path_query_first_tz", kPathArguments, false, "{}"},
    {"make_date", {"year", "month", "day"}},
    {"make_time", {"hour", "min", "sec"}},
    {"make_timestamp", {"year", "month", "mday", "hour", "min", "sec"}},
    {"make_interval", {"years", "months", "weeks", "days", "hours", "mins", "secs"}, true},
    {"random", {"min", "max"}},
    {"random_normal", {"mean", "stddev"}, false, "0"},
    {"uuidv7", {"shift"}},
    {"bt_index_check", {"index", "heapallindexed"}},
    {"bt_index_parent_check", {"index", "heapallindexed", "rootdescend"}},
    {"array_sort", {"array", "descending", "nulls_first"}},
    {"create_change_feed",
     {"tables", "sink", "initial_scan", "every", "max_lag", "secret_file", "part_bytes"},
     false,
     {},
     {kRequired, kRequired, "true", "1 second", "1 day", "", "1048576"}},
    {"move_to_cold", {"relation", "url"}},
    {"set_cold_rule", {"relation", "url", "older_than"}},
    {"create_backup", {"url", "incremental", "passphrase_file"}, false, {}, {kRequired, "false"}},
    {"schedule_backup",
     {"name", "url", "every", "keep", "full_every", "passphrase_file"},
     false,
     {},
     {kRequired, kRequired, kRequired, kRequired, "7 days"}},
    {"rehearse_restore", {"url", "database", "checks", "passphrase_file"}, false, {}, {kRequired, "postgres", "{}"}},
    {"schedule_rehearsal",
     {"name", "url", "every", "database", "checks", "passphrase_file"},
     false,
     {},
     {kRequired, kRequired, kRequired, "postgres", "{}"}},
};

// IS JSON is not written as a call, so its error names no function.
Status ErrorOfCall(std::string_view name, std::span<const Oid> types, const Status& unresolved) {
  if (types.size() != 1 || !name.starts_with(kIsJsonPrefix) || FindCallSyntax(name) == nullptr) return unresolved;
  return {Code::kInvalidArgument, "42804",
          "cannot use type " + std::string(TypeName(types[0])) + " in IS JSON predicate"};
}

// The end of the table if there are none.
const NamedArguments* NamesOf(const ParsedExpr& call) {
  return std::find_if(std::begin(kNamedArguments), std::end(kNamedArguments),
                      [&](const NamedArguments& n) { return n.function == call.names.back(); });
}

// The arguments of a call by position; null: the default. nullopt: no such function.
std::optional<std::vector<const ParsedExpr*>> ByPosition(const ParsedExpr& call) {
  std::vector<const ParsedExpr*> out;
  const NamedArguments* const named = NamesOf(call);
  if (named == std::end(kNamedArguments) || (!named->optional && call.arg_names.empty())) {
    if (!call.arg_names.empty()) return std::nullopt;
    for (const ParsedExprPtr& arg : call.args) out.push_back(arg.get());
    return out;
  }
  for (size_t i = 0; i < call.args.size(); ++i) {
    const std::string_view name = i < call.arg_names.size() ? std::string_view(call.arg_names[i]) : "";
    size_t position = i;
    const auto& names = named->names;
    if (!name.empty()) position = size_t(std::find(names.begin(), names.end(), name) - names.begin());
    if (position >= named->names.size()) return std::nullopt;
    if (position >= out.size()) out.resize(position + 1);
    if (out[position]) return std::nullopt;
    out[position] = call.args[i].get();
  }
  bool complete = true;
  for (size_t i = 0; i < out.size(); ++i) complete = complete && (out[i] || named->DefaultOf(i).data() != nullptr);
  if (named->optional) out.resize(named->names.size());
  return named->optional || complete ? std::optional(std::move(out)) : std::nullopt;
}
}  // namespace

StatusOr<ExprPtr> ExpressionBinder::Operator(const ParsedExpr& expr, const Scope& scope) {
  const std::string& name = expr.names.back();
  const std::string& schema = expr.names.front();
  const bool is_in_schema =
      expr.names.size() > 1 && schema != "pg_catalog" && MarkedExtension(schema).empty() && MarkedRoutine(schema) == 0;
  if (is_in_schema && !context_.options().catalog.FindSchema(schema))
    return context_.Error("3F000", "schema \"" + schema + "\" does not exist", expr.position);
  if (expr.args.size() == 1) {
    ASSIGN_OR_RETURN(ExprPtr arg, Bind(*expr.args[0], scope));
    return functions_.ApplyOperator(name, nullptr, std::move(arg), expr.position);
  }
  if (expr.args[0]->kind == ParsedExpr::Kind::kRow && expr.args[1]->kind == ParsedExpr::Kind::kRow)
    return CompareRows(name, *expr.args[0], *expr.args[1], scope, expr.position);
  if (expr.args[0]->kind == ParsedExpr::Kind::kRow && expr.args[1]->kind == ParsedExpr::Kind::kSubquery &&
      expr.args[1]->subquery_kind == ParsedExpr::SubqueryKind::kScalar)
    return CompareRowWithSubquery(expr, scope);
  ASSIGN_OR_RETURN(ExprPtr left, Bind(*expr.args[0], scope));
  ASSIGN_OR_RETURN(ExprPtr right, Bind(*expr.args[1], scope));
  if (is_in_schema) {  // a built-in operator is not in that schema
    const auto chosen = functions_.ChooseOperator(name, left->type.oid, right->type.oid);
    if (chosen.ok() && ExtensionMarkOf(chosen->op->function->oid).empty()) {
      const std::string call =
          FormatType({left->type.oid}) + " " + schema + "." + name + " " + FormatType({right->type.oid});
      return context_.Error("42883", "operator does not exist: " + call, expr.position);
    }
  }
  return functions_.ApplyOperator(name, std::move(left), std::move(right), expr.position);
}

StatusOr<ExprPtr> ExpressionBinder::CompareRows(std::string_view name, const ParsedExpr& left, const ParsedExpr& right,
                                                const Scope& scope, int position) {
  if (left.kind != ParsedExpr::Kind::kRow || right.kind != ParsedExpr::Kind::kRow) {
    ASSIGN_OR_RETURN(ExprPtr a, Bind(left, scope));
    ASSIGN_OR_RETURN(ExprPtr b, Bind(right, scope));
    return functions_.ApplyOperator(name, std::move(a), std::move(b), position);
  }
  ASSIGN_OR_RETURN(const std::vector<ExprPtr> a, Fields(left.args, scope));
  ASSIGN_OR_RETURN(const std::vector<ExprPtr> b, Fields(right.args, scope));
  if (a.empty() && b.empty()) return context_.Error("0A000", "cannot compare rows of zero length", position);
  if (a.size() != b.size()) return context_.Error("42601", "unequal number of entries in row expressions", position);
  RETURN_IF_ERROR(functions_.CheckOrders(name, a, b, position));
  return functions_.CompareRow(name, a, b, position);
}

namespace {
// array_agg has one overload a built-in type: arrays of others are made of what represents their values.
Oid FormOf(Oid type) {
  const Oid element = ElementTypeOf(type);
  Oid form = RepresentedAs(element == oid::kInvalid ? type : element);
  if (form >= kFirstUserOid && IsRangeOrMultirange(form)) form = oid::kBytea;
  return element == oid::kInvalid ? form : ArrayTypeOf(form);
}

// Returns the user-defined type that a call of array_agg collects, if any, and converts the argument to its form.
Oid CollectAsForm(std::string_view name, std::vector<ExprPtr>& args) {
  if (name != "array_agg" || args.size() != 1 || args[0]->type.oid < kFirstUserOid) return oid::kInvalid;
  const Oid collected = args[0]->type.oid;
  args[0] = Represented(args[0], FormOf(collected));
  return collected;
}

ExprPtr AsArrayOf(Oid collected, const ExprPtr& array) {
  if (collected == oid::kInvalid) return array;
  return Represented(array, ElementTypeOf(collected) != oid::kInvalid ? collected : ArrayTypeOf(collected));
}

// pgcrypto has an alias of the built-in gen_random_uuid().
StatusOr<bool> IsAliasInExtension(const BindContext& context, const ParsedExpr& call) {
  if (call.names.size() != 2 || call.names[1] != "gen_random_uuid") return false;
  CatalogReader& catalog = context.options().catalog;
  ASSIGN_OR_RETURN(const AccessPtr access, catalog.FindAccess(context.runtime_context()));
  return std::ranges::any_of(access->descriptor().extensions, [&](const ExtensionDescriptor& extension) {
    return extension.name == "pgcrypto" && extension.database == catalog.database() &&
           extension.schema == catalog.FindSchema(call.names[0]);
  });
}
}  // namespace

// The arguments of a call by position, with what stands for those that were left out.
StatusOr<std::vector<ExprPtr>> ExpressionBinder::Arguments(const ParsedExpr& expr, const Scope& scope) {
  const auto by_position = ByPosition(expr);
  if (!by_position)
    return context_.Error("42883", "function " + expr.names.back() + " does not exist with these named arguments",
                          expr.position);
  std::vector<ExprPtr> args;
  for (size_t i = 0; i < by_position->size(); ++i) {
    const ParsedExpr* const arg = (*by_position)[i];
    ExprPtr bound;
    if (arg) {
      ASSIGN_OR_RETURN(bound, Argument(expr, *arg, scope));
    } else if (const std::string_view text = NamesOf(expr)->DefaultOf(i); text.data() != nullptr) {
      bound = MakeConstant({oid::kUnknown}, Datum::Bytes(text));
    } else {
      bound = MakeConstant({oid::kInt4}, Datum::Int(0));
    }
    // Drivers send the result of a call as one more parameter, of type void: it counts for nothing.
    if (bound->kind == Expr::Kind::kParameter && bound->type.oid == oid::kVoid) continue;
    args.push_back(std::move(bound));
  }
  return args;
}

// No user-defined function fits, so schema.name(…) is a cast to a type of that schema, or an error.
StatusOr<ExprPtr> ExpressionBinder::CallInSchema(const ParsedExpr& expr, const Scope& scope) {
  const std::string& schema = expr.names[expr.names.size() - 2];
  const bool is_by_id = MarkedRoutine(schema) != 0;  // in a stored definition, after the type of a column has changed
  if (!is_by_id && !context_.options().catalog.FindSchema(schema))
    return context_.Error("3F000", "schema \"" + schema + "\" does not exist", expr.position);
  ASSIGN_OR_RETURN(const std::vector<ExprPtr> args, Arguments(expr, scope));
  if (args.size() == 1 && !is_by_id) {
    ASSIGN_OR_RETURN(ExprPtr cast, functions_.FunctionStyleCast(expr, args[0]));
    if (cast) return cast;
  }
  return functions_.NoSuchFunction(expr, args);
}

StatusOr<ExprPtr> ExpressionBinder::Function(const ParsedExpr& expr, const Scope& scope) {
  const std::string& name = expr.names.back();
  const bool is_of_information = expr.names[0] == "information_schema" && name.starts_with("_pg_");
  const bool is_of_orrery = expr.names.size() == 2 && expr.names[0] == "orrery";
  if (const auto found = functions_.Overloads(name);
      is_of_orrery != (!found.empty() && IsAdministrative(found[0]->oid)))
    return context_.Error("42883", "function " + std::string(is_of_orrery ? "orrery." : "") + name + " does not exist",
                          expr.position);
  ASSIGN_OR_RETURN(const bool is_alias, IsAliasInExtension(context_, expr));
  if (expr.names.size() > 1 && expr.names[0] != "pg_catalog" && !is_of_information && !is_of_orrery && !is_alias &&
      !functions_.IsOfExtension(name))
    return CallInSchema(expr, scope);
  if (expr.within_group) return WithinGroup(expr, scope);
  if (expr.over) return WindowExpr(expr, scope);
  if (functions_.ReturnsSet(name)) return SetReturning(expr, scope);
  const auto overloads = functions_.Overloads(name);
  const bool hypothetical = !expr.args.empty() && std::any_of(overloads.begin(), overloads.end(), [](const auto* f) {
    return OrderedSetOf(*f).has_value();
  });
  if (FunctionResolver::IsWindowFunction(name) && !hypothetical)
    return context_.Error("42809", "window function " + name + " requires an OVER clause", expr.position);
  if (name == "unique_rowid" && expr.args.empty()) {
    auto out = New(Expr::Kind::kFunction, {oid::kInt8}, expr.position);
    out->function = &UniqueRowIdFunction();
    return ExprPtr(std::move(out));
  }
  bool aggregate = false;
  for (const sql::Function* overload : overloads) aggregate = aggregate || overload->kind == FunctionKind::kAggregate;
  std::optional<Scope> inner;
  if (aggregate) {
    inner = scope;
    inner->in_aggregate = true;
  }
  ASSIGN_OR_RETURN(std::vector<ExprPtr> args, Arguments(expr, inner ? *inner : scope));
  const Oid collected = CollectAsForm(name, args);
  std::vector<Oid> types;
  for (const ExprPtr& arg : args) types.push_back(arg->type.oid);
  if (name == "pg_collation_for" && args.size() == 1) return collations_.CollationFor(args[0], expr.position);
  if (ExprPtr field = args.size() == 1 ? CallAsField(expr, args[0]) : nullptr) return field;
  if (args.size() == 1 && !aggregate) {
    ASSIGN_OR_RETURN(ExprPtr cast, functions_.FunctionStyleCast(expr, args[0]));
    if (cast) return cast;
  }
  auto resolved = expr.variadic ? functions_.ResolveVariadic(expr, args) : functions_.ChooseFunction(name, types);
  if (!resolved.ok()) {
    if (expr.variadic) return resolved.status();
    if (overloads.empty() && IsMissingFunction(name))
      return context_.At(UnsupportedError("function " + name), expr.position);
    return context_.At(ErrorOfCall(name, types, resolved.status()), expr.position);
  }
  for (size_t i = 0; i < args.size(); ++i) {
    ASSIGN_OR_RETURN(args[i], coercer_.Coerce(args[i], {resolved->argument_types[i]}, CastContext::kImplicit));
  }
  if (context_.mode().notes != nullptr) context_.mode().notes->Called(expr, resolved->function);
  if (!expr.variadic) FunctionResolver::PackVariadic(*resolved->function, args);
  if (context_.mode().folds) AddJsonCasts(context_, *resolved->function, args);
  if (resolved->function->kind == FunctionKind::kAggregate) {
    if (IsRangeOrMultirange(BaseTypeOf(collected)) || HasFieldSortedByRules(collected))
      args[0] = args[0]->args[0];  // DISTINCT must compare by the type itself
    ASSIGN_OR_RETURN(const ExprPtr value, Aggregate(expr, *resolved, std::move(args), scope));
    return AsArrayOf(collected, value);
  }
  return functions_.ScalarCall(expr, *resolved, std::move(args));
}

Status ExpressionBinder::NestedAggregate(const AggregateCall& call, ColumnId inner) const {
  int position = -1;
  const auto look = [&](const ExprPtr& expr) {
    if (expr && position < 0) position = PositionOf(*expr, inner);
  };
  for (const ExprPtr& arg : call.args) look(arg);
  for (const SortKey& key : call.order_by) look(key.expr);
  look(call.filter);
  return context_.Error("42803", "aggregate function calls cannot be nested", position);
}

// The query an aggregate belongs to: the innermost one that a column of its arguments is of; without columns, its own.
StatusOr<const Scope*> ExpressionBinder::LevelOf(const AggregateCall& call, const Scope& scope) const {
  std::vector<ColumnId> ids;
  for (const ExprPtr& arg : call.args) CollectColumns(*arg, ids);
  if (call.filter) CollectColumns(*call.filter, ids);
  for (const SortKey& key : call.order_by) CollectColumns(*key.expr, ids);
  const auto reads = [&](ColumnId id) { return std::find(ids.begin(), ids.end(), id) != ids.end(); };
  for (const Scope* level = &scope; level && !ids.empty(); level = level->parent) {
    for (const ColumnId id : ids) {
      const auto gives = [id](const auto& other) { return other.output.id == id; };
      if (level->query && (std::any_of(level->query->aggregates.begin(), level->query->aggregates.end(), gives) ||
                           std::any_of(level->query->groupings.begin(), level->query->groupings.end(), gives)))
        return NestedAggregate(call, id);
    }
    if (std::any_of(level->columns.begin(), level->columns.end(), [&](const ScopeColumn& c) { return reads(c.id); }))
      return level;
  }
  return &scope;
}

Status ExpressionBinder::AggregateOrder(const ParsedExpr& expr, const Scope& scope, AggregateCall& call) {
  const auto argument = [&](const ExprPtr& key) {
    return std::find_if(call.args.begin(), call.args.end(), [&](const ExprPtr& arg) {
      const bool cast = arg->kind == Expr::Kind::kCast && arg->cast->context == CastContext::kImplicit;
      return SameMeaning(*arg, *key) || (cast && SameMeaning(*arg->args[0], *key));
    });
  };
  std::vector<bool> sorted(call.args.size());
  for (const ParsedSortItem& item : expr.order_by) {
    ASSIGN_OR_RETURN(const ExprPtr key, Bind(*item.expr, scope));
    ASSIGN_OR_RETURN(ExprPtr known, coercer_.KnownType(key));
    if (call.distinct) {
      const auto same = argument(known);
      if (same == call.args.end())
        return context_.Error("42P10",
                              "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list",
                              item.expr->position);
      sorted[size_t(same - call.args.begin())] = true;
    }
    RETURN_IF_ERROR(coercer_.CheckCompares(known->type.oid, TypeCoercer::Needs::kOrder, item.expr->position));
    ASSIGN_OR_RETURN(known, collations_.Ordered(std::move(known)));
    call.order_by.push_back({std::move(known), DirectionOf(item), NullsOf(item)});
  }
  for (const ExprPtr& arg : call.args)
    if (call.distinct)
      RETURN_IF_ERROR(coercer_.CheckCompares(arg->type.oid, TypeCoercer::Needs::kEquality, arg->position));
  // PostgreSQL finds distinct values by sorting them, which shows in what keeps their order.
  const std::string_view name = call.function->name;
  if (call.distinct &&
      (call.function->oid >= kFirstUserOid || name == "array_agg" || name == "string_agg" || name.starts_with("json")))
    for (size_t i = 0; i < call.args.size(); ++i) {
      if (sorted[i]) continue;
      ASSIGN_OR_RETURN(ExprPtr key, collations_.Ordered(call.args[i]));
      call.order_by.push_back({.expr = std::move(key)});
    }
  return OkStatus();
}

StatusOr<ExprPtr> ExpressionBinder::Aggregate(const ParsedExpr& expr, const ResolvedFunction& resolved,
                                              std::vector<ExprPtr> args, const Scope& scope) {
  const sql::Function& function = *resolved.function;
  if (OrderedSetOf(function))
    return context_.Error("42809", "WITHIN GROUP is required for ordered-set aggregate " + std::string(function.name),
                          expr.position);
  if (args.empty() && !expr.star)
    return context_.Error("42809",
                          std::string(function.name) + "(*) must be used to call a parameterless aggregate function",
                          expr.position);
  if (!function.aggregate)
    return context_.At(UnsupportedError("aggregate " + std::string(function.name)), expr.position);
  AggregateCall call;
  Type type{resolved.result};
  call.function = collations_.CollatedAggregate(&function, args, type);
  context_.NoteCall(function);
  call.args = std::move(args);
  call.distinct = expr.distinct;
  if (call.distinct || !expr.order_by.empty()) {
    Scope order = scope;
    order.in_aggregate = true;
    RETURN_IF_ERROR(AggregateOrder(expr, order, call));
  }
  return AddAggregate(expr, std::move(call), type, scope);
}

namespace {
// Whether one computation does for both.
bool SameCalls(const AggregateCall& a, const AggregateCall& b) {
  const auto same = [](const ExprPtr& x, const ExprPtr& y) {
    return x && y ? VolatilityOf(*x) != Volatility::kVolatile && SameMeaning(*x, *y) : x == y;
  };
  const auto same_key = [&](const SortKey& x, const SortKey& y) {
    return same(x.expr, y.expr) && x.direction == y.direction && x.nulls == y.nulls;
  };
  return a.function == b.function && a.distinct == b.distinct && same(a.filter, b.filter) &&
         std::equal(a.args.begin(), a.args.end(), b.args.begin(), b.args.end(), same) &&
         std::equal(a.order_by.begin(), a.order_by.end(), b.order_by.begin(), b.order_by.end(), same_key);
}
}  // namespace

// Gives the call to the query that it belongs to, and returns the column that it becomes there.
StatusOr<ExprPtr> ExpressionBinder::AddAggregate(const ParsedExpr& expr, AggregateCall call, Type type,
                                                 const Scope& scope) {
  call.position = expr.position;
  if (expr.filter) {
    Scope filter = scope;
    filter.Enter("FILTER");
    ASSIGN_OR_RETURN(const ExprPtr condition, Bind(*expr.filter, filter));
    ASSIGN_OR_RETURN(call.filter, coercer_.CoerceBool(condition, "FILTER"));
  }
  ASSIGN_OR_RETURN(const Scope* const level, LevelOf(call, scope));
  if (!level->query || (level->allowed & Scope::kAggregates) == 0)
    return context_.Error(
        "42803",
        "aggregate functions are not allowed in " +
            (level->clause == "FROM" ? "FROM clause of their own query level" : std::string(level->clause)),
        expr.position);
  for (const AggregateCall& other : level->query->aggregates)
    if (SameCalls(call, other)) return MakeColumn(other.output.id, other.output.type, other.output.name);
  call.output = {.id = context_.NewColumn(), .name = std::string(call.function->name), .type = type};
  level->query->aggregates.push_back(call);
  return MakeColumn(call.output.id, call.output.type, call.output.name);
}

StatusOr<ExprPtr> ExpressionBinder::Subquery(const ParsedExpr& expr, const Scope& scope) {
  using Kind = ParsedExpr::SubqueryKind;
  const bool quantified = expr.subquery_kind == Kind::kAny || expr.subquery_kind == Kind::kAll;
  ASSIGN_OR_RETURN(Output output, subqueries_.Select(*expr.subquery, &scope, Unknowns::kToText));
  if (quantified) return QuantifiedSubquery(expr, scope, std::move(output));
  auto out = New(Expr::Kind::kSubquery, {oid::kBool}, expr.position);
  out->subquery_kind = expr.subquery_kind;
  if (expr.subquery_kind == Kind::kScalar) {
    if (output.result.size() != 1)
      return context_.Error("42601", "subquery must return only one column", expr.position);
    out->type = output.result[0].type;
    out->type.collation &= ~kExplicitCollation;
    out->name = output.result[0].name;
    scalar_names_[expr.subquery.get()] = out->name;
  }
  if (expr.subquery_kind == Kind::kArray) {
    if (output.result.size() != 1)
      return context_.Error("42601", "subquery must return only one column", expr.position);
    const Oid element = output.result[0].type.oid;
    const TypeInfo* info = FindType(element);
    out->type = output.result[0].type;  // arrays are stacked to an array of their own type
    out->type.collation &= ~kExplicitCollation;
    if (info == nullptr || info->element == oid::kInvalid || info->array_oid != oid::kInvalid)
      out->type.oid = info ? info->array_oid : oid::kInvalid;
    if (out->type.oid == oid::kInvalid)
      return context_.Error("42704", "could not find array type for data type " + std::string(TypeName(element)),
                            expr.position);
  }
  out->query = std::move(output.root);
  return ExprPtr(std::move(out));
}

// In place of its columns the subquery gives whether each row compares with `left` so.
Status ExpressionBinder::CompareInside(std::string_view name, std::span<const ExprPtr> left, int position,
                                      Output& output) {
  if (std::ranges::any_of(left, [](const ExprPtr& field) { return HasSet(*field); }))
    return context_.Error("42804", "row comparison operator must not return a set", position);
  std::vector<ExprPtr> right;
  for (const RelationColumn& column : output.root->columns)
    right.push_back(MakeColumn(column.id, column.type, column.name));
  RETURN_IF_ERROR(functions_.CheckOrders(name, left, right, position));
  ASSIGN_OR_RETURN(ExprPtr test, functions_.CompareRow(name, left, right, position));
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = {{context_.NewColumn(), "?column?", {oid::kBool}}};
  project->exprs = {std::move(test)};
  project->inputs = {std::move(output.root)};
  output.root = std::move(project);
  output.result = {{"?column?", {oid::kBool}, 0, 0}};
  return OkStatus();
}

// A subquery of several columns as one value.
ExprPtr ExpressionBinder::RowOfSubquery(const Output& output, int position) {
  auto row = New(Expr::Kind::kFunction, {oid::kRecord}, position);
  row->function = &RecordConstructor();
  for (const RelationColumn& column : output.root->columns)
    row->args.push_back(MakeColumn(column.id, column.type, column.name));
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = {{context_.NewColumn(), "row", {oid::kRecord}}};
  project->exprs = {std::move(row)};
  project->inputs = {output.root};
  auto out = New(Expr::Kind::kSubquery, {oid::kRecord}, position);
  out->subquery_kind = ParsedExpr::SubqueryKind::kScalar;
  out->query = std::move(project);
  return out;
}

// (a, b) = (SELECT x, y …)
StatusOr<ExprPtr> ExpressionBinder::CompareRowWithSubquery(const ParsedExpr& expr, const Scope& scope) {
  const ParsedExpr& subquery = *expr.args[1];  // bound first: its error is told where both have one
  ASSIGN_OR_RETURN(Output output, subqueries_.Select(*subquery.subquery, &scope, Unknowns::kToText));
  ASSIGN_OR_RETURN(const std::vector<ExprPtr> left, Fields(expr.args[0]->args, scope));
  if (left.size() != output.result.size())
    return context_.Error(
        "42601", left.size() < output.result.size() ? "subquery has too many columns" : "subquery has too few columns",
        subquery.position);
  if (OuterColumns(*output.root).empty() && !HasSideEffects(*output.root)) {  // it runs once, whatever is on the left
    const ExprPtr row = RowOfSubquery(output, subquery.position);
    std::vector<ExprPtr> right;
    for (size_t i = 0; i < left.size(); ++i)
      right.push_back(FieldOfRecord(row, i, output.root->columns[i].type, subquery.position));
    RETURN_IF_ERROR(functions_.CheckOrders(expr.names.back(), left, right, expr.position));
    return functions_.CompareRow(expr.names.back(), left, right, expr.position);
  }
  RETURN_IF_ERROR(CompareInside(expr.names.back(), left, expr.position, output));
  auto out = New(Expr::Kind::kSubquery, {oid::kBool}, subquery.position);
  out->subquery_kind = ParsedExpr::SubqueryKind::kScalar;
  out->index = kComparesRow;
  out->query = std::move(output.root);
  return ExprPtr(std::move(out));
}

// Replaces strings of a nondeterministic collation, on both sides of an equality, with keys that can be hashed.
Status ExpressionBinder::UseCollationKeys(std::string_view name, std::vector<ExprPtr>& left, Output& output) {
  const auto keys = std::make_shared<Relation>();
  keys->kind = Relation::Kind::kProject;
  keys->columns = output.root->columns;
  keys->inputs = {output.root};
  for (size_t i = 0; i < left.size(); ++i) {
    RelationColumn& column = keys->columns[i];
    const ExprPtr sides[] = {left[i], keys->exprs.emplace_back(MakeColumn(column.id, column.type, column.name))};
    if (NondeterministicCollation(collations_.MergedCollation(sides)) == 0) continue;
    ASSIGN_OR_RETURN(const ExprPtr test, functions_.ApplyOperator(name, sides[0], sides[1], sides[0]->position));
    const Oid type = test->args[0]->type.oid;
    if (!IsNondeterministic(type) || type != test->args[1]->type.oid) continue;
    left[i] = CollationKey(test->args[0]);
    keys->exprs[i] = CollationKey(test->args[1]);
    column = {context_.NewColumn(), column.name, left[i]->type};
    output.result[i].type = column.type;
    output.root = keys;
  }
  return OkStatus();
}

StatusOr<ExprPtr> ExpressionBinder::QuantifiedSubquery(const ParsedExpr& expr, const Scope& scope, Output output) {
  std::vector<ExprPtr> left;
  const ParsedExpr& test = *expr.args[0];
  if (test.kind == ParsedExpr::Kind::kRow) {
    ASSIGN_OR_RETURN(left, Fields(test.args, scope));
  } else {
    ASSIGN_OR_RETURN(ExprPtr bound, Bind(test, scope));
    left.push_back(std::move(bound));
  }
  if (left.size() != output.result.size())
    return context_.Error(
        "42601", left.size() < output.result.size() ? "subquery has too many columns" : "subquery has too few columns",
        expr.position);
  const std::string& name = expr.names.back();
  auto out = New(Expr::Kind::kSubquery, {oid::kBool}, expr.position);
  out->subquery_kind = expr.subquery_kind;
  // x <> ALL (…) is NOT (x = ANY (…)), which can be hashed.
  bool turned = name == "<>" && expr.subquery_kind == ParsedExpr::SubqueryKind::kAll;
  if (turned && left.size() == 1) {
    const auto unequal = functions_.ChooseOperator("<>", left[0]->type.oid, output.result[0].type.oid);
    const auto equal = functions_.ChooseOperator("=", left[0]->type.oid, output.result[0].type.oid);
    turned = context_.mode().folds && unequal.ok() && equal.ok() && unequal->op->negator == equal->op->oid;
  }
  const ExprPtr pair[] = {left[0], MakeColumn(0, output.result[0].type, "")};
  bool by_rules = name != "=" && name != "<>" && SortsByRules(collations_.Effective(collations_.MergedCollation(pair)));
  if (context_.mode().folds && (name == "=" || name == "<>")) RETURN_IF_ERROR(UseCollationKeys(name, left, output));
  for (size_t i = 0; i < left.size(); ++i) {  // without a collation the comparison fails, so it cannot be hashed
    const ExprPtr sides[] = {left[i], MakeColumn(0, output.result[i].type, "")};
    const uint32_t merged = collations_.MergedCollation(sides);
    by_rules = by_rules || merged == kUnclearCollation || NondeterministicCollation(merged) != 0;
  }
  if ((left.size() > 1 && name != "=" && !turned) || by_rules) {
    // Each row is compared inside the subquery; ANY and ALL are then over what came out.
    RETURN_IF_ERROR(CompareInside(name, left, expr.position, output));
    const ExprPtr yes = MakeConstant({oid::kBool}, Datum::Bool(true));
    out->args = {yes};
    out->operators = {context_.options().functions.ExactOperator("=", oid::kBool, oid::kBool)};
    out->index = kComparesRow;
    out->query = std::move(output.root);
    return ExprPtr(std::move(out));
  }
  if (turned) out->subquery_kind = ParsedExpr::SubqueryKind::kAny;
  std::vector<Type> types;
  for (size_t i = 0; i < left.size(); ++i) {
    auto resolved = functions_.ChooseOperator(turned ? "=" : name, left[i]->type.oid, output.result[i].type.oid);
    if (!resolved.ok()) return context_.At(resolved.status(), expr.position);
    if (resolved->op->result != oid::kBool)
      return context_.Error("42804", "operator must return type boolean", expr.position);
    ASSIGN_OR_RETURN(ExprPtr arg, coercer_.Coerce(left[i], {resolved->left}, CastContext::kImplicit));
    out->args.push_back(std::move(arg));
    out->operators.push_back(resolved->op);
    types.push_back({resolved->right});
  }
  RETURN_IF_ERROR(coercer_.CoerceOutput(output, types, CastContext::kImplicit, "IN"));
  out->query = std::move(output.root);
  return turned ? MakeNot(std::move(out)) : ExprPtr(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::SetReturning(const ParsedExpr& expr, const Scope& scope) {
  RETURN_IF_ERROR(functions_.NoAggregateSyntax(expr));
  ASSIGN_OR_RETURN(std::vector<ExprPtr> args, Arguments(expr, scope));
  ASSIGN_OR_RETURN(ExprPtr out, functions_.SetFunctionOf(expr, std::move(args)));
  return PlaceSet(expr, scope, std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::PlaceSet(const ParsedExpr& expr, const Scope& scope, ExprPtr out) {
  if (out->function && out->function->rows && !out->function->rows.routine() && out->type.oid == oid::kRecord &&
      out->function->outputs.empty())
    return context_.Error("0A000", "could not determine row type for result of " + expr.names.back())
        .WithHint(
            "Provide a non-null record argument, or call the function in the FROM clause using a column "
            "definition list.");
  constexpr std::string_view kHint = "You might be able to move the set-returning function into a LATERAL FROM item.";
  if (scope.in_aggregate || scope.in_window)
    return context_
        .Error("0A000",
               std::string(scope.in_aggregate ? "aggregate" : "window") +
                   " function calls cannot contain set-returning function calls",
               expr.position)
        .WithHint(kHint);
  if (scope.clause == "functions in FROM")
    return context_.Error("0A000", "set-returning functions must appear at top level of FROM", expr.position);
  if ((scope.allowed & Scope::kSets) == 0)
    return context_.Error("0A000",
                          "set-returning functions are not allowed in " +
                              std::string(scope.clause.starts_with("window ") ? "window definitions"
                                          : scope.clause.empty()              ? "this context"
                                                                              : scope.clause),
                          expr.position);
  ++context_.nesting().sets;
  last_set_position_ = expr.position;
  return out->function && BuildsUncheckedValues(*out->function) ? coercer_.Ruled(std::move(out))
                                                                : StatusOr<ExprPtr>(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::FormExpr(const ParsedExpr& expr, const SpecialForm& form, const Scope& scope) {
  FormBinder forms(context_, *this);
  if (!form.is_aggregate()) return forms.Scalar(expr, form, scope);
  if (form.options.is_of_query && scope.columns.size() != 1)
    return context_.Error("42601", "subquery must return only one column", expr.position);
  Scope inner = scope;
  (expr.over ? inner.in_window : inner.in_aggregate) = true;
  ASSIGN_OR_RETURN(const FormBinder::Operands operands, forms.BindOperands(expr, form, inner));
  const Type type = context_.mode().folds ? operands.form.result : operands.type;
  const sql::Function* const function = &FunctionOfForm(form.kind(), Volatility::kStable);
  std::vector<ExprPtr> args = forms.ArgumentsOfCall(operands);
  ExprPtr value;
  if (expr.over) {
    WindowCall call{.function = function, .args = std::move(args)};
    call.output = {context_.NewColumn(), std::string(function->name), type};
    ASSIGN_OR_RETURN(value, WindowExpr(expr, scope, std::move(call)));
  } else {
    AggregateCall call{.function = function, .args = std::move(args)};
    RETURN_IF_ERROR(AggregateOrder(expr, inner, call));
    ASSIGN_OR_RETURN(value, AddAggregate(expr, std::move(call), type, scope));
  }
  return forms.AsResult(std::move(value), operands.type);
}

StatusOr<ExprPtr> ExpressionBinder::WindowExpr(const ParsedExpr& expr, const Scope& scope, WindowCall of_form) {
  if (scope.in_aggregate)
    return context_.Error("42803", "aggregate function calls cannot contain window function calls", expr.position);
  if (scope.in_window) return context_.Error("42P20", "window function calls cannot be nested", expr.position);
  if (!scope.query || (scope.allowed & Scope::kWindows) == 0)
    return context_.Error(
        "42P20",
        "window functions are not allowed in " + std::string(scope.clause.empty() ? "this context" : scope.clause),
        expr.position);
  if (expr.distinct) return context_.Error("0A000", "DISTINCT is not implemented for window functions", expr.position);
  if (!expr.order_by.empty())
    return context_.Error("0A000", "aggregate ORDER BY is not implemented for window functions", expr.position);
  Scope inner = scope;
  inner.in_window = true;
  WindowCall call = std::move(of_form);
  Oid collected = oid::kInvalid;
  ASSIGN_OR_RETURN(BoundCall routine, call.function != nullptr ? BoundCall() : ResolveCall(expr, inner));
  if (routine.call == nullptr && call.function == nullptr) {
    std::vector<ExprPtr> args;
    for (const ParsedExprPtr& arg : expr.args) {
      ASSIGN_OR_RETURN(args.emplace_back(), Argument(expr, *arg, inner));
    }
    // Views of earlier releases have an array of the base type for a domain over a built-in type.
    if (!args.empty() && BaseTypeOf(args[0]->type.oid) >= kFirstUserOid)
      collected = CollectAsForm(expr.names.back(), args);
    RETURN_IF_ERROR(functions_.WindowFunctionOf(expr, args, call));
  } else if (routine.call != nullptr) {
    Type type{routine.call->scalar.result};
    call.function = collations_.CollatedAggregate(&routine.call->scalar, routine.args, type);
    context_.NoteCall(routine.call->scalar);
    call.args = std::move(routine.args);
    call.output = {.id = context_.NewColumn(), .name = expr.names.back(), .type = type};
  }
  if (expr.filter) {
    inner.Enter("FILTER");
    ASSIGN_OR_RETURN(const ExprPtr filter, Bind(*expr.filter, inner));
    ASSIGN_OR_RETURN(call.filter, coercer_.CoerceBool(filter, "FILTER"));
  }
  const ParsedWindow* window = expr.over.get();
  if (!window->name.empty()) {
    const std::span<const ParsedWindow> named = scope.query->select->windows;
    const auto found =
        std::find_if(named.begin(), named.end(), [&](const ParsedWindow& w) { return w.name == window->name; });
    if (found == named.end())
      return context_.Error("42704", "window \"" + window->name + "\" does not exist", window->position);
    window = &*found;
  }
  const ExprPtr out = MakeColumn(call.output.id, call.output.type, call.output.name);
  scope.query->window_calls.push_back({std::move(call), window});
  return AsArrayOf(collected, out);
}

// The column stands for the call until the groups are known (GroupingValues).
StatusOr<ExprPtr> ExpressionBinder::GroupingExpr(const ParsedExpr& expr, const Scope& scope) {
  constexpr size_t kArgumentsMax = 31;
  if (expr.args.size() > kArgumentsMax)
    return context_.Error("54023", "GROUPING must have fewer than 32 arguments", expr.position);
  AggregateCall call;  // belongs to a query as an aggregate does
  for (const ParsedExprPtr& arg : expr.args) {
    ASSIGN_OR_RETURN(ExprPtr bound, Bind(*arg, scope));
    call.args.push_back(std::move(bound));
  }
  ASSIGN_OR_RETURN(const Scope* const level, LevelOf(call, scope));
  if (!level->query || (level->allowed & Scope::kAggregates) == 0)
    return context_.Error("42803", "grouping operations are not allowed in " + std::string(level->clause),
                          expr.position);
  if (level->in_aggregate) return context_.Error("42803", "aggregate function calls cannot be nested", expr.position);
  // From a subquery PostgreSQL knows columns alone.
  const auto is_column = [](const ExprPtr& arg) { return arg->kind == Expr::Kind::kColumn; };
  const auto other = std::find_if_not(call.args.begin(), call.args.end(), is_column);
  if (level != &scope && other != call.args.end()) return context_.At(NoGroupingExpression(), (*other)->position);
  std::vector<QueryState::Grouping>& known = level->query->groupings;
  auto same = std::find_if(known.begin(), known.end(), [&](const QueryState::Grouping& other) {
    return std::equal(call.args.begin(), call.args.end(), other.args.begin(), other.args.end(),
                      [](const ExprPtr& a, const ExprPtr& b) { return SameExpr(*a, *b); });
  });
  if (same == known.end())
    same = known.insert(known.end(), {std::move(call.args), {context_.NewColumn(), "grouping", {oid::kInt4}}});
  return MakeColumn(same->output.id, same->output.type, same->output.name);
}

}  // namespace orrery::sql
