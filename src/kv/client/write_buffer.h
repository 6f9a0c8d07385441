// WriteBuffer: values and deletions a transaction has decided on but not sent. A key may be buffered once a lock that
// lets no other writer in is held and its value under the lock is known; until COMMIT nobody but the transaction itself
// can ask for what it wrote, so writes wait here and leave with the commit in one batch: one consensus round, and no
// intents if one range holds them all.
//
// The lock lives in the leaseholder's memory and may be lost with it (B44). So a buffered value leaves as a
// conditional put on the version that was read under the lock: if another transaction came between, the put fails and
// this one retries, even if the value is the same (T33).
//
// Entries of an index are buffered without a lock or a look: who writes one holds the lock of its row (Batch::PutEntry). If
// that was lost, the row's own conditional put fails, and the entry with it.
//
// What is buffered carries the sequence numbers of its writes, so that a savepoint can be rolled back to (T30), also after
// they were sent. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "orrery/kv/api/batch.h"

namespace orrery::kv {

class WriteBuffer {
 public:
  WriteBuffer();

  void Clear();

  // From now on the buffer is larger, and is used again after each flush (Txn::ExpectManyWrites). Precondition: nothing
  // has been sent, or Retire follows.
  void Grow();
  bool is_reused() const { return is_reused_; }
  // Forgets all keys, because the ranges have their latest values. Precondition: nothing is unsent. `savepoints` are
  // those that may still be rolled back to, in order: what they would make unsent again is set aside.
  void Retire(const std::vector<uint32_t>& savepoints);
  // Notes the value under a lock, kExclusive or kNoKeyExclusive, taken by the request with this number. Ignored when the
  // limits are reached; of a key that is known already the lock alone counts. `read_at`: a snapshot that shows this
  // value, if one is known. `locked_at`: at or above its version, and below any later one.
  void NoteHeld(std::string_view key, const std::optional<std::string>& value, uint32_t sequence,
                LockStrength lock = LockStrength::kExclusive, Timestamp read_at = {}, Timestamp locked_at = {});
  // The value of a held key that the transaction has not written, if it is known of this snapshot. Else null.
  const std::optional<std::string>* HeldAt(std::string_view key, Timestamp snapshot) const {
    const Entry* entry = Find(key);
    return entry && entry->values.empty() && entry->read_at == snapshot ? &entry->held : nullptr;
  }
  // Whether a write of the key that needs this lock may be buffered.
  bool Holds(std::string_view key, LockStrength needed = LockStrength::kExclusive) const {
    const Entry* entry = Find(key);
    return entry && storage::ExclusionLevel(entry->lock) >= storage::ExclusionLevel(needed);
  }
  bool HasRoom(size_t keys, size_t bytes) const {
    return entries_.size() - index_entries_ + keys <= limits_.keys_max && bytes_ + bytes <= limits_.bytes_max;
  }
  // No value: the key is deleted. Precondition: Holds(key).
  void Put(std::string_view key, std::optional<std::string_view> value, uint32_t sequence);
  // The deletion with this sequence number moves its row (T34).
  void NoteMove(uint32_t sequence, storage::Departure departure);
  // As Put, for an entry of an index, which nobody has to hold.
  void PutEntry(std::string_view key, std::optional<std::string_view> value, uint32_t sequence);
  // The transaction's own unsent value, or deletion; null: none, and the ranges know best.
  const std::optional<std::string>* Unsent(std::string_view key) const;
  // What the transaction sees at a held key: its own value or the one under the lock.
  std::optional<std::string> Seen(std::string_view key) const;
  bool has_unsent() const { return unsent_ > 0; }
  bool OverlapsUnsent(const Span& span) const;
  // Puts what waits into the answer of a scan, where it belongs.
  void Overlay(const ScanRequest& request, ScanResponse& response) const;

