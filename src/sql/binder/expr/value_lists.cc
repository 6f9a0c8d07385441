#include "sql/binder/expr/value_lists.h"

#include <algorithm>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/compare.h"

namespace orrery::sql {
namespace {

using Kind = Expr::Kind;

bool SameForAllRows(const Expr& e, const SubplanRunner* subplans) {
  if (e.kind == Kind::kSlot || e.kind == Kind::kVariable || e.kind == Kind::kRaise) return false;
  if (e.kind == Kind::kSubquery && (subplans == nullptr || !subplans->RunsOnce(e))) return false;
  if (e.function != nullptr && e.function->volatility == Volatility::kVolatile) return false;
  return std::all_of(e.args.begin(), e.args.end(), [&](const ExprPtr& arg) { return SameForAllRows(*arg, subplans); });
}

bool IsInteger(Oid type) { return type == oid::kInt2 || type == oid::kInt4 || type == oid::kInt8; }

// x = ANY (array), or its opposite x <> ALL (array), over types whose equal values have equal hashes.
bool IsMembership(const Expr& e) {
  if (CollationOfType(e.args[0]->type.oid) == kUnclearCollation) return false;  // the comparison raises the error
  if (e.kind == Kind::kIn) return true;
  if (e.op == nullptr || e.op->name != (e.negated ? "<>" : "=")) return false;
  return e.op->left == e.op->right || (IsInteger(e.op->left) && IsInteger(e.op->right));
}

}  // namespace

Status ValueLists::Read(const Expr& e, ScalarEnv& env, List& list) {
  // The elements of a list are evaluated only until one is equal, and rows of unlike fields must raise their error.
  const bool may_run = e.kind == Kind::kAnyArray && e.args[0]->type.oid != oid::kRecord;
  const auto is_fixed = [&](const ExprPtr& a) { return SameForAllRows(*a, may_run ? env.subplans : nullptr); };
  if (!IsMembership(e) || !std::all_of(e.args.begin() + 1, e.args.end(), is_fixed)) return OkStatus();
  std::vector<Datum> values;
  Type type = e.args[1]->type;
  if (e.kind == Kind::kIn) {
    values.resize(e.args.size() - 1);
    for (size_t i = 0; i < values.size(); ++i) RETURN_IF_ERROR(Evaluate(*e.args[i + 1], env, {}, &values[i]));
  } else {
    type.oid = ElementTypeOf(type.oid);
    Datum array;
    RETURN_IF_ERROR(Evaluate(*e.args[1], env, {}, &array));
    list.is_null = array.is_null();
    if (!list.is_null) values = Array::Unpack(array).elements;
  }
  list.comparator = Comparator::ForOperand(IsNondeterministic(e.args[0]->type.oid) ? e.args[0]->type : type);
  for (const Datum& value : values) {
    if (value.is_null()) {
      list.has_null = true;
      continue;
    }
    list.values.push_back(value.Owned());
    list.index.Add(list.comparator.Hash(value, 0));
  }
  list.usable = true;
  return OkStatus();
}

StatusOr<bool> ValueLists::Answer(const Expr& e, ScalarEnv& env, const Datum& value, Datum* out) {
  std::unique_ptr<List>& list = lists_[&e];
  if (list == nullptr) {
    auto fresh = std::make_unique<List>();
    RETURN_IF_ERROR(Read(e, env, *fresh));
    lists_[&e] = std::move(fresh);  // reading may have made other lists
    return Answer(e, env, value, out);
  }
  if (!list->usable) return false;
  *out = Datum::Null();
  if (list->is_null) return true;
  const bool empty = list->values.empty() && !list->has_null;
  if (value.is_null()) {
    if (empty) *out = Datum::Bool(e.negated);
    return true;
  }
  for (int32_t at = list->index.First(Comparator::ForOperand(e.args[0]->type).Hash(value, 0)); at != HashIndex::kNone;
       at = list->index.Next(at)) {
    if (list->comparator.Compare(value, list->values[size_t(at)]) != 0) continue;
    *out = Datum::Bool(!e.negated);
    return true;
  }
  if (!list->has_null) *out = Datum::Bool(e.negated);
  return true;
}

}  // namespace orrery::sql
