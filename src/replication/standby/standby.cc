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

#include "orrery/base/ignore_error.h"
#include "orrery/base/json_dump.h"
#include "orrery/jobs/records.h"
#include "orrery/kv/client/protection.h"
#include "orrery/replication/database_fence.h"
#include "orrery/runtime/backoff.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/catalog/prepared_transactions.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/types/password.h"
#include "orrery/sql/types/version_19.h"
#include "replication/standby/standby_duties.h"
#include "replication/standby/standby_job.h"
#include "replication/standby/standby_rewind.h"
#include "replication/takeover/fence_job.h"

namespace orrery::replication {
namespace {

constexpr char kStandbyJobs[] = "standby";
constexpr char kTakeoverJobs[] = "takeover";    // the payload is the number of seconds before it acts
constexpr char kPromotionJobs[] = "promotion";  // the payload has the options of `promote`

// The options of a command. An earlier dbctl sends only the value of the first.
class StandbyArguments {
 public:
  StandbyArguments(const std::string& text, const char* first)
      : json_(nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false)) {
    if (!json_.is_object()) json_ = nlohmann::json::object({{first, text}});
  }
  std::string Text(const char* name) const {
    return json_.contains(name) && json_[name].is_string() ? json_[name].get<std::string>() : "";
  }
  bool Flag(const char* name) const { return json_.contains(name) && json_[name] == true; }

 private:
  nlohmann::json json_;
};

// What a promoted cluster sends to its former primary.
struct FenceRequest {
  std::string primary, former;
  Timestamp promoted;
  StandbyDuties duties;
  template <class V>
  void Visit(V& v) {
    v(1, primary);
    v(2, former);
    v(3, promoted);
    v(4, duties);
  }
};

Status StandbyRefusal(const std::string& message) { return {Code::kFailedPrecondition, "55000", message}; }

// The time of the primary that the standby has reached, which may be through another standby.
Timestamp ReachedTime(const StandbyRecord& record, const StandbyDuties& duties) {
  const bool is_relayed =
      duties.as_of >= record.position && !duties.upstream_position.IsZero() && duties.upstream != record.own;
  return is_relayed ? std::min(record.position, duties.upstream_position) : record.position;
}

// One call of orrery.standby().
class StandbyCommand {
 public:
  StandbyCommand(const runtime::Context& context, const services::DataSources& sources, const ConnectToServer& connect,
                 std::string identity)
      : context_(context), sources_(sources), connect_(connect), identity_(std::move(identity)) {}

  StatusOr<std::string> Run(std::string_view command, const std::string& argument) {
    if (command == "serve") return Serve(argument);
    RETURN_IF_ERROR(Load());
    if (command == "compare") return Compare();
    if (command == "fence_database") {
      ASSIGN_OR_RETURN(const uint64_t job, StartDatabaseFence(context_, sources_, argument));
      return std::to_string(job);
    }
    if (command == "source") return DescribeSource(context_, sources_, argument);
    if (command == "rejoin") return Rejoin({argument, "url"});
    if (command == "follow") RETURN_IF_ERROR(Follow(argument));
    else if (command == "freeze") RETURN_IF_ERROR(Freeze({argument, "standby"}));
    else if (command == "unfreeze") RETURN_IF_ERROR(Unfreeze());
    else if (command == "take_over") RETURN_IF_ERROR(TakeOver());
    else if (command == "promote") RETURN_IF_ERROR(Promote({argument, "margin"}));
    else if (command == "hand_over") RETURN_IF_ERROR(HandOver(argument));
    else if (command == "fence") RETURN_IF_ERROR(AcceptFence(argument));
    else if (command == "fence_first") RETURN_IF_ERROR(FenceFirst(argument));
    else if (command == "forget") RETURN_IF_ERROR(Forget(argument));
    else if (command == "check_commit") RETURN_IF_ERROR(CheckCommit());
    else if (command == "check_tables") RETURN_IF_ERROR(CheckTables());
    else if (command == "probe") return Probe(argument);
    else if (command != "status") return Status(Code::kInvalidArgument, "22023", "unknown command of orrery.standby()");
    return Describe();
  }

