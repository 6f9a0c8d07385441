#include "cli/table_file/columns.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "cli/table_file/layout.h"
#include "cli/table_file/names.h"
#include "cli/table_file/values.h"

namespace orrery::cli {

namespace {

constexpr size_t kSampleRows = 100;  // that show where the table begins, and whether it has names
constexpr size_t kFooterRowsMax = 20;

// Every JSON object is a row, and so is "", which is how a file of one column writes an empty value.
bool HasContent(const Record& record, const ReadingRules& rules) {
  return rules.kind == FileKind::kJsonLines || record.FirstFilled() < record.fields.size() ||
         (record.fields.size() == 1 && record.fields[0].form == FieldForm::kQuoted);
}

Status CheckFormulas(const Record& row, const ReadingRules& rules) {
  for (const Field& field : row.fields) {
    if (field.form != FieldForm::kFormula) continue;
    return InvalidArgumentError(rules.Place(row.line) + " has a formula without a stored result (" + field.text +
                                "): open the workbook in a spreadsheet program and save it, or use --skip " +
                                std::to_string(row.line));
  }
  return OkStatus();
}

// Gives the records that are neither blank nor skipped.
class FilledRecords {
 public:
  FilledRecords(RecordReader& reader, const ReadingRules& rules) : reader_(reader), rules_(rules) {}

  StatusOr<bool> Next(FilledRecord& record) {
    record.follows_gap = false;
    while (true) {
      ASSIGN_OR_RETURN(const bool more, reader_.Next(record));
      if (!more) return false;
      const bool lacks_rows = rules_.kind == FileKind::kWorkbook && record.line > line_ + 1;
      const bool is_blank = !HasContent(record, rules_);
      record.follows_gap = record.follows_gap || lacks_rows || is_blank;
      line_ = record.line;
      if (!is_blank && !rules_.skipped.Has(record.line)) return true;
    }
  }

 private:
  RecordReader& reader_;
  const ReadingRules& rules_;
  uint64_t line_ = 0;
};

// Surveys the rows of a table. Those that may be units, totals or notes are held back until the others are known.
class RowSurvey {
 public:
  // `names`: null if the table has none.
  RowSurvey(FileTable& table, const Record* names, const ReadingRules& rules)
      : table_(table), names_(names), rules_(rules) {}

  Status Add(FilledRecord row) {
    RETURN_IF_ERROR(CheckWidth(row));
    const bool is_first = table_.row_count++ == 0;
    if (rules_.kind == FileKind::kJsonLines) return Accept(row);
    if (RepeatsNames(row)) RETURN_IF_ERROR(Doubt(row, row.line, "the names of the columns again"));
    if (is_first && names_ != nullptr && !HasValues(row)) {
      below_names_ = std::move(row);
      return OkStatus();
    }
    if (footer_.size() == kFooterRowsMax || (row.FilledCount() > 1 && !HasTotalsLabel(row))) {
      for (const FilledRecord& held : footer_) {
        const size_t first = held.FirstFilled();
        if (first < table_.surveys.size() && table_.surveys[first].IsTyped() && HasTotalsLabel(held))
          RETURN_IF_ERROR(Doubt(held, held.line, "a row of totals"));
        RETURN_IF_ERROR(Accept(held));
      }
      footer_.clear();
    }
    footer_.push_back(std::move(row));
    return OkStatus();
  }

  Status Finish() {
    for (const FilledRecord& row : footer_) {
      const uint64_t last = footer_.back().line;
      if (LooksLikeTotals(row, table_.surveys)) RETURN_IF_ERROR(Doubt(row, last, "a row of totals"));
      if (LooksLikeNote(row, table_.surveys)) RETURN_IF_ERROR(Doubt(row, last, "a note below the table"));
      RETURN_IF_ERROR(Accept(row));
    }
    if (!below_names_) return OkStatus();
    if (LooksLikeUnits(*below_names_, table_.surveys))
      RETURN_IF_ERROR(Doubt(*below_names_, below_names_->line, "units or a second row of names"));
    return Accept(*below_names_);
  }

 private:
  Status CheckWidth(const Record& row) const {
    if (row.Width() <= table_.surveys.size()) return OkStatus();
    return InvalidArgumentError(rules_.Place(row.line) + " has " + std::to_string(row.Width()) +
                                " columns, the table " + std::to_string(table_.surveys.size()))
        .WithHint(
            std::string(rules_.kind == FileKind::kDelimited ? "--delimiter names another delimiter, or none; " : "") +
            "--skip " + std::to_string(row.line) + " leaves it out.");
  }

  bool RepeatsNames(const Record& row) const {
    if (names_ == nullptr || row.Width() != names_->Width() || row.Width() < 2) return false;
    for (size_t i = 0; i < row.Width(); ++i)
      if (row.fields[i].text != names_->fields[i].text) return false;
    return true;
  }

  // An error, unless the user has said that the row is data.
  Status Doubt(const Record& row, uint64_t last_line, const std::string& what) const {
    if (rules_.kept.Has(row.line)) return OkStatus();
    const std::string lines = std::to_string(row.line) + (last_line > row.line ? "-" + std::to_string(last_line) : "");
    return InvalidArgumentError(rules_.Place(row.line) + " looks like " + what + ": use --skip " + lines +
                                " to leave it out, or --keep " + lines + " to load it");
  }

