// Execution of physical plans. An ExecutablePlan is a plan with what running it needs compiled in, shared by
// all sessions; an Execution is one run of it, pulled row by row; RunDirect is the short way for plans of one
// key access: from parameters to KV and back without an operator tree. docs/design/sql_execution.md.
//
// Errors carry SQLSTATEs, except kv's retry errors, which keep their payload for the session to act on.
// Thread safety: ExecutablePlan is immutable; everything else belongs to one task at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/kv/client/loader.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/privileges.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/exec/key_moves.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/exec/result.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/optimizer/traffic.h"

namespace orrery::sql {

class ChangeJournal;
class CatalogTxn;         // catalog.h
class ForeignKeyChanges;  // foreign_keys.h
class RowHooks;           // row_hooks.h
struct Workspace;         // workspace.h
class ExecutablePlan;
using ExecutablePlanPtr = std::shared_ptr<const ExecutablePlan>;
ExecutablePlanPtr CompilePlan(PhysicalPlanPtr plan);
const PhysicalPlan& PlanOf(const ExecutablePlan& plan);

// Rows from the client: COPY FROM. Fills `row`, one datum a column of the leaf; false at the end.
using ExternalRows = std::function<StatusOr<bool>(std::span<Datum> row)>;

// kAllowed: the run goes on to its end, or to an error, and nothing else uses the transaction meanwhile.
enum class ReadAhead : uint8_t { kOff, kAllowed };

// Which keys of its rows a load makes.
enum class LoadedKeys : uint8_t { kAll, kOfRows };

// All that a run may use. Everything outlives it.
struct ExecEnv {
  kv::Database& database;
  // Null: a read-only statement outside a transaction; its batches go to Database::Read.
  kv::Txn* txn = nullptr;
  EvalContext& eval;
  std::span<const Datum> parameters;
  MemoryAccount& memory;
  VirtualContext* virtual_context = nullptr;  // null: no virtual tables
  Duration lock_timeout{0};                   // how long to wait for any one lock; zero: no limit
  const kv::Span* sampled_span = nullptr;     // if set, a sequential scan reads this span instead of its table
  ExternalRows external;
  ReadAhead read_ahead = ReadAhead::kOff;
  // If set, the rows of an INSERT without ON CONFLICT or RETURNING go here in place of `txn`, and are not yet written.
  kv::LoadedRows* loaded_rows = nullptr;
  LoadedKeys loaded_keys = LoadedKeys::kAll;
  std::function<Status()> on_loaded;  // there are more rows in loaded_rows: whoever runs the statement may take them
  // Values for the hidden key of tables without a primary key: unique in the cluster, growing on a node.
  std::function<int64_t()> next_row_id;
  // Is told of changed rows; whoever runs the statement looks after the keys at its end. Null: no table that is
  // written may have foreign keys.
  ForeignKeyChanges* foreign_keys = nullptr;
  // Not null: a data change may leave the locks of its rows to its writes, and says so here. A retry error then means that
  // somebody has changed one of them: whoever runs the statement runs it again with the same snapshot, and without this.
  bool* leaves_locks = nullptr;
  // Whether the transaction has more to write than the statement does, and so cannot commit with it. Null: it has not.
  const bool* keeps_open = nullptr;
  const Status* output_failure = nullptr;  // if it is an error, the statement will fail and must not commit
  // A commit with the last write has to come before the holds on these end (T28). Null: none are held.
  const CatalogTxn* held_tables = nullptr;
  // PhysicalPlan::unread_columns, whose large values are not fetched. It must be empty if triggers can see the rows.
  std::span<const StoredColumn> unread_columns = {};
  KeyMoves* key_moves = nullptr;  // null: the transaction has no cursor
  Traffic* traffic = nullptr;  // not null: all that is read and written is counted here
  RowHooks* hooks = nullptr;   // null: neither triggers nor routines are involved
  // Not 0: plain reads do not see the transaction's later writes, which are those of routines that the statement calls.
  uint32_t own_writes_up_to = 0;
  Workspace* workspace = nullptr;  // null: there are neither fragments nor temporary files
  // Called once for each input of an append that pruning chooses. May be null.
  std::function<void(const PhysicalNode&)> on_partition = nullptr;
  ChangeJournal* journal = nullptr;  // null: the database has no publication
  std::string_view region = {};      // the gateway's, whose partitions a query reads first
};

// What becomes of the transaction with the last write.
enum class LastWrite : uint8_t { kLeaveOpen, kCommit };

struct RunResult {
  uint64_t row_count = 0;   // for the command tag
  bool committed = false;   // LastWrite::kCommit was carried out
};

// Precondition: PlanOf(plan).direct.
Status RunDirect(const runtime::Context& context, const ExecutablePlan& plan, ExecEnv& env, LastWrite last_write,
                 RowSink& sink, RunResult& result);

// Whether an INSERT of external rows makes its keys and values without a look into the transaction, so that blocks of
// them may be written meanwhile: no functions, no checks.
bool MakesRowsAlone(const ExecutablePlan& plan);
// From this number on rows go as one request, and lie by ascending key; fewer may come in any order, and the first whose
// key is there is the error.
inline constexpr uint64_t kManyRows = 1024;
// Writes rows of the table that a run has loaded, in the transaction. `lock_timeout`: as in ExecEnv.
Status InsertRows(const runtime::Context& context, kv::Txn& txn, Duration lock_timeout, const Table& table,
                  KvBlock rows, uint64_t many_rows = kManyRows);
// SQL's error for kv's of writing such rows; others unchanged.
// `value`: of the key that was written, if it is known.
Status InsertError(const Status& status, const Table& table, const FormatContext& format, std::string_view value = {});

class Execution {
 public:
  // `plan` and `env` are kept; `analyze` counts and times every node.
  enum class Analyze : uint8_t { kOff, kOn };
  Execution(ExecutablePlanPtr plan, ExecEnv& env, Analyze analyze = Analyze::kOff);
  ~Execution();

  // Gives up to `row_limit` rows (0: all) to the sink; call again for more unless finished().
  Status Run(const runtime::Context& context, uint64_t row_limit, RowSink& sink);
  bool finished() const;
  // Rows given out so far, or rows changed by a data change.
  uint64_t row_count() const;
  // After an analysed run: rows and runs of each node, in the order of ExplainPlan's nodes (preorder).
  struct NodeStatistics {
    const PhysicalNode* node = nullptr;
    uint64_t rows = 0;
    uint64_t loops = 0;
    Duration time{0};
    Traffic traffic = {};
  };
  std::vector<NodeStatistics> statistics() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace orrery::sql
