// Scans of an index other than the table's own keys, and of several spans of any: entries come in pages, in the order
// of their keys, and the rows that are wanted of them are fetched in batches, which keep the order.
#include <algorithm>

#include "orrery/kv/api/errors.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/index_access.h"
#include "sql/exec/key_spans.h"
#include "sql/exec/operator.h"
#include "sql/exec/operators/bucket_merge.h"
#include "sql/exec/operators/lexeme_search.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kFirstEntries = 128;  // of a page
constexpr uint64_t kEntriesMax = 4 * RowBatch::kRowsMax;
constexpr uint64_t kEntryBytesMax = uint64_t{2} << 20;
constexpr size_t kSpansMax = 256;  // asked for in one KV batch
constexpr size_t kFirstFetched = 16;

class IndexScanOperator final : public RowOperator {
 public:
  IndexScanOperator(const PhysicalScan& node, const IndexAccess& access)
      : node_(node),
        access_(access),
        filter_may_fail_(node.filter && MayFail(*node.filter)),
        text_query_(LexemeSearch::QueryOf(node)) {
    if (text_query_ != nullptr && access.row_filter() != nullptr)
      filter_of_matches_ = LexemeSearch::WithoutMatch(*access.row_filter(), *text_query_);
  }
  bool CellsLiveWithPins() const override { return true; }

  Status Open(ExecState& state) override {
    page_.reset();
    next_span_ = 0;
    spans_.clear();
    if (node_.skips_first) {
      unskipped_ = kv::Span{index().key_prefix, ordered::PrefixEnd(index().key_prefix)};
    } else {
      ASSIGN_OR_RETURN(spans_, SpansOf(node_, state, index().key_prefix));
    }
    if (text_query_ != nullptr) {
      Datum query;
      RETURN_IF_ERROR(Evaluate(*text_query_, state.expr, {}, &query));
      search_ = std::make_unique<LexemeSearch>(node_, TsQuery(query.is_null() ? "" : query.as_bytes()));
    }
    buckets_.reset();
    if (ReadsAllBuckets(node_)) {
      if (state.env.sampled_span != nullptr && node_.index == 0) spans_ = {*state.env.sampled_span};
      buckets_.emplace(node_, spans_);
    }
    if (node_.reverse) std::reverse(spans_.begin(), spans_.end());
    uint64_t bytes = 0;
    for (const kv::Span& span : spans_) bytes += sizeof span + span.start.size() + span.end.size();
    RETURN_IF_ERROR(state.env.memory.Resize(span_bytes_, bytes));
    RETURN_IF_ERROR(state.env.memory.Resize(page_bytes_, 0));
    const uint64_t hint = std::clamp<uint64_t>(node_.row_hint.value_or(RowBatch::kRowsMax), 1, RowBatch::kRowsMax);
    const uint64_t first_entries = SeededLimit(state.env.workspace, SeededChoice::kFirstPage, kFirstEntries);
    page_entries_ = node_.filter ? first_entries : std::min(hint, first_entries);
    // Of rows that do not pass, some more are looked at than are wanted; without a hint all may be wanted.
    fetched_rows_ = node_.row_hint ? std::max<size_t>(hint, node_.filter ? kFirstFetched : 1) : RowBatch::kRowsMax;
    return OkStatus();
  }

  Status Next(ExecState& state, RowBatch& out) override {
    do {
      out.Reset(node_.ordinals.size());
      while (!page_ && next_span_ >= spans_.size() && unskipped_) RETURN_IF_ERROR(Skip(state));
      if (!page_ && next_span_ >= spans_.size()) return OkStatus();
      RETURN_IF_ERROR(Checkpoint(*state.context));
      RETURN_IF_ERROR(access_.fetches() ? FetchRows(state, out) : TakeEntries(state, RowsToTake(out), out));
      const Expr* const filter = search_ && search_->is_exact() ? filter_of_matches_.get() : access_.row_filter();
      if (filter != nullptr) RETURN_IF_ERROR(state.Filter(*filter, out));
    } while (out.empty());
    return OkStatus();
  }

 private:
  const Table::Index& index() const { return node_.table->indexes[node_.index]; }
  kv::Direction direction() const { return node_.reverse ? kv::Direction::kReverse : kv::Direction::kForward; }

