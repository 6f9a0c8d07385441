// XMLELEMENT and the other constructors of SQL/XML, xmlcomment and xmlagg.
#include <algorithm>
#include <cstdio>
#include <new>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/datetime/datetime.h"
#include "sql/types/forms/form_evaluators.h"
#include "sql/types/json/json_output.h"
#include "sql/types/text/unicode.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

std::string HexOfCharacter(const char* format, char32_t character) {
  char digits[16];
  const int size = std::snprintf(digits, sizeof(digits), format, unsigned(character));
  return {digits, size_t(size)};
}

// Calls `visit` with each character and the text from there on.
template <class Visit>
void ForEachXmlCharacter(std::string_view text, const Visit& visit) {
  while (!text.empty()) {
    const size_t size = Utf8CharBytes(text);
    visit(Utf8CodePoint(text.substr(0, size)), text.substr(0, size), text);
    text.remove_prefix(size);
  }
}

// A character that an XML name cannot have is written as _xHHHH_. A name that comes from a column can also have no
// colon, and cannot begin with "xml".
std::string XmlNameOf(const FormArgument& named) {
  std::string out;
  ForEachXmlCharacter(named.name, [&](char32_t c, std::string_view bytes, std::string_view rest) {
    const bool is_first = rest.size() == named.name.size();
    const bool is_letter = c < 0x80 ? absl::ascii_isalpha(uint8_t(c)) : c <= 0xFFFF && IsAlphanumeric(c);
    bool is_plain = is_letter || (!is_first && (c == '-' || c == '.' || (c >= '0' && c <= '9')));
    if (c == '_') is_plain = !rest.starts_with("_x");
    if (c == ':') is_plain = !is_first && !named.is_named_by_column;
    if (is_first && named.is_named_by_column && absl::StartsWithIgnoreCase(std::string(rest), "xml")) is_plain = false;
    out += is_plain ? std::string(bytes) : HexOfCharacter("_x%04X_", c);
  });
  return out;
}

std::string XmlOfBytes(const EvalContext& context, std::string_view bytes) {
  constexpr size_t kLineSize = 72;
  if (context.format.session != nullptr && context.format.session->Setting("xmlbinary") == "hex")
    return absl::AsciiStrToUpper(absl::BytesToHexString(std::string(bytes)));
  const std::string digits = absl::Base64Escape(std::string(bytes));
  std::string out;
  for (size_t at = 0; at < digits.size(); at += kLineSize)
    out += (at == 0 ? "" : "\r\n") + digits.substr(at, kLineSize);
  return out;
}

enum class XmlEscaping : uint8_t { kNone, kContent };

// The value in the notation of XML Schema.
StatusOr<std::string> XmlOfValue(const EvalContext& context, Oid declared, const Datum& value, XmlEscaping escaping) {
  const Oid type = BaseTypeOf(declared);
  if (const Oid element = ElementTypeOf(type); element != oid::kInvalid) {
    std::string out;
    for (const Datum& one : Array::Unpack(value).elements) {
      if (one.is_null()) continue;
      ASSIGN_OR_RETURN(const std::string text, XmlOfValue(context, element, one, XmlEscaping::kContent));
      out += "<element>" + text + "</element>";
    }
    return out;
  }
  if (type == oid::kBytea) return XmlOfBytes(context, value.as_bytes());
  const bool is_timestamp = type == oid::kTimestamp || type == oid::kTimestamptz;
  if (is_timestamp && !IsFiniteTimestamp(value.as_int()))
    return TimestampOutOfRange().WithDetail("XML does not support infinite timestamp values.");
  if (type == oid::kDate && !IsFiniteDate(value.as_int()))
    return DateOutOfRange().WithDetail("XML does not support infinite date values.");
  if (is_timestamp || type == oid::kDate || type == oid::kBool) return JsonKeyText(context, type, value);
  const std::string text = FormatText(type, value, context.format);
  if (type == kXmlType || escaping == XmlEscaping::kNone) return text;
  return absl::StrReplaceAll(text, {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}, {"\r", "&#x0d;"}});
}

void AppendXmlAttribute(std::string_view text, std::string& out) {
  ForEachXmlCharacter(text, [&](char32_t c, std::string_view bytes, std::string_view) {
    if (c >= 0x80) out += HexOfCharacter("&#x%X;", c);
    else if (c == '\n' || c == '\r' || c == '\t') out += HexOfCharacter("&#%u;", c);
    else out += c == '&' ? "&amp;" : c == '<' ? "&lt;" : c == '>' ? "&gt;" : c == '"' ? "&quot;" : bytes;
  });
}

