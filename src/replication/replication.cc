#include "orrery/replication/replication.h"

#include "orrery/backup/encryption.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/exec/change_journal.h"

namespace orrery::replication {
namespace {

uint64_t SystemIdOf(const std::string& cluster_id) {
  uint64_t id = 0;
  for (const char byte : backup::Sha256(cluster_id)) id = id << 8 | uint8_t(byte);
  return id >> 1;
}

// A transaction that takes longer than the margin to commit may be published by its net effect.
Status EraseOldJournals(const runtime::Context& context, kv::Database& database, const std::vector<Slot>& slots) {
  constexpr Duration kMargin = 10min;
  const Timestamp now = database.Now();
  Duration lag{0};
  for (const Slot& slot : slots) lag = std::clamp<Duration>(slot.Lag(now), lag, Slot::kLagMax);
  const kv::Span span = sql::JournalsBefore({now.wall_ns - (lag + kMargin).count(), 0});
  kv::Batch read;
  read.max_keys = 1;
  read.Scan(span);
  RETURN_IF_ERROR(database.Read(context, read));
  return std::get<kv::ScanResponse>(read.responses[0]).rows.empty() ? OkStatus() : database.ClearSpan(context, span);
}

}  // namespace

Replication::Replication(const services::DataSources& sources, const ReplicationOptions& options)
    : sources_(sources),
      slots_(sources_),
      senders_{sources_, slots_, options.engine, SystemIdOf(options.cluster_id), options.sessions},
      subscriptions_(sources_, options.connect, options.sessions),
      standby_(sources_, options.cluster_id, options.connect) {
  options.metrics.AddCallbackFamily("orrery_logical_lag_seconds",
                                    "How far each slot and enabled subscription is behind; on one node.",
                                    observability::FamilyKind::kGauge, [this] {
                                      const runtime::MutexLock lock(mutex_);
                                      return lags_;
                                    });
}

std::shared_ptr<sql::ReplicationSender> Replication::NewSender(sql::SenderSession session,
                                                               const sql::DatabaseDescriptor& database) {
  return std::make_shared<WalSender>(senders_, std::move(session), database);
}

StatusOr<std::string> Replication::CallSlotFunction(const runtime::Context& context, std::string_view function,
                                                    DescriptorId database, std::string_view arguments) {
  if (function == "slots.system") return std::to_string(senders_.system_id);
  constexpr int32_t kNoSession = -1;
  Slot slot{.name = std::string(arguments.substr(0, arguments.find('\0'))), .database = database, .holder = kNoSession};
  const std::string_view argument = arguments.substr(slot.name.size() + 1);
  if (function == "slots.create") {
    ASSIGN_OR_RETURN(slot, slots_.Create(context, slot, argument));
  } else if (function == "slots.drop") {
    RETURN_IF_ERROR(slots_.Drop(context, slot.name, slot.holder));
  } else if (function == "slots.advance") {
    ASSIGN_OR_RETURN(const pgoutput::Lsn wanted, pgoutput::ParseLsn(argument));
    slot.confirmed = wanted;
    ASSIGN_OR_RETURN(slot, slots_.Advance(context, slot, Duration(0)));
    if (wanted < slot.confirmed) {
      return Status(Code::kFailedPrecondition, "55000",
                    "cannot advance replication slot to " + pgoutput::FormatLsn(wanted) + ", minimum is " +
                        pgoutput::FormatLsn(slot.confirmed));
    }
  } else {  // after every commit that any node has acknowledged
    slot.confirmed = pgoutput::Lsn(sources_.database.Now().wall_ns + sources_.clock_offset_max.count());
    // Until the slowest clock has passed it too, so that it lies before every later commit.
    if (argument == "exact")
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 2 * sources_.clock_offset_max));
  }
  return pgoutput::FormatLsn(slot.confirmed);
}

Status Replication::Maintain(const runtime::Context& context, Duration slot_lag_max) {
  ASSIGN_OR_RETURN(const auto slots, slots_.Sweep(context, slot_lag_max));
  ASSIGN_OR_RETURN(const auto states,
                   services::ListClusterRecords<SubscriptionState>(context, sources_.database, kSubscriptionRecords));
  RETURN_IF_ERROR(EraseOldJournals(context, sources_.database, slots));
  const Timestamp now = sources_.database.Now();
  std::vector<observability::Sample> lags;
  ASSIGN_OR_RETURN(const std::optional<Duration> of_standby, standby_.Lag(context));
  if (of_standby) lags.push_back({{{"consumer", "standby"}}, double(of_standby->count()) / 1e9});
  for (const Slot& slot : slots)
    lags.push_back({{{"consumer", "slot " + slot.name}}, double(slot.Lag(now).count()) / 1e9});
  for (const SubscriptionState& state : states) {
    if (state.job == 0 || state.current_as_of == 0) continue;
    ASSIGN_OR_RETURN(const sql::AccessPtr access, sources_.catalog.FindAccess(context));
    const double lag = double(pgoutput::TimeOf(pgoutput::Lsn(now.wall_ns))) / 1e6 - double(state.current_as_of) / 1e6;
    for (const sql::SubscriptionDescriptor& one : access->descriptor().subscriptions) {
      if (one.id == state.id)
        lags.push_back({{{"consumer", "subscription " + one.name + " (" + ToString(one.id) + ")"}}, lag});
    }
  }
  const runtime::MutexLock lock(mutex_);
  lags_ = std::move(lags);
  return OkStatus();
}

void Replication::ForgetLags() {
  const runtime::MutexLock lock(mutex_);
  lags_.clear();
}

}  // namespace orrery::replication
