#include "sql/session/online/shared_backfill.h"

#include <algorithm>
#include <utility>

#include "orrery/base/containment.h"
#include "orrery/base/wire.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/worker_guard.h"
#include "orrery/sql/types/eval_cache.h"
#include "sql/session/index_spec.h"

namespace orrery::sql {
namespace {

class BackfillPiece {
 public:
  BackfillPiece(const runtime::Context& context, const IndexWorkDeps& deps, const IndexSpec& spec,
                const IndexPlan& planned, jobs::SpanAttempt& attempt)
      : context_(context), deps_(deps), spec_(spec), plan_(*planned.plan), attempt_(attempt) {
    eval_.format.time_zones = deps.time_zones;
    eval_.format.dialect = planned.dialect;
    eval_.cache = &cache_;
  }

  Status Run() {
    constexpr int kRestartsMax = 20;
    for (kv::Span rest : attempt_.spans()) {
      for (int restarts = 0; rest.start < rest.end;) {
        BackfillPosition position{.next_key = rest.start};
        const Status status = Fill(rest, position);
        if (IsRetryable(status) && ++restarts < kRestartsMax) continue;
        RETURN_IF_ERROR(status);
        restarts = 0;
        rest.start = position.next_key.empty() ? rest.end : std::min(position.next_key, rest.end);
        position.next_key.clear();
        RETURN_IF_ERROR(attempt_.Report(context_, {.bytes = position.bytes, .rows = position.rows}));
        RETURN_IF_ERROR(attempt_.Checkpoint(context_, rest.start, wire::Encode(position)));
      }
    }
    return OkStatus();
  }

 private:
  // BackfillRows ends at a number of rows, not at a key, so the rows of the span are counted first.
  Status Fill(const kv::Span& span, BackfillPosition& position) {
    constexpr uint64_t kCountedBytes = uint64_t{8} << 20;
    const auto txn = deps_.database.Begin({.name = "backfill"});
    txn->BeginStatement();
    kv::Batch count;
    count.Scan(span);
    count.max_keys = spec_.checkpoint_rows;
    count.max_bytes = kCountedBytes;
    RETURN_IF_ERROR(ToSqlError(txn->Run(context_, count)));
    const auto& page = std::get<kv::ScanResponse>(count.responses[0]);
    if (page.rows.empty()) {
      position.next_key = page.resume ? page.resume->start : span.end;
      return txn->Rollback(context_);
    }
    MemoryAccount memory(spec_.memory_bytes, deps_.memory);
    ExecEnv exec{.database = deps_.database, .txn = txn.get(), .eval = eval_, .memory = memory};
    const auto limit = [this] {
      const StatusOr<Timestamp> granted = attempt_.Grant(context_);
      return granted.ok() ? *granted : Timestamp();
    };
    const BackfillEnv env{exec, plan_, [this] { return attempt_.Report(context_, {}); }, limit};
    RETURN_IF_ERROR(BackfillRows(context_, env, page.rows.count(), position));
    return txn->Rollback(context_);
  }

  const runtime::Context& context_;
  const IndexWorkDeps& deps_;
  const IndexSpec& spec_;
  const PhysicalPlan& plan_;
  jobs::SpanAttempt& attempt_;
  EvalCache cache_;
  EvalContext eval_;
};

}  // namespace

StatusOr<std::string> ServeBackfill(const runtime::Context& context, const IndexWorkDeps& deps,
                                    std::string_view payload, jobs::SpanAttempt& attempt) {
  WorkerGuard guard(context);
  IndexSpec spec;
  RETURN_IF_ERROR(wire::Decode(payload, spec));
  ASSIGN_OR_RETURN(const IndexPlan planned, PlanOnThisNode(context, deps, spec));
  RETURN_IF_ERROR(ContainStatus([&] { return BackfillPiece(context, deps, spec, planned, attempt).Run(); }));
  return std::string();
}

StatusOr<bool> BackfillOnAllNodes(const runtime::Context& context, jobs::SpanWorkers& workers,
                                  const IndexWorkDeps& deps, const SharedBackfill& backfill) {
  const jobs::SpanCoordinator coordinator(deps.database, &workers);
  if (backfill.table.target || !coordinator.has_helpers()) return false;
  std::vector<DescriptorId> pending;
  for (const IndexDescriptor& index : backfill.table.descriptor.indexes)
    if (index.is_pending()) pending.push_back(index.id);
  const IndexSpec spec{backfill.database, backfill.table.schema_name, WithOnlyIndexes(backfill.table, pending),
                       backfill.memory_bytes, backfill.checkpoint_rows};
  if (!IsShareable(spec)) return false;
  jobs::SpanWork work{.kind = std::string(kBackfillWork), .observe = backfill.observe, .limit = backfill.limit};
  ASSIGN_OR_RETURN(work.pieces, coordinator.Divide(context, backfill.rest));
  if (!jobs::IsShared(work.pieces)) return false;
  ASSIGN_OR_RETURN(const IndexPlan planned, PlanOnThisNode(context, deps, spec));
  if (!IsShareable(planned)) return false;
  if (backfill.is_first) SpreadIndexes(context, coordinator, deps, *planned.plan, work.pieces);
  const std::string payload = wire::Encode(spec);
  work.run_here = [&](const auto& c, jobs::SpanAttempt& attempt) { return ServeBackfill(c, deps, payload, attempt); };
  work.describe = [&](const runtime::Context&, const std::vector<kv::Span>&) { return payload; };
  work.finish = [&](const runtime::Context& c, const std::vector<kv::Span>& spans, std::string_view result) -> Status {
    BackfillPosition added;
    RETURN_IF_ERROR(wire::Decode(result, added));
    return spans.empty() ? OkStatus() : backfill.save(c, spans, added);
  };
  RETURN_IF_ERROR(coordinator.Run(context, work));
  return true;
}

}  // namespace orrery::sql
