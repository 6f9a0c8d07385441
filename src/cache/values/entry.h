// Entry: what stands under a key of a namespace.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace orrery::cache {

struct Entry {
  std::string value;                  // of a list: where its elements lie (list_places.h)
  std::optional<int64_t> expires_us;  // since 2000; nothing: never
  std::string type = {};              // "list", "set", "zset", "hash": elements in table->items; empty: a string
  bool is_string() const { return type.empty(); }
};

// A key's row as it was read.
struct FoundEntry {
  std::optional<Entry> entry;
  std::string type;  // of the row, also if its time has come
};

// The row of a key that several commands of one transaction write: it is read once, and written once behind them.
struct EntryInHand {
  std::string table;  // TableShape::from
  std::string key;
  std::optional<FoundEntry> found;  // nothing: it has not been read yet
  bool is_changed = false;
};

}  // namespace orrery::cache
