// TableStatistics: what ANALYZE has found out about a table's rows, for the optimizer and pg_stats. StatisticsBook: the
// statistics of all tables as one node knows them. docs/design/statistics.md; docs/formats/catalog.md has the records.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

// Values are as columns of a key (row_codec.h): their bytes have the order of the values.
struct ColumnStatistics {
  uint32_t column = 0;              // ColumnDescriptor::id
  double null_part = 0;             // of all rows; the other parts, too
  double width = 0;                 // bytes of a value, on average
  double distinct = 0;              // how many values there are
  double correlation = 0;           // of the values' order with that of the rows
  std::vector<std::string> common;  // the most frequent values, the first most
  std::vector<double> common_parts;
  std::vector<std::string> bounds;  // between them lie equally many of the other rows
  template <class V>
  void Visit(V& v) {
    v(1, column);
    v(2, null_part);
    v(3, width);
    v(4, distinct);
    v(5, correlation);
    v(6, common);
    v(7, common_parts);
    v(8, bounds);
  }
};

// Statistics of an expression, or of a group of columns. The value of a group is the concatenation of its columns'.
struct DerivedStatistics {
  std::vector<uint32_t> columns;  // ascending ids; empty for an expression
  std::string expression_sql;
  ColumnStatistics values;
  template <class V>
  void Visit(V& v) {
    v(1, columns);
    v(2, expression_sql);
    v(3, values);
  }
};

struct TableStatistics {
  double rows = 0;
  TimestampUs analyzed = 0;
  uint8_t by_itself = 0;                  // 1: nobody had asked for it
  std::vector<ColumnStatistics> columns;  // by id; none of a type that no key can have
  std::vector<DerivedStatistics> derived;
  template <class V>
  void Visit(V& v) {
    v(1, rows);
    v(2, analyzed);
    v(3, by_itself);
    v(4, columns);
    v(5, derived);
  }

  const ColumnStatistics* Find(uint32_t column) const {
    for (const ColumnStatistics& c : columns) {
      if (c.column == column) return &c;
    }
    return nullptr;
  }
};
using TableStatisticsPtr = std::shared_ptr<const TableStatistics>;

// What the views show of each table.
struct TableSummary {
  DescriptorId table;
  double rows = 0;
  TimestampUs analyzed = 0;      // by somebody's ANALYZE; 0: never
  TimestampUs autoanalyzed = 0;  // by itself
  uint64_t analyze_count = 0;
  uint64_t autoanalyze_count = 0;
  template <class V>
  void Visit(V& v) {
    v(1, table);
    v(2, rows);
    v(3, analyzed);
    v(4, autoanalyzed);
    v(5, analyze_count);
    v(6, autoanalyze_count);
  }
};

// Rows that this node has inserted, updated and deleted in a table.
struct RowChanges {
  uint64_t inserted = 0;
  uint64_t updated = 0;
  uint64_t deleted = 0;
  uint64_t sum() const { return inserted + updated + deleted; }
};

// Thread-safe.
class StatisticsBook {
 public:
  virtual ~StatisticsBook() = default;
  // Null: the table was never looked at. The first question about a table waits for KV; what cannot be had is not
  // known.
  virtual TableStatisticsPtr Find(const runtime::Context& context, DescriptorId table) = 0;
  // For the planner: the same, scaled by the rows that this node has inserted since. May have no columns.
  virtual TableStatisticsPtr Estimate(const runtime::Context& context, DescriptorId table) = 0;
  // Increases when a table gets new statistics or has doubled in size.
  virtual uint64_t version() const = 0;
  // At least the version at which that last happened to this table. Plans made before are made again.
  virtual uint64_t VersionOf(DescriptorId table) const = 0;
  // Of all tables that were looked at, by id. Never null.
  using Summaries = std::shared_ptr<const std::vector<TableSummary>>;
  virtual StatusOr<Summaries> List(const runtime::Context& context) = 0;
  virtual Status Store(const runtime::Context& context, DescriptorId table, const TableStatistics& found) = 0;

  virtual void NoteChanges(DescriptorId table, const RowChanges& changes) = 0;
  // Since this node has started.
  virtual RowChanges ChangesOf(DescriptorId table) const = 0;
  // The same since pg_stat_reset(), which affects neither ANALYZE nor plans.
  virtual RowChanges ChangesSinceReset(DescriptorId table) const = 0;
  virtual void ResetChanges(DescriptorId table) = 0;
  // Since the statistics that this node knows.
  virtual uint64_t ChangesSinceAnalyze(DescriptorId table) const = 0;
  // The tables in which this node had changed at least `rows` rows plus this `part` of the row count by the time of the
  // previous call. An automatic ANALYZE reads a snapshot of about that time.
  struct Threshold {
    uint64_t rows = 0;
    double part = 0;
  };
  virtual std::vector<DescriptorId> Outdated(const runtime::Context& context, const Threshold& threshold) = 0;

  // Learns what other nodes have stored. For a task that calls it now and then.
  virtual Status Refresh(const runtime::Context& context) = 0;
};

// `database` outlives it.
std::unique_ptr<StatisticsBook> NewStatisticsBook(kv::Database& database);

// Removes common values and histograms, which a strict table must not have, because all regions store them (R17).
void DropValues(TableStatistics& statistics);
// The same for a table's stored record, in a transaction of its own.
Status DropStoredValues(const runtime::Context& context, kv::Database& database, DescriptorId table);

// Takes rows as they come and makes statistics of them: exact ones of few rows, of many by a sample. Not thread-safe.
class StatisticsCollector {
 public:
  struct Column {
    uint32_t id = 0;
    Oid type = 0;
    size_t target = 100;  // how many common values and bounds are kept
    double distinct = 0;  // said by somebody who knows: how many values there are; −1 to 0: that part of the rows
    std::string expression_sql = {};  // if it is not a column of the table
  };
  // A table that is read in part is read in blocks of this many consecutive rows.
  static constexpr uint64_t kBlockRows = 32;
  // `seed`: for the choice of the sample.
  StatisticsCollector(std::vector<Column> columns, uint64_t seed);
  ~StatisticsCollector();
  // One value a column. Nothing is kept of the row itself.
  void Add(std::span<const Datum> row);
  // `groups` are lists of ascending column ids. `table_rows` is given if only blocks of the table were added.
  TableStatistics Finish(const std::vector<std::vector<uint32_t>>& groups = {}, double table_rows = 0);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace orrery::sql
