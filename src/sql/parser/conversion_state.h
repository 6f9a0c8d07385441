// ConversionState: the first error and the nesting depth while one statement of PostgreSQL's parse tree is converted.
// The query text and the limits must outlive it. Not thread-safe.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::sql {

class ConversionState {
 public:
  // Counts one level of nesting for its lifetime.
  class Level {
   public:
    explicit Level(int& depth) : depth_(depth) { ++depth_; }
    Level(const Level&) = delete;
    Level& operator=(const Level&) = delete;
    ~Level() { --depth_; }

   private:
    int& depth_;
  };

  // `statement` is the part of `query` that is converted.
  ConversionState(std::string_view query, std::string_view statement, const ParserLimits& limits)
      : query_(query), statement_(statement), limits_(limits) {}

  std::string_view query() const { return query_; }
  const ParserLimits& limits() const { return limits_; }
  const Status& status() const { return status_; }

  // Each records an error unless there already is one. A location is a byte offset into the query.
  std::nullptr_t Fail(Status status);
  std::nullptr_t Unsupported(std::string_view construct, int location = -1);
  std::nullptr_t SyntaxError(std::string_view message, int location);

  [[nodiscard]] Level EnterQuery() { return Level(depth_); }
  [[nodiscard]] Level EnterExpression() { return Level(expression_depth_); }
  // Returns true, and records 54001, if either depth exceeds its limit.
  bool TooDeep();

  // Returns an alias for a subquery that has none. The statement does not contain it, and so cannot refer to it.
  std::string NewSubqueryAlias();

 private:
  std::string_view query_;
  std::string_view statement_;
  const ParserLimits& limits_;
  int depth_ = 0;
  int expression_depth_ = 0;
  Status status_;
  int aliases_tried_ = 0;
  std::vector<std::string> written_aliases_;  // the words that a new alias could equal, sorted
};

}  // namespace orrery::sql
