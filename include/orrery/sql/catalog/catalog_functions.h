// The functions about catalog objects over a transaction's view of the catalog. One is made for a statement: it
// reads the tables once, so that a function called for every row of pg_class costs no more than a look-up.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/relation_sizes.h"
#include "orrery/sql/types/catalog_info.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

class StatisticsBook;

// What the session knows. Each may be empty: nothing is known.
struct SessionSources {
  std::function<CatalogInfo::Connection()> connection = {};
  std::function<std::vector<int32_t>(int32_t pid)> blockers = {};
  std::function<StatusOr<std::string>()> export_snapshot = {};
  std::function<std::string_view()> query = {};
  StatisticsBook* statistics = nullptr;
};

// `context`, `catalog` and `functions` must outlive it. May wait for KV at its first call.
std::unique_ptr<CatalogInfo> NewCatalogInfo(const runtime::Context& context, CatalogReader& catalog,
                                            const FunctionCatalog& functions, SizeSources sizes = {},
                                            SessionSources session = {});

}  // namespace orrery::sql
