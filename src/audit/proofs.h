// The cluster's records of what audits have found (docs/formats/admin_messages.md).
//
// Invariant: a fault stays recorded until a later check of the same kind proves the table sound, or it is dropped.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/backup/totals.h"

namespace orrery::audit {

// The result of one check. As a record, it combines the latest results of each kind.
struct Proof {
  int64_t proven_wall_ns = 0;
  std::string fault;
  std::string obstacle;  // why the latest check had no result
  template <class V>
  void Visit(V& v) {
    v(1, proven_wall_ns);
    v(2, fault);
    v(3, obstacle);
  }
};

// A fault if the error shows that data is lost, and otherwise an obstacle.
Proof ProofOfError(const Status& error);
// R17: all regions store proofs and reports. If `key` is of a strict table, the texts end before any key or value.
Proof WithoutResidentValues(std::string_view key, Proof proof);

struct TableProofs {
  uint64_t table = 0;
  Proof replicas, indexes, foreign_keys, backup;
  // The distinct texts of one field, such as all faults.
  std::string Join(std::string Proof::*field) const;
  template <class V>
  void Visit(V& v) {
    v(1, table);
    v(2, replicas);
    v(3, indexes);
    v(4, foreign_keys);
    v(5, backup);
  }
};

Status RecordProof(const runtime::Context& context, kv::Database& database, uint64_t table, Proof TableProofs::*check,
                   const Proof& result);
// Deletes the records of tables that no longer exist, and returns the tables with a fault.
StatusOr<std::vector<backup::StoredTable>> PruneProofs(const runtime::Context& context, kv::Database& database,
                                                       Duration clock_offset_max);

// Returns the present time, once it can be exported. It is a whole millisecond, so that users can name it.
StatusOr<Timestamp> AwaitPresent(const runtime::Context& context, kv::Database& database, Duration clock_offset_max);

}  // namespace orrery::audit
