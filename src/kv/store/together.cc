#include "kv/store/together.h"

#include <algorithm>
#include <span>

#include "kv/replica/commit_part.h"
#include "kv/store/range_changer.h"
#include "kv/store/residence_rules.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/overload.h"

namespace orrery::kv {

namespace {

// Room for so many is taken at once: parts and requests are large things to move.
constexpr size_t kUsualParts = 4;
constexpr size_t kUsualRequests = 8;

// Of all parts' names in each other's commands, for which Replica::MayProposeTogether keeps room.
constexpr size_t kNamesBytesMax = 2048;
constexpr size_t kNameBytes = 40;  // beside the range's first key

// Of a write, or of a read which confirms a lock.
std::string_view KeyOf(const Request& request) {
  const auto* get = std::get_if<GetRequest>(&request);
  const std::string* key = get && get->mode != GetMode::kPlain ? &get->key : WrittenKeyOf(request);
  return key ? *key : std::string_view();
}

BatchResponse Refused(const Status& status) {
  BatchResponse response;
  response.error = FromStatus(status);
  return response;
}

void Drop(std::vector<CommitPart>& parts) {
  for (CommitPart& part : parts) {
    if (part.replica) part.replica->executor().DropPart(part);
  }
}

// The parts' answers as that to the whole.
BatchResponse Merge(const BatchRequest& request, std::vector<CommitPart>& parts) {
  BatchResponse response;
  response.responses.assign(request.requests.size(), EmptyResponse{});
  for (CommitPart& part : parts) {
    for (size_t i = 0; i < part.from.size(); ++i) response.responses[part.from[i]] = std::move(part.response.responses[i]);
    response.now.Forward(part.response.now);
    if (part.record == CommitPart::Record::kHere) response.txn = std::move(part.response.txn);
  }
  return response;
}

// `rest` has the part that has failed, and then those that were not evaluated. Of a batch's conditional puts, the
// first that fails is reported. If an earlier request was not evaluated, the coordinator must send the parts apart.
Status ErrorOfWhole(const Status& status, std::span<const CommitPart> rest) {
  KvError error = FromStatus(status);
  if (!error.request_index || *error.request_index >= rest[0].from.size()) return ToStatus(error);
  const bool is_put = std::holds_alternative<ConditionalPutRequest>(rest[0].batch.requests[*error.request_index]);
  const size_t failed = rest[0].from[*error.request_index];
  error.request_index = uint32_t(failed);
  const auto precedes = [&](const CommitPart& part) { return part.from.front() < failed; };
  const bool may_hide_earlier =
      is_put && GetError<ConditionFailedError>(status) && std::ranges::any_of(rest.subspan(1), precedes);
  return may_hide_earlier ? NotTogether() : ToStatus(error);
}

}  // namespace

// With several voters not the first range: where to ask for a sibling stands there.
bool JointCommits::MayBeJoint(const RangeDescriptor& range) const {
  if (range.replicas.size() == 1) return range.replicas.front().type == ReplicaType::kVoter;
  if (!options_.joint_entries || !host_.HasFeature(Feature::kJointEntries)) return false;
  if (std::string_view(range.start) < kTableDataStart) return false;
  return range.IsSettled();
}

// Nothing if the batch is not such a transaction, or not all of it is led from here with the same voters' stores. In the
// order of keys, in which everybody takes the latches of several ranges, so that nobody waits in a circle.
std::vector<CommitPart> JointCommits::CutByRange(const BatchRequest& request) const {
  std::vector<CommitPart> parts;
  if (!eval::IsOnePhase(request)) return {};
  parts.reserve(std::min(request.requests.size(), kUsualParts));
  const auto part_of = [&](std::string_view key) -> CommitPart* {
    for (CommitPart& part : parts) {
      if (part.descriptor->ContainsKey(key)) return &part;
    }
    ReplicaPtr replica = key.empty() ? nullptr : replicas_.FindByStart(key);
    auto descriptor = replica ? replica->descriptor() : nullptr;
    if (!descriptor || !descriptor->ContainsKey(key)) return nullptr;
    if (!replica->OwnsLease() || !MayBeJoint(*descriptor)) return nullptr;
    if (!parts.empty() && !AreOnSameStores(*parts.front().descriptor, *descriptor)) return nullptr;
    CommitPart& part = parts.emplace_back();
    part.batch.requests.reserve(std::min(request.requests.size(), kUsualRequests));
    part.batch.header = request.header;
    part.batch.header.range = descriptor->range;
    part.batch.header.generation = descriptor->generation;
    part.batch.header.can_forward_read = 0;  // for all parts or for none
    part.replica = std::move(replica);
    part.descriptor = std::move(descriptor);
    return &part;
  };
  for (size_t i = 0; i + 1 < request.requests.size(); ++i) {
    CommitPart* part = part_of(KeyOf(request.requests[i]));
    if (!part) return {};
    part->writes = part->writes || !std::holds_alternative<GetRequest>(request.requests[i]);
    part->batch.requests.push_back(request.requests[i]);
    part->from.push_back(i);
  }
  const auto anchor = std::find_if(parts.begin(), parts.end(), [&](const CommitPart& part) {
    return part.descriptor->ContainsKey(request.header.txn->meta.anchor_key);
  });
  if (anchor == parts.end() || !anchor->writes || parts.size() < 2) return {};
  EndTxnRequest end = std::get<EndTxnRequest>(request.requests.back());
  for (const Span& span : std::exchange(end.lock_spans, {})) {  // each is of a key in a part
    const auto part = std::find_if(parts.begin(), parts.end(), [&](const CommitPart& p) {
      return p.descriptor->ContainsKey(span.start);
    });
    (part == anchor ? end.lock_spans : part->lock_spans).push_back(span);
  }
  size_t names = 0;
  for (const CommitPart& part : parts) names += part.descriptor->start.size() + kNameBytes;
  if (parts.front().descriptor->replicas.size() > 1 && names > kNamesBytesMax) return {};
  anchor->record = CommitPart::Record::kHere;
  anchor->batch.requests.emplace_back(std::move(end));
  anchor->from.push_back(request.requests.size() - 1);
  std::sort(parts.begin(), parts.end(),
            [](const CommitPart& a, const CommitPart& b) { return a.descriptor->start < b.descriptor->start; });
  return parts;
}

BatchResponse JointCommits::Commit(const runtime::Context& context, const BatchRequest& request,
                                   const PlacementPolicy* placement) {
  std::vector<CommitPart> parts = CutByRange(request);
  const auto is_misplaced = [&](const CommitPart& part) {
    return LocksResidentRows(part.batch) && (AwaitsResidency(placement, *part.descriptor) ||
                                             !CheckMayStoreResidentRows(placement, *part.descriptor).ok());
  };
  if (parts.empty() || std::ranges::any_of(parts, is_misplaced)) return Refused(NotTogether());
  const WriteAdmission::Ticket ticket(admission_, context, request);
  if (!ticket.status().ok())
    return Refused(ticket.status().sqlstate() == kStillQueuedState ? NotTogether() : ticket.status());
  eval::ExpectRows(host_.engine(), request);
  const TxnMeta& txn = request.header.txn->meta;
  Timestamp write_ts = txn.write_ts;
  if (IsolationLevel(txn.isolation) != IsolationLevel::kSerializable) write_ts.Forward(host_.clock().Now());
  for (int attempt = 0; attempt < Knob<int>("store.joint_commit_attempts_max"); ++attempt) {
    Timestamp reached = write_ts;
    Status status;
    for (CommitPart& part : parts) {
      part.batch.header.txn->meta.write_ts = write_ts;
      status = part.replica->executor().HoldPart(context, part);
      // The range has moved since CutByRange. Nothing is proposed yet, so the coordinator can commit in two phases.
      if (GetError<NotLeaseholderError>(status) || GetError<RangeNotFoundError>(status)) status = NotTogether();
      if (!status.ok()) {
        status = ErrorOfWhole(status, std::span(&part, parts.data() + parts.size()));
        break;
      }
      if (part.writes) reached.Forward(part.write_ts);
    }
    const bool at_one_ts = status.ok() && std::all_of(parts.begin(), parts.end(), [&](const CommitPart& part) {
      return !part.writes || part.write_ts == reached;
    });
    // All latches are held by now: who takes a confirmed row away after this finds what refers to it.
    const bool are_locked = std::all_of(parts.begin(), parts.end(), [&](const CommitPart& part) {
      return part.writes || part.replica->executor().KeepsLocks(part.lease, reached);
    });
    if (status.ok() && !are_locked) status = NotTogether();
    if (at_one_ts && status.ok()) return ProposeTogether(context, request, parts);
    Drop(parts);
    if (!status.ok()) return Refused(status);
    write_ts = reached;
  }
  return Refused(NotTogether());
}

BatchResponse JointCommits::ProposeTogether(const runtime::Context& context, const BatchRequest& request,
                                            std::vector<CommitPart>& parts) {
  if (options_.planted == PlantedBug::kCommitsApart) {
    for (CommitPart& part : parts) {
      if (!part.writes) continue;
      const Status status = part.replica->proposer().ProposeAndWait(context, part.proposal);
      if (!status.ok()) return Refused(AmbiguousError(std::string(status.message())));
      (void)context.runtime().scheduler().SleepFor(context, 100ms).ok();  // a crash has time to come between
    }
    host_.counters().commits_together.fetch_add(1, std::memory_order_relaxed);
    return Merge(request, parts);
  }
  MaybeStallProposal(context);
  std::vector<JointPart> together;
  for (const CommitPart& part : parts) {
    if (!part.writes) continue;
    part.proposal->cut_at = part.descriptor->generation;
    together.push_back({part.replica, part.proposal});
  }
  const size_t written = together.size();
  host_.driver().SubmitTogether(std::move(together));
  const runtime::Context limited = context.WithTimeout(host_.limits().proposal_timeout);
  size_t done = 0;
  size_t refused = 0;
  Status failure;
  for (CommitPart& part : parts) {
    if (!part.writes) continue;
    Status status = host_.driver().Wait(limited, part.proposal->waiter);
    // T18: it may still be decided; the driver ends its latches then.
    if (!status.ok()) status = AmbiguousError("the outcome of a commit is not known: " + std::string(status.message()));
    if (status.ok()) status = part.proposal->status;
    if (status.ok()) ++done;
    if (GetError<RangeKeyMismatchError>(status) || GetError<NotLeaseholderError>(status)) ++refused;
    if (!status.ok()) failure = status;
  }
  const bool all_or_none = done == 0 || refused == 0 || options_.planted != PlantedBug::kNone;
  ORRERY_ASSERT(all_or_none, "T31: the parts of a commit take effect together");
  if (refused == written) return Refused(NotTogether());
  if (done < written) {
    host_.counters().ambiguous_results.fetch_add(1, std::memory_order_relaxed);
    return Refused(failure.code() == Code::kAmbiguous ? failure : AmbiguousError(std::string(failure.message())));
  }
  for (CommitPart& part : parts) {
    if (!part.writes) part.replica->executor().DropLocks(*request.header.txn, part.lock_spans);
  }
  host_.counters().commits_together.fetch_add(1, std::memory_order_relaxed);
  return Merge(request, parts);
}

}  // namespace orrery::kv
