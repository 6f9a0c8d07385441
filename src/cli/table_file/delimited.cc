#include "cli/table_file/delimited.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <tuple>
#include <vector>

#include "cli/table_file/values.h"

namespace orrery::cli {

namespace {

constexpr size_t kRecordBytesMax = size_t(64) << 20;  // beyond it a quote was left open
constexpr std::string_view kDelimiters = ",;\t|";

std::string NameOf(char delimiter) {
  switch (delimiter) {
    case ',': return "commas";
    case ';': return "semicolons";
    case '\t': return "tabs";
    default: return std::string("\"") + delimiter + "\"";
  }
}

// Excel writes "sep=;" above everything, and means it.
char DeclaredDelimiter(std::string_view text) {
  constexpr std::string_view kWord = "sep=";
  if (!text.starts_with(kWord) || text.size() <= kWord.size()) return 0;
  const std::string_view rest = text.substr(kWord.size() + 1);
  return rest.empty() || rest[0] == '\r' || rest[0] == '\n' ? text[kWord.size()] : '\0';
}

// The records up to the first error, without those that are blank or skipped.
std::vector<Record> RecordsOf(std::string_view text, Dialect dialect, const ReadingRules& rules) {
  DelimitedReader reader(std::string(text), dialect);
  std::vector<Record> records;
  for (Record record;;) {
    const StatusOr<bool> more = reader.Next(record);
    if (!more.ok() || !*more) return records;
    if (record.FilledCount() > 0 && !rules.skipped.Has(record.line)) records.push_back(record);
  }
}

// Blanks belong to the delimiter if one follows each. The names may lack them where numbers have them.
bool HasPadding(std::string_view text, char delimiter, const ReadingRules& rules) {
  const std::vector<Record> records = RecordsOf(text, {delimiter, false, rules.has_quotes.value_or(true)}, rules);
  size_t padded = 0;
  bool has_padded_value = false;
  uint64_t bare_line = 0;
  for (const Record& record : records) {
    bool in_quotes = false;  // that follow a blank, and are not recognised yet
    for (size_t i = 1; i < record.fields.size(); ++i) {
      const Field& field = record.fields[i];
      const bool is_continued = in_quotes;
      if (in_quotes || field.text.starts_with(" \""))
        in_quotes = in_quotes != (std::count(field.text.begin(), field.text.end(), '"') % 2 == 1);
      if (in_quotes && i + 1 == record.fields.size()) return padded > 0 && bare_line == 0;  // they span lines
      if (is_continued || field.empty() || field.form == FieldForm::kQuoted) continue;
      if (field.text[0] == ' ') {
        ++padded;
        has_padded_value = has_padded_value || IsValue(Trimmed(field.text));
      } else if (padded > 0 || (bare_line != 0 && bare_line != record.line)) {
        return false;
      } else {
        bare_line = record.line;
      }
    }
  }
  return padded > 0 && (bare_line == 0 || has_padded_value);
}

// How well a delimiter divides the text.
struct Division {
  Dialect dialect;
  double evenness = 0;   // the share of the rows that have the most common number of fields, if that is two or more
  uint64_t line = 0;     // the first such row
  bool is_clean = true;  // other delimiters remain only in quotes, in numbers, or as the commas of prose
  size_t values = 0;
  bool splits_values = true;  // each line is one value as a whole: 1,5
};

Division Divide(std::string_view text, Dialect dialect, const ReadingRules& rules) {
  const std::vector<Record> records = RecordsOf(text, dialect, rules);
  std::map<size_t, size_t> rows_by_width;
  for (const Record& record : records) ++rows_by_width[record.fields.size()];
  size_t width = 0;
  size_t alike = 0;
  for (const auto& [columns, count] : rows_by_width)
    if (columns > 1 && count > alike) width = columns, alike = count;
  Division division{.dialect = dialect, .evenness = alike == 0 ? 0 : double(alike) / double(records.size())};
  if (alike == 0) return division;
  for (const Record& record : records) {
    if (division.line == 0 && record.fields.size() == width) division.line = record.line;
    std::string whole = record.fields[0].text;
    for (size_t i = 1; i < record.fields.size(); ++i) whole += dialect.delimiter + record.fields[i].text;
    division.splits_values = division.splits_values && IsValue(whole);
    for (const Field& field : record.fields) {
      const bool is_value = IsValue(Trimmed(field.text));
      division.values += is_value ? 1 : 0;
      if (is_value || field.form == FieldForm::kQuoted) continue;
      for (size_t at = 0; (at = field.text.find_first_of(kDelimiters, at)) != std::string::npos; ++at)
        division.is_clean = division.is_clean && field.text.compare(at, 2, ", ") == 0;
    }
  }
  return division;
}

// In a file of one column, "1 200 300" is one number. It may be three if spaces divide all lines alike.
Status CheckSpaces(std::string_view text, const ReadingRules& rules) {
  if (Divide(text, {' ', false}, rules).evenness < 1) return OkStatus();
  for (const Record& record : RecordsOf(text, {kNoDelimiter, false}, rules)) {
    const std::string_view value = Trimmed(record.fields[0].text);
    if (value.find(' ') == std::string_view::npos || !ReadNumber(value, DecimalMark::kPoint)) continue;
    return InvalidArgumentError(rules.Place(record.line) +
                                " may have one value or several: use --delimiter none or --delimiter ' '");
  }
  return OkStatus();
}

// Whether the record has several lines, each of which would be a complete row if quotes were ordinary characters.
bool MayBeSeveralRows(const Record& record, char delimiter) {
  const auto has_lines = [](const Field& field) { return field.text.find('\n') != std::string::npos; };
  if (record.fields.size() < 2 || std::ranges::none_of(record.fields, has_lines)) return false;
  size_t width = 0;
  for (const Field& field : record.fields) {
    ++width;
    for (char previous = 0; const char c : field.text) {
      if (c == '\r' || (std::exchange(previous, c) == '\n' && c == '\n')) continue;  // an empty line is no row
      if (c == delimiter) ++width;
      if (c == '\n' && std::exchange(width, 1) != record.fields.size()) return false;
    }
  }
  return width == record.fields.size();
}

}  // namespace

StatusOr<Dialect> FindDialect(std::string_view text, const ReadingRules& rules) {
  const auto dialect_of = [&](char delimiter) {
    return Dialect{delimiter, rules.trims_blanks ? *rules.trims_blanks : HasPadding(text, delimiter, rules),
                   rules.has_quotes.value_or(true)};
  };
  if (rules.delimiter != 0) return dialect_of(rules.delimiter);
  std::vector<Division> divisions;
  double best = 0;
  for (const char delimiter : kDelimiters) {
    if (text.find(delimiter) == std::string_view::npos) continue;
    divisions.push_back(Divide(text, dialect_of(delimiter), rules));
    best = std::max(best, divisions.back().evenness);
  }
  if (best == 0) {
    RETURN_IF_ERROR(CheckSpaces(text, rules));
    return dialect_of(',');
  }
  constexpr double kNearlyAsEven = 0.9;
  std::erase_if(divisions, [&](const Division& division) { return division.evenness < best * kNearlyAsEven; });
  const auto rank = [](const Division& d) { return std::tuple(d.is_clean, d.evenness, d.values); };
  const auto is_worse = [&](const Division& a, const Division& b) { return rank(a) < rank(b); };
  const Division& winner = *std::max_element(divisions.begin(), divisions.end(), is_worse);
  for (const Division& rival : divisions) {
    if (&rival == &winner || is_worse(rival, winner)) continue;
    return InvalidArgumentError("line " + std::to_string(winner.line) + ": " + NameOf(winner.dialect.delimiter) +
                                " or " + NameOf(rival.dialect.delimiter) +
                                " may be the delimiter: choose one with --delimiter");
  }
  if (winner.splits_values && winner.evenness < 1) {
    return InvalidArgumentError("line " + std::to_string(winner.line) +
                                " may have one value or several: use --delimiter none or --delimiter " +
                                winner.dialect.delimiter);
  }
  return winner.dialect;
}

StatusOr<std::unique_ptr<DelimitedReader>> DelimitedReader::Open(const std::string& path, const std::string& encoding,
                                                                 ReadingRules& rules) {
  ASSIGN_OR_RETURN(std::unique_ptr<TextSource> source, TextSource::Open(path, encoding));
  auto reader = std::make_unique<DelimitedReader>("", Dialect());
  RETURN_IF_ERROR(source->Read(reader->text_).status());
  std::string start = reader->text_;
  // The last row of the piece is cut off somewhere.
  const size_t last_end = start.find_last_of("\r\n");
  if (source->Progress() < 1 && last_end != std::string::npos) start.resize(last_end);
  if (const char declared = DeclaredDelimiter(reader->text_)) {
    if (rules.delimiter == 0) rules.delimiter = declared;
    rules.is_delimiter_given = true;
    const size_t end = std::min(reader->text_.find_first_of("\r\n"), reader->text_.size());
    start.erase(0, end);
    reader->at_ = end;
  }
  if (Trimmed(start) == "[]") return InvalidArgumentError("the file is an empty JSON array, and has no rows");
  ASSIGN_OR_RETURN(reader->dialect_, FindDialect(start, rules));
  rules.delimiter = reader->dialect_.delimiter;
  rules.trims_blanks = reader->dialect_.trims_blanks;
  reader->doubts_quotes_ = !rules.has_quotes;
  reader->source_ = std::move(source);
  return reader;
}

std::string DelimitedReader::Description() const {
  const std::string encoding = source_ == nullptr ? "text" : source_->encoding();
  const std::string columns =
      dialect_.delimiter == kNoDelimiter ? "one column" : NameOf(dialect_.delimiter) + " between the columns";
  return encoding + ", " + columns + (dialect_.trims_blanks ? ", blanks around the values left out" : "");
}

StatusOr<int> DelimitedReader::Peek() {
  while (at_ >= text_.size()) {
    if (source_ == nullptr) return kEnd;
    text_.erase(0, at_);
    at_ = 0;
    ASSIGN_OR_RETURN(const bool more, source_->Read(text_));
    if (!more) return kEnd;
  }
  return int(uint8_t(text_[at_]));
}

StatusOr<bool> DelimitedReader::Next(Record& record) {
  record.fields.clear();
  record.line = line_;
  ASSIGN_OR_RETURN(const int first, Peek());
  if (first == kEnd) return false;
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";  // of a file that was appended to another
  if (std::string_view(text_).substr(at_).starts_with(kByteOrderMark)) at_ += kByteOrderMark.size();
  for (bool ends_record = false; !ends_record;) RETURN_IF_ERROR(ReadField(record, ends_record));
  if (doubts_quotes_ && MayBeSeveralRows(record, dialect_.delimiter)) {
    return InvalidArgumentError("line " + std::to_string(record.line) + ": a quote (\") may begin a value of several " +
                                "lines, or be part of the text: use --quotes yes or --quotes no");
  }
  return true;
}

Status DelimitedReader::SkipBlanks() {
  for (;; ++at_) {
    ASSIGN_OR_RETURN(const int c, Peek());
    if (c != ' ' || c == dialect_.delimiter) return OkStatus();
  }
}

Status DelimitedReader::ReadUpToDelimiter(std::string& text, uint64_t line) {
  const char ends[] = {dialect_.delimiter, '\n', '\r'};
  while (true) {
    const size_t end = std::min(text_.find_first_of(std::string_view(ends, std::size(ends)), at_), text_.size());
    text.append(text_, at_, end - at_);
    at_ = end;
    if (text.size() > kRecordBytesMax)
      return InvalidArgumentError("line " + std::to_string(line) + " is longer than 64 MiB");
    ASSIGN_OR_RETURN(const int c, Peek());
    if (c == kEnd || std::find(std::begin(ends), std::end(ends), char(c)) != std::end(ends)) break;
  }
  if (dialect_.trims_blanks) text.erase(text.find_last_not_of(' ') + 1);
  return OkStatus();
}

Status DelimitedReader::ReadField(Record& record, bool& ends_record) {
  Field& field = record.fields.emplace_back();
  if (dialect_.trims_blanks) RETURN_IF_ERROR(SkipBlanks());
  ASSIGN_OR_RETURN(int c, Peek());
  if (c == '"' && dialect_.has_quotes) RETURN_IF_ERROR(ReadQuoted(field));
  std::string rest;
  RETURN_IF_ERROR(ReadUpToDelimiter(rest, record.line));
  if (field.form != FieldForm::kQuoted) field.text = std::move(rest);
  else if (!Trimmed(rest).empty()) field = {'"' + field.text + '"' + rest, FieldForm::kWritten};  // "Big" bolt
  ASSIGN_OR_RETURN(c, Peek());
  ends_record = c != dialect_.delimiter || c == kNoDelimiter;
  if (c == kEnd) return OkStatus();
  ++at_;
  if (!ends_record) return OkStatus();
  ++line_;
  if (c == '\r') {
    ASSIGN_OR_RETURN(const int second, Peek());
    if (second == '\n') ++at_;
  }
  return OkStatus();
}

Status DelimitedReader::ReadQuoted(Field& field) {
  const uint64_t begun = line_;
  field.form = FieldForm::kQuoted;
  ++at_;
  while (true) {
    ASSIGN_OR_RETURN(const int c, Peek());
    if (c == kEnd || field.text.size() > kRecordBytesMax)
      return InvalidArgumentError("line " + std::to_string(begun) + ": a quote (\") is opened and never closed")
          .WithHint("--quotes no reads quotes as ordinary characters.");
    if (c != '"') {
      const size_t end = std::min(text_.find('"', at_), text_.size());
      line_ += uint64_t(std::count(text_.begin() + ptrdiff_t(at_), text_.begin() + ptrdiff_t(end), '\n'));
      field.text.append(text_, at_, end - at_);
      at_ = end;
      continue;
    }
    ++at_;
    ASSIGN_OR_RETURN(const int second, Peek());
    if (second != '"') return OkStatus();
    ++at_;
    field.text.push_back('"');
  }
}

}  // namespace orrery::cli
