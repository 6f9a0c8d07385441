// What readers of committed changes need of the executor. Neither class is thread-safe.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "orrery/kv/api/export.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

class QueryEngine;
class RowReader;

// Decodes the versions of a table's rows. The references must outlive it.
class ExportedRowReader {
 public:
  ExportedRowReader(kv::Database& database, const Table& table);

  // The full row, which owns its values; empty for a deletion. Values that are stored apart are read as of the version.
  StatusOr<std::vector<Datum>> Decode(const runtime::Context& context, std::string_view key,
                                      kv::ExportedVersion version) const;

 private:
  kv::Database& database_;
  const Table& table_;
  const std::shared_ptr<const RowReader> reader_;
};

// Sorts rows by their leading int8 cells outside a statement, and spills to temporary files.
class SpillingSorter {
 public:
  // The references must outlive it.
  SpillingSorter(const runtime::Context& context, kv::Database& database, QueryEngine& engine, size_t key_cells);
  ~SpillingSorter();
  SpillingSorter(const SpillingSorter&) = delete;
  SpillingSorter& operator=(const SpillingSorter&) = delete;

  Status Add(std::span<const Datum> row);
  // Ends the input and moves to the first row.
  Status Finish();
  Status Advance();
  bool ended() const;
  std::span<const Datum> row() const;  // valid until Advance

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

}  // namespace orrery::sql
