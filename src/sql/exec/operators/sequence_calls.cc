#include "sql/exec/operators/sequence_calls.h"

#include <algorithm>
#include <string_view>

#include "orrery/sql/types/sequence_source.h"

namespace orrery::sql {
namespace {

// The volatile built-in functions that neither wait nor read the state of a sequence.
constexpr std::string_view kSelfContained[] = {"nextval", "random", "clock_timestamp", "gen_random_uuid",
                                               "uuid_generate_v4"};

bool IsSelfContained(const ExprPtr& expr) {
  if (expr->kind == Expr::Kind::kSubquery) return false;
  const auto is_routine = [](const Function* f) { return f != nullptr && f->evaluate.routine() != nullptr; };
  if (is_routine(expr->function) || (expr->cast && is_routine(expr->cast->function))) return false;
  if (OwnVolatility(*expr) == Volatility::kVolatile &&
      (expr->function == nullptr || std::ranges::count(kSelfContained, expr->function->name) == 0))
    return false;
  return std::ranges::all_of(expr->args, IsSelfContained);
}

void FindCertainCalls(const Expr& expr, std::vector<Oid>& sequences) {
  constexpr Oid kNextval = 1574;
  if (expr.kind != Expr::Kind::kFunction && expr.kind != Expr::Kind::kCast) return;
  for (const ExprPtr& argument : expr.args) FindCertainCalls(*argument, sequences);
  if (expr.kind != Expr::Kind::kFunction || expr.function->oid != kNextval) return;
  const Expr& sequence = *expr.args[0];
  if (IsConstant(sequence) && !sequence.value.is_null()) sequences.push_back(Oid(sequence.value.as_int()));
}

}  // namespace

void SequenceCalls::Announce(const EvalContext& context, std::span<const std::vector<ExprPtr>> lists, uint64_t times) {
  std::vector<Oid> sequences;
  for (const std::vector<ExprPtr>& list : lists)
    for (const ExprPtr& expr : list) FindCertainCalls(*expr, sequences);
  if (sequences.empty() || context.volatile_source == nullptr) return;
  for (const std::vector<ExprPtr>& list : lists)
    if (!std::ranges::all_of(list, IsSelfContained)) return;
  source_ = context.volatile_source->sequences();
  if (source_ == nullptr) return;
  for (const Oid sequence : sequences) source_->Expect(sequence, times);
}

SequenceCalls::~SequenceCalls() {
  if (source_ != nullptr) source_->EndExpected();
}

}  // namespace orrery::sql
