#include "orrery/replication/database_fence.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "orrery/base/hash.h"
#include "orrery/runtime/runtime.h"

namespace orrery::replication {
namespace {

// The user's event triggers may log dbctl's own statements in a table. The fence's owner could drop it anyway.
constexpr char kIsClient[] =
    "NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = 'dbctl_fence' "
    "AND pg_has_role(session_user, nspowner, 'MEMBER') AND current_setting('dbctl_fence.passes', true) = 'on')";

std::string IsClosedCondition() {
  return absl::StrCat("EXISTS (SELECT FROM pg_db_role_setting WHERE setrole = 0 AND setdatabase = ", kOwnDatabase,
                      " AND 'default_transaction_read_only=on' = ANY (setconfig))");
}

std::string FenceFunction(const char* signature, const std::string& condition, const char* hint, const char* ending) {
  return absl::StrCat(
      "CREATE OR REPLACE FUNCTION dbctl_fence.", signature,
      " LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$BEGIN IF ", condition, " AND ", IsClosedCondition(),
      " THEN "
      "RAISE EXCEPTION 'this database is read-only, because another one accepts its writes' USING ERRCODE = '25006', "
      "HINT = '",
      hint, "'; END IF; ", ending, "END$$;");
}

constexpr char kIsNative[] = "current_setting('is_superuser')::bool AND version() LIKE '%OrreryDB%'";

// Generates the statements for the tables that lack the trigger.
std::string MissingTriggersQuery() {
  return absl::StrCat(
      "SELECT format('CREATE TRIGGER dbctl_fence BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON %s "
      "EXECUTE FUNCTION dbctl_fence.refuse_write()', c.oid::regclass)",
      kUserRelations,
      " AND c.relkind IN ('r', 'p') AND (c.relpersistence = 'p' OR pg_has_role(c.relowner, 'USAGE')) "
      "AND c.oid NOT IN (SELECT tgrelid FROM pg_trigger WHERE tgname = 'dbctl_fence') ORDER BY c.oid");
}

constexpr char kVoidTriggersQuery[] =
    "SELECT format('DROP TRIGGER dbctl_fence ON %s', tgrelid::regclass) FROM pg_trigger WHERE tgname = 'dbctl_fence' "
    "AND (tgenabled <> 'O' OR tgfoid <> 'dbctl_fence.refuse_write()'::regprocedure)";

// For PostgreSQL. A database that follows another must accept deliberate schema changes, so the second trigger then
// fences the tables that are new or have lost their trigger.
std::string FenceEventTriggers() {
  const std::string is_refused =
      absl::StrCat(kIsClient,
                   " AND NOT EXISTS (SELECT FROM pg_settings, pg_subscription WHERE "
                   "name = 'default_transaction_read_only' AND setting = 'off' AND source IN ('client', 'session') "
                   "AND subname ~ '_back$' AND subdbid = ",
                   kOwnDatabase, ")");
  return absl::StrCat(
      FenceFunction("refuse_definition() RETURNS event_trigger", is_refused,
                    "To change the schema of a subscriber, set default_transaction_read_only to off. "
                    "Otherwise set session_replication_role to replica.",
                    ""),
      "CREATE OR REPLACE FUNCTION dbctl_fence.mend() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER "
      "SET search_path = pg_catalog, pg_temp SET session_replication_role = replica AS $$DECLARE s text; BEGIN IF ",
      kIsClient, " AND ", IsClosedCondition(), " THEN FOR s IN ", kVoidTriggersQuery,
      " LOOP EXECUTE s; END LOOP; FOR s IN ", MissingTriggersQuery(),
      " LOOP EXECUTE s; END LOOP; END IF; END$$;"
      "CREATE EVENT TRIGGER dbctl_fence ON ddl_command_start EXECUTE FUNCTION dbctl_fence.refuse_definition();"
      "CREATE EVENT TRIGGER dbctl_fence_end ON ddl_command_end EXECUTE FUNCTION dbctl_fence.mend()");
}

}  // namespace

bool IsSilence(std::string_view error) {
  // A proxy without a server behind it closes the connection.
  constexpr std::string_view kCauses[] = {"Connection refused",     "Connection timed out",
                                          "timeout expired",        "No route to host",
                                          "Network is unreachable", "could not translate host name",
                                          "failed: No such file",   "server closed the connection"};
  return std::ranges::any_of(kCauses, [&](std::string_view cause) { return error.find(cause) != error.npos; });
}

bool IsUnreadiness(std::string_view error) {
  constexpr std::string_view kCauses[] = {"the database system is ",
                                          "could not read the authentication rules",
                                          "has no majority",
                                          "too many ",
                                          "remaining connection slots",
                                          "is in hot standby mode"};
  return std::ranges::any_of(kCauses, [&](std::string_view cause) { return error.find(cause) != error.npos; });
}

std::string ClaimMigrationQuery(std::string_view name) {
  return absl::StrCat("SELECT pg_try_advisory_lock(", Hash64("dbctl migrate " + std::string(name)) >> 1, ")");
}

StatusOr<std::string> IdentifyDatabase(const runtime::Context& context, RemoteServer& server,
                                       const ConnectToServer& connect, const std::string& connection) {
  ASSIGN_OR_RETURN(const std::string database, server.Value(context, absl::StrCat("SELECT ", kOwnDatabase)));
  StatusOr<std::string> system = server.Value(context, "SELECT system_identifier FROM pg_control_system()");
  if (!system.ok()) {  // an older OrreryDB lacks the function, and a managed service may withhold it
    ASSIGN_OR_RETURN(const auto sender, connect(context, {connection, "dbctl migrate", /*is_replication=*/true}));
    system = sender->Value(context, "IDENTIFY_SYSTEM");
  }
  RETURN_IF_ERROR(system.status());
  return *system + "/" + database;
}

Status DatabaseFence::RunGenerated(const std::string& query) const {
  ASSIGN_OR_RETURN(const auto statements, server_.Query(context_, query, 1));
  Status skipped;
  for (const auto& statement : statements) {
    const Status status = server_.Run(context_, statement[0]);
    if (status.sqlstate() == "55P03") skipped = status;  // one locked table should not hold up the others
    else RETURN_IF_ERROR(status);
  }
  return skipped;
}

Status DatabaseFence::SetReadOnlyDefault(const std::string& value) const {
  return RunGenerated("SELECT format('ALTER DATABASE %I SET default_transaction_read_only TO " + value +
                      "', current_database())");
}

Status DatabaseFence::SetNativeFence(const std::string& value) const {
  return RunGenerated("SELECT format('ALTER DATABASE %I SET dbctl.fenced TO " + value +
                      "', current_database()) WHERE " + kIsNative);
}

Status DatabaseFence::EndSessions() const {
  ASSIGN_OR_RETURN(const std::string now, server_.Value(context_, "SELECT clock_timestamp()"));
  const std::string terminate =
      "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE datname = current_database() "
      "AND backend_type = 'client backend' AND pid <> pg_backend_pid() "
      "AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE active_pid = pid) AND backend_start <= " +
      QuotedText(now);
  // Twice in a row, because a session that is just starting is not listed yet.
  for (int quiet = 0; quiet < 2;) {
    ASSIGN_OR_RETURN(const std::string count, server_.Value(context_, terminate));
    quiet = count == "0" ? quiet + 1 : 0;
    RETURN_IF_ERROR(context_.runtime().scheduler().SleepFor(context_, 50ms));
  }
  return OkStatus();
}

Status DatabaseFence::CheckNothingPrepared() const {
  ASSIGN_OR_RETURN(const std::string prepared,
                   server_.Value(context_, "SELECT gid FROM pg_prepared_xacts WHERE database = current_database()"));
  if (prepared.empty()) return OkStatus();
  return FailedPreconditionError("the database has the prepared transaction " + QuotedText(prepared));
}

StatusOr<std::string> DatabaseFence::Owner() const {
  return server_.Value(context_,
                       "SELECT obj_description(oid, 'pg_namespace') FROM pg_namespace WHERE nspname = 'dbctl_fence'");
}

StatusOr<SourceRole> DatabaseFence::RoleFor(std::string_view follower) const {
  // An owner ends with the name of its migration, of which the names of settings have only the first 53 bytes.
  const std::string query = absl::StrCat(
      "SELECT pg_is_in_recovery() OR EXISTS (SELECT FROM pg_subscription WHERE subenabled AND subdbid = ", kOwnDatabase,
      ") WHERE pg_is_in_recovery() OR ", IsClosedCondition(),
      " AND EXISTS (SELECT FROM (SELECT split_part(coalesce(obj_description(oid, 'pg_namespace'), ''), ' ', 2) AS name "
      "FROM pg_namespace WHERE nspname = 'dbctl_fence') fence WHERE left(",
      QuotedText(follower), ", 53) NOT IN (left(name, 53), left(name || '_back', 53)))");
  ASSIGN_OR_RETURN(const std::string follows, server_.Value(context_, query));
  if (follows.empty()) return SourceRole::kPrimary;
  return follows == "t" ? SourceRole::kRelay : SourceRole::kReplaced;
}

Status DatabaseFence::MakeReadOnly(const std::string& owner) const {
  RETURN_IF_ERROR(server_.Run(context_, "SET synchronous_commit = local; SET dbctl_fence.passes = on"));
  RETURN_IF_ERROR(SetNativeFence("on"));
  RETURN_IF_ERROR(
      RunGenerated("SELECT format('CREATE SCHEMA IF NOT EXISTS dbctl_fence; COMMENT ON SCHEMA dbctl_fence IS %L; "
                   "ALTER DATABASE %I SET default_transaction_read_only TO on', " +
                   QuotedText(owner) + ", current_database())"));
  return EndSessions();
}

Status DatabaseFence::CloseWhatIsPossible(const std::string& owner) const {
  ASSIGN_OR_RETURN(const std::string present, Owner());
  if (present != owner) RETURN_IF_ERROR(MakeReadOnly(owner));
  RETURN_IF_ERROR(SetReadOnlyDefault("on"));  // a session that has just ended may have been undoing a pause
  RETURN_IF_ERROR(server_.Run(context_, "SET lock_timeout = 1000"));
  const Status added = AddTriggers();
  RETURN_IF_ERROR(RunGenerated(absl::StrCat(
      "SELECT format('ALTER SUBSCRIPTION %I DISABLE', subname) FROM pg_subscription WHERE subenabled AND subdbid = ",
      kOwnDatabase)));
  RETURN_IF_ERROR(CheckNothingPrepared());
  return added;
}

Status DatabaseFence::Close(const std::string& owner) const {
  RETURN_IF_ERROR(MakeReadOnly(owner));
  RETURN_IF_ERROR(CheckNothingPrepared());
  RETURN_IF_ERROR(AddTriggers());
  return SetReadOnlyDefault("on");  // this commit flushes the asynchronous ones before it
}

Status DatabaseFence::Open() const { return SetReadOnlyDefault("DEFAULT"); }

// Each trigger waits for the writers of its table, in a separate transaction so that it cannot deadlock with them.
Status DatabaseFence::AddTriggers() const {
  RETURN_IF_ERROR(server_.Run(context_, "SET dbctl_fence.passes = on; CREATE SCHEMA IF NOT EXISTS dbctl_fence"));
  // The schema's owner could replace the functions, and so run code as any role that writes.
  ASSIGN_OR_RETURN(const std::string stranger,
                   server_.Value(context_,
                                 "SELECT rolname FROM pg_namespace JOIN pg_roles r ON r.oid = nspowner "
                                 "WHERE nspname = 'dbctl_fence' AND NOT rolsuper AND rolname <> current_user"));
  if (!stranger.empty())
    return FailedPreconditionError("the schema dbctl_fence belongs to the role " + stranger).WithHint("Drop it.");
  RETURN_IF_ERROR(server_.Run(
      context_, FenceFunction("refuse_write() RETURNS trigger", kIsClient,
                              "To repair rows here, set session_replication_role to replica.", "RETURN NULL; ")));
  RETURN_IF_ERROR(SetNativeFence("on"));
  RETURN_IF_ERROR(RunGenerated("SELECT " + QuotedText(FenceEventTriggers()) +
                               " WHERE current_setting('is_superuser')::bool AND version() NOT LIKE '%OrreryDB%' "
                               "AND NOT EXISTS (SELECT FROM pg_event_trigger WHERE evtname = 'dbctl_fence')"));
  RETURN_IF_ERROR(RunGenerated(kVoidTriggersQuery));
  return RunGenerated(MissingTriggersQuery());
}

StatusOr<bool> DatabaseFence::HasTriggers() const {
  ASSIGN_OR_RETURN(const std::string found,
                   server_.Value(context_, "SELECT 1 FROM pg_namespace WHERE nspname = 'dbctl_fence'"));
  return !found.empty();
}

Status DatabaseFence::RemoveTriggers() const {
  ASSIGN_OR_RETURN(const bool has_triggers, HasTriggers());
  if (!has_triggers) return OkStatus();
  RETURN_IF_ERROR(SetNativeFence("DEFAULT"));
  RETURN_IF_ERROR(
      RunGenerated("SELECT format('SET LOCAL lock_timeout = 2000; DROP TRIGGER dbctl_fence ON %s', tgrelid::regclass) "
                   "FROM pg_trigger WHERE tgname = 'dbctl_fence'"));
  return server_.Run(context_, "DROP SCHEMA dbctl_fence CASCADE");
}

}  // namespace orrery::replication
