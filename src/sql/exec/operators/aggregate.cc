// Aggregation by hash, DISTINCT and set operations: all keep one entry a distinct row. When memory is short, the rows
// of new groups are sorted by hash, and processed in segments after the groups in memory.
#include <algorithm>
#include <optional>

#include "absl/container/flat_hash_map.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/types/aggregates.h"
#include "orrery/sql/types/alike.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/interruptible_call.h"
#include "orrery/sql/types/ordered_set.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/operator.h"
#include "sql/exec/operators/shared_arguments.h"
#include "sql/exec/operators/sorted_inputs.h"
#include "sql/exec/spill/row_sorter.h"

namespace orrery::sql {
namespace {

// Distinct rows in order of arrival, with an index by hash. NULLs are equal to each other.
class RowSet {
 public:
  explicit RowSet(std::vector<Comparator> types) : types_(std::move(types)) {}
  void Clear() { *this = RowSet(std::move(types_)); }
  uint64_t Hash(std::span<const Datum> row) const {
    uint64_t hash = 0;
    for (size_t i = 0; i < types_.size(); ++i) {
      hash = row[i].is_null() ? hash * 31 + 7 : types_[i].Hash(row[i], hash);
    }
    return hash;
  }
  // Index of the row equal to `row`; inserted if there was none. −1: absent and not to be inserted.
  enum class Mode : uint8_t { kFind, kInsert };
  int Find(std::span<const Datum> row, Mode mode, KeptPins::Cells cells = KeptPins::Cells::kCopied) {
    const uint64_t hash = Hash(row);
    auto it = first_.find(hash);
    for (int at = it == first_.end() ? -1 : it->second; at >= 0; at = next_[size_t(at)]) {
      if (!Same(this->row(size_t(at)), row)) continue;
      met_again_ = at;
      return at;
    }
    if (mode == Mode::kFind) return -1;
    const int index = int(size());
    for (const Datum& cell : row.first(types_.size())) cells_.push_back(cells == KeptPins::Cells::kPinned ? cell : cell.Owned());
    next_.push_back(it == first_.end() ? -1 : it->second);
    first_[hash] = index;
    return index;
  }
  // 42804 if two of the rows have values that do not compare (orrery/sql/types/alike.h).
  Status CheckRows() const {
    if (std::ranges::none_of(types_, MayBeUnlike, &Comparator::type)) return OkStatus();
    if (met_again_ >= 0) RETURN_IF_ERROR(CheckAlike(types_, row(size_t(met_again_)), row(size_t(met_again_))));
    std::vector<std::span<const Datum>> sorted;
    for (size_t i = 0; i < size(); ++i) sorted.push_back(row(i));
    std::sort(sorted.begin(), sorted.end(), [this](const auto& a, const auto& b) { return Less(a, b); });
    for (size_t i = 1; i < sorted.size(); ++i) {
      const bool swapped = sorted[i].data() < sorted[i - 1].data();  // the first that came is named first
      RETURN_IF_ERROR(CheckAlike(types_, sorted[swapped ? i : i - 1], sorted[swapped ? i - 1 : i]));
    }
    return OkStatus();
  }
  bool Same(std::span<const Datum> a, std::span<const Datum> b) const {
    for (size_t i = 0; i < types_.size(); ++i) {
      if (!types_[i].Equal(a[i], b[i])) return false;
    }
    return true;
  }
  size_t size() const { return next_.size(); }
  std::span<const Datum> row(size_t i) const { return {cells_.data() + i * types_.size(), types_.size()}; }

 private:
  bool Less(std::span<const Datum> a, std::span<const Datum> b) const {
    for (size_t i = 0; i < types_.size(); ++i) {
      const auto order = types_[i].Order(a[i], b[i]);
      if (order != 0) return order < 0;
    }
    return false;
  }
  std::vector<Comparator> types_;
  std::vector<Datum> cells_;  // row by row
  std::vector<int> next_;     // a row: the next one of the same hash
  absl::flat_hash_map<uint64_t, int> first_;  // looked up only
  int met_again_ = -1;        // a row that came more than once
};

std::vector<Comparator> TypesOf(const std::vector<ExprPtr>& exprs) {
  std::vector<Comparator> types;
  for (const ExprPtr& e : exprs) types.push_back(Comparator(e->type));
  return types;
}

// What the states of one call share.
struct CallSpace {
  SpillBudget& budget;
  // Once memory is short, the inputs of a DISTINCT call that are not in its set: the group, then the arguments.
  std::unique_ptr<RowSorter> unseen;
  std::vector<Datum> arguments;  // of the current row
};

// One aggregate call within one group.
class AggregateState {
 public:
  AggregateState(const PhysicalAggregateCall& call, CallSpace& space, size_t group)
      : call_(&call), space_(&space), group_(group), set_(OrderedSetOf(*call.function)) {
    if (set_) return;
    const Aggregate& aggregate = *call.function->aggregate;
    memory_.reset(new uint64_t[(aggregate.state_bytes() + 7) / 8]);
    aggregate.Init(memory_.get());
  }
  ~AggregateState() {
    if (memory_) aggregate().Destroy(memory_.get());
  }
  AggregateState(AggregateState&& other) noexcept = default;
  AggregateState& operator=(AggregateState&&) = delete;

