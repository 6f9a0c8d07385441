// The SQL text of special forms. It is both what definitions store and what they show.
#include <cstddef>
#include <string>
#include <string_view>

#include "absl/strings/str_replace.h"
#include "orrery/sql/types/special_form.h"

namespace orrery::sql {
namespace {

class FormTextWriter {
 public:
  FormTextWriter(const SpecialForm& form, FormOutput& out) : form_(form), options_(form.options), out_(out) {}

  void Write() {
    if (form_.kind() == FormKind::kJsonNested) return Nested();
    if (options_.is_column) return Column();
    out_.Text(KeywordOf(form_.kind()) + "(");
    if (form_.kind() <= FormKind::kJsonSerialize) Constructor();
    else if (form_.kind() <= FormKind::kJsonValue) Query();
    else if (form_.kind() == FormKind::kJsonTable) JsonTable();
    else if (form_.kind() == FormKind::kXmlTable) XmlTable();
    else if (form_.kind() == FormKind::kXmlRoot) XmlRoot();
    else if (form_.kind() == FormKind::kXmlSerialize) XmlSerialize();
    else XmlConstructor();
    out_.Text(")");
  }

 private:
  enum class Layout : uint8_t { kOneLine, kLines };

  void Value(size_t index) {
    const FormArgument& argument = form_.arguments[index];
    out_.Argument(index);
    if (argument.format != FormFormat::kNone) out_.Text(" FORMAT JSON");
    if (argument.format == FormFormat::kJsonUtf8) out_.Text(" ENCODING UTF8");
    if (argument.name.empty()) return;
    out_.Text(" AS ");
    out_.Name(argument.name);
  }

  // Returns whether there is such an argument. Otherwise it writes nothing.
  bool List(FormRole role, std::string_view before, Layout layout = Layout::kOneLine) {
    bool has_any = false;
    for (size_t i = 0; i < form_.arguments.size(); ++i) {
      if (form_.arguments[i].role != role) continue;
      out_.Text(has_any ? ", " : before);
      if (layout == Layout::kLines) out_.NewLine();
      if (role == FormRole::kNamespace && form_.arguments[i].name.empty()) out_.Text("DEFAULT ");
      Value(i);
      has_any = true;
    }
    return has_any;
  }

  void Returning() {
    if (!out_.HasResultType()) return;
    out_.Text(form_.arguments.empty() ? "RETURNING " : " RETURNING ");
    out_.ResultType();
  }

  void Constructor() {
    for (size_t i = 0; i < form_.arguments.size(); ++i) {
      if (i > 0) out_.Text(form_.arguments[i - 1].role == FormRole::kKey ? " : " : ", ");
      Value(i);
    }
    if (form_.is_aggregate()) out_.Order();
    const bool is_array = form_.kind() == FormKind::kJsonArray || form_.kind() == FormKind::kJsonArrayAgg;
    if (options_.absent_on_null != is_array && !form_.arguments.empty())
      out_.Text(is_array ? " NULL ON NULL" : " ABSENT ON NULL");
    if (options_.unique_keys) out_.Text(" WITH UNIQUE KEYS");
    if (form_.kind() != FormKind::kJsonParse && form_.kind() != FormKind::kJsonScalar) Returning();
  }

  void Fallback(JsonFallback fallback, FormRole role) {
    constexpr std::string_view kWords[] = {"",         " NULL",        " ERROR",        " TRUE", " FALSE",
                                           " UNKNOWN", " EMPTY ARRAY", " EMPTY OBJECT", ""};
    const JsonFallback implied = form_.kind() == FormKind::kJsonExists  ? JsonFallback::kFalse
                                 : form_.kind() == FormKind::kJsonTable ? JsonFallback::kEmptyArray
                                                                        : JsonFallback::kNull;
    if (fallback == JsonFallback::kUnspecified || fallback == implied) return;
    out_.Text(kWords[size_t(fallback)]);
    List(role, " DEFAULT ");
    out_.Text(role == FormRole::kOnEmpty ? " ON EMPTY" : " ON ERROR");
  }

  void QueryOptions() {
    if (form_.kind() == FormKind::kJsonQuery) {
      out_.Text(options_.wrapping == JsonWrapping::kAlways        ? " WITH UNCONDITIONAL WRAPPER"
                : options_.wrapping == JsonWrapping::kConditional ? " WITH CONDITIONAL WRAPPER"
                                                                  : " WITHOUT WRAPPER");
      out_.Text(options_.quoting == JsonQuoting::kOmit ? " OMIT QUOTES" : " KEEP QUOTES");
    }
    Fallback(options_.on_empty, FormRole::kOnEmpty);
    Fallback(options_.on_error, FormRole::kOnError);
  }

