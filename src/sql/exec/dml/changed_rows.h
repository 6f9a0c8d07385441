// ChangedRows: which rows a statement has changed, where more than one part of it may change the same. A row is changed
// once: what comes later leaves it alone, or fails. State of one execution; not thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "orrery/base/hash.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/optimizer/physical_plan.h"

namespace orrery::sql {

class ChangedRows {
 public:
  explicit ChangedRows(const PhysicalPlan& plan);

  // Whether several parts of the statement change rows of the table, or lock them: the others need no account.
  bool IsShared(const Table& table) const;
  // By the key under which the row is stored.
  bool Has(std::string_view key) const { return keys_.contains(key); }
  Status Add(MemoryAccount& memory, std::string key);

 private:
  void Count(const PhysicalNode& node);
  void Count(const Table& table, int parts);

  std::vector<std::pair<DescriptorId, int>> parts_;              // of the statement, by table
  absl::flat_hash_set<std::string, StringHash, StringEq> keys_;  // looked up only
};

}  // namespace orrery::sql
