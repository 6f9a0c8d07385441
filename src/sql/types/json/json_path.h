// jsonpath: SQL's path language over JSON (PostgreSQL documentation, section 9.16.2), as a tree. A value of the type is
// kept as the text that PostgreSQL prints of it. Trees are immutable: any thread may read them.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "sql/types/text/regex_syntax.h"

namespace orrery::sql {

// In the order of their binding: operators of two sides come first, the loosest at the beginning.
enum class PathOp : uint8_t {
  kOr,
  kAnd,
  kEqual,
  kNotEqual,
  kLess,
  kLessOrEqual,
  kGreater,
  kGreaterOrEqual,
  kStartsWith,
  kAdd,
  kSubtract,
  kMultiply,
  kDivide,
  kModulo,
  kPlus,
  kMinus,  // of one side
  kNot,
  kExists,
  kIsUnknown,
  kLikeRegex,
  kNull,
  kTrue,
  kFalse,
  kString,
  kNumber,
  kVariable,
  kRoot,
  kCurrent,
  kLast,
  kKey,
  kAnyKey,
  kAnyArray,
  kIndexes,
  kAnyDepth,
  kFilter,  // accessors
  kType,
  kSize,
  kAbs,
  kFloor,
  kCeiling,
  kDouble,
  kDatetime,
  kKeyvalue,
  kBigint,  // the conversions of PostgreSQL 17
  kInteger,
  kBoolean,
  kDecimal,
  kToNumber,
  kToString,
  kDate,
  kTime,
  kTimeTz,
  kTimestamp,
  kTimestampTz,
};

enum PathRegexFlags : uint8_t {
  kPathIgnoreCase = 1,
  kPathDotAll = 2,
  kPathLines = 4,
  kPathExpanded = 8,
  kPathLiteral = 16
};

struct PathNode;
using PathNodePtr = std::unique_ptr<PathNode>;
struct PathNode {
  static constexpr uint32_t kLastLevel = UINT32_MAX;

  PathOp op = PathOp::kNull;
  std::string text;    // a string, a key, the name of a variable, a pattern; of a kNumber: packed
  uint8_t flags = 0;   // of a pattern
  uint32_t first = 0;  // kAnyDepth: levels
  uint32_t last = 0;
  // kIndexes: from and to of each, the latter null for a single index; a method: its arguments.
  std::vector<PathNodePtr> args;
  PathNodePtr next;  // the accessor that is applied to its result
};

struct JsonPath {
  bool is_lax = true;
  PathNodePtr root;
  std::string ToString() const;
};

// 42601 with PostgreSQL's words; 54001 if it is nested too deeply.
StatusOr<std::shared_ptr<const JsonPath>> ParseJsonPath(std::string_view text);

std::string_view NameOf(PathOp op);
bool IsPredicate(PathOp op);  // its result is a truth value
RegexOptions RegexOptionsOf(uint8_t path_flags);

}  // namespace orrery::sql
