#include "sql/optimizer/rewrite/unread_columns.h"

#include <algorithm>

#include "orrery/sql/catalog/entry_columns.h"
#include "sql/optimizer/builder.h"

namespace orrery::sql::optimizer {
namespace {

// Marks the slots that the expression reads. False: a subquery may read any.
bool MarkSlots(const ExprPtr& expr, std::vector<bool>& read) {
  if (!expr) return true;
  if (expr->kind == Expr::Kind::kSubquery) return false;
  if (expr->kind == Expr::Kind::kSlot) read[expr->index] = true;
  return std::all_of(expr->args.begin(), expr->args.end(), [&](const ExprPtr& arg) { return MarkSlots(arg, read); });
}

ExprPtr WithSlots(const ExprPtr& expr, const std::vector<uint32_t>& places) {
  if (!expr) return nullptr;
  auto moved = std::make_shared<Expr>(*expr);
  if (expr->kind == Expr::Kind::kSlot) moved->index = places[expr->index];
  for (ExprPtr& arg : moved->args) arg = WithSlots(arg, places);
  return moved;
}

void NarrowScan(PhysicalProject& project, PhysicalScan& scan) {
  if (scan.index == 0 || scan.index_only) return;
  std::vector<bool> read(scan.ordinals.size());
  const auto mark = [&](const ExprPtr& expr) { return MarkSlots(expr, read); };
  if (!mark(scan.filter) || !std::all_of(project.exprs.begin(), project.exprs.end(), mark)) return;
  for (size_t i = 0; i < read.size(); ++i) {
    if (read[i] && !EntriesHave(*scan.table, scan.index, scan.ordinals[i])) return;
  }
  std::vector<uint32_t> places(read.size());
  size_t kept = 0;
  for (size_t i = 0; i < read.size(); ++i) {
    if (!read[i]) continue;
    places[i] = uint32_t(kept);
    scan.ordinals[kept] = scan.ordinals[i];
    if (kept != i) scan.output[kept] = std::move(scan.output[i]);
    ++kept;
  }
  scan.ordinals.resize(kept);
  scan.output.resize(kept);
  scan.index_only = true;
  scan.filter = WithSlots(scan.filter, places);
  for (ExprPtr& expr : project.exprs) expr = WithSlots(expr, places);
}

void DropUnreadBelow(PhysicalNode& node) {
  for (const auto& input : node.inputs) DropUnreadBelow(*input);
  if (node.kind != PhysicalKind::kProject || node.inputs.empty() || node.inputs[0]->kind != PhysicalKind::kScan) return;
  NarrowScan(static_cast<PhysicalProject&>(node), static_cast<PhysicalScan&>(*node.inputs[0]));
}

}  // namespace

void DropUnreadColumns(PhysicalPlan& plan) {
  DropUnreadBelow(*plan.root);
  for (PhysicalSubplan& subplan : plan.subplans) DropUnreadBelow(*subplan.root);
}

}  // namespace orrery::sql::optimizer
