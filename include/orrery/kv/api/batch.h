// BatchRequest and BatchResponse: all that a client can ask of a range. A batch addresses one range; the
// sender (kv/client) splits what crosses borders. Requests of a batch run in order, atomically; the response
// has one entry a request, or an error and then no effect (except replicated locks and what `Ambiguous` says).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "orrery/kv/api/commands.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/api/transaction.h"

namespace orrery::kv {

enum class WaitPolicy : uint8_t {
  kBlock = 0,
  kError = 1,          // NOWAIT
  kSkip = 2,           // SKIP LOCKED
  kReadCommitted = 3,  // reads outside transactions: what is committed below locks, whatever becomes of these
};

// Which replicas may serve a plain read. Those that rely on a closed timestamp do so only at a given timestamp outside
// a transaction (docs/design/zones.md).
enum class ReadFrom : uint8_t {
  kLeaseholder = 0,  // or the holder of a follower read lease
  kNearest = 1,     // a nearer one whose closed timestamp allows it, or else the leaseholder
  kClosedOnly = 2,  // any whose closed timestamp allows it; it never waits for a leaseholder
  kStandingLease = 3,  // only the holder of a standing lease in the sender's region (docs/design/regions.md)
};

struct BatchHeader {
  RangeId range;                   // filled in by the sender
  RangeGeneration generation;      // R1: of the descriptor it was routed by
  Timestamp ts;                    // non-transactional: read/write timestamp; zero lets the leaseholder choose
  std::optional<Transaction> txn;
  WaitPolicy wait = WaitPolicy::kBlock;
  uint64_t max_keys = 0;           // 0: no limit. Over all scans of the batch; the rest is in resume spans
  uint64_t max_bytes = 0;          // 0: the server's own limit
  Timestamp now;                   // sender's HLC reading, to carry causality (T3)
  NodeId gateway;
  uint8_t can_forward_read = 0;  // 1: the transaction has read nothing yet, so the leaseholder may move its
                                 // read timestamp up and go on where it would answer TxnRetryError
  uint8_t may_borrow = 0;        // 1: the gateway has a replica of the range and would answer such reads itself
  uint64_t lock_timeout_ns = 0;  // how long to wait for any one lock before LockConflictError; 0: no limit
  ReadFrom read_from = ReadFrom::kLeaseholder;
  bool writes_global_tables = false;  // not sent: the transaction does, so no standing lease may serve it (T47)
  template <class V>
  void Visit(V& v) {
    v(1, range);
    v(2, generation);
    v(3, ts);
    v(4, txn);
    v(5, wait);
    v(6, max_keys);
    v(7, max_bytes);
    v(8, now);
    v(9, gateway);
    v(10, can_forward_read);
    v(11, may_borrow);
    v(12, lock_timeout_ns);
    v(13, read_from);
  }
};
struct BatchRequest {
  BatchHeader header;
  std::vector<Request> requests;
  template <class V> void Visit(V& v) { v(1, header); v(2, requests); }
};

// What a replica may answer in the leaseholder's place: reads by key outside transactions, at timestamps up to `read_max`,
// once it has applied its range up to `applied`, for `duration` from when it asked; and until it is recalled.
struct ReadLoan {
  LeaseSequence lease;
  RaftIndex applied;
  Timestamp read_max;
  uint64_t duration_ns = 0;
  // A standing lease covers all plain reads of the range with this descriptor, except for the keys being written.
  RangeGeneration generation{};
  std::vector<Span> excluded{};
  bool is_standing() const { return bool(generation); }
  template <class V>
  void Visit(V& v) {
    v(1, lease);
    v(2, applied);
    v(3, read_max);
    v(4, duration_ns);
    v(5, generation);
    v(6, excluded);
  }
};

struct BatchResponse {
  std::optional<KvError> error;
  std::vector<Response> responses;
  std::optional<Transaction> txn;  // updated: pushed write timestamp, new read timestamp after a refresh
  Timestamp ts;                    // at which a non-transactional batch read or wrote
  Timestamp now;                   // server's HLC reading (T3)
  std::vector<RangeDescriptor> descriptors;  // fresher than the request's generation, for the range cache
  std::optional<ReadLoan> loan;              // to the gateway that may borrow
  template <class V> void Visit(V& v) {
    v(1, error); v(2, responses); v(3, txn); v(4, ts); v(5, now); v(6, descriptors); v(7, loan);
  }
};

// Reads by key, without locks or transaction, now: what a leaseholder answers at once, and may lend.
bool IsPlainRead(const BatchRequest& request);
// Whether the batch only reads or refreshes rows, and locks none: what a standing lease can serve.
bool IsUnlockedRead(const BatchRequest& request);
// The span a request touches: where it is routed and latched.
Span SpanOf(const Request& request, const BatchHeader& header);
// Whether any of its requests needs a proposal.
bool HasWrites(const BatchRequest& batch);
std::string DebugString(const BatchRequest& request);

}  // namespace orrery::kv
