#include "sql/session/stats/session_statistics.h"

#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/column_tuning.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/optimizer/physical_changes.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/session/portals/session_parts.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kSampleBytes = uint64_t{64} << 20;

class Collecting final : public RowSink {
 public:
  explicit Collecting(StatisticsCollector& collector) : collector_(collector) {}
  Status Row(std::span<const Datum> row) override {
    collector_.Add(row);
    return OkStatus();
  }
  Status CopyOut(std::string_view) override { return OkStatus(); }

 private:
  StatisticsCollector& collector_;
};

// Of ANALYZE t (a, b). All columns are looked at whichever are named: that costs the same reads.
Status CheckColumns(const Table& table, const std::vector<std::string>& names) {
  for (size_t i = 0; i < names.size(); ++i) {
    const std::string column = "column \"" + names[i] + "\" of relation \"" + table.name() + "\" ";
    const bool is_there = std::any_of(table.columns().begin(), table.columns().end(), [&](const ColumnDescriptor& c) {
      return !c.hidden && c.name == names[i];
    });
    if (!is_there) return {Code::kNotFound, "42703", column + "does not exist"};
    if (std::find(names.begin(), names.begin() + ptrdiff_t(i), names[i]) != names.begin() + ptrdiff_t(i))
      return {Code::kInvalidArgument, "42701", column + "appears more than once"};
  }
  return OkStatus();
}

}  // namespace

StatusOr<bool> Session::Analysis::MayLookAt(const ParsedVacuum& statement, const Table& table, ResultSink& sink) {
  const std::string verb = statement.is_vacuum ? "vacuum" : "analyze";
  ASSIGN_OR_RETURN(const Access* const known, session_.access());
  if (!IsOwner(*known, session_.acting_role(), OwnerOf(table.descriptor))) {
    session_.Warn(sink, Severity::kWarning, "01000",
                  "permission denied to " + verb + " \"" + table.name() + "\", skipping it");
    return false;
  }
  const bool has_rows = !table.is_view() && !table.is_sequence();
  if (has_rows && !table.virtual_table) return true;
  if (!has_rows) {
    session_.Warn(sink, Severity::kWarning, "01000",
                  "skipping \"" + table.name() + "\" --- cannot " + verb + " non-tables or special system tables");
  }
  return false;
}

StatusOr<std::string> Session::Analysis::Run(const ParsedVacuum& statement, ResultSink& sink) {
  std::vector<TablePtr> tables;
  for (const ParsedTableName& name : statement.tables) {
    ASSIGN_OR_RETURN(TableUse use, session_.Catalog().FindTable(session_.context_, name.schema, name.name));
    if (!use.table) return Status(Code::kNotFound, "42P01", "relation \"" + name.name + "\" does not exist");
    tables.push_back(std::move(use.table));
  }
  const bool analyzes = !statement.is_vacuum || statement.analyzes;
  if (statement.tables.empty() && analyzes) {
    ASSIGN_OR_RETURN(const std::vector<TablePtr> all, session_.Catalog().ListTables(session_.context_));
    ASSIGN_OR_RETURN(const Access* const known, session_.access());
    for (const TablePtr& table : all) {
      const bool is_ours = !table->is_view() && !table->is_sequence() &&
                           IsOwner(*known, session_.acting_role(), OwnerOf(table->descriptor));
      if (is_ours) tables.push_back(table);
    }
  }
  for (size_t i = 0; i < tables.size(); ++i) {
    ASSIGN_OR_RETURN(const bool may, MayLookAt(statement, *tables[i], sink));
    if (!may || !analyzes) continue;
    if (i < statement.columns.size()) RETURN_IF_ERROR(CheckColumns(*tables[i], statement.columns[i]));
    RETURN_IF_ERROR(LookAt(*tables[i]));
  }
  return std::string(statement.is_vacuum ? "VACUUM" : "ANALYZE");
}

