// Window functions: the input is read to its end and sorted by partition and order; then partition by partition each
// call is computed for all rows. A frame that only grows from row to row is aggregated once.
#include <algorithm>
#include <deque>
#include <memory>
#include <optional>

#include "orrery/sql/types/aggregates.h"
#include "orrery/sql/types/alike.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/extension_types.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/operator.h"
#include "sql/exec/operators/sorted_inputs.h"
#include "sql/exec/operators/window_frames.h"
#include "sql/exec/spill/row_sorter.h"

namespace orrery::sql {
namespace {

using Range = RowRange;

// An aggregate's state, over the rows of one frame.
class FrameState {
 public:
  explicit FrameState(const Aggregate& aggregate)
      : aggregate_(aggregate), memory_(new uint64_t[(aggregate.state_bytes() + 7) / 8]) {
    aggregate_.Init(memory_.get());
  }
  ~FrameState() { aggregate_.Destroy(memory_.get()); }
  FrameState(const FrameState&) = delete;
  FrameState& operator=(const FrameState&) = delete;
  void Restart() {
    aggregate_.Destroy(memory_.get());
    aggregate_.Init(memory_.get());
  }
  Status Add(EvalContext& context, std::span<const Datum> args) {
    if (aggregate_.skips_nulls() && !args.empty() && args[0].is_null()) return OkStatus();
    return aggregate_.Update(context, memory_.get(), args);
  }
  Status Result(EvalContext& context, Datum* out) const {
    RETURN_IF_ERROR(aggregate_.Final(context, memory_.get(), out));
    *out = out->Owned();
    return OkStatus();
  }

 private:
  const Aggregate& aggregate_;
  std::unique_ptr<uint64_t[]> memory_;
};

class WindowOperator final : public RowOperator {
 public:
  WindowOperator(const PhysicalWindow& node, OperatorPtr input) : node_(node), input_(std::move(input)) {}

  Status Open(ExecState& state) override {
    sorter_.reset();
    entries_.emplace(state.env.memory, state.env.workspace);
    while (results_.size() < node_.calls.size()) results_.emplace_back(state.env.memory, state.env.workspace);
    filled_ = false;
    next_ = final_ = 0;
    return input_->Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    while (!filled_ && next_ >= final_) RETURN_IF_ERROR(Fill(state, out.rows_wanted()));
    out.Reset(node_.output.size());
    for (; next_ < final_ && !out.full(); ++next_) {
      const std::span<Datum> calls = out.AddStoredRow(Input(next_)).last(node_.calls.size());
      for (size_t i = 0; i < calls.size(); ++i) calls[i] = results_[i].At(next_)[0];
    }
    for (const RowStore& results : results_) RETURN_IF_ERROR(results.status());
    return entries_->status();
  }

 private:
  Status Sort(ExecState& state) {
    std::vector<RowSorter::Key> keys;
    for (const ExprPtr& e : node_.partition_by) keys.push_back({keys.size(), Comparator(e->type)});
    for (const SortKey& key : node_.order_by)
      keys.push_back({keys.size(), Comparator::ForOperand(key.expr->type), key.direction, key.nulls});
    sorter_.emplace(state, std::move(keys));
    RETURN_IF_ERROR(DrainRows(state, *input_, [&](std::span<const Datum> row) { return Add(state, row); }));
    return sorter_->Finish();
  }

  // Replaces the entries with the next whole partitions.
  Status ReadPartitions(ExecState& state) {
    constexpr size_t kRowsMin = 128;
    if (!sorter_) RETURN_IF_ERROR(Sort(state));
    entries_->Truncate(0);
    for (next_ = final_ = 0; !sorter_->ended(); ++final_) {
      if (final_ >= kRowsMin &&
          !HaveSameKeys(node_, entries_->At(final_ - 1), sorter_->row(), node_.partition_by.size()))
        return OkStatus();
      RETURN_IF_ERROR(entries_->Add(sorter_->row()));
      RETURN_IF_ERROR(sorter_->Advance());
    }
    filled_ = true;
    sorter_.reset();
    return OkStatus();
  }

