// Expressions for ctid. A key of one integer is its own ctid; other keys get a handle (row_handles.h).
#pragma once

#include <string_view>

#include "sql/binder/bind_context.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

class FunctionResolver;

ExprPtr AddressOfRow(const ScopeTable& table);

// `address = value` as comparisons of the key's columns, which an index can serve. Null unless `address` is a handle
// and `value` a constant or parameter.
StatusOr<ExprPtr> KeyAtAddress(FunctionResolver& functions, const Expr& address, const ExprPtr& value);

// postgres_fdw parses the ctids that it reads, so its cursors get handles for integers beyond PostgreSQL's 48 bits.
void NarrowAddresses(BindContext& context, std::string_view statement, Output& output);

}  // namespace orrery::sql
