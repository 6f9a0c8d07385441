// Types of expressions: implicit casts, literals of open type, parameter inference, constant folding.
#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/acl_item.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/infinite_interval.h"
#include "orrery/sql/types/special_form.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/text_search.h"
#include "orrery/sql/types/user_types.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/expr/constant_evaluation.h"
#include "sql/binder/expr/constant_parts.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/routines/routine_resolver.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {

namespace {

// 'now', 'today' and the like mean another value in another transaction.
bool MeansNow(Oid type, std::string_view text) {
  if (type == oid::kTimetz) return true;  // without an offset it has today's
  if (type != oid::kDate && type != oid::kTime && type != oid::kTimestamp && type != oid::kTimestamptz) return false;
  for (const char c : text)
    if (c == 'n' || c == 'N' || c == 't' || c == 'T' || c == 'y' || c == 'Y') return true;
  return false;
}

// Of an object, which may mean another one tomorrow; its number does not.
bool IsName(std::string_view text) { return text.find_first_not_of("0123456789") != std::string_view::npos; }

// The literal of a prepared statement keeps its value when labels are renamed. Such a plan cannot be shared.
void KeepLabels(BindContext& context, const std::pair<Oid, std::string>& literal, StatusOr<Datum>& value) {
  const ResolvedNames* const earlier = context.options().resolved;
  if (earlier != nullptr && earlier->literals.contains(literal)) {
    value = earlier->literals.at(literal);
    context.MarkUncacheable();
  }
  if (value.ok()) context.resolved().literals[literal] = value->Owned();
}

// The path that a stored conversion had before a later CREATE CAST offered `path`.
CastPath WithoutLaterCast(const FunctionCatalog& functions, const CastPath& path) {
  const CastPath& scalar = ScalarPathOf(path);
  if (scalar.function == nullptr || scalar.function->oid < kFirstUserOid) return path;
  for (const RoutinePtr& cast : functions.additions().routines->Named("")) {
    if (cast->function != scalar.function->oid || !cast->Attribute(kAlwaysStoredAsCall)) continue;
    const auto earlier = FindCast(*functions.With({}), path.source, path.result(), path.context);
    if (earlier.ok()) return *earlier;
  }
  return path;
}

// What constants leave of it has another modifier. That is told of the plan (planned_modifiers.cc), not before.
bool ChoosesModifier(const Expr& expr) {
  if (expr.kind != Expr::Kind::kCase && expr.kind != Expr::Kind::kCoalesce) return false;
  return expr.type.typmod < 0 && std::any_of(expr.args.begin(), expr.args.end(), [&](const ExprPtr& arg) {
    return arg && arg->type.oid == expr.type.oid && arg->type.typmod >= 0;
  });
}
}  // namespace

ExprPtr TypeCoercer::Fold(ExprPtr expr) {
  if (expr->function != nullptr) context_.NoteCall(*expr->function);
  if (expr->cast != nullptr && expr->cast->function != nullptr) context_.NoteCall(*expr->cast->function);
  expr = collations_.Collated(std::move(expr));
  if (!context_.mode().folds || expr->kind == Expr::Kind::kConstant || expr->args.empty()) return expr;
  for (const ExprPtr& arg : expr->args)
    if (!arg || !IsConstant(*arg)) return expr;
  if (ChoosesModifier(*expr) || IsRowOrder(*expr)) return expr;
  if (VolatilityOf(*expr) != Volatility::kImmutable) return expr;
  EvalCache bound;  // the plan keeps the value
  bound.set_text_bytes_max(kFoldedBytesMax);
  EvalContext eval{.format = context_.options().format, .cache = &bound};
  auto value = EvaluateConstant(eval, *expr);
  if (!value.ok()) return expr;  // the error is raised if the expression is ever evaluated
  auto out = std::make_shared<Expr>();
  out->type = expr->type;
  out->position = BeginningOf(*expr);
  out->value = std::move(*value);
  return out;
}

