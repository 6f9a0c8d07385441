// ReplicaCaches measures and releases what a replica remembers of past requests. Thread-safe.
#pragma once

#include "kv/replica/replica.h"

namespace orrery::kv {

class ReplicaCaches {
 public:
  struct Bytes {
    size_t reads = 0;
    size_t transactions = 0;
  };

  explicit ReplicaCaches(Replica& replica) : replica_(replica) {}

  Bytes Measure() const {
    const StateLock lock(replica_.state_);
    return {replica_.reads_.read_bytes(),
            replica_.reads_.mark_bytes() + replica_.recent_commits_.bytes() + replica_.concurrency_.cached_bytes()};
  }

  // Older writers may then have to refresh their reads.
  void ForgetReadsUpTo(Timestamp ts) {
    const StateLock lock(replica_.state_);
    replica_.reads_.ForgetReadsUpTo(ts);
  }

  // Older transactions are aborted unless they have a record, which their first heartbeat creates.
  void ForgetTransactionsUpTo(Timestamp ts) {
    const StateLock lock(replica_.state_);
    replica_.reads_.ForgetMarksUpTo(ts);
    replica_.recent_commits_.Trim(ts);
    replica_.concurrency_.fence().ForgetUpTo(ts);
    replica_.concurrency_.ReleaseCache();
  }

 private:
  Replica& replica_;
};

}  // namespace orrery::kv
