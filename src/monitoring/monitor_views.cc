#include "orrery/monitoring/monitor_views.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "orrery/base/hash.h"
#include "orrery/kv/api/txn_owner.h"
#include "orrery/monitoring/health_report.h"
#include "orrery/sql/catalog/table_ranges.h"

namespace orrery::monitoring {

namespace cell = sql::cell;

namespace {

Status FillMetrics(ViewRead& read) {
  for (const MonitorResponse& response : read.monitor.Gather(read.context, {Monitor::Topic::kMetrics})) {
    for (const TimeSeries& series : response.series) {
      for (const double value : series.values) {
        read.rows.push_back({cell::Int(response.node.value()), cell::Text(series.name),
                             sql::Datum::Bytes(series.labels), sql::Datum::Float(value)});
      }
    }
  }
  return OkStatus();
}

Status FillMetricHistory(ViewRead& read) {
  constexpr size_t kRowsMax = 250'000;
  MonitorRequest request{Monitor::Topic::kHistory};
  for (const sql::Datum& name : read.wanted) request.history.names.emplace_back(name.is_null() ? "" : name.as_bytes());
  for (const MonitorResponse& response : read.monitor.Gather(read.context, request)) {
    for (const TimeSeries& series : response.series) {
      if (read.rows.size() > kRowsMax) {
        return Status(Code::kResourceExhausted, "54000", "too many rows of orrery.metric_history are requested")
            .WithHint("Select the metrics with WHERE name = '...' or WHERE name IN (...).");
      }
      for (size_t i = 0; i < std::min(series.times.size(), series.values.size()); ++i) {
        read.rows.push_back({cell::UnixTime(series.times[i]), cell::Int(series.resolution),
                             cell::Int(response.node.value()), cell::Text(series.name),
                             sql::Datum::Bytes(series.labels), sql::Datum::Float(series.values[i])});
      }
    }
  }
  return OkStatus();
}

Status FillAlerts(ViewRead& read) {
  const Diagnosis diagnosis = read.monitor.Diagnose(read.context, kPublicDiagnosisAge);
  for (const Alert& alert : diagnosis.alerts) {
    read.rows.push_back({cell::Text(alert.name), cell::Text(alert.is_critical ? "critical" : "warning"),
                         cell::Int(alert.node), cell::Text(alert.subject), cell::Text(alert.summary),
                         cell::UnixTime(alert.raised), cell::UnixTime(alert.resolved),
                         cell::Text(RunbookOf(alert.name))});
  }
  return OkStatus();
}

Status FillCapacity(ViewRead& read) {
  for (const MonitorResponse& response : read.monitor.Gather(read.context, {})) {
    const NodeVitals& vitals = response.vitals;
    const std::optional<double> days = DaysUntilFull(vitals);
    read.rows.push_back({cell::Int(response.node.value()), cell::Rounded(vitals.cpu), cell::Rounded(vitals.cpu_peak),
                         cell::Int(vitals.memory_bytes), cell::Int(vitals.store_bytes),
                         cell::Int(vitals.disk_free_bytes),
                         vitals.disk_bytes_per_day ? cell::Int(*vitals.disk_bytes_per_day) : sql::Datum(),
                         days ? cell::Rounded(*days) : sql::Datum(), cell::Int(vitals.trend_seconds)});
  }
  return OkStatus();
}

Status FillRangeLoad(ViewRead& read) {
  ASSIGN_OR_RETURN(const std::vector<sql::TablePtr> tables, read.source.catalog.ListTables(read.context));
  const auto show = sql::NewKeyPrinter(tables, read.access, read.source.role);
  std::vector<RangeLoadSample> samples;
  for (MonitorResponse& response : read.monitor.Gather(read.context, {Monitor::Topic::kRangeLoad}))
    std::ranges::move(response.load, std::back_inserter(samples));
  // Positions let a reader order the keys without seeing them.
  std::map<std::string, std::pair<sql::Datum, sql::Datum>> keys;
  for (const RangeLoadSample& sample : samples) {
    for (const kv::RangeSummary& range : sample.ranges)
      keys.insert({{range.descriptor.start, {}}, {range.descriptor.end, {}}});
  }
  int position = 0;
  for (auto& [key, shown] : keys) shown = {show(key), cell::Int(position++)};
  for (const RangeLoadSample& sample : samples) {
    for (const kv::RangeSummary& range : sample.ranges) {
      const auto &start = keys[range.descriptor.start], &end = keys[range.descriptor.end];
      read.rows.push_back({cell::UnixTime(sample.time), cell::Int(range.descriptor.range.value()), start.first,
                           end.first, start.second, end.second, cell::Int(range.leaseholder.value()),
                           cell::Rounded(range.requests_per_second), cell::Rounded(range.writes_per_second)});
    }
  }
  return OkStatus();
}

Status FillTransactions(ViewRead& read) {
  constexpr std::string_view kStates[] = {"pending", "staging", "committed", "aborted"};
  ASSIGN_OR_RETURN(const std::vector<sql::TablePtr> tables, read.source.catalog.ListTables(read.context));
  const auto show = sql::NewKeyPrinter(tables, read.access, read.source.role);
  const auto time = [](Timestamp ts) { return cell::Time(ts.IsZero() ? 0 : sql::FromUnixUs(ts.wall_ns / 1000)); };
  const bool is_superuser = read.access.IsSuperuser(read.source.role);  // the key may be of an uncommitted row
  for (const MonitorResponse& response : read.monitor.Gather(read.context, {Monitor::Topic::kTransactions})) {
    for (const kv::TxnRecord& record : response.transactions) {
      const uint32_t pid = kv::OwnerOf(record.meta.id);
      read.rows.push_back({cell::Text(HexEncode(record.meta.id)), pid == 0 ? sql::Datum() : cell::Int(int32_t(pid)),
                           cell::Text(kStates[size_t(record.status) % std::size(kStates)]),
                           cell::Int(response.node.value()), is_superuser ? show(record.meta.anchor_key) : sql::Datum(),
                           time(record.meta.min_ts), time(record.last_heartbeat)});
    }
  }
  return OkStatus();
}

constexpr MonitorView kClusterViews[] = {
    {{15930, "metrics", "node int8, name text, labels text, value float8"}, &FillMetrics},
    {{15931, "metric_history", "time timestamptz, seconds int8, node int8, name text, labels text, value float8"},
     &FillMetricHistory,
     "name"},
    {{15932, "alerts",
      "alert text, severity text, node int8, subject text, summary text, raised timestamptz, resolved timestamptz, "
      "runbook text"},
     &FillAlerts},
    {{15933, "capacity",
      "node int8, cpu float8, cpu_peak float8, memory_bytes int8, store_bytes int8, disk_free_bytes int8, "
      "disk_bytes_per_day int8, days_until_full float8, trend_seconds int8"},
     &FillCapacity},
    {{15934, "range_load_history",
      "time timestamptz, range int8, start_key text, end_key text, start_position int4, end_position int4, "
      "leaseholder int8, requests_per_second float8, writes_per_second float8"},
     &FillRangeLoad},
    {{15935, "transaction_records",
      "id text, pid int4, state text, node int8, key text, started timestamptz, heartbeat timestamptz"},
     &FillTransactions},
};

}  // namespace

std::vector<sql::TablePtr> BuildMonitorViews(Monitor& monitor) {
  std::vector<sql::TablePtr> tables;
  for (const auto views : {std::span<const MonitorView>(kClusterViews), StatementViews(), AdviceViews()}) {
    for (const MonitorView& view : views) {
      const auto fill = [&monitor, &view](const sql::ViewRead& base) {
        ViewRead read{base, monitor};
        return view.fill(read);
      };
      tables.push_back(sql::ProvideView(view.shape, fill, view.key));
    }
  }
  return tables;
}

}  // namespace orrery::monitoring
