// Leaves over KV: scans of the table's own keys by range in pages, and look-ups by full keys of a unique index.
#include <algorithm>
#include <optional>

#include "absl/container/inlined_vector.h"
#include "orrery/kv/api/errors.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "orrery/sql/types/array.h"
#include "sql/exec/bulk_pages.h"
#include "sql/exec/dml/changed_rows.h"
#include "sql/exec/dml/exclusion_check.h"
#include "sql/exec/dml/values_apart.h"
#include "sql/exec/index_access.h"
#include "sql/exec/key_space.h"
#include "sql/exec/key_spans.h"
#include "sql/exec/operator.h"
#include "sql/exec/operators/nearest_scan.h"
#include "sql/exec/traffic.h"

namespace orrery::sql {

kv::LockStrength KvStrength(RowLock lock) {
  switch (lock) {
    case RowLock::kNone: return kv::LockStrength::kNone;
    case RowLock::kKeyShare: return kv::LockStrength::kKeyShared;
    case RowLock::kShare: return kv::LockStrength::kShared;
    case RowLock::kNoKeyUpdate: return kv::LockStrength::kNoKeyExclusive;
    case RowLock::kUpdate: return kv::LockStrength::kExclusive;
  }
  return kv::LockStrength::kExclusive;
}
kv::WaitPolicy KvWait(RowWait wait) {
  switch (wait) {
    case RowWait::kBlock: return kv::WaitPolicy::kBlock;
    case RowWait::kNowait: return kv::WaitPolicy::kError;
    case RowWait::kSkipLocked: return kv::WaitPolicy::kSkip;
  }
  return kv::WaitPolicy::kBlock;
}

Status SendKv(const runtime::Context& context, ExecEnv& env, kv::Batch& batch, const Table* table) {
  if (batch.own_writes_up_to == 0) batch.own_writes_up_to = env.own_writes_up_to;
  if (env.foreign_keys != nullptr && table != nullptr && env.txn != nullptr &&
      env.txn->isolation() == kv::IsolationLevel::kSerializable)
    RETURN_IF_ERROR(LockBeforeExclusionEntries(context, env, *table, batch));
  if (env.traffic != nullptr) CountWrites(batch, *env.traffic);
  if (env.txn == nullptr) RETURN_IF_ERROR(CheckSpaceToSend(batch));
  const Status status = env.txn == nullptr ? ToSqlError(env.database.Read(context, batch), table)
                                           : SendInTxn(context, *env.txn, env.lock_timeout, batch, table);
  if (status.ok() && table != nullptr) RETURN_IF_ERROR(FetchValuesApart(context, env, *table, batch));
  if (env.traffic != nullptr && status.ok()) CountReads(batch, *env.traffic);
  return status;
}

Status SendInTxn(const runtime::Context& context, kv::Txn& txn, Duration lock_timeout, kv::Batch& batch,
                 const Table* table) {
  RETURN_IF_ERROR(CheckSpaceToSend(batch));
  batch.lock_timeout = lock_timeout;
  return ToSqlError(txn.Run(context, batch), table);
}

Status ExecState::HideOwnWrites() {
  if (env.txn == nullptr) return InternalError("a data change outside of a transaction");
  // A statement trigger may have written already.
  auto written = env.own_writes_up_to != 0 ? env.own_writes_up_to : env.txn->OwnWritesSoFar(*context);
  if (!written.ok()) return ToSqlError(written.status());
  if (env.hooks != nullptr) env.own_writes_up_to = *written;
  own_writes_up_to = *written;
  changed_rows = std::make_shared<ChangedRows>(plan);
  expr.changed_rows = changed_rows.get();
  return OkStatus();
}

Status ExecState::RunKv(kv::Batch& batch, const Table* table) const {
  batch.own_writes_up_to = own_writes_up_to;
  return SendKv(*context, env, batch, table);
}

uint64_t BytesOfPage(const kv::Batch& batch) {
  uint64_t bytes = batch.requests.size() * (sizeof(kv::Request) + sizeof(kv::Response));
  for (const kv::Response& response : batch.responses) {
    if (const auto* get = std::get_if<kv::GetResponse>(&response)) bytes += get->value ? get->value->size() : 0;
    if (const auto* scan = std::get_if<kv::ScanResponse>(&response)) bytes += scan->rows.bytes();
  }
  return bytes;
}

namespace {

constexpr uint64_t kFirstPageRows = 128;
constexpr uint64_t kReadAheadRowsMin = 8 * RowBatch::kRowsMax;

Status AnnotateMalformed(const Table& table) {
  return DataLossError("malformed scan result of table \"" + table.name() + "\"");
}

// A page on its way while the one before it is used. Its task is the only user of the transaction until Take.
class PageAhead {
 public:
  PageAhead(const ExecState& state, kv::Batch batch, const Table& table)
      : batch_(std::move(batch)),
        task_(state.context->runtime().scheduler().Spawn(
            *state.context, {.name = "read ahead"}, [this, &env = state.env, &table](const runtime::Context& context) {
              status_ = SendKv(context, env, batch_, &table);
            })) {}
  ~PageAhead() { Join(); }
  PageAhead(const PageAhead&) = delete;
  PageAhead& operator=(const PageAhead&) = delete;

