#include "cache/values/set_members.h"

#include "cache/values/random_place.h"

namespace orrery::cache {

StatusOr<Members> ReadMembers(Call& call, const Target& target) {
  ASSIGN_OR_RETURN(const auto entry, ReadCollection(call, target, kSetType));
  Members members;
  if (!entry) return members;
  ASSIGN_OR_RETURN(const Rows* const rows,
                   RunOnItems(call, target, "SELECT member FROM {} WHERE key = $1 AND position = 0 ORDER BY member"));
  for (size_t i = 0; i < rows->count(); ++i) members.emplace_hint(members.end(), rows->at(i, 0).value_or(""));
  return members;
}

StatusOr<int64_t> AddMembers(Call& call, const Target& target, std::span<const std::string_view> members) {
  const std::string array = members.size() == 1 ? "" : ArrayOfValues(target, members);
  const Parameter parameters[] = {{members.size() == 1 ? members[0] : std::string_view(array), true}};
  const std::string many =
      "INSERT INTO {} (key, member) SELECT DISTINCT $1::text, v FROM unnest($2::" + target.table->value_type +
      "[]) AS t (v) ON CONFLICT DO NOTHING";
  ASSIGN_OR_RETURN(
      const Rows* const rows,
      RunOnItems(call, target,
                 members.size() == 1 ? "INSERT INTO {} (key, member) VALUES ($1, $2) ON CONFLICT DO NOTHING"
                                     : std::string_view(many),
                 parameters));
  return int64_t(rows->affected());
}

// Of few members all are as likely. Of many it is one of those behind a place chosen at random.
StatusOr<std::optional<std::string>> ChooseMember(Call& call, const Target& target) {
  constexpr size_t kLooked = 100;
  constexpr std::string_view kPage =
      "SELECT member FROM {} WHERE key = $1 AND position = 0 AND member >= $2 ORDER BY member LIMIT 100";
  runtime::Random& random = call.connection.state().services.runtime.random();
  const Parameter from_first[] = {{"", true}};
  ASSIGN_OR_RETURN(const Rows* rows, RunOnItems(call, target, kPage, from_first));
  if (rows->count() == kLooked) {
    const std::string first(rows->at(0, 0).value_or(""));
    ASSIGN_OR_RETURN(rows, RunOnItems(call, target,
                                      "SELECT member FROM {} WHERE key = $1 AND position = 0 ORDER BY member DESC "
                                      "LIMIT 1"));
    const std::string place = RandomBetween(random, first, rows->at(0, 0).value_or(""));
    const Parameter from_place[] = {{place, true}};
    ASSIGN_OR_RETURN(rows, RunOnItems(call, target, kPage, from_place));
    if (rows->count() == 0) return std::optional(first);
  }
  if (rows->count() == 0) return std::optional<std::string>();
  return std::optional(std::string(rows->at(random.Below(rows->count()), 0).value_or("")));
}

}  // namespace orrery::cache
