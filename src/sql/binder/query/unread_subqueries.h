// As in PostgreSQL, a subquery in a column of a view needs privileges only if the query reads that column.
#pragma once

#include "orrery/sql/binder/relation.h"
#include "sql/binder/requirements.h"

namespace orrery::sql {

// Replaces such columns with NULL, so that no plan can run a subquery whose privileges were not checked. All columns of
// `root` count as read. The tree must not be shared yet.
void RemoveUnreadSubqueries(const Relation& root, Requirements& required);

}  // namespace orrery::sql
