// What the monitors of two nodes exchange (docs/formats/monitoring.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "orrery/kv/api/range_admin.h"
#include "orrery/kv/api/transaction.h"
#include "orrery/monitoring/alerts.h"
#include "orrery/monitoring/metric_history.h"
#include "orrery/monitoring/statement_periods.h"
#include "orrery/runtime/transport.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/session/statement_records.h"

namespace orrery::monitoring {

struct MonitorRequest {
  enum class Topic : uint8_t {
    kHealth = 0,
    kStatements = 1,
    kStatementsWithPlans = 2,
    kSlowStatements = 3,
    kTraces = 4,
    kScans = 5,
    kMetrics = 6,
    kHistory = 7,
    kRangeLoad = 8,
    kTransactions = 9,
    kAdvice = 10,
    kResetStatements = 11,
    kPeriods = 12,
    kOpenTransactions = 13,
    kResetTables = 14,
  };
  Topic topic = Topic::kHealth;
  HistoryQuery history = {};
  sql::StatementKey statements = {};  // zero fields match all
  bool probes = false;                // before it reports its health
  std::vector<int64_t> hours = {};    // of kPeriods, in Unix seconds
  std::vector<uint64_t> tables = {};  // of kResetTables
  template <class V>
  void Visit(V& v) {
    v(1, topic);
    v(2, history);
    v(3, statements);
    v(4, probes);
    v(5, hours);
    v(6, tables);
  }
};

struct NodeVitals {
  bool ready = false;
  double cpu = 0;       // the share of the node's CPUs
  double cpu_peak = 0;  // of the means of the stored intervals
  uint64_t memory_bytes = 0;
  uint64_t disk_free_bytes = 0;
  uint64_t store_bytes = 0;
  std::optional<double> disk_bytes_per_day;  // the trend of the consumed space
  int64_t trend_seconds = 0;                 // how much history the peak and the trend are based on
  uint64_t ranges = 0;
  uint64_t leases = 0;
  uint64_t connections = 0;
  std::vector<NodeId> live_peers;
  std::string store_key;  // its ID; empty: not encrypted
  uint64_t unavailable_ranges = 0;
  uint64_t expected_stores = 0;  // by its --join, unless nodes were decommissioned
  template <class V>
  void Visit(V& v) {
    v(1, ready);
    v(2, cpu);
    v(3, cpu_peak);
    v(4, memory_bytes);
    v(5, disk_free_bytes);
    v(6, store_bytes);
    v(7, disk_bytes_per_day);
    v(8, trend_seconds);
    v(9, ranges);
    v(10, leases);
    v(11, connections);
    v(12, live_peers);
    v(13, store_key);
    v(14, unavailable_ranges);
    v(15, expected_stores);
  }
};

struct RangeLoadSample {
  int64_t time = 0;                      // Unix seconds
  std::vector<kv::RangeSummary> ranges;  // the busiest
  template <class V>
  void Visit(V& v) {
    v(1, time);
    v(2, ranges);
  }
};

struct TableChanges {
  uint64_t table = 0;
  uint64_t rows = 0;
  uint64_t since_analyze = 0;
  template <class V>
  void Visit(V& v) {
    v(1, table);
    v(2, rows);
    v(3, since_analyze);
  }
};

// A statement that advice concerns, with the totals of its current plan when the advice was given.
struct AdvisedStatement {
  sql::StatementKey key;
  uint64_t plan = 0;
  uint64_t calls = 0;
  double total_ms = 0;
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, plan);
    v(3, calls);
    v(4, total_ms);
  }
};

struct Advice {
  std::string kind;
  std::string relation;
  std::string finding;
  std::string statement = {};  // empty: none would help
  std::string undo = {};
  std::optional<double> saved_ms = {};  // of the time that `statements` have taken
  std::vector<AdvisedStatement> statements = {};
  uint64_t database = 0;
  uint32_t role = 0;  // to which it was given
  sql::TimestampUs given = 0;
  template <class V>
  void Visit(V& v) {
    v(1, kind);
    v(2, relation);
    v(3, finding);
    v(4, statement);
    v(5, undo);
    v(6, saved_ms);
    v(7, statements);
    v(8, database);
    v(9, role);
    v(10, given);
  }
};

// Only the fields of the request's topic are set.
struct MonitorResponse {
  NodeId node;
  int64_t uptime_seconds = 0;
  NodeVitals vitals;
  std::vector<Alert> alerts;
  std::vector<sql::StatementRecord> statements;
  std::vector<sql::StatementRun> runs;
  std::vector<sql::ScanCount> scans;
  bool has_all_scans = false;
  std::vector<TableChanges> changes;
  std::vector<TimeSeries> series;
  std::vector<RangeLoadSample> load;
  std::vector<kv::TxnRecord> transactions;  // without their spans
  std::vector<Advice> advice;
  std::vector<StatementPeriod> periods;
  std::vector<sql::ActivityRow> sessions;  // without their statements
  std::string error;
  template <class V>
  void Visit(V& v) {
    v(1, node);
    v(2, uptime_seconds);
    v(3, vitals);
    v(4, alerts);
    v(5, statements);
    v(6, runs);
    v(7, scans);
    v(8, has_all_scans);
    v(9, changes);
    v(10, series);
    v(11, load);
    v(12, transactions);
    v(13, advice);
    v(14, periods);
    v(15, sessions);
    v(16, error);
  }
};

}  // namespace orrery::monitoring
