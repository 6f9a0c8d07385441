// ListPlaces: where the elements of a list lie. They have positions without gaps, so that every place is one access by
// key; the first and the last position stand as the value of the list's key. Functions of one request.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "cache/values/collections.h"

namespace orrery::cache {

struct ListPlaces {
  int64_t first = 0;
  int64_t last = -1;
  int64_t size() const { return last - first + 1; }
  // Of an index that may count from the end; nothing: there is no such element.
  std::optional<int64_t> At(int64_t index) const;
  // Of a range of indexes, both ends included; empty: size() is 0.
  ListPlaces Cut(int64_t from, int64_t to) const;
};

enum class ListEnd : uint8_t { kLeft, kRight };

ListPlaces PlacesOf(const Entry& entry);
StatusOr<std::optional<ListPlaces>> ReadPlaces(Call& call, const Target& target);
// As ChangeCollection.
Status ChangeList(Call& call, const Target& target, IfNone if_none,
                  const std::function<Status(ListPlaces& places)>& change);

// Those at the positions, in order.
StatusOr<const Rows*> ReadElements(Call& call, const Target& target, ListPlaces places);
Status RemoveElements(Call& call, const Target& target, ListPlaces places);
// Writes elements side by side, the first at `first`; whatever stands there.
Status WriteElements(Call& call, const Target& target, int64_t first, std::span<const std::string_view> values);
// One after the other to that end.
Status Push(Call& call, const Target& target, ListPlaces& places, ListEnd end,
            std::span<const std::string_view> values);
// Nothing: the list is empty.
StatusOr<std::optional<std::string>> Pop(Call& call, const Target& target, ListPlaces& places, ListEnd end);

// The outermost first. Nothing: there is no such key.
StatusOr<std::optional<std::vector<std::string>>> PopMany(Call& call, const Target& target, ListEnd end, int64_t count);
// In one step. Nothing: there is none to be moved.
StatusOr<std::optional<std::string>> MoveElement(Call& call, const Target& from, ListEnd from_end, const Target& to,
                                                 ListEnd to_end);
// LEFT or RIGHT; nothing: another word.
std::optional<ListEnd> ListEndIn(const Call& call, size_t i);

}  // namespace orrery::cache
