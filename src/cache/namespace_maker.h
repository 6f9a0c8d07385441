// NamespaceMaker: makes the tables that a write wants: the default namespace with the first key that names no row, and
// with the first list, set, sorted set or hash the table for their elements. By the rights of whoever writes.
#pragma once

#include "cache/connection.h"

namespace orrery::cache {

// What a command says that cannot go on without them. Whoever runs it has them made, and runs it again.
Status NeedsTables(Call& call, const Target& target);
bool IsNeedOfTables(const Status& status);

// Outside of a transaction. Waits for others on this node who are at it.
Status MakeTables(const runtime::Context& context, Connection& connection, const TableShape& wanted);
Status MakeTables(const runtime::Context& context, Connection& connection, SqlLink& link, const TableShape& wanted);

}  // namespace orrery::cache
