// What dbctl migrate and dbctl promote do for a standby (docs/guide/standby.md).
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "cli/faults/interruptible.h"
#include "cli/migrate/migration.h"
#include "orrery/base/quoting.h"
#include "orrery/base/timestamp.h"

namespace orrery::cli {
namespace {

constexpr char kBeginSnapshot[] = "BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ; ";

std::string BeginBefore(int64_t wall_ns) {
  const Timestamp at = Timestamp{wall_ns, 0}.Prev();
  return absl::AsciiStrToUpper(absl::StrCat(kBeginSnapshot, "SET TRANSACTION SNAPSHOT '",
                                            absl::Hex(at.wall_ns, absl::kZeroPad16), "-",
                                            absl::Hex(at.logical, absl::kZeroPad8), "-1'"));
}

// Opens a snapshot on the target, and returns the position of the stream that it has. The view is not part of the
// snapshot, so it is read before and after.
StatusOr<int64_t> OpenSnapshotAtPosition(Migration& migration) {
  constexpr int kAttemptsMax = 1000;
  MigrationSide& target = migration.target;
  const std::string position =
      "SELECT applied_lsn - '0/0' FROM orrery.subscriptions WHERE name = " + QuotedText(migration.options.name);
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    ASSIGN_OR_RETURN(const std::string before, target.Value(position));
    // An imported snapshot stays where it is, whereas a new one may move past a concurrent commit.
    ASSIGN_OR_RETURN(const std::string now, target.Value("SELECT (extract(epoch FROM now()) * 1e9)::bigint"));
    ASSIGN_OR_RETURN(const std::string after, target.Value(position));
    if (before != after) continue;
    RETURN_IF_ERROR(target.Run(BeginBefore(std::strtoll(now.c_str(), nullptr, 10))));
    return std::strtoll(before.c_str(), nullptr, 10);
  }
  return AbortedError("the target applies changes too quickly for a snapshot");
}

}  // namespace

StatusOr<std::string> StandbyStatements(MigrationSide& side, const std::string& subscription) {
  ASSIGN_OR_RETURN(const std::string alter, side.Value("SELECT format('ALTER DATABASE %I SET ', current_database())"));
  return absl::StrCat(alter, "default_transaction_read_only TO ", subscription.empty() ? "DEFAULT" : "on", "; ", alter,
                      "dbctl.standby TO ", subscription.empty() ? "DEFAULT" : QuotedText(subscription), "; ");
}

StatusOr<bool> IsStandby(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string name, ReadDatabaseSetting(migration.target, "dbctl.standby"));
  return name == migration.options.name;
}

Status CompareWhileFollowing(Migration& migration) {
  migration.report = {.state = "compared"};
  RETURN_IF_ERROR(CatchUp(migration));
  RETURN_IF_ERROR(CompareDefinitions(migration));
  ASSIGN_OR_RETURN(const std::string has_past, migration.source.Value("SELECT version() LIKE '%OrreryDB%'"));
  ASSIGN_OR_RETURN(const int64_t position, OpenSnapshotAtPosition(migration));
  RETURN_IF_ERROR(migration.source.Run(has_past == "t" ? BeginBefore(position) : kBeginSnapshot));
  const Status compared = CompareTables(migration, migration.report);
  RETURN_IF_ERROR(has_past == "t" ? compared : compared.WithHint("A PostgreSQL source must be idle to be equal."));
  return migration.report.warnings.empty() ? OkStatus() : DataLossError("the definitions differ");
}

StatusOr<bool> IsReceiving(Migration& migration) {
  constexpr Duration kSilenceMin = 3s;  // a subscription requests a message twice a second
  MigrationSide& target = migration.target;
  const std::string query = absl::StrCat(
      "SELECT last_msg_receipt_time FROM pg_stat_subscription w JOIN pg_subscription s ON s.oid = subid WHERE pid IS "
      "NOT NULL AND subdbid = ",
      kOwnDatabase, " AND s.subname = ", QuotedText(migration.options.name));
  ASSIGN_OR_RETURN(std::string last, target.Value(query));
  int messages = 0;  // the first may have been sent before the loss
  for (const MonoTime begin = NowOf(target.context());
       !last.empty() && NowOf(target.context()) - begin < kSilenceMin;) {
    RETURN_IF_ERROR(Pause(target.context(), 100ms));
    ASSIGN_OR_RETURN(const std::string now, target.Value(query));
    if (std::exchange(last, now) != now && !now.empty() && ++messages == 2) return true;
  }
  return false;
}

std::string SignOfLife(const Status& probed) {
  if (probed.ok() || probed.sqlstate() == "3F000") return "it accepts connections";  // PostgreSQL lacks the schema
  return replication::IsSilence(probed.message()) ? "" : std::string(probed.message());
}

Status CheckFenceCanLogIn(const Status& probed) {
  if (probed.sqlstate() != "08006" || replication::IsSilence(probed.message()) ||
      replication::IsUnreadiness(probed.message()))
    return OkStatus();
  return probed.Annotate("the primary cannot be fenced")
      .WithHint("Correct the stored URL or its role, stop the primary, or use --no-fence.");
}

Status AwaitFence(MigrationSide& side, const std::string& job) {
  constexpr Duration kPatience = 30s;
  const std::string query = "SELECT job, state, phase FROM orrery.jobs WHERE " + job + " ORDER BY job DESC LIMIT 1";
  for (const MonoTime begin = NowOf(side.context());;) {
    ASSIGN_OR_RETURN(const auto rows, side.Query(query, 3));
    if (rows.empty() || rows[0][1] == "done") return OkStatus();
    const std::string &state = rows[0][1], &phase = rows[0][2];
    if (state == "running" && (replication::IsSilence(phase) || replication::IsUnreadiness(phase))) {
      ReportStep("warning: the former primary is not fenced yet; " + phase);
      return OkStatus();
    }
    if (state != "running" || NowOf(side.context()) - begin > kPatience) {
      return FailedPreconditionError(absl::StrCat("promoted, but the former primary is not fenced: job ", rows[0][0],
                                                  " is ", state, "; ", phase))
          .WithHint("Stop the former primary, or keep applications away from it.");
    }
    RETURN_IF_ERROR(Pause(side.context(), 100ms));
  }
}

// At most a tenth of the remaining values are skipped, which matters for smallint.
Status AddSequenceMargin(Migration& migration) {
  return migration.target.RunGenerated(
      migration.target,
      absl::StrCat("SELECT format('SELECT setval(%L, %s)', format('%I.%I', schemaname, sequencename), v + increment_by "
                   "* least(",
                   migration.options.sequence_margin,
                   ", div(CASE WHEN increment_by > 0 THEN max_value ELSE min_value END - v, increment_by * 10.0))) "
                   "FROM (SELECT *, coalesce(last_value, start_value)::numeric AS v FROM pg_sequences) s"));
}

}  // namespace orrery::cli
