// CachedScans compares the scans of a plan with what the column cache and its files hold. It serves one execution of a
// statement (docs/design/column_files.md). Not thread-safe.
#pragma once

#include <vector>

#include "orrery/sql/optimizer/cached_part.h"
#include "sql/session/session_state.h"

namespace orrery::sql {

class CachedScans {
 public:
  // The state must outlive it.
  explicit CachedScans(const SessionState& state) : state_(state) {}

  // A CachedPart. It is 0, a half or 1, so that plans can be cached by it.
  double PartOf(const ScannedColumns& columns) const;
  // For each columnar scan of a plan from Optimize, the halves of it that are not cached. Empty if all are.
  std::vector<int> FindMissing(const PhysicalPlan& plan);
  // Whether `other` is cheaper than that plan even if neither stops early. Otherwise it only bets that a LIMIT is soon
  // reached, and a lost bet costs far more than the scans.
  bool IsCheaper(const PhysicalPlan& other) const;
  // Orders files for the scans that FindMissing has found, except those that `chosen` runs and thereby caches.
  void OrderFiles(const PhysicalPlan& chosen) const;

 private:
  const SessionState& state_;
  std::vector<ScannedColumns> missing_;
  double cost_ = 0;  // of that plan, with the missing parts
};

}  // namespace orrery::sql
