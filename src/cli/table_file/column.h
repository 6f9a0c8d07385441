// A column of a file, and how its values are written for the database.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cli/table_file/record.h"
#include "cli/table_file/rules.h"
#include "cli/table_file/values.h"
#include "orrery/base/status_or.h"

namespace orrery::cli {

enum class ColumnType : uint8_t {
  kText,
  kBoolean,
  kBigint,
  kNumeric,
  kMoney,  // only in an existing table
  kReal,
  kDouble,
  kDate,
  kTime,
  kTimestamp,
  kTimestampWithZone,
  kInterval,
  kJson,
};
std::string_view SqlName(ColumnType type);
inline bool HoldsNumbers(ColumnType type) { return type >= ColumnType::kBigint && type <= ColumnType::kDouble; }
inline bool HoldsMoments(ColumnType type) {
  return type >= ColumnType::kDate && type <= ColumnType::kTimestampWithZone;
}

struct FileColumn {
  size_t field = 0;     // its index in a record
  std::string heading;  // as the file has it
  std::string name;     // what a new table calls it: order_id for "Order ID"
  ColumnType type = ColumnType::kText;
  bool is_declared = false;  // the type is that of an existing table
  std::optional<int> scale;  // the declared number of fractional digits, of a number or of seconds
  DecimalMark mark = DecimalMark::kPoint;
  DateOrder order = DateOrder::kDayFirst;
  std::string guess;  // for the summary: how a value that has another reading was read
};

// The value in SQL's spelling; nullopt: NULL. A value that the server would round, cut or misread is an error;
// any other that does not fit the type stays as it is written, for the server to judge.
using SqlValue = std::optional<std::string>;
StatusOr<SqlValue> ValueOf(const Field& field, const FileColumn& column, const ReadingRules& rules);

}  // namespace orrery::cli
