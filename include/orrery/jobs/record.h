// The durable state of a job (docs/formats/keys.md). Plain data.
#pragma once

#include <cstdint>
#include <string>

#include "orrery/kv/api/descriptor.h"

namespace orrery::jobs {

enum class State : uint8_t { kRunning = 0, kDone = 1, kFailed = 2, kCancelled = 3 };
// What an operator wants of a running job. A cancellation cannot be withdrawn.
enum class Request : uint8_t { kRun = 0, kPause = 1, kCancel = 2 };

struct Progress {
  std::string phase;
  uint64_t bytes_done = 0;
  uint64_t bytes_total = 0;  // 0: unknown
  uint64_t rows_done = 0;
  template <class V>
  void Visit(V& v) {
    v(1, phase);
    v(2, bytes_done);
    v(3, bytes_total);
    v(4, rows_done);
  }
};

struct Record {
  uint64_t id = 0;
  std::string kind;  // selects the Resumer
  std::string description;
  std::string payload;     // what to do; never changes, and holds no secrets
  std::string checkpoint;  // where to continue; in the end, the result
  State state = State::kRunning;
  Request request = Request::kRun;
  NodeId owner;
  uint64_t epoch = 0;         // increases with each new owner
  int64_t lease_wall_ns = 0;  // another node may adopt the job after this time
  int64_t started_wall_ns = 0;
  int64_t finished_wall_ns = 0;
  Progress progress;
  std::string error;
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, kind);
    v(3, description);
    v(4, payload);
    v(5, checkpoint);
    v(6, state);
    v(7, request);
    v(8, owner);
    v(9, epoch);
    v(10, lease_wall_ns);
    v(11, started_wall_ns);
    v(12, finished_wall_ns);
    v(13, progress);
    v(14, error);
  }
};

}  // namespace orrery::jobs
