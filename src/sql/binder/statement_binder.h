// StatementBinder: binds one statement; SchemaBinder those that change tables. Private to sql/binder; lives for one
// call.
//
// Expressions of an aggregating query are bound against the input columns first, then rewritten against the groups
// (GroupRewriter in bind_group.cc).
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/binder/expr/expression_binder.h"

namespace orrery::sql {

class StatementBinder : public ExpressionBinder {
 public:
  StatementBinder(const BinderOptions& options, const runtime::Context& context, std::string_view query,
                  std::span<const Oid> parameter_types, int parameter_count);

  StatusOr<BoundStatement> Statement(const ParsedStatement& statement);
  StatusOr<ExprPtr> AssignedExpression(const ParsedExpr& expr, Type target);
  StatusOr<BoundStatement> JobInsert(const TableJob& job);  // bind_job.cc

 protected:
  struct Target;
  struct Block;

  // binder.cc
  virtual StatusOr<BoundNode> Node(const ParsedStatement& statement);
  Status FinishParameters(BoundStatement& out);
  StatusOr<TablePtr> FindTarget(const ParsedTableName& name, Privileges needed);

  void ExpandSets(RelationPtr& relation, std::span<ExprPtr* const> exprs, Expansions& known);  // bind_sets.cc
  RelationPtr ExpandRow(RelationPtr values);

  // bind_window.cc
  struct WindowParts;
  ExprOr WindowExpr(const P& expr, const Scope& scope) override;
  Status WindowFunctionOf(const P& expr, std::vector<ExprPtr>& args, WindowCall& call);
  StatusOr<WindowParts> WindowOf(const ParsedWindow& window, const Scope& scope, std::span<const WindowParts> known);
  Status ExtendWindow(const WindowParts& base, WindowParts& parts) const;
  Status FrameOf(const ParsedWindow& window, const Scope& scope, WindowParts& parts);
  Status RangeOffsets(const ParsedWindow& window, const Scope& scope, WindowParts& parts);
  Status BindWindows(Block& block);
  Status AddWindows(Block& block);

  // bind_from.cc
  StatusOr<RelationPtr> From(const std::vector<ParsedFromPtr>& items, Scope& scope);
  StatusOr<RelationPtr> FromItem(const ParsedFrom& item, Scope& scope);
  StatusOr<RelationPtr> FromTable(const ParsedFrom& item, Scope& scope);
  StatusOr<RelationPtr> Sampled(RelationPtr scan, const ParsedFrom& item, const Scope& scope);  // bind_sample.cc
  StatusOr<RelationPtr> FromSubquery(const ParsedFrom& item, Scope& scope);
  StatusOr<RelationPtr> FromFunction(const ParsedFrom& item, Scope& scope);
  StatusOr<RelationPtr> FromCte(CteFrame& frame, const ParsedFrom& item, Scope& scope);
  StatusOr<RelationPtr> Join(const ParsedFrom& item, Scope& scope);
  StatusOr<RelationPtr> JoinUsing(const ParsedFrom& item, RelationPtr join, size_t left, size_t right, Scope& scope);
  ExprOr MergedColumn(JoinType join, const ExprPtr& left, const ExprPtr& right);
  Status NameJoin(const ParsedFrom& item, size_t first_column, size_t first_table, Scope& scope);
  StatusOr<std::vector<ExprPtr>> FunctionCalls(const P& call, const Scope& scope);  // bind_from_function.cc
  Status CheckDefinitions(const ParsedFrom& item) const;
  StatusOr<std::vector<RowColumn>> PopulatedTable(const P& call);
  StatusOr<std::vector<RowColumn>> DefinedColumns(std::span<const ParsedFrom::Definition> definitions);
  Status SetColumns(const P& call, std::span<const RowColumn> defined, SetCall& set);
  StatusOr<RelationPtr> WithDomainsChecked(RelationPtr relation);
  RelationPtr WithFieldsApart(RelationPtr relation, const std::vector<bool>& is_whole);
  RelationPtr WithPresence(RelationPtr relation, Scope& scope);
  Status AddOutput(const Output& output, const ParsedAlias& alias, std::string_view fallback, Scope& scope);
  Status AddTable(Scope& scope, ScopeTable table);
  void NoteColumns(const ParsedFrom& item, const Relation& rows, size_t first, const Scope& scope);
  StatusOr<RelationPtr> ScanOf(const TablePtr& table, const std::string& alias, uint32_t mention, Scope& scope);

  // bind_view.cc
  // The rows of a view: its query, with the rights of its owner.
  StatusOr<Output> ViewOutput(const Table& view, const LockClauses& locking);
  StatusOr<RelationPtr> FromView(const ParsedFrom& item, const TablePtr& view, Scope& scope);
  Status CheckPopulated(const Table& table) const;
  // Whose rights and policies count: a view's owner, while its query is bound.
  RoleId acting_role() const {
    return options_.role != 0 && required_.acting() != 0 ? required_.acting() : options_.role;
  }

