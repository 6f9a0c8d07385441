#include "sql/catalog/writers/access_writer.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/records.h"
#include "sql/catalog/writers/routine_writer.h"

namespace orrery::sql {

StatusOr<AccessPtr> AccessWriter::FindAccessForChange() {
  if (AccessPtr own = ddl_.changes.OwnAccess()) return own;
  if (!ddl_.scope.catalog().has_access()) {
    return Status(Code::kFailedPrecondition, "55000",
                  "roles and privileges have to wait until every node runs this release")
        .WithHint("A node of an older release would let everybody do everything.");
  }
  AccessPtr found;
  RETURN_IF_ERROR(ddl_.scope.WaitForLocks(ddl_.context, [&](const runtime::Context& limited) -> Status {
    const auto run = [&](kv::Batch& batch) {
      Status status = ddl_.scope.txn()->Run(limited, batch);
      // Under READ COMMITTED, the locked version may be newer than the snapshot from which the records are read.
      if (status.ok()) ddl_.scope.txn()->BeginStatement();
      return status;
    };
    ASSIGN_OR_RETURN(found, ReadAccess(nullptr, kv::LockStrength::kExclusive, run));
    return OkStatus();
  }));
  return found;
}

namespace {

// The records that differ between `before` and `after`: locks for them, and what is written.
template <class Records, class KeyOf>
void AddChanges(const Records& before, const Records& after, const KeyOf& key_of, kv::Batch& lock, kv::Batch& write) {
  const auto find = [](const Records& records, const auto& id) {
    const auto it = std::find_if(records.begin(), records.end(), [&](const auto& record) { return record.id == id; });
    return it == records.end() ? nullptr : &*it;
  };
  for (const auto& record : after) {
    const auto* const old = find(before, record.id);
    const std::string bytes = wire::Encode(record);
    if (old != nullptr && wire::Encode(*old) == bytes) continue;
    lock.Get(key_of(record.id), kv::LockStrength::kExclusive);
    write.Put(key_of(record.id), bytes);
  }
  for (const auto& record : before) {
    if (find(after, record.id) != nullptr) continue;
    lock.Get(key_of(record.id), kv::LockStrength::kExclusive);
    write.Delete(key_of(record.id));
  }
}

}  // namespace

Status AccessWriter::PublishAccess(const Access& before, AccessDescriptor descriptor, std::vector<RoleDescriptor> roles,
                                   std::vector<TypeDescriptor> types) {
  // The command may have dropped or changed routines since it read `before`.
  const AccessPtr own = ddl_.changes.OwnAccess();
  const Access& latest = own ? *own : before;
  if (descriptor.routines == before.descriptor().routines) descriptor.routines = latest.descriptor().routines;
  ChangeRoutines(descriptor, [&](const RoutinePtr& routine) {
    const bool has_database = routine->database.value() < kFirstUserDescriptorId ||
                              std::ranges::count(descriptor.databases, routine->database, &DatabaseDescriptor::id) > 0;
    return has_database ? routine : nullptr;
  });
  std::vector<Oid> used;
  for (const TypeDescriptor& type : types) {
    used.push_back(type.base);
    for (const TypeAttribute& attribute : type.attributes)
      if (!attribute.dropped) used.push_back(attribute.type);
  }
  RETURN_IF_ERROR(RoutineWriter(ddl_).AddRowTypes(used, descriptor));
  descriptor.version = std::max(latest.version(), descriptor.version) + 1;  // a restored one may be ahead
  auto after = std::make_shared<const Access>(std::move(descriptor), std::move(roles), std::move(types));
  // Keys that were read under a lock are written with the commit, so readers meet no intent (transactions.md).
  kv::Batch lock;
  kv::Batch write;
  write.Put(AccessKey(), wire::Encode(after->descriptor()));
  AddChanges(before.roles(), after->roles(), RoleKey, lock, write);
  AddChanges(before.types(), after->types(), TypeKey, lock, write);
  RoutineWriter::AddChanges(latest, *after, lock, write);
  if (!lock.requests.empty()) RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, lock));
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write));
  KnowOwnTypes(before, *after);
  ddl_.changes.Record({.before = nullptr, .after = nullptr, .access = std::move(after)});
  return OkStatus();
}

Status AccessWriter::ChangeAccess(const std::function<void(AccessDescriptor&)>& change) {
  ASSIGN_OR_RETURN(const AccessPtr before, FindAccessForChange());
  AccessDescriptor after = before->descriptor();
  change(after);
  return PublishAccess(*before, std::move(after), before->roles(), before->types());
}

// Only this transaction can name the types that it created. Others still use the old version of a changed type.
void AccessWriter::KnowOwnTypes(const Access& before, const Access& after) {
  for (const RoutinePtr& type : RoutinesOf(after)) {  // of a restore or copy
    const SchemaDescriptor* const schema = after.FindSchema(type->schema);
    if (type->kind == RoutineKind::kRowType && schema != nullptr && !FindRoutine(before, type->id))
      KnowRowType(*type, schema->name);
  }
  for (const TypeDescriptor& type : after.types()) {
    const TypeDescriptor* const old = before.FindType(type.id);
    if (old != nullptr && old->version == type.version) continue;
    if (old == nullptr) ddl_.changes.NoteCreatedType(type.id);
    if (!ddl_.changes.IsCreatedType(type.id)) {
      if (const UserType* const known = FindUserType(Oid(type.id.value()))) known->is_changing.store(true);
      continue;
    }
    const SchemaDescriptor* const schema = after.FindSchema(type.schema);  // which may be as new
    const std::shared_ptr<UserType> own =
        MakeUserType(type, schema != nullptr ? schema->name : ddl_.schemas.SchemaNameOf(type.schema));
    own->is_own = true;
    RegisterUserType(own);
  }
}

}  // namespace orrery::sql
