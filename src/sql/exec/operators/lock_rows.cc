// Row locks: each row's tables are locked where it came from, as far as rows are wanted. A row that has changed since
// it was read is made again of what is there now, at whatever key that is.
#include <algorithm>
#include <cstdint>
#include <optional>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "orrery/kv/api/errors.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "sql/exec/dml/changed_rows.h"
#include "sql/exec/dml/family_writer.h"
#include "sql/exec/dml/left_locks.h"
#include "sql/exec/dml/moved_rows.h"
#include "sql/exec/dml/ordered_locks.h"
#include "sql/exec/dml/update_lock.h"
#include "sql/exec/operator.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql {
namespace {

constexpr size_t kHeld = SIZE_MAX;  // in the place of a request: the row is locked already, and as it was read
// Rows of a data change that are locked before they are written, however many there are.
constexpr size_t kLockedFirst = 1024;
// Rows of which one request takes the first that nobody holds.
constexpr size_t kAskedForOne = 64;
// A worker of a queue has fallen behind the others when so many of its rows turn out to be done.
constexpr size_t kOutdatedMax = 16;

bool HasJoin(const PhysicalNode& node) {
  if (node.kind == PhysicalKind::kSetOperation) return false;  // partitions, or rows that are not locked
  return node.kind == PhysicalKind::kHashJoin || node.kind == PhysicalKind::kLookupJoin ||
         node.kind == PhysicalKind::kNestedLoopJoin ||
         std::any_of(node.inputs.begin(), node.inputs.end(), [](const auto& input) { return HasJoin(*input); });
}

// Whether the root of the plan takes its rows from this node alone.
bool FeedsRoot(const PhysicalPlan& plan, const PhysicalLockRows& node) {
  const PhysicalNode* at = plan.root->inputs[0].get();
  while (at->kind == PhysicalKind::kProject || at->kind == PhysicalKind::kFilter) at = at->inputs[0].get();
  return at == &node;
}

// The UPDATE whose assignments are evaluated over the rows of `locks`; null if there is none below `node`.
const PhysicalUpdate* UpdateOf(const PhysicalNode& node, const PhysicalLockRows& locks) {
  if (node.kind == PhysicalKind::kUpdate) {
    const PhysicalNode* input = node.inputs[0].get();
    while (input->kind == PhysicalKind::kWith) input = input->inputs[0].get();
    if (input == &locks) return &node.As<PhysicalUpdate>();
  }
  for (const PhysicalNodePtr& input : node.inputs) {
    if (const PhysicalUpdate* found = UpdateOf(*input, locks)) return found;
  }
  return nullptr;
}

class LockRowsOperator final : public RowOperator {
 public:
  LockRowsOperator(const PhysicalLockRows& node, OperatorPtr input, const OperatorBuilder& builder)
      : node_(node),
        input_(std::move(input)),
        builder_(builder.Uncounted()),
        repeats_(HasJoin(node)),
        held_(node.targets.size()) {}

  Status Open(ExecState& state) override {
    in_.Reset(0);
    next_ = 0;
    changed_.clear();
    for (auto& keys : held_) keys.clear();
    locked_count_ = 0;
    outdated_ = 0;
    passed_ = kOutdatedMax;
    read_ahead_ = kAskedForOne;
    locked_first_ = SeededLimit(state.env.workspace, SeededChoice::kLockedFirst, kLockedFirst);
    may_leave_locks_ = MayLeaveLocks(state) && node_.purpose == LockPurpose::kWrite && node_.targets.size() == 1 &&
                       node_.targets[0].lock.wait == RowWait::kBlock && FeedsRoot(state.plan, node_);
    outdated_max_ = SeededLimit(state.env.workspace, SeededChoice::kAdaptiveRows, kOutdatedMax);
    const bool writes = node_.purpose == LockPurpose::kWrite && node_.targets.size() == 1;
    if (const PhysicalUpdate* update = writes ? UpdateOf(*state.plan.root, node_) : nullptr) {
      update_lock_.emplace(*update->table, update->set);
    }
    return input_->Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    out.Reset(node_.kept.size());
    while (out.empty()) {
      if (next_ >= in_.count()) {
        in_.set_rows_wanted(RowsToRead(out));
        RETURN_IF_ERROR(input_->Next(state, in_));
        next_ = 0;
        if (in_.empty()) return OkStatus();
      }
      std::vector<size_t> rows;
      if (HasFallenBehind(state, out)) {
        RETURN_IF_ERROR(LookAhead(state, out.rows_wanted(), rows));
      } else if (TakesFirstFree(state, out)) {
        RETURN_IF_ERROR(TakeFirstFree(state, out));
      } else {
        rows.resize(std::min(in_.count() - next_, out.rows_wanted()));
        for (size_t& row : rows) row = next_++;
      }
      while (!rows.empty()) RETURN_IF_ERROR(LockNext(state, rows, out));
    }
    if (out.count() >= out.rows_wanted()) outdated_ = 0;
    out.PinAllOf(in_);
    return OkStatus();
  }
  bool CellsLiveWithPins() const override { return input_->CellsLiveWithPins(); }

