// MoveJob moves tables to or from object storage, one after the other. It copies a snapshot to a new storage, and
// switches to the copy if the table has not changed since (W31). Not thread-safe; the arguments must outlive it.
#pragma once

#include "orrery/cold/cold_objects.h"
#include "orrery/cold/cold_records.h"
#include "orrery/jobs/job.h"
#include "orrery/services/data_sources.h"

namespace orrery::cold {

// 0A000 for a strict table, whose rows must not leave its nodes.
Status CheckMayBecomeCold(const sql::Table& table);

class MoveJob {
 public:
  MoveJob(const services::DataSources& sources, ColdObjects& objects, jobs::Job& job)
      : sources_(sources), objects_(objects), job_(job), context_(job.context()) {}

  // Finishes the job unless `node` ends or the job is lost.
  void Run(const runtime::Context& node);

 private:
  struct Checkpoint {
    uint64_t done = 0;       // tables
    DescriptorId unused;     // a storage to erase: an unfinished copy, or the one that a copy has replaced
    int64_t history_ns = 0;  // for which it stays readable
    template <class V>
    void Visit(V& v) {
      v(1, done);
      v(2, unused);
      v(3, history_ns);
    }
  };

  Status MoveAll();
  Status Save(const runtime::Context& context, const Checkpoint& checkpoint);
  Status ReleaseUnused(const runtime::Context& context);
  Status MoveNext();
  Status ProtectSnapshot();
  using TakePair = std::function<Status(std::string_view key, std::string_view value)>;
  Status ReadIndex(uint64_t index, const TakePair& take);
  Status CopyLocally(uint64_t index);
  Status Upload();
  Status Switch(DescriptorId database);
  Status CheckUnchanged(const sql::Table& now);
  void Report(const std::string& phase);
  std::string ProtectionName() const { return "move " + std::to_string(job_.record().id); }

  const services::DataSources& sources_;
  ColdObjects& objects_;
  jobs::Job& job_;
  const runtime::Context& context_;
  MoveSpec spec_;
  Checkpoint checkpoint_;
  jobs::Progress progress_;
  // Of the current attempt.
  sql::TablePtr table_;
  DescriptorId copy_;
  Timestamp snapshot_;
  Timestamp protected_at_;
};

// The prefix of an index's keys.
std::string StoredIndexPrefix(DescriptorId storage, uint64_t index);

}  // namespace orrery::cold
