// AbsentKeys: gaps between the user keys of kMvcc, so that looking for a key that nobody has written yet costs no search
// through the levels of a store. Tables that only grow at their end (hidden row ids, identity columns, times) look for such
// a key with every row they insert. So do those that grow at many places, such as the orders of each tenant.
//
// A gap is an interval of encoded user keys in which the store had none, and the keys that were written into it since.
// Invariant: a key that is in a gap and not among the written ones has no version, and no write of it has begun.
// Thread safety: all methods by many tasks at once.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_set.h"
#include "orrery/runtime/sync.h"
#include "storage/engine/mvcc_ops.h"

namespace orrery::storage {

class AbsentKeys {
 public:
  // Whether `prefix`, a whole encoded user key, is known to have no version.
  bool Knows(std::string_view prefix);

  // A seek found nothing at `prefix`. A ticket if the gap around it is wanted, which then must be looked for, after this
  // call, and told with EndLearning; 0: it is not.
  uint64_t BeginLearning(std::string_view prefix);
  // The user keys before and behind that prefix as the store has them (nullopt: there is none); empty gap: a failure.
  struct Gap {
    std::optional<std::string> before;
    std::optional<std::string> behind;
  };
  void EndLearning(uint64_t ticket, std::optional<Gap> gap);

  // Around each write of the engine that touches kMvcc.
  void BeginWrite(const MvccOps& ops);
  void EndWrite();
  void Clear();  // between the two, if the written keys are not known

  uint64_t answers() const;

 private:
  static constexpr size_t kGapsMax = 1024;
  static constexpr size_t kUnpaidMax = 64;  // limits the gaps with fewer than kMissesALookMin hits
  // A gap with too many written keys drops the lower half. Its limit is a share of kWrittenOfAll, within these bounds.
  static constexpr size_t kWrittenMin = 16;
  static constexpr size_t kWrittenMax = 512;
  static constexpr size_t kWrittenOfAll = kGapsMax * kWrittenMin;
  static constexpr size_t kKeyBytesMax = 256;  // longer keys end what is known
  // A search for a gap takes two seeks through all levels. The number of misses between searches doubles with each new
  // gap, and is reset when a gap reaches kMissesALookMin hits.
  static constexpr uint64_t kMissesALookMin = 8;
  static constexpr uint64_t kMissesALookMax = 256;

  using Keys = absl::btree_set<std::string, std::less<>>;
  struct Interval {
    std::string lower;                 // a key of `written`, or the smallest of all
    std::optional<std::string> upper;  // no key of the gap; nullopt: to the end
    Keys written;
    uint64_t answers = 0;
    uint64_t used_at = 0;  // the value of `uses_` at its last hit
    bool has_paid() const { return answers >= kMissesALookMin; }
    bool Holds(std::string_view prefix) const { return lower <= prefix && (!upper || prefix < *upper); }
  };

  std::vector<Interval>::iterator Find(std::string_view prefix) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool Add(Interval& gap, std::string_view prefix) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void MakeRoom() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable runtime::Mutex mutex_{"absent_keys"};
  std::vector<Interval> gaps_ ABSL_GUARDED_BY(mutex_);        // sorted and disjoint: a write updates only one
  std::optional<Interval> learning_ ABSL_GUARDED_BY(mutex_);  // everything, until its bounds are known
  std::string sought_ ABSL_GUARDED_BY(mutex_);                // what is being learned around
  uint64_t ticket_ ABSL_GUARDED_BY(mutex_) = 0;               // of what is being learned, or was last
  uint64_t writers_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t misses_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t misses_a_look_ ABSL_GUARDED_BY(mutex_) = kMissesALookMin;
  uint64_t uses_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t answers_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::storage
