#include "sql/session/transaction/temporary_writes.h"

#include <algorithm>
#include <vector>

#include "orrery/sql/optimizer/lock_rows.h"
#include "orrery/sql/optimizer/physical_changes.h"
#include "orrery/sql/optimizer/physical_plan.h"

namespace orrery::sql {

namespace {

bool WritesPermanentTable(const PhysicalNode& node, const PhysicalPlan& plan) {
  const auto is_permanent = [](const TablePtr& table) { return !table->descriptor.temporary; };
  switch (node.kind) {
    case PhysicalKind::kInsert: return is_permanent(node.As<PhysicalInsert>().table);
    case PhysicalKind::kUpdate: return is_permanent(node.As<PhysicalUpdate>().table);
    case PhysicalKind::kDelete: return is_permanent(node.As<PhysicalDelete>().table);
    case PhysicalKind::kMerge: return is_permanent(node.As<PhysicalMerge>().table);
    case PhysicalKind::kPointInsert: return is_permanent(node.As<PhysicalPointInsert>().table);
    case PhysicalKind::kPointUpdate:
    case PhysicalKind::kPointDelete: return is_permanent(node.As<PhysicalPoint>().table);
    case PhysicalKind::kPointGet: return plan.locks != RowLock::kNone && is_permanent(node.As<PhysicalPoint>().table);
    case PhysicalKind::kLockRows:
      return std::ranges::any_of(node.As<PhysicalLockRows>().targets, is_permanent, &PhysicalLockRows::Target::table);
    default: return false;
  }
}

}  // namespace

bool WritesOnlyTemporaryTables(const PhysicalPlan& plan) {
  const auto is_temporary = [](const TableUse& use) { return use.table && use.table->descriptor.temporary; };
  if (std::ranges::none_of(plan.uses, is_temporary)) return false;
  std::vector<const PhysicalNode*> open{plan.root.get()};
  for (const PhysicalSubplan& subplan : plan.subplans) open.push_back(subplan.root.get());
  while (!open.empty()) {
    const PhysicalNode* const node = open.back();
    open.pop_back();
    if (node == nullptr) continue;
    if (WritesPermanentTable(*node, plan)) return false;
    for (const PhysicalNodePtr& input : node->inputs) open.push_back(input.get());
  }
  return true;
}

}  // namespace orrery::sql
