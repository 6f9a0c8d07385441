// When the checks run: all at once for `dbctl verify`, or a slice at a time in the background.
#include "orrery/audit/audit.h"

#include <algorithm>
#include <utility>

#include "audit/checks.h"
#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/residence.h"
#include "orrery/kv/client/held_protection.h"
#include "orrery/services/cluster_records.h"
#include "orrery/services/logged_cause.h"

namespace orrery::audit {
namespace {

using runtime::Context;

constexpr std::string_view kStandingAudit = "standing_audit";
constexpr Duration kSliceLength = 1min;
// The standing audit rests for this multiple of the time that it has worked.
constexpr int kRestFactor = 49;
// Stores limit the rate of digests themselves, so most of that time is waiting already.
constexpr int kRestFactorOfReplicas = 9;
constexpr Duration kRestMax = 1min;

// Another node continues from this record.
struct StandingPosition {
  int64_t round_wall_ns = 0;  // when the current or last round began
  bool is_in_round = false;
  sql::AuditStep step;       // tables are taken in the order of their IDs
  int64_t step_wall_ns = 0;  // when the check of its subject began
  std::string seen_backup;   // the newest that has been considered
  Timestamp compared_backup;
  template <class V>
  void Visit(V& v) {
    v(1, round_wall_ns);
    v(2, is_in_round);
    v(3, step);
    v(4, step_wall_ns);
    v(5, seen_backup);
    v(6, compared_backup);
  }
};

std::string ResidentPositionKey(const sql::AuditStep& step) {
  return kv::StoredIn(kv::ResidenceOf(step.storage), kv::ClusterKey(kStandingAudit));
}

// R17: the position within a strict table is stored in its residence. The loss of that region must not stop the audit
// of other tables.
Status SavePosition(const Context& context, kv::Database& database, StandingPosition position) {
  if (kv::ResidenceOf(position.step.storage)) {
    const Status saved = database.RunTxn(context, "audit position", [&](kv::Txn& txn) {
      kv::Batch write;
      write.Put(ResidentPositionKey(position.step), wire::Encode(position));
      return txn.Run(context, write);
    });
    IgnoreError(saved, "the audit repeats some rows");
    position.step.key.clear();
  }
  return services::PutClusterRecord(context, database, kStandingAudit, position);
}

StatusOr<StandingPosition> LoadPosition(const Context& context, kv::Database& database) {
  ASSIGN_OR_RETURN(StandingPosition position,
                   services::ReadClusterRecord<StandingPosition>(context, database, kStandingAudit));
  if (!kv::ResidenceOf(position.step.storage)) return position;
  kv::Batch read;
  read.Get(ResidentPositionKey(position.step));
  if (!database.Read(context, read).ok()) return position;  // the index is read from its start
  StandingPosition resident;
  RETURN_IF_ERROR(wire::Decode(std::get<kv::GetResponse>(read.responses[0]).value.value_or(""), resident));
  std::string key = std::exchange(resident.step.key, "");
  if (wire::Encode(resident) == wire::Encode(position)) position.step.key = std::move(key);
  return position;
}

kv::Span AllKeys() { return {std::string(kv::kMinKey), std::string(kv::kMaxKey)}; }

// One slice of the standing audit.
class Slice {
 public:
  Slice(const Context& context, const Sources& sources, Duration interval)
      : context_(context),
        data_(sources.data),
        interval_(interval),
        rested_at_(Now()),
        checks_(context, sources, [this](const backup::Progress&) { return Rest(); }) {}

  // Returns whether the round goes on.
  StatusOr<bool> Run() {
    ASSIGN_OR_RETURN(position_, LoadPosition(context_, data_.database));
    ASSIGN_OR_RETURN(const std::string faults, DescribeFaults(context_, data_.database));
    // A backup that cannot be compared must not stop the other checks.
    if (const Status compared = CompareNewBackup(faults.empty() ? interval_ * 9 / 10 : 0s); !compared.ok())
      data_.log.Warning("the newest backup could not be audited", {{"cause", compared}});
    if (!position_.is_in_round && Duration(WallNow() - position_.round_wall_ns) < interval_) {
      if (!faults.empty()) RETURN_IF_ERROR(CheckFaultyTablesAgain());
      return false;
    }
    ASSIGN_OR_RETURN(const Timestamp now, AwaitPresent(context_, data_.database, data_.clock_offset_max));
    rested_at_ = Now();
    ASSIGN_OR_RETURN(Checks::Tables tables, backup::ListTables(context_, data_.database, now));
    if (!position_.is_in_round) {
      RETURN_IF_ERROR(CompareReplicas(AllKeys(), tables));
      position_.round_wall_ns = now.wall_ns;
      position_.step = {};
    }
    ASSIGN_OR_RETURN(position_.is_in_round, CompareSomeRows(std::move(tables)));
    RETURN_IF_ERROR(Save());
    if (!position_.is_in_round) RETURN_IF_ERROR(PruneProofs(context_, data_.database, data_.clock_offset_max).status());
    return position_.is_in_round;
  }

 private:
  MonoTime Now() const { return context_.runtime().clock().MonoNow(); }
  int64_t WallNow() const { return data_.database.Now().wall_ns; }
  Status Save() const { return SavePosition(context_, data_.database, position_); }
  Status Rest() {
    const Duration rest = std::min((Now() - rested_at_) * rest_factor_, kRestMax);
    RETURN_IF_ERROR(context_.runtime().scheduler().SleepFor(context_, rest));
    rested_at_ = Now();
    return OkStatus();
  }

