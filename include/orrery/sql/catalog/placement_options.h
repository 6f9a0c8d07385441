// Placement rules in the catalog (docs/guide/zones.md). A table has them as storage parameters, and a database as
// settings with the prefix "orrery.", so dumps and backups carry them. A table's parameter overrides its database's.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/kv/api/placement_rule.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/table_family.h"

namespace orrery::sql {

// Both take a name, or an assignment "name=value".
bool IsPlacementOption(std::string_view option);
bool IsPlacementSetting(std::string_view setting);

// The `lease_region` of a member, which it may inherit within the family; empty if it has none.
std::string_view HomeRegionOf(const TableFamily& family, uint32_t member);

// What a table's own options say about strict residency.
struct OwnResidency {
  bool is_strict = false;
  std::vector<std::string> locations;  // sorted: its `regions`, or else its `lease_region`
  bool has_distant_replicas = false;   // it is global or has non-voters
};
OwnResidency ResidencyOf(const std::vector<std::string>& options);

// Whether the table, which may be null, or any database has a rule.
bool HasPlacement(const Table* table, const Access& names);

// Of an option or a setting; 22023.
Status CheckPlacementValue(std::string_view name, std::string_view value);

// The spans of all tables whose rule is not the default. With kBlock, it waits a second for schema changes, then fails.
StatusOr<kv::SpanRules> ListPlacementRules(const runtime::Context& context, kv::Database& database,
                                           kv::WaitPolicy wait);

}  // namespace orrery::sql