 private:
  struct Candidate {
    size_t row = 0;                // of in_
    bool changed = false;          // since it was read
    std::string key;               // of the only target, if it is to be written
    std::vector<size_t> requests;  // one a target, or kHeld
  };

  // A join may find a row of the target often, but it is changed once: for the first of its pairs that passes. `rows`
  // keeps those that wait for what becomes of an earlier one.
  Status TakeCandidates(std::vector<size_t>& rows, std::vector<Candidate>& candidates) {
    const bool once = node_.gives_target_once && node_.targets.size() == 1;
    absl::flat_hash_set<std::string_view> asked;
    std::vector<size_t> later;
    for (const size_t row : rows) {
      Candidate candidate{.row = row};
      if (once) {
        RETURN_IF_ERROR(AppendKey(node_.targets[0], row, candidate.key));
        if (changed_.contains(candidate.key)) continue;
        if (asked.contains(candidate.key)) {
          later.push_back(row);
          continue;
        }
      }
      candidates.push_back(std::move(candidate));
      if (once) asked.insert(candidates.back().key);
    }
    rows = std::move(later);
    return OkStatus();
  }

  Status AppendKey(const PhysicalLockRows::Target& target, size_t row, std::string& key) {
    if (const TableFamily* const family = target.table->family.get()) {
      key_values_.resize(target.table->columns().size());
      for (size_t i = 0; i < target.key.size(); ++i) key_values_[family->identity[i]] = in_.row(row)[target.key[i]];
      key += KeyOfFamilyRow(*family, key_values_);
      return OkStatus();
    }
    key_values_.resize(target.key.size());
    for (size_t i = 0; i < key_values_.size(); ++i) key_values_[i] = in_.row(row)[target.key[i]];
    return AppendRowKey(*target.table, key_values_, key) ? OkStatus() : InternalError("a row to lock has no key");
  }

  // Locks taken row by row cost more than the writes that follow. So a change of many rows that has met nobody else's
  // leaves them to its writes: these wait for who is in the way, and fail with a retry error if a row is not any more
  // what the statement has read. Then it runs again, with the same snapshot, and locks each row first.
  bool LeavesLocks() const { return may_leave_locks_ && locked_count_ >= locked_first_; }

  Status LockNext(ExecState& state, std::vector<size_t>& rows, RowBatch& out) {
    std::vector<Candidate> candidates;
    candidates.reserve(rows.size());
    RETURN_IF_ERROR(TakeCandidates(rows, candidates));
    std::vector<kv::Batch> versions(node_.targets.size());
    if (LeavesLocks()) {
      *state.env.leaves_locks = true;
      RETURN_IF_ERROR(DropChanged(state, node_.targets[0], candidates));
    } else {
      locked_count_ += candidates.size();
      for (size_t i = 0; i < versions.size() && !candidates.empty(); ++i) {
        RETURN_IF_ERROR(LockTarget(state, i, versions[i], candidates));
      }
    }
    for (Candidate& candidate : candidates) {
      const size_t before = out.count();
      RETURN_IF_ERROR(GiveOut(state, candidate, versions, out));
      if (out.count() > before && !candidate.key.empty()) RETURN_IF_ERROR(NoteChanged(state, std::move(candidate.key)));
    }
    return OkStatus();
  }

