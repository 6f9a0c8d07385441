// Resolution of a transaction's locks once its fate, or its pushed timestamp, is known (T17).
#include <algorithm>
#include <array>
#include <iterator>
#include <memory>

#include "orrery/base/hash.h"
#include "orrery/base/knobs.h"
#include "orrery/storage/engine/sorted_reader.h"
#include "storage/mvcc/departure_list.h"
#include "storage/mvcc/internal.h"

namespace orrery::storage {
namespace {

using internal::NewestVersion;
using internal::StatsDelta;
using internal::VersionBytes;

// A command has a limit on its size. Keys may be long, and an intent that moves is written again with its value.
constexpr size_t kResolvedBytesMax = size_t{16} << 20;
// The locks that were read are in memory in several forms, and so are those of concurrent resolutions.
constexpr size_t kCollectedBytesMax = size_t{4} << 20;

struct HeldLock {
  std::string user_key;
  std::string lock_key;
  LockStrength strength = LockStrength::kNone;
  size_t bytes = 0;  // of its value
  std::shared_ptr<const LockRecord> record;  // many locks of one batch share it
  bool follows_other = false;                // another transaction's lock lies between the previous one and this
};

// Records that were decoded lately. Locks that were written together hold the same, and those of a few writers alternate.
class LateRecords {
 public:
  StatusOr<std::shared_ptr<const LockRecord>> Read(std::string_view lock_key, std::string_view bytes) {
    for (const Known& known : known_) {
      if (internal::HoldsSameRecord(lock_key, bytes, known.bytes)) return known.record;
    }
    auto record = std::make_shared<LockRecord>();
    RETURN_IF_ERROR(DecodeLockRecord(lock_key, bytes, *record));
    Known& replaced = known_[next_++ % std::size(known_)];
    replaced.bytes.assign(bytes);
    replaced.record = std::move(record);
    return replaced.record;
  }

 private:
  struct Known {
    std::string bytes;
    std::shared_ptr<const LockRecord> record;
  };
  Known known_[8];
  size_t next_ = 0;
};

class Resolver {
 public:
  Resolver(OverlayBatch& batch, const LockUpdate& update, MvccStats* stats)
      : batch_(batch), update_(update), stats_(stats) {}

  // For many locks in key order, whose versions are then read in one pass.
  void ReadInOrder(const std::vector<HeldLock>& locks) {
    versions_ = &sorted_.emplace(batch_, locks.front().user_key, locks.back().user_key);
  }
  // The caller removes the resolved locks with one range deletion.
  void RemoveTogether() { removed_together_ = true; }
  // Whether the last lock was left unchanged, because it does not fit into the batch.
  bool is_full() const { return is_full_; }

  // Sets `changed` if the lock was touched at all.
  Status Resolve(const HeldLock& lock, bool& changed) {
    if (!Fits(lock.lock_key.size())) return OkStatus();
    if (update_.status == TxnStatus::kPending && update_.ts.IsZero()) return GiveBack(lock, changed);
    changed = true;
    const bool final = update_.status != TxnStatus::kPending;
    if (IsIntent(lock.strength)) {
      RETURN_IF_ERROR(ResolveIntent(lock, changed));
    } else if (final) {
      RemoveLock(lock);
    } else {
      changed = false;  // a push moves values, not locks
    }
    stats_.Commit();
    return OkStatus();
  }

 private:
  // T30. A transaction that moves nowhere takes back what it has rolled back: a lock goes if all that it stands for is
  // ignored. An intent that also keeps an earlier value stays as it is.
  Status GiveBack(const HeldLock& lock, bool& changed) {
    const auto is_void = [&](uint32_t sequence) { return IsIgnored(sequence, update_.ignored); };
    const auto& history = lock.record->history;
    changed = lock.record->txn.epoch == update_.epoch && is_void(lock.record->txn.sequence) &&
              std::all_of(history.begin(), history.end(), [&](const auto& value) { return is_void(value.sequence); });
    if (!changed) return OkStatus();
    if (IsIntent(lock.strength)) RETURN_IF_ERROR(Remove(lock));
    else RemoveLock(lock);
    stats_.Commit();
    return OkStatus();
  }

  Status ResolveIntent(const HeldLock& lock, bool& changed) {
    const TxnMeta& held = lock.record->txn;
    // Abort is final for the transaction whatever its epoch; otherwise only our epoch's values count, those of
    // earlier epochs are rubbish and those of later ones are not ours to judge.
    if (update_.status == TxnStatus::kAborted || held.epoch < update_.epoch) return Remove(lock);
    if (held.epoch > update_.epoch) {
      changed = false;
      return OkStatus();
    }
    if (update_.status == TxnStatus::kCommitted) return Commit(lock);
    if (update_.ts <= held.write_ts) {
      changed = false;
      return OkStatus();
    }
    return Push(lock);
  }

