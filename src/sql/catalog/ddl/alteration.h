// Alteration is the state of one ALTER TABLE while its actions are applied in turn. AlterTableDdl owns it and passes it
// to the classes that implement the actions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

struct Alteration {
  TablePtr table;              // before
  TableDescriptor descriptor;  // so far
  bool rewrites = false;       // all rows go to a new storage
  std::vector<TableJob::Computed> computed = {};
  std::vector<DescriptorId> new_indexes = {};  // still without entries
  bool reads_rows = false;                     // as in AlterTableCommand
  bool only = false;                           // the descendants stay as they are

  Status NoSuchColumn(const std::string& name) const {
    return {Code::kNotFound, "42703", "column \"" + name + "\" of relation \"" + table->name() + "\" does not exist"};
  }
  Status NoSuchConstraint(const std::string& name) const {
    return {Code::kNotFound, "42704",
            "constraint \"" + name + "\" of relation \"" + table->name() + "\" does not exist"};
  }
  int FindColumn(std::string_view name) const {
    for (size_t i = 0; i < descriptor.columns.size(); ++i)
      if (!descriptor.columns[i].hidden && descriptor.columns[i].name == name) return int(i);
    return -1;
  }
  bool InKey(uint32_t column_id) const {
    return std::any_of(descriptor.primary_key.begin(), descriptor.primary_key.end(),
                       [&](const KeyColumn& part) { return part.column_id == column_id; });
  }
};

// The table's own policies that use the column.
std::vector<const PolicyDescriptor*> PoliciesOf(const TableDescriptor& table, std::string_view column);
// A view's query, and the conditions of policies that are kept as queries.
std::vector<std::string*> KeptQueriesOf(TableDescriptor& relation);
// 0A000 for a new name of the column where an older release has stored a policy's subquery as it was written.
Status CheckPoliciesOfRenamed(const TableDescriptor& table, std::string_view column);
// The same of the table's own name.
Status CheckPoliciesOfRenamed(const TableDescriptor& table);

}  // namespace orrery::sql
