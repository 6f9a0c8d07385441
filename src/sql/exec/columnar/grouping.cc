#include "sql/exec/columnar/grouping.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/exec/parallel/partitioned_groups.h"

namespace orrery::sql::columnar {
namespace {

// Merges the rows of equal keys. Presorted input is processed in segments that end where the sorted keys change. Only a
// segment with a single value of these keys can spill, because spilling loses the order.
class MergeStream final : public Stream {
 public:
  MergeStream(StreamPtr input, std::vector<Comparator> types, std::vector<Measurement> measures,
              std::span<const uint32_t> presorted, TaskTeam& team, ExecState& state)
      : input_(std::move(input)),
        types_(std::move(types)),
        width_(types_.size() + measures.size()),
        presorted_(presorted),
        state_(state),
        budget_(state.env.memory, state.env.workspace),
        table_(types_, std::move(measures),
               presorted.empty() ? PartitionedGroups::Order::kAny : PartitionedGroups::Order::kKept, team) {}

  Status Next(ColumnBatch& out) override {
    while (true) {
      RETURN_IF_ERROR(merged_->Next(out));
      if (out.size > 0) return OkStatus();
      budget_.Release();
      if (spilled_ && spilled_->ended()) spilled_.reset();
      if (!spilled_ && ended_) return OkStatus();
      RETURN_IF_ERROR(spilled_ ? ReadSpilled() : ReadSegment());
      ASSIGN_OR_RETURN(std::vector<ColumnBatch> groups, table_.Take());
      merged_ = StreamOf(std::move(groups));
    }
  }

 private:
  Status ReadSegment() {
    last_keys_.clear();
    do {
      if (budget_.IsExceeded()) RETURN_IF_ERROR(Spill());
      if (rest_.size == 0) RETURN_IF_ERROR(input_->Next(rest_));
      ended_ = rest_.size == 0;
      ColumnBatch part = rest_.Slice(0, SegmentEnd());
      rest_ = rest_.Slice(part.size, rest_.size);
      RETURN_IF_ERROR(table_.Add(part));
      RETURN_IF_ERROR(budget_.Resize(table_.bytes()));
    } while (!ended_ && rest_.size == 0);
    if (!spilled_) return OkStatus();
    RETURN_IF_ERROR(Spill());
    return spilled_->Finish();
  }

  size_t SegmentEnd() {
    if (presorted_.empty() || ended_) return rest_.size;
    const std::vector<VectorPtr> before = std::exchange(last_keys_, rest_.Values(presorted_));
    for (size_t n = 0; n < rest_.size; ++n) {
      const size_t row = spilled_ ? n : rest_.size - 1 - n;
      for (size_t k = 0; k < (row > 0 ? last_keys_ : before).size(); ++k) {
        const Vector& previous = *(row > 0 ? last_keys_ : before)[k];
        if (!AreNotDistinct(types_[presorted_[k]], previous, (row > 0 ? row : previous.size()) - 1, *last_keys_[k],
                            row))
          return row;
      }
    }
    return rest_.size;
  }

  Status Spill() {
    if (!spilled_) spilled_ = std::make_unique<RowSorter>(state_);
    ASSIGN_OR_RETURN(std::vector<ColumnBatch> partitions, table_.Take());
    uint64_t bytes = 0;
    for (ColumnBatch& groups : partitions) bytes += groups.Compact();
    RETURN_IF_ERROR(budget_.Resize(bytes));
    for (ColumnBatch& groups : partitions) RETURN_IF_ERROR(SpillGroups(std::move(groups)));
    budget_.Release();
    return OkStatus();
  }

  Status SpillGroups(ColumnBatch groups) {
    std::vector<VectorPtr> columns;
    for (size_t i = 0; i < width_; ++i) columns.push_back(groups.Values(i));
    const Buffer<uint64_t> hashes = HashKeys(types_, std::span(columns).first(types_.size()), groups.size);
    OwnedRow row(width_);
    for (size_t i = 0; i < groups.size; ++i) {
      for (size_t k = 0; k < width_; ++k) row[k] = columns[k]->At(i);
      RETURN_IF_ERROR(spilled_->Add(hashes[i], row));
    }
    return OkStatus();
  }

