#include "sql/session/routines/large_object_calls.h"

#include <algorithm>

#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/session/transaction/as_of.h"

namespace orrery::sql {
namespace {

Status CheckSeekTarget(int64_t position) {
  if (position >= 0 && position <= LargeObjectStore::kBytesMax) return OkStatus();
  return {Code::kInvalidArgument, "22023", "invalid large object seek target: " + std::to_string(position)};
}

AclItem& ItemOfGrantee(LargeObjectStore::Metadata& metadata, RoleId role) {
  const auto found = std::ranges::find(metadata.acl, role, &AclItem::grantee);
  return found != metadata.acl.end() ? *found : metadata.acl.emplace_back(AclItem{role, metadata.owner});
}

Privileges LargeObjectPrivileges(const Access& access, RoleId role, const LargeObjectStore::Metadata& metadata) {
  Privileges held = 0;
  for (const AclItem& item : metadata.acl)
    if (item.grantee == kEverybody || access.Inherits(role, item.grantee)) held |= item.privileges;
  return held;
}

void GiveLargeObject(LargeObjectStore::Metadata& metadata, RoleId role) {
  const RoleId former = std::exchange(metadata.owner, role);
  for (const AclItem& item : std::exchange(metadata.acl, {}))
    ItemOfGrantee(metadata, item.grantee == former ? role : item.grantee).privileges |= item.privileges;
}

}  // namespace

Status LargeObjectCalls::CheckPrivileges(Oid object, Privileges wanted, RowLock lock) {
  ASSIGN_OR_RETURN(const LargeObjectStore::Metadata metadata, store_.Find(object, lock));
  const AccessPtr access = parts_.roles.known();
  const RoleId role = parts_.roles.acting();
  if (access->IsSuperuser(role)) return OkStatus();
  const auto permits = [&](const LargeObjectStore::Metadata& version) {
    return (wanted & ~LargeObjectPrivileges(*access, role, version)) == 0;
  };
  bool is_permitted = permits(metadata);
  // A read of the past needs the present privileges as well. Only its owner can read an object that has been removed.
  if (is_permitted && !parts_.transaction.read_at.IsZero() && !parts_.transaction.is_cut_off()) {
    const AsOfScope present(parts_.state, parts_.transaction, parts_.state.shared.services.database.Now());
    const StatusOr<LargeObjectStore::Metadata> latest = store_.Find(object, RowLock::kNone);
    if (latest.status().code() != Code::kNotFound) RETURN_IF_ERROR(latest.status());
    is_permitted = latest.ok() ? permits(*latest) : IsOwner(*access, role, metadata.owner);
  }
  return is_permitted ? OkStatus() : PermissionDenied("large object", std::to_string(object));
}

StatusOr<LargeObjectStore::Metadata> LargeObjectCalls::LockOwned(Oid object) {
  ASSIGN_OR_RETURN(LargeObjectStore::Metadata metadata, store_.Find(object, RowLock::kUpdate));
  if (IsOwner(*parts_.roles.known(), parts_.roles.acting(), metadata.owner)) return metadata;
  return NotOwner("large object", std::to_string(object));
}

StatusOr<Datum> LargeObjectCalls::Call(LargeObjectCall call, std::span<const Datum> args) {
  const auto object = Oid(args[0].as_int());
  switch (call) {
    case LargeObjectCall::kCreate:
    case LargeObjectCall::kCreateAny: {
      ASSIGN_OR_RETURN(const Oid created,
                       store_.Create(call == LargeObjectCall::kCreate ? object : 0, parts_.roles.acting()));
      if (args.size() > 1) RETURN_IF_ERROR(store_.Write(created, 0, args[1].as_bytes()));
      return Datum::Int(created);
    }
    case LargeObjectCall::kUnlink:
      RETURN_IF_ERROR(LockOwned(object).status());
      RETURN_IF_ERROR(store_.Remove(object));
      for (OpenLargeObject& open : parts_.transaction.large_objects)
        if (open.object == object) open = {};
      return Datum::Int(1);
    case LargeObjectCall::kGet: {
      LargeObjectStore::Extent extent{0, LargeObjectStore::kBytesMax};
      if (args.size() > 1) extent = {args[1].as_int(), args[2].as_int()};
      if (extent.length < 0) return Status(Code::kInvalidArgument, "22023", "requested length cannot be negative");
      RETURN_IF_ERROR(CheckPrivileges(object, privilege::kSelect, RowLock::kNone));
      RETURN_IF_ERROR(CheckSeekTarget(extent.offset));
      ASSIGN_OR_RETURN(const std::string bytes, store_.Read(object, extent));
      return Datum::Bytes(bytes);
    }
    case LargeObjectCall::kPut:
      RETURN_IF_ERROR(CheckPrivileges(object, privilege::kSelect | privilege::kUpdate, RowLock::kUpdate));
      RETURN_IF_ERROR(CheckSeekTarget(args[1].as_int()));
      RETURN_IF_ERROR(store_.Write(object, args[1].as_int(), args[2].as_bytes()));
      return Datum::Bytes("");
    case LargeObjectCall::kOpen: return Open(object, args[1].as_int());
    default: return CallOnDescriptor(call, args);
  }
}

StatusOr<Datum> LargeObjectCalls::Open(Oid object, int64_t mode) {
  constexpr int64_t kWriteMode = 0x20000;
  constexpr int64_t kReadMode = 0x40000;
  constexpr size_t kDescriptorsMax = 100'000;
  if ((mode & (kWriteMode | kReadMode)) == 0)
    return Status(Code::kInvalidArgument, "22023", "invalid flags for opening a large object: " + std::to_string(mode));
  const bool writes = (mode & kWriteMode) != 0;
  RETURN_IF_ERROR(CheckPrivileges(object, privilege::kSelect | (writes ? privilege::kUpdate : 0), RowLock::kNone));
  std::vector<OpenLargeObject>& all = parts_.transaction.large_objects;
  const auto number = size_t(std::ranges::find(all, Oid{0}, &OpenLargeObject::object) - all.begin());
  if (number == kDescriptorsMax) return Status(Code::kResourceExhausted, "54000", "too many open large objects");
  all.resize(std::max(all.size(), number + 1));
  all[number] = {.object = object, .writes = writes, .savepoint_count = parts_.transaction.savepoint_count};
  return Datum::Int(int64_t(number));
}

Status LargeObjectCalls::Seek(OpenLargeObject& open, std::span<const Datum> args) {
  const int64_t whence = args[2].as_int();
  if (whence < SEEK_SET || whence > SEEK_END)
    return {Code::kInvalidArgument, "22023", "invalid whence setting: " + std::to_string(whence)};
  ASSIGN_OR_RETURN(const int64_t base, whence == SEEK_END   ? store_.Size(open.object)
                                       : whence == SEEK_CUR ? open.position
                                                            : 0);
  const auto target = int64_t(uint64_t(base) + uint64_t(args[1].as_int()));
  RETURN_IF_ERROR(CheckSeekTarget(target));
  open.position = target;
  return OkStatus();
}

StatusOr<Datum> LargeObjectCalls::CallOnDescriptor(LargeObjectCall call, std::span<const Datum> args) {
  using enum LargeObjectCall;
  std::vector<OpenLargeObject>& all = parts_.transaction.large_objects;
  const auto number = size_t(args[0].as_int());
  const std::string shown = std::to_string(args[0].as_int());
  if (number >= all.size() || all[number].object == 0)
    return Status(Code::kNotFound, "42704", "invalid large-object descriptor: " + shown);
  OpenLargeObject open = all[number];
  Datum result = Datum::Int(0);
  if (call == kWrite || call == kTruncate) {
    if (!open.writes)
      return Status(Code::kFailedPrecondition, "55000",
                    "large object descriptor " + shown + " was not opened for writing");
    RETURN_IF_ERROR(store_.Find(open.object, RowLock::kUpdate).status());
    RETURN_IF_ERROR(call == kWrite ? store_.Write(open.object, open.position, args[1].as_bytes())
                                   : store_.Truncate(open.object, args[1].as_int()));
    if (call == kWrite) result = Datum::Int(std::ssize(args[1].as_bytes()));
    open.position += result.as_int();
  } else if (call == kRead) {
    ASSIGN_OR_RETURN(const std::string bytes,
                     store_.Read(open.object, {open.position, std::max<int64_t>(args[1].as_int(), 0)}));
    // An object that another transaction has removed must not look as if it ended here.
    if (std::ssize(bytes) < args[1].as_int()) RETURN_IF_ERROR(store_.Find(open.object, RowLock::kNone).status());
    open.position += std::ssize(bytes);
    result = Datum::Bytes(bytes);
  } else if (call == kClose) {
    open = {};
  } else {
    if (call == kSeek || call == kSeek64) RETURN_IF_ERROR(Seek(open, args));
    if ((call == kSeek || call == kTell) && open.position > INT32_MAX)
      return Status(Code::kOutOfRange, "22003",
                    std::string(call == kSeek ? "lo_lseek" : "lo_tell") +
                        " result out of range for large-object descriptor " + shown);
    result = Datum::Int(open.position);
  }
  all[number] = open;
  return result;
}

StatusOr<RoleId> LargeObjectCalls::FindRole(const ParsedRoleName& name) const {
  if (name.kind == ParsedRoleName::Kind::kPublic) return kEverybody;
  if (name.kind == ParsedRoleName::Kind::kCurrentUser) return parts_.roles.acting();
  if (name.kind == ParsedRoleName::Kind::kSessionUser) return parts_.roles.session_role();
  if (const RoleDescriptor* const role = parts_.roles.known()->Find(name.name)) return role->id;
  return Status(Code::kNotFound, "42704", "role \"" + name.name + "\" does not exist");
}

// Only the owner has grant options. A role with any other privilege gets a warning instead of an error.
StatusOr<bool> LargeObjectCalls::MayGrant(Oid object, AlterLargeObjects::Kind kind) {
  ASSIGN_OR_RETURN(const LargeObjectStore::Metadata metadata, store_.Find(object, RowLock::kNone));
  const AccessPtr access = parts_.roles.known();
  if (IsOwner(*access, parts_.roles.acting(), metadata.owner)) return true;
  const std::string name = "large object " + std::to_string(object);
  if (LargeObjectPrivileges(*access, parts_.roles.acting(), metadata) == 0)
    return PermissionDenied("large object", name);  // PostgreSQL repeats the words too
  if (kind == AlterLargeObjects::Kind::kGrant)
    parts_.state.NoteWarning("01007", "no privileges were granted for \"" + name + "\"");
  else parts_.state.NoteWarning("01006", "no privileges could be revoked for \"" + name + "\"");
  return false;
}

Status LargeObjectCalls::Alter(const AlterLargeObjects& change) {
  using enum AlterLargeObjects::Kind;
  const Privileges privileges = (change.select ? privilege::kSelect : 0) | (change.update ? privilege::kUpdate : 0);
  for (const Oid object : change.objects) {
    ASSIGN_OR_RETURN(const bool proceeds, change.kind == kOwner ? StatusOr<bool>(true) : MayGrant(object, change.kind));
    if (!proceeds) continue;
    ASSIGN_OR_RETURN(LargeObjectStore::Metadata metadata, LockOwned(object));
    for (const ParsedRoleName& name : change.roles) {
      ASSIGN_OR_RETURN(const RoleId role, FindRole(name));
      if (change.kind == kGrant) ItemOfGrantee(metadata, role).privileges |= privileges;
      if (change.kind == kRevoke) ItemOfGrantee(metadata, role).privileges &= ~privileges;
      if (change.kind != kOwner) continue;
      if (role == kEverybody) return {Code::kNotFound, "42704", "role \"public\" does not exist"};
      if (!parts_.roles.known()->IsMember(parts_.roles.acting(), role))
        return {Code::kPermissionDenied, "42501",
                "must be member of role \"" + parts_.roles.known()->NameOf(role) + "\""};
      GiveLargeObject(metadata, role);
    }
    std::erase_if(metadata.acl, [](const AclItem& item) { return item.privileges == 0; });
    RETURN_IF_ERROR(store_.SetMetadata(object, metadata));
  }
  return OkStatus();
}

}  // namespace orrery::sql
