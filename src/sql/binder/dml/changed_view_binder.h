// StatementBinder::ViewLevel: binds parts of the query of one view that rows are changed through. While it exists the
// binder is inside that view: it sees no names of the statement, and acts for the view's owner.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "sql/binder/dml/changed_view.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {

class StatementBinder::ViewLevel {
 public:
  ViewLevel(StatementBinder& binder, const ChangedView::Level& level);
  ~ViewLevel();
  ViewLevel(const ViewLevel&) = delete;
  ViewLevel& operator=(const ViewLevel&) = delete;

  // Fills in `in_base` and `read`. Requires no privileges.
  Status Describe(ChangedView::Level& out) const;
  // Turns a row of the base relation into one of the view, and returns the view's condition, if any. Requires no
  // privileges: only at the end of the statement is it known which of these expressions it uses.
  ExprOr Apply(Scope& row) const;
  // Requires the privileges for computing these columns of the view (ids), and its condition if `with_condition`.
  // Returns the ids of the base relation's columns that they read.
  StatusOr<std::vector<uint32_t>> Require(std::span<const uint32_t> columns, bool with_condition) const;

 private:
  Scope BaseRow(uint32_t mention) const;
  void NameAsInQuery(Scope& row, uint32_t mention) const;
  size_t width() const;

  StatementBinder& binder_;
  const ChangedView::Level& level_;
  const Requirements::InView in_view_;
  CteFrame* const ctes_;
  std::vector<const ParsedCte*> hidden_ctes_;
  const bool places_;
};

}  // namespace orrery::sql
