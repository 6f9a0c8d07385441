// Changes of a copy of AccessDescriptor, by whoever is to publish it. Pure functions.
#pragma once

#include "orrery/sql/catalog/access.h"

namespace orrery::sql {

// The schema's entry, made where there is none.
SchemaDescriptor& SchemaToChange(AccessDescriptor& access, DescriptorId schema);
// ICU's name for a locale of libc, "en-US" for "en_US.UTF-8"; empty if it sorts by bytes, or ICU has none.
std::string IcuLocaleOf(std::string_view libc_locale);
// The entry of DatabaseDescriptor::settings that chooses the dialect.
std::string DialectSetting(Dialect dialect);
// The stored and the initial databases, by id. Registers their default collations.
std::vector<DatabaseDescriptor> DatabasesOf(const ClusterDescriptor& cluster);
// Puts what a database is from now on in the place of what was stored.
void PutDatabase(ClusterDescriptor& access, DatabaseDescriptor database);
// What ALTER ROLE … IN DATABASE … SET has given the role.
std::vector<std::string>& SettingsToChange(RoleDescriptor& role, DescriptorId database);

}  // namespace orrery::sql
