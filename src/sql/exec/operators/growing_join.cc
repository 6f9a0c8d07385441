// Growing join: nobody knows how many rows the sides of a join have. While few left rows have come, it looks up what
// belongs to them; with that work grows how much of the right side is read for a hash join, which takes over once it
// has all of it. Work and memory are thus within a small factor of what the better of the two needs.
#include <algorithm>

#include "orrery/sql/exec/seeded_paths.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kFirstWork = RowBatch::kRowsMax;  // look-ups before anything is read for a hash join
constexpr uint64_t kScannedPerLookup = 8;            // rows that a scan reads in about the time of a look-up
constexpr uint64_t kFirstRows = 16;                  // nobody knows yet how many rows a look-up finds

// The left side in parts, each of which ends as if it were the whole.
class PartOperator final : public RowOperator {
 public:
  // Both parts of a join share the rows that have come and are still to be given.
  struct Come {
    RowBatch rows;
    size_t next = 0;
  };
  PartOperator(RowOperator& input, Come& come) : input_(input), come_(come) {}
  void Allow(uint64_t rows) { allowed_ = rows; }
  void Restart() { ended_ = false, given_ = 0; }
  bool ended() const { return ended_; }
  uint64_t given() const { return given_; }

  Status Open(ExecState&) override { return OkStatus(); }
  Status Next(ExecState& state, RowBatch& out) override {
    out.Reset(out.width());
    if (ended_ || allowed_ == 0) return OkStatus();
    RowBatch& rows = come_.rows;
    if (come_.next == rows.count()) {
      come_.next = 0;
      rows.set_rows_wanted(out.rows_wanted());
      RETURN_IF_ERROR(input_.Next(state, rows));
      ended_ = rows.empty();
    }
    const size_t count = std::min<uint64_t>(allowed_, rows.count() - come_.next);
    if (count == rows.count()) {
      const size_t wanted = out.rows_wanted();
      out.Swap(rows);
      out.set_rows_wanted(wanted);
      rows.Reset(out.width());
    } else {
      out.Reset(rows.width());
      out.PinAllOf(rows);
      for (size_t i = 0; i < count; ++i) std::ranges::move(rows.row(come_.next + i), out.AddRow().begin());
      come_.next += count;
    }
    allowed_ -= count;
    given_ += count;
    return OkStatus();
  }
  bool CellsLiveWithPins() const override { return input_.CellsLiveWithPins(); }

 private:
  RowOperator& input_;
  Come& come_;
  uint64_t allowed_ = 0;
  uint64_t given_ = 0;
  bool ended_ = false;
};

class GrowingJoinOperator final : public RowOperator {
 public:
  GrowingJoinOperator(const PhysicalHashJoin& node, OperatorPtr left, OperatorPtr right)
      : left_(std::move(left)),
        found_per_lookup_(node.lookup->index != 0 && !node.lookup->index_only ? 1 : kScannedPerLookup) {
    auto looked_up = std::make_unique<PartOperator>(*left_, come_);
    auto hashed = std::make_unique<PartOperator>(*left_, come_);
    part_ = looked_up.get();
    rest_ = hashed.get();
    lookup_ = MakeLookupJoin(*node.lookup, std::move(looked_up), node.inputs[0]->output.size());
    hash_ = MakeHashJoin(node, std::move(hashed), std::move(right));
  }

  Status Open(ExecState& state) override {
    bytes_max_ = state.env.memory.free_bytes() / 2;
    work_max_ = SeededLimit(state.env.workspace, SeededChoice::kAdaptiveRows, kFirstWork);
    found_ = 0;
    right_ = HashJoin::Right::kPart;
    come_ = {};
    part_->Restart();
    part_->Allow(kFirstRows);
    rest_->Restart();
    rest_->Allow(UINT64_MAX);
    RETURN_IF_ERROR(left_->Open(state));
    RETURN_IF_ERROR(hash_->Open(state));
    return lookup_->Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    while (right_ != HashJoin::Right::kWhole) {
      RETURN_IF_ERROR(lookup_->Next(state, out));
      found_ += out.count();
      if (!out.empty() || part_->ended()) return OkStatus();
      while (Work() >= work_max_ && right_ != HashJoin::Right::kWhole) {
        if (right_ == HashJoin::Right::kPart) {
          ASSIGN_OR_RETURN(right_, hash_->Build(state, work_max_ * kScannedPerLookup, bytes_max_));
          if (right_ == HashJoin::Right::kTooLarge) RETURN_IF_ERROR(hash_->Open(state));  // lets go of it
        }
        work_max_ *= 2;
      }
      part_->Allow(RowsOfNextPart());
    }
    return hash_->Next(state, out);
  }

 private:
  // In look-ups: rows that they find cost something, too, and as much if each has to be fetched.
  uint64_t Work() const { return part_->given() + found_ / found_per_lookup_; }
  uint64_t RowsOfNextPart() const {
    const uint64_t work = Work();
    if (work >= work_max_) return kFirstRows;
    return std::max(kFirstRows, (work_max_ - work) * part_->given() / work);
  }

  OperatorPtr left_;
  PartOperator::Come come_;
  PartOperator* part_ = nullptr;  // owned by lookup_
  PartOperator* rest_ = nullptr;  // owned by hash_
  OperatorPtr lookup_;
  std::unique_ptr<HashJoin> hash_;
  HashJoin::Right right_ = HashJoin::Right::kPart;
  const uint64_t found_per_lookup_;
  uint64_t found_ = 0;
  uint64_t work_max_ = kFirstWork;
  uint64_t bytes_max_ = 0;
};

}  // namespace

OperatorPtr MakeGrowingJoin(const PhysicalHashJoin& node, OperatorPtr left, OperatorPtr right) {
  return std::make_unique<GrowingJoinOperator>(node, std::move(left), std::move(right));
}

}  // namespace orrery::sql
