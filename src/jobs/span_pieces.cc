// Divides span work into pieces, and chooses their nodes.
#include <algorithm>
#include <map>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/jobs/span_work.h"
#include "orrery/jobs/span_workers.h"

namespace orrery::jobs {
namespace {

using RangeAction = kv::RangeAdminRequest::Kind;

constexpr uint64_t kPiecesWanted = 32;
constexpr uint64_t kPieceBytesMax = uint64_t{64} << 20;
constexpr size_t kPieceSpansMax = 256;
constexpr size_t kSplitsMax = 256;
constexpr Duration kSurveyTimeout = 10s;
constexpr Duration kSpreadTimeout = 30s;

// One piece for each range that overlaps `span`, with the range's bounds. Empty if the ranges cannot be surveyed.
std::vector<SpanPiece> SurveyRanges(const runtime::Context& context, const SpanWorkers& workers, const kv::Span& span) {
  const auto listed = workers.options().ranges(context.WithTimeout(kSurveyTimeout), {RangeAction::kList, span});
  if (!listed.ok()) return {};
  std::vector<NodeId> live = workers.options().helpers();
  live.push_back(workers.node());
  std::vector<SpanPiece> ranges;
  for (const kv::RangeSummary& range : listed->ranges) {
    SpanPiece& piece = ranges.emplace_back();
    piece.spans = {{range.descriptor.start, range.descriptor.end}};
    piece.bytes = uint64_t(std::max<int64_t>(range.bytes, 1));
    for (const kv::ReplicaDescriptor& replica : range.descriptor.replicas) {
      if (!replica.votes() || std::ranges::count(live, replica.node) == 0) continue;
      piece.nodes.insert(replica.node == range.leaseholder ? piece.nodes.begin() : piece.nodes.end(), replica.node);
    }
  }
  return ranges;
}

// Covers all of `spans` exactly once, even if the ranges have gaps or overlaps because they changed while being listed.
std::vector<SpanPiece> CutAtRanges(const std::vector<kv::Span>& spans, const std::vector<SpanPiece>& ranges) {
  std::vector<SpanPiece> pieces;
  size_t next = 0;
  size_t last = SIZE_MAX;
  for (const kv::Span& span : spans) {
    for (std::string start = span.start; start < span.end;) {
      while (next < ranges.size() && ranges[next].spans[0].end <= start) ++next;
      const bool is_known = next < ranges.size();
      if (std::exchange(last, next) != next)
        pieces.push_back(is_known ? SpanPiece{{}, ranges[next].bytes, ranges[next].nodes} : SpanPiece());
      std::string end = is_known ? std::min(span.end, ranges[next].spans[0].end) : span.end;
      pieces.back().spans.push_back({std::move(start), end});
      start = std::move(end);
    }
  }
  return pieces;
}

uint64_t TotalBytesOf(const std::vector<SpanPiece>& pieces) {
  uint64_t total = 0;
  for (const SpanPiece& piece : pieces) total += piece.bytes;
  return total;
}

void AppendPiece(SpanPiece& to, const SpanPiece& piece) {
  to.spans.insert(to.spans.end(), piece.spans.begin(), piece.spans.end());
  to.bytes += piece.bytes;
}

std::vector<SpanPiece> JoinNeighbours(const std::vector<SpanPiece>& pieces) {
  const uint64_t bytes_max = PieceBytesFor(TotalBytesOf(pieces));
  std::vector<SpanPiece> joined;
  for (const SpanPiece& piece : pieces) {
    if (joined.empty() || joined.back().bytes + piece.bytes > bytes_max ||
        joined.back().spans.size() >= kPieceSpansMax) {
      joined.push_back(piece);
      continue;
    }
    if (piece.bytes > joined.back().bytes) joined.back().nodes = piece.nodes;
    AppendPiece(joined.back(), piece);
  }
  return joined;
}

}  // namespace

bool IsShared(const std::vector<SpanPiece>& pieces) {
  return std::ranges::any_of(pieces, [](const SpanPiece& piece) { return !piece.nodes.empty(); });
}

uint64_t PieceBytesFor(uint64_t total_bytes) {
  return std::clamp<uint64_t>(total_bytes / kPiecesWanted, 1, kPieceBytesMax);
}

std::vector<NodeId> AssignPieces(const std::vector<SpanPiece>& pieces) {
  std::map<NodeId, uint64_t> loads;
  for (const SpanPiece& piece : pieces)
    for (const NodeId node : piece.nodes) loads.try_emplace(node);
  const uint64_t share = TotalBytesOf(pieces) / std::max<size_t>(loads.size(), 1);
  std::vector<NodeId> assigned(pieces.size());
  const auto assign = [&](size_t i, NodeId node) { loads[assigned[i] = node] += pieces[i].bytes; };
  for (size_t i = 0; i < pieces.size(); ++i) {
    if (pieces[i].nodes.empty()) continue;
    const uint64_t load = loads[pieces[i].nodes[0]];
    if (load == 0 || load + pieces[i].bytes / 2 < share) assign(i, pieces[i].nodes[0]);
  }
  for (size_t i = 0; i < pieces.size(); ++i) {
    if (!assigned[i] && !pieces[i].nodes.empty())
      assign(i, *std::ranges::min_element(pieces[i].nodes, {}, [&](NodeId node) { return loads[node]; }));
  }
  return assigned;
}

std::vector<SpanPiece> JoinByNode(const std::vector<SpanPiece>& pieces, size_t per_node) {
  const std::vector<NodeId> assigned = AssignPieces(pieces);
  std::map<NodeId, std::vector<SpanPiece>> by_node;
  for (size_t i = 0; i < pieces.size(); ++i) {
    std::vector<SpanPiece>& own = by_node[assigned[i]];
    if (own.size() == per_node) {
      AppendPiece(*std::ranges::min_element(own, {}, &SpanPiece::bytes), pieces[i]);
      continue;
    }
    std::vector<NodeId>& nodes = own.emplace_back(pieces[i]).nodes;
    if (assigned[i]) std::iter_swap(nodes.begin(), std::ranges::find(nodes, assigned[i]));
  }
  std::vector<SpanPiece> joined;
  for (const auto& [node, own] : by_node) joined.insert(joined.end(), own.begin(), own.end());
  return joined;
}

bool SpanCoordinator::has_helpers() const {
  return workers_ != nullptr && workers_->options().helpers && !workers_->options().helpers().empty();
}

uint64_t SpanCoordinator::shared_bytes_min() const {
  return workers_ != nullptr ? workers_->options().shared_bytes_min : SpanWorkersOptions().shared_bytes_min;
}

StatusOr<std::vector<SpanPiece>> SpanCoordinator::Divide(const runtime::Context& context,
                                                         const std::vector<kv::Span>& spans) const {
  if (spans.empty()) return std::vector<SpanPiece>();
  const kv::Span all{spans.front().start, spans.back().end};
  ASSIGN_OR_RETURN(const std::vector<kv::RangeDescriptor> descriptors, database_.ListRanges(context, all));
  if (descriptors.size() > 1 && has_helpers()) {
    const std::vector<SpanPiece> pieces = CutAtRanges(spans, SurveyRanges(context, *workers_, all));
    if (pieces.size() > 1 && TotalBytesOf(pieces) >= shared_bytes_min()) return JoinNeighbours(pieces);
  }
  std::vector<SpanPiece> ranges;
  ranges.reserve(descriptors.size());
  for (const kv::RangeDescriptor& range : descriptors) ranges.push_back({.spans = {{range.start, range.end}}});
  return JoinNeighbours(CutAtRanges(spans, ranges));
}

void SpanCoordinator::Spread(const runtime::Context& context, const kv::Span& span,
                             std::vector<std::string> keys) const {
  if (!has_helpers()) return;
  const kv::RangeAdmin& admin = workers_->options().ranges;
  const runtime::Context limited = context.WithTimeout(kSpreadTimeout);
  // The bounds are split too, so that no other data is moved.
  bool is_split = true;
  const auto split = [&](const std::string& key) {
    is_split = is_split && admin(limited, {RangeAction::kSplit, {key, key + '\0'}}).ok();
  };
  split(span.start);
  split(span.end);
  std::ranges::sort(keys);
  for (size_t i = 0; i < keys.size(); i += keys.size() / kSplitsMax + 1)
    if (span.Contains(keys[i])) split(keys[i]);
  if (is_split) IgnoreError(admin(limited, {RangeAction::kScatter, span}), "only speed depends on the placement");
  // Now, because pins that a lost coordinator left would keep the ranges from ever being merged.
  IgnoreError(
      admin(context.Detached().WithTimeout(kSurveyTimeout), {RangeAction::kUnsplit, {span.start, span.end + '\0'}}),
      "the ranges only stay smaller");
}

std::vector<std::vector<NodeId>> SpanCoordinator::Locate(const runtime::Context& context,
                                                         const std::vector<std::string>& keys) const {
  std::vector<std::vector<NodeId>> nodes(keys.size());
  if (keys.empty() || !has_helpers()) return nodes;
  const auto [first, last] = std::ranges::minmax_element(keys);
  const std::vector<SpanPiece> ranges = SurveyRanges(context, *workers_, {*first, *last + '\0'});
  const auto end_of = [](const SpanPiece& range) -> const std::string& { return range.spans[0].end; };
  for (size_t i = 0; i < keys.size(); ++i)
    if (const auto range = std::ranges::upper_bound(ranges, keys[i], {}, end_of); range != ranges.end())
      nodes[i] = range->nodes;
  return nodes;
}

}  // namespace orrery::jobs
