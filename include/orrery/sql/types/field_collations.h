// Rows are compared field by field, each by its collation. A composite type declares those of its attributes. An
// anonymous record has no declaration, so its value carries them. Such values are never stored in tables.
// Pure functions; thread-safe.
#pragma once

#include <cstdint>
#include <span>

#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

// The record with one Type::collation for each field.
Datum WithFieldCollations(const Datum& record, std::span<const uint32_t> collations);
// A composite value as an anonymous record with the names and collations of its attributes.
Datum AsAnonymousRecord(Oid type, const Datum& value);
// (row or array of rows, oid): the same value, in which fields without a collation have the given one, at any depth.
// The OID 0 removes all collations from the value.
const Function& DefaultFieldCollation();

// Index keys encode the fields of a composite value by their bytes. These say whether an attribute of the type, at any
// depth, has another order or another equality.
bool HasFieldSortedByRules(Oid type);
bool HasNondeterministicField(Oid type);

}  // namespace orrery::sql
