#include "sql/exec/fragments/shuffle.h"

#include <algorithm>
#include <cmath>
#include <deque>
#include <map>
#include <utility>

#include "orrery/base/containment.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/runtime/activity.h"
#include "orrery/runtime/probe.h"
#include "orrery/sql/exec/kv_errors.h"
#include "sql/exec/fragments/bucket.h"
#include "sql/exec/fragments/engine_parts.h"
#include "sql/exec/fragments/fragment_wire.h"
#include "sql/exec/key_spans.h"
#include "sql/exec/parallel/row_order.h"
#include "sql/exec/spill/spill_file.h"

namespace orrery::sql::columnar {
namespace {

// Each bucket scans both inputs, so their number is limited.
constexpr size_t kOwnersMax = 8;
constexpr size_t kBucketsPerOwnerMax = 16;
constexpr size_t kShuffledRangesMax = 4096;
constexpr uint64_t kValueBytes = 12;
constexpr double kShuffledRowsMin = 200'000;
constexpr uint64_t kBucketResultBytesMax = uint64_t{32} << 20;

bool ForcesShuffles(const ExecutionSettings& settings) { return settings.seed % 3 == 2; }
bool ForcesHalves(const ExecutionSettings& settings) { return settings.seed % 9 == 5; }

// From this cluster version on, nodes have the steps kInterval and kFinal.
constexpr kv::Feature kSortAndGroupBuckets{26};

// The rows that the buckets hold in memory.
double HeldRows(const PhysicalNode& node) {
  return (node.kind == PhysicalKind::kHashAggregate ? node : *node.inputs.back()).estimate.rows;
}

// One of `count` equal intervals of the hashes, or of the sample of a sort.
struct BucketShare {
  uint32_t number = 0;
  uint32_t count = 0;
  bool operator<(const BucketShare& other) const {
    return uint64_t{number} * other.count < uint64_t{other.number} * count;
  }
};

// Returns the pieces of all buckets in the order of their shares, and releases their memory as it goes. Batches that do
// not fit wait in a file.
class ShuffledStream final : public Stream {
 public:
  ShuffledStream(const ShufflePlan& plan, BatchEvaluator& evaluator, ExecState& state)
      : steps_(plan.steps),
        counts_(plan.counts),
        evaluator_(evaluator),
        memory_(state.env.memory, state.env.workspace),
        bytes_max_(state.env.memory.spare_bytes() / 4),
        file_(*state.env.workspace) {}

  Status Add(BucketShare share, Piece piece) {
    Waiting& waiting = waiting_.emplace(share, Waiting())->second;
    if (memory_.bytes() + piece.bytes <= bytes_max_ && !memory_.IsExceeded()) {
      waiting.piece = std::move(piece);
      return memory_.Add(waiting.piece.bytes);
    }
    for (ColumnBatch& batch : piece.batches) {
      const Piece part{.counts = std::vector<StepCounts>(piece.counts.size()), .batches = {std::move(batch)}};
      const Datum encoded = Datum::Bytes(EncodeBucketResult(BucketResult{.piece = part}));
      RETURN_IF_ERROR(file_.Add({&encoded, 1}));
    }
    waiting.piece.counts = std::move(piece.counts);
    ASSIGN_OR_RETURN(waiting.blocks, file_.Finish());
    return OkStatus();
  }

  Status Next(ColumnBatch& out) override {
    while (true) {
      RETURN_IF_ERROR(current_->Next(out));
      if (out.size > 0 || (pieces_.empty() && blocks_.empty() && waiting_.empty())) return OkStatus();
      if (pieces_.empty() && blocks_.empty()) {
        Waiting next = std::move(waiting_.extract(waiting_.begin()).mapped());
        pieces_.push_back(std::move(next.piece));
        blocks_.assign(next.blocks.begin(), next.blocks.end());
      }
      if (pieces_.empty()) RETURN_IF_ERROR(LoadBlock());
      RETURN_IF_ERROR(memory_.Resize(memory_.bytes() - std::exchange(current_bytes_, pieces_.front().bytes)));
      current_ = FinishPiece(std::move(pieces_.front()), steps_, evaluator_, counts_);
      pieces_.pop_front();
    }
  }

