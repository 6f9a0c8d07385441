// BindContext holds the state that all parts of the binder share while they bind one statement: what the statement
// accumulates (parameter types, column ids, tables, privileges) and where in the statement the binder is.
//
// The options, the runtime context and the query string must outlive it, and it must outlive the parts that refer to
// it. It and those parts are used only by the task that created it.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/binder/routine_binding.h"
#include "sql/binder/requirements.h"
#include "sql/binder/rules/rule_state.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

class QueryNotes;  // query/query_notes.h

// How expressions are bound. The defaults are for a statement that is to be executed.
struct BindMode {
  bool places = true;           // errors have a position in the query string
  bool folds = true;            // constants are folded; off for stored expressions, which are shown as written
  bool keeps = false;           // the query is to be stored, not executed
  QueryNotes* notes = nullptr;  // records how a query that is to be stored was resolved
};

// What encloses the expression that is being bound.
struct BindNesting {
  std::vector<DescriptorId> views;            // the views whose queries are being bound
  CteFrame* ctes = nullptr;                   // the innermost visible WITH query
  std::vector<const ParsedCte*> hidden_ctes;  // WITH queries that are declared but not yet visible
  int outer_joins = 0;                        // outer joins whose nullable side is being bound
  int sets = 0;                               // set-returning calls seen so far in the current query
  std::vector<Oid> inlined;                   // the SQL functions whose bodies are being bound
  const VariableSource* arguments = nullptr;  // of the innermost of them
  int inlined_count = 0;                      // in the whole statement
  const ParsedExpr* expr = nullptr;           // the innermost expression that is being bound
  RuleState rule;
};

// Tables get their column xmin only in a second binding, after the first has failed for lack of it.
enum class RowVersions : uint8_t { kOmitted, kWanted, kIncluded };

class BindContext {
 public:
  // `parameter_types` are those that the client declared; the others start as `unknown`.
  BindContext(const BinderOptions& options, const runtime::Context& context, std::string_view query,
              std::span<const Oid> parameter_types, int parameter_count);
  BindContext(const BindContext&) = delete;
  BindContext& operator=(const BindContext&) = delete;

  const BinderOptions& options() const { return options_; }
  const runtime::Context& runtime_context() const { return runtime_context_; }

  // Creates an error. `position` is a byte offset in the query string, or -1.
  Status Error(std::string_view sqlstate, std::string_view message, int position = -1) const;
  // Adds the position to an error that has none.
  Status At(const Status& status, int position) const;

  ColumnId NewColumn() { return next_column_++; }
  // A WITH query may be bound once for each reference, so even a short statement can exceed the limit.
  bool HasTooManyColumns() const { return next_column_ > kColumnsMax; }

  // The types of $1, $2 and so on; kUnknown until inferred.
  std::vector<Oid>& parameters() { return parameters_; }
  // Copies them to `out`. Returns 42P18 if one is still unknown.
  Status FinishParameters(BoundStatement& out) const;

  std::vector<TableUse>& uses() { return uses_; }
  Requirements& required() { return required_; }
  PolicyState& policies() { return policies_; }
  // The role whose privileges and policies apply: a view's owner while the view's query is bound.
  RoleId acting_role() const {
    return options_.role != 0 && required_.acting() != 0 ? required_.acting() : options_.role;
  }

  // See the fields of the same names in BoundStatement.
  bool cacheable() const { return cacheable_; }
  void MarkUncacheable() { cacheable_ = false; }
  bool names_types() const { return names_types_; }
  void MarkNamesTypes() { names_types_ = true; }
  ResolvedNames& resolved() { return resolved_; }

  RowVersions& row_versions() { return row_versions_; }
  // The column is the xmin of a table. That is a hash, so it has no order and is not a transaction ID.
  void NoteRowVersion(ColumnId column) { row_version_columns_.push_back(column); }
  const std::vector<ColumnId>& row_version_columns() const { return row_version_columns_; }
  BindMode& mode() { return mode_; }
  // Whether this is a command in CREATE RULE. As in PostgreSQL, some errors are raised only when the rule fires.
  bool DefinesRule() const { return mode_.keeps && nesting_.rule.rows != nullptr; }
  // Null outside of routines.
  const VariableSource* variables() const { return nesting_.arguments ? nesting_.arguments : options_.variables; }
  // Records the call, for its privilege and in RoutineUses.
  void NoteCall(const Function& function);
  // Nodes before this cluster version could not bind the expression, so no definition may store it until then.
  void NeedVersion(uint32_t version) const {
    if (RoutineUses* const uses = options_.routine_uses; uses && uses->needed_version < version)
      uses->needed_version = version;
  }
  void NeedVersion26() const { NeedVersion(26); }
  // For expressions that run without a plan of the statement: 42501 unless the role may make the calls bound so far.
  Status CheckCalls();
  // Checks that, and evaluates an expression without columns in the session.
  StatusOr<Datum> EvaluateNow(const Expr& expr);
  void NotePiece(int position, BodyPiece piece) const;
  void NoteSchema(int position, const std::string& schema) const;
  BindNesting& nesting() { return nesting_; }
  const BindNesting& nesting() const { return nesting_; }
  // Whether the text comes from the catalog: a view, rule, routine body or policy.
  bool is_in_stored_query() const { return !nesting_.views.empty() || !policies_.guarded.empty(); }

 private:
  static constexpr ColumnId kColumnsMax = 1 << 20;

  const BinderOptions& options_;
  const runtime::Context& runtime_context_;
  const std::string_view query_;
  std::vector<Oid> parameters_;
  ColumnId next_column_ = 1;
  std::vector<TableUse> uses_;
  Requirements required_;
  PolicyState policies_;
  bool cacheable_ = true;
  bool names_types_ = false;
  ResolvedNames resolved_;
  RowVersions row_versions_ = RowVersions::kOmitted;
  std::vector<ColumnId> row_version_columns_;
  BindMode mode_;
  BindNesting nesting_;
};

}  // namespace orrery::sql
