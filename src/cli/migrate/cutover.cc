// The end of a migration: the planned cutover, and the promotion of a target whose source is lost.
#include "absl/strings/str_cat.h"
#include "cli/faults/interruptible.h"
#include "cli/migrate/migration.h"

namespace orrery::cli {
namespace {

using server::QuotedName;
using server::QuotedText;

constexpr char kCutOverComment[] = "cut over";  // on the subscription

std::string ReverseName(const Migration& migration) { return migration.options.name + "_back"; }

Status SetReadOnlyDefault(MigrationSide& side, const std::string& value) {
  return side.RunGenerated(side, "SELECT format('ALTER DATABASE %I SET default_transaction_read_only TO " + value +
                                     "', current_database())");
}

Status StopWrites(MigrationSide& source) {
  RETURN_IF_ERROR(SetReadOnlyDefault(source, "on"));
  ASSIGN_OR_RETURN(const std::string now, source.Value("SELECT clock_timestamp()"));
  const std::string terminate =
      "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE datname = current_database() "
      "AND backend_type = 'client backend' AND pid <> pg_backend_pid() "
      "AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE active_pid = pid) AND backend_start <= " +
      QuotedText(now);
  // Twice in a row, because a session that is just starting is not listed yet.
  for (int quiet = 0; quiet < 2;) {
    ASSIGN_OR_RETURN(const std::string count, source.Value(terminate));
    quiet = count == "0" ? quiet + 1 : 0;
    RETURN_IF_ERROR(Pause(source.context(), 50ms));
  }
  ASSIGN_OR_RETURN(const std::string prepared,
                   source.Value("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()"));
  if (!prepared.empty())
    return FailedPreconditionError("the source has the prepared transaction " + QuotedText(prepared));
  RETURN_IF_ERROR(source.Run("SET synchronous_commit = local"));
  return SetReadOnlyDefault(source, "on");  // this commit flushes the asynchronous ones before it
}

Status CompareTables(Migration& snapshots, MigrationReport& report) {
  const std::string list = absl::StrCat(
      "SELECT c.oid::regclass, (SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute "
      "WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)",
      kUserRelations, " AND c.relkind = 'r' AND c.relpersistence = 'p' ORDER BY 1");
  ASSIGN_OR_RETURN(const auto tables, snapshots.source.Query(list, 2));
  for (const auto& table : tables) {
    const std::string sum =
        absl::StrCat("SELECT concat(count(*), ' rows, checksum ', coalesce(sum(('x' || left(md5(convert_to(ROW(",
                     table[1], ")::text, 'UTF8')), 15))::bit(60)::bigint), 0)) FROM ONLY ", table[0]);
    ASSIGN_OR_RETURN(const std::string expected, snapshots.source.Value(sum));
    ASSIGN_OR_RETURN(const std::string found, snapshots.target.Value(sum));
    if (found != expected)
      return DataLossError(absl::StrCat(table[0], " differs: the source has ", expected, "; the target has ", found));
    ReportStep(absl::StrCat(table[0], ": ", found));
    report.rows_compared += std::strtoull(found.c_str(), nullptr, 10);
  }
  return OkStatus();
}

Status CreateReverseSlot(Migration& migration) {
  MigrationSide& target = migration.target;
  const std::string text = QuotedText(ReverseName(migration));
  RETURN_IF_ERROR(target.RunUnless("SELECT FROM pg_publication WHERE pubname = " + text,
                                   "CREATE PUBLICATION " + QuotedName(ReverseName(migration)) + " FOR ALL TABLES"));
  // That of an earlier attempt would send the source its own changes.
  RETURN_IF_ERROR(
      target.Run("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = " + text));
  return target.Run("SELECT FROM pg_create_logical_replication_slot(" + text + ", 'pgoutput')");
}

// A view can be refreshed only after those that it reads.
Status RefreshViews(MigrationSide& target) {
  for (;;) {
    ASSIGN_OR_RETURN(
        const auto views,
        target.Query("SELECT format('%I.%I', schemaname, matviewname) FROM pg_matviews WHERE NOT ispopulated", 1));
    Status failure;
    bool has_progressed = false;
    for (const auto& view : views) {
      ReportStep("Refreshing " + view[0]);
      const Status status = target.Run("SET LOCAL search_path TO DEFAULT; REFRESH MATERIALIZED VIEW " + view[0]);
      if (status.ok()) has_progressed = true;
      else failure = status;
    }
    if (!has_progressed) return failure;
  }
}

Status PrepareSwitch(Migration& migration, Migration& snapshots) {
  RETURN_IF_ERROR(StopWrites(migration.source));
  RETURN_IF_ERROR(CatchUp(migration));
  RETURN_IF_ERROR(snapshots.source.Connect(migration.options.from));
  RETURN_IF_ERROR(snapshots.target.Connect(migration.options.to));
  for (MigrationSide* side : {&snapshots.source, &snapshots.target})
    RETURN_IF_ERROR(side->Run("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ; SELECT pg_export_snapshot()"));
  if (migration.options.verify == "before") RETURN_IF_ERROR(CompareTables(snapshots, migration.report));
  ASSIGN_OR_RETURN(
      const auto sequences,
      migration.source.Query(absl::StrCat("SELECT c.oid::regclass", kUserRelations, " AND c.relkind = 'S'"), 1));
  for (const auto& sequence : sequences) {
    RETURN_IF_ERROR(migration.target.RunGenerated(
        migration.source, absl::StrCat("SELECT format('SELECT setval(%L, %s, %L)', ", QuotedText(sequence[0]),
                                       ", last_value, is_called) FROM ", sequence[0])));
  }
  return migration.options.reverses ? CreateReverseSlot(migration) : OkStatus();
}

// Each sequence moves beyond the values in the integer columns that draw from it.
Status AdvanceSequences(MigrationSide& target) {
  return target.RunGenerated(
      target,
      "WITH uses (sequence, relation, number) AS ("
      "SELECT objid, refobjid, refobjsubid FROM pg_depend WHERE classid = 'pg_class'::regclass UNION "
      "SELECT refobjid, adrelid, adnum FROM pg_depend JOIN pg_attrdef d ON d.oid = objid "
      "WHERE classid = 'pg_attrdef'::regclass) "
      "SELECT format('SELECT setval(%1$L, v) FROM (SELECT %2$s(%3$I)::bigint v FROM %4$s) t, %1$s "
      "WHERE v %5$s last_value', seqrelid::regclass, CASE WHEN seqincrement > 0 THEN 'max' ELSE 'min' END, "
      "attname, attrelid::regclass, CASE WHEN seqincrement > 0 THEN '>=' ELSE '<=' END) "
      "FROM uses JOIN pg_sequence ON seqrelid = sequence JOIN pg_attribute ON attrelid = relation AND attnum = number "
      "JOIN pg_type t ON t.oid = atttypid WHERE typcategory = 'N'");
}

}  // namespace

StatusOr<bool> IsCutOver(Migration& migration) {
  ASSIGN_OR_RETURN(
      const std::string comment,
      migration.target.Value("SELECT obj_description(oid, 'pg_subscription') FROM pg_subscription WHERE subname = " +
                             QuotedText(migration.options.name) + " ORDER BY 1"));
  return comment == kCutOverComment;
}

Status CutOver(Migration& migration) {
  const MigrationOptions& options = migration.options;
  const runtime::Context context = migration.target.context();
  RETURN_IF_ERROR(RefreshViews(migration.target));
  RETURN_IF_ERROR(CatchUp(migration));
  Migration snapshots{options, {context, "source"}, {context, "target"}};
  const auto set_context = [&](const runtime::Context& next) {
    for (MigrationSide* side : {&migration.source, &migration.target, &snapshots.source, &snapshots.target})
      side->set_context(next);
  };
  ReportStep("Stopping writes on the source");
  const MonoTime begin = NowOf(context);
  set_context(context.WithTimeout(std::chrono::seconds(options.pause_s_max)));
  Status prepared = PrepareSwitch(migration, snapshots);
  set_context(context);
  if (!prepared.ok()) {
    MigrationSide source(runtime::Context(context.runtime()).WithTimeout(30s), "source");
    const bool is_writable = source.Connect(options.from).ok() && SetReadOnlyDefault(source, "DEFAULT").ok();
    ReportStep(is_writable ? "Not cut over. New connections to the source can write again."
                           : "Not cut over. Reset default_transaction_read_only for the source database.");
    return prepared.code() == Code::kDeadlineExceeded ? prepared.WithHint("Raise --max-pause, or use --verify after.")
                                                      : prepared;
  }
  const std::string name = QuotedName(options.name);
  RETURN_IF_ERROR(migration.target.Run(absl::StrCat("ALTER SUBSCRIPTION ", name, " DISABLE; COMMENT ON SUBSCRIPTION ",
                                                    name, " IS ", QuotedText(kCutOverComment))));
  migration.report.paused_s = std::chrono::duration<double>(NowOf(context) - begin).count();
  ReportStep("Cut over. Point the applications at the target now.");
  return options.verify == "after" ? CompareTables(snapshots, migration.report) : OkStatus();
}

Status FinishCutover(Migration& migration) {
  const std::string name = QuotedName(migration.options.name), back = ReverseName(migration);
  if (migration.options.reverses) {
    RETURN_IF_ERROR(
        migration.source.RunUnless("SELECT FROM pg_subscription WHERE subname = " + QuotedText(back),
                                   absl::StrCat("CREATE SUBSCRIPTION ", QuotedName(back), " CONNECTION ",
                                                QuotedText(migration.options.to_for_source), " PUBLICATION ",
                                                QuotedName(back), " WITH (create_slot = false, copy_data = false)")));
  }
  RETURN_IF_ERROR(migration.source.Run("DROP PUBLICATION IF EXISTS " + name));
  return migration.target.Run("DROP SUBSCRIPTION " + name);
}

Status Promote(Migration& migration) {
  MigrationSide& target = migration.target;
  const std::string name = QuotedName(migration.options.name);
  const std::string query =
      "SELECT tables = tables_ready, tables, extract(epoch FROM lag) FROM orrery.subscriptions WHERE name = " +
      QuotedText(migration.options.name);
  ASSIGN_OR_RETURN(const auto rows, target.Query(query, 3));
  if (rows.empty())
    return NotFoundError("subscription " + name + " does not exist in this database").WithHint("See --name.");
  if (rows[0][0] != "t") return FailedPreconditionError("the initial copy is not complete");
  migration.report.tables = std::strtoull(rows[0][1].c_str(), nullptr, 10);
  migration.report.lag_s = std::strtod(rows[0][2].c_str(), nullptr);
  RETURN_IF_ERROR(target.Run("ALTER SUBSCRIPTION " + name + " DISABLE"));
  RETURN_IF_ERROR(AdvanceSequences(target));
  RETURN_IF_ERROR(SetReadOnlyDefault(target, "DEFAULT"));
  RETURN_IF_ERROR(RefreshViews(target));
  return target.Run(absl::StrCat("ALTER SUBSCRIPTION ", name, " SET (slot_name = NONE); DROP SUBSCRIPTION ", name));
}

}  // namespace orrery::cli
