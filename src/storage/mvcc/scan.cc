// Scans over many keys: rows and locks.
#include <algorithm>

#include "orrery/base/assert.h"
#include "orrery/base/hash.h"
#include "orrery/base/knobs.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/storage/engine/bulk_walks.h"
#include "orrery/storage/engine/newest_entries.h"
#include "orrery/storage/mvcc/live_rows.h"
#include "orrery/storage/mvcc/scan_series.h"
#include "storage/mvcc/deleted_walk.h"
#include "storage/mvcc/internal.h"

namespace orrery::storage {
namespace {

using internal::AppendAfterVersions;
using internal::IntentView;
using Kind = IntentView::Kind;

// Walks the keys of a span in either direction and emits what is visible. One key at a time: its locks decide
// how to look at it, then its versions are walked from the newest that matters.
class Scanner final : private NewestEntries::Visitor {
 public:
  Scanner(const Reader& reader, std::string_view start, std::string_view end, Timestamp ts,
          const MvccScanOptions& options, ScanSeries* series = nullptr)
      : reader_(reader),
        start_(start),
        end_(end),
        ts_(ts),
        options_(options),
        bounds_(BoundsOf(start, end)),
        series_(series) {
    limit_ts_ = ts;
    if (options.lock_policy != LockPolicy::kInconsistent) {
      limit_ts_ = std::max(limit_ts_, options.uncertainty_limit);
    }
    uncertain_to_ = limit_ts_;
    if (options.strength != LockStrength::kNone) limit_ts_ = Timestamp::Max();
  }

  StatusOr<MvccScanResult> Run() {
    if (!end_.empty() && end_ <= start_) return MvccScanResult();
    locks_ = reader_.NewIterator(ColumnFamily::kLock, {bounds_.lower, bounds_.upper});
    locks_->SeekToFirst();
    RETURN_IF_ERROR(locks_->status());
    has_locks_ = locks_->Valid();
    // Who locks has to see the locks of deleted keys, too.
    const bool needs_locks =
        options_.strength != LockStrength::kNone && options_.lock_policy != LockPolicy::kSkipLocked;
    if (forward() && !(has_locks_ && needs_locks)) {
      newest_ = dynamic_cast<const NewestEntries*>(&reader_);
      deleted_from_ = bounds_.lower;
      settled_ = SettledAt(ts_);
    }
    if (newest_ != nullptr && !has_locks_) return RunOverNewest();
    versions_ =
        reader_.NewIterator(ColumnFamily::kMvcc, {bounds_.lower, bounds_.upper, /*once=*/forward() && is_bulk()});
    forward() ? versions_->SeekToFirst() : versions_->SeekToLast();
    if (forward() && !has_locks_) {
      RETURN_IF_ERROR(VisitUnlockedKeys());
    } else {
      RETURN_IF_ERROR(forward() ? VisitKeys() : VisitKeysBackward());
    }
    RETURN_IF_ERROR(versions_->status());
    if (!conflicts_.empty()) return LockConflictStatus(std::move(conflicts_));
    if (full_ && versions_->Valid()) RETURN_IF_ERROR(SetResume());
    return std::move(result_);
  }

 private:
  // How to look at the versions of the current key.
  struct KeyView {
    bool skip = false;                      // emit nothing
    const SequencedValue* own = nullptr;    // emit this own value
    std::optional<Timestamp> own_ts;        // emit the own provisional version there
    std::optional<Timestamp> hidden;        // a provisional version that does not count
  };

  bool forward() const { return options_.direction == ScanDirection::kForward; }

