// TablePrinter: rows on standard output, for people, spreadsheets and programs. Rows are printed as they come: those of
// the first portion say how wide a table's columns are.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/v1/sql.pb.h"

namespace orrery::cli {

class TablePrinter {
 public:
  enum class Form { kTable, kCsv, kJson };  // kJson: an array of objects
  explicit TablePrinter(std::string_view format)
      : form_(format == "json"  ? Form::kJson
              : format == "csv" ? Form::kCsv
                                : Form::kTable) {}

  void Begin(std::vector<std::string> names);
  void Add(const v1::Row& row);
  void EndPortion();
  void End();

 private:
  void PrintLine(const std::vector<std::string>& cells) const;

  const Form form_;
  std::vector<std::string> names_;
  std::vector<size_t> widths_;                   // of a table; empty: not known yet
  std::vector<std::vector<std::string>> first_;  // rows that wait for the widths
  size_t count_ = 0;
};

v1::Value TextValue(std::string text);

}  // namespace orrery::cli
