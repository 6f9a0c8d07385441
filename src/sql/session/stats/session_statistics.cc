#include "sql/session/stats/session_statistics.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/api/residence.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/column_tuning.h"
#include "orrery/sql/catalog/generated_sql.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/catalog/unlocked_lookup.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/runner/statement_frame.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/stats/table_sampler.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kSampleBytes = uint64_t{64} << 20;

std::string ScanQuery(const Table& table, const std::string& targets) {
  return "/*+ SeqScan(t) */ SELECT " + targets + " FROM ONLY " + SqlOfTable(table) + " AS t";
}

// The leading columns of indexes are often restricted together.
std::vector<std::vector<uint32_t>> ColumnGroups(const Table& table) {
  constexpr size_t kLeadingMax = 3;
  std::set<std::vector<uint32_t>> groups;
  for (const Table::Index& index : table.indexes) {
    std::set<uint32_t> ids;
    for (const Table::KeyPart& part : index.parts) {
      if (part.ordinal == Table::KeyPart::kExpression || ids.size() == kLeadingMax) break;
      ids.insert(table.columns()[part.ordinal].id);
      if (ids.size() > 1) groups.emplace(ids.begin(), ids.end());
    }
  }
  for (const StatisticsObject& object : table.descriptor.statistics) {
    const std::vector<uint32_t>& ids = object.columns;
    if (object.target == 0 || ids.size() < 2) continue;
    groups.insert(ids);
    for (size_t a = 0; a < ids.size(); ++a)
      for (size_t b = a + 1; b < ids.size(); ++b) groups.insert(std::vector{ids[a], ids[b]});
  }
  return {groups.begin(), groups.end()};
}

// The expressions of a partial index might fail for other rows.
std::set<std::string> AnalyzedExpressions(const Table& table) {
  std::set<std::string> expressions;
  for (const IndexDescriptor& index : table.descriptor.indexes) {
    for (const IndexPart& part : index.parts)
      if (part.column_id == 0 && index.predicate_sql.empty()) expressions.insert(part.expression_sql);
  }
  for (const StatisticsObject& object : table.descriptor.statistics)
    if (object.target != 0) expressions.insert(object.expressions.begin(), object.expressions.end());
  return expressions;
}

bool IsTimeValue(const ExprPtr& e) { return e && e->type.oid == oid::kTimestamptz; }

bool MayUsePrivileges(const ExprPtr& e) {
  const auto is_users = [](const Function* f) { return f != nullptr && f->oid >= kFirstUserDescriptorId; };
  if (!e) return false;
  if (OwnVolatility(*e) == Volatility::kVolatile) return true;
  if (OwnVolatility(*e) != Volatility::kImmutable && !std::ranges::any_of(e->args, IsTimeValue)) return true;
  if (e->cast && (e->cast->domain || e->cast->element || !e->cast->fields.empty() || is_users(e->cast->function)))
    return true;
  return is_users(e->function) || std::ranges::any_of(e->args, MayUsePrivileges);
}

// Of ANALYZE t (a, b). All columns are looked at whichever are named: that costs the same reads.
Status CheckColumns(const Table& table, const std::vector<std::string>& names) {
  for (size_t i = 0; i < names.size(); ++i) {
    const std::string column = "column \"" + names[i] + "\" of relation \"" + table.name() + "\" ";
    const bool is_there = std::any_of(table.columns().begin(), table.columns().end(),
                                      [&](const ColumnDescriptor& c) { return !c.hidden && c.name == names[i]; });
    if (!is_there) return {Code::kNotFound, "42703", column + "does not exist"};
    if (std::find(names.begin(), names.begin() + ptrdiff_t(i), names[i]) != names.begin() + ptrdiff_t(i))
      return {Code::kInvalidArgument, "42701", column + "appears more than once"};
  }
  return OkStatus();
}

}  // namespace

StatusOr<bool> TableAnalyzer::MayLookAt(const ParsedVacuum& statement, const Table& table, ResultSink& sink) {
  const std::string verb = statement.is_vacuum ? "vacuum" : "analyze";
  ASSIGN_OR_RETURN(const Access* const known, roles_.Find());
  if (!MayMaintain(*known, roles_.acting(), table)) {
    state_.Warn(sink, Severity::kWarning, "01000",
                "permission denied to " + verb + " \"" + table.name() + "\", skipping it");
    return false;
  }
  const bool has_rows = !table.is_view() && !table.is_sequence();
  if (has_rows && !table.virtual_table) return true;
  if (!has_rows) {
    state_.Warn(sink, Severity::kWarning, "01000",
                "skipping \"" + table.name() + "\" --- cannot " + verb + " non-tables or special system tables");
  }
  return false;
}

