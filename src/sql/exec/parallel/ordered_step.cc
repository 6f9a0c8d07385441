#include "sql/exec/parallel/ordered_step.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "sql/exec/parallel/window_columns.h"

namespace orrery::sql::columnar {
namespace {

// Appends the values of the step's expressions. False if one fails.
bool CollectOperands(const Step& step, ColumnBatch batch, BatchEvaluator& evaluator, std::vector<Vector>& operands) {
  while (batch.size > 0) {
    ColumnBatch values;
    if (!evaluator.Project(step.exprs, batch, values).ok()) return false;
    for (size_t i = 0; i < operands.size(); ++i) operands[i].AppendAll(*values.Values(i));
    batch = batch.Slice(values.size, batch.size);
  }
  return true;
}

// The borders of parts that tasks can compute independently.
std::vector<size_t> SegmentBorders(const Step& step, const RowOrder& order, uint32_t seed) {
  const size_t rows_min = seed != 0 ? 1 + seed % 9 + order.rows.size() / 64 : 4 * kBatchRows;
  std::vector<size_t> borders = {0};
  while (borders.back() < order.rows.size()) {
    size_t end = std::min(order.rows.size(), borders.back() + rows_min);
    while (!step.calls.empty() && end < order.rows.size() && order.changes[end] != RowChange::kPartitionKey) ++end;
    borders.push_back(end);
  }
  return borders;
}

StatusOr<std::optional<std::vector<ColumnBatch>>> ComputeOrdered(const Step& step, ColumnBatch rows,
                                                                 std::vector<Vector> operands, TaskTeam& team) {
  using Result = std::optional<std::vector<ColumnBatch>>;
  for (const WindowColumn& call : step.calls) {
    if (!call.has_argument()) continue;
    if (!SupportsValues(call, operands[call.argument])) return Result();
    AppendMissingRow(call, operands[call.argument]);
  }
  std::vector<VectorPtr> values;
  for (Vector& operand : operands) values.push_back(Share(std::move(operand)));
  ASSIGN_OR_RETURN(const RowOrder order, OrderRows(values, rows.size, step.order, step.partition_keys, team));
  rows.columns.resize(step.width);
  const std::vector<size_t> borders = SegmentBorders(step, order, team.options().seed);
  std::vector<ColumnBatch> out(borders.size() - 1);
  std::atomic<bool> is_supported{true};
  RETURN_IF_ERROR(team.ForEach(out.size(), [&](size_t item, const runtime::Context& context) -> Status {
    const runtime::Context* const current = &context;
    BatchEvaluator evaluator(current, team.options().format, team.options().text_bytes_max);
    const size_t begin = borders[item];
    const size_t end = borders[item + 1];
    out[item] = rows.Take(Selection(order.rows.data() + begin, order.rows.data() + end));
    for (const WindowColumn& call : step.calls) {
      const VectorPtr argument = call.has_argument() ? values[call.argument] : nullptr;
      ASSIGN_OR_RETURN(VectorPtr results, ComputeWindowColumn(call, argument, order, begin, end, evaluator.eval()));
      if (!results) is_supported = false;
      out[item].columns.push_back({std::move(results)});
    }
    return OkStatus();
  }));
  return is_supported ? Result(std::move(out)) : Result();
}

}  // namespace

StatusOr<OrderedRows> ApplyOrdered(const Step& step, StreamPtr input, BatchEvaluator& evaluator, TaskTeam& team,
                                   const MemoryCheck& fits) {
  BatchBuilder rows(step.reads);
  std::vector<Vector> operands(step.exprs.size());
  while (true) {
    ColumnBatch batch;
    const Status status = input->Next(batch);
    if (!status.ok() && !IsErrorOfExpression(status)) return status;
    if (status.ok() && batch.size == 0) break;
    if (status.ok()) rows.Add(batch);
    bool goes_on = status.ok() && CollectOperands(step, batch, evaluator, operands) && rows.size() < INT32_MAX;
    uint64_t bytes = rows.bytes() + rows.size() * (RowOrder::kBytesPerRow + sizeof(int64_t) * step.calls.size());
    for (const Vector& operand : operands) bytes += operand.bytes() - sizeof(Vector);
    if (goes_on) {
      ASSIGN_OR_RETURN(goes_on, fits(bytes));
    }
    if (goes_on) continue;
    RETURN_IF_ERROR(fits(rows.bytes()).status());
    return OrderedRows{StreamOf({rows.Finish()}, status, std::move(input))};
  }
  const uint64_t row_bytes = rows.bytes();
  ColumnBatch all = rows.Finish();
  ASSIGN_OR_RETURN(auto ordered, ComputeOrdered(step, all, std::move(operands), team));
  RETURN_IF_ERROR(fits(row_bytes + all.size * sizeof(int64_t) * (1 + step.calls.size())).status());
  if (!ordered) return OrderedRows{StreamOf({std::move(all)})};
  return OrderedRows{StreamOf(std::move(*ordered)), true};
}

}  // namespace orrery::sql::columnar
