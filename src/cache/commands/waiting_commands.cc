// BLPOP and the like: they take something as soon as there is something.
#include <algorithm>
#include <cmath>
#include <functional>
#include <limits>

#include "cache/commands/command_functions.h"
#include "cache/protocol/float_text.h"
#include "cache/values/list_places.h"
#include "cache/values/sorted_set.h"

namespace orrery::cache {
namespace {

StatusOr<Duration> TimeoutIn(std::string_view word) {
  constexpr long double kSecondsMax = 1e9;  // about 30 years
  const auto seconds = ParseFloat(word);
  if (!seconds) return Refusal("ERR timeout is not a float or out of range");
  if (*seconds < 0 || std::isinf(*seconds)) return Refusal("ERR timeout is negative");  // so Redis says
  return Duration(int64_t(std::ceil(std::min(*seconds, kSecondsMax) * 1000)) * 1'000'000);
}

// `take` tells whether there was something, which it has answered.
Status TakeOrWait(Call& call, std::span<const std::string_view> keys, Duration timeout,
                  const std::function<StatusOr<bool>()>& take) {
  for (;;) {
    ASSIGN_OR_RETURN(const bool is_answered, take());
    if (is_answered) return OkStatus();
    switch (call.connection.wait().AfterMiss(call, keys, timeout)) {
      case ClientWait::Next::kLookAgain: continue;
      case ClientWait::Next::kWait: return OkStatus();
      case ClientWait::Next::kGiveUp: call.reply.NullArray(); return OkStatus();
    }
  }
}

// Of the first key that has something.
Status TakeFirst(Call& call, const std::function<StatusOr<bool>(const Target& target, std::string_view key)>& take) {
  ASSIGN_OR_RETURN(const Duration timeout, TimeoutIn(call.words.back()));
  const auto keys = call.words.subspan(1, call.words.size() - 2);
  return TakeOrWait(call, keys, timeout, [&]() -> StatusOr<bool> {
    for (const std::string_view key : keys) {
      ASSIGN_OR_RETURN(const Target target, FindString(call, key));
      ASSIGN_OR_RETURN(const bool is_taken, take(target, key));
      if (is_taken) return true;
    }
    return false;
  });
}

Status WaitAndPop(Call& call, ListEnd end) {
  return TakeFirst(call, [&](const Target& target, std::string_view key) -> StatusOr<bool> {
    ASSIGN_OR_RETURN(const auto there, ReadCollection(call, target, kListType));
    if (!there) return false;
    std::optional<std::string> value;
    RETURN_IF_ERROR(ChangeList(call, target, IfNone::kLeave, [&](ListPlaces& places) -> Status {
      ASSIGN_OR_RETURN(value, Pop(call, target, places, end));
      return OkStatus();
    }));
    if (!value) return false;
    call.reply.Array(2);
    call.reply.Bulk(key);
    call.reply.Bulk(*value);
    return true;
  });
}

Status WaitAndPopMember(Call& call, SortedEnd end) {
  return TakeFirst(call, [&](const Target& target, std::string_view key) -> StatusOr<bool> {
    ASSIGN_OR_RETURN(const auto there, ReadCollection(call, target, kSortedSetType));
    if (!there) return false;
    ASSIGN_OR_RETURN(const std::vector<ScoredMember> members, PopScored(call, target, end, 1));
    if (members.empty()) return false;
    call.reply.Array(3);
    call.reply.Bulk(key);
    call.reply.Bulk(members[0].member);
    call.reply.Double(members[0].score);
    return true;
  });
}

Status WaitAndMove(Call& call, ListEnd from_end, ListEnd to_end) {
  ASSIGN_OR_RETURN(const Duration timeout, TimeoutIn(call.words.back()));
  return TakeOrWait(call, call.words.subspan(1, 1), timeout, [&]() -> StatusOr<bool> {
    ASSIGN_OR_RETURN(const Target from, FindString(call, call.word(1)));
    ASSIGN_OR_RETURN(const Target to, FindString(call, call.word(2)));
    ASSIGN_OR_RETURN(const auto there, ReadCollection(call, from, kListType));
    if (!there && call.connection.is_in_transaction()) call.reply.Null();  // others answer with a null array
    if (!there) return call.connection.is_in_transaction();
    ASSIGN_OR_RETURN(const auto value, MoveElement(call, from, from_end, to, to_end));
    if (value) call.reply.Bulk(*value);
    return value.has_value();
  });
}

struct MultiPopOptions {
  bool is_list = false;
  bool is_from_start = false;  // LEFT or MIN
  int64_t count = 1;
};

StatusOr<bool> PopSeveral(Call& call, std::string_view key, const MultiPopOptions& options) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, key));
  // Locking an expired key would write it, which wakes this client again.
  ASSIGN_OR_RETURN(const auto there, ReadCollection(call, target, options.is_list ? kListType : kSortedSetType));
  if (!there) return false;
  if (options.is_list) {
    ASSIGN_OR_RETURN(const auto values,
                     PopMany(call, target, options.is_from_start ? ListEnd::kLeft : ListEnd::kRight, options.count));
    if (!values) return false;
    call.reply.Array(2);
    call.reply.Named(key).Array(values->size());
    for (const std::string& value : *values) call.reply.Bulk(value);
    return true;
  }
  const SortedEnd end = options.is_from_start ? SortedEnd::kLeast : SortedEnd::kMost;
  ASSIGN_OR_RETURN(const std::vector<ScoredMember> members, PopScored(call, target, end, options.count));
  if (members.empty()) return false;
  call.reply.Array(2);
  call.reply.Named(key).Array(members.size());
  for (const ScoredMember& member : members) {
    call.reply.Array(2);
    call.reply.Named(member.member).Double(member.score);
  }
  return true;
}

}  // namespace