  // Finishes or undoes what the command that created the job has left open.
  Status Supervise(uint64_t job) {
    RETURN_IF_ERROR(Load());
    if (promotion_.job == job) {
      ASSIGN_OR_RETURN(const StandbyDuties duties, ReadDuties(context_, sources_, database_.Now()));
      return SendFence(promotion_.connection, {identity_, promotion_.former, promotion_.promoted, duties});
    }
    if (record_.job != job || record_.own != identity_) return OkStatus();
    if (record_.role == StandbyRole::kFrozen) {
      RETURN_IF_ERROR(Unfreeze());
      sources_.log.Event("an abandoned switchover was undone");
      return OkStatus();
    }
    const std::string connection = record_.connection;
    if (connection.empty()) return OkStatus();
    RETURN_IF_ERROR(CallPeer(connection, "take_over").status());
    return Follow(connection);
  }

  // A primary that was fenced for this standby cannot resume, so the promotion must not depend on dbctl.
  Status FinishPromotion(const jobs::Record& job) {
    constexpr Duration kPatience = 80s;
    for (;;) {
      RETURN_IF_ERROR(Load());
      if (record_.role != StandbyRole::kFollowing || record_.own != identity_) return OkStatus();
      if (Duration(database_.Now().wall_ns - job.started_wall_ns) > kPatience) break;
      RETURN_IF_ERROR(context_.runtime().scheduler().SleepFor(context_, 1s));
    }
    ASSIGN_OR_RETURN(nlohmann::json peer, CallPeer(record_.connection, "status"));
    if (peer["role"] != "fenced" || peer["peer"] != identity_) return OkStatus();
    RETURN_IF_ERROR(FenceFirst(""));
    return Promote({job.payload, "margin"});
  }

 private:
  using Also = sql::StandbyCatalog::Also;

  Status Load() {
    ASSIGN_OR_RETURN(record_, services::ReadClusterRecord<StandbyRecord>(context_, database_, kStandbyRecord));
    ASSIGN_OR_RETURN(promotion_, services::ReadClusterRecord<PromotionRecord>(context_, database_, kPromotionRecord));
    if (promotion_.own != identity_) promotion_ = {promotion_.latest};
    return OkStatus();
  }

  // A former primary that has followed beyond the promotion has rejoined.
  Status NoteProgress(const StandbyRequest& request) const {
    ASSIGN_OR_RETURN(const auto known,
                     services::ReadClusterRecord<PromotionRecord>(context_, database_, kPromotionRecord));
    if (known.former != request.standby || request.from <= known.promoted) return OkStatus();
    return services::PutClusterRecord(context_, database_, kPromotionRecord, PromotionRecord{known.latest});
  }

  StatusOr<std::string> Serve(const std::string& argument) const {
    StandbyRequest request;
    const std::optional<std::string> bytes = sql::FromBase64(argument);
    if (!bytes || !wire::Decode(*bytes, request).ok()) return InvalidArgumentError("malformed request of a standby");
    ASSIGN_OR_RETURN(StandbyResponse response, ServeStandby(context_, sources_, request));
    if (request.kind == StandbyRequest::Kind::kProtect) RETURN_IF_ERROR(NoteProgress(request));
    response.identity = identity_;
    return sql::ToBase64(wire::Encode(response));
  }

  // Runs a command at the other cluster.
  StatusOr<nlohmann::json> CallPeer(const std::string& connection, const char* command,
                                    const std::string& argument = "") const {
    if (!connect_) return UnsupportedError("a connection from this node");
    if (connection.empty()) return StandbyRefusal("the URL of the other cluster is missing");  // libpq has a default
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
    return DumpJson(peer);
  }

