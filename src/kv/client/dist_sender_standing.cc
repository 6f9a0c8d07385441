// The gateway's side of standing leases (docs/design/regions.md): it renews those of its own replicas, and sends reads
// of global tables to a replica in its region.
#include <algorithm>
#include <utility>

#include "kv/client/dist_sender_internal.h"
#include "kv/client/routing.h"
#include "orrery/base/ignore_error.h"
#include "orrery/kv/client/dist_sender.h"

namespace orrery::kv {
namespace {

// After this, the leaseholder is the faster way.
constexpr Duration kStandingReadTimeout = 1s;
// A node without a replica sends a request only in every so many rounds, to learn of changes to the descriptor.
constexpr uint64_t kRoundsWithoutReplica = 10;

// This node if it has a replica, otherwise the closest one in its region. Zero if there is none.
NodeId NearestInRegion(const DistSenderOptions& options, const RangeDescriptor& range) {
  if (range.FindNode(options.node) != nullptr) return options.node;
  NodeId nearest;
  int64_t best = -1;
  for (const ReplicaDescriptor& replica : range.replicas) {
    if (options.is_distant && options.is_distant(replica.node)) continue;
    const int64_t closeness = options.closeness ? options.closeness(replica.node) : 0;
    if (closeness > std::exchange(best, std::max(best, closeness))) nearest = replica.node;
  }
  return nearest;
}

}  // namespace

std::optional<BatchResponse> DistSender::ReadStanding(const runtime::Context& context, BatchRequest& request,
                                                      const RangeLocation& location) {
  BatchHeader& header = request.header;
  const bool is_required = header.read_from == ReadFrom::kStandingLease;
  if (!is_required && (header.writes_global_tables || !IsUnlockedRead(request) ||
                       !global_spans_.Contains(KeySpanOf(request.requests[0], header).start)))
    return std::nullopt;
  const NodeId node = NearestInRegion(options_, *location.descriptor);
  if (node && (is_required || node != location.leaseholder)) {
    const ReadFrom wanted = std::exchange(header.read_from, ReadFrom::kStandingLease);
    BatchResponse response =
        Ask(node == options_.node ? context : context.WithTimeout(kStandingReadTimeout), node, request);
    header.read_from = wanted;
    Learn(response);
    if (!response.error) {
      ORRERY_PROBE(context.runtime(), "client: a read is served under a standing lease");
      reads_lent_.fetch_add(1, std::memory_order_relaxed);
      return response;
    }
  }
  if (!is_required) return std::nullopt;
  return ErrorResponse(FailedPreconditionError("no replica in this region has a standing lease on the keys"));
}

void DistSender::RenewStandingLease(const runtime::Context& context, std::string key) {
  BatchRequest renewal;
  renewal.requests.emplace_back(RenewLoanRequest{std::move(key)});
  const MonoTime asked_at = context.runtime().clock().MonoNow();
  const BatchResponse response = Route(context, renewal, Pieces::kOne);
  if (response.error) return IgnoreError(ToStatus(*response.error), "reads go to the leaseholder until a renewal");
  if (response.loan && local_ != nullptr) local_->AcceptLoan(renewal.header.range, {}, *response.loan, asked_at);
}

// Each renewal is a task, because a round trip may take longer than a round.
Status DistSender::RenewStandingLeases(const runtime::Context& context) {
  runtime::TaskGroup renewals(context, "standing leases");
  const auto renew = [&](const std::string& key) {
    renewals.Spawn({.name = "standing lease"}, [this, key](const runtime::Context& task) {
      RenewStandingLease(task.WithTimeout(kStandingLeaseMax), key);
      return OkStatus();
    });
  };
  const auto look_up = [&](const std::string& key) {
    renewals.Spawn({.name = "standing lease"}, [this, key](const runtime::Context& task) {
      IgnoreError(Locate(task.WithTimeout(kStandingLeaseMax), key), "the next round tries again");
      return OkStatus();
    });
  };
  for (uint64_t round = 0; context.runtime().scheduler().SleepFor(context, kStandingRenewal).ok(); ++round) {
    const StatusOr<std::vector<Span>> spans = global_spans_.Await(context);
    if (!spans.ok()) break;
    for (const Span& span : *spans) {
      for (std::string key = span.start; key < span.end;) {
        const std::optional<RangeLocation> known = cache_.Find(key);
        // A range that has not been split off yet must not make the writes of other tables pay.
        if (!known || known->descriptor->start < span.start || span.end < known->descriptor->end) {
          if (known) cache_.Evict(*known->descriptor);
          look_up(key);
          break;
        }
        if (known->descriptor->FindNode(options_.node) != nullptr || round % kRoundsWithoutReplica == 0) renew(key);
        key = known->descriptor->end;
      }
    }
  }
  return renewals.Join();
}

}  // namespace orrery::kv
