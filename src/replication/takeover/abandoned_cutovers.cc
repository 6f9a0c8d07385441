#include "orrery/replication/abandoned_cutovers.h"

#include <algorithm>

#include "orrery/replication/database_fence.h"
#include "orrery/replication/subscription_state.h"
#include "orrery/sql/session/local_sql.h"

namespace orrery::replication {
namespace {

// A restored or copied subscription has no slot, and must leave the source alone.
const sql::SubscriptionDescriptor* FindWayToSource(const sql::Access& access, DescriptorId database,
                                                   const std::string& name) {
  for (const sql::SubscriptionDescriptor& one : access.descriptor().subscriptions)
    if (one.database == database && one.name == name && !one.slot.empty()) return &one;
  return nullptr;
}

Status ReopenSource(const runtime::Context& context, const services::DataSources& sources,
                    const ConnectToServer& connect, const sql::SubscriptionDescriptor& subscription,
                    const std::string& owner) {
  ASSIGN_OR_RETURN(const auto ownership, sources.ownership(context, SubscriptionState{subscription.id}.name()));
  if (ownership != services::Ownership::kOwn) return FailedPreconditionError("the subscription is inherited");
  ASSIGN_OR_RETURN(const auto source, connect(context, {subscription.connection, "abandoned cutover"}));
  // With the claim, no late statement of either party can follow those of the other.
  ASSIGN_OR_RETURN(const std::string is_claimed, source->Value(context, ClaimMigrationQuery(kPauseClaim)));
  if (is_claimed != "t") return AbortedError("dbctl still has a session on the source");
  const DatabaseFence fence(context, *source);
  ASSIGN_OR_RETURN(const std::string present, fence.Owner());
  return present == owner ? fence.Open() : OkStatus();  // the source may have been cut over to another target since
}

// dbctl commits the switch in the session that holds the claim, so it cannot switch once this session has it.
Status UndoIfAbandoned(const runtime::Context& context, const services::DataSources& sources, sql::LocalSql local,
                       const ConnectToServer& connect, DescriptorId id, const std::string& migration) {
  ASSIGN_OR_RETURN(const std::string is_claimed, local.Print(ClaimMigrationQuery(migration)));
  if (!is_claimed.starts_with('t')) return OkStatus();
  ASSIGN_OR_RETURN(const sql::AccessPtr before, sources.catalog.FindAccess(context));
  if (before->FindDatabase(id) == nullptr) return OkStatus();
  const std::string alter = "ALTER DATABASE " + QuotedName(before->FindDatabase(id)->name);
  // A change of the database's record waits for a switch that is still committing, and refreshes this node's cache.
  RETURN_IF_ERROR(local.Run(alter + " SET dbctl.undoing = on"));
  RETURN_IF_ERROR(local.Run(alter + " RESET dbctl.undoing"));
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources.catalog.FindAccess(context));
  const sql::DatabaseDescriptor* const database = access->FindDatabase(id);
  const std::optional<CutoverPause> pause = database != nullptr ? FindCutoverPause(*database) : std::nullopt;
  if (!pause || pause->migration != migration) return OkStatus();
  std::string statements = alter + " RESET " + kPauseSetting;
  const auto has_switched = [&](const std::string& setting) {
    constexpr size_t kNameBytesMax = 53;  // as in dbctl
    return setting.starts_with("dbctl.migration_" + migration.substr(0, kNameBytesMax) + "=") &&
           (pause->is_of_source || setting.find(R"("state":"moved back")") != std::string::npos);
  };
  if (std::ranges::any_of(database->settings, has_switched)) {
    // An earlier dbctl has finished the cutover. After --back, only dbctl can reach the source.
    return pause->is_of_source ? local.Run(statements) : OkStatus();
  }
  if (pause->is_of_source) {
    const sql::SubscriptionDescriptor* const subscription = FindWayToSource(*access, id, migration);
    if (subscription == nullptr) return OkStatus();
    RETURN_IF_ERROR(ReopenSource(context, sources, connect, *subscription, pause->owner));
  } else {
    ASSIGN_OR_RETURN(const std::string is_own,
                     local.Print("SELECT obj_description(oid, 'pg_namespace') = " + QuotedText(pause->owner) +
                                 " FROM pg_namespace WHERE nspname = 'dbctl_fence'"));
    if (is_own.starts_with('t')) statements += "; " + alter + " RESET default_transaction_read_only";
  }
  RETURN_IF_ERROR(local.Run(statements));
  sources.log.Event("an abandoned cutover was undone", {{"migration", migration}});
  return OkStatus();
}

}  // namespace

std::optional<CutoverPause> FindCutoverPause(const sql::DatabaseDescriptor& target) {
  for (const bool is_of_source : {true, false}) {
    const std::string prefix = std::string(kPauseSetting) + (is_of_source ? "=source " : "=target ");
    for (const std::string& setting : target.settings)
      if (setting.starts_with(prefix))
        return CutoverPause{is_of_source, setting.substr(setting.rfind(' ') + 1), setting.substr(prefix.size())};
  }
  return std::nullopt;
}

Status UndoAbandonedCutovers(const runtime::Context& context, const services::DataSources& sources,
                             sql::SessionFactory& sessions, const ConnectToServer& connect) {
  if (!connect) return OkStatus();
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources.catalog.FindAccessIn(context, sql::kDatabaseId));
  Status failure;
  for (const sql::DatabaseDescriptor& database : access->databases()) {
    const std::optional<CutoverPause> pause = FindCutoverPause(database);
    if (!pause || access->cluster().is_standby) continue;
    const auto session =
        sessions.Open(context, sql::NodeSessionStart({.role = sql::kRoleOid,
                                                      .database = database.name,
                                                      .purpose = "abandoned cutover",
                                                      .settings = {{"default_transaction_read_only", "off"}}}));
    const Status status =
        session.ok() ? UndoIfAbandoned(context, sources, {context, **session}, connect, database.id, pause->migration)
                     : session.status();
    if (!status.ok()) failure = status;
  }
  return failure;
}

}  // namespace orrery::replication
