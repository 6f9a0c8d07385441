// Types that users make by their names. Access has them; FindType knows those whose Access was read.
#pragma once

#include <string_view>

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/types/user_types.h"

namespace orrery::sql {

// The OID of the type, or of the array type, that the schema has under the name; 0 if there is none.
Oid FindTypeNamed(const Access& access, DescriptorId schema, std::string_view name);
// The same along the search path, if `schema` is empty: in the schemas on which the role has USAGE. 3F000 for a schema
// that does not exist, 42501 for one without USAGE.
StatusOr<Oid> FindTypeNamed(const runtime::Context& context, CatalogReader& catalog, RoleId role,
                            std::string_view schema, std::string_view name);

// Whether values of the column's type have such of the other one in them: they are, or have them in elements or fields.
bool UsesType(Oid column, Oid type);

// Stored expressions name such a type by its OID, so that it may be renamed: pg_type."16400". No schema of users can
// have that name.
inline constexpr std::string_view kTypesByOid = "pg_type";

// What values need to know of the type. Its base type and those of its fields must be known.
std::shared_ptr<UserType> MakeUserType(const TypeDescriptor& descriptor, std::string_view schema);
// Makes all types of an Access known, and forgets those that it has lost since `before`, if that is not null.
void KnowTypes(const Access* before, const Access& access);

}  // namespace orrery::sql
