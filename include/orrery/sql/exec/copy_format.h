// COPY's text and CSV formats (PostgreSQL documentation, COPY, "File Formats"): bytes in any pieces become
// rows of fields, rows become lines. Pure; not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/encoding.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

// One field of a row; its text is void once the parser is given more bytes.
struct CopyField {
  std::string_view text;
  bool is_null = false;
  bool is_default = false;  // it is the marker of the option DEFAULT
};

// Bytes that come in pieces, as rows.
class CopyReader {
 public:
  virtual ~CopyReader() = default;
  // Voids the fields of all rows given before.
  virtual void Append(std::string_view bytes) = 0;
  // No more bytes will come.
  virtual void Finish() = 0;
  // The next row's fields, one a column; false: more bytes are needed, or the end. Errors 22P04 and the like, with
  // PostgreSQL's text.
  virtual StatusOr<bool> NextRow(std::vector<CopyField>& fields) = 0;
  virtual uint64_t line_number() const = 0;  // of the row NextRow gave last, from 1
  // That row as it came, the beginning of a long one, until the next; nullopt: it is no text.
  virtual std::optional<std::string_view> line() const = 0;
  // Of the row that the next bytes belong to.
  virtual uint64_t open_line_number() const = 0;
  // Where its last error is: `line 3`, with the line's text if it could be read.
  virtual std::string Where() const = 0;
  virtual size_t buffered_bytes() const = 0;
};

class CopyParser final : public CopyReader {
 public:
  // A row longer than this is 54000: memory stays bounded.
  static constexpr size_t kLineBytesMax = size_t{64} << 20;
  static constexpr size_t kShownBytesMax = 100;  // of a line or field, in errors

  // `client`: the encoding of the bytes unless the options name one.
  CopyParser(CopyOptions options, std::vector<std::string> column_names, Encoding client = Encoding::kUtf8);

  void Append(std::string_view bytes) override;
  // An unfinished last line counts as a line.
  void Finish() override;
  // The header line is consumed (and matched where asked).
  StatusOr<bool> NextRow(std::vector<CopyField>& fields) override;
  uint64_t line_number() const override { return line_number_; }
  std::optional<std::string_view> line() const override;
  uint64_t open_line_number() const override { return line_number_ + (ended_ ? 0 : 1); }
  std::string Where() const override;
  size_t buffered_bytes() const override { return buffer_.size() - position_; }

 private:
  enum class LineEnd : uint8_t { kUnknown, kNewline, kReturn, kBoth };
  enum class Marker : uint8_t { kEnd, kData, kIncomplete };

  void AppendDecoded(std::string_view bytes);
  bool TakeQuotes(char c);
  StatusOr<bool> TakeLineEnd(size_t& next);
  StatusOr<Marker> ReadMarker() const;
  StatusOr<size_t> FindLineEnd(size_t& next);
  void KeepLine(std::string_view line);
  StatusOr<bool> NextLine(std::string_view& line);
  // Fields whose text is not as it stands in the line are put right in its place: they only get shorter.
  void SplitText(char* line, size_t size, std::vector<CopyField>& fields) const;
  void SplitPlain(std::string_view line, std::vector<CopyField>& fields) const;  // no backslash
  Status SplitCsv(char* line, size_t size, std::vector<CopyField>& fields) const;
  Status Split(std::string_view line, std::vector<CopyField>& fields);
  Status CheckHeader(const std::vector<CopyField>& fields) const;

  const CopyOptions options_;
  const std::vector<std::string> columns_;
  const Encoding encoding_;
  std::string buffer_;
  std::string partial_;      // the beginning of a character that the next message completes
  Status undecoded_;         // why the bytes behind the buffer's are not in it
  size_t position_ = 0;
  size_t scanned_ = 0;       // no line end before this offset
  LineEnd line_end_ = LineEnd::kUnknown;
  bool in_quotes_ = false;   // CSV, at scanned_
  bool after_escape_ = false;
  bool escaped_ = false;     // text: the line that is being looked for has a backslash
  uint64_t line_number_ = 0;
  bool header_done_ = false;
  bool finished_ = false;
  bool ended_ = false;       // "\." or the end was seen
  bool has_line_ = false;    // line_ is the present one, or its beginning
  std::string_view line_;
  std::string kept_;
};

// A line or field as errors show it: the beginning of a long one.
std::string ShownCopyText(std::string_view text);

// Appends one line.
class CopyFormatter {
 public:
  CopyFormatter(CopyOptions options, std::vector<std::string> column_names, std::vector<Type> column_types);
  void AppendHeader(std::string& out) const;
  void AppendRow(std::span<const Datum> row, const FormatContext& format, std::string& out) const;

 private:
  void AppendCsvValue(std::string_view text, bool force_quote, bool only_column, std::string& out) const;
  void AppendTextValue(std::string_view text, std::string& out) const;

  const CopyOptions options_;
  const std::vector<std::string> names_;
  const std::vector<Type> types_;
  std::vector<bool> force_quote_;
};

}  // namespace orrery::sql