  StatusOr<std::string> Describe() const {
    constexpr const char* kRoles[] = {"primary", "standby", "frozen", "handed over"};
    nlohmann::ordered_json out{
        {"role", record_.is_fenced() ? "fenced" : kRoles[size_t(record_.role) % std::size(kRoles)]},
        {"cluster", identity_},
        {"peer", record_.peer},
        {"state", nullptr},
        {"lag_s", nullptr},
        {"bytes", 0},
        {"frozen_at", record_.frozen_at.wall_ns},
        {"switched_at", record_.switched_at.wall_ns}};
    out["version"] = sources_.version.active();
    out["former"] = promotion_.former;
    out["forked_at"] = promotion_.forked.wall_ns;
    out["promoted_at"] = promotion_.promoted.wall_ns;
    out["standbys"] = nlohmann::ordered_json::array();
    ASSIGN_OR_RETURN(const auto protections, kv::ListProtections(context_, database_));
    for (const std::string prefix = StandbyProtection(""); const kv::Protection& one : protections) {
      if (!one.owner.starts_with(prefix)) continue;
      out["standbys"].push_back({{"cluster", one.owner.substr(prefix.size())},
                                 {"lag_s", double(database_.Now().wall_ns - one.since.wall_ns) / 1e9}});
    }
    ASSIGN_OR_RETURN(const auto prepared, sql::PreparedTransactions(database_).List(context_));
    for (const sql::PreparedTransaction& one : prepared) out["prepared"].push_back(one.identifier);
    DutyList list;
    Timestamp reached;
    if (record_.role == StandbyRole::kFollowing) {
      ASSIGN_OR_RETURN(const StandbyDuties duties, StoredDuties());
      reached = ReachedTime(record_, duties);
      out["upstream"] = duties.upstream;
      ASSIGN_OR_RETURN(list, ListDuties(context_, sources_, duties));
      for (const std::string& other : duties.standbys)
        if (other != StandbyProtection(identity_)) list.left_behind.push_back(other + ", which keeps its primary");
    }
    out["duties"] = list.movable;
    out["left_behind"] = list.left_behind;
    if (record_.role == StandbyRole::kFollowing) {
      const StatusOr<jobs::Record> job = sources_.jobs.Find(context_, record_.job);
      if (job.status().code() != Code::kNotFound) RETURN_IF_ERROR(job.status());
      const bool is_running = job.ok() && job->state == jobs::State::kRunning && job->request == jobs::Request::kRun;
      out["state"] = is_running ? job->progress.phase : "stopped";
      if (job.ok()) out["bytes"] = job->progress.bytes_done;
      if (!reached.IsZero()) out["lag_s"] = double(database_.Now().wall_ns - reached.wall_ns) / 1e9;
    }
    return DumpJson(out);
  }

  StatusOr<StandbyDuties> StoredDuties() const {
    ASSIGN_OR_RETURN(StandbyDuties duties,
                     services::ReadClusterRecord<StandbyDuties>(context_, database_, kDutiesRecord));
    if (duties.as_of < record_.position) return StandbyDuties();
    return duties;
  }

  StatusOr<StandbySource> ConnectToPeer(const std::string& peer, const std::string& connection) const {
    return StandbySource::Remote(context_, connect_, {.own = identity_, .peer = peer, .connection = connection});
  }

  StatusOr<StandbyDuties> DutiesOfPeer(const std::string& peer, const std::string& connection) const {
    ASSIGN_OR_RETURN(const StandbySource source, ConnectToPeer(peer, connection));
    ASSIGN_OR_RETURN(const StandbyResponse response, source.Ask({StandbyRequest::Kind::kDuties}));
    StandbyDuties duties;
    RETURN_IF_ERROR(wire::Decode(response.duties, duties));
    return duties;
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
    sources_.update_conditions();
    return status;
  }
  Status Edit(const std::function<void(StandbyRecord&)>& edit) {
    return Committed(database_.RunTxn(context_, "standby", [&](kv::Txn& txn) { return Edit(txn, edit); }));
  }

  Status CheckCommit() const {
    if (record_.role == StandbyRole::kPrimary || record_.role == StandbyRole::kFrozen) return OkStatus();
    return {Code::kFailedPrecondition, "25006", "cannot commit, because another cluster accepts the writes"};
  }

  // Fails if this cluster has a table that no standby can copy.
  Status CheckTables() const {
    ASSIGN_OR_RETURN(const sql::CopiedRecords catalog,
                     StandbySource::Local(context_, sources_).ReadCatalog({}, database_.Now()));
    return AddressedSpans().Apply(catalog);
  }

  Status CheckIsNew() const {
    ASSIGN_OR_RETURN(const uint64_t last_id, LastDescriptorId(context_, database_));
    if (last_id == 0) return OkStatus();
    return StandbyRefusal("the cluster is not new")
        .WithHint("A standby starts as a cluster in which nothing was ever created.");
  }