  Status Update(ExecState& state, std::span<const Datum> row) {
    if (set_) RETURN_IF_ERROR(ReadDirect(state, row));
    if (call_->filter) {
      ASSIGN_OR_RETURN(bool counts, IsTrue(*call_->filter, state.expr, row));
      if (!counts) return OkStatus();
    }
    if (set_) return Keep(state, row, {});
    std::vector<Datum>& args = space_->arguments;
    args.resize(call_->args.size());
    for (size_t i = 0; i < args.size(); ++i) RETURN_IF_ERROR(Evaluate(*call_->args[i], state.expr, row, &args[i]));
    if (aggregate().skips_nulls() && !args.empty() && args[0].is_null()) return OkStatus();
    if (call_->distinct) {
      if (!seen_) seen_ = std::make_unique<RowSet>(TypesOf(call_->args));
      if (call_->order_by.empty() && (space_->unseen || space_->budget.IsExceeded())) return Postpone(state, args);
      size_t before = seen_->size();
      seen_->Find(args, RowSet::Mode::kInsert);
      if (seen_->size() == before) return OkStatus();
      RETURN_IF_ERROR(space_->budget.Add(BytesOf(args) + 16));
      if (!call_->order_by.empty()) return Keep(state, row, args);
    } else if (!call_->order_by.empty()) {
      return Keep(state, row, args);
    }
    return Accumulate(state, args);
  }

  Status Accumulate(ExecState& state, std::span<const Datum> args) {
    const ArgumentTypes types(state.env.eval, *call_->function, call_->args);
    uint64_t before = aggregate().heap_bytes(memory_.get());
    RETURN_IF_ERROR(Transition(state, args));
    uint64_t after = aggregate().heap_bytes(memory_.get());
    return after > before ? space_->budget.Add(after - before) : OkStatus();
  }

  Status Final(ExecState& state, Datum* out) {
    if (seen_) RETURN_IF_ERROR(seen_->CheckRows());
    if (space_->unseen) RETURN_IF_ERROR(TakePostponed(state, *space_->unseen));
    if (!call_->order_by.empty()) {
      ASSIGN_OR_RETURN(const std::vector<std::span<const Datum>> rows, Ordered());
      if (set_) return FinalOfSet(state, rows, out);
      const ArgumentTypes types(state.env.eval, *call_->function, call_->args);
      for (const std::span<const Datum> row : rows) {
        const std::span<const Datum> args = row.subspan(call_->order_by.size());
        RETURN_IF_ERROR(Transition(state, args));
      }
      cells_ = {};
    }
    RETURN_IF_ERROR(aggregate().Final(state.env.eval, memory_.get(), out));
    *out = out->Owned();
    return OkStatus();
  }

  // The arguments that are alike in all rows of the group; without a row they read none.
  Status ReadDirect(ExecState& state, std::span<const Datum> row) {
    if (!set_ || direct_.size() == call_->args.size()) return OkStatus();
    for (const ExprPtr& arg : call_->args) {
      Datum value;
      RETURN_IF_ERROR(Evaluate(*arg, state.expr, row, &value));
      direct_.push_back(value.Owned());
    }
    return OkStatus();
  }

 private:
  // Short values are checked often enough with their batch.
  Status Transition(ExecState& state, std::span<const Datum> args) {
    constexpr size_t kShortValueBytes = 256;
    size_t steps = 0;
    for (const Datum& arg : args) steps += StepsToRead(arg);
    const auto update = [&] { return aggregate().Update(state.env.eval, memory_.get(), args); };
    return steps <= kShortValueBytes ? update() : Interruptibly(steps, update);
  }

  const Aggregate& aggregate() const { return *call_->function->aggregate; }

