#include "sql/exec/fragments/fragment_stream.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "orrery/kv/api/cold_keys.h"
#include "orrery/sql/exec/kv_errors.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/fragments/engine_parts.h"
#include "sql/exec/fragments/fragment_wire.h"
#include "sql/exec/fragments/unread_spans.h"
#include "sql/exec/key_spans.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql::columnar {
namespace {

constexpr uint64_t kRoundPiecesMax = 1024;  // for each node
constexpr uint64_t kRoundRangesMax = 256;

// Dumps and data changes are no reason to expect more scans.
bool IsReport(const PhysicalPlan& plan) {
  const PhysicalNode* node = plan.root.get();
  while (node->kind == PhysicalKind::kProject && !node->inputs.empty()) node = node->inputs[0].get();
  return plan.read_only && (node->kind != PhysicalKind::kScan || node->As<PhysicalScan>().filter);
}

Fragment InSession(Fragment fragment, const ExecState& state) {
  fragment.format = state.env.eval.format;
  fragment.text_bytes_max = TextBytesMax(state);
  fragment.settings = state.env.workspace->settings;
  return fragment;
}

std::vector<SpanTarget> LocateSpans(const std::vector<kv::Span>& spans, size_t count, const ExecState& state) {
  std::vector<SpanTarget> out;
  for (const kv::Span& span : spans) {
    for (std::string key = span.start; key < span.end && out.size() < count; key = out.back().span.end) {
      auto range = state.env.workspace->engine->options().sender.Locate(*state.context, key);
      if (!range.ok()) {  // the scan itself waits for the range, or reports the error
        out.push_back({{key, span.end}, {}});
        return out;
      }
      out.push_back({{key, std::min(span.end, range->descriptor->end)}, std::move(*range)});
    }
  }
  return out;
}

class Rounds {
 public:
  // Rounds begin with `first_pieces` and grow.
  Rounds(Fragment fragment, const std::vector<kv::Span>& spans, uint64_t first_pieces, ExecState& state, Traffic* shown)
      : fragment_(std::move(fragment)),
        state_(state),
        engine_(*state.env.workspace->engine),
        node_(engine_.options()),
        shown_(shown),
        memory_(state.env.memory, nullptr),
        pieces_max_(first_pieces),
        unread_(spans) {
    span_ = {unread_.First().start, unread_.List().back().end};
  }

  const Fragment& fragment() const { return fragment_; }
  uint64_t rows_read() const { return rows_read_; }

  // In key order. None at the end.
  StatusOr<std::optional<Piece>> Next() {
    // Leaseholders do not have cold rows. These never change, so they need no stamp either.
    if (!unread_.empty() && !kv::ColdAnchorOf(span_.start).empty()) {
      const kv::Span span = unread_.First();
      RETURN_IF_ERROR(unread_.Remove(span));
      return std::optional(Piece{.span = span, .has_values_apart = true});
    }
    while (!unread_.empty() && (ready_.empty() || unread_.First().start < ready_.begin()->first))
      RETURN_IF_ERROR(RunRound());
    if (ready_.empty()) return std::optional<Piece>();
    Piece piece = std::move(ready_.extract(ready_.begin()).mapped());
    RETURN_IF_ERROR(memory_.Resize(memory_.bytes() - piece.bytes));
    return std::optional(std::move(piece));
  }

 private:
  struct Call {
    Assignment assignment;
    StatusOr<Outcome> outcome = Outcome();
  };

  bool CanSendTo(NodeId node) {
    if (!node || node == node_.node || failed_.contains(node) || !node_.version.IsActive(kv::Feature::kFragments))
      return false;
    if (!std::exchange(is_encoded_, true)) program_ = EncodeFragment(fragment_, node_, Remainder::kFiltered);
    return !program_.bytes.empty();
  }

  StatusOr<std::map<NodeId, Call>> Assign() {
    const uint64_t spare = state_.env.memory.spare_bytes();
    const uint64_t bytes_max = std::min(spare / 8, uint64_t{16} << 20);
    const uint64_t tasks_max = 1 + spare / kTaskBytes;
    // While much is waiting behind the first unread span, only that is read.
    const size_t count = memory_.bytes() > 2 * bytes_max ? 1 : std::min(pieces_max_, kRoundRangesMax);
    ASSIGN_OR_RETURN(const auto targets, FindLeaseholders(unread_.List(count), count, *fragment_.table, state_));
    std::map<NodeId, Call> calls;
    for (const SpanTarget& target : targets) {
      // A replica in this region serves the rows of a global table.
      const bool is_near = node_.sender.global_spans().any() && node_.sender.global_spans().Contains(target.span.start);
      const NodeId node = !is_near && CanSendTo(target.range.leaseholder) ? target.range.leaseholder : node_.node;
      if (!calls.contains(node) && calls.size() >= tasks_max) break;
      Assignment& assignment = calls[node].assignment;
      assignment.spans.push_back(target.span);
      assignment.reads_remotely |= node != target.range.leaseholder;
      if (shown_ != nullptr && target.range.descriptor && ranges_.insert(target.range.descriptor->range).second)
        ++shown_->ranges;
    }
    for (auto& [node, call] : calls) {
      call.assignment.pieces_max = pieces_max_;
      call.assignment.bytes_max = 1 + bytes_max / calls.size();
      call.assignment.workers_max =
          std::min<uint64_t>({tasks_max / calls.size(), pieces_max_, fragment_.settings.workers_max});
      call.assignment.pieces_before = pieces_;
    }
    pieces_max_ = std::min(2 * pieces_max_, kRoundPiecesMax);
    return calls;
  }

