#include "orrery/replication/subscriptions.h"

#include "orrery/base/ignore_error.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/catalog/publications.h"
#include "replication/apply_worker.h"
#include "replication/standby/standby_records.h"

namespace orrery::replication {
namespace {

Status CheckOutsideBlock(const sql::SubscriptionChange& change) {
  if (!change.is_in_block) return OkStatus();
  return {Code::kFailedPrecondition, "25001",
          "this form of " + std::string(change.statement.command) + " cannot run inside a transaction block"};
}

StatusOr<bool> WantsRefresh(const sql::SubscriptionChange& change) {
  using Action = sql::ReplicationStatement::Action;
  const sql::ReplicationStatement& statement = change.statement;
  if (statement.action == Action::kCreate) return sql::FlagOption(statement, "connect", true);
  ASSIGN_OR_RETURN(
      const bool refreshes,
      sql::FlagOption(statement, "refresh", statement.action == Action::kRefresh || !statement.publications.empty()));
  if (!refreshes) return false;
  if (!change.subscription.enabled)
    return Status(Code::kFailedPrecondition, "55000", "a disabled subscription cannot be refreshed");
  RETURN_IF_ERROR(CheckOutsideBlock(change));
  return true;
}

StatusOr<std::vector<SubscribedTable>> FindSubscribedTables(const runtime::Context& context,
                                                            const sql::SubscriptionChange& change,
                                                            Publisher& publisher) {
  ASSIGN_OR_RETURN(const bool copies, sql::FlagOption(change.statement, "copy_data", true));
  ASSIGN_OR_RETURN(const auto missing, publisher.MissingPublications());
  for (const std::string& name : missing)
    change.notices.push_back({"WARNING", "42704", "publication \"" + name + "\" does not exist on the publisher"});
  ASSIGN_OR_RETURN(const auto names, publisher.ListTables());
  std::vector<SubscribedTable> tables;
  for (const sql::TableName& name : names) {
    ASSIGN_OR_RETURN(const sql::TableUse use, change.catalog.FindTable(context, name.schema, name.name));
    const std::string subject = "relation \"" + name.schema + "." + name.name + "\"";
    if (!use.table) return Status(Code::kNotFound, "42P01", subject + " does not exist");
    if (use.table->virtual_table || use.table->descriptor.kind != sql::RelationKind::kTable)
      return Status(Code::kInvalidArgument, "42809", subject + " is not a table");
    tables.push_back({use.table->id(), copies});
  }
  return tables;
}

Status ReplaceSubscribedTables(const runtime::Context& context, kv::Txn& txn, SubscribedTables tables) {
  ASSIGN_OR_RETURN(const SubscribedTables former,
                   services::LockClusterRecord<SubscribedTables>(context, txn, tables.name()));
  for (SubscribedTable& table : tables.all) {
    const auto known = std::ranges::find(former.all, table.id, &SubscribedTable::id);
    if (known != former.all.end()) table = *known;
  }
  return services::WriteClusterRecord(context, txn, tables.name(), tables);
}

constexpr char kKeepSlotHint[] = "To keep the slot, disable the subscription and set its slot_name to NONE first.";

Status CheckSlotIsOwn(const runtime::Context& context, const services::DataSources& sources,
                      const std::string& record) {
  ASSIGN_OR_RETURN(const services::Ownership ownership, sources.ownership(context, record));
  if (ownership == services::Ownership::kOwn) return OkStatus();
  const std::string advice = ownership == services::Ownership::kUndecided ? ": see dbctl dr inherited" : "";
  return Status(Code::kFailedPrecondition, "55006",
                "the subscription's slot belongs to the cluster that this one was recovered from" + advice)
      .WithHint(kKeepSlotHint);
}

// Whether the same changes would fail again, unlike after a lost connection, node or conflict.
bool IsErrorInData(const Status& status) {
  return status.sqlstate() == "55000" ||
         std::ranges::any_of(std::array{"0A", "22", "23", "42", "P0"},
                             [&](const char* prefix) { return status.sqlstate().starts_with(prefix); });
}

}  // namespace

Subscriptions::Subscriptions(const services::DataSources& sources, ConnectToServer connect, Sessions sessions)
    : sources_(sources), connect_(std::move(connect)), sessions_(std::move(sessions)) {
  sources_.jobs.SetResumer(std::string(kSubscriptionJobs), std::bind_front(&Subscriptions::Resume, this));
}

Status Subscriptions::Change(const runtime::Context& context, const sql::SubscriptionChange& change) {
  using Action = sql::ReplicationStatement::Action;
  if (change.statement.action == Action::kComment) return OkStatus();
  if (change.statement.action == Action::kDrop) return Drop(context, change);
  const sql::SubscriptionDescriptor& subscription = change.subscription;
  const bool creates = change.statement.action == Action::kCreate;
  if (connect_ && (creates || change.statement.action == Action::kSetConnection))
    RETURN_IF_ERROR(connect_(context, {.connection = subscription.connection, .checks_only = true}).status());
  ASSIGN_OR_RETURN(const bool refreshes, WantsRefresh(change));
  ASSIGN_OR_RETURN(const bool creates_slot, sql::FlagOption(change.statement, "create_slot", creates && refreshes));
  if (creates_slot) RETURN_IF_ERROR(CheckOutsideBlock(change));
  Publisher publisher(context, subscription);
  std::vector<SubscribedTable> tables;
  if (refreshes) {
    RETURN_IF_ERROR(publisher.Connect(connect_));
    ASSIGN_OR_RETURN(tables, FindSubscribedTables(context, change, publisher));
  } else if (creates) {
    change.notices.push_back(
        {"WARNING", "01000", "no tables are subscribed until ALTER SUBSCRIPTION ... REFRESH PUBLICATION"});
  }
  change.txn.BeginStatement();
  ASSIGN_OR_RETURN(SubscriptionState state, services::LockClusterRecord<SubscriptionState>(
                                                context, change.txn, SubscriptionState{subscription.id}.name()));
  state.id = subscription.id;
  if (refreshes) RETURN_IF_ERROR(ReplaceSubscribedTables(context, change.txn, {state.id, std::move(tables)}));
  if (refreshes) state.discards = false;
  if (creates_slot) {
    RETURN_IF_ERROR(publisher.CreateSlot());
    change.notices.push_back(
        {"NOTICE", "00000", "created replication slot \"" + subscription.slot + "\" on publisher"});
  }
  RETURN_IF_ERROR(ReplaceJob(context, change, state));
  return services::WriteClusterRecord(context, change.txn, state.name(), state);
}

// The former job ends when it next tries to commit.
Status Subscriptions::ReplaceJob(const runtime::Context& context, const sql::SubscriptionChange& change,
                                 SubscriptionState& state) {
  state.job = 0;
  state.pid = 0;
  if (!change.subscription.enabled) return OkStatus();
  state.error.clear();
  jobs::Record record{.kind = std::string(kSubscriptionJobs),
                      .description = change.subscription.name,
                      .payload = wire::Encode(SubscriptionState{state.id})};
  RETURN_IF_ERROR(sources_.jobs.Create(context, change.txn, record));
  state.job = record.id;
  const runtime::MutexLock lock(mutex_);
  unlaunched_.push_back(std::move(record));
  created_.NotifyOne();
  return OkStatus();
}

// A job that commits later than this waits is adopted like that of a lost node.
Status Subscriptions::LaunchJobs(const runtime::Context& context) {
  for (;;) {
    std::deque<jobs::Record> records;
    {
      const runtime::MutexLock lock(mutex_);
      while (unlaunched_.empty()) RETURN_IF_ERROR(created_.Wait(context, mutex_));
      records.swap(unlaunched_);
    }
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 50ms));
    for (jobs::Record& record : records) {
      if (sources_.database.Now().wall_ns >= record.lease_wall_ns) continue;
      if (sources_.jobs.Find(context.WithTimeout(1s), record.id).ok()) {
        sources_.jobs.Launch(record);
      } else {
        const runtime::MutexLock lock(mutex_);
        unlaunched_.push_back(std::move(record));
      }
    }
  }
}

