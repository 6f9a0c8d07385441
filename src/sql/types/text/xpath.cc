// XPath 1.0, by libxml2. The parser loads no external DTD or entity. The type xml admits entity declarations only after
// a reference to a parameter entity, where expat ignores them; their expansion counts as the statement's memory.
#include <libxml/parser.h>
#include <libxml/xmlerror.h>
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
#include "sql/types/forms/form_evaluators.h"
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

// libxml2 reports some of its limits, such as 10 MB for a text node, as a lack of memory, and returns a partial result.
Status CheckXmlLibraryLimits(const std::string& what) {
  const xmlError* const error = xmlGetLastError();
  return error != nullptr && error->code == XML_ERR_NO_MEMORY ? XpathLimit(what) : OkStatus();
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
    if (path.empty()) return {Code::kInvalidArgument, "22000", "empty XPath expression"};
    RETURN_IF_ERROR(Open(a[1].as_bytes(), size_t(std::ranges::count(path, ','))));
    if (a.size() > 2) RETURN_IF_ERROR(AddNamespaces(Array::Unpack(a[2])));
    ASSIGN_OR_RETURN(const Compiled compiled, Compile(path));
    return Evaluate(compiled, reinterpret_cast<xmlNode*>(document_.get()));
  }

  // Returns the texts of the cells, row by row. The caller converts and emits them, because it may have to wait.
  StatusOr<std::vector<Datum>> RunTable(const SpecialForm& form, Args a) {
    std::vector<size_t> paths;  // of the rows, then of the columns
    size_t commas = 0;
    for (size_t i = 0; i < form.arguments.size(); ++i) {
      if (form.arguments[i].role != FormRole::kPath) continue;
      RETURN_IF_ERROR(CheckTablePath(a[i], form.arguments[i].name));
      commas = std::max(commas, size_t(std::ranges::count(a[i].as_bytes(), ',')));
      paths.push_back(i);
    }
    RETURN_IF_ERROR(Open(a[0].as_bytes(), commas));
    RETURN_IF_ERROR(AddNamespaces(form, a));
    std::vector<Compiled> compiled;
    for (const size_t path : paths) {
      ASSIGN_OR_RETURN(Compiled one, Compile(std::string(a[path].as_bytes())));
      compiled.push_back(std::move(one));
    }
    RETURN_IF_ERROR(Evaluate(compiled[0], reinterpret_cast<xmlNode*>(document_.get())));
    const std::span<xmlNode*> rows = nodes();
    const XmlOwned<xmlXPathObject> owner_of_rows(result_.release(), &xmlXPathFreeObject);
    std::vector<Datum> cells;
    size_t bytes = 0;
    for (xmlNode* const row : rows) {
      cells.push_back(Datum::Int(int64_t(cells.size() / paths.size()) + 1));
      for (size_t i = 1; i < paths.size(); ++i) {
        RETURN_IF_ERROR(Evaluate(compiled[i], row));
        ASSIGN_OR_RETURN(cells.emplace_back(), Cell(form.arguments[paths[i]].type.oid));
        bytes += sizeof(Datum) + cells.back().heap_bytes();
        if (bytes > bytes_max_) return XpathLimit("the result");
      }
    }
    return cells;
  }

  StatusOr<std::string> Indented(std::string_view content) {
    if (content.find("<!DOCTYPE") != std::string_view::npos) return UnsupportedError("INDENT for XML with a DOCTYPE");
    RETURN_IF_ERROR(Open("<x>" + std::string(content) + "</x>", 0, XML_PARSE_NOBLANKS));
    const XmlOwned<xmlBuffer> buffer(xmlBufferCreate(), &xmlBufferFree);
    for (xmlNode* node = xmlDocGetRootElement(document_.get())->children; node != nullptr; node = node->next) {
      if (node->prev != nullptr && node->type != XML_TEXT_NODE) xmlBufferCCat(buffer.get(), "\n");
      xmlNodeDump(buffer.get(), document_.get(), node, 0, 1);
    }
    return std::string(FromXmlChars(xmlBufferContent(buffer.get())));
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
  using Compiled = XmlOwned<xmlXPathCompExpr>;

  // `commas` is the largest number of them in an expression.
  Status Open(std::string_view text, size_t commas, int options = 0) {
    const auto tags = size_t(std::ranges::count(text, '<') + std::ranges::count(text, '='));
    const size_t copies = commas + 2;  // each argument of concat() can be the whole text
    if (tags * kTreeBytesPerTag + copies * text.size() > bytes_max_) return XpathLimit("the document");
    constexpr int kOptions = XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING;
    document_.reset(
        xmlReadMemory(text.data(), int(text.size()), nullptr, "UTF-8", options | kOptions | XML_PARSE_IGNORE_ENC));
    if (document_) RETURN_IF_ERROR(CheckXmlLibraryLimits("the document"));
    if (document_ && (document_->properties & XML_DOC_NSVALID) != 0)
      context_.reset(xmlXPathNewContext(document_.get()));
    if (!context_) return {Code::kInvalidArgument, "2200M", "could not parse XML document"};
    xmlXPathOrderDocElems(document_.get());
    return OkStatus();
  }

  StatusOr<Compiled> Compile(const std::string& path) {
    if (path.size() > kXpathBytesMax) return XpathLimit("the expression");
    Compiled compiled(xmlXPathCtxtCompile(context_.get(), ToXmlChars(path)), &xmlXPathFreeCompExpr);
    if (!compiled) return Status(Code::kInvalidArgument, "22000", "invalid XPath expression");
    return compiled;
  }

  // The limit on steps applies to all evaluations together.
  Status Evaluate(const Compiled& path, xmlNode* node) {
    context_->node = node;
    context_->opLimit = kXpathStepsMax;
    result_.reset(xmlXPathCompiledEval(path.get(), context_.get()));
    if (context_->opCount >= kXpathStepsMax) return XpathLimit("the number of steps");
    RETURN_IF_ERROR(CheckXmlLibraryLimits("the result"));
    return result_ ? OkStatus() : Status(Code::kInvalidArgument, "22000", "invalid XPath expression");
  }

  // `column` is empty for the path of the rows.
  static Status CheckTablePath(const Datum& path, std::string_view column) {
    const std::string subject = column.empty() ? "row" : "column";
    if (path.is_null()) return {Code::kInvalidArgument, "22004", subject + " filter expression must not be null"};
    if (!path.as_bytes().empty()) return OkStatus();
    return {Code::kInvalidArgument, "22000", subject + " path filter must not be empty string"};
  }

  // The last result as the input text of a column; NULL if it has no node.
  StatusOr<Datum> Cell(Oid type) const {
    if (!HasResult()) return Datum();
    if (result_->type == XPATH_BOOLEAN && FindType(type)->category == 'N')
      return Datum::Bytes(result_->boolval != 0 ? "1" : "0");
    if (type == kXmlType && result_->type == XPATH_NODESET) {
      std::string markup;
      for (xmlNode* const node : nodes()) {
        markup += MarkupOfNode(node);
        if (markup.size() > bytes_max_) return XpathLimit("the result");
      }
      return Datum::Bytes(markup);
    }
    if (nodes().size() > 1)
      return Status(Code::kInvalidArgument, "21000", "more than one value returned by column XPath expression");
    const XmlOwned<xmlChar> text(xmlXPathCastToString(result_.get()), [](xmlChar* owned) { xmlFree(owned); });
    return Datum::Bytes(type == kXmlType ? EscapedXmlText(text.get()) : FromXmlChars(text.get()));
  }

  Status AddNamespaces(const SpecialForm& form, Args a) {
    for (size_t i = 0; i < form.arguments.size(); ++i) {
      if (form.arguments[i].role != FormRole::kNamespace) continue;
      if (a[i].is_null()) return {Code::kInvalidArgument, "22004", "namespace URI must not be null"};
      const std::string prefix(form.arguments[i].name), uri(a[i].as_bytes());
      if (prefix.empty()) return {Code::kUnimplemented, "0A000", "DEFAULT namespace is not supported"};
      if (xmlXPathRegisterNs(context_.get(), ToXmlChars(prefix), ToXmlChars(uri)) != 0)
        return {Code::kInvalidArgument, "22000", "could not set XML namespace"};
    }
    return OkStatus();
  }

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

StatusOr<std::string> IndentedXml(const EvalContext& context, std::string_view content) {
  return XpathQuery(context).Indented(content);
}

Status EmitXmlTable(EvalContext& context, Args args, const EmitRow& emit) {
  if (args[0].is_null()) return OkStatus();
  const SpecialForm form = FormOfArguments(args);
  ASSIGN_OR_RETURN(std::vector<Datum> cells, XpathQuery(context).RunTable(form, args));
  std::vector<Type> types;
  for (const FormArgument& argument : form.arguments)
    if (argument.role == FormRole::kPath) types.push_back(argument.type);
  for (size_t first = 0; first < cells.size(); first += types.size()) {
    const std::span<Datum> row = std::span(cells).subspan(first, types.size());
    for (size_t i = 1; i < row.size(); ++i) {
      if (row[i].is_null()) continue;
      ASSIGN_OR_RETURN(row[i], ParseText(types[i], row[i].as_bytes(), context.format));
    }
    RETURN_IF_ERROR(emit(row));
  }
  return OkStatus();
}

void RegisterXpathFunctions(EvaluatorTable& table) {
  for (const char* symbol : {"xpath", "sql_xpath_2932"}) table.Add(symbol, &XpathValues);
  for (const char* symbol : {"xpath_exists", "sql_xpath_exists_3050", "xmlexists"}) table.Add(symbol, &XpathExists);
}

}  // namespace orrery::sql
