#include "orrery/replication/standby.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/kv/client/protection.h"
#include "orrery/runtime/backoff.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/types/password.h"
#include "orrery/sql/types/version_19.h"
#include "replication/standby/standby_job.h"

namespace orrery::replication {
namespace {

constexpr char kStandbyJobs[] = "standby";

Status StandbyRefusal(const std::string& message) { return {Code::kFailedPrecondition, "55000", message}; }

// One call of orrery.standby().
class StandbyCommand {
 public:
  StandbyCommand(const runtime::Context& context, const services::DataSources& sources, const ConnectToServer& connect,
                 std::string identity)
      : context_(context), sources_(sources), connect_(connect), identity_(std::move(identity)) {}

  StatusOr<std::string> Run(std::string_view command, const std::string& argument) {
    if (command == "serve") return Serve(argument);
    ASSIGN_OR_RETURN(record_, services::ReadClusterRecord<StandbyRecord>(context_, database_, kStandbyRecord));
    if (command == "compare") return Compare();
    if (command == "follow") RETURN_IF_ERROR(Follow(argument));
    else if (command == "freeze") RETURN_IF_ERROR(Freeze(argument));
    else if (command == "unfreeze") RETURN_IF_ERROR(Unfreeze());
    else if (command == "take_over") RETURN_IF_ERROR(TakeOver());
    else if (command == "promote") RETURN_IF_ERROR(Promote(argument));
    else if (command == "hand_over") RETURN_IF_ERROR(HandOver(argument));
    else if (command == "probe") return Probe(argument);
    else if (command != "status") return Status(Code::kInvalidArgument, "22023", "unknown command of orrery.standby()");
    return Describe();
  }

 private:
  StatusOr<std::string> Serve(const std::string& argument) const {
    StandbyRequest request;
    const std::optional<std::string> bytes = sql::FromBase64(argument);
    if (!bytes || !wire::Decode(*bytes, request).ok()) return InvalidArgumentError("malformed request of a standby");
    ASSIGN_OR_RETURN(StandbyResponse response, ServeStandby(context_, sources_, request));
    response.identity = identity_;
    return sql::ToBase64(wire::Encode(response));
  }

  // Runs a command at the other cluster.
  StatusOr<nlohmann::json> CallPeer(const std::string& connection, const char* command,
                                    const std::string& argument = "") const {
    if (!connect_) return UnsupportedError("a connection from this node");
    const runtime::Context limited = context_.WithTimeout(10s);
    ASSIGN_OR_RETURN(const auto server, connect_(limited, {connection, "standby"}));
    ASSIGN_OR_RETURN(const std::string text, server->Value(limited, "SELECT orrery.standby(" + QuotedText(command) +
                                                                        ", " + QuotedText(argument) + ")"));
    nlohmann::json status = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
    if (!status.is_object() || !status["cluster"].is_string() || !status["switched_at"].is_number_integer() ||
        !status["frozen_at"].is_number_integer())
      return StandbyRefusal("the other cluster has sent a malformed status");
    return status;
  }

  // The status of the other cluster, as this one reaches it.
  StatusOr<std::string> Probe(const std::string& connection) const {
    ASSIGN_OR_RETURN(const nlohmann::json peer,
                     CallPeer(connection.empty() ? record_.connection : connection, "status"));
    return peer.dump();
  }

  StatusOr<std::string> Describe() const {
    constexpr const char* kRoles[] = {"primary", "standby", "frozen", "handed over"};
    nlohmann::ordered_json out{{"role", kRoles[size_t(record_.role) % std::size(kRoles)]},
                               {"cluster", identity_},
                               {"peer", record_.peer},
                               {"state", nullptr},
                               {"lag_s", nullptr},
                               {"bytes", 0},
                               {"frozen_at", record_.frozen_at.wall_ns},
                               {"switched_at", record_.switched_at.wall_ns}};
    if (record_.role == StandbyRole::kFollowing) {
      const StatusOr<jobs::Record> job = sources_.jobs.Find(context_, record_.job);
      if (job.status().code() != Code::kNotFound) RETURN_IF_ERROR(job.status());
      const bool is_running = job.ok() && job->state == jobs::State::kRunning && job->request == jobs::Request::kRun;
      out["state"] = is_running ? job->progress.phase : "stopped";
      if (job.ok()) out["bytes"] = job->progress.bytes_done;
      if (!record_.position.IsZero()) out["lag_s"] = double(database_.Now().wall_ns - record_.position.wall_ns) / 1e9;
    }
    return out.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  }

