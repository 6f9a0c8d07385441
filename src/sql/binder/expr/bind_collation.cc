// Which collation an expression has, as PostgreSQL derives it (documentation, section 24.2.1), and which functions and
// orders have to know of it.
#include <algorithm>

#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/field_collations.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/routines/routine_resolver.h"

namespace orrery::sql {

namespace {

enum class Merge : uint8_t { kAgree, kMismatch };

// What was asked for comes before what columns have, and that before the database's.
Merge MergeInto(uint32_t& known, uint32_t other) {
  if (other == known || other == 0) return Merge::kAgree;
  const bool known_is_explicit = (known & kExplicitCollation) != 0;
  const bool other_is_explicit = (other & kExplicitCollation) != 0;
  if (known_is_explicit && other_is_explicit) return Merge::kMismatch;
  if (known_is_explicit) return Merge::kAgree;
  known = known == 0 || other_is_explicit ? other : kUnclearCollation;
  return Merge::kAgree;
}

// Where COLLATE stands that gives `expr` its collation: errors point there.
int PositionOfCollate(const Expr& expr) {
  if (expr.kind == Expr::Kind::kCast && expr.value.kind() == Datum::Kind::kInt) return int(expr.value.as_int());
  for (const ExprPtr& arg : expr.args)
    if (arg && (arg->type.collation & kExplicitCollation) != 0) return PositionOfCollate(*arg);
  return expr.position;
}

// The arguments whose values may come out, or are compared.
std::vector<ExprPtr> ValuesOf(const Expr& expr) {
  if (expr.kind != Expr::Kind::kCase) return expr.args;
  std::vector<ExprPtr> out;
  for (size_t i = 1; i < expr.args.size(); i += 2) out.push_back(expr.args[i]);
  out.push_back(expr.args.back());
  return out;
}

bool HasValues(const Expr& expr) {
  switch (expr.kind) {
    case Expr::Kind::kFunction:
    case Expr::Kind::kCase:
    case Expr::Kind::kCoalesce:
    case Expr::Kind::kNullIf:
    case Expr::Kind::kGreatest:
    case Expr::Kind::kLeast:
    case Expr::Kind::kDistinct:
    case Expr::Kind::kIn:
    case Expr::Kind::kAnyArray: return true;
    default: return false;
  }
}

// The function of a user-defined operator compares its parameters by the collation of the operands.
StatusOr<ExprPtr> WithOperatorFor(BindContext& context, const Expr& expr, uint32_t collation) {
  const RoutineResolver resolver(context);
  const auto out = std::make_shared<Expr>(expr);
  const RoutinePtr defined = resolver.routines() != nullptr ? resolver.routines()->Find(expr.op->oid) : nullptr;
  if (!defined) return ExprPtr(out);
  std::vector<Oid> operands{expr.op->left, expr.op->right};
  std::erase(operands, oid::kInvalid);
  ASSIGN_OR_RETURN(const RoutineCall* const call, resolver.Instantiate(defined, operands, collation));
  out->op = context.mode().folds ? &call->executed : &call->written;
  out->function = out->op->function;
  return ExprPtr(out);
}

// `derived` is the collation of all operands. A name has the collation C unless it was given another.
ExprPtr AsCollated(const ExprPtr& expr, Oid collation, uint32_t derived = 0) {
  const bool is_text = expr->type.oid == oid::kName && (expr->type.collation | (derived & kExplicitCollation)) != 0;
  const Oid type = ComparedAs(is_text ? oid::kText : expr->type.oid, collation);
  if (type == expr->type.oid) return expr;
  auto out = std::make_shared<Expr>();
  out->type = {type, -1, expr->type.collation};
  out->position = expr->position;
  if (IsConstant(*expr)) {
    out->value = expr->value;
    return out;
  }
  out->kind = Expr::Kind::kCast;
  out->cast = std::make_shared<const CastPath>(CastPath{.source = expr->type.oid, .target = {type, -1}});
  out->args = {expr};
  return out;
}

// A row that is about to be ordered. Its fields without a collation have that of the database.
ExprPtr InDatabaseOrder(BindContext& context, const ExprPtr& value) {
  const Oid collation = context.options().collation;
  if (!SortsByRules(collation) || !context.mode().folds) return value;
  const std::vector<Oid> types = TypesWithin(value->type.oid);
  const auto may_have_text = [](Oid type) { return type == oid::kRecord || IsCollatable(type); };
  if (std::ranges::count(types, oid::kRecord, RepresentedAs) == 0 || std::ranges::none_of(types, may_have_text))
    return value;
  return WithFieldCollation(value, collation);
}

bool IsOrderingOperator(const Operator* op) {
  if (op == nullptr || op->oid >= kFirstUserOid) return false;
  return op->name == "<" || op->name == "<=" || op->name == ">" || op->name == ">=";
}

}  // namespace

ExprPtr WithFieldCollation(const ExprPtr& row, Oid collation) {
  const auto out = New(Expr::Kind::kFunction, row->type, row->position);
  out->function = &DefaultFieldCollation();
  out->args = {row, MakeConstant({oid::kOid}, Datum::Int(collation))};
  return out;
}

// These functions would compare bytes.
Status CheckNondeterministicCall(const Function& function) {
  const std::string_view name = function.name;
  const auto is_any = [&](std::initializer_list<std::string_view> names) {
    return std::ranges::count(names, name) > 0;
  };
  std::string what;
  if (name.ends_with("like")) what = name.ends_with("iclike") || name.ends_with("icnlike") ? "ILIKE" : "LIKE";
  if (name.find("regex") != name.npos || (name == "substring" && function.arguments[1] == oid::kText))
    what = "regular expressions";
  if (is_any({"strpos", "position", "replace", "split_part", "starts_with", "string_to_array"}))
    what = "substring searches";
  if (is_any({"arraycontains", "arraycontained", "arrayoverlap", "array_position", "array_positions", "array_remove",
              "array_replace"}))
    what = "searches in arrays";
  if (function.result == oid::kBool && std::ranges::count(function.arguments, Oid{oid::kName}) > 0) what = "type name";
  if (what.empty() || function.oid >= kFirstUserOid) return OkStatus();
  return {Code::kUnimplemented, "0A000", "nondeterministic collations are not supported for " + what};
}

std::string NameOfCollation(uint32_t collation) {
  const Collation* const found = FindCollation(collation == 0 ? kDefaultCollation : collation & ~kExplicitCollation);
  return found == nullptr ? "" : found->name;
}

// COLLATION FOR (value)
StatusOr<ExprPtr> CollationResolver::CollationFor(const ExprPtr& value, int position) const {
  if (value->type.oid != oid::kUnknown && !IsCollatable(value->type.oid))
    return context_.Error("42804", "collations are not supported by type " + std::string(TypeName(value->type.oid)),
                          position);
  const uint32_t collation =
      value->type.oid == oid::kName && value->type.collation == 0 ? kCCollation : value->type.collation;
  const std::string name = NameOfCollation(collation);
  if (name.empty()) return MakeConstant({oid::kText}, Datum());
  return MakeConstant({oid::kText}, Datum::Bytes(name == "default" ? "\"default\"" : QuoteIdentifier(name)));
}

uint32_t CollationResolver::MergedCollation(std::span<const ExprPtr> exprs) {
  // A subquery's column whose collation is indeterminate has none: it takes that of the other values.
  const auto has_none = [](const ExprPtr& e) {
    return e && e->kind == Expr::Kind::kColumn && e->type.collation == kUnclearCollation;
  };
  const auto has_one = [&](const ExprPtr& e) { return e && !has_none(e) && IsCollatable(e->type.oid); };
  const bool yields = std::ranges::any_of(exprs, has_none) && std::ranges::any_of(exprs, has_one);
  uint32_t merged = 0;
  for (const ExprPtr& expr : exprs) {
    if (yields && has_none(expr)) continue;
    const uint32_t before = merged;
    if (!expr || MergeInto(merged, expr->type.collation) == Merge::kAgree) {
      if (merged == kUnclearCollation && before != merged && expr->type.collation != merged)
        disagreeing_ = {before, expr->type.collation, expr->position};
      continue;
    }
    if (collation_fault_.ok())
      collation_fault_ = context_.Error("42P21",
                                        "collation mismatch between explicit collations \"" + NameOfCollation(merged) +
                                            "\" and \"" + NameOfCollation(expr->type.collation) + "\"",
                                        PositionOfCollate(*expr));
  }
  return merged;
}

Status CollationResolver::Disagreement(uint32_t a, uint32_t b, int position) const {
  return context_
      .Error("42P21",
             "collation mismatch between implicit collations \"" + NameOfCollation(a) + "\" and \"" +
                 NameOfCollation(b) + "\"",
             position)
      .WithHint("You can choose the collation by applying the COLLATE clause to one or both expressions.");
}

// What a query is sorted or grouped by has to have one collation.
Status CollationResolver::CheckOneCollation(const Expr& expr) const {
  if (expr.type.collation != kUnclearCollation || expr.kind == Expr::Kind::kColumn) return OkStatus();
  return Disagreement(disagreeing_.first, disagreeing_.second, disagreeing_.position);
}

// Of two columns that become one.
StatusOr<uint32_t> CollationResolver::CommonCollation(std::span<const Type> pair, bool may_be_unclear,
                                                      int position) const {
  uint32_t merged = pair[0].collation & ~kExplicitCollation;
  const uint32_t other = pair[1].collation & ~kExplicitCollation;
  MergeInto(merged, other);
  if (merged != kUnclearCollation || may_be_unclear || other == kUnclearCollation) return merged;
  return Disagreement(pair[0].collation, other, position);
}

// 0: the bytes' order, and Unicode's letters.
uint32_t CollationResolver::Effective(uint32_t collation) const {
  collation &= ~kExplicitCollation;
  if (collation == 0 || collation == kDefaultCollation) collation = context_.options().collation;
  return collation == kCUtf8Collation || collation == kPgCUtf8Collation ? 0 : collation;
}

bool CollationResolver::AsksForCollation(const sql::Function& function, uint32_t effective) const {
  using Use = CollatedFunction::Use;
  if (effective == 0) return false;
  const CollatedFunction* const form = context_.options().functions.FindCollated(function);
  if (form == nullptr) return false;
  if (effective == kUnclearCollation || form->use == Use::kCase) return true;
  return form->use == Use::kOrder ? SortsByRules(effective) : NondeterministicCollation(effective) != 0;
}

// What has just been made gets its collation, and its function the form that goes by it.
ExprPtr CollationResolver::Collated(ExprPtr expr) {
  if (!HasValues(*expr)) return expr;
  const bool is_plain = std::all_of(expr->args.begin(), expr->args.end(),
                                    [](const ExprPtr& arg) { return !arg || arg->type.collation == 0; });
  if (is_plain && context_.options().collation == 0) return expr;
  const bool is_extreme = expr->kind == Expr::Kind::kGreatest || expr->kind == Expr::Kind::kLeast;
  if (is_extreme || IsOrderingOperator(expr->op))
    expr = MapChildren(expr, [&](const ExprPtr& operand) { return InDatabaseOrder(context_, operand); });
  if (is_extreme && expr->args[0]->function == &DefaultFieldCollation()) return WithFieldCollation(expr, 0);
  const uint32_t merged = MergedCollation(ValuesOf(*expr));
  if (expr->op != nullptr && expr->op->oid >= kFirstUserOid && merged != 0) {
    auto collated = WithOperatorFor(context_, *expr, merged & ~kExplicitCollation);
    if (collated.ok()) expr = std::move(*collated);
    else collation_fault_ = collated.status();
  }
  const uint32_t effective = Effective(merged);
  const bool is_collatable = IsCollatable(expr->type.oid);
  const bool asks = expr->function && AsksForCollation(*expr->function, effective);
  const bool is_nondeterministic = expr->function && NondeterministicCollation(effective) != 0;
  if (is_nondeterministic && collation_fault_.ok()) collation_fault_ = CheckNondeterministicCall(*expr->function);
  if (!asks && !is_extreme && (!is_collatable || merged == expr->type.collation)) return expr;
  auto out = std::make_shared<Expr>(*expr);
  if (is_collatable) out->type.collation = merged;
  if (asks) {
    out->function = &context_.options().functions.FindCollated(*expr->function)->function;
    // Hash tables and indexes may take the type of either side.
    const size_t count = is_nondeterministic && out->kind != Expr::Kind::kAnyArray ? out->args.size() : 1;
    for (size_t i = 0; i < count; ++i) out->args[i] = AsCollated(out->args[i], effective, merged);
  }
  if (!is_extreme || !is_collatable || IsCollated(expr->type.oid)) return out;
  if (effective == kUnclearCollation && collation_fault_.ok()) collation_fault_ = UnclearCollation("string comparison");
  if (!SortsByRules(effective)) return out;
  const Type plain = out->type;
  out->type.oid = ComparedAs(plain.oid, effective);
  auto back = std::make_shared<Expr>(
      *CastExpr(std::move(out), {.source = plain.oid, .target = {plain.oid, -1, plain.collation}}));
  back->type.typmod = plain.typmod;
  return back;
}

// A key to sort by.
StatusOr<ExprPtr> CollationResolver::Ordered(ExprPtr expr) const {
  const uint32_t effective = Effective(expr->type.collation);
  if (effective == 0 || !IsCollatable(expr->type.oid)) return InDatabaseOrder(context_, expr);
  if (effective == kUnclearCollation) return UnclearCollation("string comparison");
  return SortsByRules(effective) ? AsCollated(expr, effective) : expr;
}

// The form of an aggregate that goes by its arguments' collation, which `result` gets too.
const sql::Function* CollationResolver::CollatedAggregate(const sql::Function* function, std::vector<ExprPtr>& args,
                                                          Type& result) {
  const uint32_t merged = MergedCollation(args);
  if (IsCollatable(result.oid)) result.collation = merged & ~kExplicitCollation;
  const uint32_t effective = Effective(merged);
  if (!AsksForCollation(*function, effective)) return function;
  if (effective == kUnclearCollation && collation_fault_.ok()) collation_fault_ = UnclearCollation("string comparison");
  args[0] = AsCollated(args[0], effective);
  return &context_.options().functions.FindCollated(*function)->function;
}

}  // namespace orrery::sql