  Status Accept(const Record& row) {
    RETURN_IF_ERROR(CheckFormulas(row, rules_));
    for (size_t i = 0; i < std::min(table_.surveys.size(), row.fields.size()); ++i) {
      const Field& field = row.fields[i];
      if (!field.IsBlank() && !rules_.IsNullText(field)) table_.surveys[i].Add(field, row.line, rules_.years);
    }
    return OkStatus();
  }

  FileTable& table_;
  const Record* names_;
  const ReadingRules& rules_;
  std::optional<FilledRecord> below_names_;
  std::vector<FilledRecord> footer_;  // the last full row, and what follows it
};

// Columns at the edges that have neither a name nor a value are not part of the table.
void NameColumns(const Record* names, const ReadingRules& rules, FileTable& table) {
  const auto heading = [names](size_t i) { return std::string(names == nullptr ? "" : Trimmed(names->At(i).text)); };
  const auto is_unused = [&](size_t i) { return heading(i).empty() && table.surveys[i].count() == 0; };
  size_t begin = 0;
  size_t end = table.surveys.size();
  if (rules.kind != FileKind::kJsonLines) {
    while (end > 1 && is_unused(end - 1)) --end;
    while ((names != nullptr || rules.kind == FileKind::kWorkbook) && begin + 1 < end && is_unused(begin)) ++begin;
  }
  std::set<std::string> used = {"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"};  // system columns
  for (size_t i = begin; i < end; ++i) {
    FileColumn& column = table.columns.emplace_back();
    column.field = i;
    column.heading = heading(i);
    const std::string name =
        column.heading.empty() ? "column_" + std::to_string(table.columns.size()) : NameFor(column.heading);
    column.name = NumberedName(name, 1);
    for (size_t number = 2; !used.insert(column.name).second; ++number) column.name = NumberedName(name, number);
    if (column.heading.empty()) column.heading = column.name;
  }
}

TitleLine TitleOf(const Record& record) {
  TitleLine title{.line = record.line, .text = ""};
  for (const Field& field : record.fields)
    if (!field.IsBlank()) title.text += (title.text.empty() ? "" : " ") + std::string(Trimmed(field.text));
  return title;
}

}  // namespace

bool IsRow(const FileTable& table, const Record& record, const ReadingRules& rules) {
  const bool is_empty_row =
      table.surveys.size() > 1 && rules.kind != FileKind::kJsonLines && record.FirstFilled() == record.fields.size();
  return record.line >= table.first_line + (table.has_names ? 1 : 0) && HasContent(record, rules) && !is_empty_row &&
         !rules.skipped.Has(record.line);
}

StatusOr<FileTable> Survey(RecordReader& reader, const ReadingRules& rules) {
  FilledRecords records(reader, rules);
  std::vector<FilledRecord> sample;
  FilledRecord record;
  bool more = true;
  while (more && sample.size() < kSampleRows) {
    ASSIGN_OR_RETURN(more, records.Next(record));
    if (more) sample.push_back(record);
  }
  if (sample.empty()) return Status(InvalidArgumentError("the file has no rows"));
  Layout layout{.first = 0, .has_names = true, .width = sample[0].fields.size()};
  if (rules.kind != FileKind::kJsonLines) {
    ASSIGN_OR_RETURN(layout, FindLayout(sample, rules));
  }
  FileTable table;
  for (size_t i = 0; i < layout.first; ++i) table.title.push_back(TitleOf(sample[i]));
  table.first_line = sample[layout.first].line;
  table.has_names = layout.has_names;
  table.surveys.resize(layout.width);

  const Record* const names = layout.has_names ? &sample[layout.first] : nullptr;
  if (names != nullptr) RETURN_IF_ERROR(CheckFormulas(*names, rules));
  RowSurvey rows(table, names, rules);
  for (const FilledRecord& row : sample)
    if (IsRow(table, row, rules)) RETURN_IF_ERROR(rows.Add(row));
  while (more) {
    FilledRecord row;
    ASSIGN_OR_RETURN(more, records.Next(row));
    if (more && IsRow(table, row, rules)) RETURN_IF_ERROR(rows.Add(std::move(row)));
  }
  RETURN_IF_ERROR(rows.Finish());
  NameColumns(names, rules, table);
  return table;
}

Status SettleColumns(FileTable& table, const ReadingRules& rules) {
  std::vector<bool> is_text(table.surveys.size(), false);
  for (const std::string& name : rules.text_columns) {
    const auto found = std::find_if(table.columns.begin(), table.columns.end(), [&](const FileColumn& column) {
      return column.heading == name || column.name == NameFor(name) || NameKey(column.name) == NameKey(name);
    });
    if (found == table.columns.end()) return InvalidArgumentError("--text: the file has no column \"" + name + "\"");
    if (found->type != ColumnType::kText) {
      return InvalidArgumentError("--text: column \"" + found->name + "\" of the table is of type " +
                                  std::string(SqlName(found->type)));
    }
    is_text[found->field] = true;
  }
  Conventions conventions;
  for (const FileColumn& column : table.columns)
    if (!is_text[column.field]) table.surveys[column.field].AddTo(conventions);
  for (FileColumn& column : table.columns)
    if (!is_text[column.field]) RETURN_IF_ERROR(table.surveys[column.field].Settle(conventions, rules, column));
  return OkStatus();
}

}  // namespace orrery::cli
