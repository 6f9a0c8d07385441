// The cluster record of a subscription's progress. It commits with the rows that were applied (W33). Plain data.
#pragma once

#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/replication/database_fence.h"
#include "orrery/replication/pgoutput.h"

namespace orrery::replication {

inline constexpr std::string_view kSubscriptionJobs = "subscription";  // jobs::Record::kind
inline constexpr std::string_view kSubscriptionRecords = "subscription/";

struct SubscribedTable {
  DescriptorId id;
  bool needs_copy = false;
  pgoutput::Lsn copied_at = 0;  // the copy has all earlier commits
  uint32_t remote = 0;          // the publisher's OID of the copied table, if it must stay the same
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, needs_copy);
    v(3, copied_at);
    v(4, remote);
  }
};

// A separate record, because it is large and rarely changes. The lock on the state protects it too.
inline constexpr std::string_view kSubscribedRecords = "subscribed/";
struct SubscribedTables {
  DescriptorId id;
  std::vector<SubscribedTable> all;
  std::string name() const { return std::string(kSubscribedRecords) + ToString(id); }
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, all);
  }
};

// With only its ID, it is also the payload of the job.
struct SubscriptionState {
  DescriptorId id;
  uint64_t job = 0;           // the only one that may apply changes; 0: disabled
  uint64_t epoch = 0;         // increases whenever a worker starts
  pgoutput::Lsn applied = 0;  // all earlier commits
  int64_t current_as_of = 0;  // a timestamptz of the publisher
  int64_t heard_at = 0;       // of this cluster
  int32_t pid = 0;
  std::string error;      // until the next progress
  bool discards = false;  // changes of a table that is not subscribed, since the last refresh
  bool has_gap = false;   // the slot was ahead of `applied` when the stream last started
  // Of a standby, as of its last poll.
  SourceRole source = SourceRole::kPrimary;
  bool lacks_tables = false;  // the source has tables that it does not publish
  std::string name() const { return std::string(kSubscriptionRecords) + ToString(id); }
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, job);
    v(3, epoch);
    v(4, applied);
    v(5, current_as_of);
    v(6, heard_at);
    v(7, pid);
    v(8, error);
    v(9, discards);
    v(10, has_gap);
    v(11, source);
    v(12, lacks_tables);
  }
};

}  // namespace orrery::replication
