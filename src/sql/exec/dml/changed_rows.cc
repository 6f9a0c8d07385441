#include "sql/exec/dml/changed_rows.h"

#include <algorithm>

#include "orrery/sql/optimizer/lock_rows.h"

namespace orrery::sql {

ChangedRows::ChangedRows(const PhysicalPlan& plan) {
  Count(*plan.root);
  for (const PhysicalSubplan& subplan : plan.subplans) Count(*subplan.root);
}

void ChangedRows::Count(const Table& table, int parts) {
  const auto known =
      std::find_if(parts_.begin(), parts_.end(), [&](const auto& part) { return part.first == table.id(); });
  if (known == parts_.end()) parts_.emplace_back(table.id(), parts);
  else known->second += parts;
}

void ChangedRows::Count(const PhysicalNode& node) {
  switch (node.kind) {
    case PhysicalKind::kInsert: Count(*node.As<PhysicalInsert>().table, 1); break;
    case PhysicalKind::kUpdate: Count(*node.As<PhysicalUpdate>().table, 1); break;
    case PhysicalKind::kDelete: Count(*node.As<PhysicalDelete>().table, 1); break;
    case PhysicalKind::kMerge: Count(*node.As<PhysicalMerge>().table, 2); break;  // it may come to a row again
    case PhysicalKind::kLockRows:
      if (node.As<PhysicalLockRows>().purpose == LockPurpose::kWrite) break;
      for (const auto& target : node.As<PhysicalLockRows>().targets) Count(*target.table, 1);
      break;
    default: break;
  }
  for (const PhysicalNodePtr& input : node.inputs) Count(*input);
}

bool ChangedRows::IsShared(const Table& table) const {
  if (parts_.size() > 1 && (table.family || !table.descriptor.parents.empty())) return true;  // another may be related
  return std::any_of(parts_.begin(), parts_.end(),
                     [&](const auto& part) { return part.first == table.id() && part.second > 1; });
}

Status ChangedRows::Add(MemoryAccount& memory, std::string key) {
  const uint64_t bytes = sizeof(std::string) + key.size();
  return keys_.insert(std::move(key)).second ? memory.Charge(bytes) : OkStatus();
}

}  // namespace orrery::sql
