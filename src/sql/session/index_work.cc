#include "orrery/sql/session/index_work.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/containment.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/errors.h"
#include "orrery/sql/exec/index_runs.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/worker_guard.h"
#include "sql/session/index_spec.h"
#include "sql/session/online/shared_backfill.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kIndexWork = "index";  // jobs::SpanWork::kind
constexpr uint64_t kIndexedPageBytes = uint64_t{2} << 20;
// Each sorted run is interleaved with all others in the index, so they should be few and large.
constexpr uint64_t kRunBytesMax = uint64_t{128} << 20;
constexpr size_t kIndexTasks = 2;

class IndexPiece {
 public:
  IndexPiece(const runtime::Context& context, const IndexWorkDeps& deps, const IndexSpec& spec,
             jobs::SpanAttempt& attempt)
      : context_(context), database_(deps.database), memory_(spec.memory_bytes, deps.memory), attempt_(attempt) {}

  StatusOr<std::string> Run(const PhysicalPlan& plan, const EvalContext& eval) {
    WorkerGuard guard(context_);
    RETURN_IF_ERROR(ContainStatus([&] {
      IndexRuns runs(plan, eval);
      return Build(runs);
    }));
    return std::string();
  }

 private:
  Status Build(IndexRuns& runs) {
    const uint64_t bytes_max = std::min(kRunBytesMax, memory_.free_bytes() / (2 * kIndexTasks));
    const auto write = [this](const KvBlock& entries) { return Write(entries); };
    uint64_t charged = 0;
    for (const kv::Span& span : attempt_.spans()) {
      for (std::optional<kv::Span> rest = span; rest;) {
        ASSIGN_OR_RETURN(const kv::ScanResponse page, runs.AddPage(context_, database_, *rest, kIndexedPageBytes));
        RETURN_IF_ERROR(memory_.Resize(charged, runs.bytes()));
        RETURN_IF_ERROR(attempt_.Report(context_, {.bytes = page.rows.bytes(), .rows = page.rows.count()}));
        rest = page.resume;
        if (charged < bytes_max) continue;
        RETURN_IF_ERROR(runs.Drain(write));
        RETURN_IF_ERROR(attempt_.Checkpoint(context_, rest ? rest->start : span.end, ""));
      }
    }
    return runs.Drain(write);
  }

  // A block within one range commits in one phase, without intents.
  Status Write(const KvBlock& entries) {
    auto entry = entries.Begin();
    if (!entry.Next()) return OkStatus();
    std::string_view last = entry.key();
    for (auto later = entries.Begin(); later.Next();) last = later.key();
    ASSIGN_OR_RETURN(const std::vector<kv::RangeDescriptor> ranges,
                     database_.ListRanges(context_, {std::string(entry.key()), std::string(last) + '\0'}));
    auto range = ranges.begin();
    KvBlock block;
    do {
      for (; range != ranges.end() && range->end <= entry.key(); ++range)
        RETURN_IF_ERROR(Insert(std::exchange(block, {})));
      block.Append(entry.key(), entry.value());
    } while (entry.Next());
    return Insert(std::move(block));
  }

  // ConditionFailedError for a key that another row has.
  Status Insert(KvBlock entries) {
    while (!entries.empty()) {
      kv::Batch batch;
      batch.InsertMany(entries);
      const Status status = attempt_.Write(context_, batch);
      if (!attempt_.is_repeated() || kv::GetError<kv::ConditionFailedError>(status) == nullptr) return status;
      ASSIGN_OR_RETURN(KvBlock missing, WithoutStored(entries));
      if (missing.count() == entries.count()) return status;
      entries = std::move(missing);
    }
    return OkStatus();
  }

