// DeletedRuns caches intervals of kMvcc in which every key is deleted, so that scans pass them in one step. The head of
// a queue is such a run, and so is what a purge leaves until its versions are collected (docs/design/storage.md).
//
// A run is learned from a scan that has walked over it (src/storage/mvcc/deleted_walk.h), or from the block of
// deletions that creates it. Such a block's run is *pending* until its transaction is known to have committed.
//
// Invariants:
// * A reader at or after `newest` finds no row in a run, whatever becomes of the intents in it.
// * Writing a value cuts its key out. Writing a tombstone does not, and neither does removing a version: garbage goes
//   together with all that it hid, and an aborted intent uncovers only what the run was learned from.
// * No reader uses a pending run, and any change of a version in it drops it.
// * Runs do not overlap, and neither do pending runs.
//
// Adjacent runs merge if the difference between their ages is small against those ages. There are thus few, and an old
// snapshot loses about as much of them as was deleted since.
//
// Bounds are as those of NewestEntries. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/base/timestamp.h"
#include "orrery/runtime/sync.h"

namespace orrery::storage {

class MvccOps;

// Where a version's value says that it is a tombstone (mvcc/keys.h).
inline constexpr size_t kVersionFlagsOffset = 4;
inline constexpr uint8_t kTombstoneFlag = 1;

struct DeletedRun {
  std::string begin;
  std::string end;   // exclusive
  Timestamp newest;  // the latest deletion. Zero: there is no key at all
  template <class V>
  void Visit(V& v) {
    v(1, begin);
    v(2, end);
    v(3, newest);
  }
};

// Every key of `run` has a provisional tombstone of this write as its newest version.
struct PendingRun {
  DeletedRun run;
  std::string txn_id;
  uint32_t epoch = 0;
  uint32_t sequence = 0;
};

class DeletedRuns {
 public:
  // The first run that a reader at `ts` may pass, of those that end after `at` and begin before `upper`.
  std::optional<DeletedRun> Next(std::string_view at, std::string_view upper, Timestamp ts);

  // Announces that the interval is about to be read for runs, which End records. Returns 0 if another task reads there.
  uint64_t Begin(std::string_view lower, std::string_view upper);
  // `found` ascends inside the announced interval, and `now` is the reader's timestamp. What follows the first key that
  // was written meanwhile is discarded.
  void End(uint64_t ticket, const std::vector<DeletedRun>& found, Timestamp now);

  // Precondition: the write is in the engine, and nothing else has been written to the run since it was evaluated.
  void AddPending(PendingRun pending);
  // The transaction has ended. Its pending runs for which `is_committed` holds become runs, and the others are dropped.
  void EndTransaction(std::string_view txn_id, Timestamp commit_ts,
                      absl::FunctionRef<bool(const PendingRun&)> is_committed);

  // A write of the engine has ended; or a load, of any keys in the interval.
  void OnWrite(const MvccOps& ops);
  void OnLoad(std::string_view lower, std::string_view upper);

  // For an orderly restart (saved_runs.h). Precondition of Restore: the engine has not changed since All.
  std::vector<DeletedRun> All() const;
  void Restore(const std::vector<DeletedRun>& runs);

  size_t size() const;

 private:
  static constexpr size_t kRunsMax = 4096;
  static constexpr size_t kPendingMax = 4096;
  static constexpr int kLooksMax = 64;  // runs that are too new for a reader, before it walks over all of them

  struct Run {
    std::string end;
    Timestamp newest;
    bool recent = true;  // passed since there were last too many
  };
  using Runs = std::map<std::string, Run, std::less<>>;
  struct Reading {
    std::string lower;
    std::string upper;  // up to the first key that was written since
  };

  void Join(std::string_view from, std::string_view to, Timestamp now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CutOut(std::string_view prefix) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropRuns(std::string_view lower, std::string_view upper) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropPending(std::string_view lower, std::string_view last) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void MakeRoom() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Runs::iterator EndingBehind(std::string_view at) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable runtime::Mutex mutex_{"deleted_runs"};
  Runs runs_ ABSL_GUARDED_BY(mutex_);  // by their beginning
  std::map<uint64_t, Reading> reading_ ABSL_GUARDED_BY(mutex_);
  uint64_t next_ticket_ ABSL_GUARDED_BY(mutex_) = 1;
  std::map<std::string, PendingRun, std::less<>> pending_ ABSL_GUARDED_BY(mutex_);  // by their end
  std::set<std::string, std::less<>> pending_txns_ ABSL_GUARDED_BY(mutex_);         // at least those of `pending_`
  std::atomic<bool> has_pending_txns_{false};  // spares the mutex when an ordinary transaction ends
};

}  // namespace orrery::storage
