// What is recorded about statements (docs/guide/monitoring.md). Plain data that nodes send to each other.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/runtime/activity.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

struct StatementKey {
  uint64_t query = 0;
  uint64_t database = 0;
  uint32_t role = 0;
  friend auto operator<=>(const StatementKey&, const StatementKey&) = default;
  template <class H>
  friend H AbslHashValue(H h, const StatementKey& key) {
    return H::combine(std::move(h), key.query, key.database, key.role);
  }
  template <class V>
  void Visit(V& v) {
    v(1, query);
    v(2, database);
    v(3, role);
  }
};

// A node of a plan, without its expressions and thus without constants. A plan is a list of these in preorder.
struct PlanStep {
  uint32_t depth = 0;
  std::string name;
  bool is_join = false;
  double estimated_rows = 0;
  double cost = 0;
  uint64_t loops = 0;  // 0: the step was not measured
  uint64_t rows = 0;   // of all loops
  int64_t time_ns = 0;
  uint64_t bytes_spilled = 0;
  template <class V>
  void Visit(V& v) {
    v(1, depth);
    v(2, name);
    v(3, is_join);
    v(4, estimated_rows);
    v(5, cost);
    v(6, loops);
    v(7, rows);
    v(8, time_ns);
    v(9, bytes_spilled);
  }
};

struct PlanRecord {
  uint64_t id = 0;  // a hash of the operators, tables and indexes
  TimestampUs first_run = 0;
  TimestampUs last_run = 0;
  TimestampUs measured = 0;  // when `steps` were; 0: never
  uint64_t calls = 0;
  double total_ms = 0;
  std::vector<PlanStep> steps;
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, first_run);
    v(3, last_run);
    v(4, measured);
    v(5, calls);
    v(6, total_ms);
    v(7, steps);
  }
};

// One execution with its constants, which the index advisor plans again. It is never shown.
struct StatementExample {
  std::string text;  // empty: there is none
  std::vector<std::string> search_path;
  std::vector<uint32_t> parameter_types;
  template <class V>
  void Visit(V& v) {
    v(1, text);
    v(2, search_path);
    v(3, parameter_types);
  }
};

// Times and rows are those of successful calls; retries and waits include the failed ones.
struct StatementRecord {
  StatementKey key;
  std::string text;
  uint64_t calls = 0;
  uint64_t errors = 0;
  uint64_t rows = 0;
  uint64_t retries = 0;
  uint64_t requests = 0;
  double total_ms = 0;
  double min_ms = 0;
  double max_ms = 0;
  double squares = 0;               // the sum of the squared times
  std::vector<uint64_t> latencies;  // calls by bucket
  std::vector<double> wait_ms;      // by runtime::WaitEvent
  TimestampUs last_run = 0;
  std::vector<PlanRecord> plans;
  StatementExample example;
  std::vector<uint64_t> tables;  // that it uses; the first hundred
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, text);
    v(3, calls);
    v(4, errors);
    v(5, rows);
    v(6, retries);
    v(7, requests);
    v(8, total_ms);
    v(9, min_ms);
    v(10, max_ms);
    v(11, squares);
    v(12, latencies);
    v(13, wait_ms);
    v(14, last_run);
    v(15, plans);
    v(16, example);
    v(17, tables);
  }
};

// A slow or traced execution.
struct StatementRun {
  StatementKey key;
  int32_t pid = 0;
  TimestampUs started = 0;
  int64_t duration_ns = 0;
  int64_t lock_wait_ns = 0;
  uint64_t rows = 0;
  uint64_t retries = 0;
  std::string sqlstate;  // empty: it succeeded
  std::string text;      // as it was sent, but without passwords
  std::vector<PlanStep> plan;
  std::vector<runtime::TraceSpan> spans;  // starts are relative to the statement's
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, pid);
    v(3, started);
    v(4, duration_ns);
    v(5, lock_wait_ns);
    v(6, rows);
    v(7, retries);
    v(8, sqlstate);
    v(9, text);
    v(10, plan);
    v(11, spans);
  }
};

void AddCall(Duration duration, StatementRecord& record);
// Adds another node's record of the same statement.
void MergeRecord(StatementRecord other, StatementRecord& record);
// At most a quarter too high.
double PercentileMs(const StatementRecord& record, double fraction);
// The plan that ran last, or null.
const PlanRecord* CurrentPlan(const StatementRecord& record);

}  // namespace orrery::sql