  Status Postpone(ExecState& state, std::span<const Datum> args) {
    if (seen_->Find(args, RowSet::Mode::kFind) >= 0) return OkStatus();
    if (!space_->unseen) {
      std::vector<RowSorter::Key> keys(1);
      for (const ExprPtr& arg : call_->args) keys.push_back({keys.size(), Comparator(arg->type)});
      space_->unseen = std::make_unique<RowSorter>(state, std::move(keys));
    }
    return space_->unseen->Add(group_, args);
  }
  // Groups are finished in the order of their numbers.
  Status TakePostponed(ExecState& state, RowSorter& sorted) {
    for (OwnedRow last; !sorted.ended() && size_t(sorted.row()[0].as_int()) == group_;) {
      const std::span<const Datum> args = sorted.row().subspan(1);
      if (last.empty() || !seen_->Same(last, args)) RETURN_IF_ERROR(Accumulate(state, args));
      last.assign(args.begin(), args.end());
      RETURN_IF_ERROR(sorted.Advance());
    }
    return OkStatus();
  }

  Status FinalOfSet(ExecState& state, std::span<const std::span<const Datum>> rows, Datum* out) {
    RETURN_IF_ERROR(ReadDirect(state, {}));
    std::vector<OrderedSetKey> keys;
    for (const SortKey& key : call_->order_by) keys.push_back({key.expr->type.oid, key.direction, key.nulls});
    RETURN_IF_ERROR(EvaluateOrderedSet(*set_, keys, rows, direct_, call_->result, out));
    *out = out->Owned();
    cells_ = {};
    return OkStatus();
  }
  Status Keep(ExecState& state, std::span<const Datum> row, std::span<const Datum> args) {
    const size_t begin = cells_.size();
    for (const SortKey& key : call_->order_by) {
      Datum value;
      RETURN_IF_ERROR(Evaluate(*key.expr, state.expr, row, &value));
      cells_.push_back(value.Owned());
    }
    for (const Datum& arg : args) cells_.push_back(arg.Owned());
    return space_->budget.Add(BytesOf(std::span(cells_).subspan(begin)));
  }
  // The rows that were kept: sort keys, then arguments.
  StatusOr<std::vector<std::span<const Datum>>> Ordered() const {
    const size_t width = call_->order_by.size() + (set_ ? 0 : call_->args.size());
    std::vector<std::span<const Datum>> rows;
    rows.reserve(cells_.size() / width);
    for (size_t i = 0; i < cells_.size(); i += width) rows.push_back(std::span(cells_).subspan(i, width));
    RETURN_IF_ERROR(Interruptibly(rows.size(), [&] {
      std::stable_sort(rows.begin(), rows.end(), [this](const auto& a, const auto& b) { return Less(a, b); });
      return OkStatus();
    }));
    return rows;
  }
  bool Less(std::span<const Datum> a, std::span<const Datum> b) const {
    for (size_t i = 0; i < call_->order_by.size(); ++i) {
      const SortKey& key = call_->order_by[i];
      auto order = Comparator::ForOperand(key.expr->type).Order(a[i], b[i], key.direction, key.nulls);
      if (order != 0) return order < 0;
    }
    return false;
  }

  const PhysicalAggregateCall* call_;
  CallSpace* space_;
  size_t group_;
  std::unique_ptr<uint64_t[]> memory_;
  std::unique_ptr<RowSet> seen_;
  std::vector<Datum> cells_;  // of the rows that wait for their order
  std::optional<OrderedSet> set_;
  std::vector<Datum> direct_;  // arguments of an ordered set
};

class AggregateOperator final : public RowOperator {
 public:
  AggregateOperator(const PhysicalAggregate& node, OperatorPtr input)
      : node_(node),
        input_(std::move(input)),
        groups_(TypesOfGroups(node)),
        groups_are_slots_(std::all_of(node.groups.begin(), node.groups.end(),
                                      [](const ExprPtr& e) { return e->kind == Expr::Kind::kSlot; })) {}

