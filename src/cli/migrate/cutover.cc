// The end of a migration: the planned cutover, and the promotion of a target whose source is lost.
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/faults/interruptible.h"
#include "cli/migrate/migration.h"
#include "orrery/sql/catalog/publications.h"

namespace orrery::cli {
namespace {

using replication::QuotedName;
using replication::QuotedText;

std::string ReverseName(const Migration& migration) { return migration.options.name + "_back"; }

std::string FindReverseSubscription(const Migration& migration) {
  return absl::StrCat("SELECT 1 FROM pg_subscription WHERE subdbid = ", kOwnDatabase,
                      " AND subname = ", QuotedText(ReverseName(migration)));
}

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

// Applications may already be writing to the target, so a failure cannot be undone.
Status CompareAfterSwitch(Migration& snapshots, Migration& migration) {
  if (const Status compared = CompareTables(snapshots, migration.report); !compared.ok()) {
    return compared.Annotate("cut over, but not verified")
        .WithHint(
            "The source is still read-only. Repair the target and repeat the command. If applications have "
            "changed the target since, compare the data yourself and add --accept-unverified.");
  }
  return SaveOutcome(migration, migration.report);
}

// Slots belong to the whole cluster, so the way back of another database may have the usual name.
Status ChooseReverseSlot(Migration& migration) {
  const std::string name = ReverseName(migration);
  ASSIGN_OR_RETURN(const std::string suffix, migration.target.Value(absl::StrCat(
                                                 "SELECT '_' || ", kOwnDatabase,
                                                 " FROM pg_replication_slots WHERE database <> current_database() "
                                                 "AND slot_name = ",
                                                 QuotedText(name))));
  migration.report.reverse_slot = name + suffix;
  RETURN_IF_ERROR(sql::CheckSlotName(migration.report.reverse_slot));
  ASSIGN_OR_RETURN(const std::string existing, migration.source.Value(FindReverseSubscription(migration)));
  if (existing.empty()) return OkStatus();
  return AlreadyExistsError("the source already has a subscription named " + name);
}

Status CreateReverseSlot(Migration& migration) {
  MigrationSide& target = migration.target;
  const std::string name = ReverseName(migration), slot = QuotedText(migration.report.reverse_slot);
  RETURN_IF_ERROR(target.RunUnless("SELECT FROM pg_publication WHERE pubname = " + QuotedText(name),
                                   "CREATE PUBLICATION " + QuotedName(name) + " FOR ALL TABLES"));
  // That of an earlier attempt would send the source its own changes.
  RETURN_IF_ERROR(
      target.Run("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots "
                 "WHERE database = current_database() AND slot_name = " +
                 slot));
  return target.Run("SELECT FROM pg_create_logical_replication_slot(" + slot + ", 'pgoutput')");
}

// A view can be refreshed only after those that it reads. Emptying them all first enforces that order.
Status RefreshViews(MigrationSide& target) {
  RETURN_IF_ERROR(target.RunGenerated(target,
                                      "SELECT format('REFRESH MATERIALIZED VIEW %I.%I WITH NO DATA', "
                                      "schemaname, matviewname) FROM pg_matviews WHERE ispopulated"));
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

Status CopySequences(Migration& migration) {
  ASSIGN_OR_RETURN(
      const auto sequences,
      migration.source.Query(absl::StrCat("SELECT c.oid::regclass", kUserRelations, " AND c.relkind = 'S'"), 1));
  for (const auto& sequence : sequences) {
    RETURN_IF_ERROR(migration.target.RunGenerated(
        migration.source, absl::StrCat("SELECT format('SELECT setval(%L, %s, %L)', ", QuotedText(sequence[0]),
                                       ", last_value, is_called) FROM ", sequence[0])));
  }
  return OkStatus();
}

// After a failure during the pause. It connects again, because the command may have been interrupted.
void AllowWritesAgain(const runtime::Context& context, const std::string& role, const std::string& url) {
  MigrationSide side(runtime::Context(context.runtime()).WithTimeout(30s), role);
  const bool is_writable = side.Connect(url).ok() && SetReadOnlyDefault(side, "DEFAULT").ok();
  ReportStep(is_writable ? "Not cut over. New connections to the " + role + " can write again."
                         : "Not cut over. Reset default_transaction_read_only for the " + role + " database.");
}

// Here and below, the sides of `back` are exchanged, so that the data flows from its source.
Status AwaitReverseSlot(Migration& back) {
  ASSIGN_OR_RETURN(const std::string lsn, back.source.Value("SELECT pg_current_wal_flush_lsn()"));
  const std::string query = absl::StrCat(
      "SELECT confirmed_flush_lsn >= ", QuotedText(lsn),
      " FROM pg_replication_slots WHERE wal_status <> 'lost' AND slot_name = ", QuotedText(back.report.reverse_slot));
  for (;;) {
    ASSIGN_OR_RETURN(const std::string has_arrived, back.source.Value(query));
    if (has_arrived.empty()) return FailedPreconditionError("the slot " + back.report.reverse_slot + " is lost");
    if (has_arrived == "t") return OkStatus();
    RETURN_IF_ERROR(Pause(back.source.context(), 100ms));
  }
}

Status PrepareReturn(Migration& back) {
  RETURN_IF_ERROR(StopWrites(back.source));
  RETURN_IF_ERROR(AwaitReverseSlot(back));
  if (back.options.copies_large_objects) RETURN_IF_ERROR(CopyLargeObjects(back));
  RETURN_IF_ERROR(CompareTables(back, back.report));
  return CopySequences(back);
}

Status SwitchBack(Migration& migration) {
  const MigrationOptions& options = migration.options;
  const runtime::Context context = migration.target.context();
  const auto limited = [&] { return context.WithTimeout(std::chrono::seconds(options.pause_s_max)); };
  Migration back{options, {context, "target"}, {context, "source"}, migration.report};
  back.report.state = kMovedBack;
  back.report.rows_compared = 0;
  RETURN_IF_ERROR(back.source.Connect(options.to));
  RETURN_IF_ERROR(back.target.Connect(options.from));
  RETURN_IF_ERROR(CompareDefinitions(back));
  back.source.set_context(limited());
  RETURN_IF_ERROR(AwaitReverseSlot(back).Annotate("waiting for the source to catch up"));
  RETURN_IF_ERROR(RefreshViews(back.target));
  ReportStep("Stopping writes on the target");
  const MonoTime begin = NowOf(context);
  for (MigrationSide* side : {&back.source, &back.target}) side->set_context(limited());
  if (Status prepared = PrepareReturn(back); !prepared.ok()) {
    AllowWritesAgain(context, "target", options.to);
    return prepared;
  }
  back.report.paused_s = std::chrono::duration<double>(NowOf(context) - begin).count();
  migration.report = back.report;
  RETURN_IF_ERROR(migration.target.Connect(options.to));  // StopWrites has ended its session
  return SaveOutcome(migration, migration.report);
}

Status PrepareSwitch(Migration& migration, Migration& snapshots) {
  RETURN_IF_ERROR(StopWrites(migration.source));
  ASSIGN_OR_RETURN(migration.report.source, IdentifySource(migration));
  RETURN_IF_ERROR(CatchUp(migration));
  if (migration.options.copies_large_objects) RETURN_IF_ERROR(CopyLargeObjects(migration));
  RETURN_IF_ERROR(snapshots.source.Connect(migration.options.from));
  RETURN_IF_ERROR(snapshots.target.Connect(migration.options.to));
  for (MigrationSide* side : {&snapshots.source, &snapshots.target})
    RETURN_IF_ERROR(side->Run("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ; SELECT pg_export_snapshot()"));
  if (migration.options.verify == "before") RETURN_IF_ERROR(CompareTables(snapshots, migration.report));
  RETURN_IF_ERROR(CopySequences(migration));
  return migration.options.reverses ? CreateReverseSlot(migration) : OkStatus();
}

// Each sequence moves beyond the values in the integer columns that draw from it.
Status AdvanceSequences(Migration& migration) {
  MigrationSide& target = migration.target;
  const char* const generate =
      "WITH uses (sequence, relation, number) AS ("
      "SELECT objid, refobjid, refobjsubid FROM pg_depend WHERE classid = 'pg_class'::regclass UNION "
      "SELECT refobjid, adrelid, adnum FROM pg_depend JOIN pg_attrdef d ON d.oid = objid "
      "WHERE classid = 'pg_attrdef'::regclass) "
      "SELECT seqrelid::regclass, format('SELECT v, CASE WHEN v %5$s last_value THEN setval(%1$L, v) END "
      "FROM (SELECT %2$s(%3$I)::bigint v FROM %4$s) t, %1$s', "
      "seqrelid::regclass, CASE WHEN seqincrement > 0 THEN 'max' ELSE 'min' END, "
      "attname, attrelid::regclass, CASE WHEN seqincrement > 0 THEN '>=' ELSE '<=' END) "
      "FROM uses JOIN pg_sequence ON seqrelid = sequence JOIN pg_attribute ON attrelid = relation AND attnum = number "
      "JOIN pg_type t ON t.oid = atttypid WHERE typcategory = 'N'";
  ASSIGN_OR_RETURN(const auto uses, target.Query(generate, 2));
  ASSIGN_OR_RETURN(const auto all,
                   target.Query(absl::StrCat("SELECT c.oid::regclass", kUserRelations, " AND c.relkind = 'S'"), 1));
  std::set<std::string> unknown;
  for (const auto& sequence : all) unknown.insert(sequence[0]);
  for (const auto& use : uses) {
    ASSIGN_OR_RETURN(const std::string value, target.Value(use[1]));
    if (!value.empty()) unknown.erase(use[0]);
  }
  ASSIGN_OR_RETURN(const bool is_standby, IsStandby(migration));
  if (is_standby) return AddSequenceMargin(migration);
  WarnAbout(migration, "no column shows how far these sequences were, so advance them with setval()",
            absl::StrJoin(unknown, ", "));
  return OkStatus();
}

Status WarnAboutUnfollowedTables(Migration& migration) {
  const std::string query =
      absl::StrCat("SELECT string_agg(c.oid::regclass::text, ', ' ORDER BY c.oid)", kUserRelations,
                   " AND c.relkind = 'r' AND NOT EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = c.oid "
                   "OR srrelid IN (SELECT a.id::oid FROM pg_partition_ancestors(c.oid) a (id)))");
  ASSIGN_OR_RETURN(const std::string tables, migration.target.Value(query));
  WarnAbout(migration, "these tables were not followed, and may lack rows", tables);
  return OkStatus();
}

}  // namespace

Status CompareTables(Migration& snapshots, MigrationReport& report) {
  const std::string list = absl::StrCat(
      "SELECT c.oid::regclass, (SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute "
      "WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)",
      kUserRelations, " AND c.relkind = 'r' AND c.relpersistence = 'p' ORDER BY 1");
  ASSIGN_OR_RETURN(const auto tables, snapshots.source.Query(list, 2));
  for (const auto& table : tables) {
    const std::string sum = absl::StrCat(
        "SELECT concat(count(*), CASE count(*) WHEN 1 THEN ' row' ELSE ' rows' END, "
        "', checksum ', coalesce(sum(('x' || left(md5(convert_to(ROW(",
        table[1], ")::text, 'UTF8')), 15))::bit(60)::bigint), 0)) FROM ONLY ", table[0]);
    ASSIGN_OR_RETURN(const std::string expected, snapshots.source.Value(sum));
    ASSIGN_OR_RETURN(const std::string found, snapshots.target.Value(sum));
    if (found != expected)
      return DataLossError(absl::StrCat(table[0], " differs: the ", snapshots.source.role(), " has ", expected,
                                        "; the ", snapshots.target.role(), " has ", found));
    ReportStep(absl::StrCat(table[0], ": ", found));
    report.rows_compared += std::strtoull(found.c_str(), nullptr, 10);
  }
  if (snapshots.options.copies_large_objects || !snapshots.options.skips_unlogged)
    RETURN_IF_ERROR(CompareLargeObjects(snapshots));
  report.is_verified = true;
  return OkStatus();
}

Status ResumeCutover(Migration& migration) {
  const MigrationOptions& options = migration.options;
  const MigrationReport& report = migration.report;
  ASSIGN_OR_RETURN(const std::string source, IdentifySource(migration));
  const std::string done = "the target was already " + report.state + " under the name " + options.name;
  const char* const anew = "To migrate again, use a new target database or another --name.";
  if (report.state != kCutOver || (report.was_finished && !options.cuts_over))
    return FailedPreconditionError(done).WithHint(anew);
  if (!report.source.empty() && source != report.source)
    return FailedPreconditionError(done + ", but the source is another one or is writable again").WithHint(anew);
  if (!options.cuts_over) return FailedPreconditionError("a cutover was interrupted").WithHint("Repeat it.");
  if (options.reverses && report.reverse_slot.empty())
    return FailedPreconditionError(done + " without --reverse, so its changes since then were not retained");
  if (!report.is_verified && !options.accepts_unverified) RETURN_IF_ERROR(CompareAfterSwitch(migration, migration));
  if (report.was_finished) return OkStatus();
  RETURN_IF_ERROR(SaveOutcome(migration, report));  // an earlier release has not
  return FinishCutover(migration);
}

Status CutOver(Migration& migration) {
  const MigrationOptions& options = migration.options;
  const runtime::Context context = migration.target.context();
  if (options.reverses) RETURN_IF_ERROR(ChooseReverseSlot(migration));
  ASSIGN_OR_RETURN(const bool is_standby, IsStandby(migration));
  ASSIGN_OR_RETURN(const std::string activate, StandbyStatements(migration.target, ""));
  if (is_standby && options.reverses) {  // it has no effect until the source has that subscription
    RETURN_IF_ERROR(migration.source.RunGenerated(
        migration.source,
        absl::StrCat("SELECT format('ALTER DATABASE %I SET dbctl.standby TO %L', current_database(), ",
                     QuotedText(ReverseName(migration)), ") WHERE version() LIKE '%OrreryDB%'")));
  }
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
    AllowWritesAgain(context, "source", options.from);
    return prepared.code() == Code::kDeadlineExceeded ? prepared.WithHint("Raise --max-pause, or use --verify after.")
                                                      : prepared;
  }
  const std::string name = QuotedName(options.name);
  migration.report.paused_s = std::chrono::duration<double>(NowOf(context) - begin).count();
  RETURN_IF_ERROR(SaveOutcome(migration, migration.report,
                              absl::StrCat(activate, "ALTER SUBSCRIPTION ", name, " DISABLE; COMMENT ON SUBSCRIPTION ",
                                           name, " IS ", QuotedText(kCutOver))));
  ReportStep("Cut over. Point the applications at the target now.");
  return options.verify == "after" ? CompareAfterSwitch(snapshots, migration) : OkStatus();
}

Status FinishCutover(Migration& migration) {
  const std::string name = QuotedName(migration.options.name), back = ReverseName(migration);
  if (!migration.report.reverse_slot.empty()) {
    RETURN_IF_ERROR(migration.source.RunUnless(
        FindReverseSubscription(migration),
        absl::StrCat("CREATE SUBSCRIPTION ", QuotedName(back), " CONNECTION ",
                     QuotedText(migration.options.to_for_source), " PUBLICATION ", QuotedName(back),
                     " WITH (create_slot = false, copy_data = false, slot_name = ",
                     QuotedText(migration.report.reverse_slot), ")")));
  }
  RETURN_IF_ERROR(migration.source.Run("DROP PUBLICATION IF EXISTS " + name));
  return migration.target.Run("DROP SUBSCRIPTION " + name);
}

// The source's subscription is dropped last, so its absence shows that all steps are done.
Status MoveBack(Migration& migration) {
  MigrationReport& report = migration.report;
  const std::string name = QuotedName(ReverseName(migration));
  ASSIGN_OR_RETURN(const std::string subscription, migration.source.Value(FindReverseSubscription(migration)));
  ASSIGN_OR_RETURN(const std::string source, IdentifySource(migration));
  const bool has_switched = report.state == kMovedBack;
  if (!has_switched && (report.state != kCutOver || !report.was_finished || subscription.empty()))
    return FailedPreconditionError("--back needs a finished cutover with --reverse").WithHint("See --name.");
  if (has_switched ? !report.source.starts_with(source) : source != report.source)
    return FailedPreconditionError("the source is another one than at the cutover, or is writable again");
  if (!has_switched) RETURN_IF_ERROR(SwitchBack(migration));
  report.was_finished = subscription.empty();
  if (report.was_finished) return OkStatus();
  RETURN_IF_ERROR(migration.source.Run("ALTER SUBSCRIPTION " + name + " DISABLE"));
  RETURN_IF_ERROR(SetReadOnlyDefault(migration.source, "DEFAULT"));
  ReportStep("Moved back. Point the applications at the source now.");
  RETURN_IF_ERROR(migration.target.Run("DROP PUBLICATION IF EXISTS " + name));
  return migration.source.Run("DROP SUBSCRIPTION " + name);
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
  ASSIGN_OR_RETURN(const bool is_alive, IsPublisherAlive(migration));
  if (is_alive && !migration.options.is_forced) {
    return FailedPreconditionError("the publisher is alive, so both databases would accept writes")
        .WithHint("Switch without loss with dbctl migrate --cutover, or add --force.");
  }
  migration.report.tables = std::strtoull(rows[0][1].c_str(), nullptr, 10);
  migration.report.lag_s = rows[0][2].empty() ? std::nullopt : std::optional(std::strtod(rows[0][2].c_str(), nullptr));
  RETURN_IF_ERROR(WarnAboutUnfollowedTables(migration));
  RETURN_IF_ERROR(target.Run("ALTER SUBSCRIPTION " + name + " DISABLE"));
  RETURN_IF_ERROR(AdvanceSequences(migration));
  RETURN_IF_ERROR(RefreshViews(target));
  ASSIGN_OR_RETURN(const std::string activate, StandbyStatements(target, ""));
  const std::string drop = "DROP SUBSCRIPTION " + name;
  if (is_alive) {  // a slot cannot be dropped in a transaction
    RETURN_IF_ERROR(SaveOutcome(migration, migration.report, activate));
    return target.Run(drop);
  }
  return SaveOutcome(migration, migration.report,
                     absl::StrCat(activate, "ALTER SUBSCRIPTION ", name, " SET (slot_name = NONE); ", drop));
}

}  // namespace orrery::cli
