// AccessPaths enumerates the ways to read a table, and estimates what each costs and which order it provides.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sql/optimizer/cost/cost_model.h"
#include "sql/optimizer/keys.h"
#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

class PlanningContext;

struct Access {
  KeyMatch match;
  size_t sorted = 0;  // how many keys of the requested order it provides
  bool reverse = false;
  bool fetches = false;         // the entries lack columns that are needed
  uint32_t distinct_parts = 0;  // as in PhysicalScan
  double entries = 0;           // that it reads
  double passed = 0;            // entries that pass the conditions that need no row
  Cost cost;
  bool merges_buckets = false;  // for its order
  NearestSearch nearest;
  bool may_be_columnar() const {
    if (merges_buckets) return false;
    return !reverse && !fetches && distinct_parts == 0 && !match.full_key && !match.skips_first && match.is_one_span();
  }
  bool is_bounded() const { return match.fixed_parts > 0 || match.bounds.has_range(); }
};

class AccessPaths {
 public:
  // `scan` reads a stored table, of which `needed` columns are wanted. The arguments must outlive this object.
  AccessPaths(PlanningContext& context, const Relation& scan, const ColumnSet& needed);

  // Each useful way to read the rows through one index; at least one.
  std::vector<Access> All(const Conjuncts& conjuncts, const std::vector<SortKey>& order) const;
  // A variant of `access` that reads one entry for each value of `keys`, which start the order that it provides.
  std::optional<Access> SkippingDuplicates(Access access, const std::vector<SortKey>& keys) const;

  // A search in a vector index for the first `count` rows by `key`, for which about `fetched` rows must be tested.
  std::optional<Access> Nearest(const Conjuncts& conjuncts, const SortKey& key, const ExprPtr& count,
                                double fetched) const;
  // One access for each arm of an OR, which finds the keys of its rows. These are then fetched and tested.
  struct Union {
    std::vector<Access> arms;
    Cost cost;
  };
  std::optional<Union> BestUnion(const Conjuncts& conjuncts) const;
  // The cheapest access by values of `outer` columns, for a lookup join. Its total cost is that of one key in a batch,
  // and its startup cost that of the batch's requests.
  std::optional<Access> BestLookup(const Conjuncts& conjuncts, const ColumnSet& outer) const;

 private:
  Access Estimate(KeyMatch match) const;
  void AddMatches(const Conjuncts& conjuncts, uint32_t index, std::vector<KeyMatch>& out) const;
  std::optional<Union> UnionOf(const Expr& alternatives, const Conjuncts& others) const;
  double SpanCount(const KeyMatch& match) const;
  double Penalty(const Access& access) const;
  double IndexPenalty(uint32_t index) const;

  PlanningContext& context_;
  const Relation& scan_;
  const ColumnSet& needed_;
  const ColumnSet columns_;
  const double rows_;
  uint32_t disabled_;                    // PlanMethods
  std::span<const std::string> hinted_;  // names of indexes
};

// For a reader that may stop early. An access that tests conditions which another one answers, in the same order, is
// charged for the rows that it rejects as if they all came first, as the finished jobs of a queue do.
void ChargeRejectedRowsFirst(std::span<Access> accesses);

// Whether the entries of the index have all these columns of the scan.
bool IsIndexOnly(const Relation& scan, uint32_t index, const ColumnSet& columns);

}  // namespace orrery::sql::optimizer
