#include "sql/binder/query/unread_subqueries.h"

#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"

namespace orrery::sql {
namespace {

class UnreadProjections {
 public:
  // Returns false if the query changes data, whose expressions are not in the tree.
  bool Find(const Relation& root) {
    AddQuery(root);
    while (!relations_.empty() || !exprs_.empty()) {
      for (const Relation* const relation : std::exchange(relations_, {})) {
        if (relation->change) return false;
        if (visited_.insert(relation).second) AddRelation(*relation);
      }
      for (const Expr* const expr : std::exchange(exprs_, {})) {
        if (expr == nullptr) continue;
        if (expr->kind == Expr::Kind::kColumn) Read(expr->column);
        if (expr->query) AddQuery(*expr->query);
        for (const ExprPtr& arg : expr->args) exprs_.push_back(arg.get());
      }
      // In a query that locks rows, PostgreSQL reads the whole row of each security barrier.
      for (; has_lock_ && !barriers_.empty(); barriers_.pop_back()) AddQuery(*barriers_.back());
    }
    return true;
  }

  void RemoveSubqueries(Requirements& required) const {
    for (const auto& [column, expr] : unread_) {
      if (!HasSubquery(**expr)) continue;
      Forget(**expr, required);
      const_cast<ExprPtr&>(*expr) = MakeConstant((*expr)->type, Datum());
    }
  }

 private:
  void Read(ColumnId column) {
    read_.insert(column);
    while (const auto projection = unread_.extract(column)) exprs_.push_back(projection.mapped()->get());
  }

  void AddQuery(const Relation& query) {
    for (const RelationColumn& column : query.columns) Read(column.id);
    relations_.push_back(&query);
  }

  void AddRelation(const Relation& relation) {
    using Kind = Relation::Kind;
    has_lock_ = has_lock_ || relation.kind == Kind::kLock;
    if (relation.offset && relation.offset->guards) barriers_.push_back(&relation);
    if (relation.kind != Kind::kProject) VisitExprs(relation, [this](const ExprPtr& e) { exprs_.push_back(e.get()); });
    for (size_t i = 0; relation.kind == Kind::kProject && i < relation.exprs.size(); ++i) {
      const ExprPtr& expr = relation.exprs[i];
      if (read_.contains(relation.columns[i].id) || HasSideEffects(*expr)) exprs_.push_back(expr.get());
      else unread_.emplace(relation.columns[i].id, &expr);
    }
    for (const ColumnId column : relation.on) Read(column);
    for (size_t i = 0; i < relation.inputs.size(); ++i) {
      if (relation.kind == Kind::kSetOp || (relation.kind == Kind::kWith && i > 0)) AddQuery(*relation.inputs[i]);
      else relations_.push_back(relation.inputs[i].get());
    }
  }

  void Forget(const Expr& expr, Requirements& required) const {
    if (expr.query && !visited_.contains(expr.query.get())) required.ForgetSubquery(*expr.query);
    for (const ExprPtr& arg : expr.args)
      if (arg) Forget(*arg, required);
  }

  std::vector<const Relation*> relations_;  // these two remain to be visited
  std::vector<const Expr*> exprs_;
  absl::flat_hash_set<const Relation*> visited_;
  std::set<ColumnId> read_;
  std::multimap<ColumnId, const ExprPtr*> unread_;
  std::vector<const Relation*> barriers_;
  bool has_lock_ = false;
};

}  // namespace

void RemoveUnreadSubqueries(const Relation& root, Requirements& required) {
  if (!required.has_subqueries() || !IsShallow(root)) return;
  if (UnreadProjections unread; unread.Find(root)) unread.RemoveSubqueries(required);
}

}  // namespace orrery::sql
