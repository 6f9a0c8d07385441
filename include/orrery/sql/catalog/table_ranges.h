// The ranges of tables and indexes as SQL users see them: the views orrery.ranges and orrery.hot_ranges, and the
// functions split_at, unsplit_at, unsplit_all and scatter (docs/guide/scaling.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/kv/api/range_admin.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

// Without `admin` they are empty. Key values are shown only to a role that may read every row of their table.
std::vector<TablePtr> BuildRangeViews(const kv::RangeAdmin& admin);

// Renders keys as those views do. `tables` and `access` must outlive the result.
std::function<Datum(const std::string& key)> NewKeyPrinter(const std::vector<TablePtr>& tables, const Access& access,
                                                           RoleId role);

struct RangeFunctionCall {
  std::string_view name;
  Oid relation = 0;         // a table or an index
  std::string_view values;  // of the first key columns, as the text of a row: "(1,abc)"
  RoleId role = 0;          // must own the table
};

// Takes effect immediately, whatever becomes of the transaction. Returns a key or a count as text.
StatusOr<std::string> CallRangeFunction(const runtime::Context& context, const kv::RangeAdmin& admin,
                                        CatalogReader& catalog, const FormatContext& format,
                                        const RangeFunctionCall& call);

}  // namespace orrery::sql