 private:
  struct Waiting {
    Piece piece;
    std::vector<SpillFile::Block> blocks;
  };

  Status LoadBlock() {
    std::vector<Datum> parts;
    RETURN_IF_ERROR(file_.Read(blocks_.front(), parts));
    blocks_.pop_front();
    for (const Datum& encoded : parts) {
      ASSIGN_OR_RETURN(BucketResult part, DecodeBucketResult(encoded.as_bytes()));
      RETURN_IF_ERROR(memory_.Add(pieces_.emplace_back(std::move(part.piece)).bytes));
    }
    return OkStatus();
  }

  const std::span<const Step> steps_;
  const std::span<StepCounts> counts_;
  BatchEvaluator& evaluator_;
  SpillBudget memory_;
  const uint64_t bytes_max_;  // the rest is for the buckets that are still to run
  SpillFile file_;
  std::multimap<BucketShare, Waiting> waiting_;
  std::deque<SpillFile::Block> blocks_;  // of the current bucket, like pieces_
  std::deque<Piece> pieces_;
  uint64_t current_bytes_ = 0;
  StreamPtr current_ = StreamOf({});
};

class Shuffle {
 public:
  Shuffle(const ShufflePlan& plan, ExecState& state)
      : plan_(plan),
        state_(state),
        engine_(*state.env.workspace->engine),
        node_(engine_.options()),
        settings_(state.env.workspace->settings) {}

  // False if the shuffle is not possible.
  StatusOr<bool> Prepare(BatchEvaluator& evaluator) {
    for (const ShuffleInput& input : plan_.inputs) {
      ASSIGN_OR_RETURN(const bool is_located, Locate(input.fragment.scan));
      if (!is_located) return false;
    }
    owners_ = {node_.node};
    for (const std::vector<NodeSpans>& sources : sources_)
      for (const NodeSpans& source : sources)
        if (owners_.size() < kOwnersMax && std::ranges::count(owners_, source.node) == 0)
          owners_.push_back(source.node);
    if (owners_.size() == 1 && !ForcesShuffles(settings_)) return false;
    spare_bytes_ = state_.env.memory.spare_bytes();
    const double each = ForcesShuffles(settings_) ? 1 + settings_.seed % 2 : BucketsPerOwner();
    if (each > kBucketsPerOwnerMax) return false;
    if (is_sort()) {
      if (!ForcesShuffles(settings_) && SortsQuicklyHere()) return false;
      RETURN_IF_ERROR(SampleKeys(evaluator));
      if (sample_.empty()) return false;
    }
    buckets_max_ = owners_.size() * kBucketsPerOwnerMax;
    const auto count = uint32_t(owners_.size() * size_t(std::max(1.0, each)));
    for (uint32_t i = 0; i < count; ++i) waiting_.push_back({i, count});
    return PrepareRound();
  }

  // False if a bucket was declined. In each round, an owner runs one bucket.
  StatusOr<bool> Run(ShuffledStream& out) {
    kv::Span all = spans_[0];
    for (const kv::Span& span : spans_) all = {std::min(all.start, span.start), std::max(all.end, span.end)};
    const kv::DelegatedRead reads{all, OwnWritesUpTo(state_),
                                  [this](const kv::BatchHeader& header) { return Perform(header); }};
    if (ForcesHalves(settings_)) calls_.back().bucket.result_bytes_max = 0;
    while (!calls_.empty()) {
      RETURN_IF_ERROR(
          ToSqlError(state_.env.txn->Delegate(*state_.context, reads), plan_.inputs[0].fragment.scan.table.get()));
      if (IsDeclined()) return false;
      for (Call& call : calls_) RETURN_IF_ERROR(Accept(std::move(call), out));
      if (!PrepareRound()) return false;
    }
    for (const Call& call : completed_) Count(call, &call == completed_.data());
    return true;
  }