  Status Commit(const HeldLock& lock) {
    const TxnMeta& held = lock.record->txn;
    const bool current_counts = !IsIgnored(held.sequence, update_.ignored);
    if (current_counts && held.write_ts > update_.ts) return RemoveLateCopy(lock);
    if (current_counts && held.write_ts == update_.ts) {
      RemoveLock(lock);  // the common case: the provisional version becomes the committed one as it is
      return OkStatus();
    }
    RETURN_IF_ERROR(LoadProvisional(lock));
    VersionValue version = provisional_;
    std::string departures;
    if (!current_counts) {
      const auto& history = lock.record->history;
      const auto last = std::find_if(history.rbegin(), history.rend(), [&](const SequencedValue& value) {
        return !IsIgnored(value.sequence, update_.ignored);
      });
      if (last == history.rend()) return Remove(lock);  // every write was rolled back (T30)
      version.tombstone = last->tombstone;
      version.payload = last->value;
      version.writer_sequence = last->sequence;
      ASSIGN_OR_RETURN(auto remaining, internal::DecodeDepartures(version.departures, &update_.ignored));
      departures = internal::EncodeDepartures(std::move(remaining));
      version.departures = departures;
    }
    if (!Fits(version.payload.size())) return OkStatus();
    ReplaceProvisional(lock, version);
    RemoveLock(lock);
    return OkStatus();
  }

  // T47. A copy of a write that arrives after the resolution stands above the committed version. If the key has only
  // older versions, the intent is no copy, and removing it would lose a committed write. A key without any version
  // may have been deleted and collected since.
  Status RemoveLateCopy(const HeldLock& lock) {
    const Timestamp written = lock.record->txn.write_ts;
    const std::string target = VersionKey(lock.user_key, written.Prev());
    std::string key;
    std::string bytes;
    ASSIGN_OR_RETURN(const bool found, versions_->SeekInPrefix(ColumnFamily::kMvcc, target,
                                                               target.size() - kVersionSuffixBytes, key, bytes));
    if (!found || key <= VersionKey(lock.user_key, update_.ts)) return Remove(lock);
    return InternalError("T17: intent on " + Printable(lock.user_key) + " at " + written.ToString() +
                         " is above its commit timestamp " + update_.ts.ToString());
  }

  Status Push(const HeldLock& lock) {
    RETURN_IF_ERROR(LoadProvisional(lock));
    if (!Fits(provisional_bytes_.size() + lock.bytes)) return OkStatus();
    ReplaceProvisional(lock, provisional_);
    LockRecord record = *lock.record;
    record.txn.write_ts = update_.ts;
    const std::string bytes = EncodeLockRecord(lock.lock_key, record);
    batch_.Put(ColumnFamily::kLock, lock.lock_key, bytes);
    stats_.RemoveLock(lock.strength, lock.lock_key.size() + lock.bytes);
    stats_.AddLock(lock.strength, lock.lock_key.size() + bytes.size());
    return OkStatus();
  }

  Status Remove(const HeldLock& lock) {
    RETURN_IF_ERROR(LoadProvisional(lock));
    NewestVersion below;
    if (!lock.record->txn.write_ts.IsZero()) RETURN_IF_ERROR(LoadBelow(lock, below));
    batch_.Delete(ColumnFamily::kMvcc, version_key_);
    stats_.RemoveVersion(VersionBytes(provisional_bytes_.size()));
    stats_.NewestChanged(lock.user_key.size(), Provisional(), below);
    RemoveLock(lock);
    return OkStatus();
  }

  Status LoadProvisional(const HeldLock& lock) {
    version_key_ = VersionKey(lock.user_key, lock.record->txn.write_ts);
    ASSIGN_OR_RETURN(const bool found,
                     versions_->GetInto(ColumnFamily::kMvcc, version_key_, provisional_bytes_));
    if (!found) return DataLossError("intent without its provisional value on " + Printable(lock.user_key));
    return DecodeVersionValue(version_key_, provisional_bytes_, provisional_);
  }

  Status LoadBelow(const HeldLock& lock, NewestVersion& below) {
    const std::string target = VersionKey(lock.user_key, lock.record->txn.write_ts.Prev());
    std::string key;
    std::string bytes;
    ASSIGN_OR_RETURN(below.exists,
                     versions_->SeekInPrefix(ColumnFamily::kMvcc, target, target.size() - kVersionSuffixBytes,
                                         key, bytes));
    if (!below.exists) return OkStatus();
    VersionValue version;
    RETURN_IF_ERROR(DecodeVersionValue(key, bytes, version));
    below.tombstone = version.tombstone;
    below.bytes = VersionBytes(bytes.size());
    return OkStatus();
  }