  Status Follow(const std::string& connection) {
    ASSIGN_OR_RETURN(nlohmann::json peer, CallPeer(connection, "status"));
    if (peer["cluster"] == identity_) return StandbyRefusal("a cluster cannot be its own standby");
    if (record_.role != StandbyRole::kFollowing && peer["former"] == identity_)
      return StandbyRefusal("the cluster is the former primary of the other one: use dbctl standby rejoin");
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
    ASSIGN_OR_RETURN(const StandbyDuties moved, turns ? DutiesOfPeer(record_.peer, connection) : StandbyDuties());
    const auto commit = [&](const Also& also) {
      return catalog_.BecomeStandby([&](kv::Txn& txn) {
        // Subscriptions that a primary of an earlier release has not taken over resume after a switch back.
        if (!moved.subscriptions.empty()) RETURN_IF_ERROR(DutyChange(context_, sources_, txn).ForgetSubscriptions());
        if (turns) RETURN_IF_ERROR(DutyChange(context_, sources_, txn).Shed(moved));
        return also(txn);
      });
    };
    return BeginFollowing({.peer = peer["cluster"], .connection = connection, .position = start}, commit);
  }

  // `commit` runs its argument in a transaction. A cluster that already follows keeps its position.
  Status BeginFollowing(StandbyRecord next, const std::function<Status(const Also&)>& commit) {
    next.role = StandbyRole::kFollowing;
    jobs::Record job{
        .kind = kStandbyJobs, .description = "follow cluster " + next.peer, .progress = {.phase = "starting"}};
    RETURN_IF_ERROR(sources_.jobs.Reserve(context_, job));
    RETURN_IF_ERROR(Committed(commit([&](kv::Txn& txn) {
      RETURN_IF_ERROR(sources_.jobs.Create(context_, txn, job));
      return Edit(txn, [&](StandbyRecord& record) {
        if (record.role != StandbyRole::kFollowing) record = next;
        record.connection = next.connection;
        record.job = job.id;
      });
    })));
    sources_.jobs.Launch(job);
    sources_.log.Event("the cluster follows a primary", {{"primary", record_.peer}});
    return kv::EndProtection(context_, database_, StandbyProtection(record_.peer));
  }

  Status Forget(const std::string& standby) const {
    ASSIGN_OR_RETURN(const auto protections, kv::ListProtections(context_, database_));
    if (std::ranges::count(protections, StandbyProtection(standby), &kv::Protection::owner) == 0)
      return StandbyRefusal("the cluster has no standby " + standby);
    return kv::EndProtection(context_, database_, StandbyProtection(standby));
  }

  Status SendFence(const std::string& connection, const FenceRequest& request) const {
    ASSIGN_OR_RETURN(nlohmann::json peer, CallPeer(connection, "status"));
    if (peer["cluster"] == identity_) return StandbyRefusal("the URL of the former primary now leads to this cluster");
    if (peer["cluster"] != request.former) {
      sources_.log.Event("the former primary was replaced", {{"former_primary", request.former}});
      return OkStatus();
    }
    if (peer["role"] != "primary" && peer["role"] != "frozen" && peer["peer"] != identity_)
      return StandbyRefusal("cluster " + DumpJson(peer["peer"]) + " has replaced the former primary");
    if (peer["role"] == "standby") return OkStatus();
    // An earlier release knows no fence, but its freeze has no deadline.
    if (!peer.contains("duties")) RETURN_IF_ERROR(CallPeer(connection, "freeze", identity_).status());
    else RETURN_IF_ERROR(CallPeer(connection, "fence", sql::ToBase64(wire::Encode(request))).status());
    // Transactions that have already written could still commit.
    const runtime::Context limited = context_.WithTimeout(10s);
    ASSIGN_OR_RETURN(const auto server, connect_(limited, {connection, "standby"}));
    for (;;) {
      ASSIGN_OR_RETURN(const std::string writers,
                       server->Value(limited,
                                     "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity "
                                     "WHERE pid IN (SELECT pid FROM pg_locks WHERE mode = 'RowExclusiveLock')"));
      if (writers == "0") break;
      RETURN_IF_ERROR(context_.runtime().scheduler().SleepFor(limited, 50ms));
    }
    ASSIGN_OR_RETURN(const std::string prepared, server->Value(limited, "SELECT 1 FROM pg_prepared_xacts"));
    if (!prepared.empty() && !peer.contains("duties"))  // an earlier release would commit them
      return StandbyRefusal("the former primary has prepared transactions");
    sources_.log.Event("the former primary was fenced", {{"former_primary", request.former}});
    return OkStatus();
  }

