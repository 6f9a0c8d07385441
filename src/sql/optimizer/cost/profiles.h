// Profiles holds what the planner believes about the values of a statement's columns. Column ids are unique in a
// statement, so one map serves all nodes. Missing statistics are replaced column by column, with guesses from keys and
// types.
#pragma once

#include <cstdint>
#include <unordered_map>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/table_statistics.h"
#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {

struct ValueProfile {
  const ColumnStatistics* statistics = nullptr;  // null if there are none
  Oid type = oid::kInvalid;                      // of the values in `statistics`
  double distinct = 200;                         // before any filter
  double null_part = 0.02;
  double source_rows = 0;  // of the table or node that produces the values; 0 if unknown
  bool is_guess = true;    // about `distinct`
};

class Profiles {
 public:
  struct Group {
    std::vector<ColumnId> columns;
    const ColumnStatistics* statistics = nullptr;
  };

  void AddScan(const RelationPtr& scan);
  // The members of a family have the same column ids. This replaces the profiles of the last one with those of all.
  void AddFamily(const Relation& scan, const std::vector<uint32_t>& members);
  // Does nothing if the column is known.
  void Add(ColumnId column, const ValueProfile& profile) { columns_.emplace(column, profile); }
  void SetRows(const Relation& subquery, double rows) { subquery_rows_[&subquery] = rows; }

  ValueProfile Of(const ExprPtr& expr) const;
  double RowsOf(const Relation& subquery) const;
  // The number of combinations of values among `rows` rows.
  double Distinct(const std::vector<ExprPtr>& exprs, double rows) const;
  // The largest group with statistics that consists of some of these columns; null if there is none.
  const Group* FindGroup(const ColumnSet& columns) const;

 private:
  void AddDerived(const Relation& scan, const DerivedStatistics& derived);

  std::unordered_map<ColumnId, ValueProfile> columns_;
  std::vector<std::pair<ExprPtr, ValueProfile>> expressions_;
  std::vector<Group> groups_;
  std::unordered_map<const Relation*, double> subquery_rows_;
  std::unordered_map<const Relation*, RelationPtr> scans_;  // these own the statistics
};

double TableRows(const Relation& scan);
ValueProfile ProfileOfColumn(const Relation& scan, uint32_t ordinal);

}  // namespace orrery::sql::optimizer
