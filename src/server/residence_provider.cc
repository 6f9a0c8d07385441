#include "server/residence_provider.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "orrery/base/hash.h"
#include "orrery/base/wire.h"
#include "orrery/replication/successors.h"
#include "orrery/services/cluster_records.h"
#include "server/range_admin.h"

namespace orrery::server {
namespace {

constexpr Duration kResidencePoll = 100ms;
constexpr Duration kResidencePatience = 120s;

bool IsInResidence(const kv::Residence& residence, const kv::PlacementNode& node) {
  return kv::PlacementRule{.regions = residence.locations}.Allows(node.locality);
}

std::string LocationsText(const kv::Residence& residence) {
  return "\"" + absl::StrJoin(residence.locations, ",") + "\"";
}

}  // namespace

Status CheckHasNoStandby(const runtime::Context& context, kv::Database& database, sql::Catalog& catalog) {
  ASSIGN_OR_RETURN(const auto successors, replication::ListSuccessors(context, database, catalog));
  if (std::ranges::none_of(successors, [](const auto& one) { return one.database.empty(); })) return OkStatus();
  return Status(Code::kFailedPrecondition, "55000", "a cluster that has a standby cannot have strict tables")
      .WithHint("If the standby will not return, use dbctl standby forget.");
}

Status CheckResidencesExist(const runtime::Context& context, kv::Database& database,
                            const std::vector<std::string>& keys) {
  const auto last = std::ranges::max_element(keys, {}, [](const std::string& key) { return kv::ResidenceAround(key); });
  if (last == keys.end() || !kv::ResidenceAround(*last)) return OkStatus();
  ASSIGN_OR_RETURN(const auto known,
                   services::ReadClusterRecord<kv::Residences>(context, database, kv::kResidencesRecord));
  if (kv::ResidenceAround(*last).value() <= known.all.size()) return OkStatus();
  return InvalidArgumentError("splitting at " + Printable(*last) + ": no strict table has this key");
}

Status ResidenceProvider::CheckNodes(const kv::Residence& wanted) const {
  const std::vector<kv::PlacementNode> nodes = placement_.Nodes();
  for (const std::string& location : wanted.locations) {
    const auto is_there = [&](const kv::PlacementNode& node) { return !node.retired && node.locality.IsIn(location); };
    if (std::ranges::any_of(nodes, is_there)) continue;
    return Status(Code::kFailedPrecondition, "55000", "no storage node is in \"" + location + "\"")
        .WithHint("Strict residency needs nodes whose --locality names the region.");
  }
  const auto inside = size_t(std::ranges::count_if(
      nodes, [&](const kv::PlacementNode& node) { return node.accepts() && IsInResidence(wanted, node); }));
  // R10: a range that has to move passes through two voters only on its way to three.
  const bool must_move = std::ranges::any_of(
      nodes, [&](const kv::PlacementNode& node) { return !node.retired && !IsInResidence(wanted, node); });
  const size_t needed = must_move ? kv::PlacementRule().voters : placement_.VotersWanted();
  if (inside >= needed) return OkStatus();
  return {Code::kFailedPrecondition, "55000",
          "strict residency in " + LocationsText(wanted) + " needs " + std::to_string(needed) +
              " live storage nodes there, but has " + std::to_string(inside)};
}

StatusOr<kv::ResidenceId> ResidenceProvider::Register(const runtime::Context& context,
                                                      const kv::Residence& wanted) const {
  const std::string key = kv::ClusterKey(kv::kResidencesRecord);
  kv::ResidenceId id;
  RETURN_IF_ERROR(database_.RunTxn(context, "register residence", [&](kv::Txn& txn) -> Status {
    kv::Batch read;
    read.Get(key);
    RETURN_IF_ERROR(txn.Run(context, read));
    kv::Residences known;
    RETURN_IF_ERROR(wire::Decode(std::get<kv::GetResponse>(read.responses[0]).value.value_or(""), known));
    const auto position = size_t(std::ranges::find(known.all, wanted) - known.all.begin());
    id = kv::ResidenceId(position + 1);
    if (position < known.all.size()) return OkStatus();
    RETURN_IF_ERROR(CheckNodes(wanted));
    if (id.value() > kv::kResidencesMax) {
      return {Code::kResourceExhausted, "54000",
              "strict tables can have at most " + std::to_string(kv::kResidencesMax) + " different lists of regions"};
    }
    known.all.push_back(wanted);
    kv::Batch write;
    write.Put(key, wire::Encode(known));
    return txn.Run(context, write);
  }));
  return id;
}

StatusOr<bool> ResidenceProvider::Advance(const runtime::Context& context, kv::ResidenceId id,
                                          const kv::Residence& wanted) const {
  const kv::Span whole = kv::SpanOfResidence(id);
  ASSIGN_OR_RETURN(const std::vector<kv::RangeDescriptor> ranges, database_.ListRanges(context, whole));
  const std::vector<kv::PlacementNode> nodes = placement_.Nodes();
  const auto is_inside = [&](const kv::ReplicaDescriptor& replica) {
    const auto node = std::ranges::find(nodes, replica.node, &kv::PlacementNode::node);
    return node != nodes.end() && IsInResidence(wanted, *node);
  };
  bool is_placed = !ranges.empty() && ranges.back().end >= whole.end;
  for (const kv::RangeDescriptor& range : ranges) {
    if (const auto border = kv::MissingBorder(range.start, range.end, whole.start)) {
      RETURN_IF_ERROR(SplitRangesAt(context, sender_, {*border}));
      return false;
    }
    is_placed = is_placed && std::ranges::all_of(range.replicas, is_inside);
  }
  return is_placed;
}

StatusOr<kv::ResidenceId> ResidenceProvider::Provide(const runtime::Context& context,
                                                     const kv::Residence& wanted) const {
  ASSIGN_OR_RETURN(const kv::ResidenceId id, Register(context, wanted));
  runtime::Runtime& runtime = context.runtime();
  const MonoTime limit = runtime.clock().MonoNow() + kResidencePatience;
  for (bool is_announced = false; runtime.clock().MonoNow() < limit; is_announced = true) {
    ASSIGN_OR_RETURN(const bool is_placed, Advance(context, id, wanted));
    if (is_placed) return id;
    RETURN_IF_ERROR(CheckNodes(wanted));
    if (!is_announced) rules_.OnSchemaChange(true);  // the leaseholders then move the replicas
    RETURN_IF_ERROR(runtime.scheduler().SleepFor(context, kResidencePoll));
  }
  return Status(Code::kFailedPrecondition, "55000",
                "the ranges for strict tables have not yet moved to " + LocationsText(wanted))
      .WithHint("See orrery.placement_violations, and try again.");
}

}  // namespace orrery::server