Status BLPop(Call& call) { return WaitAndPop(call, ListEnd::kLeft); }
Status BRPop(Call& call) { return WaitAndPop(call, ListEnd::kRight); }
Status BZPopMin(Call& call) { return WaitAndPopMember(call, SortedEnd::kLeast); }
Status BZPopMax(Call& call) { return WaitAndPopMember(call, SortedEnd::kMost); }
Status BRPopLPush(Call& call) { return WaitAndMove(call, ListEnd::kRight, ListEnd::kLeft); }

Status BLMove(Call& call) {
  const auto from_end = ListEndIn(call, 3);
  const auto to_end = ListEndIn(call, 4);
  if (!from_end || !to_end) return SyntaxError();
  return WaitAndMove(call, *from_end, *to_end);
}

Status MultiPop(Call& call) {
  const bool waits = call.Is(0, "blmpop") || call.Is(0, "bzmpop");
  MultiPopOptions options{.is_list = call.Is(0, "blmpop") || call.Is(0, "lmpop")};
  const size_t first = waits ? 3 : 2;
  ASSIGN_OR_RETURN(const int64_t count, IntegerIn(call.word(first - 1), 1, "ERR numkeys should be greater than 0"));
  size_t i = first + size_t(count);
  const auto end = options.is_list ? call.Choice(i, {"left", "right"}) : call.Choice(i, {"min", "max"});
  if (!end) return SyntaxError();
  options.is_from_start = end == 0;
  if (call.HasValue(++i, "count")) {
    ASSIGN_OR_RETURN(options.count, IntegerIn(call.word(i + 1), 1, "ERR count should be greater than 0"));
    i += 2;
  }
  if (i < call.words.size()) return SyntaxError();
  const auto keys = call.words.subspan(first, size_t(count));
  ASSIGN_OR_RETURN(const Duration timeout, TimeoutIn(waits ? call.word(1) : "0"));
  return TakeOrWait(call, keys, timeout, [&]() -> StatusOr<bool> {
    for (const std::string_view key : keys) {
      ASSIGN_OR_RETURN(const bool is_taken, PopSeveral(call, key, options));
      if (is_taken) return true;
    }
    if (!waits) call.reply.NullArray();
    return !waits;
  });
}

}  // namespace orrery::cache
