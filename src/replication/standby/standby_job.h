// StandbyJob applies the primary's changes, one interval in each transaction (W35). It serves one connection, and is
// unusable after an error. Not thread-safe.
#pragma once

#include <utility>
#include <vector>

#include "orrery/jobs/job.h"
#include "replication/standby/standby_source.h"

namespace orrery::replication {

class StandbyJob {
 public:
  // The references must outlive it.
  StandbyJob(const services::DataSources& sources, jobs::Job& job, StandbySource primary, StandbyRecord record)
      : sources_(sources),
        job_(job),
        context_(job.context()),
        primary_(std::move(primary)),
        record_(std::move(record)) {}

  // Returns only errors. One of them is that another task has changed the record.
  Status Run();

 private:
  Status Advance(Timestamp to);
  Status CopyAhead(Timestamp to, std::vector<kv::Span> spans);
  Status Write(kv::Txn& txn, const sql::CopiedRecords& page);
  Status Save(kv::Txn& txn, const StandbyRecord& next) const;

  const services::DataSources& sources_;
  jobs::Job& job_;
  const runtime::Context& context_;
  const StandbySource primary_;
  StandbyRecord record_;
  AddressedSpans addressed_;
  sql::CopiedRecords initial_;  // deletions of the records of a new cluster
  jobs::Progress progress_ = job_.record().progress;
};

}  // namespace orrery::replication
