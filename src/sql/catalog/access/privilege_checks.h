// PrivilegeChecks checks what the current role may do to catalog objects, and fails with 42501 and PostgreSQL's
// messages. It also assigns the owner and the initial privileges of new objects. It belongs to one transaction and is
// not thread-safe. The arguments of its constructor must outlive it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/schema_lookup.h"

namespace orrery::sql {

class PrivilegeChecks {
 public:
  PrivilegeChecks(const CatalogScope& scope, SchemaLookup& schemas) : scope_(scope), schemas_(schemas) {}

  // `kind` and `name`, if given, replace those of the relation in the message.
  Status CheckOwner(const runtime::Context& context, const Table& relation, std::string_view kind = "",
                    std::string_view name = "");
  Status CheckMayMaintain(const runtime::Context& context, const Table& relation, std::string_view kind = "",
                          std::string_view name = "");
  Status CheckMayDrop(const runtime::Context& context, const Table& relation, std::string_view kind = "",
                      std::string_view name = "");
  Status CheckTable(const runtime::Context& context, const Table& table, Privileges needed,
                    const std::vector<uint32_t>& columns = {});
  Status CheckSchema(const runtime::Context& context, DescriptorId schema, Privileges needed);
  StatusOr<bool> MayUseSchema(const runtime::Context& context, std::string_view schema);
  Status CheckMayUseType(const runtime::Context& context, uint32_t type);
  // Checks USAGE on the types of the columns that are new or retyped in `after`.
  Status CheckMayUseTypes(const runtime::Context& context, const TableDescriptor* before, const TableDescriptor& after);
  // The privileges of a new object according to its owner's default privileges; absent if they are the built-in ones.
  StatusOr<std::optional<Grants>> FirstGrants(const Access& access, RoleId owner, ObjectKind object,
                                              DescriptorId schema) const;
  Status GiveOwner(const runtime::Context& context, RoleId owner, TableDescriptor& relation);
  // 3D000 if the database does not exist, 42501 unless the current role owns it.
  StatusOr<const DatabaseDescriptor*> FindOwnDatabase(const Access& access, const std::string& name) const;

 private:
  const CatalogScope& scope_;
  SchemaLookup& schemas_;
};

}  // namespace orrery::sql