  StatusOr<kv::Batch> Take() {
    Join();
    RETURN_IF_ERROR(status_);
    return std::move(batch_);
  }

 private:
  void Join() {
    if (task_) task_->Join();
    task_.reset();
  }

  kv::Batch batch_;
  Status status_;
  std::unique_ptr<runtime::Task> task_;
};

class ScanOperator final : public RowOperator {
 public:
  ScanOperator(const PhysicalScan& node, const RowReader& reader)
      : node_(node), reader_(reader), filters_ahead_(node.filter && !MayFail(*node.filter)) {}
  bool CellsLiveWithPins() const override { return true; }

  Status Open(ExecState& state) override {
    ahead_.reset();
    page_.reset();
    RETURN_IF_ERROR(state.env.memory.Resize(page_bytes_, 0));
    page_rows_ = SeededLimit(state.env.workspace, SeededChoice::kFirstPage, kFirstPageRows);
    if (node_.row_hint && !node_.filter) page_rows_ = std::clamp<uint64_t>(*node_.row_hint, 1, RowBatch::kRowsMax);
    rest_.reset();
    ASSIGN_OR_RETURN(std::vector<kv::Span> spans, SpansOf(node_, state, node_.table->key_prefix()));  // one, or none
    if (!spans.empty()) rest_ = state.env.sampled_span != nullptr ? *state.env.sampled_span : std::move(spans[0]);
    return OkStatus();
  }

  Status Next(ExecState& state, RowBatch& out) override {
    const size_t wanted = out.rows_wanted();
    if (filters_ahead_) out.set_rows_wanted(RowBatch::kRowsMax);
    const Status status = TakePages(state, out);
    out.set_rows_wanted(wanted);
    return status;
  }

 private:
  Status TakePages(ExecState& state, RowBatch& out) {
    out.Reset(node_.ordinals.size());
    while (out.empty() && (page_ || rest_)) {
      out.Reset(node_.ordinals.size());
      if (!page_ && !state.allowance.TakesPage()) {
        rest_.reset();
        break;
      }
      if (!page_) RETURN_IF_ERROR(ReadPage(state));
      RETURN_IF_ERROR(TakeRows(state, out));
    }
    return OkStatus();
  }

  kv::Batch NextPage() const {
    kv::Batch batch;
    batch.max_keys = page_rows_;
    batch.max_bytes = kBulkPageBytes;
    batch.Scan(*rest_, node_.reverse ? kv::Direction::kReverse : kv::Direction::kForward);
    return batch;
  }

  Status ReadPage(ExecState& state) {
    kv::Batch batch;
    const bool ahead = ahead_ != nullptr;  // the next one will be, too, and as large
    if (ahead_) {
      ASSIGN_OR_RETURN(batch, ahead_->Take());
      ahead_.reset();
    } else {
      batch = NextPage();
      RETURN_IF_ERROR(state.RunKv(batch, node_.table.get()));
    }
    page_ = std::make_shared<kv::ScanResponse>(std::get<kv::ScanResponse>(std::move(batch.responses[0])));
    RETURN_IF_ERROR(state.env.memory.Resize(page_bytes_, page_->rows.bytes() * (ahead ? 2 : 1)));
    cursor_.emplace(page_->rows.Begin());
    state.allowance.Use(page_->rows.count());
    rest_ = page_->resume;
    page_rows_ = std::min(page_rows_ * 4, kBulkPageRows);
    if (rest_ && state.reads_ahead && page_rows_ >= kReadAheadRowsMin) {
      ahead_ = std::make_unique<PageAhead>(state, NextPage(), *node_.table);
    }
    return OkStatus();
  }

  // The next rows of the page, which goes with the last of them.
  Status TakeRows(ExecState& state, RowBatch& out) {
    const std::shared_ptr<kv::ScanResponse> page = page_;
    out.Pin(page, page->rows.bytes());
    while (!out.full()) {
      if (!cursor_->Next()) {
        page_.reset();
        break;
      }
      RETURN_IF_ERROR(reader_.Read(cursor_->key(), cursor_->value(), out.AddRow()));
    }
    if (cursor_->malformed()) return AnnotateMalformed(*node_.table);
    return node_.filter ? state.Filter(*node_.filter, out) : OkStatus();
  }

