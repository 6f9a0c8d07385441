// Digests: what the replicas of one range say of their data at one index, as their leader hears it (I4, B58). The
// digest of a replica goes with its messages for a while, as any of them may be lost.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/time.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

struct DigestReport {  // on the wire (docs/formats/raft_messages.md)
  uint64_t audit = 0;
  uint64_t digest = 0;
  template <class V>
  void Visit(V& v) {
    v(1, audit);
    v(2, digest);
  }
};

// Those that are not what a majority of all voters has said. Without a majority nobody knows who is right: none.
std::vector<ReplicaId> NotTheMajoritys(const std::map<ReplicaId, uint64_t>& digests, size_t voters);

class Digests {
 public:
  // The leader's: from now on only those of this audit count.
  void Await(uint64_t audit) {
    runtime::MutexLock lock(mutex_);
    awaited_ = audit;
    heard_.clear();
  }
  void Hear(ReplicaId replica, const DigestReport& report) {
    runtime::MutexLock lock(mutex_);
    if (report.audit == awaited_) heard_[replica] = report.digest;
  }
  std::map<ReplicaId, uint64_t> heard() const {
    runtime::MutexLock lock(mutex_);
    return heard_;
  }

  // Its own, to be told until then.
  void SetOwn(const DigestReport& report, MonoTime until) {
    runtime::MutexLock lock(mutex_);
    own_ = report;
    until_ns_.store(until.ns, std::memory_order_relaxed);
  }
  std::optional<DigestReport> OwnAt(MonoTime now) const {
    if (now.ns >= until_ns_.load(std::memory_order_relaxed)) return std::nullopt;  // nearly always
    runtime::MutexLock lock(mutex_);
    return own_;
  }

 private:
  mutable runtime::Mutex mutex_{"digests"};
  std::atomic<int64_t> until_ns_{0};
  DigestReport own_ ABSL_GUARDED_BY(mutex_);
  uint64_t awaited_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<ReplicaId, uint64_t> heard_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