  // Fails if another command has intervened. The job's progress since the record was read is kept.
  Status Edit(kv::Txn& txn, const std::function<void(StandbyRecord&)>& edit) {
    ASSIGN_OR_RETURN(edited_, services::LockClusterRecord<StandbyRecord>(context_, txn, kStandbyRecord));
    if (edited_.role != record_.role || edited_.job != record_.job || edited_.frozen_at != record_.frozen_at)
      return StandbyRefusal("another command has changed the role of the cluster");
    edit(edited_);
    edited_.own = identity_;
    return services::WriteClusterRecord(context_, txn, kStandbyRecord, edited_);
  }
  Status Committed(const Status& status) {
    if (status.ok()) record_ = edited_;
    return status;
  }
  Status Edit(const std::function<void(StandbyRecord&)>& edit) {
    return Committed(database_.RunTxn(context_, "standby", [&](kv::Txn& txn) { return Edit(txn, edit); }));
  }

  Status CheckIsNew() const {
    ASSIGN_OR_RETURN(const uint64_t last_id, LastDescriptorId(context_, database_));
    if (last_id == 0) return OkStatus();
    return StandbyRefusal("the cluster is not new")
        .WithHint("A standby starts as a cluster in which nothing was ever created.");
  }

  Status Follow(const std::string& connection) {
    ASSIGN_OR_RETURN(const nlohmann::json peer, CallPeer(connection, "status"));
    if (peer["cluster"] == identity_) return StandbyRefusal("a cluster cannot be its own standby");
    const bool is_new = record_.role == StandbyRole::kPrimary;
    if (is_new) RETURN_IF_ERROR(CheckIsNew());
    if (!is_new && peer["cluster"] != record_.peer)
      return StandbyRefusal("the cluster is paired with cluster " + record_.peer);
    if (!is_new && record_.own != identity_)
      return StandbyRefusal("the cluster was recovered, so it is no longer a copy");
    const bool turns = !is_new && record_.role != StandbyRole::kFollowing;
    const Timestamp start{turns ? peer["switched_at"].get<int64_t>() : 0, 0};
    if (turns && (start.IsZero() || peer["frozen_at"] != record_.frozen_at.wall_ns))
      return StandbyRefusal("the other cluster has not taken over from this one");
    jobs::Record job{.kind = kStandbyJobs,
                     .description = "follow cluster " + peer["cluster"].get<std::string>(),
                     .progress = {.phase = "starting"}};
    RETURN_IF_ERROR(sources_.jobs.Reserve(context_, job));
    RETURN_IF_ERROR(Committed(catalog_.BecomeStandby([&](kv::Txn& txn) {
      RETURN_IF_ERROR(sources_.jobs.Create(context_, txn, job));
      return Edit(txn, [&](StandbyRecord& record) {
        if (is_new || turns) record = {.role = StandbyRole::kFollowing, .peer = peer["cluster"], .position = start};
        record.connection = connection;
        record.job = job.id;
      });
    })));
    sources_.jobs.Launch(job);
    sources_.log.Event("the cluster follows a primary", {{"primary", record_.peer}});
    return kv::EndProtection(context_, database_, StandbyProtection(record_.peer));
  }

  Status Freeze(const std::string& standby) {
    if (record_.role == StandbyRole::kFollowing || (record_.role != StandbyRole::kPrimary && record_.peer != standby))
      return StandbyRefusal("the cluster is not a primary");
    if (record_.role == StandbyRole::kHandedOver) return OkStatus();
    RETURN_IF_ERROR(Committed(catalog_.BecomeStandby([&](kv::Txn& txn) {
      return Edit(txn, [&](StandbyRecord& record) { record = {.role = StandbyRole::kFrozen, .peer = standby}; });
    })));
    RETURN_IF_ERROR(catalog_.AwaitWriters().Annotate("waiting for writers"));
    const Timestamp end{database_.Now().wall_ns + sources_.clock_offset_max.count(), 0};
    return Edit([&](StandbyRecord& record) { record.frozen_at = end; });
  }