  // A backup is compared soon after it is taken, while the cluster still has the rows of that time.
  Status CompareNewBackup(Duration since_last) {
    const Timestamp due{position_.compared_backup.wall_ns + since_last.count(), 1};
    if (WallNow() < due.wall_ns) return OkStatus();
    ASSIGN_OR_RETURN(const std::vector<std::string> ids, backup::ReadRecordedBackups(context_, data_.database));
    if (ids.empty() || ids.back() == position_.seen_backup) return OkStatus();
    RETURN_IF_ERROR(context_.runtime().scheduler().SleepFor(context_, 2s));  // it is published after it is recorded
    rested_at_ = Now();
    ASSIGN_OR_RETURN(const Timestamp compared, checks_.CompareBackup({}, due));
    position_.compared_backup.Forward(compared);
    const Report& report = checks_.report();
    const bool was_unreachable = report.receipt.empty() && report.faults.empty() && !report.obstacles.empty();
    if (!was_unreachable) position_.seen_backup = ids.back();
    RETURN_IF_ERROR(Save());
    for (const auto* findings : {&report.faults, &report.obstacles})
      if (compared.IsZero() && !findings->empty()) return AbortedError(findings->front().text);
    return OkStatus();
  }

  Status CompareReplicas(const kv::Span& span, const Checks::Tables& tables) {
    rest_factor_ = kRestFactorOfReplicas;
    Status status = checks_.CompareReplicas(span, tables, WallNow() - interval_.count() * 9 / 10);
    rest_factor_ = kRestFactor;
    return status;
  }

  // Returns whether tables remain.
  StatusOr<bool> CompareSomeRows(Checks::Tables tables) {
    using enum sql::AuditStep::Subject;
    const MonoTime deadline = Now() + kSliceLength;
    std::ranges::sort(tables, {}, [](const backup::StoredTable& table) { return table.totals.id; });
    sql::AuditStep& step = position_.step;
    for (const backup::StoredTable& table : tables) {
      const DescriptorId id(table.totals.id);
      if (step.table < id) step = {id};
      while (step.table == id) {
        if (!step.storage) position_.step_wall_ns = WallNow();
        RETURN_IF_ERROR(checks_.CompareRows(table, step, position_.step_wall_ns, deadline));
        if (!step.is_done) return true;
        step = step.subject == kIndexes ? sql::AuditStep{id, kForeignKeys} : sql::AuditStep{id.Next()};
      }
    }
    return false;
  }

  // Replicas are replaced automatically, so their faults must end without an operator too.
  Status CheckFaultyTablesAgain() {
    ASSIGN_OR_RETURN(const Checks::Tables faulty, PruneProofs(context_, data_.database, data_.clock_offset_max));
    rested_at_ = Now();
    if (faulty.empty()) return OkStatus();
    return CompareReplicas({faulty.front().storage.start, faulty.back().storage.end}, faulty);
  }

  const Context& context_;
  const services::DataSources& data_;
  const Duration interval_;
  MonoTime rested_at_;
  int rest_factor_ = kRestFactor;
  StandingPosition position_;
  Checks checks_;
};

}  // namespace

StatusOr<Report> VerifyNow(const Context& context, const Sources& sources, const backup::Place& place,
                           const backup::Observer& observer) {
  kv::Database& database = sources.data.database;
  Checks checks(context, sources, [&](const backup::Progress& progress) {
    observer(progress);
    return context.Check();
  });
  const std::string owner = "audit " + std::to_string(context.runtime().random().Next());
  ASSIGN_OR_RETURN(auto protection,
                   kv::HeldProtection::Begin(context, database, owner, database.Now(), kv::kProtectedFor));
  ASSIGN_OR_RETURN(const Timestamp now, AwaitPresent(context, database, sources.data.clock_offset_max));
  ASSIGN_OR_RETURN(const Checks::Tables tables, backup::ListTables(context, database, now));
  // First, so that a damaged replica gives up its lease before the other checks read from it.
  RETURN_IF_ERROR(checks.CompareReplicas(AllKeys(), tables, now.wall_ns));
  RETURN_IF_ERROR(checks.AddToReceipt(tables, now));
  RETURN_IF_ERROR(protection->Check(context));
  protection.reset();
  RETURN_IF_ERROR(checks.CompareBackup(place, {}).status());
  for (const backup::StoredTable& table : tables) RETURN_IF_ERROR(checks.CompareAllRows(table));
  RETURN_IF_ERROR(PruneProofs(context, database, sources.data.clock_offset_max).status());
  checks.report().cluster_id = sources.cluster_id;
  return std::move(checks.report());
}

void RunStandingAudit(const Context& context, const Sources& sources, Duration interval,
                      const std::function<bool()>& is_responsible) {
  const Duration idle = std::clamp<Duration>(interval / 100, 1s, 5min);
  for (Duration pause = idle; context.runtime().scheduler().SleepFor(context, pause).ok();) {
    const StatusOr<bool> goes_on = is_responsible() ? Slice(context, sources, interval).Run() : false;
    if (!goes_on.ok() && !context.cancelled())
      sources.data.log.Info("the standing audit was interrupted",
                            {{"cause", services::CauseWithoutValues(goes_on.status())}});
    pause = goes_on.ok() && *goes_on ? 0s : idle;
  }
}

}  // namespace orrery::audit
