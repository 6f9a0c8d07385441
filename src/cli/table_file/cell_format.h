// CellFormat: what the number in a cell of a workbook stands for, according to the cell's number format.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cli/table_file/record.h"

namespace orrery::cli {

// The year from which a workbook counts its days.
enum class DateSystem : uint8_t { k1900, k1904 };

class CellFormat {
 public:
  // `code`: "dd.mm.yyyy", "[h]:mm", "00000", "#,##0.00".
  explicit CellFormat(std::string_view code);
  static CellFormat BuiltIn(int number);

  // `stored`: the number as the sheet's XML has it.
  Field Read(const std::string& stored, DateSystem dates) const;

 private:
  enum class Kind : uint8_t { kNumber, kDate, kTime, kDuration, kCode };
  Kind kind_ = Kind::kNumber;
  std::string mask_;  // of a code: each 0 stands for a digit
};

// A workbook writes a character that XML does not preserve as _x000D_.
std::string UnescapedCellText(std::string_view text);

}  // namespace orrery::cli
