// PendingPairs computes the KV pairs that a row has in what a job is building or dropping: the entries of pending
// indexes, or the row and entries of the table's copy. Writers, the backfill and the validation all use it. Immutable.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "orrery/sql/catalog/regional_tables.h"
#include "sql/exec/dml/table_writer.h"

namespace orrery::sql {

class PendingPairs {
 public:
  // Both must outlive it. Precondition: the table has a PendingChange.
  PendingPairs(const Table& table, const PhysicalRowRules& rules);

  struct Pair {
    std::string key;
    std::string value;
    bool is_unique = false;          // another row may want the same key, and no published index prevents that
    bool is_volatile_chunk = false;  // part of a large value in a row that has volatile values
  };
  // Appends the pairs of a row. Fails if the row cannot be converted, or violates a constraint of the target.
  Status Append(ExprEnv& expr, std::span<const Datum> row, std::vector<Pair>& pairs) const;
  // The spans that hold all pairs.
  std::vector<kv::Span> Spans() const;
  // Whether the value at this key may differ each time that it is computed.
  bool IsVolatile(std::string_view key) const;

  // Appends the writes that the state requires. `before` is empty for a new row, and `after` for a deleted one.
  Status Write(ExprEnv& expr, std::span<const Datum> before, std::span<const Datum> after, kv::Batch& batch) const;
  Status Load(ExprEnv& expr, std::span<const Datum> row, kv::LoadedRows& rows) const;

 private:
  Status AppendOfTarget(ExprEnv& expr, std::span<const Datum> row, const TableWriter& target,
                        std::vector<Pair>& pairs) const;

  const Table& table_;
  const PhysicalRowRules& rules_;
  const PendingChange change_;
  std::vector<IndexEntries> indexes_;
  std::optional<TableWriter> target_;
  std::optional<RegionRouter> regions_;  // if the copy is divided among the partitions of a regional table
  std::vector<bool> is_converted_;       // by index of the target: whether distinct keys may have become equal
  bool is_volatile_ = false;
};

}  // namespace orrery::sql
