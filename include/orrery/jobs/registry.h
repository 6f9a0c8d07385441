// Registry is a node's access to the cluster's jobs: long work that is recorded in KV and survives the loss of the node
// that runs it (docs/design/schema_changes.md). Thread-safe.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "orrery/jobs/record.h"
#include "orrery/jobs/span_workers.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/sync.h"

namespace orrery::jobs {

class Job;

struct RegistryOptions {
  NodeId node;
  // Whether this node is short of resources, so that jobs should leave most of the time to clients. May be empty.
  std::function<bool()> is_strained = {};
  kv::PlantedBug planted = kv::PlantedBug::kNone;
  // Whether nodes may still run, or return to, a release that knows no job records. May be empty.
  std::function<bool()> may_downgrade = {};
  SpanWorkersOptions span_work = {};
};

class Registry {
 public:
  static constexpr Duration kLease = std::chrono::seconds(10);
  static constexpr uint64_t kHistoryMax = 300;  // a job's record is removed when a job this much younger ends

  // Does the work, and calls Job::Finish. If it returns without that, the job is adopted again later.
  using Resumer = std::function<void(const runtime::Context&, Job&)>;

  // Background tasks run below `context`. The database must outlive the registry.
  Registry(const runtime::Context& context, kv::Database& database, RegistryOptions options);
  ~Registry() { Stop(); }
  Registry(const Registry&) = delete;
  Registry& operator=(const Registry&) = delete;

  // Before Start.
  void SetResumer(const std::string& kind, Resumer resumer) { resumers_[kind] = std::move(resumer); }
  // Begins to adopt the jobs whose leases have expired.
  void Start();
  // Interrupts the background jobs, which other nodes then adopt, and waits for them. Idempotent.
  void Stop();

  // Assigns the id, for a caller that needs it before Create.
  Status Reserve(const runtime::Context& context, Record& record);
  // Writes a new job, owned by this node, and completes `record`. After the commit, construct a Job or call Launch.
  Status Create(const runtime::Context& context, kv::Txn& txn, Record& record);
  // Runs a job of this node in the background; by default with the resumer of its kind.
  void Launch(Record record, Resumer resumer = nullptr);
  size_t background_count() const;

  // NotFound if there is no such job.
  StatusOr<Record> Find(const runtime::Context& context, uint64_t id) const;
  StatusOr<std::vector<Record>> List(const runtime::Context& context) const;  // by id
  // The owner obeys within a second. Returns the record afterwards; a job that has ended is unchanged.
  StatusOr<Record> Control(const runtime::Context& context, uint64_t id, Request request);

  SpanWorkers& workers() { return workers_; }
  kv::Database& database() const { return database_; }
  const RegistryOptions& options() const { return options_; }

 private:
  // Returns whether any job is running in the cluster.
  StatusOr<bool> AdoptExpired(const runtime::Context& context);

  const runtime::Context::Cancellable scope_;
  kv::Database& database_;
  const RegistryOptions options_;
  SpanWorkers workers_;
  std::map<std::string, Resumer> resumers_;
  std::unique_ptr<runtime::Task> adopter_;

  mutable runtime::Mutex mutex_{"jobs"};
  std::map<uint64_t, std::unique_ptr<runtime::Task>> tasks_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::unique_ptr<runtime::Task>> ended_ ABSL_GUARDED_BY(mutex_);  // not yet joined
  uint64_t next_task_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::jobs
