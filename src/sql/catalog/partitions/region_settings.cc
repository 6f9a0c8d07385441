#include "sql/catalog/partitions/region_settings.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "orrery/sql/catalog/placement_options.h"
#include "orrery/sql/catalog/regional_tables.h"
#include "sql/catalog/partitions/inherited_parts.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {
namespace {

Status ChangeRegions(const DdlContext& ddl, const TablePtr& table,
                     const std::function<void(TableDescriptor&)>& change) {
  if (RegionColumnOf(table->descriptor) == nullptr) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<TablePtr> partitions, LoadDescendants(ddl, table));
  for (const TablePtr& partition : partitions) {
    RETURN_IF_ERROR(ddl.privileges.CheckOwner(ddl.context, *partition));
    RETURN_IF_ERROR(DescriptorWriter(ddl).ChangeOther(partition->id(), change));
  }
  return OkStatus();
}

std::vector<std::string> SharedOptionsExcept(std::span<const std::string> options,
                                             std::span<const std::string> excepted) {
  std::vector<std::string> rest;
  for (const std::string& option : options)
    if (IsSharedWithRegions(option) && std::ranges::count(excepted, option) == 0) rest.push_back(option);
  return rest;
}

}  // namespace

bool IsSharedWithRegions(std::string_view option) { return option != kRegionalOption && !IsPlacementOption(option); }

Status ShareOptionsWithRegions(const DdlContext& ddl, const TablePtr& table, OptionChange change) {
  const std::vector<std::string> added = SharedOptionsExcept(change.after, change.before);
  std::vector<std::string> changed = SharedOptionsExcept(change.before, change.after);
  changed.insert(changed.end(), added.begin(), added.end());
  if (changed.empty()) return OkStatus();
  return ChangeRegions(ddl, table, [&](TableDescriptor& partition) {
    for (const std::string& option : changed) {
      const std::string name = option.substr(0, option.find('=') + 1);
      std::erase_if(partition.options, [&](const std::string& own) { return own.starts_with(name); });
    }
    partition.options.insert(partition.options.end(), added.begin(), added.end());
  });
}

Status ShareRowSecurityWithRegions(const DdlContext& ddl, const TablePtr& table, const TableDescriptor& after) {
  return ChangeRegions(ddl, table, [&](TableDescriptor& partition) {
    if (!partition.policies.empty()) return;
    partition.row_security = after.row_security;
    partition.force_row_security = after.force_row_security;
  });
}

}  // namespace orrery::sql
