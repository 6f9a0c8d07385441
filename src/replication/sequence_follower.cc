#include "replication/sequence_follower.h"

namespace orrery::replication {

Status SequenceFollower::Poll(const ConnectToServer& connect, SubscriptionState& state) {
  constexpr Duration kInterval = 2s;
  runtime::Clock& clock = context_.runtime().clock();
  const MonoTime begin = clock.MonoNow();
  if (begin < due_) return OkStatus();
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources_.catalog.FindAccess(context_));
  const sql::DatabaseDescriptor* const database = access->FindDatabase(subscription_.database);
  if (database == nullptr || std::ranges::count(database->settings, "dbctl.standby=" + subscription_.name) == 0)
    return OkStatus();
  if (!publisher_) RETURN_IF_ERROR(publisher_.emplace(context_, subscription_).Connect(connect));
  constexpr char kQuery[] =
      "SELECT format('%I.%I', schemaname, sequencename), last_value FROM pg_sequences WHERE last_value IS NOT NULL";
  const runtime::Context limited = context_.WithTimeout(1min);
  ASSIGN_OR_RETURN(polled_, publisher_->server().Query(limited, kQuery, 2));
  ASSIGN_OR_RETURN(state.source, DatabaseFence(limited, publisher_->server()).RoleFor(subscription_.name));
  ASSIGN_OR_RETURN(state.lacks_tables, publisher_->HasUnpublishedTables(limited));
  due_ = begin + std::max(kInterval, 10 * (clock.MonoNow() - begin));  // the stream waits meanwhile
  return OkStatus();
}

Status SequenceFollower::Apply(sql::LocalSql& sql) {
  const std::string advance =
      "SELECT CASE WHEN $2::int8 BETWEEN seqmin AND seqmax AND coalesce(($2::int8 > pg_sequence_last_value(seqrelid)) "
      "= (seqincrement > 0), true) THEN setval(seqrelid, $2::int8) ELSE 0 END "
      "FROM pg_sequence WHERE seqrelid = to_regclass($1)";
  for (const auto& sequence : std::exchange(polled_, {})) {
    if (applied_[sequence[0]] == sequence[1]) continue;
    ASSIGN_OR_RETURN(const sql::Datum found, sql.Execute(advance, {sequence[0], sequence[1]}));
    if (!found.is_null()) applied_[sequence[0]] = sequence[1];
  }
  return OkStatus();
}

}  // namespace orrery::replication