 private:
  struct Call {
    NodeId owner;
    BucketShare share;
    Bucket bucket;
    StatusOr<BucketResult> result = BucketResult();
    bool is_repeated = false;  // on the gateway
  };

  bool is_sort() const { return plan_.steps[0].kind == Step::Kind::kSort; }
  uint64_t ResultBytesMax() const { return std::min(kBucketResultBytesMax, spare_bytes_ / 2 / owners_.size()); }

  // Sorting numbers in memory costs less than sending the rows once more.
  bool SortsQuicklyHere() const {
    constexpr Oid kStrings[] = {oid::kText, oid::kVarchar, oid::kBpchar, oid::kBytea, oid::kUuid};
    const auto is_string = [&](Comparator key) { return std::ranges::count(kStrings, key.type()) > 0; };
    return std::ranges::none_of(plan_.key_types, is_string) &&
           2 * HeldRows(plan_.node) * double(HeldBytesPerRow()) <= double(spare_bytes_);
  }

  double BucketsPerOwner() const {
    const double rows = HeldRows(plan_.node) / double(owners_.size());
    const double for_memory = 2 * rows * double(HeldBytesPerRow()) / double(spare_bytes_ + 1);
    // A sort returns all its rows, unless an aggregate follows.
    const bool returns_all = is_sort() && plan_.steps.back().kind != Step::Kind::kAggregate;
    const double returned = returns_all ? rows * double(std::ranges::count(plan_.output, true) * kValueBytes) : 0;
    return std::ceil(std::max(for_memory, 2 * returned / double(ResultBytesMax() + 1)));
  }

  // The sample is one small bucket of hashes. It stays empty if an expression fails, which the plan then reports.
  Status SampleKeys(BatchEvaluator& evaluator) {
    constexpr double kSampledRows = 2048;
    constexpr uint64_t kSampleBytesMax = uint64_t{2} << 20U;
    constexpr double kHashesMax = 1U << 20U;
    const ShuffleInput& input = plan_.inputs[0];
    const double one_in = ForcesShuffles(settings_) ? 2 : HeldRows(plan_.node) / kSampledRows;
    std::vector<Step> steps(input.fragment.steps.begin(), input.fragment.steps.end());
    steps.push_back({.kind = Step::Kind::kBucket,
                     .reads = input.fragment.output,
                     .keys = input.keys,
                     .types = plan_.key_types,
                     .limit = uint64_t(std::clamp(one_in, 1.0, kHashesMax))});
    std::vector<StepCounts> counts(steps.size());
    ASSIGN_OR_RETURN(
        const StreamPtr rows,
        StartFragments({input.fragment.scan, steps, input.fragment.output, counts, nullptr}, evaluator, state_));
    for (uint64_t bytes = 0; bytes < kSampleBytesMax;) {
      ColumnBatch batch;
      if (const Status status = rows->Next(batch); !status.ok()) {
        sample_.clear();
        return IsErrorOfExpression(status) ? OkStatus() : status;
      }
      if (batch.size == 0) break;
      const std::vector<VectorPtr> keys = batch.Values(input.keys);
      for (size_t i = 0; i < batch.size && bytes < kSampleBytesMax; ++i) {
        OwnedRow& row = sample_.emplace_back();
        for (const VectorPtr& key : keys) bytes += SampledBytes(row.emplace_back(key->At(i).Owned()));
      }
    }
    std::ranges::sort(sample_, [this](const OwnedRow& a, const OwnedRow& b) {
      for (size_t k = 0; k < a.size(); ++k) {
        const RowSorter::Key& key = plan_.steps[0].order[k];
        if (const auto order = key.comparator.Order(a[k], b[k], key.direction, key.nulls); order != 0) return order < 0;
      }
      return false;
    });
    return OkStatus();
  }
  static uint64_t SampledBytes(const Datum& value) {
    return 4 * sizeof(Datum) + (value.kind() == Datum::Kind::kBytes ? value.as_bytes().size() : 0);
  }