  // Before the promotion beside a primary that responds. Afterwards, the standby has all its commits. With the options
  // of the promotion, it starts the job that finishes it.
  Status FenceFirst(const std::string& promotion) {
    if (record_.role != StandbyRole::kFollowing || record_.position.IsZero())
      return StandbyRefusal("the cluster is not a standby with a complete copy");
    if (!promotion.empty()) {
      jobs::Record job{.kind = kPromotionJobs, .description = "replace cluster " + record_.peer, .payload = promotion};
      RETURN_IF_ERROR(database_.RunTxn(context_, "standby",
                                       [&](kv::Txn& txn) { return sources_.jobs.Create(context_, txn, job); }));
      sources_.jobs.Launch(job);
    }
    // The duties stay until the promotion, because the standby goes on copying them.
    RETURN_IF_ERROR(SendFence(record_.connection, {identity_, record_.peer, database_.Now()}));
    const Timestamp end{database_.Now().wall_ns + 2 * sources_.clock_offset_max.count(), 0};
    const runtime::Context limited = context_.WithTimeout(3s + 4 * sources_.clock_offset_max);
    while (record_.role == StandbyRole::kFollowing && record_.position < end) {
      RETURN_IF_ERROR(context_.runtime().scheduler().SleepFor(limited, 100ms).Annotate("waiting for the last changes"));
      RETURN_IF_ERROR(Load());
    }
    return OkStatus();
  }

  Status AcceptFence(const std::string& argument) {
    FenceRequest request;
    if (!wire::Decode(sql::FromBase64(argument).value_or(""), request).ok())
      return InvalidArgumentError("malformed fence");
    RETURN_IF_ERROR(CheckFence(request));
    return Fence(request);
  }

  Status CheckFence(const FenceRequest& request) const {
    // After promotions in both directions, each cluster remembers the other as its former primary.
    const Timestamp own = std::max(promotion_.latest, record_.switched_at);
    if (request.former == identity_ && own < request.promoted) return OkStatus();
    return StandbyRefusal("the other cluster was not promoted in the place of this one");
  }

  Status Fence(const FenceRequest& request) {
    if (record_.role == StandbyRole::kFollowing) return OkStatus();
    return Committed(catalog_.BecomeStandby([&](kv::Txn& txn) {
      const DutyChange duties(context_, sources_, txn);
      RETURN_IF_ERROR(duties.InterruptSubscriptions());
      RETURN_IF_ERROR(duties.Shed(request.duties));
      return Edit(txn,
                  [&](StandbyRecord& record) { record = {.role = StandbyRole::kHandedOver, .peer = request.primary}; });
    }));
  }

  // Returns what the cluster loses. Without `applies`, it changes nothing.
  StatusOr<std::string> Rejoin(const StandbyArguments& arguments) {
    const std::string connection = arguments.Text("url");
    ASSIGN_OR_RETURN(nlohmann::json peer, CallPeer(connection, "status"));
    if (record_.role == StandbyRole::kFollowing) return StandbyRefusal("the cluster is already a standby");
    if (!peer["forked_at"].is_number_integer() || !peer["promoted_at"].is_number_integer() ||
        !peer["former"].is_string())
      return StandbyRefusal("the other cluster runs an earlier release");
    FenceRequest request{
        peer["cluster"].get<std::string>(), peer["former"].get<std::string>(), {peer["promoted_at"].get<int64_t>(), 0}};
    RETURN_IF_ERROR(CheckFence(request));
    ASSIGN_OR_RETURN(const auto prepared, sql::PreparedTransactions(database_).List(context_));
    std::string names;
    for (const sql::PreparedTransaction& one : prepared) names += " " + QuotedText(one.identifier);
    if (!names.empty()) return StandbyRefusal("the cluster has transactions that need ROLLBACK PREPARED:" + names);
    StandbyRewind rewind(context_, sources_, {peer["forked_at"].get<int64_t>(), 0});
    if (arguments.Flag("applies")) {
      ASSIGN_OR_RETURN(request.duties, DutiesOfPeer(request.primary, connection));
      RETURN_IF_ERROR(Fence(request));
      RETURN_IF_ERROR(catalog_.AwaitWriters().Annotate("waiting for writers"));
    }
    RETURN_IF_ERROR(rewind.Survey());
    nlohmann::ordered_json lost{{"tables", nlohmann::ordered_json::array()},
                                {"catalog_records", rewind.lost_definitions()}};
    for (const auto& [table, rows] : rewind.lost_rows())
      lost["tables"].push_back({{"table", table},
                                {"inserted", rows.inserted},
                                {"updated", rows.updated},
                                {"deleted", rows.deleted},
                                {"keys", rows.keys}});
    const std::string report = DumpJson(lost);
    if (!arguments.Flag("applies")) return report;
    if ((!rewind.lost_rows().empty() || rewind.lost_definitions() > 0) && !arguments.Flag("discards"))
      return StandbyRefusal("the cluster has commits that the primary lacks");
    ASSIGN_OR_RETURN(const StandbySource primary, ConnectToPeer(request.primary, connection));
    RETURN_IF_ERROR(primary.Ask({StandbyRequest::Kind::kProtect, request.promoted}).status());
    RETURN_IF_ERROR(rewind.CheckEquals(primary, request.promoted));
    RETURN_IF_ERROR(BeginFollowing({.peer = request.primary, .connection = connection, .position = request.promoted},
                                   [&](const Also& also) {
                                     return rewind.Apply([&](kv::Txn& txn) {
                                       RETURN_IF_ERROR(DutyChange(context_, sources_, txn).ForgetSubscriptions());
                                       return also(txn);
                                     });
                                   }));
    return report;
  }