StatusOr<ExprPtr> TypeCoercer::CoerceUnknown(const ExprPtr& expr, Type target, CastContext context) {
  const Type plain{target.oid, -1};
  auto out = std::make_shared<Expr>(*expr);
  out->type = plain;
  if (expr->kind == Expr::Kind::kParameter) {
    Oid& type = context_.parameters()[expr->index];
    if (type == oid::kUnknown) type = target.oid;
    out->type = {type, -1};
    if (type != target.oid) {
      auto cast = Coerce(out, target, context);
      if (cast.ok()) return cast;
      return context_
          .Error("42P08", "inconsistent types deduced for parameter $" + std::to_string(expr->index + 1),
                 expr->position)
          .WithDetail(FormatType({type, -1}) + " versus " + FormatType(plain));
    }
  } else if (!expr->value.is_null()) {
    const std::string_view text = expr->value.as_bytes();
    const Oid element = ElementTypeOf(target.oid);
    const Oid scalar = element == oid::kInvalid ? target.oid : element;
    const StatusOr<bool> is_sequence = scalar == oid::kRegclass && IsName(text) ? catalog_.NamesSequence(text) : false;
    if (!is_sequence.ok()) return context_.At(is_sequence.status(), expr->position);
    const bool is_object = IsOidType(scalar) && IsName(text) && !*is_sequence;
    if (IsSearchObjectType(scalar) && text.find('.') != std::string_view::npos && !text.starts_with("pg_catalog.")) {
      context_.MarkNamesTypes();
      context_.policies().made_for = context_.options().role;  // another role may lack USAGE on the schema
    }
    // aclitem names roles.
    if (MeansNow(scalar, text) || is_object || scalar == oid::kAclitem) context_.MarkUncacheable();
    // The fields of an interval say what a number without a unit means: INTERVAL '1' DAY.
    const Type read_as = target.oid == oid::kInterval ? target : plain;
    auto value = target.oid == oid::kUnknown || target.oid == oid::kAny
                     ? StatusOr<Datum>(expr->value)
                     : InterruptibleValue(0, [&] { return ParseText(read_as, text, context_.options().format); });
    if (FindEnum(scalar) != nullptr) KeepLabels(context_, {target.oid, std::string(text)}, value);
    if (!value.ok()) return context_.At(value.status(), expr->position);
    out->value = value->Owned();
    if ((target.oid == oid::kJsonpath && HasLaterPathMethod(text)) ||
        (target.oid == oid::kInterval && InfinityOf(value->as_interval()) != 0))
      context_.NeedVersion26();
    if (context_.mode().keeps)
      context_.NotePiece(expr->position, {.written = std::string(text), .type = target.oid, .value = out->value});
  }
  if (target.oid >= kFirstUserOid) return Ruled(std::move(out));
  if (target.typmod < 0) return ExprPtr(out);
  return Coerce(out, target, context);
}

StatusOr<ExprPtr> TypeCoercer::Coerce(const ExprPtr& expr, Type target, CastContext context) {
  auto out = CoerceTo(expr, target, context);
  if (context_.mode().notes && out.ok()) context_.mode().notes->Coerced(expr, *out);
  return out;
}

StatusOr<ExprPtr> TypeCoercer::CoerceTo(const ExprPtr& expr, Type target, CastContext context) {
  if (expr->type.oid == target.oid && (target.typmod < 0 || target.typmod == expr->type.typmod)) return expr;
  if (target.oid == oid::kAny) return expr->type.oid == oid::kUnknown ? KnownType(expr) : StatusOr<ExprPtr>(expr);
  if (expr->type.oid == oid::kUnknown && expr->kind == Expr::Kind::kCast &&
      expr->type.collation != 0) {  // 'a' COLLATE "C"
    ASSIGN_OR_RETURN(const ExprPtr literal, Coerce(expr->args[0], target, context));
    if (!IsCollatable(target.oid)) return literal;
    const auto out = std::make_shared<Expr>(*expr);
    out->type = {target.oid, literal->type.typmod, expr->type.collation};
    out->cast = std::make_shared<const CastPath>(
        CastPath{.source = target.oid, .target = {target.oid, -1, out->type.collation}});
    out->args = {literal};
    return Fold(out);
  }
  if (target.oid >= kFirstUserOid) {
    context_.MarkNamesTypes();
    const TypeInfo* const info = FindType(target.oid);
    if (info != nullptr && info->kind == 'd') return CoerceToDomain(expr, target.oid, context);
  }
  const bool is_base = expr->type.oid >= kFirstUserOid && expr->type.oid != target.oid && target.typmod < 0 &&
                       BaseTypeOf(expr->type.oid) == target.oid;
  if (is_base && expr->kind == Expr::Kind::kColumn) {  // a domain's value is one of its base type: indexes go on to fit
    auto out = std::make_shared<Expr>(*expr);
    out->type = target;
    out->type.collation = expr->type.collation;
    return ExprPtr(std::move(out));
  }
  const bool open = expr->type.oid == oid::kUnknown &&
                    (expr->kind == Expr::Kind::kConstant || expr->kind == Expr::Kind::kParameter);
  if (open) return CoerceUnknown(expr, target, context);
  auto path = FindCast(context_.options().functions, expr->type.oid, target, context);
  if (!path.ok()) return context_.At(path.status(), expr->position);
  if (assigns_stored_ || (context == CastContext::kExplicit && RoutineResolver(context_).IsStored()))
    *path = WithoutLaterCast(context_.options().functions, *path);
  if (const Function* const each = path->element ? path->element->function : nullptr;
      each != nullptr && each->oid >= kFirstUserOid) {
    context_.NeedVersion26();
    context_.NoteCall(*each);
  }
  RETURN_IF_ERROR(AddRules(*path));
  return Fold(CastExpr(expr, std::move(*path)));
}