  // Forward, no lock in the span: what is known of it without the store, and what is between from the store. The
  // newest version of a key is nearly always the one that counts.
  StatusOr<MvccScanResult> RunOverNewest() {
    using Stop = NewestEntries::Stop;
    std::string at = bounds_.lower;
    while (at < bounds_.upper) {
      if (HasPassedMany()) RETURN_IF_ERROR(PassDeleted(at));
      const auto deleted = newest_->deleted_runs().Next(at, bounds_.upper, ts_);
      if (deleted && deleted->begin <= at) {
        CheckDeletedRun(reader_, *deleted, {bounds_.lower, bounds_.upper}, ts_);
        RETURN_IF_ERROR(CloseGapBefore(*deleted));
        at = GoBehind(*deleted);
        continue;
      }
      const std::string& to = deleted ? deleted->begin : bounds_.upper;
      if (at >= to) break;
      if (is_bulk() && !full_) {
        ASSIGN_OR_RETURN(at, ScanInBulk(at, to));
        if (result_.resume) break;
        continue;
      }
      NewestEntries::Walked walked = newest_->Walk(at, to, *this);
      RETURN_IF_ERROR(visited_);
      if (walked.stop == Stop::kEnd) {
        at = to;
        continue;
      }
      if (walked.stop == Stop::kUnknown) {
        versions_ = series_ != nullptr ? series_->Share({walked.next, walked.known_again}) : nullptr;
        ASSIGN_OR_RETURN(at, versions_ ? ScanUncached(walked.known_again) : LearnGap(walked.next, walked.known_again));
        if (result_.resume) break;
        continue;
      }
      at = std::move(walked.next);
      if (HasPassedMany()) continue;
      user_key_.clear();
      if (!AppendUserKey(user_key_, at)) return DataLossError("malformed version key");
      if (full_) {
        result_.resume.emplace(std::move(user_key_), std::string(end_));
        break;
      }
      // Its newest version is not for this reader.
      EndDeletedRow();
      ASSIGN_OR_RETURN(const auto value, MvccGet(reader_, user_key_, ts_, options_));
      if (value) Emit(value->value);
      AppendAfterVersions(at);
    }
    return std::move(result_);
  }

  // A key that is deleted for this reader, and for nearly all others.
  void NoteDeleted(std::string_view prefix, Timestamp ts) {
    if (newest_ == nullptr) return;
    if (ts > settled_) return EndDeletedRow();
    if (deleted_from_.empty()) deleted_from_ = prefix;
    ++deleted_count_;
  }
  void EndDeletedRow() {
    deleted_from_.clear();
    deleted_count_ = 0;
  }
  bool is_bulk() const { return options_.rows_max > Knob("mvcc.cached_page_rows_max"); }
  bool HasPassedMany() const { return deleted_count_ >= Knob<int>("mvcc.deleted_run_min") && notes_deleted_; }

  // Goes on from `at` to where the present row of deleted keys ends, so that the next scan need not walk over them.
  Status PassDeleted(std::string& at) {
    ASSIGN_OR_RETURN(std::string end, WalkDeleted(reader_, newest_->deleted_runs(), deleted_from_, bounds_.upper, ts_));
    notes_deleted_ = end > at;
    if (!notes_deleted_) return OkStatus();
    at = std::move(end);
    deleted_from_ = at;
    deleted_count_ = 0;
    return OkStatus();
  }

  // The blocks of a large deletion leave runs with empty gaps between them. Recording a gap merges its neighbours.
  Status CloseGapBefore(const DeletedRun& run) {
    const bool is_gap = has_passed_run_ && deleted_count_ == 0 && !deleted_from_.empty() && deleted_from_ < run.begin;
    if (!is_gap) return OkStatus();
    return WalkDeleted(reader_, newest_->deleted_runs(), deleted_from_, std::min(run.end, bounds_.upper), ts_).status();
  }

  std::string GoBehind(const DeletedRun& run) {
    has_passed_run_ = true;
    if (deleted_count_ == 0) deleted_from_ = run.end;
    return run.end;
  }

  // NewestEntries::Visitor. False: the limit is reached, the version is too new, or `visited_` says what is wrong.
  bool Visit(std::string_view key, std::string_view value) override {
    if (full_ || HasPassedMany()) return false;
    std::string_view prefix;
    Timestamp ts;
    if (!SplitVersionKey(key, prefix, ts)) {
      visited_ = DataLossError("malformed version key");
      return false;
    }
    if (ts > ts_) return false;
    VersionValue version;
    visited_ = DecodeVersionValue(key, value, version);
    if (!visited_.ok()) return false;
    if (version.tombstone) {
      NoteDeleted(prefix, ts);
      return true;
    }
    user_key_.clear();
    if (!AppendUserKey(user_key_, prefix)) {
      visited_ = DataLossError("malformed version key");
      return false;
    }
    Emit(version.payload);
    return true;
  }

