// CREATE RULE.
#pragma once

#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"

namespace orrery::sql {

// Checks the rule, and converts its condition and commands to their stored form.
StatusOr<RuleDescriptor> DefineRule(BindContext& context, CatalogResolver& catalog, const ParsedStatement& statement);

}  // namespace orrery::sql
