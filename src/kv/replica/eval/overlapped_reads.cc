#include "kv/replica/eval/overlapped_reads.h"

#include <algorithm>
#include <string>

#include "orrery/base/knobs.h"
#include "orrery/runtime/disk_waits.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::kv::eval {
namespace {

constexpr size_t kRequestsMin = 4;
constexpr size_t kTasksMax = 16;  // cloud disks serve about as many reads at once

// Reads the first version that the request will look at.
Status Fetch(const storage::Reader& engine, const Request& request) {
  if (const auto* scan = std::get_if<ScanRequest>(&request)) {
    const auto bounds = storage::BoundsOf(scan->span.start, scan->span.end);
    const auto versions = engine.NewIterator(storage::ColumnFamily::kMvcc, {bounds.lower, bounds.upper});
    scan->direction == Direction::kForward ? versions->SeekToFirst() : versions->SeekToLast();
    return versions->status();
  }
  const auto* get = std::get_if<GetRequest>(&request);
  const std::string* row = get != nullptr ? &get->key : WrittenKeyOf(request);
  if (row == nullptr) return OkStatus();
  std::string target;
  storage::AppendKeyPrefix(target, *row);
  const size_t prefix_bytes = target.size();
  storage::AppendVersionSuffix(target, Timestamp::Max());
  std::string key;
  std::string value;
  return engine.SeekInPrefix(storage::ColumnFamily::kMvcc, target, prefix_bytes, key, value).status();
}

}  // namespace

OverlappedReads::OverlappedReads(const runtime::Context& context, const storage::Reader& engine,
                                 const BatchRequest& batch)
    : context_(context), engine_(engine), batch_(batch) {
  if (batch.requests.size() < kRequestsMin) return;
  checked_before_ = batch.requests.size() - kRequestsMin + 1;
  first_waits_ = runtime::DiskWaitsOfThread();
}

Status OverlappedReads::FetchIfCold(size_t position) {
  if (runtime::DiskWaitsOfThread() - first_waits_ < Knob("eval.serial_disk_waits_max")) return OkStatus();
  checked_before_ = 0;
  const size_t count = batch_.requests.size();
  const size_t task_count = std::min(kTasksMax, count - position);
  // Neighbouring keys often share a block, which two tasks would both read, so each takes a run of them.
  const size_t run = (count - position + task_count - 1) / task_count;
  runtime::TaskGroup tasks(context_, "overlapped reads");
  for (size_t first = position; first < count; first += run) {
    tasks.Spawn({.name = "overlapped read"}, [this, first, end = std::min(first + run, count)](const auto& context) {
      for (size_t i = first; i < end && context.Check().ok(); ++i) RETURN_IF_ERROR(Fetch(engine_, batch_.requests[i]));
      return OkStatus();
    });
  }
  return tasks.Join();
}

}  // namespace orrery::kv::eval
