// DeletedRuns: stretches of kMvcc in which everything is deleted for whoever reads late enough. The head of a queue in
// a table is one: the entries of jobs that are done stay until nobody may read the past they are part of, and each
// worker that looks for its next job would walk over all of them.
//
// A scan that has passed many deleted keys in a row walks on to where they end and notes the stretch
// (src/storage/mvcc/deleted_walk.h); those after it begin behind. Who writes a key there cuts it out. Removals cut
// nothing: what is removed of a stretch, by the collection of old versions or with its table, goes together with all
// that it hid. Only an intent's version may bring an older one to light when it is removed, and that was written, and
// so cut out, or was not noted, since the key had a lock.
//
// Runs that touch each other become one when the difference between them is small against their age. So there are few,
// and a reader who comes late loses about as much of them as was deleted since his snapshot.
//
// Bounds are as those of NewestEntries. Thread safety: all methods by many tasks at once.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/timestamp.h"
#include "orrery/runtime/sync.h"

namespace orrery::storage {

class MvccOps;

struct DeletedRun {
  std::string begin;
  std::string end;   // without it
  Timestamp newest;  // the latest deletion; whoever reads at or after it finds nothing. Zero: there is no key at all
};

class DeletedRuns {
 public:
  // The first run that a reader at `ts` may pass, of those that end behind `at` and begin before `upper`.
  std::optional<DeletedRun> Next(std::string_view at, std::string_view upper, Timestamp ts);

  // Announces that the interval is about to be read, for runs to be noted with End. 0: somebody else reads there, leave
  // it to him.
  uint64_t Begin(std::string_view lower, std::string_view upper);
  // `found`: in order, inside the announced interval. `now`: when they were read, by the reader's timestamp. What lies
  // behind the first key that was written meanwhile is not kept.
  void End(uint64_t ticket, const std::vector<DeletedRun>& found, Timestamp now);

  // A write of the engine has ended; or a load, of any keys in the interval.
  void OnWrite(const MvccOps& ops);
  void OnLoad(std::string_view lower, std::string_view upper);

  size_t size() const;

 private:
  static constexpr size_t kRunsMax = 4096;
  static constexpr int kLooksMax = 64;  // at runs that are too new for a reader, before he walks over all of them

  struct Run {
    std::string end;
    Timestamp newest;
    bool recent = true;  // passed since there were too many the last time
  };
  using Runs = std::map<std::string, Run, std::less<>>;
  struct Reading {
    std::string lower;
    std::string upper;  // up to the first key that was written since
  };

  void Join(std::string_view from, std::string_view to, Timestamp now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CutOut(std::string_view prefix) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void MakeRoom() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Runs::iterator EndingBehind(std::string_view at) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable runtime::Mutex mutex_{"deleted_runs"};
  Runs runs_ ABSL_GUARDED_BY(mutex_);  // by where they begin; they do not overlap
  std::map<uint64_t, Reading> reading_ ABSL_GUARDED_BY(mutex_);
  uint64_t next_ticket_ ABSL_GUARDED_BY(mutex_) = 1;
};

}  // namespace orrery::storage