  // The row as it was read, or as it is made of what has changed since; none if it is not of the result any more.
  Status GiveOut(ExecState& state, const Candidate& candidate, const std::vector<kv::Batch>& versions, RowBatch& out) {
    if (candidate.changed) {
      const size_t before = out.count();
      RETURN_IF_ERROR(MakeAgain(state, candidate, versions, out));
      if (out.count() == before) ++outdated_;
      return OkStatus();
    }
    const std::span<const Datum> from = in_.row(candidate.row);
    const std::span<Datum> to = out.AddRow();
    for (size_t i = 0; i < to.size(); ++i) to[i] = from[node_.kept[i]];
    return OkStatus();
  }

  // A queue has many more rows than its worker wants; but the first of them are likely to be others'.
  size_t RowsToRead(const RowBatch& out) {
    const bool skips =
        std::ranges::any_of(node_.targets, [](const auto& target) { return target.lock.wait == RowWait::kSkipLocked; });
    if (!skips) return out.rows_wanted();
    const size_t rows = std::max(read_ahead_, out.rows_wanted());
    read_ahead_ = std::min(read_ahead_ * 4, RowBatch::kRowsMax);
    return rows;
  }

  // Whether the rows are those of a queue, and more are at hand than are wanted.
  bool ChoosesJobs(const ExecState& state, const RowBatch& out) const {
    return in_.count() - next_ > out.rows_wanted() && node_.targets.size() == 1 && !repeats_ && !state.changed_rows &&
           node_.targets[0].lock.wait == RowWait::kSkipLocked;
  }

  // LookAhead evaluates conditions twice, and takes a row for held if FOR SHARE could not lock it.
  bool HasFallenBehind(const ExecState& state, const RowBatch& out) const {
    return outdated_ >= outdated_max_ && ChoosesJobs(state, out) && !state.plan.calls_volatile &&
           KvStrength(node_.targets[0].lock.strength) != kv::LockStrength::kKeyShared;
  }

  // A worker that locks only as many rows as it wants passes the jobs that others have done more slowly than they do
  // new ones. So it first reads the newest versions without locks, and puts into `rows` those that are done and the
  // `wanted` ones behind them. Invariant: this only sizes the request. A row is left out here only if it is locked.
  Status LookAhead(ExecState& state, size_t wanted, std::vector<size_t>& rows) {
    std::vector<kv::Batch> versions(1);
    kv::Batch& batch = versions[0];
    batch.wait = kv::WaitPolicy::kSkip;
    const size_t first = next_;
    for (size_t row = first; row < std::min(in_.count(), first + wanted + 4 * passed_); ++row) {
      kv::GetRequest look{.lock = kv::LockStrength::kShared, .mode = kv::GetMode::kLockIfAbsent};
      RETURN_IF_ERROR(AppendKey(node_.targets[0], row, look.key));
      batch.requests.emplace_back(std::move(look));
    }
    RETURN_IF_ERROR(state.RunKv(batch, node_.targets[0].table.get()));
    ASSIGN_OR_RETURN(const std::vector<bool> has_moved, FindMoved(state, batch));
    RowBatch hopeful;
    hopeful.Reset(node_.kept.size());
    for (size_t i = 0; i < batch.responses.size() && hopeful.count() < wanted; ++i) {
      const Candidate seen{.row = next_++, .changed = true, .key = {}, .requests = {i}};
      const auto& get = std::get<kv::GetResponse>(batch.responses[i]);
      if (!get.value && get.newer.IsZero()) continue;
      rows.push_back(seen.row);
      if (get.newer.IsZero() || has_moved[i]) hopeful.AddRow();
      else if (get.value) RETURN_IF_ERROR(MakeAgain(state, seen, versions, hopeful));
    }
    passed_ = next_ - first;  // rows that have moved are passed one at a time, so a long look would be wasted
    return OkStatus();
  }

