#include "sql/catalog/ddl/memberships.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "orrery/sql/catalog/privilege_rules.h"

namespace orrery::sql {
namespace {

using Inherit = Membership::Inherit;

Inherit InheritOption(bool inherits) { return inherits ? Inherit::kYes : Inherit::kNo; }

// The change of the members of one role.
class MemberList {
 public:
  MemberList(const Access& access, MembershipActor actor, const MembershipChange& change, DdlResult& result)
      : access_(access), actor_(actor), change_(change), result_(result) {
    for (const RoleDescriptor& member : access.roles()) {
      for (const Membership& grant : member.member_of) {
        if (grant.role != change.role) continue;
        entries_.push_back({member.id, grant});
        if (IsLater()) entries_.back().grant.grantor = access.GrantorOf(grant);
      }
    }
  }

  Status Apply() {
    RETURN_IF_ERROR(IsLater() ? CheckLaterRules() : CheckEarlierRules());
    if (!change_.revokes && change_.role == kDatabaseOwner)
      return InternalError(Named(change_.role) + " cannot have explicit members");
    ASSIGN_OR_RETURN(grantor_, IsLater() ? ChooseGrantor() : StatusOr<RoleId>(change_.grantor.value_or(actor_.role)));
    for (const RoleId member : change_.members) RETURN_IF_ERROR(change_.revokes ? Revoke(member) : Grant(member));
    return OkStatus();
  }

  std::vector<RoleDescriptor> Roles() const {
    std::vector<RoleDescriptor> roles = access_.roles();
    for (RoleDescriptor& role : roles) {
      std::erase_if(role.member_of, [&](const Membership& grant) { return grant.role == change_.role; });
      for (const Entry& entry : entries_)
        if (entry.member == role.id) role.member_of.push_back(entry.grant);
      std::ranges::stable_sort(role.member_of, {}, &Membership::role);
    }
    return roles;
  }

 private:
  struct Entry {
    RoleId member = 0;
    Membership grant;
    bool operator==(const Entry&) const = default;
  };

  bool IsLater() const { return actor_.dialect == Dialect::k17; }
  std::string Named(RoleId role) const { return "role \"" + access_.NameOf(role) + "\""; }
  static Status Denied(const std::string& message) { return {Code::kPermissionDenied, "42501", message}; }
  void Notice(const char* severity, const char* sqlstate, std::string message) {
    result_.notices.push_back({.severity = severity, .sqlstate = sqlstate, .message = std::move(message)});
  }
  // Under PostgreSQL 15, the statement concerns the grants of all grantors.
  bool Concerns(const Entry& entry, RoleId member) const {
    return entry.member == member && (!IsLater() || entry.grant.grantor == grantor_);
  }
  static bool HoldsAdmin(const std::vector<Entry>& entries, RoleId role) {
    return std::ranges::any_of(entries, [&](const Entry& entry) { return entry.member == role && entry.grant.admin; });
  }

  Status CheckEarlierRules() const {
    const RoleDescriptor* const actor = access_.Find(actor_.role);
    if (actor != nullptr && actor->superuser) return OkStatus();
    if (access_.IsSuperuser(change_.role)) return Denied("must be superuser to alter superusers");
    const RoleId grantor = change_.grantor.value_or(actor_.role);
    if ((actor == nullptr || !actor->create_role) && !access_.IsAdmin(grantor, change_.role))
      return Denied("must have admin option on " + Named(change_.role));
    return grantor == actor_.role ? OkStatus() : Denied("must be superuser to set grantor");
  }

  Status CheckLaterRules() const {
    if (access_.IsSuperuser(actor_.role)) return OkStatus();
    const std::string verb = change_.revokes ? "revoke" : "grant";
    const Status denied = Denied("permission denied to " + verb + " " + Named(change_.role));
    if (access_.IsSuperuser(change_.role)) {
      return denied.WithDetail("Only roles with the SUPERUSER attribute may " + verb +
                               " roles with the SUPERUSER attribute.");
    }
    const auto administers = [&](RoleId role) { return HoldsAdmin(entries_, role); };
    if (std::ranges::any_of(access_.InheritedBy(actor_.role), administers)) return OkStatus();
    return denied.WithDetail("Only roles with the ADMIN option on " + Named(change_.role) + " may " + verb +
                             " this role.");
  }

  // Precondition: CheckLaterRules has passed.
  StatusOr<RoleId> ChooseGrantor() const {
    if (!change_.grantor) {
      if (access_.IsSuperuser(actor_.role)) return RoleId{kRoleOid};
      if (HoldsAdmin(entries_, actor_.role)) return actor_.role;
      const std::vector<RoleId> inherited = access_.InheritedBy(actor_.role);
      return *std::ranges::find_if(inherited, [&](RoleId role) { return HoldsAdmin(entries_, role); });
    }
    const RoleId grantor = *change_.grantor;
    const Status denied = Denied((change_.revokes ? "permission denied to revoke privileges granted by "
                                                  : "permission denied to grant privileges as ") +
                                 Named(grantor));
    if (!access_.Inherits(actor_.role, grantor)) return denied;
    if (change_.revokes || grantor == kRoleOid || HoldsAdmin(entries_, grantor)) return grantor;
    return denied.WithDetail("The grantor must have the ADMIN option on " + Named(change_.role) + ".");
  }

  // Removes the grants whose grantor has lost the ADMIN option, recursively. Returns whether there were any.
  static bool RemoveDependents(std::vector<Entry>& entries) {
    const size_t count = entries.size();
    for (size_t before = 0; before != entries.size();) {
      before = entries.size();
      const std::vector<Entry> all = entries;
      std::erase_if(entries, [&](const Entry& entry) {
        return entry.grant.grantor != kRoleOid && !HoldsAdmin(all, entry.grant.grantor);
      });
    }
    return entries.size() != count;
  }

