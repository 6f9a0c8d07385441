// dbctl migrate, up to the point where the target follows the source.
#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <set>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "cli/configuration.h"
#include "cli/faults/interruptible.h"
#include "cli/migrate/later_definitions.h"
#include "cli/migrate/migration.h"
#include "cli/schema_check/dump_reader.h"
#include "orrery/base/quoting.h"
#include "replication/libpq/libpq_server.h"

namespace orrery::cli {
namespace {

// PostgreSQL refuses to update these once they are published. OrreryDB does not.
constexpr char kWithoutIdentity[] =
    " AND c.relkind = 'r' AND c.relpersistence = 'p' AND c.relreplident <> 'f' "
    "AND pg_get_replica_identity_index(c.oid) IS NULL AND version() NOT LIKE '%OrreryDB%'";

// A table without a key gets REPLICA IDENTITY FULL.
constexpr char kWithGeneratedIdentity[] =
    " AND EXISTS (SELECT FROM pg_attribute a WHERE attrelid = c.oid AND attgenerated <> '' AND NOT attisdropped AND "
    "coalesce((SELECT attnum = ANY (indkey) FROM pg_index WHERE indexrelid = pg_get_replica_identity_index(c.oid)), "
    "true))";

constexpr int kPostgres16 = 160000, kPostgres18 = 180000;
constexpr char kPublished[] = " AND c.relkind = 'r' AND c.relpersistence = 'p'";

struct DumpCommand {
  std::vector<std::string> words, environment;
};

StatusOr<std::string> OutputOfDump(DumpCommand command) {
  const auto pointers = [](std::vector<std::string>& texts) {
    std::vector<char*> out(texts.size() + 1);
    for (size_t i = 0; i < texts.size(); ++i) out[i] = texts[i].data();
    return out;
  };
  const std::string program = command.words[0];
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return UnavailableError("cannot run " + program);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
  pid_t child = 0;
  const int error = posix_spawnp(&child, program.c_str(), &actions, nullptr, pointers(command.words).data(),
                                 pointers(command.environment).data());
  posix_spawn_file_actions_destroy(&actions);
  close(ends[1]);
  std::string output;
  char buffer[1 << 14];
  ssize_t size = 0;
  while ((size = read(ends[0], buffer, sizeof buffer)) > 0) output.append(buffer, size_t(size));
  close(ends[0]);
  if (error != 0) return FailedPreconditionError("cannot run " + program).WithHint("See --pg-dump.");
  if (int status = 0; waitpid(child, &status, 0) == child && status == 0 && size == 0) return output;
  return FailedPreconditionError(program + " failed")
      .WithHint("It must be at least as new as the source; see --pg-dump.");
}

// The password is passed in the environment, because all users can read a command line.
StatusOr<std::string> DumpSchema(const MigrationOptions& options) {
  DumpCommand command{{options.pg_dump, "--schema-only", "--no-publications", "--no-subscriptions", "--no-tablespaces",
                       "--exclude-schema=dbctl_fence", "--encoding=UTF8", "--dbname="},
                      Environment()};
  ASSIGN_OR_RETURN(const auto connection, replication::ParseConnectionString(options.from));
  for (const auto& [name, value] : connection) {
    if (name == "password") {
      std::erase_if(command.environment, [](const std::string& entry) { return entry.starts_with("PGPASSWORD="); });
      command.environment.push_back("PGPASSWORD=" + value);
    } else {
      absl::StrAppend(&command.words.back(), name, "='", absl::StrReplaceAll(value, {{"'", "\\'"}, {"\\", "\\\\"}}),
                      "' ");
    }
  }
  return OutputOfDump(std::move(command));
}

// In a transaction block, which continues if the target refuses the statement. Returns the refusal's text, if any.
StatusOr<std::string> TryStatement(MigrationSide& target, const std::string& statement) {
  RETURN_IF_ERROR(target.Run("SAVEPOINT definition"));  // separately, because a syntax error rejects a whole string
  const Status status = target.Run(statement + "\n; RELEASE definition");
  if (!status.ok()) RETURN_IF_ERROR(target.Run("ROLLBACK TO definition; RELEASE definition"));
  return std::string(status.message());
}

// A search path is stored as a list of names, which are quoted where necessary.
std::string SearchPathLiterals(const std::string& path) {
  std::vector<std::string> names(1);
  bool is_quoted = false;
  for (size_t i = 0; i < path.size(); ++i) {
    if (is_quoted && path.compare(i, 2, "\"\"") == 0) names.back() += path[++i];
    else if (path[i] == '"') is_quoted = !is_quoted;
    else if (is_quoted) names.back() += path[i];
    else if (path[i] == ',') names.emplace_back();
    else if (!absl::ascii_isspace(path[i])) names.back() += absl::ascii_tolower(path[i]);
  }
  for (std::string& name : names) name = QuotedText(name);
  return absl::StrJoin(names, ", ");
}

// `owners` returns what follows ALTER, and its setconfig. Placement rules and outcomes describe the source's cluster.
Status CopySettings(Migration& migration, const std::string& owners) {
  ASSIGN_OR_RETURN(
      const auto rows,
      migration.source.Query("SELECT owner, split_part(s, '=', 1), substr(s, strpos(s, '=') + 1) FROM (" + owners +
                                 ") o (owner, settings), unnest(settings) s WHERE s !~ '^(dbctl|orrery)\\.'",
                             3));
  for (const auto& row : rows) {
    const std::string &owner = row[0], &name = row[1];
    if (owner.starts_with("DATABASE") && name == "default_transaction_read_only") continue;
    const std::string statement =
        absl::StrCat("ALTER ", owner, " SET ", absl::StrReplaceAll(QuotedName(name), {{".", "\".\""}}), " TO ",
                     name == "search_path" ? SearchPathLiterals(row[2]) : QuotedText(row[2]));
    ASSIGN_OR_RETURN(const std::string refusal, TryStatement(migration.target, statement));
    WarnAbout(migration, "the setting " + name + " was not copied", refusal);
    if (refusal.empty()) ReportStep("Setting " + name + " for " + owner);
  }
  return OkStatus();
}

// pg_dump omits the owner, the privileges and the settings of the database itself.
Status CopyDatabaseProperties(Migration& migration) {
  MigrationSide &source = migration.source, &target = migration.target;
  ASSIGN_OR_RETURN(const std::string name, target.Value("SELECT current_database()"));
  const std::string database = QuotedText(name), own = " WHERE datname = current_database()";
  RETURN_IF_ERROR(target.RunGenerated(source, absl::StrCat("SELECT format('ALTER DATABASE %I OWNER TO %s', ", database,
                                                           ", datdba::regrole) FROM pg_database", own)));
  RETURN_IF_ERROR(
      target.RunGenerated(source, absl::StrCat("SELECT format('REVOKE ALL ON DATABASE %I FROM PUBLIC', ", database,
                                               ") FROM pg_database", own, " AND datacl IS NOT NULL")));
  const std::string grants =
      absl::StrCat("SELECT format('GRANT %s ON DATABASE %I TO %s %s', privilege_type, ", database,
                   ", CASE WHEN grantee = 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, "
                   "CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END) FROM pg_database, aclexplode(datacl)",
                   own);
  RETURN_IF_ERROR(target.RunGenerated(source, grants));
  return CopySettings(
      migration, absl::StrCat("SELECT format('%sDATABASE %I', CASE WHEN setrole <> 0 THEN "
                              "format('ROLE %s IN ', setrole::regrole) END, ",
                              database, "), setconfig FROM pg_db_role_setting WHERE setdatabase = ", kOwnDatabase));
}

// Since PostgreSQL 16, a membership has its own INHERIT and SET. The grants of several grantors become one.
Status CopyMemberships(Migration& migration, const std::string& is_new) {
  const std::string options =
      migration.source.version() >= kPostgres16
          ? "format('WITH ADMIN %s, INHERIT %s, SET %s', bool_or(admin_option)::text, bool_or(inherit_option)::text, "
            "bool_or(set_option)::text)"
          : "CASE WHEN bool_or(admin_option) THEN 'WITH ADMIN OPTION' END";
  const std::string query =
      absl::StrCat("SELECT concat_ws(' ', 'GRANT', roleid::regrole, 'TO', quote_ident(rolname), ", options,
                   ") FROM pg_auth_members JOIN pg_roles r ON r.oid = member", is_new, " GROUP BY roleid, rolname");
  ASSIGN_OR_RETURN(const auto grants, migration.source.Query(query, 1));
  for (const auto& grant : grants) {
    ASSIGN_OR_RETURN(const std::string refusal, TryStatement(migration.target, grant[0]));
    WarnAbout(migration, grant[0] + " was omitted", refusal);
  }
  return OkStatus();
}

// A target that already has definitions is checked by the switch, and may refuse it.
Status FollowSourceVersion(Migration& migration) {
  const std::string version = migration.source.version() >= kPostgres16 ? "17" : "15";
  ASSIGN_OR_RETURN(
      const std::string statement,
      migration.target.Value(absl::StrCat(
          "SELECT format('ALTER DATABASE %I SET orrery.postgres_version = ", version,
          "', current_database()) WHERE current_setting('orrery.postgres_version', true) <> '", version, "'")));
  if (statement.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const std::string refusal, TryStatement(migration.target, statement));
  WarnAbout(migration, "the target was not switched to PostgreSQL " + version, refusal);
  if (refusal.empty()) ReportStep("The target behaves as PostgreSQL " + version);
  return OkStatus();
}

bool IsPartOfFence(const std::string& statement) {
  return statement.starts_with("CREATE TRIGGER dbctl_fence ") ||
         statement.starts_with("CREATE EVENT TRIGGER dbctl_fence") ||
         statement.starts_with("ALTER EVENT TRIGGER dbctl_fence");
}

StatusOr<bool> FollowsPublishedTables(Migration& migration) {
  const std::string name = QuotedText(migration.options.name);
  ASSIGN_OR_RETURN(
      const auto published,
      migration.source.Query("SELECT schemaname, tablename FROM pg_publication_tables WHERE pubname = " + name, 2));
  ASSIGN_OR_RETURN(
      const auto followed,
      migration.target.Query(
          "SELECT nspname, relname FROM pg_subscription_rel JOIN pg_subscription s ON s.oid = srsubid "
          "LEFT JOIN pg_class c ON c.oid = srrelid LEFT JOIN pg_namespace n ON n.oid = relnamespace WHERE subname = " +
              name,
          2));
  return std::set(published.begin(), published.end()) == std::set(followed.begin(), followed.end());
}

// Existing roles keep their attributes, passwords and memberships.
Status CreateRoles(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string existing, migration.target.Value("SELECT array_agg(rolname::text) FROM pg_roles"));
  const std::string is_new = " WHERE r.rolname !~ '^pg_' AND r.rolname <> ALL (" + QuotedText(existing) + "::text[])";
  ASSIGN_OR_RETURN(
      const std::string catalog,
      migration.source.Value(
          "SELECT CASE WHEN has_table_privilege('pg_authid', 'SELECT') THEN 'pg_authid' ELSE 'pg_roles' END"));
  const std::string roles = " FROM " + catalog + " r" + is_new;
  ASSIGN_OR_RETURN(const std::string unknown,
                   migration.source.Value("SELECT string_agg(rolname, ', ')" + roles +
                                          " AND rolcanlogin AND rolpassword NOT LIKE 'SCRAM%'"));
  if (!unknown.empty()) ReportStep("These roles need new passwords: " + unknown);
  const std::string create =
      "SELECT concat_ws(' ', 'CREATE ROLE', quote_ident(rolname), 'CONNECTION LIMIT', rolconnlimit, "
      "CASE WHEN rolcanlogin THEN 'LOGIN' END, CASE WHEN rolsuper THEN 'SUPERUSER' END, "
      "CASE WHEN NOT rolinherit THEN 'NOINHERIT' END, CASE WHEN rolcreaterole THEN 'CREATEROLE' END, "
      "CASE WHEN rolcreatedb THEN 'CREATEDB' END, CASE WHEN rolreplication THEN 'REPLICATION' END, "
      "CASE WHEN rolbypassrls THEN 'BYPASSRLS' END, 'VALID UNTIL ' || quote_literal(rolvaliduntil), "
      "CASE WHEN rolpassword LIKE 'SCRAM%' THEN 'PASSWORD ' || quote_literal(rolpassword) END)";
  RETURN_IF_ERROR(migration.target.RunGenerated(migration.source, create + roles));
  // A role could connect to a database of PostgreSQL 15, whose rules for CREATEROLE are laxer.
  ASSIGN_OR_RETURN(const std::string laxer,
                   migration.target.Value("SELECT min(datname) FROM pg_database d WHERE datallowconn AND NOT EXISTS "
                                          "(SELECT FROM pg_db_role_setting WHERE setdatabase = d.oid AND setrole = 0 "
                                          "AND 'orrery.postgres_version=17' = ANY (setconfig))"));
  if (migration.source.version() >= kPostgres16 && !laxer.empty()) {
    const std::string creators = roles + " AND rolcreaterole AND NOT rolsuper";
    ASSIGN_OR_RETURN(const std::string names, migration.source.Value("SELECT string_agg(rolname, ', ')" + creators));
    WarnAbout(migration, "CREATEROLE was omitted, because in database " + laxer + " it allows joining other roles",
              names);
    RETURN_IF_ERROR(migration.target.RunGenerated(migration.source,
                                                  "SELECT format('ALTER ROLE %I NOCREATEROLE', rolname)" + creators));
  }
  RETURN_IF_ERROR(CopySettings(migration, "SELECT format('ROLE %I', rolname), rolconfig FROM pg_roles r" + is_new));
  return CopyMemberships(migration, is_new);
}

// An identity column keeps its NOT NULL despite NO INHERIT, so the tables created after it have inherited that.
Status AllowNullsInHeirs(Migration& migration) {
  if (migration.source.version() < kPostgres18) return OkStatus();
  return migration.target.RunGenerated(
      migration.source,
      "WITH RECURSIVE heirs (id, name) AS (SELECT inhrelid, attname FROM pg_inherits JOIN pg_attribute "
      "ON attrelid = inhparent WHERE attidentity <> '' UNION SELECT inhrelid, name FROM pg_inherits JOIN heirs "
      "ON inhparent = id) SELECT format('ALTER TABLE IF EXISTS ONLY %s.%I ALTER %I DROP NOT NULL', "
      "relnamespace::regnamespace, relname, name) FROM heirs JOIN pg_class c ON c.oid = id JOIN pg_attribute "
      "ON attrelid = id AND attname = name WHERE NOT attnotnull AND relpersistence <> 't'");
}

Status RunDefinitions(Migration& migration, const std::string& dump) {
  std::istringstream in(dump);
  DumpReader reader(in);
  uint64_t refused = 0;
  while (const auto statement = reader.Next()) {
    if (IsPartOfFence(statement->text)) continue;
    const AdaptedDefinition adapted = AdaptDefinition(statement->text);  // pg_dump may be newer than the source
    for (const auto& [change, object] : adapted.changes) WarnAbout(migration, change, object);
    ASSIGN_OR_RETURN(const std::string refusal, TryStatement(migration.target, adapted.text));
    if (refusal.empty()) continue;
    const bool is_later = migration.source.version() >= kPostgres18;
    if (is_later && statement->text.starts_with("COMMENT ON CONSTRAINT ")) {  // NOT NULL has no name, for example
      WarnAbout(migration, "a comment was omitted", refusal);
      continue;
    }
    ReportStep(absl::StrCat(refusal, "\n", statement->text.substr(0, statement->text.find('\n'))));
    ++refused;
  }
  if (refused == 0) return AllowNullsInHeirs(migration);
  return FailedPreconditionError(absl::StrCat("the target refused ", refused, " of the definitions, and is unchanged"))
      .WithHint("Load an adapted schema yourself (see dbctl check-schema), and then use --no-schema.");
}

// Until `condition` holds for the subscription's row `s` in orrery.subscriptions.
Status AwaitSubscription(Migration& migration, const std::string& condition) {
  constexpr Duration kErrorPatience = 30s;
  const runtime::Context& context = migration.target.context();
  const std::string query =
      absl::StrCat("SELECT ", condition,
                   ", s.tables, extract(epoch FROM lag), s.error, "
                   "concat(tables_ready, ' of ', tables, ' tables ready; ', rows_done, ' rows; ', phase), s.state "
                   "FROM orrery.subscriptions s LEFT JOIN orrery.jobs USING (job) WHERE name = ",
                   QuotedText(migration.options.name));
  for (MonoTime reported = NowOf(context), healthy = reported;;) {
    ASSIGN_OR_RETURN(const auto rows, migration.target.Query(query, 6));
    if (rows.empty() || rows[0][5] == "disabled") return AbortedError("the subscription was dropped or disabled");
    const std::vector<std::string>& row = rows[0];
    migration.report.tables = std::strtoull(row[1].c_str(), nullptr, 10);
    migration.report.lag_s = std::strtod(row[2].c_str(), nullptr);
    if (row[0] == "t") return OkStatus();
    if (row[3].empty()) healthy = NowOf(context);
    if (NowOf(context) - healthy > kErrorPatience)
      return AbortedError(row[3]).WithHint("Fix the cause and repeat the command.");
    if (NowOf(context) - reported >= 2s) {
      ReportStep(!row[3].empty() ? "Retrying: " + row[3]
                 : row[2].empty()
                     ? row[4]
                     : absl::StrCat(row[4], "; ", int64_t(migration.report.lag_s.value_or(0)), " s behind"));
      reported = NowOf(context);
    }
    RETURN_IF_ERROR(Pause(context, 100ms));
  }
}

// Only a superuser's publication includes new tables automatically.
Status PublishMissingTables(Migration& migration) {
  const std::string name = QuotedName(migration.options.name), text = QuotedText(migration.options.name);
  const std::string query = absl::StrCat(
      "SELECT c.oid::regclass", kUserRelations, kPublished,
      " AND NOT (SELECT puballtables FROM pg_publication WHERE pubname = ", text,
      ") AND (n.nspname, c.relname) NOT IN (SELECT schemaname, tablename FROM pg_publication_tables WHERE pubname = ",
      text, ")");
  ASSIGN_OR_RETURN(const auto tables, migration.source.Query(query, 1));
  for (const auto& table : tables) {
    ASSIGN_OR_RETURN(const std::string is_followed,
                     migration.target.Value("SELECT 1 FROM pg_subscription_rel WHERE srrelid = to_regclass(" +
                                            QuotedText(table[0]) + ")"));
    if (!is_followed.empty()) {
      return FailedPreconditionError(table[0] + " has left the publication, so the target may lack its changes")
          .WithHint("Drop and create it on the target, and repeat the command.");
    }
    RETURN_IF_ERROR(migration.source.Run(absl::StrCat("ALTER PUBLICATION ", name, " ADD TABLE ONLY ", table[0])));
  }
  return OkStatus();
}

}  // namespace

