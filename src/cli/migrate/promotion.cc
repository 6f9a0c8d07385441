// dbctl promote: the end of a migration whose source is lost.
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/migrate/migration.h"
#include "orrery/base/quoting.h"

namespace orrery::cli {
namespace {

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
                   " AND c.relkind = 'r' AND NOT EXISTS (SELECT FROM pg_subscription_rel WHERE srsubstate = 'r' "
                   "AND (srrelid = c.oid "
                   "OR srrelid IN (SELECT a.id::oid FROM pg_partition_ancestors(c.oid) a (id))))");
  ASSIGN_OR_RETURN(const std::string tables, migration.target.Value(query));
  WarnAbout(migration, "these tables were not followed, and may lack rows", tables);
  return OkStatus();
}

// Only a recorded source is fenced. The publisher of another subscription may have other tables and applications.
// Returns the query that starts the job; empty without a fence.
StatusOr<std::string> ChooseFence(Migration& migration, bool is_wanted) {
  ASSIGN_OR_RETURN(const std::string connection, ReadSubscription(migration, "subconninfo"));
  ASSIGN_OR_RETURN(const std::string source,
                   ReadDatabaseSetting(migration.target, MigrationSetting("source", migration.options.name)));
  const StatusOr<std::string> can_fence = migration.target.Value("SELECT orrery.standby('status')::jsonb ? 'duties'");
  const bool is_possible = !source.empty() && !connection.empty() && can_fence.ok() && *can_fence == "t";
  if (!is_possible && migration.options.fences.value_or(false))
    return FailedPreconditionError("--fence needs a target that this release of dbctl and of the nodes has set up");
  if (!is_wanted || !is_possible) {
    WarnAbout(migration, "the publisher is not fenced", "keep applications away from it");
    return std::string();
  }
  return "SELECT orrery.standby('fence_database', " + QuotedText(source + " " + connection) + ")";
}

struct PublisherFacts {
  std::string connection;
  Status probed;
  std::string sign;  // of life; empty if there is none
  bool is_receiving = false;
  bool is_foreign = false;   // the target is a restored or recovered copy of the real subscriber
  bool is_replaced = false;  // by a third database
};

StatusOr<PublisherFacts> ExaminePublisher(Migration& migration) {
  PublisherFacts facts;
  ASSIGN_OR_RETURN(facts.connection, ReadSubscription(migration, "subconninfo"));
  if (facts.connection.empty()) return facts;
  ASSIGN_OR_RETURN(facts.is_receiving, IsReceiving(migration));
  facts.probed = migration.target.Run("SELECT orrery.standby('probe', " + QuotedText(facts.connection) + ")");
  facts.sign = facts.is_receiving ? "it is sending changes" : SignOfLife(facts.probed);
  ASSIGN_OR_RETURN(const std::string slot, ReadSubscription(migration, "subslotname"));
  const StatusOr<std::string> source = ReadSubscription(migration, "orrery.standby('source', oid::text)");
  const std::string state(source.status().sqlstate());
  // An earlier release lacks the command or the function, and refuses it during an upgrade.
  if (state != "22023" && state != "42883" && state != "55000" && state != "0A000") RETURN_IF_ERROR(source.status());
  facts.is_foreign = slot.empty() || (source.ok() && *source == "inherited");
  facts.is_replaced = source.ok() && *source == "replaced";
  return facts;
}

Status PublisherIsReplaced() {
  return FailedPreconditionError("another database has replaced the publisher, and cannot be fenced from here")
      .WithHint("The target may lack its commits. If it is lost too, or to detach this copy, use --force --no-fence.");
}

// A table that was added later must not prevent the failover of the others.
Status CheckCopy(Migration& migration, const PublisherFacts& publisher) {
  const MigrationOptions& options = migration.options;
  const std::string query =
      "SELECT tables_ready, tables, extract(epoch FROM lag) FROM orrery.subscriptions WHERE name = " +
      QuotedText(options.name);
  ASSIGN_OR_RETURN(const auto rows, migration.target.Query(query, 3));
  if (rows.empty()) {
    return NotFoundError("subscription " + QuotedName(options.name) + " does not exist in this database")
        .WithHint("See --name.");
  }
  const std::string &ready = rows[0][0], &tables = rows[0][1], &lag = rows[0][2];
  ASSIGN_OR_RETURN(const std::string source,
                   ReadDatabaseSetting(migration.target, MigrationSetting("source", options.name)));
  const bool has_not_begun = !source.empty() && tables == "0" && !publisher.is_foreign;
  if (ready == "0" && tables != "0") return FailedPreconditionError("the initial copy is not complete");
  if ((ready != tables || has_not_begun) && !options.is_forced)
    return FailedPreconditionError("the initial copy is not complete").WithHint("To do without it, add --force.");
  migration.report.tables = std::strtoull(ready.c_str(), nullptr, 10);
  migration.report.lag_s =
      lag.empty() || publisher.is_replaced ? std::nullopt : std::optional(std::strtod(lag.c_str(), nullptr));
  return OkStatus();
}

// A publisher that dbctl reaches is paused as in a cutover, so that none of its commits is lost.
Status PlanPauseOfPublisher(Migration& migration, Operation& operation) {
  RETURN_IF_ERROR(CheckSlotIsRead(migration));
  const auto pause = [&migration] {
    RETURN_IF_ERROR(PauseWrites(migration, migration.source));
    RETURN_IF_ERROR(CatchUp(migration));
    migration.report.lag_s = 0;
    return OkStatus();
  };
  operation.Add({"Stop writes on the publisher, and apply its last changes", pause,
                 [&migration] { return UndoPause(migration); }});
  return OkStatus();
}

