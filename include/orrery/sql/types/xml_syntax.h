// XMLPARSE, XMLSERIALIZE and IS DOCUMENT are parsed as calls of internal functions, and are shown in their own syntax
// again. Constant.
#pragma once

#include <string_view>

namespace orrery::sql {

struct XmlSyntax {
  std::string_view function;
  std::string_view before;  // the text around the argument
  std::string_view after;
  std::string_view column;  // the name of a result column
};

inline constexpr XmlSyntax kXmlSyntax[] = {
    {"xmlparse_content", "XMLPARSE(CONTENT ", " STRIP WHITESPACE)", "xmlparse"},
    {"xmlparse_document", "XMLPARSE(DOCUMENT ", " STRIP WHITESPACE)", "xmlparse"},
    {"xmlserialize_content", "XMLSERIALIZE(CONTENT ", " AS text)", "xmlserialize"},
    {"xmlserialize_document", "XMLSERIALIZE(DOCUMENT ", " AS text)", "xmlserialize"},
    {"xml_is_document", "(", " IS DOCUMENT)", "?column?"},
};

// Null for any other function.
constexpr const XmlSyntax* FindXmlSyntax(std::string_view function) {
  for (const XmlSyntax& syntax : kXmlSyntax)
    if (syntax.function == function) return &syntax;
  return nullptr;
}

}  // namespace orrery::sql
