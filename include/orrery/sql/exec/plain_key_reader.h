// PlainKeyReader runs SELECT columns FROM table WHERE key = $1 for many keys, without evaluating any expression. It
// reuses its buffers. The caller ensures that the plan is current and permitted. Not thread-safe.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

class PlainKeyReader {
 public:
  // Null if the plan has another form. Precondition: ReadsByKey.
  static std::unique_ptr<PlainKeyReader> For(const ExecutablePlanPtr& plan);
  explicit PlainKeyReader(ExecutablePlanPtr plan);

  // Begins a batch. Each of its keys must then be set to a value other than NULL.
  void Begin(size_t count);
  void SetKey(size_t position, const Datum& value);
  // As RunKeyReads. False if a row has values that are stored apart; the sink may then have some of the other rows.
  StatusOr<bool> Run(const runtime::Context& context, kv::Database& database, std::vector<bool>& found, RowSink& sink);

 private:
  StatusOr<bool> Decode(std::vector<bool>& found, RowSink& sink);

  const ExecutablePlanPtr plan_;
  const Table& table_;
  kv::Batch batch_;
  std::vector<Datum> row_;
  std::span<const Datum> selected_;  // within row_
};

}  // namespace orrery::sql
