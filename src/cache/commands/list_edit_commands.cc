// Lists: what looks for elements by their value, and what moves one to another list.
#include <algorithm>
#include <optional>
#include <vector>

#include "cache/commands/command_functions.h"
#include "cache/values/list_places.h"

namespace orrery::cache {
namespace {

using Values = std::vector<std::string>;

StatusOr<Values> ReadValues(Call& call, const Target& target, ListPlaces places) {
  ASSIGN_OR_RETURN(const Rows* const rows, ReadElements(call, target, places));
  Values values;
  for (size_t i = 0; i < rows->count(); ++i) values.emplace_back(rows->at(i, 0).value_or(""));
  return values;
}

// Makes the list `after`, which has much in common with what it is. Elements at one of the ends keep their places;
// those at the other move, whichever are fewer.
Status Rewrite(Call& call, const Target& target, ListPlaces& places, const Values& before, const Values& after) {
  const size_t shorter = std::min(before.size(), after.size());
  size_t head = 0;
  while (head < shorter && before[head] == after[head]) ++head;
  size_t tail = 0;
  while (tail < shorter - head && before[before.size() - 1 - tail] == after[after.size() - 1 - tail]) ++tail;
  const std::vector<std::string_view> all(after.begin(), after.end());
  const std::span<const std::string_view> words(all);
  const ListPlaces old = places;
  const auto size = int64_t(after.size());
  if (head >= tail) {
    places.last = places.first + size - 1;
    RETURN_IF_ERROR(WriteElements(call, target, places.first + int64_t(head), words.subspan(head)));
    return RemoveElements(call, target, {.first = places.last + 1, .last = std::max(old.last, places.last)});
  }
  places.first = places.last - size + 1;
  RETURN_IF_ERROR(WriteElements(call, target, places.first, words.first(after.size() - tail)));
  return RemoveElements(call, target, {.first = std::min(old.first, places.first), .last = places.first - 1});
}

struct SearchOptions {
  int64_t rank = 1;  // of the first match that counts; negative: from the end
  std::optional<int64_t> count;
  int64_t looked_max = 0;  // 0: at all
};

StatusOr<SearchOptions> ReadSearchOptions(const Call& call) {
  SearchOptions options;
  for (size_t i = 3; i < call.words.size(); i += 2) {
    if (i + 1 == call.words.size()) return SyntaxError();
    const auto number = ParseInteger(call.word(i + 1));
    if (call.Is(i, "rank")) {
      if (!number) return NotAnInteger();
      if (*number == 0) {
        return Refusal(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to "
            "start from the end of the list");
      }
      if (*number == INT64_MIN) return Refusal("ERR value is out of range");
      options.rank = *number;
    } else if (call.Is(i, "count")) {
      if (!number || *number < 0) return Refusal("ERR COUNT can't be negative");
      options.count = *number;
    } else if (call.Is(i, "maxlen")) {
      if (!number || *number < 0) return Refusal("ERR MAXLEN can't be negative");
      options.looked_max = *number;
    } else {
      return SyntaxError();
    }
  }
  return options;
}

std::vector<int64_t> Search(const Values& values, std::string_view wanted, const SearchOptions& options) {
  const auto size = int64_t(values.size());
  const int64_t looked = options.looked_max == 0 ? size : std::min(size, options.looked_max);
  const int64_t count = options.count.value_or(1);
  int64_t skipped = (options.rank < 0 ? -options.rank : options.rank) - 1;
  std::vector<int64_t> found;
  for (int64_t i = 0; i < looked; ++i) {
    const int64_t at = options.rank < 0 ? size - 1 - i : i;
    if (values[size_t(at)] != wanted || skipped-- > 0) continue;
    found.push_back(at);
    if (count > 0 && int64_t(found.size()) == count) break;
  }
  return found;
}

Status AnswerMove(Call& call, ListEnd from_end, ListEnd to_end) {
  ASSIGN_OR_RETURN(const Target from, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const Target to, FindString(call, call.word(2)));
  ASSIGN_OR_RETURN(const auto value, MoveElement(call, from, from_end, to, to_end));
  call.reply.BulkOrNull(value);
  return OkStatus();
}

}  // namespace

Status LRem(Call& call) {
  const auto count = ParseInteger(call.word(2));
  if (!count) return NotAnInteger();
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  const SearchOptions options{.rank = *count < 0 ? -1 : 1, .count = *count < 0 ? -*count : *count};
  size_t removed = 0;
  RETURN_IF_ERROR(ChangeList(call, target, IfNone::kLeave, [&](ListPlaces& places) -> Status {
    ASSIGN_OR_RETURN(const Values before, ReadValues(call, target, places));
    std::vector<int64_t> found = Search(before, call.word(3), options);
    removed = found.size();
    if (found.empty()) return OkStatus();
    std::sort(found.begin(), found.end());
    Values after;
    auto next = found.begin();
    for (size_t i = 0; i < before.size(); ++i) {
      if (next != found.end() && *next == int64_t(i)) ++next;
      else after.push_back(before[i]);
    }
    return Rewrite(call, target, places, before, after);
  }));
  call.reply.Integer(int64_t(removed));
  return OkStatus();
}

// Answers the length; −1: the element beside which it was to stand is not there.
Status LInsert(Call& call) {
  const bool is_before = call.Is(2, "before");
  if (!is_before && !call.Is(2, "after")) return SyntaxError();
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  int64_t length = 0;
  RETURN_IF_ERROR(ChangeList(call, target, IfNone::kLeave, [&](ListPlaces& places) -> Status {
    ASSIGN_OR_RETURN(const Values before, ReadValues(call, target, places));
    const std::vector<int64_t> found = Search(before, call.word(3), {});
    length = -1;
    if (found.empty()) return OkStatus();
    Values after = before;
    after.insert(after.begin() + found[0] + (is_before ? 0 : 1), std::string(call.word(4)));
    length = int64_t(after.size());
    return Rewrite(call, target, places, before, after);
  }));
  call.reply.Integer(length);
  return OkStatus();
}

Status LPos(Call& call) {
  ASSIGN_OR_RETURN(const SearchOptions options, ReadSearchOptions(call));
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  return ReadTogether(call, target, [&]() -> Status {
    ASSIGN_OR_RETURN(const auto places, ReadPlaces(call, target));
    Values values;
    if (places) {
      ASSIGN_OR_RETURN(values, ReadValues(call, target, *places));
    }
    const std::vector<int64_t> found = Search(values, call.word(2), options);
    if (options.count) call.reply.Array(found.size());
    else if (found.empty()) call.reply.Null();
    for (const int64_t at : found) call.reply.Integer(at);
    return OkStatus();
  });
}

Status LMove(Call& call) {
  const auto from_end = ListEndIn(call, 3);
  const auto to_end = ListEndIn(call, 4);
  if (!from_end || !to_end) return SyntaxError();
  return AnswerMove(call, *from_end, *to_end);
}

Status RPopLPush(Call& call) { return AnswerMove(call, ListEnd::kRight, ListEnd::kLeft); }

}  // namespace orrery::cache
