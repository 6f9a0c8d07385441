// JSON Lines: an object a line, or one array of objects. The names in the objects are the columns.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "cli/table_file/record.h"
#include "cli/table_file/rules.h"
#include "cli/table_file/text_source.h"

namespace orrery::cli {

// Whether a line of `start`, the beginning of a file, is a JSON object, or the first one a JSON array.
bool HasJsonLine(std::string_view start);

// A JSON string as the value of a JSON column: the object or array that it spells, or else the string itself.
std::string JsonOfString(const std::string& text);

class JsonLinesReader final : public RecordReader {
 public:
  // Reads the file once for its names, which are the first record.
  static StatusOr<std::unique_ptr<JsonLinesReader>> Open(const std::string& path, const std::string& encoding,
                                                         const LineSet& skipped);

  StatusOr<bool> Next(Record& record) override;
  std::string Description() const override {
    return source_->encoding() + (is_array_ ? ", a JSON array" : ", a JSON object a line");
  }
  double Progress() const override { return source_->Progress(); }

 private:
  Status Start(const std::string& path, const std::string& encoding);
  StatusOr<bool> NextObject(std::string& object);
  StatusOr<bool> NextElement(std::string& element);
  StatusOr<bool> HasText();
  StatusOr<bool> NextLine(std::string& line);
  Status FindNames();

  std::unique_ptr<TextSource> source_;
  LineSet skipped_;
  std::string text_;
  size_t at_ = 0;
  uint64_t line_ = 0;  // where the last object began
  bool is_array_ = false;
  bool is_array_closed_ = false;
  uint64_t array_line_ = 1;  // of text_[at_]
  std::vector<std::string> names_;
  std::unordered_map<std::string, size_t> indexes_;  // in names_
  bool has_given_names_ = false;
};

}  // namespace orrery::cli