  // Which rows that `looks` has found gone are at another key now. A row that has left its key is not locked there.
  StatusOr<std::vector<bool>> FindMoved(ExecState& state, const kv::Batch& looks) const {
    kv::Batch gone;
    gone.wait = kv::WaitPolicy::kSkip;
    std::vector<size_t> positions;
    for (size_t i = 0; i < looks.responses.size(); ++i) {
      const auto& get = std::get<kv::GetResponse>(looks.responses[i]);
      if (get.value || get.newer.IsZero()) continue;
      const std::string& key = std::get<kv::GetRequest>(looks.requests[i]).key;
      AppendLock(state, node_.targets[0], key, kv::LockDurability::kUnreplicated, gone);
      positions.push_back(i);
    }
    if (!positions.empty()) RETURN_IF_ERROR(state.RunKv(gone, node_.targets[0].table.get()));
    std::vector<bool> has_moved(looks.responses.size());
    for (size_t i = 0; i < positions.size(); ++i) {
      const auto& left = std::get<kv::GetResponse>(gone.responses[i]).left;
      has_moved[positions[i]] = left && !left->to.empty();
    }
    return has_moved;
  }

  // Of a queue's rows one is wanted, and the first are likely to be others'.
  bool TakesFirstFree(const ExecState& state, const RowBatch& out) const {
    return out.rows_wanted() == 1 && ChoosesJobs(state, out);
  }

  // Those that others have finished since the scan are free, and have to be looked at one by one: with locks in memory.
  // Else each would cost a consensus round, in which the others go on, and who is behind once would never catch up.
  // What is given out is then locked as it has to be.
  Status TakeFirstFree(ExecState& state, RowBatch& out) {
    const PhysicalLockRows::Target& target = node_.targets[0];
    std::vector<kv::Batch> versions(1);
    kv::Batch& batch = versions[0];
    batch.wait = kv::WaitPolicy::kSkip;
    batch.max_keys = 1;
    const size_t first = next_;
    for (size_t row = first; row < std::min(in_.count(), first + kAskedForOne); ++row) {
      std::string key;
      RETURN_IF_ERROR(AppendKey(target, row, key));
      AppendLock(state, target, key, kv::LockDurability::kUnreplicated, batch);
    }
    RETURN_IF_ERROR(RunLocks(state, target, batch));
    for (size_t i = 0; i < batch.responses.size(); ++i) {
      ++next_;
      const auto* get = std::get_if<kv::GetResponse>(&batch.responses[i]);
      if (get == nullptr || !get->value) continue;
      const Candidate taken{.row = first + i, .changed = !get->newer.IsZero(), .key = {}, .requests = {i}};
      RETURN_IF_ERROR(GiveOut(state, taken, versions, out));
      if (out.empty() || Durability() == kv::LockDurability::kUnreplicated) return OkStatus();
      return MakeLast(state, std::get<kv::GetRequest>(batch.requests[i]), *get->value, out);
    }
    return OkStatus();
  }

  // Replicates the lock of the row that was given out. If it was lost meanwhile, and the row changed, another is taken.
  Status MakeLast(ExecState& state, kv::GetRequest lock, const std::string& seen, RowBatch& out) {
    kv::Batch batch;
    batch.wait = kv::WaitPolicy::kSkip;
    lock.durability = Durability();
    batch.requests.emplace_back(std::move(lock));
    RETURN_IF_ERROR(state.RunKv(batch, node_.targets[0].table.get()));
    const auto* get = std::get_if<kv::GetResponse>(&batch.responses[0]);
    if (get == nullptr || get->value != seen) out.Truncate(0);
    return OkStatus();
  }

  Status NoteChanged(ExecState& state, std::string key) {
    RETURN_IF_ERROR(state.Charge(sizeof(std::string) + key.size()));
    changed_.insert(std::move(key));
    return OkStatus();
  }

  // What the statement itself has changed is left alone.
  Status DropChanged(const ExecState& state, const PhysicalLockRows::Target& target,
                     std::vector<Candidate>& candidates) {
    if (!state.changed_rows || !state.changed_rows->IsShared(*target.table)) return OkStatus();
    std::vector<Candidate> kept;
    for (Candidate& candidate : candidates) {
      std::string key;
      RETURN_IF_ERROR(AppendKey(target, candidate.row, key));
      if (!state.changed_rows->Has(key)) kept.push_back(std::move(candidate));
    }
    candidates = std::move(kept);
    return OkStatus();
  }

