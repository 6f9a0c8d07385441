// The job that fences the source of a promoted database as soon as it responds (docs/design/operations.md).
#pragma once

#include <functional>
#include <string>

#include "orrery/jobs/job.h"
#include "orrery/replication/remote_server.h"
#include "orrery/services/data_sources.h"

namespace orrery::replication {

inline constexpr char kDatabaseFenceJobs[] = "database fence";
inline constexpr char kAwaitsPromotion[] = "the promotion is not finished";

// `source` is the result of IdentifyDatabase, a space, and a connection string. It replaces an earlier job. The job
// waits for the promotion, which sets dbctl.fence of a database to the returned job ID.
StatusOr<uint64_t> StartDatabaseFence(const runtime::Context& context, const services::DataSources& sources,
                                      const std::string& source);
void ResumeDatabaseFence(const runtime::Context& node, const services::DataSources& sources,
                         const ConnectToServer& connect, jobs::Job& job);
// What the subscription with that OID last knew of its source: "primary", "replaced" by a third database, or
// "inherited" from the cluster that this one was recovered from.
StatusOr<std::string> DescribeSource(const runtime::Context& context, const services::DataSources& sources,
                                     const std::string& subscription);

// Repeats `attempt` about every second until it succeeds, for at most a week since the job began.
Status PersistInJob(jobs::Job& job, const std::function<Status()>& attempt);

}  // namespace orrery::replication
