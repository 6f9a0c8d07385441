// The views of slots and subscriptions.
#include "orrery/replication/replication.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/system_types.h"

namespace orrery::replication {

namespace cell = sql::cell;

namespace {

sql::Datum LsnCell(pgoutput::Lsn lsn) { return lsn == 0 ? sql::Datum() : sql::Datum::Int(sql::FromUnsigned(lsn)); }

sql::Datum AgeCell(const services::RecordViewRead& read, sql::TimestampUs time) {
  if (time <= 0) return {};
  sql::Interval age;
  age.micros = std::max<int64_t>(0, pgoutput::TimeOf(pgoutput::Lsn(read.database.Now().wall_ns)) - time);
  return sql::Datum::OfInterval(age);
}

Status FillSlots(services::RecordViewRead& read) {
  using sql::Datum;
  ASSIGN_OR_RETURN(const auto slots, services::ListClusterRecords<Slot>(read.context, read.database, kSlotRecords));
  const Timestamp now = read.database.Now();
  for (const Slot& slot : slots) {
    const sql::DatabaseDescriptor* const database = read.access.FindDatabase(slot.database);
    if (!slot.Exists(now) || database == nullptr) continue;
    read.rows.push_back({cell::Text(slot.name), cell::Text("pgoutput"), cell::Text("logical"),
                         cell::Int(slot.database.value()), cell::Text(database->name), Datum::Bool(slot.is_temporary),
                         Datum::Bool(slot.IsActive(now)), slot.IsActive(now) ? cell::Int(slot.holder) : Datum(),
                         Datum(), Datum(), LsnCell(slot.IsLost(now) ? 0 : slot.confirmed), LsnCell(slot.confirmed),
                         cell::Text(slot.IsLost(now) ? "lost" : "reserved"), Datum(), Datum::Bool(false)});
  }
  return OkStatus();
}

Status FillSenders(services::RecordViewRead& read) {
  using sql::Datum;
  ASSIGN_OR_RETURN(const auto slots, services::ListClusterRecords<Slot>(read.context, read.database, kSlotRecords));
  if (slots.empty() || !read.source.activity) return OkStatus();
  const std::vector<sql::ActivityRow> sessions = read.source.activity();
  for (const Slot& slot : slots) {
    const auto session = std::ranges::find(sessions, slot.holder, &sql::ActivityRow::pid);
    if (session == sessions.end() || !slot.IsActive(read.database.Now())) continue;
    const Datum confirmed = LsnCell(slot.confirmed), lag = AgeCell(read, pgoutput::TimeOf(slot.confirmed));
    read.rows.push_back({cell::Int(slot.holder),
                         cell::Int(session->role),
                         cell::Text(read.access.NameOf(session->role)),
                         sql::Datum::Bytes(session->application_name),
                         Datum(),
                         Datum(),
                         Datum(),
                         cell::Time(session->started),
                         Datum(),
                         cell::Text("streaming"),
                         LsnCell(slot.sent),
                         confirmed,
                         confirmed,
                         confirmed,
                         lag,
                         lag,
                         lag,
                         cell::Int(0),
                         cell::Text("async"),
                         Datum()});
    constexpr ptrdiff_t kPublicColumns = 4;  // up to application_name
    if (!read.access.Inherits(read.source.role, sql::kReadAllStatistics))
      std::fill(read.rows.back().begin() + kPublicColumns, read.rows.back().end(), Datum());
  }
  return OkStatus();
}

struct SubscriptionProgress : SubscriptionState {
  std::vector<SubscribedTable> tables;
};

template <void (*kAdd)(services::RecordViewRead&, const sql::SubscriptionDescriptor&, const SubscriptionProgress&)>
Status ForSubscriptions(services::RecordViewRead& read) {
  if (read.access.descriptor().subscriptions.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const auto states,
                   services::ListClusterRecords<SubscriptionState>(read.context, read.database, kSubscriptionRecords));
  for (const sql::SubscriptionDescriptor& subscription : read.access.descriptor().subscriptions) {
    const auto state = std::ranges::find(states, subscription.id, &SubscriptionState::id);
    ASSIGN_OR_RETURN(const auto tables, services::ReadClusterRecord<SubscribedTables>(
                                            read.context, read.database, SubscribedTables{subscription.id}.name()));
    kAdd(read, subscription, {state != states.end() ? *state : SubscriptionState(), tables.all});
  }
  return OkStatus();
}

void AddSubscribedTables(services::RecordViewRead& read, const sql::SubscriptionDescriptor& subscription,
                         const SubscriptionProgress& state) {
  if (subscription.database != read.source.catalog.database()) return;
  for (const SubscribedTable& table : state.tables) {
    const char code = table.needs_copy ? 'i' : state.applied < table.copied_at ? 's' : 'r';
    read.rows.push_back(
        {cell::Int(state.id.value()), cell::Int(table.id.value()), cell::Int(code), LsnCell(table.copied_at)});
  }
}

void AddSubscriptionWorker(services::RecordViewRead& read, const sql::SubscriptionDescriptor& subscription,
                           const SubscriptionProgress& state) {
  read.rows.push_back({cell::Int(subscription.id.value()), cell::Text(subscription.name),
                       state.pid != 0 ? cell::Int(state.pid) : sql::Datum(), sql::Datum(), LsnCell(state.applied),
                       cell::Time(state.current_as_of), cell::Time(state.heard_at), LsnCell(state.applied),
                       cell::Time(state.current_as_of)});
}

void AddSubscriptionStatus(services::RecordViewRead& read, const sql::SubscriptionDescriptor& subscription,
                           const SubscriptionProgress& state) {
  if (subscription.database != read.source.catalog.database()) return;
  const auto ready = std::ranges::count_if(state.tables, [&](const SubscribedTable& table) {
    return !table.needs_copy && table.copied_at <= state.applied;
  });
  const char* const word = !subscription.enabled                    ? "disabled"
                           : read.access.cluster().is_standby       ? "standby"
                           : !state.error.empty() || state.job == 0 ? "interrupted"
                           : ready < std::ssize(state.tables)       ? "copying"
                                                                    : "following";
  read.rows.push_back({cell::Text(subscription.name), cell::Text(word), cell::Int(state.tables.size()),
                       cell::Int(ready), LsnCell(state.applied), AgeCell(read, state.current_as_of),
                       state.job != 0 ? cell::Int(state.job) : sql::Datum(), cell::Text(state.error)});
}

}  // namespace

void AddReplicationViews(kv::Database& database, std::vector<sql::TablePtr>& views) {
  views.push_back(services::MakeRecordView(database, {.name = "pg_replication_slots"}, &FillSlots));
  views.push_back(services::MakeRecordView(database, {.name = "pg_stat_replication"}, &FillSenders));
  views.push_back(
      services::MakeRecordView(database, {.name = "pg_subscription_rel"}, &ForSubscriptions<&AddSubscribedTables>));
  views.push_back(
      services::MakeRecordView(database, {.name = "pg_stat_subscription"}, &ForSubscriptions<&AddSubscriptionWorker>));
  constexpr sql::ViewShape kStatus{
      15945, "subscriptions",
      "name name, state text, tables int8, tables_ready int8, applied_lsn pg_lsn, lag interval, job int8, error text"};
  views.push_back(services::MakeRecordView(database, kStatus, &ForSubscriptions<&AddSubscriptionStatus>));
}

}  // namespace orrery::replication
