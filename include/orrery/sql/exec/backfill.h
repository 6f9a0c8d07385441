// The work of an online schema change on a table's existing rows (docs/design/schema_changes.md).
#pragma once

#include <functional>
#include <string>

#include "orrery/kv/client/run_before.h"
#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

struct BackfillEnv {
  ExecEnv& exec;                 // its transaction provides the snapshot
  const PhysicalPlan& plan;      // Binder::BindJob from the table to itself, optimized
  std::function<Status()> pace;  // called after each block of reads or writes
  kv::CommitLimit commit_limit;
};

struct BackfillPosition {
  std::string next_key;  // empty at the beginning and at the end
  uint64_t rows = 0;
  uint64_t bytes = 0;
  template <class V>
  void Visit(V& v) {
    v(1, next_key);
    v(2, rows);
    v(3, bytes);
  }
};

// Writes the missing pairs of at most `rows_max` rows, in transactions of their own, and advances the position. It may
// be repeated. Precondition: every writer is in the write-only state (T37).
Status BackfillRows(const runtime::Context& context, const BackfillEnv& env, uint64_t rows_max,
                    BackfillPosition& position);

// Checks that every row satisfies the new constraints, and that the stored pairs are exactly those of the rows.
// 23505 for duplicates, and XX002 for any other difference.
Status ValidatePendingChange(const runtime::Context& context, const BackfillEnv& env);

}  // namespace orrery::sql
