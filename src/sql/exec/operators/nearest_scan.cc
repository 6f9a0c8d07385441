#include "sql/exec/operators/nearest_scan.h"

#include <algorithm>
#include <cmath>
#include <queue>

#include "absl/strings/numbers.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/exec/vector_training.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/index_access.h"

namespace orrery::sql {
namespace {

// Reads the most promising lists, and fetches their rows by ascending lower bound until no other can be among the
// nearest. The sort above it orders the rows.
class NearestScan final : public RowOperator {
 public:
  NearestScan(const PhysicalScan& node, const IndexAccess& access)
      : node_(node), access_(access), index_(node.table->indexes[node.index]), row_key_(*node.table, node.index) {}
  bool CellsLiveWithPins() const override { return true; }

  Status Open(ExecState& state) override {
    search_ = {};
    Datum target;
    RETURN_IF_ERROR(Evaluate(*node_.nearest.target, state.expr, {}, &target));
    ASSIGN_OR_RETURN(const std::optional<int64_t> count, EvaluateCount(*node_.nearest.count, state.expr));
    search_.wanted = uint64_t(std::clamp<int64_t>(count.value_or(INT32_MAX), 1, INT32_MAX));
    const VectorLists lists(index_.descriptor.centroids);
    if (!target.is_null()) {
      search_.target.emplace(*MetricOf(index_.descriptor), VectorFor(index_.descriptor, target));
      search_.lists = lists.Ranked(*search_.target);
    }
    while (search_.lists.size() < lists.size()) search_.lists.push_back(uint16_t(search_.lists.size()));
    ASSIGN_OR_RETURN(const size_t probes, ProbeCount(state.env.eval.format.session));
    if (probes >= lists.size() || index_.descriptor.declared_method != "hnsw") return ReadLists(state, probes);
    // Lists near the mean are long and rank high for every target, so the effort is counted in entries.
    search_.entries_min = probes * lists.trained_vectors() / lists.size();
    return ReadLists(state, 1 + probes / 8);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    for (out.Reset(node_.ordinals.size()); out.empty();) {
      RETURN_IF_ERROR(Checkpoint(*state.context));
      // The more rows the filter rejects, the farther away the result is.
      while (search_.lists_read < search_.lists.size() &&
             search_.entries <
                 std::max<uint64_t>(search_.entries_min, kVectorEntriesPerRow * (search_.wanted + search_.rejected)))
        RETURN_IF_ERROR(ReadLists(state, 1 + search_.lists_read / 4));
      if (search_.candidates.empty() && Horizon() == HUGE_VAL && search_.lists.back() != kListOfNulls) {
        search_.lists.push_back(kListOfNulls);
        RETURN_IF_ERROR(ReadLists(state, search_.lists.size()));
      }
      if (!HasCandidate()) break;
      RETURN_IF_ERROR(FetchRows(state, out));
    }
    return OkStatus();
  }

 private:
  using Candidate = std::pair<double, std::string>;  // a lower bound and the row's key
  struct Search {
    std::optional<IndexedVector> target;
    std::vector<uint16_t> lists;
    size_t lists_read = 0;
    uint64_t wanted = 0;
    uint64_t entries = 0;
    uint64_t entries_min = 0;
    uint64_t fetched = 0;
    uint64_t rejected = 0;
    uint64_t bytes = 0;
    std::priority_queue<Candidate, std::vector<Candidate>, std::greater<>> candidates;
    std::priority_queue<double> nearest;  // the `wanted` smallest distances so far
  };

  double Horizon() const { return search_.nearest.size() < search_.wanted ? HUGE_VAL : search_.nearest.top(); }
  bool HasCandidate() const { return !search_.candidates.empty() && search_.candidates.top().first <= Horizon(); }

  StatusOr<size_t> ProbeCount(const SessionInfo* session) const {
    constexpr double kDefaultEfSearch = 40;
    const bool is_hnsw = index_.descriptor.declared_method == "hnsw";
    const std::string name = is_hnsw ? "hnsw.ef_search" : "ivfflat.probes";
    const std::string text = session != nullptr ? session->Setting(name).value_or("") : "";
    const double usual = std::ceil(std::sqrt(search_.lists.size()) / 2);
    if (text.empty()) return size_t(usual);
    int value = 0;
    if (!absl::SimpleAtoi(text, &value) || value < 1)
      return Status(Code::kInvalidArgument, "22023", "invalid value for parameter \"" + name + "\": \"" + text + "\"");
    return is_hnsw ? size_t(std::ceil(usual * value / kDefaultEfSearch)) : size_t(value);
  }

  Status ReadLists(ExecState& state, size_t count) {
    constexpr uint64_t kListPageBytes = uint64_t{1} << 20U;
    std::vector<kv::Span> spans;
    while (spans.size() < count && search_.lists_read < search_.lists.size())
      spans.push_back(SpanOfVectorList(index_, search_.lists[search_.lists_read++]));
    std::ranges::sort(spans, {}, &kv::Span::start);
    while (!spans.empty()) {
      RETURN_IF_ERROR(Checkpoint(*state.context));
      kv::Batch batch;
      batch.max_bytes = kListPageBytes;
      for (const kv::Span& span : std::exchange(spans, {})) batch.Scan(span);
      RETURN_IF_ERROR(state.RunKv(batch, node_.table.get()));
      for (const kv::Response& response : batch.responses) {
        const auto& page = std::get<kv::ScanResponse>(response);
        if (page.resume) spans.push_back(*page.resume);
        RETURN_IF_ERROR(AddCandidates(page.rows));
      }
      RETURN_IF_ERROR(state.env.memory.Resize(charged_, search_.bytes));
    }
    return OkStatus();
  }

  Status AddCandidates(const KvBlock& entries) {
    for (auto entry = entries.Begin(); entry.Next(); ++search_.entries) {
      Datum code;
      RETURN_IF_ERROR(codes_.Read(entry.value(), {&code, 1}));
      const double bound = code.is_null() || !search_.target ? HUGE_VAL : search_.target->LowerBound(code.as_bytes());
      if (bound > Horizon()) continue;
      std::string key;
      RETURN_IF_ERROR(row_key_.Append(entry.key(), entry.value(), key));
      search_.bytes += sizeof(Candidate) + key.size();
      search_.candidates.emplace(bound, std::move(key));
    }
    return OkStatus();
  }

  Status FetchRows(ExecState& state, RowBatch& out) {
    constexpr uint64_t kFetchedMin = 16;
    constexpr uint64_t kFetchedMax = 256;
    const uint64_t rows = std::clamp(std::max(search_.wanted, search_.fetched), kFetchedMin, kFetchedMax);
    const auto batch = std::make_shared<kv::Batch>();
    for (; batch->requests.size() < rows && HasCandidate(); search_.candidates.pop())
      batch->Get(search_.candidates.top().second);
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
  const EntryRowKey row_key_;
  const TupleReader codes_{{{.id = kVectorCodeColumn, .type = oid::kBytea, .slot = 0}}};
  Search search_;
  uint64_t charged_ = 0;
};

}  // namespace

OperatorPtr MakeNearestScan(const PhysicalScan& node, const IndexAccess& access) {
  return std::make_unique<NearestScan>(node, access);
}

}  // namespace orrery::sql
