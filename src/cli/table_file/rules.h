// How a file is to be read: its kind, and what the options of `dbctl import` decide.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/table_file/record.h"
#include "cli/table_file/values.h"

namespace orrery::cli {

struct LineSet {
  std::vector<std::pair<uint64_t, uint64_t>> ranges;  // first and last
  bool Has(uint64_t line) const {
    return std::any_of(ranges.begin(), ranges.end(),
                       [line](const auto& range) { return range.first <= line && line <= range.second; });
  }
};

enum class FileKind : uint8_t { kDelimited, kWorkbook, kJsonLines };

// What is absent is inferred from the file, or else asked for.
struct ReadingRules {
  FileKind kind = FileKind::kDelimited;
  char delimiter = 0;  // of a delimited file; 0: not known yet
  bool is_delimiter_given = false;
  std::optional<bool> trims_blanks;  // around the fields of a delimited file
  std::optional<bool> has_quotes;    // false: a quote in a delimited file is an ordinary character
  std::optional<bool> has_names;     // in the first row
  std::optional<DecimalMark> mark;
  std::optional<DateOrder> order;
  ShortYears years;
  std::optional<int> last_likely_year;    // a year of two digits that would come after it is asked about
  std::string null_text;                  // NULL beside the empty field
  LineSet skipped;                        // are not part of the table
  LineSet kept;                           // are part of it, whatever they look like
  std::vector<std::string> text_columns;  // stay as they are written
  bool may_round = false;                 // to what the column holds

  bool IsNullText(const Field& field) const { return !null_text.empty() && field.text == null_text; }
  // "line 7"; a workbook has rows.
  std::string Place(uint64_t line) const {
    return (kind == FileKind::kWorkbook ? "row " : "line ") + std::to_string(line);
  }
  std::string Place(uint64_t line, const std::string& heading) const {
    return Place(line) + ", column \"" + heading + "\"";
  }
};

}  // namespace orrery::cli