  Status RunRound() {
    ASSIGN_OR_RETURN(auto calls, Assign());
    const kv::DelegatedRead reads{span_, OwnWritesUpTo(state_),
                                  [&](const kv::BatchHeader& header) { return Perform(header, calls); }};
    RETURN_IF_ERROR(ToSqlError(state_.env.txn->Delegate(*state_.context, reads), fragment_.table.get()));
    for (auto& [node, call] : calls) {
      if (!call.outcome.ok()) continue;
      const FragmentWork& work = call.outcome->work;
      rows_read_ += work.rows_read;
      if (shown_ != nullptr) shown_->fragments[node.value()].Add(work);
      if (state_.env.traffic != nullptr)
        *state_.env.traffic += {.bytes_read = work.bytes_read, .rows_read = work.rows_read};
      for (Piece& piece : call.outcome->pieces) RETURN_IF_ERROR(Accept(std::move(piece)));
    }
    return OkStatus();
  }

  StatusOr<std::vector<kv::Span>> Perform(kv::BatchHeader header, std::map<NodeId, Call>& calls) {
    header.lock_timeout_ns = uint64_t(state_.env.lock_timeout.count());
    runtime::TaskGroup group(*state_.context, "fragments");
    for (auto& entry : calls) {
      entry.second.assignment.header = header;
      if (entry.first == node_.node) continue;
      group.Spawn({.name = "fragment call"}, [this, &entry](const runtime::Context& context) {
        entry.second.outcome = CallFragment(context, node_, entry.first, program_, entry.second.assignment);
        return OkStatus();
      });
    }
    if (const auto own = calls.find(node_.node); own != calls.end())
      own->second.outcome = RunFragment(*state_.context, engine_, fragment_, own->second.assignment);
    RETURN_IF_ERROR(group.Join());
    RETURN_IF_ERROR(Checkpoint(*state_.context));
    std::vector<kv::Span> covered;
    for (const auto& [node, call] : calls) {
      if (call.outcome.ok()) {
        for (const Piece& piece : call.outcome->pieces) covered.push_back(piece.span);
        continue;
      }
      const Status& error = call.outcome.status();
      if (node == node_.node || IsErrorOfTransaction(error)) return error;
      ORRERY_PROBE(node_.runtime, "sql: a fragment is retried");
      engine_.parts().fragments_failed.Add();
      failed_.insert(node);
      repeats_by_mistake_ = node_.planted == kv::PlantedBug::kCountsFragmentsTwice;
    }
    return covered;
  }

  // Each key is accepted once.
  Status Accept(Piece piece) {
    if (std::exchange(repeats_by_mistake_, false))
      ready_.emplace(piece.span.start + '\0', piece).first->second.bytes = 0;
    RETURN_IF_ERROR(unread_.Remove(piece.span));
    ++pieces_;
    RETURN_IF_ERROR(memory_.Add(piece.bytes));
    Piece& place = ready_[piece.span.start];
    place = std::move(piece);
    return OkStatus();
  }

  Fragment fragment_;
  kv::Span span_;  // around all spans
  ExecState& state_;
  QueryEngine& engine_;
  const QueryEngineOptions& node_;
  Traffic* const shown_;
  SpillBudget memory_;  // of ready_
  uint64_t pieces_max_;
  uint64_t pieces_ = 0;
  uint64_t rows_read_ = 0;
  UnreadSpans unread_;
  std::map<std::string, Piece> ready_;  // by the start of their spans
  std::set<NodeId> failed_;             // the gateway reads their ranges itself
  std::set<RangeId> ranges_;
  Program program_;
  bool is_encoded_ = false;
  bool repeats_by_mistake_ = false;
};

// Reads the span of a piece that needs values stored apart, or cold rows. The transaction's own scans fetch them.
class PageStream final : public Stream {
 public:
  PageStream(const Fragment& fragment, const kv::Span& span, ExecState& state)
      : fragment_(fragment), reader_(*fragment.table, fragment.index, fragment.ordinals), rest_(span), state_(state) {}

  Status Next(ColumnBatch& out) override {
    BatchBuilder rows(fragment_.scanned());
    for (OwnedRow row(fragment_.ordinals.size()); rest_ && rows.size() == 0;) {
      kv::Batch batch;
      batch.max_keys = kBatchRows;
      batch.max_bytes = uint64_t{2} << 20;
      batch.Scan(*rest_);
      RETURN_IF_ERROR(state_.RunKv(batch, fragment_.table.get()));
      const auto& page = std::get<kv::ScanResponse>(batch.responses[0]);
      for (auto pair = page.rows.Begin(); pair.Next(); rows.AddRow(row))
        RETURN_IF_ERROR(reader_.Read(pair.key(), pair.value(), row));
      rest_ = page.resume;
    }
    out = rows.Finish();
    return OkStatus();
  }

