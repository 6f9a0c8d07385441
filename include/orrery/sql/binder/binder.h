// Binder: ParsedStatement → BoundStatement. Errors are PostgreSQL's: text, SQLSTATE, hint, position. Holds
// no state between calls; a Binder may be used by one task at a time.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

class StatisticsBook;  // catalog/table_statistics.h
class VariableSource;  // routine_binding.h
struct RoutineUses;

// Everything referenced must outlive the Binder.
struct BinderOptions {
  const FunctionCatalog& functions;
  CatalogReader& catalog;
  // For literals and constant folding: time zone, date order, regclass look-ups. Immutable functions are
  // folded; stable ones (now()) never are.
  const FormatContext& format;
  // Whose statement it is, for row security. 0: the server's own, which sees all rows.
  RoleId role = 0;
  bool row_security = true;  // the setting; off: 42501 where rows would be hidden
  uint32_t collation = 0;    // of the database (collation.h); 0: bytes, and Unicode's letters
  StatisticsBook* statistics = nullptr;  // null: none are known
  const ResolvedNames* resolved = nullptr;  // of an earlier binding of the same prepared statement
  const VariableSource* variables = nullptr;  // of the routine that the statement belongs to
  RoutineUses* routine_uses = nullptr;        // receives what the statement has to do with routines
  // Of the session, for what is evaluated while it is bound, such as a partition bound. Null: routines cannot be called.
  EvalContext* eval = nullptr;
  bool has_row_versions = true;  // false until the upgrade is finalized
  bool is_replica = false;       // session_replication_role, for rules
  // The server has generated the text, with SqlOfTable. A client's text could bypass the privileges on schemas so.
  bool names_tables_by_id = false;
};

// How far a schema change has come. ALTER TABLE is bound in steps, PostgreSQL's passes, each against the table as those
// before it have left it: ADD COLUMN c …, ADD UNIQUE (c). Every other change has one step.
struct SchemaSteps {
  int next = 0;
  std::vector<std::string> present_columns;  // that ADD COLUMN IF NOT EXISTS has found: nothing is added to them
  std::vector<const ParsedExpr*> postponed;  // see DefinitionBinder::Postpones
  TablePtr made;  // DdlResult::made of the step before
  std::vector<Oid> parameter_types;  // of the prepared statement of CREATE TABLE AS EXECUTE
};

class Binder {
 public:
  explicit Binder(const BinderOptions& options) : options_(options) {}

  // `parameter_types`: what the client declared, by $n − 1; kInvalid or missing: to be inferred. The
  // final types stand in the result. 42P18 if one cannot be determined.
  StatusOr<BoundStatement> Bind(const runtime::Context& context, const ParsedStatement& statement,
                                std::span<const Oid> parameter_types = {});
  // The next step of a schema change, to be run before the one after it is asked for; nullopt at the end. The tables are
  // locked first: call it in the transaction that makes the change. 42P02 where the statement has parameters.
  StatusOr<std::optional<BoundDdl>> BindNextStep(const runtime::Context& context, const ParsedStatement& statement,
                                                 SchemaSteps& steps);
  // A lone expression without columns, assigned to `target`: EXECUTE arguments.
  StatusOr<ExprPtr> BindExpression(const runtime::Context& context, const ParsedExpr& expr, Type target);
  // An INSERT into `job.to` of rows from outside, which are those of `job.from` by ordinal.
  StatusOr<BoundStatement> BindJob(const runtime::Context& context, const TableJob& job);
  // The stored filter of a publication, as a condition whose slots are the table's ordinals.
  StatusOr<ExprPtr> BindRowFilter(const runtime::Context& context, const Table& table, std::string_view sql);

 private:
  BinderOptions options_;
};

// True for a statement that must go to the session as it is (BEGIN, SET, PREPARE …).
bool IsUtility(const ParsedNode& node);

// True for a schema change: it is bound when it runs (BindNextStep), as PostgreSQL does.
bool IsSchemaChange(const ParsedNode& node);

// Evaluates an expression without columns, parameters and subqueries: for LIMIT, EXECUTE's arguments and
// defaults. Volatile functions run once.
StatusOr<Datum> EvaluateConstant(EvalContext& context, const Expr& expr);

}  // namespace orrery::sql