  // Scans [lower, upper) in the store and teaches what it finds. Returns how far it came; sets `resume` if the limit was
  // reached before the end.
  StatusOr<std::string> LearnGap(std::string_view lower, std::string_view upper) {
    const bool follows_known = !result_.rows.empty();
    const uint64_t ticket = newest_->BeginLearning(lower, upper);
    learns_ = !full_;
    learnt_.Clear();
    versions_ = reader_.NewIterator(ColumnFamily::kMvcc, {std::string(lower), std::string(upper)});
    versions_->SeekToFirst();
    Status status = VisitUnlockedKeys();
    if (status.ok()) status = versions_->status();
    if (status.ok() && versions_->Valid() && full_) status = SetResume();
    if (status.ok() && full_ && follows_known) status = LearnAhead();
    std::string_view known_to = upper;
    if (status.ok() && versions_->Valid()) {
      known_to = versions_->key().substr(0, versions_->key().size() - kVersionSuffixBytes);
    }
    newest_->EndLearning(ticket, known_to, status.ok() && learns_ ? &learnt_ : nullptr);
    learns_ = false;
    RETURN_IF_ERROR(status);
    return std::string(known_to);
  }

  // A bulk iterator is slow to start, so a scan that is interrupted gets only one.
  StatusOr<std::string> ScanInBulk(const std::string& lower, const std::string& upper) {
    const IteratorOptions bounds{lower, upper, /*once=*/true};
    constexpr uint64_t kReservedBytesMax = uint64_t{2} << 20;
    if (options_.bytes_max <= kReservedBytesMax) result_.rows.Reserve(options_.bytes_max + options_.bytes_max / 8);
    versions_ = versions_ ? reader_.NewIterator(ColumnFamily::kMvcc, bounds) : BulkIteratorOf(reader_, bounds);
    return ScanUncached(upper);
  }

  // As LearnGap, but with `versions_`, which ends at `upper`, and without filling the cache.
  StatusOr<std::string> ScanUncached(const std::string& upper) {
    versions_->SeekToFirst();
    RETURN_IF_ERROR(VisitUnlockedKeys());
    RETURN_IF_ERROR(versions_->status());
    if (!versions_->Valid()) return upper;
    if (full_) RETURN_IF_ERROR(SetResume());
    return std::string(versions_->key().substr(0, versions_->key().size() - kVersionSuffixBytes));
  }

  Status LearnAhead() {
    for (size_t i = 0; i < Knob("mvcc.cached_ahead_of_scan") && learns_ &&
                       learnt_.count() < Knob("mvcc.cached_by_scan_max") && versions_->Valid();
         ++i) {
      std::string_view prefix;
      Timestamp ts;
      if (!SplitVersionKey(versions_->key(), prefix, ts)) return DataLossError("malformed version key");
      Learn(prefix.size());
      prefix_.assign(prefix);
      Leave();
    }
    return versions_->status();
  }

  Status VisitUnlockedKeys() {
    while (versions_->Valid() && !full_ && !HasPassedMany()) {
      const uint64_t rows = result_.rows.count();
      RETURN_IF_ERROR(VisitUnlockedKey());
      if (!learns_ && !full_ && result_.rows.count() > rows) RETURN_IF_ERROR(EmitLiveRows());
    }
    return OkStatus();
  }

  Status EmitLiveRows() {
    const LiveRowLimits rest{ts_, options_.rows_max == 0 ? UINT64_MAX : options_.rows_max - result_.rows.count(),
                             options_.bytes_max == 0 ? UINT64_MAX : options_.bytes_max - emitted_bytes_};
    ASSIGN_OR_RETURN(const LiveRowCounts copied, CopyLiveRows(*versions_, rest, result_.rows));
    emitted_bytes_ += copied.bytes;
    full_ = copied.rows >= rest.rows || copied.bytes >= rest.bytes;
    return OkStatus();
  }