// A snapshot that turns out to be too old is exchanged for a later one.
StatusOr<TableStatistics> Session::Analysis::Read(const CompiledStatement& compiled,
                                                  const std::vector<StatisticsCollector::Column>& columns, kv::Txn& txn,
                                                  MemoryAccount& memory) {
  ExecEnv env = session_.MakeEnv({}, &txn, memory);
  for (int attempt = 0;; ++attempt) {
    StatisticsCollector collector(columns, session_.runtime_.random().Next());
    Collecting rows(collector);
    Execution execution(compiled.plan, env);
    const Status status = execution.Run(session_.context_, 0, rows);
    if (status.ok()) return collector.Finish();
    if (!IsRetryable(status) || attempt == session_.shared_.limits.retries_max) return status;
    RETURN_IF_ERROR(txn.RestartStatement(session_.context_, status));
  }
}

Status Session::Analysis::LookAt(const Table& table) {
  StatisticsBook* const book = session_.shared_.services.statistics;
  if (book == nullptr) return OkStatus();
  const auto default_target = size_t(std::stoul(session_.settings_.Get("default_statistics_target").value_or("100")));
  std::vector<StatisticsCollector::Column> columns;
  std::string names;
  for (const ColumnDescriptor& column : table.columns()) {
    if (column.hidden || !IsKeyType(column.type)) continue;
    const AnalyzedAs how = HowToAnalyze(column, default_target);
    if (how.target == 0) continue;
    columns.push_back({column.id, column.type, how.target, how.distinct});
    names += (names.empty() ? "" : ", ") + QuoteIdentifier(column.name);
  }
  const std::string sql = "SELECT " + names + " FROM " + QuoteIdentifier(table.schema_name) + "." +
                          QuoteIdentifier(table.name());
  MemoryAccount memory(session_.shared_.limits.statement_memory_bytes, session_.memory_);
  RETURN_IF_ERROR(memory.Charge(kSampleBytes));
  const AsServer as_server(session_.is_server_);
  ASSIGN_OR_RETURN(const CompiledStatementPtr compiled, session_.CompileText(sql, {}));
  // The node itself looks at the rows of a moment ago, so that nobody who writes now is in its way.
  constexpr Duration kAgo = 5s;
  kv::Database& database = session_.shared_.services.database;
  kv::TxnOptions options{.name = "analyze"};
  if (session_.is_node_) options.read_at = Timestamp{database.Now().wall_ns - kAgo.count()};
  const std::unique_ptr<kv::Txn> own = session_.transaction_.txn ? nullptr : database.Begin(options);
  kv::Txn* const txn = own ? own.get() : session_.transaction_.txn.get();
  txn->BeginStatement();
  ASSIGN_OR_RETURN(TableStatistics found, Read(*compiled, columns, *txn, memory));
  found.analyzed = session_.WallNow();
  found.by_itself = session_.is_node_ ? 1 : 0;
  return book->Store(session_.context_, table.id(), found);
}

uint64_t Session::Analysis::version() const {
  const StatisticsBook* const book = session_.shared_.services.statistics;
  return book == nullptr ? 0 : book->version();
}

void Session::Analysis::NoteChanges(const PhysicalPlan& plan, uint64_t rows) const {
  StatisticsBook* const book = session_.shared_.services.statistics;
  if (book == nullptr || plan.read_only || rows == 0 || !plan.root) return;
  const PhysicalNode& root = *plan.root;
  switch (root.kind) {
    case PhysicalKind::kInsert: return book->NoteChanges(root.As<PhysicalInsert>().table->id(), {.inserted = rows});
    case PhysicalKind::kPointInsert:
      return book->NoteChanges(root.As<PhysicalPointInsert>().table->id(), {.inserted = rows});
    case PhysicalKind::kUpdate: return book->NoteChanges(root.As<PhysicalUpdate>().table->id(), {.updated = rows});
    case PhysicalKind::kPointUpdate:
      return book->NoteChanges(root.As<PhysicalPointUpdate>().table->id(), {.updated = rows});
    case PhysicalKind::kDelete: return book->NoteChanges(root.As<PhysicalDelete>().table->id(), {.deleted = rows});
    case PhysicalKind::kPointDelete:
      return book->NoteChanges(root.As<PhysicalPointDelete>().table->id(), {.deleted = rows});
    case PhysicalKind::kMerge: return book->NoteChanges(root.As<PhysicalMerge>().table->id(), {.updated = rows});
    default: return;
  }
}

}  // namespace orrery::sql
