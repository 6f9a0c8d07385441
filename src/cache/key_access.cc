#include "cache/key_access.h"

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/privilege_rules.h"

namespace orrery::cache {

Hears WhatHears(const sql::Access& access, sql::RoleId role, const sql::Table& table) {
  const sql::SchemaDescriptor* const schema = access.FindSchema(table.descriptor.schema);
  if (access.Find(role) == nullptr || schema == nullptr) return Hears::kNothing;
  const DescriptorId database = schema->database ? schema->database : sql::kDatabaseId;
  if ((sql::DatabasePrivileges(access, role, database).held & sql::privilege::kConnect) == 0 ||
      (sql::SchemaPrivileges(access, role, schema->schema).held & sql::privilege::kUsage) == 0) {
    return Hears::kNothing;
  }
  sql::RequiredPrivilege select;
  select.object = table.id();
  select.needed = sql::privilege::kSelect;
  if (sql::HasRequired(access, role, table, select) && !sql::IsUnderRowSecurity(access, role, table.descriptor))
    return Hears::kNames;
  select.any_column = true;
  return sql::HasRequired(access, role, table, select) ? Hears::kThatSomeChanged : Hears::kNothing;
}

}  // namespace orrery::cache
