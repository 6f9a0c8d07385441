#include "cache/values/list_places.h"

#include <vector>

namespace orrery::cache {

std::optional<int64_t> ListPlaces::At(int64_t index) const {
  if (index >= size() || index < -size()) return std::nullopt;
  return index < 0 ? last + 1 + index : first + index;
}

ListPlaces ListPlaces::Cut(int64_t from, int64_t to) const {
  if (from < 0) from = std::max<int64_t>(0, from < -size() ? 0 : from + size());
  if (to < 0) to = to < -size() ? -1 : to + size();
  to = std::min(to, size() - 1);
  return from > to ? ListPlaces{} : ListPlaces{.first = first + from, .last = first + to};
}

ListPlaces PlacesOf(const Entry& entry) {
  const std::string_view text = entry.value;
  const size_t blank = text.find(' ');
  if (blank == std::string_view::npos) return {};
  const auto first = ParseInteger(text.substr(0, blank));
  const auto last = ParseInteger(text.substr(blank + 1));
  return first && last && *first <= *last ? ListPlaces{.first = *first, .last = *last} : ListPlaces{};
}

StatusOr<std::optional<ListPlaces>> ReadPlaces(Call& call, const Target& target) {
  ASSIGN_OR_RETURN(const auto entry, ReadCollection(call, target, kListType));
  return entry ? std::optional(PlacesOf(*entry)) : std::nullopt;
}

Status ChangeList(Call& call, const Target& target, IfNone if_none,
                  const std::function<Status(ListPlaces& places)>& change) {
  return ChangeCollection(call, target, kListType, if_none, [&](Entry& entry) -> StatusOr<Left> {
    ListPlaces places = PlacesOf(entry);
    RETURN_IF_ERROR(change(places));
    if (places.size() == 0) return Left::kNothing;
    entry.value = std::to_string(places.first) + " " + std::to_string(places.last);
    return Left::kSomething;
  });
}

StatusOr<const Rows*> ReadElements(Call& call, const Target& target, ListPlaces places) {
  const std::string first = std::to_string(places.first);
  const std::string last = std::to_string(places.last);
  const Parameter parameters[] = {{first}, {last}};
  return RunOnItems(call, target,
                    "SELECT value FROM {} WHERE key = $1 AND position >= $2 AND position <= $3 ORDER BY position",
                    parameters);
}

Status RemoveElements(Call& call, const Target& target, ListPlaces places) {
  if (places.size() == 0) return OkStatus();
  const std::string first = std::to_string(places.first);
  const std::string last = std::to_string(places.last);
  const Parameter parameters[] = {{first}, {last}};
  return RunOnItems(call, target, "DELETE FROM {} WHERE key = $1 AND position >= $2 AND position <= $3", parameters)
      .status();
}

Status WriteElements(Call& call, const Target& target, int64_t first, std::span<const std::string_view> values) {
  if (values.empty()) return OkStatus();
  if (values.size() == 1) {
    const std::string position = std::to_string(first);
    const Parameter parameters[] = {{position}, {values[0], true}};
    return RunOnItems(
               call, target,
               "INSERT INTO {} (key, position, value) VALUES ($1, $2, $3) ON CONFLICT (key, position, member) DO "
               "UPDATE SET value = excluded.value",
               parameters)
        .status();
  }
  const std::string before = std::to_string(first - 1);
  const std::string array = ArrayOfValues(target, values);
  const Parameter parameters[] = {{before}, {array, true}};
  return RunOnItems(call, target,
                    "INSERT INTO {} (key, position, value) SELECT $1::text, $2::bigint + n, v FROM unnest($3::" +
                        target.table->value_type +
                        "[]) WITH ORDINALITY AS t (v, n) ON CONFLICT (key, position, member) DO UPDATE SET value = "
                        "excluded.value",
                    parameters)
      .status();
}

Status Push(Call& call, const Target& target, ListPlaces& places, ListEnd end,
            std::span<const std::string_view> values) {
  const auto count = int64_t(values.size());
  if (end == ListEnd::kRight) {
    RETURN_IF_ERROR(WriteElements(call, target, places.last + 1, values));
    places.last += count;
    return OkStatus();
  }
  const std::vector<std::string_view> reversed(values.rbegin(), values.rend());
  RETURN_IF_ERROR(WriteElements(call, target, places.first - count, reversed));
  places.first -= count;
  return OkStatus();
}

// Who has deleted a row by SQL has left a gap.
StatusOr<std::optional<std::string>> Pop(Call& call, const Target& target, ListPlaces& places, ListEnd end) {
  while (places.size() > 0) {
    const std::string position = std::to_string(end == ListEnd::kLeft ? places.first++ : places.last--);
    const Parameter parameters[] = {{position}};
    ASSIGN_OR_RETURN(
        const Rows* const rows,
        RunOnItems(call, target, "DELETE FROM {} WHERE key = $1 AND position = $2 AND member = '' RETURNING value",
                   parameters));
    if (rows->count() > 0) return std::optional(std::string(rows->at(0, 0).value_or("")));
  }
  return std::optional<std::string>();
}

StatusOr<std::optional<std::vector<std::string>>> PopMany(Call& call, const Target& target, ListEnd end,
                                                          int64_t count) {
  std::optional<std::vector<std::string>> values;
  RETURN_IF_ERROR(ChangeList(call, target, IfNone::kLeave, [&](ListPlaces& places) -> Status {
    values.emplace();
    const ListPlaces taken = end == ListEnd::kLeft || count == 0 ? places.Cut(0, count - 1) : places.Cut(-count, -1);
    if (count == 0) return OkStatus();
    ASSIGN_OR_RETURN(const Rows* const rows, ReadElements(call, target, taken));
    for (size_t i = 0; i < rows->count(); ++i) values->emplace_back(rows->at(i, 0).value_or(""));
    if (end == ListEnd::kRight) std::reverse(values->begin(), values->end());
    (end == ListEnd::kLeft ? places.first : places.last) += end == ListEnd::kLeft ? taken.size() : -taken.size();
    return RemoveElements(call, target, taken);
  }));
  return values;
}

StatusOr<std::optional<std::string>> MoveElement(Call& call, const Target& from, ListEnd from_end, const Target& to,
                                                 ListEnd to_end) {
  std::optional<std::string> value;
  RETURN_IF_ERROR(call.connection.InTransaction(call.context, *from.link, SqlLink::Mode::kWrite, [&]() -> Status {
    value.reset();
    ASSIGN_OR_RETURN(const auto source, ReadCollection(call, from, kListType, EntryLock::kForUpdate));
    if (!source) return OkStatus();
    RETURN_IF_ERROR(ReadCollection(call, to, kListType).status());
    const bool is_same = from.table == to.table && from.parts == to.parts;
    RETURN_IF_ERROR(ChangeList(call, from, IfNone::kLeave, [&](ListPlaces& places) -> Status {
      ASSIGN_OR_RETURN(value, Pop(call, from, places, from_end));
      if (!is_same || !value) return OkStatus();
      const std::string_view words[] = {*value};
      return Push(call, to, places, to_end, words);
    }));
    if (is_same || !value) return OkStatus();
    return ChangeList(call, to, IfNone::kCreate, [&](ListPlaces& places) -> Status {
      const std::string_view words[] = {*value};
      return Push(call, to, places, to_end, words);
    });
  }));
  return value;
}

std::optional<ListEnd> ListEndIn(const Call& call, size_t i) {
  if (call.Is(i, "left")) return ListEnd::kLeft;
  return call.Is(i, "right") ? std::optional(ListEnd::kRight) : std::nullopt;
}

}  // namespace orrery::cache
