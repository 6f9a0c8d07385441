// What the span work of index builds shares, whether they lock the table or run online.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/sql/session/index_work.h"
#include "sql/session/index_plan.h"

namespace orrery::sql {

// The payload of a piece (docs/formats/admin_messages.md).
struct IndexSpec {
  DescriptorId database;
  std::string schema;
  TableDescriptor table;  // WithOnlyIndexes
  uint64_t memory_bytes = 0;
  uint64_t checkpoint_rows = 0;  // of a backfill
  template <class V>
  void Visit(V& v) {
    v(1, database);
    v(2, schema);
    v(3, table);
    v(4, memory_bytes);
    v(5, checkpoint_rows);
  }
};

// Also without all that would make a plan use other relations, or the table's own descriptor, which may be locked.
TableDescriptor WithOnlyIndexes(const Table& table, const std::vector<DescriptorId>& indexes);
// Whether the entries can be planned, and then computed, without the session.
bool IsShareable(const IndexSpec& spec);
bool IsShareable(const IndexPlan& planned);
StatusOr<IndexPlan> PlanOnThisNode(const runtime::Context& context, const IndexWorkDeps& deps, const IndexSpec& spec);
// Gives each index of the plan about one range for each node that has pieces, from a sample of their rows.
void SpreadIndexes(const runtime::Context& context, const jobs::SpanCoordinator& coordinator, const IndexWorkDeps& deps,
                   const PhysicalPlan& plan, const std::vector<jobs::SpanPiece>& pieces);

}  // namespace orrery::sql