  // Extends the rows fourfold, so that computing each prefix from its start adds little to the total work.
  Status ReadMore(ExecState& state, size_t rows_wanted) {
    constexpr size_t kFirstRows = 32;
    const size_t for_limit = rows_wanted < RowBatch::kRowsMax ? rows_wanted + *node_.lookahead + 1 : 0;
    const size_t wanted = std::max(std::max(kFirstRows, for_limit), 4 * entries_->size());
    RowBatch batch;
    while (!filled_ && entries_->size() < wanted) {
      batch.set_rows_wanted(wanted - entries_->size());
      RETURN_IF_ERROR(input_->Next(state, batch));
      filled_ = batch.empty();
      for (size_t i = 0; i < batch.count(); ++i) RETURN_IF_ERROR(Add(state, batch.row(i)));
    }
    final_ = entries_->size();
    if (filled_) return OkStatus();
    const auto needs_peers = [](const WindowCall& call) { return call.kind != WindowFunction::kRowNumber; };
    if (std::any_of(node_.calls.begin(), node_.calls.end(), needs_peers)) {
      while (final_ > 0 &&
             HaveSameKeys(node_, entries_->At(final_ - 1), entries_->At(entries_->size() - 1), KeyCount()))
        --final_;
    }
    final_ -= std::min<size_t>(final_, *node_.lookahead);
    return OkStatus();
  }

  Status Fill(ExecState& state, size_t rows_wanted) {
    RETURN_IF_ERROR(node_.lookahead ? ReadMore(state, rows_wanted) : ReadPartitions(state));
    RETURN_IF_ERROR(CheckKeys());
    for (RowStore& results : results_) results.Truncate(0);
    for (Range partition; partition.begin < entries_->size(); partition.begin = partition.end) {
      partition.end = RunEnd(partition.begin, entries_->size(), node_.partition_by.size());
      for (size_t i = 0; i < node_.calls.size(); ++i) RETURN_IF_ERROR(Compute(state, i, partition));
    }
    return Checkpoint(*state.context);
  }

  // 42804 if two of the rows have keys that do not compare (orrery/sql/types/alike.h).
  Status CheckKeys() {
    std::vector<Comparator> types;
    for (const ExprPtr& e : node_.partition_by) types.emplace_back(e->type);
    for (const SortKey& key : node_.order_by) types.push_back(Comparator::ForOperand(key.expr->type));
    if (std::ranges::none_of(types, MayBeUnlike, &Comparator::type)) return OkStatus();
    for (size_t i = 1; i < entries_->size(); ++i)
      RETURN_IF_ERROR(CheckAlike(types, entries_->At(i - 1).first(types.size()), entries_->At(i).first(types.size())));
    return OkStatus();
  }

  Status Add(ExecState& state, std::span<const Datum> row) {
    entry_.resize(KeyCount());
    Datum* key = entry_.data();
    for (const ExprPtr& e : node_.partition_by) RETURN_IF_ERROR(Evaluate(*e, state.expr, row, key++));
    for (const SortKey& order : node_.order_by) RETURN_IF_ERROR(Evaluate(*order.expr, state.expr, row, key++));
    if (sorter_) return sorter_->Add(entry_, row);
    entry_.insert(entry_.end(), row.begin(), row.end());
    return entries_->Add(entry_);
  }

  size_t KeyCount() const { return node_.partition_by.size() + node_.order_by.size(); }

  // The end of the run of rows that are equal to `begin` in the first `keys` keys.
  size_t RunEnd(size_t begin, size_t limit, size_t keys) {
    if (keys == 0) return limit;
    size_t end = begin + 1;
    while (end < limit && HaveSameKeys(node_, entries_->At(end - 1), entries_->At(end), keys)) ++end;
    return end;
  }

  Status Compute(ExecState& state, size_t index, Range partition) {
    const WindowCall& call = node_.calls[index];
    RowStore& results = results_[index];
    switch (call.kind) {
      case WindowFunction::kRowNumber:
      case WindowFunction::kRank:
      case WindowFunction::kDenseRank:
      case WindowFunction::kPercentRank:
      case WindowFunction::kCumeDist:
        return Rank(call.kind, results, partition);
      case WindowFunction::kNtile:
        return Ntile(state, call, results, partition);
      case WindowFunction::kLag:
      case WindowFunction::kLead:
        return Shift(state, call, results, partition);
      default:
        return OverFrames(state, call, results, partition);
    }
  }

