// Records that a store keeps for its ranges, and the command: what a raft log entry carries. Plain data;
// docs/formats/range_local.md and raft_log.md document the bytes.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "kv/replica/joint_entry.h"
#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/api/replica_health.h"
#include "orrery/kv/concurrency/lock_handover.h"
#include "orrery/raft/types.h"
#include "orrery/storage/engine/engine.h"
#include "orrery/storage/mvcc/stats.h"

namespace orrery::kv {

// The log of a new range begins after this entry, so that a replica without data always needs a RaftSnapshot.
inline constexpr RaftIndex kInitialIndex{10};
inline constexpr RaftTerm kInitialTerm{5};

// The range serves nothing, because its left neighbour may have absorbed it (R4).
struct FreezeRecord {
  uint64_t id = 0;
  RangeId left;
  RangeGeneration left_generation;
  template <class V> void Visit(V& v) { v(1, id); v(2, left); v(3, left_generation); }
};

// Whether a range may merge into its left neighbour.
enum class Boundary : uint8_t { kUnchanged = 0, kPinned = 1, kMergeable = 2 };

// Changes with every applied command, in its batch (A3, B6).
struct AppliedStateRecord {
  RaftIndex index;
  RaftTerm term;
  uint64_t lease_applied_index = 0;  // T20
  storage::MvccStats stats;
  Timestamp gc_threshold;
  Timestamp erased_at;     // of the last ClearRange: earlier snapshots may be incomplete
  Timestamp write_ts_max;  // of all commands: who gets the state by a RaftSnapshot is no further behind
  RaftIndex estimated_at;  // since this command `stats` are an estimate; none: they are exact (I19)
  bool mergeable = false;  // no user asked for the boundary at its start
  std::optional<FreezeRecord> freeze;
  // An estimate proves nothing: that of a large deletion takes the locks of all other tables with it.
  bool MayHaveLocks() const { return stats.lock_count != 0 || estimated_at; }
  // For reports and sizes. Later exact changes can take an estimate below zero.
  storage::MvccStats ShownStats() const {
    storage::MvccStats shown = stats;
    auto clamp = [](int, int64_t& count) { count = std::max<int64_t>(0, count); };
    if (estimated_at) shown.Visit(clamp);
    return shown;
  }
  template <class V>
  void Visit(V& v) {
    v(1, index);
    v(2, term);
    v(3, lease_applied_index);
    v(4, stats);
    v(5, gc_threshold);
    v(7, write_ts_max);
    v(8, estimated_at);
    v(9, mergeable);
    v(10, freeze);
    v(11, erased_at);
  }
};

struct TruncatedStateRecord {  // the last entry dropped from the log
  RaftIndex index;
  RaftTerm term;
  template <class V> void Visit(V& v) { v(1, index); v(2, term); }
};

struct TombstoneRecord {  // B21: replicas below this id are never made again
  ReplicaId next_replica;
  template <class V> void Visit(V& v) { v(1, next_replica); }
};

struct LocalReplicaRecord {
  ReplicaId replica;
  ReplicaHealth health = ReplicaHealth::kSound;  // never kSlow
  template <class V> void Visit(V& v) { v(1, replica); v(2, health); }
};

struct InstallMarkerRecord {  // A7: a RaftSnapshot whose chunks are all staged and being installed
  uint64_t chunk_count = 0;
  ReplicaId replica;
  raft::SnapshotMeta meta;
  uint64_t staged = 0;  // its versions are not in the chunks, but staged under this id (Engine::Stage)
  template <class V>
  void Visit(V& v) {
    v(1, chunk_count);
    v(2, replica);
    v(3, meta);
    v(4, staged);
  }
};

// Data of all replicas at one index are compared in two steps (kv/store/audit.cc).
struct AuditCommand {
  uint64_t id = 0;                   // not 0: every replica makes a digest of its data as of this command
  std::vector<ReplicaId> differing;  // those whose digests were not the majority's
  template <class V> void Visit(V& v) { v(1, id); v(2, differing); }
};

// What a command puts into kMvcc and kLock, if that is all by ascending key: a store may take it in as a load
// (bulk_load.md). An older release takes kCold for kHot, which costs it memory and no more.
enum class LoadedVersions : uint8_t {
  kNone = 0,
  kHot = 1,   // rows that are likely to be asked for soon: new ones
  kCold = 2,  // entries of an index, and new versions of old rows
};

// Commands name the transactions that they commit, from the version on that brought this feature, too.
inline constexpr Feature kToldCommits = Feature::kPreparedTransactions;
// A transaction that has committed and has no record on the range any more, or never had one.
struct ToldCommit {
  std::string txn_id;
  Timestamp ts;  // zero: the command's write_ts
  template <class V> void Visit(V& v) { v(1, txn_id); v(2, ts); }
};

// What a committed entry does. Everything was decided when it was evaluated: applying it only checks the lease
// sequence (T4) and the lease applied index (T20), so all replicas do the same.
struct Command {
  LeaseSequence lease_sequence;     // it was evaluated under
  uint64_t lease_applied_index = 0;
  std::string effects;              // a serialised storage::WriteBatch
  storage::MvccStats stats_delta;
  Timestamp write_ts;               // highest timestamp written: followers' clocks stay above it
  Timestamp closed_ts;
  Timestamp gc_threshold;           // zero: unchanged
  std::optional<Lease> lease;       // a new lease; the command has no other effect
  std::optional<SplitTrigger> split;
  storage::MvccStats right_stats;   // split: of the right half
  Timestamp right_read_bound;       // split: no read of the right half was served above this (B25)
  std::optional<ChangeReplicasTrigger> change_replicas;
  TruncatedStateRecord truncate;    // index none: no truncation
  LoadedVersions new_rows = LoadedVersions::kNone;
  uint8_t estimated = 0;            // 1: stats_delta, or right_stats of a split, is an estimate
  RaftIndex recount_of;             // stats_delta is what the estimate since then is wrong by
  std::optional<LockHandover> lock_handover;  // the proposer's lease ends with it; for the next one (B44)
  std::optional<AuditCommand> audit;  // from Feature::kAudits on
  std::vector<Sibling> siblings;      // it takes effect with them or not at all (T31); from Feature::kJointEntries on
  uint8_t tells_commits = 0;          // 1: `commits` names all that there are (T18); from kToldCommits on
  std::vector<ToldCommit> commits;
  // These only from Feature::kRangeMerges on.
  std::optional<MergeTrigger> merge;  // with right_read_bound
  std::optional<FreezeRecord> freeze;
  uint64_t thaw = 0;                  // ends the freeze with this id
  Boundary boundary = Boundary::kUnchanged;
  bool erases = false;  // with ClearRange; from Feature::kZones on
  std::optional<Attendance> attendance = {};  // replaces the lease's; from Feature::kLockRecovery on
  bool is_compressed = false;                 // `effects` (command_effects.h)
  template <class V>
  void Visit(V& v) {
    v(3, lease_sequence);
    v(4, lease_applied_index);
    v(5, effects);
    v(6, stats_delta);
    v(7, write_ts);
    v(8, closed_ts);
    v(9, gc_threshold);
    v(10, lease);
    v(11, split);
    v(12, right_stats);
    v(13, right_read_bound);
    v(14, change_replicas);
    v(15, truncate);
    v(16, lock_handover);
    v(17, new_rows);
    v(18, estimated);
    v(19, recount_of);
    v(20, audit);
    v(21, siblings);
    v(22, tells_commits);
    v(23, commits);
    v(24, merge);
    v(25, freeze);
    v(26, thaw);
    v(27, boundary);
    v(28, erases);
    v(29, attendance);
    v(30, is_compressed);
  }
};

// Records on disk: 4 bytes of checksum over key and message, then the message. A record that strayed or was
// damaged is DataLoss.
std::string SealRecord(std::string_view key, std::string_view message);
inline constexpr size_t kRecordChecksumBytes = 4;
// The same in place: `record` is room for the checksum and the message.
void SealRecordInPlace(std::string_view key, std::span<char> record);
StatusOr<std::string_view> OpenRecord(std::string_view key, std::string_view bytes);

// `bytes_about`: as WriteBatch::PutAppended, for records that may be large.
template <class T>
void PutRecord(storage::WriteBatch& batch, storage::ColumnFamily cf, std::string_view key, const T& record, size_t bytes_about = 0) {
  batch.PutAppended(cf, key, bytes_about, [&](std::string& out) {
    const size_t begin = out.size();
    out.append(kRecordChecksumBytes, '\0');
    wire::EncodeTo(record, out);
    SealRecordInPlace(key, std::span(out).subspan(begin));
  });
}
template <class T>
Status ParseRecord(std::string_view key, std::string_view bytes, T& record) {
  ASSIGN_OR_RETURN(const std::string_view message, OpenRecord(key, bytes));
  return wire::Decode(message, record);
}
// False (and `record` untouched) if there is none.
template <class T>
StatusOr<bool> ReadRecord(const storage::Reader& reader, storage::ColumnFamily cf, std::string_view key, T& record) {
  std::string bytes;
  ASSIGN_OR_RETURN(const bool found, reader.GetInto(cf, key, bytes));
  if (!found) return false;
  RETURN_IF_ERROR(ParseRecord(key, bytes, record));
  return true;
}

// Membership of the raft group that a descriptor stands for, outside joint configurations.
raft::ConfState ConfStateOf(const RangeDescriptor& descriptor);
// The raft change that leads from one descriptor to the next; no steps if the replicas are the same.
raft::ConfChange ConfChangeBetween(const RangeDescriptor& from, const RangeDescriptor& to);

}  // namespace orrery::kv
