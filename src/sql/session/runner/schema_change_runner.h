// SchemaChangeRunner runs DDL statements. It binds and applies each step, builds indexes, validates existing rows, and
// fills the tables of CREATE TABLE AS and materialized views. It belongs to one session; the objects passed to the
// constructor must outlive it. Not thread-safe.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/transaction/commit.h"

namespace orrery::sql {

class CurrentTransaction;
struct OnlineParts;
class PortalSet;
class RegionRouter;
class SessionAudit;
class SessionCatalog;
class SessionInfoSource;
class SessionNames;
class SessionRoles;
struct SessionState;
class StatementCompiler;
class StatementRunner;
class TransactionController;

class SchemaChangeRunner {
 public:
  SchemaChangeRunner(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles, SessionNames& names,
                     SessionCatalog& catalog, SessionInfoSource& info, PortalSet& portal_set,
                     StatementCompiler& compiler, StatementRunner& runner, TransactionController& controller,
                     SessionAudit& audit)
      : state_(state),
        transaction_(transaction),
        roles_(roles),
        names_(names),
        catalog_(catalog),
        info_(info),
        portal_set_(portal_set),
        compiler_(compiler),
        runner_(runner),
        controller_(controller),
        audit_(audit) {}

  // Runs the statement with retries, commits a single-statement transaction, and sends the command tag.
  StatusOr<Progress> Run(const CompiledStatement& compiled, Commit commit, ResultSink& sink,
                         std::span<const Datum> parameters);

  OnlineParts online_parts() const;

 private:
  Status RunWithTriggers(const CompiledStatement& compiled, std::span<const Datum> parameters, ResultSink& sink,
                         std::string& tag);
  Status RunCreateDatabase(const ParsedStatement& written, ResultSink& sink);
  Status RunReplicationDdl(const ReplicationStatementPtr& statement, DdlResult& result);
  Status RunRoutineDdl(RoutineCommand command, DdlResult& result);
  // 25001 for commands that PostgreSQL does not allow in a transaction block.
  Status CheckMayRun(const ParsedNode& schema_change) const;
  // Replaces `tag` if the command reports a row count.
  Status RunSchemaChange(const ParsedStatement& written, ResultSink& sink, std::string& tag,
                         std::span<const Type> types = {}, std::span<const Datum> parameters = {});
  // The subcommands of CREATE SCHEMA, in that schema.
  Status RunElements(const ParsedStatement& statement, ResultSink& sink);
  // BEGIN ATOMIC bodies are stored by name. Fails if the change breaks one, because its dump could not be restored.
  Status KeepingStandardBodies(absl::FunctionRef<Status()> change);
  Status RunDdl(const BoundDdl& ddl, ResultSink& sink, DdlResult& ddl_result);
  Status RunJob(const TableJob& job, std::span<const CatalogTxn::RelationChange> changes, std::string_view command,
                const RegionRouter* regions = nullptr);
  StatusOr<bool> PostponeReindex(const DdlCommand& command);
  // Checks existing rows. The query's first row is a violation, and holds the error's DETAIL or NULL.
  Status Validate(const BoundDdl::Validation& validation);
  Status FillTable(const BoundStatement& rows, const RoutineUses& uses, std::span<const Datum> values, ResultSink& sink,
                   uint64_t& row_count);
  StatusOr<CompiledStatement> PlanRows(const BoundStatement& rows, const RoutineUses& uses,
                                       std::span<const Datum> values);
  // REFRESH CONCURRENTLY, which is bound as a DELETE of all rows and an INSERT.
  Status RefreshTable(const BoundStatement& deletion, const BoundStatement& rows, const RoutineUses& uses,
                      ResultSink& sink);
  // Loads the rows outside the transaction (docs/design/bulk_load.md).
  Status FillBeside(const CompiledStatement& compiled, std::span<const Datum> values, const Table& table,
                    uint64_t& row_count);

  // regional_statements.cc
  Status RunRegional(const ParsedStatement& statement, ResultSink& sink);
  Status CreateRegional(const ParsedStatement& written, ResultSink& sink, DdlResult& result);
  // Sends the notices and does the work on rows.
  Status FinishRegional(size_t first_change, const DdlResult& result, ResultSink& sink);
  // Adds and drops partitions if the statement has set the regions of a database.
  Status FollowRegions(const RoleStatement& statement, ResultSink& sink);
  Status DropOtherRegions(DescriptorId table, std::span<const std::string> regions, ResultSink& sink);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionRoles& roles_;
  SessionNames& names_;
  SessionCatalog& catalog_;
  SessionInfoSource& info_;
  PortalSet& portal_set_;
  StatementCompiler& compiler_;
  StatementRunner& runner_;
  TransactionController& controller_;
  SessionAudit& audit_;
};

}  // namespace orrery::sql
