// Whose rules the keys of a table's indexes are sorted by, and which version of them.
#pragma once

#include "orrery/base/status.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// Of a part of an index; `column` is null for an expression. 0: strings are sorted by their bytes.
uint32_t CollationOfPart(const TableDescriptor& table, const IndexPart& part, const ColumnDescriptor* column);

// Tells all who compare what the descriptor says of collations that users made.
void RegisterKeyCollations(const TableDescriptor& table);

// Writes down what the keys are sorted by from now on. `before`: the descriptor that has been so far, null for a new
// table. 55000 if its keys are of another version than this node's and stay where they are.
Status SettleKeyCollations(const TableDescriptor* before, TableDescriptor& after);

bool HasNondeterministicDeferrableKey(const TableDescriptor& table);

}  // namespace orrery::sql