  Status Open(ExecState& state) override {
    state.env.memory.Release(kept_.pins().pinned_bytes());
    if (!budget_) budget_.emplace(state.env.memory, state.env.workspace);
    if (!arguments_) arguments_.emplace(node_, state.plan);
    while (spaces_.size() < node_.aggregates.size()) spaces_.push_back({*budget_, nullptr, {}});
    kept_.Clear();
    ClearGroups();
    overflow_.reset();
    done_ = false;
    rows_ = 0;
    return input_->Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    if (!done_) RETURN_IF_ERROR(Fill(state));
    if (next_ == groups_.size() && overflow_) RETURN_IF_ERROR(FillFromOverflow(state));
    out.Reset(node_.output.size());
    out.PinAllOf(kept_.pins());
    for (; next_ < groups_.size() && !out.full(); ++next_) {
      std::span<Datum> row = out.AddRow();
      const std::span<const Datum> group = groups_.row(next_).first(node_.groups.size());
      std::copy(group.begin(), group.end(), row.begin());
      if (!node_.grouping_sets.empty()) row.back() = groups_.row(next_).back();
      for (size_t i = 0; i < node_.aggregates.size(); ++i) {
        RETURN_IF_ERROR(states_[next_ * node_.aggregates.size() + i].Final(state, &row[group.size() + i]));
      }
    }
    return OkStatus();
  }
  bool CellsLiveWithPins() const override { return true; }

 private:
  static std::vector<Comparator> TypesOfGroups(const PhysicalAggregate& node) {
    std::vector<Comparator> types = TypesOf(node.groups);
    if (!node.grouping_sets.empty()) types.emplace_back();  // the number of the set
    return types;
  }

  // A set without groups has a row even of nothing.
  Status AddEmptySets(ExecState& state) {
    for (size_t i = 0; i < node_.grouping_sets.size(); ++i) {
      if (!node_.grouping_sets[i].empty()) continue;
      in_set_.assign(node_.groups.size() + 1, Datum());
      in_set_.back() = Datum::Int(int64_t(i) + 1);
      ASSIGN_OR_RETURN(const size_t index, GroupOf(in_set_, KeptPins::Cells::kCopied));
      RETURN_IF_ERROR(ReadDirect(state, index, {}, std::vector<Datum>(node_.inputs[0]->output.size())));
    }
    return OkStatus();
  }

  Status Fill(ExecState& state) {
    done_ = true;
    RETURN_IF_ERROR(AddEmptySets(state));
    if (node_.groups.empty() && node_.grouping_sets.empty())
      RETURN_IF_ERROR(GroupOf({}, KeptPins::Cells::kCopied).status());
    std::vector<Datum> group(node_.groups.size());
    while (true) {
      RETURN_IF_ERROR(input_->Next(state, batch_));
      if (batch_.empty() && overflow_) RETURN_IF_ERROR(overflow_->Finish());
      if (batch_.empty()) return FinishGroups();
      RETURN_IF_ERROR(Checkpoint(*state.context));
      KeptPins::Cells cells = KeptPins::Cells::kCopied;
      if (groups_are_slots_ && !group.empty()) {
        ASSIGN_OR_RETURN(cells, kept_.Keep(state, *input_, batch_));
      }
      for (size_t i = 0; i < batch_.count(); ++i) RETURN_IF_ERROR(Add(state, batch_.row(i), group, cells));
    }
  }

  void ClearGroups() {
    groups_.Clear();
    states_ = std::vector<AggregateState>();
    for (CallSpace& space : spaces_) space.unseen.reset();
    budget_->Release();
    next_ = 0;
  }
  Status FinishGroups() {
    for (CallSpace& space : spaces_)
      if (space.unseen) RETURN_IF_ERROR(space.unseen->Finish());
    return groups_.CheckRows();
  }
  Status FillFromOverflow(ExecState& state) {
    ClearGroups();
    const size_t width = arguments_->width();
    RETURN_IF_ERROR(TakeHashSegment(*overflow_, RowBatch::kRowsMax, [&](std::span<const Datum> row) {
      return AddToGroup(state, row.first(row.size() - width), row.last(width), KeptPins::Cells::kCopied);
    }));
    return FinishGroups();
  }

  Status Add(ExecState& state, std::span<const Datum> row, std::vector<Datum>& group, KeptPins::Cells cells) {
    // Beyond its first batch, a segment of sorted input has only one key, so its order cannot be disturbed.
    const bool may_reorder = ++rows_ > RowBatch::kRowsMax || node_.presorted.empty();
    if (!overflow_ && may_reorder && budget_->IsExceeded()) overflow_ = std::make_unique<RowSorter>(state);
    for (size_t i = 0; i < group.size(); ++i) RETURN_IF_ERROR(Evaluate(*node_.groups[i], state.expr, row, &group[i]));
    if (!arguments_->empty()) {
      ASSIGN_OR_RETURN(row, arguments_->Extend(state, row));
    }
    if (node_.grouping_sets.empty()) return group.empty() ? Update(state, 0, row) : Route(state, group, row, cells);
    for (size_t i = 0; i < node_.grouping_sets.size(); ++i) {
      in_set_.assign(group.size() + 1, Datum());
      for (const uint32_t at : node_.grouping_sets[i]) in_set_[at] = group[at];
      in_set_.back() = Datum::Int(int64_t(i) + 1);
      RETURN_IF_ERROR(Route(state, in_set_, row, cells));
    }
    return OkStatus();
  }

