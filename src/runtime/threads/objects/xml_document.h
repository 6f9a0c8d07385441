// Parses the XML responses of S3 and the Security Token Service into a tree, using expat. The input is untrusted: a
// document type declaration ends the parse, so no entity can be declared, and size, depth and the number of elements
// are limited. The result owns its strings. Thread-safe.
//
// Services send some things that XML 1.0 forbids, and these are accepted: white space before the XML declaration,
// control characters (literal or as character references), invalid UTF-8, and an ampersand that begins no known
// reference. Otherwise one oddly named object would make a whole bucket impossible to list.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace orrery::runtime {

struct XmlElement {
  std::string name;
  std::string text;
  std::vector<XmlElement> children;
  bool is_closed = false;  // false if the parse ended before the end tag
};

struct XmlDocument {
  XmlElement top;  // has no name; its child, if any, is the root element
  // Why the parse ended early. Empty if the document is well-formed or merely truncated.
  std::string error;
};

// Returns the elements that precede the first error. Only the first 16 MiB are read.
XmlDocument ParseXml(std::string_view xml);

// The first descendant with this name in document order, or null.
const XmlElement* FindElement(const XmlElement& parent, std::string_view name);
// The text of that descendant, provided that it is closed and contains no elements.
std::optional<std::string> FindText(const XmlElement& parent, std::string_view name);

// Removes leading white space and XML declarations. A service sends white space to keep a slow request alive.
std::string_view SkipXmlDeclaration(std::string_view xml);

}  // namespace orrery::runtime
