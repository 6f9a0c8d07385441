// Entry: what stands under a key of a namespace.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "cache/table_directory.h"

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

class SqlLink;

// The rows of the keys that the commands of one transaction use: each is read once, and written once after them.
struct EntriesInHand {
  struct Row {
    TableShapePtr table;
    FoundEntry found;
    bool is_changed = false;
    bool has_stale_items = false;  // the key has been deleted, but its elements not yet
  };
  SqlLink* link = nullptr;
  bool has_locks = false;                                        // LockKeys has locked those that were declared
  std::map<std::pair<std::string, std::string>, Row> rows = {};  // by key and TableShape::from
  size_t bytes = 0;                                              // at least those of the rows
  bool has_stale_items = false;                                  // some row may have them
  bool only_removes = true;                                      // no command so far may have added data
};

}  // namespace orrery::cache
