// DumpReader splits a plain dump into statements as psql does. It leaves out psql's own commands and the data of COPY,
// and keeps one statement in memory. Not thread-safe.
#pragma once

#include <istream>
#include <optional>
#include <string>
#include <string_view>

namespace orrery::cli {

struct DumpStatement {
  size_t line = 0;   // where it begins, from 1
  std::string verb;  // its first word, in lower case
  std::string text;
};

class DumpReader {
 public:
  explicit DumpReader(std::istream& in) : in_(in) {}
  std::optional<DumpStatement> Next();

 private:
  bool HasMore();  // reads the next line if this one is used up
  std::string Take(size_t bytes);
  std::string TakeToken();
  std::string TakeEnclosed(size_t opening_bytes, const std::string& closing, bool has_escapes);

  std::istream& in_;
  std::string line_;
  std::string_view rest_;  // of `line_`
  size_t line_number_ = 0;
};

}  // namespace orrery::cli
