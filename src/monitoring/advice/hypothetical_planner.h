// HypotheticalPlanner plans a recorded statement as if some indexes existed. Nothing is executed. It holds leases on
// the statement's tables while it exists. Not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/session/statement_records.h"

namespace orrery::monitoring {

struct HypotheticalIndex {
  DescriptorId table;
  std::vector<uint32_t> columns;  // IDs
  friend bool operator<(const HypotheticalIndex& a, const HypotheticalIndex& b) {
    return a.table != b.table ? a.table < b.table : a.columns < b.columns;
  }
};
using IndexSet = std::set<HypotheticalIndex>;

// How a statement uses the indexable columns of a table, by column ID in order of appearance.
struct ColumnUses {
  std::vector<uint32_t> fixed;   // compared with values for equality
  std::vector<uint32_t> joined;  // compared with other columns for equality
  std::vector<uint32_t> all;     // also in ranges, sort keys and groups
};

class HypotheticalPlanner {
 public:
  // The arguments must outlive it. Fails if the statement no longer binds.
  static StatusOr<std::unique_ptr<HypotheticalPlanner>> Create(const runtime::Context& context, sql::Catalog& catalog,
                                                               const sql::VirtualContext& source,
                                                               const sql::StatementRecord& record);
  virtual ~HypotheticalPlanner() = default;

  struct Estimate {
    double cost = 0;
    IndexSet used;
  };
  virtual StatusOr<Estimate> Plan(const IndexSet& indexes) = 0;
  // Whether the plan without hypothetical indexes does.
  virtual bool UsesIndex(DescriptorId index) const = 0;
  // Has an entry for each table that the statement reads.
  virtual const std::map<DescriptorId, ColumnUses>& uses() const = 0;
  virtual const sql::StatementRecord& record() const = 0;
};

}  // namespace orrery::monitoring
