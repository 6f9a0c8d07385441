// The queries of WITH that are computed once, whoever reads them: rows are kept as far as anybody has read.
#include <algorithm>
#include <optional>
#include <unordered_map>
#include <utility>

#include "orrery/base/stack_limit.h"
#include "orrery/sql/exec/row_store.h"
#include "orrery/sql/types/compare.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/columnar/adapters.h"
#include "sql/exec/columnar/shared_batches.h"
#include "sql/exec/operator.h"

namespace orrery::sql {

// One that reads itself is computed in rounds: its step reads the rows that the round before has added, until there are
// none. As whoever reads the table waits for them, only the step can ask for a row while it runs.
class CommonTable {
 public:
  explicit CommonTable(CommonQuery query) : query_(std::move(query)) {}

  bool is_recursive() const { return query_.step != nullptr; }
  // While its step runs, the table is the working table, which has other rows in each round.
  uint64_t version() const { return restarts_ + (reading_ ? rounds_ : 0); }

  void Restart(ExecState& state) {
    ++restarts_;
    batches_.reset();
    rows_.reset();
    seen_.clear();
    state.env.memory.Release(charged_bytes_);
    charged_bytes_ = 0;
    round_begin_ = round_end_ = 0;
    opened_ = false;
    ended_ = false;
    error_ = OkStatus();
  }

  // Null unless its query returns batches. Otherwise all readers must use these.
  StatusOr<columnar::StreamPtr> ReadBatches(ExecState& state, size_t width) {
    auto* const source = dynamic_cast<columnar::BatchSource*>(query_.input.get());
    if (!batches_ && source != nullptr && !query_.step && state.plan.read_only && !opened_ && !rows_) {
      RETURN_IF_ERROR(CheckStackDepth());
      RETURN_IF_ERROR(query_.input->Open(state));
      ASSIGN_OR_RETURN(columnar::StreamPtr input, source->StartBatches(state));
      opened_ = true;
      if (input) batches_ = std::make_shared<columnar::SharedBatches>(std::move(input), width, state);
    }
    return batches_ ? columnar::SharedBatches::Read(batches_) : nullptr;
  }

  // Adds the row with this index to `out`. False: it is behind the last.
  StatusOr<bool> Row(ExecState& state, size_t index, RowBatch& out) {
    if (!rows_) rows_.emplace(state.env.memory, state.env.workspace);
    if (reading_) {
      if (round_end_ == 0) return InternalError("a common table reads itself before its first round");
      return index < round_end_ - round_begin_ ? Copy(round_begin_ + index, out) : false;
    }
    while (index >= rows_->size() && !ended_) {
      RETURN_IF_ERROR(Checkpoint(*state.context));
      reading_ = true;
      state.recursions += round_end_ > 0;
      Status status = Read(state, round_end_ > 0 ? *query_.step : *query_.input);
      state.recursions -= round_end_ > 0;
      reading_ = false;
      RETURN_IF_ERROR(status);
      if (batch_.empty()) EndRound();
    }
    return index < rows_->size() ? Copy(index, out) : false;
  }

  // Nobody reads it any more.
  Status RunToEnd(ExecState& state) {
    keeps_rows_ = false;
    if (!rows_) rows_.emplace(state.env.memory, state.env.workspace);
    while (!ended_) {
      RETURN_IF_ERROR(Checkpoint(*state.context));
      RETURN_IF_ERROR(Read(state, *query_.input));
      if (batch_.empty()) EndRound();
    }
    return OkStatus();
  }

 private:
  StatusOr<bool> Copy(size_t index, RowBatch& out) {
    out.AddStoredRow(rows_->At(index));
    RETURN_IF_ERROR(rows_->status());
    return true;
  }

  // A reader may put off an error, and an operator that has failed cannot go on. Later readers get the same error, and
  // so does the end of the statement if the query changes data.
  Status Read(ExecState& state, RowOperator& from) {
    if (error_.ok()) error_ = ReadBatch(state, from);
    return error_;
  }

  Status ReadBatch(ExecState& state, RowOperator& from) {
    RETURN_IF_ERROR(CheckStackDepth());  // each common table of a chain reads the one before
    if (!opened_) RETURN_IF_ERROR(from.Open(state));
    opened_ = true;
    RETURN_IF_ERROR(from.Next(state, batch_));
    for (size_t i = 0; i < batch_.count() && keeps_rows_; ++i) {
      if (!query_.distinct.empty() && !IsNew(batch_.row(i))) continue;
      RETURN_IF_ERROR(rows_->Add(batch_.row(i)));
    }
    constexpr uint64_t kSeenBytes = 48;
    RETURN_IF_ERROR(state.env.memory.Resize(charged_bytes_, seen_.size() * kSeenBytes));
    return rows_->status();
  }

  void EndRound() {
    ++rounds_;
    round_begin_ = std::exchange(round_end_, rows_->size());
    ended_ = query_.step == nullptr || round_begin_ == round_end_;
    opened_ = false;
  }

