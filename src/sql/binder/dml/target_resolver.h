// TargetResolver resolves the table that a statement modifies, and the names of its columns. If the statement names an
// automatically updatable view, it maps names, privileges, defaults and check options to the underlying table.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/dml/changed_view.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/query/table_binder.h"
#include "sql/binder/requirements.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

class TargetResolver {
 public:
  enum class ViewConditions : uint8_t { kAll, kOfCheckOptions };  // the view conditions that the statement tests

  TargetResolver(BindContext& context, ExpressionBinder& expressions, TableBinder& tables, RowBinder& rows)
      : context_(context),
        catalog_(expressions.catalog()),
        functions_(expressions.functions()),
        expressions_(expressions),
        tables_(tables),
        rows_(rows) {}

  // Returns the underlying table. The other methods refer to the target that was found last.
  StatusOr<TablePtr> FindTarget(const ParsedTableName& name, Privileges needed);
  // Errors about the columns of the view then name MERGE instead of its action.
  void NoteMerge() { merged_view_ = through_; }
  // The views between the statement and the table, or null if the statement names the table.
  const ChangedView* through() const { return through_.get(); }

  // A row of the table under the names that the statement uses: the view's, if it names one.
  StatusOr<Scope> TargetRow(const TablePtr& table, const std::string& alias, std::span<const ColumnId> row);
  std::string TargetName(const Table& table) const;
  StatusOr<int> TargetOrdinal(const Table& table, const std::string& name, Privileges change) const;
  StatusOr<std::vector<uint32_t>> InsertColumns(std::span<const ParsedInsert::Column> names, const Table& table) const;

  Status NotChangeable(const Table& view, Privileges needed, std::string_view detail) const;
  // These record the required privileges.
  void NeedOfTarget(Privileges change, const Table& table, const std::string& name);
  Status NeedOfViews(ViewConditions conditions);

  Status AddViewDefaults(const ParsedInsert& insert, const Table& table, std::vector<ExprPtr>& row);
  StatusOr<ExprPtr> DefaultOfUpdate(const Table& table, uint32_t ordinal, const std::string& name);
  StatusOr<RelationPtr> ShownThroughView(const TablePtr& table, std::span<const ColumnId> row, RelationPtr rows);
  Status AddViewChecks(const TablePtr& table, std::span<const ColumnId> row, CheckKind kind,
                       std::vector<BoundCheck>& checks);

  // Calls `fn` with the role whose policies apply to the table as the acting role.
  template <class Fn>
  auto ForOwnerOfTarget(const Fn& fn) {
    if (!through_) return fn();
    const Requirements::InView in_view(context_.required(), through_->levels.back().owner);
    return fn();
  }

 private:
  StatusOr<TablePtr> ChangedTables(const TablePtr& table, const ParsedTableName& name, Privileges needed);
  bool PassesChangesOn(const Table& relation, Privileges needed) const;
  StatusOr<TablePtr> TargetOfView(const TablePtr& view, Privileges needed);
  StatusOr<ViewedRow> RowThroughView(const TablePtr& table, const std::string& alias, std::span<const ColumnId> row);

  BindContext& context_;
  CatalogResolver& catalog_;
  FunctionResolver& functions_;
  ExpressionBinder& expressions_;
  TableBinder& tables_;
  RowBinder& rows_;
  std::shared_ptr<const ChangedView> through_;
  std::shared_ptr<const ChangedView> merged_view_;
};

}  // namespace orrery::sql
