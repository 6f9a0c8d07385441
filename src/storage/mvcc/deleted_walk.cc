#include "storage/mvcc/deleted_walk.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "orrery/base/assert.h"
#include "orrery/base/knobs.h"
#include "orrery/storage/engine/bulk_walks.h"
#include "storage/mvcc/internal.h"

namespace orrery::storage {
namespace {

constexpr int64_t kSettledAfterNs = 10'000'000;

class DeletedWalk {
 public:
  DeletedWalk(const Reader& reader, DeletedRuns& runs, Timestamp ts)
      : reader_(reader), runs_(runs), ts_(ts), settled_(SettledAt(ts)) {}

  Status Walk(std::string_view from, std::string_view upper) {
    reached_ = from;
    ASSIGN_OR_RETURN(const std::string to, FirstLocked(from, upper));
    RETURN_IF_ERROR(WalkUnlocked(to));
    if (found_.empty()) return OkStatus();
    // An intent that was written meanwhile may look like a committed deletion. If it is gone again, its write has ended
    // and has cut the announced interval.
    ASSIGN_OR_RETURN(const std::string locked, FirstLocked(from, found_.back().end));
    if (locked == found_.back().end) return OkStatus();
    found_.clear();
    reached_ = from;
    return OkStatus();
  }
  std::string& reached() { return reached_; }
  const std::vector<DeletedRun>& found() const { return found_; }

 private:
  // The prefix of the first key with a lock, or `upper`.
  StatusOr<std::string> FirstLocked(std::string_view from, std::string_view upper) const {
    const auto locks = reader_.NewIterator(ColumnFamily::kLock, {std::string(from), std::string(upper)});
    locks->SeekToFirst();
    RETURN_IF_ERROR(locks->status());
    return std::string(locks->Valid() ? locks->key().substr(0, KeyPrefixBytes(locks->key())) : upper);
  }

  Status WalkUnlocked(const std::string& to) {
    while (reached_ < to) {
      const std::optional<DeletedRun> known = runs_.Next(reached_, to, ts_);
      if (!known || reached_ < known->begin) {
        ASSIGN_OR_RETURN(const bool all, WalkTo(known ? known->begin : to, known.has_value()));
        if (!all || !known) return OkStatus();
      }
      reached_ = known->end;
    }
    return OkStatus();
  }

  // False: it ends at a key that is not deleted, or was just now.
  StatusOr<bool> WalkTo(const std::string& to, bool run_follows) {
    auto it = reader_.NewIterator(ColumnFamily::kMvcc, {reached_, to});
    std::string last;  // deleted key: what its versions share
    Timestamp newest;
    std::string_view prefix;
    Timestamp ts;
    bool all = true;
    size_t count = 0;
    for (it->SeekToFirst(); it->Valid();) {
      if (!SplitVersionKey(it->key(), prefix, ts)) return DataLossError("malformed version key");
      VersionValue version;
      RETURN_IF_ERROR(DecodeVersionValue(it->key(), it->value(), version));
      all = version.tombstone && ts <= settled_;
      if (!all) break;
      newest.Forward(ts);
      last.assign(prefix);
      if (++count != Knob("mvcc.bulk_walk_keys_min")) {
        PassOlder(*it, last);
        continue;
      }
      it = BulkIteratorOf(reader_, {internal::BehindVersions(last), to, /*once=*/true});
      it->SeekToFirst();
    }
    RETURN_IF_ERROR(it->status());
    std::string reached = all ? to : std::string(prefix);
    // A new key that comes right behind the last one is to cut nothing.
    std::string end = all && run_follows ? to : last.empty() ? reached_ : internal::BehindVersions(last);
    if (reached_ < end) found_.push_back({std::move(reached_), std::move(end), newest});
    reached_ = std::move(reached);
    return all;
  }

  static void PassOlder(Iterator& it, std::string_view prefix) {
    for (int steps = 0; steps < Knob<int>("mvcc.deleted_walk_steps_max"); ++steps) {
      it.Next();
      if (!it.Valid() || !it.key().starts_with(prefix)) return;
    }
    it.Seek(internal::BehindVersions(prefix));
  }

  const Reader& reader_;
  DeletedRuns& runs_;
  const Timestamp ts_;
  const Timestamp settled_;
  std::string reached_;
  std::vector<DeletedRun> found_;
};

}  // namespace

Timestamp SettledAt(Timestamp ts) { return {ts.wall_ns > kSettledAfterNs ? ts.wall_ns - kSettledAfterNs : 0, 0}; }

StatusOr<std::string> WalkDeleted(const Reader& reader, DeletedRuns& runs, std::string_view from,
                                  std::string_view upper, Timestamp ts) {
  const uint64_t ticket = runs.Begin(from, upper);
  if (ticket == 0) return std::string(from);
  DeletedWalk walk(reader, runs, ts);
  const Status status = walk.Walk(from, upper);
  runs.End(ticket, status.ok() ? walk.found() : std::vector<DeletedRun>(), ts);
  RETURN_IF_ERROR(status);
  return std::move(walk.reached());
}

void CheckDeletedRun(const Reader& reader, const DeletedRun& run, const IteratorOptions& bounds, Timestamp ts) {
  if (Knob<bool>("engine.trusts_caches")) return;
  const auto it =
      reader.NewIterator(ColumnFamily::kMvcc, {std::max(run.begin, bounds.lower), std::min(run.end, bounds.upper)});
  for (it->SeekToFirst(); it->Valid();) {
    std::string_view prefix;
    Timestamp written;
    VersionValue version;
    if (!SplitVersionKey(it->key(), prefix, written) || !DecodeVersionValue(it->key(), it->value(), version).ok())
      return;  // corruption is no fault of the run
    ORRERY_ASSERT(written > ts || version.tombstone, "a run of deleted keys hides no row");
    written > ts ? it->Next() : it->Seek(internal::BehindVersions(prefix));
  }
}

}  // namespace orrery::storage
