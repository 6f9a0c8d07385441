// Leaves without KV: virtual tables, VALUES, and the client's rows of COPY FROM.
#include "orrery/sql/optimizer/virtual_scan.h"
#include "orrery/sql/types/array.h"
#include "sql/exec/narrowing.h"
#include "sql/exec/operator.h"
#include "sql/exec/operators/sequence_calls.h"

namespace orrery::sql {
namespace {

class VirtualScanOperator final : public RowOperator, public Narrowable {
 public:
  explicit VirtualScanOperator(const PhysicalFindingScan& node) : node_(node) {}

  Status Open(ExecState& state) override {
    if (state.env.virtual_context == nullptr) return InternalError("virtual table without a catalog");
    WantedRows by_plan;
    const WantedRows* wanted = wanted_;
    if (wanted == nullptr && node_.key) {
      RETURN_IF_ERROR(FindWanted(state, by_plan));
      wanted = &by_plan;
    }
    const FindingTable* const finder = wanted == nullptr ? nullptr : FilterBy(*node_.table, wanted->ordinal);
    ASSIGN_OR_RETURN(rows_, finder != nullptr
                                ? finder->Find(*state.context, *state.env.virtual_context, *wanted)
                                : node_.table->virtual_table->Rows(*state.context, *state.env.virtual_context));
    next_ = 0;
    return OkStatus();
  }
  void Want(const WantedRows* rows) override { wanted_ = rows; }
  Status Next(ExecState& state, RowBatch& out) override {
    out.Reset(node_.ordinals.size());
    while (out.empty() && next_ < rows_.size()) {
      for (; next_ < rows_.size() && !out.full(); ++next_) {
        std::span<Datum> row = out.AddRow();
        for (size_t i = 0; i < node_.ordinals.size(); ++i) row[i] = std::move(rows_[next_][node_.ordinals[i]]);
      }
      if (node_.filter) RETURN_IF_ERROR(FilterBatch(*node_.filter, state.expr, out));
    }
    return OkStatus();
  }

 private:
  Status FindWanted(ExecState& state, WantedRows& wanted) const {
    wanted.ordinal = node_.key->ordinal;
    for (const ExprPtr& e : node_.key->values)
      RETURN_IF_ERROR(Evaluate(*e, state.expr, {}, &wanted.values.emplace_back()));
    if (!node_.key->array) return OkStatus();
    Datum array;
    RETURN_IF_ERROR(Evaluate(*node_.key->array, state.expr, {}, &array));
    if (!array.is_null()) wanted.values = Array::Unpack(array).elements;
    return OkStatus();
  }

  const PhysicalFindingScan& node_;
  const WantedRows* wanted_ = nullptr;
  std::vector<std::vector<Datum>> rows_;
  size_t next_ = 0;
};

class ValuesOperator final : public RowOperator {
 public:
  explicit ValuesOperator(const PhysicalValues& node) : node_(node) {}
  Status Open(ExecState&) override {
    next_ = 0;
    late_ = LateFault();
    return OkStatus();
  }
  Status Next(ExecState& state, RowBatch& out) override {
    RETURN_IF_ERROR(late_.status());
    out.Reset(node_.output.size());
    const size_t count = std::min(node_.rows.size() - next_, out.rows_wanted());
    const SequenceCalls calls(state.env.eval, std::span(node_.rows).subspan(next_, count), 1);
    for (; next_ < node_.rows.size() && !out.full(); ++next_) {
      std::span<Datum> row = out.AddRow();
      for (size_t i = 0; i < row.size(); ++i) {
        Status status = Evaluate(*node_.rows[next_][i], state.expr, {}, &row[i]);
        if (!status.ok()) [[unlikely]]
          return late_.Take(std::move(status), out);
      }
    }
    return OkStatus();
  }

 private:
  const PhysicalValues& node_;
  size_t next_ = 0;
  LateFault late_;
};

class ExternalOperator final : public RowOperator {
 public:
  explicit ExternalOperator(const PhysicalExternal& node) : node_(node) {}
  Status Open(ExecState&) override { return OkStatus(); }
  Status Next(ExecState& state, RowBatch& out) override {
    out.Reset(node_.output.size());
    if (!state.env.external) return InternalError("rows from the client outside of COPY");
    while (!out.full()) {
      ASSIGN_OR_RETURN(bool more, state.env.external(out.AddRow()));
      if (more) continue;
      out.RemoveLast();
      break;
    }
    return OkStatus();
  }

 private:
  const PhysicalExternal& node_;
};

}  // namespace

OperatorPtr MakeVirtualScan(const PhysicalVirtualScan& node) {
  return std::make_unique<VirtualScanOperator>(static_cast<const PhysicalFindingScan&>(node));
}
OperatorPtr MakeValues(const PhysicalValues& node) { return std::make_unique<ValuesOperator>(node); }
OperatorPtr MakeExternal(const PhysicalExternal& node) { return std::make_unique<ExternalOperator>(node); }

}  // namespace orrery::sql