  const PhysicalScan& node_;
  const RowReader& reader_;
  const bool filters_ahead_;  // of what is wanted: it cannot fail
  uint64_t page_rows_ = kFirstPageRows;
  std::optional<kv::Span> rest_;  // behind the page, and the one ahead
  std::shared_ptr<kv::ScanResponse> page_;
  uint64_t page_bytes_ = 0;  // charged
  std::optional<KvBlock::Cursor> cursor_;
  std::unique_ptr<PageAhead> ahead_;
};

class KeyLookupOperator final : public RowOperator {
 public:
  KeyLookupOperator(const PhysicalKeyLookup& node, const IndexAccess& access)
      : node_(node), index_(node.table->indexes[node.index]), access_(access) {}
  bool CellsLiveWithPins() const override { return true; }

  Status Open(ExecState& state) override {
    keys_.clear();
    next_ = 0;
    for (const std::vector<ExprPtr>& exprs : node_.keys) {
      std::string key = index_.key_prefix;
      ASSIGN_OR_RETURN(const bool possible, AppendKeyValues(index_, 0, exprs, state, {}, key));
      if (possible) keys_.push_back(std::move(key));
    }
    if (node_.array) RETURN_IF_ERROR(AddElements(state));
    std::ranges::sort(keys_, [&](const auto& a, const auto& b) { return IsBeforeInIndex(index_, a, b); });
    keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
    if (node_.reverse) std::reverse(keys_.begin(), keys_.end());
    return OkStatus();
  }

  Status Next(ExecState& state, RowBatch& out) override {
    out.Reset(node_.ordinals.size());
    while (out.empty() && next_ < keys_.size()) {
      out.Reset(node_.ordinals.size());
      RETURN_IF_ERROR(ReadPage(state, out));
    }
    return OkStatus();
  }

 private:
  Status AddElements(ExecState& state) {
    Datum array;
    RETURN_IF_ERROR(Evaluate(*node_.array, state.expr, {}, &array));
    if (array.is_null()) return OkStatus();
    for (const Datum& element : Array::Unpack(array).elements) {
      if (element.is_null()) continue;
      std::string key = index_.key_prefix;
      AppendKeyPart(index_.parts[0], element, key);
      RETURN_IF_ERROR(CheckSpaceForKey(key.size()));
      RETURN_IF_ERROR(state.Charge(sizeof(std::string) + key.size()));
      keys_.push_back(std::move(key));
    }
    return OkStatus();
  }

  Status ReadPage(ExecState& state, RowBatch& out) {
    const auto found = std::make_shared<kv::Batch>();
    const size_t end =
        std::min(keys_.size(), next_ + (state.plan.row_by_row.contains(&node_) ? 1 : RowBatch::kRowsMax));
    for (size_t i = next_; i < end; ++i) found->Get(keys_[i]);
    next_ = end;
    RETURN_IF_ERROR(state.RunKv(*found, node_.table.get()));
    out.Pin(found, BytesOfPage(*found));
    const auto fetched = std::make_shared<kv::Batch>();
    for (size_t i = 0; i < found->responses.size(); ++i) {
      const auto* const request = std::get_if<kv::GetRequest>(&found->requests[i]);  // cells borrow from its key
      const auto* const get = std::get_if<kv::GetResponse>(&found->responses[i]);
      if (request == nullptr || get == nullptr) return InternalError("a look-up was answered by something else");
      if (!get->value) continue;
      if (access_.fetches()) {
        RETURN_IF_ERROR(access_.AskRow(request->key, *get->value, *fetched));
      } else {
        RETURN_IF_ERROR(access_.entries().Read(request->key, *get->value, out.AddRow()));
      }
    }
    if (!fetched->requests.empty()) {
      RETURN_IF_ERROR(state.RunKv(*fetched, node_.table.get()));
      out.Pin(fetched, BytesOfPage(*fetched));
      for (size_t i = 0; i < fetched->requests.size(); ++i) {
        RETURN_IF_ERROR(access_.TakeRow(*fetched, i, out.AddRow()));
      }
    }
    return node_.filter ? state.Filter(*node_.filter, out) : OkStatus();
  }

  const PhysicalKeyLookup& node_;
  const Table::Index& index_;
  const IndexAccess& access_;
  std::vector<std::string> keys_;
  size_t next_ = 0;
};

}  // namespace

OperatorPtr MakeScan(const PhysicalScan& node, const IndexAccess& access) {
  if (node.index == 0 && node.is_one_span() && !node.skips_first && node.distinct_parts == 0 && !ReadsAllBuckets(node))
    return std::make_unique<ScanOperator>(node, access.entries());
  return node.nearest.distance ? MakeNearestScan(node, access) : MakeIndexScan(node, access);
}
OperatorPtr MakeKeyLookup(const PhysicalKeyLookup& node, const IndexAccess& access) {
  return std::make_unique<KeyLookupOperator>(node, access);
}

}  // namespace orrery::sql