Status Subscriptions::Drop(const runtime::Context& context, const sql::SubscriptionChange& change) {
  const std::string record = SubscriptionState{change.subscription.id}.name();
  if (!change.subscription.slot.empty()) {
    RETURN_IF_ERROR(CheckOutsideBlock(change));
    RETURN_IF_ERROR(CheckSlotIsOwn(context, sources_, record));
    Publisher publisher(context, change.subscription);
    if (const Status connected = publisher.Connect(connect_); !connected.ok()) return connected.WithHint(kKeepSlotHint);
    // Outside the statement's transaction, because the worker has to release the slot now.
    uint64_t job = 0;
    const auto stop = [&](SubscriptionState& state) {
      job = std::exchange(state.job, 0);
      state.error = "stopped by DROP SUBSCRIPTION";
      return OkStatus();
    };
    RETURN_IF_ERROR(services::EditClusterRecord<SubscriptionState>(context, sources_.database, record, stop).status());
    if (job != 0)
      IgnoreError(sources_.jobs.Control(context, job, jobs::Request::kCancel),
                  "the job can no longer commit; this only ends it sooner");
    Status dropped = publisher.DropSlot();
    if (!dropped.ok() && dropped.sqlstate() != "42704") return dropped;
    change.notices.push_back({"NOTICE", "00000",
                              dropped.ok()
                                  ? "dropped replication slot \"" + change.subscription.slot + "\" on publisher"
                                  : std::string(dropped.message())});
  }
  change.txn.BeginStatement();
  RETURN_IF_ERROR(services::LockClusterRecord<SubscriptionState>(context, change.txn, record).status());
  RETURN_IF_ERROR(services::WriteClusterRecord(context, change.txn, SubscribedTables{change.subscription.id}.name(),
                                               SubscribedTables()));
  return services::WriteClusterRecord(context, change.txn, record, SubscriptionState());
}

