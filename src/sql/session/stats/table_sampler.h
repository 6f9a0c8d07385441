// TableSampler reads the rows from which ANALYZE computes statistics. Of the ranges that hold nothing but the table's
// rows it reads only evenly spaced blocks, and derives their row count from their size. It reads the two ranges at the
// ends completely, because the table's share of them is unknown. Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/relation_sizes.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

class TableSampler final : private RowSink {
 public:
  // `plan` is a sequential scan of the table, and `env` counts traffic. The arguments must outlive this object.
  TableSampler(const runtime::Context& context, const ExecutablePlanPtr& plan, ExecEnv& env,
               StatisticsCollector& collector)
      : context_(context), plan_(plan), env_(env), collector_(collector) {}

  // Returns the estimated number of rows, or 0 if all were read. `list_ranges` is called only for a large table.
  StatusOr<double> Run(const Table& table, const std::function<std::vector<RangeSize>()>& list_ranges);

 private:
  Status Row(std::span<const Datum> row) override;
  Status CopyOut(std::string_view) override { return OkStatus(); }
  // Returns the number of rows. A limit of 0 means all.
  StatusOr<uint64_t> Read(const kv::Span& span, uint64_t limit);
  StatusOr<uint64_t> ReadBlocks(const kv::Span& range, uint64_t blocks);

  const runtime::Context& context_;
  const ExecutablePlanPtr& plan_;
  ExecEnv& env_;
  StatisticsCollector& collector_;
  double kept_part_ = 1;  // of the blocks that are read
  uint64_t rows_seen_ = 0;
};

}  // namespace orrery::sql