Status BuildXmlElement(const EvalContext& context, const SpecialForm& form, Args args, Datum* out) {
  const std::string name = XmlNameOf({.name = form.name});
  std::string tag = "<" + name;
  std::optional<std::string> content;
  for (size_t i = 0; i < form.arguments.size(); ++i) {
    const FormArgument& argument = form.arguments[i];
    if (args[i].is_null()) continue;
    const bool is_content = argument.role == FormRole::kValue;
    ASSIGN_OR_RETURN(const std::string text, XmlOfValue(context, argument.type.oid, args[i],
                                                        is_content ? XmlEscaping::kContent : XmlEscaping::kNone));
    if (is_content) {
      (content ? *content : content.emplace()) += text;
      continue;
    }
    tag += " " + XmlNameOf(argument) + "=\"";
    AppendXmlAttribute(text, tag);
    tag += '"';
  }
  return SetText(content ? tag + ">" + *content + "</" + name + ">" : tag + "/>", out);
}

Status BuildXmlForest(const EvalContext& context, const SpecialForm& form, Args args, Datum* out) {
  std::string forest;
  for (size_t i = 0; i < form.arguments.size(); ++i) {
    if (args[i].is_null()) continue;
    const std::string name = XmlNameOf(form.arguments[i]);
    ASSIGN_OR_RETURN(const std::string text,
                     XmlOfValue(context, form.arguments[i].type.oid, args[i], XmlEscaping::kContent));
    forest.append("<").append(name).append(">").append(text).append("</").append(name).append(">");
  }
  *out = forest.empty() ? Datum() : Datum::Bytes(forest);
  return OkStatus();
}

// An XML value, with the parts of its declaration apart.
struct XmlParts {
  std::string version;     // empty: none
  std::string standalone;  // "yes", "no" or empty
  std::string content;

  static XmlParts Of(std::string_view text) {
    const size_t end = text.starts_with("<?xml ") ? text.find("?>") : std::string_view::npos;
    if (end == std::string_view::npos) return {"", "", std::string(text)};
    const std::string_view declaration = text.substr(0, end);
    const auto value_of = [&](std::string_view name) {
      const size_t quote = declaration.find_first_of("'\"", std::min(declaration.find(name), end));
      if (quote == std::string_view::npos) return std::string();
      return std::string(declaration.substr(quote + 1, declaration.find(declaration[quote], quote + 1) - quote - 1));
    };
    return {value_of("version"), value_of("standalone"), std::string(text.substr(end + 2))};
  }

  // A property remains only if both values declare it.
  void Append(const XmlParts& other) {
    if (version != other.version) version.clear();
    if (standalone != other.standalone) standalone = standalone.empty() || other.standalone.empty() ? "" : "no";
    content += other.content;
  }

  std::string Text() const {
    if ((version.empty() || version == "1.0") && standalone.empty()) return content;
    return "<?xml version=\"" + (version.empty() ? "1.0" : version) + "\"" +
           (standalone.empty() ? "" : " standalone=\"" + standalone + "\"") + "?>" + content;
  }
};

void AppendXml(std::optional<XmlParts>& whole, const Datum& value) {
  if (value.is_null()) return;
  if (whole) whole->Append(XmlParts::Of(value.as_bytes()));
  else whole = XmlParts::Of(value.as_bytes());
}

Status ConcatenateXml(EvalContext&, Args args, Datum* out) {
  std::optional<XmlParts> whole;
  for (const Datum& value : args) AppendXml(whole, value);
  *out = whole ? Datum::Bytes(whole->Text()) : Datum();
  return OkStatus();
}

Status BuildXmlRoot(const SpecialForm& form, Args args, Datum* out) {
  *out = Datum();
  if (args[0].is_null()) return OkStatus();
  XmlParts parts = XmlParts::Of(args[0].as_bytes());
  parts.version = form.arguments.size() > 1 && !args[1].is_null() ? args[1].as_bytes() : "";
  const XmlStandalone standalone = form.options.standalone;
  if (standalone != XmlStandalone::kOmitted)
    parts.standalone = standalone == XmlStandalone::kYes ? "yes" : standalone == XmlStandalone::kNo ? "no" : "";
  return SetText(parts.Text(), out);
}

