// MixedModel describes the tables of the workload `mixed`, and checks what its readers see.
//
// Invariants of every snapshot: the rows of `cells` form groups, and all rows of a group hold the number of its
// committed increments. Only statements that are rolled back write negative values or change the number of rows. Every
// row of `children` has its parent.
#pragma once

#include <array>
#include <map>
#include <string>

#include "simulator/sql_client.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {

class MixedModel {
 public:
  static constexpr size_t kGroups = 16;
  using Counts = std::array<int64_t, kGroups>;

  // The reads of one snapshot.
  struct Snapshot {
    Counts acknowledged{};  // before it began
    std::map<size_t, int64_t> seen;
  };

  MixedModel(RunReport& report, uint64_t seed, ClockPromise clocks);

  std::string Schema() const;
  int64_t AnyId(size_t group, Rng& rng) const;
  static std::string Increment(size_t group);
  // A statement that must never commit.
  static std::string Poison(size_t group, Rng& rng);

  // A commit is unknown from when it is sent until its client learns the outcome.
  void BeginCommit(const Counts& increments);
  void EndCommit(const Counts& increments, Outcome outcome);

  Snapshot BeginSnapshot() const;
  // These return errors of the statement, and report wrong rows as violations.
  Status Read(SqlClient& client, Snapshot& snapshot, size_t group, Rng& rng);
  Status FindOrphans(SqlClient& client);
  Status FindUndoneBeats(SqlClient& client, uint64_t first, uint64_t last);
  Status CheckFinalState(SqlClient& client);

 private:
  Status ReadFirst(SqlClient& client, Snapshot& snapshot, size_t group, int64_t ids);

  RunReport& report_;
  const ClockPromise clocks_;
  Counts sizes_{};
  Counts committed_{};
  Counts unknown_{};
};

}  // namespace orrery::cli