  Status VisitKeys() {
    while (versions_->Valid() && !full_) {
      if (newest_ != nullptr) {
        ASSIGN_OR_RETURN(const bool moved, PassDeletedHere());
        if (moved) continue;
      }
      RETURN_IF_ERROR(VisitKey());
    }
    return OkStatus();
  }

  // Skips the known runs of deleted keys, and notes those that it has had to walk over.
  Status VisitKeysBackward() {
    const auto* const known = dynamic_cast<const NewestEntries*>(&reader_);
    if (known == nullptr || (has_locks_ && options_.strength != LockStrength::kNone)) return VisitKeys();
    DeletedRuns& runs = known->deleted_runs();
    std::string low, high;  // of the present stretch of keys without a row
    int count = 0;
    const auto end_stretch = [&] {
      return std::exchange(count, 0) > Knob<int>("mvcc.deleted_run_min")
                 ? WalkDeleted(reader_, runs, low, high, ts_).status()
                 : OkStatus();
    };
    while (versions_->Valid() && !full_) {
      const uint64_t rows = result_.rows.count();
      RETURN_IF_ERROR(VisitKey());
      if (result_.rows.count() > rows) {
        RETURN_IF_ERROR(end_stretch());
        continue;
      }
      low = prefix_;
      if (count++ == 0) high = internal::BehindVersions(prefix_);
      if (count % Knob<int>("mvcc.scan_steps_max") != 0) continue;
      const std::optional<DeletedRun> run = runs.Next(low, internal::BehindVersions(low), ts_);
      if (run && run->begin < low) versions_->SeekForPrev(run->begin);
    }
    return end_stretch();
  }

  // Whether there were deleted keys to be passed at once where `versions_` stands.
  StatusOr<bool> PassDeletedHere() {
    std::string_view prefix;
    Timestamp ts;
    if (!SplitVersionKey(versions_->key(), prefix, ts)) return DataLossError("malformed version key");
    if (HasPassedMany()) {
      std::string at(prefix);
      RETURN_IF_ERROR(PassDeleted(at));
      if (at > prefix) {
        versions_->Seek(at);
        return true;
      }
    }
    if (!has_looked_ahead_ || (deleted_ahead_ && deleted_ahead_->end <= prefix)) {
      deleted_ahead_ = newest_->deleted_runs().Next(prefix, bounds_.upper, ts_);
      has_looked_ahead_ = true;
    }
    if (!deleted_ahead_ || prefix < deleted_ahead_->begin) return false;
    CheckDeletedRun(reader_, *deleted_ahead_, {bounds_.lower, bounds_.upper}, ts_);
    versions_->Seek(GoBehind(*deleted_ahead_));
    return true;
  }

  void Learn(size_t prefix_bytes) {
    if (learnt_.count() < Knob("mvcc.cached_by_scan_max"))
      return learnt_.Append(versions_->key(), prefix_bytes, versions_->value());
    learns_ = false;
    learnt_.Clear();
  }

  // The common case on its own: forward, no lock in the span, the key's newest version counts.
  Status VisitUnlockedKey() {
    const std::string_view key = versions_->key();
    std::string_view prefix;
    Timestamp ts;
    if (!SplitVersionKey(key, prefix, ts)) return DataLossError("malformed version key");
    if (learns_) Learn(prefix.size());
    if (ts > ts_) return VisitKey();
    VersionValue version;
    RETURN_IF_ERROR(DecodeVersionValue(key, versions_->value(), version));
    prefix_.assign(prefix);
    if (version.tombstone) {
      NoteDeleted(prefix_, ts);
    } else {
      user_key_.clear();
      if (!AppendUserKey(user_key_, prefix_)) return DataLossError("malformed version key");
      Emit(version.payload);
    }
    // A prefix ends with its terminator: what begins with it belongs to it.
    for (int steps = 0; steps < Knob<int>("mvcc.scan_steps_max"); ++steps) {
      versions_->Next();
      if (!versions_->Valid() || !versions_->key().starts_with(prefix_)) return OkStatus();
    }
    Leave();
    return OkStatus();
  }

