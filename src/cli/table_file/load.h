// Loads the rows of a file into a table of a database, all or none.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "cli/table_file/columns.h"

namespace orrery::cli {

struct LoadTarget {
  std::string url;    // as psql takes it
  std::string table;  // as SQL writes it: orders, sales."Orders"
};
struct LoadResult {
  bool made_table = false;
  uint64_t rows = 0;
};

// `open` gives the file from its beginning. The columns of `file` are settled here, since an existing table
// decides their types.
// `progress` is told, now and then, how far the file is read (0 to 1).
using OpenReader = std::function<StatusOr<std::unique_ptr<RecordReader>>()>;
StatusOr<LoadResult> Load(const LoadTarget& target, const OpenReader& open, const ReadingRules& rules, FileTable& file,
                          const std::function<void(double)>& progress);

// sales.order as "sales"."order". The result is a name in SQL, whatever the text contains.
std::string QuotedParts(std::string_view table);

// What makes the table that such a file needs.
std::string CreateTableSql(const std::string& table, const FileTable& file);

}  // namespace orrery::cli
