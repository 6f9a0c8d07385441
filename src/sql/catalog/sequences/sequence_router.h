// SequenceRouter is a node's access to all sequences. It sends the calls for an ordered sequence to its holder, and
// serves those of other nodes (docs/design/indexes.md, "Sequences"). Thread-safe.
//
// Invariant: a caller receives values only from a request that was sent after its call began (I29).
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "sql/catalog/sequences/sequence_counters.h"

namespace orrery::sql {

class SequenceRouter {
 public:
  // The runtime, the database and the version must outlive it.
  SequenceRouter(runtime::Runtime& runtime, kv::Database& db, const CatalogOptions& options)
      : runtime_(runtime), self_(options.node), version_(options.version), counters_(runtime, db, options) {}

  void Start();
  // Gives all blocks back, and refuses other nodes from now on.
  void Stop(const runtime::Context& context);

  void StartReservingAhead(runtime::TaskGroup& group) { counters_.StartReservingAhead(group); }

  // These act like the methods of SequenceCounters, wherever the holder is.
  StatusOr<SequenceRun> Next(const runtime::Context& context, const Table& sequence,
                             const SequenceCounters::Right& right, uint64_t count,
                             SequenceCounters::Reserving reserving = SequenceCounters::Reserving::kOnDemand);
  void Return(const runtime::Context& context, const SequenceRun& unused);
  StatusOr<SequenceState> Read(const runtime::Context& context, const Table& sequence);
  Status Set(const runtime::Context& context, const Table& sequence, const SequenceState& state);
  // Asks the holders to store their positions and resign. Returns the storage IDs of the sequences that had one.
  // Precondition: no node has a right to these sequences.
  StatusOr<std::vector<DescriptorId>> ReleaseAll(const runtime::Context& context, std::span<const TablePtr> sequences);
  // These concern only this node.
  void GiveBack(const runtime::Context& context, DescriptorId storage);
  void Forget(DescriptorId storage);

 private:
  struct Request;
  struct Response;
  struct Round;
  struct Route;

  bool IsOrdered(const Table& sequence) const;
  // Null unless another node is believed to be the holder.
  std::shared_ptr<Route> FindRoute(DescriptorId storage);
  void NoteHolder(DescriptorId storage, NodeId holder);
  StatusOr<SequenceRun> JoinRound(const runtime::Context& context, Route& route, const Table& sequence, uint64_t count);
  StatusOr<SequenceRun> Fetch(const runtime::Context& context, NodeId presumed, const Table& sequence, uint64_t count);
  StatusOr<Response> Call(const runtime::Context& context, NodeId node, const Request& request);
  StatusOr<std::string> Serve(const runtime::Context& context, NodeId from, std::string_view bytes);

  runtime::Runtime& runtime_;
  const NodeId self_;
  const kv::ClusterVersion* const version_;
  SequenceCounters counters_;
  std::atomic<bool> is_stopped_{false};
  runtime::Mutex mutex_{"sequence_routes"};
  absl::flat_hash_map<uint64_t, std::shared_ptr<Route>> routes_ ABSL_GUARDED_BY(mutex_);  // by storage
};

}  // namespace orrery::sql