  // Removes from `span` the keys that share their first `parts` columns with the first of `rows`; returns that prefix.
  StatusOr<std::string> StepOver(const KvBlock& rows, size_t parts, kv::Span& span) const {
    KvBlock::Cursor first = rows.Begin();
    if (!first.Next()) return DataLossError("malformed scan result");
    std::string_view rest = first.key().substr(index().key_prefix.size());
    for (size_t i = 0; i < parts; ++i)
      RETURN_IF_ERROR(SkipKeyColumn(rest, index().parts[i].type, index().parts[i].direction));
    std::string prefix(first.key().substr(0, first.key().size() - rest.size()));
    (node_.reverse ? span.end : span.start) = node_.reverse ? prefix : ordered::PrefixEnd(prefix);
    return prefix;
  }

  // Finds the next value of the first column, and the span to read for it.
  Status Skip(ExecState& state) {
    RETURN_IF_ERROR(Checkpoint(*state.context));
    kv::Batch batch;
    batch.max_keys = 1;
    batch.Scan(*unskipped_, direction());
    RETURN_IF_ERROR(state.RunKv(batch, node_.table.get()));
    const auto& found = std::get<kv::ScanResponse>(batch.responses[0]);
    if (found.rows.count() == 0) {
      unskipped_ = found.resume;
      return OkStatus();
    }
    ASSIGN_OR_RETURN(const std::string prefix, StepOver(found.rows, 1, *unskipped_));
    if (unskipped_->start >= unskipped_->end) unskipped_.reset();
    next_span_ = 0;
    ASSIGN_OR_RETURN(spans_, SpansOf(node_, state, prefix));
    return OkStatus();
  }

  // No filter may fail for a row that nobody would come to.
  size_t RowsToTake(const RowBatch& out) const {
    return filter_may_fail_ || !node_.filter ? out.rows_wanted() : RowBatch::kRowsMax;
  }

  Status FetchRows(ExecState& state, RowBatch& out) {
    entries_.clear();
    const size_t rows = std::min(RowsToTake(out), fetched_rows_);
    fetched_rows_ = std::min<size_t>(fetched_rows_ * 4, RowBatch::kRowsMax);
    RETURN_IF_ERROR(TakeEntries(state, rows, out));
    if (entries_.empty()) return OkStatus();
    const auto batch = std::make_shared<kv::Batch>();
    batch->requests.reserve(entries_.size());
    for (const IndexAccess::Pair& entry : entries_) RETURN_IF_ERROR(access_.AskRow(entry.key, entry.value, *batch));
    RETURN_IF_ERROR(state.RunKv(*batch, node_.table.get()));
    out.Pin(batch, BytesOfPage(*batch));
    for (size_t i = 0; i < entries_.size(); ++i) RETURN_IF_ERROR(access_.TakeRow(*batch, i, out.row(i)));
    return OkStatus();
  }

  // Up to so many entries that pass, as rows with the columns they tell.
  Status TakeEntries(ExecState& state, size_t rows, RowBatch& out) {
    while (out.count() < rows) {
      if (!page_) {
        if (!out.empty()) return OkStatus();  // these may be all the rows that are needed
        RETURN_IF_ERROR(Checkpoint(*state.context));
        if (!state.allowance.TakesPage()) next_span_ = spans_.size();
        if (next_span_ >= spans_.size()) return OkStatus();
        RETURN_IF_ERROR(ReadPage(state));
        out.Pin(page_, BytesOfPage(*page_));
      } else if (out.count() == 0 && out.pinned_bytes() == 0) {
        out.Pin(page_, BytesOfPage(*page_));
      }
      RETURN_IF_ERROR(TakeOfPage(state, rows, out));
    }
    return OkStatus();
  }

  Status TakeOfPage(ExecState& state, size_t rows, RowBatch& out) {
    while (out.count() < rows) {
      if (!cursor_->Next()) {
        if (cursor_->malformed()) {
          return DataLossError("malformed scan result of table \"" + node_.table->name() + "\"");
        }
        if (!NextResponse()) return OkStatus();
        continue;
      }
      const std::span<Datum> row = out.AddRow();
      if (!access_.fetches() || access_.entry_filter()) {
        RETURN_IF_ERROR(access_.entries().Read(cursor_->key(), cursor_->value(), row));
      }
      if (access_.entry_filter()) {
        ASSIGN_OR_RETURN(const bool passes, IsTrue(*access_.entry_filter(), state.expr, row));
        if (!passes) {
          out.RemoveLast();
          state.CountRemoved(1);
          continue;
        }
      }
      if (access_.fetches()) entries_.push_back({cursor_->key(), cursor_->value()});
    }
    return OkStatus();
  }