  Status Freeze(const StandbyArguments& arguments) {
    const std::string standby = arguments.Text("standby"), seconds = arguments.Text("seconds");
    if (record_.role == StandbyRole::kFollowing || (record_.role != StandbyRole::kPrimary && record_.peer != standby))
      return StandbyRefusal("the cluster is not a primary");
    if (record_.role == StandbyRole::kHandedOver) return OkStatus();
    uint32_t pause_s = 120;
    if (!seconds.empty() && !absl::SimpleAtoi(seconds, &pause_s)) return InvalidArgumentError("malformed pause");
    jobs::Record job{.kind = kTakeoverJobs,
                     .description = "limit the switchover to cluster " + standby,
                     .payload = std::to_string(pause_s)};
    RETURN_IF_ERROR(sources_.jobs.Reserve(context_, job));
    const StandbyRecord frozen{
        .role = StandbyRole::kFrozen, .peer = standby, .connection = arguments.Text("url"), .job = job.id};
    RETURN_IF_ERROR(Committed(catalog_.BecomeStandby([&](kv::Txn& txn) {
      RETURN_IF_ERROR(DutyChange(context_, sources_, txn).InterruptSubscriptions());
      RETURN_IF_ERROR(sources_.jobs.Create(context_, txn, job));
      return Edit(txn, [&](StandbyRecord& record) { record = frozen; });
    })));
    sources_.jobs.Launch(job);
    const runtime::Context limited = context_.WithTimeout(std::chrono::seconds(pause_s));
    const Status awaited = sql::StandbyCatalog(limited, sources_.catalog).AwaitWriters();
    if (context_.Check().ok() && !limited.Check().ok())
      return StandbyRefusal("the pause has ended while waiting for writers");
    RETURN_IF_ERROR(awaited.Annotate("waiting for writers"));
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
    return BecomePrimary(0,
                         {.switched_at = {now.readable.wall_ns, 0}, .frozen_at = {peer["frozen_at"].get<int64_t>(), 0}},
                         /*takes_duties=*/true);
  }

  // Without a fence, the former primary may continue, so the cluster leaves the duties to it.
  Status Promote(const StandbyArguments& arguments) {
    constexpr uint64_t kSkippedIds = 10'000;
    uint64_t margin = 0;
    if (!absl::SimpleAtoi(arguments.Text("margin"), &margin))
      return InvalidArgumentError("the sequence margin must be a number");
    if (record_.role == StandbyRole::kPrimary) return OkStatus();
    if (record_.role == StandbyRole::kFrozen) return Unfreeze();
    if (record_.role == StandbyRole::kFollowing && record_.position.IsZero())
      return StandbyRefusal("the first copy is not complete");
    RETURN_IF_ERROR(StopJob());
    const bool was_primary = record_.role == StandbyRole::kHandedOver;
    if (was_primary || !arguments.Flag("fences")) return BecomePrimary(margin, {}, /*takes_duties=*/was_primary);
    // The former primary may have used further IDs for tables whose spans it has yet to erase.
    RETURN_IF_ERROR(database_.AllocateIds(context_, kv::kNextDescriptorId, kSkippedIds).status());
    ASSIGN_OR_RETURN(const StandbyResponse now,
                     local_.Ask({.kind = StandbyRequest::Kind::kProtect, .standby = record_.peer}));
    promotion_ = {{}, identity_, record_.peer, record_.connection, record_.position, {now.readable.wall_ns, 0}};
    return BecomePrimary(margin, {}, /*takes_duties=*/true);
  }

