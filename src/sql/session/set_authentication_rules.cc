#include "sql/session/set_authentication_rules.h"

#include <algorithm>
#include <memory>

#include "orrery/sql/catalog/authentication_rules.h"
#include "orrery/sql/exec/kv_errors.h"

namespace orrery::sql {

Status SetAuthenticationRules(const runtime::Context& context, const SqlServices& services, std::string_view user,
                              std::string_view rules) {
  ASSIGN_OR_RETURN(const AccessPtr access, services.catalog.FindAccessIn(context, kDatabaseId));
  const RoleDescriptor* const role = access->Find(user);
  if (role == nullptr || !role->superuser) {
    return {Code::kPermissionDenied, "42501", "must be superuser to change the rules of authentication"};
  }
  RETURN_IF_ERROR(CheckAuthenticationRules(rules));
  // An older node would skip such a rule, and apply a later one.
  const bool is_upgraded = services.version == nullptr || services.version->IsActive(kv::Feature::kOrderedCounters);
  if (!is_upgraded && std::ranges::any_of(ParseAuthenticationRules(rules), &AuthenticationRule::uses_directory))
    return {Code::kFailedPrecondition, "55000", "the methods ldap and oidc require cluster version 26"};
  std::unique_ptr<CatalogTxn> change;
  const Status changed = services.database.RunTxn(context, "authentication", [&](kv::Txn& txn) {
    change = services.catalog.BeginTxn();
    change->SetTxn(&txn);
    return change->SetAuthenticationRules(context, rules);
  });
  if (changed.ok()) change->OnCommitted(context);
  else if (change) change->OnRolledBack();
  return ToSqlError(changed);
}

}  // namespace orrery::sql
