#include "server/api/result_stream.h"

#include <charconv>
#include <string>
#include <utility>

#include "orrery/sql/session/front_end.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/type.h"

namespace orrery::server {
namespace {

constexpr size_t kResponseBytes = size_t{64} << 10;  // then it is sent
constexpr size_t kValueBytes = 4;                    // around each

std::string_view NameOf(sql::Severity severity) {
  switch (severity) {
    case sql::Severity::kDebug: return "DEBUG";
    case sql::Severity::kLog: return "LOG";
    case sql::Severity::kInfo: return "INFO";
    case sql::Severity::kNotice: return "NOTICE";
    case sql::Severity::kWarning: return "WARNING";
    case sql::Severity::kError: return "ERROR";
    case sql::Severity::kFatal: return "FATAL";
  }
  return "";
}

}  // namespace

v1::Error MakeError(const Status& status) {
  const ErrorFields& fields = status.fields();
  v1::Error error;
  error.set_sqlstate(std::string(status.sqlstate()));
  error.set_message(std::string(status.message()));
  error.set_detail(fields.detail);
  error.set_hint(fields.hint);
  error.set_where(fields.where);
  error.set_schema(fields.schema);
  error.set_table(fields.table);
  error.set_column(fields.column);
  error.set_data_type(fields.data_type);
  error.set_constraint(fields.constraint);
  error.set_position(uint32_t(fields.position));
  return error;
}

void ResultStream::SetColumns(std::span<const sql::ResultColumn> columns) {
  types_.clear();
  for (const sql::ResultColumn& column : columns) {
    types_.push_back(sql::BaseTypeOf(column.type.oid));
    v1::Column& told = *response_.add_columns();
    told.set_name(column.name);
    told.set_type(sql::FormatType(column.type));
    told.set_type_oid(column.type.oid);
  }
}

void ResultStream::StartRows(std::span<const sql::ResultColumn>, const sql::FormatCodes&,
                             const sql::FormatContext& format) {
  format_ = &format;
}

StatusOr<size_t> ResultStream::SetValue(sql::Oid type, const sql::Datum& datum, v1::Value& value) const {
  if (datum.is_null()) return size_t{0};
  switch (type) {
    case sql::oid::kBool: value.set_boolean(datum.as_bool()); return sizeof(bool);
    case sql::oid::kInt2:
    case sql::oid::kInt4:
    case sql::oid::kInt8:
    case sql::oid::kOid: value.set_integer(datum.as_int()); return sizeof(int64_t);
    case sql::oid::kFloat4:
    case sql::oid::kFloat8: value.set_number(datum.as_float()); return sizeof(double);
    case sql::oid::kBytea: value.set_bytes(std::string(datum.as_bytes())); return datum.as_bytes().size();
    default: break;
  }
  std::string& text = *value.mutable_text();
  RETURN_IF_ERROR(sql::AppendBounded(type, datum, *format_, text));
  return text.size();
}

Status ResultStream::Row(std::span<const sql::Datum> values) {
  RETURN_IF_ERROR(sql::CheckSpaceToEncode(values));
  v1::Row& row = *response_.add_rows();
  for (size_t i = 0; i < values.size(); ++i) {
    ASSIGN_OR_RETURN(const size_t bytes, SetValue(types_[i], values[i], *row.add_values()));
    response_bytes_ += kValueBytes + bytes;
  }
  return Deliver();
}

Status ResultStream::Deliver() { return response_bytes_ < kResponseBytes ? OkStatus() : Send(); }

Status ResultStream::Send() {
  sent_ = Mark();
  std::string bytes = response_.SerializeAsString();
  response_.Clear();
  response_bytes_ = 0;
  notice_marks_.clear();
  return call_.Write(sql::OutputContextOf(&session_, context_), std::move(bytes));
}

Status ResultStream::Finish() { return Send(); }

Status ResultStream::FinishFailed(const Status& why) {
  response_.clear_columns();
  response_.clear_rows();
  response_.clear_completion();
  *response_.mutable_error() = MakeError(why);
  return Send();
}

// "INSERT 0 1", "SELECT 3", "BEGIN".
void ResultStream::CommandComplete(std::string_view tag) {
  v1::Completion& completion = *response_.mutable_completion();
  completion.set_command(std::string(tag));
  const std::string_view last = tag.substr(tag.rfind(' ') + 1);
  uint64_t rows = 0;
  std::from_chars(last.data(), last.data() + last.size(), rows);
  completion.set_rows(rows);
}

void ResultStream::SendNotice(const sql::ClientNotice& notice) {
  notice_marks_.push_back(Mark());
  v1::Notice& told = *response_.add_notices();
  told.set_severity(std::string(NameOf(notice.severity)));
  *told.mutable_message() = MakeError(notice.status);
  response_bytes_ += told.ByteSizeLong();
}

bool ResultStream::Rewind(uint64_t mark) {
  if (mark < sent_) return false;
  while (!notice_marks_.empty() && notice_marks_.back() >= mark) {
    notice_marks_.pop_back();
    response_.mutable_notices()->RemoveLast();
  }
  while (Mark() > mark) response_.mutable_rows()->RemoveLast();
  response_.clear_completion();
  return true;
}

}  // namespace orrery::server
