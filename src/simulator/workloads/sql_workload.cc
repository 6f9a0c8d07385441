#include "simulator/workloads/sql_workload.h"

#include <cstdlib>
#include <utility>
#include <vector>

#include "orrery/base/ordered_encoding.h"
#include "orrery/checker/judge.h"
#include "orrery/sql/session/no_answer.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::cli {
namespace {

// Stores the result of the last statement.
class TextRowsSink final : public sql::NoAnswer {
 public:
  explicit TextRowsSink(workload::Rows& rows) : rows_(rows) {}

  void StartRows(std::span<const sql::ResultColumn> columns, const sql::FormatCodes&,
                 const sql::FormatContext& format) override {
    columns_ = columns;
    format_ = &format;
    rows_ = {};
    for (const sql::ResultColumn& column : columns) rows_.columns.push_back(column.name);
  }
  Status Row(std::span<const sql::Datum> values) override {
    for (size_t i = 0; i < columns_.size(); ++i) {
      auto& cell = rows_.cells.emplace_back();
      if (!values[i].is_null()) cell = sql::FormatText(columns_[i].type.oid, values[i], *format_);
    }
    return OkStatus();
  }
  void CommandComplete(std::string_view tag) override {
    rows_.affected = std::strtoull(std::string(tag.substr(tag.rfind(' ') + 1)).c_str(), nullptr, 10);
  }
  uint64_t Mark() const override { return rows_.cells.size(); }
  bool Rewind(uint64_t mark) override {
    rows_.cells.resize(mark);
    return true;
  }

 private:
  workload::Rows& rows_;
  std::span<const sql::ResultColumn> columns_;
  const sql::FormatContext* format_ = nullptr;
};

// A session on the client's own node.
class SimConnection final : public workload::Connection {
 public:
  explicit SimConnection(const NodeLife& life) : life_(life) {}

  Status Execute(const runtime::Context& context, const std::string& sql, std::span<const std::string> parameters,
                 workload::Rows& rows) override {
    TextRowsSink sink(rows);
    const StatusOr<sql::Progress> result =
        parameters.empty() ? session_->Query(context, sql, sink) : ExecuteExtended(context, sql, parameters, sink);
    const bool wants_data = result.ok() && *result == sql::Progress::kCopyIn;
    if (!life_.fenced && !wants_data) return result.status();
    Close();
    if (wants_data) return UnsupportedError("COPY FROM STDIN in a simulation");
    return {Code::kUnavailable, "08006", "the node has crashed"};
  }
  bool InTransaction() const override {
    return session_ && session_->transaction_status() != sql::TransactionStatus::kIdle;
  }
  void Close() override { session_.reset(); }

 private:
  bool IsOpen() const override { return session_ != nullptr; }
  Status Open(const runtime::Context& context) override {
    ASSIGN_OR_RETURN(session_,
                     life_.sessions->Open(context, {.user = "postgres", .database = "postgres", .peer = "simulation"}));
    return OkStatus();
  }

  StatusOr<sql::Progress> ExecuteExtended(const runtime::Context& context, const std::string& sql,
                                          std::span<const std::string> parameters, TextRowsSink& sink) {
    Status status = session_->Parse(context, "", sql, {}, sink);
    const sql::BindParameters bound{.values = {parameters.begin(), parameters.end()}};
    if (status.ok()) status = session_->Bind(context, "", "", bound, {}, sink);
    if (status.ok()) status = session_->Execute(context, "", 0, sql::AfterExecute::kSync, sink).status();
    const Status synced = session_->Sync(context);
    RETURN_IF_ERROR(status.ok() ? synced : status);
    return sql::Progress::kDone;
  }

  const NodeLife& life_;
  std::unique_ptr<sql::ClientSession> session_;
};

class SqlWorkload final : public Workload {
 public:
  SqlWorkload(SimCluster& cluster, const SqlWorkloadOptions& options, ClockPromise clocks)
      : cluster_(cluster),
        workload_(options.create()),
        schema_(options.schema),
        isolation_(options.isolation.value_or(checker::Isolation(Rng(cluster.options().seed, "isolation").Below(3)))) {
    history_.workloads.push_back({.isolation = isolation_, .expected = isolation_});
    if (clocks == ClockPromise::kBroken) history_.faults.push_back({.end = INT64_MAX / 2, .breaks_clock_bound = true});
    cluster.report().Count("runs at " + NameOf(isolation_));
  }

