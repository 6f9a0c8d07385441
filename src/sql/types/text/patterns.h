// LIKE matching and compiled regular expressions, and the cache that keeps these, time zones and templates of dates.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/eval_cache.h"
#include "orrery/sql/types/eval_context.h"
#include "sql/types/datetime/date_picture.h"
#include "sql/types/json/json_path.h"
#include "sql/types/text/regex.h"

namespace orrery::sql {

struct EvalCache::Rep {
  static constexpr size_t kEntriesMax = 64;  // of each kind
  std::map<std::string, std::shared_ptr<Regex>, std::less<>> patterns;
  std::map<std::string, std::shared_ptr<const TimeZone>, std::less<>> zones;
  std::map<std::string, DatePicture, std::less<>> date_pictures;  // they borrow from their keys
  std::map<std::string, std::shared_ptr<const JsonPath>, std::less<>> json_paths;
};

// SQL LIKE with the escape character '\'. 22025 for a pattern that ends in one.
StatusOr<bool> MatchLike(std::string_view text, std::string_view pattern);
StatusOr<bool> MatchLikeIgnoringCase(std::string_view text, std::string_view pattern);

// The option letters of the regexp_ functions.
struct RegexFlags {
  RegexOptions options;
  bool global = false;
};
// 22023 for letters that mean nothing.
StatusOr<RegexFlags> ParseRegexFlags(std::string_view letters);

// 2201B if the pattern is malformed.
StatusOr<std::shared_ptr<Regex>> CompileRegex(const EvalContext& context, std::string_view pattern,
                                              const RegexOptions& options);

// SIMILAR TO's pattern as a regular expression; 22025 for an escape of several characters.
StatusOr<std::string> TranslateSimilar(std::string_view pattern, std::string_view escape);

}  // namespace orrery::sql
