#include "replication/apply_worker.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "orrery/services/cluster_records.h"
#include "replication/standby/standby_duties.h"

namespace orrery::replication {
namespace {

constexpr size_t kCopiedBytesAtOnce = size_t{256} << 10;
constexpr uint64_t kChangesPerCommit = 1000;
constexpr Duration kApplyBatchTime = 20ms;  // for which a local transaction waits for more changes
constexpr Duration kApplyHeartbeat = 500ms;
constexpr Duration kPublisherSilenceMax = 60s;

// Subscriptions match tables by name. The target of dbctl migrate must stay equal to its source, so it needs more.
StatusOr<uint32_t> FindPinnedOid(const runtime::Context& context, const services::DataSources& sources,
                                 const sql::SubscriptionDescriptor& subscription, RemoteServer& publisher,
                                 const sql::Table& table) {
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources.catalog.FindAccess(context));
  const sql::DatabaseDescriptor* const database = access->FindDatabase(subscription.database);
  const auto is_source = [&](const std::string& setting) {
    return setting.starts_with("dbctl.source_" + subscription.name + "=");
  };
  if (database == nullptr || std::ranges::none_of(database->settings, is_source)) return uint32_t{0};
  ASSIGN_OR_RETURN(
      const std::string oid,
      publisher.Value(context, "SELECT to_regclass(" + QuotedText(services::QualifiedName(table)) + ")::oid"));
  return uint32_t(std::strtoul(oid.c_str(), nullptr, 10));
}

}  // namespace

ApplyWorker::ApplyWorker(const services::DataSources& sources, jobs::Job& job, sql::ClientSession& session,
                         const sql::SubscriptionDescriptor& subscription, SubscriptionState state)
    : sources_(sources),
      job_(job),
      context_(job.context()),
      session_(session),
      subscription_(subscription),
      sql_(context_, session),
      state_(std::move(state)),
      progress_(job.record().progress) {
  state_.pid = session.backend_pid();
}

Status ApplyWorker::Run(const ConnectToServer& connect, pgoutput::Lsn suspect) {
  ASSIGN_OR_RETURN(tables_, services::ReadClusterRecord<SubscribedTables>(context_, sources_.database,
                                                                          SubscribedTables{state_.id}.name()));
  RETURN_IF_ERROR(CopyTables(connect));
  Publisher publisher(context_, subscription_);
  RETURN_IF_ERROR(publisher.Connect(connect));
  RETURN_IF_ERROR(CheckForGap(publisher));
  for (SubscribedTable& subscribed : tables_.all) {  // those that were subscribed without a copy
    if (subscribed.remote != 0) continue;
    ASSIGN_OR_RETURN(const sql::TablePtr table, FindTable(subscribed.id));
    if (!table) continue;
    ASSIGN_OR_RETURN(subscribed.remote, FindPinnedOid(context_, sources_, subscription_, publisher.server(), *table));
    has_copied_ |= subscribed.remote != 0;
  }
  RETURN_IF_ERROR(sequences_.Poll(connect, state_));
  RETURN_IF_ERROR(publisher.StartStream(state_.applied));
  const Status status = Follow(connect, publisher.server(), suspect);
  return is_in_transaction_ || uncommitted_ > 0
             ? status.Annotate("transaction finished at " + pgoutput::FormatLsn(transaction_))
             : status;
}

// A publisher silently starts at its slot's position if that is later than the requested one. Only committed positions
// are confirmed, so this means that commits were lost here, or that something else has consumed or replaced the slot.
Status ApplyWorker::CheckForGap(Publisher& publisher) {
  ASSIGN_OR_RETURN(const pgoutput::Lsn confirmed, publisher.ConfirmedPosition());
  confirmed_ = confirmed;
  if (confirmed == 0) return OkStatus();  // the stream reports it
  const auto lacks_changes = [&](const SubscribedTable& table) {
    const pgoutput::Lsn position = std::max(state_.applied, table.copied_at);
    return position != 0 && position < confirmed;
  };
  const pgoutput::Lsn last_missed = confirmed - 1;  // skipping `confirmed` could skip a transaction that is still sent
  state_.has_gap = subscription_.skip_lsn != last_missed && std::ranges::any_of(tables_.all, lacks_changes);
  if (!state_.has_gap) {
    state_.applied = std::max(state_.applied, confirmed);
    return OkStatus();
  }
  has_new_loss_ = true;
  RETURN_IF_ERROR(Commit());
  return {Code::kFailedPrecondition, "55000",
          "the publisher's slot has advanced past changes that were not applied; subscribe again, or accept the gap "
          "with ALTER SUBSCRIPTION ... SKIP (lsn = '" +
              pgoutput::FormatLsn(last_missed) + "')"};
}

void ApplyWorker::Report(const std::string& phase) {
  progress_.phase = phase;
  job_.SetProgress(progress_);
}

