#include "sql/session/transaction/result_digest.h"

#include "orrery/sql/types/client_text.h"
#include "orrery/sql/types/password.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {

void ResultDigest::Add(int64_t number) {
  constexpr size_t kPendingBytesMax = size_t{16} << 10;
  if (pending_.size() > kPendingBytesMax) pending_ = Sha256(pending_);
  pending_.append(std::to_string(number)).push_back(':');
}

void ResultDigest::Add(std::string_view bytes) {
  Add(std::ssize(bytes));
  pending_ += bytes;
}

void ResultDigest::Add(const Status& status) {
  if (status.ok()) return Add(0);
  Add(status.sqlstate());
  Add(status.message());
  const ErrorFields& all = status.fields();
  for (const std::string* field :
       {&all.detail, &all.hint, &all.where, &all.schema, &all.table, &all.column, &all.constraint})
    Add(*field);
}

std::string ResultDigest::Finish() { return Sha256(pending_); }

Status ResultDigest::Row(std::span<const Datum> values) {
  RETURN_IF_ERROR(next_.Row(values));
  Add(std::ssize(values));
  std::string shown;
  for (size_t i = 0; i < values.size(); ++i) {
    Add(values[i].is_null() ? 1 : 0);
    if (values[i].is_null()) continue;
    shown.clear();
    if (FormatOf(*formats_, i) == 0) AppendText(columns_[i].type.oid, values[i], *format_, shown);
    else AppendBinary(columns_[i].type.oid, values[i], shown);
    Add(shown);
  }
  return OkStatus();
}

void ResultDigest::StartRows(std::span<const ResultColumn> columns, const FormatCodes& formats,
                             const FormatContext& format) {
  columns_ = columns;
  formats_ = &formats;
  format_ = &format;
  for (const ResultColumn& column : columns) {
    Add(column.name);
    Add(column.type.oid);
  }
  next_.StartRows(columns, formats, format);
}

void ResultDigest::CommandComplete(std::string_view tag) {
  Add(tag);
  next_.CommandComplete(tag);
}

void ResultDigest::SendNotice(const ClientNotice& notice) {
  Add(notice.status);
  next_.SendNotice(notice);
}

}  // namespace orrery::sql
