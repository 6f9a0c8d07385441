// The system columns of tables, with PostgreSQL's numbers and types. Constant.
#pragma once

#include <cstdint>
#include <string_view>

#include "orrery/sql/types/oid.h"
#include "orrery/sql/types/system_types.h"

namespace orrery::sql {

struct SystemColumnInfo {
  std::string_view name;
  int number = 0;  // pg_attribute.attnum
  Oid type = 0;
};

inline constexpr SystemColumnInfo kSystemColumns[] = {{"ctid", -1, oid::kTid}, {"xmin", -2, oid::kXid},
                                                      {"cmin", -3, oid::kCid}, {"xmax", -4, oid::kXid},
                                                      {"cmax", -5, oid::kCid}, {"tableoid", -6, oid::kOid}};

// Null if there is none of that name.
constexpr const SystemColumnInfo* FindSystemColumn(std::string_view name) {
  for (const SystemColumnInfo& column : kSystemColumns)
    if (column.name == name) return &column;
  return nullptr;
}

// Privileges identify a system column by an ID above those of all stored columns.
inline constexpr int64_t kSystemColumnIds = 300'000;
constexpr uint32_t ColumnIdOfNumber(int64_t number) {
  return uint32_t(number < 0 ? kSystemColumnIds - number : number);
}
constexpr int64_t NumberOfColumnId(uint32_t id) { return id > kSystemColumnIds ? kSystemColumnIds - id : id; }

}  // namespace orrery::sql
