#include "sql/catalog/writers/dependency_locks.h"

#include <algorithm>
#include <set>
#include <string>

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/ddl/composite_users.h"
#include "sql/catalog/dependencies/dependency_lister.h"
#include "sql/catalog/dependencies/temporary_types.h"
#include "sql/catalog/records.h"

namespace orrery::sql {
namespace {

// Whole objects have the number 0. Relations and schemas have other locks.
std::set<PartId> ObjectsUsedBy(const TableDescriptor& relation, const Access& access, DescriptorId database) {
  DependencyLister lister(access, {.database = database});
  lister.AddReferences(relation);
  std::set<PartId> used;
  constexpr uint32_t kAllAttributes = UINT32_MAX;
  for (const Oid type : CompositesInKeys(relation)) used.insert({type, kAllAttributes});
  for (const ObjectDependency& edge : lister.Take()) {
    const ObjectAddress object = edge.referenced;
    if (object.is_in_relation() || object.kind == ObjectClass::kSchema) continue;
    if (object.kind != ObjectClass::kType) {
      used.insert({object.oid(), object.part});
      continue;
    }
    if (const UserType* const type = FindUserType(object.oid()); type != nullptr && type->relation == 0)
      used.insert({type->info.oid, 0});
    for (const ExtensionDescriptor& extension : access.descriptor().extensions) {
      if (extension.name == ExtensionOfType(object.oid()) && extension.database == database)
        used.insert({extension.id, 0});
    }
  }
  return used;
}

Status CheckStillExists(PartId used, const Access& known, const Access& latest) {
  const DescriptorId id(used.object);
  if (const TypeDescriptor* const type = latest.FindType(id)) {
    if (used.number == 0 || used.number > type->attributes.size()) return OkStatus();
    const TypeAttribute& attribute = type->attributes[used.number - 1];
    if (!attribute.dropped) return OkStatus();
    return {Code::kNotFound, "42703", "column \"" + attribute.name + "\" not found in data type " + type->name};
  }
  const auto describe = [&](const Access& access) -> std::string {
    if (const RoutinePtr routine = FindRoutine(access, used.object)) return "function " + routine->name;
    for (const CollationDescriptor& collation : access.descriptor().collations) {
      if (collation.id == id) return "collation \"" + collation.name + "\"";
    }
    for (const ExtensionDescriptor& extension : access.descriptor().extensions) {
      if (extension.id == used.object) return "extension \"" + extension.name + "\"";
    }
    return "";
  };
  if (!describe(latest).empty()) return OkStatus();
  std::string name = describe(known);
  if (const TypeDescriptor* const type = known.FindType(id)) name = "type \"" + type->name + "\"";
  if (name.empty()) name = "the type or collation with OID " + ToString(id);
  return {Code::kNotFound, "42704", name + " does not exist"};
}

// Ids are unique across kinds of objects, so the key that a type of this id would have serves for all of them.
void AddObjectLock(DescriptorId object, kv::LockStrength strength, kv::Batch& locks) {
  locks.Get(TypeKey(kAllDatabases, object), strength, kv::LockDurability::kReplicated);
}

Status TakeObjectLocks(const DdlContext& ddl, kv::Batch& locks) {
  RETURN_IF_ERROR(ddl.scope.WaitForLocks(
      ddl.context, [&](const runtime::Context& limited) { return ddl.scope.txn()->Run(limited, locks); }));
  ddl.scope.txn()->BeginStatement();  // to see what the previous holder has committed
  return OkStatus();
}

}  // namespace

Status DependencyLocks::Hold(const TableDescriptor* before, const TableDescriptor& after) const {
  ASSIGN_OR_RETURN(const AccessPtr known, ddl_.schemas.FindAccess(ddl_.context));
  RETURN_IF_ERROR(CheckUsesOfTemporaryTypes(ddl_.scope, *known, &after));
  std::set<PartId> used = ObjectsUsedBy(after, *known, ddl_.scope.database());
  if (before != nullptr && !used.empty()) {
    for (const PartId old : ObjectsUsedBy(*before, *known, ddl_.scope.database())) used.erase(old);
  }
  std::erase_if(used, [&](PartId part) { return ddl_.changes.IsCreatedType(DescriptorId(part.object)); });
  if (used.empty()) return OkStatus();
  kv::Batch locks;
  for (const PartId part : used) AddObjectLock(DescriptorId(part.object), kv::LockStrength::kShared, locks);
  RETURN_IF_ERROR(TakeObjectLocks(ddl_, locks));
  ASSIGN_OR_RETURN(const AccessPtr latest, ddl_.schemas.FindLatestAccess(ddl_.context));
  for (const PartId part : used) RETURN_IF_ERROR(CheckStillExists(part, *known, *latest));
  return OkStatus();
}

Status DependencyLocks::HoldRelations(std::string_view sql) const {
  for (const DescriptorId id : RelationsNamedBy(sql)) {
    ASSIGN_OR_RETURN(const TableUse use, ddl_.lookup.FindTableById(ddl_.context, id));
    // DROP SEQUENCE does not wait for the sequence's users.
    if (use.table && use.table->is_sequence()) RETURN_IF_ERROR(ddl_.lookup.LoadById(ddl_.context, id).status());
  }
  return OkStatus();
}

Status DependencyLocks::Share(DescriptorId object) const {
  kv::Batch lock;
  AddObjectLock(object, kv::LockStrength::kShared, lock);
  return TakeObjectLocks(ddl_, lock);
}

Status DependencyLocks::Exclude(DescriptorId object) const {
  kv::Batch lock;
  AddObjectLock(object, kv::LockStrength::kExclusive, lock);
  return TakeObjectLocks(ddl_, lock);
}

}  // namespace orrery::sql
