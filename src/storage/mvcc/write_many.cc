#include "orrery/storage/mvcc/write_many.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/knobs.h"
#include "orrery/storage/engine/bulk_walks.h"
#include "storage/mvcc/internal.h"
#include "storage/mvcc/version_writer.h"

namespace orrery::storage {
namespace {

using internal::NewestVersion;
using internal::StatsDelta;
using internal::VersionBytes;

// Steps to the first entry at or after `key`, which lies ahead. False if that takes more steps than are left.
bool StepAhead(Iterator& it, std::string_view key, size_t& steps_left) {
  for (; it.Valid() && it.key() < key; it.Next()) {
    if (steps_left-- == 0) return false;
  }
  return true;
}

// False if it had to seek.
bool MoveAhead(Iterator& it, std::string_view key) {
  size_t steps_left = Knob("mvcc.write_steps_max");
  if (StepAhead(it, key, steps_left)) return true;
  it.Seek(key);
  return false;
}

// Visits the versions of ascending keys. A bulk iterator takes over once the keys have proved to be close together, and
// until they are not: its steps are cheap, but it is slow to start and cannot seek.
class VersionWalk {
 public:
  VersionWalk(const OverlayBatch& batch, const EngineBounds& bounds, size_t key_count)
      : batch_(batch),
        upper_(bounds.upper),
        keys_left_(key_count),
        versions_(batch.NewIterator(ColumnFamily::kMvcc, {bounds.lower, bounds.upper})) {
    versions_->SeekToFirst();
  }

  // Returns an iterator on the first entry at or after `prefix`.
  const Iterator& MoveTo(std::string_view prefix) {
    --keys_left_;
    if (mode_ == Mode::kBulk) {
      bulk_steps_left_ += kBulkStepsPerKey;
      if (!StepAhead(*versions_, prefix, bulk_steps_left_)) Reopen(Mode::kSparse, prefix);
      return *versions_;
    }
    close_keys_ = MoveAhead(*versions_, prefix) ? close_keys_ + 1 : 0;
    if (mode_ == Mode::kProbing && close_keys_ >= Knob("mvcc.dense_keys_min") &&
        keys_left_ >= Knob("mvcc.bulk_walk_keys_min") && versions_->Valid())
      Reopen(Mode::kBulk, prefix);
    return *versions_;
  }

  // Steps over the versions of the current key, unless it has many.
  void Leave(std::string_view prefix) {
    for (size_t left = Knob("mvcc.write_steps_max"); left > 0; --left) {
      if (!versions_->Valid() || !versions_->key().starts_with(prefix)) return;
      versions_->Next();
    }
  }
  // Whether MoveTo would pass no entry.
  bool IsAt(std::string_view prefix) const { return !versions_->Valid() || versions_->key() >= prefix; }

 private:
  enum class Mode : uint8_t { kProbing, kBulk, kSparse };
  static constexpr size_t kBulkStepsPerKey = 32;  // cost about as much as a seek

  void Reopen(Mode mode, std::string_view prefix) {
    mode_ = mode;
    IteratorOptions rest{std::string(prefix), upper_};
    versions_ = mode == Mode::kBulk ? batch_.NewBulkIterator(std::move(rest))
                                    : batch_.NewIterator(ColumnFamily::kMvcc, std::move(rest));
    versions_->SeekToFirst();
  }

  const OverlayBatch& batch_;
  const std::string upper_;
  size_t keys_left_;
  std::unique_ptr<Iterator> versions_;
  Mode mode_ = Mode::kProbing;
  size_t close_keys_ = 0;  // in a row
  size_t bulk_steps_left_ = Knob("mvcc.dense_keys_min") * kBulkStepsPerKey;
};

// Finds the runs among ascending writes: deleted keys with no other key between them.
class RunFinder {
 public:
  RunFinder(const TxnMeta& txn, std::vector<PendingRun>& found) : txn_(txn), found_(found) {}

  // `key` must stay valid until the run ends.
  void AddDeletion(std::string_view key) {
    if (count_++ == 0) first_ = key;
    last_ = key;
  }
  void EndRun() {
    if (std::exchange(count_, 0) < Knob("mvcc.deleted_run_min")) return;
    DeletedRun run{KeyPrefix(first_), internal::BehindVersions(KeyPrefix(last_)), txn_.write_ts};
    found_.push_back({std::move(run), txn_.id, txn_.epoch, txn_.sequence});
  }

 private:
  const TxnMeta& txn_;
  std::vector<PendingRun>& found_;
  std::string_view first_;
  std::string_view last_;
  size_t count_ = 0;
};

class ManyWriter {
 public:
  // `runs` may be null.
  ManyWriter(OverlayBatch& batch, const EngineBounds& bounds, size_t key_count, Timestamp write_ts,
             const MvccWriteOptions& options, RunFinder* runs = nullptr)
      : runs_(runs),
        write_ts_(write_ts),
        leaves_intents_(options.txn != nullptr && options.mode != WriteMode::kOnePhase),
        stats_(options.stats),
        writer_(batch, write_ts_, options),
        versions_(batch, bounds, key_count),
        locks_(batch.NewIterator(ColumnFamily::kLock, {bounds.lower, bounds.upper})) {
    locks_->SeekToFirst();
  }