  void Query() {
    Value(0);
    List(FormRole::kPath, ", ");
    List(FormRole::kVariable, " PASSING ");
    if (form_.kind() != FormKind::kJsonExists) Returning();
    QueryOptions();
  }

  void Path() { out_.Text("'" + absl::StrReplaceAll(std::string(form_.path), {{"'", "''"}}) + "'"); }

  void NamedPath() {
    Path();
    out_.Text(" AS ");
    out_.Name(form_.name);
  }

  void JsonColumns() {
    out_.Text(" ");
    out_.NewLine();
    out_.Indent(1);
    List(FormRole::kColumn, "COLUMNS (", Layout::kLines);
    out_.Indent(-1);
    out_.NewLine();
    out_.Text(")");
  }

  void Nested() {
    out_.Text("NESTED PATH ");
    NamedPath();
    JsonColumns();
  }

  void JsonTable() {
    out_.Indent(1);
    out_.NewLine();
    Value(0);
    out_.Text(", ");
    NamedPath();
    if (form_.Find(FormRole::kVariable)) {
      out_.Text(" ");
      out_.NewLine();
      out_.Indent(1);
      List(FormRole::kVariable, "PASSING ", Layout::kLines);
      out_.Indent(-1);
    }
    JsonColumns();
    Fallback(options_.on_error, FormRole::kOnError);
    out_.Indent(-1);
    out_.NewLine();
  }

  void Column() {
    out_.Name(form_.name);
    if (form_.kind() == FormKind::kOrdinality) return out_.Text(" FOR ORDINALITY");
    out_.Text(" ");
    out_.ResultType();
    if (form_.kind() == FormKind::kXmlColumn) {
      if (const auto fallback = form_.Find(FormRole::kOnEmpty)) Enclosed(" DEFAULT (", *fallback);
      if (const auto path = form_.Find(FormRole::kPath)) Enclosed(" PATH (", *path);
      if (options_.not_null) out_.Text(" NOT NULL");
      return;
    }
    if (form_.kind() == FormKind::kJsonExists) out_.Text(" EXISTS");
    if (form_.kind() == FormKind::kJsonQuery && out_.ReturnsString()) out_.Text(" FORMAT JSON");
    out_.Text(" PATH ");
    Path();
    QueryOptions();
  }

  void Enclosed(std::string_view before, size_t index) {
    out_.Text(before);
    out_.Argument(index);
    out_.Text(")");
  }

  void XmlTable() {
    if (List(FormRole::kNamespace, "XMLNAMESPACES (")) out_.Text("), ");
    if (const auto path = form_.Find(FormRole::kPath)) Enclosed("(", *path);
    if (const auto document = form_.Find(FormRole::kValue)) Enclosed(" PASSING (", *document);
    List(FormRole::kColumn, " COLUMNS ");
  }

  void XmlRoot() {
    constexpr std::string_view kWords[] = {"", ", STANDALONE YES", ", STANDALONE NO", ", STANDALONE NO VALUE"};
    out_.Argument(0);
    out_.Text(", VERSION ");
    if (form_.arguments.size() > 1) out_.Argument(1);
    else out_.Text("NO VALUE");
    out_.Text(kWords[size_t(options_.standalone)]);
  }

  void XmlSerialize() {
    List(FormRole::kValue, options_.is_document ? "DOCUMENT " : "CONTENT ");
    out_.Text(" AS ");
    out_.ResultType();
    out_.Text(options_.indents ? " INDENT" : " NO INDENT");
  }

  void XmlConstructor() {
    if (!form_.name.empty()) {
      out_.Text("NAME ");
      out_.Name(form_.name);
    }
    if (List(FormRole::kAttribute, ", XMLATTRIBUTES(")) out_.Text(")");
    List(FormRole::kValue, form_.name.empty() ? "" : ", ");
  }

  const SpecialForm& form_;
  const FormOptions& options_;
  FormOutput& out_;
};

}  // namespace

void WriteForm(const SpecialForm& form, FormOutput& out) { FormTextWriter(form, out).Write(); }

}  // namespace orrery::sql
