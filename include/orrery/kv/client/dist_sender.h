// DistSender: takes a batch to the ranges it concerns. It looks them up, splits the batch at their borders,
// asks the leaseholders (a range led by this node: a function call), follows redirects, tries other replicas,
// and puts the answers together. Thread-safe.
//
// What is sent twice: reads, and all that is idempotent (T19): writes of a transaction (by transaction, epoch,
// sequence), refreshes, pushes, resolutions, heartbeats, aborts. Anything else that may have been executed ends
// as Ambiguous (T18), above all a commit: its coordinator finds out.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/kv/api/sender.h"
#include "orrery/kv/client/global_spans.h"
#include "orrery/kv/client/range_cache.h"
#include "orrery/kv/hlc/hybrid_clock.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

// The way to another node's Sender. Errors of the way itself: Unavailable if certainly not executed, else
// Ambiguous, DeadlineExceeded or Cancelled, in `error` as OtherError. Thread-safe.
class NodeSender {
 public:
  virtual ~NodeSender() = default;
  virtual BatchResponse SendTo(const runtime::Context& context, NodeId node, const BatchRequest& request) = 0;
};
// Over Method::kKvBatch of the context's transport; keeps `clock` above what the others say (T3).
std::unique_ptr<NodeSender> NewTransportNodeSender(HybridClock& clock);
// The other end: decodes, checks the clock (T2), asks `local`, encodes. For the handler of Method::kKvBatch.
StatusOr<std::string> ServeKvBatch(Sender& local, HybridClock& clock, const runtime::Context& context,
                                   std::string_view request);

// A node that nobody has heard of for so long is not asked any more: it would not answer. More than a process under load
// stands still, less than its ranges take to elect somebody else.
constexpr Duration kSilenceMax = 1300ms;

// SQLSTATE of a request to a range that nobody leads: certainly without effect, and worth another try.
constexpr std::string_view kNoLeaseholderState = "57P03";

struct DistSenderOptions {
  NodeId node;                          // this one
  Duration backoff_min = 2ms;           // after every replica of a range was asked in vain
  Duration backoff_max = 250ms;
  Duration attempt_timeout = 10s;       // of one remote call
  Duration give_up_after = 60s;         // of a range without a leaseholder: Unavailable (R15)
  // The same of a range that has had no majority for so long: it is tried for a moment only, as there is nobody who
  // could lead it. More than a node needs that was killed and started again at once.
  Duration without_majority_max = 5s;
  Duration give_up_without_majority_after = 1s;
  uint64_t meta_prefetch = 16;                    // descriptors read in one look-up
  size_t lent_rows_bytes_max = 32 << 20;          // of rows of ranges that this node has no replica of (read_loans.md)
  bool joint_entries = false;                     // StoreOptions': commits go whole to the node that leads their ranges
  PlantedBug planted = PlantedBug::kNone;         // of the whole client (planted_bug.h)
  std::function<int64_t(NodeId)> closeness = {};  // Locality::Closeness to this node; null: all are alike
  std::function<bool(NodeId)> is_distant = {};    // Locality::IsDistantFrom this node; null: none is
};

// Plain reads by key of ranges that other nodes lead, in batches (docs/design/read_loans.md).
struct ReadCounts {
  uint64_t lent = 0;   // answered on this node
  uint64_t asked = 0;  // for which a client has waited for another node
};

class LentRows;
class RemoteCalls;

class DistSender : public Sender {
 public:
  // Collaborators outlive it. `first_range`: range 1 as gossip knows it. `silence`: for how long nobody has heard of a
  // node, zero if it is not known; null: of none. `version`: what other nodes understand; null: all that this one does.
  // `quorum_silence`: for how long nobody has heard of a majority of a range's voters; null: it is there.
  DistSender(DistSenderOptions options, HybridClock& clock, NodeSender& remote,
             std::function<std::optional<RangeDescriptor>()> first_range, std::function<Duration(NodeId)> silence = {},
             const ClusterVersion* version = nullptr,
             std::function<Duration(const RangeDescriptor&)> quorum_silence = {});
  ~DistSender() override;
  // This node's store. Before the first request.
  void SetLocal(Sender& local) { local_ = &local; }

  BatchResponse Send(const runtime::Context& context, const BatchRequest& request) override;
  // The same without a copy: the header's range and generation are filled in on the way. A batch that must
  // stay in one piece and is more than one range's is answered with RangeKeyMismatchError and not executed, unless the
  // node that leads all of them can commit it at once there (Sender::CommitTogether). What the cluster's version does not
  // have yet is replaced in the request by the nearest that it has.
  enum class Pieces : uint8_t { kMany, kOne };
  BatchResponse Route(const runtime::Context& context, BatchRequest& request, Pieces pieces);

  StatusOr<RangeLocation> Locate(const runtime::Context& context, std::string_view key);
  // The ranges that overlap the span, in key order, read from the meta range and not from the cache.
  StatusOr<std::vector<RangeDescriptor>> ListRanges(const runtime::Context& context, const Span& span);
  RangeCache& cache() { return cache_; }

