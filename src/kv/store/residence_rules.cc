#include "kv/store/residence_rules.h"

#include <algorithm>
#include <string>

#include "orrery/base/knobs.h"
#include "orrery/kv/api/index_of_key.h"
#include "orrery/kv/api/key_span.h"
#include "orrery/kv/api/residence.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

bool LocksResidentRows(const BatchRequest& request) {
  return std::ranges::any_of(request.requests, [&](const Request& one) {
    return LocksRows(one) && bool(ResidenceOfData(KeySpanOf(one, request.header).start));
  });
}

// Tables are created only in a residence that is in place, so this fails only after a salvage or a change of a
// node's locality. A range of several voters relies on that until its node has read the rules.
Status CheckMayStoreResidentRows(const PlacementPolicy* placement, const RangeDescriptor& range) {
  const auto is_outside = [&](const ReplicaDescriptor& replica) {
    return placement != nullptr && placement->Residency(range, replica.node) == NodeResidency::kOutside;
  };
  if (ResidenceOfRange(range.start, range.end) && std::ranges::none_of(range.replicas, is_outside)) return OkStatus();
  // The code proves to the coordinator that a commit had no effect.
  return Status(Code::kInvalidArgument, "55000",
                "range " + ToString(range.range) + " of a strict table has a replica outside the table's regions")
      .WithHint("Writes resume when the replica has moved. See orrery.placement_violations.");
}

bool AwaitsResidency(const PlacementPolicy* placement, const RangeDescriptor& range) {
  return placement != nullptr && range.VoterCount() == 1 &&
         placement->Residency(range, range.replicas.front().node) == NodeResidency::kUnknown;
}

Status AwaitResidencyOfOnlyVoter(const runtime::Context& context, const PlacementPolicy* placement,
                                 const RangeDescriptor& range) {
  constexpr Duration kPoll = 50ms;
  const int64_t polls_max = KnobTime("store.residency_wait") / kPoll;
  for (int polls = 0; AwaitsResidency(placement, range); ++polls) {
    if (polls == polls_max || !context.runtime().scheduler().SleepFor(context, kPoll).ok())
      return UnavailableError("the node has not yet read the regions of strict range " + ToString(range.range));
  }
  return OkStatus();
}

Status CheckMayAddReplica(const PlacementPolicy* placement, const RangeDescriptor& range, NodeId node) {
  if (!ResidenceOfRange(range.start, range.end)) return OkStatus();
  if (placement != nullptr && placement->Residency(range, node) == NodeResidency::kInside) return OkStatus();
  return FailedPreconditionError("node " + ToString(node) + " is not known to be in the regions of strict range " +
                                 ToString(range.range));
}

Status CheckResidenceMaySplit(const PlacementPolicy* placement, const RangeDescriptor& range, std::string_view key) {
  if (ResidenceAround(key) && !ResidenceOfData(key) && !IsResidenceBorder(key))
    return InvalidArgumentError("the range that locates strict tables is never split");
  const auto border = MissingBorder(range.start, range.end, key);
  if (border && *border != key) return InvalidArgumentError("no strict table has this key");
  const bool has_values = ResidenceOfData(key) && IndexOfKey(key) != key;
  return has_values ? CheckMayStoreResidentRows(placement, range) : OkStatus();
}

}  // namespace orrery::kv
