#include "cache/sql_link.h"

#include <charconv>
#include <utility>

#include "cache/protocol/float_text.h"
#include "orrery/base/ignore_error.h"
#include "orrery/runtime/probe.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/json_text.h"
#include "orrery/sql/types/json_values.h"
#include "orrery/sql/types/oid.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::cache {
namespace {

constexpr size_t kStatementsMax = 256;               // prepared ones of a connection
constexpr size_t kRowsBytesMax = size_t{256} << 20;  // of one answer
constexpr int kAttemptsMax = 100;                    // of a transaction that loses to others
constexpr size_t kKeptBytes = size_t{16} << 10;

}  // namespace

std::optional<std::string_view> Rows::at(size_t row, size_t column) const {
  const Cell& cell = cells_[row * width() + column];
  if (cell.size == kNull) return std::nullopt;
  return std::string_view(bytes_).substr(cell.begin, cell.size);
}

void Rows::Begin(Form form) {
  form_ = form;
  columns_ = {};
  names_.clear();
  if (charged_bytes_ > kKeptBytes) {
    std::string().swap(bytes_);
    std::vector<Cell>().swap(cells_);
    memory_.Release(std::exchange(charged_bytes_, 0));
  }
  bytes_.clear();
  cells_.clear();
  found_.clear();
  affected_ = 0;
}

void Rows::StartRows(std::span<const sql::ResultColumn> columns, const sql::FormatCodes&,
                     const sql::FormatContext& format) {
  columns_ = columns;
  format_ = &format;
  if (form_ == Form::kJson) {
    names_.assign(1, "row");
    json_.format = format;
    json_names_.resize(columns.size());
    for (size_t i = 0; i < columns.size(); ++i) {
      json_names_[i] = i == 0 ? "{" : ",";
      sql::AppendJsonString(columns[i].name, json_names_[i]);
      json_names_[i] += ':';
    }
    return;
  }
  names_.resize(columns.size());
  for (size_t i = 0; form_ == Form::kText && i < columns.size(); ++i) names_[i] = columns[i].name;
}

Status Rows::Append(sql::Oid type, const sql::Datum& value) {
  if (type == sql::oid::kText || (form_ == Form::kRaw && type == sql::oid::kBytea)) {
    constexpr size_t kFollowingBytes = 64;  // small columns after a large value must not double the buffer
    const size_t size = bytes_.size() + value.as_bytes().size();
    if (size > bytes_.capacity()) bytes_.reserve(size + kFollowingBytes);
    bytes_ += value.as_bytes();
  } else if (form_ == Form::kRaw && type == sql::oid::kTimestamptz) {
    char digits[24];
    bytes_.append(digits, std::to_chars(digits, digits + sizeof digits, value.as_int()).ptr);
  } else if (form_ == Form::kRaw && type == sql::oid::kFloat8) {
    bytes_ += ScoreText(value.as_float());  // whatever extra_float_digits is
  } else {
    return sql::AppendBounded(type, value, *format_, bytes_);
  }
  return OkStatus();
}

Status Rows::AppendObject(std::span<const sql::Datum> values) {
  const size_t begin = bytes_.size();
  for (size_t i = 0; i < values.size(); ++i) {
    bytes_ += json_names_[i];
    RETURN_IF_ERROR(sql::AppendJsonValue(json_, columns_[i].type.oid, values[i], bytes_));
  }
  bytes_ += '}';
  cells_.push_back({begin, bytes_.size() - begin});
  return OkStatus();
}

Status Rows::Row(std::span<const sql::Datum> values) {
  if (form_ == Form::kJson) RETURN_IF_ERROR(Interruptibly(0, [&] { return AppendObject(values); }));
  for (size_t i = 0; form_ != Form::kJson && i < values.size(); ++i) {
    Cell& cell = cells_.emplace_back();
    if (values[i].is_null()) continue;
    cell.begin = bytes_.size();
    RETURN_IF_ERROR(Append(columns_[i].type.oid, values[i]));
    cell.size = bytes_.size() - cell.begin;
  }
  if (bytes_.size() > kRowsBytesMax) return {Code::kResourceExhausted, "53200", "the reply is too large"};
  // Commands copy most elements once more, each into a string.
  const size_t bytes = bytes_.capacity() + cells_.capacity() * (sizeof(Cell) + sizeof(std::string));
  return bytes == charged_bytes_ && bytes <= kKeptBytes ? OkStatus() : memory_.Resize(charged_bytes_, bytes);
}

bool Rows::Rewind(uint64_t mark) {
  cells_.resize(size_t(mark));
  return true;
}

void Rows::CommandComplete(std::string_view tag) {
  const std::string_view digits = tag.substr(tag.find_last_not_of("0123456789") + 1);
  std::from_chars(digits.data(), digits.data() + digits.size(), affected_);
}

bool SqlLink::WantsAnew(const Status& status) {
  const std::string_view state = status.sqlstate();
  return state == "40001" || state == "40P01" ||
         (state == "0A000" && status.message() == "cached plan must not change result type");
}

void SqlLink::Forget(std::string_view text) {
  const auto found = names_.find(text);
  if (found == names_.end()) return;
  IgnoreError(session_->CloseStatement(found->second), "the statement is not used again");
  names_.erase(found);
}

