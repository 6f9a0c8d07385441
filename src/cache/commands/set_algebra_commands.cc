// What several sets have in common, together, or apart. Their members are read from one moment.
#include <algorithm>
#include <iterator>
#include <vector>

#include "cache/commands/command_functions.h"
#include "cache/values/set_members.h"

namespace orrery::cache {
namespace {

using Combine = void (*)(const Members& a, const Members& b, Members& out);

void Intersect(const Members& a, const Members& b, Members& out) {
  std::set_intersection(a.begin(), a.end(), b.begin(), b.end(), std::inserter(out, out.end()));
}
void Unite(const Members& a, const Members& b, Members& out) {
  std::set_union(a.begin(), a.end(), b.begin(), b.end(), std::inserter(out, out.end()));
}
void Subtract(const Members& a, const Members& b, Members& out) {
  std::set_difference(a.begin(), a.end(), b.begin(), b.end(), std::inserter(out, out.end()));
}

StatusOr<Members> Combined(Call& call, std::span<const std::string_view> keys, Combine combine) {
  Members all;
  for (size_t i = 0; i < keys.size(); ++i) {
    ASSIGN_OR_RETURN(const Target target, FindString(call, keys[i]));
    ASSIGN_OR_RETURN(Members members, ReadMembers(call, target));
    if (i == 0) {
      all = std::move(members);
      continue;
    }
    Members both;
    combine(all, members, both);
    all = std::move(both);
  }
  return all;
}

Status Answer(Call& call, Combine combine) {
  ASSIGN_OR_RETURN(const Target first, FindString(call, call.word(1)));
  return ReadTogether(call, first, [&]() -> Status {
    ASSIGN_OR_RETURN(const Members members, Combined(call, call.words.subspan(1), combine));
    call.reply.Set(members.size());
    for (const std::string& member : members) call.reply.Bulk(member);
    return OkStatus();
  });
}

// In the place of whatever the first key has.
Status Store(Call& call, Combine combine) {
  ASSIGN_OR_RETURN(const Target to, FindString(call, call.word(1)));
  size_t count = 0;
  RETURN_IF_ERROR(call.connection.InTransaction(call.context, *to.link, SqlLink::Mode::kWrite, [&]() -> Status {
    ASSIGN_OR_RETURN(const Members members, Combined(call, call.words.subspan(2), combine));
    count = members.size();
    RETURN_IF_ERROR(RemoveEntry(call, to).status());
    if (members.empty()) return OkStatus();
    const std::vector<std::string_view> words(members.begin(), members.end());
    return ChangeCollection(call, to, kSetType, IfNone::kCreate, [&](Entry&) -> StatusOr<Left> {
      RETURN_IF_ERROR(AddMembers(call, to, words).status());
      return Left::kSomething;
    });
  }));
  call.reply.Integer(int64_t(count));
  return OkStatus();
}

}  // namespace

Status SInter(Call& call) { return Answer(call, Intersect); }
Status SUnion(Call& call) { return Answer(call, Unite); }
Status SDiff(Call& call) { return Answer(call, Subtract); }
Status SInterStore(Call& call) { return Store(call, Intersect); }
Status SUnionStore(Call& call) { return Store(call, Unite); }
Status SDiffStore(Call& call) { return Store(call, Subtract); }

Status SInterCard(Call& call) {
  ASSIGN_OR_RETURN(const int64_t count, IntegerIn(call.word(1), 1, "ERR numkeys should be greater than 0"));
  if (count > std::ssize(call.words) - 2) return Refusal("ERR Number of keys can't be greater than number of args");
  int64_t limit = 0;
  for (size_t i = 2 + size_t(count); i < call.words.size(); i += 2) {
    if (!call.HasValue(i, "limit")) return SyntaxError();
    ASSIGN_OR_RETURN(limit, IntegerIn(call.word(i + 1), 0, "ERR LIMIT can't be negative"));
  }
  ASSIGN_OR_RETURN(const Target first, FindString(call, call.word(2)));
  return ReadTogether(call, first, [&]() -> Status {
    ASSIGN_OR_RETURN(const Members members, Combined(call, call.words.subspan(2, size_t(count)), Intersect));
    call.reply.Integer(std::min(std::ssize(members), limit > 0 ? limit : INT64_MAX));
    return OkStatus();
  });
}

}  // namespace orrery::cache