  // Afterwards nothing is applied, and nothing remains of an unfinished interval.
  Status StopJob() {
    const uint64_t job = record_.job;
    RETURN_IF_ERROR(Edit([](StandbyRecord& record) {
      record.job = 0;
      record.copied_to.clear();
    }));
    if (job != 0)
      IgnoreError(sources_.jobs.Control(context_, job, jobs::Request::kCancel),
                  "the job can no longer commit; this only ends it sooner");
    for (const kv::Span& span : record_.copying) RETURN_IF_ERROR(database_.ClearSpan(context_, span));
    return OkStatus();
  }

  Status BecomePrimary(uint64_t margin, StandbyRecord next, bool takes_duties) {
    next.peer = record_.peer;
    ASSIGN_OR_RETURN(StandbyDuties duties, StoredDuties());
    if (!takes_duties) {  // without its position, a subscription would copy its tables again
      duties = {.subscriptions = duties.subscriptions, .tables = duties.tables};
      for (SubscriptionState& state : duties.subscriptions) {
        state.job = 0;
        state.error = "left to the former primary; ALTER SUBSCRIPTION ... ENABLE takes it over";
      }
    }
    const bool needs_fence = !promotion_.former.empty() && promotion_.job == 0;
    promotion_.latest = database_.Now();
    std::vector<jobs::Record> created;
    RETURN_IF_ERROR(Committed(catalog_.Promote(margin, [&](kv::Txn& txn) -> Status {
      ASSIGN_OR_RETURN(created, DutyChange(context_, sources_, txn).Take(duties));
      if (needs_fence) {
        created.push_back({.kind = kTakeoverJobs, .description = "fence cluster " + next.peer});
        RETURN_IF_ERROR(sources_.jobs.Create(context_, txn, created.back()));
        promotion_.job = created.back().id;
      }
      RETURN_IF_ERROR(services::WriteClusterRecord(context_, txn, kPromotionRecord, promotion_));
      return Edit(txn, [&](StandbyRecord& record) { record = next; });
    })));
    for (const jobs::Record& job : created) sources_.jobs.Launch(job);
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
    return DumpJson(nlohmann::json{{"keys", own.keys}, {"different", different}});
  }

  const runtime::Context& context_;
  const services::DataSources& sources_;
  const ConnectToServer& connect_;
  const std::string identity_;
  kv::Database& database_ = sources_.database;
  const sql::StandbyCatalog catalog_{context_, sources_.catalog};
  const StandbySource local_ = StandbySource::Local(context_, sources_);
  StandbyRecord record_, edited_;
  PromotionRecord promotion_;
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
  sources.jobs.SetResumer(kTakeoverJobs, [this](const runtime::Context& node, jobs::Job& job) {
    const Status status = PersistInJob(job, [&] { return Supervise(job); });
    if (const auto outcome = job.OutcomeOf(node, status)) job.Conclude(node, *outcome);
  });
  sources.jobs.SetResumer(kPromotionJobs, [this](const runtime::Context& node, jobs::Job& job) {
    const Status status = PersistInJob(job, [&]() -> Status {
      ASSIGN_OR_RETURN(std::string identity, StandbyIdentity(job.context(), sources_.database, cluster_id_));
      return StandbyCommand(job.context(), sources_, connect_, std::move(identity)).FinishPromotion(job.record());
    });
    if (const auto outcome = job.OutcomeOf(node, status)) job.Conclude(node, *outcome);
  });
  sources.jobs.SetResumer(kDatabaseFenceJobs, [this](const runtime::Context& node, jobs::Job& job) {
    ResumeDatabaseFence(node, sources_, connect_, job);
  });
}

Status Standby::Supervise(jobs::Job& job) const {
  const runtime::Context& context = job.context();
  const int64_t seconds = std::strtoll(job.record().payload.c_str(), nullptr, 10);
  while (Duration(sources_.database.Now().wall_ns - job.record().started_wall_ns) / 1s < seconds) {
    ASSIGN_OR_RETURN(const auto record,
                     services::ReadClusterRecord<StandbyRecord>(context, sources_.database, kStandbyRecord));
    if (record.job != job.record().id) return OkStatus();
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1s));
  }
  ASSIGN_OR_RETURN(std::string identity, StandbyIdentity(context, sources_.database, cluster_id_));
  return StandbyCommand(context, sources_, connect_, std::move(identity)).Supervise(job.record().id);
}

