// What dbctl migrate verifies before it changes a database.
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/migrate/migration.h"
#include "cli/schema_check/exposures.h"
#include "orrery/base/quoting.h"
#include "replication/libpq/libpq_server.h"

namespace orrery::cli {
namespace {

// PostgreSQL finds the rows of a table without a key by comparing all their columns.
Status CheckReversible(MigrationSide& source) {
  ASSIGN_OR_RETURN(const std::string may_subscribe,
                   source.Value("SELECT current_setting('is_superuser')::bool OR EXISTS (SELECT FROM pg_roles "
                                "WHERE rolname = 'pg_create_subscription' AND pg_has_role(oid, 'USAGE') "
                                "AND version() NOT LIKE '%OrreryDB%')"));
  if (may_subscribe != "t") return FailedPreconditionError("--reverse needs a role that may subscribe on the source");
  ASSIGN_OR_RETURN(const auto tables,
                   source.Query(absl::StrCat("SELECT c.oid::regclass", kUserRelations,
                                             " AND c.relkind = 'r' AND c.relnatts > 0 "
                                             "AND version() NOT LIKE '%OrreryDB%' AND NOT EXISTS (SELECT FROM pg_index "
                                             "WHERE indrelid = c.oid AND (indisprimary OR indisreplident))"),
                                1));
  for (const auto& table : tables) {
    Status compared = source.Run("SELECT DISTINCT * FROM ONLY " + table[0] + " LIMIT 0");
    if (compared.ok()) continue;
    if (compared.sqlstate() != "42883") return compared;
    return compared.Annotate("--reverse could not update " + table[0]).WithHint("Add a primary key on both sides.");
  }
  return OkStatus();
}

// Each row is a name and what must be equal. Expressions are left out, because servers print them differently.
std::string DefinitionsQuery() {
  const std::string privileges =
      "(SELECT string_agg(p, ' ' ORDER BY p COLLATE \"C\") FROM (SELECT DISTINCT concat(grantee::regrole, "
      "privilege_type) p FROM aclexplode(acl) WHERE grantee <> owner AND privilege_type <> 'MAINTAIN') a)";
  return absl::StrCat(
      "WITH r AS (SELECT c.oid, c.oid::regclass::text AS name, relkind, relacl, relowner, relrowsecurity",
      kUserRelations,
      " AND c.oid NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'e')), "
      "f AS (SELECT oid::regprocedure::text AS name, prosrc, proacl, proowner FROM pg_proc WHERE oid >= 16384 "
      "AND pronamespace::regnamespace::text !~ '^(pg_|dbctl_fence$)' "
      "AND oid NOT IN (SELECT objid FROM pg_depend WHERE deptype IN ('e', 'i'))) "
      "SELECT 'relation ' || name, relrowsecurity::text FROM r WHERE relkind IN ('r', 'p', 'v', 'm', 'i', 'I') "
      "UNION ALL SELECT format('constraint %I on %s', conname, name), concat(contype, condeferrable, "
      "condeferred, CASE contype WHEN 'f' THEN concat(confrelid::regclass, confupdtype, confdeltype, confmatchtype) "
      "END) FROM pg_constraint "
      "JOIN r ON r.oid = conrelid WHERE contype IN ('c', 'f', 'p', 'u', 'x') AND conparentid = 0 "
      "UNION ALL SELECT format('column %I of %s', attname, name), concat(format_type(atttypid, atttypmod), attnotnull) "
      "FROM pg_attribute JOIN r ON r.oid = attrelid WHERE relkind IN ('r', 'p') AND attnum > 0 AND NOT attisdropped "
      "UNION ALL SELECT format('trigger %I on %s', tgname, name), tgenabled::text FROM pg_trigger "
      "JOIN r ON r.oid = tgrelid WHERE NOT tgisinternal AND tgname <> 'dbctl_fence' "
      "UNION ALL SELECT format('policy %I on %s', polname, name), '' FROM pg_policy JOIN r ON r.oid = polrelid "
      "UNION ALL SELECT 'relation ' || name, concat(indrelid::regclass, indisunique, indnatts, indpred IS NULL) "
      "FROM pg_index JOIN r ON r.oid = indexrelid "
      "UNION ALL SELECT 'type ' || t.oid::regtype, concat(typtype, typnotnull, nullif(typbasetype, 0)::regtype, "
      "(SELECT array_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid)) FROM pg_type t "
      "WHERE t.oid >= 16384 AND typtype IN ('d', 'e', 'r') AND typnamespace::regnamespace::text !~ '^pg_' "
      "AND t.oid NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'e') "
      // The first role is a superuser here, but not in a managed service.
      "UNION ALL SELECT 'role ' || rolname, CASE WHEN rolname <> 'postgres' THEN concat(rolcanlogin, rolsuper, "
      "rolinherit, rolcreatedb, rolbypassrls, rolconnlimit) END FROM pg_roles WHERE rolname !~ '^pg_' "
      "UNION ALL SELECT 'search_path of role ' || rolname, translate(s, ' \"', '') FROM pg_roles, unnest(rolconfig) s "
      "WHERE s LIKE 'search_path=%' "
      "UNION ALL SELECT 'routine ' || name, md5(convert_to(prosrc, 'UTF8')) FROM f "
      "UNION ALL SELECT 'privileges on ' || name, ",
      privileges,
      " FROM (SELECT name, relacl, relowner FROM r WHERE relkind IN ('r', 'p', 'v', 'm', 'S') "
      "UNION ALL SELECT name, coalesce(proacl, acldefault('f', proowner)), proowner FROM f "
      "UNION ALL SELECT 'the database', coalesce(datacl, acldefault('d', datdba)), datdba FROM pg_database "
      "WHERE datname = current_database()) o (name, acl, owner) "
      "UNION ALL SELECT 'the sort order of text', string_agg(t, '' ORDER BY t) "
      "FROM unnest(ARRAY['a', 'B', '_c', 'ch', 'd', '10', '9']) t "
      // The locale without its country and encoding. The name of its column depends on the server's version.
      "UNION ALL SELECT 'the sort order of text', regexp_replace(regexp_replace(lower(coalesce(j ->> 'datlocale', "
      "j ->> 'daticulocale', j ->> 'datcollate')), '^(posix|pg_unicode_fast)$', 'c'), "
      "'^([a-z]+)([-_][a-z][a-z])?([.][^@]*)?', '\\1') "
      "FROM (SELECT to_jsonb(d) j FROM pg_database d WHERE datname = current_database()) d");
}

// `role` is an expression. Without the first of the roles, the sessions of others look like background processes, and
// would keep writing.
StatusOr<std::string> FindRolesNeededToFence(MigrationSide& source, const std::string& role) {
  return source.Value(
      "SELECT string_agg(r, ', ') FROM pg_roles u, pg_database, unnest(ARRAY["
      "'pg_read_all_stats', 'pg_signal_backend', pg_get_userbyid(datdba)::text]) r "
      "WHERE datname = current_database() AND NOT pg_has_role(u.oid, r::name, 'USAGE') AND rolname = " +
      role);
}

}  // namespace

Status CheckCutover(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string missing, FindRolesNeededToFence(migration.source, "current_user"));
  if (!missing.empty()) {
    return FailedPreconditionError("to stop the source's writes, its role needs the privileges of " + missing)
        .WithHint("Grant these roles, or connect as a superuser.");
  }
  return migration.options.reverses ? CheckReversible(migration.source) : OkStatus();
}

