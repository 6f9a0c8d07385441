// A Fragment is a scan with the steps that follow it. Any node can run it over any part of the scan's span: it reads
// through ordinary KV requests, so where it runs decides only its speed. docs/design/distributed_queries.md.
#pragma once

#include <span>
#include <vector>

#include "orrery/kv/api/batch.h"
#include "orrery/sql/exec/query_engine.h"
#include "sql/exec/columnar/step.h"

namespace orrery::sql::columnar {

inline constexpr Duration kPieceTime = 500ms;              // no statement holds a worker for longer
inline constexpr uint64_t kTaskBytes = uint64_t{8} << 20;  // what one worker's piece may take
inline constexpr size_t kWorkerStackBytes = size_t{1} << 20;

struct Fragment {
  TablePtr table;
  uint32_t index = 0;
  std::vector<uint32_t> ordinals = {};  // of the scan's columns
  std::vector<Step> steps = {};
  ColumnMask output = {};
  FormatContext format = {};
  uint64_t text_bytes_max = 0;
  ExecutionSettings settings = {};
  bool stamps_only = false;  // pieces have stamps instead of batches
  bool builds_files = false;

  const ColumnMask& scanned() const { return steps.empty() ? output : steps[0].reads; }
};

// One node's share of a round. It ends early at any limit, but always makes progress on its first span.
struct Assignment {
  kv::BatchHeader header;
  std::vector<kv::Span> spans;  // ascending
  uint64_t pieces_max = 0;
  uint64_t bytes_max = 0;
  uint64_t workers_max = 0;
  uint64_t pieces_before = 0;   // of the whole scan: those with fewer get workers first
  bool reads_remotely = false;  // it includes ranges whose leaseholders cannot run the fragment; not sent
  template <class V>
  void Visit(V& v) {
    v(1, header);
    v(2, spans);
    v(3, pieces_max);
    v(4, bytes_max);
    v(5, pieces_before);
    v(6, workers_max);
  }
};

// The result for one part of the span.
struct Piece {
  kv::Span span;
  // One for each step that has been applied. If a step fails or needs too much time or memory, none is: the gateway
  // then applies them, only as far as its rows are wanted.
  std::vector<StepCounts> counts = {};
  std::vector<ColumnBatch> batches = {};
  uint64_t stamp = 0;             // a hash of the rows that were read
  uint64_t bytes = 0;             // of memory
  bool has_values_apart = false;  // in the columns that are needed: the gateway reads the span itself
};

// Replaces the piece's batches with the output of the steps. False, and it stays as it is, if that takes too much time
// or memory, or fails.
bool TryApplySteps(std::span<const Step> steps, const ColumnMask& output, BatchEvaluator& evaluator, Piece& piece);
// The output of all steps, of which the piece has had the first ones. The references must outlive the stream.
StreamPtr FinishPiece(Piece piece, std::span<const Step> steps, BatchEvaluator& evaluator,
                      std::span<StepCounts> counts);

struct Outcome {
  std::vector<Piece> pieces;  // disjoint, in any order
  FragmentWork work;
};

// Whether another node would meet the same error.
bool IsErrorOfTransaction(const Status& error);

// Runs on this node's workers. Errors are those of KV.
StatusOr<Outcome> RunFragment(const runtime::Context& context, QueryEngine& engine, const Fragment& fragment,
                              const Assignment& assignment);

}  // namespace orrery::sql::columnar
