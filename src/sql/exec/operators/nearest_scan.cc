#include "sql/exec/operators/nearest_scan.h"

#include <algorithm>
#include <cmath>
#include <deque>
#include <queue>

#include "absl/strings/numbers.h"
#include "orrery/sql/catalog/centroid_reference.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/index_access.h"
#include "sql/exec/vectors/centroid_tree.h"
#include "sql/exec/vectors/list_bounds.h"
#include "sql/exec/vectors/residual_code.h"
#include "sql/exec/vectors/vector_keys.h"

namespace orrery::sql {
namespace {

// The lists of an index in the order in which one search reads them, without that of NULLs.
class ListOrder {
 public:
  // `target` is null for NULL. The index and the tree must outlive it.
  ListOrder(const Table::Index& index, const CentroidTree* tree, const IndexedVector* target)
      : index_(index), tree_(tree) {
    const VectorLists flat = FlatListsOf(index.descriptor);
    if (target != nullptr) std::ranges::copy(flat.Ranked(*target), std::back_inserter(rest_));
    while (rest_.size() < flat.size()) rest_.push_back(VectorListId(rest_.size()));
    if (tree == nullptr) return;
    if (target == nullptr || target->values().size() != tree->dimensions()) {
      for (uint32_t list = 0; list < tree->size(); ++list) rest_.push_back(kFirstTreeList + list);
      return;
    }
    using By = CentroidTree::Ranking::By;
    const VectorMetric metric = target->metric();
    ranking_.emplace(*tree, target->values(),
                     metric == VectorMetric::kInnerProduct ? By::kInnerProduct : By::kDistance);
    last_distance_ = ranking_->Peek().distance;
    has_residuals_ = HasResidualCodes(metric, tree->dimensions());
  }

  bool empty() const { return !is_ranked() && rest_.empty(); }
  // The widest step between the distances of consecutive centroids, up to that of the next list. 0 without a tree.
  double gap() const { return is_ranked() ? std::max(gap_, ranking_->Peek().distance - last_distance_) : gap_; }

  // Precondition: not empty.
  UnreadList Take() {
    if (!is_ranked()) {
      UnreadList next{SpanOfVectorList(index_, rest_.front())};
      rest_.pop_front();
      return next;
    }
    gap_ = gap();
    const auto [list, distance] = ranking_->Peek();
    last_distance_ = distance;
    ranking_->Pop();
    const std::vector<float> centroid = has_residuals_ ? tree_->Centroid(list) : std::vector<float>();
    return {SpanOfVectorList(index_, kFirstTreeList + list),
            {reinterpret_cast<const char*>(centroid.data()), centroid.size() * sizeof(float)}};
  }

 private:
  bool is_ranked() const { return ranking_ && !ranking_->empty(); }

  const Table::Index& index_;
  const CentroidTree* const tree_;
  std::optional<CentroidTree::Ranking> ranking_;
  std::deque<VectorListId> rest_;  // they follow those of the ranking
  double last_distance_ = 0;
  double gap_ = 0;
  bool has_residuals_ = false;
};

// Reads the most promising lists, and fetches their rows by ascending lower bound until no other can be among the
// nearest. The sort above it orders the rows.
class NearestScan final : public RowOperator {
 public:
  NearestScan(const PhysicalScan& node, const IndexAccess& access)
      : node_(node), access_(access), index_(node.table->indexes[node.index]), bounds_(*node.table, index_) {}
  bool CellsLiveWithPins() const override { return true; }

  Status Open(ExecState& state) override {
    search_ = {};
    Datum value;
    RETURN_IF_ERROR(Evaluate(*node_.nearest.target, state.expr, {}, &value));
    ASSIGN_OR_RETURN(const std::optional<int64_t> count, EvaluateCount(*node_.nearest.count, state.expr));
    search_.wanted = uint64_t(std::clamp<int64_t>(count.value_or(INT32_MAX), 1, INT32_MAX));
    search_.target.metric = *MetricOf(index_.descriptor);
    std::optional<IndexedVector> target;
    if (!value.is_null()) {
      const Datum vector = VectorFor(index_.descriptor, value);
      search_.target.vector = vector.as_bytes();
      target.emplace(search_.target.metric, vector);
    }
    ASSIGN_OR_RETURN(const CentroidTree* const tree, state.expr.centroids.Find(index_));
    order_.emplace(index_, tree, target ? &*target : nullptr);
    ASSIGN_OR_RETURN(const size_t first_lists, ChooseEffort(state, tree));
    return ReadLists(state, first_lists, HUGE_VAL);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    for (out.Reset(node_.ordinals.size()); out.empty();) {
      RETURN_IF_ERROR(Checkpoint(*state.context));
      // The more rows the filter rejects, the farther away the result is.
      while (!order_->empty() && search_.entries < EntriesMin())
        RETURN_IF_ERROR(ReadLists(state, 1 + search_.lists_read / 4, HUGE_VAL));
      while (!order_->empty() && search_.entries < search_.entries_max && order_->gap() <= GapMax())
        RETURN_IF_ERROR(ReadLists(state, NextListCount(), GapMax()));
      if (search_.candidates.empty() && Horizon() == HUGE_VAL && !std::exchange(search_.has_read_nulls, true)) {
        RETURN_IF_ERROR(ReadLists(state, SIZE_MAX, HUGE_VAL));
        RETURN_IF_ERROR(Read(state, {{SpanOfVectorList(index_, kListOfNulls)}}));
      }
      if (!HasCandidate()) break;
      RETURN_IF_ERROR(FetchRows(state, out));
    }
    return OkStatus();
  }

