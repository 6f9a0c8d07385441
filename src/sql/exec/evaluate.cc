#include "sql/exec/evaluate.h"

namespace orrery::sql {

bool IsErrorOfExpression(const Status& error) {
  constexpr std::string_view kOtherClasses[] = {"08", "25", "40", "53", "55", "57", "58", "72", "XX"};
  return !error.ok() && !error.has_payload() && std::ranges::count(kOtherClasses, error.sqlstate().substr(0, 2)) == 0;
}

void NoteSlots(const Expr& expr, std::vector<bool>& reads) {
  if (expr.kind == Expr::Kind::kSlot && expr.index < reads.size()) reads[expr.index] = true;
  for (const ExprPtr& arg : expr.args) {
    if (arg) NoteSlots(*arg, reads);
  }
}

namespace {

using Kind = Expr::Kind;

// Comparison of an integer slot with something constant over the batch.
enum class IntComparison : uint8_t { kNone, kEq, kNe, kLt, kLe, kGt, kGe };

IntComparison IntComparisonOf(const Expr& e) {
  if (e.kind != Kind::kFunction || e.op == nullptr || e.args.size() != 2) return IntComparison::kNone;
  auto integral = [](Oid t) { return t == oid::kInt2 || t == oid::kInt4 || t == oid::kInt8; };
  const Oid left = e.op->left;
  const bool is_time = left == oid::kDate || left == oid::kTimestamp || left == oid::kTimestamptz;
  if (is_time ? left != e.op->right : !integral(left) || !integral(e.op->right)) return IntComparison::kNone;
  if (e.args[0]->kind != Kind::kSlot) return IntComparison::kNone;
  Kind right = e.args[1]->kind;
  if (right != Kind::kConstant && right != Kind::kParameter && right != Kind::kVariable) return IntComparison::kNone;
  std::string_view name = e.op->name;
  if (name == "=") return IntComparison::kEq;
  if (name == "<>") return IntComparison::kNe;
  if (name == "<") return IntComparison::kLt;
  if (name == "<=") return IntComparison::kLe;
  if (name == ">") return IntComparison::kGt;
  if (name == ">=") return IntComparison::kGe;
  return IntComparison::kNone;
}

template <class Keep>
void KeepRows(RowBatch& batch, uint32_t slot, Keep keep) {
  size_t kept = 0;
  for (size_t i = 0; i < batch.count(); ++i) {
    const Datum& value = batch.row(i)[slot];
    if (value.is_null() || !keep(value.as_int())) continue;
    batch.MoveRow(i, kept++);
  }
  batch.Truncate(kept);
}

Status FilterByInteger(const Expr& e, IntComparison comparison, ExprEnv& env, RowBatch& batch) {
  Datum right;
  RETURN_IF_ERROR(Evaluate(*e.args[1], env, {}, &right));
  if (right.is_null()) {
    batch.Truncate(0);
    return OkStatus();
  }
  int64_t r = right.as_int();
  uint32_t slot = e.args[0]->index;
  switch (comparison) {
    case IntComparison::kEq: KeepRows(batch, slot, [r](int64_t v) { return v == r; }); break;
    case IntComparison::kNe: KeepRows(batch, slot, [r](int64_t v) { return v != r; }); break;
    case IntComparison::kLt: KeepRows(batch, slot, [r](int64_t v) { return v < r; }); break;
    case IntComparison::kLe: KeepRows(batch, slot, [r](int64_t v) { return v <= r; }); break;
    case IntComparison::kGt: KeepRows(batch, slot, [r](int64_t v) { return v > r; }); break;
    case IntComparison::kGe: KeepRows(batch, slot, [r](int64_t v) { return v >= r; }); break;
    case IntComparison::kNone: break;
  }
  return OkStatus();
}

}  // namespace

Status FilterBatch(const Expr& condition, ExprEnv& env, RowBatch& batch) {
  if (batch.empty()) return OkStatus();
  if (condition.kind == Kind::kAnd) {
    // One conjunct after another over what is left: the rows a later one sees are those PostgreSQL's would.
    for (const ExprPtr& conjunct : condition.args) RETURN_IF_ERROR(FilterBatch(*conjunct, env, batch));
    return OkStatus();
  }
  IntComparison comparison = IntComparisonOf(condition);
  if (comparison != IntComparison::kNone) return FilterByInteger(condition, comparison, env, batch);
  size_t kept = 0;
  for (size_t i = 0; i < batch.count(); ++i) {
    ASSIGN_OR_RETURN(bool keep, IsTrue(condition, env, batch.row(i)));
    if (keep) batch.MoveRow(i, kept++);
  }
  batch.Truncate(kept);
  return OkStatus();
}

StatusOr<std::optional<int64_t>> EvaluateCount(const Expr& expr, ExprEnv& env) {
  Datum value;
  RETURN_IF_ERROR(Evaluate(expr, env, {}, &value));
  if (value.is_null()) return std::optional<int64_t>();
  return std::optional<int64_t>(value.as_int());
}

}  // namespace orrery::sql
