#include "orrery/sql/exec/kv_errors.h"

#include <algorithm>

#include "orrery/kv/api/errors.h"
#include "orrery/sql/exec/error_values.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/text_io.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kCompletionUnknown = "statement completion unknown";
constexpr std::string_view kRestart = "could not serialize access: restart transaction";

Status Retry(const Status& status, const kv::TxnRetryError& error) {
  Status converted;
  switch (error.reason) {
    case kv::RetryReason::kDeadlock: converted = Status(Code::kAborted, "40P01", "deadlock detected"); break;
    case kv::RetryReason::kReferenceGone: return status;
    case kv::RetryReason::kWriteTooOld:
      converted = Status(Code::kAborted, "40001", "could not serialize access due to concurrent update");
      break;
    case kv::RetryReason::kSerializable:
      converted = Status(Code::kAborted, "40001",
                         "could not serialize access due to read/write dependencies among transactions")
                      .WithHint("The transaction might succeed if retried.");
      break;
    default:
      if (status.message() == kRestart) return status;  // one of ours: its detail tells why
      converted = Status(Code::kAborted, "40001", kRestart).WithHint("The transaction might succeed if retried.");
      if (status.message() != "restart transaction") converted = converted.WithDetail(status.message());
  }
  // A leaseholder's detail quotes the key, whose values the client may not be allowed to see.
  const bool quotes_key = error.detail.starts_with("Key ") || error.detail.starts_with("key ");
  if (!error.detail.empty() && !quotes_key) converted = converted.WithDetail(error.detail);
  const auto* payload = status.payload<kv::KvErrorPayload>();
  return converted.WithPayload(std::make_shared<kv::KvErrorPayload>(payload->error()));
}

// Keys have lost some of what the value in the column looks like: digits of a numeric, blanks of char(n).
void AppendKeyValue(Oid type, int32_t typmod, Datum value, const FormatContext& format, std::string& out) {
  if (value.is_null()) {
    out += "null";
    return;
  }
  if (type == oid::kNumeric) {
    const auto shown = Numeric::FromDatum(value).ApplyTypmod(typmod);
    if (shown.ok()) value = shown->ToDatum();
  }
  const size_t begin = out.size();
  out += FormatOrElide(type, value, format);
  constexpr int32_t kHeader = 4;  // a modifier counts four more than the length
  if (type != oid::kBpchar || typmod <= kHeader) return;
  const auto starts_character = [](char c) { return (uint8_t(c) & 0xC0) != 0x80; };
  const auto length = std::count_if(out.begin() + ptrdiff_t(begin), out.end(), starts_character);
  out.append(size_t(std::max<int64_t>(typmod - kHeader - length, 0)), ' ');
}

// `(a, lower(b))=(1, x)`, as PostgreSQL describes a key of an index.
std::string DescribeKey(const Table& table, const Table::Index& index, const std::string_view whole_key,
                        std::string_view tuple, const FormatContext& format) {
  std::string names;
  std::string values;
  std::string_view key = whole_key.substr(std::min(whole_key.size(), ColumnsOffset(index)));
  for (size_t i = 0; i < index.parts.size(); ++i) {
    const Table::KeyPart& part = index.parts[i];
    Datum value;
    if (!ReadKeyColumn(key, part.type, part.direction, value).ok()) break;
    if (i > 0) {
      names += ", ";
      values += ", ";
    }
    const bool is_column = part.ordinal != Table::KeyPart::kExpression;
    if (is_column && !tuple.empty() && KeyMayBeInexact(part.type)) {
      const RowReader reader(table, uint32_t(&index - table.indexes.data()), std::span(&part.ordinal, 1));
      Datum exact;
      if (reader.Read(whole_key, tuple, std::span(&exact, 1)).ok()) value = exact.Owned();
    }
    const int32_t typmod = is_column ? table.columns()[part.ordinal].typmod : -1;
    const IndexPart& stored = index.descriptor.parts[i];
    const int column = is_column ? int(part.ordinal) : stored.column_id != 0 ? table.OrdinalOfId(stored.column_id) : -1;
    names +=
        column < 0 ? ShowIndexExpression(stored.expression_sql) : QuoteIdentifier(table.columns()[size_t(column)].name);
    AppendKeyValue(PlainType(part.type), typmod, value, format, values);
  }
  return "Key (" + names + ")=(" + values + ")";
}

Status OfIndex(Status status, const Table& table, const Table::Index& index, std::string detail,
               std::string hidden_detail) {
  ErrorFields fields;
  fields.detail = std::move(detail);
  fields.schema = table.schema_name;
  fields.table = table.name();
  fields.constraint = index.descriptor.name;
  std::vector<uint32_t> columns;
  for (const IndexPart& part : index.descriptor.parts) columns.push_back(part.column_id);
  return ShowingKey(status.WithFields(std::move(fields)), table, std::move(columns), std::move(hidden_detail));
}

const Table::Index& IndexOf(const Table& table, std::string_view key) {
  const Table::Index* index = table.IndexOfKey(key);
  return index != nullptr ? *index : table.indexes[0];
}

}  // namespace

std::string DescribeKey(const Table& table, std::string_view key, const FormatContext& format) {
  return DescribeKey(table, IndexOf(table, key), key, {}, format);
}

bool IsRetryable(const Status& status) { return kv::GetError<kv::TxnRetryError>(status) != nullptr; }

Status ToSqlError(const Status& status, const Table* table) {
  if (status.ok()) return status;
  if (const auto* retry = kv::GetError<kv::TxnRetryError>(status)) return Retry(status, *retry);
  if (const auto* conflict = kv::GetError<kv::LockConflictError>(status)) {
    if (conflict->timed_out != 0) return {Code::kAborted, "55P03", "canceling statement due to lock timeout"};
    std::string where = table ? " in relation \"" + table->name() + "\"" : "";
    return Status(Code::kAborted, "55P03", "could not obtain lock on row" + where);
  }
  if (table != nullptr && status.message().starts_with("rows in cold storage"))
    return status.WithDetail("The rows belong to table \"" + table->name() + "\".");
  switch (status.code()) {
    case Code::kAmbiguous:
      if (status.message() == kCompletionUnknown) return status;  // one of ours: its detail tells why
      return Status(Code::kAmbiguous, "40003", kCompletionUnknown).WithDetail(status.message());
    default: return status;
  }
}

Status UniqueViolation(const Table& table, std::string_view key, std::string_view value, const FormatContext& format) {
  const Table::Index& index = IndexOf(table, key);
  const Status status(Code::kAlreadyExists, "23505",
                      "duplicate key value violates unique constraint \"" + index.descriptor.name + "\"");
  return OfIndex(status, table, index, DescribeKey(table, index, key, value, format) + " already exists.", "");
}

Status DuplicateInIndex(const Table& table, std::string_view key, std::string_view value, const FormatContext& format) {
  const Table::Index& index = IndexOf(table, key);
  const Status status(Code::kAlreadyExists, "23505", "could not create unique index \"" + index.descriptor.name + "\"");
  return OfIndex(status, table, index, DescribeKey(table, index, key, value, format) + " is duplicated.",
                 "Duplicate keys exist.");
}

}  // namespace orrery::sql
