// Selectivity estimates the fraction of rows that pass a condition (docs/design/statistics.md).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sql/optimizer/cost/known_values.h"
#include "sql/optimizer/cost/profiles.h"

namespace orrery::sql::optimizer {

class Selectivity {
 public:
  // `columns` are those of the filtered rows; any other column has one unknown value. The arguments must outlive this.
  Selectivity(const Profiles& profiles, const KnownValues& values, const ColumnSet& columns)
      : profiles_(profiles), values_(values), columns_(columns) {}

  double Of(const Conjuncts& conjuncts) const;
  double ElementsOf(const ExprPtr& array) const;
  // Whether the values of the condition's parameters can change its selectivity much.
  bool DependsOnValues(const ExprPtr& condition) const;

 private:
  struct Compared {
    ExprPtr subject;
    ExprPtr value;
    char side = '=';  // or '<' or '>', as seen from the subject
    bool inclusive = true;
  };
  struct Restriction;

  bool Varies(const ExprPtr& expr) const;
  std::optional<Compared> AsCompared(const ExprPtr& condition) const;
  void Restrict(const Compared& compared, Restriction& restriction) const;
  double TakeGroups(std::vector<Restriction>& restrictions) const;
  std::string KeyOf(const ValueProfile& profile, const ExprPtr& value) const;
  double Equal(const ExprPtr& subject, const ExprPtr& value) const;
  double Single(const ExprPtr& condition) const;
  double OfFunction(const Expr& call) const;
  double OfList(const Expr& list) const;
  double OfSampledList(const Expr& list) const;
  double OfPattern(const Expr& match) const;

  const Profiles& profiles_;
  const KnownValues& values_;
  const ColumnSet& columns_;
};

// The fraction of all pairs in which the two values are equal.
double JoinSelectivity(const ValueProfile& left, const ValueProfile& right);

}  // namespace orrery::sql::optimizer
