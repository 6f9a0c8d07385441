// Lists: their ends, and places in them.
#include <optional>
#include <vector>

#include "cache/commands/command_functions.h"
#include "cache/values/list_places.h"

namespace orrery::cache {
namespace {

// Answers the length; 0: there was none, and none was made.
Status PushWords(Call& call, ListEnd end, IfNone if_none) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  int64_t length = 0;
  RETURN_IF_ERROR(ChangeList(call, target, if_none, [&](ListPlaces& places) -> Status {
    RETURN_IF_ERROR(Push(call, target, places, end, call.words.subspan(2)));
    length = places.size();
    return OkStatus();
  }));
  call.reply.Integer(length);
  return OkStatus();
}

Status AnswerPop(Call& call, ListEnd end) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  std::optional<std::string> value;
  RETURN_IF_ERROR(ChangeList(call, target, IfNone::kLeave, [&](ListPlaces& places) -> Status {
    ASSIGN_OR_RETURN(value, Pop(call, target, places, end));
    return OkStatus();
  }));
  call.reply.BulkOrNull(value);
  return OkStatus();
}

Status PopCount(Call& call, ListEnd end) {
  ASSIGN_OR_RETURN(const int64_t count, CountIn(call.word(2)));
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const auto values, PopMany(call, target, end, count));
  if (!values) {
    call.reply.NullArray();
    return OkStatus();
  }
  call.reply.Array(values->size());
  for (const std::string& value : *values) call.reply.Bulk(value);
  return OkStatus();
}

Status PopFrom(Call& call, ListEnd end) {
  if (call.words.size() > 3)
    return Refusal("ERR wrong number of arguments for '" + Lowercase(call.word(0)) + "' command");
  return call.words.size() == 2 ? AnswerPop(call, end) : PopCount(call, end);
}

}  // namespace

Status LPush(Call& call) { return PushWords(call, ListEnd::kLeft, IfNone::kCreate); }
Status RPush(Call& call) { return PushWords(call, ListEnd::kRight, IfNone::kCreate); }
Status LPushX(Call& call) { return PushWords(call, ListEnd::kLeft, IfNone::kLeave); }
Status RPushX(Call& call) { return PushWords(call, ListEnd::kRight, IfNone::kLeave); }
Status LPop(Call& call) { return PopFrom(call, ListEnd::kLeft); }
Status RPop(Call& call) { return PopFrom(call, ListEnd::kRight); }

Status LLen(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const auto places, ReadPlaces(call, target));
  call.reply.Integer(places ? places->size() : 0);
  return OkStatus();
}

Status LIndex(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  return ReadTogether(call, target, [&]() -> Status {
    ASSIGN_OR_RETURN(const auto places, ReadPlaces(call, target));
    const auto index = ParseInteger(call.word(2));
    if (places && !index) return NotAnInteger();
    const auto at = places ? places->At(*index) : std::nullopt;
    if (!at) {
      call.reply.Null();
      return OkStatus();
    }
    ASSIGN_OR_RETURN(const Rows* const rows, ReadElements(call, target, {.first = *at, .last = *at}));
    call.reply.BulkOrNull(rows->count() > 0 ? rows->at(0, 0) : std::nullopt);
    return OkStatus();
  });
}

Status LRange(Call& call) {
  const auto from = ParseInteger(call.word(2));
  const auto to = ParseInteger(call.word(3));
  if (!from || !to) return NotAnInteger();
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  return ReadTogether(call, target, [&]() -> Status {
    ASSIGN_OR_RETURN(const auto places, ReadPlaces(call, target));
    const ListPlaces wanted = places ? places->Cut(*from, *to) : ListPlaces{};
    if (wanted.size() == 0) {
      call.reply.Array(0);
      return OkStatus();
    }
    ASSIGN_OR_RETURN(const Rows* const rows, ReadElements(call, target, wanted));
    call.reply.Array(rows->count());
    for (size_t i = 0; i < rows->count(); ++i) call.reply.Bulk(rows->at(i, 0).value_or(""));
    return OkStatus();
  });
}

Status LSet(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  bool is_there = false;
  RETURN_IF_ERROR(ChangeList(call, target, IfNone::kLeave, [&](ListPlaces& places) -> Status {
    is_there = true;
    const auto index = ParseInteger(call.word(2));
    if (!index) return NotAnInteger();
    const auto at = places.At(*index);
    if (!at) return Refusal("ERR index out of range");
    return WriteElements(call, target, *at, call.words.subspan(3, 1));
  }));
  if (!is_there) return Refusal("ERR no such key");
  call.reply.Ok();
  return OkStatus();
}

Status LTrim(Call& call) {
  const auto from = ParseInteger(call.word(2));
  const auto to = ParseInteger(call.word(3));
  if (!from || !to) return NotAnInteger();
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  RETURN_IF_ERROR(ChangeList(call, target, IfNone::kLeave, [&](ListPlaces& places) -> Status {
    const ListPlaces kept = places.Cut(*from, *to);
    const ListPlaces all = std::exchange(places, kept);
    if (kept.size() == 0) return RemoveElements(call, target, all);
    RETURN_IF_ERROR(RemoveElements(call, target, {.first = all.first, .last = kept.first - 1}));
    return RemoveElements(call, target, {.first = kept.last + 1, .last = all.last});
  }));
  call.reply.Ok();
  return OkStatus();
}

}  // namespace orrery::cache
