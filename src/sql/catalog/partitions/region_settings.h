// The user of a regional table did not create its partitions, and expects what is set on the table to hold for all of
// its rows. These functions pass such changes on. They do nothing to other tables.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

// Whether partitions need a copy of the option ("name=value"). They inherit placement rules without one.
bool IsSharedWithRegions(std::string_view option);

struct OptionChange {
  std::span<const std::string> before, after;
};
Status ShareOptionsWithRegions(const DdlContext& ddl, const TablePtr& table, OptionChange change);

// `after` is the table's new descriptor. A partition that has policies of its own keeps its state.
Status ShareRowSecurityWithRegions(const DdlContext& ddl, const TablePtr& table, const TableDescriptor& after);

}  // namespace orrery::sql