  // Candidates whose row has gone, or (SKIP LOCKED) is held by others, drop out.
  Status LockTarget(ExecState& state, size_t number, kv::Batch& batch, std::vector<Candidate>& candidates) {
    const PhysicalLockRows::Target& target = node_.targets[number];
    RETURN_IF_ERROR(DropChanged(state, target, candidates));
    batch.wait = KvWait(target.lock.wait);
    absl::flat_hash_map<std::string, size_t> asked;  // a join may bring a row many times: it is locked once
    for (Candidate& candidate : candidates) {
      std::string key = candidate.key;
      if (key.empty()) RETURN_IF_ERROR(AppendKey(target, candidate.row, key));
      const size_t next = batch.requests.size();
      const size_t request = !repeats_                     ? next
                             : held_[number].contains(key) ? kHeld
                                                           : asked.try_emplace(key, next).first->second;
      candidate.requests.push_back(request);
      if (request == next) AppendRowLock(state.env, key, StrengthFor(state, target, candidate), Durability(), batch);
    }
    if (batch.requests.empty()) return OkStatus();
    RETURN_IF_ERROR(RunLocks(state, target, batch));
    for (const auto& [key, request] : asked) {  // the order has no effect
      const auto* get = std::get_if<kv::GetResponse>(&batch.responses[request]);
      if (get == nullptr || !get->value || !get->newer.IsZero()) continue;
      RETURN_IF_ERROR(state.Charge(sizeof(std::string) + key.size()));
      held_[number].insert(key);
    }
    std::erase_if(candidates, [&](Candidate& candidate) {
      if (candidate.requests.back() == kHeld) return false;
      const auto* get = std::get_if<kv::GetResponse>(&batch.responses[candidate.requests.back()]);
      if (get != nullptr && !get->value && !get->newer.IsZero()) ++outdated_;
      if (get == nullptr || !get->value) return true;
      // DropChanged knew a row that has moved by its old key.
      const std::string& key = std::get<kv::GetRequest>(batch.requests[candidate.requests.back()]).key;
      if (!get->newer.IsZero() && state.changed_rows && state.changed_rows->Has(key)) return true;
      candidate.changed = candidate.changed || !get->newer.IsZero();
      may_leave_locks_ = may_leave_locks_ && !candidate.changed;
      return false;
    });
    return OkStatus();
  }

  // A row that has moved is written at its new key, which the statement's scan may still come to: from then on the scan
  // must not see the statement's writes.
  Status RunLocks(ExecState& state, const PhysicalLockRows::Target& target, kv::Batch& batch) const {
    const bool is_ordered =
        node_.purpose == LockPurpose::kHold && KvStrength(target.lock.strength) != kv::LockStrength::kKeyShared;
    RETURN_IF_ERROR(is_ordered ? LockInOrder(state, *target.table, batch) : state.RunKv(batch, target.table.get()));
    if (batch.max_keys == 1) DropAfterFirstMoved(batch);
    ASSIGN_OR_RETURN(const bool has_moved, FollowMovedRows(*state.context, state.env, *target.table, batch));
    if (!has_moved || node_.purpose != LockPurpose::kWrite || state.own_writes_up_to != 0) return OkStatus();
    return state.HideOwnWrites();
  }

  // A row that has moved does not count against max_keys, but it may be the one that is wanted.
  static void DropAfterFirstMoved(kv::Batch& batch) {
    const auto moved = std::ranges::find_if(batch.responses, [](const auto& response) {
      const auto* const get = std::get_if<kv::GetResponse>(&response);
      return get != nullptr && get->left && !get->left->to.empty();
    });
    if (moved != batch.responses.end()) batch.responses.erase(moved + 1, batch.responses.end());
  }

  // T23: locks that are wanted for themselves are replicated. What is written under one is conditional (B44).
  kv::LockDurability Durability() const {
    const bool lasts = node_.purpose == LockPurpose::kHold && !node_.is_written;
    return lasts ? kv::LockDurability::kReplicated : kv::LockDurability::kUnreplicated;
  }

