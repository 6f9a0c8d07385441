#include "sql/session/session_roles.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/fenced_database.h"
#include "orrery/sql/catalog/past_catalog.h"
#include "orrery/sql/catalog/placement_options.h"
#include "orrery/sql/catalog/regional_tables.h"
#include "orrery/sql/catalog/superuser_settings.h"
#include "orrery/sql/catalog/team_settings.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/settings.h"
#include "sql/session/teams/team_parameters.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {

namespace {

Settings::Identity IdentityOf(const RoleDescriptor& role) {
  return {.role = role.id, .name = role.name, .is_superuser = role.superuser};
}

}  // namespace

// Later ones win: of everybody, of the database, of the role, of the role in the database.
void SessionRoles::Enter(RoleId role, AccessPtr access) {
  login_ = role;
  state_.access = std::move(access);
  const RoleDescriptor& descriptor = *state_.access->Find(role);
  state_.shared.teams->Adopt(*state_.access);
  if (!state_.is_node) state_.team.Join(descriptor, state_.slot->database());
  state_.settings.SetIdentity("session_authorization", IdentityOf(descriptor), SettingScope::kDefault);
  transaction_.AdoptFence(*state_.access);
  const AccessPtr held = state_.access;  // a setting may look at newer ones
  AdoptSettings(held->cluster().settings);
  const DescriptorId database = state_.slot->database();
  if (const DatabaseDescriptor* const found = held->FindDatabase(database)) {
    if (!found->locale.empty()) AdoptSettings({"lc_collate=" + found->locale, "lc_ctype=" + found->locale});
    AdoptSettings(found->settings);
    if (found->dialect != Dialect::k15) state_.settings.SetDialect(found->dialect);
  }
  AdoptSettings(descriptor.settings);
  AdoptSettings(SettingsIn(descriptor, database));
  if (const DatabaseDescriptor* const found = held->FindDatabase(database); found != nullptr && IsFenced(*found))
    AdoptSettings({"default_transaction_read_only=on"});  // whatever the role's default is
}

// What no longer fits (a role that was dropped since) keeps nobody out.
void SessionRoles::AdoptSettings(const std::vector<std::string>& settings) {
  for (const std::string& setting : settings) {
    const size_t equals = setting.find('=');
    const std::string name = ToLower(std::string_view(setting).substr(0, equals));
    const std::string value = setting.substr(equals + 1);
    if (name == "role")
      IgnoreError(Set(name, value, SettingScope::kDefault), "an outdated setting must not prevent the login");
    else if (!IsIdentity(name))
      IgnoreError(state_.settings.SetDefault(name, value), "an outdated setting must not prevent the login");
  }
}

RoleId SessionRoles::acting() const { return state_.settings.hot().acting_role; }
RoleId SessionRoles::session_role() const { return state_.settings.hot().session_role; }

StatusOr<const Access*> SessionRoles::Find() {
  const auto& own = transaction_.catalog;
  if (own && own->has_changes()) {
    ASSIGN_OR_RETURN(state_.access, own->FindAccess(state_.context));
    transaction_.AdoptFence(*state_.access);
  } else if (transaction_.is_cut_off()) {
    // If this fails, so does every lookup of a table, but SET must still work.
    const auto last = ReadLastKnownAccess(state_.context, state_.shared.services.database, transaction_.last_known,
                                          state_.slot->database(), state_.access);
    if (last.ok()) state_.access = *last;
  } else if (!state_.access || !state_.shared.services.catalog.IsCurrent(*state_.access)) {
    ASSIGN_OR_RETURN(state_.access,
                     state_.shared.services.catalog.FindAccessIn(state_.context, state_.slot->database()));
    state_.shared.teams->Adopt(*state_.access);
    if (const RoleDescriptor* const login = state_.access->Find(login_)) state_.team.Adopt(*login);
    transaction_.AdoptFence(*state_.access);
  }
  return state_.access.get();
}

const AccessPtr& SessionRoles::known() {
  if (std::exchange(may_be_void_, false)) IgnoreError(Find(), "the privilege check of each statement reports it");
  return state_.access;
}

std::string_view SessionRoles::NameOf(RoleId role) {
  IgnoreError(Find(), "the privilege check of each statement reports it");
  if (const RoleDescriptor* const found = state_.access ? state_.access->Find(role) : nullptr) return found->name;
  unknown_name_ = "unknown (OID=" + std::to_string(role) + ")";
  return unknown_name_;
}

Status SessionRoles::CheckMayChangeIdentity(std::string_view setting) const {
  if (state_.settings.IsRestricted() || state_.settings.has_definer()) {
    return {Code::kPermissionDenied, "42501",
            "cannot set parameter \"" + std::string(setting) + "\" within " +
                (state_.settings.has_definer() ? "security-definer function" : "security-restricted operation")};
  }
  return OkStatus();
}