  // bind_changed_view.cc
  class ViewLevel;  // changed_view_binder.h
  Status NotChangeable(const Table& view, Privileges needed, std::string_view detail) const;
  StatusOr<TablePtr> TargetOfView(const TablePtr& view, Privileges needed);
  StatusOr<ViewedRow> RowThroughView(const TablePtr& table, const std::string& alias, std::span<const ColumnId> row);
  // A row of the changed table under the names that the statement has for it: the view's, if it names one.
  StatusOr<Scope> TargetRow(const TablePtr& table, const std::string& alias, std::span<const ColumnId> row);
  std::string TargetName(const Table& table) const;
  StatusOr<int> TargetOrdinal(const Table& table, const std::string& name, Privileges change) const;
  void NeedOfTarget(Privileges change, const Table& table, const std::string& name);
  enum class ViewConditions : uint8_t { kAll, kOfCheckOptions };  // which of them the statement tests
  Status NeedOfViews(ViewConditions conditions);
  Status AddViewDefaults(const ParsedInsert& insert, const Table& table, std::vector<ExprPtr>& row);
  ExprOr DefaultOfUpdate(const Table& table, uint32_t ordinal, const std::string& name);
  StatusOr<RelationPtr> ShownThroughView(const TablePtr& table, std::span<const ColumnId> row, RelationPtr rows);
  Status AddViewChecks(const TablePtr& table, std::span<const ColumnId> row, CheckKind kind,
                       std::vector<BoundCheck>& checks);
  // Runs what row security has to do with the changed table.
  template <class Fn>
  auto ForOwnerOfTarget(const Fn& fn) {
    if (!through_) return fn();
    const Requirements::InView in_view(required_, through_->levels.back().owner);
    return fn();
  }

  // bind_with.cc
  Status EnterWith(const std::vector<ParsedCte>& ctes, const Scope* parent, CteFrames& frames);
  Status BindCte(CteFrame& frame);
  StatusOr<Output> Change(const ParsedCte& cte);
  class Traversal;
  StatusOr<Output> RecursiveUnion(CteFrame& frame);  // bind_recursive.cc
  RelationPtr LeaveWith(const CteFrames& frames, RelationPtr root);

  // bind_select.cc
  StatusOr<Output> Select(const ParsedSelect& select, const Scope* parent, Unknowns unknowns,
                          const LockClauses& around = {}) override;
  StatusOr<Output> SelectBody(const ParsedSelect& select, const Scope* parent, Unknowns unknowns,
                              const LockClauses& around);
  StatusOr<Output> SelectBlock(const ParsedSelect& select, const Scope* parent, Unknowns unknowns,
                               const LockClauses& around);
  StatusOr<Output> SetOperation(const ParsedSelect& select, const Scope* parent);
  StatusOr<Output> SetOperationWith(Output left, const ParsedSelect& select, const Scope* parent);
  StatusOr<Output> Values(const ParsedSelect& select, const Scope* parent);
  Status Targets(Block& block, const std::vector<ParsedTarget>& targets);
  Status ExpandStar(Block& block, const P& star);
  Status OuterStar(Block& block, const P& star);
  Status GroupBy(Block& block);
  Status OrderBy(Block& block);
  Status DistinctOn(Block& block);

  Status CheckGrouped(const Block& block) const;
  Status ApplyGroups(Block& block);
  ExprOr GroupingExpr(const P& expr, const Scope& scope) override;  // bind_grouping_sets.cc
  StatusOr<Output> Assemble(Block& block);
  RelationPtr ProjectTargets(Block& block, const std::vector<bool>& late);
  Status Limit(const ParsedSelect& select, const Scope& scope, Output& output);
  ExprOr LimitExpression(const P& expr, std::string_view name, const Scope& scope);
  ExprOr VariableFree(const P& expr, std::string_view name, const Scope& scope);
  Status OrderOutput(const ParsedSelect& select, Output& output);
  std::string TargetName(const P& expr) const;
  std::string NameFor(const P& expr, int& strength) const;

  // bind_locking.cc
  enum class SeriesInTargets : uint8_t { kNone, kSome };
  static LockClause LockOf(const Scope& scope, const std::string& alias);
  static LockClauses LocksWithin(const Scope& scope, const std::string& alias);
  Status LocksNotAllowed(const LockClauses& locking, std::string_view with) const;
  Status LocksOnValues(const LockClauses& locking) const;
  Status CheckLocking(const Block& block, SeriesInTargets series) const;
  static bool LocksByItself(const Block& block);