  Status ReadSpilled() {
    BatchBuilder rows(ColumnMask(width_, true));
    RETURN_IF_ERROR(TakeHashSegment(*spilled_, kBatchRows, [&](std::span<const Datum> row) {
      rows.AddRow(row);
      return OkStatus();
    }));
    ColumnBatch batch = rows.Finish();
    return table_.AddStates(batch);
  }

  StreamPtr input_;
  const std::vector<Comparator> types_;
  const size_t width_;
  const std::span<const uint32_t> presorted_;
  ExecState& state_;
  SpillBudget budget_;
  PartitionedGroups table_;
  ColumnBatch rest_;                  // of the input's current batch
  std::vector<VectorPtr> last_keys_;  // the sorted ones of the segment's previous batch
  std::unique_ptr<RowSorter> spilled_;
  StreamPtr merged_ = StreamOf({});
  bool ended_ = false;
};

// Turns the result of the first aggregation into the input of the second, once for each grouping set.
class RegroupStream final : public Stream {
 public:
  RegroupStream(const Grouping& grouping, StreamPtr input) : grouping_(grouping), input_(std::move(input)) {}

  Status Next(ColumnBatch& out) override {
    const PhysicalAggregate& node = *grouping_.node;
    if (set_ == 0) RETURN_IF_ERROR(input_->Next(batch_));
    out = {batch_.size, std::vector<Column>(node.groups.size())};
    if (out.size == 0) return OkStatus();
    if (node.grouping_sets.empty()) {
      std::copy_n(batch_.columns.begin(), node.groups.size(), out.columns.begin());
    } else {
      for (const uint32_t key : node.grouping_sets[set_]) out.columns[key] = batch_.columns[key];
      out.columns.push_back({Repeat(Datum::Int(int64_t(set_) + 1), out.size)});
      set_ = (set_ + 1) % node.grouping_sets.size();
    }
    size_t next_state = grouping_.partial.types.size();
    for (const PhysicalAggregateCall& call : node.aggregates) {
      for (size_t n = MeasurementsOf(*call.function).size(); n > 0; --n)
        out.columns.push_back(batch_.columns[call.distinct ? node.groups.size() : next_state++]);
    }
    return OkStatus();
  }

 private:
  const Grouping& grouping_;
  StreamPtr input_;
  ColumnBatch batch_;
  size_t set_ = 0;
};

class FinalStream final : public Stream {
 public:
  FinalStream(const PhysicalAggregate& node, StreamPtr input, EvalContext& eval)
      : node_(node), input_(std::move(input)), eval_(eval) {}

  Status Next(ColumnBatch& out) override {
    RETURN_IF_ERROR(input_->Next(out));
    if (out.size == 0) return OkStatus();
    ColumnBatch merged = out;
    out.columns.resize(node_.groups.size());
    size_t next = node_.output.size() - node_.aggregates.size();
    for (const PhysicalAggregateCall& call : node_.aggregates) {
      std::vector<VectorPtr> states(MeasurementsOf(*call.function).size());
      for (VectorPtr& state : states) state = merged.Values(next++);
      ASSIGN_OR_RETURN(out.columns.emplace_back().values, FinalValues(*call.function, states, eval_));
    }
    if (!node_.grouping_sets.empty()) out.columns.push_back(merged.columns[node_.groups.size()]);
    return OkStatus();
  }

