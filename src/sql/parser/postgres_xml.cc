// The constructors of SQL/XML and XMLTABLE in PostgreSQL's raw parse tree.
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "sql/parser/postgres_forms.h"

namespace orrery::sql {

// The attributes of XMLELEMENT, or the elements of XMLFOREST.
void PostgresForms::AddNamedValues(const ::XmlExpr* node, Call& call) {
  const bool is_element = node->op == IS_XMLELEMENT;
  std::set<std::string_view> names;
  for (int i = 0; i < list_length(node->named_args) && state_.status().ok(); ++i) {
    const auto* const target = Element<::ResTarget>(node->named_args, i);
    FormArgument argument{.role = is_element ? FormRole::kAttribute : FormRole::kValue, .name = View(target->name)};
    if (target->name == nullptr && IsA(target->val, ColumnRef)) {
      const ::List* const fields = As<::ColumnRef>(target->val)->fields;
      for (int field = 0; field < list_length(fields); ++field)
        if (IsA(list_nth(fields, field), String)) argument.name = Element<::String>(fields, field)->sval;
      argument.is_named_by_column = true;
    }
    if (argument.name.empty())
      Fail("42601",
           std::string("unnamed XML ") + (is_element ? "attribute" : "element") + " value must be a column reference",
           target->location);
    if (is_element && !names.insert(argument.name).second)
      Fail("42601", "XML attribute name \"" + std::string(argument.name) + "\" appears more than once",
           target->location);
    call.Add(argument, queries_.Expression(target->val));
  }
}

ParsedExprPtr PostgresForms::Xml(const ::XmlExpr* node) {
  Call call(node->op == IS_XMLCONCAT    ? FormKind::kXmlConcat
            : node->op == IS_XMLELEMENT ? FormKind::kXmlElement
            : node->op == IS_XMLFOREST  ? FormKind::kXmlForest
            : node->op == IS_XMLPI      ? FormKind::kXmlPi
                                        : FormKind::kXmlRoot,
            node->location);
  call.form.name = View(node->name);
  AddNamedValues(node, call);
  int count = list_length(node->args);
  if (node->op == IS_XMLROOT) {  // the value, the version, and PostgreSQL's XmlStandaloneType
    constexpr XmlStandalone kStandalone[] = {XmlStandalone::kYes, XmlStandalone::kNo, XmlStandalone::kNoValue,
                                             XmlStandalone::kOmitted};
    call.form.options.standalone = kStandalone[Element<::A_Const>(node->args, 2)->val.ival.ival];
    const auto* const version = Element<::Node>(node->args, 1);
    count = IsA(version, A_Const) && As<::A_Const>(version)->isnull ? 1 : 2;
  }
  const FormRole second = node->op == IS_XMLROOT ? FormRole::kAttribute : FormRole::kValue;
  for (int i = 0; i < count; ++i)
    call.Add({.role = i == 1 ? second : FormRole::kValue}, queries_.Expression(Element<::Node>(node->args, i)));
  return Finish(std::move(call));
}

ParsedExprPtr PostgresForms::XmlSerialize(const ::XmlSerialize* node) {
  Call call(FormKind::kXmlSerialize, node->location);
  call.form.options.is_document = node->xmloption == XMLOPTION_DOCUMENT;
  call.form.options.indents = node->indent;
  call.expr->type = queries_.TypeName(node->typeName);
  call.Add({}, queries_.Expression(node->expr));
  return Finish(std::move(call));
}

ParsedExprPtr PostgresForms::XmlColumn(const ::RangeTableFuncCol* node) {
  Call call(node->for_ordinality ? FormKind::kOrdinality : FormKind::kXmlColumn, node->location);
  call.form.options.is_column = true;
  call.form.options.not_null = node->is_not_null;
  call.form.name = View(node->colname);
  call.expr->type = queries_.TypeName(node->typeName);
  if (node->colexpr != nullptr) call.Add({.role = FormRole::kPath}, queries_.Expression(node->colexpr));
  if (node->coldefexpr != nullptr) call.Add({.role = FormRole::kOnEmpty}, queries_.Expression(node->coldefexpr));
  return Finish(std::move(call));
}

ParsedFromPtr PostgresForms::XmlTable(const ::RangeTableFunc* node, ParsedAlias alias) {
  Call call(FormKind::kXmlTable, node->location);
  call.Add({}, queries_.Expression(node->docexpr));
  call.Add({.role = FormRole::kPath}, queries_.Expression(node->rowexpr));
  std::set<std::string_view> names;
  for (int i = 0; i < list_length(node->namespaces); ++i) {
    const auto* const target = Element<::ResTarget>(node->namespaces, i);
    if (!names.insert(View(target->name)).second)
      Fail("42601",
           target->name == nullptr ? "only one default namespace is allowed"
                                   : "namespace name \"" + Text(target->name) + "\" is not unique",
           target->location);
    call.Add({.role = FormRole::kNamespace, .name = View(target->name)}, queries_.Expression(target->val));
  }
  names.clear();
  bool has_ordinality = false;
  for (int i = 0; i < list_length(node->columns); ++i) {
    const auto* const column = Element<::RangeTableFuncCol>(node->columns, i);
    if (column->for_ordinality && std::exchange(has_ordinality, true))
      Fail("42601", "only one FOR ORDINALITY column is allowed", column->location);
    if (!names.insert(View(column->colname)).second)
      Fail("42601", "column name \"" + Text(column->colname) + "\" is not unique", column->location);
    call.Add({.role = FormRole::kColumn}, XmlColumn(column));
  }
  ParsedFromPtr out = FromItemOf(Finish(std::move(call)), std::move(alias));
  out->lateral = node->lateral;
  return out;
}

}  // namespace orrery::sql
