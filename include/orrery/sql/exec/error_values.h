// The values that the DETAIL of a constraint violation shows. The executor does not know the client's role, so it
// attaches them to the error, and the session removes those that the role may not read. Pure functions.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/privileges.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

enum class RowOrigin : uint8_t { kInserted, kUpdated };
// Sets the DETAIL "Failing row contains (…)." `row` is a full row of the table.
Status WithFailingRow(const Status& error, const Table& table, std::span<const Datum> row, RowOrigin origin,
                      const FormatContext& format);
// Notes that the error's DETAIL shows a key made of these columns (ids; 0 is an expression). A role that may not read
// them all gets `hidden_detail`.
Status ShowingKey(const Status& error, const Table& table, std::vector<uint32_t> columns, std::string hidden_detail);

// A stored expression as a part of such a key: a call as it is, anything else in parentheses.
std::string ShowIndexExpression(const std::string& sql);

// Whether the error was made by one of the above, and has not been through WithoutHiddenValues.
bool ShowsValues(const Status& error);
// The error as the role may see it: no values under row security, and otherwise those of the columns that it may
// SELECT or that the statement has written. `statement`: what that needed; may be empty.
Status WithoutHiddenValues(const Status& error, const Access& access, RoleId role,
                           std::span<const RequiredPrivilege> statement);

}  // namespace orrery::sql