  // An empty batch takes any lock, so that a resolution always advances.
  bool Fits(size_t bytes) {
    is_full_ = !batch_.batch().empty() && batch_.batch().expanded_bytes() + bytes > kResolvedBytesMax;
    return !is_full_;
  }

  // Puts `version` at the update's timestamp in place of the loaded provisional one.
  void ReplaceProvisional(const HeldLock& lock, VersionValue version) {
    // B35: our clock may not have come to the new timestamp by the time the transaction is acknowledged.
    version.origin = provisional_.origin;
    if (!version.origin && update_.ts > lock.record->txn.write_ts) version.origin = lock.record->txn.write_ts;
    const std::string key = VersionKey(lock.user_key, update_.ts);
    const std::string bytes = EncodeVersionValue(key, version);
    if (key != version_key_) batch_.Delete(ColumnFamily::kMvcc, version_key_);
    batch_.Put(ColumnFamily::kMvcc, key, bytes);
    stats_.RemoveVersion(VersionBytes(provisional_bytes_.size()));
    stats_.AddVersion(VersionBytes(bytes.size()));
    stats_.NewestChanged(lock.user_key.size(), Provisional(),
                         {true, version.tombstone, VersionBytes(bytes.size())});
  }

  NewestVersion Provisional() const {
    return {true, provisional_.tombstone, VersionBytes(provisional_bytes_.size())};
  }

  void RemoveLock(const HeldLock& lock) {
    if (!removed_together_) batch_.Delete(ColumnFamily::kLock, lock.lock_key);
    stats_.RemoveLock(lock.strength, lock.lock_key.size() + lock.bytes);
  }

  OverlayBatch& batch_;
  const Reader* versions_ = &batch_;
  std::optional<SortedReader> sorted_;
  bool removed_together_ = false;
  bool is_full_ = false;
  const LockUpdate& update_;
  StatsDelta stats_;
  std::string version_key_;
  std::string provisional_bytes_;
  VersionValue provisional_;  // points into provisional_bytes_
};

// The transaction's locks in the span, up to `locks_max` and kCollectedBytesMax; sets `resume` if there are more.
Status CollectLocks(const OverlayBatch& batch, const LockUpdate& update, uint64_t locks_max,
                    std::vector<HeldLock>& locks,
                    std::optional<std::pair<std::string, std::string>>& resume) {
  const EngineBounds bounds = BoundsOf(update.start, update.end);
  const auto it = batch.NewIterator(ColumnFamily::kLock, {bounds.lower, bounds.upper});
  std::string txn_id;
  LateRecords records;
  bool is_other = false;
  size_t bytes = 0;
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    HeldLock lock;
    ASSIGN_OR_RETURN(lock.record, records.Read(it->key(), it->value()));
    lock.follows_other = std::exchange(is_other, lock.record->txn.id != update.txn_id) && !locks.empty();
    if (is_other) continue;
    if (!DecodeLockKey(it->key(), lock.user_key, lock.strength, txn_id)) return DataLossError("malformed lock key");
    const bool new_key = locks.empty() || locks.back().user_key != lock.user_key;
    const bool is_full = (locks_max != 0 && locks.size() >= locks_max) || bytes >= kCollectedBytesMax;
    if (is_full && new_key) {
      resume.emplace(std::move(lock.user_key), update.end);
      return OkStatus();
    }
    lock.lock_key.assign(it->key());
    lock.bytes = it->value().size();
    bytes += lock.lock_key.size() + lock.bytes;
    locks.push_back(std::move(lock));
  }
  return it->status();
}

// The same for one key, where it is known which entries there can be. Nothing is searched for: whoever had a shared lock
// on the key has left a mark of deletion there, and a search goes over all of them.
Status CollectLocksOfKey(const OverlayBatch& batch, const LockUpdate& update, std::vector<HeldLock>& locks) {
  if (update.txn_id.size() != kTxnIdBytes) return InvalidArgumentError("a transaction id has 16 bytes");
  std::array<std::string, 3> lock_keys = {IntentKey(update.start), ExclusiveLockKey(update.start),
                                          SharedLockKey(update.start, update.txn_id)};
  std::string bytes, user_key, txn_id;
  for (std::string& lock_key : lock_keys) {
    ASSIGN_OR_RETURN(const bool found, batch.GetInto(ColumnFamily::kLock, lock_key, bytes));
    if (!found) continue;
    LockStrength strength = LockStrength::kNone;
    if (!DecodeLockKey(lock_key, user_key, strength, txn_id)) return DataLossError("malformed lock key");
    LockRecord record;
    RETURN_IF_ERROR(DecodeLockRecord(lock_key, bytes, record));
    if (record.txn.id != update.txn_id) continue;
    strength = StrengthOf(strength, record);
    locks.push_back({update.start, std::move(lock_key), strength, bytes.size(),
                     std::make_shared<const LockRecord>(std::move(record))});
  }
  return OkStatus();
}

// The intents that a large statement or a load has left side by side: their provisional versions are the committed ones as
// they are, so one deletion does it. Ends before whatever is not like that; nullopt, and nothing is done, if that comes soon.
StatusOr<std::optional<MvccResolveResult>> ResolveInterval(OverlayBatch& batch, const LockUpdate& update,
                                                           uint64_t locks_max, MvccStats* stats) {
  if (update.status != TxnStatus::kCommitted || update.end.empty()) return std::optional<MvccResolveResult>();
  const EngineBounds bounds = BoundsOf(update.start, update.end);
  const auto it = batch.NewIterator(ColumnFamily::kLock, {bounds.lower, bounds.upper, /*once=*/true});
  StatsDelta delta(stats);
  MvccResolveResult result;
  std::string first;
  std::string last;
  std::string bytes;  // of the last record that was decoded
  LockRecord record;
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    const std::string_view key = it->key();
    const bool is_intent = KeyPrefixBytes(key) + 1 == key.size() && key.back() == internal::kIntentKeyByte;
    if (!is_intent || (locks_max != 0 && result.resolved_count >= locks_max)) break;
    if (!internal::HoldsSameRecord(key, it->value(), bytes)) {
      RETURN_IF_ERROR(DecodeLockRecord(key, it->value(), record));
      const bool only_goes = record.txn.id == update.txn_id && record.txn.epoch == update.epoch &&
                             record.txn.write_ts == update.ts && !IsIgnored(record.txn.sequence, update.ignored);
      if (!only_goes) break;
      bytes.assign(it->value());
    }
    if (first.empty()) first.assign(key);
    last.assign(key);
    delta.RemoveLock(LockStrength::kIntent, key.size() + it->value().size());
    ++result.resolved_count;
  }
  RETURN_IF_ERROR(it->status());
  if (result.resolved_count < Knob("mvcc.resolved_together_min")) return std::optional<MvccResolveResult>();
  if (it->Valid()) {
    std::string user_key;
    if (!AppendUserKey(user_key, it->key().substr(0, KeyPrefixBytes(it->key())))) return DataLossError("malformed lock key");
    result.resume.emplace(std::move(user_key), update.end);
  }
  batch.DeleteRange(ColumnFamily::kLock, first, last + '\0');
  delta.Commit();
  return std::optional<MvccResolveResult>(std::move(result));
}

}  // namespace

