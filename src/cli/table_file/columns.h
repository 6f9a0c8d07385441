// The table in a file: its rows, and the names and types of its columns. The whole file is examined before a row is
// loaded, so that no type is guessed from a sample.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/table_file/column.h"
#include "cli/table_file/column_survey.h"
#include "cli/table_file/record.h"
#include "cli/table_file/rules.h"
#include "orrery/base/status.h"
#include "orrery/base/status_or.h"

namespace orrery::cli {

struct TitleLine {
  uint64_t line = 0;
  std::string text;
};

struct FileTable {
  std::vector<FileColumn> columns;
  std::vector<ColumnSurvey> surveys;  // by FileColumn::field
  std::vector<TitleLine> title;       // left out
  bool has_names = false;
  uint64_t first_line = 1;
  uint64_t row_count = 0;
};

// Reads the whole file; the columns have no types yet. Errors name the line, and the option that helps.
StatusOr<FileTable> Survey(RecordReader& reader, const ReadingRules& rules);

// Decides how the values of each column are read, and the types that an existing table has not declared.
Status SettleColumns(FileTable& table, const ReadingRules& rules);

// Whether the record is a row of the table: not above it, not its names, not skipped, not blank.
bool IsRow(const FileTable& table, const Record& record, const ReadingRules& rules);

}  // namespace orrery::cli