  // Returns false, and does nothing, if the write must be evaluated singly: its key has a lock or a newer version, or a
  // value although `inserts`.
  StatusOr<bool> Write(const MvccManyWrite& write, bool inserts) {
    const std::string_view prefix = writer_.Select(write.key);
    if (has_locks_ahead_) {
      MoveAhead(*locks_, prefix);
      has_locks_ahead_ = locks_->Valid();
      if (!has_locks_ahead_) RETURN_IF_ERROR(locks_->status());
      if (has_locks_ahead_ && locks_->key().starts_with(prefix)) return false;
    }
    if (runs_ != nullptr && (write.value || !versions_.IsAt(prefix))) runs_->EndRun();
    NewestVersion before;
    ASSIGN_OR_RETURN(const Timestamp newest, ReadNewest(prefix, before));
    if (before.exists && (newest > write.read_ts || newest >= write_ts_)) return false;
    if (before.exists && inserts && !before.tombstone) return false;
    has_met_versions_ = has_met_versions_ || before.exists;
    const int64_t version_bytes = writer_.PutVersion(write.value);
    stats_.AddVersion(version_bytes);
    stats_.NewestChanged(write.key.size(), before, {true, !write.value, version_bytes});
    if (leaves_intents_) stats_.AddLock(LockStrength::kIntent, writer_.PutIntent(write.strength));
    if (runs_ != nullptr && !write.value) {
      runs_->AddDeletion(write.key);
      versions_.Leave(prefix);
    }
    return true;
  }
  void Finish() {
    stats_.Commit();
    if (runs_ != nullptr) runs_->EndRun();
  }
  bool has_met_versions() const { return has_met_versions_; }

 private:
  StatusOr<Timestamp> ReadNewest(std::string_view prefix, NewestVersion& newest) {
    const Iterator& versions = versions_.MoveTo(prefix);
    if (!versions.Valid()) {
      RETURN_IF_ERROR(versions.status());
      return Timestamp();
    }
    const std::string_view key = versions.key();
    if (!key.starts_with(prefix)) return Timestamp();
    Timestamp ts;
    if (!SplitVersionKey(key, prefix, ts)) return DataLossError("malformed version key");
    const std::string_view bytes = versions.value();
    VersionValue version;
    RETURN_IF_ERROR(DecodeVersionValue(key, bytes, version));
    newest = {true, version.tombstone, VersionBytes(bytes.size())};
    return ts;
  }

  RunFinder* const runs_;
  const Timestamp write_ts_;
  const bool leaves_intents_;
  StatsDelta stats_;
  internal::VersionWriter writer_;
  VersionWalk versions_;
  const std::unique_ptr<Iterator> locks_;
  bool has_locks_ahead_ = true;
  bool has_met_versions_ = false;
};

StatusOr<EngineBounds> BoundsOfAscending(const KvBlock& rows) {
  std::string_view first;
  std::string_view last;
  uint64_t count = 0;
  auto row = rows.Begin();
  for (; row.Next(); last = row.key(), ++count) {
    if (count == 0) first = row.key();
    else if (row.key() <= last) return InvalidArgumentError("rows to insert are not in the order of their keys");
  }
  if (row.malformed() || count != rows.count()) return InvalidArgumentError("malformed rows to insert");
  return EngineBounds{BoundsOf(first, "").lower, BoundsOf(last, "").upper};
}

}  // namespace

StatusOr<size_t> MvccWriteMany(OverlayBatch& batch, std::span<const MvccManyWrite> writes,
                               const MvccWriteOptions& options, std::vector<PendingRun>* deleted) {
  if (writes.empty()) return size_t{0};
  if (options.txn->id.size() != kTxnIdBytes) return InvalidArgumentError("a transaction id has 16 bytes");
  const EngineBounds bounds{BoundsOf(writes.front().key, "").lower, BoundsOf(writes.back().key, "").upper};
  std::optional<RunFinder> runs;
  if (deleted != nullptr) runs.emplace(*options.txn, *deleted);
  ManyWriter writer(batch, bounds, writes.size(), options.txn->write_ts, options, runs ? &*runs : nullptr);
  size_t done = 0;
  for (; done < writes.size(); ++done) {
    ASSIGN_OR_RETURN(const bool written, writer.Write(writes[done], /*inserts=*/false));
    if (!written) break;
  }
  writer.Finish();
  return done;
}

StatusOr<MvccInsertManyResult> MvccInsertMany(OverlayBatch& batch, const KvBlock& rows, Timestamp read_ts,
                                              const MvccWriteOptions& options, std::string& failed_key) {
  MvccInsertManyResult result{.written_ts = options.txn != nullptr ? options.txn->write_ts : read_ts};
  if (rows.empty()) return result;
  ASSIGN_OR_RETURN(const EngineBounds bounds, BoundsOfAscending(rows));
  if (options.txn != nullptr && options.txn->id.size() != kTxnIdBytes)
    return InvalidArgumentError("a transaction id has 16 bytes");
  ManyWriter writer(batch, bounds, rows.count(), result.written_ts, options);
  bool has_singles = false;
  for (auto row = rows.Begin(); row.Next();) {
    ASSIGN_OR_RETURN(const bool is_written, writer.Write({row.key(), row.value(), read_ts}, /*inserts=*/true));
    if (is_written) continue;
    has_singles = true;
    auto written = MvccConditionalPut(batch, row.key(), read_ts, row.value(), std::nullopt, IfMissing::kFail, options);
    if (!written.ok()) {
      failed_key = row.key();
      return written.status();
    }
    result.written_ts.Forward(written->written_ts);
  }
  writer.Finish();
  result.all_new = !has_singles && !writer.has_met_versions();
  return result;
}

}  // namespace orrery::storage
