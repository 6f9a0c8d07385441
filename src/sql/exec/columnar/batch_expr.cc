#include "sql/exec/columnar/batch_expr.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "orrery/sql/binder/user_code.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/isn_oids.h"
#include "orrery/sql/types/text_search.h"
#include "sql/exec/columnar/kernels.h"
#include "sql/exec/columnar/text_kernels.h"

namespace orrery::sql::columnar {
namespace {

constexpr int kDetachedDepthMax = 40;
constexpr size_t kKernelArgumentsMax = 64;
constexpr uint64_t kComputedBytesMax = uint64_t{2} << 20;
constexpr size_t kCallsPerCheck = 256;

bool IsSameForAllRows(const Expr& e, const PhysicalPlan& plan) {
  if (e.kind == Expr::Kind::kSubquery)  // a volatile routine in its FROM must not be called ahead of need
    return e.args.empty() && !plan.calls_volatile && plan.subplans[e.index].variables.empty() &&
           plan.subplans[e.index].repeatable;
  if (e.kind == Expr::Kind::kSlot || CallsUserCode(e) || OwnVolatility(e) == Volatility::kVolatile) return false;
  return std::ranges::all_of(e.args, [&](const ExprPtr& arg) { return arg && IsSameForAllRows(*arg, plan); });
}

// Functions of other types may consult the catalog.
bool IsSelfContained(Oid type) {
  if (CollationOfType(type) == kUnclearCollation || IsNondeterministic(type)) return false;
  type = BaseTypeOf(PlainType(type));
  if (type < kFirstUserOid && ElementTypeOf(type) != oid::kInvalid) type = ElementTypeOf(type);
  const TypeInfo* const info = type < kFirstUserOid ? FindType(type) : nullptr;
  return info != nullptr && info->kind != 'c' && type != oid::kRecord && !IsOidType(type) && info->name != "aclitem";
}

bool IsDetachableCall(const Expr& e) {
  const auto any_argument = [&](const auto& test) {
    return std::ranges::any_of(e.args, [&](const ExprPtr& arg) { return test(arg->type.oid); });
  };
  const bool is_equality = e.kind == Expr::Kind::kIn || (e.op != nullptr && (e.op->name == "=" || e.op->name == "<>"));
  const auto needs_catalog = [&](Oid type) {
    return !IsSelfContained(is_equality && !IsCollated(type) ? RepresentedAs(type) : type);
  };
  // Only the session knows user-defined text search configurations.
  const auto may_be_defined = [](const ExprPtr& arg) {
    const bool is_built_in =
        IsConstant(*arg) && arg->value.kind() == Datum::Kind::kInt && arg->value.as_int() < kUnaccentDictionary;
    return IsSearchObjectType(BaseTypeOf(arg->type.oid)) && !is_built_in;
  };
  if (IsIsnType(BaseTypeOf(e.type.oid))) return false;  // only the session knows isn.weak
  if (IsSearchObjectType(e.type.oid) || std::ranges::any_of(e.args, may_be_defined)) return false;
  if (CallsUserCode(e) || needs_catalog(e.type.oid) || any_argument(needs_catalog)) return false;
  if (OwnVolatility(e) != Volatility::kStable) return OwnVolatility(e) == Volatility::kImmutable;
  // Those that are stable because of the time zone or the date style.
  return any_argument(
             [](Oid type) { return type == oid::kDate || type == oid::kTimestamp || type == oid::kTimestamptz; }) &&
         !(e.function != nullptr && e.function->variadic_any);
}

bool IsDetachableAt(const Expr& e, const PhysicalPlan& plan, int depth) {
  if (e.kind == Expr::Kind::kSlot || IsSameForAllRows(e, plan)) return true;
  if (e.kind == Expr::Kind::kSubquery || depth > kDetachedDepthMax) return false;
  const bool is_call =
      e.function != nullptr || e.cast || e.kind == Expr::Kind::kGreatest || e.kind == Expr::Kind::kLeast;
  return std::ranges::all_of(e.args,
                             [&](const ExprPtr& arg) { return arg && IsDetachableAt(*arg, plan, depth + 1); }) &&
         (!is_call || IsDetachableCall(e));
}

void ReadBatchRow(ColumnBatch& batch, size_t index, OwnedRow& row) {
  row.resize(batch.columns.size());
  for (size_t i = 0; i < row.size(); ++i)
    if (batch.columns[i].values) row[i] = (index == 0 ? batch.Values(i) : batch.columns[i].values)->At(index);
}

}  // namespace

bool IsDetachable(const Expr& e, const PhysicalPlan& plan) { return IsDetachableAt(e, plan, 0); }

StatusOr<ExprPtr> Bind(const ExprPtr& e, ExecState& state) {
  if (e->kind == Expr::Kind::kSlot || e->kind == Expr::Kind::kConstant) return e;
  if (IsSameForAllRows(*e, state.plan)) {
    Datum value;
    const Status status = Evaluate(*e, state.expr, {}, &value);
    if (status.ok()) return MakeConstant(e->type, value.Owned());
    if (!IsErrorOfExpression(status)) return status;
    return std::make_shared<const Expr>(Expr{.kind = Expr::Kind::kRaise, .type = e->type, .error = status});
  }
  const auto bound = std::make_shared<Expr>(*e);
  for (ExprPtr& arg : bound->args) {
    ASSIGN_OR_RETURN(arg, Bind(arg, state));
  }
  return ExprPtr(bound);
}

BatchExpr::BatchExpr(ExprPtr bound) : expr(std::move(bound)), call(expr) {
  if (expr->args.empty()) return;
  const auto shallow = std::make_shared<Expr>(*expr);
  for (ExprPtr& arg : shallow->args) {
    if (arg->kind == Expr::Kind::kConstant) continue;
    inputs.emplace_back(arg);
    arg = MakeSlot(uint32_t(inputs.size() - 1), arg->type);
  }
  call = shallow;
}

BatchEvaluator::BatchEvaluator(const runtime::Context* const& context, const FormatContext& format,
                               size_t text_bytes_max)
    : context_(context),
      eval_{.format = format, .cache = &cache_},
      env_{{.eval = eval_}},
      offsets_(*eval_.format.time_zone) {
  eval_.format.session = nullptr;
  cache_.set_text_bytes_max(text_bytes_max);
}

Status BatchEvaluator::Select(const BatchExpr& condition, ColumnBatch& batch, Selection& out) {
  if (const VectorPtr truth = TryEvaluate(condition, batch)) {
    out = SelectTrue(*truth);
    return OkStatus();
  }
  out.clear();
  OwnedRow row;
  for (uint32_t i = 0; i < batch.size; ++i) {
    if (i % kCallsPerCheck == 0) RETURN_IF_ERROR(Check());
    ReadBatchRow(batch, i, row);
    ASSIGN_OR_RETURN(const bool passes, IsTrue(*condition.expr, env_, row));
    if (passes) out.push_back(i);
  }
  return OkStatus();
}

Status BatchEvaluator::Project(std::span<const BatchExpr> exprs, ColumnBatch& batch, ColumnBatch& out) {
  out = {batch.size};
  for (const BatchExpr& e : exprs) {
    const bool is_slot = e.expr->kind == Expr::Kind::kSlot;
    Column column = is_slot ? batch.columns[e.expr->index] : Column{TryEvaluate(e, batch)};
    if (!is_slot && !column.values) break;
    out.columns.push_back(std::move(column));
  }
  if (out.columns.size() == exprs.size()) return OkStatus();
  BatchBuilder rows(ColumnMask(exprs.size(), true));
  OwnedRow row;
  OwnedRow values(exprs.size());
  Status status;
  for (size_t i = 0; i < batch.size && status.ok() && rows.bytes() < kComputedBytesMax; ++i) {
    if (i % kCallsPerCheck == 0) status = Check();
    ReadBatchRow(batch, i, row);
    for (size_t k = 0; k < exprs.size() && status.ok(); ++k) status = Evaluate(*exprs[k].expr, env_, row, &values[k]);
    if (status.ok()) rows.AddRow(values);
  }
  out = rows.Finish();
  return status;
}

VectorPtr BatchEvaluator::TryEvaluate(const BatchExpr& e, ColumnBatch& batch) {
  const Expr::Kind kind = e.expr->kind;
  if (kind == Expr::Kind::kSlot) return batch.Values(e.expr->index);
  if (kind == Expr::Kind::kConstant) return Repeat(e.expr->value, batch.size);
  if (kind == Expr::Kind::kCase || kind == Expr::Kind::kCoalesce) {
    VectorPtr chosen = TryChoice(e, batch);
    return chosen ? chosen : TryBranches(e, batch);
  }
  if (IsJsonbField(*e.expr)) {
    const BatchExpr* start = &e;
    while (IsJsonbField(*start->expr)) start = start->inputs.data();
    const VectorPtr documents = TryEvaluate(*start, batch);
    const VectorPtr fields = documents ? JsonbFields(*e.expr, *documents) : nullptr;
    return fields && fields->dictionary && fields->dictionary->heap_bytes > kComputedBytesMax ? nullptr : fields;
  }
  if (e.inputs.empty() || e.inputs.size() > kKernelArgumentsMax) return nullptr;
  std::vector<VectorPtr> inputs;
  for (const BatchExpr& input : e.inputs)
    if (!inputs.emplace_back(TryEvaluate(input, batch))) return nullptr;
  VectorPtr result = TryKernels(e, inputs, batch.size);
  return result ? result : TryCalls(e, std::move(inputs), batch.size);
}

VectorPtr BatchEvaluator::TryKernels(const BatchExpr& e, std::span<const VectorPtr> inputs, size_t size) {
  if (VectorPtr result = TryTextKernel(*e.expr, inputs[0])) return result;
  if (e.expr->kind == Expr::Kind::kIn) return TryKernel(*e.expr, inputs);
  if (e.call->args.size() > kKernelArgumentsMax) return nullptr;
  std::vector<VectorPtr> args;
  for (const ExprPtr& arg : e.call->args) args.push_back(arg->kind == Expr::Kind::kSlot ? inputs[arg->index] : nullptr);
  if (VectorPtr result = TryTimeKernel(*e.expr, args, offsets_)) return result;
  for (size_t i = 0; i < args.size(); ++i)
    if (!args[i]) args[i] = Repeat(e.call->args[i]->value, size);
  return TryKernel(*e.expr, args);
}

VectorPtr BatchEvaluator::TryArgument(const BatchExpr& e, size_t arg, ColumnBatch& batch) {
  if (arg >= e.call->args.size() || batch.size == 0) return Repeat({}, batch.size);
  const Expr& value = *e.call->args[arg];
  return value.kind == Expr::Kind::kSlot ? TryEvaluate(e.inputs[value.index], batch) : Repeat(value.value, batch.size);
}

// A short CASE or COALESCE whose results are constants or columns. Testing all rows is cheaper than dividing them.
VectorPtr BatchEvaluator::TryChoice(const BatchExpr& e, ColumnBatch& batch) {
  constexpr size_t kChoiceArgumentsMax = 17;
  const bool is_case = e.expr->kind == Expr::Kind::kCase;
  const std::vector<ExprPtr>& args = e.expr->args;
  if (args.size() > kChoiceArgumentsMax) return nullptr;
  const size_t step = is_case ? 2 : 1;
  const size_t tests = is_case ? args.size() / 2 : args.size() - 1;
  Vector results;
  std::vector<std::pair<uint32_t, uint32_t>> origins;  // by branch: its first result, and a mask for the row number
  for (size_t branch = 0; branch <= tests; ++branch) {
    const size_t arg = branch * step + (branch < tests ? step - 1 : 0);
    const bool is_column = arg < args.size() && args[arg]->kind == Expr::Kind::kSlot;
    origins.emplace_back(uint32_t(results.size()), is_column ? UINT32_MAX : 0);
    if (is_column && !batch.Values(args[arg]->index)->has_datums()) {
      results.AppendAll(*batch.Values(args[arg]->index));
    } else if (arg >= args.size() || args[arg]->kind == Expr::Kind::kConstant) {
      results.Append(arg < args.size() ? args[arg]->value : Datum());
    } else {
      return nullptr;
    }
  }
  Selection places(batch.size);
  uint32_t* const place = places.data();
  for (uint32_t i = 0; i < batch.size; ++i) place[i] = origins[tests].first + (i & origins[tests].second);
  for (size_t branch = tests; branch-- > 0;) {
    const VectorPtr tested = TryArgument(e, branch * step, batch);
    if (!tested) return nullptr;
    const auto [first, mask] = origins[branch];
    const int64_t* const truths = tested->words.data();
    if (is_case && tested->tags.empty()) {
      for (uint32_t i = 0; i < places.size(); ++i) place[i] = truths[i] != 0 ? first + (i & mask) : place[i];
    } else {
      for (uint32_t i = 0; i < places.size(); ++i)
        place[i] = !tested->IsNull(i) && (!is_case || truths[i] != 0) ? first + (i & mask) : place[i];
    }
  }
  return Gather(Share(std::move(results)), 0, place, places.size());
}

// CASE and COALESCE. Each branch sees only the rows that reach it.
VectorPtr BatchEvaluator::TryBranches(const BatchExpr& e, ColumnBatch batch) {
  const bool is_case = e.expr->kind == Expr::Kind::kCase;
  Vector results;  // branch by branch
  Selection places(batch.size);
  Selection origins(batch.size);
  std::iota(origins.begin(), origins.end(), 0);
  for (size_t arg = 0; batch.size > 0; arg += is_case ? 2 : 1) {
    const VectorPtr tested = TryArgument(e, arg, batch);
    if (!tested) return nullptr;
    const bool is_last = arg + 1 >= e.call->args.size();
    Selection taken(batch.size);
    Selection rest(batch.size);
    const size_t first_place = results.size();
    uint32_t count = 0;
    for (uint32_t i = 0; i < batch.size; ++i) {
      taken[count] = rest[i - count] = i;
      places[origins[i]] = uint32_t(first_place + count);
      origins[i - count] = origins[i];
      count += is_last || (!tested->IsNull(i) && (!is_case || tested->words[i] != 0)) ? 1 : 0;
    }
    taken.resize(count);
    rest.resize(batch.size - count);
    const bool has_then = is_case && !is_last;
    const auto only_tested = [&] { return ColumnBatch{batch.size, {{tested}}}; };
    ColumnBatch chosen = (has_then ? batch : only_tested()).Take(std::move(taken));
    const VectorPtr values = has_then ? TryArgument(e, arg + 1, chosen) : chosen.Values(0);
    if (!values) return nullptr;
    results.AppendAll(*values);
    batch = batch.Take(std::move(rest));
  }
  return Gather(Share(std::move(results)), 0, places.data(), places.size());
}

// Runs the function's own code, once for each distinct combination of arguments if that is easy to find.
VectorPtr BatchEvaluator::TryCalls(const BatchExpr& e, std::vector<VectorPtr> inputs, size_t size) {
  const auto has_several_scales = [](const VectorPtr& v) { return v->form == Form::kDecimal && !v->tags.empty(); };
  const auto repeats = std::ranges::any_of(inputs, has_several_scales) ? std::nullopt : FindRepetitions(inputs, size);
  Vector results;
  OwnedRow row(inputs.size());
  Datum value;
  for (size_t n = 0; n < (repeats ? repeats->firsts.size() : size); ++n) {
    const size_t at = repeats ? repeats->firsts[n] : n;
    for (size_t i = 0; i < row.size(); ++i) {
      const Vector& input = *inputs[i];
      const bool is_string = input.has_datums() && !input.IsNull(at) && input.Stored(at).kind() == Datum::Kind::kBytes;
      row[i] = is_string ? Datum::Borrowed(input.Stored(at).as_bytes()) : input.At(at);
    }
    if (!Evaluate(*e.call, env_, row, &value).ok() || results.heap_bytes > kComputedBytesMax) return nullptr;
    if ((n + 1) % kCallsPerCheck == 0 && !Check().ok()) return nullptr;
    results.Append(value);
  }
  return Gather(Share(std::move(results)), 0, repeats ? repeats->first_of.data() : nullptr, size);
}

}  // namespace orrery::sql::columnar
