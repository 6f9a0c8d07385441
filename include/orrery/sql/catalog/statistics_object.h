// StatisticsObject is what CREATE STATISTICS stores in a table's descriptor. It belongs to the table's owner.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/ids.h"

namespace orrery::sql {

struct StatisticsObject {
  DescriptorId id;
  std::string name;
  std::string schema;                    // empty if it is the table's
  std::vector<uint32_t> columns;         // ascending ids
  std::vector<std::string> expressions;  // over the table's columns
  std::string kinds;                     // as in pg_statistic_ext.stxkind
  std::optional<int32_t> target;         // 0 disables the object
  std::string comment;
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, name);
    v(3, schema);
    v(4, columns);
    v(5, expressions);
    v(6, kinds);
    v(7, target);
    v(8, comment);
  }
};

inline constexpr uint32_t kStatisticsObjectClass = 3381;
inline constexpr std::pair<char, std::string_view> kStatisticsKinds[] = {
    {'d', "ndistinct"}, {'f', "dependencies"}, {'m', "mcv"}};

}  // namespace orrery::sql
