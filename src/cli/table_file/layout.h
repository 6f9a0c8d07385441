// Which lines of a file are its table: what is a title, which row has the names, and which rows only look like data.
// Where a line can be either, the answer is an error that names the options.
#pragma once

#include <cstddef>
#include <vector>

#include "cli/table_file/column_survey.h"
#include "cli/table_file/record.h"
#include "cli/table_file/rules.h"
#include "orrery/base/status_or.h"

namespace orrery::cli {

// A record that is not blank.
struct FilledRecord : Record {
  bool follows_gap = false;  // the line above is blank
};

struct Layout {
  size_t first = 0;  // the index in the sample of the table's first row; the rows above it are a title
  bool has_names = false;
  size_t width = 0;  // no row may have a value beyond it
};
// `sample`: the first records of a file, at least one.
StatusOr<Layout> FindLayout(const std::vector<FilledRecord>& sample, const ReadingRules& rules);

// Whether any field is a number, a date or a truth value.
bool HasValues(const Record& row);

// In these, `columns` has seen the other rows of the table (for totals and notes: those above), but not `row`.
bool LooksLikeUnits(const Record& row, const std::vector<ColumnSurvey>& columns);
bool LooksLikeTotals(const Record& row, const std::vector<ColumnSurvey>& columns);
bool LooksLikeNote(const FilledRecord& row, const std::vector<ColumnSurvey>& columns);
// Whether the row begins with a word such as "Total".
bool HasTotalsLabel(const Record& row);

}  // namespace orrery::cli
