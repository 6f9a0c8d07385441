// TableAnalyzer runs VACUUM and ANALYZE for one session. See docs/design/statistics.md.
#pragma once

#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/runner/plan_cache.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionCatalog;
class SessionRoles;
struct SessionState;
class StatementCompiler;
class StatementRunner;

class TableAnalyzer {
 public:
  TableAnalyzer(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionCatalog& catalog,
                StatementCompiler& compiler, StatementRunner& runner)
      : state_(state),
        transaction_(transaction),
        roles_(roles),
        catalog_(catalog),
        compiler_(compiler),
        runner_(runner) {}

  // VACUUM and ANALYZE, the tag included.
  StatusOr<std::string> Run(const ParsedVacuum& statement, ResultSink& sink);

 private:
  StatusOr<bool> MayLookAt(const ParsedVacuum& statement, const Table& table, ResultSink& sink);
  Status LookAt(const Table& table);
  Status LookAtPartitions(const Table& table);
  // Adds the expressions that get statistics to `columns` and `targets`.
  void AddExpressions(const Table& table, std::vector<StatisticsCollector::Column>& columns, std::string& targets);
  StatusOr<TableStatistics> Read(const Table& table, const CompiledStatement& compiled,
                                 const std::vector<StatisticsCollector::Column>& columns, kv::Txn& txn,
                                 MemoryAccount& memory);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionCatalog& catalog_;
  StatementCompiler& compiler_;
  StatementRunner& runner_;
};

}  // namespace orrery::sql
