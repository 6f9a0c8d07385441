// The rows of CREATE TABLE AS, SELECT INTO and materialized views. The table is new, so its rows go in beside the
// transaction where COPY's would (docs/design/bulk_load.md).
#include <memory>
#include <utility>

#include "orrery/sql/exec/loaded_blocks.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "sql/session/portals/session_parts.h"

namespace orrery::sql {

namespace {

constexpr uint64_t kFilledBlockBytes = uint64_t{4} << 20;

class NoResult final : public RowSink {
 public:
  Status Row(std::span<const Datum>) override { return OkStatus(); }
  Status CopyOut(std::string_view) override { return OkStatus(); }
};

}  // namespace

Status Session::FillTable(const BoundStatement& rows, std::span<const Datum> values, ResultSink& sink,
                          uint64_t& row_count) {
  ASSIGN_OR_RETURN(PhysicalPlanPtr plan, Optimize(rows, {.functions = shared_.services.functions}));
  CompiledStatement compiled;
  compiled.uses = rows.uses;
  compiled.privileges = rows.privileges;
  compiled.functions = rows.functions;
  compiled.constant_errors = rows.constant_errors;
  compiled.plan = CompilePlan(std::move(plan));
  RETURN_IF_ERROR(CheckStart(compiled, values));
  const PhysicalNode& root = *PlanOf(*compiled.plan).root;
  const TablePtr table = root.kind == PhysicalKind::kInsert ? root.As<PhysicalInsert>().table : nullptr;
  const bool changes_others = PlanOf(*compiled.plan).hides_own_writes;  // inside WITH
  if (table && !changes_others && MayCopyBeside(*table)) return FillBeside(compiled, values, *table, row_count);
  RunResult result;
  RETURN_IF_ERROR(RunPlanOnce(compiled, values, Commit::kLater, transaction_.txn.get(), sink, result));
  row_count = result.row_count;
  return OkStatus();
}

Status Session::FillBeside(const CompiledStatement& compiled, std::span<const Datum> values, const Table& table,
                           uint64_t& row_count) {
  MemoryAccount memory(shared_.limits.statement_memory_bytes, memory_);
  RETURN_IF_ERROR(memory.Charge((kv::Loader::kWriters + 1) * kFilledBlockBytes));
  ExecEnv env = MakeEnv(values, transaction_.txn.get(), memory);
  const std::unique_ptr<VirtualContext> virtual_context = NewVirtualContext(compiled.uses);
  env.virtual_context = virtual_context.get();
  kv::LoadedRows loaded;
  kv::Loader loader(context_.Detached(), kv::Loader::kWriters,
                    [&](const runtime::Context& context, KvBlock block) -> Status {
                      for (KvBlock& piece : CutByIndex(table, std::move(block)))
                        RETURN_IF_ERROR(kv::LoadAlone(context, shared_.services.database, "fill", std::move(piece)));
                      return OkStatus();
                    });
  const auto write = [&]() -> Status {
    auto block = loaded.Take();
    const Status status = block.ok() ? loader.Write(context_, std::move(*block)) : block.status();
    return InsertError(status, table, eval_.format);
  };
  env.loaded_rows = &loaded;
  env.on_loaded = [&] { return loaded.bytes() >= kFilledBlockBytes ? write() : OkStatus(); };
  Execution execution(compiled.plan, env);
  NoResult nothing;
  RETURN_IF_ERROR(execution.Run(context_, 0, nothing));
  row_count = execution.row_count();
  if (!loaded.empty()) RETURN_IF_ERROR(write());
  RETURN_IF_ERROR(InsertError(loader.Finish(context_), table, eval_.format));
  if (row_count == 0) return OkStatus();
  // The transaction must see them from now on, and commit above them.
  transaction_.txn->BeginStatement();
  return Catalog().NoteRowsBeside(context_, table);
}

}  // namespace orrery::sql