 private:
  const Fragment& fragment_;
  const RowReader reader_;
  std::optional<kv::Span> rest_;
  ExecState& state_;
};

class FragmentStream final : public Stream {
 public:
  FragmentStream(const FragmentPlan& plan, const std::vector<kv::Span>& spans, BatchEvaluator& evaluator,
                 ExecState& state)
      : rounds_(MakeFragment(plan, state), spans,
                plan.scan.row_hint || state.env.workspace->settings.seed % 3 == 1 ? 1 : kRoundPiecesMax, state,
                plan.counters != nullptr ? &plan.counters->traffic : nullptr),
        counts_(plan.counts),
        evaluator_(evaluator),
        state_(state) {}

  Status Next(ColumnBatch& out) override {
    while (true) {
      RETURN_IF_ERROR(current_->Next(out));
      if (out.size > 0) return OkStatus();
      ASSIGN_OR_RETURN(std::optional<Piece> piece, rounds_.Next());
      if (!piece) return OkStatus();
      const std::vector<Step>& steps = rounds_.fragment().steps;
      if (!piece->has_values_apart) {
        current_ = FinishPiece(std::move(*piece), steps, evaluator_, counts_);
        continue;
      }
      current_ = std::make_unique<PageStream>(rounds_.fragment(), piece->span, state_);
      for (size_t i = 0; i < steps.size(); ++i) current_ = Apply(steps[i], std::move(current_), evaluator_, counts_[i]);
    }
  }

 private:
  Rounds rounds_;
  const std::span<StepCounts> counts_;
  BatchEvaluator& evaluator_;
  ExecState& state_;
  StreamPtr current_ = StreamOf({});
};

}  // namespace

bool CanRunFragments(const ExecState& state) {
  const bool is_rationed = state.allowance.rows < UINT64_MAX / 2;
  return state.env.workspace != nullptr && state.env.txn != nullptr && state.env.sampled_span == nullptr &&
         !is_rationed;
}

size_t TextBytesMax(const ExecState& state) {
  return state.env.eval.cache != nullptr ? state.env.eval.cache->text_bytes_max() : EvalCache::kTextBytesMax;
}

Fragment MakeFragment(const FragmentPlan& plan, const ExecState& state) {
  return InSession({.table = plan.scan.table,
                    .index = plan.scan.index,
                    .ordinals = plan.scan.ordinals,
                    .steps = {plan.steps.begin(), plan.steps.end()},
                    .output = plan.output,
                    .builds_files = IsReport(state.plan)},
                   state);
}

uint32_t OwnWritesUpTo(const ExecState& state) {
  return state.own_writes_up_to != 0 ? state.own_writes_up_to : state.env.own_writes_up_to;
}

StatusOr<std::vector<SpanTarget>> FindLeaseholders(const std::vector<kv::Span>& spans, size_t count, const Table& table,
                                                   ExecState& state) {
  std::vector<SpanTarget> targets = LocateSpans(spans, count, state);
  kv::Batch probes;
  for (const SpanTarget& target : targets)
    if (target.range.leaseholder != state.env.workspace->engine->options().node) probes.Get(target.span.start + '\0');
  if (probes.requests.empty()) return targets;
  RETURN_IF_ERROR(state.RunKv(probes, &table));
  return LocateSpans(spans, count, state);
}

StatusOr<StreamPtr> StartFragments(const FragmentPlan& plan, BatchEvaluator& evaluator, ExecState& state) {
  ASSIGN_OR_RETURN(const auto spans, SpansOf(plan.scan, state, plan.scan.table->indexes[plan.scan.index].key_prefix));
  if (spans.empty()) return StreamOf({});
  return StreamPtr(std::make_unique<FragmentStream>(plan, spans, evaluator, state));
}

StatusOr<std::optional<uint64_t>> StampTables(ExecState& state, double rows_max) {
  constexpr double kRowsPerPiece = 30'000;
  uint64_t stamp = 0;
  for (const TableUse& use : state.plan.uses) {
    if (!use.table || use.table->is_view() || use.table->virtual_table) continue;
    const std::string& prefix = use.table->key_prefix();
    const auto pieces = uint64_t(std::min(1 + rows_max / kRowsPerPiece, double{kRoundPiecesMax}));
    Rounds rounds(InSession({.table = use.table, .stamps_only = true}, state), {{prefix, ordered::PrefixEnd(prefix)}},
                  pieces, state, nullptr);
    while (true) {
      ASSIGN_OR_RETURN(const std::optional<Piece> piece, rounds.Next());
      if (!piece) break;
      if (double(rounds.rows_read()) > rows_max) return std::optional<uint64_t>();
      stamp += piece->stamp;
    }
  }
  return std::optional(stamp);
}

}  // namespace orrery::sql::columnar