StatusOr<ExprPtr> TypeCoercer::KnownType(const ExprPtr& expr) {
  if (expr->type.oid != oid::kUnknown) return expr;
  return Coerce(expr, {oid::kText}, CastContext::kImplicit);
}

// Values that are sorted, grouped or made distinct: those of json cannot be compared.
Status TypeCoercer::CheckCompares(Oid type, Needs needs, int position) const {
  const Oid element = ElementTypeOf(type);
  const Oid scalar = element == oid::kInvalid ? type : element;
  if (scalar != oid::kJson && scalar != oid::kJsonpath && !IsGeometricOrXml(scalar)) return OkStatus();
  const std::string name(TypeName(type));
  if (needs == Needs::kEquality)
    return context_.Error("42883", "could not identify an equality operator for type " + name, position);
  return context_.Error("42883", "could not identify an ordering operator for type " + name, position)
      .WithHint("Use an explicit ordering operator or modify the query.");
}

StatusOr<ExprPtr> TypeCoercer::CoerceBool(const ExprPtr& expr, std::string_view construct) {
  if (context_.nesting().sets > 0 && HasSet(*expr))
    return context_.Error("42804", "argument of " + std::string(construct) + " must not return a set", expr->position);
  for (const CastContext context : {CastContext::kImplicit, CastContext::kAssignment})
    if (CanCast(context_.options().functions, expr->type.oid, oid::kBool, context))
      return Coerce(expr, {oid::kBool}, context);
  return context_.Error("42804",
                        "argument of " + std::string(construct) + " must be type boolean, not type " +
                            std::string(TypeName(expr->type.oid)),
                        expr->position);
}

StatusOr<ExprPtr> TypeCoercer::Assign(const ExprPtr& expr, const ColumnDescriptor& column, int position) {
  const UserType* const made =
      expr->type.oid == oid::kRecord && expr->kind != Expr::Kind::kParameter && RowTypeOfWholeRow(*expr) == 0
          ? FindUserType(BaseTypeOf(column.type))
          : nullptr;
  if (made != nullptr && made->info.oid == BaseTypeOf(column.type) && made->info.kind == 'c') {
    return context_.Error("42846", "cannot cast type record to " + std::string(TypeName(column.type)),
                          expr->position >= 0 ? expr->position : position);
  }
  if (expr->type.oid != oid::kUnknown && expr->type.oid != column.type &&
      !CanCast(context_.options().functions, expr->type.oid, column.type, CastContext::kAssignment))
    return context_
        .Error("42804",
               "column \"" + column.name + "\" is of type " + FormatType({column.type, -1}) +
                   " but expression is of type " + std::string(TypeName(expr->type.oid)),
               expr->position >= 0 ? expr->position : position)
        .WithHint("You will need to rewrite or cast the expression.");
  return Coerce(expr, column.full_type(), CastContext::kAssignment);
}

StatusOr<ExprPtr> TypeCoercer::AssignStored(const ExprPtr& expr, const ColumnDescriptor& column) {
  assigns_stored_ = true;
  StatusOr<ExprPtr> out = Assign(expr, column, -1);
  assigns_stored_ = false;
  return out;
}

// Types may have one in common that not all of them convert to, as arrays do.
Status TypeCoercer::CheckConverts(Oid type, Oid common, std::string_view construct, int position) const {
  if (type == common || type == oid::kUnknown ||
      CanCast(context_.options().functions, type, common, CastContext::kImplicit))
    return OkStatus();
  return context_.Error("42846",
                        std::string(construct) + " could not convert type " + std::string(TypeName(type)) + " to " +
                            std::string(TypeName(common)),
                        position);
}

