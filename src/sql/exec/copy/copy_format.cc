#include "orrery/sql/exec/copy_format.h"

#include <algorithm>
#include <utility>

#include "orrery/sql/types/text_io.h"

namespace orrery::sql {
namespace {

Status BadFile(std::string_view message) { return {Code::kInvalidArgument, "22P04", message}; }

int HexValue(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

// The character a backslash sequence at text[i] (behind the backslash) denotes; moves i to its last byte.
char Unescape(std::string_view text, size_t& i) {
  char c = text[i];
  switch (c) {
    case 'b': return '\b';
    case 'f': return '\f';
    case 'n': return '\n';
    case 'r': return '\r';
    case 't': return '\t';
    case 'v': return '\v';
    default: break;
  }
  if (c >= '0' && c <= '7') {
    int value = c - '0';
    for (int digits = 1; digits < 3 && i + 1 < text.size() && text[i + 1] >= '0' && text[i + 1] <= '7'; ++digits) {
      value = value * 8 + (text[++i] - '0');
    }
    return char(value);
  }
  if (c == 'x' && i + 1 < text.size() && HexValue(text[i + 1]) >= 0) {
    int value = HexValue(text[++i]);
    if (i + 1 < text.size() && HexValue(text[i + 1]) >= 0) value = value * 16 + HexValue(text[++i]);
    return char(value);
  }
  return c;
}

bool Contains(const std::vector<uint32_t>& positions, size_t i) {
  return std::find(positions.begin(), positions.end(), uint32_t(i)) != positions.end();
}

}  // namespace

CopyParser::CopyParser(CopyOptions options, std::vector<std::string> column_names, Encoding client)
    : options_(std::move(options)), columns_(std::move(column_names)), encoding_(options_.encoding.value_or(client)),
      header_done_(!options_.header && !options_.header_match) {}

void CopyParser::Append(std::string_view bytes) {
  if (position_ > 0) {
    buffer_.erase(0, position_);
    scanned_ -= std::min(scanned_, position_);
    position_ = 0;
  }
  if (ended_) return;
  if (encoding_ == Encoding::kUtf8 || encoding_ == Encoding::kSqlAscii) {
    buffer_.append(bytes);
  } else {
    partial_ += bytes;
    const size_t complete = CompleteCharacterBytes(partial_, encoding_);
    AppendDecoded(std::string_view(partial_).substr(0, complete));
    partial_.erase(0, complete);
  }
}

void CopyParser::Finish() {
  AppendDecoded(std::exchange(partial_, {}));  // reports a truncated character
  finished_ = true;
}

// Line by line, so that NextRow reports a bad character where it stands.
void CopyParser::AppendDecoded(std::string_view bytes) {
  while (!bytes.empty() && undecoded_.ok()) {
    const size_t newline = bytes.find('\n');
    const std::string_view line = bytes.substr(0, newline == std::string_view::npos ? newline : newline + 1);
    auto text = DecodeText(line, encoding_);
    if (text.ok()) buffer_ += *text;
    undecoded_ = text.status();
    bytes.remove_prefix(line.size());
  }
}

// CSV: whether the byte belongs to a quoted part. With quote = escape a doubled quote switches twice; a distinct
// escape protects the byte behind it.
bool CopyParser::TakeQuotes(char c) {
  const bool escapes = in_quotes_ && c == options_.escape && options_.escape != options_.quote;
  if (c == options_.quote && !after_escape_) in_quotes_ = !in_quotes_;
  after_escape_ = escapes && !after_escape_;
  // Lines inside quotes count as far as they end like the others.
  if (in_quotes_ && c == (line_end_ == LineEnd::kNewline ? '\n' : '\r')) ++line_number_;
  return in_quotes_;
}

namespace {

Status LiteralCarriageReturn(bool csv) {
  return csv ? BadFile("unquoted carriage return found in data")
                   .WithHint("Use quoted CSV field to represent carriage return.")
             : BadFile("literal carriage return found in data").WithHint("Use \"\\r\" to represent carriage return.");
}
Status LiteralNewline(bool csv) {
  return csv ? BadFile("unquoted newline found in data").WithHint("Use quoted CSV field to represent newline.")
             : BadFile("literal newline found in data").WithHint("Use \"\\n\" to represent newline.");
}

}  // namespace

// A line end at scanned_: the first one says how all lines end. False: a byte more is needed.
StatusOr<bool> CopyParser::TakeLineEnd(size_t& next) {
  const bool csv = options_.format == CopyFormat::kCsv;
  next = scanned_ + 1;
  if (buffer_[scanned_] == '\n') {
    if (line_end_ == LineEnd::kReturn || line_end_ == LineEnd::kBoth) return LiteralNewline(csv);
    line_end_ = LineEnd::kNewline;
    return true;
  }
  if (line_end_ == LineEnd::kNewline) return LiteralCarriageReturn(csv);
  if (line_end_ == LineEnd::kReturn) return true;
  if (next >= buffer_.size() && !finished_) return false;
  if (next < buffer_.size() && buffer_[next] == '\n') {
    line_end_ = LineEnd::kBoth;
    ++next;
  } else if (line_end_ == LineEnd::kBoth) {
    return LiteralCarriageReturn(csv);
  } else {
    line_end_ = LineEnd::kReturn;
  }
  return true;
}

// What follows "\." at scanned_: the end of the data if it is a line end like the others. Anything else is an error
// in the text format, and ordinary data in CSV.
StatusOr<CopyParser::Marker> CopyParser::ReadMarker() const {
  const bool csv = options_.format == CopyFormat::kCsv;
  const auto corrupt = [&]() -> StatusOr<Marker> {
    if (csv) return Marker::kData;
    return BadFile("end-of-copy marker corrupt");
  };
  const Status mismatch = BadFile("end-of-copy marker does not match previous newline style");
  size_t at = scanned_ + 2;
  if (line_end_ == LineEnd::kBoth) {
    if (at >= buffer_.size()) return finished_ ? corrupt() : Marker::kIncomplete;
    if (buffer_[at] == '\n' && !csv) return mismatch;
    if (buffer_[at++] != '\r') return corrupt();
  }
  if (at >= buffer_.size()) return finished_ ? corrupt() : Marker::kIncomplete;
  const char c = buffer_[at];
  if (c != '\r' && c != '\n') return corrupt();
  if (line_end_ != LineEnd::kUnknown && (c == '\r') != (line_end_ == LineEnd::kReturn)) return mismatch;
  return Marker::kEnd;
}

// The end of the line that starts at position_, npos if it has not arrived; `next` is where the next begins.
StatusOr<size_t> CopyParser::FindLineEnd(size_t& next) {
  const bool csv = options_.format == CopyFormat::kCsv;
  if (scanned_ <= position_) {
    scanned_ = position_;
    escaped_ = false;
  }
  for (; scanned_ < buffer_.size(); ++scanned_) {
    const char c = buffer_[scanned_];
    if (csv && TakeQuotes(c)) continue;
    if (c == '\\' && (!csv || scanned_ == position_)) {
      if (scanned_ + 1 >= buffer_.size() && !finished_) return std::string::npos;
      if (scanned_ + 1 < buffer_.size() && buffer_[scanned_ + 1] == '.') {
        ASSIGN_OR_RETURN(const Marker marker, ReadMarker());
        if (marker == Marker::kIncomplete) return std::string::npos;
        if (marker == Marker::kEnd) {
          ended_ = true;
          next = buffer_.size();
          return scanned_;
        }
      }
      if (csv) continue;
      escaped_ = true;
      ++scanned_;  // an escaped newline belongs to the value
      continue;
    }
    if (c != '\n' && c != '\r') continue;
    ASSIGN_OR_RETURN(const bool found, TakeLineEnd(next));
    return found ? std::exchange(scanned_, next) : std::string::npos;
  }
  if (!undecoded_.ok()) return undecoded_;
  if (!finished_) return std::string::npos;
  ended_ = true;
  scanned_ = std::min(scanned_, buffer_.size());
  return next = buffer_.size();
}

// The next line of data or of the header; false: more bytes are needed, or the end.
StatusOr<bool> CopyParser::NextLine(std::string_view& line) {
  has_line_ = false;
  if (ended_) return false;
  size_t next = 0;
  auto end = FindLineEnd(next);
  if (end.ok() && *end == std::string::npos) {
    if (buffered_bytes() > kLineBytesMax) {
      return Status(Code::kResourceExhausted, "54000", "COPY row is too long");
    }
    return false;
  }
  ++line_number_;
  if (!end.ok()) return end.status();
  line = std::string_view(buffer_).substr(position_, *end - position_);
  position_ = next;
  return !ended_ || !line.empty() || !header_done_;
}

Status CopyParser::Split(std::string_view line, std::vector<CopyField>& fields) {
  fields.clear();
  if (columns_.empty() && line.empty()) return OkStatus();
  char* const in_place = buffer_.data() + (line.data() - buffer_.data());
  if (options_.format == CopyFormat::kCsv) return SplitCsv(in_place, line.size(), fields);
  if (escaped_) {
    SplitText(in_place, line.size(), fields);
  } else {
    SplitPlain(line, fields);
  }
  return OkStatus();
}

// The line as it came, for errors: its fields may be put right in its place.
void CopyParser::KeepLine(std::string_view line) {
  has_line_ = true;
  line_ = line;
  if (!escaped_ && options_.format != CopyFormat::kCsv) return;
  kept_ = line.substr(0, kShownBytesMax + 1);
  line_ = kept_;
}

StatusOr<bool> CopyParser::NextRow(std::vector<CopyField>& fields) {
  std::string_view line;
  while (true) {
    ASSIGN_OR_RETURN(const bool found, NextLine(line));
    if (!found) return false;
    RETURN_IF_ERROR(CheckText(line));
    KeepLine(line);
    if (!header_done_) {
      header_done_ = true;
      if (!options_.header_match) continue;
      RETURN_IF_ERROR(Split(line, fields));
      RETURN_IF_ERROR(CheckHeader(fields));
      continue;
    }
    RETURN_IF_ERROR(Split(line, fields));
    if (escaped_) {  // a sequence may have made any bytes
      for (const CopyField& field : fields) RETURN_IF_ERROR(CheckText(field.text));
    }
    if (fields.size() > columns_.size()) return BadFile("extra data after last expected column");
    if (fields.size() < columns_.size()) {
      return BadFile("missing data for column \"" + columns_[fields.size()] + "\"");
    }
    return true;
  }
}

std::string CopyParser::Where() const {
  std::string where = "line " + std::to_string(line_number_);
  return has_line_ ? where + ": \"" + ShownCopyText(line_) + "\"" : where;
}

std::optional<std::string_view> CopyParser::line() const {
  return has_line_ ? std::optional(line_.substr(0, kShownBytesMax + 1)) : std::nullopt;
}

std::string ShownCopyText(std::string_view text) {
  constexpr size_t kMax = CopyParser::kShownBytesMax;
  if (text.size() <= kMax) return std::string(text);
  size_t end = kMax;
  while (end > 0 && (uint8_t(text[end]) & 0xC0) == 0x80) --end;  // not within a character
  return std::string(text.substr(0, end)) + "...";
}

void CopyParser::SplitPlain(std::string_view line, std::vector<CopyField>& fields) const {
  while (true) {
    const size_t end = line.find(options_.delimiter);
    const std::string_view text = line.substr(0, end);
    const bool is_null = text == options_.null_text;
    fields.push_back({is_null ? std::string_view() : text, is_null, text == options_.default_text});
    if (end == std::string_view::npos) return;
    line.remove_prefix(end + 1);
  }
}

void CopyParser::SplitText(char* line, size_t size, std::vector<CopyField>& fields) const {
  const std::string_view all(line, size);
  size_t start = 0;
  size_t out = 0;  // end of the field's text in its place
  // NULL's mark is compared before backslashes are taken off.
  bool begins_null = all.starts_with(options_.null_text);
  bool begins_default = options_.default_text && all.starts_with(*options_.default_text);
  for (size_t i = 0;; ++i) {
    if (i < size && line[i] != options_.delimiter) {
      if (line[i] == '\\') {  // one at the very end stands for nothing
        if (++i < size) line[out++] = Unescape(all, i);
      } else {
        line[out++] = line[i];
      }
      continue;
    }
    const bool is_null = begins_null && i - start == options_.null_text.size();
    fields.push_back({is_null ? std::string_view() : all.substr(start, out - start), is_null,
                      begins_default && i - start == options_.default_text->size()});
    if (i >= size) return;
    start = out = i + 1;
    begins_null = all.substr(start).starts_with(options_.null_text);
    begins_default = options_.default_text && all.substr(start).starts_with(*options_.default_text);
  }
}

Status CopyParser::SplitCsv(char* line, size_t size, std::vector<CopyField>& fields) const {
  const std::string_view all(line, size);
  size_t start = 0;
  size_t out = 0;
  bool quoted = false;  // some part of the field was
  bool in_quotes = false;
  for (size_t i = 0;; ++i) {
    if (i < size && (in_quotes || line[i] != options_.delimiter)) {
      char c = line[i];
      if (in_quotes && c == options_.escape && i + 1 < size &&
          (line[i + 1] == options_.quote || line[i + 1] == options_.escape)) {
        line[out++] = line[++i];
      } else if (c == options_.quote) {
        in_quotes = !in_quotes;
        quoted = true;
      } else {
        line[out++] = c;
      }
      continue;
    }
    if (in_quotes) return BadFile("unterminated CSV quoted field");
    const size_t column = fields.size();
    const std::string_view text = all.substr(start, out - start);
    const bool is_null = text == options_.null_text &&
                         (quoted ? Contains(options_.force_null, column) : !Contains(options_.force_not_null, column));
    fields.push_back({is_null ? std::string_view() : text, is_null, !quoted && text == options_.default_text});
    quoted = false;
    if (i >= size) return OkStatus();
    start = out = i + 1;
  }
}

Status CopyParser::CheckHeader(const std::vector<CopyField>& fields) const {
  if (fields.size() != columns_.size()) {
    return BadFile("wrong number of fields in header line: got " + std::to_string(fields.size()) + ", expected " +
                   std::to_string(columns_.size()));
  }
  for (size_t i = 0; i < fields.size(); ++i) {
    if (!fields[i].is_null && fields[i].text == columns_[i]) continue;
    const std::string got = fields[i].is_null ? "null value (\"" + options_.null_text + "\")"
                                              : "\"" + std::string(fields[i].text) + "\"";
    return BadFile("column name mismatch in header line field " + std::to_string(i + 1) + ": got " + got +
                   ", expected \"" + columns_[i] + "\"");
  }
  return OkStatus();
}

CopyFormatter::CopyFormatter(CopyOptions options, std::vector<std::string> column_names,
                             std::vector<Type> column_types)
    : options_(std::move(options)), names_(std::move(column_names)), types_(std::move(column_types)) {
  for (size_t i = 0; i < types_.size(); ++i) {
    force_quote_.push_back(options_.force_quote_all || Contains(options_.force_quote, i));
  }
}

void CopyFormatter::AppendHeader(std::string& out) const {
  if (!options_.header) return;
  for (size_t i = 0; i < names_.size(); ++i) {
    if (i > 0) out += options_.delimiter;
    if (options_.format == CopyFormat::kCsv) {
      AppendCsvValue(names_[i], false, names_.size() == 1, out);
    } else {
      AppendTextValue(names_[i], out);
    }
  }
  out += '\n';
}

void CopyFormatter::AppendRow(std::span<const Datum> row, const FormatContext& format, std::string& out) const {
  std::string text;
  for (size_t i = 0; i < row.size(); ++i) {
    if (i > 0) out += options_.delimiter;
    if (row[i].is_null()) {
      out += options_.null_text;
      continue;
    }
    if (options_.format != CopyFormat::kCsv && IsStringType(types_[i].oid) && row[i].kind() == Datum::Kind::kBytes) {
      AppendTextValue(row[i].as_bytes(), out);
      continue;
    }
    text.clear();
    AppendText(types_[i].oid, row[i], format, text);
    if (options_.format == CopyFormat::kCsv) {
      AppendCsvValue(text, force_quote_[i], row.size() == 1, out);
    } else {
      AppendTextValue(text, out);
    }
  }
  out += '\n';
}

void CopyFormatter::AppendCsvValue(std::string_view text, bool force_quote, bool only_column,
                                   std::string& out) const {
  bool quote = force_quote || text == options_.null_text || (only_column && text == "\\.");
  for (char c : text) quote = quote || c == options_.delimiter || c == options_.quote || c == '\n' || c == '\r';
  if (!quote) {
    out += text;
    return;
  }
  out += options_.quote;
  for (char c : text) {
    if (c == options_.quote || c == options_.escape) out += options_.escape;
    out += c;
  }
  out += options_.quote;
}

void CopyFormatter::AppendTextValue(std::string_view text, std::string& out) const {
  size_t copied = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (uint8_t(c) >= 0x20 && c != '\\' && c != options_.delimiter) continue;  // nearly all
    out.append(text.substr(copied, i - copied));
    copied = i + 1;
    switch (c) {
      case '\b': out += "\\b"; break;
      case '\f': out += "\\f"; break;
      case '\n': out += "\\n"; break;
      case '\r': out += "\\r"; break;
      case '\t': out += "\\t"; break;
      case '\v': out += "\\v"; break;
      case '\\': out += "\\\\"; break;
      default:
        if (c == options_.delimiter) out += '\\';
        out += c;
    }
  }
  out.append(text.substr(copied));
}

}  // namespace orrery::sql
