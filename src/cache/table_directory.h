// TableDirectory: what commands need to know of tables, with the statements that read their rows by key. It looks at
// the node's catalog, whose leases tell when a table has changed. Not thread-safe: one a connection.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "orrery/base/hash.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/session/redis_call.h"

namespace orrery::cache {

// Whether its rows are keys of Redis clients: what `dbctl cache namespace` makes.
bool IsNamespace(const sql::Table& table);

struct TableShape {
  enum class Kind : uint8_t {
    kRows,     // a key is a row: a hash, or JSON
    kStrings,  // a namespace: a key is a string that may expire, or a list, set, sorted set or hash
  };
  Kind kind = Kind::kRows;
  sql::TablePtr table;
  std::string database;
  std::string schema;
  std::string name;
  std::string from;                  // quoted, for SQL
  std::vector<std::string> columns;  // all, in order
  std::vector<std::string> key;      // those that make the key, in its order
  bool is_primary = true;            // that key
  bool is_key_text = false;          // one column of text
  bool takes_writes = true;          // from Redis clients: WITH (redis_writes = off) forbids them
  std::string expiry;                // quoted: the column that says when a row ends (redis_expiry); empty: none
  std::string where;                 // `"id" = $1 AND …`, and that the row has not ended
  std::string where_ended;           // the same, of one that has
  std::string read_all;              // its columns; of a string: value, expires_at
  std::string read_nothing;          // whether it is there
  // Of a namespace.
  bool is_absent = false;  // nobody has made it yet: it reads as an empty one
  bool has_types = false;  // a column says what is no string; `items` has its elements
  std::string items;       // quoted
  std::string value_type;  // bytea or text
  // A condition, of a table whose rows end.
  std::string LivesOn() const { return "(" + expiry + " IS NULL OR " + expiry + " > now())"; }
};
using TableShapePtr = std::shared_ptr<const TableShape>;

// What a namespace is read as before its table is there.
TableShapePtr AbsentNamespace(std::string_view database, std::string_view schema, std::string_view table);

// `"a", "b"`: names as SQL writes them.
std::string QuotedList(const std::vector<std::string>& names);

class TableDirectory {
 public:
  // With a caller, tables are looked up in its transaction, which may have locked them.
  explicit TableDirectory(sql::Catalog& catalog, sql::RedisCall* caller = nullptr)
      : catalog_(catalog), caller_(caller) {}

  // Runs a transaction's `body` without looking known tables up again. A lookup could wait for a schema change that
  // waits for the transaction, and no deadlock detection would see that.
  Status Pinned(const runtime::Context& context, const std::function<Status()>& body);

  // By the primary key, or by the unique index of that name. 42P01: no such table. 42704: no such index. 42809: nothing
  // there that keys could name.
  StatusOr<TableShapePtr> Find(const runtime::Context& context, std::string_view database, std::string_view schema,
                               std::string_view table, std::string_view index);
  // Grows when what Find has given may not be right any more.
  StatusOr<uint64_t> Version(const runtime::Context& context);
  // The role of the connection; 0 for the node itself.
  sql::RoleId client() const { return client_; }
  void set_client(sql::RoleId role) { client_ = role; }
  // The roles and privileges as of the last successful call.
  const sql::Access& access() const { return *access_; }
  StatusOr<bool> HasSchema(const runtime::Context& context, std::string_view database, std::string_view schema);
  // Calls `decide` once for each subject and version, so that the keys of a connection do not change their meaning.
  StatusOr<bool> Decide(const std::string& subject, const std::function<StatusOr<bool>()>& decide);

 private:
  Status Refresh(const runtime::Context& context);
  StatusOr<sql::TableUse> LookUp(const runtime::Context& context, const sql::DatabaseDescriptor& database,
                                 std::string_view schema, std::string_view table);

  sql::Catalog& catalog_;
  sql::RedisCall* const caller_;
  sql::RoleId client_ = 0;
  bool is_pinned_ = false;
  sql::AccessPtr access_;
  uint64_t generation_ = 0;
  uint64_t version_ = 0;
  absl::flat_hash_map<std::string, TableShapePtr, StringHash, StringEq> known_;  // while both above hold
  absl::flat_hash_map<std::string, bool, StringHash, StringEq> decisions_;       // likewise
  std::string name_;                                                             // of a look-up
};

}  // namespace orrery::cache
