// Files of values between commas, semicolons, tabs or bars: CSV and its kin, as spreadsheets and people write them.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "cli/table_file/record.h"
#include "cli/table_file/rules.h"
#include "cli/table_file/text_source.h"

namespace orrery::cli {

// No character stands between columns: each line is one field.
constexpr char kNoDelimiter = '\n';

struct Dialect {
  char delimiter = ',';
  bool trims_blanks = false;  // around fields that are not quoted, and outside the quotes of those that are
  bool has_quotes = true;
};
// Completes what `rules` leave open, judging by `text`, the first lines of a file.
StatusOr<Dialect> FindDialect(std::string_view text, const ReadingRules& rules);

class DelimitedReader final : public RecordReader {
 public:
  // Notes the file's dialect in `rules`.
  static StatusOr<std::unique_ptr<DelimitedReader>> Open(const std::string& path, const std::string& encoding,
                                                         ReadingRules& rules);
  // Of a text that is all there.
  DelimitedReader(std::string text, Dialect dialect) : dialect_(dialect), text_(std::move(text)) {}

  StatusOr<bool> Next(Record& record) override;
  std::string Description() const override;
  double Progress() const override { return source_ == nullptr ? 1 : source_->Progress(); }

 private:
  static constexpr int kEnd = -1;
  // The next character, which stays; kEnd at the end.
  StatusOr<int> Peek();
  Status SkipBlanks();
  Status ReadUpToDelimiter(std::string& text, uint64_t line);
  Status ReadField(Record& record, bool& ends_record);
  Status ReadQuoted(Field& field);

  std::unique_ptr<TextSource> source_;  // null: all is in text_
  Dialect dialect_;
  bool doubts_quotes_ = false;  // the user has not said whether the file has quoted fields
  std::string text_;
  size_t at_ = 0;
  uint64_t line_ = 1;
};

}  // namespace orrery::cli