Status CheckSource(Migration& migration) {
  const MigrationOptions& options = migration.options;
  const auto refuse = [&](const std::string& query, const std::string& problem, const char* hint) -> Status {
    ASSIGN_OR_RETURN(const std::string found, migration.source.Value(query));
    return found.empty() ? OkStatus() : Obstacle(migration, FailedPreconditionError(problem + found).WithHint(hint));
  };
  RETURN_IF_ERROR(refuse("SELECT nullif(current_setting('wal_level'), 'logical')",
                         "the source has wal_level = ", "Set it to logical and restart the source."));
  const std::string names = absl::StrCat("SELECT string_agg(c.oid::regclass::text, ', ')", kUserRelations);
  RETURN_IF_ERROR(refuse(names + kPublished + " AND NOT pg_has_role(c.relowner, 'USAGE')",
                         "the source's role cannot publish tables that it does not own: ",
                         "Make it a member of their owners, or connect as a superuser."));
  // A subscription would copy only the rows that the policies let through.
  RETURN_IF_ERROR(refuse(names + kPublished +
                             " AND c.relrowsecurity AND c.relforcerowsecurity AND NOT (SELECT "
                             "rolsuper OR rolbypassrls FROM pg_roles WHERE rolname = current_user)",
                         "row security hides rows from the source's role in: ", "Give the role BYPASSRLS."));
  if (!options.sets_identity) {
    RETURN_IF_ERROR(refuse(names + kWithoutIdentity,
                           "publishing would make UPDATE and DELETE fail on tables without a key: ",
                           "Add primary keys, or use --identity-full."));
  }
  if (migration.source.version() >= kPostgres18) {
    RETURN_IF_ERROR(refuse(names + kPublished + kWithGeneratedIdentity,
                           "publishing would make UPDATE and DELETE fail on tables whose replica identity has a "
                           "generated column: ",
                           "Give them a key of other columns, and make it their replica identity."));
  }
  if (options.skips_unlogged) return OkStatus();
  const std::string uncarried = "logical replication does not carry: ";
  RETURN_IF_ERROR(refuse(names + " AND c.relkind = 'r' AND c.relpersistence = 'u'", uncarried,
                         "Use --skip-unreplicated to leave these empty."));
  if (options.copies_large_objects) return OkStatus();
  return refuse("SELECT 'large objects' FROM pg_largeobject_metadata LIMIT 1", uncarried,
                "Use --large-objects to copy them, or --skip-unreplicated to leave them behind.");
}

