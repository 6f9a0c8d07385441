#include "sql/pgwire/message_sink.h"

#include <charconv>

#include "absl/cleanup/cleanup.h"
#include "orrery/base/assert.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/session/front_end.h"
#include "orrery/sql/types/client_text.h"
#include "orrery/sql/types/text_io.h"
#include "sql/pgwire/codec.h"

namespace orrery::sql::pgwire {
namespace {

// Integers and strings are most of what clients read: they skip the general path.
void AppendValueText(Oid type, const Datum& value, const FormatContext& format, std::string& out) {
  switch (type) {
    case oid::kInt2:
    case oid::kInt4:
    case oid::kInt8: {
      char digits[24];
      auto end = std::to_chars(digits, digits + sizeof digits, value.as_int()).ptr;
      out.append(digits, size_t(end - digits));
      return;
    }
    case oid::kText:
    case oid::kVarchar:
    case oid::kBpchar: out.append(value.as_bytes()); return;
    default: AppendText(type, value, format, out);
  }
}

}  // namespace

Status MessageSink::Row(std::span<const Datum> values) {
  ORRERY_ASSERT(values.size() == columns_.size(), "MessageSink: a row has the described columns");
  constexpr size_t kHeldBytesMax = size_t{1} << 20;
  if (hold_ != Hold::kNone && out_.size() > kHeldBytesMax) {
    hold_ = Hold::kExceeded;
    return AbortedError("the result is too large to hold");
  }
  size_t message = BeginMessage(out_, 'D');
  absl::Cleanup discard = [&] { out_.resize(message); };  // an error must not follow half a message
  // Columns can share one large value, and the quotes of nested records double at each level.
  RETURN_IF_ERROR(Interruptibly(0, [&] { return AppendValues(values); }));
  std::move(discard).Cancel();
  EndMessage(out_, message);
  return out_.size() > output_bytes_max_ && hold_ == Hold::kNone ? FlushIfFull() : OkStatus();
}

Status MessageSink::AppendValues(std::span<const Datum> values) {
  AppendInt16(out_, int16_t(values.size()));
  for (size_t i = 0; i < values.size(); ++i) {
    if (values[i].is_null()) {
      AppendInt32(out_, -1);
      continue;
    }
    size_t length_at = out_.size();
    out_.append(4, '\0');
    Oid type = columns_[i].type.oid;
    if (rows_encoding_ != Encoding::kUtf8) {
      RETURN_IF_ERROR(AppendEncodedValue(type, values[i], FormatOf(*formats_, i) != 0));
    } else if (FormatOf(*formats_, i) == 0) {
      AppendValueText(type, values[i], *format_, out_);
    } else {
      AppendBinary(type, values[i], out_);
    }
    uint32_t length = uint32_t(out_.size() - length_at - 4);
    out_[length_at] = char(length >> 24);
    out_[length_at + 1] = char(length >> 16);
    out_[length_at + 2] = char(length >> 8);
    out_[length_at + 3] = char(length);
  }
  return OkStatus();
}

Status MessageSink::AppendEncodedValue(Oid type, const Datum& value, bool binary) {
  std::string text;
  if (!binary) {
    AppendValueText(type, value, *format_, text);
    return AppendEncoded(text, rows_encoding_, out_);
  }
  AppendBinary(type, value, text);
  ASSIGN_OR_RETURN(text, RecodeBinary(type, text, rows_encoding_, TextDirection::kToClient));
  out_ += text;
  return OkStatus();
}

Status MessageSink::CopyOut(std::string_view bytes) {
  size_t message = BeginMessage(out_, 'd');
  out_.append(bytes);
  EndMessage(out_, message);
  return out_.size() > output_bytes_max_ ? FlushIfFull() : OkStatus();
}

bool MessageSink::BeginHold() {
  if (out_.size() > output_bytes_max_ && !FlushIfFull().ok()) return false;
  hold_ = Hold::kActive;
  if (std::exchange(held_from_, Mark()) != Mark()) notices_delivered_ = 0;
  return true;
}

// Notices overtake held rows and do not count for marks, so that the statement can still restart.
Status MessageSink::Deliver() {
  if (hold_ == Hold::kNone) return FlushIfFull();
  const std::string held = out_.substr(held_from_ - sent_bytes_);
  out_.resize(out_.size() - held.size());
  std::string kept;
  for (std::string_view rest = held; !rest.empty();) {
    size_t length = 0;
    for (const char byte : rest.substr(1, 4)) length = length << 8 | uint8_t(byte);
    const bool is_notice = rest[0] == 'N';
    (is_notice ? out_ : kept) += rest.substr(0, length + 1);
    notices_delivered_ += is_notice;
    rest.remove_prefix(length + 1);
  }
  const Hold hold = hold_;
  const Status flushed = FlushIfFull();
  out_ += kept;
  RETURN_IF_ERROR(flushed);
  hold_ = hold;
  sent_bytes_ = held_from_;
  return OkStatus();
}

Status MessageSink::FlushIfFull() {
  hold_ = Hold::kNone;
  if (!flush_status_.ok()) return flush_status_;
  const Status held = session_ ? session_->HoldOutput(out_.capacity()) : OkStatus();
  if (held.ok()) flush_status_ = flusher_->Flush(OutputContextOf(session_, *context_), out_);
  if (session_) IgnoreError(session_->HoldOutput(0), "releasing memory cannot fail");
  RETURN_IF_ERROR(held);
  if (!flush_status_.ok()) return flush_status_;
  sent_bytes_ += out_.size();
  out_.clear();
  return OkStatus();
}

bool MessageSink::Rewind(uint64_t mark) {
  if (mark < sent_bytes_) return false;
  ORRERY_ASSERT(mark <= Mark(), "MessageSink: a mark lies before the end");
  out_.resize(size_t(mark - sent_bytes_));
  notices_to_skip_ = mark == held_from_ ? notices_delivered_ : 0;
  return true;
}

void MessageSink::Describe(std::span<const ResultColumn> columns, const FormatCodes& formats) {
  AppendRowDescription(out_, columns, formats, client_encoding());
}
void MessageSink::StartRows(std::span<const ResultColumn> columns, const FormatCodes& formats,
                            const FormatContext& format) {
  columns_ = columns;
  formats_ = &formats;
  format_ = &format;
  rows_encoding_ = client_encoding();
}
void MessageSink::CommandComplete(std::string_view tag) {
  notices_to_skip_ = 0;
  AppendCommandComplete(out_, tag);
}
void MessageSink::EmptyQuery() { AppendEmptyMessage(out_, 'I'); }
void MessageSink::SendNotice(const ClientNotice& notice) {
  if (notices_to_skip_ > 0) --notices_to_skip_;
  else AppendNotice(out_, notice, client_encoding());
}

void MessageSink::AppendCopyResponse(char type, size_t column_count, int16_t format) {
  size_t message = BeginMessage(out_, type);
  out_ += char(format);
  AppendInt16(out_, int16_t(column_count));
  for (size_t i = 0; i < column_count; ++i) AppendInt16(out_, format);
  EndMessage(out_, message);
}
void MessageSink::StartCopyIn(size_t column_count, int16_t format) { AppendCopyResponse('G', column_count, format); }
void MessageSink::StartCopyOut(size_t column_count, int16_t format) { AppendCopyResponse('H', column_count, format); }
void MessageSink::FinishCopyOut() { AppendEmptyMessage(out_, 'c'); }

}  // namespace orrery::sql::pgwire