  // Whether no row equals this one, which is about to be added.
  bool IsNew(std::span<const Datum> row) {
    uint64_t hash = 0;
    for (size_t i = 0; i < row.size(); ++i) hash = query_.distinct[i].Hash(row[i], hash);
    const auto equals = [&](std::span<const Datum> other) {
      for (size_t i = 0; i < row.size(); ++i) {
        if (row[i].is_null() != other[i].is_null()) return false;
        if (!row[i].is_null() && query_.distinct[i].Compare(row[i], other[i]) != 0) return false;
      }
      return true;
    };
    const auto [begin, end] = seen_.equal_range(hash);
    for (auto at = begin; at != end; ++at)
      if (equals(rows_->At(at->second))) return false;
    seen_.emplace(hash, rows_->size());
    return true;
  }

  CommonQuery query_;
  std::shared_ptr<columnar::SharedBatches> batches_;
  RowBatch batch_;
  Status error_;
  std::optional<RowStore> rows_;
  std::unordered_multimap<uint64_t, size_t> seen_;  // hash of a row → its index
  size_t round_begin_ = 0;                          // the rows that the step reads; it runs once there are any
  size_t round_end_ = 0;
  uint64_t charged_bytes_ = 0;
  uint64_t restarts_ = 0;  // a volatile query has other rows after each
  uint64_t rounds_ = 0;
  bool opened_ = false;
  bool reading_ = false;
  bool ended_ = false;
  bool keeps_rows_ = true;
};

namespace {

class WithOperator final : public RowOperator {
 public:
  WithOperator(const PhysicalWith& node, OperatorPtr input, std::vector<CommonQuery> commons)
      : node_(node), input_(std::move(input)) {
    for (CommonQuery& common : commons) tables_.push_back(std::make_unique<CommonTable>(std::move(common)));
  }

  Status Open(ExecState& state) override {
    for (size_t i = 0; i < tables_.size(); ++i) {
      const uint32_t number = node_.commons[i];
      if (state.commons.size() <= number) state.commons.resize(number + 1);
      if (node_.reruns[i] || state.recursions > 0) tables_[i]->Restart(state);
      state.commons[number] = tables_[i].get();
      if (ChangesData(node_.inputs[i + 1]->kind)) state.changes.push_back(tables_[i].get());
    }
    // These must run only as far as they are read.
    const bool is_lazy = state.plan.calls_volatile || std::ranges::any_of(tables_, &CommonTable::is_recursive);
    if (is_lazy && !state.plan.read_only && state.own_writes_up_to == 0) RETURN_IF_ERROR(state.HideOwnWrites());
    RowBatch none;
    // A statement that writes reads what was there before.
    for (size_t i = 0; i < tables_.size() && !state.plan.read_only && state.own_writes_up_to == 0; ++i)
      RETURN_IF_ERROR(tables_[i]->Row(state, SIZE_MAX, none).status());
    return input_->Open(state);
  }
  Status Next(ExecState& state, RowBatch& out) override { return input_->Next(state, out); }
  bool CellsLiveWithPins() const override { return input_->CellsLiveWithPins(); }

 private:
  const PhysicalWith& node_;
  OperatorPtr input_;
  std::vector<std::unique_ptr<CommonTable>> tables_;
};

class CommonScanOperator final : public RowOperator, public columnar::BatchSource {
 public:
  explicit CommonScanOperator(const PhysicalCommonScan& node) : node_(node) {}

  Status Open(ExecState& state) override {
    if (node_.common >= state.commons.size() || !state.commons[node_.common])
      return InternalError("common table " + node_.name + " is read outside of its query");
    next_ = 0;
    is_started_ = false;
    batch_rows_.reset();
    return OkStatus();
  }
  StatusOr<columnar::StreamPtr> StartBatches(ExecState& state) override {
    return state.commons[node_.common]->ReadBatches(state, node_.output.size());
  }
  Status Next(ExecState& state, RowBatch& out) override {
    if (!std::exchange(is_started_, true)) {
      ASSIGN_OR_RETURN(const columnar::StreamPtr batches, StartBatches(state));
      if (batches)
        batch_rows_ = columnar::RowsOfStream(node_.output.size(), [this](ExecState& s) { return StartBatches(s); });
    }
    if (batch_rows_) return batch_rows_->Next(state, out);
    out.Reset(node_.output.size());
    while (!out.full()) {
      ASSIGN_OR_RETURN(const bool found, state.commons[node_.common]->Row(state, next_, out));
      if (!found) break;
      ++next_;
    }
    return OkStatus();
  }

 private:
  const PhysicalCommonScan& node_;
  size_t next_ = 0;
  bool is_started_ = false;
  OperatorPtr batch_rows_;  // if the table is held in batches
};

}  // namespace

uint64_t VersionOfCommons(const ExecState& state, std::span<const uint32_t> commons) {
  uint64_t version = 0;
  for (const uint32_t number : commons)
    if (number < state.commons.size() && state.commons[number] != nullptr) version += state.commons[number]->version();
  return version;
}

Status FinishChanges(ExecState& state) {
  for (size_t i = state.changes.size(); i-- > 0;) RETURN_IF_ERROR(state.changes[i]->RunToEnd(state));
  state.changes.clear();
  return OkStatus();
}

OperatorPtr MakeWith(const PhysicalWith& node, OperatorPtr input, std::vector<CommonQuery> commons) {
  return std::make_unique<WithOperator>(node, std::move(input), std::move(commons));
}
OperatorPtr MakeCommonScan(const PhysicalCommonScan& node) { return std::make_unique<CommonScanOperator>(node); }

}  // namespace orrery::sql
