#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "monitoring/advice/advisor.h"
#include "orrery/sql/parser/fingerprint.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"

namespace orrery::monitoring {

namespace cell = sql::cell;

namespace {

Status FillAdvice(ViewRead& read) {
  ASSIGN_OR_RETURN(const std::vector<Advice> all, Advise(read));
  read.monitor.Remember(all);
  for (const Advice& advice : all) {
    std::vector<sql::Datum> queries;
    for (const AdvisedStatement& statement : advice.statements) queries.push_back(cell::Int(statement.key.query));
    read.rows.push_back({cell::Text(advice.kind), cell::Text(advice.relation), cell::Text(advice.finding),
                         cell::Text(advice.statement), cell::Text(advice.undo),
                         advice.saved_ms ? cell::Rounded(*advice.saved_ms) : sql::Datum(),
                         sql::Array::OfList(sql::oid::kInt8, std::move(queries)).Pack()});
  }
  return OkStatus();
}

// The statistics themselves show whether advice was followed, whichever client or node ran the statement.
class AdviceOutcomes {
 public:
  explicit AdviceOutcomes(std::vector<sql::StatementRecord> records) {
    for (sql::StatementRecord& record : records) {
      sql::TimestampUs& last_run = last_runs_[sql::Fingerprint(record.text)];
      last_run = std::max(last_run, record.last_run);
      const sql::StatementKey key = record.key;
      records_[key] = std::move(record);
    }
  }

  // Of the script's first statement; 0 if it has not succeeded.
  sql::TimestampUs LastRunOf(const std::string& script) {
    const auto parsed = sql::Parse(script);
    if (!parsed.ok() || parsed->empty()) return 0;
    return last_runs_[sql::Fingerprint(parsed->size() == 1 ? script : parsed->front().text())];
  }

  // The mean times before and after, both weighted by the earlier calls, and the number of calls after.
  sql::ViewRow Compare(const Advice& advice, sql::TimestampUs applied) {
    double before_ms = 0, after_ms = 0, weight = 0;
    uint64_t calls_after = 0;
    for (const AdvisedStatement& before : advice.statements) {
      const sql::PlanRecord* const plan = CurrentPlan(records_[before.key]);
      if (plan == nullptr || plan->last_run <= applied) continue;
      const AdvisedStatement old =
          plan->id == before.plan && plan->first_run < advice.given ? before : AdvisedStatement();
      if (plan->calls <= old.calls) continue;
      calls_after += plan->calls - old.calls;
      weight += double(before.calls);
      before_ms += before.total_ms;
      after_ms += double(before.calls) * (plan->total_ms - old.total_ms) / double(plan->calls - old.calls);
    }
    if (weight == 0) return {{}, {}, cell::Int(0)};
    return {cell::Rounded(before_ms / weight), cell::Rounded(after_ms / weight), cell::Int(calls_after)};
  }

 private:
  std::map<sql::StatementKey, sql::StatementRecord> records_;
  std::map<uint64_t, sql::TimestampUs> last_runs_;
};

Status FillAdviceResults(ViewRead& read) {
  const uint64_t database = read.source.catalog.database().value();
  AdviceOutcomes outcomes(
      read.monitor.GatherStatements(read.context, {Monitor::Topic::kStatements, {}, {.database = database}}));
  std::map<std::string, Advice> latest;
  for (const MonitorResponse& response : read.monitor.Gather(read.context, {Monitor::Topic::kAdvice})) {
    for (const Advice& advice : response.advice) {
      if (advice.database != database || !read.access.Inherits(read.source.role, advice.role)) continue;
      if (Advice& known = latest[advice.statement]; advice.given > known.given) known = advice;
    }
  }
  for (const auto& [statement, advice] : latest) {
    const sql::TimestampUs applied = outcomes.LastRunOf(statement);
    if (applied < advice.given || outcomes.LastRunOf(advice.undo) > applied) continue;
    sql::ViewRow& row = read.rows.emplace_back(outcomes.Compare(advice, applied));
    row.insert(row.begin(), {cell::Text(advice.kind), cell::Text(advice.relation), cell::Text(statement),
                             cell::Text(advice.undo), cell::Time(applied)});
  }
  return OkStatus();
}

constexpr MonitorView kAdviceViews[] = {
    {{15941, "advice",
      "kind text, relation text, finding text, statement text, undo text, estimated_saved_ms float8, queryids _int8"},
     &FillAdvice},
    {{15942, "advice_results",
      "kind text, relation text, statement text, undo text, applied timestamptz, before_ms float8, after_ms float8, "
      "calls_after int8"},
     &FillAdviceResults},
};

}  // namespace

std::span<const MonitorView> AdviceViews() { return kAdviceViews; }

}  // namespace orrery::monitoring
