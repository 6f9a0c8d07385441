// The end of a migration: the cutover, and the way back.
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "cli/faults/interruptible.h"
#include "cli/migrate/migration.h"
#include "orrery/base/quoting.h"
#include "orrery/sql/catalog/publications.h"

namespace orrery::cli {
namespace {

std::string ReverseName(const Migration& migration) { return migration.options.name + "_back"; }

std::string FindReverseSubscription(const Migration& migration) {
  return absl::StrCat("SELECT 1 FROM pg_subscription WHERE subdbid = ", kOwnDatabase,
                      " AND subname = ", QuotedText(ReverseName(migration)));
}

// Applications may already be writing to the target, so a failure cannot be undone.
Status CompareAfterSwitch(Migration& snapshots, Migration& migration) {
  if (const Status compared = CompareTables(snapshots, migration.report); !compared.ok()) {
    return compared.Annotate("cut over, but not verified")
        .WithHint(
            "The source is still read-only. Repair the target and repeat the command. If applications have "
            "changed the target since, compare the data yourself and add --accept-unverified. After that, "
            "--back --accept-unverified returns to the source of a cutover with --reverse.");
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

Status DropReverseSlot(Migration& migration) {
  return migration.target.Run(
      "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots "
      "WHERE database = current_database() AND slot_name = " +
      QuotedText(migration.report.reverse_slot));
}

Status CreateReverseSlot(Migration& migration) {
  MigrationSide& target = migration.target;
  const std::string name = ReverseName(migration), slot = QuotedText(migration.report.reverse_slot);
  RETURN_IF_ERROR(target.RunUnless("SELECT FROM pg_publication WHERE pubname = " + QuotedText(name),
                                   "CREATE PUBLICATION " + QuotedName(name) + " FOR ALL TABLES"));
  // That of an earlier attempt would send the source its own changes.
  RETURN_IF_ERROR(DropReverseSlot(migration));
  return target.Run("SELECT FROM pg_create_logical_replication_slot(" + slot + ", 'pgoutput')");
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

Status CheckReverseTables(Migration& back, const std::string& subscription) {
  ASSIGN_OR_RETURN(
      const std::string followed,
      back.target.Value("SELECT coalesce(array_agg(srrelid::regclass::text), '{}') FROM pg_subscription_rel"));
  ASSIGN_OR_RETURN(const std::string missing,
                   back.source.Value(absl::StrCat("SELECT string_agg(c.oid::regclass::text, ', ')", kUserRelations,
                                                  " AND c.relkind = 'r' AND c.relpersistence = 'p' "
                                                  "AND c.oid::regclass::text <> ALL (",
                                                  QuotedText(followed), "::text[])")));
  WarnAbout(back, "the source does not follow these tables", missing);
  if (missing.empty() || back.options.is_forced) return OkStatus();
  return FailedPreconditionError("tables were added on the target")
      .WithHint("On the source, set default_transaction_read_only to off, create them, and run ALTER SUBSCRIPTION " +
                subscription + " REFRESH PUBLICATION. If you have copied them yourself, add --force.");
}

// The steps from the pause to the switch, in either direction.
class SideSwitch {
 public:
  explicit SideSwitch(Migration& migration) : migration_(migration) {}

  Status Prepare() {
    if (!options_.moves_back) {
      RETURN_IF_ERROR(RefreshViews(flow_.target));
      RETURN_IF_ERROR(CatchUp(migration_));
      return CheckSlotIsRead(migration_);
    }
    LimitTime();
    RETURN_IF_ERROR(AwaitReverseSlot(flow_)
                        .Annotate("waiting for the source to catch up")
                        .WithHint("The source's log shows why its subscription does not advance."));
    SetContext(context_);
    return RefreshViews(flow_.target);
  }

  Status StopWrites() {
    paused_at_ = NowOf(context_);
    LimitTime();
    ASSIGN_OR_RETURN(const std::string read_only, ReadDatabaseSetting(flow_.source, "default_transaction_read_only"));
    RETURN_IF_ERROR(PauseWrites(migration_, flow_.source));
    if (read_only.empty()) paused_by_ = flow_.source.session();
    return OkStatus();
  }

  Status Undo() {
    snapshots_.reset();
    const Status undone = UndoPause(migration_);
    if (options_.moves_back) return undone;
    if (undone.ok()) return options_.reverses ? DropReverseSlot(migration_) : OkStatus();
    if (has_tried_switch_ || flow_.source.session() != paused_by_) return undone;
    // The target is out of reach. If the source's session is intact, it has held the claim throughout, so no other
    // command has switched either.
    flow_.source.set_context(runtime::Context(context_.runtime()).WithTimeout(30s));
    RETURN_IF_ERROR(flow_.source.fence().Open());
    ReportStep("Not cut over. New connections to the source can write again.");
    return RemoveFence(migration_, flow_.source);
  }

  Status Equalize() {
    const Status status = options_.moves_back ? EqualizeSource() : EqualizeTarget();
    if (status.code() != Code::kDeadlineExceeded) return status;
    return status.WithHint(options_.moves_back ? "Raise --max-pause." : "Raise --max-pause, or use --verify after.");
  }

  Status Commit() {
    RETURN_IF_ERROR(migration_.target.context().Check());
    report_.paused_s = std::chrono::duration<double>(NowOf(context_) - paused_at_).count();
    report_.state = options_.moves_back ? kMovedBack : kCutOver;
    // A signal no longer stops --back, because the source is still read-only after this step.
    SetContext(options_.moves_back ? runtime::Context(context_.runtime()) : context_);
    ASSIGN_OR_RETURN(const std::string activate, StandbyStatements(migration_.target, ""));
    ASSIGN_OR_RETURN(const std::string end, EndOfPause(migration_));
    const std::string name = QuotedName(options_.name);
    has_tried_switch_ = true;
    RETURN_IF_ERROR(SaveOutcome(
        migration_, report_,
        options_.moves_back ? ""
                            : absl::StrCat(activate, end, "ALTER SUBSCRIPTION ", name,
                                           " DISABLE; COMMENT ON SUBSCRIPTION ", name, " IS ", QuotedText(kCutOver))));
    if (!options_.moves_back) ReportStep("Cut over. Point the applications at the target now.");
    return OkStatus();
  }

  Status CompareSnapshots() {
    if (!snapshots_) return InternalError("no snapshots were taken");
    for (MigrationSide* const side : {&flow_.source, &flow_.target})
      RETURN_IF_ERROR(
          side->Run("SELECT set_config(name, '0', false) FROM pg_settings WHERE name = 'idle_session_timeout'"));
    const std::unique_ptr<Snapshots> taken = std::move(snapshots_);
    Migration compared{options_, taken->source, taken->target};
    return CompareAfterSwitch(compared, migration_);
  }

 private:
  struct Snapshots {
    MigrationSide source, target;
  };

  void SetContext(const runtime::Context& context) {
    flow_.source.set_context(context);
    flow_.target.set_context(context);
  }
  void LimitTime() { SetContext(context_.WithTimeout(std::chrono::seconds(options_.pause_s_max))); }

  Status TakeSnapshots() {
    snapshots_ =
        std::make_unique<Snapshots>(Snapshots{{flow_.source.context(), "source"}, {flow_.target.context(), "target"}});
    RETURN_IF_ERROR(snapshots_->source.Connect(options_.from));
    RETURN_IF_ERROR(snapshots_->target.Connect(options_.to));
    for (MigrationSide* const side : {&snapshots_->source, &snapshots_->target}) {
      RETURN_IF_ERROR(side->Run("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ; SELECT pg_export_snapshot()"));
      side->set_context(context_);
    }
    return OkStatus();
  }

  Status EqualizeTarget() {
    ASSIGN_OR_RETURN(report_.source, IdentifySource(migration_));
    RETURN_IF_ERROR(CatchUp(migration_));
    if (options_.copies_large_objects) RETURN_IF_ERROR(CopyLargeObjects(migration_));
    RETURN_IF_ERROR(options_.verify == "before" ? CompareTables(migration_, report_) : TakeSnapshots());
    RETURN_IF_ERROR(CopySequences(migration_));
    return options_.reverses ? CreateReverseSlot(migration_) : OkStatus();
  }

  Status EqualizeSource() {
    RETURN_IF_ERROR(AwaitReverseSlot(flow_));
    if (options_.copies_large_objects) RETURN_IF_ERROR(CopyLargeObjects(flow_));
    report_.rows_compared = 0;
    report_.is_verified = false;
    if (!options_.accepts_unverified)
      RETURN_IF_ERROR(
          CompareTables(flow_, report_).WithHint("If the source has the right rows, add --accept-unverified."));
    return CopySequences(flow_);
  }

  Migration& migration_;
  const MigrationOptions& options_ = migration_.options;
  MigrationReport& report_ = migration_.report;
  // Its source is the side that the application leaves.
  Migration flow_{options_, options_.moves_back ? migration_.target : migration_.source,
                  options_.moves_back ? migration_.source : migration_.target, report_};
  const runtime::Context context_ = migration_.target.context();
  std::unique_ptr<Snapshots> snapshots_;
  MonoTime paused_at_;
  std::string paused_by_;  // the session that has made a writable side read-only
  bool has_tried_switch_ = false;
};

void PlanSwitch(Migration& migration, Operation& operation) {
  const bool is_back = migration.options.moves_back, compares_later = !is_back && migration.options.verify == "after";
  const std::string former = is_back ? "target" : "source", next = is_back ? "source" : "target";
  const bool compares = !compares_later && !migration.options.accepts_unverified;
  const auto steps = std::make_shared<SideSwitch>(migration);
  operation.Add(
      {"Let the " + next + " catch up, and refresh its materialized views", [=] { return steps->Prepare(); }});
  operation.Add({"Stop writes on the " + former + ", and end its sessions", [=] { return steps->StopWrites(); },
                 [=] { return steps->Undo(); }});
  operation.Add(
      {absl::StrCat("Apply the last changes", compares ? ", compare the tables," : "", " and set the sequences"),
       [=] { return steps->Equalize(); }});
  operation.Add({.title = "Switch to the " + next, .run = [=] { return steps->Commit(); }, .is_final = true});
  if (compares_later) operation.Add({"Compare the tables as of the switch", [=] { return steps->CompareSnapshots(); }});
}

// An OrreryDB source becomes the target of a migration in the other direction. This has no effect until it subscribes.
Status PrepareReverseTarget(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string is_own, migration.source.Value("SELECT version() LIKE '%OrreryDB%'"));
  if (is_own != "t") return OkStatus();
  const std::string name = ReverseName(migration);
  RETURN_IF_ERROR(RecordFollower(migration.target, {name, migration.report.reverse_slot}));
  ASSIGN_OR_RETURN(const bool is_standby, IsStandby(migration));
  ASSIGN_OR_RETURN(const std::string standby, SettingStatement(migration.source, "dbctl.standby", name));
  ASSIGN_OR_RETURN(const std::string source,
                   SettingStatement(migration.source, MigrationSetting("source", name), migration.target_id));
  return migration.source.Run(is_standby ? standby + source : source);
}

// An earlier attempt with --reverse may have prepared the source.
Status UnmarkReverseTarget(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string mark, ReadDatabaseSetting(migration.source, "dbctl.standby"));
  if (mark != ReverseName(migration)) return OkStatus();
  ASSIGN_OR_RETURN(const std::string reset, SettingStatement(migration.source, "dbctl.standby", ""));
  return migration.source.Run(reset);
}

// The target's subscription is dropped last, so its absence shows that all steps are done.
void PlanEndOfCutover(Migration& migration, Operation& operation) {
  const auto subscribe = [&migration] {
    const std::string back = QuotedName(ReverseName(migration));
    constexpr int kPostgres14 = 140000;
    std::string url = migration.options.to_for_source;
    if (migration.source.version() >= kPostgres14)  // --back fences the target, and then drops the slot there
      absl::StrReplaceAll({{"target_session_attrs=read-write", "target_session_attrs=primary"}}, &url);
    return migration.source.RunUnless(
        FindReverseSubscription(migration),
        absl::StrCat("CREATE SUBSCRIPTION ", back, " CONNECTION ", QuotedText(url), " PUBLICATION ", back,
                     " WITH (create_slot = false, copy_data = false, slot_name = ",
                     QuotedText(migration.report.reverse_slot), ")"));
  };
  const auto clean_up = [&migration] {
    const std::string name = QuotedName(migration.options.name);
    RETURN_IF_ERROR(RemoveFence(migration, migration.target));
    if (migration.report.reverse_slot.empty()) RETURN_IF_ERROR(UnmarkReverseTarget(migration));
    RETURN_IF_ERROR(migration.source.Run("DROP PUBLICATION IF EXISTS " + name));
    return migration.target.Run("DROP SUBSCRIPTION " + name);
  };
  if (!migration.report.reverse_slot.empty()) operation.Add({"Subscribe the source to the target", subscribe});
  operation.Add({"Drop the target's subscription, with its slot and publication", clean_up});
}

// The source's subscription is dropped last, for the same reason.
Status FinishReturn(Migration& migration) {
  const std::string name = QuotedName(ReverseName(migration));
  RETURN_IF_ERROR(migration.source.Run("ALTER SUBSCRIPTION " + name + " DISABLE"));
  RETURN_IF_ERROR(migration.source.fence().Open());
  ReportStep("Moved back. Point the applications at the source now.");
  ASSIGN_OR_RETURN(const std::string end, EndOfPause(migration));
  RETURN_IF_ERROR(migration.target.Run(end + "DROP PUBLICATION IF EXISTS " + name));
  RETURN_IF_ERROR(RemoveFence(migration, migration.source));
  return migration.source.Run("DROP SUBSCRIPTION " + name);
}

}  // namespace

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

Status PlanRestOfCutover(Migration& migration, Operation& operation) {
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
  if (!report.is_verified && !options.accepts_unverified)
    operation.Add({"Compare the tables", [&migration] { return CompareAfterSwitch(migration, migration); }});
  ASSIGN_OR_RETURN(const bool is_fenced, migration.source.fence().HasTriggers());
  if (report.was_finished && !is_fenced)
    WarnAbout(migration, "the source is not fenced", "it accepts BEGIN READ WRITE");
  if (report.was_finished) return OkStatus();
  const auto complete = [&migration] {  // an earlier release has done neither
    RETURN_IF_ERROR(migration.source.fence().AddTriggers());
    return SaveOutcome(migration, migration.report);
  };
  operation.Add({"Confirm the source's fence and the record of the switch", complete});
  PlanEndOfCutover(migration, operation);
  return OkStatus();
}

Status PlanCutover(Migration& migration, Operation& operation) {
  if (migration.options.reverses) {
    RETURN_IF_ERROR(ChooseReverseSlot(migration));
    operation.Add({"Prepare the source for the way back", [&migration] { return PrepareReverseTarget(migration); }});
  }
  PlanSwitch(migration, operation);
  PlanEndOfCutover(migration, operation);
  return ListLeftBehind(migration, operation);
}

Status PlanReturn(Migration& migration, Operation& operation) {
  MigrationReport& report = migration.report;
  ASSIGN_OR_RETURN(const std::string subscription, migration.source.Value(FindReverseSubscription(migration)));
  ASSIGN_OR_RETURN(const std::string source, IdentifySource(migration));
  const bool has_switched = report.state == kMovedBack;
  if (!has_switched && (report.state != kCutOver || !report.was_finished || subscription.empty())) {
    const bool is_unfinished = report.state == kCutOver && !report.was_finished;
    return FailedPreconditionError("--back needs a finished cutover with --reverse")
        .WithHint(is_unfinished
                      ? "Repeat the cutover first. If the tables differ, add --accept-unverified to both commands."
                      : "See --name.");
  }
  if (has_switched ? !report.source.starts_with(source) : source != report.source)
    return FailedPreconditionError("the source is another one than at the cutover, or is writable again");
  report.was_finished = subscription.empty();
  if (report.was_finished) return OkStatus();
  if (!has_switched) {
    Migration back{migration.options, migration.target, migration.source};
    RETURN_IF_ERROR(CheckPausable(migration, migration.target));
    RETURN_IF_ERROR(CheckReverseTables(back, ReverseName(migration)));
    RETURN_IF_ERROR(CompareDefinitions(back));
    RETURN_IF_ERROR(ListLeftBehind(back, operation));
    report.warnings = back.report.warnings;
    PlanSwitch(migration, operation);
  }
  operation.Add(
      {"Make the source writable, and drop its subscription", [&migration] { return FinishReturn(migration); }});
  return OkStatus();
}

}  // namespace orrery::cli
