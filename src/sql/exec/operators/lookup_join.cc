// Look-up join: for each left row the rows of a table whose key, or whose entry in another index, begins with computed
// values. The look-ups of many left rows travel in one KV batch, which gives a page of their rows; what does not fit into
// the page comes with the next. The rows of a page of entries are fetched together.
#include "orrery/kv/api/batch.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/index_access.h"
#include "sql/exec/key_spans.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

// Look-ups in one KV batch, and rows in its pages: few at first, since the first rows may be all that is wanted.
constexpr size_t kFirstLookups = 16;
constexpr size_t kLookupsMax = 256;
constexpr uint64_t kFirstPageRows = 128;
constexpr uint64_t kPageRowsMax = 4 * RowBatch::kRowsMax;
constexpr uint64_t kPageBytesMax = uint64_t{2} << 20;

class LookupJoinOperator final : public RowOperator {
 public:
  LookupJoinOperator(const PhysicalLookupJoin& node, OperatorPtr left, size_t left_width)
      : node_(node),
        left_(std::move(left)),
        index_(node.table->indexes[node.index]),
        access_(*node.table, node.index, node.index_only, node.ordinals, nullptr),
        left_width_(left_width),
        pair_(left_width_ + node.ordinals.size()) {}

  Status Open(ExecState& state) override {
    left_next_ = 0;
    left_batch_.Reset(0);
    lookups_.clear();
    lookups_max_ = SeededLimit(state.env.workspace, SeededChoice::kFirstPage, kFirstLookups);
    page_rows_ = SeededLimit(state.env.workspace, SeededChoice::kFirstPage, kFirstPageRows);
    return left_->Open(state);
  }

  Status Next(ExecState& state, RowBatch& out) override {
    do {
      out.Reset(node_.output.size());
      if (lookups_.empty() && left_next_ >= left_batch_.count()) {
        RETURN_IF_ERROR(left_->Next(state, left_batch_));
        left_next_ = 0;
        if (left_batch_.empty()) return OkStatus();
      }
      if (lookups_.empty()) RETURN_IF_ERROR(StartLookups(state));
      RETURN_IF_ERROR(Checkpoint(*state.context));
      RETURN_IF_ERROR(ReadPage(state, out));
    } while (out.empty());
    return OkStatus();
  }

 private:
  struct Lookup {
    size_t left = 0;  // in its batch
    std::string key;  // a row's, if `full_key`; else `rest` says what is to be read
    kv::Span rest;
    bool possible = false;  // no part of the key is NULL
    bool matched = false;
  };

  Status StartLookups(ExecState& state) {
    const size_t end = std::min(left_batch_.count(), left_next_ + lookups_max_);
    lookups_max_ = std::min(lookups_max_ * 4, kLookupsMax);
    for (; left_next_ < end; ++left_next_) {
      Lookup lookup{.left = left_next_};
      lookup.key = index_.key_prefix;
      ASSIGN_OR_RETURN(lookup.possible,
                       AppendKeyValues(index_, 0, node_.keys, state, left_batch_.row(left_next_), lookup.key));
      if (lookup.possible && !node_.full_key) {
        lookup.rest.end = ordered::PrefixEnd(lookup.key);
        lookup.rest.start = std::move(lookup.key);
      }
      lookups_.push_back(std::move(lookup));
    }
    return OkStatus();
  }

  // Asks for all that is still to be looked up, and joins what comes. Look-ups that came to their end go.
  Status ReadPage(ExecState& state, RowBatch& out) {
    auto batch = std::make_shared<kv::Batch>();
    for (const Lookup& lookup : lookups_) {
      if (!lookup.possible) continue;
      if (node_.full_key) {
        batch->Get(lookup.key);
      } else {
        batch->Scan(lookup.rest);
      }
    }
    if (!node_.full_key) {
      batch->max_keys = page_rows_;
      batch->max_bytes = kPageBytesMax;
      page_rows_ = std::min(page_rows_ * 4, kPageRowsMax);
    }
    if (!batch->requests.empty()) RETURN_IF_ERROR(state.RunKv(*batch, node_.table.get()));
    const auto rows = std::make_shared<kv::Batch>();
    if (access_.fetches()) RETURN_IF_ERROR(FetchRows(state, *batch, *rows));
    RETURN_IF_ERROR(state.env.memory.Resize(page_bytes_, BytesOfPage(*batch) + BytesOfPage(*rows)));
    out.Pin(batch, 0);  // not counted: this operator's cells are copied by whoever keeps them
    out.Pin(rows, 0);
    size_t answered = 0;
    size_t finished = 0;
    for (bool whole = true; finished < lookups_.size(); ++finished) {
      Lookup& lookup = lookups_[finished];
      ASSIGN_OR_RETURN(whole, Join(state, lookup, *batch, *rows, lookup.possible ? int(answered++) : -1, out));
      if (!whole) break;  // the page was full: it has nothing of the others
    }
    lookups_.erase(lookups_.begin(), lookups_.begin() + ptrdiff_t(finished));
    return OkStatus();
  }

