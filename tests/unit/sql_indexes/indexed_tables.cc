#include "unit/sql_indexes/indexed_tables.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/exec/table_audit.h"
#include "orrery/sql/parser/parser.h"
#include "sql/exec/evaluate.h"
#include "sql/exec/table_rows.h"
#include "support/fake_kv.h"

namespace orrery::sql {
namespace {

class RowsAsText final : public RowSink {
 public:
  explicit RowsAsText(std::vector<std::string>& rows) : rows_(rows) {}
  Status Row(std::span<const Datum> values) override {
    std::string& row = rows_.emplace_back();
    for (const Datum& value : values) row += (row.empty() ? "" : "|") + value.DebugString();
    return OkStatus();
  }
  Status CopyOut(std::string_view) override { return InternalError("no COPY here"); }

 private:
  std::vector<std::string>& rows_;
};

// The entry of a row in one index, as the format has it; none if the predicate leaves the row out.
class EntryWriter {
 public:
  EntryWriter(const Table& table, uint32_t index, const IndexExprs* exprs)
      : table_(table), index_(table.indexes[index]), exprs_(exprs) {}

  Status Write(ExprEnv& env, const std::vector<Datum>& row, kv::Batch& batch) const {
    if (exprs_ && exprs_->predicate) {
      ASSIGN_OR_RETURN(const bool is_in, IsTrue(*exprs_->predicate, env, row));
      if (!is_in) return OkStatus();
    }
    std::string key = index_.key_prefix;
    bool has_null = false;
    std::map<uint32_t, TupleColumn> stored;  // by ordinal, which is the order of the ids here
    for (size_t i = 0; i < index_.parts.size(); ++i) {
      const Table::KeyPart& part = index_.parts[i];
      Datum value;
      if (part.ordinal == Table::KeyPart::kExpression) {
        RETURN_IF_ERROR(Evaluate(*exprs_->parts[i], env, row, &value));
      } else {
        value = row[part.ordinal];
        if (!KeyIsExact(part.type, value)) stored[part.ordinal] = {part.ordinal + 1, part.type};
      }
      has_null = has_null || value.is_null();
      AppendKeyPart(part, value, key);
    }
    const IndexDescriptor& d = index_.descriptor;
    const bool alone = d.unique && (!has_null || d.nulls_not_distinct);
    for (const Table::KeyPart& part : table_.key()) {
      if (index_.PositionOf(part.ordinal) >= 0) continue;
      if (!alone) AppendKeyPart(part, row[part.ordinal], key);
      if (d.unique || !KeyIsExact(part.type, row[part.ordinal])) stored[part.ordinal] = {part.ordinal + 1, part.type};
    }
    for (const uint32_t id : d.included) stored[id - 1] = {id, table_.columns()[id - 1].type};
    std::vector<TupleColumn> columns;
    std::vector<Datum> values;
    for (const auto& [ordinal, column] : stored) {
      columns.push_back(column);
      values.push_back(row[ordinal]);
    }
    std::string value;
    AppendTuple(value, columns, values);
    batch.Put(key, value);
    return OkStatus();
  }

