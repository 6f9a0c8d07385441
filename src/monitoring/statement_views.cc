#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "orrery/base/json_dump.h"
#include "orrery/kv/api/keys.h"
#include "orrery/monitoring/monitor_views.h"
#include "orrery/sql/catalog/table_locks.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::monitoring {

namespace cell = sql::cell;

namespace {

std::vector<sql::StatementRecord> WantedStatements(const ViewRead& read, Monitor::Topic topic) {
  MonitorRequest request{topic};
  if (read.wanted.size() == 1 && read.wanted[0].kind() == sql::Datum::Kind::kInt)
    request.statements.query = uint64_t(read.wanted[0].as_int());
  return read.monitor.GatherStatements(read.context, request);
}

// Adds a row that begins with queryid, role and database, if the reader may see it.
void AddStatementRow(ViewRead& read, const sql::StatementKey& key, sql::ViewRow rest) {
  if (!MaySeeStatementsOf(read, key.role)) return;
  const sql::DatabaseDescriptor* const database = read.access.FindDatabase(DescriptorId(key.database));
  rest.insert(rest.begin(), {cell::Int(key.query), cell::Text(read.access.NameOf(key.role)),
                             database != nullptr ? cell::Text(database->name) : sql::Datum()});
  read.rows.push_back(std::move(rest));
}

sql::Datum MeanOf(double total, uint64_t calls) {
  return calls == 0 ? sql::Datum() : cell::Rounded(total / double(calls));
}

sql::Datum PlanText(const std::vector<sql::PlanStep>& steps) {
  std::string text;
  for (const sql::PlanStep& step : steps) {
    if (!text.empty()) absl::StrAppend(&text, "\n", std::string(size_t{2} * std::min(step.depth, 100U), ' '), "-> ");
    absl::StrAppend(&text, step.name, "  (rows=", std::round(step.estimated_rows), ")");
    if (step.loops > 0) absl::StrAppend(&text, " (actual rows=", step.rows / step.loops, " loops=", step.loops, ")");
  }
  return cell::Text(text);
}

sql::Datum PlanJson(const std::vector<sql::PlanStep>& steps) {
  auto list = nlohmann::json::array();
  for (const sql::PlanStep& step : steps) {
    list.push_back(
        {{"depth", step.depth}, {"name", step.name}, {"estimated_rows", step.estimated_rows}, {"cost", step.cost}});
    if (step.loops == 0) continue;
    list.back().update({{"rows", step.rows / step.loops},
                        {"loops", step.loops},
                        {"ms", double(step.time_ns) / 1e6},
                        {"bytes_spilled", step.bytes_spilled}});
  }
  return cell::Text(DumpJson(list));
}

Status FillPgStatStatements(ViewRead& read) {
  constexpr std::string_view kUncounted = "iiiiiiiiiiffffiinifififif";  // integers, floats and a numeric
  const sql::Datum zero = sql::Datum::Float(0);
  ASSIGN_OR_RETURN(const sql::Datum numeric_zero, sql::ParseText({sql::oid::kNumeric}, "0", {}));
  for (const sql::StatementRecord& record : WantedStatements(read, Monitor::Topic::kStatements)) {
    if (record.calls == 0) continue;
    const bool is_shown = MaySeeStatementsOf(read, record.key.role);
    const double mean = record.total_ms / double(record.calls);
    const double variance = std::max(0.0, record.squares / double(record.calls) - mean * mean);
    sql::ViewRow& row = read.rows.emplace_back(sql::ViewRow{
        cell::Int(record.key.role), cell::Int(record.key.database), sql::Datum::Bool(true),
        is_shown ? cell::Int(record.key.query) : sql::Datum(),
        cell::Text(is_shown ? record.text : "<insufficient privilege>"), cell::Int(0), zero, zero, zero, zero, zero,
        cell::Int(record.calls), cell::Rounded(record.total_ms), cell::Rounded(record.min_ms),
        cell::Rounded(record.max_ms), cell::Rounded(mean), cell::Rounded(std::sqrt(variance)), cell::Int(record.rows)});
    for (const char type : kUncounted) row.push_back(type == 'i' ? cell::Int(0) : type == 'f' ? zero : numeric_zero);
  }
  return OkStatus();
}

Status FillStatements(ViewRead& read) {
  using runtime::WaitEvent;
  for (const sql::StatementRecord& record : WantedStatements(read, Monitor::Topic::kStatements)) {
    const auto percentile = [&](double fraction) {
      return record.calls == 0 ? sql::Datum() : cell::Rounded(PercentileMs(record, fraction));
    };
    const auto waited = [&](WaitEvent event) { return cell::Rounded(record.wait_ms[size_t(event)]); };
    AddStatementRow(read, record.key,
                    {cell::Text(record.text), cell::Int(record.calls), cell::Int(record.errors),
                     cell::Int(record.retries), cell::Int(record.rows), cell::Int(record.requests),
                     cell::Rounded(record.total_ms), MeanOf(record.total_ms, record.calls), percentile(0.5),
                     percentile(0.9), percentile(0.99), percentile(1), waited(WaitEvent::kLock),
                     waited(WaitEvent::kLatch), waited(WaitEvent::kLease), waited(WaitEvent::kReplication),
                     waited(WaitEvent::kRemote), cell::Int(record.plans.size()), cell::Time(record.last_run)});
  }
  return OkStatus();
}

Status FillPlans(ViewRead& read) {
  for (const sql::StatementRecord& record : WantedStatements(read, Monitor::Topic::kStatementsWithPlans)) {
    for (const sql::PlanRecord& plan : record.plans) {
      AddStatementRow(read, record.key,
                      {cell::Int(plan.id), cell::Time(plan.first_run), cell::Time(plan.last_run), cell::Int(plan.calls),
                       MeanOf(plan.total_ms, plan.calls), PlanText(plan.steps), PlanJson(plan.steps)});
    }
  }
  return OkStatus();
}

Status FillSlowStatements(ViewRead& read) {
  for (const MonitorResponse& response : read.monitor.Gather(read.context, {Monitor::Topic::kSlowStatements})) {
    for (const sql::StatementRun& run : response.runs) {
      AddStatementRow(read, run.key,
                      {cell::Time(run.started), cell::Int(response.node.value()), cell::Int(run.pid),
                       cell::Milliseconds(run.duration_ns), cell::Milliseconds(run.lock_wait_ns),
                       cell::Int(run.retries), cell::Int(run.rows), cell::Text(run.sqlstate), cell::Text(run.text),
                       PlanText(run.plan), PlanJson(run.plan)});
    }
  }
  return OkStatus();
}

Status FillTraces(ViewRead& read) {
  for (MonitorResponse& response : read.monitor.Gather(read.context, {Monitor::Topic::kTraces})) {
    for (sql::StatementRun& run : response.runs) {
      run.spans.insert(run.spans.begin(), {0, 0, run.duration_ns, "statement", run.text});
      for (size_t step = 0; step < run.spans.size(); ++step) {
        const runtime::TraceSpan& span = run.spans[step];
        AddStatementRow(
            read, run.key,
            {cell::Time(run.started), cell::Int(run.pid), cell::Int(step),
             cell::Int(span.node != 0 ? span.node : response.node.value()), cell::Milliseconds(span.start_ns),
             cell::Milliseconds(span.duration_ns), cell::Text(span.operation), cell::Text(span.detail)});
      }
    }
  }
  return OkStatus();
}

// The rows of `add` begin with the hour, the period and the node. The nodes send a day at a time.
Status ForEachPeriod(ViewRead& read, const std::function<void(const StatementPeriod&, const sql::ViewRow&)>& add) {
  constexpr size_t kRowsMax = 250'000, kHoursAtOnce = 24;
  constexpr int64_t kHour = StatementHistory::kHourSeconds;
  std::set<sql::TimestampUs> wanted;
  for (const sql::Datum& hour : read.wanted)
    if (hour.kind() == sql::Datum::Kind::kInt) wanted.insert(hour.as_int());
  const int64_t last = Duration(read.context.runtime().clock().WallNowNs()) / 1s / kHour * kHour;
  MonitorRequest request{Monitor::Topic::kPeriods};
  for (int64_t hour = last - StatementHistory::kRetainedSeconds; hour <= last; hour += kHour) {
    if (wanted.empty() || wanted.contains(sql::FromUnixUs(hour * 1'000'000))) request.hours.push_back(hour);
    if (request.hours.size() < kHoursAtOnce && hour != last) continue;
    for (const MonitorResponse& response : read.monitor.Gather(read.context, request)) {
      if (!response.error.empty())
        return DataLossError("the history of node " + ToString(response.node) + ": " + response.error);
      for (const StatementPeriod& period : response.periods)
        add(period, {cell::UnixTime(period.start / kHour * kHour), cell::UnixTime(period.start),
                     cell::Int(response.node.value())});
    }
    request.hours.clear();
    if (read.rows.size() <= kRowsMax) continue;
    return Status(Code::kResourceExhausted, "54000", "too many rows of the history are requested")
        .WithHint("Select the time with WHERE hour = '...' or WHERE hour IN (...).");
  }
  return OkStatus();
}

Status FillStatementHistory(ViewRead& read) {
  return ForEachPeriod(read, [&](const StatementPeriod& period, const sql::ViewRow& head) {
    for (const PeriodStatement& one : period.statements) {
      sql::ViewRow row = head;
      row.insert(row.end(), {cell::Text(one.text), cell::Int(one.calls), cell::Int(one.errors), cell::Int(one.retries),
                             cell::Rounded(one.total_ms), cell::Rounded(one.max_ms), cell::Rounded(one.lock_wait_ms)});
      AddStatementRow(read, one.key, std::move(row));
    }
  });
}

Status FillLockHistory(ViewRead& read) {
  sql::Catalog* const catalog = read.monitor.sources().sql().catalog;
  if (catalog == nullptr) return UnavailableError("the node is starting or stopping");
  std::map<std::string, DescriptorId, std::greater<>> by_prefix;
  std::map<DescriptorId, std::string> names;
  for (const sql::DatabaseDescriptor& database : read.access.databases()) {
    const auto lookup = catalog->BeginTxn();
    lookup->SetDatabase(database.id);
    RETURN_IF_ERROR(lookup->FindAccess(read.context).status());
    ASSIGN_OR_RETURN(const std::vector<sql::TablePtr> tables, lookup->ListTables(read.context));
    for (const sql::TablePtr& table : tables) {
      by_prefix[kv::TablePrefix(table->descriptor.storage)] = table->id();
      names[table->id()] = table->schema_name + "." + table->name();
    }
  }
  const auto relation_of = [&](const std::string& key) {
    if (const auto lock = sql::TableLockKey::Decode(key)) return lock->table;
    const auto found = by_prefix.lower_bound(key);
    return found != by_prefix.end() && key.starts_with(found->first) ? found->second : DescriptorId();
  };
  return ForEachPeriod(read, [&](const StatementPeriod& period, const sql::ViewRow& head) {
    for (const PeriodLockWait& wait : period.waits) {
      const DescriptorId relation = relation_of(wait.lock);
      const bool is_known = wait.blocker_role != 0;
      sql::ViewRow row = head;
      row.insert(row.end(), {cell::Time(wait.started), cell::Int(wait.pid), cell::Rounded(wait.waited_ms),
                             relation ? cell::Int(relation.value()) : sql::Datum(), cell::Int(wait.blocker),
                             is_known ? cell::Text(read.access.NameOf(wait.blocker_role)) : sql::Datum(),
                             cell::Text(wait.blocker_application),
                             is_known && MaySeeStatementsOf(read, wait.blocker_role) ? cell::Text(wait.blocker_address)
                                                                                     : sql::Datum()});
      row.push_back(names.contains(relation) ? cell::Text(names[relation]) : sql::Datum());
      AddStatementRow(read, wait.key, std::move(row));
    }
  });
}

constexpr MonitorView kStatementViews[] = {
    {{15936, "pg_stat_statements",
      "userid oid, dbid oid, toplevel bool, queryid int8, query text, plans int8, total_plan_time float8, "
      "min_plan_time float8, max_plan_time float8, mean_plan_time float8, stddev_plan_time float8, calls int8, "
      "total_exec_time float8, min_exec_time float8, max_exec_time float8, mean_exec_time float8, "
      "stddev_exec_time float8, rows int8, shared_blks_hit int8, shared_blks_read int8, shared_blks_dirtied int8, "
      "shared_blks_written int8, local_blks_hit int8, local_blks_read int8, local_blks_dirtied int8, "
      "local_blks_written int8, temp_blks_read int8, temp_blks_written int8, blk_read_time float8, "
      "blk_write_time float8, temp_blk_read_time float8, temp_blk_write_time float8, wal_records int8, wal_fpi int8, "
      "wal_bytes numeric, jit_functions int8, jit_generation_time float8, jit_inlining_count int8, "
      "jit_inlining_time float8, jit_optimization_count int8, jit_optimization_time float8, jit_emission_count int8, "
      "jit_emission_time float8"},
     &FillPgStatStatements},
    {{15937, "statements",
      "queryid int8, role name, database name, query text, calls int8, errors int8, retries int8, rows int8, "
      "kv_requests int8, total_ms float8, mean_ms float8, p50_ms float8, p90_ms float8, p99_ms float8, max_ms float8, "
      "lock_wait_ms float8, latch_wait_ms float8, lease_wait_ms float8, replication_wait_ms float8, "
      "remote_wait_ms float8, plans int8, last_run timestamptz"},
     &FillStatements,
     "queryid"},
    {{15938, "statement_plans",
      "queryid int8, role name, database name, planid int8, first_run timestamptz, last_run timestamptz, calls int8, "
      "mean_ms float8, plan text, steps json"},
     &FillPlans,
     "queryid"},
    {{15939, "slow_statements",
      "queryid int8, role name, database name, started timestamptz, node int8, pid int4, duration_ms float8, "
      "lock_wait_ms float8, retries int8, rows int8, sqlstate text, query text, plan text, steps json"},
     &FillSlowStatements},
    {{15940, "traces",
      "queryid int8, role name, database name, started timestamptz, pid int4, step int4, node int8, offset_ms float8, "
      "duration_ms float8, operation text, detail text"},
     &FillTraces},
    {{15928, "statement_history",
      "queryid int8, role name, database name, hour timestamptz, period timestamptz, node int8, query text, "
      "calls int8, errors int8, retries int8, total_ms float8, max_ms float8, lock_wait_ms float8"},
     &FillStatementHistory,
     "hour"},
    {{15929, "lock_history",
      "queryid int8, role name, database name, hour timestamptz, period timestamptz, node int8, started timestamptz, "
      "pid int4, waited_ms float8, relation oid, blocker_pid int4, blocker_role name, blocker_application text, "
      "blocker_address text, relation_name text"},
     &FillLockHistory,
     "hour"},
};

}  // namespace

std::span<const MonitorView> StatementViews() { return kStatementViews; }

}  // namespace orrery::monitoring
