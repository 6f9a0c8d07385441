#include "sql/catalog/ddl/role_changes.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/fenced_database.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/catalog/superuser_settings.h"
#include "orrery/sql/types/password.h"
#include "sql/catalog/writers/access_changes.h"

namespace orrery::sql {

namespace {

Status Denied(std::string_view message) { return {Code::kPermissionDenied, "42501", message}; }
Status DeniedBecause(const std::string& action, const std::string& rule) {
  return Denied("permission denied to " + action).WithDetail("Only roles with " + rule + ".");
}
std::string Quoted(std::string_view role) { return "role \"" + std::string(role) + "\""; }
Status NoSuchRole(std::string_view name) { return {Code::kNotFound, "42704", Quoted(name) + " does not exist"}; }
Status Exists(std::string_view name) { return {Code::kAlreadyExists, "42710", Quoted(name) + " already exists"}; }

bool IsReserved(std::string_view name) { return name.starts_with("pg_"); }
Status Reserved(std::string_view name, std::string_view detail) {
  return Status(Code::kInvalidArgument, "42939", "role name \"" + std::string(name) + "\" is reserved")
      .WithDetail(detail);
}
constexpr std::string_view kReservedNames = "Role names starting with \"pg_\" are reserved.";
constexpr std::string_view kReservedRoles = "Cannot alter reserved roles.";

// A hash of old, which shows its password to whoever tries enough of them.
bool IsMd5(std::string_view password) {
  constexpr size_t kLength = 35;
  return password.size() == kLength && password.starts_with("md5") &&
         password.find_first_not_of("0123456789abcdef", 3) == std::string_view::npos;
}

bool HasGrantee(const std::optional<Grants>& grants, RoleId role) {
  const auto is_it = [&](const sql::Grant& grant) { return grant.grantee == role; };
  return grants && std::any_of(grants->list.begin(), grants->list.end(), is_it);
}
void RemoveGrantee(std::optional<Grants>& grants, RoleId owner, RoleId role) {
  if (grants) RemoveRole(grants->list, owner == 0 ? kRoleOid : owner, role);
}

ObjectKind ObjectKindOf(DefaultGrants::Kind kind) {
  switch (kind) {
    case DefaultGrants::Kind::kTables: break;
    case DefaultGrants::Kind::kSequences: return ObjectKind::kSequence;
    case DefaultGrants::Kind::kFunctions: return ObjectKind::kFunction;
    case DefaultGrants::Kind::kTypes: return ObjectKind::kType;
    case DefaultGrants::Kind::kSchemas: return ObjectKind::kSchema;
  }
  return ObjectKind::kTable;
}

std::string_view NameOf(DefaultGrants::Kind kind) {
  switch (kind) {
    case DefaultGrants::Kind::kTables: return "relations";
    case DefaultGrants::Kind::kSequences: return "sequences";
    case DefaultGrants::Kind::kFunctions: return "functions";
    case DefaultGrants::Kind::kTypes: return "types";
    case DefaultGrants::Kind::kSchemas: return "schemas";
  }
  return "";
}

}  // namespace

void RoleChanges::Notice(std::string_view severity, std::string_view sqlstate, const std::string& message) {
  result_.notices.push_back({.severity = std::string(severity), .sqlstate = std::string(sqlstate), .message = message});
}

void RoleChanges::ChangeRole(RoleId id, const Change& change) {
  std::vector<RoleDescriptor> roles = access_->roles();
  for (RoleDescriptor& role : roles)
    if (role.id == id) change(role);
  access_ = access_->WithCluster(access_->cluster(), std::move(roles));
}

StatusOr<RoleId> RoleChanges::Resolve(const ParsedRoleName& role) const {
  const RoleDescriptor* found = nullptr;
  std::string name = role.name;
  if (role.kind == ParsedRoleName::Kind::kNamed) {
    found = access_->Find(role.name);
  } else if (role.kind != ParsedRoleName::Kind::kPublic) {  // somebody may have dropped it under its session
    const RoleId id = role.kind == ParsedRoleName::Kind::kCurrentUser ? actor_.current : actor_.session;
    found = access_->Find(id);
    name = access_->NameOf(id);
  }
  if (found == nullptr) return NoSuchRole(name);
  return found->id;
}

StatusOr<std::vector<RoleId>> RoleChanges::Resolve(std::span<const ParsedRoleName> roles) const {
  std::vector<RoleId> out;
  for (const ParsedRoleName& role : roles) {
    ASSIGN_OR_RETURN(out.emplace_back(), Resolve(role));
  }
  return out;
}

bool RoleChanges::MayCreateRoles() const {
  const RoleDescriptor* const role = access_->Find(actor_.current);
  return role != nullptr && (role->superuser || role->create_role);
}

Status RoleChanges::CheckAdministers(const RoleDescriptor& role, std::string_view verb) const {
  if (IsSuperuser()) return OkStatus();
  const std::string word(verb);
  if (role.superuser)
    return DeniedBecause(word + " role", "the SUPERUSER attribute may " + word + " roles with the SUPERUSER attribute");
  if (MayCreateRoles() && access_->IsAdmin(actor_.current, role.id)) return OkStatus();
  return DeniedBecause(word + " role", "the CREATEROLE attribute and the ADMIN option on " + Quoted(role.name) +
                                           " may " + word + " this role");
}

// A role can give others only the attributes that it has.
Status RoleChanges::CheckDelegated(const RoleOptions& options, std::string_view verb) const {
  const RoleDescriptor* const own = access_->Find(actor_.current);
  const std::tuple<std::optional<bool>, bool RoleDescriptor::*, std::string> attributes[] = {
      {options.superuser, &RoleDescriptor::superuser, "SUPERUSER"},
      {options.create_database, &RoleDescriptor::create_database, "CREATEDB"},
      {options.replication, &RoleDescriptor::replication, "REPLICATION"},
      {options.bypass_row_security, &RoleDescriptor::bypass_row_security, "BYPASSRLS"}};
  const bool creates = verb == "create";
  for (const auto& [wanted, field, name] : attributes) {
    if (!(creates ? wanted.value_or(false) : wanted.has_value()) || (own != nullptr && own->*field)) continue;
    const std::string attribute = "the " + name + " attribute";
    return DeniedBecause(std::string(verb) + " role",
                         attribute + (creates ? " may create roles with " : " may change ") + attribute);
  }
  return OkStatus();
}

Status RoleChanges::ChangeMembers(const MembershipChange& change, RoleId actor) {
  ASSIGN_OR_RETURN(access_, ChangeMemberships(access_, {actor, access_->DialectOf(actor_.database)}, change, result_));
  return OkStatus();
}

Status RoleChanges::Grant(const GrantRoles& command) {
  MembershipChange change{.revokes = command.revokes, .cascade = command.cascade, .options = command.options};
  if (command.grantor && (IsLater() || !command.revokes)) {  // PostgreSQL 15 ignores the grantor of a REVOKE
    ASSIGN_OR_RETURN(change.grantor, Resolve(*command.grantor));
  }
  ASSIGN_OR_RETURN(change.members, Resolve(command.members));
  for (const std::string& name : command.roles) {
    ASSIGN_OR_RETURN(change.role, Resolve(ParsedRoleName{.name = name}));
    RETURN_IF_ERROR(ChangeMembers(change));
  }
  return OkStatus();
}

Status RoleChanges::CheckCreate(const CreateRole& command) const {
  const RoleOptions& options = command.options;
  if (!IsSuperuser() && IsLater()) {
    if (!MayCreateRoles()) return DeniedBecause("create role", "the CREATEROLE attribute may create roles");
    RETURN_IF_ERROR(CheckDelegated(options, "create"));
  } else if (!IsSuperuser()) {
    if (options.superuser.value_or(false)) return Denied("must be superuser to create superusers");
    if (options.replication.value_or(false)) return Denied("must be superuser to create replication users");
    if (options.bypass_row_security.value_or(false)) return Denied("must be superuser to create bypassrls users");
    if (!MayCreateRoles()) return Denied("permission denied to create role");
  }
  if (IsReserved(command.name)) return Reserved(command.name, kReservedNames);
  if (access_->Find(command.name) != nullptr) return Exists(command.name);
  return OkStatus();
}

Status RoleChanges::SetOptions(const RoleOptions& options, const Salt& salt, RoleDescriptor& role) {
  const auto set = [](const std::optional<bool>& wanted, bool& target) { target = wanted.value_or(target); };
  set(options.superuser, role.superuser);
  set(options.create_role, role.create_role);
  set(options.create_database, role.create_database);
  set(options.login, role.login);
  set(options.replication, role.replication);
  set(options.bypass_row_security, role.bypass_row_security);
  if (options.inherit) SetInheritAttribute(role, *options.inherit, access_->DialectOf(actor_.database));
  if (options.sessions_max) {
    if (*options.sessions_max < -1) {
      return {Code::kInvalidArgument, "22023", "invalid connection limit: " + std::to_string(*options.sessions_max)};
    }
    role.sessions_max.reset();
    if (*options.sessions_max >= 0) role.sessions_max = uint32_t(*options.sessions_max);
  }
  if (options.valid_until) {
    role.valid_for_ever = !options.valid_until_us.has_value();
    role.valid_until = options.valid_until_us;
  }
  if (options.clears_password) role.password.clear();
  if (!options.password) return OkStatus();
  const std::string& password = *options.password;
  if (IsMd5(password)) {
    return Status(Code::kUnimplemented, "0A000", "MD5 passwords are not supported")
        .WithDetail("What is kept of an MD5 password is enough to log in with, and its password is soon guessed.")
        .WithHint("Give the password itself, or its SCRAM-SHA-256 verifier.");
  }
  role.password.clear();
  if (password.empty()) Notice("NOTICE", "00000", "empty string is not a valid password, clearing password");
  else if (ParseScramVerifier(password)) role.password = password;
  else role.password = FormatScramVerifier(MakeScramVerifier(password, salt()));
  return OkStatus();
}

Status RoleChanges::Create(const CreateRole& command, RoleId id, const Salt& salt) {
  const RoleOptions& options = command.options;
  if (options.has_sysid) Notice("NOTICE", "00000", "SYSID can no longer be specified");
  RoleDescriptor role{.id = id, .name = command.name};
  RETURN_IF_ERROR(SetOptions(options, salt, role));
  std::vector<RoleDescriptor> roles = access_->roles();
  roles.push_back(std::move(role));
  access_ = access_->WithCluster(access_->cluster(), std::move(roles));
  ASSIGN_OR_RETURN(const std::vector<RoleId> member_of, Resolve(options.member_of));
  for (const RoleId group : member_of) RETURN_IF_ERROR(ChangeMembers({.role = group, .members = {id}}));
  if (IsLater() && !IsSuperuser()) {
    const MembershipOptions administers{.admin = true, .inherit = false, .set = false};
    RETURN_IF_ERROR(ChangeMembers({.role = id, .members = {actor_.current}, .options = administers}, kRoleOid));
    const MembershipOptions own{.inherit = command.self_grant.inherit.has_value(),
                                .set = command.self_grant.set.has_value()};
    if (*own.inherit || *own.set)
      RETURN_IF_ERROR(ChangeMembers({.role = id, .members = {actor_.current}, .options = own}));
  }
  ASSIGN_OR_RETURN(std::vector<RoleId> admins, Resolve(options.admins));
  RETURN_IF_ERROR(ChangeMembers({.role = id, .members = std::move(admins), .options = {.admin = true}}));
  ASSIGN_OR_RETURN(std::vector<RoleId> members, Resolve(options.members));
  return ChangeMembers({.role = id, .members = std::move(members)});
}

Status RoleChanges::CheckAlter(const RoleDescriptor& role, const AlterRole& command) const {
  const RoleOptions& options = command.options;
  if (options.superuser == false && role.id == kRoleOid) {
    return Status(Code::kUnimplemented, "0A000", "permission denied to alter role")
        .WithDetail("The bootstrap superuser must have the SUPERUSER attribute.");
  }
  if (IsSuperuser()) return OkStatus();
  if (IsLater()) return CheckAlterByLaterRules(role, command);
  if (role.superuser || options.superuser) {
    return Denied("must be superuser to alter superuser roles or change superuser attribute");
  }
  if (role.replication || options.replication) {
    return Denied("must be superuser to alter replication roles or change replication attribute");
  }
  if (options.bypass_row_security) return Denied("must be superuser to change bypassrls attribute");
  if (MayCreateRoles()) return OkStatus();
  // Of itself everybody may change the password, and nothing else.
  const bool changes_more = options.inherit || options.create_role || options.create_database || options.login ||
                            options.sessions_max || !options.members.empty() || options.valid_until;
  const bool changes_password = options.password || options.clears_password;
  return changes_more || !changes_password || role.id != actor_.current ? Denied("permission denied") : OkStatus();
}

Status RoleChanges::CheckAlterByLaterRules(const RoleDescriptor& role, const AlterRole& command) const {
  const RoleOptions& options = command.options;
  const bool changes_attributes = options.inherit || options.create_role || options.create_database || options.login ||
                                  options.sessions_max || options.valid_until || options.replication ||
                                  options.bypass_row_security;
  const bool changes_password = options.password || options.clears_password;
  if (role.superuser || changes_attributes || (changes_password && role.id != actor_.current))
    RETURN_IF_ERROR(CheckAdministers(role, "alter"));
  if (!options.members.empty() && !access_->IsAdmin(actor_.current, role.id))
    return DeniedBecause("alter role", "the ADMIN option on " + Quoted(role.name) + " may add or drop members");
  return CheckDelegated(options, "alter");
}

Status RoleChanges::Alter(const AlterRole& command, const Salt& salt) {
  if (IsReserved(command.role.name)) return Reserved(command.role.name, kReservedRoles);
  ASSIGN_OR_RETURN(const RoleId id, Resolve(command.role));
  const RoleDescriptor* const before = access_->Find(id);
  if (before == nullptr) return NoSuchRole(access_->NameOf(id));
  RETURN_IF_ERROR(CheckAlter(*before, command));
  RoleDescriptor after = *before;
  RETURN_IF_ERROR(SetOptions(command.options, salt, after));
  ChangeRole(id, [&](RoleDescriptor& role) { role = after; });
  ASSIGN_OR_RETURN(std::vector<RoleId> members, Resolve(command.options.members));
  return ChangeMembers({.role = id, .members = std::move(members), .revokes = command.drops_members});
}

// Every node keeps all roles and databases in memory.
template <class Descriptor>
static Status CheckSpaceForSetting(const Descriptor& descriptor, const AlterRoleSetting& command) {
  constexpr size_t kRecordBytesMax = 1 << 20;
  const size_t bytes = wire::Encode(descriptor).size() + command.name.size() + command.value.value_or("").size();
  if (bytes <= kRecordBytesMax) return OkStatus();
  return {Code::kResourceExhausted, "54000", "the settings of \"" + descriptor.name + "\" would exceed 1 MB"};
}

Status RoleChanges::Set(const AlterRoleSetting& command) {
  RoleId id = 0;
  if (command.role) {
    if (IsReserved(command.role->name)) return Reserved(command.role->name, kReservedRoles);
    ASSIGN_OR_RETURN(id, Resolve(*command.role));
    if (IsLater()) {
      if (id != actor_.current) RETURN_IF_ERROR(CheckAdministers(*access_->Find(id), "alter"));
    } else if (access_->IsSuperuser(id)) {
      if (!IsSuperuser()) return Denied("must be superuser to alter superusers");
    } else if (!MayCreateRoles() && id != actor_.current) {
      return Denied("permission denied");
    }
  }
  const bool in_database = !command.database.empty();
  const DatabaseDescriptor* const database = in_database ? access_->FindDatabase(command.database) : nullptr;
  if (in_database && database == nullptr)
    return {Code::kNotFound, "3D000", "database \"" + command.database + "\" does not exist"};
  if (!command.role && in_database && !IsOwner(*access_, actor_.current, database->owner))
    return Denied("must be owner of database " + command.database);
  const bool may_lift_fence = command.name.empty() || command.name == "default_transaction_read_only";
  if (!command.role && in_database && may_lift_fence && IsFenced(*database) && !IsSuperuser())
    return Denied("must be superuser to lift the fence of database " + command.database);
  if (!command.role && !in_database && !IsSuperuser()) return Denied("must be superuser to alter settings globally");
  if (command.value && !IsSuperuser())
    RETURN_IF_ERROR(id != 0 ? CheckSpaceForSetting(*access_->Find(id), command)
                            : CheckSpaceForSetting(*database, command));
  const auto change = [&](std::vector<std::string>& settings) {
    if (command.name.empty()) {
      std::erase_if(settings, [&](const std::string& setting) {
        const std::string_view name = std::string_view(setting).substr(0, setting.find('='));
        return name != kDialectSetting && (IsSuperuser() || !IsSuperuserSetting(name));
      });
      return;
    }
    const std::string begin = command.name + "=";
    const auto at =
        std::find_if(settings.begin(), settings.end(), [&](const std::string& s) { return s.starts_with(begin); });
    if (!command.value) {
      if (at != settings.end()) settings.erase(at);
    } else if (at != settings.end()) {
      *at = begin + *command.value;
    } else {
      settings.push_back(begin + *command.value);
    }
  };
  if (id != 0) {
    ChangeRole(id, [&](RoleDescriptor& role) {
      change(in_database ? SettingsToChange(role, database->id) : role.settings);
      std::erase_if(role.other_settings, [](const DatabaseSettings& other) { return other.settings.empty(); });
    });
    return OkStatus();
  }
  ClusterDescriptor descriptor = access_->cluster();
  if (in_database) {
    DatabaseDescriptor changed = *database;
    change(changed.settings);
    if (IsFenced(*database) && !IsFenced(changed)) std::erase(changed.settings, "dbctl.fenced=on");
    PutDatabase(descriptor, std::move(changed));
  } else {
    change(descriptor.settings);
  }
  access_ = access_->WithCluster(std::move(descriptor), access_->roles());
  return OkStatus();
}

Status RoleChanges::Rename(const RenameRole& command) {
  const RoleDescriptor* const role = access_->Find(command.name);
  if (role == nullptr) return NoSuchRole(command.name);
  const auto in_use = [](std::string_view message) { return Status(Code::kUnimplemented, "0A000", message); };
  if (role->id == actor_.session) return in_use("session user cannot be renamed");
  if (role->id == actor_.current) return in_use("current user cannot be renamed");
  for (const std::string& name : {command.name, command.new_name})
    if (IsReserved(name)) return Reserved(name, kReservedNames);
  if (access_->Find(command.new_name) != nullptr) return Exists(command.new_name);
  if (IsLater()) RETURN_IF_ERROR(CheckAdministers(*role, "rename"));
  if (role->superuser && !IsSuperuser()) return Denied("must be superuser to rename superusers");
  if (!MayCreateRoles()) return Denied("permission denied to rename role");
  ChangeRole(role->id, [&](RoleDescriptor& renamed) { renamed.name = command.new_name; });
  return OkStatus();
}

Status RoleChanges::Comment(const CommentOnRole& command) {
  ASSIGN_OR_RETURN(const RoleId role, Resolve(ParsedRoleName{.name = command.name}));
  if (IsLater()) RETURN_IF_ERROR(CheckAdministers(*access_->Find(role), "comment on"));
  if (access_->IsSuperuser(role) && !IsSuperuser()) return Denied("must be superuser");
  if (!MayCreateRoles()) return Denied("must have CREATEROLE privilege");
  ChangeRole(role, [&](RoleDescriptor& changed) { changed.comment = command.comment; });
  return OkStatus();
}

StatusOr<std::vector<RoleId>> RoleChanges::RolesToDrop(const DropRoles& command) {
  if (!MayCreateRoles() && IsLater())
    return DeniedBecause("drop role",
                         "the CREATEROLE attribute and the ADMIN option on the target roles may drop roles");
  if (!MayCreateRoles()) return Denied("permission denied to drop role");
  const auto in_use = [](std::string_view message) { return Status(Code::kFailedPrecondition, "55006", message); };
  std::vector<RoleId> out;
  for (const ParsedRoleName& name : command.roles) {
    if (name.kind != ParsedRoleName::Kind::kNamed) {
      return Status(Code::kInvalidArgument, "22023", "cannot use special role specifier in DROP ROLE");
    }
    const RoleDescriptor* const role = access_->Find(name.name);
    if (role == nullptr) {
      if (!command.if_exists) return NoSuchRole(name.name);
      Notice("NOTICE", "00000", Quoted(name.name) + " does not exist, skipping");
      continue;
    }
    if (role->id == actor_.current) return in_use("current user cannot be dropped");
    if (role->id == actor_.session) return in_use("session user cannot be dropped");
    if (IsLater()) RETURN_IF_ERROR(CheckAdministers(*role, "drop"));
    if (role->superuser && !IsSuperuser()) return Denied("must be superuser to drop superusers");
    if (role->id < kFirstUserDescriptorId) {
      return Status(Code::kFailedPrecondition, "2BP01",
                    "cannot drop role " + role->name + " because it is required by the database system");
    }
    if (std::find(out.begin(), out.end(), role->id) == out.end()) out.push_back(role->id);
  }
  return out;
}

void RoleChanges::Drop(RoleId id) {
  std::vector<RoleDescriptor> roles = access_->roles();
  std::erase_if(roles, [&](const RoleDescriptor& role) { return role.id == id; });
  for (RoleDescriptor& role : roles)
    std::erase_if(role.member_of, [&](const Membership& membership) { return membership.role == id; });
  access_ = access_->WithCluster(access_->cluster(), std::move(roles));
}

void RoleChanges::DropRights(RoleId role) {
  if (IsLater()) access_ = WithoutGrantsBy(access_, role);
  ClusterDescriptor cluster = access_->cluster();
  AccessDescriptor descriptor = access_->descriptor();
  ChangeRoutines(descriptor, [&](const RoutinePtr& routine) {
    if (routine->database != actor_.database || !HasGrantee(routine->grants, role)) return routine;
    RoutineDescriptor after = *routine;
    RemoveGrantee(after.grants, after.owner, role);
    return MakeRoutine(std::move(after));
  });
  RemoveGrantee(cluster.database, access_->FindDatabase(kDatabaseId)->owner, role);
  for (DatabaseDescriptor& database : cluster.databases) RemoveGrantee(database.grants, database.owner, role);
  for (SchemaDescriptor& schema : descriptor.schemas)
    if (IsHere(schema.schema)) RemoveGrantee(schema.grants, schema.owner, role);
  for (BuiltInGrants& built_in : descriptor.built_ins)
    if (built_in.database == actor_.database) RemoveGrantee(built_in.grants, kRoleOid, role);
  const auto is_here = [&](const DefaultGrants& rule) {
    return rule.CoversDatabase(actor_.database) || (!access_->FindDatabase(rule.schema) && IsHere(rule.schema));
  };
  std::erase_if(descriptor.defaults, [&](const DefaultGrants& rule) { return rule.role == role && is_here(rule); });
  for (DefaultGrants& rule : descriptor.defaults)
    std::erase_if(rule.grants.list, [&](const sql::Grant& grant) { return grant.grantee == role && is_here(rule); });
  const Dialect dialect = access_->DialectOf(actor_.database);
  std::erase_if(descriptor.defaults, [&](const DefaultGrants& rule) {
    if (!rule.CoversDatabase(actor_.database)) return is_here(rule) && rule.grants.list.empty();
    return std::ranges::is_permutation(rule.grants.list,
                                       GrantsInForce(ObjectKindOf(rule.kind), rule.role, std::nullopt, dialect));
  });
  std::vector<TypeDescriptor> types = access_->types();
  for (TypeDescriptor& type : types) {
    if (!IsHere(type.schema) || !HasGrantee(type.grants, role)) continue;
    RemoveGrantee(type.grants, type.owner, role);
    ++type.version;
  }
  access_ =
      access_->WithCluster(std::move(cluster), access_->roles())->WithObjects(std::move(descriptor), std::move(types));
}

void RoleChanges::GiveSchemas(RoleId from, RoleId to) {
  std::vector<TypeDescriptor> types = access_->types();
  bool has_types = false;
  for (TypeDescriptor& type : types) {
    if ((type.owner == 0 ? kRoleOid : type.owner) != from || !IsHere(type.schema)) continue;
    has_types = true;
    type.owner = to == kRoleOid ? 0 : to;
    if (type.grants) ChangeOwner(type.grants->list, from, to);
    ++type.version;
  }
  if (has_types) access_ = access_->WithObjects(access_->descriptor(), std::move(types));
  ClusterDescriptor cluster = access_->cluster();
  AccessDescriptor descriptor = access_->descriptor();
  bool changes = false;
  for (SchemaDescriptor& schema : descriptor.schemas) {
    if (schema.owner != from || !IsHere(schema.schema)) continue;
    schema.owner = to;
    if (schema.grants) ChangeOwner(schema.grants->list, from, to);
    changes = true;
  }
  const auto give = [&](RoleId& owner) {
    if (owner != from) return;
    owner = to;
    changes = true;
  };
  ChangeRoutines(descriptor, [&](const RoutinePtr& routine) {
    if (routine->database != actor_.database || routine->owner != from) return routine;
    RoutineDescriptor after = *routine;
    give(after.owner);
    if (after.grants) ChangeOwner(after.grants->list, from, to);
    return MakeRoutine(std::move(after));
  });
  for (CollationDescriptor& collation : descriptor.collations)
    if (IsHere(collation.schema)) give(collation.owner);
  for (ExtensionDescriptor& extension : descriptor.extensions)
    if (extension.database == actor_.database) give(extension.owner);
  for (PublicationDescriptor& publication : descriptor.publications)
    if (publication.database == actor_.database) give(publication.owner);
  for (SubscriptionDescriptor& subscription : descriptor.subscriptions) give(subscription.owner);
  for (DatabaseDescriptor& database : cluster.databases) {
    if (database.owner != from) continue;
    database.owner = to;
    if (database.grants) ChangeOwner(database.grants->list, from, to);
    changes = true;
  }
  if (changes)
    access_ = access_->WithCluster(std::move(cluster), access_->roles())
                  ->WithObjects(std::move(descriptor), access_->types());
}

bool RoleChanges::IsHere(DescriptorId id) const {
  const SchemaDescriptor* const schema = access_->FindSchema(id);
  return schema != nullptr && (!schema->database || schema->database == actor_.database);
}

std::vector<std::string> RoleChanges::DependentsOf(RoleId role, const std::vector<std::string>& of_tables,
                                                   std::map<DescriptorId, uint64_t> elsewhere) const {
  std::vector<std::string> out;
  const auto add = [&](DescriptorId schema_id, std::string line) {
    const SchemaDescriptor* const schema = access_->FindSchema(schema_id);
    if (schema != nullptr && !IsHere(schema_id)) ++elsewhere[schema->database];
    else out.push_back(std::move(line));
  };
  for (const TypeDescriptor& type : access_->types()) {
    if (type.owner == role) add(type.schema, "owner of type " + type.name);
    else if (HasGrantee(type.grants, role)) add(type.schema, "privileges for type " + type.name);
  }
  for (const RoutinePtr& routine : RoutinesOf(*access_)) {
    if (routine->kind == RoutineKind::kCast || (routine->owner != role && !HasGrantee(routine->grants, role))) continue;
    add(routine->schema, (routine->owner == role ? "owner of " : "privileges for ") +
                             RoutineText(*access_, {"public"}).Described(*routine));
  }
  for (const CollationDescriptor& collation : access_->descriptor().collations)
    if (collation.owner == role) add(collation.schema, "owner of collation " + collation.name);
  for (const ExtensionDescriptor& extension : access_->descriptor().extensions)
    if (extension.owner == role) add(extension.schema, "owner of extension " + extension.name);
  const auto add_owned = [&](const auto& objects, const std::string& kind) {
    for (const ReplicationObject& object : objects) {
      if (object.owner == role && object.database != actor_.database) ++elsewhere[object.database];
      else if (object.owner == role) add(kPgCatalogSchemaId, "owner of " + kind + " " + object.name);
    }
  };
  add_owned(access_->descriptor().publications, "publication");
  add_owned(access_->descriptor().subscriptions, "subscription");
  for (const BuiltInGrants& built_in : access_->descriptor().built_ins) {
    constexpr std::string_view kWords[] = {"function ", "type ", "language ", "table "};
    if (!HasGrantee(built_in.grants, role)) continue;
    if (built_in.database != actor_.database) ++elsewhere[built_in.database];
    else out.push_back("privileges for " + std::string(kWords[size_t(built_in.kind)]) + built_in.name);
  }
  for (const DatabaseDescriptor& database : access_->databases()) {
    if (database.owner == role) out.push_back("owner of database " + database.name);
    if (HasGrantee(database.grants, role)) out.push_back("privileges for database " + database.name);
  }
  for (const SchemaDescriptor& schema : access_->schemas()) {
    const bool is_owner = schema.owner == role;
    if (!IsHere(schema.schema)) {
      elsewhere[schema.database] += uint64_t(is_owner || HasGrantee(schema.grants, role));
      continue;
    }
    if (is_owner) out.push_back("owner of schema " + schema.name);
    if (HasGrantee(schema.grants, role)) out.push_back("privileges for schema " + schema.name);
  }
  out.insert(out.end(), of_tables.begin(), of_tables.end());
  for (const DefaultGrants& defaults : access_->descriptor().defaults) {
    std::string what = "default privileges on new " + std::string(NameOf(defaults.kind)) + " belonging to role " +
                       access_->NameOf(defaults.role);
    const SchemaDescriptor* const schema = access_->FindSchema(defaults.schema);
    if (schema != nullptr) what += " in schema " + schema->name;
    const DescriptorId home = schema != nullptr ? schema->database : defaults.schema;
    if (home && home != actor_.database) elsewhere[home] += defaults.role == role || HasGrantee(defaults.grants, role);
    else if (defaults.role == role) out.push_back("owner of " + what);
    else if (HasGrantee(defaults.grants, role)) out.push_back("privileges for " + what);
  }
  for (const auto& [id, count] : elsewhere) {
    const DatabaseDescriptor* const database = access_->FindDatabase(id);
    if (count == 0 || database == nullptr) continue;
    out.push_back(std::to_string(count) + (count == 1 ? " object" : " objects") + " in database " + database->name);
  }
  return out;
}

}  // namespace orrery::sql