  Status Setup(ClientEnv& env) override {
    SimConnection connection(*env.life);
    workload::Client client(env.context.WithTimeout(kLongTimeout), connection, env.rng, {.schema = schema_});
    const auto list_tables = [&] {
      tables_ = client
                    .Query(
                        "SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
                        "WHERE relkind = 'r' AND nspname NOT IN ('pg_catalog', 'information_schema', 'orrery') "
                        "ORDER BY 1")
                    .Ints();
    };
    // The user's schema cannot be dropped, and an earlier attempt may have committed it without a response.
    if (schema_.empty() && is_setup_uncertain_) list_tables();
    if (tables_.empty()) workload::Install(*workload_, client);
    is_setup_uncertain_ |= client.operation().outcome != checker::Outcome::kFailed;
    list_tables();
    return client.status().Annotate("creating the schema");
  }

  void Step(ClientEnv& env) override {
    const checker::Operation& operation = Perform(env, kOperationTimeout, workload::Exercise);
    const std::string end =
        operation.ok() ? "committed" : "ended with " + operation.result + operation.error.substr(0, 5);
    cluster_.report().Count("operations " + end);
    if (operation.ok()) cluster_.report().Count(operation.name + " committed");
  }

  bool Finish(ClientEnv& env) override {
    const checker::Operation& audit = Perform(env, kLongTimeout, workload::Audit);
    return audit.ok() || checker::IsUnexpectedError(audit.error);
  }

  std::string SplitKey(Rng& rng) const override {
    if (tables_.empty()) return TestTable(0);
    std::string key = kv::TablePrefix(DescriptorId(tables_[rng.Below(tables_.size())]));
    ordered::AppendUint(key, 1);
    ordered::AppendNotNull(key, ordered::Direction::kAscending);
    ordered::AppendInt(key, int64_t(rng.Below(rng.Percent(70) ? 5 : 100)));
    return key;
  }

  void Check(SimCluster& cluster, const VersionModel& /*model*/) override {
    const checker::WorkloadJudgement result = checker::Judge(history_).workloads[0];
    for (const checker::Anomaly& anomaly : result.anomalies) {
      cluster.report().Violate("anomaly at " + NameOf(isolation_) + ": " + anomaly.kind, Explain(history_, anomaly));
    }
    if (result.verdict == checker::Verdict::kInconclusive)
      cluster.report().Violate("H4 a run is not empty", result.doubt);
  }

 private:
  static constexpr Duration kOperationTimeout = 20s;
  static constexpr Duration kLongTimeout = 120s;

  const checker::Operation& Perform(ClientEnv& env, Duration timeout,
                                    void (*body)(workload::Workload&, workload::Client&)) {
    const int64_t invoked = cluster_.Now();
    SimConnection connection(*env.life);
    workload::Client client(env.context.WithTimeout(timeout), connection, env.rng,
                            {schema_, isolation_, RespAddress(env.life->node)});
    body(*workload_, client);
    checker::Operation operation = client.Finish();
    if (env.life->fenced && operation.ok()) operation.outcome = checker::Outcome::kUnknown;
    operation.process = uint32_t(env.id);
    operation.node = uint32_t(env.life->node.value());
    operation.invoked = invoked;
    operation.completed = cluster_.Now();
    connection.Close();  // may switch tasks, which would invalidate the returned reference
    return history_.operations.emplace_back(std::move(operation));
  }

  SimCluster& cluster_;
  const std::unique_ptr<workload::Workload> workload_;
  const std::string schema_;
  const checker::Isolation isolation_;
  bool is_setup_uncertain_ = false;
  std::vector<int64_t> tables_;
  checker::History history_;
};

}  // namespace

std::unique_ptr<Workload> NewSqlWorkload(SimCluster& cluster, const SqlWorkloadOptions& options, ClockPromise clocks) {
  return std::make_unique<SqlWorkload>(cluster, options, clocks);
}

}  // namespace orrery::cli
