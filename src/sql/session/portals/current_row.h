// CurrentRow implements WHERE CURRENT OF for one session. A cursor's query returns the keys of its source rows as
// hidden trailing columns. The UPDATE or DELETE receives the key of its target as hidden trailing parameters.
// The PortalSet must outlive this object. Not thread-safe.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/exec/key_moves.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "sql/session/portals/portal.h"
#include "sql/session/runner/plan_cache.h"

namespace orrery::sql {

class PortalSet;

class CurrentRow {
 public:
  explicit CurrentRow(PortalSet& portal_set) : portal_set_(portal_set) {}

  // Hides the key parameters, which follow the `given` ones, from the client.
  static Status Bound(const ParsedStatement& parsed, const BoundStatement& bound, size_t given, CompiledStatement& out);
  // The cursor's query as its client sees it; `keys`: the columns that it does not see.
  static CompiledStatementPtr WithoutKeys(const CompiledStatementPtr& query, std::vector<ResultColumn>& keys);
  // `given`, followed by the key of the cursor's current row.
  StatusOr<std::vector<Datum>> AddKey(const CompiledStatement& compiled, std::span<const Datum> given,
                                      const KeyMoves* moves) const;

 private:
  static bool IsSorted(const PhysicalNode& node);
  StatusOr<size_t> FindKey(const Portal& portal, const Table& table) const;
  PortalSet& portal_set_;
};

}  // namespace orrery::sql
