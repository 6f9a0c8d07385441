#include "sql/optimizer/explain/explain_formats.h"

#include "orrery/base/json_dump.h"

namespace orrery::sql {
namespace {

using Json = nlohmann::ordered_json;

std::string EscapedXml(const std::string& text) {
  std::string out;
  for (const char c : text) {
    if (c == '&') out += "&amp;";
    else if (c == '<') out += "&lt;";
    else if (c == '>') out += "&gt;";
    else if (c == '\r') out += "&#x0d;";
    else out += c;
  }
  return out;
}

// Names of elements have no blanks, nor what else a name may not have.
std::string ElementName(const std::string& name) {
  std::string out;
  for (const char c : name) {
    const bool is_plain =
        (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '-' || c == '.';
    out += is_plain ? c : '-';
  }
  return out;
}

std::string TextOf(const Json& value) { return value.is_string() ? value.get<std::string>() : DumpJson(value); }

// Of a list, each element is called by the list's name without its s, as `Plans` has elements `Plan`.
void AddXml(const std::string& name, const Json& value, size_t depth, std::string& out) {
  const std::string indent(depth * 2, ' ');
  const std::string element = ElementName(name);
  if (!value.is_structured()) {
    out += indent + "<" + element + ">" + EscapedXml(TextOf(value)) + "</" + element + ">\n";
    return;
  }
  out += indent + "<" + element + ">\n";
  for (const auto& [key, member] : value.items())
    AddXml(value.is_array() ? name.substr(0, name.size() - 1) : key, member, depth + 1, out);
  out += indent + "</" + element + ">\n";
}

// `depth`: of the members of `value`. The first stands behind what is there already in its line.
void AddYaml(const Json& value, size_t depth, std::string& out) {
  bool is_first = true;
  for (const auto& [key, member] : value.items()) {
    if (!is_first) out += std::string(depth * 2, ' ');
    is_first = false;
    out += key + ": ";
    if (!member.is_structured()) {
      out += DumpJson(member) + "\n";
      continue;
    }
    out += "\n";
    if (!member.is_array() && !member.empty()) {
      out += std::string((depth + 1) * 2, ' ');
      AddYaml(member, depth + 1, out);
    }
    if (!member.is_array()) continue;
    for (const Json& element : member) {
      out += std::string((depth + 1) * 2, ' ') + "- ";
      AddYaml(element, depth + 2, out);
    }
  }
}

}  // namespace

std::string WriteExplained(const Json& query, ExplainOptions::Format format) {
  std::string out;
  switch (format) {
    case ExplainOptions::Format::kXml:
      AddXml("Query", query, 1, out);
      return "<explain xmlns=\"http://www.postgresql.org/2009/explain\">\n" + out + "</explain>";
    case ExplainOptions::Format::kYaml:
      out = "- ";
      AddYaml(query, 1, out);
      out.pop_back();
      return out;
    case ExplainOptions::Format::kText:
    case ExplainOptions::Format::kJson: break;
  }
  return DumpJson(Json::array({query}), 2);
}

}  // namespace orrery::sql
