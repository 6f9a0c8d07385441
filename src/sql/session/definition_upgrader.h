// When the definitions that older releases have stored are converted to references by id (docs/design/definitions.md).
#pragma once

#include "orrery/runtime/context.h"
#include "orrery/sql/binder/binder.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "sql/session/shared_sessions.h"

namespace orrery::sql {

// A node's task: converts all databases at cluster versions 13 and 26, one relation per transaction, and returns.
Status UpgradeAllDefinitions(const runtime::Context& context, SharedSessions& shared);

// Converts what is left in the session's database if the statement changes attributes, labels or collations, in its
// transaction. `options.catalog` is `catalog`.
Status UpgradeDefinitionsBefore(const runtime::Context& context, const ParsedNode& statement,
                                const SqlServices& services, const BinderOptions& options, CatalogTxn& catalog);

}  // namespace orrery::sql
