// The steps of dbctl migrate and dbctl promote (docs/guide/replication.md). All state is in the two servers, and each
// step checks what is done already, so an interrupted command can be repeated. Progress goes to standard error.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/operation/operation.h"
#include "orrery/replication/database_fence.h"

namespace orrery::cli {

struct MigrationOptions {
  std::string from, to;
  std::string from_for_target, to_for_source;  // the same servers, as they reach each other
  std::string name = "orrery_migration";       // of the publication, the slot and the subscription
  std::string pg_dump = "pg_dump";
  std::string verify = "before";
  std::string format = "table";
  unsigned pause_s_max = 60;
  bool only_checks = false;
  bool has_schema = false;
  bool sets_identity = false;
  bool skips_unlogged = false;
  bool cuts_over = false;
  bool reverses = false;
  bool accepts_unverified = false;
  bool copies_large_objects = false;
  bool moves_back = false;
  bool is_standby = false;
  bool compares = false;
  bool is_forced = false;
  bool is_dry_run = false;
  std::optional<bool> fences;  // absent: if the publisher is silent
  uint32_t sequence_margin = 1'000'000;
};

// One of the two servers. Not thread-safe.
class MigrationSide {
 public:
  MigrationSide(runtime::Context context, std::string role) : context_(std::move(context)), role_(std::move(role)) {}

  Status Connect(const std::string& url);
  // For undoing a step: ends the former session, whose statement may still be running, and ignores signals from now on.
  Status Reconnect();
  StatusOr<std::string> Identify();
  replication::DatabaseFence fence() { return {context_, *server_}; }
  // As in RemoteServer. Errors name the side.
  StatusOr<replication::RemoteServer::Rows> Query(const std::string& text, size_t columns);
  StatusOr<std::string> Value(const std::string& text);
  Status Run(const std::string& text) { return Query(text, 0).status(); }
  // Runs the statement unless the query returns a row.
  Status RunUnless(const std::string& query, const std::string& statement);
  // Runs the statements that a query on `author` returns.
  Status RunGenerated(MigrationSide& author, const std::string& query);

  const std::string& role() const { return role_; }
  const std::string& session() const { return session_; }
  int version() const { return server_->version(); }
  const runtime::Context& context() const { return context_; }
  void set_context(const runtime::Context& context) { context_ = context; }

