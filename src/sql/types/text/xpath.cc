// XPath 1.0, by libxml2. The type xml admits no entity declarations, and the parser loads no external DTD, so nothing
// is expanded or fetched.
#include <libxml/parser.h>
#include <libxml/xpath.h>
#include <libxml/xpathInternals.h>

#include <algorithm>
#include <concepts>
#include <memory>

#include "absl/strings/str_replace.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/eval_cache.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/evaluators.h"
#include "sql/types/text/xml_memory.h"

namespace orrery::sql {
namespace {

constexpr size_t kXpathBytesMax = 8192;
constexpr size_t kXpathStepsMax = 100'000'000;
constexpr size_t kTreeBytesPerTag = 256;

// Freeing a large object is a long loop too, but a destructor cannot be unwound.
template <class T>
class XmlDeleter {
 public:
  template <std::convertible_to<void (*)(T*)> Free>
  XmlDeleter(Free free) : free_(free) {}  // NOLINT(google-explicit-constructor): it stands for the function
  void operator()(T* object) const {
    const NoUnwinding in_destructor;
    free_(object);
  }

 private:
  void (*free_)(T*);
};
template <class T>
using XmlOwned = std::unique_ptr<T, XmlDeleter<T>>;

const xmlChar* ToXmlChars(const std::string& text) { return reinterpret_cast<const xmlChar*>(text.c_str()); }
const char* FromXmlChars(const xmlChar* text) { return text == nullptr ? "" : reinterpret_cast<const char*>(text); }

std::string EscapedXmlText(const xmlChar* text) {
  return absl::StrReplaceAll(FromXmlChars(text), {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}, {"\r", "&#x0d;"}});
}

void IgnoreXmlError(void*, const char*, ...) {}

Status XpathLimit(const std::string& what) {
  return {Code::kResourceExhausted, "54000", what + " is too large for XPath"};
}

std::string MarkupOfNode(xmlNode* node) {
  if (node->type == XML_ATTRIBUTE_NODE || node->type == XML_TEXT_NODE || node->type == XML_NAMESPACE_DECL) {
    const XmlOwned<xmlChar> text(xmlXPathCastNodeToString(node), [](xmlChar* owned) { xmlFree(owned); });
    return EscapedXmlText(text.get());
  }
  // A copy declares the namespaces that the node inherits.
  const XmlOwned<xmlNode> copy(node->type == XML_ELEMENT_NODE ? xmlCopyNode(node, 1) : nullptr, &xmlFreeNode);
  const XmlOwned<xmlBuffer> buffer(xmlBufferCreate(), &xmlBufferFree);
  xmlNodeDump(buffer.get(), nullptr, copy ? copy.get() : node, 0, 0);
  return FromXmlChars(xmlBufferContent(buffer.get()));
}

class XpathQuery {
 public:
  explicit XpathQuery(const EvalContext& eval)
      : format_(eval.format),
        bytes_max_(eval.cache != nullptr ? eval.cache->text_bytes_max() : EvalCache::kTextBytesMax) {
    xmlSetGenericErrorFunc(nullptr, &IgnoreXmlError);  // of this thread; it would print to stderr
  }

  // The arguments are the expression, the document, and perhaps namespaces.
  Status Run(Args a) {
    const std::string path(a[0].as_bytes());
    const std::string_view text = a[1].as_bytes();
    if (path.empty()) return {Code::kInvalidArgument, "22000", "empty XPath expression"};
    if (path.size() > kXpathBytesMax) return XpathLimit("the expression");
    const auto tags = size_t(std::ranges::count(text, '<') + std::ranges::count(text, '='));
    const auto copies = size_t(std::ranges::count(path, ',') + 2);  // each argument of concat() can be the whole text
    if (tags * kTreeBytesPerTag + copies * text.size() > bytes_max_) return XpathLimit("the document");
    constexpr int kOptions = XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING;
    document_.reset(xmlReadMemory(text.data(), int(text.size()), nullptr, "UTF-8", kOptions | XML_PARSE_IGNORE_ENC));
    if (document_ && (document_->properties & XML_DOC_NSVALID) != 0)
      context_.reset(xmlXPathNewContext(document_.get()));
    if (!context_) return {Code::kInvalidArgument, "2200M", "could not parse XML document"};
    if (a.size() > 2) RETURN_IF_ERROR(AddNamespaces(Array::Unpack(a[2])));
    xmlXPathOrderDocElems(document_.get());
    const XmlOwned<xmlXPathCompExpr> compiled(xmlXPathCtxtCompile(context_.get(), ToXmlChars(path)),
                                              &xmlXPathFreeCompExpr);
    context_->node = reinterpret_cast<xmlNode*>(document_.get());
    context_->opLimit = kXpathStepsMax;
    if (compiled) result_.reset(xmlXPathCompiledEval(compiled.get(), context_.get()));
    if (context_->opCount >= kXpathStepsMax) return XpathLimit("the number of steps");
    return result_ ? OkStatus() : Status(Code::kInvalidArgument, "22000", "invalid XPath expression");
  }