Status CreateSchema(Migration& migration) {
  const MigrationOptions& options = migration.options;
  MigrationSide& target = migration.target;
  RETURN_IF_ERROR(target.Run("BEGIN"));
  RETURN_IF_ERROR(FollowSourceVersion(migration));
  if (!options.has_schema) {
    if (options.only_checks) ReportStep("Trying the roles and the schema");
    ASSIGN_OR_RETURN(const std::string dump, DumpSchema(options));
    RETURN_IF_ERROR(CreateRoles(migration));
    RETURN_IF_ERROR(RunDefinitions(migration, dump));
    RETURN_IF_ERROR(CopyDatabaseProperties(migration));
  }
  RETURN_IF_ERROR(CompareDefinitions(migration));
  const std::string name = QuotedName(options.name);
  RETURN_IF_ERROR(SaveOutcome(
      migration, {},
      absl::StrCat("CREATE SUBSCRIPTION ", name, " CONNECTION '' PUBLICATION ", name, " WITH (connect = false)")));
  RETURN_IF_ERROR(RecordSource(migration));
  ASSIGN_OR_RETURN(const std::string make_standby, StandbyStatements(target, options.name));
  if (options.is_standby) RETURN_IF_ERROR(target.Run(make_standby));
  if (options.is_standby) RETURN_IF_ERROR(target.fence().AddTriggers());
  return target.Run(options.only_checks ? "ROLLBACK" : "COMMIT");
}