  Status Unfreeze() {
    if (record_.role == StandbyRole::kPrimary) return OkStatus();
    if (record_.role != StandbyRole::kFrozen) return StandbyRefusal("the other cluster may already accept writes");
    return Committed(
        catalog_.Resume([&](kv::Txn& txn) { return Edit(txn, [](StandbyRecord& record) { record = {}; }); }));
  }

  // The standby has all changes up to that wall time. If there are no others, the switchover can no longer be undone.
  Status HandOver(const std::string& position) {
    Timestamp from;
    if (!absl::SimpleAtoi(position, &from.wall_ns)) return InvalidArgumentError("malformed position");
    if (record_.role != StandbyRole::kFrozen || record_.frozen_at.IsZero() || from < record_.frozen_at)
      return OkStatus();
    const Timestamp to = database_.Now();
    ASSIGN_OR_RETURN(const std::vector<kv::Span> spans, SpansAt(to));
    bool has_more = false;
    RETURN_IF_ERROR(local_.Read(spans, from, to, [&](sql::CopiedRecords& page, const std::string&) {
      has_more |= !page.empty();
      return OkStatus();
    }));
    return has_more ? OkStatus() : Edit([](StandbyRecord& record) { record.role = StandbyRole::kHandedOver; });
  }

  // Leaves the cluster a standby until it has all changes of the frozen primary.
  Status TakeOver() {
    if (record_.role != StandbyRole::kFollowing) return OkStatus();
    ASSIGN_OR_RETURN(nlohmann::json peer, CallPeer(record_.connection, "status"));
    if (peer["cluster"] != record_.peer || peer["peer"] != identity_ || peer["role"] == "primary")
      return StandbyRefusal("the primary is not frozen for this standby");
    ASSIGN_OR_RETURN(peer, CallPeer(record_.connection, "hand_over", std::to_string(record_.position.wall_ns)));
    if (peer["role"] != "handed over") return OkStatus();
    RETURN_IF_ERROR(StopJob());
    ASSIGN_OR_RETURN(const StandbyResponse now,
                     local_.Ask({.kind = StandbyRequest::Kind::kProtect, .standby = record_.peer}));
    return BecomePrimary(
        0, {.switched_at = {now.readable.wall_ns, 0}, .frozen_at = {peer["frozen_at"].get<int64_t>(), 0}});
  }

  Status Promote(const std::string& argument) {
    uint64_t margin = 0;
    if (!absl::SimpleAtoi(argument, &margin)) return InvalidArgumentError("the sequence margin must be a number");
    if (record_.role == StandbyRole::kPrimary) return OkStatus();
    if (record_.role == StandbyRole::kFrozen) return Unfreeze();
    if (record_.role == StandbyRole::kFollowing && record_.position.IsZero())
      return StandbyRefusal("the first copy is not complete");
    RETURN_IF_ERROR(StopJob());
    return BecomePrimary(margin, {});
  }

  // Afterwards nothing is applied, and nothing remains of an unfinished interval.
  Status StopJob() {
    const uint64_t job = record_.job;
    RETURN_IF_ERROR(Edit([](StandbyRecord& record) {
      record.job = 0;
      record.copied_to.clear();
    }));
    if (job != 0)
      (void)sources_.jobs.Control(context_, job, jobs::Request::kCancel).ok();  // to release its locks sooner
    for (const kv::Span& span : record_.copying) RETURN_IF_ERROR(database_.ClearSpan(context_, span));
    return OkStatus();
  }

  Status BecomePrimary(uint64_t margin, StandbyRecord next) {
    next.peer = record_.peer;
    RETURN_IF_ERROR(Committed(catalog_.Promote(
        margin, [&](kv::Txn& txn) { return Edit(txn, [&](StandbyRecord& record) { record = next; }); })));
    sources_.log.Event("the standby was promoted", {{"former_primary", record_.peer}});
    return OkStatus();
  }

  StatusOr<std::vector<kv::Span>> SpansAt(Timestamp ts) {
    ASSIGN_OR_RETURN(const sql::CopiedRecords catalog, local_.ReadCatalog({}, ts));
    RETURN_IF_ERROR(addressed_.Apply(catalog));
    std::vector<kv::Span> spans = sql::CopiedCatalogSpans();
    std::ranges::move(addressed_.Sorted(), std::back_inserter(spans));
    return spans;
  }