  bool HasResult() const { return result_->type != XPATH_NODESET || !nodes().empty(); }

  StatusOr<std::vector<Datum>> Values() const {
    if (result_->type == XPATH_BOOLEAN) return std::vector{Datum::Bytes(result_->boolval != 0 ? "true" : "false")};
    if (result_->type == XPATH_STRING) return std::vector{Datum::Bytes(EscapedXmlText(result_->stringval))};
    if (result_->type == XPATH_NUMBER)
      return std::vector{Datum::Bytes(FormatText(oid::kFloat8, Datum::Float(result_->floatval), format_))};
    std::vector<Datum> values;
    size_t bytes = 0;
    for (xmlNode* const node : nodes()) {
      const std::string markup = MarkupOfNode(node);
      bytes += markup.size();
      if (bytes > bytes_max_) return XpathLimit("the result");
      // A node may refer to an entity of a DTD that it leaves behind.
      ASSIGN_OR_RETURN(values.emplace_back(), ParseText({kXmlType}, markup, format_));
    }
    return values;
  }

 private:
  std::span<xmlNode*> nodes() const {
    const xmlNodeSet* const set = result_->nodesetval;
    return set == nullptr ? std::span<xmlNode*>() : std::span(set->nodeTab, size_t(set->nodeNr));
  }

  Status AddNamespaces(const Array& pairs) {
    if (!pairs.elements.empty() && (pairs.dimensions.size() != 2 || pairs.dimensions[1].length != 2))
      return {Code::kInvalidArgument, "22000", "invalid array for XML namespace mapping"};
    if (std::ranges::any_of(pairs.elements, &Datum::is_null))
      return {Code::kInvalidArgument, "22004", "neither namespace name nor URI may be null"};
    for (size_t i = 0; i < pairs.elements.size(); i += 2) {
      const std::string prefix(pairs.elements[i].as_bytes()), uri(pairs.elements[i + 1].as_bytes());
      if (xmlXPathRegisterNs(context_.get(), ToXmlChars(prefix), ToXmlChars(uri)) != 0)
        return {Code::kInvalidArgument, "22000", "invalid XML namespace name \"" + prefix + "\""};
    }
    return OkStatus();
  }

  XmlMemory memory_;
  const FormatContext& format_;
  const size_t bytes_max_;
  XmlOwned<xmlDoc> document_{nullptr, &xmlFreeDoc};
  XmlOwned<xmlXPathContext> context_{nullptr, &xmlXPathFreeContext};
  XmlOwned<xmlXPathObject> result_{nullptr, &xmlXPathFreeObject};
};

Status XpathValues(EvalContext& context, Args a, Datum* out) {
  XpathQuery query(context);
  RETURN_IF_ERROR(query.Run(a));
  ASSIGN_OR_RETURN(std::vector<Datum> values, query.Values());
  *out = Array::OfList(kXmlType, std::move(values)).Pack();
  return OkStatus();
}

Status XpathExists(EvalContext& context, Args a, Datum* out) {
  XpathQuery query(context);
  RETURN_IF_ERROR(query.Run(a));
  *out = Datum::Bool(query.HasResult());
  return OkStatus();
}

}  // namespace

void RegisterXpathFunctions(EvaluatorTable& table) {
  for (const char* symbol : {"xpath", "sql_xpath_2932"}) table.Add(symbol, &XpathValues);
  for (const char* symbol : {"xpath_exists", "sql_xpath_exists_3050", "xmlexists"}) table.Add(symbol, &XpathExists);
}

}  // namespace orrery::sql
