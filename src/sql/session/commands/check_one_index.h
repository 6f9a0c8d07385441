// The session's part of amcheck's bt_index_check().
#pragma once

#include <string_view>

#include "orrery/base/status.h"
#include "orrery/sql/catalog/catalog.h"
#include "sql/session/session_state.h"

namespace orrery::sql {

// Compares an index with the committed rows of its table, and returns XX002 with the first fault. `arguments` are the
// table's OID, a space and the index's name. The caller's transaction must have written nothing.
Status CheckOneIndex(SessionState& state, CatalogTxn& catalog, std::string_view arguments);

}  // namespace orrery::sql
