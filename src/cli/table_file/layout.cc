#include "cli/table_file/layout.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "cli/table_file/values.h"

namespace orrery::cli {

namespace {

using Sample = std::vector<FilledRecord>;

// Lists of words, each between bars.
constexpr std::string_view kMissingWords = "|-|--|?|n/a|n.a.|na|nan|null|none|nil|unknown|missing|tbd|#n/a|\\n|";
constexpr std::string_view kTotalsWords =
    "|total|totals|subtotal|grand total|sum|all|overall|average|mean|summe|gesamt|gesamtsumme|gesamtergebnis|insgesamt|"
    "zwischensumme|somme|totaux|total général|totale|totaal|totalt|suma|soma|summa|razem|celkem|yhteensä|összesen|"
    "toplam|Итого|ИТОГО|Всего|合计|总计|合計|총계|합계|";
constexpr std::string_view kUnitWords =
    "|%|$|€|£|¥|eur|usd|gbp|chf|mg|g|kg|t|lb|lbs|oz|mm|cm|m|km|in|ft|mi|ml|l|m2|m3|m²|m³|ms|s|sec|min|h|hours|days|"
    "years|m/s|km/h|mph|°c|°f|v|w|kw|kwh|hz|pa|hpa|bar|kb|mb|gb|pcs|pieces|units|";

std::string Lowered(std::string_view text) {
  std::string out(text);
  for (char& c : out)
    if (c >= 'A' && c <= 'Z') c = char(c - 'A' + 'a');
  return out;
}

bool IsAmong(std::string_view words, std::string_view text) {
  constexpr size_t kWordBytesMax = 24;
  return text.size() <= kWordBytesMax && words.find("|" + Lowered(text) + "|") != std::string_view::npos;
}

bool IsValueField(const Field& field) {
  const bool is_written =
      field.form == FieldForm::kWritten || field.form == FieldForm::kQuoted || field.form == FieldForm::kString;
  return is_written ? IsValue(Trimmed(field.text)) : field.form != FieldForm::kFormula;
}

// Text that is neither a value nor stands for a missing one.
bool IsWord(const Field& field) {
  return !field.IsBlank() && !IsValueField(field) && !IsAmong(kMissingWords, Trimmed(field.text));
}

bool IsComment(std::string_view text) {
  return text.starts_with("# ") || text.starts_with("//") || text.starts_with("```");
}

bool HasDigit(std::string_view text) { return text.find_first_of("0123456789") != std::string_view::npos; }

// Whether the column has more values than words in the rows from `from` on.
bool HoldsValues(const Sample& sample, size_t from, size_t column) {
  int lead = 0;
  for (size_t i = from; i < sample.size(); ++i) {
    const Field& field = sample[i].At(column);
    lead += IsValueField(field) ? 1 : IsWord(field) ? -1 : 0;
  }
  return lead > 0;
}

// The number of columns in which the row has a word above values.
size_t WordsAboveValues(const Sample& sample, size_t row) {
  size_t count = 0;
  for (size_t i = 0; i < sample[row].fields.size(); ++i)
    count += IsWord(sample[row].fields[i]) && HoldsValues(sample, row + 1, i) ? 1 : 0;
  return count;
}

bool HasSureNames(const Sample& sample, size_t row) {
  return !HasValues(sample[row]) && WordsAboveValues(sample, row) > 0;
}

// The columns from the first to the last that most rows fill.
struct ColumnSpan {
  size_t begin = 0;
  size_t end = 0;
  size_t size() const { return end - begin; }
};
ColumnSpan UsualSpan(const Sample& sample) {
  // A title may have more lines than a short table.
  const auto is_single = [](const Record& row) { return row.FilledCount() == 1; };
  auto from = std::find_if_not(sample.begin(), sample.end(), is_single);
  if (sample.end() - from < 2 || std::any_of(from, sample.end(), is_single)) from = sample.begin();
  std::map<size_t, size_t> rows_by_width;
  for (auto row = from; row != sample.end(); ++row) ++rows_by_width[row->Width()];
  ColumnSpan span;
  size_t most = 0;
  for (const auto& [width, rows] : rows_by_width)
    if (rows >= most) span.end = width, most = rows;
  span.begin = span.end;
  for (const Record& row : sample)
    if (row.Width() >= span.end) span.begin = std::min(span.begin, row.FirstFilled());
  return span;
}

// Decides about the rows above `top`, the first row that fills more than half of the columns.
class TitleJudge {
 public:
  enum class Verdict : uint8_t { kTitle, kTable, kUnclear, kOneColumn };

