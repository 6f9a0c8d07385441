#include "replication/takeover/fence_job.h"

#include <algorithm>
#include <cstdlib>

#include "orrery/replication/database_fence.h"
#include "orrery/replication/subscription_state.h"
#include "orrery/runtime/backoff.h"
#include "orrery/services/cluster_records.h"

namespace orrery::replication {
namespace {

constexpr char kFenceRecords[] = "fence/";  // docs/formats/keys.md

// It is not the job's payload, because it may contain a password.
struct FenceRecord {
  uint64_t job = 0;
  std::string connection;
  template <class V>
  void Visit(V& v) {
    v(1, job);
    v(2, connection);
  }
};

// A fence on a source that a third database has replaced would leave that one writable.
Status FenceSourceOf(const sql::DatabaseDescriptor& promoted, const DatabaseFence& fence, const jobs::Record& job) {
  constexpr std::string_view kSource = "dbctl.source_";
  const std::string owner = "promotion at " + std::to_string(job.started_wall_ns);
  ASSIGN_OR_RETURN(const std::string present, fence.Owner());
  bool is_own = present == owner;
  for (const std::string& setting : promoted.settings) {
    if (is_own || !setting.starts_with(kSource) || !setting.ends_with("=" + job.payload)) continue;
    ASSIGN_OR_RETURN(const SourceRole role,
                     fence.RoleFor(setting.substr(kSource.size(), setting.find('=') - kSource.size())));
    is_own = role == SourceRole::kPrimary;
  }
  return is_own ? fence.CloseWhatIsPossible(owner)
                : FailedPreconditionError("another database has replaced the source");
}

Status TryDatabaseFence(const services::DataSources& sources, const ConnectToServer& connect, const jobs::Job& job) {
  const runtime::Context context = job.context().WithTimeout(1min);
  const std::string& identity = job.record().payload;
  ASSIGN_OR_RETURN(const auto record,
                   services::ReadClusterRecord<FenceRecord>(context, sources.database, kFenceRecords + identity));
  if (record.job != job.record().id) return OkStatus();
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources.catalog.FindAccessIn(context, sql::kDatabaseId));
  const std::string id = std::to_string(record.job);
  const auto is_promoted = [&](const auto& database) {
    return std::ranges::count(database.settings, "dbctl.fence=" + id) > 0;
  };
  const auto& databases = access->databases();
  const auto promoted = std::ranges::find_if(databases, is_promoted);
  if (promoted == databases.end()) return UnavailableError(kAwaitsPromotion);
  if (!connect) return UnsupportedError("a connection from this node");
  ASSIGN_OR_RETURN(const auto server, connect(context, {record.connection, "fence"}));
  ASSIGN_OR_RETURN(const std::string found, IdentifyDatabase(context, *server, connect, record.connection));
  if (found == identity) RETURN_IF_ERROR(FenceSourceOf(*promoted, {context, *server}, job.record()));
  sources.log.Event(found == identity ? "the former primary was fenced" : "the former primary was replaced",
                    {{"former_primary", identity}});
  return OkStatus();
}

}  // namespace

Status PersistInJob(jobs::Job& job, const std::function<Status()>& attempt) {
  constexpr Duration kPatience = 7 * 24h;
  for (runtime::Backoff backoff({100ms, 1s});;) {
    RETURN_IF_ERROR(job.Pace());
    const Status status = attempt();
    const Duration age(job.context().runtime().clock().WallNowNs() - job.record().started_wall_ns);
    if (status.ok() || age > kPatience) return status;
    RETURN_IF_ERROR(job.AwaitRetry(status, backoff));
  }
}

StatusOr<uint64_t> StartDatabaseFence(const runtime::Context& context, const services::DataSources& sources,
                                      const std::string& source) {
  const size_t space = source.find(' ');
  if (space == std::string::npos) return InvalidArgumentError("a fence needs an identity and a connection string");
  const std::string identity = source.substr(0, space);
  jobs::Record job{.kind = kDatabaseFenceJobs, .description = "fence database " + identity, .payload = identity};
  RETURN_IF_ERROR(sources.database.RunTxn(context, "fence", [&](kv::Txn& txn) {
    RETURN_IF_ERROR(sources.jobs.Create(context, txn, job));
    return services::WriteClusterRecord(context, txn, kFenceRecords + identity,
                                        FenceRecord{job.id, source.substr(space + 1)});
  }));
  sources.jobs.Launch(job);
  return job.id;
}

StatusOr<std::string> DescribeSource(const runtime::Context& context, const services::DataSources& sources,
                                     const std::string& subscription) {
  const std::string record = SubscriptionState{DescriptorId(std::strtoull(subscription.c_str(), nullptr, 10))}.name();
  ASSIGN_OR_RETURN(const services::Ownership ownership, sources.ownership(context, record));
  if (ownership != services::Ownership::kOwn) return std::string("inherited");
  ASSIGN_OR_RETURN(const auto state, services::ReadClusterRecord<SubscriptionState>(context, sources.database, record));
  return std::string(state.source == SourceRole::kPrimary ? "primary" : "replaced");
}

void ResumeDatabaseFence(const runtime::Context& node, const services::DataSources& sources,
                         const ConnectToServer& connect, jobs::Job& job) {
  const auto outcome = job.OutcomeOf(node, PersistInJob(job, [&] { return TryDatabaseFence(sources, connect, job); }));
  const auto forget = [&](FenceRecord& record) {
    if (record.job == job.record().id) record = {};
    return OkStatus();
  };
  // Otherwise the job is adopted again.
  if (outcome &&
      services::EditClusterRecord<FenceRecord>(node, sources.database, kFenceRecords + job.record().payload, forget)
          .ok())
    job.Conclude(node, *outcome);
}

}  // namespace orrery::replication
