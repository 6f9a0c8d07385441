// RoleChanges: what statements about roles do to them, and who may, by the dialect of the actor's database. Works on
// a copy of Access; what depends on tables is the caller's. Pure. Not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "sql/catalog/ddl/memberships.h"

namespace orrery::sql {

class RoleChanges {
 public:
  struct Actor {
    RoleId current = 0;
    RoleId session = 0;
    DescriptorId database = kDatabaseId;  // that it is in
  };
  // `result` gets the notices, and must outlive it.
  RoleChanges(AccessPtr before, Actor actor, DdlResult& result)
      : access_(std::move(before)), actor_(actor), result_(result) {}

  const AccessPtr& access() const { return access_; }
  Actor actor() const { return actor_; }
  // 42704 if there is none.
  StatusOr<RoleId> Resolve(const ParsedRoleName& role) const;
  StatusOr<std::vector<RoleId>> Resolve(std::span<const ParsedRoleName> roles) const;

  Status CheckCreate(const CreateRole& command) const;
  // `salt` makes random bytes for a new password. After CheckCreate.
  using Salt = std::function<std::string()>;
  Status Create(const CreateRole& command, RoleId id, const Salt& salt);
  Status Alter(const AlterRole& command, const Salt& salt);
  Status Set(const AlterRoleSetting& command);
  Status Rename(const RenameRole& command);
  Status Grant(const GrantRoles& command);
  Status Comment(const CommentOnRole& command);
  // The roles to drop, if they may be. They must own nothing, and be granted nothing: then Drop.
  StatusOr<std::vector<RoleId>> RolesToDrop(const DropRoles& command);
  void Drop(RoleId role);
  // For DROP OWNED: what the role was given on the database, its schemas and future objects goes.
  void DropRights(RoleId role);
  // For REASSIGN OWNED: schemas that one role owns are another's.
  void GiveSchemas(RoleId from, RoleId to);
  // What keeps the role from being dropped, as PostgreSQL's DETAIL names it; of tables the caller knows, in other
  // databases their number.
  std::vector<std::string> DependentsOf(RoleId role, const std::vector<std::string>& of_tables,
                                        std::map<DescriptorId, uint64_t> elsewhere) const;

 private:
  using Change = std::function<void(RoleDescriptor&)>;
  bool IsHere(DescriptorId schema) const;  // in the actor's database
  void ChangeRole(RoleId role, const Change& change);
  bool IsSuperuser() const { return access_->IsSuperuser(actor_.current); }
  bool MayCreateRoles() const;
  Status CheckAlter(const RoleDescriptor& role, const AlterRole& command) const;
  bool IsLater() const { return access_->DialectOf(actor_.database) == Dialect::k17; }
  // PostgreSQL 17's rule: CREATEROLE applies only to the roles on which the actor holds the ADMIN option.
  Status CheckAdministers(const RoleDescriptor& role, std::string_view verb) const;
  Status CheckDelegated(const RoleOptions& options, std::string_view verb) const;
  Status CheckAlterByLaterRules(const RoleDescriptor& role, const AlterRole& command) const;
  Status ChangeMembers(const MembershipChange& change, RoleId actor);
  Status ChangeMembers(const MembershipChange& change) { return ChangeMembers(change, actor_.current); }
  Status SetOptions(const RoleOptions& options, const Salt& salt, RoleDescriptor& role);
  void Notice(std::string_view severity, std::string_view sqlstate, const std::string& message);

  AccessPtr access_;
  const Actor actor_;
  DdlResult& result_;
};

}  // namespace orrery::sql