StatusOr<std::string> TableAnalyzer::Run(const ParsedVacuum& statement, ResultSink& sink) {
  std::vector<TablePtr> tables;
  for (const ParsedTableName& name : statement.tables) {
    ASSIGN_OR_RETURN(TableUse use, catalog_.Get().FindTable(state_.context, name.schema, name.name));
    if (!use.table) return Status(Code::kNotFound, "42P01", "relation \"" + name.name + "\" does not exist");
    tables.push_back(std::move(use.table));
  }
  const bool analyzes = !statement.is_vacuum || statement.analyzes;
  if (statement.tables.empty() && analyzes) {
    ASSIGN_OR_RETURN(const std::vector<TablePtr> all, catalog_.Get().ListTables(state_.context));
    ASSIGN_OR_RETURN(const Access* const known, roles_.Find());
    for (const TablePtr& table : all) {
      const bool is_ours = !table->is_view() && !table->is_sequence() && MayMaintain(*known, roles_.acting(), *table);
      if (is_ours && !table->descriptor.is_partition) tables.push_back(table);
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
StatusOr<TableStatistics> TableAnalyzer::Read(const Table& table, const CompiledStatement& compiled,
                                              const std::vector<StatisticsCollector::Column>& columns, kv::Txn& txn,
                                              MemoryAccount& memory) {
  ExecEnv env = runner_.MakeEnv({}, &txn, memory);
  Traffic traffic;
  env.traffic = &traffic;
  const auto& sizes = state_.shared.services.range_sizes;
  const auto list_ranges = [&] { return sizes ? sizes(state_.context) : std::vector<RangeSize>(); };
  for (int attempt = 0;; ++attempt) {
    StatisticsCollector collector(columns, state_.runtime.random().Next());
    const auto rows = TableSampler(state_.context, compiled.plan, env, collector).Run(table, list_ranges);
    if (rows.ok()) return collector.Finish(ColumnGroups(table), *rows);
    const Status& status = rows.status();
    if (!IsRetryable(status) || attempt == state_.shared.limits.retries_max) return status;
    RETURN_IF_ERROR(txn.RestartStatement(state_.context, status));
  }
}

void TableAnalyzer::AddExpressions(const Table& table, std::vector<StatisticsCollector::Column>& columns,
                                   std::string& targets) {
  for (const std::string& sql : AnalyzedExpressions(table)) {
    const auto alone = compiler_.CompileText(ScanQuery(table, sql), {});
    if (!alone.ok() || !IsKeyType((*alone)->result[0].type.oid)) continue;
    // ANALYZE runs with the server's privileges, which the table owner's code must not get.
    const PhysicalNode& root = *PlanOf(*(*alone)->plan).root;
    if (root.kind != PhysicalKind::kProject || MayUsePrivileges(root.As<PhysicalProject>().exprs[0])) continue;
    columns.push_back({.type = (*alone)->result[0].type.oid, .expression_sql = sql});
    targets += (targets.empty() ? "" : ", ") + sql;
  }
}

// Plans use the statistics of the partitions. The parent's row count decides when they are analysed again.
// Partitions are locked in the order of schema changes. The automatic ANALYZE has read each in a statement of its own.
Status TableAnalyzer::LookAtPartitions(const Table& table) {
  StatisticsBook& book = *state_.shared.services.statistics;
  TableStatistics all;
  const TableLockMode mode = state_.is_node ? kNoTableLock : TableLockMode::kAccessShare;
  std::vector<ChildTable> partitions = table.descriptor.children;
  for (size_t i = 0; i < partitions.size(); ++i) {
    ASSIGN_OR_RETURN(const TableUse use, catalog_.Get().OpenTableById(state_.context, partitions[i].id, mode));
    if (!use.table) continue;
    std::ranges::copy(use.table->descriptor.children, std::back_inserter(partitions));
    if (use.table->descriptor.is_partitioned()) continue;
    if (!state_.is_node) RETURN_IF_ERROR(LookAt(*use.table));
    if (const auto known = book.Estimate(state_.context, use.table->id())) all.rows += known->rows;
  }
  all.analyzed = state_.WallNow();
  all.by_itself = state_.is_node ? 1 : 0;
  return book.Store(state_.context, table.id(), all);
}

Status TableAnalyzer::LookAt(const Table& table) {
  StatisticsBook* const book = state_.shared.services.statistics;
  if (book == nullptr || table.descriptor.view.awaits_refresh) return OkStatus();
  if (table.descriptor.is_partitioned()) return LookAtPartitions(table);
  const auto default_target = size_t(std::stoul(state_.settings.Get("default_statistics_target").value_or("100")));
  std::vector<StatisticsCollector::Column> columns;
  std::string names;
  for (const ColumnDescriptor& column : table.columns()) {
    if (column.hidden || !IsIndexedType(column.type)) continue;
    const AnalyzedAs how = HowToAnalyze(column, default_target);
    if (how.target == 0) continue;
    columns.push_back({column.id, column.type, how.target, how.distinct});
    names += (names.empty() ? "" : ", ") + QuoteIdentifier(column.name);
  }
  StatementFrame frame(state_.frames, {.as_server = true});
  // Most samples are far smaller, so a small quota must not prevent ANALYZE.
  RETURN_IF_ERROR(frame.memory().Charge(std::min(kSampleBytes, frame.memory().spare_bytes())));
  AddExpressions(table, columns, names);
  ASSIGN_OR_RETURN(const CompiledStatementPtr compiled, compiler_.CompileText(ScanQuery(table, names), {}));
  // The node itself looks at the rows of a moment ago, so that nobody who writes now is in its way.
  constexpr Duration kAgo = 5s;
  kv::Database& database = state_.shared.services.database;
  kv::TxnOptions options{.name = "analyze"};
  if (state_.is_node) {
    options.read_at = Timestamp{database.Now().wall_ns - kAgo.count()};
    options.priority = -1;  // pushing a long transaction would rewrite all of its intents
  }
  const std::unique_ptr<kv::Txn> own = transaction_.txn ? nullptr : database.Begin(options);
  kv::Txn* const txn = own ? own.get() : transaction_.txn.get();
  txn->BeginStatement();
  ASSIGN_OR_RETURN(TableStatistics found, Read(table, *compiled, columns, *txn, frame.memory()));
  if (kv::ResidenceOf(table.descriptor.storage)) DropValues(found);
  found.analyzed = state_.WallNow();
  found.by_itself = state_.is_node ? 1 : 0;
  return book->Store(state_.context, table.id(), found);
}

}  // namespace orrery::sql