  Status VisitKey() {
    std::string_view prefix;
    Timestamp ts;
    if (!SplitVersionKey(versions_->key(), prefix, ts)) return DataLossError("malformed version key");
    prefix_.assign(prefix);
    user_key_.clear();
    if (!AppendUserKey(user_key_, prefix_)) return DataLossError("malformed version key");
    KeyView view;
    if (has_locks_) RETURN_IF_ERROR(ViewLocks(view));
    if (view.own != nullptr && !view.own->tombstone) Emit(view.own->value);
    if (view.skip || view.own != nullptr) {
      Leave();
      return OkStatus();
    }
    return forward() || view.own_ts ? VisitVersions(view) : VisitVersionsBackward(view);
  }

  // Positions the iterator at the key's locks. False if it has none. A seek steps over all removed locks on its way, so
  // it is not repeated until the scan has passed the lock that it found.
  bool SeekLocks() {
    if (forward()) {
      if (locks_->Valid() && locks_->key() < prefix_) locks_->Seek(prefix_);
      return true;
    }
    if (!lock_below_ || (*lock_below_ > prefix_ && !lock_below_->starts_with(prefix_))) {
      locks_->SeekForPrev(ordered::PrefixEnd(prefix_));
      lock_below_ = locks_->Valid() ? locks_->key() : "";
    }
    if (*lock_below_ < prefix_) return false;
    locks_->Seek(prefix_);
    return true;
  }

  Status ViewLocks(KeyView& view) {
    has_intent_ = false;
    if (!SeekLocks()) return locks_->status();
    LockStrength strength;
    std::string lock_user_key;
    std::string txn_id;
    while (locks_->Valid() && locks_->key().starts_with(prefix_)) {
      if (!DecodeLockKey(locks_->key(), lock_user_key, strength, txn_id)) {
        return DataLossError("malformed lock key");
      }
      LockRecord record;
      RETURN_IF_ERROR(DecodeLockRecord(locks_->key(), locks_->value(), record));
      strength = StrengthOf(strength, record);
      if (IsIntent(strength)) {
        intent_ = std::move(record);
        RETURN_IF_ERROR(ViewIntentInto(view, strength));
      } else if (!internal::IsOwn(options_.txn, record) && Conflicts(strength, options_.strength)) {
        AddConflict(view, record, strength);
      }
      locks_->Next();
    }
    return locks_->status();
  }

  Status ViewIntentInto(KeyView& view, LockStrength strength) {
    ASSIGN_OR_RETURN(const IntentView seen, internal::ViewIntent(intent_, ts_, options_));
    switch (seen.kind) {
      case Kind::kOwnProvisional: view.own_ts = intent_.txn.write_ts; return OkStatus();
      case Kind::kOwnHistory: view.own = seen.history; return OkStatus();
      case Kind::kOwnHidden: view.hidden = intent_.txn.write_ts; return OkStatus();
      case Kind::kForeignAbove:
      case Kind::kForeignBelow: break;
    }
    view.hidden = intent_.txn.write_ts;
    const bool in_the_way = seen.kind == Kind::kForeignBelow || Conflicts(strength, options_.strength);
    if (options_.lock_policy == LockPolicy::kInconsistent) {
      result_.intents.push_back(internal::ConflictOf(user_key_, intent_, LockStrength::kIntent));
    } else if (in_the_way) {
      AddConflict(view, intent_, strength);
    } else if (intent_.txn.write_ts <= uncertain_to_) {
      ASSIGN_OR_RETURN(const bool uncertain, internal::IsUncertainIntent(reader_, prefix_, intent_, options_));
      if (uncertain) {
        return UncertaintyStatus(user_key_, intent_.txn.write_ts,
                                 internal::ConflictOf(user_key_, intent_, LockStrength::kIntent));
      }
    }
    return OkStatus();
  }

