// Keys: which part of a filter an index of a table answers.
#pragma once

#include <optional>
#include <vector>

#include "orrery/sql/binder/relation.h"
#include "orrery/sql/optimizer/physical_plan.h"

namespace orrery::sql::optimizer {

struct KeyMatch {
  uint32_t index = 0;                       // in Table::indexes
  // Every part of a unique index is fixed: `keys` has the entries' keys, or `array` the values of a key of one part.
  bool full_key = false;
  std::vector<std::vector<ExprPtr>> keys;
  // Else for a scan, as PhysicalScan has them.
  std::vector<std::vector<ExprPtr>> begins;
  ExprPtr array;
  KeyBounds bounds;
  std::vector<ExprPtr> rest;                // conjuncts that the key does not answer
  std::vector<ExprPtr> bounding;            // conjuncts that narrow the scan; inexact ones are in `rest` too
  bool skips_first = false;                 // as in PhysicalScan; counts as a fixed part
  size_t fixed_parts = 0;                   // that have one value, or some
  bool is_one_span() const { return begins.empty() && !array; }
  // Whether no more than one row is found.
  bool is_one_row() const { return full_key && !array && keys.size() == 1; }
};

// Matches the conjuncts over a kScan's columns against an index of its table, the primary key's if it is 0. Values are
// expressions that read none of the scan's own columns (constants, parameters, columns of outer queries) and have the key
// columns' types.
KeyMatch MatchKey(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index = 0);
// The same by single values alone, as a look-up needs it: lists, arrays and ranges are left in `rest`.
KeyMatch MatchValues(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index);

// By what each alternative of an OR says of the first parts: `(a = 1 AND b = 2) OR (a = 3 AND b = 4)`. The OR stays in
// `rest`. None if there is no such conjunct.
std::optional<KeyMatch> MatchAlternatives(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index);

// By single values and a range of the parts after the first. None if the conjuncts say nothing about the second.
std::optional<KeyMatch> MatchSkipping(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index);

// A condition under which `subject` starts with a known text: LIKE, starts_with() or an anchored regular expression.
struct PrefixTest {
  ExprPtr subject;
  ExprPtr value;
  bool is_pattern = false;  // `value` is a pattern of LIKE rather than the prefix itself
};
std::optional<PrefixTest> AsPrefixTest(const Expr& condition);

// Whether queries may read the index of the scan's table under these conjuncts: it is made, and has all rows that pass,
// each once. Inverted ones have a way of their own (inverted.h).
bool IsUsable(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index);

// What a part of an index is compared as: a column of the scan or an expression over them. Null: a column it has not.
ExprPtr PartExpr(const Relation& scan, uint32_t index, size_t part);

// `value`, known to be compared with a column of type `column` by an equality, as a value of exactly that type:
// itself, relabelled, or narrowed from a wider integer. Null if there is no exact way.
ExprPtr KeyValueFor(Oid column, const ExprPtr& value);

// False for a collated array, whose key is collated as one string and serves only equality.
bool HasKeysInOrder(Oid type);

// The expression without casts that change nothing.
const ExprPtr& Plain(const ExprPtr& expr);

}  // namespace orrery::sql::optimizer