Status BuildXmlInstruction(const SpecialForm& form, Args args, Datum* out) {
  const std::string target = XmlNameOf({.name = form.name});
  if (absl::EqualsIgnoreCase(target, "xml")) {
    return Status(Code::kInvalidArgument, "42601", "invalid XML processing instruction")
        .WithDetail("XML processing instruction target name cannot be \"" + target + "\".");
  }
  if (form.arguments.empty()) return SetText("<?" + target + "?>", out);
  *out = Datum();
  if (args[0].is_null()) return OkStatus();
  std::string_view text = args[0].as_bytes();
  if (text.find("?>") != std::string_view::npos) {
    return Status(Code::kInvalidArgument, "2200T", "invalid XML processing instruction")
        .WithDetail("XML processing instruction cannot contain \"?>\".");
  }
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  return SetText("<?" + target + " " + std::string(text) + "?>", out);
}

Status SerializeXml(const EvalContext& context, const SpecialForm& form, const Datum& value, Datum* out) {
  *out = Datum();
  if (value.is_null()) return OkStatus();
  std::string text(value.as_bytes());
  if (form.options.is_document && !IsXmlDocumentText(text))
    return {Code::kInvalidArgument, "2200L", "not an XML document"};
  if (form.options.indents) {
    const XmlParts parts = XmlParts::Of(text);
    ASSIGN_OR_RETURN(text, IndentedXml(context, parts.content));
    const std::string standalone = parts.standalone.empty() ? "" : " standalone=\"" + parts.standalone + "\"";
    if (form.options.is_document && !parts.version.empty())
      text.insert(0, "<?xml version=\"" + parts.version + "\" encoding=\"UTF-8\"" + standalone + "?>\n");
  }
  ASSIGN_OR_RETURN(*out, ParseText(form.result, text, context.format));
  return OkStatus();
}

Status BuildXmlComment(EvalContext&, Args args, Datum* out) {
  const std::string_view text = args[0].as_bytes();
  if (text.find("--") != std::string_view::npos || text.ends_with('-'))
    return {Code::kInvalidArgument, "2200S", "invalid XML comment"};
  return SetText("<!--" + std::string(text) + "-->", out);
}

class XmlConcatenation final : public Aggregate {
 public:
  size_t state_bytes() const override { return sizeof(State); }
  void Init(void* state) const override { new (state) State(); }
  void Destroy(void* state) const override { static_cast<State*>(state)->~State(); }
  Status Update(EvalContext&, void* state, Args args) const override {
    AppendXml(*static_cast<State*>(state), args[0]);
    return OkStatus();
  }
  Status Merge(EvalContext&, void* state, const void* other) const override {
    AppendXml(*static_cast<State*>(state), ValueOf(other));
    return OkStatus();
  }
  Status Final(EvalContext&, const void* state, Datum* out) const override {
    *out = ValueOf(state);
    return OkStatus();
  }
  void Save(const void* state, std::string& out) const override {
    if (const Datum value = ValueOf(state); !value.is_null()) out.append(1, '\1').append(value.as_bytes());
  }
  Status Load(std::string_view bytes, void* state) const override {
    State& own = *new (state) State();
    if (!bytes.empty()) own = XmlParts::Of(bytes.substr(1));
    return OkStatus();
  }
  size_t heap_bytes(const void* state) const override {
    const State& own = *static_cast<const State*>(state);
    return own ? own->content.capacity() : 0;
  }

 private:
  using State = std::optional<XmlParts>;
  static Datum ValueOf(const void* state) {
    const State& own = *static_cast<const State*>(state);
    return own ? Datum::Bytes(own->Text()) : Datum();
  }
};

}  // namespace

Status EvaluateXmlConstructor(EvalContext& context, Args args, Datum* out) {
  const SpecialForm form = FormOfArguments(args);
  switch (form.kind()) {
    case FormKind::kXmlConcat: return ConcatenateXml(context, args.first(form.arguments.size()), out);
    case FormKind::kXmlElement: return BuildXmlElement(context, form, args, out);
    case FormKind::kXmlForest: return BuildXmlForest(context, form, args, out);
    case FormKind::kXmlPi: return BuildXmlInstruction(form, args, out);
    case FormKind::kXmlRoot: return BuildXmlRoot(form, args, out);
    case FormKind::kXmlSerialize: return SerializeXml(context, form, args[0], out);
    case FormKind::kXmlColumn:  // checks NOT NULL
      *out = args[0];
      if (!out->is_null()) return OkStatus();
      return {Code::kInvalidArgument, "22004", "null is not allowed in column \"" + std::string(form.name) + "\""};
    default: return InternalError("a special form without an evaluator");
  }
}

void RegisterXmlConstructors(EvaluatorTable& table) {
  table.Add("xmlcomment", &BuildXmlComment);
  table.Add("xmlconcat2", &ConcatenateXml);
}

const Aggregate& XmlAggregate() {
  static const XmlConcatenation kAggregate;
  return kAggregate;
}

}  // namespace orrery::sql
