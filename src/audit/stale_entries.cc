#include "orrery/audit/stale_entries.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "orrery/backup/corrected_entries.h"
#include "orrery/base/hash.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/exec/table_audit.h"
#include "orrery/sql/session/audit_step.h"
#include "orrery/sql/session/local_sql.h"

namespace orrery::audit {
namespace {

using backup::CorrectedEntries;
using backup::kCorrectedEntries;
using backup::kLatestResults;

constexpr uint64_t kCorrectedRowsMax = 512;
constexpr int kCorrectionAttemptsMax = 12;
// The first pass frees unique keys, the second takes them, and the third finds only duplicates.
constexpr int kCorrectionPasses = 3;

// Whether the error is that of an index expression, which another attempt would raise again.
bool IsLastingError(const Status& error) {
  constexpr std::string_view kClasses[] = {"0A", "2", "38", "39", "3F", "42", "54", "P0"};
  return std::ranges::any_of(kClasses, [&](std::string_view prefix) { return error.sqlstate().starts_with(prefix); });
}

// Remembers the finished tables from one attempt to the next.
class EntryCorrector {
 public:
  EntryCorrector(const runtime::Context& context, const Sources& sources)
      : context_(context), sources_(sources), data_(sources.data) {}

  Status Run() {
    ASSIGN_OR_RETURN(const CorrectedEntries record,
                     services::ReadClusterRecord<CorrectedEntries>(context_, data_.database, kCorrectedEntries));
    if (record.version >= uint32_t(kLatestResults)) return OkStatus();
    ASSIGN_OR_RETURN(const sql::AccessPtr access, data_.catalog.FindAccess(context_));
    if (access->cluster().is_standby) return UnavailableError("a standby receives the corrections of its primary");
    Status last_error;  // a busy table does not hold up the others
    for (const sql::DatabaseDescriptor& database : access->databases()) {
      const auto reader = data_.catalog.BeginTxn();
      reader->SetDatabase(database.id);
      ASSIGN_OR_RETURN(const std::vector<sql::TablePtr> tables, reader->ListTables(context_));
      for (const sql::TablePtr& table : tables) {
        if (table->descriptor.temporary || done_.contains(table->id()) ||
            std::ranges::none_of(table->descriptor.indexes, sql::HasComputedEntries))
          continue;
        const Status status = CorrectTable(database.name, *table);
        RETURN_IF_ERROR(context_.Check());
        if (!status.ok()) {
          data_.log.Warning("stale index entries could not be corrected",
                            {{"table", services::QualifiedName(*table)}, {"sqlstate", std::string(status.sqlstate())}});
        }
        if (status.ok() || IsLastingError(status)) done_.insert(table->id());
        else last_error = status;
      }
    }
    RETURN_IF_ERROR(last_error);
    return services::PutClusterRecord(context_, data_.database, kCorrectedEntries,
                                      CorrectedEntries{uint32_t(kLatestResults)});
  }

 private:
  Status CorrectTable(const std::string& database, const sql::Table& table) {
    if (table.descriptor.change) return {Code::kUnavailable, "55006", "a schema change is in progress"};
    for (int pass = 0; pass < kCorrectionPasses; ++pass) {
      ASSIGN_OR_RETURN(const bool has_faults, RunPass(database, table.id()));
      if (has_faults) continue;
      if (pass > 0) data_.log.Info("corrected stale index entries", {{"table", services::QualifiedName(table)}});
      return OkStatus();
    }
    return {Code::kAlreadyExists, "23505", "rows have the same key in a unique index"};
  }

  // Returns whether it has met a fault.
  StatusOr<bool> RunPass(const std::string& database, DescriptorId table) {
    sql::AuditStep step{table, sql::AuditStep::Subject::kStaleEntries};
    bool has_faults = false;
    for (int failures = 0; !step.is_done;) {
      const MonoTime began = context_.runtime().clock().MonoNow();
      const Status status = CommitStep(database, step);
      failures = status.ok() ? 0 : failures + 1;
      if (failures == kCorrectionAttemptsMax) return status;
      has_faults = has_faults || !step.fault.empty();
      step.rows = std::clamp<uint64_t>(status.ok() ? step.rows * 4 : step.rows / 4, 1, kCorrectedRowsMax);
      RETURN_IF_ERROR(context_.runtime().scheduler().SleepFor(context_, context_.runtime().clock().MonoNow() - began));
    }
    return has_faults;
  }

  Status CommitStep(const std::string& database, sql::AuditStep& step) {
    const sql::SessionStart start =
        sql::NodeSessionStart({.role = sql::kRoleOid,
                               .database = database,
                               .purpose = "index upgrade",
                               .settings = {{"lock_timeout", "500ms"}, {"statement_timeout", "1min"}}});
    ASSIGN_OR_RETURN(const auto session, sources_.sessions().Open(context_, start));
    sql::LocalSql sql(context_, *session);
    RETURN_IF_ERROR(sql.Run("BEGIN ISOLATION LEVEL SERIALIZABLE, READ WRITE"));
    const std::string argument = "\\x" + HexEncode(wire::Encode(step));
    ASSIGN_OR_RETURN(const sql::Datum next, sql.Execute("SELECT orrery.audit_step($1)", {argument}));
    RETURN_IF_ERROR(sql.Run("COMMIT"));
    step = {};
    return wire::Decode(next.as_bytes(), step);
  }

  const runtime::Context& context_;
  const Sources& sources_;
  const services::DataSources& data_;
  std::set<DescriptorId> done_;
};

}  // namespace

void CorrectStaleEntries(const runtime::Context& context, const Sources& sources,
                         const std::function<bool()>& is_responsible) {
  EntryCorrector corrector(context, sources);
  for (Duration pause = 1s; context.runtime().scheduler().SleepFor(context, pause).ok();) {
    if (!sources.data.version.IsActive(kLatestResults)) continue;
    if (is_responsible() && corrector.Run().ok()) return;
    pause = std::min<Duration>(2 * pause, 1min);
  }
}

}  // namespace orrery::audit