  // The record commits with the data, so any snapshot of the standby names the primary's time that it equals.
  StatusOr<std::string> Compare() {
    kv::Batch read;
    read.Get(kv::ClusterKey(kStandbyRecord));
    const Timestamp at = database_.Now();
    RETURN_IF_ERROR(database_.Begin({.read_at = at})->Run(context_, read));
    StandbyRecord then;
    RETURN_IF_ERROR(wire::Decode(std::get<kv::GetResponse>(read.responses[0]).value.value_or(""), then));
    if (then.role != StandbyRole::kFollowing || then.position.IsZero())
      return StandbyRefusal("the cluster is not a standby with a complete copy");
    ASSIGN_OR_RETURN(const StandbySource primary, StandbySource::Remote(context_, connect_, then));
    ASSIGN_OR_RETURN(const std::vector<kv::Span> spans, SpansAt(at));
    ASSIGN_OR_RETURN(const StandbyResponse own, local_.Ask({StandbyRequest::Kind::kDigest, {}, at, spans}));
    ASSIGN_OR_RETURN(const StandbyResponse other,
                     primary.Ask({StandbyRequest::Kind::kDigest, {}, then.position, spans}));
    std::set<std::string> different;
    for (size_t i = 0; i < spans.size(); ++i)
      if (i >= other.digests.size() || own.digests[i] != other.digests[i])
        different.insert(addressed_.Describe(spans[i]));
    return nlohmann::json{{"keys", own.keys}, {"different", different}}.dump();
  }

  const runtime::Context& context_;
  const services::DataSources& sources_;
  const ConnectToServer& connect_;
  const std::string identity_;
  kv::Database& database_ = sources_.database;
  const sql::StandbyCatalog catalog_{context_, sources_.catalog};
  const StandbySource local_ = StandbySource::Local(context_, sources_);
  StandbyRecord record_, edited_;
  AddressedSpans addressed_;
};

}  // namespace

Standby::Standby(const services::DataSources& sources, std::string cluster_id, ConnectToServer connect)
    : sources_(sources), cluster_id_(std::move(cluster_id)), connect_(std::move(connect)) {
  sources.jobs.SetResumer(kStandbyJobs, [this](const runtime::Context& node, jobs::Job& job) {
    runtime::Backoff backoff({100ms, 3s});
    Status status = Follow(job);
    while (!status.ok() && job.AwaitRetry(status, backoff).ok()) status = Follow(job);
    if (const auto outcome = job.OutcomeOf(node, status)) job.Conclude(node, *outcome);
  });
}

Status Standby::Follow(jobs::Job& job) const {
  const runtime::Context& context = job.context();
  ASSIGN_OR_RETURN(const auto record,
                   services::ReadClusterRecord<StandbyRecord>(context, sources_.database, kStandbyRecord));
  if (record.job != job.record().id) return OkStatus();
  ASSIGN_OR_RETURN(const std::string identity, StandbyIdentity(context, sources_.database, cluster_id_));
  if (identity != record.own) return StandbyRefusal("the cluster was recovered, so it is no longer a copy");
  ASSIGN_OR_RETURN(StandbySource primary, StandbySource::Remote(context, connect_, record));
  return StandbyJob(sources_, job, std::move(primary), record).Run();
}

StatusOr<std::string> Standby::Call(const runtime::Context& context, std::string_view line) const {
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources_.catalog.FindAccess(context));
  if (!sources_.version.IsActive(kv::Feature::kStandby) || !access->cluster().is_divided)
    return sql::AwaitsUpgrade("a standby");
  ASSIGN_OR_RETURN(std::string identity, StandbyIdentity(context, sources_.database, cluster_id_));
  const size_t space = line.find(' ');
  auto result = StandbyCommand(context, sources_, connect_, std::move(identity))
                    .Run(line.substr(0, space), std::string(line.substr(space + 1)));
  if (!result.ok()) return sql::ToSqlError(result.status()).WithPayload(nullptr);
  return result;
}

StatusOr<std::optional<Duration>> Standby::Lag(const runtime::Context& context) const {
  ASSIGN_OR_RETURN(const auto record,
                   services::ReadClusterRecord<StandbyRecord>(context, sources_.database, kStandbyRecord));
  const Timestamp reached = record.position.IsZero() ? record.target : record.position;
  if (record.role != StandbyRole::kFollowing || reached.IsZero()) return std::optional<Duration>();
  return std::optional(Duration(sources_.database.Now().wall_ns - reached.wall_ns));
}

}  // namespace orrery::replication