StatusOr<StandbyTroubles> Standby::FindTroubles(const runtime::Context& context) const {
  constexpr Duration kLagMax = 30s, kReportedLagMax = 1min;  // earlier releases report only every 20 s
  const auto age = [&](Timestamp ts) { return Duration(sources_.database.Now().wall_ns - ts.wall_ns); };
  StandbyTroubles troubles;
  ASSIGN_OR_RETURN(const auto record,
                   services::ReadClusterRecord<StandbyRecord>(context, sources_.database, kStandbyRecord));
  if (record.is_fenced()) {
    troubles.pauses.emplace_back("the cluster is fenced for its standby: see dbctl standby promote and rejoin");
  } else if (record.role == StandbyRole::kFollowing) {
    const StatusOr<jobs::Record> job = sources_.jobs.Find(context, record.job);
    if (job.status().code() != Code::kNotFound) RETURN_IF_ERROR(job.status());
    ASSIGN_OR_RETURN(const auto duties,
                     services::ReadClusterRecord<StandbyDuties>(context, sources_.database, kDutiesRecord));
    if (!job.ok() || job->state != jobs::State::kRunning || job->request != jobs::Request::kRun ||
        job->progress.phase.starts_with("retrying") ||
        (!record.position.IsZero() && age(ReachedTime(record, duties)) > kLagMax))
      troubles.stuck.emplace_back("this standby does not keep up with its primary: see dbctl standby status");
    if (duties.is_fenced && duties.upstream == record.own)
      troubles.pauses.emplace_back("a promotion has fenced the primary: repeat it if it was interrupted");
    else if (duties.is_fenced)
      troubles.stuck.emplace_back("the primary of this standby is fenced, and receives no changes");
  } else if (record.role != StandbyRole::kPrimary) {
    troubles.pauses.emplace_back("a switchover has paused writes: repeat it if it was interrupted");
  }
  ASSIGN_OR_RETURN(const auto promotion,
                   services::ReadClusterRecord<PromotionRecord>(context, sources_.database, kPromotionRecord));
  ASSIGN_OR_RETURN(const auto running,
                   services::ListClusterRecords<jobs::Record>(context, sources_.database, jobs::kRunningJobs));
  for (const jobs::Record& job : running) {
    const std::string& phase = job.progress.phase;
    if ((job.id == promotion.job || job.kind == kDatabaseFenceJobs) && phase.starts_with("retrying") &&
        !IsSilence(phase) && !phase.ends_with(kAwaitsPromotion))
      troubles.stuck.push_back("the former primary responds, but job " + std::to_string(job.id) +
                               " cannot fence it: see orrery.jobs, and use dbctl job cancel if it needs no fence");
  }
  ASSIGN_OR_RETURN(const auto protections, kv::ListProtections(context, sources_.database));
  for (const kv::Protection& protection : protections) {
    const bool is_for_rejoin = protection.owner == StandbyProtection(promotion.former);
    if (protection.owner.starts_with(StandbyProtection("")) && !is_for_rejoin &&
        age(protection.since) > kReportedLagMax)
      troubles.stuck.push_back("the " + protection.owner + " is over a minute behind: see dbctl standby --help");
  }
  return troubles;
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
  if (record.role != StandbyRole::kFollowing) return std::optional<Duration>();
  ASSIGN_OR_RETURN(const auto duties,
                   services::ReadClusterRecord<StandbyDuties>(context, sources_.database, kDutiesRecord));
  const Timestamp reached = record.position.IsZero() ? record.target : ReachedTime(record, duties);
  if (reached.IsZero()) return std::optional<Duration>();
  return std::optional(Duration(sources_.database.Now().wall_ns - reached.wall_ns));
}

}  // namespace orrery::replication
