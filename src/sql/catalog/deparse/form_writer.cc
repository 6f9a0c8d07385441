// The part of QueryWriter that writes the special forms of SQL/JSON and SQL/XML.
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/special_form.h"
#include "sql/catalog/deparse/query_writer.h"

namespace orrery::sql {
namespace {

void AppendColumnsOfForm(const ParsedExpr& call, std::vector<std::string>& names) {
  const SpecialForm form = SpecialForm::Decode(call.text);
  if (form.options.is_column) names.emplace_back(form.name);
  for (size_t i = 0; i < form.arguments.size(); ++i)
    if (form.arguments[i].role == FormRole::kColumn) AppendColumnsOfForm(*call.args[i], names);
}

}  // namespace

class QueryWriter::FormText final : public FormOutput {
 public:
  FormText(QueryWriter& writer, const ParsedExpr& call, const SpecialForm& form)
      : writer_(writer), call_(call), form_(form) {}

 private:
  static constexpr int kFormIndent = 4;

  void Text(std::string_view text) override { writer_.out_ += text; }
  void Name(std::string_view identifier) override { writer_.out_ += QuoteIdentifier(identifier); }
  void ResultType() override { writer_.out_ += TypeText(call_.type); }
  bool HasResultType() const override { return !call_.type.empty(); }
  bool ReturnsString() const override { return IsText(call_.type) && call_.type.array_dimensions == 0; }
  void Indent(int levels) override { writer_.indent_ += levels * kFormIndent; }
  void NewLine() override { writer_.Line("", 0, 0, 0); }

  void Argument(size_t index) override {
    const ParsedExpr& arg = *call_.args[index];
    const bool is_json_path = form_.arguments[index].role == FormRole::kPath && form_.kind() < FormKind::kXmlConcat;
    const bool hides_cast = is_json_path && arg.kind == ParsedExpr::Kind::kCast && arg.type.names.back() == "jsonpath";
    writer_.Expression(hides_cast ? *arg.args[0] : arg);
  }

  void Order() override {
    if (!call_.order_by.empty()) writer_.out_ += " ORDER BY ";
    writer_.OrderBy(call_.order_by, nullptr);
  }

  QueryWriter& writer_;
  const ParsedExpr& call_;
  const SpecialForm& form_;
};

void QueryWriter::SpecialFormOf(const P& call) {
  const SpecialForm form = SpecialForm::Decode(call.text);
  FormText text(*this, call, form);
  WriteForm(form, text);
  FilterAndWindow(call);
}

// The alias is shown only where it says something that the form does not.
void QueryWriter::FromTableForm(const ParsedFrom& item) {
  const P& call = *item.functions[0];
  if (item.lateral) out_ += "LATERAL ";
  SpecialFormOf(call);
  std::vector<std::string> names;
  AppendColumnsOfForm(call, names);
  const bool renames = !item.alias.columns.empty() && (style_.kept || item.alias.columns != names);
  if (renames || (!item.alias.name.empty() && item.alias.name != call.names.back()))
    out_ += " " + QuoteIdentifier(item.alias.name);
  if (renames) ColumnNames(item.alias.columns);
}

}  // namespace orrery::sql
