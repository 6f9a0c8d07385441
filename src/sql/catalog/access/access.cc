#include "orrery/sql/catalog/access.h"

#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/writers/access_changes.h"

namespace orrery::sql {

namespace {

RoleDescriptor FirstRole() {
  return {.id = kRoleOid,
          .name = "postgres",
          .superuser = true,
          .create_role = true,
          .create_database = true,
          .login = true,
          .replication = true,
          .bypass_row_security = true};
}

struct PredefinedRole {
  RoleId id;
  const char* name;
};
// PostgreSQL's, with its OIDs.
constexpr PredefinedRole kPredefinedRoles[] = {
    {3373, "pg_monitor"},
    {3374, "pg_read_all_settings"},
    {3375, "pg_read_all_stats"},
    {3377, "pg_stat_scan_tables"},
    {4200, "pg_signal_backend"},
    {4544, "pg_checkpoint"},
    {4569, "pg_read_server_files"},
    {4570, "pg_write_server_files"},
    {4571, "pg_execute_server_program"},
    {6171, "pg_database_owner"},
    {6181, "pg_read_all_data"},
    {6182, "pg_write_all_data"},
    {4550, "pg_use_reserved_connections"},
    {6304, "pg_create_subscription"},
    {6337, "pg_maintain"},
};

// All that exist without a record.
std::vector<RoleDescriptor> RolesFromTheStart() {
  std::vector<RoleDescriptor> out{FirstRole()};
  for (const PredefinedRole& role : kPredefinedRoles) {
    RoleDescriptor& descriptor = out.emplace_back();
    descriptor.id = role.id;
    descriptor.name = role.name;
    if (descriptor.name != "pg_monitor") continue;
    for (const RoleId monitored : {3374U, 3375U, 3377U})
      descriptor.member_of.push_back({.role = monitored, .grantor = kRoleOid});
  }
  return out;
}

}  // namespace

ClusterCatalogPtr MakeClusterCatalog(ClusterDescriptor descriptor, std::vector<RoleDescriptor> roles) {
  auto out = std::make_shared<ClusterCatalog>();
  for (RoleDescriptor& role : RolesFromTheStart())
    if (std::ranges::count(roles, role.id, &RoleDescriptor::id) == 0) roles.push_back(std::move(role));
  std::ranges::sort(roles, {}, &RoleDescriptor::id);
  for (size_t i = 0; i < roles.size(); ++i) out->roles_by_name.emplace(roles[i].name, i);
  out->roles = std::move(roles);
  out->databases = DatabasesOf(descriptor);
  out->descriptor = std::move(descriptor);
  return out;
}

AccessPtr Access::WithCluster(ClusterDescriptor cluster, std::vector<RoleDescriptor> roles) const {
  return std::make_shared<const Access>(MakeClusterCatalog(std::move(cluster), std::move(roles)), objects_);
}

AccessPtr Access::WithObjects(AccessDescriptor descriptor, std::vector<TypeDescriptor> types) const {
  return std::make_shared<const Access>(
      cluster_, MakeDatabaseCatalog(objects_->database, std::move(descriptor), std::move(types)));
}

AccessPtr InitialAccess() {
  return std::make_shared<const Access>(MakeClusterCatalog({}, {}), MakeDatabaseCatalog(kAllDatabases));
}

const TypeDescriptor* Access::FindType(DescriptorId id) const {
  const auto before = [](const TypeDescriptor& type, DescriptorId wanted) { return type.id < wanted; };
  const auto it = std::lower_bound(types().begin(), types().end(), id, before);
  return it == types().end() || it->id != id ? nullptr : &*it;
}

const TypeDescriptor* Access::FindType(DescriptorId schema, std::string_view name) const {
  for (const TypeDescriptor& type : types())
    if (type.schema == schema && type.name == name) return &type;
  return nullptr;
}

const RoleDescriptor* Access::Find(RoleId id) const {
  const auto it = std::lower_bound(roles().begin(), roles().end(), id,
                                   [](const RoleDescriptor& role, RoleId wanted) { return role.id < wanted; });
  return it != roles().end() && it->id == id ? &*it : nullptr;
}

const RoleDescriptor* Access::Find(std::string_view name) const {
  const auto it = cluster_->roles_by_name.find(name);
  return it != cluster_->roles_by_name.end() ? &roles()[it->second] : nullptr;
}

std::string Access::NameOf(RoleId id) const {
  const RoleDescriptor* const role = Find(id);
  return role != nullptr ? role->name : "unknown (OID=" + std::to_string(id) + ")";
}

bool Access::IsSuperuser(RoleId id) const {
  const RoleDescriptor* const role = Find(id);
  return role != nullptr && role->superuser;
}

std::vector<RoleId> Access::Reachable(RoleId from, Along along) const {
  const DatabaseDescriptor* const database = FindDatabase(objects_->database);
  std::vector<RoleId> found{from};
  for (size_t i = 0; i < found.size(); ++i) {
    const RoleDescriptor* const role = Find(found[i]);
    if (role == nullptr) continue;
    // The owner of the view's database is an implicit member, with the default options of a grant.
    if (database != nullptr && role->id == database->owner && role->id != kDatabaseOwner &&
        (along != Along::kInheriting || role->InheritsBy({.role = kDatabaseOwner})))
      found.push_back(kDatabaseOwner);
    for (const Membership& membership : role->member_of) {
      if (along == Along::kInheriting ? !role->InheritsBy(membership) : along == Along::kSettable && membership.no_set)
        continue;
      if (std::find(found.begin(), found.end(), membership.role) == found.end()) found.push_back(membership.role);
    }
  }
  std::sort(found.begin(), found.end());
  return found;
}

std::vector<RoleId> Access::InheritedBy(RoleId member) const { return Reachable(member, Along::kInheriting); }

bool Access::IsMember(RoleId member, RoleId role) const {
  return member == role || IsSuperuser(member) || std::ranges::binary_search(Reachable(member, Along::kSettable), role);
}

bool Access::IsMemberByGrant(RoleId member, RoleId role) const {
  if (member == role) return true;
  const std::vector<RoleId> all = Reachable(member, Along::kAll);
  return std::binary_search(all.begin(), all.end(), role);
}

bool Access::Inherits(RoleId member, RoleId role) const {
  if (member == role || IsSuperuser(member)) return true;
  const std::vector<RoleId> all = InheritedBy(member);
  return std::binary_search(all.begin(), all.end(), role);
}

bool Access::IsAdmin(RoleId member, RoleId role) const {
  if (IsSuperuser(member)) return true;
  for (const RoleId id : Reachable(member, Along::kAll)) {
    const RoleDescriptor* const at = Find(id);
    if (at == nullptr) continue;
    for (const Membership& membership : at->member_of) {
      if (membership.role == role && membership.admin) return true;
    }
  }
  return false;
}

RoleId Access::GrantorOf(const Membership& membership) const {
  const RoleDescriptor* const grantor = Find(membership.grantor);
  const auto administers = [&](const Membership& own) { return own.role == membership.role && own.admin; };
  return grantor != nullptr && std::ranges::any_of(grantor->member_of, administers) ? grantor->id : kRoleOid;
}

}  // namespace orrery::sql
