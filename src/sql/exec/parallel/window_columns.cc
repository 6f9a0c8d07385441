#include "sql/exec/parallel/window_columns.h"

#include <algorithm>
#include <bit>
#include <deque>
#include <utility>

#include "sql/exec/columnar/kernels.h"

namespace orrery::sql::columnar {
namespace {

using FrameBound = WindowFrame::Bound;

// Positions are relative to the first row that is being computed.
struct WindowPlace {
  int64_t row = 0;
  int64_t partition_begin = 0;
  int64_t partition_end = 0;
  int64_t peers_begin = 0;
  int64_t peers_end = 0;
  int64_t dense_rank = 0;
};

template <class Visit>
void ForEachPlace(std::span<const RowChange> changes, const Visit& visit) {
  const auto run_end = [&](int64_t row, RowChange change) {
    while (++row < std::ssize(changes) && changes[size_t(row)] < change) {
    }
    return row;
  };
  for (WindowPlace at; at.row < std::ssize(changes); ++at.row) {
    if (at.row == at.partition_end) at = {at.row, at.row, run_end(at.row, RowChange::kPartitionKey), at.row, at.row};
    if (at.row == at.peers_end) {
      at.peers_begin = std::exchange(at.peers_end, run_end(at.row, RowChange::kOrderKey));
      ++at.dense_rank;
    }
    visit(at);
  }
}

// Neither end ever moves backward.
std::pair<int64_t, int64_t> FrameAt(const WindowColumn& call, const WindowPlace& at) {
  const auto edge = [&](FrameBound bound, int64_t offset, int64_t row, int64_t peers) {
    switch (bound) {
      case FrameBound::kUnboundedPreceding: return at.partition_begin;
      case FrameBound::kPreceding: return std::max(at.partition_begin, row - offset);
      case FrameBound::kCurrentRow: return call.counts_rows ? row : peers;
      case FrameBound::kFollowing: return std::min(at.partition_end, row + offset);
      default: return at.partition_end;
    }
  };
  const int64_t begin = edge(call.start, call.start_offset, at.row, at.peers_begin);
  return {begin, std::max(begin, edge(call.end, call.end_offset, at.row + 1, at.peers_end))};
}

VectorPtr RankColumn(WindowFunction kind, std::span<const RowChange> changes) {
  const bool is_float = kind == WindowFunction::kPercentRank || kind == WindowFunction::kCumeDist;
  const auto out = NewVector(is_float ? Form::kFloat : Form::kInt, changes.size());
  ForEachPlace(changes, [&](const WindowPlace& at) {
    const auto rows = double(at.partition_end - at.partition_begin);
    const int64_t before = at.peers_begin - at.partition_begin;
    int64_t& word = out->words[size_t(at.row)];
    switch (kind) {
      case WindowFunction::kRowNumber: word = at.row - at.partition_begin + 1; break;
      case WindowFunction::kRank: word = before + 1; break;
      case WindowFunction::kDenseRank: word = at.dense_rank; break;
      case WindowFunction::kPercentRank:
        word = std::bit_cast<int64_t>(rows > 1 ? double(before) / (rows - 1) : 0.0);
        break;
      default: word = std::bit_cast<int64_t>(double(at.peers_end - at.partition_begin) / rows);
    }
  });
  return out;
}

// lag and lead are the first value of a frame of one row.
VectorPtr PickedColumn(const WindowColumn& call, const VectorPtr& argument, std::span<const uint32_t> rows,
                       std::span<const RowChange> changes) {
  const auto missing = uint32_t(argument->size() - 1);
  Selection picked(rows.size());
  ForEachPlace(changes, [&](const WindowPlace& at) {
    const auto [begin, end] = FrameAt(call, at);
    const int64_t place = call.kind == WindowFunction::kLastValue ? end - 1 : begin;
    picked[size_t(at.row)] = begin < end ? rows[size_t(place)] : missing;
  });
  return Gather(argument, 0, picked.data(), picked.size());
}

VectorPtr ExtremeColumn(const WindowColumn& call, const Vector& values, std::span<const RowChange> changes) {
  const bool is_min = call.function->name == "min";
  Vector out{.form = values.form, .scale = values.scale};
  std::deque<size_t> candidates;  // each is better than all later rows that have been taken in
  size_t taken = 0;
  ForEachPlace(changes, [&](const WindowPlace& at) {
    const auto [begin, end] = FrameAt(call, at);
    for (; taken < size_t(end); ++taken) {
      if (values.IsNull(taken)) continue;
      const int64_t word = values.words[taken];
      while (!candidates.empty() &&
             (is_min ? word <= values.words[candidates.back()] : word >= values.words[candidates.back()]))
        candidates.pop_back();
      candidates.push_back(taken);
    }
    while (!candidates.empty() && candidates.front() < size_t(begin)) candidates.pop_front();
    candidates.empty() ? out.Push(0, kNullTag) : out.Push(values.words[candidates.front()], 0);
  });
  return Share(std::move(out));
}

// count, sum and avg.
StatusOr<VectorPtr> TotalColumn(const WindowColumn& call, const Vector& values, std::span<const RowChange> changes,
                                EvalContext& eval) {
  const bool adds = call.function->name != "count";
  Vector sums{.form = Form::kDecimal, .scale = values.scale};
  const auto counts = NewVector(Form::kInt, changes.size());
  __int128 sum = 0;
  int64_t count = 0;
  bool fits = true;
  size_t first = 0;
  size_t last = 0;
  const auto take = [&](size_t row, int sign) {
    if (values.IsNull(row)) return;
    count += sign;
    if (adds) sum += __int128{values.words[row]} * sign;
  };
  ForEachPlace(changes, [&](const WindowPlace& at) {
    const auto [begin, end] = FrameAt(call, at);
    while (last < size_t(end)) take(last++, 1);
    while (first < size_t(begin)) take(first++, -1);
    counts->words[size_t(at.row)] = count;
    fits = fits && sum == int64_t(sum);
    if (adds) sums.Push(int64_t(sum), count == 0 ? kNullTag : 0);
  });
  if (!fits) return VectorPtr();
  if (!adds) return VectorPtr(counts);
  const VectorPtr states[] = {Share(std::move(sums)), counts};
  return FinalValues(*call.function, std::span(states).first(call.function->name == "avg" ? 2 : 1), eval);
}

// None unless it is a constant from 0 to a size that cannot overflow.
std::optional<int64_t> ConstantOffset(const ExprPtr& e) {
  if (!e) return 0;
  const bool is_known = IsConstant(*e) && e->value.kind() == Datum::Kind::kInt;
  if (!is_known || e->value.as_int() < 0 || e->value.as_int() > UINT32_MAX) return std::nullopt;
  return e->value.as_int();
}

bool SetWindowFrame(const WindowFrame& frame, WindowColumn& out) {
  out.counts_rows = frame.mode == WindowFrame::Mode::kRows;
  const std::optional<int64_t> start = ConstantOffset(frame.start_offset);
  const std::optional<int64_t> end = ConstantOffset(frame.end_offset);
  const auto has_offset = [](FrameBound bound) {
    return bound == FrameBound::kPreceding || bound == FrameBound::kFollowing;
  };
  if (frame.exclude != WindowFrame::Exclude::kNothing || !start || !end ||
      (!out.counts_rows && (has_offset(frame.start) || has_offset(frame.end))))
    return false;
  out.start = frame.start;
  out.end = frame.end;
  out.start_offset = *start;
  out.end_offset = *end;
  return true;
}

bool IsColumnarWindowAggregate(const WindowCall& call) {
  const std::string_view name = call.function->name;
  if (call.function->oid >= kFirstUserOid || MeasurementsOf(*call.function).empty()) return false;
  if (name == "count") return true;
  const Oid type = call.function->arguments[0];
  if (name == "min" || name == "max") return type == oid::kNumeric || IsOrderedLikeWords(type);
  return (name == "sum" || name == "avg") && (type == oid::kNumeric || IsIntegerType(type));
}

}  // namespace

bool AddWindowColumn(const WindowCall& call, Step& step, std::vector<ExprPtr>& exprs) {
  WindowColumn out{.kind = call.kind, .argument = uint32_t(exprs.size())};
  ExprPtr argument = call.args.empty() ? MakeConstant({oid::kBool}, Datum::Bool(true)) : call.args[0];
  switch (call.kind) {
    case WindowFunction::kNtile:
    case WindowFunction::kNthValue: return false;
    case WindowFunction::kLag:
    case WindowFunction::kLead: {
      const std::optional<int64_t> offset = call.args.size() > 1 ? ConstantOffset(call.args[1]) : 1;
      if (!offset || (call.args.size() > 2 && !IsConstant(*call.args[2]))) return false;
      out.counts_rows = true;
      out.start = out.end = call.kind == WindowFunction::kLag ? FrameBound::kPreceding : FrameBound::kFollowing;
      out.start_offset = out.end_offset = *offset;
      if (call.args.size() > 2) out.missing = call.args[2]->value;
      break;
    }
    case WindowFunction::kAggregate:
      if (!IsColumnarWindowAggregate(call)) return false;
      out.function = call.function;
      if (call.filter) {
        argument = std::make_shared<const Expr>(
            Expr{.kind = Expr::Kind::kCase, .type = argument->type, .args = {call.filter, argument}});
      }
      [[fallthrough]];
    case WindowFunction::kFirstValue:
    case WindowFunction::kLastValue:
      if (!SetWindowFrame(call.frame, out)) return false;
      break;
    default:
      if (call.frame.start_offset || call.frame.end_offset) return false;  // they may be invalid
      argument = nullptr;
  }
  if (argument) exprs.push_back(std::move(argument));
  step.calls.push_back(std::move(out));
  return true;
}

bool SupportsValues(const WindowColumn& call, const Vector& argument) {
  if (call.function == nullptr || call.function->name == "count") return true;
  // The display scale of a result would depend on the rows of its frame.
  const auto has_usual_scale = [](uint8_t tag) { return tag == 0 || tag == kNullTag; };
  return !argument.has_datums() && std::ranges::all_of(argument.tags, has_usual_scale);
}

void AppendMissingRow(const WindowColumn& call, Vector& argument) {
  if (call.function == nullptr) argument.Append(call.missing);
}

StatusOr<VectorPtr> ComputeWindowColumn(const WindowColumn& call, const VectorPtr& argument, const RowOrder& order,
                                        size_t begin, size_t end, EvalContext& eval) {
  const auto rows = std::span(order.rows).subspan(begin, end - begin);
  const auto changes = std::span(order.changes).subspan(begin, end - begin);
  if (!call.has_argument()) return RankColumn(call.kind, changes);
  if (call.function == nullptr) return PickedColumn(call, argument, rows, changes);
  const VectorPtr values = Gather(argument, 0, rows.data(), rows.size());
  if (call.function->name == "min" || call.function->name == "max") return ExtremeColumn(call, *values, changes);
  return TotalColumn(call, *values, changes, eval);
}

}  // namespace orrery::sql::columnar