StatusOr<sql::TablePtr> ApplyWorker::FindTable(DescriptorId id) const {
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources_.catalog.FindAccess(context_));
  return services::ReadTable(context_, sources_.database, *access, id);
}

Status ApplyWorker::Begin() {
  if (session_.transaction_status() != sql::TransactionStatus::kIdle) return OkStatus();
  RETURN_IF_ERROR(sql_.Run("BEGIN ISOLATION LEVEL READ COMMITTED, READ WRITE"));
  return session_.RunInBlock([](kv::Txn& txn) {
    txn.ExpectManyWrites();
    return OkStatus();
  });
}

Status ApplyWorker::Commit() {
  RETURN_IF_ERROR(session_.end_reason());
  RETURN_IF_ERROR(Begin());
  RETURN_IF_ERROR(session_.RunInBlock([&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(const SubscriptionState stored,
                     services::LockClusterRecord<SubscriptionState>(context_, txn, state_.name()));
    if (stored.job != state_.job || stored.epoch != state_.epoch)
      return AbortedError("the subscription has another worker");
    if (std::exchange(has_copied_, false))
      RETURN_IF_ERROR(services::WriteClusterRecord(context_, txn, tables_.name(), tables_));
    return services::WriteClusterRecord(context_, txn, state_.name(), state_);
  }));
  RETURN_IF_ERROR(sequences_.Apply(sql_));
  RETURN_IF_ERROR(sql_.Run("COMMIT"));
  uncommitted_ = 0;
  if (std::exchange(has_new_loss_, false)) sources_.update_conditions();
  return job_.Pace();
}

// The stream is stopped meanwhile, so the snapshot is never behind it.
Status ApplyWorker::CopyTables(const ConnectToServer& connect) {
  if (std::ranges::none_of(tables_.all, &SubscribedTable::needs_copy)) return OkStatus();
  Publisher publisher(context_, subscription_);
  RETURN_IF_ERROR(publisher.Connect(connect));
  Report("waiting for a snapshot");
  ASSIGN_OR_RETURN(const pgoutput::Lsn snapshot, publisher.OpenSnapshot());
  // After an interruption that was not about the data, a long copy should not appear to be failing.
  if (!state_.error.starts_with("copying ")) state_.error.clear();
  RETURN_IF_ERROR(Commit());
  for (SubscribedTable& subscribed : tables_.all) {
    if (!subscribed.needs_copy) continue;
    ASSIGN_OR_RETURN(const sql::TablePtr table, FindTable(subscribed.id));
    if (table) RETURN_IF_ERROR(CopyTable(publisher, *table).Annotate("copying " + services::QualifiedName(*table)));
    subscribed = {subscribed.id, false, snapshot};
    if (table) {
      ASSIGN_OR_RETURN(subscribed.remote, FindPinnedOid(context_, sources_, subscription_, publisher.server(), *table));
    }
    has_copied_ = true;
    state_.error.clear();
    RETURN_IF_ERROR(Commit());
  }
  return OkStatus();
}

Status ApplyWorker::CopyTable(Publisher& publisher, const sql::Table& table) {
  using Received = RemoteServer::Received;
  ASSIGN_OR_RETURN(const std::string columns, publisher.StartCopy(table));
  RETURN_IF_ERROR(Begin());
  RETURN_IF_ERROR(sql_.Run(absl::StrCat("COPY ", services::QualifiedName(table), " ", columns, " FROM STDIN")));
  for (std::string line, lines;;) {
    ASSIGN_OR_RETURN(const Received received, publisher.server().Receive(context_, kApplyHeartbeat, line));
    if (received == Received::kData) {
      lines += line;
      ++progress_.rows_done;
      if (lines.size() < kCopiedBytesAtOnce) continue;
    }
    progress_.bytes_done += lines.size();
    Report("copying " + services::QualifiedName(table));
    RETURN_IF_ERROR(sql_.CopyData(std::exchange(lines, {})));
    if (received == Received::kEnd) return sql_.CopyDone();
  }
}

