// SORT and SORT_RO.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cache/commands/command_functions.h"
#include "cache/protocol/float_text.h"
#include "cache/values/hash_fields.h"
#include "cache/values/list_places.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::cache {

namespace {

struct SortOptions {
  bool is_descending = false;
  bool is_alphabetic = false;
  bool sorts = true;  // false after BY with a constant
  std::optional<std::string_view> by;
  std::vector<std::string_view> gets;
  std::optional<std::string_view> store;
  int64_t offset = 0;
  int64_t limit = -1;
};

StatusOr<SortOptions> ReadSortOptions(const Call& call) {
  SortOptions options;
  for (size_t i = 2; i < call.words.size(); ++i) {
    if (call.Is(i, "asc") || call.Is(i, "desc")) {
      options.is_descending = call.Is(i, "desc");
    } else if (call.Is(i, "alpha")) {
      options.is_alphabetic = true;
    } else if (call.Is(i, "limit") && i + 2 < call.words.size()) {
      ASSIGN_OR_RETURN(options.offset, IntegerIn(call.word(++i)));
      ASSIGN_OR_RETURN(options.limit, IntegerIn(call.word(++i)));
    } else if (call.HasValue(i, "store") && call.Is(0, "sort")) {
      options.store = call.word(++i);
    } else if (call.HasValue(i, "by")) {
      options.by = call.word(++i);
      if (options.by->find('*') == std::string_view::npos) options.sorts = false;
    } else if (call.HasValue(i, "get")) {
      options.gets.push_back(call.word(++i));
    } else {
      return SyntaxError();
    }
  }
  if (options.gets.empty()) options.gets.emplace_back("#");
  return options;
}

class Sorter {
 public:
  Sorter(Call& call, const SortOptions& options)
      : call_(call), options_(options), memory_(sql::MemoryPool::kUnlimited, call.connection.memory().account()) {}

  Status Run(const Target& source) {
    ASSIGN_OR_RETURN(std::vector<Item> items, ReadItems(source));
    if (options_.sorts) {
      for (Item& item : items) RETURN_IF_ERROR(Weigh(item));
      std::sort(items.begin(), items.end());
    }
    if (options_.is_descending) std::reverse(items.begin(), items.end());
    auto chosen = std::span(items).subspan(size_t(std::clamp<int64_t>(options_.offset, 0, std::ssize(items))));
    chosen = chosen.first(std::min(chosen.size(), size_t(options_.limit)));
    std::vector<Value> values;
    for (const Item& item : chosen) {
      for (const std::string_view pattern : options_.gets) {
        ASSIGN_OR_RETURN(values.emplace_back(), Resolve(pattern, item));
      }
    }
    if (options_.store) return Store(values);
    call_.reply.Array(values.size());
    for (const Value& value : values) call_.reply.BulkOrNull(value);
    return OkStatus();
  }

 private:
  using Value = std::optional<std::string>;
  struct Item {
    double number = 0;
    Value text = {};
    std::string element;
    auto operator<=>(const Item&) const = default;
  };

  StatusOr<std::vector<Item>> ReadItems(const Target& source) {
    ASSIGN_OR_RETURN(const auto entry, ReadEntry(call_, source, EntryLock::kNone));
    std::vector<Item> items;
    if (!entry) return items;
    if (entry->type != kListType && entry->type != kSetType && entry->type != kSortedSetType) return WrongType();
    constexpr std::string_view kRead =
        "SELECT coalesce(value, member) FROM {} WHERE key = $1 ORDER BY position, score, member";
    ASSIGN_OR_RETURN(const Rows* const rows, RunOnItems(call_, source, kRead));
    for (size_t i = 0; i < rows->count(); ++i) {
      items.push_back({.element = std::string(rows->at(i, 0).value_or(""))});
      RETURN_IF_ERROR(memory_.Charge(sizeof(Item) + items.back().element.size()));
    }
    return items;
  }

  // "#", "prefix*suffix" or "prefix*suffix->field".
  StatusOr<Value> LookUp(std::string_view pattern, const Item& item) {
    if (pattern == "#") return Value(item.element);
    const size_t star = pattern.find('*');
    if (star == std::string_view::npos) return Value();
    const size_t arrow = pattern.substr(0, pattern.size() - 1).find("->", star);
    const std::string key = std::string(pattern.substr(0, arrow)).replace(star, 1, item.element);
    if (!sql::CheckText(key).ok()) return Value();  // there can be no such key
    ASSIGN_OR_RETURN(const Target target, call_.connection.Find(call_.context, key));
    if (!target.is_string()) return Refusal("ERR patterns of SORT that name rows of tables are not supported");
    ASSIGN_OR_RETURN(auto entry, ReadEntry(call_, target, EntryLock::kNone));
    if (!entry || entry->type != (arrow == std::string_view::npos ? "" : kHashType)) return Value();
    if (entry->is_string()) return Value(std::move(entry->value));
    const std::string_view names[] = {pattern.substr(arrow + 2)};
    ASSIGN_OR_RETURN(std::vector<Field> fields, ReadFieldsOf(call_, target, names));
    return std::move(fields[0].value);
  }

  StatusOr<Value> Resolve(std::string_view pattern, const Item& item) {
    ASSIGN_OR_RETURN(Value value, LookUp(pattern, item));
    RETURN_IF_ERROR(memory_.Charge(2 * (sizeof value + (value ? value->size() : 0))));
    return value;
  }

  Status Weigh(Item& item) {
    ASSIGN_OR_RETURN(item.text, Resolve(options_.by.value_or("#"), item));
    if (options_.is_alphabetic || !item.text) return OkStatus();
    const std::optional<double> number = item.text->empty() ? 0 : ParseScore(*item.text);
    if (!number) return Refusal("ERR One or more scores can't be converted into double");
    item.number = *number;
    item.text.reset();
    return OkStatus();
  }

  Status Store(const std::vector<Value>& values) {
    ASSIGN_OR_RETURN(const Target to, FindString(call_, *options_.store));
    RETURN_IF_ERROR(RemoveEntry(call_, to).status());
    std::vector<std::string_view> words;
    words.reserve(values.size());
    for (const Value& value : values) words.push_back(value ? std::string_view(*value) : "");
    call_.reply.Integer(std::ssize(words));
    return ChangeList(call_, to, IfNone::kCreate,
                      [&](ListPlaces& places) { return Push(call_, to, places, ListEnd::kRight, words); });
  }

  Call& call_;
  const SortOptions& options_;
  sql::MemoryAccount memory_;
};

}  // namespace

Status Sort(Call& call) {
  ASSIGN_OR_RETURN(const SortOptions options, ReadSortOptions(call));
  ASSIGN_OR_RETURN(const Target source, FindString(call, call.word(1)));
  return (options.store ? ChangeTogether : ReadTogether)(call, source,
                                                         [&] { return Sorter(call, options).Run(source); });
}

}  // namespace orrery::cache
