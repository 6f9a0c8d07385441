// QueryBinder converts SELECT, VALUES, set operations and WITH to relations. Data-modifying WITH queries go to a
// DataChangeBinder. The expressions of a grouping query are bound against the input columns first, and then rewritten
// against the groups (bind_group.cc).
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/types/record.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/data_change_binder.h"
#include "sql/binder/query/policy_binder.h"
#include "sql/binder/query/table_binder.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

// Returns the WITH clause of the statement itself, or null if this kind of statement has none.
const std::vector<ParsedCte>* TopCtes(const ParsedNode& node);

class QueryBinder {
 public:
  QueryBinder(BindContext& context, ExpressionBinder& expressions, DataChangeBinder& changes)
      : context_(context),
        catalog_(expressions.catalog()),
        collations_(expressions.collations()),
        coercer_(expressions.coercer()),
        functions_(expressions.functions()),
        columns_(expressions.columns()),
        expressions_(expressions),
        changes_(changes),
        tables_(context, expressions),
        policies_(context, expressions, tables_) {}
  QueryBinder(const QueryBinder&) = delete;
  QueryBinder& operator=(const QueryBinder&) = delete;

  // `parent` is the scope of the enclosing query, if any, and `around` are its lock clauses that apply to this one.
  StatusOr<Output> Select(const ParsedSelect& select, const Scope* parent, Unknowns unknowns,
                          const LockClauses& around = {});
  // Binds a view's query with the privileges of its owner.
  StatusOr<Output> ViewOutput(const Table& view, const LockClauses& locking);

  // The clauses that data-modifying statements share with queries.
  Status EnterWith(const std::vector<ParsedCte>& ctes, const Scope* parent, CteFrames& frames);
  RelationPtr LeaveWith(const CteFrames& frames, RelationPtr root);
  StatusOr<RelationPtr> From(const std::vector<ParsedFromPtr>& items, Scope& scope);
  StatusOr<RelationPtr> FromItem(const ParsedFrom& item, Scope& scope);
  Status AddTable(Scope& scope, ScopeTable table);
  Status Returning(const std::vector<ParsedTarget>& targets, Scope& scope, std::vector<ExprPtr>& exprs,
                   std::vector<ResultColumn>& result);
  RelationPtr ExpandRow(RelationPtr values);

  // Sets the one WITH clause that may contain data-modifying statements.
  void set_top_ctes(const std::vector<ParsedCte>* ctes) { top_ctes_ = ctes; }

  TableBinder& tables() { return tables_; }
  PolicyBinder& policies() { return policies_; }

 private:
  struct Target;  // select_block.h
  struct Block;
  struct WindowParts;
  enum class SeriesInTargets : uint8_t { kNone, kSome };

  // bind_select.cc
  StatusOr<Output> SelectBody(const ParsedSelect& select, const Scope* parent, Unknowns unknowns,
                              const LockClauses& around);
  StatusOr<Output> SelectBlock(const ParsedSelect& select, const Scope* parent, Unknowns unknowns,
                               const LockClauses& around);
  Status Targets(Block& block, const std::vector<ParsedTarget>& targets);
  Status ExpandStar(Block& block, const ParsedExpr& star);
  Status OuterStar(Block& block, const ParsedExpr& star);
  Status GroupBy(Block& block);
  Status OrderBy(Block& block);
  Status DistinctOn(Block& block);
  StatusOr<Output> Assemble(Block& block);
  RelationPtr ProjectTargets(Block& block, const std::vector<bool>& late);
  RelationPtr ComputeVolatileTargets(Block& block, const std::vector<bool>& late, RelationPtr sorted);
  Status Limit(const ParsedSelect& select, const Scope& scope, Output& output);
  StatusOr<ExprPtr> LimitExpression(const ParsedExpr& expr, std::string_view name, const Scope& scope);
  StatusOr<ExprPtr> VariableFree(const ParsedExpr& expr, std::string_view name, const Scope& scope);

  // bind_set.cc
  StatusOr<Output> SetOperation(const ParsedSelect& select, const Scope* parent);
  StatusOr<Output> SetOperationWith(Output left, const ParsedSelect& select, const Scope* parent);
  StatusOr<Output> Values(const ParsedSelect& select, const Scope* parent);
  Status OrderOutput(const ParsedSelect& select, Output& output);

  // bind_group.cc
  Status CheckGrouped(const Block& block) const;
  Status ApplyGroups(Block& block);