  // Omits what an earlier attempt has written. An entry names its row, so an equal one is no duplicate.
  StatusOr<KvBlock> WithoutStored(const KvBlock& entries) const {
    kv::Batch read;
    for (auto entry = entries.Begin(); entry.Next();) read.Get(entry.key());
    RETURN_IF_ERROR(database_.RunTxn(context_, "index entries", [&](kv::Txn& txn) { return txn.Run(context_, read); }));
    KvBlock missing;
    size_t i = 0;
    for (auto entry = entries.Begin(); entry.Next(); ++i)
      if (std::get<kv::GetResponse>(read.responses[i]).value != entry.value())
        missing.Append(entry.key(), entry.value());
    return missing;
  }

  const runtime::Context& context_;
  kv::Database& database_;
  MemoryAccount memory_;
  jobs::SpanAttempt& attempt_;
};

StatusOr<std::string> ServeIndexPiece(const runtime::Context& context, const IndexWorkDeps& deps,
                                      std::string_view payload, jobs::SpanAttempt& attempt) {
  IndexSpec spec;
  RETURN_IF_ERROR(wire::Decode(payload, spec));
  EvalContext eval;
  eval.format.time_zones = deps.time_zones;
  ASSIGN_OR_RETURN(const IndexPlan planned, PlanOnThisNode(context, deps, spec));
  eval.format.dialect = planned.dialect;
  return IndexPiece(context, deps, spec, attempt).Run(*planned.plan, eval);
}

}  // namespace

void AddIndexHandlers(jobs::SpanWorkers& workers, const IndexWorkDeps& deps) {
  workers.SetHandler(std::string(kIndexWork), [deps](const auto& context, auto payload, jobs::SpanAttempt& attempt) {
    return ServeIndexPiece(context, deps, payload, attempt);
  });
  workers.SetHandler(std::string(kBackfillWork), [deps](const auto& context, auto payload, jobs::SpanAttempt& attempt) {
    return ServeBackfill(context, deps, payload, attempt);
  });
}

StatusOr<bool> BuildIndexesOnAllNodes(const runtime::Context& context, jobs::SpanWorkers& workers,
                                      const IndexWorkDeps& deps, const SharedIndexBuild& build) {
  const TableJob& job = build.job;
  const jobs::SpanCoordinator coordinator(deps.database, &workers);
  if (job.from->descriptor.storage != job.to->descriptor.storage || !coordinator.has_helpers()) return false;
  const IndexSpec spec{build.database, job.to->schema_name, WithOnlyIndexes(*job.to, job.indexes), build.memory_bytes};
  if (!IsShareable(spec)) return false;
  const TablePtr& table = job.to;
  const auto pieces = coordinator.Divide(context, {{table->key_prefix(), ordered::PrefixEnd(table->key_prefix())}});
  if (!pieces.ok()) return ToSqlError(pieces.status(), table.get());
  if (!jobs::IsShared(*pieces)) return false;

  const EvalContext& eval = build.env.eval;
  ASSIGN_OR_RETURN(const IndexPlan planned, PlanOnThisNode(context, deps, spec));
  if (!IsShareable(planned)) return false;
  SpreadIndexes(context, coordinator, deps, *planned.plan, *pieces);
  jobs::SpanWork work{
      .kind = std::string(kIndexWork), .pieces = jobs::JoinByNode(*pieces, kIndexTasks), .tasks_per_node = kIndexTasks};
  work.run_here = [&](const runtime::Context& c, jobs::SpanAttempt& attempt) {
    return IndexPiece(c, deps, spec, attempt).Run(*planned.plan, eval);
  };
  work.describe = [&](const runtime::Context&, const std::vector<kv::Span>&) { return wire::Encode(spec); };
  work.observe = [&](jobs::SpanProgress done) { build.observer({.index = job.indexes[0], .rows_done = done.rows}); };
  RETURN_IF_ERROR(ErrorOfExistingRow(coordinator.Run(context, work), *table, eval.format));
  build.env.txn->BeginStatement();  // so that the transaction commits above the entries
  return true;
}

}  // namespace orrery::sql
