// TableWriter: checks new rows and turns the change of a row into writes of its key and of its index entries. All that
// changes data goes through it: the operators, the direct path, COPY, table jobs. Immutable after construction,
// except for a family table.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/kv/client/database.h"
#include "orrery/kv/client/loader.h"
#include "orrery/sql/exec/error_values.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "sql/exec/dml/values_apart.h"
#include "sql/exec/evaluate.h"
#include "sql/exec/index_entries.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql {

class FamilyWriter;
class PendingPairs;

// Of TableWriter::Replace; never reaches a client.
inline constexpr std::string_view kRowHasValuesApart = "XXV01";

enum class LoadedKeys : uint8_t;

// Whether an error is about a row's data, as opposed to one of the transaction or the server. The statement ends with
// the first row's that has one.
bool IsFaultOfRow(const Status& status);
// A key that was free, or taken, when ON CONFLICT looked at it is no longer: a retry error, so that the statement runs
// again with a later look. What cannot run again gets 40001, as in PostgreSQL.
Status KeyCameMeanwhile(const ExecEnv& env);

// What the BEFORE triggers have made of a row's change.
enum class Admission : uint8_t {
  kGoesOn,
  kSkipped,
  kDeleted,  // the row has left its partition, and the triggers of the next one have skipped it
};

class TableWriter {
 public:
  // `arbiters`: of ON CONFLICT, which looks at their keys first.
  TableWriter(const Table& table, const PhysicalRowRules& rules, std::span<const uint32_t> arbiters = {});

  const Table& table() const { return table_; }
  FamilyWriter* family() const { return family_.get(); }  // null unless it is a family table
  const PhysicalRowRules& rules() const { return rules_; }
  // Fires BEFORE or INSTEAD OF row triggers, as RowHooks::BeforeChange, for a table without a family.
  StatusOr<bool> Admit(ExprEnv& expr, std::span<const Datum> before, std::span<Datum> after) const;
  // The same for any table. A row that moves is deleted in `batch` before the BEFORE INSERT triggers of its new
  // partition fire. A flush for a routine must reach `batch`.
  StatusOr<Admission> Admit(ExprEnv& expr, std::span<const Datum> before, std::span<Datum> after,
                            kv::Batch& batch) const;
  // Fills in the hidden row id and generated columns, and tests row security (42501), NOT NULL (23502) and CHECK
  // (23514). `made`: whether INSERT or UPDATE has made the row.
  Status Complete(ExecEnv& env, ExprEnv& expr, std::span<Datum> row, CheckKind made = CheckKind::kInserted) const;
  // The same for a row that has its row id.
  Status CompleteExisting(ExprEnv& expr, std::span<Datum> row, CheckKind made) const;
  // What row security says of a row that is written, or that MERGE has found.
  Status CheckPolicies(ExprEnv& expr, std::span<const Datum> row, CheckKind kind) const;
  // Whether row security (42501) and views (55000) let ON CONFLICT DO UPDATE see the row that it has found.
  Status CheckConflicting(ExprEnv& expr, std::span<const Datum> row) const;