StatusOr<Oid> TypeCoercer::CommonTypeOf(std::span<const ExprPtr> exprs, std::string_view construct) {
  std::vector<Oid> types;
  for (const ExprPtr& expr : exprs) types.push_back(expr->type.oid);
  auto common = CommonType(context_.options().functions, types, construct);
  if (common.ok()) {
    for (size_t i = 0; i < types.size(); ++i) {
      const std::string_view part = construct != "CASE" ? construct : i == 0 ? "CASE/ELSE" : "CASE/WHEN";
      RETURN_IF_ERROR(CheckConverts(types[i], *common, part, exprs[i]->position));
    }
    return common;
  }
  // PostgreSQL points at the first expression that does not fit.
  for (size_t i = 1; i <= types.size(); ++i)
    if (!CommonType(context_.options().functions, std::span(types).first(i), construct).ok())
      return context_.At(common.status(), exprs[i - 1]->position);
  return common.status();
}

namespace {

// If a column of `relation` is a parameter without a type, perhaps passed up through a sort, a limit or the like,
// coerces the parameter itself and returns true.
StatusOr<bool> CoerceOpenParameter(TypeCoercer& coercer, Relation& relation, ColumnId id, Type type,
                                   CastContext context) {
  const auto column = std::ranges::find(relation.columns, id, &RelationColumn::id);
  if (column == relation.columns.end() || column->type.oid != oid::kUnknown) return false;
  ExprPtr* const expr =
      relation.kind == Relation::Kind::kProject ? &relation.exprs[size_t(column - relation.columns.begin())] : nullptr;
  if (expr != nullptr && (*expr)->kind == Expr::Kind::kParameter) {
    ASSIGN_OR_RETURN(*expr, coercer.Coerce(*expr, type, context));
    column->type = type;
    return true;
  }
  if (expr != nullptr && (*expr)->kind != Expr::Kind::kColumn) return false;
  const ColumnId source = expr != nullptr ? (*expr)->column : id;
  for (const RelationPtr& input : relation.inputs) {
    ASSIGN_OR_RETURN(const bool is_coerced, CoerceOpenParameter(coercer, *input, source, type, context));
    if (!is_coerced) continue;
    if (expr != nullptr) *expr = MakeColumn(source, type, column->name);
    column->type = type;
    return true;
  }
  return false;
}

}  // namespace

Status TypeCoercer::CoerceOutput(Output& output, std::span<const Type> types, CastContext context, std::string_view) {
  bool same = true;
  for (size_t i = 0; i < types.size(); ++i)
    same = same && output.result[i].type.oid == types[i].oid &&
           (types[i].typmod < 0 || types[i].typmod == output.result[i].type.typmod);
  if (same) return OkStatus();
  for (size_t i = 0; i < types.size(); ++i)
    RETURN_IF_ERROR(CoerceOpenParameter(*this, *output.root, output.root->columns[i].id, types[i], context).status());
  const Relation& old = *output.root;
  auto out = std::make_shared<Relation>();
  if (old.kind == Relation::Kind::kValues) {
    *out = old;
    for (auto& row : out->rows)
      for (size_t i = 0; i < types.size(); ++i) {
        ASSIGN_OR_RETURN(row[i], Coerce(row[i], types[i], context));
      }
    for (size_t i = 0; i < types.size(); ++i) out->columns[i].type = types[i];
  } else if (old.kind == Relation::Kind::kProject) {
    *out = old;
    for (size_t i = 0; i < types.size(); ++i) {
      ASSIGN_OR_RETURN(ExprPtr expr, Coerce(old.exprs[i], types[i], context));
      if (expr == old.exprs[i]) continue;
      out->columns[i] = {context_.NewColumn(), old.columns[i].name, expr->type};
      out->exprs[i] = std::move(expr);
    }
  } else {
    out->kind = Relation::Kind::kProject;
    for (size_t i = 0; i < types.size(); ++i) {
      const RelationColumn& column = old.columns[i];
      const ExprPtr plain = MakeColumn(column.id, column.type, column.name);
      ASSIGN_OR_RETURN(ExprPtr expr, Coerce(plain, types[i], context));
      const ColumnId id = expr == plain ? column.id : context_.NewColumn();
      out->columns.push_back({id, column.name, expr->type});
      out->exprs.push_back(std::move(expr));
    }
    out->inputs = {output.root};
  }
  for (size_t i = 0; i < types.size(); ++i) output.result[i].type = out->columns[i].type;
  output.root = std::move(out);
  return OkStatus();
}

}  // namespace orrery::sql
