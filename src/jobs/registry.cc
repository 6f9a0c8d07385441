#include "orrery/jobs/registry.h"

#include <algorithm>

#include "orrery/jobs/job.h"
#include "orrery/jobs/records.h"

namespace orrery::jobs {
namespace {

constexpr Duration kBusyPoll = 2s;

kv::Span AllJobsUnder(std::string_view name) {
  const std::string prefix = kv::ClusterKey(name);
  return {prefix, ordered::PrefixEnd(prefix)};
}

StatusOr<std::vector<Record>> ScanRecords(const runtime::Context& context, kv::Database& database,
                                          const std::vector<kv::Span>& spans) {
  kv::Batch read;
  for (const kv::Span& span : spans) read.Scan(span);
  RETURN_IF_ERROR(database.Read(context, read));
  std::vector<Record> records;
  for (const kv::Response& response : read.responses) {
    for (auto row = std::get<kv::ScanResponse>(response).rows.Begin(); row.Next();)
      RETURN_IF_ERROR(wire::Decode(row.value(), records.emplace_back()).Annotate("record of a job"));
  }
  std::ranges::sort(records, {}, &Record::id);
  return records;
}

}  // namespace

Registry::Registry(const runtime::Context& context, kv::Database& database, RegistryOptions options)
    : scope_(context.WithCancel()),
      database_(database),
      options_(std::move(options)),
      workers_(options_.node, database, options_.span_work) {}

void Registry::Start() {
  runtime::Scheduler& scheduler = scope_.context.runtime().scheduler();
  adopter_ = scheduler.Spawn(scope_.context, {.name = "job adoption"}, [this, &scheduler](const runtime::Context& c) {
    for (Duration pause = kBusyPoll; scheduler.SleepFor(c, pause).ok();) {
      const StatusOr<bool> is_busy = AdoptExpired(c.WithTimeout(kLease));
      pause = is_busy.ok() && !*is_busy ? kLease : kBusyPoll;
      if (options_.planted == kv::PlantedBug::kTwoJobOwners) pause = 100ms;
    }
  });
}

void Registry::Stop() {
  scope_.Cancel();
  workers_.Stop(scope_.context);
  if (adopter_) std::exchange(adopter_, nullptr)->Join();
  std::vector<std::unique_ptr<runtime::Task>> tasks;
  {
    runtime::MutexLock lock(mutex_);
    tasks.swap(ended_);
    for (auto& [number, task] : std::exchange(tasks_, {})) tasks.push_back(std::move(task));
  }
  for (const auto& task : tasks) task->Join();
}

Status Registry::Reserve(const runtime::Context& context, Record& record) {
  ASSIGN_OR_RETURN(record.id, database_.AllocateIds(context, "next_job_id", 1));
  return OkStatus();
}

Status Registry::Create(const runtime::Context& context, kv::Txn& txn, Record& record) {
  if (scope_.context.cancelled()) return UnavailableError("this node is stopping");
  if (record.id == 0) RETURN_IF_ERROR(Reserve(context, record));
  record.owner = options_.node;
  record.epoch = 1;
  record.started_wall_ns = database_.Now().wall_ns;
  record.lease_wall_ns = record.started_wall_ns + kLease.count();
  return WriteRecord(context, txn, record);
}

void Registry::Launch(Record record, Resumer resumer) {
  if (!resumer) resumer = resumers_.at(record.kind);
  std::vector<std::unique_ptr<runtime::Task>> ended;
  {
    runtime::MutexLock lock(mutex_);
    if (scope_.context.cancelled()) return;
    ended.swap(ended_);
    const uint64_t number = next_task_++;
    auto run = [this, number, record = std::move(record), resumer = std::move(resumer)](const runtime::Context& c) {
      {
        Job job(c, *this, record);
        resumer(c, job);
      }
      runtime::MutexLock ending(mutex_);
      if (auto own = tasks_.extract(number)) ended_.push_back(std::move(own.mapped()));
    };
    tasks_[number] = scope_.context.runtime().scheduler().Spawn(
        scope_.context, {.name = "job", .stack_bytes = size_t{1} << 20}, std::move(run));
  }
  for (const auto& task : ended) task->Join();
}

size_t Registry::background_count() const {
  runtime::MutexLock lock(mutex_);
  return tasks_.size();
}

StatusOr<bool> Registry::AdoptExpired(const runtime::Context& context) {
  const auto is_expired = [&](const Record& record) {
    if (options_.planted == kv::PlantedBug::kTwoJobOwners && record.epoch == 1) return true;
    return record.lease_wall_ns < database_.Now().wall_ns;
  };
  ASSIGN_OR_RETURN(const std::vector<Record> running, ScanRecords(context, database_, {AllJobsUnder(kRunningJobs)}));
  for (const Record& listed : running) {
    if (!is_expired(listed) || !resumers_.contains(listed.kind)) continue;
    std::optional<Record> record;
    RETURN_IF_ERROR(database_.RunTxn(context, "adopt job", [&](kv::Txn& txn) -> Status {
      ASSIGN_OR_RETURN(record, LockRecord(context, txn, listed.id));
      if (record && !is_expired(*record)) record.reset();
      if (!record) return OkStatus();
      record->owner = options_.node;
      ++record->epoch;
      record->lease_wall_ns = database_.Now().wall_ns + kLease.count();
      return WriteRecord(context, txn, *record);
    }));
    if (record) Launch(std::move(*record));
  }
  return !running.empty();
}

StatusOr<Record> Registry::Find(const runtime::Context& context, uint64_t id) const {
  std::vector<kv::Span> spans;
  for (const std::string_view prefix : {kRunningJobs, kEndedJobs})
    spans.push_back({JobKey(prefix, id), JobKey(prefix, id) + '\0'});
  ASSIGN_OR_RETURN(std::vector<Record> found, ScanRecords(context, database_, spans));
  if (found.empty()) return NotFoundError("there is no job " + std::to_string(id));
  return std::move(found[0]);
}

StatusOr<std::vector<Record>> Registry::List(const runtime::Context& context) const {
  return ScanRecords(context, database_, {AllJobsUnder(kRunningJobs), AllJobsUnder(kEndedJobs)});
}

StatusOr<Record> Registry::Control(const runtime::Context& context, uint64_t id, Request request) {
  RETURN_IF_ERROR(database_.RunTxn(context, "control job", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(std::optional<Record> record, LockRecord(context, txn, id));
    if (!record || record->request == Request::kCancel) return OkStatus();
    record->request = request;
    return WriteRecord(context, txn, *record);
  }));
  return Find(context, id);
}

}  // namespace orrery::jobs
