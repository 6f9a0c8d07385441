// XMLPARSE, XMLSERIALIZE, IS DOCUMENT and IS JSON are parsed as calls of internal functions, and are shown in their own
// syntax again. Constant.
#pragma once

#include <string_view>

namespace orrery::sql {

struct CallSyntax {
  std::string_view function;
  std::string_view before;  // the text around the argument
  std::string_view after;
  std::string_view column;  // the name of a result column
};

inline constexpr std::string_view kIsJsonPrefix = "pg_is_json";

inline constexpr CallSyntax kCallSyntax[] = {
    {"xmlparse_content", "XMLPARSE(CONTENT ", " STRIP WHITESPACE)", "xmlparse"},
    {"xmlparse_document", "XMLPARSE(DOCUMENT ", " STRIP WHITESPACE)", "xmlparse"},
    {"xmlserialize_content", "XMLSERIALIZE(CONTENT ", " AS text)", "xmlserialize"},
    {"xmlserialize_document", "XMLSERIALIZE(DOCUMENT ", " AS text)", "xmlserialize"},
    {"xml_is_document", "(", " IS DOCUMENT)", "?column?"},
    {"pg_is_json", "(", " IS JSON)", "?column?"},
    {"pg_is_json_object", "(", " IS JSON OBJECT)", "?column?"},
    {"pg_is_json_array", "(", " IS JSON ARRAY)", "?column?"},
    {"pg_is_json_scalar", "(", " IS JSON SCALAR)", "?column?"},
    {"pg_is_json_unique", "(", " IS JSON WITH UNIQUE KEYS)", "?column?"},
    {"pg_is_json_object_unique", "(", " IS JSON OBJECT WITH UNIQUE KEYS)", "?column?"},
    {"pg_is_json_array_unique", "(", " IS JSON ARRAY WITH UNIQUE KEYS)", "?column?"},
    {"pg_is_json_scalar_unique", "(", " IS JSON SCALAR WITH UNIQUE KEYS)", "?column?"},
};

// Null for any other function.
constexpr const CallSyntax* FindCallSyntax(std::string_view function) {
  for (const CallSyntax& syntax : kCallSyntax)
    if (syntax.function == function) return &syntax;
  return nullptr;
}

}  // namespace orrery::sql
