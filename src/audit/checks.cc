#include "audit/checks.h"

#include <algorithm>
#include <utility>

#include "orrery/base/hash.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/client/range_checks.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/session/local_sql.h"

namespace orrery::audit {
namespace {

// Steps grow while they are quick, so that those with wide rows or slow expressions stay small. A row has up to 32 KiB
// without its large values, and a step reads one for each entry or child.
constexpr uint64_t kStepRowsMax = 512;
constexpr Duration kQuickStep = 25ms;
constexpr int kStepAttemptsMax = 4;
// DROP DATABASE polls for five seconds until no session is connected, and must meet such a pause.
constexpr Duration kBetweenSessionPauses = 3s;
constexpr Duration kSessionPause = 250ms;

// The ranges of such a table are empty, so only reading its objects proves anything.
bool IsCold(const backup::StoredTable& table) { return table.storage.start >= kv::kColdKeysStart; }

void Combine(Proof& sum, const Proof& part) {
  sum.proven_wall_ns = std::min(sum.proven_wall_ns, part.proven_wall_ns);
  if (sum.fault.empty()) sum.fault = part.fault;
  if (sum.obstacle.empty()) sum.obstacle = part.obstacle;
}

}  // namespace

std::string FullName(const backup::TableTotals& table) {
  return sql::QuoteIdentifier(table.database) + "." + sql::QuoteIdentifier(table.schema) + "." +
         sql::QuoteIdentifier(table.name);
}

void Checks::AddToReport(const std::string& subject, const Proof& result) {
  if (!result.fault.empty()) report_.faults.push_back({subject, result.fault});
  else if (!result.obstacle.empty()) report_.obstacles.push_back({subject, result.obstacle});
}

Status Checks::Record(const backup::StoredTable& table, Proof TableProofs::*check, const Proof& result) {
  RETURN_IF_ERROR(RecordProof(context_, database(), table.totals.id, check, result));
  if (result.fault.empty()) return OkStatus();
  sources_.data.log.Error("an audit has found a fault", {{"table", FullName(table.totals)}});  // its text may have rows
  sources_.data.update_conditions();
  return OkStatus();
}

backup::PaceReads Checks::PaceOf(std::string phase) {
  return [this, progress = backup::Progress{std::move(phase)}](uint64_t bytes) mutable {
    progress.bytes_done += bytes;
    return pace_(progress);
  };
}

Status Checks::CompareReplicas(const kv::Span& span, const Tables& tables, int64_t since_wall_ns) {
  ASSIGN_OR_RETURN(const std::vector<kv::RangeDescriptor> ranges, database().ListRanges(context_, span));
  auto table = tables.begin();
  Proof of_table{INT64_MAX};
  std::string reached = span.start;
  for (const kv::RangeDescriptor& range : ranges) {
    RETURN_IF_ERROR(pace_({"comparing the replicas of range " + std::to_string(&range - ranges.data() + 1) + " of " +
                           std::to_string(ranges.size())}));
    while (reached < std::min(range.end, span.end)) {
      const auto checked = kv::CheckRange(context_, database(), range,
                                          {.kind = kv::RangeCheckRequest::Kind::kReplicas,
                                           .spans = {{reached, span.end}},
                                           .since_wall_ns = since_wall_ns});
      RETURN_IF_ERROR(context_.Check());
      Proof result{.obstacle = "range " + ToString(range.range) + ": " + std::string(checked.status().message())};
      if (checked.ok()) result = {checked->proven_wall_ns, checked->fault, checked->obstacle};
      result = WithoutResidentValues(range.start, std::move(result));
      reached = std::max(reached, checked.ok() ? checked->end : range.end);
      AddToReport("cluster", result);
      ++report_.ranges;
      for (; table != tables.end() && table->storage.start < reached && !IsCold(*table); ++table) {
        Combine(of_table, result);
        if (table->storage.end > reached) break;
        RETURN_IF_ERROR(Record(*table, &TableProofs::replicas, std::exchange(of_table, {INT64_MAX})));
      }
    }
  }
  return OkStatus();
}

// A session that lasted longer would keep others from dropping or renaming the database.
Status Checks::TakeStep(const std::string& database, sql::AuditStep& step) {
  const sql::SessionStart start =
      sql::NodeSessionStart({.role = sql::kRoleOid,
                             .database = database,
                             .purpose = "audit",
                             .settings = {{"lock_timeout", "500ms"}, {"statement_timeout", "1min"}}});
  ASSIGN_OR_RETURN(const auto session, sources_.sessions().Open(context_, start));
  sql::LocalSql sql(context_, *session);
  RETURN_IF_ERROR(sql.Run("BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY"));
  const std::string argument = "\\x" + HexEncode(wire::Encode(step));
  ASSIGN_OR_RETURN(const sql::Datum next, sql.Execute("SELECT orrery.audit_step($1)", {argument}));
  RETURN_IF_ERROR(sql.Run("ROLLBACK"));
  step = {};
  return wire::Decode(next.as_bytes(), step);
}

Status Checks::CompareRows(const backup::StoredTable& table, sql::AuditStep& step, int64_t began_wall_ns,
                           MonoTime deadline) {
  const bool of_indexes = step.subject == sql::AuditStep::Subject::kIndexes;
  const std::string phase =
      (of_indexes ? "checking the indexes of " : "checking the foreign keys of ") + FullName(table.totals);
  const runtime::Clock& clock = context_.runtime().clock();
  Proof result{began_wall_ns};
  Duration quickest = Duration::max();  // mostly round trips
  for (int failures = 0; !step.is_done;) {
    const MonoTime began = clock.MonoNow();
    if (began >= deadline && failures == 0) return OkStatus();
    sql::AuditStep next = step;
    const Status status = TakeStep(table.totals.database, next);
    const Duration took = clock.MonoNow() - began;
    RETURN_IF_ERROR(pace_({phase, next.bytes}));
    in_sessions_ = clock.MonoNow() - began - took >= kSessionPause ? 0s : in_sessions_ + took;
    if (in_sessions_ >= kBetweenSessionPauses) {
      RETURN_IF_ERROR(context_.runtime().scheduler().SleepFor(context_, kSessionPause));
      in_sessions_ = 0s;
    }
    // A step that overlaps a schema change may read an index or table before it was filled, so a fault must recur.
    if (!status.ok() || !next.fault.empty()) {
      step.is_done = ++failures == kStepAttemptsMax;
      if (step.is_done) result = status.ok() ? Proof{.fault = next.fault} : ProofOfError(status);
      continue;
    }
    failures = 0;
    step = std::move(next);
    quickest = std::min(quickest, took);
    step.rows = std::clamp<uint64_t>(took < quickest + kQuickStep ? step.rows * 4 : step.rows / 2, 1, kStepRowsMax);
  }
  if (!result.obstacle.empty()) {
    ASSIGN_OR_RETURN(const sql::AccessPtr access, sources_.data.catalog.FindAccess(context_));
    ASSIGN_OR_RETURN(const sql::TablePtr now, services::ReadTable(context_, database(), *access, step.table));
    if (!now || now->descriptor.state != sql::DescriptorState::kPublic) return OkStatus();  // dropped meanwhile
  }
  result = WithoutResidentValues(table.storage.start, std::move(result));
  AddToReport(FullName(table.totals), result);
  return Record(table, of_indexes ? &TableProofs::indexes : &TableProofs::foreign_keys, result);
}

Status Checks::CompareAllRows(const backup::StoredTable& table) {
  for (const auto subject : {sql::AuditStep::Subject::kIndexes, sql::AuditStep::Subject::kForeignKeys}) {
    sql::AuditStep step{DescriptorId(table.totals.id), subject};
    RETURN_IF_ERROR(CompareRows(table, step, database().Now().wall_ns, MonoTime::Infinite()));
  }
  return OkStatus();
}

Status Checks::AddToReceipt(Tables tables, Timestamp at) {
  State& state = report_.receipt.emplace_back(State{at});
  for (backup::StoredTable& table : tables) {
    const std::string name = FullName(table.totals);
    const Status added = backup::AddTotalsOfCluster(context_, database(), at, table, PaceOf("reading " + name));
    RETURN_IF_ERROR(context_.Check());
    if (IsCold(table))
      RETURN_IF_ERROR(Record(table, &TableProofs::replicas, added.ok() ? Proof{at.wall_ns} : ProofOfError(added)));
    if (added.ok()) state.tables.push_back(std::move(table.totals));
    else AddToReport(name, WithoutResidentValues(table.storage.start, ProofOfError(added)));
  }
  return OkStatus();
}

}  // namespace orrery::audit
