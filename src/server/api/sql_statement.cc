#include "server/api/sql_statement.h"

#include <array>
#include <charconv>
#include <deque>
#include <optional>
#include <span>
#include <string>

#include "orrery/base/ignore_error.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::server {
namespace {

std::string TextOfNumber(double number) {
  std::array<char, 32> text{};
  const auto end = std::to_chars(text.data(), text.data() + text.size(), number).ptr;
  return {text.data(), end};
}

// As PostgreSQL's clients send them: text, and bytes as they are.
class Parameters {
 public:
  explicit Parameters(const v1::QueryRequest& request) {
    for (const v1::Value& value : request.parameters()) Add(value);
  }
  const sql::BindParameters& bind() const { return bind_; }

 private:
  void Add(const v1::Value& value) {
    bind_.formats.push_back(value.kind_case() == v1::Value::kBytes ? 1 : 0);
    bind_.values.push_back(TextOf(value));
  }
  std::optional<std::string_view> TextOf(const v1::Value& value) {
    switch (value.kind_case()) {
      case v1::Value::kBoolean: return value.boolean() ? "true" : "false";
      case v1::Value::kInteger: return texts_.emplace_back(std::to_string(value.integer()));
      case v1::Value::kNumber: return texts_.emplace_back(TextOfNumber(value.number()));
      case v1::Value::kText: return value.text();
      case v1::Value::kBytes: return value.bytes();
      case v1::Value::KIND_NOT_SET: break;
    }
    return std::nullopt;
  }

  std::deque<std::string> texts_;  // of numbers
  sql::BindParameters bind_;
};

Status Run(const runtime::Context& context, sql::ClientSession& session, std::string_view text,
           const sql::BindParameters& parameters, Answers& answers) {
  RETURN_IF_ERROR(sql::CheckText(text));
  RETURN_IF_ERROR(session.Parse(context, "", text, {}, answers));
  RETURN_IF_ERROR(session.Bind(context, "", "", parameters, {}, answers));
  sql::FormatCodes formats;
  ASSIGN_OR_RETURN(const sql::StatementDescription described, session.DescribePortal(context, "", formats));
  if (described.returns_rows) answers.SetColumns(described.columns);
  ASSIGN_OR_RETURN(const sql::Progress progress, session.Execute(context, "", 0, sql::AfterExecute::kSync, answers));
  if (progress != sql::Progress::kCopyIn) return OkStatus();
  IgnoreError(session.CopyFail(context, "this API cannot send COPY data"), "it returns the error that it was given");
  return UnsupportedError("COPY through this API");
}

}  // namespace

Status RunStatement(const runtime::Context& context, sql::ClientSession& session, std::string_view text,
                    const sql::BindParameters& parameters, Answers& answers) {
  const Status run = Run(context, session, text, parameters, answers);
  const Status synced = session.Sync(context);
  return run.ok() ? synced : run;
}

Status RunStatement(const runtime::Context& context, sql::ClientSession& session, const v1::QueryRequest& request,
                    Answers& answers) {
  Answers none;
  for (const auto& [name, value] : request.settings()) {
    RETURN_IF_ERROR(RunStatement(context, session, "SELECT pg_catalog.set_config($1, $2, false)",
                                 {.formats = {}, .values = {name, value}}, none));
  }
  return RunStatement(context, session, request.statement(), Parameters(request).bind(), answers);
}

}  // namespace orrery::server