 private:
  struct Candidate {
    double bound = 0;
    IndexAccess::Pair entry;  // in Search::pages
    bool operator>(const Candidate& other) const { return bound > other.bound; }
  };
  struct Search {
    BoundsTarget target;
    size_t lists_read = 0;
    bool has_read_nulls = false;
    uint64_t wanted = 0;
    uint64_t entries = 0;
    uint64_t entries_max = 0;       // after so many, only a filter makes it read more lists
    uint64_t entries_per_list = 1;  // on average
    double gap_per_radius = 0;      // see GapMax; 0: no limit
    uint64_t fetched = 0;
    uint64_t rejected = 0;
    uint64_t bytes = 0;
    std::deque<KvBlock> pages;
    std::priority_queue<Candidate, std::vector<Candidate>, std::greater<>> candidates;
    std::priority_queue<double> nearest;  // the `wanted` smallest distances so far
  };

  double Horizon() const { return search_.nearest.size() < search_.wanted ? HUGE_VAL : search_.nearest.top(); }
  bool HasCandidate() const { return !search_.candidates.empty() && search_.candidates.top().bound <= Horizon(); }

  // A search that can tell where its cluster ends needs only enough entries for a first radius.
  uint64_t EntriesMin() const {
    return (search_.gap_per_radius > 0 ? 2 : kVectorEntriesPerRow) * search_.wanted +
           kVectorEntriesPerRow * search_.rejected;
  }

  // Few requests should suffice, but the first lists may be much longer than the average.
  size_t NextListCount() const {
    return 1 + std::min<uint64_t>(3 * search_.lists_read,
                                  (search_.entries_max - search_.entries) / search_.entries_per_list);
  }

  // A gap that is wide compared with the radius of the result ends the target's cluster. A vector beyond it is nearer
  // to its own centroid than to any before it, so it is at least half the gap away, and in many dimensions much
  // farther. Until the first rows give a radius, no list qualifies.
  double GapMax() const {
    if (search_.gap_per_radius == 0) return HUGE_VAL;
    if (Horizon() == HUGE_VAL) return -1;
    const bool is_cosine = search_.target.metric == VectorMetric::kCosine;
    return search_.gap_per_radius * (is_cosine ? std::sqrt(2 * std::max(0.0, Horizon())) : Horizon());
  }

  // Returns the number of lists to begin with.
  StatusOr<size_t> ChooseEffort(const ExecState& state, const CentroidTree* tree) {
    constexpr double kDeviations = 3;
    constexpr double kGapPerRadiusMin = 0.25;
    constexpr double kGapPerRadiusInOneDimension = 4;
    const VectorLists flat = FlatListsOf(index_.descriptor);
    const std::optional<CentroidReference> reference = CentroidReference::Of(index_.descriptor);
    const size_t lists = tree != nullptr ? tree->size() : flat.size();
    const double usual = std::ceil(std::sqrt(lists) / 2);
    ASSIGN_OR_RETURN(const size_t probes, ProbeCount(state.env.eval.format.session, usual));
    const double effort = double(probes) / usual;
    search_.target.deviations = probes >= lists ? HUGE_VAL : kDeviations * std::sqrt(std::max(1.0, effort));
    if (probes >= lists) return SIZE_MAX;
    if (index_.descriptor.declared_method != "hnsw") return probes;
    // Lists near the mean are long and rank high for every target, so the effort is counted in entries.
    search_.entries_per_list = 1 + (reference ? reference->vectors : flat.trained_vectors()) / lists;
    search_.entries_max = std::max(probes * search_.entries_per_list, kVectorEntriesPerRow * search_.wanted);
    const bool is_euclidean =
        search_.target.metric == VectorMetric::kEuclidean || search_.target.metric == VectorMetric::kCosine;
    const uint32_t seed = state.env.workspace != nullptr ? state.env.workspace->settings.seed : 0;
    if (tree != nullptr && is_euclidean && !SeedChooses(seed, SeededChoice::kAllVectorLists))
      search_.gap_per_radius =
          effort * std::max(kGapPerRadiusMin, kGapPerRadiusInOneDimension / std::sqrt(tree->dimensions()));
    return size_t{1};
  }

