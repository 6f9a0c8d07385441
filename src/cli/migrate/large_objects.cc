// Logical replication does not carry large objects, so dbctl migrate copies those that differ.
#include <map>

#include "absl/strings/str_cat.h"
#include "cli/dbctl.h"
#include "cli/migrate/migration.h"

namespace orrery::cli {
namespace {

struct LargeObject {
  std::string digest;
  std::string privileges;  // the statements that set the owner and the grants
  friend bool operator==(const LargeObject&, const LargeObject&) = default;
};
using LargeObjects = std::map<std::string, LargeObject>;  // by OID

StatusOr<LargeObjects> ListLargeObjects(MigrationSide& side) {
  constexpr char kQuery[] =
      "SELECT oid, md5(lo_get(oid)), format('ALTER LARGE OBJECT %s OWNER TO %s;%s', oid, lomowner::regrole, "
      "(SELECT string_agg(g, '' ORDER BY g COLLATE \"C\") FROM (SELECT format('GRANT %s ON LARGE OBJECT %s TO %s%s;', "
      "privilege_type, m.oid, CASE WHEN grantee = 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, "
      "CASE WHEN bool_or(is_grantable) THEN ' WITH GRANT OPTION' END) g FROM aclexplode(lomacl) "
      "WHERE grantee <> lomowner GROUP BY grantee, privilege_type) a)) FROM pg_largeobject_metadata m";
  ASSIGN_OR_RETURN(const auto rows, side.Query(kQuery, 3));
  LargeObjects objects;
  for (const auto& row : rows) objects[row[0]] = {row[1], row[2]};
  return objects;
}

Status CopyContents(Migration& migration, const std::string& oid) {
  constexpr uint64_t kPieceBytes = uint64_t{1} << 20;
  for (uint64_t offset = 0;; offset += kPieceBytes) {
    const std::string place = absl::StrCat(oid, ", ", offset, ", ");
    ASSIGN_OR_RETURN(const std::string hex,
                     migration.source.Value(absl::StrCat("SELECT encode(lo_get(", place, kPieceBytes, "), 'hex')")));
    RETURN_IF_ERROR(migration.target.Run(absl::StrCat("SELECT lo_put(", place, "decode('", hex, "', 'hex'))")));
    if (hex.size() < 2 * kPieceBytes) return OkStatus();
  }
}

}  // namespace

Status CopyLargeObjects(Migration& migration) {
  MigrationSide& target = migration.target;
  RETURN_IF_ERROR(migration.source.Run("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ"));
  ASSIGN_OR_RETURN(const LargeObjects wanted, ListLargeObjects(migration.source));
  ASSIGN_OR_RETURN(LargeObjects surplus, ListLargeObjects(target));
  uint64_t copied = 0;
  for (const auto& [oid, object] : wanted) {
    const auto present = surplus.extract(oid);
    if (present && present.mapped() == object) continue;
    RETURN_IF_ERROR(target.Run(
        absl::StrCat("BEGIN; ", present ? "SELECT lo_unlink(" + oid + "); " : "", "SELECT lo_create(", oid, ")")));
    RETURN_IF_ERROR(CopyContents(migration, oid));
    RETURN_IF_ERROR(target.Run(object.privileges + "COMMIT"));
    ++copied;
  }
  for (const auto& [oid, object] : surplus) RETURN_IF_ERROR(target.Run("SELECT lo_unlink(" + oid + ")"));
  if (copied > 0) ReportStep("Copied " + CountText(copied, "large object"));
  return migration.source.Run("COMMIT");
}

Status CompareLargeObjects(Migration& migration) {
  ASSIGN_OR_RETURN(const LargeObjects expected, ListLargeObjects(migration.source));
  ASSIGN_OR_RETURN(const LargeObjects found, ListLargeObjects(migration.target));
  return found == expected ? OkStatus() : DataLossError("the large objects differ").WithHint("See --large-objects.");
}

}  // namespace orrery::cli
