// Sets: one at a time.
#include <algorithm>
#include <optional>
#include <vector>

#include "cache/commands/command_functions.h"
#include "cache/values/random_elements.h"
#include "cache/values/set_members.h"

namespace orrery::cache {
namespace {

// `count` distinct members, chosen at random.
std::vector<std::string> Drawn(runtime::Random& random, std::vector<std::string> members, size_t count) {
  count = std::min(count, members.size());
  for (size_t i = 0; i < count; ++i) std::swap(members[i], members[i + random.Below(members.size() - i)]);
  members.resize(count);
  return members;
}

StatusOr<std::vector<std::string>> ListMembers(Call& call, const Target& target) {
  ASSIGN_OR_RETURN(Members members, ReadMembers(call, target));
  return std::vector<std::string>(members.begin(), members.end());
}

Status PopMembers(Call& call) {
  ASSIGN_OR_RETURN(const int64_t count, CountIn(call.word(2)));
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  std::vector<std::string> popped;
  const auto change = [&](Entry&) -> StatusOr<Left> {
    ASSIGN_OR_RETURN(std::vector<std::string> members, ListMembers(call, target));
    const size_t all = members.size();
    popped = Drawn(call.connection.state().services.runtime.random(), std::move(members), size_t(count));
    const std::vector<std::string_view> words(popped.begin(), popped.end());
    if (!words.empty()) RETURN_IF_ERROR(RemoveMembers(call, target, words).status());
    return popped.size() == all ? Left::kNothing : Left::kSomething;
  };
  RETURN_IF_ERROR(ChangeCollection(call, target, kSetType, IfNone::kLeave, change));
  call.reply.Set(popped.size());
  for (const std::string& member : popped) call.reply.Bulk(member);
  return OkStatus();
}

StatusOr<bool> HasMember(Call& call, const Target& target, std::string_view member) {
  ASSIGN_OR_RETURN(const auto entry, ReadCollection(call, target, kSetType));
  if (!entry) return false;
  const Parameter parameters[] = {{member, true}};
  ASSIGN_OR_RETURN(
      const Rows* const rows,
      RunOnItems(call, target, "SELECT 1 FROM {} WHERE key = $1 AND position = 0 AND member = $2", parameters));
  return rows->count() > 0;
}

}  // namespace

Status SAdd(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  int64_t added = 0;
  RETURN_IF_ERROR(ChangeCollection(call, target, kSetType, IfNone::kCreate, [&](Entry&) -> StatusOr<Left> {
    ASSIGN_OR_RETURN(added, AddMembers(call, target, call.words.subspan(2)));
    return Left::kSomething;
  }));
  call.reply.Integer(added);
  return OkStatus();
}

Status SRem(Call& call) { return AnswerRemoved(call, kSetType); }

Status SPop(Call& call) {
  if (call.words.size() > 3) return SyntaxError();
  if (call.words.size() == 3) return PopMembers(call);
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  std::optional<std::string> member;
  RETURN_IF_ERROR(ChangeCollection(call, target, kSetType, IfNone::kLeave, [&](Entry&) -> StatusOr<Left> {
    ASSIGN_OR_RETURN(member, ChooseMember(call, target));
    if (!member) return Left::kNothing;
    const std::string_view words[] = {*member};
    RETURN_IF_ERROR(RemoveMembers(call, target, words).status());
    return WhatIsLeft(call, target);
  }));
  call.reply.BulkOrNull(member);
  return OkStatus();
}

Status SRandMember(Call& call) {
  if (call.words.size() > 3) return SyntaxError();
  const auto count = call.words.size() == 3 ? ParseInteger(call.word(2)) : 1;
  if (!count) return NotAnInteger();
  if (*count < -INT64_MAX / 2 || *count > INT64_MAX / 2) return Refusal("ERR value is out of range");
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  if (call.words.size() == 2) {
    ASSIGN_OR_RETURN(const auto entry, ReadCollection(call, target, kSetType));
    std::optional<std::string> member;
    if (entry) {
      ASSIGN_OR_RETURN(member, ChooseMember(call, target));
    }
    call.reply.BulkOrNull(member);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(std::vector<std::string> members, ListMembers(call, target));
  runtime::Random& random = call.connection.state().services.runtime.random();
  if (*count < 0 && !members.empty()) {
    AnswerRandomElements(call, {*count, false}, members.size(), [&](size_t i) { call.reply.Bulk(members[i]); });
    return OkStatus();
  }
  const std::vector<std::string> drawn = Drawn(random, std::move(members), size_t(std::max<int64_t>(*count, 0)));
  call.reply.Array(drawn.size());
  for (const std::string& member : drawn) call.reply.Bulk(member);
  return OkStatus();
}

Status SMembers(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const Members members, ReadMembers(call, target));
  call.reply.Set(members.size());
  for (const std::string& member : members) call.reply.Bulk(member);
  return OkStatus();
}

Status SIsMember(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const bool is_there, HasMember(call, target, call.word(2)));
  call.reply.Integer(is_there);
  return OkStatus();
}

Status SMIsMember(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  return ReadTogether(call, target, [&]() -> Status {
    call.reply.Array(call.words.size() - 2);
    for (const std::string_view member : call.words.subspan(2)) {
      ASSIGN_OR_RETURN(const bool is_there, HasMember(call, target, member));
      call.reply.Integer(is_there);
    }
    return OkStatus();
  });
}

Status SCard(Call& call) { return AnswerCount(call, kSetType); }

// From one set to another, in one step.
Status SMove(Call& call) {
  ASSIGN_OR_RETURN(const Target from, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const Target to, FindString(call, call.word(2)));
  const auto member = call.words.subspan(3, 1);
  bool is_moved = false;
  RETURN_IF_ERROR(call.connection.InTransaction(call.context, *from.link, SqlLink::Mode::kWrite, [&]() -> Status {
    is_moved = false;
    ASSIGN_OR_RETURN(const auto source, ReadCollection(call, from, kSetType));
    if (!source) return OkStatus();
    RETURN_IF_ERROR(ReadCollection(call, to, kSetType).status());
    if (from.table == to.table && from.parts == to.parts) {
      ASSIGN_OR_RETURN(is_moved, HasMember(call, from, member[0]));
      return OkStatus();
    }
    RETURN_IF_ERROR(ChangeCollection(call, from, kSetType, IfNone::kLeave, [&](Entry&) -> StatusOr<Left> {
      ASSIGN_OR_RETURN(const int64_t removed, RemoveMembers(call, from, member));
      is_moved = removed > 0;
      return is_moved ? WhatIsLeft(call, from) : Left::kSomething;
    }));
    if (!is_moved) return OkStatus();
    return ChangeCollection(call, to, kSetType, IfNone::kCreate, [&](Entry&) -> StatusOr<Left> {
      RETURN_IF_ERROR(AddMembers(call, to, member).status());
      return Left::kSomething;
    });
  }));
  call.reply.Integer(is_moved);
  return OkStatus();
}

}  // namespace orrery::cache