  Status Rank(WindowFunction kind, RowStore& results, Range partition) {
    int64_t dense = 0;
    const auto count = double(partition.end - partition.begin);
    for (size_t peers = partition.begin; peers < partition.end;) {
      const size_t end = RunEnd(peers, partition.end, KeyCount());
      ++dense;
      const auto before = double(peers - partition.begin);
      for (size_t i = peers; i < end; ++i) {
        Datum out;
        if (kind == WindowFunction::kRowNumber) out = Datum::Int(int64_t(i - partition.begin) + 1);
        if (kind == WindowFunction::kRank) out = Datum::Int(int64_t(peers - partition.begin) + 1);
        if (kind == WindowFunction::kDenseRank) out = Datum::Int(dense);
        if (kind == WindowFunction::kPercentRank) out = Datum::Float(count > 1 ? before / (count - 1) : 0);
        if (kind == WindowFunction::kCumeDist) out = Datum::Float(double(end - partition.begin) / count);
        RETURN_IF_ERROR(results.Add({&out, 1}));
      }
      peers = end;
    }
    return OkStatus();
  }

  Status Ntile(ExecState& state, const WindowCall& call, RowStore& results, Range partition) {
    Datum buckets;
    RETURN_IF_ERROR(Evaluate(*call.args[0], state.expr, Input(partition.begin), &buckets));
    const int64_t n = buckets.is_null() ? 1 : buckets.as_int();
    if (n <= 0) return {Code::kInvalidArgument, "22014", "argument of ntile must be greater than zero"};
    const auto count = int64_t(partition.end - partition.begin);
    const int64_t size = count / n, larger = count % n;  // the first `larger` buckets have one more
    for (int64_t i = 0; i < count; ++i) {
      const int64_t bucket = i < larger * (size + 1) ? i / (size + 1) : larger + (i - larger * (size + 1)) / std::max<int64_t>(size, 1);
      RETURN_IF_ERROR(results.Add(std::array{buckets.is_null() ? buckets : Datum::Int(bucket + 1)}));
    }
    return OkStatus();
  }

  std::span<const Datum> Input(size_t index) { return entries_->At(index).subspan(KeyCount()); }
  Status ValueAt(ExecState& state, const ExprPtr& expr, size_t index, Datum* out) {
    RETURN_IF_ERROR(Evaluate(*expr, state.expr, Input(index), out));
    *out = out->Owned();
    return OkStatus();
  }

  Status Shift(ExecState& state, const WindowCall& call, RowStore& results, Range partition) {
    for (size_t i = partition.begin; i < partition.end; ++i) {
      Datum offset = Datum::Int(1), value;
      if (call.args.size() > 1) RETURN_IF_ERROR(ValueAt(state, call.args[1], i, &offset));
      if (!offset.is_null()) {
        const int64_t shift = call.kind == WindowFunction::kLag ? -offset.as_int() : offset.as_int();
        const int64_t at = int64_t(i) + shift;
        if (at >= int64_t(partition.begin) && at < int64_t(partition.end)) {
          RETURN_IF_ERROR(ValueAt(state, call.args[0], size_t(at), &value));
        } else if (call.args.size() > 2) {
          RETURN_IF_ERROR(ValueAt(state, call.args[2], i, &value));
        }
      }
      RETURN_IF_ERROR(results.Add({&value, 1}));
    }
    return OkStatus();
  }

  // Sums and the like can take in rows in any order.
  static bool AnyOrder(const WindowCall& call) {
    constexpr std::string_view kNames[] = {"count",    "sum",     "avg",   "min",     "max",
                                           "bool_and", "bool_or", "every", "bit_and", "bit_or"};
    const auto exact = [](const ExprPtr& e) {
      const Oid type = e->type.oid;
      return type != oid::kFloat4 && type != oid::kFloat8 && type != kVector && type != kHalfVector;
    };
    return std::find(std::begin(kNames), std::end(kNames), call.function->name) != std::end(kNames) &&
           std::all_of(call.args.begin(), call.args.end(), exact);
  }

  Status OverFrames(ExecState& state, const WindowCall& call, RowStore& results, Range partition) {
    WindowFrames frames(state, call.frame, node_, *entries_, partition);
    RETURN_IF_ERROR(frames.Prepare(state));
    if (call.kind == WindowFunction::kAggregate) return Aggregates(state, call, results, partition, frames);
    for (size_t i = partition.begin; i < partition.end; ++i) {
      ASSIGN_OR_RETURN(const FrameRows frame, frames.Of(state, i));
      Datum value;
      RETURN_IF_ERROR(Pick(state, call, i, frame, &value));
      RETURN_IF_ERROR(results.Add({&value, 1}));
    }
    return OkStatus();
  }

