#include "sql/catalog/replication/replication_ddl.h"

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/access/role_resolver.h"
#include "sql/catalog/writers/access_writer.h"

namespace orrery::sql {
namespace {

template <class Object>
class ReplicationDdl {
 public:
  ReplicationDdl(const DdlContext& ddl, const ReplicationStatement& statement, const Access& access,
                 std::vector<Object>& all)
      : ddl_(ddl), statement_(statement), access_(access), all_(all) {}

  Status Run(const std::string& name) {
    using enum ReplicationStatement::Action;
    if (statement_.action == kCreate) return Create(name);
    Object* const object = FindReplicationObject(all_, ddl_.scope.database(), name);
    if (object == nullptr) {
      const std::string message = kind_ + " \"" + name + "\" does not exist";
      if (!statement_.if_exists) return {Code::kNotFound, "42704", message};
      ddl_.NoteSkipped("00000", message);
      return OkStatus();
    }
    if (!IsOwner(access_, ddl_.scope.role(), object->owner)) return NotOwner(kind_, name);
    switch (statement_.action) {
      case kDrop: all_.erase(all_.begin() + (object - all_.data())); return OkStatus();
      case kComment: object->comment = statement_.value; return OkStatus();
      case kRename: return SetName(*object, statement_.value);
      case kSetOwner: return SetOwner(*object);
      default: return DefineObject(ddl_, statement_, *object);
    }
  }

 private:
  Status CheckMayCreate(RoleId role) const {
    const DescriptorId database = ddl_.scope.database();
    if (access_.IsSuperuser(role) || (DatabasePrivileges(access_, role, database).held & privilege::kCreate) != 0)
      return OkStatus();
    const DatabaseDescriptor* const found = access_.FindDatabase(database);
    return PermissionDenied("database", found != nullptr ? found->name : "");
  }

  // A subscription applies changes in a session of the node, to which quotas and fences do not apply.
  Status CheckSupportsOwner(RoleId role) const {
    if (!statement_.is_subscription || access_.IsSuperuser(role) || !access_.Inherits(role, kSubscriber))
      return OkStatus();
    return UnsupportedError("a subscription through the role pg_create_subscription")
        .WithHint("The owner of a subscription must be a superuser.");
  }

  Status Create(const std::string& name) {
    if (!ddl_.scope.catalog().has_partitions()) return AwaitsUpgrade(statement_.command);
    RETURN_IF_ERROR(CheckSupportsOwner(ddl_.scope.role()));
    if (statement_.is_subscription) RETURN_IF_ERROR(CheckSuperuserTo(ddl_, "create subscriptions"));
    RETURN_IF_ERROR(CheckMayCreate(ddl_.scope.role()));
    Object object;
    object.database = ddl_.scope.database();
    object.owner = ddl_.scope.role();
    RETURN_IF_ERROR(SetName(object, name));
    ASSIGN_OR_RETURN(object.id, ddl_.scope.NewId(ddl_.context, 1));
    RETURN_IF_ERROR(DefineObject(ddl_, statement_, object));
    all_.push_back(std::move(object));
    return OkStatus();
  }

  Status SetName(Object& object, const std::string& name) const {
    if (FindReplicationObject(all_, object.database, name) != nullptr)
      return {Code::kAlreadyExists, "42710", kind_ + " \"" + name + "\" already exists"};
    object.name = name;
    return OkStatus();
  }

  Status SetOwner(Object& object) const {
    const RoleResolver roles(access_, ddl_.scope.role());
    ASSIGN_OR_RETURN(object.owner, roles.Find(statement_.owner));
    if (access_.Find(object.owner) == nullptr) return {Code::kNotFound, "42704", "role \"public\" does not exist"};
    RETURN_IF_ERROR(roles.CheckMember(object.owner));
    RETURN_IF_ERROR(CheckSupportsOwner(object.owner));
    if (statement_.is_subscription && !access_.IsSuperuser(object.owner))
      return {Code::kPermissionDenied, "42501",
              "permission denied to change owner of subscription \"" + object.name + "\""};
    return access_.IsSuperuser(ddl_.scope.role()) ? OkStatus() : CheckMayCreate(object.owner);
  }

  const DdlContext& ddl_;
  const ReplicationStatement& statement_;
  const Access& access_;
  std::vector<Object>& all_;
  const std::string kind_ = statement_.is_subscription ? "subscription" : "publication";
};

}  // namespace

Status CheckSuperuserTo(const DdlContext& ddl, std::string_view action) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindAccess(ddl.context));
  if (access->IsSuperuser(ddl.scope.role())) return OkStatus();
  return {Code::kPermissionDenied, "42501", "must be superuser to " + std::string(action)};
}

Status RunReplicationCommand(const DdlContext& ddl, const ReplicationStatement& statement) {
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl).FindAccessForChange());
  AccessDescriptor after = access->descriptor();
  for (const std::string& name : statement.names) {
    RETURN_IF_ERROR(statement.is_subscription ? ReplicationDdl(ddl, statement, *access, after.subscriptions).Run(name)
                                              : ReplicationDdl(ddl, statement, *access, after.publications).Run(name));
  }
  return AccessWriter(ddl).PublishAccess(*access, std::move(after), access->types());
}

}  // namespace orrery::sql