StatusOr<std::unique_ptr<sql::ClientSession>> Subscriptions::OpenSession(
    const runtime::Context& context, const sql::Access& access, const sql::SubscriptionDescriptor& subscription) const {
  const sql::DatabaseDescriptor* const database = access.FindDatabase(subscription.database);
  if (database == nullptr) return NotFoundError("the subscription's database does not exist");
  // The session has settings that are reserved for superusers.
  if (!access.IsSuperuser(subscription.owner))
    return Status(Code::kPermissionDenied, "42501", "the owner of a subscription must be a superuser");
  const sql::NodeSession session{.role = subscription.owner,
                                 .database = database->name,
                                 .purpose = subscription.name,
                                 .settings = {{"session_replication_role", "replica"},
                                              {"row_security", "off"},
                                              {"client_encoding", "UTF8"},
                                              {"default_transaction_read_only", "off"},
                                              {"statement_timeout", "0"},
                                              {"lock_timeout", "0"},
                                              {"transaction_timeout", "0"}}};
  return sessions_().Open(context, sql::NodeSessionStart(session));
}

Status Subscriptions::Work(jobs::Job& job, const SubscriptionState& payload, pgoutput::Lsn& suspect) {
  const runtime::Context& context = job.context();
  const uint64_t id = job.record().id;
  const auto take_over = [&](SubscriptionState& state) {
    if (state.job == id) ++state.epoch;
    return OkStatus();
  };
  ASSIGN_OR_RETURN(SubscriptionState state, services::EditClusterRecord<SubscriptionState>(context, sources_.database,
                                                                                           payload.name(), take_over));
  if (state.job != id) return OkStatus();
  // A freeze that commits after this read raises the epoch again.
  ASSIGN_OR_RETURN(const auto standby,
                   services::ReadClusterRecord<StandbyRecord>(context, sources_.database, kStandbyRecord));
  if (standby.role != StandbyRole::kPrimary) return UnavailableError("the cluster is not a primary");
  RETURN_IF_ERROR(CheckSlotIsOwn(context, sources_, payload.name()));
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources_.catalog.FindAccess(context));
  const auto& all = access->descriptor().subscriptions;
  const auto subscription = std::ranges::find(all, payload.id, &sql::SubscriptionDescriptor::id);
  if (subscription == all.end()) return NotFoundError("the subscription does not exist");
  if (job.record().description != subscription->name) job.SetDescription(subscription->name);
  Status status;
  {
    ASSIGN_OR_RETURN(const auto session, OpenSession(context, *access, *subscription));
    ApplyWorker worker(sources_, job, *session, *subscription, std::move(state));
    status = worker.Run(connect_, suspect);
    if (!IsErrorInData(status)) return status;
    const bool is_repeated = std::exchange(suspect, worker.transaction()) == worker.transaction();
    if (!subscription->disable_on_error || !is_repeated) return status;
  }
  ASSIGN_OR_RETURN(const auto session, OpenSession(context, *access, *subscription));
  RETURN_IF_ERROR(
      sql::LocalSql(context, *session).Run("ALTER SUBSCRIPTION " + QuotedName(subscription->name) + " DISABLE"));
  return status;
}

void Subscriptions::Resume(const runtime::Context& context, jobs::Job& job) {
  SubscriptionState payload;
  if (!wire::Decode(job.record().payload, payload).ok()) return;
  pgoutput::Lsn suspect = 0;
  std::string error;
  Status ended = job.context().Check();
  for (runtime::Backoff backoff({150ms, 5s}); ended.ok();) {
    const Status status = Work(job, payload, suspect);
    if (status.ok()) break;
    const std::string message = job.is_cancelled() ? "its job was cancelled" : std::string(status.message());
    const auto note = [&](SubscriptionState& state) {
      const bool is_own = state.job == job.record().id || (state.id && state.job == 0 && IsErrorInData(status));
      if (!is_own || job.is_lost()) return AbortedError("the subscription has another worker");
      state.pid = 0;
      state.error = message;
      return OkStatus();
    };
    if (services::EditClusterRecord<SubscriptionState>(context, sources_.database, payload.name(), note).ok() &&
        std::exchange(error, message) != message) {
      sources_.log.Warning("a subscription was interrupted",
                           {{"subscription", job.record().description}, {"cause", message}});
      backoff.Reset();
    }
    ended = job.AwaitRetry(status, backoff);
  }
  if (const auto outcome = job.OutcomeOf(context, ended)) job.Conclude(context, *outcome);
}

}  // namespace orrery::replication