Status WarnAboutFailover(Migration& migration) {
  ASSIGN_OR_RETURN(const replication::SourceRole role, migration.source.fence().RoleFor(migration.options.name));
  if (role == replication::SourceRole::kReplaced)
    WarnAbout(migration, "another database has replaced the source", "the target does not receive its changes");
  if (!migration.options.is_standby) return OkStatus();
  ASSIGN_OR_RETURN(auto url, replication::ParseConnectionString(migration.options.from_for_target));
  ASSIGN_OR_RETURN(
      const std::string missing,
      FindRolesNeededToFence(migration.source, url["user"].empty() ? "current_user" : QuotedText(url["user"])));
  WarnAbout(migration, "to fence the source after a promotion, the subscription's role needs the privileges of",
            missing);
  return OkStatus();
}

Status CheckUnusedTarget(Migration& migration) {
  MigrationSide &source = migration.source, &target = migration.target;
  ASSIGN_OR_RETURN(const std::string object, target.Value("SELECT 1 FROM pg_largeobject_metadata LIMIT 1"));
  if (!object.empty() && migration.options.copies_large_objects)
    return FailedPreconditionError("the target already has large objects, which --large-objects would remove");
  ASSIGN_OR_RETURN(const std::string slots,
                   target.Value("SELECT coalesce(array_agg(slot_name::text), '{}') "
                                "FROM pg_replication_slots WHERE database = current_database()"));
  ASSIGN_OR_RETURN(const std::string back,
                   source.Value(absl::StrCat("SELECT subname FROM pg_subscription WHERE subdbid = ", kOwnDatabase,
                                             " AND subslotname::text = ANY (", QuotedText(slots), "::text[])")));
  if (!back.empty()) {
    return FailedPreconditionError("the source subscribes to the target as " + back)
        .WithHint("Changes would circulate between the two. Check --from and --to.");
  }
  ASSIGN_OR_RETURN(const auto tables,
                   source.Query(absl::StrCat("SELECT c.oid::regclass", kUserRelations,
                                             " AND c.relkind = 'r' AND c.relpersistence = 'p' ORDER BY 1"),
                                1));
  for (const auto& table : tables) {
    const StatusOr<std::string> row = target.Value("SELECT 1 FROM " + table[0] + " LIMIT 1");
    if (row.status().sqlstate() == "42P01" || row.status().sqlstate() == "3F000") continue;
    RETURN_IF_ERROR(row.status());
    if (row->empty()) continue;
    return FailedPreconditionError("the target's table " + table[0] + " already has rows")
        .WithHint("A migration needs empty tables. Check whether this database is already in use.");
  }
  const std::string& name = migration.options.name;
  ASSIGN_OR_RETURN(const std::string slot,
                   source.Value("SELECT 1 FROM pg_replication_slots WHERE slot_name = " + QuotedText(name)));
  if (slot.empty()) return OkStatus();
  return AlreadyExistsError("the source already has a slot named " + name)
      .WithHint("Check --to, or choose another --name.");
}

