// RedisCalls runs a session's calls of orrery.redis(), and caches their parsed statements. Not thread-safe, but
// reentrant: a command can fire a trigger that calls the function.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "sql/session/routines/routine_sql.h"

namespace orrery::sql {

class RedisCalls {
 public:
  using Statements = std::map<std::string, std::shared_ptr<const ParsedStatement>, std::less<>>;

  explicit RedisCalls(RoutineSql& sql) : sql_(sql) {}
  // `words` are the bytes of a bytea[]. Returns the reply as JSON.
  StatusOr<std::string> Call(std::string_view words);

 private:
  RoutineSql& sql_;
  Statements statements_;
};

}  // namespace orrery::sql
