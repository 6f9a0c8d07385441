#include "orrery/sql/exec/exported_rows.h"

#include "orrery/sql/exec/query_engine.h"
#include "orrery/sql/exec/workspace.h"
#include "sql/exec/dml/values_apart.h"
#include "sql/exec/spill/row_sorter.h"

namespace orrery::sql {

ExportedRowReader::ExportedRowReader(kv::Database& database, const Table& table)
    : database_(database), table_(table), reader_(std::make_shared<RowReader>(RowReader::Full(table))) {}

StatusOr<std::vector<Datum>> ExportedRowReader::Decode(const runtime::Context& context, std::string_view key,
                                                       kv::ExportedVersion version) const {
  if (!version.value) return std::vector<Datum>();
  kv::Batch whole;
  if (version.value->starts_with(char(kValuesApartMark))) {
    const auto then = database_.Begin({.read_at = version.ts});
    const auto run = [&](kv::Batch& batch) { return then->Run(context, batch); };
    whole.Get(key);
    RETURN_IF_ERROR(run(whole));
    RETURN_IF_ERROR(FetchValuesApart(table_, {run}, whole));
    version.value = std::get<kv::GetResponse>(whole.responses[0]).value;
    if (!version.value) return DataLossError("an exported row cannot be read");
  }
  std::vector<Datum> row(table_.columns().size());
  RETURN_IF_ERROR(reader_->Read(key, *version.value, row));
  for (Datum& value : row) value = value.Owned();
  return row;
}

struct SpillingSorter::State {
  static constexpr uint64_t kBytesMax = uint64_t{512} << 20;  // as of a statement; the node's pool may have less
  State(kv::Database& database, QueryEngine& engine)
      : workspace{&engine, settings},
        memory(kBytesMax, &engine.options().memory),
        env{.database = database, .eval = eval, .memory = memory, .workspace = &workspace},
        execution(env, plan, nullptr) {}

  const ExecutionSettings settings;
  Workspace workspace;
  EvalContext eval;
  MemoryAccount memory;
  ExecEnv env;
  const PhysicalPlan plan{};
  ExecState execution;
  std::unique_ptr<RowSorter> sorter;
};

SpillingSorter::SpillingSorter(const runtime::Context& context, kv::Database& database, QueryEngine& engine,
                               size_t key_cells)
    : state_(std::make_unique<State>(database, engine)) {
  std::vector<RowSorter::Key> keys(key_cells);
  for (size_t i = 0; i < key_cells; ++i) keys[i].cell = i;
  state_->execution.context = &context;
  state_->sorter = std::make_unique<RowSorter>(state_->execution, std::move(keys));
}

SpillingSorter::~SpillingSorter() = default;
Status SpillingSorter::Add(std::span<const Datum> row) { return state_->sorter->Add(std::span<const Datum>(), row); }
Status SpillingSorter::Finish() { return state_->sorter->Finish(); }
Status SpillingSorter::Advance() { return state_->sorter->Advance(); }
bool SpillingSorter::ended() const { return state_->sorter->ended(); }
std::span<const Datum> SpillingSorter::row() const { return state_->sorter->row(); }

}  // namespace orrery::sql