  // Each appends the writes of one row to the batch: the row's first, then those of its entries that change. Rows are
  // full and completed; `key` is that of the row as it is stored. What that means for foreign keys is noted in `expr`.
  // WITH CHECK OPTION (44000) is tested last, with the writes in the batch: a duplicate key is reported before it.
  Status Insert(ExprEnv& expr, std::span<const Datum> row, kv::Batch& batch) const;
  Status Update(ExprEnv& expr, std::string_view key, std::span<const Datum> before, std::span<const Datum> after,
                kv::Batch& batch) const;
  Status Delete(ExprEnv& expr, std::string_view key, std::span<const Datum> row, kv::Batch& batch) const;
  // Insert and Update in two steps, for a table without a family. FinishChange calls routines that must see the row, so
  // a flush must reach the writes by then. `read_at` is as for RowHooks::CheckChange.
  Status WriteInsert(ExprEnv& expr, std::span<const Datum> row, kv::Batch& batch) const;
  Status WriteUpdate(ExprEnv& expr, std::string_view key, std::span<const Datum> before, std::span<const Datum> after,
                     kv::Batch& batch, uint64_t read_at = 0) const;
  Status FinishChange(ExprEnv& expr, std::string_view key, std::span<const Datum> before,
                      std::span<const Datum> after) const;
  // Tells triggers and foreign keys. `before` is empty for a new row, `after` for one that is deleted.
  Status NoteChange(ExprEnv& expr, std::string_view key, std::span<const Datum> before,
                    std::span<const Datum> after) const;
  // All that Delete writes except the row's own key.
  Status DeleteEntries(ExprEnv& expr, std::span<const Datum> row, kv::Batch& batch) const;
  // As Insert, for many rows that go together.
  struct LoadBuffer {  // what a row need not allocate again
    std::string key;
    std::string value;
  };
  Status Load(ExprEnv& expr, std::span<const Datum> row, LoadedKeys keys, LoadBuffer& buffer,
              kv::LoadedRows& rows) const;
  // As Delete, for many rows: reports the row's key and then those of its entries. Precondition: DeletesByKeys(row).
  using KeySink = absl::FunctionRef<void(std::string_view key, bool is_entry)>;
  Status DeleteKeys(ExprEnv& expr, std::span<const Datum> row, std::string& buffer, KeySink on_key) const;
  // Whether the row has at most one entry in each index, all sorted behind the rows, and nothing else to write.
  bool DeletesByKeys(std::span<const Datum> row) const { return has_simple_entries_ && !apart_.Applies(row); }
  // INSERT … ON CONFLICT that replaces the whole row (PhysicalOnConflict::replaces_row). Precondition: no entries.
  // The write fails with kRowHasValuesApart if the existing row has.
  void Replace(ExprEnv& expr, std::span<const Datum> row, kv::Batch& batch) const;

  // Each row inserted has a key that nobody else can have, and no other key of it is unique.
  bool has_fresh_keys() const { return !table_.has_primary_key() && !has_unique_entries_; }
  bool has_entries() const { return !entries_.empty(); }
  std::string Key(std::span<const Datum> row) const;
  std::string Value(std::span<const Datum> row, uint32_t version = 0) const;
  const ApartWriter& apart() const { return apart_; }
  // Of the index with this number in Table::indexes, from 1.
  const IndexEntries& entries(uint32_t index) const { return entries_[index - 1]; }
  // Of the batch that was sent: 23505 in place of ConditionFailedError, but a retry error if the key is an arbiter's or was
  // to be there; anything else as ToSqlError has it.
  Status ConvertError(const Status& status, const kv::Batch& batch, const ExecEnv& env) const;

 private:
  void WriteChunks(std::span<const Datum> before, std::span<const Datum> after, kv::Batch& batch) const;
  static void DeleteUnique(const IndexEntries& entries, std::span<const Datum> row, std::string key, kv::Batch& batch);
  // Precedes the writes of a row: checks the memory that earlier writes hold, and that no routine has changed the row.
  Status BeginChange(ExprEnv& expr, std::string_view key, bool deletes, uint64_t read_at = 0) const;
  Status BeginDeletion(ExprEnv& expr, std::string_view key) const;
  // Writes what differs; `before` is empty for a new row, `after` for one that is deleted.
  static Status UpdateInverted(const IndexEntries& entries, ExprEnv& expr, std::span<const Datum> before,
                               std::span<const Datum> after, kv::Batch& batch);
  static Status UpdateEntry(const IndexEntries& entries, ExprEnv& expr, std::span<const Datum> before,
                            std::span<const Datum> after, kv::Batch& batch);
  Status CheckViewOptions(ExprEnv& expr, std::span<const Datum> row, RowOrigin origin) const;

  const Table& table_;
  const PhysicalRowRules& rules_;
  const RowWriter rows_;
  const ApartWriter apart_{table_};
  std::shared_ptr<FamilyWriter> family_;
  std::shared_ptr<const PendingPairs> pending_;  // null unless a job is changing the table
  std::vector<IndexEntries> entries_;  // of Table::indexes[1] and so on
  std::span<const uint32_t> arbiters_;
  std::vector<uint32_t> referenced_;   // ordinals: Table::MayBeReferenced
  bool has_unique_entries_ = false;
  bool has_simple_entries_ = false;  // DeletesByKeys
};

}  // namespace orrery::sql
