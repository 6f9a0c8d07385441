#include "runtime/threads/objects/xml_document.h"

#include <expat.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <memory>
#include <utility>

#include "orrery/base/assert.h"

namespace orrery::runtime {
namespace {

constexpr size_t kXmlBytesMax = 16 << 20;
constexpr size_t kXmlDepthMax = 32;
constexpr size_t kXmlElementsMax = 500'000;  // a listing of 1,000 objects has about 10,000
constexpr size_t kReferenceBytesMax = 12;    // "&#x10FFFF;" with two leading zeros

// expat has no lenient mode. Bytes that it might reject pass through it as "%XX" and are restored in the text.
void AppendMasked(std::string& out, uint32_t byte) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  out += {'%', kDigits[byte >> 4], kDigits[byte & 0xF]};
}

// The code point of a reference such as "&#38;" or "&#x26;", or 0 if it is not a character reference.
uint32_t CodePointOf(std::string_view reference) {
  if (!reference.starts_with("&#")) return 0;
  const bool is_hexadecimal = reference.starts_with("&#x");
  const char* const end = &reference.back();
  uint32_t point = 0;
  const auto parsed =
      std::from_chars(reference.data() + (is_hexadecimal ? 3 : 2), end, point, is_hexadecimal ? 16 : 10);
  return parsed.ec == std::errc() && parsed.ptr == end && point <= 0x10FFFF ? point : 0;
}

// `text` begins with an ampersand. Returns the number of bytes consumed.
size_t AppendReference(std::string& out, std::string_view text) {
  constexpr std::array<std::string_view, 5> kPredefined = {"&amp;", "&lt;", "&gt;", "&quot;", "&apos;"};
  const size_t end = text.substr(0, kReferenceBytesMax).find(';');
  const std::string_view reference = text.substr(0, end == text.npos ? 0 : end + 1);
  const uint32_t point = CodePointOf(reference);
  if (point == 0 && std::ranges::count(kPredefined, reference) == 0) {
    AppendMasked(out, '&');
    return 1;
  }
  if ((point > 0 && point < ' ') || point == '%') {
    AppendMasked(out, point);
  } else if ((point >= 0xD800 && point <= 0xDFFF) || point == 0xFFFE || point == 0xFFFF) {
    for (const uint32_t byte : {0xE0 | (point >> 12), 0x80 | ((point >> 6) & 0x3F), 0x80 | (point & 0x3F)})
      AppendMasked(out, byte);
  } else {
    out += reference;
  }
  return reference.size();
}

std::string MaskForbidden(std::string_view xml) {
  std::string masked;
  masked.reserve(xml.size());
  for (size_t at = 0; at < xml.size();) {
    if (xml[at] == '&') {
      at += AppendReference(masked, xml.substr(at));
      continue;
    }
    const auto byte = uint8_t(xml[at++]);
    const bool is_control = byte < ' ' && byte != '\t' && byte != '\n' && byte != '\r';
    if (is_control || byte >= 0x80 || byte == '%') {
      AppendMasked(masked, byte);
    } else {
      masked += char(byte);
    }
  }
  return masked;
}

std::string Unmask(std::string_view masked) {
  std::string text;
  for (size_t at = 0; at < masked.size(); ++at) {
    auto byte = uint8_t(masked[at]);
    if (byte == '%' && at + 2 < masked.size()) {
      std::from_chars(masked.data() + at + 1, masked.data() + at + 3, byte, 16);
      at += 2;
    }
    text += char(byte);
  }
  return text;
}

// Builds the tree from expat's callbacks. Used for one document.
class XmlTreeBuilder {
 public:
  XmlTreeBuilder() : parser_(XML_ParserCreate("UTF-8"), XML_ParserFree) {
    ORRERY_ASSERT(parser_ != nullptr, "there is memory for an XML parser");
    XML_SetUserData(parser_.get(), this);
    XML_SetElementHandler(parser_.get(), OnStart, OnEnd);
    XML_SetCharacterDataHandler(parser_.get(), OnText);
    XML_SetStartDoctypeDeclHandler(parser_.get(), OnDoctype);
  }

  XmlDocument Build(std::string_view masked) {
    XML_Parse(parser_.get(), masked.data(), int(masked.size()), /*isFinal=*/XML_TRUE);
    const XML_Error code = XML_GetErrorCode(parser_.get());
    const bool is_truncated =
        code == XML_ERROR_NO_ELEMENTS || code == XML_ERROR_UNCLOSED_TOKEN || code == XML_ERROR_UNCLOSED_CDATA_SECTION;
    if (error_.empty() && code != XML_ERROR_NONE && !is_truncated) error_ = XML_ErrorString(code);
    while (open_.size() > 1) Pop();
    return {.top = std::move(open_.front()), .error = std::move(error_)};
  }

 private:
  static void OnStart(void* data, const char* name, const char** /*attributes*/) {
    auto& self = *static_cast<XmlTreeBuilder*>(data);
    if (self.open_.size() > kXmlDepthMax) return self.Stop("elements are nested too deeply");
    if (++self.element_count_ > kXmlElementsMax) return self.Stop("too many elements");
    self.open_.push_back({.name = name});
  }

  static void OnEnd(void* data, const char* /*name*/) {
    auto& self = *static_cast<XmlTreeBuilder*>(data);
    // expat reports the end of an empty element even if its start stopped the parser.
    if (!self.error_.empty()) return;
    self.open_.back().is_closed = true;
    self.Pop();
  }

  static void OnText(void* data, const char* text, int size) {
    static_cast<XmlTreeBuilder*>(data)->open_.back().text.append(text, size_t(size));
  }

  static void OnDoctype(void* data, const char* /*name*/, const char* /*system_id*/, const char* /*public_id*/,
                        int /*has_internal_subset*/) {
    static_cast<XmlTreeBuilder*>(data)->Stop("document type declarations are not allowed");
  }

  void Stop(std::string_view reason) {
    error_ = reason;
    XML_StopParser(parser_.get(), /*resumable=*/XML_FALSE);
  }

  void Pop() {
    XmlElement element = std::move(open_.back());
    open_.pop_back();
    element.text = Unmask(element.text);
    open_.back().children.push_back(std::move(element));
  }

  const std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> parser_;
  std::vector<XmlElement> open_ = std::vector<XmlElement>(1);  // the top, then the open elements, outermost first
  size_t element_count_ = 0;
  std::string error_;
};

}  // namespace

XmlDocument ParseXml(std::string_view xml) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  if (xml.starts_with(kByteOrderMark)) xml.remove_prefix(kByteOrderMark.size());
  return XmlTreeBuilder().Build(MaskForbidden(SkipXmlDeclaration(xml.substr(0, kXmlBytesMax))));
}

const XmlElement* FindElement(const XmlElement& parent, std::string_view name) {
  for (const XmlElement& child : parent.children) {
    if (child.name == name) return &child;
    if (const XmlElement* const found = FindElement(child, name)) return found;
  }
  return nullptr;
}

std::optional<std::string> FindText(const XmlElement& parent, std::string_view name) {
  const XmlElement* const element = FindElement(parent, name);
  if (element == nullptr || !element->is_closed || !element->children.empty()) return std::nullopt;
  return element->text;
}

std::string_view SkipXmlDeclaration(std::string_view xml) {
  while (true) {
    xml.remove_prefix(std::min(xml.find_first_not_of(" \t\r\n"), xml.size()));
    const size_t end = xml.starts_with("<?xml") ? xml.find("?>") : xml.npos;
    if (end == xml.npos) return xml;
    xml.remove_prefix(end + 2);
  }
}

}  // namespace orrery::runtime
