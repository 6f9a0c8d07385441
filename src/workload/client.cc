#include "orrery/workload/client.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_replace.h"
#include "orrery/runtime/runtime.h"

namespace orrery::workload {
namespace {

// Whether this error of a commit proves that nothing was committed (docs/guide/transactions.md).
bool ProvesRollback(std::string_view sqlstate) {
  constexpr std::string_view kPrefixes[] = {"0A", "2", "3", "40001", "40P01", "42", "54", "55", "57P03", "P0"};
  return std::ranges::any_of(kPrefixes, [&](std::string_view prefix) { return sqlstate.starts_with(prefix); });
}

}  // namespace

std::string Rows::Text(size_t column, size_t row) const {
  return row < size() && column < columns.size() ? cells[row * columns.size() + column].value_or("") : "";
}

int64_t Rows::Int(size_t column, size_t row) const { return std::strtoll(Text(column, row).c_str(), nullptr, 10); }

std::vector<int64_t> Rows::Ints() const {
  std::vector<int64_t> values(size());
  for (size_t row = 0; row < values.size(); ++row) values[row] = Int(0, row);
  return values;
}

Status Connection::Ensure(const runtime::Context& context, checker::Isolation isolation) {
  if (!IsOpen()) {
    isolation_.reset();
    RETURN_IF_ERROR(Open(context));
  }
  if (isolation_ == isolation) return OkStatus();
  Rows rows;
  const std::string level = absl::StrReplaceAll(NameOf(isolation), {{"-", " "}});
  RETURN_IF_ERROR(Execute(context, "SET default_transaction_isolation = '" + level + "'", {}, rows));
  isolation_ = isolation;
  return OkStatus();
}

Client::Client(const runtime::Context& context, Connection& connection, Rng& rng, ClientOptions options)
    : context_(context), connection_(connection), rng_(rng), options_(std::move(options)) {
  Fail(connection_.Ensure(context, options_.isolation));
}

Rows Client::Execute(const runtime::Context& context, std::string_view sql, std::span<const std::string> parameters) {
  if (options_.pause_ms > 0 && connection_.InTransaction()) Sleep(options_.pause_ms * 1ms);
  if (!ok()) return {};
  std::string text(sql);
  if (!options_.schema.empty()) absl::StrReplaceAll({{"@", options_.schema + "."}}, &text);
  const bool commits = connection_.InTransaction() ? sql == "COMMIT" : sql != "BEGIN" && !sql.starts_with("SELECT");
  Rows rows;
  Fail(connection_.Execute(context, text, parameters, rows));
  if (ok()) return rows;
  if (commits && !ProvesRollback(status_.sqlstate())) operation_.outcome = checker::Outcome::kUnknown;
  return {};
}

Rows Client::RequireOne(Rows rows, std::string_view sql) {
  if (!ok() || rows.affected == 1) return rows;
  Fail({Code::kNotFound, "P0002", std::to_string(rows.affected) + " rows instead of one: " + std::string(sql)});
  return {};
}

void Client::CommitImpatiently(Duration patience) { Execute(context_.WithTimeout(patience), "COMMIT", {}); }

void Client::Refuse(std::string result) {
  if (!ok()) return;
  operation_.outcome = checker::Outcome::kFailed;
  operation_.result = std::move(result);
}

void Client::Tolerate(std::string_view prefix, std::string result) {
  if (status_.ok() || !status_.sqlstate().starts_with(prefix)) return;
  status_ = OkStatus();
  operation_.result = std::move(result);
}

void Client::Fail(const Status& status) {
  if (!ok() || status.ok()) return;
  status_ = status;
  operation_.outcome = checker::Outcome::kFailed;
}

void Client::Sleep(Duration duration) {
  if (ok()) Fail(context_.runtime().scheduler().SleepFor(context_, duration));
}

void Client::Record(checker::Verb verb, int64_t key, std::vector<int64_t> values) {
  if (ok()) operation_.steps.push_back({verb, key, std::move(values)});
}

checker::Operation Client::Finish() {
  if (connection_.InTransaction()) {
    Fail({Code::kFailedPrecondition, "25001", "the transaction " + operation_.name + " has no COMMIT"});
    Rows rows;
    if (!connection_.Execute(context_, "ROLLBACK", {}, rows).ok()) connection_.Close();
  }
  if (!status_.ok()) operation_.error = std::string(status_.sqlstate()) + " " + std::string(status_.message());
  return std::move(operation_);
}

}  // namespace orrery::workload
