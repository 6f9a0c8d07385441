// The type xml: well-formed content, stored as it was written.
#include <expat.h>

#include <cstdlib>
#include <memory>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/evaluators.h"
#include "sql/types/forms/form_evaluators.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {
namespace {

// Expat stops cleanly when an allocation fails. The interrupted call's result is discarded.
void* ReallocateForExpat(void* block, size_t bytes) { return MustStop(bytes) ? nullptr : std::realloc(block, bytes); }

// Declarations of entities are refused, unless expat ignores them (xpath.cc), so it expands and fetches nothing.
bool IsXmlDocument(std::initializer_list<std::string_view> parts) {
  const XML_Memory_Handling_Suite memory{[](size_t bytes) { return ReallocateForExpat(nullptr, bytes); },
                                         &ReallocateForExpat, &std::free};
  const std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> parser(
      XML_ParserCreate_MM("UTF-8", &memory, nullptr), &XML_ParserFree);
  if (!parser) return false;
  XML_UseParserAsHandlerArg(parser.get());
  XML_SetEntityDeclHandler(parser.get(), [](void* self, auto...) { XML_StopParser(XML_Parser(self), XML_FALSE); });
  for (const std::string_view part : parts)
    if (XML_Parse(parser.get(), part.data(), int(part.size()), XML_FALSE) != XML_STATUS_OK) return false;
  return XML_Parse(parser.get(), "", 0, XML_TRUE) == XML_STATUS_OK;
}

std::string_view XmlDeclarationOf(std::string_view text) {
  const size_t end = text.starts_with("<?xml ") ? text.find("?>") : std::string_view::npos;
  return end == std::string_view::npos ? "" : text.substr(0, end + 2);
}

bool IsXmlContent(std::string_view text) {
  const std::string_view declaration = XmlDeclarationOf(text);
  return IsXmlDocument({declaration, "<x>", text.substr(declaration.size()), "</x>"}) || IsXmlDocument({text});
}

StatusOr<Datum> XmlOfText(std::string_view text) {
  if (!IsXmlContent(text)) return Status(Code::kInvalidArgument, "2200N", "invalid XML content");
  return Datum::Bytes(text);
}

StatusOr<Datum> DocumentOfText(std::string_view text) {
  if (!IsXmlDocument({text})) return Status(Code::kInvalidArgument, "2200M", "invalid XML document");
  return Datum::Bytes(text);
}

template <auto kParse>
Status ParseXml(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(*out, kParse(a[0].as_bytes()));
  return OkStatus();
}

// A declaration that states only defaults is left out.
void AppendXmlValue(const Datum& value, std::string& out) {
  std::string_view text = value.as_bytes();
  const std::string_view declaration = XmlDeclarationOf(text);
  if (declaration.find("1.0") != std::string_view::npos && declaration.find("standalone") == std::string_view::npos) {
    text.remove_prefix(declaration.size());
    if (text.starts_with('\n')) text.remove_prefix(1);
  }
  out += text;
}

StatusOr<Datum> ReceiveXml(BinaryReader& in) {
  ASSIGN_OR_RETURN(const Datum text, ReceiveBinary({oid::kText}, in.TakeAll()));
  return XmlOfText(text.as_bytes());
}

}  // namespace

const TypeForms kXmlForms = {
    .parse = [](std::string_view text, const FormatContext&) { return XmlOfText(text); },
    .append_text = &AppendXmlValue,
    .receive = &ReceiveXml,
    .append_binary = &AppendXmlValue,
    .is_valid = [](const Datum&) { return true; },
    .is_ordered = false,
};

bool IsXmlDocumentText(std::string_view text) { return IsXmlDocument({text}); }

void RegisterXmlFunctions(EvaluatorTable& table) {
  table.Add("xml_is_well_formed_document", [](EvalContext&, Args a, Datum* out) {
    *out = Datum::Bool(IsXmlDocument({a[0].as_bytes()}));
    return OkStatus();
  });
  table.Add("xml_is_well_formed_content", [](EvalContext&, Args a, Datum* out) {
    *out = Datum::Bool(IsXmlContent(a[0].as_bytes()));
    return OkStatus();
  });
  table.Add("xml_is_well_formed", [](EvalContext& c, Args a, Datum* out) {
    const bool wants_document = c.format.session != nullptr && c.format.session->Setting("xmloption") == "document";
    *out = Datum::Bool(wants_document ? IsXmlDocument({a[0].as_bytes()}) : IsXmlContent(a[0].as_bytes()));
    return OkStatus();
  });
  RegisterXmlConstructors(table);
  table.Add("xmltotext", [](EvalContext&, Args a, Datum* out) { return SetText(a[0].as_bytes(), out); });
  table.Add("texttoxml", &ParseXml<&XmlOfText>);
  table.Add("xmlparse_content", &ParseXml<&XmlOfText>);
  table.Add("xmlparse_document", &ParseXml<&DocumentOfText>);
  table.Add("xmlserialize_document", [](EvalContext&, Args a, Datum* out) {
    if (!IsXmlDocument({a[0].as_bytes()})) return Status(Code::kInvalidArgument, "2200L", "not an XML document");
    return SetText(a[0].as_bytes(), out);
  });
}

}  // namespace orrery::sql
