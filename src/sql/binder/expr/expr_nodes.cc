#include "sql/binder/expr/expr_nodes.h"

#include <memory>
#include <span>
#include <utility>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/binder/expr/collations.h"

namespace orrery::sql {

namespace {

Status EvaluateRowId(EvalContext& context, std::span<const Datum>, Datum* out) {
  if (!context.volatile_source) return InternalError("unique_rowid() outside of a session");
  *out = Datum::Int(context.volatile_source->NextRowId());
  return OkStatus();
}

}  // namespace

const Function& UniqueRowIdFunction() {
  static const Function kFunction = [] {
    Function f;
    f.name = "unique_rowid";
    f.result = oid::kInt8;
    f.volatility = Volatility::kVolatile;
    f.evaluate = EvaluateRowId;
    return f;
  }();
  return kFunction;
}

ExprPtr CollationKey(ExprPtr value) {
  static const Function kFunction = [] {
    Function f;
    f.name = "collation_key";
    f.arguments = {oid::kAny};
    f.result = oid::kBytea;
    f.strict = true;
    f.needs_argument_types = true;
    f.evaluate = [](EvalContext& context, std::span<const Datum> args, Datum* out) {
      std::string key;
      const Oid type = context.argument_types[0];
      if (const Oid element = ElementTypeOf(PlainType(type)); element == oid::kInvalid) {
        AppendKeyColumn(key, type, args[0]);
      } else {
        const Array array = Array::Unpack(args[0]);
        for (const ArrayDimension& dimension : array.dimensions)
          key += std::to_string(dimension.lower) + ":" + std::to_string(dimension.length) + ",";
        key += "=";
        for (const Datum& one : array.elements) AppendKeyColumn(key, CollatedType(element, CollationOfType(type)), one);
      }
      *out = Datum::Bytes(key);
      return OkStatus();
    };
    return f;
  }();
  auto out = std::make_shared<Expr>();
  out->kind = Expr::Kind::kFunction;
  out->type = {oid::kBytea};
  out->function = &kFunction;
  out->position = value->position;
  out->args = {std::move(value)};
  return out;
}

ExprPtr CastExpr(ExprPtr arg, CastPath path) {
  auto out = std::make_shared<Expr>();
  out->kind = Expr::Kind::kCast;
  out->type = path.result();
  if (out->type.collation == 0 && arg->type.collation != 0 && IsCollatable(out->type.oid))
    out->type.collation = arg->type.collation;
  out->position = arg->position;
  out->cast = std::make_shared<const CastPath>(std::move(path));
  out->args.push_back(std::move(arg));
  return out;
}

ExprPtr BeginningAt(ExprPtr expr, int position) {
  if (position == expr->position) return expr;
  if (expr.use_count() > 1) expr = std::make_shared<Expr>(*expr);
  std::const_pointer_cast<Expr>(expr)->position = position;  // this is the only reference
  return expr;
}

int BeginningOf(const Expr& expr) {
  int begin = expr.position;
  for (const ExprPtr& arg : expr.args)
    if (arg && arg->position >= 0 && (begin < 0 || arg->position < begin)) begin = arg->position;
  return begin;
}

ExprPtr WithoutModifier(const ExprPtr& expr) {
  const Type plain{expr->type.oid, -1, expr->type.collation};
  if (expr->kind == Expr::Kind::kColumn || expr->kind == Expr::Kind::kConstant) {
    auto out = std::make_shared<Expr>(*expr);
    out->type = plain;
    return out;
  }
  return CastExpr(expr, {.source = plain.oid, .target = plain, .context = CastContext::kExplicit});
}

ExprPtr Represented(const ExprPtr& expr, Oid type) {
  CastPath path{.source = type, .target = {type, -1}, .context = CastContext::kImplicit};
  const Oid element = ElementTypeOf(type);
  if (element != oid::kInvalid && ElementTypeOf(expr->type.oid) != element) {
    path.method = CastPath::Method::kArray;
    path.element = std::make_shared<CastPath>(CastPath{.source = element, .target = {element, -1}});
  }
  return expr->type.oid == type ? expr : CastExpr(expr, std::move(path));
}

Oid RowTypeOfWholeRow(const Expr& expr) {
  const bool is_row = expr.function == &RecordConstructor() || expr.function == &WholeRow();
  return is_row && expr.index >= kFirstUserOid ? expr.index : 0;
}

}  // namespace orrery::sql
