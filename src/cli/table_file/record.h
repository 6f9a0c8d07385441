// A row of a file, before its columns are known.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "cli/table_file/values.h"
#include "orrery/base/status_or.h"

namespace orrery::cli {

enum class FieldForm : uint8_t {
  kWritten,   // as it was typed: "1.234,50", "3/4/2024"; an empty one is NULL
  kQuoted,    // the same between quotes: an empty one is a text without characters
  kString,    // the same in a text cell of a workbook or in a JSON string
  kExact,     // a number, date, time or truth value in SQL's own spelling: of a workbook's typed cells, of JSON
  kDuration,  // elapsed time in a workbook: 37:30:00
  kCode,      // a whole number that a workbook shows as a code: 00420, 012-3456
  kJson,      // an object or an array
  kFormula,   // a formula without a stored result
};

struct Field {
  std::string text;
  FieldForm form = FieldForm::kWritten;
  bool empty() const { return text.empty(); }
  bool IsBlank() const { return Trimmed(text).empty(); }
};

struct Record {
  uint64_t line = 0;  // in the file, from 1; of a workbook: the row
  std::vector<Field> fields;

  size_t FilledCount() const {
    return size_t(std::count_if(fields.begin(), fields.end(), [](const Field& field) { return !field.IsBlank(); }));
  }
  // The index of the first field that is not blank, or the number of fields.
  size_t FirstFilled() const {
    size_t index = 0;
    while (index < fields.size() && fields[index].IsBlank()) ++index;
    return index;
  }
  // The number of fields without the blank ones at the end.
  size_t Width() const {
    size_t width = fields.size();
    while (width > 0 && fields[width - 1].IsBlank()) --width;
    return width;
  }
  // An empty field beyond the end.
  const Field& At(size_t index) const {
    static const Field kNone;
    return index < fields.size() ? fields[index] : kNone;
  }
};

// Gives the rows of a file, one after the other. One thread.
class RecordReader {
 public:
  virtual ~RecordReader() = default;
  // False at the end. Errors name the line.
  virtual StatusOr<bool> Next(Record& record) = 0;
  // What was recognised, in words: "UTF-16, tabs between the columns".
  virtual std::string Description() const = 0;
  // How far it is, from 0 to 1.
  virtual double Progress() const = 0;
};

}  // namespace orrery::cli