  Status Aggregates(ExecState& state, const WindowCall& call, RowStore& results, Range partition,
                    WindowFrames& frames) {
    FrameState aggregate(*call.function->aggregate);
    const bool backward = call.frame.end == ParsedWindow::Bound::kUnboundedFollowing && AnyOrder(call);
    RowStore reversed(state.env.memory, state.env.workspace);
    RowStore& values = backward ? reversed : results;
    Datum out;
    FrameRows held;    // what `aggregate` has taken in
    size_t taken = 0;  // rows, again and again where frames move on
    for (size_t n = 0; n < partition.end - partition.begin; ++n) {
      const size_t i = backward ? partition.end - 1 - n : partition.begin + n;
      ASSIGN_OR_RETURN(const FrameRows frame, frames.Of(state, i));
      if (n > 0 && frame == held) {
        RETURN_IF_ERROR(values.Add({&out, 1}));
        continue;
      }
      // The new rows, if the frame has all the old ones.
      FrameRows more = frame;
      const bool whole = frame.count == 1 && held.count == 1;
      if (whole && frame.parts[0].begin == held.parts[0].begin && frame.parts[0].end >= held.parts[0].end) {
        more.parts[0].begin = held.parts[0].end;
      } else if (whole && backward && frame.parts[0].end == held.parts[0].end &&
                 frame.parts[0].begin <= held.parts[0].begin) {
        more.parts[0].end = held.parts[0].begin;
      } else {
        aggregate.Restart();
      }
      for (size_t part = 0; part < more.count; ++part)
        for (size_t at = more.parts[part].begin; at < more.parts[part].end; ++at) {
          RETURN_IF_ERROR(Take(state, call, at, aggregate));
          if (++taken % 1024 == 0) RETURN_IF_ERROR(Checkpoint(*state.context));
        }
      held = frame;
      RETURN_IF_ERROR(aggregate.Result(state.env.eval, &out));
      RETURN_IF_ERROR(values.Add({&out, 1}));
    }
    for (uint64_t i = reversed.size(); i-- > 0;) RETURN_IF_ERROR(results.Add(reversed.At(i)));
    return reversed.status();
  }

  Status Take(ExecState& state, const WindowCall& call, size_t index, FrameState& aggregate) {
    if (call.filter) {
      ASSIGN_OR_RETURN(const bool counts, IsTrue(*call.filter, state.expr, Input(index)));
      if (!counts) return OkStatus();
    }
    std::vector<Datum> args(call.args.size());
    for (size_t i = 0; i < args.size(); ++i) RETURN_IF_ERROR(ValueAt(state, call.args[i], index, &args[i]));
    const ArgumentTypes types(state.env.eval, *call.function, call.args);
    return aggregate.Add(state.env.eval, args);
  }

  Status Pick(ExecState& state, const WindowCall& call, size_t row, const FrameRows& frame, Datum* out) {
    *out = Datum();
    const size_t size = frame.size();
    size_t nth = 0;
    if (call.kind == WindowFunction::kLastValue) nth = size - 1;
    if (call.kind == WindowFunction::kNthValue) {
      Datum n;
      RETURN_IF_ERROR(ValueAt(state, call.args[1], row, &n));
      if (n.is_null()) return OkStatus();
      if (n.as_int() <= 0) return {Code::kInvalidArgument, "22016", "argument of nth_value must be greater than zero"};
      nth = size_t(n.as_int()) - 1;
    }
    return nth < size ? ValueAt(state, call.args[0], frame.at(nth), out) : OkStatus();
  }

  const PhysicalWindow& node_;
  OperatorPtr input_;
  std::optional<RowSorter> sorter_;
  std::optional<RowStore> entries_;
  std::deque<RowStore> results_;  // for each call, one value for each entry
  OwnedRow entry_;
  size_t next_ = 0;
  size_t final_ = 0;  // more input cannot change the results of the rows before this one
  bool filled_ = false;
};

}  // namespace

OperatorPtr MakeWindow(const PhysicalWindow& node, OperatorPtr input) {
  return MakeSegmented(node.presorted, std::move(input),
                       [&](OperatorPtr rows) { return std::make_unique<WindowOperator>(node, std::move(rows)); });
}

}  // namespace orrery::sql
