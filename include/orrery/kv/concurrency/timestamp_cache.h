// TimestampCache: up to which timestamp each key of a range was read, so that no write slips below a read
// that was already answered (T6, T7). It also keeps the marks on transaction records: which can no longer be
// created, and to where a pusher moved one that does not exist yet (T16, B26, B27).
//
// Memory is bounded: reads of single keys, and of all keys with a certain beginning, as equality in an index asks for, are
// forgotten one by one (point_reads.h). Other spans and marks live in two pages
// each; when the newer is full the older is dropped and a low-water mark rises to the largest timestamp it held. Answers
// therefore err only upwards, which costs a refresh or a retry and never isolation. Not thread-safe: the replica's mutex guards it.
#pragma once

#include <string>
#include <string_view>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "orrery/base/hash.h"
#include "orrery/base/headed_key.h"
#include "orrery/base/timestamp.h"
#include "orrery/kv/api/transaction.h"
#include "orrery/kv/concurrency/admission.h"
#include "orrery/kv/concurrency/lock_handover.h"
#include "orrery/kv/concurrency/point_reads.h"

namespace orrery::kv {

// What the cache knows of a transaction whose record is absent.
struct RecordMark {
  // The record's fate if it was finished here and the record is gone: kCommitted or kAborted; else kPending.
  TxnStatus outcome = TxnStatus::kPending;
  Timestamp commit_ts;    // of kCommitted
  Timestamp low_water;    // a record whose transaction began (min_ts) at or below can no longer be created
  Timestamp pushed_to;    // it commits at or above this
  Timestamp alive_at = {};  // its gateway reported it to this leaseholder then, which counts as a heartbeat
};

// Everything a new leaseholder must honour of the old one's reads (R3, R6, B29), in short form.
struct ReadSummary {
  Timestamp keys;
  Timestamp records;
  friend bool operator==(const ReadSummary&, const ReadSummary&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, keys);
    v(2, records);
  }
};

struct TimestampCacheOptions {
  size_t keys_max = 64 * 1024;
  size_t spans_per_page_max = 4 * 1024;
  size_t records_per_page_max = 64 * 1024;
};

class TimestampCache {
 public:
  // T8, B27: `low_water` is the lease's start, or later.
  explicit TimestampCache(Timestamp low_water, TimestampCacheOptions options = {});
  ~TimestampCache();

  // Many keys are about to be added, one by one: has what is known of this one brought near.
  void Expect(std::string_view key) const { points_.Expect(Hash64(key)); }
  // T6: before the read's latches are released. Empty `txn_id`: not transactional.
  void AddRead(SpanRef span, Timestamp ts, std::string_view txn_id);
  // The latest read of any part of the span, or a later one: of single keys that of any key counts for a span.
  ReadMark GetMax(SpanRef span) const;
  // T7: the least timestamp at or above `ts` at which `txn_id` may write the key.
  Timestamp WritableAt(std::string_view key, Timestamp ts, std::string_view txn_id) const;

  // The transaction is finished: its record can never be created (again).
  void MarkFinished(std::string_view txn_id, TxnStatus outcome, Timestamp commit_ts, Timestamp min_ts);
  // A pusher moved a transaction that has no record yet: it commits at or above `to`.
  void MarkPushed(std::string_view txn_id, Timestamp to, Timestamp min_ts);
  RecordMark GetRecordMark(std::string_view txn_id) const;
  // All that the former leaseholder knew of the transaction at the end of its lease: its record may be created as
  // it might have been there, though it began before this lease.
  void AllowRecord(std::string_view txn_id, Timestamp min_ts, const UnwrittenRecord& record);
  void MarkAlive(std::string_view txn_id, Timestamp at) { alive_[txn_id] = at; }

  // A new lease, a merge, a snapshot: nothing below these may be written any more (T8). Ends what AllowRecord allowed.
  void RaiseLowWater(const ReadSummary& summary);
  // R6: the largest timestamps read or marked so far. R3: both halves of a split start from it.
  ReadSummary Summarize() const;
  // As if all keys had been read at `ts`.
  void Close(Timestamp ts) { keys_low_water_.Forward(ts); }

  // These free memory by raising the low-water marks. What is later than `ts` stays, and some of the rest may.
  void ForgetReadsUpTo(Timestamp ts);
  void ForgetMarksUpTo(Timestamp ts);
  size_t read_bytes() const;
  size_t mark_bytes() const;

 private:
  struct Mark {
    TxnStatus outcome = TxnStatus::kPending;
    Timestamp commit_ts;
    Timestamp pushed_to;
  };
  // A step function over the key space: a boundary's mark holds up to the next boundary.
  using Bound = HeadedKey<std::string>;
  using Probe = HeadedKey<std::string_view>;
  using Steps = absl::btree_map<Bound, ReadMark, HeadedLess>;

  void AddSpan(SpanRef span, const ReadMark& read);
  // Whether such beginnings are kept in `beginnings_`: only of a few lengths, as who writes a key looks for each of them.
  bool KeepsBeginnings(size_t bytes);
  Mark& MarkOf(const TxnKey& txn_id, Timestamp min_ts);
  static void MaxOverSteps(const Steps& steps, SpanRef span, ReadMark& max);

  TimestampCacheOptions options_;
  Timestamp keys_low_water_;
  Timestamp records_low_water_;
  PointReads points_;
  PointReads beginnings_;
  absl::InlinedVector<size_t, 8> beginning_lengths_;
  Steps spans_[2];  // [0] is the page being filled
  Timestamp spans_max_[2];
  size_t bound_bytes_ = 0;  // of recent spans, on average
  ByTxn<Mark> marks_[2];
  ByTxn<UnwrittenRecord> allowed_;  // until each finishes; unlike marks, these are not evicted
  ByTxn<Timestamp> alive_;
  Timestamp marks_max_[2];     // of min_ts: once those cannot be created, their marks are not needed
};

}  // namespace orrery::kv