  TitleJudge(const Sample& sample, size_t top, ColumnSpan span, const ReadingRules& rules)
      : sample_(sample), top_(top), span_(span), rules_(rules) {}

  Verdict Judge(size_t index) const {
    const Record& row = sample_[index];
    if (rules_.kept.Has(row.line)) return Verdict::kTable;
    const std::string_view text = Trimmed(row.At(row.FirstFilled()).text);
    if (text.empty() || IsComment(text) || text.ends_with(':')) return Verdict::kTitle;
    const bool is_apart = std::any_of(sample_.begin() + ptrdiff_t(index) + 1, sample_.begin() + ptrdiff_t(top_) + 1,
                                      [](const FilledRecord& below) { return below.follows_gap; });
    const bool lacks_first_name = row.FirstFilled() > span_.begin && row.Width() >= span_.end;
    if (rules_.has_names != false && HasSureNames(sample_, top_)) {
      const bool may_be_names = lacks_first_name && !is_apart && WordsAboveValues(sample_, top_) < 2;
      return may_be_names ? Verdict::kUnclear : Verdict::kTitle;
    }
    const bool lacks_delimiters = rules_.kind == FileKind::kDelimited && row.fields.size() == 1;
    if (lacks_delimiters && !is_apart && MayBeOneColumn(text)) return Verdict::kOneColumn;
    if (lacks_first_name || (rules_.has_names != true && Fits(row) && HasValueAboveValues(row))) return Verdict::kTable;
    if (is_apart || lacks_delimiters || row.FirstFilled() < span_.begin) return Verdict::kTitle;
    return JudgeAdjacent(row, text);
  }

 private:
  // A row of text that has the table's shape and touches it.
  Verdict JudgeAdjacent(const Record& row, std::string_view text) const {
    const bool is_single = row.FilledCount() == 1;
    const bool is_phrase = is_single && text.find(' ') != std::string_view::npos;
    if (rules_.has_names == false)
      return !Fits(row) ? Verdict::kTitle : is_phrase ? Verdict::kUnclear : Verdict::kTable;
    const bool has_names_below = rules_.has_names == true || !HasValues(sample_[top_]);
    if (!is_single) return HasValues(sample_[top_]) ? Verdict::kTable : Verdict::kUnclear;
    const bool is_in_corner = span_.size() > 2 && row.FirstFilled() == span_.begin;
    if (has_names_below) return is_phrase || is_in_corner ? Verdict::kTitle : Verdict::kUnclear;
    return is_phrase && !Fits(row) ? Verdict::kTitle : Verdict::kUnclear;
  }

  bool Fits(const Record& row) const {
    for (size_t i = 0; i < row.fields.size(); ++i)
      if (IsWord(row.fields[i]) && HoldsValues(sample_, top_, i)) return false;
    return true;
  }

  bool HasValueAboveValues(const Record& row) const {
    for (size_t i = 0; i < row.fields.size(); ++i)
      if (IsValueField(row.fields[i]) && HoldsValues(sample_, top_, i)) return true;
    return false;
  }