  Status Route(ExecState& state, std::span<const Datum> group, std::span<const Datum> row, KeptPins::Cells cells) {
    if (!overflow_ || groups_.Find(group, RowSet::Mode::kFind) >= 0) return AddToGroup(state, group, row, cells);
    head_.assign(1, Datum::Int(int64_t(groups_.Hash(group))));
    head_.insert(head_.end(), group.begin(), group.end());
    return overflow_->Add(head_, row);
  }

  Status AddToGroup(ExecState& state, std::span<const Datum> group, std::span<const Datum> row, KeptPins::Cells cells) {
    const size_t known = groups_.size();
    ASSIGN_OR_RETURN(const size_t index, GroupOf(group, cells));
    if (index == known && !node_.grouping_sets.empty())
      RETURN_IF_ERROR(ReadDirect(state, index, node_.grouping_sets[size_t(group.back().as_int() - 1)], row));
    return Update(state, index, row);
  }

  // The direct arguments of ordered-set aggregates see NULL in the grouped columns that are not in the set.
  Status ReadDirect(ExecState& state, size_t index, std::span<const uint32_t> set, std::span<const Datum> row) {
    const auto is_ordered_set = [](const PhysicalAggregateCall& call) { return call.function->aggregate == nullptr; };
    if (std::ranges::none_of(node_.aggregates, is_ordered_set)) return OkStatus();
    std::vector<Datum> visible(row.begin(), row.end());
    for (uint32_t i = 0; i < node_.groups.size(); ++i) {
      const bool is_hidden = node_.groups[i]->kind == Expr::Kind::kSlot && std::ranges::find(set, i) == set.end();
      if (is_hidden) visible[node_.groups[i]->index] = Datum();
    }
    for (size_t i = 0; i < node_.aggregates.size(); ++i)
      RETURN_IF_ERROR(states_[index * node_.aggregates.size() + i].ReadDirect(state, visible));
    return OkStatus();
  }

  Status Update(ExecState& state, size_t index, std::span<const Datum> row) {
    for (size_t i = 0; i < node_.aggregates.size(); ++i) {
      RETURN_IF_ERROR(states_[index * node_.aggregates.size() + i].Update(state, row));
    }
    return OkStatus();
  }

  StatusOr<size_t> GroupOf(std::span<const Datum> group, KeptPins::Cells cells) {
    size_t before = groups_.size();
    size_t index = size_t(groups_.Find(group, RowSet::Mode::kInsert, cells));
    if (groups_.size() == before) return index;
    uint64_t bytes = BytesOf(groups_.row(index)) + 32;
    for (const PhysicalAggregateCall& call : arguments_->calls()) {
      states_.emplace_back(call, spaces_[states_.size() % spaces_.size()], index);
      bytes += call.distinct ? 2 * sizeof(RowSet) : 0;
      bytes += sizeof(AggregateState) + (call.function->aggregate ? call.function->aggregate->state_bytes() : 0);
    }
    RETURN_IF_ERROR(budget_->Add(bytes));
    return index;
  }

  const PhysicalAggregate& node_;
  OperatorPtr input_;
  std::optional<SharedArguments> arguments_;
  RowSet groups_;
  const bool groups_are_slots_;
  RowBatch batch_;
  KeptPins kept_;                       // what the groups borrow from
  std::optional<SpillBudget> budget_;
  std::vector<CallSpace> spaces_;
  std::unique_ptr<RowSorter> overflow_;  // hash, group, extended input row
  OwnedRow head_;
  uint64_t rows_ = 0;
  std::vector<AggregateState> states_;  // group by group
  std::vector<Datum> in_set_;           // a row's groups as one of the sets has them
  bool done_ = false;
  size_t next_ = 0;
};

class SetOperationOperator final : public RowOperator {
 public:
  SetOperationOperator(const PhysicalSetOperation& node, OperatorPtr left, OperatorPtr right)
      : node_(node), left_(std::move(left)), right_(std::move(right)), rows_(Types(node)) {}