Status SessionRoles::Set(std::string_view setting, std::string_view role, SettingScope scope) {
  RETURN_IF_ERROR(CheckMayChangeIdentity(setting));
  if (setting == "role" && role == "none") {
    state_.settings.SetIdentity("role", {.role = 0, .name = "none"}, scope);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const Access* const access, Find());
  const std::string quoted = "\"" + std::string(role) + "\"";
  const RoleDescriptor* const found = access->Find(role);
  if (found == nullptr) return {Code::kNotFound, "22023", "role " + quoted + " does not exist"};
  const bool changes_session = setting != "role";
  const bool may = changes_session ? found->id == login_ || access->IsSuperuser(login_)
                                   : access->IsMember(session_role(), found->id);
  if (!may) {
    return {Code::kPermissionDenied, "42501",
            "permission denied to set " + std::string(changes_session ? "session authorization " : "role ") + quoted};
  }
  state_.settings.SetIdentity(setting, IdentityOf(*found), scope);
  return OkStatus();
}

Status CheckMaySignal(const Access& access, const SessionSignal& signal, RoleId other) {
  constexpr RoleId kSignalsBackends = 4200;  // pg_signal_backend
  const RoleId role = signal.role;
  const bool ends = signal.kind == SessionSignal::Kind::kEnd;
  if (access.IsSuperuser(role)) return OkStatus();
  if (access.IsSuperuser(other)) {
    return {
        Code::kPermissionDenied, "42501",
        ends ? "must be a superuser to terminate superuser process" : "must be a superuser to cancel superuser query"};
  }
  if (access.Inherits(role, other) || access.Inherits(role, kSignalsBackends)) return OkStatus();
  return {Code::kPermissionDenied, "42501",
          "must be a member of the role whose " +
              std::string(ends ? "process is being terminated" : "query is being canceled") +
              " or member of pg_signal_backend"};
}

Status SessionRoles::CheckMaySet(std::string_view name) const {
  if (state_.IsSuperuser() || !IsSuperuserSetting(ToLower(name))) return OkStatus();
  return {Code::kPermissionDenied, "42501", "permission denied to set parameter \"" + std::string(name) + "\""};
}

StatusOr<RoleStatementPtr> SessionRoles::Complete(const RoleStatementPtr& statement) const {
  RoleStatement out = *statement;
  out.session_role = session_role();
  if (auto* const setting = std::get_if<AlterRoleSetting>(&out.action); setting && !setting->name.empty()) {
    RETURN_IF_ERROR(CheckMaySet(setting->name));
    if (setting->from_current) setting->value = state_.settings.Get(ToLower(setting->name));
    if (setting->from_current && !setting->value)
      return Status(Code::kNotFound, "42704", "unrecognized configuration parameter \"" + setting->name + "\"");
    if (setting->value && !setting->role && !setting->database.empty() && IsPlacementSetting(ToLower(setting->name))) {
      RETURN_IF_ERROR(CheckPlacementValue(ToLower(setting->name), *setting->value));
    } else if (!setting->role && !setting->database.empty() && ToLower(setting->name) == kDialectSetting) {
      if (setting->value) RETURN_IF_ERROR(state_.settings.Check(setting->name, *setting->value));
    } else if (!setting->role && !setting->database.empty() && ToLower(setting->name) == kPartitionRegionsSetting) {
      if (setting->value) RETURN_IF_ERROR(ReadRegions(*setting->value).status());
    } else if (setting->value && IsTeamSetting(ToLower(setting->name))) {
      ASSIGN_OR_RETURN(setting->value, CheckTeamSetting(*setting));
    } else if (setting->value) {
      RETURN_IF_ERROR(state_.settings.CheckStored(setting->name, *setting->value));
    }
    if (setting->value) state_.NoteIfIgnored(setting->name, *setting->value);
    setting->name = Settings::DisplayName(setting->name);
  }
  auto* const create = std::get_if<CreateRole>(&out.action);
  auto* const alter = std::get_if<AlterRole>(&out.action);
  if (create != nullptr) {
    create->self_grant =
        ReadSelfGrant(state_.settings.Get("createrole_self_grant").value_or("")).value_or(MembershipOptions());
  }
  RoleOptions* const options = create ? &create->options : alter ? &alter->options : nullptr;
  if (options != nullptr && options->valid_until) {
    const Type type{oid::kTimestamptz, -1};
    ASSIGN_OR_RETURN(const Datum until, ParseText(type, *options->valid_until, state_.eval.format));
    constexpr int64_t kInfinity = INT64_MAX;
    if (until.as_int() != kInfinity) options->valid_until_us = until.as_int();
  }
  return std::make_shared<const RoleStatement>(std::move(out));
}

}  // namespace orrery::sql
