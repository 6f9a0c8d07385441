// Large values are stored apart from their rows, in chunks (docs/formats/rows.md). The row's lock protects them, as it
// does index entries. They are fetched as rows arrive from KV, so operators see only ordinary rows.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/types/stored_row.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql {

// Encodes the rows of one table. Immutable; the table must outlive it.
class ApartWriter {
 public:
  explicit ApartWriter(const Table& table);

  // Whether the row has a value to store apart, or a placeholder for one. `row` may be empty.
  bool Applies(std::span<const Datum> row) const;
  // RowWriter::AppendValue for such a row.
  void AppendValue(const RowWriter& rows, std::span<const Datum> row, std::string& value, uint32_t version) const;
  // Calls `write` for each chunk that changes when the row at `key` does; without a value if it is deleted. `before` is
  // empty for a new row, and `after` for one that is deleted.
  using WriteChunk = absl::FunctionRef<void(const std::string& key, std::optional<std::string_view> value)>;
  void WriteChunks(std::string_view key, std::span<const Datum> before, std::span<const Datum> after,
                   WriteChunk write) const;

 private:
  // Zero if the value stays in its row.
  uint64_t BytesApart(std::span<const Datum> row, uint32_t ordinal) const;

  const Table& table_;
  std::vector<uint32_t> ordinals_;  // of the columns that can be stored apart
};

// A placeholder stands for a value that a statement neither reads nor moves.
bool IsPlaceholder(const Datum& value);

// The tuple within a marked row. Unimplemented if one of these columns is stored apart.
StatusOr<std::string> TupleOfMarkedRow(const Table& table, std::string_view stored, std::span<const uint32_t> ordinals);

struct ValueSource {
  absl::FunctionRef<Status(kv::Batch&)> run;          // reads in the snapshot of the rows
  std::span<const StoredColumn> unread_columns = {};  // as in ExecEnv
  uint64_t bytes_max = UINT64_MAX;                    // more: 53200
};
// Replaces the marked rows in the responses with ordinary ones. Scans that have a limit may end earlier, with a resume
// span. DataLoss if a value does not match its row.
Status FetchValuesApart(const Table& table, const ValueSource& source, kv::Batch& batch);
// The same for a batch that a statement has just run.
Status FetchValuesApart(const runtime::Context& context, ExecEnv& env, const Table& table, kv::Batch& batch);

}  // namespace orrery::sql