  // What this node's store has heard: the range's lease is the node's. Whoever waits for it goes on at once.
  void TellLease(const RangeDescriptor& range, NodeId holder);
  // Reads of ranges that are lent to this node, `read` among them, go on here for another while if their leaseholder
  // agrees. `due` is called, by whoever reads, when it is time for that, and must not wait.
  void Borrow(const runtime::Context& context, BatchRequest& read);
  void OnLoanDue(std::function<void(BatchRequest)> due) { on_loan_due_ = std::move(due); }
  GlobalSpans& global_spans() { return global_spans_; }
  // Renews the standing leases of this node's replicas until the context ends.
  Status RenewStandingLeases(const runtime::Context& context);
  // A leaseholder takes back what it has lent of the range to this node.
  void GiveBack(RangeId range, MonoTime now);
  size_t lent_bytes() const;  // of rows without a replica here
  ReadCounts read_counts() const { return {reads_lent_, reads_asked_}; }
  // Commits whose writes and record have left together (docs/design/commits.md, "Parallel commit").
  void NoteStaged() { commits_staged_.fetch_add(1, std::memory_order_relaxed); }
  uint64_t commits_staged() const { return commits_staged_; }

  // Ends calls that nobody will answer. To be called every RemoteCalls::kReviewInterval.
  void ReviewCalls();

  using Sender::CommitTogether;
  using Sender::ReadLent;

 private:
  struct Fetch;
  struct Piece;
  struct Target;
  struct Effort;

  std::optional<RangeLocation> LocateAll(const runtime::Context& context, const BatchRequest& request, Status& error);
  BatchResponse SendToRange(const runtime::Context& context, BatchRequest& request, const RangeLocation& location,
                            Effort& effort);
  // dist_sender_loans.cc. Whether the batch, a plain read, was answered under a loan. Else its header says to whom the
  // leaseholder may lend, and it may be asked for others, too, as long as `fetch` lives.
  bool ReadLent(const runtime::Context& context, BatchRequest& request, const RangeDescriptor& range,
                BatchResponse& response, Fetch& fetch);
  bool ReadKept(const runtime::Context& context, const BatchRequest& request, BatchResponse& response, Fetch& fetch);
  Borrower BorrowerOf(const RangeDescriptor& range) const;
  // dist_sender_standing.cc. Nothing if the leaseholder must be asked.
  std::optional<BatchResponse> ReadStanding(const runtime::Context& context, BatchRequest& request,
                                            const RangeLocation& location);
  void RenewStandingLease(const runtime::Context& context, std::string key);
  // dist_sender_followers.cc. Nothing if the leaseholder must be asked.
  std::optional<BatchResponse> ReadFromNearest(const runtime::Context& context, BatchRequest& request,
                                               const RangeLocation& location);
  BatchResponse ReadMetaRecords(const runtime::Context& context, BatchRequest& request);
  bool NextTarget(const BatchResponse& response, Target& target, Effort& effort, bool retry_safe);
  BatchResponse Ask(const runtime::Context& context, NodeId node, const BatchRequest& request);
  // `range`: the one without a leaseholder, if that is why.
  Status BackOff(const runtime::Context& context, Effort& effort, const RangeDescriptor* range = nullptr);
  Status WhyNoLeaseholder(const Effort& effort, const RangeDescriptor* range, MonoTime now) const;
  BatchResponse RouteWithEffort(const runtime::Context& context, BatchRequest& request, Pieces pieces, Effort& effort);
  // The same, but what one range answers may end before the request's end.
  BatchResponse RoutePage(const runtime::Context& context, BatchRequest& request, Pieces pieces, Effort& effort);
  BatchResponse CommitTogether(const runtime::Context& context, BatchRequest& request);
  NodeId LeaseholderOfAll(const BatchRequest& request);
  BatchResponse RouteInPieces(const runtime::Context& context, const BatchRequest& request, Effort& effort);
  BatchResponse RouteWithLimits(const runtime::Context& context, const BatchRequest& request, Effort& effort);
  Status SplitByRange(const runtime::Context& context, const BatchRequest& request, std::vector<Piece>& pieces);
  Status SendPieces(const runtime::Context& context, std::vector<Piece>& pieces, Effort& effort);
  void FinishPages(const runtime::Context& context, const BatchRequest& request, BatchResponse& response);
  void Learn(const BatchResponse& response);

  const DistSenderOptions options_;
  HybridClock& clock_;
  NodeSender& remote_;
  const std::function<std::optional<RangeDescriptor>()> first_range_;
  const std::function<Duration(NodeId)> silence_;
  const ClusterVersion* const version_;
  const std::function<Duration(const RangeDescriptor&)> quorum_silence_;
  Sender* local_ = nullptr;
  std::function<void(BatchRequest)> on_loan_due_;
  std::atomic<uint64_t> reads_lent_{0};
  std::atomic<uint64_t> reads_asked_{0};
  std::atomic<uint64_t> commits_staged_{0};
  RangeCache cache_;
  GlobalSpans global_spans_;
  const std::unique_ptr<LentRows> rows_;
  const std::unique_ptr<RemoteCalls> calls_;
};

}  // namespace orrery::kv
