// The cluster record of a subscription's progress. It commits with the rows that were applied (W33). Plain data.
#pragma once

#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "server/replication/pgoutput.h"

namespace orrery::server {

inline constexpr std::string_view kSubscriptionJobs = "subscription";  // jobs::Record::kind
inline constexpr std::string_view kSubscriptionRecords = "subscription/";

struct SubscribedTable {
  DescriptorId id;
  bool needs_copy = false;
  pgoutput::Lsn copied_at = 0;  // the copy has all earlier commits
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, needs_copy);
    v(3, copied_at);
  }
};

// With only its ID, it is also the payload of the job.
struct SubscriptionState {
  DescriptorId id;
  uint64_t job = 0;    // the only one that may apply changes; 0: disabled
  uint64_t epoch = 0;  // increases whenever a worker starts
  std::vector<SubscribedTable> tables;
  pgoutput::Lsn applied = 0;  // all earlier commits
  int64_t current_as_of = 0;  // a timestamptz of the publisher
  int64_t heard_at = 0;       // of this cluster
  int32_t pid = 0;
  std::string error;  // until the next progress
  std::string name() const { return std::string(kSubscriptionRecords) + ToString(id); }
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, job);
    v(3, epoch);
    v(4, tables);
    v(5, applied);
    v(6, current_as_of);
    v(7, heard_at);
    v(8, pid);
    v(9, error);
  }
};

}  // namespace orrery::server