  // Goes on to the page's next answer. False: the page is used up.
  bool NextResponse() {
    if (++response_ < page_->responses.size()) {
      cursor_.emplace(std::get<kv::ScanResponse>(page_->responses[response_]).rows.Begin());
      return true;
    }
    page_.reset();
    return false;
  }

  Status ReadMergedPage(ExecState& state) {
    ASSIGN_OR_RETURN(KvBlock entries, buckets_ ? buckets_->NextPage(state, page_entries_)
                                               : search_->NextPage(state, page_entries_, search_bytes_));
    page_entries_ = std::min(page_entries_ * 4, kEntriesMax);
    if (entries.empty()) next_span_ = spans_.size();
    state.allowance.Use(entries.count());
    const auto batch = std::make_shared<kv::Batch>();
    batch->responses.emplace_back(kv::ScanResponse{std::move(entries)});
    response_ = 0;
    page_ = batch;
    cursor_.emplace(std::get<kv::ScanResponse>(page_->responses[0]).rows.Begin());
    return state.env.memory.Resize(page_bytes_, BytesOfPage(*batch) + (buckets_ ? buckets_->buffered_bytes() : 0));
  }

  Status ReadPage(ExecState& state) {
    if (buckets_ || search_) return ReadMergedPage(state);
    const auto batch = std::make_shared<kv::Batch>();
    batch->max_keys = node_.distinct_parts > 0 ? 1 : page_entries_;
    batch->max_bytes = kEntryBytesMax;
    page_entries_ = std::min(page_entries_ * 4, kEntriesMax);
    const size_t end = std::min(spans_.size(), next_span_ + kSpansMax);
    for (size_t i = next_span_; i < end; ++i) {
      batch->Scan(spans_[i], direction());
    }
    RETURN_IF_ERROR(state.RunKv(*batch, node_.table.get()));
    for (const kv::Response& response : batch->responses) {
      const auto* const scan = std::get_if<kv::ScanResponse>(&response);
      if (scan == nullptr) return InternalError("a scan was answered by something else");
      state.allowance.Use(scan->rows.count());
      if (scan->resume && node_.distinct_parts > 0 && scan->rows.count() > 0) {
        kv::Span& span = spans_[next_span_];
        RETURN_IF_ERROR(StepOver(scan->rows, node_.distinct_parts, span).status());
        if (span.start >= span.end) ++next_span_;
        break;
      }
      if (scan->resume) {  // the page was full: it has nothing of the spans behind
        spans_[next_span_] = *scan->resume;
        break;
      }
      ++next_span_;
    }
    RETURN_IF_ERROR(state.env.memory.Resize(page_bytes_, BytesOfPage(*batch)));
    response_ = 0;
    page_ = batch;
    cursor_.emplace(std::get<kv::ScanResponse>(page_->responses[0]).rows.Begin());
    return OkStatus();
  }

  const PhysicalScan& node_;
  const IndexAccess& access_;
  const bool filter_may_fail_;
  const Expr* const text_query_;
  ExprPtr filter_of_matches_;  // what is left to test after an exact search
  std::unique_ptr<LexemeSearch> search_;
  uint64_t search_bytes_ = 0;          // charged
  std::optional<kv::Span> unskipped_;  // of a skip scan: where further values of the first column may be
  std::optional<BucketMerge> buckets_;
  std::vector<kv::Span> spans_;  // in the order of reading
  size_t next_span_ = 0;         // those before it are on the page, or used
  uint64_t span_bytes_ = 0;      // charged
  uint64_t page_entries_ = kFirstEntries;
  size_t fetched_rows_ = RowBatch::kRowsMax;
  std::shared_ptr<const kv::Batch> page_;  // null: used up
  uint64_t page_bytes_ = 0;                // charged
  size_t response_ = 0;
  std::optional<KvBlock::Cursor> cursor_;
  std::vector<IndexAccess::Pair> entries_;  // of `out`, by row; they live as long as its pins
};

}  // namespace

OperatorPtr MakeIndexScan(const PhysicalScan& node, const IndexAccess& access) {
  return std::make_unique<IndexScanOperator>(node, access);
}

}  // namespace orrery::sql
