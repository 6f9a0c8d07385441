// What a table descriptor stores about partitions and inheritance (docs/formats/catalog.md). Plain data.
#pragma once

#include <string>
#include <vector>

#include "orrery/sql/catalog/schema_objects.h"

namespace orrery::sql {

enum class PartitionStrategy : uint8_t { kNone = 0, kRange = 1, kList = 2, kHash = 3 };

struct PartitionValue {
  enum class Kind : uint8_t { kValue = 0, kMin = 1, kMax = 2 };
  Kind kind = Kind::kValue;
  std::string tuple;  // of kValue: one column with the id 1, which may be NULL in a list
  template <class V>
  void Visit(V& v) {
    v(1, kind);
    v(2, tuple);
  }
};

struct PartitionBound {
  bool is_default = false;
  std::vector<PartitionValue> values;  // a list, or the inclusive start of a range
  std::vector<PartitionValue> end;     // of a range, exclusive
  uint32_t modulus = 0;
  uint32_t remainder = 0;
  template <class V>
  void Visit(V& v) {
    v(1, is_default);
    v(2, values);
    v(3, end);
    v(4, modulus);
    v(5, remainder);
  }
};

struct ChildTable {
  DescriptorId id;
  PartitionBound bound;  // if the parent is partitioned
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, bound);
  }
};

}  // namespace orrery::sql
