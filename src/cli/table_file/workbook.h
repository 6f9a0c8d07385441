// Workbooks of spreadsheets (.xlsx): one sheet's rows. Cells keep the kind that the spreadsheet gave them.
#pragma once

#include <memory>
#include <string>

#include "cli/table_file/record.h"

namespace orrery::cli {

// `sheet`: its name; empty: the first one that is not hidden.
StatusOr<std::unique_ptr<RecordReader>> OpenWorkbook(const std::string& path, const std::string& sheet);

}  // namespace orrery::cli