  // Keeps the input's rows that belong to the share. Adjacent shares of a sort have the same bound between them.
  Step ShareStep(const ShuffleInput& input, const ColumnMask& reads, BucketShare share) const {
    if (!is_sort()) {
      return {.kind = Step::Kind::kBucket,
              .reads = reads,
              .keys = input.keys,
              .types = plan_.key_types,
              .limit = share.count,
              .bucket = share.number};
    }
    Step step{.kind = Step::Kind::kInterval, .reads = reads, .order = plan_.steps[0].order};
    for (size_t k = 0; k < step.order.size(); ++k) step.order[k].cell = input.keys[k];
    const auto bound = [&](uint32_t number) {
      if (number == 0 || number == share.count) return std::vector<Datum>();
      const OwnedRow& row = sample_[sample_.size() * number / share.count];
      return std::vector<Datum>(row.begin(), row.end());
    };
    step.lower = bound(share.number);
    step.upper = bound(share.number + 1);
    return step;
  }

  // False if the steps cannot be sent.
  bool PrepareRound() {
    const Bucket limits{.memory_bytes_max = spare_bytes_ / 4 * 3,
                        .result_bytes_max = ResultBytesMax(),
                        .workers_max = std::min<uint64_t>(settings_.workers_max, 1 + spare_bytes_ / kTaskBytes)};
    for (calls_.clear(); calls_.size() < owners_.size() && !waiting_.empty(); waiting_.pop_front())
      calls_.push_back({owners_[calls_.size()], waiting_.front(), limits});
    return calls_.empty() || Encode();
  }

  Status Accept(Call call, ShuffledStream& out) {
    if (call.is_repeated) std::erase(owners_, call.owner);
    if (call.result->is_too_large) {
      // The halves go first, so that a key that is too frequent ends the shuffle early.
      for (const uint32_t half : {0, 1}) waiting_.push_front({2 * call.share.number + half, 2 * call.share.count});
      return OkStatus();
    }
    if (call.is_repeated && node_.planted == kv::PlantedBug::kBucketReadTwice)
      RETURN_IF_ERROR(out.Add(call.share, call.result->piece));
    RETURN_IF_ERROR(out.Add(call.share, std::move(call.result->piece)));
    completed_.push_back({call.owner, call.share, {}, std::move(call.result), call.is_repeated});
    return OkStatus();
  }

  StatusOr<bool> Locate(const PhysicalScan& scan) {
    ASSIGN_OR_RETURN(const auto spans, SpansOf(scan, state_, scan.table->indexes[scan.index].key_prefix));
    if (spans.empty() || !kv::ColdAnchorOf(spans[0].start).empty()) return false;
    ASSIGN_OR_RETURN(const auto targets, FindLeaseholders(spans, kShuffledRangesMax, *scan.table, state_));
    if (targets.back().span.end != spans.back().end) return false;
    std::map<NodeId, std::vector<kv::Span>> by_node;
    for (const SpanTarget& target : targets)
      by_node[target.range.leaseholder ? target.range.leaseholder : node_.node].push_back(target.span);
    std::vector<NodeSpans>& sources = sources_.emplace_back();
    for (auto& [node, own] : by_node) sources.push_back({node, std::move(own)});
    spans_.insert(spans_.end(), spans.begin(), spans.end());
    range_counts_.push_back(targets.size());
    return true;
  }

  uint64_t HeldBytesPerRow() const {
    const ShuffleInput& held = plan_.inputs.back();
    const auto columns = uint64_t(std::ranges::count(held.fragment.output, true));
    return columns * kValueBytes + (plan_.inputs.size() == 2 ? JoinTable::IndexBytes(1, held.keys.size())
                                                             : RowOrder::kBytesPerRow + columns * kValueBytes);
  }

