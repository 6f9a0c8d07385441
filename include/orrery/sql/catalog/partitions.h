// PartitionMap finds the partitions of one partitioned table that may hold a key. Immutable.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// A partition is identified by its position in TableDescriptor::children.
class PartitionMap {
 public:
  // What is known about one part of the key. The values are not NULL, except for `equal`.
  struct Restriction {
    struct Limit {
      Datum value;
      bool is_inclusive = true;
    };
    std::optional<Datum> equal;
    std::vector<Limit> lower, upper;
  };

  explicit PartitionMap(const TableDescriptor& table);

  // With their collations.
  const std::vector<Oid>& types() const { return types_; }
  std::optional<uint32_t> Route(std::span<const Datum> key) const;
  // Ascending positions. There is a restriction for each part of the key.
  std::vector<uint32_t> Select(std::span<const Restriction> parts) const;
  // The first partition that shares keys with the bound, or the default partition if the bound is DEFAULT too.
  std::optional<uint32_t> FindOverlap(const PartitionBound& bound) const;
  // The byte order of the results is the order of the bounds.
  std::string KeyOf(std::span<const PartitionValue> values) const;
  // Partitions are stored and scanned in the order of this key.
  std::string SortKeyOf(const PartitionBound& bound) const;

 private:
  struct Interval {
    std::string start, end;
    uint32_t position = 0;
  };
  struct Residue {
    uint32_t modulus, remainder, position;
  };
  void AppendPart(size_t part, const Datum& value, std::string& key) const;
  std::vector<Interval> IntervalsOf(const PartitionBound& bound) const;
  // Returns whether the partitions that it appends cover the whole interval.
  bool AppendOverlapping(const Interval& wanted, std::vector<uint32_t>& out) const;

  PartitionStrategy strategy_;
  uint32_t count_;
  std::vector<Oid> types_;
  std::vector<Interval> intervals_;  // ascending and disjoint
  std::vector<Residue> residues_;
  std::optional<uint32_t> default_;
};

Type TypeOfPart(const TableDescriptor& table, const IndexPart& part);
// The quoted name of the column, or the stored expression.
std::string SqlOfPart(const TableDescriptor& table, const IndexPart& part);
PartitionValue MakePartitionValue(Oid type, const Datum& value);
Datum DatumOf(Oid type, const PartitionValue& value);
// Null if the table is not a child of `parent`.
const ChildTable* FindChild(const TableDescriptor& parent, DescriptorId table);

// "FOR VALUES FROM (1) TO (10)".
std::string BoundText(const TableDescriptor& parent, const PartitionBound& bound);
// "(1, MAXVALUE)".
std::string ValuesText(const TableDescriptor& parent, std::span<const PartitionValue> values);
// Conditions in the form of stored expressions. A row belongs to the bound if all are true; their conjunction is never
// NULL.
std::vector<std::string> BoundConditions(const TableDescriptor& parent, const PartitionBound& bound);
std::string Conjunction(const std::vector<std::string>& conditions);

}  // namespace orrery::sql
