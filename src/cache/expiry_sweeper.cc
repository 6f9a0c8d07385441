#include "cache/expiry_sweeper.h"

#include <utility>

#include "cache/key_place.h"
#include "orrery/cache/namespace_sql.h"
#include "orrery/sql/catalog/fenced_database.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/session/local_sql.h"

namespace orrery::cache {
namespace {

constexpr Duration kPageInterval = 1s;
constexpr Duration kWalkInterval = 60s;
constexpr std::string_view kSweptRows = "1000";
// A node whose clock is behind may serve it for that long.
constexpr std::string_view kHasExpired = "expires_at < now() - interval '5 seconds'";

}  // namespace

void ExpirySweeper::Run(const runtime::Context& context) {
  while (context.runtime().scheduler().SleepFor(context, kWalkInterval).ok()) Sweep(context);
}

void ExpirySweeper::Sweep(const runtime::Context& context) {
  for (number_ = 0; number_ < kNumberedDatabases; ++number_) {
    const auto table = FindNamespace(context, state_, directory_, number_);
    if (!table.ok() || (*table)->is_absent || state_.services.catalog.is_standby()) continue;
    const Status status = Walk(context, **table);
    if (!status.ok() && !context.cancelled() && state_.services.log_failed_sweep)
      state_.services.log_failed_sweep((*table)->from, status);
  }
}

// The table's triggers, rules and policies are its owner's code, so the session has no other privileges.
Status ExpirySweeper::Walk(const runtime::Context& context, const TableShape& table) {
  ASSIGN_OR_RETURN(const sql::AccessPtr access, state_.services.catalog.FindAccessIn(context, sql::kDatabaseId));
  const sql::DatabaseDescriptor* const database = access->FindDatabase(table.database);
  if (database != nullptr && sql::IsFenced(*database)) return OkStatus();
  owner_ = sql::OwnerOf(table.table->descriptor);
  last_.reset();
  const sql::NodeSession wanted{.role = owner_, .database = table.database, .purpose = "key expiry"};
  ASSIGN_OR_RETURN(auto session, state_.services.sessions.Open(context, sql::NodeSessionStart(wanted)));
  sql::MemoryAccount memory(sql::MemoryPool::kUnlimited, &state_.services.memory);
  SqlLink link(std::move(session), memory);
  RETURN_IF_ERROR(link.Say(context, "SET statement_timeout = '10min'"));  // the other namespaces wait for this one
  while (true) {
    ASSIGN_OR_RETURN(const bool at_end, Step(context, link));
    if (at_end) return OkStatus();
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kPageInterval));
  }
}

Status ExpirySweeper::CheckOwner(const TableShape& table) const {
  if (sql::IsOwner(directory_.access(), sql::OwnerOf(table.table->descriptor), owner_)) return OkStatus();
  return {Code::kPermissionDenied, "42501", "table " + table.from + " does not belong to the owner of the namespace"};
}

StatusOr<bool> ExpirySweeper::Step(const runtime::Context& context, SqlLink& link) {
  ASSIGN_OR_RETURN(const TableShapePtr shape, FindNamespace(context, state_, directory_, number_));
  if (shape->is_absent) return true;
  RETURN_IF_ERROR(CheckOwner(*shape));
  const std::string& table = shape->from;
  const Parameter parameters[] = {{last_ ? std::string_view(*last_) : "", true}, {kSweptRows}};
  const std::string page = "SELECT max(key), count(*), count(*) FILTER (WHERE " + std::string(kHasExpired) +
                           ") FROM (SELECT key, expires_at FROM " + table +
                           " WHERE key > $1 ORDER BY key LIMIT $2) AS page";
  ASSIGN_OR_RETURN(const Rows* const rows, link.Run(context, page, parameters));
  const auto last = rows->at(0, 0);
  if (!last) return true;
  const std::string to(*last);
  const bool is_last = rows->at(0, 1) != kSweptRows;
  if (rows->at(0, 2) != "0") RETURN_IF_ERROR(Remove(context, link, *shape, {parameters[0], {to, true}}));
  last_ = to;
  return is_last;
}

Status ExpirySweeper::Remove(const runtime::Context& context, SqlLink& link, const TableShape& table,
                             const std::array<Parameter, 2>& span) {
  const std::string ended = " FROM " + table.from + " WHERE key > $1 AND key <= $2 AND " + std::string(kHasExpired);
  if (table.has_types) {
    ASSIGN_OR_RETURN(const TableShapePtr items,
                     directory_.Find(context, table.database, table.schema, ItemsName(table.name), ""));
    RETURN_IF_ERROR(CheckOwner(*items));
  }
  uint64_t removed = 0;
  RETURN_IF_ERROR(link.InTransaction(context, SqlLink::Mode::kWrite, [&]() -> Status {
    if (table.has_types) {
      const std::string elements =
          "DELETE FROM " + table.items + " WHERE key IN (SELECT key" + ended + " AND type IS NOT NULL)";
      RETURN_IF_ERROR(link.Run(context, elements, span).status());
    }
    ASSIGN_OR_RETURN(const Rows* const rows, link.Run(context, "DELETE" + ended, span));
    removed = rows->affected();
    return OkStatus();
  }));
  state_.expired.Add(removed);
  return OkStatus();
}

}  // namespace orrery::cache
