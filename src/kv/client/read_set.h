// ReadSet records what a transaction has read.
//
// Invariants:
// * Above READ COMMITTED, spans() covers every key whose value or absence the client has seen and that no lock keeps
//   as it is (T12, B46). It may cover more.
// * WasReadBefore is true only of keys that were read without a lock at exactly the present read timestamp.
//
// Pure, and not thread-safe.
#pragma once

#include <span>
#include <vector>

#include "kv/client/span_set.h"
#include "orrery/kv/api/batch.h"

namespace orrery::kv {

class ReadSet {
 public:
  explicit ReadSet(size_t bytes_max) : to_refresh_(bytes_max), kept_(bytes_max), plain_(bytes_max) {}

  // Returns whether any of the requests reads. Those without a response count as read in full. `header` has the
  // transaction as it is after them.
  bool Note(const BatchHeader& header, IsolationLevel isolation, std::span<const Request> requests,
            std::span<const Response> responses);
  // T11: whether all of this is read for the second time. Nothing was uncertain at the first, so what is new there has
  // come since the reader began, whatever the clocks say. A follower may have served the first read (read_loans.md),
  // so that the leaseholder's clock was not observed.
  bool WasReadBefore(const Transaction& txn, std::span<const Request> requests);
  // What a refresh must check.
  const std::vector<Span>& spans() { return to_refresh_.Normalised(); }
  // No rollback to a savepoint can release the locks taken so far.
  void NoteLocksFinal() { kept_.Clear(); }
  // T30: the later locks may be gone, so what they have protected must be refreshed.
  void NoteLocksReleased() {
    for (const Span& span : kept_.Normalised()) to_refresh_.Add(span.start, span.end);
    kept_.Clear();
  }
  void Clear() {
    to_refresh_.Clear();
    kept_.Clear();
    plain_.Clear();
  }

 private:
  SpanSet to_refresh_;
  SpanSet kept_;   // read under SERIALIZABLE, and protected by a lock instead of a refresh
  SpanSet plain_;  // read without locks at plain_ts_; not under SERIALIZABLE
  Timestamp plain_ts_;
};

}  // namespace orrery::kv
