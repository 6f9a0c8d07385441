// The row types of tables and views. A row type is derived from its relation when a statement needs it. Once a stored
// object refers to it, a copy is kept among the routines, so that every node can read its values. Field n is the column
// with id n + 1. Thread-safe.
#pragma once

#include <string_view>
#include <vector>

#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/user_types.h"

namespace orrery::sql {

// The OID of the array type is one less.
Oid RowTypeOf(DescriptorId relation);
// Precondition: `type` is a row type, if it is a type at all.
DescriptorId RelationOfRowType(Oid type);
// Makes FindType know the row type of this version of the relation, and returns its OID.
Oid KnowRowType(const Table& relation);
void KnowRowType(const RoutineDescriptor& stored, std::string_view schema);
// The same only if the type is already known.
void RefreshRowType(const Table& relation);
UserTypePtr MakeRowType(const Table& relation);
RoutinePtr StoredRowType(const UserType& type, DescriptorId database, DescriptorId schema);
// The fields of a composite type, without dropped ones. Empty for other types.
std::vector<RowColumn> ColumnsOfComposite(Oid type);
bool IsCompositeType(Oid type);

}  // namespace orrery::sql