  bool Encode() {
    Fragment tail = MakeFragment({plan_.inputs[0].fragment.scan, plan_.steps, plan_.output, {}, nullptr}, state_);
    tail.ordinals.clear();
    const Program program = EncodeFragment(tail, node_, Remainder::kOmitted);
    if (program.steps == 0) return false;
    for (Call& call : calls_) call.bucket.program = program.bytes;
    for (size_t input = 0; input < plan_.inputs.size(); ++input) {
      const ShuffleInput& side = plan_.inputs[input];
      Fragment fragment = MakeFragment(side.fragment, state_);
      // A partial aggregate follows the choice of rows, so that each row is aggregated once.
      const bool aggregates = plan_.steps[0].kind == Step::Kind::kFinal;
      const ColumnMask reads = aggregates ? fragment.steps.back().reads : fragment.output;
      Step& choice = *fragment.steps.emplace(fragment.steps.end() - (aggregates ? 1 : 0));
      for (Call& call : calls_) {
        choice = ShareStep(side, reads, call.share);
        Program whole = EncodeFragment(fragment, node_, Remainder::kOmitted);
        if (whole.steps < fragment.steps.size()) return false;
        call.bucket.inputs.push_back({std::move(whole.bytes), sources_[input]});
        call.bucket.right_keys = side.keys;
      }
    }
    return true;
  }

  bool EndsShuffle(const Call& call) const {
    return call.result.ok() && call.result->is_declined &&
           (!call.result->is_too_large || call.share.count > buckets_max_ / 2);
  }
  bool IsDeclined() const {
    return std::ranges::any_of(calls_, [this](const Call& call) { return EndsShuffle(call); });
  }

  // The gateway repeats the buckets of the owners that fail.
  StatusOr<std::vector<kv::Span>> Perform(kv::BatchHeader header) {
    header.lock_timeout_ns = uint64_t(state_.env.lock_timeout.count());
    for (Call& call : calls_) {
      call.bucket.header = header;
      call.result = UnavailableError("the bucket has not run");
    }
    runtime::TaskGroup group(*state_.context, "shuffle");
    const auto run_owner = [this, &group](const runtime::Context& context, size_t owner) {
      Call& call = calls_[owner];
      call.result = owner == 0 ? RunBucket(context, engine_, call.bucket) : CallOwner(context, call);
      if (EndsShuffle(call) || IsErrorOfTransaction(call.result.status())) group.Cancel();
      return OkStatus();
    };
    for (size_t owner = 1; owner < calls_.size(); ++owner)
      group.Spawn({.name = "bucket call"},
                  [&, owner](const runtime::Context& context) { return run_owner(context, owner); });
    const Status own = ContainStatus([&] { return run_owner(group.context(), 0); });
    RETURN_IF_ERROR(group.Join());
    RETURN_IF_ERROR(own);
    RETURN_IF_ERROR(state_.context->Check());
    for (const Call& call : calls_)
      if (IsErrorOfTransaction(call.result.status())) return call.result.status();
    for (Call& call : calls_) {
      if (call.result.ok() || IsDeclined()) continue;
      if (call.owner == node_.node) return call.result.status();
      ORRERY_PROBE(node_.runtime, "sql: a bucket is repeated");
      engine_.parts().fragments_failed.Add();
      call.is_repeated = true;
      call.result = RunBucket(*state_.context, engine_, call.bucket);
      RETURN_IF_ERROR(call.result.status());
    }
    return IsDeclined() ? std::vector<kv::Span>() : spans_;
  }

  StatusOr<BucketResult> CallOwner(const runtime::Context& context, const Call& call) const {
    constexpr double kPatienceMicrosPerRow = 2;  // several times what a row takes
    double rows = 0;
    for (const PhysicalNodePtr& input : plan_.node.inputs) rows += input->estimate.rows;
    const Duration timeout =
        kFragmentTimeout + std::chrono::microseconds(int64_t(std::min(rows, 1e10) * kPatienceMicrosPerRow));
    const runtime::ScopedSpan span(context, "bucket", [&] { return "node " + ToString(call.owner); });
    const runtime::ScopedWait waiting(context, runtime::WaitEvent::kRemote);
    ASSIGN_OR_RETURN(const std::string response,
                     node_.runtime.transport().Call(context.WithTimeout(timeout), call.owner,
                                                    runtime::Method::kFragment, EncodeBucket(call.bucket)));
    return DecodeBucketResult(response);
  }

