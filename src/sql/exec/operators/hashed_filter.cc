// Hashed filter: a filter that is run again and again, each time for other values of the variables it compares with.
#include "orrery/sql/optimizer/virtual_scan.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/hash_index.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/narrowing.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

// The first runs filter their input as it comes: there may be no more of them, and EXISTS ends with its first row. Then
// the input is read once and kept, unless it is too large for that.
constexpr uint32_t kPlainRuns = 2;
constexpr uint32_t kNarrowRuns = 64;  // of which each makes only the rows that it finds

class HashedFilterOperator final : public RowOperator {
 public:
  HashedFilterOperator(const PhysicalHashedFilter& node, OperatorPtr input)
      : node_(node),
        input_(std::move(input)),
        width_(node.output.size()),
        narrowed_(dynamic_cast<Narrowable*>(input_.get())) {
    if (narrowed_ != nullptr) narrowing_ = NarrowingOf(*node.inputs[0], node.keys);
  }

  Status Open(ExecState& state) override {
    if (mode_ == Mode::kKept && VersionOfCommons(state, node_.commons) != commons_version_) Forget(state);
    const uint32_t plain_runs = narrowing_ ? kNarrowRuns : node_.runs_often ? 0 : kPlainRuns;
    if (mode_ == Mode::kPlain && ++runs_ > plain_runs) RETURN_IF_ERROR(Keep(state));
    if (mode_ != Mode::kKept) {
      if (narrowing_) RETURN_IF_ERROR(Narrow(state));
      return input_->Open(state);
    }
    uint64_t hash = 0;
    ASSIGN_OR_RETURN(const bool comparable, Hash(state, node_.values, {}, hash));
    at_ = comparable ? index_.First(hash) : HashIndex::kNone;
    return OkStatus();
  }

  Status Next(ExecState& state, RowBatch& out) override {
    if (mode_ != Mode::kKept) return NextPlain(state, out);
    out.Reset(width_);
    while (at_ != HashIndex::kNone && !out.full()) {
      const std::span<const Datum> row(cells_.data() + size_t(at_) * width_, width_);
      at_ = index_.Next(at_);
      ASSIGN_OR_RETURN(const bool passes, IsTrue(*node_.condition, state.expr, row));
      if (passes) std::copy(row.begin(), row.end(), out.AddRow().begin());
    }
    return OkStatus();
  }

 private:
  enum class Mode : uint8_t { kPlain, kKept, kTooLarge };

  Status NextPlain(ExecState& state, RowBatch& out) {
    do {
      RETURN_IF_ERROR(input_->Next(state, out));
      if (out.empty()) return OkStatus();
      RETURN_IF_ERROR(state.Filter(*node_.condition, out));
    } while (out.empty());
    return OkStatus();
  }

  // False if a value is NULL: it equals nothing.
  static StatusOr<bool> Hash(ExecState& state, const std::vector<ExprPtr>& exprs, std::span<const Datum> row,
                             uint64_t& hash) {
    for (const ExprPtr& e : exprs) {
      Datum value;
      RETURN_IF_ERROR(Evaluate(*e, state.expr, row, &value));
      if (value.is_null()) return false;
      hash = Comparator::ForOperand(e->type).Hash(value, hash);
    }
    return true;
  }

  Status Narrow(ExecState& state) {
    wanted_ = {.ordinal = narrowing_->ordinal, .values = std::vector<Datum>(1)};
    RETURN_IF_ERROR(Evaluate(*node_.values[narrowing_->position], state.expr, {}, &wanted_.values[0]));
    narrowed_->Want(&wanted_);
    return OkStatus();
  }

  Status Keep(ExecState& state) {
    mode_ = Mode::kKept;
    if (narrowing_) narrowed_->Want(nullptr);
    const uint64_t bytes_max = state.env.memory.free_bytes() / 2;
    uint64_t bytes = 0;
    RowBatch batch;
    RETURN_IF_ERROR(input_->Open(state));
    while (true) {
      RETURN_IF_ERROR(input_->Next(state, batch));
      if (batch.empty()) break;
      RETURN_IF_ERROR(Checkpoint(*state.context));
      for (size_t i = 0; i < batch.count(); ++i) {
        uint64_t hash = 0;
        ASSIGN_OR_RETURN(const bool comparable, Hash(state, node_.keys, batch.row(i), hash));
        if (!comparable) continue;
        for (const Datum& cell : batch.row(i)) cells_.push_back(cell.Owned());
        index_.Add(hash);
        bytes += BytesOf(batch.row(i)) + HashIndex::kEntryBytes;
      }
      if (bytes > bytes_max) {
        cells_ = std::vector<Datum>();  // its room too
        index_ = HashIndex();
        mode_ = Mode::kTooLarge;
        return OkStatus();
      }
    }
    commons_version_ = VersionOfCommons(state, node_.commons);
    charged_bytes_ = bytes;
    return state.Charge(bytes);
  }

  void Forget(ExecState& state) {
    cells_.clear();
    index_.Clear();
    state.env.memory.Release(charged_bytes_);
    mode_ = Mode::kPlain;
    runs_ = 0;
  }

  const PhysicalHashedFilter& node_;
  OperatorPtr input_;
  const size_t width_;
  Mode mode_ = Mode::kPlain;
  uint32_t runs_ = 0;
  uint64_t commons_version_ = 0;  // when the rows were read
  uint64_t charged_bytes_ = 0;
  std::vector<Datum> cells_;  // row by row
  HashIndex index_;           // of the rows, by their keys
  int32_t at_ = HashIndex::kNone;
  Narrowable* const narrowed_;  // the input, if it is that
  std::optional<Narrowing> narrowing_;
  WantedRows wanted_;  // of the present run
};

}  // namespace

OperatorPtr MakeHashedFilter(const PhysicalHashedFilter& node, OperatorPtr input) {
  return std::make_unique<HashedFilterOperator>(node, std::move(input));
}

}  // namespace orrery::sql
