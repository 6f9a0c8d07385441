#include "cache/key_access.h"

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/value_access.h"

namespace orrery::cache {

Hears WhatHears(const sql::Access& access, sql::RoleId role, const sql::Table& table) {
  const sql::SchemaDescriptor* const schema = access.FindSchema(table.descriptor.schema);
  if (access.Find(role) == nullptr || schema == nullptr) return Hears::kNothing;
  const DescriptorId database = schema->database ? schema->database : sql::kDatabaseId;
  if ((sql::DatabasePrivileges(access, role, database).held & sql::privilege::kConnect) == 0 ||
      (sql::SchemaPrivileges(access, role, schema->schema).held & sql::privilege::kUsage) == 0) {
    return Hears::kNothing;
  }
  if (sql::MaySeeValues(access, role, table)) return Hears::kNames;
  sql::RequiredPrivilege select{.object = table.id(), .needed = sql::privilege::kSelect};
  select.any_column = true;
  return sql::HasRequired(access, role, table, select) ? Hears::kThatSomeChanged : Hears::kNothing;
}

}  // namespace orrery::cache
