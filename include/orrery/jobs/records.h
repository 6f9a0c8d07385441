// The records of jobs in the cluster span.
#pragma once

#include <optional>
#include <string>

#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/jobs/record.h"
#include "orrery/kv/client/database.h"

namespace orrery::jobs {

// Apart, so that the search for expired leases does not read the history.
inline constexpr std::string_view kRunningJobs = "jobs/running/";
inline constexpr std::string_view kEndedJobs = "jobs/ended/";

inline std::string JobKey(std::string_view prefix, uint64_t id) {
  std::string key = kv::ClusterKey(prefix);
  ordered::AppendUint(key, id);
  return key;
}

// Absent unless the job is running.
inline StatusOr<std::optional<Record>> LockRecord(const runtime::Context& context, kv::Txn& txn, uint64_t id) {
  kv::Batch read;
  read.Get(JobKey(kRunningJobs, id), kv::LockStrength::kExclusive);
  RETURN_IF_ERROR(txn.Run(context, read));
  std::optional<Record> record;
  if (const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value)
    RETURN_IF_ERROR(wire::Decode(*bytes, record.emplace()));
  return record;
}

inline Status WriteRecord(const runtime::Context& context, kv::Txn& txn, const Record& record) {
  kv::Batch write;
  write.Put(JobKey(kRunningJobs, record.id), wire::Encode(record));
  return txn.Run(context, write);
}

}  // namespace orrery::jobs
