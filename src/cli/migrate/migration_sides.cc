// Which two databases a migration is between.
#include "absl/strings/str_cat.h"
#include "cli/faults/interruptible.h"
#include "cli/migrate/migration.h"
#include "orrery/base/quoting.h"

namespace orrery::cli {
namespace {

constexpr Duration kSidePatience = 30s;  // for a session to end, or for another node to adopt a subscription

StatusOr<std::string> IdentifyAndShow(MigrationSide& side, Operation& operation) {
  ASSIGN_OR_RETURN(std::string id, side.Identify());
  ASSIGN_OR_RETURN(const std::string name, side.Value("SELECT current_database()"));
  operation.Identify(side.role(), absl::StrCat("database ", name, " (", id, ")"));
  return id;
}

Status WrongSource(const std::string& evidence) {
  return FailedPreconditionError("--from is not the source of this target: " + evidence)
      .WithHint("Check --from, --to and --name. If the source has really been replaced by this one, add --force.");
}

// Earlier releases recorded no source, but the subscription leads to it.
StatusOr<std::string> IdentifyPublisher(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string connection, ReadSubscription(migration, "subconninfo"));
  if (connection.empty() || connection == migration.options.from_for_target) return migration.source_id;
  MigrationSide publisher(migration.target.context(), "the subscription's publisher");
  if (const Status status = publisher.Connect(connection); !status.ok())
    return status.WithHint("Use the --from and --from-for-target of the first command, or add --force.");
  return publisher.Identify();
}

// Unlike CheckSlotIsRead, this also holds while the subscription is interrupted.
Status CheckDatabaseOfSlot(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string slot, ReadSubscription(migration, "subslotname"));
  const std::string query = "SELECT database FROM pg_replication_slots WHERE database <> current_database()";
  ASSIGN_OR_RETURN(const std::string other, migration.source.Value(query + " AND slot_name = " + QuotedText(slot)));
  if (other.empty()) return OkStatus();
  return WrongSource("the slot " + slot + " belongs to the database " + other).WithHint("Check --from and --name.");
}

}  // namespace

StatusOr<std::string> ReadSubscription(Migration& migration, const std::string& column) {
  return migration.target.Value(absl::StrCat("SELECT ", column, " FROM pg_subscription WHERE subdbid = ", kOwnDatabase,
                                             " AND subname = ", QuotedText(migration.options.name)));
}

Status ClaimMigration(MigrationSide& side, const std::string& name) {
  for (const MonoTime begin = NowOf(side.context()); NowOf(side.context()) - begin < kSidePatience;) {
    ASSIGN_OR_RETURN(const std::string is_claimed, side.Value(replication::ClaimMigrationQuery(name)));
    if (is_claimed == "t") return OkStatus();
    RETURN_IF_ERROR(Pause(side.context(), 100ms));
  }
  return AbortedError("another command is working on the migration " + name)
      .WithHint("Wait for it, or end its session on the " + side.role() + ".");
}

Status IdentifyTarget(Migration& migration, Operation& operation) {
  ASSIGN_OR_RETURN(const std::string is_own, migration.target.Value("SELECT version() LIKE '%OrreryDB%'"));
  if (is_own != "t") {
    return InvalidArgumentError("--to is not an OrreryDB database")
        .WithHint("--from and --to stay the same in all commands of a migration, also with --back.");
  }
  ASSIGN_OR_RETURN(migration.target_id, IdentifyAndShow(migration.target, operation));
  return OkStatus();
}

Status CheckSourceIdentity(Migration& migration, Operation& operation) {
  ASSIGN_OR_RETURN(migration.source_id, IdentifyAndShow(migration.source, operation));
  if (migration.source_id == migration.target_id) return InvalidArgumentError("--from and --to are the same database");
  ASSIGN_OR_RETURN(const bool is_subscribed, HasSubscription(migration));
  if (!is_subscribed && migration.report.state.empty()) return OkStatus();
  if (migration.options.is_forced) {
    RETURN_IF_ERROR(CheckDatabaseOfSlot(migration));
    return CheckSlotIsRead(migration);
  }
  ASSIGN_OR_RETURN(std::string recorded,
                   ReadDatabaseSetting(migration.target, MigrationSetting("source", migration.options.name)));
  if (recorded.empty()) {
    ASSIGN_OR_RETURN(recorded, IdentifyPublisher(migration));
  }
  if (recorded == migration.source_id) return CheckSlotIsRead(migration);
  return WrongSource("its system identifier and OID are " + migration.source_id + " instead of " + recorded);
}

Status CheckSlotIsRead(Migration& migration) {
  const runtime::Context& context = migration.target.context();
  ASSIGN_OR_RETURN(const std::string slot, ReadSubscription(migration, "subslotname"));
  const std::string follows =
      "SELECT 1 FROM orrery.subscriptions WHERE state = 'following' AND tables > 0 AND name = " +
      QuotedText(migration.options.name);
  const std::string active =
      "SELECT active FROM pg_replication_slots WHERE database = current_database() AND slot_name = " + QuotedText(slot);
  for (const MonoTime begin = NowOf(context);;) {
    ASSIGN_OR_RETURN(const std::string is_following, migration.target.Value(follows));
    ASSIGN_OR_RETURN(const std::string is_active, migration.source.Value(active));
    if (is_following.empty() || is_active == "t") return OkStatus();
    if (is_active.empty() || NowOf(context) - begin > kSidePatience)
      return WrongSource("the target reads the slot " + slot + " elsewhere").WithHint("Is it a copy of the source?");
    RETURN_IF_ERROR(Pause(context, 100ms));
  }
}

Status RecordFollower(MigrationSide& publisher, const Follower& follower) {
  ASSIGN_OR_RETURN(const std::string statement,
                   SettingStatement(publisher, MigrationSetting("follower", follower.subscription),
                                    follower.subscription + " " + follower.slot));
  return publisher.RunUnless(
      "SELECT WHERE version() NOT LIKE '%OrreryDB%' OR current_setting('is_superuser') = 'off' "
      "OR pg_is_in_recovery()",
      statement);
}

Status RecordSource(Migration& migration) {
  const std::string setting = MigrationSetting("source", migration.options.name);
  ASSIGN_OR_RETURN(const std::string recorded, ReadDatabaseSetting(migration.target, setting));
  if (recorded == migration.source_id) return OkStatus();
  ASSIGN_OR_RETURN(const std::string statement, SettingStatement(migration.target, setting, migration.source_id));
  return migration.target.Run(statement);
}

}  // namespace orrery::cli