 private:
  const PhysicalAggregate& node_;
  StreamPtr input_;
  EvalContext& eval_;
};

// NULL where FILTER rejects the row.
ExprPtr ArgumentOf(const PhysicalAggregateCall& call) {
  ExprPtr value = call.args.empty() ? MakeConstant({oid::kBool}, Datum::Bool(true)) : call.args[0];
  if (!call.filter) return value;
  return std::make_shared<const Expr>(
      Expr{.kind = Expr::Kind::kCase, .type = value->type, .args = {call.filter, value}});
}

}  // namespace

std::optional<Comparator> PortableEquality(Comparator comparator) {
  const Oid form = RepresentedAs(PlainType(comparator.type()));
  if (form >= kFirstUserOid || !IsKeyType(form) || IsNondeterministic(comparator.type())) return std::nullopt;
  return Comparator(Type{form});
}

std::optional<Grouping> PlanGrouping(const PhysicalAggregate& node) {
  Grouping out{.node = &node, .inputs = node.groups};
  std::vector<ExprPtr> arguments;
  for (const PhysicalAggregateCall& call : node.aggregates) {
    const std::vector<Measurement> measures = MeasurementsOf(*call.function);
    if (measures.empty() || !call.order_by.empty()) return std::nullopt;
    if (call.distinct) {
      if (out.inputs.size() == node.groups.size()) out.inputs.push_back(ArgumentOf(call));
      if (!node.grouping_sets.empty() || !SameExpr(*out.inputs.back(), *ArgumentOf(call))) return std::nullopt;
      continue;
    }
    out.partial.measures.insert(out.partial.measures.end(), measures.begin(), measures.end());
    arguments.resize(out.partial.measures.size(), ArgumentOf(call));
  }
  for (const ExprPtr& key : out.inputs) {
    const std::optional<Comparator> portable = PortableEquality(Comparator(key->type));
    if (!portable) return std::nullopt;
    out.partial.types.push_back(*portable);
  }
  for (const SortKey& key : node.presorted) {
    const auto found =
        std::ranges::find_if(node.groups, [&](const ExprPtr& group) { return SameExpr(*group, *key.expr); });
    if (found == node.groups.end()) return std::nullopt;
    out.presorted.push_back(uint32_t(found - node.groups.begin()));
  }
  out.inputs.insert(out.inputs.end(), arguments.begin(), arguments.end());
  return out;
}

std::optional<Step> FinalStepOf(const Grouping& grouping) {
  const PhysicalAggregate& node = *grouping.node;
  if (node.kind != PhysicalKind::kHashAggregate || node.groups.empty() || !node.grouping_sets.empty() ||
      !node.presorted.empty() || std::ranges::any_of(node.aggregates, &PhysicalAggregateCall::distinct))
    return std::nullopt;
  Step step{.kind = Step::Kind::kFinal,
            .reads = ColumnMask(node.groups.size() + grouping.partial.measures.size(), true),
            .types = grouping.partial.types};
  for (uint32_t i = 0; i < node.groups.size(); ++i) step.keys.push_back(i);
  for (const PhysicalAggregateCall& call : node.aggregates)
    step.measures.push_back({Measurement::Kind::kOther, call.function});
  return step;
}

StreamPtr FinishGrouping(const Grouping& grouping, StreamPtr partials, TaskTeam& team, ExecState& state) {
  const PhysicalAggregate& node = *grouping.node;
  std::vector<Comparator> types = grouping.partial.types;
  std::vector<Measurement> measures;
  for (const PhysicalAggregateCall& call : node.aggregates)
    for (const Measurement& one : MeasurementsOf(*call.function))
      measures.push_back({one.kind, one.function, !call.distinct});
  if (!node.grouping_sets.empty() || types.size() > node.groups.size()) {
    std::vector<Measurement> first = measures;
    std::erase_if(first, [](const Measurement& one) { return !one.takes_states; });
    partials =
        std::make_unique<MergeStream>(std::move(partials), types, std::move(first), grouping.presorted, team, state);
    partials = std::make_unique<RegroupStream>(grouping, std::move(partials));
    types.resize(node.groups.size());
    if (!node.grouping_sets.empty()) types.emplace_back();
  }
  std::vector<ColumnBatch> totals;  // they have a row even without input
  const ColumnBatch nothing{1, std::vector<Column>(types.size() + measures.size())};
  if (types.empty()) totals.push_back(nothing);
  for (size_t i = 0; i < node.grouping_sets.size(); ++i) {
    if (node.grouping_sets[i].empty())
      totals.emplace_back(nothing).columns[node.groups.size()] = {Repeat(Datum::Int(int64_t(i) + 1), 1)};
  }
  auto merged = std::make_unique<MergeStream>(StreamOf(std::move(totals), {}, std::move(partials)), std::move(types),
                                              std::move(measures), grouping.presorted, team, state);
  return std::make_unique<FinalStream>(node, std::move(merged), state.env.eval);
}

}  // namespace orrery::sql::columnar