  // A lock in memory, under which the key has a value, that the commit has to confirm.
  void NoteConfirmed(std::string_view key, uint32_t sequence);
  bool Confirms(std::string_view key) const {
    return std::any_of(confirmed_.begin(), confirmed_.end(), [&](const Confirmed& c) { return c.key == key; });
  }
  bool has_unconfirmed() const {
    return std::any_of(confirmed_.begin(), confirmed_.end(), [](const Confirmed& c) { return c.sent_sequence == 0; });
  }
  bool HasRoomToConfirm(size_t keys) const {
    return confirmed_.size() + keys <= std::min(limits_.keys_max, kConfirmedMax);
  }
  // Whether locks of writes to come are held, too.
  bool HoldsAny() const { return !entries_.empty(); }
  // T33. Only a write's condition detects the loss of a lock, so a row that is locked but not written depends on the
  // lock itself. This happens when a trigger skips the row.
  bool HoldsUnwritten() const { return std::ranges::any_of(entries_, &Entry::is_unwritten); }
  void NoteLocksLost();
  // These requests have succeeded. A row that they have written past the buffer no longer depends on a lost lock.
  void NoteSent(const std::vector<Request>& requests);
  bool HasLostUnwritten() const { return !lost_.empty(); }

  // The unsent values as requests, in key order; then the locks to be confirmed.
  void AppendRequests(std::vector<Request>& out) const;
  void AppendConfirmed(std::vector<Request>& out) const;
  // They were sent, numbered up to `last_sequence`.
  void MarkSent(uint32_t last_sequence);
  // Later writes are void; earlier ones that were sent later are unsent again, since the ranges ignore them now.
  void RollbackTo(uint32_t savepoint);
  // After that: locks taken and intents left since have gone as well.
  void ForgetHeldSince(uint32_t savepoint);

 private:
  static constexpr size_t kConfirmedMax = 1024;  // they are searched one by one
  struct Limits {
    size_t keys_max = 0;  // index entries are not counted, so as many rows wait whatever indexes they have
    size_t bytes_max = 0;
  };
  struct Value {
    uint32_t sequence;
    std::optional<std::string> bytes;
  };
  struct Entry {
    std::string key;
    std::optional<std::string> held;  // the value under the lock
    Timestamp read_at{};
    Timestamp locked_at{};
    LockStrength lock = LockStrength::kExclusive;
    absl::InlinedVector<Value, 1> values;  // oldest first; mostly one
    uint32_t held_since = 0;
    bool of_index = false;            // PutEntry: it leaves without a condition
    uint32_t sent_sequence = 0;       // 0: unsent
    uint32_t intent_since = 0;        // was sent then, if not 0: an intent keeps others out
    bool is_unwritten() const { return held && values.empty(); }
    bool unsent() const { return !values.empty() && sent_sequence == 0; }
  };
  struct Confirmed {
    std::string key;
    uint32_t sequence;
    uint32_t sent_sequence = 0;  // 0: only in memory
  };
  struct Retired {
    uint32_t first_sequence = UINT32_MAX;  // of its values
    uint32_t sent_sequence = 0;
    std::vector<Entry> entries;
    std::vector<storage::Departure> moves;
  };
  void Add(Entry entry);
  void Reindex();
  void RollBackLatest(uint32_t savepoint);
  std::vector<const Entry*> UnsentIn(const Span& span) const;
  const Entry* Find(std::string_view key) const;
  std::vector<storage::Departure> DeparturesOf(const Entry& entry) const;

  Limits limits_;
  std::vector<Entry> entries_;
  std::map<std::string, size_t, std::less<>> positions_;  // in entries_; empty while these are few
  std::vector<Confirmed> confirmed_;
  std::vector<storage::Departure> moves_;  // by sequence number
  size_t bytes_ = 0;
  size_t unsent_ = 0;
  size_t index_entries_ = 0;
  // The unwritten rows whose locks are lost, with the sequence numbers of these. They outlast Retire.
  std::map<std::string, uint32_t, std::less<>> lost_;
  // Only if the buffer is reused:
  bool is_reused_ = false;
  std::vector<std::pair<uint32_t, size_t>> puts_;         // the sequence number and entry of each value, in order
  std::vector<Retired> retired_;
};

}  // namespace orrery::kv
