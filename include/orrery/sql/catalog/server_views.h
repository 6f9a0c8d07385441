// What the server contributes to the system views.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "orrery/kv/api/range_admin.h"
#include "orrery/kv/api/residence.h"
#include "orrery/sql/catalog/authentication_rules.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

struct ServerViews {
  kv::RangeAdmin ranges = {};
  // Called after each commit of a schema change; `has_placement` if it touched a placement rule.
  std::function<void(bool has_placement)> on_schema_change = {};
  // Returns the residence with these locations once strict tables may be created in it.
  std::function<StatusOr<kv::ResidenceId>(const runtime::Context&, const kv::Residence&)> provide_residence = {};
  // What pg_hba_file_rules shows until somebody sets rules.
  BuiltInRules built_in_rules = {};
  // Views that the server defines entirely (provided_view.h).
  std::vector<TablePtr> provided = {};
};

// NewCatalog with these views.
std::unique_ptr<Catalog> NewCatalog(const runtime::Context& context, kv::Database& db, CatalogOptions options,
                                    const ServerViews& views);
std::vector<TablePtr> BuildVirtualTables(const ServerViews& views);

}  // namespace orrery::sql
