// What a key means: `[database.]schema.table[@index]:part[:part…]` names a row, each piece percent-encoded
// (docs/guide/redis.md). Pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace orrery::cache {

struct RowKey {
  std::string database;  // empty: the connection's
  std::string schema;
  std::string table;
  std::string index;     // empty: the primary key
  std::string rest;      // behind the first colon, as written
  std::string untagged;  // the same without the braces of a hash tag
};

// A quick test: if it is false, so is ParseRowKey.
inline bool MayNameTable(std::string_view key) {
  for (const char c : key) {
    if (c == ':' || c == '.') return c == '.';
  }
  return false;
}
// Nothing: the key names no table.
std::optional<RowKey> ParseRowKey(std::string_view key);
// The values of so many key columns; nothing: there are more or fewer, or one is not encoded well. A single one may
// have colons as they are.
std::optional<std::vector<std::string>> PartsOf(std::string_view rest, size_t count);

// "schema.table:", or "database.schema.table:".
std::string TablePrefix(std::string_view database, std::string_view schema, std::string_view table);
std::string EncodePart(std::string_view value);

}  // namespace orrery::cache
