#include "sql/session/session_names.h"

#include <cstdint>
#include <string>
#include <utility>

#include "orrery/base/hash.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/parser/parser.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/settings.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {

namespace {

// Plans refer to these without a lease.
uint64_t HashOfExtensionsAndCollations(const Access& access) {
  std::string names;
  for (const ExtensionDescriptor& extension : access.descriptor().extensions)
    names += std::to_string(extension.id) + ":" + ToString(extension.schema) + ",";
  for (const CollationDescriptor& collation : access.descriptor().collations)
    names += ToString(collation.id) + ":" + ToString(collation.schema) + ":" + collation.name + ",";
  return names.empty() ? 0 : Hash64(names);
}

}  // namespace

SessionNames::SessionNames(SessionState& state, CurrentTransaction& transaction, SessionRoles& roles)
    : state_(state), transaction_(transaction), roles_(roles) {
  state.temporary = &temporary_;
}

bool SessionNames::IsCurrent(const std::string& plan_key) const {
  const auto& catalog = transaction_.catalog;
  return catalog && catalog->has_changes() ? plan_key == KeyOfPlan() : plan_key == key_;
}

std::string SessionNames::KeyOfPlan() const {
  const SessionTransaction& transaction = transaction_;
  if (!transaction.catalog || !transaction.catalog->has_changes()) return key_;
  return key_ + ";" + std::to_string(transaction.catalog->change_count()) + "@" + std::to_string(epoch_);
}

Status SessionNames::Refresh() {
  const auto found = roles_.Find();
  const AccessPtr& known = roles_.known();
  if (found.ok() && seen_ != known && known->DialectOf(database_) != state_.settings.hot().format.dialect) {
    state_.settings.SetDialect(known->DialectOf(database_));
    state_.AdoptFormat();
  }
  const uint64_t changes = state_.settings.hot().changes;
  const bool is_same = seen_ == known && seen_changes_ == changes && seen_temporary_id_ == temporary_.id &&
                       seen_temporary_ == temporary_.relations;
  if (found.ok() && is_same) return OkStatus();
  seen_ = nullptr;
  const Status status = found.ok() ? Read(*known) : found.status();
  if (!status.ok()) {
    plan_settings_ = "?";  // of no plan
    return status;
  }
  seen_ = known;
  seen_changes_ = changes;
  seen_temporary_id_ = temporary_.id;
  seen_temporary_ = temporary_.relations;
  return OkStatus();
}

Status SessionNames::Read(const Access& access) {
  collation_ = access.CollationOf(database_);
  if (access.FindDatabase(database_) == nullptr)
    return {Code::kNotFound, "3D000", "database \"" + state_.database + "\" does not exist"};
  const Settings::Hot& hot = state_.settings.hot();
  key_ = std::to_string(database_.value()) + ":" + std::to_string(access.HashOfSchemas(database_));
  if (hot.format.dialect != Dialect::k15) key_ += "/" + std::string(DialectName(hot.format.dialect));
  current_schema_.clear();
  for (const std::string& name : hot.search_path) {
    if (name == "pg_temp" || name == temporary_.name) {
      key_ += ",t";
      if (current_schema_.empty()) current_schema_ = temporary_.name;
      continue;
    }
    const SchemaDescriptor* const schema = access.FindSchema(database_, name);
    if (schema == nullptr) continue;
    const bool may_use = hot.acting_role == kRoleOid ||
                         (SchemaPrivileges(access, hot.acting_role, schema->schema).held & privilege::kUsage) != 0;
    if (!may_use) continue;
    key_ += "," + std::to_string(schema->schema.value());
    if (current_schema_.empty()) current_schema_ = name;
  }
  // They hide other relations, and a plan that uses them is of no use to another session.
  if (!temporary_.relations.empty()) key_ += ";" + ToString(temporary_.id);
  for (const std::string& name : temporary_.relations) key_ += "," + QuoteIdentifier(name);
  key_ += ";" + std::to_string(HashOfExtensionsAndCollations(access));
  if (const auto& routines = access.descriptor().routines)
    key_ += ";" + std::to_string(routines->Fingerprint(database_));
  plan_settings_ = key_ + '\0' + hot.plan_key;
  return OkStatus();
}

}  // namespace orrery::sql