 private:
  const Table& table_;
  const Table::Index& index_;
  const IndexExprs* const exprs_;
};

}  // namespace

IndexedTables::IndexedTables()
    : runtime_(runtime::ThreadsRuntime::Create()),
      context_(*runtime_),
      db_(kv::MakeFakeDatabase()),
      functions_(BuildFunctionCatalog()) {}
IndexedTables::~IndexedTables() = default;

TablePtr IndexedTables::AddTable(const std::string& name, const std::vector<Column>& columns, size_t key_columns,
                                 std::vector<IndexDescriptor> indexes) {
  TableDescriptor d;
  d.id = DescriptorId(kFirstUserDescriptorId + tables_.size());
  d.schema = kPublicSchemaId;
  d.name = name;
  for (const Column& column : columns) {
    d.columns.push_back({.id = d.next_column_id,
                         .name = column.name,
                         .type = column.type,
                         .not_null = column.not_null || d.columns.size() < key_columns});
    if (d.next_column_id++ <= key_columns) d.primary_key.push_back({.column_id = d.columns.back().id});
  }
  d.primary_key_name = name + "_pkey";
  d.storage = d.id;
  for (IndexDescriptor& index : indexes) {
    index.number = d.next_index++;
    index.id = DescriptorId(d.id.value() * 1000 + index.number);
  }
  d.indexes = std::move(indexes);
  return tables_[name] = MakeTable(std::move(d), "public");
}

StatusOr<PhysicalPlanPtr> IndexedTables::Plan(const std::string& sql) {
  ASSIGN_OR_RETURN(const std::vector<ParsedStatement> parsed, Parse(sql));
  Binder binder({*functions_, *this, eval_.format});
  ASSIGN_OR_RETURN(const BoundStatement bound, binder.Bind(context_, parsed.at(0)));
  return Optimize(bound, {*functions_});
}

void IndexedTables::Insert(const std::string& table, const std::string& values) {
  auto plan = Plan("INSERT INTO " + table + " VALUES (" + values + ")");
  ASSERT_TRUE(plan.ok()) << plan.status().ToString();
  const auto& insert = (*plan)->root->As<PhysicalPointInsert>();
  ExprEnv env{{.eval = eval_}};
  std::vector<Datum> row(insert.rows[0].size());
  for (size_t i = 0; i < row.size(); ++i) ASSERT_TRUE(Evaluate(*insert.rows[0][i], env, {}, &row[i]).ok());
  kv::Batch batch;
  std::string key;
  std::string value;
  const RowWriter writer(*insert.table);
  writer.AppendKey(row, key);
  writer.AppendValue(row, value);
  batch.Put(key, value);
  for (uint32_t i = 1; i < insert.table->indexes.size(); ++i) {
    const auto& all = insert.rules.indexes;
    const auto exprs = std::find_if(all.begin(), all.end(), [&](const IndexExprs& e) { return e.index == i; });
    const EntryWriter entries(*insert.table, i, exprs == all.end() ? nullptr : &*exprs);
    ASSERT_TRUE(entries.Write(env, row, batch).ok());
  }
  auto txn = db_->Begin({});
  ASSERT_TRUE(txn->RunAndCommit(context_, batch).ok());
}

Status IndexedTables::Execute(const PhysicalPlanPtr& plan, kv::Txn& txn, std::vector<std::string>& rows) {
  txn.BeginStatement();
  MemoryAccount memory(uint64_t{64} << 20);
  ExecEnv env{.database = *db_, .txn = &txn, .eval = eval_, .parameters = {}, .memory = memory, .next_row_id = [] {
                return int64_t{1};
              }};
  RowsAsText sink(rows);
  const ExecutablePlanPtr compiled = CompilePlan(plan);
  if (plan->direct) {
    RunResult result;
    RETURN_IF_ERROR(RunDirect(context_, *compiled, env, LastWrite::kLeaveOpen, sink, result));
  } else {
    Execution execution(compiled, env);
    RETURN_IF_ERROR(execution.Run(context_, 0, sink));
  }
  return OkStatus();
}

IndexedTables::Answer IndexedTables::Run(const std::string& sql, const std::vector<std::string>& changes) {
  Answer answer;
  auto txn = db_->Begin({});
  Status status;
  for (const std::string& change : changes) {
    auto plan = Plan(change);
    status = plan.ok() ? Execute(*plan, *txn, answer.rows) : plan.status();
    if (!status.ok()) break;
  }
  if (status.ok()) {
    auto plan = Plan(sql);
    status = plan.status();
    if (plan.ok()) {
      answer.plan = ExplainPlan(**plan, {.costs = false});
      status = Execute(*plan, *txn, answer.rows);
    }
  }
  const Status ended = changes.empty() && status.ok() ? txn->Commit(context_) : txn->Rollback(context_);
  if (status.ok()) status = ended;
  EXPECT_NE(status.sqlstate().substr(0, 2), "XX") << sql << ": " << status.ToString();
  if (!status.ok()) answer.rows = {std::string(status.sqlstate()) + " " + std::string(status.message())};
  return answer;
}

Status IndexedTables::MakeIndex(const std::string& table, IndexDescriptor index, JobWrites writes) {
  const TablePtr from = tables_[table];
  TableDescriptor d = from->descriptor;
  index.number = d.next_index++;
  index.id = DescriptorId(d.id.value() * 1000 + index.number);
  d.indexes.push_back(index);
  const TableJob job{.from = from, .to = MakeTable(std::move(d), "public"), .indexes = {index.id}, .computed = {}};
  Binder binder({*functions_, *this, eval_.format});
  ASSIGN_OR_RETURN(const BoundStatement bound, binder.BindJob(context_, job));
  ASSIGN_OR_RETURN(const PhysicalPlanPtr plan, Optimize(bound, {*functions_}));
  const auto txn = db_->Begin({});
  MemoryAccount memory(uint64_t{64} << 20);
  ExecEnv env{.database = *db_, .txn = txn.get(), .eval = eval_, .parameters = {}, .memory = memory, .next_row_id = [] {
                return int64_t{1};
              }};
  RETURN_IF_ERROR(RunTableJob(context_, job, plan, env, writes));
  EXPECT_EQ(memory.used_bytes(), 0u);
  RETURN_IF_ERROR(txn->Commit(context_));
  tables_[table] = job.to;
  return OkStatus();
}

std::vector<std::string> IndexedTables::Faults(const std::string& table) {
  Binder binder({*functions_, *this, eval_.format});
  const auto bound = binder.BindJob(context_, {.from = tables_[table], .to = tables_[table]});
  EXPECT_TRUE(bound.ok()) << bound.status().ToString();
  const auto plan = Optimize(*bound, {*functions_});
  EXPECT_TRUE(plan.ok()) << plan.status().ToString();
  constexpr size_t kFaultsMax = 10;
  const auto faults = FindIndexFaults(context_, *db_, **plan, eval_, kFaultsMax);
  if (!faults.ok()) return {faults.status().ToString()};
  std::vector<std::string> lines;
  for (const IndexFault& fault : *faults) lines.push_back(fault.index + ": " + fault.key + " " + fault.fault);
  return lines;
}

StatusOr<TableUse> IndexedTables::FindTable(const runtime::Context&, std::string_view, std::string_view name) {
  const auto table = tables_.find(name);
  return TableUse{.table = table == tables_.end() ? nullptr : table->second, .lease = nullptr};
}
StatusOr<TableUse> IndexedTables::FindTableById(const runtime::Context&, DescriptorId id) {
  for (const auto& [name, table] : tables_) {
    if (table->id() == id) return TableUse{.table = table, .lease = nullptr};
  }
  return TableUse{};
}
StatusOr<std::vector<TablePtr>> IndexedTables::ListTables(const runtime::Context&) {
  std::vector<TablePtr> out;
  for (const auto& [name, table] : tables_) out.push_back(table);
  return out;
}

}  // namespace orrery::sql