  // bind_cursor.cc
  void AddRowKeys(Block& block) const;
  ExprOr ConditionOfChange(const P& where, const Scope& scope, const Table& table, std::span<const ColumnId> row);

  // bind_change.cc
  StatusOr<BoundNode> Insert(const ParsedInsert& insert);
  StatusOr<BoundNode> Update(const ParsedUpdate& update);
  StatusOr<BoundNode> Delete(const ParsedDelete& statement);
  Status CheckNotGenerated(const Table& table, std::span<const uint32_t> columns) const;
  Status CheckGivenValues(const ParsedInsert& insert, const Table& table, std::span<const uint32_t> columns) const;
  StatusOr<std::vector<uint32_t>> InsertColumns(std::span<const ParsedInsert::Column> names, const Table& table) const;
  Status NeedOfInsert(const ParsedInsert& insert, const Table& table, size_t values);
  StatusOr<std::vector<ExprPtr>> InsertDefaults(const ParsedInsert& insert, const Table& table);
  StatusOr<RelationPtr> InsertValues(const ParsedInsert& insert, const Table& table, std::span<const uint32_t> columns);
  StatusOr<RelationPtr> InsertSelect(const ParsedInsert& insert, const Table& table, std::span<const uint32_t> columns);
  StatusOr<BoundOnConflict> OnConflict(const ParsedOnConflict& conflict, const BoundInsert& insert,
                                       const std::string& alias);
  // bind_conflict.cc: the indexes that it is about, by their numbers in Table::indexes
  StatusOr<std::vector<uint32_t>> Arbiters(const ParsedOnConflict& conflict, const BoundInsert& insert,
                                           const std::string& alias);
  StatusOr<std::vector<uint32_t>> ArbiterOfConstraint(const ParsedOnConflict& conflict, const Table& table);
  // The rows of subqueries that several columns are assigned from: each is computed once.
  struct AssignedRows {
    std::vector<RelationColumn> columns;
    std::vector<ExprPtr> exprs;
  };
  Status BindAll(std::span<const ParsedAssignment> set, const Scope& scope);
  StatusOr<std::vector<BoundAssignment>> Assignments(const std::vector<ParsedAssignment>& set, const Table& table,
                                                     const Scope& scope, AssignedRows& rows);
  static ExprPtr WithRows(const ExprPtr& expr, const AssignedRows& rows);
  ExprOr AssignedRow(const ParsedAssignment& first, const Scope& scope, std::vector<Type>& fields);
  Status Returning(const std::vector<ParsedTarget>& targets, Scope& scope, std::vector<ExprPtr>& exprs,
                   std::vector<ResultColumn>& result);
  ExprOr Default(const Table& table, uint32_t ordinal);
  Scope RowScope(const TablePtr& table, const std::string& alias, std::span<const ColumnId> row);
  RelationPtr FullRow(const Table& table, RelationPtr input, std::vector<ExprPtr> exprs);

  class Merging;
  StatusOr<BoundNode> Merge(const MergeStatement& merge);  // bind_merge.cc

  // bind_rules.cc
  enum class RowChange : uint8_t { kWrite, kDelete, kMove };  // kMove: a table job's, which leaves no key unanswered
  StatusOr<BoundRowRules> RowRules(const TablePtr& table, std::span<const ColumnId> row, RowChange change);
  StatusOr<std::vector<BoundCheck>> Checks(const Table& table, std::span<const ColumnId> row);
  StatusOr<std::vector<IndexExprs>> IndexExpressions(const Table& table, std::span<const ColumnId> row);
  Status ForeignKeys(const TablePtr& table, BoundRowRules& out);
  StatusOr<TablePtr> UseTable(DescriptorId id);
  static Scope StoredScope(const Table& table, std::span<const ColumnId> row, std::string_view clause);

  // bind_schema.cc
  StatusOr<BoundNode> Explain(const ParsedExplain& explain);
  StatusOr<ExplainOptions> ExplainOptionsOf(const std::vector<ParsedOption>& options) const;

  // bind_sequence.cc
  class Sequences;                                      // sequence_binder.h
  class Policies;                                       // policy_binder.h
  StatusOr<bool> IsTaken(const ParsedTableName& name);  // 3F000 without its schema

  // bind_copy.cc
  StatusOr<BoundNode> Copy(const ParsedCopy& copy);
  Status CopyTable(const ParsedCopy& copy, const TablePtr& table, BoundCopy& out, BoundStatement& inner);
  StatusOr<BoundInsert> CopyInsert(const ParsedCopy& copy, const TablePtr& table, RelationPtr rows,
                                   std::span<const uint32_t> columns);
};

// A function of our own that PostgreSQL does not have: a new row id (int8). Volatile.
const Function& UniqueRowIdFunction();

}  // namespace orrery::sql
