// Analysis: ANALYZE, and what the statistics' keeper is told of changed rows. docs/design/statistics.md.
#pragma once

#include <string>
#include <vector>

#include "orrery/sql/catalog/table_statistics.h"
#include "sql/session/session.h"

namespace orrery::sql {

class Session::Analysis {
 public:
  explicit Analysis(Session& session) : session_(session) {}

  // VACUUM and ANALYZE, the tag included.
  StatusOr<std::string> Run(const ParsedVacuum& statement, ResultSink& sink);
  // Whether nothing has been found out since the plan was made. 0: there are no statistics.
  uint64_t version() const;
  bool IsPlannedByLatest(const CompiledStatement& compiled) const {
    return compiled.uses.empty() || compiled.statistics == version();
  }

  // The plan has changed so many rows.
  void NoteChanges(const PhysicalPlan& plan, uint64_t rows) const;

 private:
  StatusOr<bool> MayLookAt(const ParsedVacuum& statement, const Table& table, ResultSink& sink);
  Status LookAt(const Table& table);
  StatusOr<TableStatistics> Read(const CompiledStatement& compiled,
                                 const std::vector<StatisticsCollector::Column>& columns,
                                 kv::Txn& txn, MemoryAccount& memory);

  Session& session_;
};

}  // namespace orrery::sql