  void AddConflict(KeyView& view, const LockRecord& record, LockStrength strength) {
    view.skip = true;
    // An intent that FOR KEY SHARE goes with does not lock the row: what its value is must be known first.
    const bool locked = options_.strength == LockStrength::kNone || Conflicts(strength, options_.strength);
    if (options_.lock_policy == LockPolicy::kSkipLocked && locked) return;
    if (options_.lock_policy == LockPolicy::kInconsistent) return;
    conflicts_.push_back(internal::ConflictOf(user_key_, record, strength));
    if (conflicts_.size() >= kConflictsMax) full_ = true;
  }

  // The version's timestamp, if the iterator still stands on the current key.
  bool OnKey(Timestamp& ts) const {
    if (!versions_->Valid()) return false;
    std::string_view prefix;
    return SplitVersionKey(versions_->key(), prefix, ts) && prefix == prefix_;
  }

  // A version above ts_ and at or below the limit was met: OK if it does not matter, nor any other such.
  Status CheckNewer(const KeyView& view, Timestamp ts) const {
    if (options_.strength != LockStrength::kNone) return WriteTooOldStatus(user_key_, ts.Next());
    ASSIGN_OR_RETURN(const bool uncertain,
                     internal::HasUncertainVersion(reader_, prefix_, ts_, options_, view.hidden));
    return uncertain ? UncertaintyStatus(user_key_, ts) : OkStatus();
  }

  void SeekVersion(Timestamp ts) {
    target_.assign(prefix_);
    AppendVersionSuffix(target_, ts);
    versions_->Seek(target_);
  }

  // Newest to oldest; leaves the iterator on the next key.
  Status VisitVersions(const KeyView& view) {
    Timestamp limit = view.own_ts.value_or(limit_ts_);
    const Timestamp read_ts = view.own_ts.value_or(ts_);
    if (!forward()) SeekVersion(limit);
    Timestamp ts;
    for (int steps = 0; OnKey(ts); ++steps) {
      if (ts <= limit && !(view.hidden && ts == *view.hidden)) {
        if (ts <= read_ts) {
          RETURN_IF_ERROR(EmitVersion(versions_->key(), versions_->value()));
          break;
        }
        RETURN_IF_ERROR(CheckNewer(view, ts));
        limit = read_ts;
      }
      if (ts > limit && steps >= Knob<int>("mvcc.scan_steps_max")) {
        SeekVersion(limit);
      } else {
        versions_->Next();
      }
    }
    Leave();
    return OkStatus();
  }

  // Oldest to newest, so that the common key of one version needs no seek.
  Status VisitVersionsBackward(const KeyView& view) {
    Timestamp ts;
    bool found = false;
    for (int steps = 0; OnKey(ts) && ts <= limit_ts_; ++steps) {
      if (steps >= Knob<int>("mvcc.scan_steps_max")) return VisitVersions(view);
      if (!(view.hidden && ts == *view.hidden)) {
        if (ts > ts_) {
          RETURN_IF_ERROR(CheckNewer(view, ts));
          break;
        }
        candidate_key_.assign(versions_->key());
        candidate_.assign(versions_->value());
        found = true;
      }
      versions_->Prev();
    }
    if (found) RETURN_IF_ERROR(EmitVersion(candidate_key_, candidate_));
    Leave();
    return OkStatus();
  }

  Status EmitVersion(std::string_view version_key, std::string_view bytes) {
    VersionValue version;
    RETURN_IF_ERROR(DecodeVersionValue(version_key, bytes, version));
    std::string_view prefix;
    Timestamp ts;
    if (!version.tombstone) {
      Emit(version.payload);
    } else if (newest_ != nullptr && SplitVersionKey(version_key, prefix, ts)) {
      NoteDeleted(prefix, ts);
    }
    return OkStatus();
  }

  void Emit(std::string_view value) {
    if (newest_ != nullptr) EndDeletedRow();
    result_.rows.Append(user_key_, value);
    emitted_bytes_ += user_key_.size() + value.size();
    if (options_.rows_max != 0 && result_.rows.count() >= options_.rows_max) full_ = true;
    if (options_.bytes_max != 0 && emitted_bytes_ >= options_.bytes_max) full_ = true;
  }