  // Whether `first` may be the name of the only column, whose values contain what was taken for the delimiter.
  bool MayBeOneColumn(std::string_view first) const {
    if (rules_.is_delimiter_given) return false;
    std::string line;
    for (const Field& field : sample_[top_].fields)
      line += (line.empty() ? "" : std::string(1, rules_.delimiter)) + field.text;
    const bool is_name = first[0] >= 'a' && first[0] <= 'z' && first.find(' ') == std::string_view::npos;
    const bool is_prose = rules_.trims_blanks == true || line.find(", ") != std::string::npos;
    return is_name || is_prose || IsValue(line);
  }

  const Sample& sample_;
  size_t top_;
  ColumnSpan span_;
  const ReadingRules& rules_;
};

std::string Excerpt(const Record& row) {
  constexpr size_t kExcerptBytes = 60;
  const std::string_view text = Trimmed(row.At(row.FirstFilled()).text);
  return text.size() > kExcerptBytes ? "" : " (\"" + std::string(text) + "\")";
}

StatusOr<size_t> FirstRow(const Sample& sample, ColumnSpan span, const ReadingRules& rules) {
  size_t top = 0;
  // A comment may contain the delimiter. Unless names follow, it may itself be the names: "# x,y".
  while (top < sample.size() && IsComment(sample[top].At(0).text)) ++top;
  if (top == sample.size() || rules.has_names == false || !HasSureNames(sample, top)) top = 0;
  while (top < sample.size() && sample[top].FilledCount() * 2 <= span.size()) ++top;
  if (top == sample.size()) return size_t(0);
  const TitleJudge judge(sample, top, span, rules);
  for (size_t i = 0; i < top; ++i) {
    const std::string line = std::to_string(sample[i].line);
    const std::string place = rules.Place(sample[i].line) + Excerpt(sample[i]);
    switch (judge.Judge(i)) {
      case TitleJudge::Verdict::kTitle: break;
      case TitleJudge::Verdict::kTable: return i;
      case TitleJudge::Verdict::kUnclear:
        return InvalidArgumentError(place + " may be a title or the first row of the table: use --skip " + line +
                                    " or --keep " + line);
      case TitleJudge::Verdict::kOneColumn:
        return InvalidArgumentError(place + " may belong to the only column, or be a title above several: use " +
                                    "--delimiter none for one column, or --skip " + line);
    }
  }
  return top;
}

// A later row with names, set apart from the rows above it or wider than they are, makes those a preamble.
Status CheckForPreamble(const Sample& sample, size_t first, const ReadingRules& rules) {
  if (rules.has_names == false || rules.kept.Has(sample[first].line)) return OkStatus();
  size_t width = sample[first].Width();
  bool has_only_notes = true;  // the rows above have gaps and no values
  for (size_t i = first + 1; i < sample.size(); ++i) {
    const FilledRecord& row = sample[i];
    has_only_notes = has_only_notes && sample[i - 1].FilledCount() < width && !HasValues(sample[i - 1]);
    const bool is_apart = row.follows_gap || (has_only_notes && i > 1);
    const bool stands_out = row.Width() > width || (is_apart && row.FilledCount() == width);
    if (stands_out && !rules.kept.Has(row.line) && HasSureNames(sample, i)) {
      return InvalidArgumentError(rules.Place(row.line) + Excerpt(row) +
                                  " looks like the names of a table that begins there: use --skip 1-" +
                                  std::to_string(row.line - 1) + " or --keep " + std::to_string(row.line));
    }
    width = std::max(width, row.Width());
  }
  return OkStatus();
}

// A year or a date: what the columns of a table over time are called.
bool IsPeriod(const Field& field) {
  const std::string_view text = Trimmed(field.text);
  if (text.size() == 4 && text.find_first_not_of("0123456789") == std::string_view::npos)
    return text >= "1900" && text <= "2100";
  return ReadMoment(text, DateOrder::kDayFirst) || ReadMoment(text, DateOrder::kMonthFirst);
}

// Whether the row ends with three or more consecutive numbers, as in "name,1,2,3" and "0,1,2".
bool NumbersColumns(const Record& row) {
  size_t begin = row.Width();
  while (begin > 0 && IsValueField(row.fields[begin - 1])) --begin;
  if (row.Width() < begin + 3 || (begin == 0 && row.fields[0].text != "0")) return false;
  const int64_t start = row.fields[begin].text == "0" ? 0 : 1;
  for (size_t i = begin; i < row.Width(); ++i)
    if (row.fields[i].text != std::to_string(start + int64_t(i - begin))) return false;
  return true;
}

// Whether a first row with values differs from the rows below it as names would.
bool ValuesMayBeNames(const Sample& sample, size_t first) {
  if (first + 1 == sample.size()) return false;
  const Record& top = sample[first];
  const auto below = sample.begin() + ptrdiff_t(first) + 1;
  bool has_only_periods = true;
  bool has_lone_period = false;
  for (size_t i = 0; i < top.fields.size(); ++i) {
    const Field& field = top.fields[i];
    const auto has_word = [i](const Record& row) { return IsWord(row.At(i)); };
    if (IsWord(field) && !HasDigit(field.text) && HoldsValues(sample, first + 1, i) &&
        std::none_of(below, sample.end(), has_word))
      return true;
    if (!IsValueField(field)) continue;
    has_only_periods = has_only_periods && IsPeriod(field);
    const auto periods = std::count_if(below, sample.end(), [i](const Record& row) { return IsPeriod(row.At(i)); });
    const auto filled = std::count_if(below, sample.end(), [i](const Record& row) { return !row.At(i).IsBlank(); });
    has_lone_period = has_lone_period || periods * 2 < filled;
  }
  return (has_only_periods && has_lone_period) || (NumbersColumns(top) && !NumbersColumns(*below));
}

// Whether a first row of text resembles the rows below it as data would.
bool WordsMayBeData(const Sample& sample, size_t first) {
  if (WordsAboveValues(sample, first) > 0) return false;
  const auto is_code = [](const Field& field) {  // 007, 10.0.0.1
    return HasDigit(field.text) && field.text.find_first_not_of("0123456789+-.:/() ") == std::string::npos;
  };
  const Record& top = sample[first];
  for (size_t i = top.FirstFilled(); i < top.fields.size(); ++i) {
    const Field& field = top.fields[i];
    if (HoldsValues(sample, first + 1, i)) return true;  // a missing value, since it is not a word
    size_t repeats = 0;
    for (size_t row = first + 1; row < sample.size() && IsWord(field); ++row) {
      repeats += sample[row].At(i).text == field.text ? 1 : 0;
      if (repeats >= 2 || (is_code(field) && is_code(sample[row].At(i)))) return true;
    }
  }
  return false;
}

StatusOr<bool> HasNames(const Sample& sample, size_t first, const ReadingRules& rules) {
  if (rules.has_names) return *rules.has_names;
  const Record& top = sample[first];
  const bool has_values = HasValues(top);
  if (has_values ? ValuesMayBeNames(sample, first) : WordsMayBeData(sample, first)) {
    return InvalidArgumentError(rules.Place(top.line) + Excerpt(top) +
                                " may be the names of the columns or a row of data: use --names yes or --names no");
  }
  return !has_values && (sample.size() > first + 1 || top.FilledCount() > 1);
}

}  // namespace

StatusOr<Layout> FindLayout(const std::vector<FilledRecord>& sample, const ReadingRules& rules) {
  const ColumnSpan span = UsualSpan(sample);
  Layout layout;
  ASSIGN_OR_RETURN(layout.first, FirstRow(sample, span, rules));
  RETURN_IF_ERROR(CheckForPreamble(sample, layout.first, rules));
  ASSIGN_OR_RETURN(layout.has_names, HasNames(sample, layout.first, rules));
  const Record& top = sample[layout.first];
  layout.width = std::max(span.end, top.fields.size());
  if (rules.kind == FileKind::kWorkbook && !layout.has_names) {
    for (size_t i = layout.first; i < sample.size(); ++i) layout.width = std::max(layout.width, sample[i].Width());
  }
  // Unquoted decimal commas, or a column of row labels without a name, would put values under the wrong names.
  if (rules.kind == FileKind::kDelimited && layout.has_names && !rules.has_names && top.fields.size() < span.end) {
    return InvalidArgumentError(rules.Place(top.line) + " has " + std::to_string(top.fields.size()) +
                                " names, but most rows have " + std::to_string(span.end) +
                                " columns: quote the values that contain the delimiter, name another --delimiter, " +
                                "or use --names yes if the last columns have no names");
  }
  return layout;
}

bool HasValues(const Record& row) { return std::any_of(row.fields.begin(), row.fields.end(), IsValueField); }

bool LooksLikeUnits(const Record& row, const std::vector<ColumnSurvey>& columns) {
  size_t words = 0;  // in typed columns
  bool has_misfit = false;
  bool has_unit = false;
  bool has_text = false;  // in the other columns
  for (size_t i = 0; i < columns.size(); ++i) {
    const std::string_view text = Trimmed(row.At(i).text);
    if (text.empty()) continue;
    if (!columns[i].IsTyped()) {
      has_text = has_text || IsWord(row.At(i));
      continue;
    }
    has_misfit = has_misfit || IsWord(row.At(i)) || text == "-";
    words += IsWord(row.At(i)) && !HasDigit(text) ? 1 : 0;
    has_unit = has_unit || IsAmong(kUnitWords, text) || text.starts_with('(') || text.starts_with('[');
  }
  return has_unit || words >= 2 || (has_misfit && !has_text && columns.size() > 1);
}

bool HasTotalsLabel(const Record& row) {
  std::string_view text = Trimmed(row.At(row.FirstFilled()).text);
  if (text.ends_with(':')) text = Trimmed(text.substr(0, text.size() - 1));
  return IsAmong(kTotalsWords, text);
}

bool LooksLikeTotals(const Record& row, const std::vector<ColumnSurvey>& columns) {
  uint64_t rows = 0;
  for (const ColumnSurvey& column : columns) rows = std::max(rows, column.count());
  const std::string_view label = Trimmed(row.At(row.FirstFilled()).text);
  const bool has_label = HasTotalsLabel(row);
  const bool mentions_total = has_label || IsAmong(kTotalsWords, label.substr(0, label.find(' ')));
  const double tolerance = has_label ? 0.01 : 1e-9;  // the values above may be rounded
  size_t values = 0;
  size_t sums = 0;
  bool is_odd = false;        // it lacks what all other rows have, or has a word among values
  bool is_first_odd = false;  // in the first column, which identifies a row
  bool is_first = true;
  for (size_t i = 0; i < columns.size(); ++i) {
    if (columns[i].count() == 0) continue;
    const Field& field = row.At(i);
    values += IsValueField(field) ? 1 : 0;
    sums += columns[i].IsSum(field, tolerance) ? 1 : 0;
    is_odd = is_odd || (field.IsBlank() ? columns[i].count() == rows : columns[i].IsTyped() && IsWord(field));
    if (is_first) is_first_odd = is_odd;
    is_first = false;
  }
  if (has_label && (is_odd || sums > 0)) return true;
  if (sums == 0 || rows < 2) return false;
  // Without other signs, only several sums of several rows are more than chance: 1 + 2 = 3.
  return mentions_total || is_first_odd || (sums >= 2 && sums == values && rows >= 3 && !IsValueField(row.At(0)));
}

bool LooksLikeNote(const FilledRecord& row, const std::vector<ColumnSurvey>& columns) {
  const size_t index = row.FirstFilled();
  const auto used = std::count_if(columns.begin(), columns.end(), [](const auto& c) { return c.count() > 0; });
  if (used < 2 || row.FilledCount() != 1 || index >= columns.size() || !IsWord(row.At(index))) return false;
  const std::string_view text = Trimmed(row.At(index).text);
  return columns[index].IsTyped() || IsComment(text) || (row.follows_gap && text.find(' ') != std::string_view::npos);
}

}  // namespace orrery::cli
