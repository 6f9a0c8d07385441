// LargeObjectStore keeps large objects in ordinary tables of their database, which it creates with the first object.
// They are therefore replicated, transactional and in backups like any rows. It checks no privileges. Not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "orrery/sql/types/acl_item.h"
#include "sql/session/routines/routine_sql.h"

namespace orrery::sql {

class LargeObjectStore {
 public:
  static constexpr int64_t kPageBytes = 2048;  // as in PostgreSQL, whose pg_largeobject clients may read
  static constexpr int64_t kBytesMax = INT32_MAX * kPageBytes;
  struct Metadata {
    RoleId owner = 0;
    std::vector<AclItem> acl;
  };
  struct Extent {
    int64_t offset = 0;
    int64_t length = 0;
  };

  explicit LargeObjectStore(RoutineSql& sql) : sql_(sql) {}

  // 0 chooses an unused OID.
  StatusOr<Oid> Create(Oid object, RoleId owner);
  // 42704 if there is none. Any change of an object requires its lock.
  StatusOr<Metadata> Find(Oid object, RowLock lock);
  Status SetMetadata(Oid object, const Metadata& metadata);
  Status Remove(Oid object);
  StatusOr<int64_t> Size(Oid object);
  // Stops at the end of the object. Holes read as zeros.
  StatusOr<std::string> Read(Oid object, Extent extent);
  Status Write(Oid object, int64_t offset, std::string_view bytes);
  Status Truncate(Oid object, int64_t size);

 private:
  using Rows = std::vector<std::vector<Datum>>;
  using Parameters = std::vector<std::pair<Oid, Datum>>;
  struct Statement {
    std::shared_ptr<const ParsedStatement> parsed;
    RoutinePlan plan;
  };

  bool HasTables() const;
  Status CreateTables();
  StatusOr<Rows> ReadPages(Oid object, Extent extent);
  StatusOr<std::string> ReadPage(Oid object, int64_t offset);
  Status WritePages(Oid object, const std::map<int64_t, std::string>& pages);
  // Runs a statement as the bootstrap role. `text` is a literal, in which $1 is the object.
  StatusOr<Rows> Query(std::string_view text, Oid object, const Parameters& more = {});
  StatusOr<Rows> Run(std::string_view text, const Parameters& parameters);

  RoutineSql& sql_;
  std::map<std::string_view, Statement> statements_;
};

}  // namespace orrery::sql