  StatusOr<size_t> ProbeCount(const SessionInfo* session, double usual) const {
    constexpr double kDefaultEfSearch = 40;
    const bool is_hnsw = index_.descriptor.declared_method == "hnsw";
    const std::string name = is_hnsw ? "hnsw.ef_search" : "ivfflat.probes";
    const std::string text = session != nullptr ? session->Setting(name).value_or("") : "";
    if (text.empty()) return size_t(usual);
    int value = 0;
    if (!absl::SimpleAtoi(text, &value) || value < 1)
      return Status(Code::kInvalidArgument, "22023", "invalid value for parameter \"" + name + "\": \"" + text + "\"");
    return is_hnsw ? size_t(std::ceil(usual * value / kDefaultEfSearch)) : size_t(value);
  }

  Status ReadLists(ExecState& state, size_t count, double gap_max) {
    constexpr size_t kListsAtOnceMax = 64;  // each has its centroid
    const auto has_next = [&] { return count > 0 && !order_->empty() && order_->gap() <= gap_max; };
    while (has_next()) {
      std::vector<UnreadList> lists;
      for (; has_next() && lists.size() < kListsAtOnceMax; --count) lists.push_back(order_->Take());
      search_.lists_read += lists.size();
      RETURN_IF_ERROR(Read(state, std::move(lists)));
    }
    return OkStatus();
  }

  Status Read(ExecState& state, std::vector<UnreadList> lists) {
    search_.target.horizon = Horizon();
    return bounds_.Read(state, search_.target, std::move(lists), [&](BoundedEntries found) {
      search_.entries += found.entries_read;
      const KvBlock& page = search_.pages.emplace_back(std::move(found.entries));
      auto bound = found.bounds.begin();
      for (auto entry = page.Begin(); bound != found.bounds.end() && entry.Next();)
        search_.candidates.push({*bound++, {entry.key(), entry.value()}});
      search_.bytes += page.bytes() + page.count() * sizeof(Candidate);
      return state.env.memory.Resize(charged_, search_.bytes);
    });
  }

  Status FetchRows(ExecState& state, RowBatch& out) {
    constexpr uint64_t kFetchedMin = 16;
    constexpr uint64_t kFetchedMax = 256;
    const uint64_t rows = std::clamp(std::max(search_.wanted, search_.fetched), kFetchedMin, kFetchedMax);
    const auto batch = std::make_shared<kv::Batch>();
    for (; batch->requests.size() < rows && HasCandidate(); search_.candidates.pop()) {
      const IndexAccess::Pair& entry = search_.candidates.top().entry;
      RETURN_IF_ERROR(access_.AskRow(entry.key, entry.value, *batch));
    }
    RETURN_IF_ERROR(state.RunKv(*batch, node_.table.get()));
    out.Reset(node_.ordinals.size());
    out.Pin(batch, BytesOfPage(*batch));
    for (size_t i = 0; i < batch->requests.size(); ++i) RETURN_IF_ERROR(access_.TakeRow(*batch, i, out.AddRow()));
    if (node_.filter) RETURN_IF_ERROR(state.Filter(*node_.filter, out));
    search_.fetched += batch->requests.size();
    search_.rejected += batch->requests.size() - out.count();
    for (size_t i = 0; i < out.count(); ++i) {
      Datum distance;
      RETURN_IF_ERROR(Evaluate(*node_.nearest.distance, state.expr, out.row(i), &distance));
      if (distance.is_null() || std::isnan(distance.as_float())) continue;
      search_.nearest.push(distance.as_float());
      if (search_.nearest.size() > search_.wanted) search_.nearest.pop();
    }
    return OkStatus();
  }

  const PhysicalScan& node_;
  const IndexAccess& access_;
  const Table::Index& index_;
  ListBounds bounds_;
  std::optional<ListOrder> order_;
  Search search_;
  uint64_t charged_ = 0;
};

}  // namespace

OperatorPtr MakeNearestScan(const PhysicalScan& node, const IndexAccess& access) {
  return std::make_unique<NearestScan>(node, access);
}

}  // namespace orrery::sql
