// Strict residency in the catalog (docs/design/residency.md).
//
// Invariant (R17): a relation's storage ID lies in the residence that its own options name. Nothing is inherited at run
// time, so no change of a parent or a database can move it.
#pragma once

#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

// Puts the relation's storage ID, which must be unused, into its residence. The first use of a residence takes seconds.
Status PlaceStorage(const DdlContext& ddl, TableDescriptor& relation);
// Allocates a storage ID and places it.
Status RenewStorage(const DdlContext& ddl, TableDescriptor& relation);

// Checks the options, and that the storage ID agrees with them.
Status CheckResidency(const TableDescriptor& relation);
// Whether the options of `after` need another storage than those of `before`.
bool ChangesResidence(const TableDescriptor& before, const TableDescriptor& after);

// Checks that a change of the residence comes with a new storage. If the relation becomes strict, its statistics lose
// their values at once, whether or not the transaction commits.
Status FollowResidency(const DdlContext& ddl, const TableDescriptor& before, const TableDescriptor& after);

// Copies the options of a strict parent to a new partition that lacks them.
void InheritResidency(const TableDescriptor& parent, TableDescriptor& partition);
// A partition of a strict table must be strict, and within its regions.
Status CheckResidencyOfPartition(const TableDescriptor& parent, const TableDescriptor& partition);
// Applies that check to the table's parent and to its partitions.
Status CheckResidencyOfFamily(const DdlContext& ddl, const TableDescriptor& table);

}  // namespace orrery::sql