Status ListLeftBehind(Migration& migration, Operation& operation) {
  const std::string& name = migration.options.name;
  const std::string is_foreign = " !~ " + QuotedText("^" + name + "(_back(_[0-9]+)?)?$");
  const std::string query = absl::StrCat(
      "SELECT 'the rows of the unlogged table ' || c.oid::regclass", kUserRelations,
      " AND c.relkind = 'r' AND c.relpersistence = 'u' "
      "UNION ALL SELECT 'publication ' || pubname FROM pg_publication WHERE pubname",
      is_foreign,
      " UNION ALL SELECT 'replication slot ' || slot_name FROM pg_replication_slots "
      "WHERE database = current_database() AND NOT temporary AND slot_name",
      is_foreign, " UNION ALL SELECT 'subscription ' || subname FROM pg_subscription WHERE subdbid = ", kOwnDatabase,
      migration.options.copies_large_objects
          ? ""
          : " UNION ALL (SELECT 'large objects' FROM pg_largeobject_metadata LIMIT 1)");
  ASSIGN_OR_RETURN(const auto items, migration.source.Query(query, 1));
  for (const auto& item : items) operation.LeaveBehind(item[0]);
  return OkStatus();
}

Status WarnAboutExposures(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string is_same_product, migration.source.Value("SELECT version() LIKE '%OrreryDB%'"));
  if (is_same_product == "t") return OkStatus();
  const auto exposures = migration.source.Query(kExposuresQuery, 2);
  if (!exposures.ok()) {
    WarnAbout(migration, "differences were not checked", std::string(exposures.status().message()));
    return OkStatus();
  }
  for (const auto& exposure : *exposures) WarnAbout(migration, exposure[0], exposure[1]);
  return OkStatus();
}

Status CompareDefinitions(Migration& migration) {
  ASSIGN_OR_RETURN(const auto expected, migration.source.Query(DefinitionsQuery(), 2));
  ASSIGN_OR_RETURN(const auto rows, migration.target.Query(DefinitionsQuery(), 2));
  const std::set<std::vector<std::string>> found(rows.begin(), rows.end());
  std::set<std::string> different;
  for (const auto& definition : expected) {
    if (!found.contains(definition)) different.insert(definition[0]);
  }
  WarnAbout(migration, "missing or different on the " + migration.target.role(), absl::StrJoin(different, ", "));
  return OkStatus();
}

}  // namespace orrery::cli