Status CatchUp(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string lsn, migration.source.Value("SELECT pg_current_wal_flush_lsn()"));
  return AwaitSubscription(migration, "applied_lsn >= " + QuotedText(lsn));
}

Status StartFollowing(Migration& migration) {
  constexpr Duration kCloseEnough = 3s;
  MigrationSide &source = migration.source, &target = migration.target;
  const std::string name = QuotedName(migration.options.name), text = QuotedText(migration.options.name);
  RETURN_IF_ERROR(
      source.RunGenerated(source, absl::StrCat("SELECT format('ALTER TABLE %s REPLICA IDENTITY FULL', c.oid::regclass)",
                                               kUserRelations, kWithoutIdentity)));
  ASSIGN_OR_RETURN(const std::string tables,
                   target.Value("SELECT tables FROM orrery.subscriptions WHERE name = " + text));
  if (tables == "0") {  // later, a new slot would leave a gap
    ASSIGN_OR_RETURN(const std::string is_superuser, source.Value("SHOW is_superuser"));
    RETURN_IF_ERROR(source.RunUnless("SELECT FROM pg_publication WHERE pubname = " + text,
                                     "CREATE PUBLICATION " + name + (is_superuser == "on" ? " FOR ALL TABLES" : "")));
    RETURN_IF_ERROR(source.RunUnless("SELECT FROM pg_replication_slots WHERE slot_name = " + text,
                                     "SELECT FROM pg_create_logical_replication_slot(" + text + ", 'pgoutput')"));
  }
  RETURN_IF_ERROR(PublishMissingTables(migration));
  // Each ALTER restarts the worker, and with it the copy of a table.
  const std::string alter = "ALTER SUBSCRIPTION " + name, connection = QuotedText(migration.options.from_for_target);
  const std::string is_working =
      "SELECT FROM orrery.subscriptions WHERE state IN ('copying', 'following') AND tables > 0 AND name = " + text;
  RETURN_IF_ERROR(
      target.RunUnless(is_working, absl::StrCat(alter, " CONNECTION ", connection, "; ", alter, " ENABLE")));
  ASSIGN_OR_RETURN(const bool is_complete, FollowsPublishedTables(migration));
  if (!is_complete) RETURN_IF_ERROR(target.Run(alter + " REFRESH PUBLICATION"));
  RETURN_IF_ERROR(AwaitSubscription(migration, "tables_ready = tables"));
  for (;;) {
    const MonoTime begin = NowOf(target.context());
    RETURN_IF_ERROR(CatchUp(migration));
    if (NowOf(target.context()) - begin < kCloseEnough) return OkStatus();
    ReportStep("Catching up");
  }
}

}  // namespace orrery::cli