  kv::LockStrength StrengthFor(ExecState& state, const PhysicalLockRows::Target& target, const Candidate& candidate) {
    if (!update_lock_) return KvStrength(target.lock.strength);
    std::vector<Datum> row;
    if (update_lock_->depends_on_row()) {
      for (const uint32_t slot : node_.kept) row.push_back(in_.row(candidate.row)[slot]);
    }
    return update_lock_->For(state.expr, row);
  }

  void AppendLock(const ExecState& state, const PhysicalLockRows::Target& target, const std::string& key,
                  kv::LockDurability durability, kv::Batch& batch) const {
    AppendRowLock(state.env, key, KvStrength(target.lock.strength), durability, batch);
  }

  Status MakeAgain(ExecState& state, const Candidate& candidate, const std::vector<kv::Batch>& versions,
                   RowBatch& out) {
    std::vector<Datum> seen;
    std::vector<kv::Batch> held(versions.size());  // versions that were read before, once more
    for (size_t i = 0; i < versions.size(); ++i) {
      const PhysicalLockRows::Target& target = node_.targets[i];
      const bool is_held = candidate.requests[i] == kHeld;
      if (is_held) {
        std::string key;
        RETURN_IF_ERROR(AppendKey(target, candidate.row, key));
        AppendLock(state, target, key, Durability(), held[i]);
        RETURN_IF_ERROR(state.RunKv(held[i], target.table.get()));
      }
      const kv::Batch& from = is_held ? held[i] : versions[i];
      const size_t request = is_held ? 0 : candidate.requests[i];
      const std::string& key = std::get<kv::GetRequest>(from.requests[request]).key;
      const auto* get = std::get_if<kv::GetResponse>(&from.responses[request]);
      if (get == nullptr || !get->value) return InternalError("a row that is locked has gone");
      if (target.table->family) {
        std::vector<Datum> full(target.table->columns().size());
        RETURN_IF_ERROR(ReadFamilyRow(*target.table, key, *get->value, full));
        for (const uint32_t ordinal : target.ordinals) seen.push_back(full[ordinal]);
        continue;
      }
      std::vector<Datum> columns(target.ordinals.size());
      RETURN_IF_ERROR(RowReader(*target.table, target.ordinals).Read(key, *get->value, columns));
      seen.insert(seen.end(), columns.begin(), columns.end());
    }
    const std::span<const Datum> row = in_.row(candidate.row);
    seen.insert(seen.end(), row.begin(), row.end());
    for (const VariableBinding& binding : node_.again.variables) {
      Datum value;
      RETURN_IF_ERROR(Evaluate(*binding.value, state.expr, seen, &value));
      state.SetVariable(binding, value.Owned());
    }
    if (!again_) again_ = builder_.Build(*node_.again.root);
    RETURN_IF_ERROR(again_->Open(state));
    RowBatch made;
    RETURN_IF_ERROR(again_->Next(state, made));
    if (made.empty()) return OkStatus();
    const std::span<Datum> to = out.AddRow();
    for (size_t i = 0; i < to.size(); ++i) to[i] = made.row(0)[i].Owned();
    return OkStatus();
  }

  const PhysicalLockRows& node_;
  OperatorPtr input_;
  OperatorBuilder builder_;
  OperatorPtr again_;  // made when a row has changed for the first time
  std::optional<UpdateLock> update_lock_;
  const bool repeats_;
  std::vector<absl::flat_hash_set<std::string>> held_;  // by target: keys of rows that are as they were read
  RowBatch in_;
  size_t next_ = 0;
  size_t read_ahead_ = kAskedForOne;
  bool may_leave_locks_ = false;
  size_t locked_first_ = kLockedFirst;
  size_t locked_count_ = 0;
  size_t outdated_ = 0;  // rows that had gone or did not qualify any more, since all that were wanted were last found
  size_t outdated_max_ = kOutdatedMax;
  size_t passed_ = kOutdatedMax;  // rows that the latest LookAhead has used
  std::vector<Datum> key_values_;
  absl::flat_hash_set<std::string> changed_;  // keys of rows given out to be written; looked up only
};

}  // namespace

OperatorPtr MakeLockRows(const PhysicalLockRows& node, OperatorPtr input, const OperatorBuilder& builder) {
  return std::make_unique<LockRowsOperator>(node, std::move(input), builder);
}

}  // namespace orrery::sql