  // All buckets have applied the steps of the inputs to the same rows, so those count once.
  void Count(const Call& call, bool is_first) {
    const BucketResult& result = *call.result;
    if (plan_.counters != nullptr)
      plan_.counters->traffic.fragments[(call.is_repeated ? node_.node : call.owner).value()].Add(result.work);
    for (size_t input = 0; input < std::min(plan_.inputs.size(), result.inputs.size()); ++input) {
      const FragmentPlan& fragment = plan_.inputs[input].fragment;
      const InputCounts& counts = result.inputs[input];
      for (size_t i = 0; is_first && i < std::min(fragment.steps.size(), counts.steps.size()); ++i)
        fragment.counts[i] += counts.steps[i];
      if (is_first && fragment.counters != nullptr) fragment.counters->traffic.ranges += range_counts_[input];
      for (const auto& [node, work] : counts.scans) {
        if (fragment.counters != nullptr) fragment.counters->traffic.fragments[node.value()].Add(work);
        if (state_.env.traffic != nullptr)
          *state_.env.traffic += {.bytes_read = work.bytes_read, .rows_read = work.rows_read};
      }
    }
  }

  const ShufflePlan& plan_;
  ExecState& state_;
  QueryEngine& engine_;
  const QueryEngineOptions& node_;
  const ExecutionSettings& settings_;
  std::vector<kv::Span> spans_;                  // of all inputs
  std::vector<std::vector<NodeSpans>> sources_;  // by input
  std::vector<size_t> range_counts_;             // likewise
  std::vector<NodeId> owners_;                   // the first is the gateway
  uint64_t spare_bytes_ = 0;                     // of the statement, before the shuffle
  size_t buckets_max_ = 0;
  std::vector<OwnedRow> sample_;  // of a sort: some of its keys, in order
  std::deque<BucketShare> waiting_;
  std::vector<Call> calls_;      // of this round
  std::vector<Call> completed_;  // without their rows
};

}  // namespace

bool MayShuffle(const PhysicalNode& node, const PhysicalScan& left, const PhysicalScan* right, const ExecState& state) {
  if (!CanRunFragments(state) || !state.plan.read_only || state.plan.calls_volatile || state.recursions > 0)
    return false;
  const ExecutionSettings& settings = state.env.workspace->settings;
  const bool is_window = node.kind == PhysicalKind::kWindow;
  const bool is_join = node.kind == PhysicalKind::kHashJoin;
  const kv::Feature needed = is_window || is_join ? kv::Feature::kSpanWork : kSortAndGroupBuckets;
  if (!settings.uses_shuffles || !state.env.workspace->engine->options().version.IsActive(needed)) return false;
  const bool keeps_order = is_window
                               ? node.As<PhysicalWindow>().keeps_order || node.As<PhysicalWindow>().partition_by.empty()
                               : is_join && node.As<PhysicalHashJoin>().keeps_order;
  if (keeps_order || left.row_hint) return false;
  if (ForcesShuffles(settings)) return true;
  const auto is_shared = [&](const PhysicalScan* scan) {
    if (scan == nullptr) return false;
    const auto range = state.env.workspace->engine->options().sender.cache().Find(scan->table->key_prefix());
    return !range || range->descriptor->replicas.size() > 1;
  };
  return HeldRows(node) >= kShuffledRowsMin && (is_shared(&left) || is_shared(right));
}

StatusOr<StreamPtr> TryShuffle(const ShufflePlan& plan, BatchEvaluator& evaluator, ExecState& state) {
  Shuffle shuffle(plan, state);
  ASSIGN_OR_RETURN(const bool is_possible, shuffle.Prepare(evaluator));
  if (!is_possible) return StreamPtr();
  auto out = std::make_unique<ShuffledStream>(plan, evaluator, state);
  ASSIGN_OR_RETURN(const bool is_complete, shuffle.Run(*out));
  if (is_complete) return StreamPtr(std::move(out));
  state.env.workspace->engine->parts().shuffles_declined.Add();
  return StreamPtr();
}

}  // namespace orrery::sql::columnar
