#include "sql/binder/expr/json_casts.h"

#include <algorithm>
#include <memory>
#include <string_view>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/user_types.h"
#include "sql/binder/expr/expr_nodes.h"

namespace orrery::sql {
namespace {

constexpr int kJsonCastDepthMax = 24;

// Null if nothing in the type has such a cast. A composite value keeps its type, which supplies the field names.
std::shared_ptr<const CastPath> PathToJson(const FunctionCatalog& functions, Oid declared, int depth) {
  const Oid type = BaseTypeOf(declared);
  const UserType* const defined = FindUserType(type);
  if (defined == nullptr || depth > kJsonCastDepthMax) return nullptr;
  const auto path = std::make_shared<CastPath>(CastPath{.source = type, .target = {type}});
  if (const Oid element = ElementTypeOf(type); element != oid::kInvalid) {
    path->method = CastPath::Method::kArray;
    path->element = PathToJson(functions, element, depth + 1);
    if (path->element && path->element->target.oid == oid::kJson) path->target = {ArrayTypeOf(oid::kJson)};
    return path->element ? path : nullptr;
  }
  if (defined->info.kind != 'c') {
    const auto cast = FindCast(functions, type, {oid::kJson}, CastContext::kExplicit);
    return cast.ok() && cast->function != nullptr ? std::make_shared<CastPath>(*cast) : nullptr;
  }
  for (const UserType::Field& field : defined->fields) {
    const auto inner = field.dropped ? nullptr : PathToJson(functions, field.type.oid, depth + 1);
    if (inner) path->method = CastPath::Method::kRecord;
    const CastPath unchanged{.source = field.type.oid, .target = {field.type.oid}};
    path->fields.push_back(inner ? inner : std::make_shared<const CastPath>(unchanged));
  }
  return path->method == CastPath::Method::kRecord ? path : nullptr;
}

}  // namespace

ExprPtr WithJsonCasts(const FunctionCatalog& functions, const ExprPtr& value) {
  const bool is_row = value->function == &RecordConstructor() || value->function == &WholeRow();
  if (is_row || (value->cast && value->type.oid == oid::kRecord))
    return MapChildren(value, [&](const ExprPtr& part) { return WithJsonCasts(functions, part); });
  const auto path = PathToJson(functions, value->type.oid, 0);
  return path ? CastExpr(value, *path) : value;
}

void AddJsonCasts(const BindContext& context, const Function& function, std::vector<ExprPtr>& args) {
  const FunctionCatalog& functions = context.options().functions;
  if (std::ranges::count(functions.additions().casts, oid::kJson, &FunctionCatalog::CastRow::target) == 0) return;
  const std::string_view name = function.name;
  const auto has = [&](std::string_view part) { return name.find(part) != std::string_view::npos; };
  const bool builds = name.starts_with("json") && (has("_build_") || has("_agg"));
  if (!builds && !has("to_json")) return;
  const size_t step = has("object") ? 2 : 1;  // keys are not converted
  for (size_t i = step - 1; i < args.size(); i += step) args[i] = WithJsonCasts(functions, args[i]);
}

}  // namespace orrery::sql
