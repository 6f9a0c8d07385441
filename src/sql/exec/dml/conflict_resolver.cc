#include "sql/exec/dml/conflict_resolver.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <variant>

#include "orrery/base/assert.h"
#include "orrery/base/work_limits.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/api/seen_rows.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/row_hooks.h"
#include "orrery/sql/types/assigned_rows.h"
#include "sql/exec/dml/changed_rows.h"
#include "sql/exec/dml/family_writer.h"

namespace orrery::sql {
namespace {

Status AffectedTwice() {
  return Status(Code::kInvalidArgument, "21000", "ON CONFLICT DO UPDATE command cannot affect row a second time")
      .WithHint(
          "Ensure that no rows proposed for insertion within the same command have duplicate constrained "
          "values.");
}

std::vector<Datum> WithWriter(std::span<const Datum> row, int64_t writer) {
  std::vector<Datum> out;
  out.reserve(row.size() + 1);
  out.assign(row.begin(), row.end());
  out.push_back(Datum::Int(writer));
  return out;
}

// A number for the transaction, as PostgreSQL's are: it has 31 bits, and the first three mean something else.
int64_t NumberOf(const kv::Txn& txn) { return int64_t(std::hash<std::string>()(txn.id()) & 0x7FFF'FFFF) | 4; }

}  // namespace

// A key that is absent is locked for its insertion. An existing index entry is never locked here, because other writers
// lock a row before its entries, and an existing row only if it is to be updated.
Status ConflictResolver::LookUp(ExecEnv& env, ExprEnv& expr, const std::vector<std::vector<Datum>>& rows,
                                const Send& send) {
  constexpr int kLookupsMax = 16;
  looks_.clear();
  for (size_t i = 0; i < rows.size(); ++i) {
    for (const uint32_t index : clause_.arbiters) {
      std::string key;
      if (index == 0) {
        key = writer_.Key(rows[i]);
      } else {
        ASSIGN_OR_RETURN(const IndexEntries::Form form, writer_.entries(index).AppendKey(expr, rows[i], key));
        if (form != IndexEntries::Form::kUnique) continue;
      }
      RETURN_IF_ERROR(CheckWork());  // the rows may share one long value, which each key copies
      looks_.push_back({.row = i, .index = index, .key = std::move(key), .value = {}, .row_key = {}, .row_value = {}});
    }
  }
  for (int lookup = 0; lookup < kLookupsMax; ++lookup) {
    for (Look& look : looks_) look.value.reset();
    // A row that conflicts on one key must leave no lock on the others.
    if (clause_.arbiters.size() > 1) RETURN_IF_ERROR(ReadKeys(LooksOfNewRows(), kv::LockStrength::kShared, send));
    RETURN_IF_ERROR(ReadKeys(LooksOfNewRows(), kv::LockStrength::kNoKeyExclusive, send));
    if (locks_with_lookup()) return OkStatus();
    ASSIGN_OR_RETURN(bool is_stable, !updates() || lock_.depends_on_row() ? AwaitRows(expr, send) : true);
    if (is_stable && updates()) {
      ASSIGN_OR_RETURN(is_stable, LockRows(expr, rows, send));
    }
    if (is_stable) return OkStatus();
  }
  return KeyCameMeanwhile(env);
}

// The looks of the rows for which no conflict has been found.
std::vector<ConflictResolver::Look*> ConflictResolver::LooksOfNewRows() {
  std::vector<Look*> looks;
  for (auto first = looks_.begin(); first != looks_.end();) {
    const auto end = std::find_if(first, looks_.end(), [&](const Look& look) { return look.row != first->row; });
    const bool is_new = std::none_of(first, end, [](const Look& look) { return look.value.has_value(); });
    for (; first != end; ++first) {
      if (is_new) looks.push_back(&*first);
    }
  }
  return looks;
}

Status ConflictResolver::ReadKeys(std::span<Look* const> looks, kv::LockStrength lock, const Send& send) const {
  if (looks.empty()) return OkStatus();
  kv::Batch read;
  const kv::GetMode mode = locks_with_lookup() ? kv::GetMode::kPlain : kv::GetMode::kLockIfAbsent;
  for (const Look* look : looks) {
    read.requests.emplace_back(kv::GetRequest{.key = look->key, .lock = lock, .mode = mode});
  }
  RETURN_IF_ERROR(send(read));
  for (size_t i = 0; i < looks.size(); ++i) {
    Look& look = *looks[i];
    look.value = std::move(std::get<kv::GetResponse>(read.responses[i]).value);
    look.row_key.clear();
    if (!look.value) continue;
    if (look.index == 0) {
      look.row_key = look.key;
      look.row_value = look.value;
    } else {
      RETURN_IF_ERROR(writer_.entries(look.index).AppendRowKey(look.key, *look.value, look.row_key));
    }
  }
  return OkStatus();
}

// A transaction that is writing a row may yet delete it or change its key.
StatusOr<bool> ConflictResolver::AwaitRows(ExprEnv& expr, const Send& send) {
  kv::Batch read;
  std::vector<Look*> found;
  for (Look& look : looks_) {
    if (!look.value || look.index == 0) continue;
    read.requests.emplace_back(
        kv::GetRequest{.key = look.row_key, .lock = kv::LockStrength::kShared, .mode = kv::GetMode::kLockIfAbsent});
    found.push_back(&look);
  }
  return ReadRows(expr, found, read, send);
}

StatusOr<bool> ConflictResolver::LockRows(ExprEnv& expr, const std::vector<std::vector<Datum>>& rows,
                                          const Send& send) {
  kv::Batch read;
  std::vector<Look*> found;
  for (Look& look : looks_) {
    if (!look.value) continue;
    std::vector<Datum> both;
    if (lock_.depends_on_row()) {
      both.resize(writer_.table().columns().size());
      RETURN_IF_ERROR(reader_.Read(look.row_key, *look.row_value, both));
      both.insert(both.end(), rows[look.row].begin(), rows[look.row].end());
    }
    read.Get(look.row_key, lock_.For(expr, both));
    found.push_back(&look);
  }
  return ReadRows(expr, found, read, send);
}

StatusOr<bool> ConflictResolver::ReadRows(ExprEnv& expr, std::span<Look* const> looks, kv::Batch& read,
                                          const Send& send) const {
  if (looks.empty()) return true;
  RETURN_IF_ERROR(send(read));
  for (size_t i = 0; i < looks.size(); ++i) {
    looks[i]->row_value = std::move(std::get<kv::GetResponse>(read.responses[i]).value);
    ASSIGN_OR_RETURN(const bool still, StillHas(expr, *looks[i]));
    if (!still) return false;
  }
  return true;
}

StatusOr<bool> ConflictResolver::StillHas(ExprEnv& expr, const Look& look) const {
  if (!look.row_value || look.index == 0) return look.row_value.has_value();
  std::vector<Datum> row(writer_.table().columns().size());
  RETURN_IF_ERROR(reader_.Read(look.row_key, *look.row_value, row));
  std::string key;
  ASSIGN_OR_RETURN(const IndexEntries::Form form, writer_.entries(look.index).AppendKey(expr, row, key));
  return form == IndexEntries::Form::kUnique && key == look.key;
}

bool ConflictResolver::IsWritten(const std::string& key) const {
  const auto written = written_.find(key);
  return written != written_.end() && written->second;
}

const ConflictResolver::Look* ConflictResolver::FindConflict(size_t row, size_t& next) const {
  const Look* found = nullptr;
  for (; next < looks_.size() && looks_[next].row == row; ++next) {
    const Look& look = looks_[next];
    const auto written = written_.find(look.key);
    const bool is_there = trusts_lookups_ || written == written_.end() ? look.value.has_value() : written->second;
    if (is_there && found == nullptr) found = &look;
  }
  return found;
}

// The writes of a row that has failed are handed over too: they may show a duplicate key, which takes precedence.
void ConflictResolver::HandOverRow(kv::Batch& batch) {
  for (const kv::Request& request : of_row_.requests) {
    if (const auto* insert = std::get_if<kv::ConditionalPutRequest>(&request)) {
      written_[insert->key] = insert->deletes == 0;
    }
    if (const auto* put = std::get_if<kv::PutRequest>(&request); put && !put->is_entry) written_[put->key] = true;
    if (const auto* del = std::get_if<kv::DeleteRequest>(&request); del && !del->is_entry) written_[del->key] = false;
  }
  if (batch.requests.empty()) batch.requests.swap(of_row_.requests);
  else batch.requests.append_range(of_row_.requests | std::views::as_rvalue);
  of_row_.requests.clear();
}

// A write that finds an arbiter's key taken makes the statement run again, which never helps a key that DO UPDATE has
// assigned. So such keys are looked up first.
Status ConflictResolver::CheckNewKeys(ExecEnv& env, const Send& send) const {
  const Table& table = writer_.table();
  for (const kv::Request& request : of_row_.requests) {
    const auto* const insert = std::get_if<kv::ConditionalPutRequest>(&request);
    if (insert == nullptr || insert->expected) continue;
    const auto is_its = [&](uint32_t index) { return &table.indexes[index] == table.IndexOfKey(insert->key); };
    if (std::ranges::none_of(clause_.arbiters, is_its)) continue;
    bool is_taken = IsWritten(insert->key);
    if (trusts_lookups_ || !written_.contains(insert->key)) {
      kv::Batch read;
      read.requests.emplace_back(kv::GetRequest{
          .key = insert->key, .lock = kv::LockStrength::kNoKeyExclusive, .mode = kv::GetMode::kLockIfAbsent});
      RETURN_IF_ERROR(send(read));
      is_taken = std::get<kv::GetResponse>(read.responses[0]).value.has_value();
    }
    if (is_taken) return UniqueViolation(table, insert->key, insert->value, env.eval.format);
  }
  return OkStatus();
}

Status ConflictResolver::Resolve(ExecEnv& env, ExprEnv& expr, const std::vector<std::vector<Datum>>& rows,
                                 const Send& send, kv::Batch& batch, std::vector<std::vector<Datum>>& affected,
                                 const AfterRow& after_row) {
  ORRERY_ASSERT(!trusts_lookups_ || (rows.size() <= 1 && batch.requests.empty()), "the lookup sees all writes");
  unwritten_.clear();
  of_row_.Clear();
  read_at_ = expr.hooks != nullptr ? expr.hooks->nested_change_count() : 0;
  RETURN_IF_ERROR(LookUp(env, expr, rows, send));
  size_t next = 0;
  for (size_t i = 0; i < rows.size(); ++i) {
    const Look* conflict = FindConflict(i, next);
    if (conflict == nullptr) {
      const Status written = writer_.WriteInsert(expr, rows[i], of_row_);
      HandOverRow(batch);
      RETURN_IF_ERROR(written);
      RETURN_IF_ERROR(writer_.FinishChange(expr, "", {}, rows[i]));
      affected.push_back(WithWriter(rows[i], 0));
    } else if (clause_.action == ParsedOnConflict::Action::kUpdate) {
      const bool by_others = expr.changed_rows && expr.changed_rows->Has(conflict->row_key);
      if (by_others || IsWritten(conflict->key) || IsWritten(conflict->row_key)) return AffectedTwice();
      RETURN_IF_ERROR(Update(env, expr, *conflict, rows[i], send, batch, affected));
    }
    if (after_row) RETURN_IF_ERROR(after_row());
  }
  return OkStatus();
}

Status ConflictResolver::KeepUnwrittenLocks(const Send& send) const {
  if (unwritten_.empty()) return OkStatus();
  kv::Batch locks;
  for (const std::string& key : unwritten_)
    locks.Get(key, kv::LockStrength::kNoKeyExclusive, kv::LockDurability::kReplicated);
  return send(locks);
}

Status ConflictResolver::Update(ExecEnv& env, ExprEnv& expr, const Look& look, std::span<const Datum> excluded,
                                const Send& send, kv::Batch& batch, std::vector<std::vector<Datum>>& affected) {
  const size_t width = writer_.table().columns().size();
  std::vector<Datum> both(width * 2);
  const std::span<const Datum> existing(both.data(), width);
  RETURN_IF_ERROR(reader_.Read(look.row_key, *look.row_value, std::span<Datum>(both.data(), width)));
  std::copy(excluded.begin(), excluded.end(), both.begin() + ptrdiff_t(width));
  RETURN_IF_ERROR(writer_.CheckConflicting(expr, existing));  // before the client's expressions see the row
  if (clause_.where) {
    ASSIGN_OR_RETURN(const bool wanted, IsTrue(*clause_.where, expr, both));
    if (!wanted) {
      unwritten_.push_back(look.row_key);
      return OkStatus();
    }
  }
  std::vector<Datum> row(existing.begin(), existing.end());
  AssignedRowValues assigned_rows(expr.eval);
  for (const PhysicalAssignment& assignment : clause_.set) {
    RETURN_IF_ERROR(Evaluate(*assignment.expr, expr, both, &row[assignment.ordinal]));
  }
  for (Datum& d : row) d = d.Owned();
  ASSIGN_OR_RETURN(const bool goes_on, writer_.Admit(expr, existing, row));
  if (!goes_on) {
    unwritten_.push_back(look.row_key);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const bool stays, FitsPartition(writer_.rules(), expr, row));
  if (!stays) {
    return Status(Code::kUnimplemented, "0A000", "invalid ON UPDATE specification")
        .WithDetail("The result tuple would appear in a different partition than the original tuple.");
  }
  RETURN_IF_ERROR(writer_.Complete(env, expr, row, CheckKind::kUpdated));
  const Status written = writer_.WriteUpdate(expr, look.row_key, existing, row, of_row_, read_at_);
  RETURN_IF_ERROR(CheckNewKeys(env, send));
  HandOverRow(batch);
  RETURN_IF_ERROR(written);
  RETURN_IF_ERROR(writer_.FinishChange(expr, look.row_key, existing, row));
  affected.push_back(WithWriter(row, NumberOf(*env.txn)));
  return OkStatus();
}

Status ReplaceRows(const TableWriter& writer, ExprEnv& expr, const std::vector<std::vector<Datum>>& rows,
                   kv::Batch& batch) {
  std::set<std::string> touched;
  for (const std::vector<Datum>& row : rows) {
    RETURN_IF_ERROR(CheckWork());
    if (rows.size() > 1 && !touched.insert(writer.Key(row)).second) return AffectedTwice();
    writer.Replace(expr, row, batch);
  }
  return OkStatus();
}

}  // namespace orrery::sql
