// ForeignKeyChanges: which keys a statement has written into child rows, or taken from parent rows, until its end, when
// they are looked for (docs/design/indexes.md). A key counts once, however many rows have it. Not thread-safe.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/optimizer/physical_plan.h"

namespace orrery::sql {

struct ExecEnv;

struct ForeignKeyChange {
  std::vector<Datum> key;      // in the order of the foreign key's columns; owned
  std::vector<Datum> new_key;  // of an updated parent
  std::string row;             // the KV key of the row that was changed, if it may go before it is looked at
  uint64_t number = 0;         // of the row, among those that the statement has changed
  std::string moved_from;      // the former KV key of a child that still refers to the same parent

  uint64_t bytes() const {
    uint64_t sum = sizeof(ForeignKeyChange) + row.size() + sizeof(Datum) * (key.size() + new_key.size());
    for (const Datum& value : key) sum += value.heap_bytes();
    for (const Datum& value : new_key) sum += value.heap_bytes();
    return sum + moved_from.size();
  }
};

// Changes of one kind under one foreign key, in the order of the rows.
struct ForeignKeyWork {
  // kKeyWritten: of a deferrable UNIQUE (ForeignKeyUse).
  enum class Kind : uint8_t { kChildWritten, kParentUpdated, kParentDeleted, kKeyWritten };
  ForeignKeyUse use;
  Kind kind = Kind::kChildWritten;
  std::vector<ForeignKeyChange> changes;

  const ForeignKeyDescriptor& key() const { return use.child->descriptor.foreign_keys[use.foreign_key]; }
  const IndexDescriptor& unique_key() const { return use.child->indexes[use.foreign_key].descriptor; }
  ForeignKeyAction action() const {
    if (kind == Kind::kKeyWritten) return ForeignKeyAction::kNoAction;
    return kind == Kind::kParentUpdated ? key().on_update : key().on_delete;
  }
  // Whether it may wait for the transaction's end.
  bool is_deferrable() const {
    if (kind == Kind::kKeyWritten) return !use.exclusion || unique_key().exclusion_deferrable;
    return key().deferrable && (kind == Kind::kChildWritten || action() == ForeignKeyAction::kNoAction);
  }
};

class ForeignKeyChanges {
 public:
  // What it holds is charged to the account.
  explicit ForeignKeyChanges(MemoryAccount& memory) : memory_(memory) {}

  // A row of the table that has the rules. `before` is empty for a new row, `after` for one that is deleted.
  Status Note(const PhysicalRowRules& rules, std::span<const Datum> before, std::span<const Datum> after);
  // The row has left the partition for another one. Both rows have the columns of the former.
  Status NoteMove(const PhysicalRowRules& rules, std::span<const Datum> before, std::span<const Datum> after);
  uint64_t next_number() const { return rows_ + 1; }  // ForeignKeyChange::number of the next row
  bool empty() const { return work_.empty(); }
  const std::vector<ForeignKeyWork>& work() const { return work_; }
  // What was noted first comes first.
  std::vector<ForeignKeyWork> Take();
  // What is noted from now on is of actions (ON DELETE …): one may take away the row that another one has changed.
  void ExpectActions() { of_actions_ = true; }

 private:
  ForeignKeyWork& WorkOf(const ForeignKeyUse& use, ForeignKeyWork::Kind kind);
  Status Add(const ForeignKeyUse& use, ForeignKeyWork::Kind kind, ForeignKeyChange change, std::string encoded);
  Status NoteChild(const ForeignKeyUse& use, std::span<const Datum> before, std::span<const Datum> after);
  Status NoteParent(const ForeignKeyUse& use, std::span<const Datum> before, std::span<const Datum> after);
  Status NoteUnique(const ForeignKeyUse& use, std::span<const Datum> before, std::span<const Datum> after);

  MemoryAccount& memory_;
  bool of_actions_ = false;
  uint64_t rows_ = 0;
  std::vector<ForeignKeyWork> work_;
  std::vector<absl::flat_hash_set<std::string>> known_;  // by work: keys that it has, encoded
};

inline bool HasForeignKeys(const PhysicalRowRules& rules) {
  return !rules.references.empty() || !rules.referenced_by.empty() || !rules.unique_keys.empty();
}

// Whether parents of this foreign key can be found by FindParents: values of the two tables look alike in keys.
bool ParentsHaveKeys(const ForeignKeyUse& use);
// The part of that which concerns the types of the columns.
bool HaveLikeKeyTypes(const ForeignKeyUse& use);
// For each key whether a parent has it. Parents that are found stay until the transaction's end (FOR KEY SHARE, T23).
// Precondition: ParentsHaveKeys; no NULLs.
StatusOr<std::vector<bool>> FindParents(const runtime::Context& context, ExecEnv& env, const ForeignKeyUse& use,
                                        std::span<const ForeignKeyChange> changes);
// As FindParents, if the parent is partitioned: each key is looked for in its partition, which `open_table` locks.
// Nothing if the keys cannot be derived from the child's values. Precondition: no NULLs.
using TableOpener = std::function<StatusOr<TablePtr>(DescriptorId)>;
StatusOr<std::optional<std::vector<bool>>> FindParentsInPartitions(const runtime::Context& context, ExecEnv& env,
                                                                   const ForeignKeyUse& use,
                                                                   std::span<const ForeignKeyChange> changes,
                                                                   const TableOpener& open_table);
// The parents of several foreign keys at once: true if all are there. False, if one is missing or there is anything
// else to it: then they have to be looked at one after the other.
StatusOr<bool> HaveAllParents(const runtime::Context& context, ExecEnv& env, std::span<const ForeignKeyWork> all);
// Before the rows of a statement are written that is a whole transaction: true if the parents of all that
// env.foreign_keys has are there, which is then forgotten. False, if there is anything else to it: it waits for the end
// of the statement. With env.leaves_locks the commit alone looks for them, and a retry error says that one is missing.
StatusOr<bool> FindParentsAhead(const runtime::Context& context, ExecEnv& env);

// Removes the children that have only moved, unless `all` has a check of the row from before it moved. The parent of
// such a child must not be locked: a transaction that deletes it waits for the child.
void SkipMovedChildren(std::vector<ForeignKeyWork>& all);
// Of changed child rows, leaves those that are still there and have still the key (ForeignKeyChange::row).
Status KeepPresentKeys(const runtime::Context& context, ExecEnv& env, ForeignKeyWork& work);

// Of a deferrable UNIQUE: whoever else has written one of the keys is waited for, and waits from now on.
Status LockKeys(const runtime::Context& context, ExecEnv& env, const ForeignKeyUse& use,
                std::span<const ForeignKeyChange> changes);
std::vector<uint32_t> ColumnsOfKey(const ForeignKeyUse& use);                                            // ids
Status DuplicateKey(const ForeignKeyUse& use, std::span<const Datum> key, const FormatContext& format);  // 23505

// 23P01 if a row that has been written conflicts with another one.
Status CheckExclusion(const runtime::Context& context, ExecEnv& env, const ForeignKeyWork& work);
// The same test for a row that is not yet written. Its result holds until the transaction ends.
StatusOr<bool> WouldBeExcluded(const runtime::Context& context, ExecEnv& env, const ForeignKeyUse& use,
                               std::span<const Datum> row);

// 23503: no parent has the key, or children still refer to it.
Status MissingParent(const ForeignKeyUse& use, std::span<const Datum> key, const FormatContext& format);
Status RemainingChild(const ForeignKeyUse& use, std::span<const Datum> key, const FormatContext& format);

}  // namespace orrery::sql