  // The rows of all entries that the batch has given, in their order.
  Status FetchRows(ExecState& state, const kv::Batch& entries, kv::Batch& rows) {
    first_rows_.clear();
    for (size_t i = 0; i < entries.responses.size(); ++i) {
      first_rows_.push_back(rows.requests.size());
      if (const auto* const get = std::get_if<kv::GetResponse>(&entries.responses[i])) {
        const auto* const request = std::get_if<kv::GetRequest>(&entries.requests[i]);
        if (request != nullptr && get->value) RETURN_IF_ERROR(access_.AskRow(request->key, *get->value, rows));
      } else if (const auto* const scan = std::get_if<kv::ScanResponse>(&entries.responses[i])) {
        for (auto cursor = scan->rows.Begin(); cursor.Next();) {
          RETURN_IF_ERROR(access_.AskRow(cursor.key(), cursor.value(), rows));
        }
      }
    }
    return rows.requests.empty() ? OkStatus() : state.RunKv(rows, node_.table.get());
  }

  // A left row with what request `i` found for it, −1: none; true if that is all there is.
  StatusOr<bool> Join(ExecState& state, Lookup& lookup, const kv::Batch& batch, const kv::Batch& rows, int i,
                      RowBatch& out) {
    const std::span<const Datum> left = left_batch_.row(lookup.left);
    std::copy(left.begin(), left.end(), pair_.begin());
    size_t fetched = i >= 0 && access_.fetches() ? first_rows_[size_t(i)] : 0;
    if (i >= 0 && node_.full_key) {
      const auto* request = std::get_if<kv::GetRequest>(&batch.requests[size_t(i)]);  // cells borrow from its key
      const auto* get = std::get_if<kv::GetResponse>(&batch.responses[size_t(i)]);
      if (request == nullptr || get == nullptr) return InternalError("a look-up was answered by something else");
      if (get->value) {
        RETURN_IF_ERROR(Consider(state, lookup, {request->key, *get->value}, rows, fetched, out).status());
      }
    } else if (i >= 0) {
      const auto* scan = std::get_if<kv::ScanResponse>(&batch.responses[size_t(i)]);
      if (scan == nullptr) return InternalError("a scan was answered by something else");
      auto cursor = scan->rows.Begin();
      bool more = true;
      while (more && cursor.Next()) {
        ASSIGN_OR_RETURN(more, Consider(state, lookup, {cursor.key(), cursor.value()}, rows, fetched++, out));
      }
      if (cursor.malformed()) return DataLossError("malformed scan result");
      if (more && scan->resume) {
        lookup.rest = *scan->resume;
        return false;
      }
    }
    if (lookup.matched) return true;
    if (node_.join == JoinType::kAnti) Emit(out);
    if (node_.join == JoinType::kLeft) {
      std::fill(pair_.begin() + ptrdiff_t(left_width_), pair_.end(), Datum::Null());
      Emit(out);
    }
    return true;
  }

  // One entry that was found; its row, if that was fetched, is in `rows`. False: the left row needs no more.
  StatusOr<bool> Consider(ExecState& state, Lookup& lookup, IndexAccess::Pair entry, const kv::Batch& rows,
                          size_t fetched, RowBatch& out) {
    const std::span<Datum> right = std::span<Datum>(pair_).subspan(left_width_);
    RETURN_IF_ERROR(access_.fetches() ? access_.TakeRow(rows, fetched, right)
                                      : access_.entries().Read(entry.key, entry.value, right));
    if (node_.residual) {
      ASSIGN_OR_RETURN(const bool passes, IsTrue(*node_.residual, state.expr, pair_));
      state.CountRemoved(passes ? 0 : 1);
      if (!passes) return true;
    }
    lookup.matched = true;
    if (node_.join == JoinType::kAnti) return false;
    Emit(out);
    return node_.join != JoinType::kSemi;
  }

  void Emit(RowBatch& out) const {
    std::span<Datum> row = out.AddRow();
    std::copy(pair_.begin(), pair_.begin() + ptrdiff_t(row.size()), row.begin());
  }

  const PhysicalLookupJoin& node_;
  OperatorPtr left_;
  const Table::Index& index_;
  const IndexAccess access_;
  const size_t left_width_;
  std::vector<Datum> pair_;  // the left row, then the one that was found
  RowBatch left_batch_;
  size_t left_next_ = 0;
  std::vector<Lookup> lookups_;  // of left rows before left_next_, not yet at their end
  size_t lookups_max_ = kFirstLookups;
  uint64_t page_rows_ = kFirstPageRows;
  uint64_t page_bytes_ = 0;  // charged
  std::vector<size_t> first_rows_;  // by request of entries: its first request for a row
};

}  // namespace

OperatorPtr MakeLookupJoin(const PhysicalLookupJoin& node, OperatorPtr left, size_t left_width) {
  return std::make_unique<LookupJoinOperator>(node, std::move(left), left_width);
}

}  // namespace orrery::sql