 private:
  runtime::Context context_;
  const std::string role_;
  std::string url_;
  std::string session_;  // the condition that finds it in pg_stat_activity
  std::unique_ptr<replication::RemoteServer> server_;
};

struct MigrationReport {
  std::string state;
  uint64_t tables = 0;
  uint64_t rows_compared = 0;
  std::optional<double> lag_s = 0;  // absent: unknown
  double paused_s = 0;
  bool is_verified = false;
  bool was_finished = false;  // by an earlier command
  std::vector<std::string> warnings;
  // Of a cutover.
  std::string source;        // identifies the database
  std::string reverse_slot;  // empty without --reverse
};

struct Migration {
  const MigrationOptions& options;
  MigrationSide &source, &target;
  MigrationReport report = {};
  uint64_t obstacles = 0;  // that --check has reported
  std::string source_id = {}, target_id = {};
};

using replication::kOwnDatabase;
using replication::kUserRelations;

inline constexpr char kCutOver[] = "cut over";  // a report's state, and the comment on the subscription
inline constexpr char kMovedBack[] = "moved back";

// Returns the error, except under --check, which reports it and continues.
Status Obstacle(Migration& migration, const Status& error);
// Warns with `problem` and the names, unless there are none.
void WarnAbout(Migration& migration, const std::string& problem, const std::string& names);

// migration_outcome.cc. The report of a cutover or promotion is stored as a setting of the target database, where it
// outlasts the subscription (docs/formats/catalog.md).
// Leaves the report's state empty if there is none.
Status LoadOutcome(Migration& migration);
// Stores the report in one transaction with the statements. An empty state removes it.
Status SaveOutcome(Migration& migration, const MigrationReport& report, const std::string& statements = "");
StatusOr<std::string> ReadDatabaseSetting(MigrationSide& side, const std::string& name);
// The statement that changes such a setting. An empty value removes it.
StatusOr<std::string> SettingStatement(MigrationSide& side, const std::string& name, const std::string& value);
// "dbctl.KIND_NAME".
std::string MigrationSetting(const char* kind, const std::string& name);
StatusOr<bool> HasSubscription(Migration& migration);
// Changes when the source is another database, or is made writable.
StatusOr<std::string> IdentifySource(Migration& migration);

// migration_sides.cc
// Excludes other commands for this migration, and the nodes' undoing of it, until the side's session ends.
Status ClaimMigration(MigrationSide& side, const std::string& name);
Status IdentifyTarget(Migration& migration, Operation& operation);
// Also checks that it is the source that the target has recorded. After LoadOutcome.
Status CheckSourceIdentity(Migration& migration, Operation& operation);
// That the target reads the slot of this source. A copy of a server's disk has the identity of the original.
Status CheckSlotIsRead(Migration& migration);
Status RecordSource(Migration& migration);
// Lets an OrreryDB publisher know that this subscriber can be promoted in its place.
struct Follower {
  std::string subscription, slot;
};
Status RecordFollower(MigrationSide& publisher, const Follower& follower);
// A column of the target's row in pg_subscription; empty if there is none.
StatusOr<std::string> ReadSubscription(Migration& migration, const std::string& column);

// write_pause.cc. The target records a pause of either side, so that a later command or its nodes can end it.
// That nothing would keep writing to `side`, and that no other database has replaced it.
Status CheckPausable(Migration& migration, MigrationSide& side);
StatusOr<bool> HasPause(Migration& migration);
Status PauseWrites(Migration& migration, MigrationSide& side);
// The statement that removes the record.
StatusOr<std::string> EndOfPause(Migration& migration);
// Ends a recorded pause, unless the target has recorded the switch.
Status ResumeWrites(Migration& migration);
// The same after a failure or a signal.
Status UndoPause(Migration& migration);
// Only warns if it fails, because the triggers of a writable database have no effect.
Status RemoveFence(Migration& migration, MigrationSide& side);

// migration_checks.cc. These change nothing.
// That the source's role can stop its writes, and that the source can apply the changes of --reverse.
Status CheckCutover(Migration& migration);
// Warns if the source is replaced, or if the nodes could not fence it after the promotion of a standby.
Status WarnAboutFailover(Migration& migration);
// That a new subscription would neither add to existing rows nor receive its own changes.
Status CheckUnusedTarget(Migration& migration);
Status ListLeftBehind(Migration& migration, Operation& operation);
// Warns where the target would behave differently from the source.
Status CompareDefinitions(Migration& migration);
// Warns about the objects whose results can differ although their definitions are equal.
Status WarnAboutExposures(Migration& migration);

// migration_setup.cc
Status CheckSource(Migration& migration);
// Creates the roles, the schema and a disabled subscription in one transaction.
Status CreateSchema(Migration& migration);
// Returns when all tables are copied and the target has caught up.
Status StartFollowing(Migration& migration);
// Waits until the target has applied all that the source has flushed.
Status CatchUp(Migration& migration);

// standby.cc. A standby is read-only by default, and its subscription also copies the positions of sequences.
// The statements that make a database the standby of that subscription; with an empty name, an ordinary database.
StatusOr<std::string> StandbyStatements(MigrationSide& side, const std::string& subscription);
StatusOr<bool> IsStandby(Migration& migration);
// Changes nothing, and does not pause the source.
Status CompareWhileFollowing(Migration& migration);
// Whether the subscription is receiving messages. It may take some seconds.
StatusOr<bool> IsReceiving(Migration& migration);
// What a server has responded to orrery.standby('probe'); empty if nothing.
std::string SignOfLife(const Status& probed);
// Fails if the server has rejected the probe's login, because it would reject the fence's too.
Status CheckFenceCanLogIn(const Status& probed);
// Waits for the job that fences the former primary of `side`, unless that is down. `job` is a condition on orrery.jobs.
Status AwaitFence(MigrationSide& side, const std::string& job);
Status AddSequenceMargin(Migration& migration);

// large_objects.cc
// Creates, replaces and removes large objects of the target, each in a transaction, until they equal the source's.
Status CopyLargeObjects(Migration& migration);
Status CompareLargeObjects(Migration& migration);

// cutover.cc
Status CompareTables(Migration& snapshots, MigrationReport& report);
Status RefreshViews(MigrationSide& target);
// These check the sides and add steps that refer to `migration`. After LoadOutcome.
Status PlanCutover(Migration& migration, Operation& operation);
Status PlanRestOfCutover(Migration& migration, Operation& operation);
// Undoes a cutover with --reverse.
Status PlanReturn(Migration& migration, Operation& operation);

// promotion.cc. It needs only the target.
Status PlanPromotion(Migration& migration, Operation& operation);

}  // namespace orrery::cli
