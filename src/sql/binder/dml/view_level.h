// ViewLevel binds parts of the query of one view through which a statement modifies rows. While it exists, the binder
// is inside that view: the statement's names are not visible, and the acting role is the view's owner.
//
// It is a local variable of one task. The arguments of its constructor must outlive it.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "sql/binder/bind_context.h"
#include "sql/binder/dml/changed_view.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/query/table_binder.h"

namespace orrery::sql {

class ViewLevel {
 public:
  ViewLevel(BindContext& context, ExpressionBinder& expressions, TableBinder& tables, const ChangedView::Level& level);
  ~ViewLevel();
  ViewLevel(const ViewLevel&) = delete;
  ViewLevel& operator=(const ViewLevel&) = delete;

  // Fills in `in_base` and `read`. Requires no privileges.
  Status Describe(ChangedView::Level& out) const;
  // Turns a row of the base relation into one of the view, and returns the view's condition, if any. Requires no
  // privileges: only at the end of the statement is it known which of these expressions it uses.
  StatusOr<ExprPtr> Apply(Scope& row) const;
  // Requires the privileges for computing these columns of the view (ids), and its condition if `with_condition`.
  // Returns the ids of the base relation's columns that they read.
  StatusOr<std::vector<uint32_t>> Require(std::span<const uint32_t> columns, bool with_condition) const;

 private:
  Scope BaseRow(uint32_t mention) const;
  void NameAsInQuery(Scope& row, uint32_t mention) const;
  size_t width() const;

  BindContext& context_;
  ExpressionBinder& expressions_;
  TableBinder& tables_;
  const ChangedView::Level& level_;
  const Requirements::InView in_view_;
  CteFrame* const ctes_;
  std::vector<const ParsedCte*> hidden_ctes_;
  const bool places_;
};

}  // namespace orrery::sql
