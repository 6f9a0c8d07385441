#include "cache/protocol/reply_writer.h"

#include <algorithm>
#include <charconv>

#include "cache/protocol/float_text.h"
#include "orrery/base/ignore_error.h"

namespace orrery::cache {
namespace {

std::string_view Digits(int64_t value, char (&buffer)[24]) {
  return {buffer, size_t(std::to_chars(buffer, buffer + sizeof buffer, value).ptr - buffer)};
}

}  // namespace

bool ReplyWriter::Grow(size_t bytes) {
  if (!refusal_.ok()) return false;
  const size_t capacity = std::max(out_.size() + bytes, 2 * out_.capacity());
  if (memory_ != nullptr) {
    constexpr size_t kReplyBytesMax = size_t{512} << 20;
    Status charged = out_.size() + bytes > kReplyBytesMax
                         ? Status(Code::kResourceExhausted, "53200", "the reply is too large")
                         : memory_->Resize(charged_bytes_, capacity);
    if (!charged.ok() && may_refuse_) {
      refusal_ = std::move(charged);
      IgnoreError(memory_->Resize(charged_bytes_, out_.capacity()), "the refusal is reported");
      return false;
    }
  }
  out_.reserve(capacity);
  return true;
}

void ReplyWriter::Clear(size_t kept_bytes) {
  out_.clear();
  if (out_.capacity() <= kept_bytes) return;
  std::string().swap(out_);
  if (memory_ != nullptr) memory_->Release(std::exchange(charged_bytes_, 0));
}

void ReplyWriter::AppendHead(char type, int64_t value) {
  char line[24] = {type};
  char* end = std::to_chars(line + 1, line + sizeof line - 2, value).ptr;
  *end++ = '\r';
  *end++ = '\n';
  out_.append(line, size_t(end - line));
}

void ReplyWriter::Simple(std::string_view text) {
  out_ += '+';
  out_ += text;
  out_ += "\r\n";
}

void ReplyWriter::Error(std::string_view code_and_text) {
  out_ += '-';
  for (const char c : code_and_text) out_ += c == '\r' || c == '\n' ? ' ' : c;
  out_ += "\r\n";
}

void ReplyWriter::Bulk(std::string_view bytes) {
  constexpr size_t kFramingBytes = 32;
  if (!Reserve(bytes.size() + kFramingBytes)) return;
  AppendHead('$', int64_t(bytes.size()));
  out_ += bytes;
  out_ += '\r';
  out_ += '\n';
}

void ReplyWriter::BulkOrNull(const std::optional<std::string_view>& bytes) {
  if (bytes) Bulk(*bytes);
  else Null();
}

void ReplyWriter::Null() { out_ += protocol_ == Protocol::kResp3 ? "_\r\n" : "$-1\r\n"; }
void ReplyWriter::NullArray() { out_ += protocol_ == Protocol::kResp3 ? "_\r\n" : "*-1\r\n"; }

void ReplyWriter::Double(double value) {
  const std::string text = ScoreText(value);
  if (protocol_ == Protocol::kResp2) return Bulk(text);
  out_ += ',';
  out_ += text;
  out_ += "\r\n";
}

void ReplyWriter::Boolean(bool value) {
  if (protocol_ == Protocol::kResp2) return Integer(value ? 1 : 0);
  out_ += value ? "#t\r\n" : "#f\r\n";
}

void ReplyWriter::Verbatim(std::string_view text, std::string_view format) {
  if (protocol_ == Protocol::kResp2) return Bulk(text);
  AppendHead('=', int64_t(text.size()) + 4);
  out_.append(format) += ':';
  out_ += text;
  out_ += "\r\n";
}

void ReplyWriter::Map(size_t pairs) {
  if (protocol_ == Protocol::kResp3) AppendHead('%', int64_t(pairs));
  else AppendHead('*', int64_t(pairs) * 2);
}

void ReplyWriter::WrapArray(size_t mark, size_t count, char type) {
  char buffer[24];
  out_.insert(mark, type + std::string(Digits(int64_t(count), buffer)) + "\r\n");
}

void ReplyWriter::InsertBulk(size_t mark, std::string_view bytes) {
  char buffer[24];
  std::string bulk = "$" + std::string(Digits(int64_t(bytes.size()), buffer)) + "\r\n";
  out_.insert(mark, bulk.append(bytes).append("\r\n"));
}

}  // namespace orrery::cache
