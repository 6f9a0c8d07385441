#include "sql/catalog/writers/schema_locks.h"

#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/change_basis.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/schemas.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

StatusOr<std::string> SchemaLocks::SchemaForCreation(std::string_view schema) {
  if (ddl_.scope.IsTemporary(schema)) return TemporaryForCreation();
  std::string chosen(schema);
  for (size_t i = 0; chosen.empty() && i < ddl_.scope.search_path().size(); ++i) {
    if (ddl_.scope.IsTemporary(ddl_.scope.search_path()[i])) return TemporaryForCreation();
    if (!ddl_.schemas.FindSchema(ddl_.scope.search_path()[i])) continue;
    ASSIGN_OR_RETURN(const bool may_use, ddl_.privileges.MayUseSchema(ddl_.context, ddl_.scope.search_path()[i]));
    if (may_use) chosen = ddl_.scope.search_path()[i];
  }
  if (chosen.empty()) return Status(Code::kNotFound, "3F000", "no schema has been selected to create in");
  const DescriptorId id = ddl_.schemas.FindSchema(chosen);
  if (!id) return NoSuchSchema(chosen);
  if (IsSystemSchema(id)) return PermissionDenied("schema", chosen);
  RETURN_IF_ERROR(ddl_.privileges.CheckSchema(ddl_.context, id, privilege::kCreate));
  RETURN_IF_ERROR(HoldSchema(id));
  return chosen;
}

Status SchemaLocks::HoldSchema(DescriptorId id) {
  const SchemaDescriptor* const schema = ddl_.schemas.Names().FindSchema(id);
  if (schema == nullptr || !ddl_.scope.catalog().has_names()) return OkStatus();
  const std::string name = schema->name;
  const std::string key = NamespaceKey(schema->database, name);
  kv::Batch read;
  read.Get(key, kv::LockStrength::kShared, kv::LockDurability::kReplicated);
  RETURN_IF_ERROR(ddl_.scope.WaitForLocks(
      ddl_.context, [&](const runtime::Context& limited) { return ddl_.scope.txn()->Run(limited, read); }));
  const auto& found = std::get<kv::GetResponse>(read.responses[0]).value;
  NamespaceRecord record;
  if (found) RETURN_IF_ERROR(wire::Decode(*found, record));
  if (record.id == id) return OkStatus();
  // T50: the schema may have been renamed or dropped during the wait, and another may have taken its name.
  ASSIGN_OR_RETURN(const AccessPtr latest, ddl_.schemas.FindLatestAccess(ddl_.context));
  const SchemaDescriptor* const present = latest->FindSchema(id);
  if (present == nullptr || present->name != name)
    return ddl_.scope.basis() != nullptr ? ddl_.scope.basis()->Outdate() : NoSuchSchema(name);
  if (found || !IsFirstPublic(id)) return NoSuchSchema(name);
  kv::Batch write;  // the initial `public` schemas have no record at first
  write.Put(key, wire::Encode(NamespaceRecord{id, {}}));
  return ddl_.scope.txn()->Run(ddl_.context, write);
}

Status SchemaLocks::LockSchemas(const std::vector<const SchemaDescriptor*>& schemas) {
  kv::Batch lock;
  for (const SchemaDescriptor* const schema : schemas)
    lock.Get(NamespaceKey(schema->database, schema->name), kv::LockStrength::kExclusive,
             kv::LockDurability::kReplicated);
  RETURN_IF_ERROR(ddl_.scope.WaitForLocks(
      ddl_.context, [&](const runtime::Context& limited) { return ddl_.scope.txn()->Run(limited, lock); }));
  for (size_t i = 0; i < schemas.size(); ++i) {
    const auto& found = std::get<kv::GetResponse>(lock.responses[i]).value;
    NamespaceRecord record;
    if (found) RETURN_IF_ERROR(wire::Decode(*found, record));
    const bool is_there = record.id == schemas[i]->schema || (!found && IsFirstPublic(schemas[i]->schema));
    if (!is_there) return NoSuchSchema(schemas[i]->name);
  }
  return OkStatus();
}

StatusOr<std::string> SchemaLocks::TemporaryForCreation() {
  RETURN_IF_ERROR(ddl_.scope.CheckHasNames());
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  if (!(DatabasePrivileges(*access, ddl_.scope.role(), ddl_.scope.database()).held & privilege::kTemporary)) {
    const DatabaseDescriptor* const database = access->FindDatabase(ddl_.scope.database());
    return Status(Code::kPermissionDenied, "42501",
                  "permission denied to create temporary tables in database \"" +
                      (database != nullptr ? database->name : "") + "\"");
  }
  if (!ddl_.scope.temporary()->id) {
    ASSIGN_OR_RETURN(ddl_.scope.temporary()->id, ddl_.scope.NewId(ddl_.context));
  }
  RETURN_IF_ERROR(ddl_.scope.catalog().temporaries().Note(ddl_.context, *ddl_.scope.txn(), ddl_.scope.temporary()->id));
  return ddl_.scope.temporary()->name;
}

}  // namespace orrery::sql
