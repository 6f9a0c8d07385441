#include "sql/exec/dml/table_writer.h"

#include <algorithm>
#include <type_traits>

#include "orrery/base/assert.h"
#include "orrery/base/work_limits.h"
#include "orrery/kv/api/errors.h"
#include "orrery/sql/binder/user_code.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/regional_tables.h"
#include "orrery/sql/catalog/row_versions.h"
#include "orrery/sql/exec/change_journal.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/row_hooks.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/routine_caller.h"
#include "sql/exec/dml/family_writer.h"
#include "sql/exec/dml/pending_pairs.h"
#include "sql/exec/key_space.h"

namespace orrery::sql {

Status InsertError(const Status& status, const Table& table, const FormatContext& format, std::string_view value) {
  if (const auto* failed = kv::GetError<kv::ConditionFailedError>(status)) {
    if (value.empty() && failed->actual) value = *failed->actual;  // what is there looks much like it
    if (!table.target || table.IndexOfKey(failed->key)) return UniqueViolation(table, failed->key, value, format);
    const TableDescriptor& copy = table.target->descriptor;
    const bool is_divided = copy.is_partitioned() && failed->key.starts_with(kv::kTableDataStart);
    return UniqueViolation(*table.target, is_divided ? KeyInStorage(failed->key, copy.storage) : failed->key, value,
                           format);
  }
  return ToSqlError(status, &table);
}

TableWriter::TableWriter(const Table& table, const PhysicalRowRules& rules, std::span<const uint32_t> arbiters)
    : table_(table), rules_(rules), rows_(table), arbiters_(arbiters) {
  for (uint32_t i = 0; i < table.columns().size(); ++i) {
    if (table.MayBeReferenced(i)) referenced_.push_back(i);
  }
  if (table.family) {
    family_ = std::make_shared<FamilyWriter>(table, rules);
    return;
  }
  entries_.reserve(table.indexes.size() - 1);
  for (uint32_t i = 1; i < table.indexes.size(); ++i) {
    const auto exprs =
        std::find_if(rules.indexes.begin(), rules.indexes.end(), [&](const IndexExprs& e) { return e.index == i; });
    entries_.emplace_back(table, i, exprs == rules.indexes.end() ? nullptr : &*exprs);
    has_unique_entries_ |= table.indexes[i].descriptor.unique;
  }
  if (table.descriptor.change) pending_ = std::make_shared<const PendingPairs>(table, rules);
  has_simple_entries_ = !pending_ && std::ranges::all_of(entries_, [&](const IndexEntries& entries) {
    const Table::Index& index = entries.index();
    return !entries.is_inverted() && !index.descriptor.is_pending() && index.key_prefix > table.key_prefix();
  });
}

bool IsFaultOfRow(const Status& status) {
  const std::string_view state = status.sqlstate();
  return !status.ok() &&
         (state.starts_with("21") || state.starts_with("22") || state.starts_with("23") || state.starts_with("P0") ||
          state == "42501" || state == "44000" || state == "55000");  // row security, views
}

Status KeyCameMeanwhile(const ExecEnv& env) {
  kv::KvError error;
  error.detail = kv::TxnRetryError{
      .reason = kv::RetryReason::kWriteTooOld, .txn_id = env.txn->id(), .retry_ts = env.database.Now(), .detail = {}};
  return ToSqlError(kv::ToStatus(error));
}

namespace {

enum class RowFate : uint8_t { kUpdated, kDeleted };

// Runs `compute`, which finds the index entries of a stored row. That row may violate constraints that a domain has
// gained since, and must remain removable. PostgreSQL runs no code for a deletion, so superusers expect none.
template <class Compute>
auto OfStoredRow(const IndexEntries& entries, ExprEnv& expr, RowFate fate, const Compute& compute)
    -> decltype(compute()) {
  if (entries.exprs() == nullptr) return compute();
  decltype(compute()) result = std::remove_cvref_t<decltype(*compute())>();
  const auto run = [&] { result = compute(); };
  expr.checks_domains = false;
  if (fate == RowFate::kUpdated || expr.eval.routines == nullptr || !IndexCallsUserCode(*entries.exprs())) run();
  else expr.eval.routines->RunWithLeastPrivileges(OwnerOf(entries.table().descriptor), run);
  expr.checks_domains = true;
  return result;
}

StatusOr<IndexEntries::Form> AppendStoredKey(const IndexEntries& entries, ExprEnv& expr, std::span<const Datum> row,
                                             RowFate fate, std::string& key) {
  return OfStoredRow(entries, expr, fate, [&] { return entries.AppendKey(expr, row, key); });
}

Status NotNullViolation(const Table& table, const ColumnDescriptor& column) {
  return Status(Code::kInvalidArgument, "23502",
                "null value in column \"" + column.name + "\" of relation \"" + table.name() +
                    "\" violates not-null constraint")
      .WithFields({.schema = table.schema_name, .table = table.name(), .column = column.name});
}

Status CheckViolation(const Table& table, const PhysicalCheck& check) {
  return Status(Code::kInvalidArgument, "23514",
                "new row for relation \"" + table.name() + "\" violates check constraint \"" + check.name + "\"")
      .WithFields({.schema = table.schema_name, .table = table.name(), .constraint = check.name});
}

// An index expression may call a volatile routine through an immutable one. If that changes rows, it may meet a row
// of which only some entries are written.
class HalfWrittenRow {
 public:
  explicit HalfWrittenRow(const ExprEnv& expr) : hooks_(expr.hooks), changes_before_(NestedChanges()) {}