StatusOr<MvccResolveResult> MvccResolveLocks(OverlayBatch& batch, const LockUpdate& update, uint64_t locks_max,
                                             MvccStats* stats) {
  if (update.status == TxnStatus::kStaging) {
    return InvalidArgumentError("a staging transaction is neither committed nor aborted");
  }
  ASSIGN_OR_RETURN(auto at_once, ResolveInterval(batch, update, locks_max, stats));
  if (at_once) return std::move(*at_once);
  MvccResolveResult result;
  std::vector<HeldLock> locks;
  if (update.end.empty()) {
    RETURN_IF_ERROR(CollectLocksOfKey(batch, update, locks));
  } else {
    RETURN_IF_ERROR(CollectLocks(batch, update, locks_max, locks, result.resume));
  }
  Resolver resolver(batch, update, stats);
  bool removes_together = false;
  // The lookup of one key does not see the shared locks of other transactions, which may lie between our own.
  if (!update.end.empty() && locks.size() >= Knob("mvcc.resolved_together_min")) {
    resolver.ReadInOrder(locks);
    const auto goes = [&](const HeldLock& lock) {
      return !lock.follows_other && lock.record->txn.epoch <= update.epoch;
    };
    removes_together = update.status != TxnStatus::kPending && std::ranges::all_of(locks, goes);
    if (removes_together) resolver.RemoveTogether();
  }
  const HeldLock* last = nullptr;
  for (const HeldLock& lock : locks) {
    bool changed = false;
    RETURN_IF_ERROR(resolver.Resolve(lock, changed));
    if (resolver.is_full()) {
      result.resume.emplace(lock.user_key, update.end);
      break;
    }
    if (changed) ++result.resolved_count;
    last = &lock;
  }
  if (removes_together && last != nullptr)
    batch.DeleteRange(ColumnFamily::kLock, locks.front().lock_key, last->lock_key + '\0');
  return result;
}

}  // namespace orrery::storage
