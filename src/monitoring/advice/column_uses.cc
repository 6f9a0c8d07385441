#include "monitoring/advice/column_uses.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/sql/catalog/table_statistics.h"

namespace orrery::monitoring {
namespace {

class ColumnUseFinder {
 public:
  std::map<DescriptorId, ColumnUses> Find(const sql::BoundStatement& statement) {
    VisitStatement(statement);
    return std::move(uses_);
  }

 private:
  using Expr = sql::Expr;
  using Relation = sql::Relation;
  using List = std::vector<uint32_t> ColumnUses::*;

  void VisitStatement(const sql::BoundStatement& statement) {
    if (const auto* query = std::get_if<sql::BoundQuery>(&statement.node)) VisitRelation(*query->root);
    if (const auto* insert = std::get_if<sql::BoundInsert>(&statement.node)) VisitRelation(*insert->input);
    if (const auto* update = std::get_if<sql::BoundUpdate>(&statement.node)) VisitRelation(*update->input);
    if (const auto* removal = std::get_if<sql::BoundDelete>(&statement.node)) VisitRelation(*removal->input);
  }

  void VisitScan(const Relation& scan) {
    constexpr double kWidthMax = 200;
    constexpr size_t kMembersMax = 32;  // each candidate costs a plan of all partitions
    if (scan.members) {
      for (size_t i = 0; scan.members->size() <= kMembersMax && i < scan.members->size(); ++i)
        VisitScan(*(*scan.members)[i]);
      return;
    }
    uses_.try_emplace(scan.table->id());
    for (size_t i = 0; scan.statistics && i < scan.ordinals.size(); ++i) {
      if (scan.ordinals[i] >= scan.table->columns().size()) continue;
      const sql::ColumnDescriptor& column = scan.table->columns()[scan.ordinals[i]];
      // Only the types that a key can have get statistics.
      const sql::ColumnStatistics* const known = scan.statistics->Find(column.id);
      if (known != nullptr && known->width <= kWidthMax && !column.hidden)
        origins_[scan.columns[i].id].emplace(scan.table->id(), column.id);
    }
  }

  void VisitRelation(const Relation& relation) {
    using Kind = Relation::Kind;
    if (!seen_.insert(&relation).second) return;
    for (const sql::RelationPtr& input : relation.inputs) VisitRelation(*input);
    if (relation.change) VisitStatement(*relation.change);
    if (relation.kind == Kind::kScan) {
      if (!relation.table->virtual_table) VisitScan(relation);
      return;
    }
    const bool has_outputs = relation.kind == Kind::kProject || relation.kind == Kind::kAggregate;
    for (size_t i = 0; has_outputs && i < relation.exprs.size(); ++i)
      Inherit(relation.columns[i].id, ColumnOf(*relation.exprs[i]));
    for (size_t i = 0; relation.kind == Kind::kSetOp && i < relation.columns.size(); ++i) {
      for (const sql::RelationPtr& input : relation.inputs) Inherit(relation.columns[i].id, input->columns[i].id);
    }
    for (const sql::ColumnId column : relation.on) Note(column, &ColumnUses::all);
    sql::VisitExprs(relation, [&](const sql::ExprPtr& expr) {
      if (expr && (relation.kind != Kind::kProject || sql::HasSubquery(*expr))) VisitExpr(*expr);
    });
  }

  void VisitExpr(const Expr& expr) {
    if (!seen_.insert(&expr).second) return;
    Note(ColumnOf(expr), &ColumnUses::all);
    if (expr.query) {
      VisitRelation(*expr.query);
      for (const sql::RelationColumn& column : expr.query->columns) {
        if (!expr.args.empty()) Note(column.id, &ColumnUses::all);
      }
    }
    const bool is_equality = (expr.op != nullptr && expr.op->name == "=") || expr.kind == Expr::Kind::kIn ||
                             expr.kind == Expr::Kind::kAnyArray || expr.kind == Expr::Kind::kIsNull;
    const auto columns = std::ranges::count_if(expr.args, [](const sql::ExprPtr& a) { return a && ColumnOf(*a) != 0; });
    for (const sql::ExprPtr& argument : expr.args) {
      if (!argument) continue;
      if (is_equality) Note(ColumnOf(*argument), columns > 1 ? &ColumnUses::joined : &ColumnUses::fixed);
      VisitExpr(*argument);
    }
  }

  static sql::ColumnId ColumnOf(const Expr& expr) {
    if (expr.kind == Expr::Kind::kCast) return ColumnOf(*expr.args[0]);
    return expr.kind == Expr::Kind::kColumn ? expr.column : 0;
  }

  void Inherit(sql::ColumnId column, sql::ColumnId from) {
    if (column != from) origins_[column].insert(origins_[from].begin(), origins_[from].end());
  }

  void Note(sql::ColumnId column, List list) {
    constexpr size_t kColumnsMax = 8;
    for (const auto& [table, id] : origins_[column]) {
      std::vector<uint32_t>& ids = uses_[table].*list;
      if (ids.size() < kColumnsMax && std::ranges::count(ids, id) == 0) ids.push_back(id);
    }
  }

  std::set<const void*> seen_;  // for lookups only; trees share nodes
  std::map<sql::ColumnId, std::set<std::pair<DescriptorId, uint32_t>>> origins_;
  std::map<DescriptorId, ColumnUses> uses_;
};

}  // namespace

std::map<DescriptorId, ColumnUses> FindColumnUses(const sql::BoundStatement& statement) {
  return ColumnUseFinder().Find(statement);
}

}  // namespace orrery::monitoring
