#include "orrery/sql/exec/index_runs.h"

#include <algorithm>
#include <array>
#include <utility>

#include "orrery/kv/client/range_checks.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/optimizer/physical_changes.h"
#include "orrery/sql/types/eval_cache.h"
#include "sql/exec/bulk_pages.h"
#include "sql/exec/dml/values_apart.h"
#include "sql/exec/entry_run.h"
#include "sql/exec/index_entries.h"

namespace orrery::sql {

struct IndexRuns::State {
  State(const PhysicalInsert& plan, const EvalContext& context)
      : table(*plan.table), eval(context), expr{{.eval = eval}}, row(table.columns().size()) {
    eval.cache = &cache;
    expr.centroids = CentroidSource([this](kv::Batch& batch) { return read_centroids(batch); });
    std::vector<bool> wanted(row.size());
    for (uint32_t i = 1; i < table.indexes.size(); ++i) {
      const auto exprs = std::ranges::find(plan.rules.indexes, i, &IndexExprs::index);
      indexes.emplace_back(table, i, exprs == plan.rules.indexes.end() ? nullptr : &*exprs).NoteReads(wanted);
      runs.emplace_back(table.indexes[i].key_prefix);
    }
    reader = std::make_unique<RowReader>(RowReader::Partial(table, wanted));
  }

  Status AddEntries(const IndexEntries& entries, EntryRun& run) {
    if (entries.is_inverted()) {
      ASSIGN_OR_RETURN(const std::vector<std::string> keys, entries.KeysOf(expr, row, value));
      for (const std::string& one : keys) run.Append(one, value);
      return OkStatus();
    }
    key.clear();
    ASSIGN_OR_RETURN(const IndexEntries::Form form, entries.AppendKey(expr, row, key));
    if (form == IndexEntries::Form::kNone) return OkStatus();
    value.clear();
    entries.AppendValue(row, value);
    run.Append(key, value);
    return OkStatus();
  }

  const Table& table;
  EvalCache cache;
  EvalContext eval;
  ExprEnv expr;
  CentroidSource::Read read_centroids;  // valid during AddPage
  std::vector<Datum> row;
  std::vector<IndexEntries> indexes;
  std::vector<EntryRun> runs;  // of each
  std::unique_ptr<RowReader> reader;
  std::string key;
  std::string value;
};

IndexRuns::IndexRuns(const PhysicalPlan& plan, const EvalContext& eval)
    : state_(std::make_unique<State>(plan.root->As<PhysicalInsert>(), eval)) {}

IndexRuns::~IndexRuns() = default;

StatusOr<kv::ScanResponse> IndexRuns::AddPage(const runtime::Context& context, kv::Database& database,
                                              const kv::Span& span, uint64_t page_bytes) {
  constexpr int kReadsMax = 8;  // a clock's uncertainty asks for a later read
  State& state = *state_;
  state.read_centroids = [&](kv::Batch& rows) { return CentroidSource::ReadLatest(context, database, rows); };
  kv::Batch batch;
  batch.Scan(span);
  batch.max_keys = kv::kCopiedPageRows;
  batch.max_bytes = page_bytes;
  const auto run = [&](kv::Batch& read) { return database.Read(context, read); };
  for (int reads = 1;; ++reads) {
    Status status = run(batch);
    if (status.ok()) status = FetchValuesApart(state.table, {run}, batch);
    if (status.ok()) break;
    if (!IsRetryable(status) || reads == kReadsMax) return status;
  }
  auto& page = std::get<kv::ScanResponse>(batch.responses[0]);
  for (auto stored = page.rows.Begin(); stored.Next();) {
    RETURN_IF_ERROR(state.reader->Read(stored.key(), stored.value(), state.row));
    for (size_t i = 0; i < state.runs.size(); ++i) RETURN_IF_ERROR(state.AddEntries(state.indexes[i], state.runs[i]));
  }
  return std::move(page);
}

uint64_t IndexRuns::bytes() const {
  uint64_t bytes = 0;
  for (const EntryRun& run : state_->runs) bytes += run.bytes();
  return bytes;
}

Status IndexRuns::Drain(absl::FunctionRef<Status(KvBlock)> take) {
  constexpr size_t kDrainedBytes = size_t{4} << 20;
  for (EntryRun& run : state_->runs) {
    if (const auto twice = run.Sort())
      return DuplicateInIndex(state_->table, twice->key, twice->value, state_->eval.format);
    while (true) {
      KvBlock block;
      EntryRun::Merge(std::array{&run}, kDrainedBytes, block);  // one run has no duplicates left to find
      if (block.empty()) break;
      RETURN_IF_ERROR(take(std::move(block)));
    }
    run.Clear();
  }
  return OkStatus();
}

}  // namespace orrery::sql
