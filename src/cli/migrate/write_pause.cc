// The time during a cutover in which neither side accepts writes.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "cli/migrate/migration.h"

namespace orrery::cli {
namespace {

std::string FenceOwner(const Migration& migration) { return migration.target_id + " " + migration.options.name; }

// Empty unless this migration has recorded a pause.
StatusOr<std::string> FindPausedSide(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string pause, ReadDatabaseSetting(migration.target, replication::kPauseSetting));
  return pause.ends_with(" " + migration.options.name) ? pause.substr(0, pause.find(' ')) : "";
}

StatusOr<bool> IsReadOnlyByDefault(MigrationSide& side) {
  ASSIGN_OR_RETURN(const std::string value, ReadDatabaseSetting(side, "default_transaction_read_only"));
  return value == "on" || value == "true";
}

}  // namespace

StatusOr<bool> HasPause(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string side, FindPausedSide(migration));
  return !side.empty();
}

Status CheckPausable(Migration& migration, MigrationSide& side) {
  if (migration.options.is_forced) return OkStatus();
  ASSIGN_OR_RETURN(const std::string subscriptions,
                   side.Value(absl::StrCat("SELECT string_agg(subname, ', ') FROM pg_subscription "
                                           "WHERE subenabled AND subdbid = ",
                                           kOwnDatabase)));
  if (!subscriptions.empty()) {
    return FailedPreconditionError("subscriptions would keep writing to the " + side.role() + ": " + subscriptions)
        .WithHint("Check --from and --to. Disable the subscriptions before the cutover, or add --force.");
  }
  ASSIGN_OR_RETURN(const std::string bypasses,
                   side.Value(absl::StrCat("SELECT 1 FROM pg_db_role_setting WHERE setdatabase IN (0, ", kOwnDatabase,
                                           ") AND 'session_replication_role=replica' = ANY (setconfig)")));
  if (!bypasses.empty()) {
    return FailedPreconditionError("a default of session_replication_role would let sessions pass the fence")
        .WithHint("Reset it for the database and its roles, or add --force.");
  }
  ASSIGN_OR_RETURN(const bool is_paused, HasPause(migration));
  ASSIGN_OR_RETURN(const bool is_read_only, IsReadOnlyByDefault(side));
  ASSIGN_OR_RETURN(const bool has_triggers, side.fence().HasTriggers());
  ASSIGN_OR_RETURN(const std::string owner, side.fence().Owner());
  if ((is_paused && owner == FenceOwner(migration)) || !is_read_only || !has_triggers) return OkStatus();
  return FailedPreconditionError("another database has already replaced the " + side.role())
      .WithHint("Check --from, --to and --name. To continue without that database's changes, add --force.");
}

Status PauseWrites(Migration& migration, MigrationSide& side) {
  constexpr uint64_t kMarginSeconds = 10, kSecondsMax = INT32_MAX / 1000;
  constexpr int kPostgres14 = 140000;
  // If this process or its machine stops responding, the end of its sessions lets the nodes undo the pause.
  const uint64_t seconds = std::min(migration.options.pause_s_max + kMarginSeconds, kSecondsMax);
  for (MigrationSide* const each : {&migration.source, &migration.target}) {
    if (each->version() >= kPostgres14)
      RETURN_IF_ERROR(each->Run(absl::StrCat("SET idle_session_timeout = ", seconds * 1000)));
  }
  RETURN_IF_ERROR(ClaimMigration(side, replication::kPauseClaim));
  RETURN_IF_ERROR(CheckPausable(migration, side));  // again, because the copy may have taken long
  ASSIGN_OR_RETURN(const std::string paused, FindPausedSide(migration));
  ASSIGN_OR_RETURN(const bool is_read_only, IsReadOnlyByDefault(side));
  ASSIGN_OR_RETURN(const std::string owner, side.fence().Owner());
  const std::string recorded =
      is_read_only && (paused != side.role() || owner != FenceOwner(migration)) ? "none" : side.role();
  ASSIGN_OR_RETURN(const std::string record, SettingStatement(migration.target, replication::kPauseSetting,
                                                              recorded + " " + FenceOwner(migration)));
  RETURN_IF_ERROR(migration.target.Run(record));
  return side.fence().Close(FenceOwner(migration)).Annotate(side.role());
}

StatusOr<std::string> EndOfPause(Migration& migration) {
  return SettingStatement(migration.target, replication::kPauseSetting, "");
}

Status ResumeWrites(Migration& migration) {
  Migration stored{migration.options, migration.source, migration.target};
  RETURN_IF_ERROR(LoadOutcome(stored));
  if (stored.report.state == (migration.options.moves_back ? kMovedBack : kCutOver))
    return FailedPreconditionError("the switch is already recorded");
  ASSIGN_OR_RETURN(const std::string paused, FindPausedSide(migration));
  if (paused.empty()) return OkStatus();
  MigrationSide& side = migration.options.moves_back ? migration.target : migration.source;
  RETURN_IF_ERROR(ClaimMigration(side, replication::kPauseClaim));
  ASSIGN_OR_RETURN(const std::string owner, side.fence().Owner());
  const bool is_own = owner == FenceOwner(migration);
  if (is_own && paused == side.role()) {
    RETURN_IF_ERROR(side.fence().Open());
    ReportStep("Not cut over. New connections to the " + side.role() + " can write again.");
  }
  ASSIGN_OR_RETURN(const std::string end, EndOfPause(migration));
  RETURN_IF_ERROR(migration.target.Run(end));
  // --force may have accepted the fence of another migration.
  return is_own && (paused == side.role() || !migration.options.is_forced) ? RemoveFence(migration, side) : OkStatus();
}

Status UndoPause(Migration& migration) {
  RETURN_IF_ERROR(migration.target.Reconnect());
  RETURN_IF_ERROR(ClaimMigration(migration.target, migration.options.name));
  if (!migration.options.moves_back) RETURN_IF_ERROR(migration.source.Reconnect());
  return ResumeWrites(migration);
}

Status RemoveFence(Migration& migration, MigrationSide& side) {
  WarnAbout(migration, "the schema dbctl_fence remains on the " + side.role() + ", and can be dropped with CASCADE",
            std::string(side.fence().RemoveTriggers().message()));
  return side.context().Check();
}

}  // namespace orrery::cli