Status ApplyWorker::Follow(const ConnectToServer& connect, RemoteServer& server, pgoutput::Lsn suspect) {
  using Received = RemoteServer::Received;
  pgoutput::Lsn flushed = state_.applied;
  MonoTime heard = Now(), committed = heard, reported = heard;
  for (std::string frame;;) {
    ASSIGN_OR_RETURN(const Received received,
                     server.Receive(context_, uncommitted_ > 0 ? kApplyBatchTime : kApplyHeartbeat, frame));
    if (received == Received::kData) {
      ASSIGN_OR_RETURN(const pgoutput::Message message, pgoutput::DecodeFrame(frame));
      RETURN_IF_ERROR(Apply(message));
      progress_.bytes_done += frame.size();
      heard = Now();
    } else if (received == Received::kEnd || Now() - heard > kPublisherSilenceMax) {
      return {Code::kUnavailable, "08006", "the publisher has stopped sending"};
    }
    const bool is_complete =
        received == Received::kNothing || uncommitted_ >= kChangesPerCommit || transaction_ <= suspect;
    if (!is_in_transaction_ && ((uncommitted_ > 0 && is_complete) || Now() - committed >= kApplyHeartbeat)) {
      if (state_.applied > suspect) state_.error.clear();
      RETURN_IF_ERROR(Commit());
      flushed = state_.applied;
      RETURN_IF_ERROR(sequences_.Poll(connect, state_));
      committed = Now();
    }
    if (Now() - reported < kApplyHeartbeat) continue;
    reported = Now();
    Report("following");
    ASSIGN_OR_RETURN(const pgoutput::Lsn copied, PositionOfStandbys(context_, sources_.database, state_));
    confirmed_ = std::max(confirmed_, std::min(flushed, copied));
    RETURN_IF_ERROR(server.Send(context_, pgoutput::FeedbackFrame({confirmed_, true}, state_.heard_at)));
  }
}

Status ApplyWorker::Apply(const pgoutput::Message& message) {
  using pgoutput::Message;
  switch (message.type) {
    case Message::kBegin:
      is_in_transaction_ = true;
      transaction_ = message.lsn;
      return OkStatus();
    case Message::kCommit: is_in_transaction_ = false; [[fallthrough]];
    case Message::kKeepalive:
      state_.heard_at = pgoutput::TimeOf(pgoutput::Lsn(sources_.database.Now().wall_ns));
      if (is_in_transaction_ || message.lsn < state_.applied) return OkStatus();
      state_.applied = message.lsn;
      state_.current_as_of = message.time;
      return OkStatus();
    case Message::kRelation:
      relations_[message.relation.id] = message.relation;
      targets_.erase(message.relation.id);
      ignored_until_.erase(message.relation.id);
      return OkStatus();
    case Message::kTruncate: return Truncate(message);
    case Message::kInsert:
    case Message::kUpdate:
    case Message::kDelete: {
      ASSIGN_OR_RETURN(const TargetTable* const target, TargetOf(message.relation.id));
      ++progress_.rows_done;
      return target != nullptr ? target->Apply(sql_, message) : OkStatus();
    }
    default: return OkStatus();
  }
}

Status ApplyWorker::Truncate(const pgoutput::Message& message) {
  std::vector<std::string> names;
  for (const uint32_t relation : message.truncated) {
    ASSIGN_OR_RETURN(const TargetTable* const target, TargetOf(relation));
    if (target != nullptr) names.push_back(target->Target());
  }
  if (names.empty()) return OkStatus();
  return sql_.Run(
      absl::StrCat("TRUNCATE ", absl::StrJoin(names, ", "), message.restarts_identity ? " RESTART IDENTITY" : ""));
}

StatusOr<const TargetTable*> ApplyWorker::TargetOf(uint32_t relation) {
  if (!is_in_transaction_ || !relations_.contains(relation))
    return Status(Code::kInvalidArgument, "08P01", "a change arrived without its transaction or relation");
  if (transaction_ == subscription_.skip_lsn || transaction_ < ignored_until_[relation])
    return static_cast<const TargetTable*>(nullptr);
  RETURN_IF_ERROR(Begin());
  ++uncommitted_;
  if (!targets_.contains(relation)) {
    const pgoutput::Relation& remote = relations_.at(relation);
    const std::string name = QuotedName(remote.schema) + "." + QuotedName(remote.name);
    ASSIGN_OR_RETURN(const sql::Datum oid, sql_.Execute("SELECT coalesce(to_regclass($1)::oid, 0)", {name}));
    const DescriptorId id(uint64_t(oid.as_int()));
    const auto subscribed = std::ranges::find(tables_.all, id, &SubscribedTable::id);
    if (id && (subscribed == tables_.all.end() || transaction_ < subscribed->copied_at)) {
      if (subscribed == tables_.all.end()) {
        state_.discards = has_new_loss_ = true;
        sources_.log.Warning("a subscription discards the changes of a table until it is refreshed",
                             {{"subscription", subscription_.name}, {"table", name}});
      }
      ignored_until_[relation] = subscribed == tables_.all.end() ? UINT64_MAX : subscribed->copied_at;
      return static_cast<const TargetTable*>(nullptr);
    }
    ASSIGN_OR_RETURN(const sql::TablePtr table, FindTable(id));
    if (!table) return Status(Code::kFailedPrecondition, "55000", "replicated table " + name + " does not exist");
    if (subscribed->remote != 0 && subscribed->remote != relation) {
      return Status(
          Code::kFailedPrecondition, "55000",
          "table " + name + " was replaced on the publisher; drop and create it here, and repeat dbctl migrate");
    }
    ASSIGN_OR_RETURN(targets_[relation], TargetTable::Match(remote, table));
  }
  return &targets_.at(relation);
}

}  // namespace orrery::replication
