// Which columns of other relations a view shows unchanged. Tools derive the keys of views from this.
#pragma once

#include <string>

#include "orrery/sql/catalog/stored_definitions.h"

namespace orrery::sql {

// pg_rewrite.ev_action: a node tree in PostgreSQL's syntax that has only the target list, with each column's origin.
// The stored form of the query follows in hexadecimal, because tools parse the tree by replacing text.
std::string RuleActionOf(const Table& view, const RelationLookup& lookup);

}  // namespace orrery::sql
