// ConflictResolver: INSERT … ON CONFLICT. Looks for rows that have a key of an arbiter already, and decides row by row.
// Not thread-safe; one for each execution.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "sql/exec/dml/table_writer.h"
#include "sql/exec/dml/update_lock.h"

namespace orrery::sql {

class ConflictResolver {
 public:
  ConflictResolver(const TableWriter& writer, const PhysicalOnConflict& clause)
      : writer_(writer), clause_(clause), reader_(RowReader::Full(writer.table())), lock_(writer.table(), clause.set) {}

  // Adds the writes for `rows` (full, completed) to `batch`. `affected` gets each row as stored, in order, with its
  // xmax as one more column: 0 if it is new. Rows that were skipped are absent. `send` runs a KV batch in the
  // transaction. `after_row`, unless it is empty, is called after each row and may send `batch`.
  using Send = std::function<Status(kv::Batch&)>;
  using AfterRow = std::function<Status()>;
  Status Resolve(ExecEnv& env, ExprEnv& expr, const std::vector<std::vector<Datum>>& rows, const Send& send,
                 kv::Batch& batch, std::vector<std::vector<Datum>>& affected, const AfterRow& after_row = {});
  // The caller must send all writes before each Resolve, and pass it one row. The lookups then show which keys exist,
  // also where a routine has changed what this statement wrote.
  void TrustLookups() { trusts_lookups_ = true; }
  // Replicates the locks of the rows that the last Resolve did not update because of the WHERE clause: no write will
  // check that they are still held (T33).
  Status KeepUnwrittenLocks(const Send& send) const;

 private:
  // One key of a new row that nobody else may have, and who has it.
  struct Look {
    size_t row = 0;
    uint32_t index = 0;  // in Table::indexes
    std::string key;
    std::optional<std::string> value;      // what is there
    std::string row_key;                   // of the row it belongs to
    std::optional<std::string> row_value;  // of that row, locked
  };
  // Keys that this statement has written so far: whether they are there now.
  using Written = absl::flat_hash_map<std::string, bool>;

  Status LookUp(ExecEnv& env, ExprEnv& expr, const std::vector<std::vector<Datum>>& rows, const Send& send);
  Status ReadKeys(std::span<Look* const> looks, kv::LockStrength lock, const Send& send) const;
  std::vector<Look*> LooksOfNewRows();
  // These return false if a row has lost the key by which it was found.
  StatusOr<bool> AwaitRows(ExprEnv& expr, const Send& send);
  StatusOr<bool> LockRows(ExprEnv& expr, const std::vector<std::vector<Datum>>& rows, const Send& send);
  StatusOr<bool> ReadRows(ExprEnv& expr, std::span<Look* const> looks, kv::Batch& read, const Send& send) const;
  bool updates() const { return clause_.action == ParsedOnConflict::Action::kUpdate; }
  // Whether one request can look up a row and lock it.
  bool locks_with_lookup() const {
    return updates() && !lock_.depends_on_row() && clause_.arbiters.size() == 1 && clause_.arbiters[0] == 0;
  }
  StatusOr<bool> StillHas(ExprEnv& expr, const Look& look) const;
  // The first of the row's looks that finds somebody; null: there is nobody.
  const Look* FindConflict(size_t row, size_t& next) const;
  bool IsWritten(const std::string& key) const;
  Status CheckNewKeys(ExecEnv& env, const Send& send) const;
  void HandOverRow(kv::Batch& batch);
  Status Update(ExecEnv& env, ExprEnv& expr, const Look& look, std::span<const Datum> excluded, const Send& send,
                kv::Batch& batch, std::vector<std::vector<Datum>>& affected);

  const TableWriter& writer_;
  const PhysicalOnConflict& clause_;
  const RowReader reader_;
  const UpdateLock lock_;
  std::vector<Look> looks_;  // of the present rows, in their order
  uint64_t read_at_ = 0;     // RowHooks::nested_change_count before those were read
  kv::Batch of_row_;         // until its writes are complete: a routine may send the caller's batch at any time
  Written written_;
  bool trusts_lookups_ = false;
  std::vector<std::string> unwritten_;  // keys of rows
};

// The same for a clause that replaces rows (PhysicalOnConflict::replaces_row), without a look: each is stored as it is.
Status ReplaceRows(const TableWriter& writer, ExprEnv& expr, const std::vector<std::vector<Datum>>& rows,
                   kv::Batch& batch);

}  // namespace orrery::sql