  Status CheckUndisturbed(const Table& table) const {
    if (NestedChanges() == changes_before_) return OkStatus();
    return {Code::kFailedPrecondition, "27000",
            "a function in an index of \"" + table.name() + "\" has modified a table that the current command uses"};
  }

 private:
  uint64_t NestedChanges() const { return hooks_ != nullptr ? hooks_->nested_change_count() : 0; }

  const RowHooks* const hooks_;
  const uint64_t changes_before_;
};

}  // namespace

Status TableWriter::CheckViewOptions(ExprEnv& expr, std::span<const Datum> row, RowOrigin origin) const {
  for (const PhysicalCheck& check : rules_.checks) {
    if (check.kind != CheckKind::kView) continue;
    ASSIGN_OR_RETURN(const bool passes, IsTrue(*check.expr, expr, row));
    if (passes) continue;
    const Status error(Code::kInvalidArgument, "44000",
                       "new row violates check option for view \"" + check.name + "\"");
    return WithFailingRow(error, table_, row, origin, expr.eval.format);
  }
  return OkStatus();
}

Status TableWriter::CheckConflicting(ExprEnv& expr, std::span<const Datum> row) const {
  RETURN_IF_ERROR(CheckPolicies(expr, row, CheckKind::kExisting));
  for (const PhysicalCheck& check : rules_.checks) {
    if (check.kind != CheckKind::kVisible) continue;
    ASSIGN_OR_RETURN(const bool passes, IsTrue(*check.expr, expr, row));
    if (!passes)
      return {Code::kFailedPrecondition, "55000", "conflicting row is not visible through view \"" + check.name + "\""};
  }
  return OkStatus();
}

Status TableWriter::CheckPolicies(ExprEnv& expr, std::span<const Datum> row, CheckKind kind) const {
  if (family_) return family_->CheckPolicies(expr, row, kind);
  for (const PhysicalCheck& check : rules_.checks) {
    if (check.kind != kind) continue;
    ASSIGN_OR_RETURN(const bool passes, IsTrue(*check.expr, expr, row));
    if (passes) continue;
    const bool is_old = kind == CheckKind::kExisting || kind == CheckKind::kMatched;
    return {Code::kPermissionDenied, "42501",
            std::string(kind == CheckKind::kMatched ? "target" : "new") + " row violates row-level security policy" +
                (check.name.empty() ? "" : " \"" + check.name + "\"") + (is_old ? " (USING expression)" : "") +
                " for table \"" + (rules_.named_table.empty() ? table_.name() : rules_.named_table) + "\""};
  }
  return OkStatus();
}

StatusOr<bool> TableWriter::Admit(ExprEnv& expr, std::span<const Datum> before, std::span<Datum> after) const {
  if (expr.hooks == nullptr) return true;
  ORRERY_ASSERT(!family_, "a row of a family may move, which needs a batch");
  ASSIGN_OR_RETURN(const bool goes_on, expr.hooks->BeforeChange(table_, before, after));
  if (goes_on && table_.is_view() && !after.empty())
    RETURN_IF_ERROR(CheckViewOptions(expr, after, before.empty() ? RowOrigin::kInserted : RowOrigin::kUpdated));
  return goes_on;
}

StatusOr<Admission> TableWriter::Admit(ExprEnv& expr, std::span<const Datum> before, std::span<Datum> after,
                                       kv::Batch& batch) const {
  if (family_ && expr.hooks != nullptr) return family_->Admit(expr, before, after, batch);
  ASSIGN_OR_RETURN(const bool goes_on, Admit(expr, before, after));
  return goes_on ? Admission::kGoesOn : Admission::kSkipped;
}

Status TableWriter::Complete(ExecEnv& env, ExprEnv& expr, std::span<Datum> row, CheckKind made) const {
  if (family_) return family_->Complete(env, expr, row, made);
  for (const Table::KeyPart& part : table_.key()) {
    if (row[part.ordinal].is_null() && table_.columns()[part.ordinal].hidden)
      row[part.ordinal] = Datum::Int(env.next_row_id());
  }
  if (const auto& columns = table_.columns(); !columns.empty() && columns.back().id == kRowVersionColumn)
    row[columns.size() - 1] = Datum::Int(expr.eval.row_version);
  return CompleteExisting(expr, row, made);
}

Status TableWriter::CompleteExisting(ExprEnv& expr, std::span<Datum> row, CheckKind made) const {
  for (const PhysicalAssignment& a : rules_.generated) {  // they do not read each other
    Datum value;
    RETURN_IF_ERROR(Evaluate(*a.expr, expr, row, &value));
    row[a.ordinal] = value.Owned();
  }
  RETURN_IF_ERROR(CheckSpaceToEncode(row));
  size_t key_bytes = 0;
  for (const Table::KeyPart& part : table_.key())
    if (row[part.ordinal].kind() == Datum::Kind::kBytes) key_bytes += row[part.ordinal].as_bytes().size();
  RETURN_IF_ERROR(CheckSpaceForKey(key_bytes));
  RETURN_IF_ERROR(CheckPolicies(expr, row, made));
  const RowOrigin origin = made == CheckKind::kInserted ? RowOrigin::kInserted : RowOrigin::kUpdated;
  for (uint32_t i = 0; i < row.size(); ++i) {
    if (!row[i].is_null()) continue;
    const ColumnDescriptor& column = table_.columns()[i];
    if (column.not_null || table_.KeyPosition(i) >= 0) {
      return WithFailingRow(NotNullViolation(table_, column), table_, row, origin, expr.eval.format);
    }
  }
  for (const PhysicalCheck& check : rules_.checks) {
    if (check.kind != CheckKind::kConstraint) continue;
    Datum result;
    RETURN_IF_ERROR(Evaluate(*check.expr, expr, row, &result));
    if (!result.is_null() && !result.as_bool())
      return WithFailingRow(CheckViolation(table_, check), table_, row, origin, expr.eval.format);
  }
  return rules_.partition_checks.empty() ? OkStatus() : CheckPartition(table_, rules_, expr, row);
}

Status TableWriter::BeginChange(ExprEnv& expr, std::string_view key, bool deletes, uint64_t read_at) const {
  RETURN_IF_ERROR(CheckWork());
  return expr.hooks != nullptr ? expr.hooks->CheckChange(table_, key, deletes, read_at) : OkStatus();
}

Status TableWriter::FinishChange(ExprEnv& expr, std::string_view key, std::span<const Datum> before,
                                 std::span<const Datum> after) const {
  RETURN_IF_ERROR(NoteChange(expr, key, before, after));
  return CheckViewOptions(expr, after, before.empty() ? RowOrigin::kInserted : RowOrigin::kUpdated);
}

Status TableWriter::NoteChange(ExprEnv& expr, std::string_view key, std::span<const Datum> before,
                               std::span<const Datum> after) const {
  if (expr.hooks != nullptr) RETURN_IF_ERROR(expr.hooks->AfterChange(table_, key, before, after));
  if (!HasForeignKeys(rules_)) return OkStatus();
  if (expr.foreign_keys == nullptr) return InternalError("nobody looks after the table's foreign keys");
  return expr.foreign_keys->Note(rules_, before, after);
}

Status TableWriter::Insert(ExprEnv& expr, std::span<const Datum> row, kv::Batch& batch) const {
  if (family_) return family_->Write(expr, "", {}, row, batch);
  RETURN_IF_ERROR(WriteInsert(expr, row, batch));
  return FinishChange(expr, "", {}, row);
}

Status TableWriter::WriteInsert(ExprEnv& expr, std::span<const Datum> row, kv::Batch& batch) const {
  RETURN_IF_ERROR(BeginChange(expr, "", false));
  const HalfWrittenRow half_written(expr);
  const std::string row_key = Key(row), stored = Value(row, expr.eval.row_version);
  if (expr.journal != nullptr) expr.journal->Add(table_, JournalStep::Kind::kInsert, row_key, stored);
  // A hidden row id is nobody else's.
  batch.Insert(row_key, stored, table_.has_primary_key() ? kv::InsertedKey::kAnyones : kv::InsertedKey::kFresh);
  for (const IndexEntries& entries : entries_) {
    if (entries.index().descriptor.is_pending()) continue;
    if (entries.is_inverted()) {
      RETURN_IF_ERROR(UpdateInverted(entries, expr, {}, row, batch));
      continue;
    }
    std::string key;
    ASSIGN_OR_RETURN(const IndexEntries::Form form, entries.AppendKey(expr, row, key));
    if (form == IndexEntries::Form::kNone) continue;
    std::string value;
    entries.AppendValue(row, value);
    if (form == IndexEntries::Form::kUnique) {
      batch.Insert(key, value);
    } else {
      batch.PutEntry(key, value);
    }
  }
  WriteChunks({}, row, batch);
  if (pending_) RETURN_IF_ERROR(pending_->Write(expr, {}, row, batch));
  return half_written.CheckUndisturbed(table_);
}

Status TableWriter::Update(ExprEnv& expr, std::string_view key, std::span<const Datum> before,
                           std::span<const Datum> after, kv::Batch& batch) const {
  if (family_) return family_->Write(expr, key, before, after, batch);
  RETURN_IF_ERROR(WriteUpdate(expr, key, before, after, batch));
  return FinishChange(expr, key, before, after);
}

Status TableWriter::WriteUpdate(ExprEnv& expr, std::string_view key, std::span<const Datum> before,
                                std::span<const Datum> after, kv::Batch& batch, uint64_t read_at) const {
  RETURN_IF_ERROR(BeginChange(expr, key, false, read_at));
  const HalfWrittenRow half_written(expr);
  const bool keeps_keys = std::all_of(referenced_.begin(), referenced_.end(),
                                      [&](uint32_t ordinal) { return IsSameDatum(before[ordinal], after[ordinal]); });
  const std::string new_key = keeps_keys ? std::string() : Key(after);
  const std::string stored = Value(after, expr.eval.row_version);
  if (keeps_keys || new_key == key) {
    if (expr.journal != nullptr) expr.journal->Add(table_, JournalStep::Kind::kPut, key, stored);
    batch.Put(key, stored, keeps_keys ? kv::KeyColumns::kKept : kv::KeyColumns::kMayChange);
    WriteChunks(before, after, batch);
  } else {
    if (expr.key_moves != nullptr) RETURN_IF_ERROR(expr.key_moves->Note(table_, key, after));
    if (expr.journal != nullptr) {
      expr.journal->Add(table_, JournalStep::Kind::kLeave, key);
      expr.journal->Add(table_, JournalStep::Kind::kInsert, new_key, stored);
    }
    batch.DeleteMoved(key, new_key);
    batch.Insert(new_key, stored);
    WriteChunks(before, {}, batch);
    WriteChunks({}, after, batch);
  }
  for (const IndexEntries& entries : entries_) {
    if (entries.index().descriptor.is_pending()) continue;
    if (entries.MayDiffer(before, after)) RETURN_IF_ERROR(UpdateEntry(entries, expr, before, after, batch));
  }
  if (pending_) RETURN_IF_ERROR(pending_->Write(expr, before, after, batch));
  return half_written.CheckUndisturbed(table_);
}

// Others may look for the key, whatever row they have: the condition makes a write that waits for the commit lock it now.
void TableWriter::DeleteUnique(const IndexEntries& entries, std::span<const Datum> row, std::string key,
                               kv::Batch& batch) {
  std::string value;
  entries.AppendValue(row, value);
  batch.requests.emplace_back(
      kv::ConditionalPutRequest{.key = std::move(key), .value = {}, .expected = std::move(value), .deletes = 1});
}

Status TableWriter::UpdateInverted(const IndexEntries& entries, ExprEnv& expr, std::span<const Datum> before,
                                   std::span<const Datum> after, kv::Batch& batch) {
  std::vector<std::string> old_keys;
  std::vector<std::string> new_keys;
  std::string old_value;
  std::string new_value;
  if (!before.empty()) {
    const RowFate fate = after.empty() ? RowFate::kDeleted : RowFate::kUpdated;
    ASSIGN_OR_RETURN(old_keys,
                     OfStoredRow(entries, expr, fate, [&] { return entries.KeysOf(expr, before, old_value); }));
  }
  if (!after.empty()) {
    ASSIGN_OR_RETURN(new_keys, entries.KeysOf(expr, after, new_value));
  }
  for (const std::string& key : old_keys) {
    if (!std::binary_search(new_keys.begin(), new_keys.end(), key)) batch.DeleteEntry(key);
  }
  for (const std::string& key : new_keys) {
    const bool is_there = old_value == new_value && std::binary_search(old_keys.begin(), old_keys.end(), key);
    if (!is_there) batch.PutEntry(key, new_value);
    RETURN_IF_ERROR(CheckWork());
  }
  return OkStatus();
}

Status TableWriter::UpdateEntry(const IndexEntries& entries, ExprEnv& expr, std::span<const Datum> before,
                                std::span<const Datum> after, kv::Batch& batch) {
  using Form = IndexEntries::Form;
  if (entries.is_inverted()) return UpdateInverted(entries, expr, before, after, batch);
  std::string old_key;
  std::string new_key;
  ASSIGN_OR_RETURN(const Form old_form, AppendStoredKey(entries, expr, before, RowFate::kUpdated, old_key));
  ASSIGN_OR_RETURN(const Form new_form, entries.AppendKey(expr, after, new_key));
  std::string value;
  if (new_form != Form::kNone) entries.AppendValue(after, value);
  if (old_form != Form::kNone && new_form != Form::kNone && old_key == new_key) {
    std::string old_value;
    entries.AppendValue(before, old_value);
    if (value == old_value) return OkStatus();
    if (new_form == Form::kUnique) {
      batch.ConditionalPut(new_key, value, std::move(old_value), kv::KeyColumns::kKept);
    } else {
      batch.PutEntry(new_key, value);
    }
    return OkStatus();
  }
  if (old_form == Form::kUnique) DeleteUnique(entries, before, std::move(old_key), batch);
  if (old_form == Form::kShared) batch.DeleteEntry(old_key);
  if (new_form == Form::kUnique) batch.Insert(new_key, value);
  if (new_form == Form::kShared) batch.PutEntry(new_key, value);
  return OkStatus();
}

Status TableWriter::BeginDeletion(ExprEnv& expr, std::string_view key) const {
  RETURN_IF_ERROR(BeginChange(expr, key, true));
  if (expr.key_moves != nullptr) RETURN_IF_ERROR(expr.key_moves->Note(table_, key, {}));
  if (expr.journal != nullptr) expr.journal->Add(table_, JournalStep::Kind::kDelete, key);
  return OkStatus();
}

Status TableWriter::Delete(ExprEnv& expr, std::string_view key, std::span<const Datum> row, kv::Batch& batch) const {
  if (family_) return family_->Write(expr, key, row, {}, batch);
  RETURN_IF_ERROR(BeginDeletion(expr, key));
  batch.Delete(key);
  RETURN_IF_ERROR(DeleteEntries(expr, row, batch));
  return NoteChange(expr, key, row, {});
}

Status TableWriter::DeleteKeys(ExprEnv& expr, std::span<const Datum> row, std::string& buffer, KeySink on_key) const {
  buffer.clear();
  rows_.AppendKey(row, buffer);
  RETURN_IF_ERROR(BeginDeletion(expr, buffer));
  RETURN_IF_ERROR(NoteChange(expr, buffer, row, {}));
  on_key(buffer, false);
  for (const IndexEntries& entries : entries_) {
    buffer.clear();
    ASSIGN_OR_RETURN(const IndexEntries::Form form, AppendStoredKey(entries, expr, row, RowFate::kDeleted, buffer));
    if (form != IndexEntries::Form::kNone) on_key(buffer, true);
  }
  return OkStatus();
}

Status TableWriter::DeleteEntries(ExprEnv& expr, std::span<const Datum> row, kv::Batch& batch) const {
  const HalfWrittenRow half_written(expr);
  for (const IndexEntries& entries : entries_) {
    if (entries.index().descriptor.is_pending()) continue;
    if (entries.is_inverted()) {
      RETURN_IF_ERROR(UpdateInverted(entries, expr, row, {}, batch));
      continue;
    }
    std::string entry;
    ASSIGN_OR_RETURN(const IndexEntries::Form form, AppendStoredKey(entries, expr, row, RowFate::kDeleted, entry));
    if (form == IndexEntries::Form::kShared) batch.DeleteEntry(entry);
    if (form == IndexEntries::Form::kUnique) DeleteUnique(entries, row, std::move(entry), batch);
  }
  WriteChunks(row, {}, batch);
  if (pending_) RETURN_IF_ERROR(pending_->Write(expr, row, {}, batch));
  return half_written.CheckUndisturbed(table_);
}

Status TableWriter::Load(ExprEnv& expr, std::span<const Datum> row, LoadedKeys keys, LoadBuffer& buffer,
                         kv::LoadedRows& rows) const {
  RETURN_IF_ERROR(BeginChange(expr, "", false));
  RETURN_IF_ERROR(NoteChange(expr, "", {}, row));
  auto& [key, value] = buffer;
  key.clear();
  value.clear();
  rows_.AppendKey(row, key);
  const uint32_t version = expr.eval.row_version;
  const bool has_chunks = apart_.Applies(row);
  has_chunks ? apart_.AppendValue(rows_, row, value, version) : rows_.AppendValue(row, value, version);
  rows.Append(key, value);
  if (expr.journal != nullptr) expr.journal->Add(table_, JournalStep::Kind::kInsert, key, value);
  if (has_chunks)
    apart_.WriteChunks(key, {}, row, [&](const std::string& at, auto chunk) { rows.AppendEntry(at, *chunk); });
  if (keys == LoadedKeys::kOfRows) return OkStatus();
  if (pending_) RETURN_IF_ERROR(pending_->Load(expr, row, rows));
  for (const IndexEntries& entries : entries_) {
    if (entries.index().descriptor.is_pending()) continue;
    if (entries.is_inverted()) {
      ASSIGN_OR_RETURN(const std::vector<std::string> keys, entries.KeysOf(expr, row, value));
      for (const std::string& one : keys) rows.AppendEntry(one, value);
      continue;
    }
    key.clear();
    ASSIGN_OR_RETURN(const IndexEntries::Form form, entries.AppendKey(expr, row, key));
    if (form == IndexEntries::Form::kNone) continue;
    value.clear();
    entries.AppendValue(row, value);
    rows.AppendEntry(key, value);
  }
  return OkStatus();
}

void TableWriter::Replace(ExprEnv& expr, std::span<const Datum> row, kv::Batch& batch) const {
  const std::string key = Key(row), stored = Value(row, expr.eval.row_version);
  if (expr.journal != nullptr) expr.journal->Add(table_, JournalStep::Kind::kPut, key, stored);
  batch.Put(key, stored, kv::KeyColumns::kKept);
  if (table_.descriptor.values_apart) std::get<kv::PutRequest>(batch.requests.back()).unless_marked = kValuesApartMark;
  WriteChunks({}, row, batch);
}

// Both rows have the same key, unless one is empty.
void TableWriter::WriteChunks(std::span<const Datum> before, std::span<const Datum> after, kv::Batch& batch) const {
  if (!apart_.Applies(before) && !apart_.Applies(after)) return;
  apart_.WriteChunks(Key(after.empty() ? before : after), before, after, [&](const std::string& key, auto chunk) {
    chunk ? batch.PutEntry(key, *chunk) : batch.DeleteEntry(key);
  });
}

std::string TableWriter::Key(std::span<const Datum> row) const {
  if (family_) return KeyOfFamilyRow(*table_.family, row);
  std::string key;
  rows_.AppendKey(row, key);
  return key;
}
std::string TableWriter::Value(std::span<const Datum> row, uint32_t version) const {
  std::string value;
  apart_.Applies(row) ? apart_.AppendValue(rows_, row, value, version) : rows_.AppendValue(row, value, version);
  return value;
}

Status TableWriter::ConvertError(const Status& status, const kv::Batch& batch, const ExecEnv& env) const {
  const auto* failed = kv::GetError<kv::ConditionFailedError>(status);
  if (failed == nullptr) return InsertError(status, table_, env.eval.format);
  if (const auto* const member = family_ ? table_.family->MemberOfKey(failed->key) : nullptr) {
    if (rules_.members.empty()) return InsertError(status, *member->table, env.eval.format);  // MERGE without UPDATE
    return family_->WriterOf(uint32_t(member - table_.family->members.data())).ConvertError(status, batch, env);
  }
  const auto* const first = batch.requests.empty() ? nullptr : std::get_if<kv::PutRequest>(&batch.requests[0]);
  if (first != nullptr && first->unless_marked != 0)
    return {Code::kAborted, kRowHasValuesApart, "the row has values apart"};
  const Table::Index* index = table_.IndexOfKey(failed->key);
  const bool looked =
      std::any_of(arbiters_.begin(), arbiters_.end(), [&](uint32_t i) { return &table_.indexes[i] == index; });
  // An entry that was to be there: the row's lock was lost, and somebody has changed both.
  const auto* const payload = status.payload<kv::KvErrorPayload>();
  const std::optional<uint32_t> at = payload != nullptr ? payload->error().request_index : std::nullopt;
  const auto* cput =
      at && *at < batch.requests.size() ? std::get_if<kv::ConditionalPutRequest>(&batch.requests[*at]) : nullptr;
  const bool is_of_key = cput != nullptr && cput->key == failed->key;
  if (looked || (is_of_key && cput->expected)) return KeyCameMeanwhile(env);
  return InsertError(status, table_, env.eval.format, is_of_key ? std::string_view(cput->value) : std::string_view());
}

}  // namespace orrery::sql
