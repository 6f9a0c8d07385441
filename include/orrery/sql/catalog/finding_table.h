// FindingTable: a virtual table that makes few rows for few values of some columns, as pg_class does for oid and
// relname. Immutable; any thread.
#pragma once

#include <cstdint>
#include <vector>

#include "orrery/sql/catalog/virtual_table.h"

namespace orrery::sql {

// Which rows a reader looks at: those that have one of the values in the column.
struct WantedRows {
  uint32_t ordinal = 0;
  std::vector<Datum> values;
};

class FindingTable : public VirtualTable {
 public:
  // Whether Find makes few rows for few values of that column.
  virtual bool FindsBy(uint32_t ordinal) const = 0;
  // Whether Find can omit rows for values of that column, even if each value has many. Implied by FindsBy.
  virtual bool FiltersBy(uint32_t ordinal) const { return FindsBy(ordinal); }
  // The rows that are wanted, and perhaps others.
  virtual StatusOr<std::vector<std::vector<Datum>>> Find(const runtime::Context& context,
                                                         VirtualContext& virtual_context,
                                                         const WantedRows& wanted) const = 0;
};

// Null if that table, or that column of it, finds nothing.
inline const FindingTable* FinderBy(const Table& table, uint32_t ordinal) {
  const auto* const found = dynamic_cast<const FindingTable*>(table.virtual_table.get());
  return found != nullptr && found->FindsBy(ordinal) ? found : nullptr;
}
inline const FindingTable* FilterBy(const Table& table, uint32_t ordinal) {
  const auto* const found = dynamic_cast<const FindingTable*>(table.virtual_table.get());
  return found != nullptr && found->FiltersBy(ordinal) ? found : nullptr;
}

}  // namespace orrery::sql
