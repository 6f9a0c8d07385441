#include "orrery/sql/exec/foreign_keys.h"

#include <algorithm>
#include <set>

#include "orrery/kv/api/seen_rows.h"
#include "orrery/sql/exec/error_values.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/foreign_key_audit.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/text_io.h"
#include "sql/exec/dml/referenced_keys.h"
#include "sql/exec/index_entries.h"
#include "sql/exec/key_space.h"
#include "sql/exec/operator.h"
#include "sql/exec/table_rows.h"
#include "sql/exec/traffic.h"

namespace orrery::sql {
namespace {

using WorkKind = ForeignKeyWork::Kind;
constexpr size_t kKeysAtOnceMax = 1024;  // of a batch

// The values of those columns; also as bytes that are equal where the values are.
struct KeyOfRow {
  std::vector<Datum> values;
  std::string encoded;
  size_t null_count = 0;
};

KeyOfRow ReadKey(const Table& table, std::span<const uint32_t> columns, std::span<const Datum> row) {
  KeyOfRow out;
  out.values.reserve(columns.size());
  for (const uint32_t id : columns) {
    const auto ordinal = size_t(table.OrdinalOfId(id));
    out.values.push_back(row[ordinal]);
    out.null_count += row[ordinal].is_null() ? 1 : 0;
    AppendKeyColumn(out.encoded, EqualityType(table.columns()[ordinal].full_type()), row[ordinal]);
  }
  return out;
}

// The quick answer to most updates.
bool HasSameValues(const Table& table, std::span<const uint32_t> columns, std::span<const Datum> a,
                   std::span<const Datum> b) {
  return std::all_of(columns.begin(), columns.end(), [&](uint32_t id) {
    const auto ordinal = size_t(table.OrdinalOfId(id));
    return IsSameDatum(a[ordinal], b[ordinal]);
  });
}

std::vector<Datum> OwnedValues(std::span<const Datum> values) {
  std::vector<Datum> out;
  out.reserve(values.size());
  for (const Datum& value : values) out.push_back(value.Owned());
  return out;
}

bool IsIntegerType(Oid type) { return type == oid::kInt2 || type == oid::kInt4 || type == oid::kInt8; }
bool IsTextType(Oid type) { return type == oid::kText || type == oid::kVarchar || type == oid::kName; }
// Whether equal values have equal bytes in keys.
bool HaveLikeKeys(Oid a, Oid b) {
  return a == b || (IsIntegerType(a) && IsIntegerType(b)) || (IsTextType(a) && IsTextType(b));
}

std::vector<uint32_t> RowKeyColumns(const Table& table) {
  std::vector<uint32_t> out;
  for (const KeyColumn& part : table.descriptor.primary_key) out.push_back(part.column_id);
  return out;
}

const ColumnDescriptor& ColumnOf(const Table& table, uint32_t id) {
  return table.columns()[size_t(table.OrdinalOfId(id))];
}

// (a, b)=(1, x)
std::string Shown(const Table& table, std::span<const uint32_t> columns, std::span<const Datum> key,
                  const FormatContext& format) {
  std::string names;
  std::string values;
  for (size_t i = 0; i < columns.size(); ++i) {
    const ColumnDescriptor& column = ColumnOf(table, columns[i]);
    if (i > 0) {
      names += ", ";
      values += ", ";
    }
    names += column.name;
    values += key[i].is_null() ? "null" : FormatOrElide(column.type, key[i], format);
  }
  return "(" + names + ")=(" + values + ")";
}

Status Violation(const ForeignKeyUse& use, const std::string& message, std::string detail) {
  ErrorFields fields;
  fields.detail = std::move(detail);
  fields.schema = use.child->schema_name;
  fields.table = use.child->name();
  fields.constraint = use.child->descriptor.foreign_keys[use.foreign_key].name;
  return Status(Code::kFailedPrecondition, "23503", message).WithFields(std::move(fields));
}

}  // namespace

Status ForeignKeyChanges::Note(const PhysicalRowRules& rules, std::span<const Datum> before,
                               std::span<const Datum> after) {
  ++rows_;
  for (const ForeignKeyUse& use : rules.references) {
    if (!after.empty()) RETURN_IF_ERROR(NoteChild(use, before, after));
  }
  for (const ForeignKeyUse& use : rules.referenced_by) {
    if (!before.empty()) RETURN_IF_ERROR(NoteParent(use, before, after));
  }
  for (const ForeignKeyUse& use : rules.unique_keys) {
    if (!after.empty()) RETURN_IF_ERROR(NoteUnique(use, before, after));
  }
  return OkStatus();
}

Status ForeignKeyChanges::NoteMove(const PhysicalRowRules& rules, std::span<const Datum> before,
                                   std::span<const Datum> after) {
  ++rows_;
  for (const ForeignKeyUse& use : rules.referenced_by)
    RETURN_IF_ERROR(NoteParent(use, before, use.partition ? after : std::span<const Datum>()));
  return OkStatus();
}

Status ForeignKeyChanges::NoteUnique(const ForeignKeyUse& use, std::span<const Datum> before,
                                     std::span<const Datum> after) {
  if (use.exclusion) {
    const IndexExprs* const exprs = use.exclusion->exprs.parts.empty() ? nullptr : &use.exclusion->exprs;
    if (!before.empty() && !IndexEntries(*use.child, use.foreign_key, exprs).MayDiffer(before, after))
      return OkStatus();
    std::string row;
    AppendKeyOfRow(*use.child, after, row);
    return Add(use, WorkKind::kKeyWritten, {.row = row}, row);
  }
  const std::vector<uint32_t> columns = ColumnsOfKey(use);
  KeyOfRow now = ReadKey(*use.child, columns, after);
  if (now.null_count > 0 && !use.child->indexes[use.foreign_key].descriptor.nulls_not_distinct) return OkStatus();
  if (!before.empty() && ReadKey(*use.child, columns, before).encoded == now.encoded) return OkStatus();
  ForeignKeyChange change;
  change.key = std::move(now.values);
  return Add(use, WorkKind::kKeyWritten, std::move(change), std::move(now.encoded));
}

Status ForeignKeyChanges::NoteChild(const ForeignKeyUse& use, std::span<const Datum> before,
                                    std::span<const Datum> after) {
  const Table& child = *use.child;
  const ForeignKeyDescriptor& key = child.descriptor.foreign_keys[use.foreign_key];
  // A later check looks for the row where it was left, so a move is noted too.
  const bool is_late = key.deferrable || of_actions_;
  const auto moves = [&] { return is_late && !HasSameValues(child, RowKeyColumns(child), before, after); };
  if (!before.empty() && HasSameValues(child, key.columns, before, after) && !moves()) return OkStatus();
  KeyOfRow now = ReadKey(child, key.columns, after);
  const bool refers = key.match_full ? now.null_count < key.columns.size() : now.null_count == 0;
  if (!refers) return OkStatus();
  ForeignKeyChange change;
  if (!before.empty() && ReadKey(child, key.columns, before).encoded == now.encoded) {
    if (!moves()) return OkStatus();
    AppendKeyOfRow(child, before, change.moved_from);
  }
  if (is_late) AppendKeyOfRow(child, after, change.row);
  change.key = std::move(now.values);
  now.encoded += change.row;
  if (!change.moved_from.empty()) now.encoded += std::to_string(rows_);  // no move is a duplicate
  return Add(use, WorkKind::kChildWritten, std::move(change), std::move(now.encoded));
}

Status ForeignKeyChanges::NoteParent(const ForeignKeyUse& use, std::span<const Datum> before,
                                     std::span<const Datum> after) {
  const ForeignKeyDescriptor& key = use.child->descriptor.foreign_keys[use.foreign_key];
  const Table& table = use.partition ? *use.partition : *use.parent;
  std::vector<uint32_t> of_partition;
  for (size_t i = 0; use.partition && i < key.parent_columns.size(); ++i)
    of_partition.push_back(
        table.columns()[size_t(table.FindColumn(ColumnOf(*use.parent, key.parent_columns[i]).name))].id);
  const std::vector<uint32_t>& columns = use.partition ? of_partition : key.parent_columns;
  if (!after.empty() && HasSameValues(table, columns, before, after)) return OkStatus();
  KeyOfRow old = ReadKey(table, columns, before);
  if (old.null_count > 0) return OkStatus();
  ForeignKeyChange change;
  if (!after.empty()) {
    // As in PostgreSQL, an equal key with another representation ('A' for 'a' as citext) is a change.
    const KeyOfRow now = ReadKey(table, columns, after);
    change.new_key = OwnedValues(now.values);
  }
  change.key = std::move(old.values);
  return Add(use, after.empty() ? WorkKind::kParentDeleted : WorkKind::kParentUpdated, std::move(change),
             std::move(old.encoded));
}

ForeignKeyWork& ForeignKeyChanges::WorkOf(const ForeignKeyUse& use, WorkKind kind) {
  const auto found = std::find_if(work_.begin(), work_.end(), [&](const ForeignKeyWork& work) {
    return work.kind == kind && work.use.child->id() == use.child->id() && work.use.foreign_key == use.foreign_key;
  });
  if (found != work_.end()) return *found;
  known_.emplace_back();
  return work_.emplace_back(ForeignKeyWork{use, kind, {}});
}

Status ForeignKeyChanges::Add(const ForeignKeyUse& use, WorkKind kind, ForeignKeyChange change, std::string encoded) {
  ForeignKeyWork& work = WorkOf(use, kind);
  const size_t encoded_bytes = encoded.size();
  if (!known_[size_t(&work - work_.data())].insert(std::move(encoded)).second) return OkStatus();
  change.key = OwnedValues(change.key);
  change.number = rows_;
  work.changes.push_back(std::move(change));
  return memory_.Charge(work.changes.back().bytes() + encoded_bytes);
}

std::vector<ForeignKeyWork> ForeignKeyChanges::Take() {
  known_.clear();
  return std::exchange(work_, {});
}

bool ParentsHaveKeys(const ForeignKeyUse& use) {
  return !use.parent->descriptor.is_partitioned() && HaveLikeKeyTypes(use);
}

bool HaveLikeKeyTypes(const ForeignKeyUse& use) {
  const ForeignKeyDescriptor& key = use.child->descriptor.foreign_keys[use.foreign_key];
  for (size_t i = 0; i < key.columns.size(); ++i) {
    if (!HaveLikeKeys(ColumnOf(*use.child, key.columns[i]).type, ColumnOf(*use.parent, key.parent_columns[i]).type))
      return false;
  }
  return true;
}

namespace {

// The row itself is locked, or its entry in the unique index: whoever takes the key away deletes that.
Status AskForParents(const ForeignKeyUse& use, std::span<const ForeignKeyChange> changes, kv::Batch& batch) {
  const Table::Index* const index = ReferencedIndex(use);
  if (index == nullptr) return InternalError("the index of a foreign key is missing");
  std::vector<size_t> positions;  // in the foreign key, of each part of the index
  for (const Table::KeyPart& part : index->parts) {
    const std::optional<size_t> position = PositionInKey(use, ReferencedTable(use), part.ordinal);
    if (!position) return InternalError("the index of a foreign key has another column");
    positions.push_back(*position);
  }
  for (const ForeignKeyChange& change : changes) {
    std::string key = index->key_prefix;
    for (size_t part = 0; part < positions.size(); ++part)
      AppendKeyPart(index->parts[part], change.key[positions[part]], key);
    RETURN_IF_ERROR(CheckSpaceForKey(key.size()));
    batch.Get(key, kv::LockStrength::kKeyShared, kv::LockDurability::kConfirmed);
  }
  return OkStatus();
}

bool IsThere(const kv::Response& response) {
  const auto* get = std::get_if<kv::GetResponse>(&response);
  return get != nullptr && get->value.has_value();
}

// Unlike SendKv, it does not fetch large values: only the existence of a parent matters.
Status SendParentChecks(const runtime::Context& context, ExecEnv& env, kv::Batch& batch, const Table& parent) {
  if (env.txn == nullptr) return InternalError("a foreign key is checked outside of a transaction");
  batch.own_writes_up_to = env.own_writes_up_to;
  RETURN_IF_ERROR(SendInTxn(context, *env.txn, env.lock_timeout, batch, &parent));
  if (env.traffic != nullptr) CountReads(batch, *env.traffic);
  return OkStatus();
}

bool RefersToIndex(const ForeignKeyUse& use) { return ReferencedIndex(use) != ReferencedTable(use).indexes.data(); }

// Runs a batch of AskForParents without waiting. False: another transaction is in the way.
StatusOr<bool> TryLockParents(const runtime::Context& context, ExecEnv& env, const Table& parent, kv::Batch& batch) {
  batch.wait = kv::WaitPolicy::kError;
  const Status status = SendParentChecks(context, env, batch, parent);
  if (status.sqlstate() == "55P03") return false;
  RETURN_IF_ERROR(status);
  return true;
}

// Reads the parents before it locks them, so as not to wait for one that is not committed yet. A row is locked before
// its index entry, as its writers do.
Status LockVisibleParents(const runtime::Context& context, ExecEnv& env, const ForeignKeyUse& use, kv::Batch& batch) {
  const Table& parent = ReferencedTable(use);
  kv::Batch read;
  for (const kv::Request& request : batch.requests) read.Get(std::get<kv::GetRequest>(request).key);
  RETURN_IF_ERROR(SendParentChecks(context, env, read, parent));
  const auto index = uint32_t(parent.IndexOfKey(std::get<kv::GetRequest>(read.requests[0]).key) - &parent.indexes[0]);
  const auto entries = index == 0 ? nullptr : std::make_unique<IndexEntries>(parent, index, nullptr);
  kv::Batch rows;
  kv::Batch keys;
  for (size_t i = 0; i < read.requests.size(); ++i) {
    if (!IsThere(read.responses[i])) continue;
    const std::string& key = std::get<kv::GetRequest>(read.requests[i]).key;
    keys.Get(key, kv::LockStrength::kKeyShared, kv::LockDurability::kConfirmed);
    if (!entries) continue;
    std::string row_key;
    RETURN_IF_ERROR(entries->AppendRowKey(key, *std::get<kv::GetResponse>(read.responses[i]).value, row_key));
    rows.Get(row_key, kv::LockStrength::kKeyShared, kv::LockDurability::kConfirmed);
  }
  RETURN_IF_ERROR(SendParentChecks(context, env, rows, parent));
  RETURN_IF_ERROR(SendParentChecks(context, env, keys, parent));
  batch.responses = std::move(read.responses);
  size_t next = 0;
  for (kv::Response& response : batch.responses) {
    if (IsThere(response)) response = std::move(keys.responses[next++]);
  }
  return OkStatus();
}

}  // namespace

StatusOr<std::vector<bool>> ReadParents(const runtime::Context& context, kv::Txn& txn, const ForeignKeyUse& use,
                                        std::span<const ForeignKeyChange> changes) {
  kv::Batch locking;
  RETURN_IF_ERROR(AskForParents(use, changes, locking));
  kv::Batch read;
  for (const kv::Request& request : locking.requests) read.Get(std::get<kv::GetRequest>(request).key);
  RETURN_IF_ERROR(txn.Run(context, read));
  std::vector<bool> found;
  for (const kv::Response& response : read.responses) found.push_back(IsThere(response));
  return found;
}

StatusOr<std::vector<bool>> FindParents(const runtime::Context& context, ExecEnv& env, const ForeignKeyUse& use,
                                        std::span<const ForeignKeyChange> changes) {
  std::vector<bool> found;
  found.reserve(changes.size());
  for (size_t begin = 0; begin < changes.size(); begin += kKeysAtOnceMax) {
    kv::Batch batch;
    const size_t count = std::min(changes.size() - begin, kKeysAtOnceMax);
    RETURN_IF_ERROR(AskForParents(use, changes.subspan(begin, count), batch));
    ASSIGN_OR_RETURN(const bool locked,
                     RefersToIndex(use) ? false : TryLockParents(context, env, ReferencedTable(use), batch));
    if (!locked) RETURN_IF_ERROR(LockVisibleParents(context, env, use, batch));
    for (const kv::Response& response : batch.responses) found.push_back(IsThere(response));
  }
  return found;
}

namespace {

// Whether a look for parents by their keys is all that has to be done. The lock of an index entry would not suffice,
// because FOR UPDATE locks only the row.
bool NeedsParentsAlone(const ForeignKeyWork& work) {
  const auto has_null = [](const ForeignKeyChange& change) {
    return std::any_of(change.key.begin(), change.key.end(), [](const Datum& value) { return value.is_null(); });
  };
  return work.kind == WorkKind::kChildWritten && ParentsHaveKeys(work.use) && !RefersToIndex(work.use) &&
         std::none_of(work.changes.begin(), work.changes.end(), has_null);
}

enum class Parents : uint8_t { kLookedFor, kTakenForGranted };

StatusOr<bool> AreParentsThere(const runtime::Context& context, ExecEnv& env, std::span<const ForeignKeyWork> all,
                               Parents parents) {
  kv::Batch batch;
  const Table* parent = nullptr;  // the latest
  const auto are_there = [&]() -> StatusOr<bool> {
    if (batch.requests.empty()) return true;
    if (parents == Parents::kTakenForGranted) {
      for (kv::Request& request : batch.requests)
        std::get<kv::GetRequest>(request).mode = kv::GetMode::kTakenForGranted;
    }
    ASSIGN_OR_RETURN(const bool locked, TryLockParents(context, env, *parent, batch));
    const bool found = locked && std::all_of(batch.responses.begin(), batch.responses.end(), IsThere);
    batch.Clear();
    return found;
  };
  for (const ForeignKeyWork& work : all) {
    parent = work.use.parent.get();
    for (std::span<const ForeignKeyChange> left = work.changes; !left.empty();) {
      const size_t count = std::min(left.size(), kKeysAtOnceMax - batch.requests.size());
      RETURN_IF_ERROR(AskForParents(work.use, left.first(count), batch));
      left = left.subspan(count);
      if (batch.requests.size() < kKeysAtOnceMax) continue;
      ASSIGN_OR_RETURN(const bool found, are_there());
      if (!found) return false;
    }
  }
  return are_there();
}

}  // namespace

StatusOr<bool> HaveAllParents(const runtime::Context& context, ExecEnv& env, std::span<const ForeignKeyWork> all) {
  const auto is_plain = [](const ForeignKeyWork& work) { return NeedsParentsAlone(work) && !work.is_deferrable(); };
  if (!std::all_of(all.begin(), all.end(), is_plain)) return false;
  return AreParentsThere(context, env, all, Parents::kLookedFor);
}

// Nothing follows the statement, so a deferred key is due as soon as any other.
StatusOr<bool> FindParentsAhead(const runtime::Context& context, ExecEnv& env) {
  const std::vector<ForeignKeyWork>& all = env.foreign_keys->work();
  if (!std::all_of(all.begin(), all.end(), NeedsParentsAlone)) return false;
  // A parent in the same table may be one of the rows that are about to be written.
  const auto is_elsewhere = [](const ForeignKeyWork& work) { return work.use.parent->id() != work.use.child->id(); };
  const bool may_grant = env.leaves_locks != nullptr && std::all_of(all.begin(), all.end(), is_elsewhere);
  ASSIGN_OR_RETURN(const bool found,
                   AreParentsThere(context, env, all, may_grant ? Parents::kTakenForGranted : Parents::kLookedFor));
  if (found) env.foreign_keys->Take();
  return found;
}

std::vector<uint32_t> ColumnsOfKey(const ForeignKeyUse& use) {
  std::vector<uint32_t> out;
  for (const IndexPart& part : use.child->indexes[use.foreign_key].descriptor.parts) out.push_back(part.column_id);
  return out;
}

// No entry has this key: theirs go on with the rows' own. What is written there, a deletion of nothing, keeps rivals
// apart.
Status LockKeys(const runtime::Context& context, ExecEnv& env, const ForeignKeyUse& use,
                std::span<const ForeignKeyChange> changes) {
  const Table::Index& index = use.child->indexes[use.foreign_key];
  kv::Batch batch;
  for (const ForeignKeyChange& change : changes) {
    std::string key = index.key_prefix;
    for (size_t i = 0; i < index.parts.size(); ++i) AppendKeyPart(index.parts[i], change.key[i], key);
    batch.Delete(key);
  }
  return SendKv(context, env, batch, use.child.get());
}

void SkipMovedChildren(std::vector<ForeignKeyWork>& all) {
  const auto has_moved = [](const ForeignKeyChange& change) { return !change.moved_from.empty(); };
  if (std::ranges::none_of(all, [&](const auto& work) { return std::ranges::any_of(work.changes, has_moved); })) return;
  std::set<std::pair<DescriptorId, std::string>> due;  // foreign keys and rows
  for (ForeignKeyWork& work : all) {
    if (work.kind != WorkKind::kChildWritten) continue;
    for (ForeignKeyChange& change : work.changes) {
      if (has_moved(change) && !due.contains({work.key().id, change.moved_from})) continue;
      change.moved_from.clear();
      due.emplace(work.key().id, change.row);
    }
    std::erase_if(work.changes, has_moved);
  }
}

Status KeepPresentKeys(const runtime::Context& context, ExecEnv& env, ForeignKeyWork& work) {
  const Table& table = *work.use.child;
  const RowReader reader = RowReader::Full(table);
  std::vector<Datum> row(table.columns().size());
  std::vector<ForeignKeyChange> kept;
  kv::Batch batch;
  size_t first = 0;  // of the batch
  for (size_t i = 0; i < work.changes.size(); ++i) {
    if (i == first + batch.responses.size()) {
      first = i;
      batch.Clear();
      for (size_t k = i; k < std::min(work.changes.size(), i + kKeysAtOnceMax); ++k) batch.Get(work.changes[k].row);
      RETURN_IF_ERROR(SendKv(context, env, batch, &table));
    }
    const auto* get = std::get_if<kv::GetResponse>(&batch.responses[i - first]);
    if (get == nullptr || !get->value) continue;
    RETURN_IF_ERROR(reader.Read(work.changes[i].row, *get->value, row));
    std::string was;
    for (size_t part = 0; part < work.key().columns.size(); ++part)
      AppendKeyColumn(was, EqualityType(ColumnOf(table, work.key().columns[part]).full_type()),
                      work.changes[i].key[part]);
    if (ReadKey(table, work.key().columns, row).encoded == was) kept.push_back(std::move(work.changes[i]));
  }
  work.changes = std::move(kept);
  return OkStatus();
}

Status MissingParent(const ForeignKeyUse& use, std::span<const Datum> key, const FormatContext& format) {
  const ForeignKeyDescriptor& foreign_key = use.child->descriptor.foreign_keys[use.foreign_key];
  const std::string message = "insert or update on table \"" + use.child->name() +
                              "\" violates foreign key constraint \"" + foreign_key.name + "\"";
  if (std::any_of(key.begin(), key.end(), [](const Datum& value) { return value.is_null(); }))
    return Violation(use, message, "MATCH FULL does not allow mixing of null and nonnull key values.");
  const std::string rest = "is not present in table \"" + use.parent->name() + "\".";
  const std::string detail = "Key " + Shown(*use.child, foreign_key.columns, key, format) + " " + rest;
  return ShowingKey(Violation(use, message, detail), *use.child, foreign_key.columns, "Key " + rest);
}

Status DuplicateKey(const ForeignKeyUse& use, std::span<const Datum> key, const FormatContext& format) {
  ErrorFields fields;
  fields.detail = "Key " + Shown(*use.child, ColumnsOfKey(use), key, format) + " already exists.";
  fields.schema = use.child->schema_name;
  fields.table = use.child->name();
  fields.constraint = use.child->indexes[use.foreign_key].descriptor.name;
  std::string message = "duplicate key value violates unique constraint \"" + fields.constraint + "\"";
  const Status error = Status(Code::kAlreadyExists, "23505", std::move(message)).WithFields(std::move(fields));
  return ShowingKey(error, *use.child, ColumnsOfKey(use), "");
}

Status RemainingChild(const ForeignKeyUse& use, std::span<const Datum> key, const FormatContext& format) {
  const ForeignKeyDescriptor& foreign_key = use.child->descriptor.foreign_keys[use.foreign_key];
  const std::string message = "update or delete on table \"" + use.parent->name() +
                              "\" violates foreign key constraint \"" + foreign_key.name + "\" on table \"" +
                              use.child->name() + "\"";
  const std::string rest = "is still referenced from table \"" + use.child->name() + "\".";
  const std::string detail = "Key " + Shown(*use.parent, foreign_key.parent_columns, key, format) + " " + rest;
  return ShowingKey(Violation(use, message, detail), *use.parent, foreign_key.parent_columns, "Key " + rest);
}

}  // namespace orrery::sql