StatusOr<std::string_view> SqlLink::Prepare(const runtime::Context& context, std::string_view text) {
  if (const auto found = names_.find(text); found != names_.end()) return std::string_view(found->second);
  if (names_.size() >= kStatementsMax) {
    for (const auto& [known, name] : names_)
      IgnoreError(session_->CloseStatement(name), "the statement is not used again");
    names_.clear();
  }
  std::string name = "resp" + std::to_string(next_name_++);
  RETURN_IF_ERROR(session_->Parse(context, name, text, {}, rows_));
  return std::string_view(names_.emplace(std::string(text), std::move(name)).first->second);
}

void SqlLink::SetParameters(std::span<const Parameter> parameters) {
  bind_.formats.clear();
  bind_.values.clear();
  for (const Parameter& parameter : parameters) {
    bind_.formats.push_back(parameter.is_binary ? 1 : 0);
    bind_.values.push_back(parameter.value);
  }
}

Status SqlLink::RunOnce(const runtime::Context& context, std::string_view text, std::span<const Parameter> parameters) {
  ASSIGN_OR_RETURN(const std::string_view name, Prepare(context, text));
  SetParameters(parameters);
  RETURN_IF_ERROR(session_->Bind(context, "", name, bind_, {}, rows_));
  return session_->Execute(context, "", 0, sql::AfterExecute::kSync, rows_).status();
}

Status CheckCommandTime(const runtime::Context& context) {
  if (context.deadline() == MonoTime::Infinite() || context.Check().code() != Code::kDeadlineExceeded)
    return OkStatus();
  return {Code::kDeadlineExceeded, "57014", "canceling statement due to statement timeout"};
}

StatusOr<const Rows*> SqlLink::Run(const runtime::Context& context, std::string_view text,
                                   std::span<const Parameter> parameters, Rows::Form form) {
  RETURN_IF_ERROR(CheckCommandTime(context));
  rows_.Begin(form);
  if (caller_ != nullptr) {
    SetParameters(parameters);
    ASSIGN_OR_RETURN(rows_.affected_, caller_->Run(text, bind_, rows_));
    return &rows_;
  }
  const bool is_alone = is_idle();
  Status status = RunOnce(context, text, parameters);
  Status synced = session_->Sync(context);
  if (!status.ok() && status.sqlstate() == "0A000") {  // the table has got other columns since
    Forget(text);
    if (is_alone) {
      rows_.Begin(form);
      status = RunOnce(context, text, parameters);
      synced = session_->Sync(context);
    }
  }
  RETURN_IF_ERROR(status);
  RETURN_IF_ERROR(synced);
  return &rows_;
}

StatusOr<const Rows*> SqlLink::ReadRows(const runtime::Context& context, std::string_view text,
                                        std::span<const Parameter> parameters, size_t count, Rows::Form form) {
  RETURN_IF_ERROR(CheckCommandTime(context));
  if (is_idle()) {
    rows_.Begin(form);
    ASSIGN_OR_RETURN(const std::string_view name, Prepare(context, text));
    SetParameters(parameters);
    const StatusOr<bool> done = session_->ReadByKeys(context, name, bind_, count, rows_.found_, rows_);
    if (done.ok() && *done) return &rows_;
    if (count > 1 && done.status().code() == Code::kResourceExhausted) return static_cast<const Rows*>(nullptr);
    // Run prepares anew what has got other columns.
    if (!done.ok() && done.status().sqlstate() != "0A000") return done.status();
  }
  if (count > 1) return static_cast<const Rows*>(nullptr);
  ASSIGN_OR_RETURN(const Rows* const rows, Run(context, text, parameters, form));
  rows_.found_.assign(1, rows->count() > 0);
  return rows;
}

Status SqlLink::Say(const runtime::Context& context, std::string_view statement) {
  return session_->Query(context, statement, rows_).status();
}

Status SqlLink::InTransaction(const runtime::Context& context, Mode mode, const std::function<Status()>& body) {
  if (!is_idle()) return body();
  session_->ExpectRetries();
  const std::string_view begin = mode == Mode::kSnapshot ? "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"
                                                         : "BEGIN ISOLATION LEVEL SERIALIZABLE READ WRITE";
  for (int attempt = 1;; ++attempt) {
    RETURN_IF_ERROR(Say(context, begin));
    Status status = body();
    runtime::ProbeRegistry& probes = context.runtime().probes();
    if (status.ok() && probes.enabled() && probes.Buggify("resp: a commit is refused", 400))
      status = Status(Code::kAborted, "40001", "could not serialize access");
    if (status.ok()) status = Say(context, "COMMIT");
    if (!is_idle()) IgnoreError(Say(context, "ROLLBACK"), "the error that caused the rollback is reported");
    if (status.ok() || !WantsAnew(status) || attempt == kAttemptsMax || context.cancelled()) return status;
  }
}

Status SqlLink::InSavepoint(const runtime::Context& context, const std::function<Status()>& step) {
  RETURN_IF_ERROR(Say(context, "SAVEPOINT step"));
  const Status status = step();
  if (WantsAnew(status)) return status;
  if (!status.ok()) RETURN_IF_ERROR(Say(context, "ROLLBACK TO SAVEPOINT step"));
  RETURN_IF_ERROR(Say(context, "RELEASE SAVEPOINT step"));
  return status;
}

}  // namespace orrery::cache