  Status CheckNoCycle(RoleId member) const {
    if (member == kDatabaseOwner) return InternalError(Named(member) + " cannot be a member of any role");
    if (access_.IsMemberByGrant(change_.role, member))
      return {Code::kInvalidArgument, "0LP01", Named(change_.role) + " is a member of " + Named(member)};
    if (!IsLater() || change_.options.admin != true || grantor_ == kRoleOid) return OkStatus();
    std::vector<Entry> others = entries_;
    std::erase_if(others, [&](const Entry& entry) { return entry.member == member; });
    RemoveDependents(others);
    if (member != kRoleOid && HoldsAdmin(others, grantor_)) return OkStatus();
    return {Code::kInvalidArgument, "0LP01", "ADMIN option cannot be granted back to your own grantor"};
  }

  void SetOptions(Membership& grant) const {
    grant.admin = change_.options.admin.value_or(grant.admin);
    if (change_.options.inherit) grant.inherit = InheritOption(*change_.options.inherit);
    if (change_.options.set) grant.no_set = !*change_.options.set;
  }

  Status Grant(RoleId member) {
    RETURN_IF_ERROR(CheckNoCycle(member));
    const std::vector<Entry> before = entries_;
    const bool is_plain = !IsLater() && !change_.options.inherit && !change_.options.set;
    bool is_found = false;
    for (Entry& entry : entries_) {
      if (!Concerns(entry, member)) continue;
      is_found = true;
      if (!IsLater() && change_.options.admin == true && !entry.grant.admin) entry.grant.grantor = grantor_;
      if (is_plain) entry.grant = {change_.role, entry.grant.grantor, entry.grant.admin};
      SetOptions(entry.grant);
    }
    if (!is_found) {
      Membership grant{.role = change_.role, .grantor = grantor_};
      if (IsLater()) grant.inherit = InheritOption(!access_.Find(member)->no_inherit);
      SetOptions(grant);
      entries_.push_back({member, grant});
    } else if (entries_ == before) {
      Notice("NOTICE", "00000",
             Named(member) + (IsLater() ? " has already been granted membership in " + Named(change_.role) + " by " +
                                              Named(grantor_)
                                        : " is already a member of " + Named(change_.role)));
    }
    return OkStatus();
  }

  Status Revoke(RoleId member) {
    const auto concerns = [&](const Entry& entry) { return Concerns(entry, member); };
    if (std::ranges::none_of(entries_, concerns)) {
      Notice("WARNING", "01000",
             Named(member) +
                 (IsLater() ? " has not been granted membership in " + Named(change_.role) + " by " + Named(grantor_)
                            : " is not a member of " + Named(change_.role)));
      return OkStatus();
    }
    if (!change_.options.admin && !change_.options.inherit && !change_.options.set) std::erase_if(entries_, concerns);
    for (Entry& entry : entries_)
      if (concerns(entry)) SetOptions(entry.grant);
    if (!IsLater() || !RemoveDependents(entries_) || change_.cascade) return OkStatus();
    return Status(Code::kFailedPrecondition, "2BP01", "dependent privileges exist")
        .WithHint("Use CASCADE to revoke them too.");
  }

  const Access& access_;
  const MembershipActor actor_;
  const MembershipChange& change_;
  DdlResult& result_;
  RoleId grantor_ = 0;
  std::vector<Entry> entries_;
};

}  // namespace

StatusOr<AccessPtr> ChangeMemberships(const AccessPtr& access, MembershipActor actor, const MembershipChange& change,
                                      DdlResult& result) {
  if (change.members.empty()) return access;
  MemberList list(*access, actor, change, result);
  RETURN_IF_ERROR(list.Apply());
  return access->WithCluster(access->cluster(), list.Roles());
}

void SetInheritAttribute(RoleDescriptor& role, bool inherits, Dialect dialect) {
  for (Membership& grant : role.member_of) {
    if (dialect == Dialect::k17) grant.inherit = InheritOption(role.InheritsBy(grant));
    else if (grant.inherit == Inherit::kYes && !inherits) grant.inherit = Inherit::kAsMember;
  }
  role.no_inherit = !inherits;
}

std::vector<std::string> DescribeGrantsBy(const Access& access, RoleId grantor) {
  std::vector<std::string> lines;
  for (const RoleDescriptor& member : access.roles()) {
    for (const Membership& grant : member.member_of) {
      if (member.id != grantor && access.GrantorOf(grant) == grantor)
        lines.push_back("privileges for membership of role " + member.name + " in role " + access.NameOf(grant.role));
    }
  }
  return lines;
}

AccessPtr WithoutGrantsBy(const AccessPtr& access, RoleId grantor) {
  std::vector<RoleDescriptor> roles = access->roles();
  for (RoleDescriptor& member : roles)
    std::erase_if(member.member_of, [&](const Membership& grant) { return access->GrantorOf(grant) == grantor; });
  return access->WithCluster(access->cluster(), std::move(roles));
}

bool HasLaterMemberships(const Access& access) {
  return std::ranges::any_of(access.roles(), [](const RoleDescriptor& member) {
    return std::ranges::any_of(member.member_of, [&](const Membership& grant) {
      return grant.no_set || grant.inherit != Inherit::kAsMember || IsLaterRole(grant.role) || IsLaterRole(member.id);
    });
  });
}

}  // namespace orrery::sql
