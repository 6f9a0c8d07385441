// TABLESAMPLE: a condition that some of the rows pass, by chance or by their keys.
#include <array>

#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/extensions.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_binder.h"

namespace orrery::sql {

namespace {

// How much of all the numbers there are may pass, of a percentage.
StatusOr<double> ShareOf(const Datum& percentage) {
  if (percentage.is_null()) return Status(Code::kInvalidArgument, "2202H", "TABLESAMPLE parameter cannot be null");
  const double value = percentage.as_float();
  if (!(value >= 0 && value <= 100))
    return Status(Code::kInvalidArgument, "2202H", "sample percentage must be between 0 and 100");
  return value / 100;
}

bool IsInSample(uint64_t number, double share) {
  constexpr int kBits = 53;
  return double(number >> (64 - kBits)) < share * double(uint64_t{1} << kBits);
}

Status SampleByChance(EvalContext& context, std::span<const Datum> args, Datum* out) {
  ASSIGN_OR_RETURN(const double share, ShareOf(args[0]));
  if (!context.volatile_source) return InternalError("TABLESAMPLE outside of a session");
  *out = Datum::Bool(IsInSample(context.volatile_source->NextRandom(), share));
  return OkStatus();
}

Status NoSeed() { return {Code::kInvalidArgument, "2202G", "TABLESAMPLE REPEATABLE parameter cannot be null"}; }

// REPEATABLE: the same rows for the same seed, as long as they have their keys.
Status SampleByKey(EvalContext& context, std::span<const Datum> args, Datum* out) {
  ASSIGN_OR_RETURN(const double share, ShareOf(args[0]));
  if (args[1].is_null()) return NoSeed();
  uint64_t hash = Comparator(Type{oid::kFloat8}).Hash(args[1], 0);
  for (size_t i = 2; i < args.size(); ++i) hash = Comparator(Type{context.argument_types[i]}).Hash(args[i], hash);
  *out = Datum::Bool(IsInSample(hash * 0x9E3779B97F4A7C15U, share));
  return OkStatus();
}

// ORDER BY random() LIMIT count.
RelationPtr RandomRows(const FunctionCatalog& functions, RelationPtr rows, const ExprPtr& count) {
  const auto call = [](const Function* function, std::vector<ExprPtr> args) {
    auto out = New(Expr::Kind::kFunction, {function->result}, -1);
    out->function = function;
    out->args = std::move(args);
    return out;
  };
  for (const Relation::Kind kind : {Relation::Kind::kSort, Relation::Kind::kLimit}) {
    auto above = std::make_shared<Relation>();
    above->kind = kind;
    above->columns = rows->columns;
    above->inputs = {std::exchange(rows, above)};
  }
  rows->inputs[0]->sort_keys = {{call(functions.Overloads("random")[0], {})}};
  rows->limit = call(functions.FindFunction(kSystemRowsFunction), {count});
  return rows;
}

Function SampleFunction(Evaluator evaluate, Volatility volatility) {
  Function f;
  f.name = "tablesample";
  f.result = oid::kBool;
  f.variadic_any = true;
  f.strict = false;
  f.needs_argument_types = true;
  f.volatility = volatility;
  f.evaluate = evaluate;
  return f;
}

}  // namespace

StatusOr<RelationPtr> QueryBinder::Sampled(RelationPtr scan, const ParsedFrom& item, const Scope& scope) {
  static const sql::Function kByChance = SampleFunction(&SampleByChance, Volatility::kVolatile);
  static const sql::Function kByKey = SampleFunction(&SampleByKey, Volatility::kStable);
  const std::string& method = item.sample_method;
  const FunctionCatalog& functions = context_.options().functions;
  const bool counts = method == "system_rows" && functions.FindFunction(kSystemRowsFunction) != nullptr;
  if (method != "bernoulli" && method != "system" && !counts)
    return context_.Error("42704", "tablesample method " + method + " does not exist", item.sample_position);
  if (item.sample_arguments.size() != 1)
    return context_.Error(
        "2202H",
        "tablesample method " + method + " requires 1 argument, not " + std::to_string(item.sample_arguments.size()),
        item.sample_position);
  const ScopeTable& table = scope.tables.back();
  Scope outer;
  outer.parent = scope.parent;
  outer.clause = "functions in FROM";
  auto test = New(Expr::Kind::kFunction, {oid::kBool}, -1);
  test->function = item.sample_seed ? &kByKey : &kByChance;
  ASSIGN_OR_RETURN(const ExprPtr percentage, expressions_.Bind(*item.sample_arguments[0], outer));
  if (counts) {
    if (item.sample_seed)
      return context_.Error("0A000", "tablesample method system_rows does not support REPEATABLE",
                            item.sample_position);
    ASSIGN_OR_RETURN(const ExprPtr count, coercer_.Coerce(percentage, {oid::kInt8}, CastContext::kAssignment));
    return RandomRows(functions, std::move(scan), count);
  }
  ASSIGN_OR_RETURN(ExprPtr share, coercer_.Coerce(percentage, {oid::kFloat4}, CastContext::kAssignment));
  // A table without rows does not come to the function.
  if (IsConstant(*share)) RETURN_IF_ERROR(ShareOf(share->value).status());
  test->args.push_back(std::move(share));
  if (item.sample_seed) {
    ASSIGN_OR_RETURN(const ExprPtr given, expressions_.Bind(*item.sample_seed, outer));
    ASSIGN_OR_RETURN(ExprPtr seed, coercer_.Coerce(given, {oid::kFloat8}, CastContext::kAssignment));
    if (IsConstant(*seed) && seed->value.is_null()) return NoSeed();
    test->args.push_back(std::move(seed));
    for (const Table::KeyPart& part : table.table->key()) {
      const RelationColumn& column = scan->columns[part.ordinal];
      test->args.push_back(MakeColumn(column.id, column.type, column.name));
    }
  }
  auto filter = std::make_shared<Relation>();
  filter->kind = Relation::Kind::kFilter;
  filter->columns = scan->columns;
  filter->condition = std::move(test);
  filter->inputs = {std::move(scan)};
  return filter;
}

}  // namespace orrery::sql
