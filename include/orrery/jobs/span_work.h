// Span work is the part of a large job that reads or writes data (docs/design/span_work.md). The job's node, the
// coordinator, divides it into pieces, and each piece runs at the leaseholder of its spans.
//
// Invariants (W36):
// * The spans that `SpanWork::finish` receives never overlap, and after a successful run they cover all pieces.
// * After a successful run, no attempt can commit a write.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/kv/client/run_before.h"

namespace orrery::jobs {

class SpanWorkers;

struct SpanPiece {
  std::vector<kv::Span> spans;  // ascending, and not empty
  uint64_t bytes = 1;           // an estimate, for balancing
  // The nodes that may run it: the leaseholder, then the other replicas. Empty: only the coordinator.
  std::vector<NodeId> nodes;
};

struct SpanProgress {
  uint64_t bytes = 0;
  uint64_t rows = 0;
};

// One node's attempt at what is left of a piece. Any call fails once the coordinator has given the attempt up.
class SpanAttempt {
 public:
  virtual ~SpanAttempt() = default;

  virtual const std::vector<kv::Span>& spans() const = 0;
  // Whether some writes may have been made before: by an earlier attempt, or by a Write that was sent again.
  virtual bool is_repeated() const = 0;
  // Adds to the progress. Waits while the job is paused or paced.
  virtual Status Report(const runtime::Context& context, SpanProgress added) = 0;
  // The work before the key `end` is durable. `result` covers it from the previous checkpoint on.
  virtual Status Checkpoint(const runtime::Context& context, std::string end, std::string result) = 0;
  // Returns the timestamp below which the attempt may commit writes (kv::Txn::LimitCommit). Thread-safe.
  virtual StatusOr<Timestamp> Grant(const runtime::Context& context) = 0;
  // Commits the batch as a transaction of its own, within a grant. After an unknown outcome the batch is sent again, so
  // check is_repeated after a failed condition. Thread-safe.
  virtual Status Write(const runtime::Context& context, kv::Batch& batch) = 0;
};

// The functions are called on the coordinator, and concurrently.
struct SpanWork {
  std::string kind;  // selects the handler on other nodes (SpanWorkers::SetHandler)
  std::vector<SpanPiece> pieces;
  size_t tasks_per_node = 2;
  // Does on the coordinator what the handler does elsewhere. Returns the result since the last checkpoint.
  std::function<StatusOr<std::string>(const runtime::Context&, SpanAttempt&)> run_here;
  // Returns the handler's payload. May be empty if no piece has nodes.
  std::function<StatusOr<std::string>(const runtime::Context&, const std::vector<kv::Span>&)> describe;
  // Receives each result, and records it if the job can be resumed. The spans may be empty. Optional.
  std::function<Status(const runtime::Context&, const std::vector<kv::Span>&, std::string_view result)> finish;
  // Receives the total progress. It may wait, which pauses the attempt that has reported. Optional.
  std::function<void(SpanProgress)> observe;
  kv::CommitLimit limit;  // the job's own lease, which also bounds every attempt's. Optional
};

// Thread-safe.
class SpanCoordinator {
 public:
  // Both must outlive it. Without `workers`, all pieces run on this node.
  SpanCoordinator(kv::Database& database, SpanWorkers* workers) : database_(database), workers_(workers) {}

  // Whether other nodes are live and the cluster version lets them help.
  bool has_helpers() const;
  // Less work is not worth a piece of its own.
  uint64_t shared_bytes_min() const;
  // Cuts ascending spans at range boundaries, and joins small neighbours. Pieces have nodes only if that is worthwhile.
  StatusOr<std::vector<SpanPiece>> Divide(const runtime::Context& context, const std::vector<kv::Span>& spans) const;
  // Splits an empty span at some of the keys, and scatters the ranges. A failure only makes the job slower.
  void Spread(const runtime::Context& context, const kv::Span& span, std::vector<std::string> keys) const;
  // For each key, SpanPiece::nodes of the range that contains it.
  std::vector<std::vector<NodeId>> Locate(const runtime::Context& context, const std::vector<std::string>& keys) const;

  // A node on which an attempt fails gets no more pieces. The attempt continues from its last checkpoint on another
  // replica's node, and finally on the coordinator. Only errors on the coordinator end the run, so they keep their
  // payloads.
  Status Run(const runtime::Context& context, const SpanWork& work) const;

 private:
  kv::Database& database_;
  SpanWorkers* const workers_;
};

// Whether any piece may run on another node.
bool IsShared(const std::vector<SpanPiece>& pieces);
// The size of pieces that keeps a few nodes evenly busy with that much work.
uint64_t PieceBytesFor(uint64_t total_bytes);
// For each piece its leaseholder, unless that has its share already. Zero for a piece without nodes. Pure.
std::vector<NodeId> AssignPieces(const std::vector<SpanPiece>& pieces);
// Joins ascending pieces into at most `per_node` for each node, for work that is cheaper in few large pieces. Pure.
std::vector<SpanPiece> JoinByNode(const std::vector<SpanPiece>& pieces, size_t per_node);

}  // namespace orrery::jobs
