// RestoredRights: what a backup's objects say of roles and types, as this cluster has them. Roles are found by their
// names, types by their ids: these have to be here as they were. Not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/routines.h"
#include "sql/catalog/restore/backed_up_catalog.h"

namespace orrery::sql {

class RestoredRights {
 public:
  // `self` takes the place of owners that are missing. What cannot come along is noted in `result`. All of them must
  // outlive it.
  RestoredRights(const BackedUpCatalog& backup, AccessPtr now, RoleId self, RestoreResult& result)
      : backup_(backup), now_(std::move(now)), self_(self), result_(result) {}

  // One of the backup's roles that own something: before anything is settled.
  void AddOwner(RoleId old) { owners_[old] = true; }
  // Values and expressions mean what they say only if the types are there as they were.
  Status CheckTypes(const TableDescriptor& relation) const;
  // Owner, rights and policies.
  void Settle(TableDescriptor& relation);
  // Call it before the routine's owner is replaced.
  RoutineDescriptor WithoutMissingDefiner(RoutineDescriptor routine);
  void SettleGrants(std::optional<Grants>& grants);
  bool Exists(RoleId old) const { return now_->Find(backup_.access->NameOf(old)) != nullptr; }
  RoleId OwnerNow(RoleId old) { return RoleNow(old).value_or(self_); }

 private:
  Status CheckType(const TypeDescriptor& type) const;
  // The role of that name here; none: it is missing, which is noted.
  std::optional<RoleId> RoleNow(RoleId old);
  void SettlePolicies(std::vector<PolicyDescriptor>& policies);
  void Note(std::string notice) { result_.notices.push_back(std::move(notice)); }

  const BackedUpCatalog& backup_;
  const AccessPtr now_;
  const RoleId self_;
  RestoreResult& result_;
  std::map<RoleId, bool> owners_;
  std::map<RoleId, std::optional<RoleId>> roles_;  // as found so far, by those of the backup
};

}  // namespace orrery::sql
