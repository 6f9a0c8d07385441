// Statements about ranges, as users of CockroachDB type them. PostgreSQL's grammar does not have them, so each is
// replaced by a query over the functions and views of schema `orrery`. Pure.
//
//   ALTER {TABLE | INDEX} name {SPLIT | UNSPLIT} AT query      ALTER {TABLE | INDEX} name {SCATTER | UNSPLIT ALL}
//   SHOW RANGES [FROM {TABLE | INDEX} name]
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace orrery::sql {

// None if the text has no such statement.
std::optional<std::string> RewriteRangeStatements(std::string_view sql);

}  // namespace orrery::sql
