#include "orrery/sql/exec/refresh_view.h"

#include <algorithm>

#include "absl/container/flat_hash_map.h"
#include "sql/exec/dml/pending_writes.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

// The key of a materialized view is a hidden row id, so equal rows have equal stored values, apart from the row
// version. Both sides are compared with the version that this transaction writes.
class ViewDifference {
 public:
  ViewDifference(const runtime::Context& context, const PhysicalInsert& insert, ExecEnv& env)
      : context_(context), env_(env), table_(*insert.table), writer_(table_, insert.rules) {}

  Status Compute(const ExecutablePlanPtr& plan, RowSink& sink) {
    RETURN_IF_ERROR(ReadOldRows());
    kv::LoadedRows rows;
    ExecEnv query = env_;
    query.loaded_rows = &rows;
    query.loaded_keys = LoadedKeys::kOfRows;
    query.on_loaded = [&]() -> Status {
      const KvBlock block = rows.TakeUnsorted();
      for (auto row = block.Begin(); row.Next();) {
        if (unmatched_.erase(std::string(row.value())) > 0) continue;
        RETURN_IF_ERROR(env_.memory.Charge(kOverheadBytes + row.value().size()));
        inserted_.emplace_back(row.key(), row.value());
      }
      return OkStatus();
    };
    RETURN_IF_ERROR(Execution(plan, query).Run(context_, 0, sink));
    for (auto& [value, key] : std::exchange(unmatched_, {})) deleted_.emplace_back(std::move(key), value);
    std::ranges::sort(deleted_);
    return OkStatus();
  }

  // Deletions come first, because a changed row keeps its unique key.
  Status Apply() {
    const RowReader reader = RowReader::Full(table_);
    ExprEnv expr{{.eval = env_.eval}};
    expr.centroids = CentroidSource(context_, env_.database, env_.workspace);
    std::vector<Datum> row(table_.columns().size());
    PendingWrites writes;
    for (const Rows* rows : {&deleted_, &inserted_}) {
      for (const auto& [key, value] : *rows) {
        RETURN_IF_ERROR(reader.Read(key, value, row));
        RETURN_IF_ERROR(rows == &deleted_ ? writer_.Delete(expr, key, row, writes.batch())
                                          : writer_.Insert(expr, row, writes.batch()));
        RETURN_IF_ERROR(writes.FinishRow(env_, [&] { return writes.Flush(context_, env_, writer_); }));
      }
      RETURN_IF_ERROR(writes.Flush(context_, env_, writer_));
    }
    return OkStatus();
  }

 private:
  using Rows = std::vector<std::pair<std::string, std::string>>;
  static constexpr uint64_t kOverheadBytes = 192;  // of a row

  Status ReadOldRows() {
    const RowReader reader = RowReader::Full(table_);
    const RowWriter encoder(table_);
    std::vector<Datum> columns(table_.columns().size());
    for (std::optional<kv::Span> rest = kv::Span{table_.key_prefix(), ordered::PrefixEnd(table_.key_prefix())}; rest;) {
      kv::Batch read;
      read.Scan(*rest);
      read.max_bytes = uint64_t{1} << 20;
      RETURN_IF_ERROR(SendKv(context_, env_, read, &table_));
      const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
      RETURN_IF_ERROR(env_.memory.Charge(page.rows.bytes() + page.rows.count() * kOverheadBytes));
      for (auto row = page.rows.Begin(); row.Next();) {
        RETURN_IF_ERROR(reader.Read(row.key(), row.value(), columns));
        std::string value;
        encoder.AppendValue(columns, value, env_.eval.row_version);
        if (!unmatched_.emplace(std::move(value), row.key()).second) deleted_.emplace_back(row.key(), row.value());
      }
      rest = page.resume;
    }
    return OkStatus();
  }

  const runtime::Context& context_;
  ExecEnv& env_;
  const Table& table_;
  const TableWriter writer_;
  absl::flat_hash_map<std::string, std::string> unmatched_;  // keys of old rows, by value
  Rows deleted_;
  Rows inserted_;
};

}  // namespace

StatusOr<bool> RefreshByDifference(const runtime::Context& context, const ExecutablePlanPtr& plan, ExecEnv& env,
                                   RowSink& sink) {
  ViewDifference difference(context, PlanOf(*plan).root->As<PhysicalInsert>(), env);
  const Status computed = difference.Compute(plan, sink);
  if (computed.sqlstate() == "53200") return false;
  RETURN_IF_ERROR(computed);
  RETURN_IF_ERROR(difference.Apply());
  return true;
}

}  // namespace orrery::sql