  // expand_sets.cc
  void ExpandSets(RelationPtr& relation, std::span<ExprPtr* const> exprs, Expansions& known);

  // bind_from.cc
  StatusOr<RelationPtr> FromTable(const ParsedFrom& item, Scope& scope);
  StatusOr<RelationPtr> FromSubquery(const ParsedFrom& item, Scope& scope);
  StatusOr<RelationPtr> Join(const ParsedFrom& item, Scope& scope);
  StatusOr<RelationPtr> JoinUsing(const ParsedFrom& item, RelationPtr join, size_t left, size_t right, Scope& scope);
  StatusOr<ExprPtr> MergedColumn(JoinType join, const ExprPtr& left, const ExprPtr& right);
  Status NameJoin(const ParsedFrom& item, size_t first_column, size_t first_table, Scope& scope);
  RelationPtr WithPresence(RelationPtr relation, Scope& scope);
  Status AddOutput(const Output& output, const ParsedAlias& alias, std::string_view fallback, Scope& scope);

  // bind_sample.cc
  StatusOr<RelationPtr> Sampled(RelationPtr scan, const ParsedFrom& item, const Scope& scope);

  // bind_from_function.cc
  StatusOr<RelationPtr> FromTableForm(const ParsedFrom& item, Scope& scope);
  StatusOr<RelationPtr> FromFunction(const ParsedFrom& item, Scope& scope);
  StatusOr<std::vector<ExprPtr>> FunctionCalls(const ParsedExpr& call, const Scope& scope);
  Status CheckDefinitions(const ParsedFrom& item) const;
  StatusOr<TablePtr> PopulatedTable(const ParsedExpr& call);
  StatusOr<std::vector<RowColumn>> DefinedColumns(std::span<const ParsedFrom::Definition> definitions);
  Status SetColumns(const ParsedExpr& call, std::span<const RowColumn> defined, SetCall& set);
  StatusOr<RelationPtr> WithDomainsChecked(RelationPtr relation);
  RelationPtr WithFieldsApart(RelationPtr relation, const std::vector<bool>& is_whole);
  void NoteColumns(const ParsedFrom& item, const Relation& rows, const Table* row_type, size_t first, Scope& scope);

  // bind_view.cc
  StatusOr<RelationPtr> FromView(const ParsedFrom& item, const TablePtr& view, Scope& scope);
  StatusOr<RelationPtr> FromTransitionTable(const ParsedFrom& item, Scope& scope);
  std::optional<Output> InlinedFunction(const Relation& rows);
  Status CheckPopulated(const Table& table) const;

  // bind_with.cc
  Status BindCte(CteFrame& frame);
  StatusOr<Output> Change(const ParsedCte& cte);
  StatusOr<RelationPtr> FromCte(CteFrame& frame, const ParsedFrom& item, Scope& scope);

  // bind_recursive.cc
  StatusOr<Output> RecursiveUnion(CteFrame& frame);

  // bind_window.cc
  StatusOr<WindowParts> WindowOf(const ParsedWindow& window, const Scope& scope, std::span<const WindowParts> known);
  Status ExtendWindow(const WindowParts& base, WindowParts& parts) const;
  Status FrameOf(const ParsedWindow& window, const Scope& scope, WindowParts& parts);
  Status RangeOffsets(const ParsedWindow& window, const Scope& scope, WindowParts& parts);
  Status BindWindows(Block& block);
  Status AddWindows(Block& block);

  // bind_locking.cc
  static LockClause LockOf(const Scope& scope, const std::string& alias);
  static LockClauses LocksWithin(const Scope& scope, const std::string& alias);
  Status LocksNotAllowed(const LockClauses& locking, std::string_view with) const;
  Status LocksOnValues(const LockClauses& locking) const;
  Status CheckLocking(const Block& block, SeriesInTargets series) const;
  static bool LocksByItself(const Block& block);
  void AddRowKeys(Block& block) const;

  BindContext& context_;
  CatalogResolver& catalog_;
  CollationResolver& collations_;
  TypeCoercer& coercer_;
  FunctionResolver& functions_;
  ColumnResolver& columns_;
  ExpressionBinder& expressions_;
  DataChangeBinder& changes_;
  TableBinder tables_;
  PolicyBinder policies_;
  std::vector<ParsedSelectPtr> view_queries_;  // retained because other state points into them
  const std::vector<ParsedCte>* top_ctes_ = nullptr;
  uint32_t next_common_ = 0;  // the number of the next WITH query
};

}  // namespace orrery::sql
