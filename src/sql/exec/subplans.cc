#include "sql/exec/subplans.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "orrery/base/stack_limit.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/hashed_equality.h"
#include "orrery/sql/types/interruptible_call.h"
#include "sql/exec/checkpoint.h"

namespace orrery::sql {
namespace {

using Kind = Expr::SubqueryKind;

constexpr size_t kFewRows = 8;  // are compared faster than hashed

// Whether equal values are found by their hash. The binder writes `<> ALL` as the opposite of `= ANY`.
bool IsMembership(const Expr& e) {
  return e.subquery_kind == Kind::kAny && std::ranges::all_of(e.operators, [](const Operator* op) {
           return IsHashedEquality(*op) || (op->name == "=" && WiderTimeType(*op) != 0);
         });
}

uint64_t HashOperand(const Operator& op, Type type, const Datum& value, const FormatContext& format, uint64_t seed) {
  if (WiderTimeType(op) == 0) return Comparator::ForOperand(type).Hash(value, seed);
  return Comparator().Hash(AsWiderTime(op, BaseTypeOf(type.oid), value, format), seed);
}

bool HasNull(std::span<const Datum> values) {
  return std::any_of(values.begin(), values.end(), [](const Datum& d) { return d.is_null(); });
}

// Returns the number of the latest outer row that a subquery references, or none if it references its parent's row.
std::optional<uint64_t> OuterRowOf(const ExecState& state, const PhysicalSubplan& plan) {
  uint64_t row = 0;
  for (const VariableBinding& binding : plan.variables) {
    if (!binding.is_inherited()) return std::nullopt;
    row = std::max(row, state.variable_rows[binding.value->index]);
  }
  return row;
}

}  // namespace

void Subplans::Start(ExecState& state, OperatorBuilder& builder) {
  state_ = &state;
  subplans_.resize(state.plan.subplans.size());
  OperatorBuilder uncounted = builder.Uncounted();
  for (size_t i = 0; i < subplans_.size(); ++i) {
    const PhysicalSubplan& plan = state.plan.subplans[i];
    subplans_[i].op = (plan.of_lock ? uncounted : builder).Build(*plan.root);
  }
}

Status Subplans::Evaluate(const Expr& e, std::span<const Datum> row, Datum* out) {
  RETURN_IF_ERROR(CheckStackDepth());
  if (e.index >= subplans_.size()) return InternalError("no subplan " + std::to_string(e.index));
  Subplan& subplan = subplans_[e.index];
  const PhysicalSubplan& plan = state_->plan.subplans[e.index];
  const size_t variables = plan.variables.size();
  absl::InlinedVector<Datum, 4> values(variables + e.args.size());
  absl::InlinedVector<Comparator, 4> types(values.size());
  for (size_t i = 0; i < values.size(); ++i) {
    const Expr& value = i < variables ? *plan.variables[i].value : *e.args[i - variables];
    RETURN_IF_ERROR(sql::Evaluate(value, state_->expr, row, &values[i]));
    types[i] = Comparator::ForOperand(value.type);
  }
  const auto left = std::span<const Datum>(values).subspan(variables);
  if (VersionOfCommons(*state_, plan.commons) != subplan.commons_version) ForgetAnswers(subplan);
  const bool remembers = plan.repeatable && variables > 0;
  uint64_t hash = 0;
  if (remembers) {
    hash = ValueMemo::Hash(values, types);
    if (const auto known = subplan.memo.Find(values, hash)) {
      *out = subplan.answers[*known];
      return OkStatus();
    }
  }
  // As in PostgreSQL, even a volatile subquery runs only once for each row of the innermost query that it uses.
  const std::optional<uint64_t> outer_row = OuterRowOf(*state_, plan);
  const auto given = std::span<const Datum>(values).first(variables);
  if (!(outer_row && outer_row == subplan.outer_row) && !HasRowsFor(subplan, given)) {
    for (size_t i = 0; i < variables; ++i) state_->SetVariable(plan.variables[i], values[i].Owned());
    subplan.known = false;
    subplan.outer_row.reset();
    RETURN_IF_ERROR(Run(e, subplan));
    subplan.outer_row = outer_row;
    subplan.known = plan.repeatable && !left.empty();  // without a left side, the memo has the answer
    if (subplan.known) subplan.given = CopyOwned(given);
  }
  RETURN_IF_ERROR(Answer(e, subplan, left, out));
  return remembers ? Remember(subplan, values, hash, *out) : OkStatus();
}

// The variables of `x IN (subquery)` may change less often than x, especially if an outer subquery has become a join.
bool Subplans::HasRowsFor(const Subplan& subplan, std::span<const Datum> variables) const {
  if (!subplan.known || !ValueMemo::AreIdentical(subplan.given, variables)) return false;
  const Workspace* const workspace = state_->env.workspace;
  return workspace == nullptr || !SeedChooses(workspace->settings.seed, SeededChoice::kRerunSubquery);
}

bool Subplans::RunsOnce(const Expr& subquery) const {
  const Workspace* const workspace = state_->env.workspace;
  if (workspace != nullptr && SeedChooses(workspace->settings.seed, SeededChoice::kUnhashedArrays)) return false;
  const auto& plans = state_->plan.subplans;
  return subquery.index < plans.size() && plans[subquery.index].variables.empty() &&
         plans[subquery.index].commons.empty();
}

void Subplans::ForgetAnswers(Subplan& subplan) {
  subplan.known = false;
  subplan.outer_row.reset();
  subplan.memo.Clear();
  subplan.answers.clear();
  state_->env.memory.Release(std::exchange(subplan.memo_bytes, 0));
}

Status Subplans::Run(const Expr& e, Subplan& subplan) {
  subplan.rows.clear();
  subplan.index.Clear();
  subplan.null_rows.clear();
  subplan.any_row = false;
  state_->env.memory.Release(subplan.charged_bytes);
  subplan.charged_bytes = 0;
  RETURN_IF_ERROR(subplan.op->Open(*state_));
  // EXISTS needs no row's values, a scalar subquery two rows to know that there are too many.
  const size_t wanted = e.subquery_kind == Kind::kExists ? 0 : e.subquery_kind == Kind::kScalar ? 2 : SIZE_MAX;
  subplan.batch.set_rows_wanted(wanted);
  do {
    RETURN_IF_ERROR(subplan.op->Next(*state_, subplan.batch));
    if (subplan.batch.empty()) break;
    subplan.any_row = true;
    for (size_t i = 0; i < subplan.batch.count() && subplan.rows.size() < wanted; ++i) {
      RETURN_IF_ERROR(Keep(e, subplan, subplan.batch.row(i)));
    }
  } while (subplan.rows.size() < wanted);
  subplan.commons_version = VersionOfCommons(*state_, state_->plan.subplans[e.index].commons);
  return Checkpoint(*state_->context);
}

// What is compared by hash is kept once: a million rows may have a handful of values.
Status Subplans::Keep(const Expr& e, Subplan& subplan, std::span<const Datum> row) {
  const size_t few_rows = SeededLimit(state_->env.workspace, SeededChoice::kAdaptiveRows, kFewRows);
  const bool is_hashed = subplan.rows.size() >= few_rows && IsMembership(e);
  if (is_hashed) {
    while (subplan.index.size() < subplan.rows.size()) {
      const OwnedRow& before = subplan.rows[subplan.index.size()];
      AddToIndex(e, subplan, before, HashOf(e, before));
    }
    const uint64_t hash = HashOf(e, row);
    for (int32_t at = subplan.index.First(hash); at != HashIndex::kNone; at = subplan.index.Next(at)) {
      if (ValueMemo::AreIdentical(subplan.rows[size_t(at)], row)) return OkStatus();
    }
    AddToIndex(e, subplan, row, hash);
  }
  subplan.rows.push_back(CopyOwned(row));
  const uint64_t bytes = BytesOf(subplan.rows.back()) + (is_hashed ? HashIndex::kEntryBytes : 0);
  subplan.charged_bytes += bytes;
  return state_->Charge(bytes);
}

uint64_t Subplans::HashOf(const Expr& e, std::span<const Datum> row) const {
  const auto& columns = state_->plan.subplans[e.index].root->output;
  uint64_t hash = 0;
  for (size_t i = 0; i < e.args.size(); ++i)
    hash = HashOperand(*e.operators[i], columns[i].type, row[i], state_->env.eval.format, hash);
  return hash;
}

// As the next one.
void Subplans::AddToIndex(const Expr& e, Subplan& subplan, std::span<const Datum> row, uint64_t hash) {
  if (HasNull(row.first(e.args.size()))) subplan.null_rows.push_back(subplan.index.size());
  subplan.index.Add(hash);
}

Status Subplans::Answer(const Expr& e, Subplan& subplan, std::span<const Datum> left, Datum* out) {
  switch (e.subquery_kind) {
    case Kind::kExists: *out = Datum::Bool(subplan.any_row != e.negated); return OkStatus();
    case Kind::kScalar:
      if (subplan.rows.size() > 1) {
        return Status(Code::kInvalidArgument, "21000",
                      "more than one row returned by a subquery used as an expression");
      }
      *out = subplan.rows.empty() ? Datum::Null() : subplan.rows[0][0];
      return OkStatus();
    case Kind::kArray: {
      RETURN_IF_ERROR(Checkpoint(*state_->context));  // a batch of outer rows may build a large array for each
      std::vector<Datum> elements;
      elements.reserve(subplan.rows.size());
      for (const OwnedRow& row : subplan.rows) elements.push_back(row[0]);
      if (state_->plan.subplans[e.index].root->output[0].type.oid == e.type.oid) {
        ASSIGN_OR_RETURN(*out, StackArrays(ElementTypeOf(e.type.oid), elements));
      } else {
        *out = Array::OfList(ElementTypeOf(e.type.oid), std::move(elements)).Pack();
      }
      return OkStatus();
    }
    case Kind::kAny:
    case Kind::kAll:
      if (subplan.index.size() == 0) return Compare(e, subplan, left, out);
      if (!HasNull(left)) return CompareByHash(e, subplan, left, out);
      *out = Datum::Null();
      if (left.size() == 1) return OkStatus();  // whatever the rows are
      return Compare(e, subplan, left, out);
  }
  return InternalError("unknown kind of subquery");
}

// `left` against one row, three-valued: all of the comparisons.
Status Subplans::CompareRow(const Expr& e, const OwnedRow& row, std::span<const Datum> left, Datum* out) {
  bool unknown = false;
  for (size_t i = 0; i < left.size(); ++i) {
    Datum result;
    const Datum args[2] = {left[i], row[i]};
    if (!args[0].is_null() && !args[1].is_null()) {
      RETURN_IF_ERROR(CallInterruptibly(*e.operators[i]->function, state_->env.eval, args, &result));
    }
    if (!result.is_null() && !result.as_bool()) {
      *out = Datum::Bool(false);
      return OkStatus();
    }
    unknown = unknown || result.is_null();
  }
  *out = unknown ? Datum::Null() : Datum::Bool(true);
  return OkStatus();
}

// x op ANY/ALL (rows), three-valued: one row may decide it.
Status Subplans::Compare(const Expr& e, const Subplan& subplan, std::span<const Datum> left, Datum* out) {
  const bool any = e.subquery_kind == Kind::kAny;
  bool unknown = false;
  if (subplan.rows.size() > RowBatch::kRowsMax) RETURN_IF_ERROR(Checkpoint(*state_->context));
  for (const OwnedRow& row : subplan.rows) {
    Datum result;
    RETURN_IF_ERROR(CompareRow(e, row, left, &result));
    if (!result.is_null() && result.as_bool() == any) {
      *out = Datum::Bool(any != e.negated);
      return OkStatus();
    }
    unknown = unknown || result.is_null();
  }
  *out = unknown ? Datum::Null() : Datum::Bool(any == e.negated);
  return OkStatus();
}

// The same for equality, with a left side without NULLs: a row equal to it decides, else one with NULLs may leave it
// open.
Status Subplans::CompareByHash(const Expr& e, const Subplan& subplan, std::span<const Datum> left, Datum* out) {
  uint64_t hash = 0;
  for (size_t i = 0; i < left.size(); ++i)
    hash = HashOperand(*e.operators[i], e.args[i]->type, left[i], state_->env.eval.format, hash);
  for (int32_t at = subplan.index.First(hash); at != HashIndex::kNone; at = subplan.index.Next(at)) {
    Datum result;
    RETURN_IF_ERROR(CompareRow(e, subplan.rows[size_t(at)], left, &result));
    if (result.is_null() || !result.as_bool()) continue;
    *out = Datum::Bool(!e.negated);
    return OkStatus();
  }
  for (const size_t i : subplan.null_rows) {
    Datum result;
    RETURN_IF_ERROR(CompareRow(e, subplan.rows[i], left, &result));
    if (!result.is_null()) continue;
    *out = Datum::Null();
    return OkStatus();
  }
  *out = Datum::Bool(e.negated);
  return OkStatus();
}

Status Subplans::Remember(Subplan& subplan, std::span<const Datum> values, uint64_t hash, const Datum& answer) {
  const uint64_t bytes = ValueMemo::BytesFor(values) + sizeof(Datum) + answer.heap_bytes();
  const uint64_t bytes_max = std::min(ValueMemo::kBytesMax, state_->env.memory.free_bytes() / 4);
  if (subplan.memo_bytes + bytes > bytes_max) return OkStatus();
  subplan.memo_bytes += bytes;
  subplan.memo.Add(values, hash);
  subplan.answers.push_back(answer.Owned());
  return state_->Charge(bytes);
}

}  // namespace orrery::sql