  Status Open(ExecState& state) override {
    if (!budget_) budget_.emplace(state.env.memory, state.env.workspace);
    ClearRows();
    overflow_.reset();
    filled_ = false;
    RETURN_IF_ERROR(left_->Open(state));
    return right_->Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    if (!filled_) RETURN_IF_ERROR(Fill(state));
    out.Reset(node_.output.size());
    while (!out.full()) {
      if (next_ == rows_.size()) {
        if (!overflow_ || overflow_->ended()) break;
        RETURN_IF_ERROR(FillFromOverflow());
      } else if (given_++ < Copies(counts_[next_][0], counts_[next_][1])) {
        out.AddStoredRow(rows_.row(next_));
      } else {
        ++next_;
        given_ = 0;
      }
    }
    return OkStatus();
  }

 private:
  static std::vector<Comparator> Types(const PhysicalSetOperation& node) {
    std::vector<Comparator> types;
    for (const OutputColumn& column : node.output) types.push_back(Comparator(column.type));
    return types;
  }
  void ClearRows() {
    rows_.Clear();
    counts_ = decltype(counts_)();
    budget_->Release();
    next_ = given_ = 0;
  }
  // Left rows come first. Only UNION needs a right row that is not among them.
  Status Count(std::span<const Datum> row, size_t side, RowSorter* overflow) {
    const bool inserts = overflow == nullptr && (side == 0 || node_.operation == SetOperation::kUnion);
    const int index = rows_.Find(row, inserts || may_be_unlike_ ? RowSet::Mode::kInsert : RowSet::Mode::kFind);
    if (index < 0 && overflow != nullptr)
      return overflow->Add(std::array{Datum::Int(int64_t(rows_.Hash(row))), Datum::Bool(side == 1)}, row);
    if (index < 0) return OkStatus();
    if (size_t(index) == counts_.size()) {
      counts_.emplace_back();
      RETURN_IF_ERROR(budget_->Add(BytesOf(rows_.row(size_t(index))) + 32));
    }
    ++counts_[size_t(index)][side];
    return OkStatus();
  }
  Status Fill(ExecState& state) {
    filled_ = true;
    for (const size_t side : {0U, 1U}) {
      RETURN_IF_ERROR(DrainRows(state, side == 0 ? *left_ : *right_, [&](std::span<const Datum> row) {
        if (!overflow_ && budget_->IsExceeded()) overflow_ = std::make_unique<RowSorter>(state);
        return Count(row, side, overflow_.get());
      }));
      if (counts_.empty() && node_.operation != SetOperation::kUnion) return OkStatus();
    }
    if (overflow_) RETURN_IF_ERROR(overflow_->Finish());
    return rows_.CheckRows();
  }
  Status FillFromOverflow() {
    ClearRows();
    return TakeHashSegment(*overflow_, RowBatch::kRowsMax, [this](std::span<const Datum> row) {
      return Count(row.subspan(1), row[0].as_bool(), nullptr);
    });
  }
  // How often a distinct row is given out: PostgreSQL documentation, 7.4.
  uint64_t Copies(uint64_t left, uint64_t right) const {
    uint64_t n = 1;
    if (node_.operation == SetOperation::kIntersect) n = std::min(left, right);
    if (node_.operation == SetOperation::kExcept) n = node_.all || right == 0 ? left - std::min(left, right) : 0;
    return node_.all ? n : std::min<uint64_t>(n, 1);
  }

  const PhysicalSetOperation& node_;
  OperatorPtr left_;
  OperatorPtr right_;
  RowSet rows_;
  const bool may_be_unlike_ =
      std::ranges::any_of(Types(node_), MayBeUnlike, &Comparator::type);  // then all rows must be compared
  std::optional<SpillBudget> budget_;
  std::unique_ptr<RowSorter> overflow_;          // hash, side, row
  std::vector<std::array<uint64_t, 2>> counts_;  // by row and side
  uint64_t given_ = 0;                           // copies of the next row
  bool filled_ = false;
  size_t next_ = 0;
};

}  // namespace

OperatorPtr MakeAggregate(const PhysicalAggregate& node, OperatorPtr input) {
  return MakeSegmented(node.presorted, std::move(input),
                       [&](OperatorPtr rows) { return std::make_unique<AggregateOperator>(node, std::move(rows)); });
}
OperatorPtr MakeSetOperation(const PhysicalSetOperation& node, OperatorPtr left, OperatorPtr right) {
  return std::make_unique<SetOperationOperator>(node, std::move(left), std::move(right));
}

}  // namespace orrery::sql