  // To the next key in scan order.
  void Leave() {
    Timestamp ts;
    for (int steps = 0; OnKey(ts); ++steps) {
      if (!forward()) {
        versions_->SeekForPrev(prefix_);
      } else if (steps < Knob<int>("mvcc.scan_steps_max")) {
        versions_->Next();
      } else {
        target_.assign(prefix_);
        AppendAfterVersions(target_);
        versions_->Seek(target_);
      }
    }
  }

  Status SetResume() {
    std::string next;
    Timestamp ts;
    if (!DecodeVersionKey(versions_->key(), next, ts)) return DataLossError("malformed version key");
    if (forward()) {
      result_.resume.emplace(std::move(next), std::string(end_));
    } else {
      result_.resume.emplace(std::string(start_), std::move(next) + '\0');
    }
    return OkStatus();
  }

  const Reader& reader_;
  const std::string_view start_;
  const std::string_view end_;
  const Timestamp ts_;
  const MvccScanOptions& options_;
  const EngineBounds bounds_;
  ScanSeries* const series_;  // may be null
  Timestamp uncertain_to_;  // intents above ts_ up to here may be of the past
  Timestamp limit_ts_;  // versions above ts_ up to here are errors, above here they do not matter

  std::unique_ptr<Iterator> versions_;
  std::unique_ptr<Iterator> locks_;
  std::optional<std::string> lock_below_;  // going backward: the next lock's key, or empty
  bool has_locks_ = false;   // the span holds any lock
  bool has_intent_ = false;
  LockRecord intent_;        // of the current key; KeyView::own points into it
  std::string prefix_;       // of the current key
  std::string user_key_;
  std::string target_;
  std::string candidate_key_;
  std::string candidate_;
  Status visited_;           // by Visit
  // Of a forward scan; what is not known to be there, and stretches of deleted keys.
  const NewestEntries* newest_ = nullptr;  // null: another reader, or another scan
  Timestamp settled_;
  std::string deleted_from_;  // where the present row of deleted keys begins, with nothing between them
  int deleted_count_ = 0;     // of them, those that were walked over here; those of known stretches are not
  bool notes_deleted_ = true;
  bool has_passed_run_ = false;
  std::optional<DeletedRun> deleted_ahead_;  // where the span has locks: the next known one
  bool has_looked_ahead_ = false;
  bool learns_ = false;
  EntryRun learnt_;
  bool full_ = false;
  uint64_t emitted_bytes_ = 0;
  std::vector<LockConflict> conflicts_;
  MvccScanResult result_;
};

}  // namespace

StatusOr<MvccScanResult> MvccScan(const Reader& reader, std::string_view start, std::string_view end,
                                  Timestamp ts, const MvccScanOptions& options) {
  return Scanner(reader, start, end, ts, options).Run();
}

StatusOr<MvccScanResult> ScanSeries::Scan(std::string_view start, std::string_view end, Timestamp ts,
                                          const MvccScanOptions& options) {
  return Scanner(reader_, start, end, ts, options, this).Run();
}

StatusOr<std::vector<LockConflict>> MvccScanLocks(const Reader& reader, std::string_view start,
                                                  std::string_view end, size_t limit) {
  std::vector<LockConflict> locks;
  const EngineBounds bounds = BoundsOf(start, end);
  const auto it = reader.NewIterator(ColumnFamily::kLock, {bounds.lower, bounds.upper});
  std::string user_key;
  std::string txn_id;
  LockStrength strength;
  constexpr size_t kSampleBytesMax = size_t{4} << 20;  // a limit asks for a sample, which large locks end early
  size_t bytes = 0;
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    if (limit != 0 && (locks.size() >= limit || bytes >= kSampleBytesMax)) break;
    bytes += it->key().size() + it->value().size();
    LockRecord record;
    if (!DecodeLockKey(it->key(), user_key, strength, txn_id)) return DataLossError("malformed lock key");
    RETURN_IF_ERROR(DecodeLockRecord(it->key(), it->value(), record));
    locks.push_back(internal::ConflictOf(user_key, record, strength));
  }
  RETURN_IF_ERROR(it->status());
  return locks;
}

}  // namespace orrery::storage
