// Backslashes in string constants, as standard_conforming_strings and backslash_quote govern them. The parser and the
// plan cache know only standard strings, so a session rewrites its text first. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"

namespace orrery::sql {

struct StringSyntax {
  bool is_standard = true;           // a backslash in '…' is an ordinary character
  bool allows_escaped_quote = true;  // \'
  bool is_default() const { return is_standard && allows_escaped_quote; }
};

struct StandardText {
  std::string sql;
  std::vector<Status> warnings;  // for escape_string_warning
};

// Writes E before each ordinary string that has escapes. 22P06 for a forbidden \', 0A000 for U&'…' in the old syntax.
StatusOr<StandardText> WithStandardStrings(std::string_view sql, StringSyntax syntax);

}  // namespace orrery::sql