// Refuses a fence that is bound to fail. Returns whether the publisher is paused before the promotion.
StatusOr<bool> PlanFenceFirst(Migration& migration, Operation& operation, const PublisherFacts& publisher) {
  RETURN_IF_ERROR(CheckFenceCanLogIn(publisher.probed));
  Status paused = migration.source.Connect(publisher.connection);
  if (paused.ok()) {
    ASSIGN_OR_RETURN(const replication::SourceRole role, migration.source.fence().RoleFor(migration.options.name));
    if (role != replication::SourceRole::kPrimary) return PublisherIsReplaced();
    RETURN_IF_ERROR(CheckCutover(migration));
    paused = publisher.is_receiving ? PlanPauseOfPublisher(migration, operation) : UnavailableError(publisher.sign);
  }
  WarnAbout(migration, "the publisher can commit until a job has fenced it", std::string(paused.message()));
  return paused.ok();
}

Status ActivateTarget(Migration& migration, bool drops_slot, const std::string& start_fence) {
  ASSIGN_OR_RETURN(const std::string job, start_fence.empty() ? std::string() : migration.target.Value(start_fence));
  ASSIGN_OR_RETURN(const std::string fence, SettingStatement(migration.target, "dbctl.fence", job));
  const std::string name = QuotedName(migration.options.name), drop = "DROP SUBSCRIPTION " + name;
  ASSIGN_OR_RETURN(const std::string activate, StandbyStatements(migration.target, ""));
  ASSIGN_OR_RETURN(const std::string end, EndOfPause(migration));
  const std::string detach = drops_slot ? "" : "ALTER SUBSCRIPTION " + name + " SET (slot_name = NONE); " + drop;
  RETURN_IF_ERROR(SaveOutcome(migration, migration.report,
                              absl::StrCat(activate, end, fence, "ALTER SUBSCRIPTION ", name, " DISABLE; ", detach)));
  if (drops_slot) RETURN_IF_ERROR(migration.target.Run(drop));  // a slot cannot be dropped in a transaction
  return RemoveFence(migration, migration.target);
}

void PlanCheckOfFence(Migration& migration, Operation& operation) {
  const auto check = [&migration]() -> Status {
    ASSIGN_OR_RETURN(const std::string job, ReadDatabaseSetting(migration.target, "dbctl.fence"));
    return AwaitFence(migration.target, "job = " + QuotedText(job));
  };
  operation.Add({"Verify the publisher's fence", check});
}

}  // namespace

Status PlanPromotion(Migration& migration, Operation& operation) {
  const MigrationOptions& options = migration.options;
  if (migration.report.state == "promoted" && migration.report.was_finished) {
    ASSIGN_OR_RETURN(const std::string job, ReadDatabaseSetting(migration.target, "dbctl.fence"));
    if (!job.empty() && options.fences.value_or(false)) PlanCheckOfFence(migration, operation);
    if (!job.empty() || !options.fences.value_or(false)) return OkStatus();
    return FailedPreconditionError("the target is already promoted, and can no longer fence the publisher")
        .WithHint("Keep applications away from it.");
  }
  migration.report = {.state = "promoted"};
  const std::string name = QuotedName(options.name);
  ASSIGN_OR_RETURN(const PublisherFacts publisher, ExaminePublisher(migration));
  RETURN_IF_ERROR(CheckCopy(migration, publisher));
  if (publisher.is_replaced && (!options.is_forced || options.fences.value_or(false))) return PublisherIsReplaced();
  const std::string& sign = publisher.sign;
  if (!sign.empty() && !options.is_forced) {
    return FailedPreconditionError("the publisher is alive, so both databases would accept writes: " + sign)
        .WithHint("Switch without loss with dbctl migrate --cutover, or add --force and perhaps --fence.");
  }
  RETURN_IF_ERROR(WarnAboutUnfollowedTables(migration));
  const bool fences = options.fences.value_or(sign.empty() && !publisher.is_foreign && !publisher.is_replaced);
  ASSIGN_OR_RETURN(const std::string start_fence, ChooseFence(migration, fences));
  ASSIGN_OR_RETURN(const bool is_paused,
                   fences && !sign.empty() ? PlanFenceFirst(migration, operation, publisher) : false);
  if (!is_paused) {
    operation.Add({"Disable the subscription",
                   [&migration, name] { return migration.target.Run("ALTER SUBSCRIPTION " + name + " DISABLE"); }});
  }
  operation.Add({"Advance the sequences", [&migration] { return AdvanceSequences(migration); }});
  operation.Add({"Refresh the materialized views", [&migration] { return RefreshViews(migration.target); }});
  operation.Add({.title = absl::StrCat("Make the target writable",
                                       start_fence.empty() ? "" : ", and fence the publisher when it responds"),
                 .run = [&migration, start_fence,
                         drops_slot = publisher.is_receiving &&
                                      !fences] { return ActivateTarget(migration, drops_slot, start_fence); },
                 .is_final = true});
  if (fences && !sign.empty()) PlanCheckOfFence(migration, operation);
  return OkStatus();
}

}  // namespace orrery::cli
