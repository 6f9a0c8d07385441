#include "cache/expiry_sweeper.h"

#include <utility>

#include "cache/key_place.h"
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
  runtime::Scheduler& scheduler = context.runtime().scheduler();
  for (number_ = 0; number_ < kNumberedDatabases; ++number_) {
    const auto table = FindNamespace(context, state_, directory_, number_);
    if (!table.ok() || (*table)->is_absent) continue;
    auto session = state_.services.sessions.Open(context, sql::NodeSessionStart(state_.options.database));
    if (!session.ok()) continue;
    sql::MemoryAccount memory(sql::MemoryPool::kUnlimited, &state_.services.memory);
    SqlLink link(std::move(*session), memory);
    auto at_end = Step(context, link);
    while (at_end.ok() && !*at_end && scheduler.SleepFor(context, kPageInterval).ok()) at_end = Step(context, link);
    last_.reset();
  }
}

StatusOr<bool> ExpirySweeper::Step(const runtime::Context& context, SqlLink& link) {
  ASSIGN_OR_RETURN(const TableShapePtr shape, FindNamespace(context, state_, directory_, number_));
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
