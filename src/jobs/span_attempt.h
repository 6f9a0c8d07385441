// An attempt and its messages (docs/formats/admin_messages.md). An attempt on the coordinator sends the same notes as
// one elsewhere, by function calls.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "orrery/jobs/span_workers.h"

namespace orrery::jobs {

// An attempt that is silent for this long is given up, and a grant lets it commit for this long.
inline constexpr Duration kAttemptLease = std::chrono::seconds(8);
inline constexpr Duration kAttemptHeartbeat = std::chrono::milliseconds(500);
inline constexpr size_t kAttemptStackBytes = size_t{1} << 20;

// From an attempt to its coordinator. Without contents, it is a heartbeat.
struct SpanNote {
  SpanProgress added;
  std::string end;  // of a checkpoint
  std::string result;
  bool wants_grant = false;
  bool is_report = false;
  bool is_in_doubt = false;  // a write has had no response, and may still commit
  template <class V>
  void Visit(V& v) {
    v(1, added.bytes);
    v(2, added.rows);
    v(3, end);
    v(4, result);
    v(5, wants_grant);
    v(6, is_report);
    v(7, is_in_doubt);
  }
};

struct SpanGrant {
  Timestamp limit;  // commits must be below it
  template <class V>
  void Visit(V& v) {
    v(1, limit);
  }
};

// With a `kind`, it starts an attempt, whose result is the response. Otherwise the response to `note` is a SpanGrant.
struct SpanRequest {
  uint64_t attempt = 0;
  std::string kind;
  std::vector<kv::Span> spans;
  std::string payload;
  bool is_repeated = false;
  SpanNote note;
  template <class V>
  void Visit(V& v) {
    v(1, attempt);
    v(2, kind);
    v(3, spans);
    v(4, payload);
    v(5, is_repeated);
    v(6, note);
  }
};

// The coordinator's end of an attempt. Thread-safe.
class SpanLease {
 public:
  virtual ~SpanLease() = default;
  virtual StatusOr<SpanGrant> Accept(const SpanNote& note) = 0;
};

inline Status AttemptGivenUp() { return AbortedError("the coordinator has given up this part of the job"); }

class LeasedAttempt final : public SpanAttempt {
 public:
  using Send = std::function<StatusOr<SpanGrant>(const runtime::Context&, SpanNote)>;
  // All must outlive it. `workers` may be null.
  LeasedAttempt(kv::Database& database, SpanWorkers* workers, const SpanRequest& request, Send send)
      : database_(database), workers_(workers), request_(request), send_(std::move(send)) {}

  const std::vector<kv::Span>& spans() const override { return request_.spans; }
  bool is_repeated() const override { return request_.is_repeated || has_resent_; }
  Status Report(const runtime::Context& context, SpanProgress added) override;
  Status Checkpoint(const runtime::Context& context, std::string end, std::string result) override;
  StatusOr<Timestamp> Grant(const runtime::Context& context) override;
  Status Write(const runtime::Context& context, kv::Batch& batch) override;

 private:
  kv::Database& database_;
  SpanWorkers* const workers_;
  const SpanRequest& request_;
  const Send send_;
  std::atomic<bool> has_resent_ = false;
};

}  // namespace orrery::jobs
