// LargeObjectCalls runs a session's functions and statements on large objects: it checks privileges and keeps the
// positions of descriptors. Not thread-safe.
#pragma once

#include "orrery/sql/parser/parsed_routines.h"
#include "orrery/sql/types/large_objects.h"
#include "sql/session/routines/large_object_store.h"

namespace orrery::sql {

class LargeObjectCalls {
 public:
  explicit LargeObjectCalls(RoutineSql& sql) : parts_(sql.parts()), store_(sql) {}

  StatusOr<Datum> Call(LargeObjectCall call, std::span<const Datum> args);
  Status Alter(const AlterLargeObjects& change);

 private:
  StatusOr<Datum> Open(Oid object, int64_t mode);
  StatusOr<Datum> CallOnDescriptor(LargeObjectCall call, std::span<const Datum> args);
  Status Seek(OpenLargeObject& open, std::span<const Datum> args);
  Status CheckPrivileges(Oid object, Privileges wanted, RowLock lock);
  StatusOr<LargeObjectStore::Metadata> LockOwned(Oid object);
  StatusOr<bool> MayGrant(Oid object, AlterLargeObjects::Kind kind);
  StatusOr<RoleId> FindRole(const ParsedRoleName& name) const;

  const SessionParts& parts_;
  LargeObjectStore store_;
};

}  // namespace orrery::sql
