// Expressions: get_rule_expr and what it calls.
#include <algorithm>
#include <iterator>

#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/call_syntax.h"
#include "orrery/sql/types/stored_objects.h"
#include "sql/catalog/deparse/query_writer.h"

namespace orrery::sql {

namespace {

using ExprKind = ParsedExpr::Kind;

bool IsLiteral(const ParsedExpr& e) {
  return e.kind == ExprKind::kNull || e.kind == ExprKind::kBoolean || e.kind == ExprKind::kInteger ||
         e.kind == ExprKind::kDecimal || e.kind == ExprKind::kString;
}
// 'x'::text is a constant.
bool IsTypedLiteral(const ParsedExpr& e) {
  return e.kind == ExprKind::kCast && (e.args[0]->kind == ExprKind::kString || e.args[0]->kind == ExprKind::kNull);
}
// The grammar turns EXTRACT(… FROM …) and its like into calls that are qualified.
bool IsSyntax(const ParsedExpr& call) { return call.names.size() == 2 && call.names[0] == "pg_catalog"; }

std::string_view BinaryOperator(const ParsedExpr& e) {
  return e.kind == ExprKind::kOperator && e.args.size() == 2 ? std::string_view(e.names.back()) : std::string_view();
}
std::string_view KeywordOf(ExprKind call) {
  switch (call) {
    case ExprKind::kCoalesce: return "COALESCE";
    case ExprKind::kNullIf: return "NULLIF";
    case ExprKind::kGreatest: return "GREATEST";
    case ExprKind::kLeast: return "LEAST";
    case ExprKind::kGrouping: return "GROUPING";
    default: return "ROW";
  }
}
// (a, b) = (1, 2) is what PostgreSQL makes of it: a = 1 AND b = 2.
bool IsRowEquality(const ParsedExpr& e) {
  const std::string_view op = BinaryOperator(e);
  return (op == "=" || op == "<>") && e.args[0]->kind == ExprKind::kRow && e.args[1]->kind == ExprKind::kRow &&
         e.args[0]->args.size() == e.args[1]->args.size() && e.args[0]->args.size() > 1;
}
bool IsSum(std::string_view op) { return op == "+" || op == "-"; }
bool IsProduct(std::string_view op) { return op == "*" || op == "/" || op == "%"; }

}  // namespace

QueryWriter::Form QueryWriter::FormOf(const P& e) {
  switch (e.kind) {
    case ExprKind::kCast: return IsTypedLiteral(e) ? Form::kWord : Form::kCast;
    case ExprKind::kOperator:
      return !IsRowEquality(e) ? Form::kOperator : e.names.back() == "=" ? Form::kAnd : Form::kOr;
    case ExprKind::kAnd: return Form::kAnd;
    case ExprKind::kOr: return Form::kOr;
    case ExprKind::kNot: return Form::kNot;
    case ExprKind::kBetween: return e.negated == e.symmetric ? Form::kAnd : Form::kOr;
    case ExprKind::kIn: return e.args.size() == 2 ? Form::kOperator : Form::kAny;
    case ExprKind::kAnyArray:
    case ExprKind::kCollate: return Form::kAny;
    case ExprKind::kIsNull:
    case ExprKind::kIsNotNull:
    case ExprKind::kBooleanTest:
    case ExprKind::kSubquery: return Form::kTest;
    case ExprKind::kDistinctFrom: return e.negated ? Form::kNot : Form::kTest;
    case ExprKind::kField: return Form::kField;
    case ExprKind::kFunction: return IsSyntax(e) && e.names[1] == "timezone" ? Form::kZone : Form::kCall;
    case ExprKind::kCase:
    case ExprKind::kCoalesce:
    case ExprKind::kNullIf:
    case ExprKind::kGreatest:
    case ExprKind::kLeast:
    case ExprKind::kRow:
    case ExprKind::kArray:
    case ExprKind::kGrouping:
    case ExprKind::kSubscript: return Form::kCall;
    default: return Form::kWord;
  }
}

bool QueryWriter::IsText(const ParsedTypeName& type) {
  const std::string& name = type.names.back();
  return name == "text" || name == "varchar" || name == "bpchar";
}

// isSimpleNode of ruleutils.c.
bool QueryWriter::StandsAlone(const P& inner, const P& outer) {
  const Form form = FormOf(inner), around = FormOf(outer);
  const bool in_call = around == Form::kCall;
  const bool in_logic = around == Form::kAnd || around == Form::kOr || around == Form::kNot;
  switch (form) {
    case Form::kWord:
    case Form::kCall:
    case Form::kZone: return true;
    case Form::kField: return around != Form::kField;
    case Form::kCast: return !IsText(inner.type) || StandsAlone(*inner.args[0], inner);
    case Form::kOperator: {
      if (around != Form::kOperator) return in_call || in_logic;
      const std::string_view op = BinaryOperator(inner), outer_op = BinaryOperator(outer);
      if (IsProduct(op) && IsSum(outer_op)) return true;
      const bool same = (IsSum(op) && IsSum(outer_op)) || (IsProduct(op) && IsProduct(outer_op));
      return same && outer.args[0].get() == &inner;
    }
    case Form::kTest: return in_call || in_logic;
    case Form::kAnd:
    case Form::kNot: return in_call || around == Form::kAnd || around == Form::kOr;
    case Form::kOr: return in_call || around == Form::kOr;
    case Form::kAny: return false;
  }
  return false;
}

void QueryWriter::Inner(const P& expression, const P& outer) {
  const bool enclosed = pretty_ && !StandsAlone(expression, outer);
  if (enclosed) out_ += "(";
  Expression(expression);
  if (enclosed) out_ += ")";
}

// Calls could be taken for CUBE(…), so that they are enclosed; anything else has parentheses, or needs them.
void QueryWriter::Key(const P& e) {
  const bool is_plain = e.kind == ExprKind::kColumn || IsLiteral(e) || IsTypedLiteral(e);
  const bool is_call = e.kind == ExprKind::kFunction || (e.kind == ExprKind::kCast && !IsText(e.type));
  const bool enclosed = !is_plain && (pretty_ || is_call);
  if (enclosed) out_ += "(";
  Expression(e);
  if (enclosed) out_ += ")";
}

void QueryWriter::List(const std::vector<ParsedExprPtr>& list, size_t from) {
  for (size_t i = from; i < list.size(); ++i) {
    if (i > from) out_ += ", ";
    if (list[i]) Expression(*list[i]);
  }
}

void QueryWriter::Literal(std::string_view text) {
  out_ += "'";
  for (const char c : text) out_.append(c == '\'' ? 2 : 1, c);
  out_ += "'";
}

std::string QueryWriter::TypeText(const ParsedTypeName& type) {
  const bool is_built_in = type.names.size() == 1 || type.names[0] == "pg_catalog";
  const TypeInfo* const info = is_built_in ? FindTypeByName(type.names.back()) : nullptr;
  const bool is_array = type.array_dimensions > 0;
  if (!info) {
    std::string out;
    for (const std::string& name : type.names) out += (out.empty() ? "" : ".") + QuoteIdentifier(name);
    if (!type.modifiers.empty()) out += "(" + std::to_string(type.modifiers[0]) + ")";  // of a vector
    return out + (is_array ? "[]" : "");
  }
  const auto typmod = type.modifiers.empty() ? StatusOr<int32_t>(-1) : MakeTypmod(info->oid, type.modifiers);
  const Oid oid = is_array && info->element == oid::kInvalid ? info->array_oid : info->oid;
  return FormatType({oid, typmod.ok() ? *typmod : -1});
}

void QueryWriter::Field(const P& e) {
  out_ += "(";
  Expression(*e.args[0]);
  out_ += ")." + QuoteIdentifier(e.text);
}

void QueryWriter::Expression(const P& e) {
  switch (e.kind) {
    case ExprKind::kNull: out_ += "NULL"; return;
    case ExprKind::kBoolean: out_ += e.integer != 0 ? "true" : "false"; return;
    case ExprKind::kInteger: out_ += std::to_string(e.integer); return;
    case ExprKind::kDecimal: out_ += e.text; return;
    case ExprKind::kString: return Literal(e.text);
    case ExprKind::kParameter:
    case ExprKind::kColumn:
      if (e.names.empty()) out_ += "$" + std::to_string(e.integer);
      for (size_t first = omits_relation_ && e.names.size() == 2 ? 1 : 0, i = first; i < e.names.size(); ++i)
        out_ += (i > first ? "." : "") + QuoteIdentifier(e.names[i]);
      return;
    case ExprKind::kStar:
      for (const std::string& name : e.names) out_ += QuoteIdentifier(name) + ".";
      out_ += "*";
      return;
    case ExprKind::kOperator: return Operator(e);
    case ExprKind::kFunction: return Function(e);
    case ExprKind::kCast: return Cast(e);
    case ExprKind::kAnd:
    case ExprKind::kOr:
    case ExprKind::kNot: return Logic(e);
    case ExprKind::kIsNull:
    case ExprKind::kIsNotNull:
    case ExprKind::kBooleanTest:
    case ExprKind::kDistinctFrom: return Test(e);
    case ExprKind::kCase: return Case(e);
    case ExprKind::kCoalesce:
    case ExprKind::kNullIf:
    case ExprKind::kGreatest:
    case ExprKind::kLeast:
    case ExprKind::kRow:
    case ExprKind::kGrouping:
      out_.append(KeywordOf(e.kind)).append("(");
      List(e.args);
      out_ += ")";
      return;
    case ExprKind::kArray:
      out_ += "ARRAY[";
      List(e.args);
      out_ += "]";
      return;
    case ExprKind::kIn: return In(e);
    case ExprKind::kBetween: return Between(e);
    case ExprKind::kSubquery: return Subquery(e);
    case ExprKind::kAnyArray:
      Open();
      Inner(*e.args[0], e);
      out_ += " " + OperatorName(e) + (e.subquery_kind == P::SubqueryKind::kAll ? " ALL (" : " ANY (");
      Inner(*e.args[1], e);
      out_ += ")";
      return Close();
    case ExprKind::kKeyword:
      for (const char c : e.text) out_ += c >= 'a' && c <= 'z' ? char(c - 'a' + 'A') : c;
      if (e.integer >= 0 && e.text.find("time") != std::string::npos) out_ += "(" + std::to_string(e.integer) + ")";
      return;
    case ExprKind::kCollate:
      Open();
      Inner(*e.args[0], e);
      out_ += e.names.size() > 1 && e.names[0] == kCollationsByOid ? " COLLATE pg_collation." : " COLLATE ";
      out_ += e.names.back() == "default" ? "\"default\"" : QuoteIdentifier(e.names.back());
      return Close();
    case ExprKind::kDefault: out_ += "DEFAULT"; return;
    case ExprKind::kField: return Field(e);
    case ExprKind::kSubscript: return Subscript(e);
  }
}

void QueryWriter::Logic(const P& e) {
  Open();
  if (e.kind == ExprKind::kNot) out_ += "NOT ";
  for (size_t i = 0; i < e.args.size(); ++i) {
    if (i > 0) out_ += e.kind == ExprKind::kAnd ? " AND " : " OR ";
    Inner(*e.args[i], e);
  }
  Close();
}

std::string QueryWriter::OperatorName(const P& e) const {
  const std::string_view extension = MarkedExtension(e.names[0]);
  if (extension.empty() ? MarkedRoutine(e.names[0]) == 0 : style_.is_visible && style_.is_visible(extension))
    return e.names.back();
  return "OPERATOR(" + QuoteIdentifier(e.names[0]) + "." + e.names.back() + ")";
}

void QueryWriter::Operator(const P& e) {
  Open();
  if (!style_.kept && IsRowEquality(e)) {
    const std::string& op = e.names.back();
    for (size_t i = 0; i < e.args[0]->args.size(); ++i) {
      if (i > 0) out_ += op == "=" ? " AND " : " OR ";
      Open();
      Inner(*e.args[0]->args[i], e);
      out_ += " " + op + " ";
      Inner(*e.args[1]->args[i], e);
      Close();
    }
    return Close();
  }
  if (e.args.size() == 2) {
    Inner(*e.args[0], e);
    out_ += " ";
  }
  out_ += OperatorName(e) + " ";
  Inner(*e.args.back(), e);
  Close();
}

void QueryWriter::Test(const P& e) {
  static constexpr std::string_view kTests[] = {" IS TRUE",      " IS NOT TRUE", " IS FALSE",
                                                " IS NOT FALSE", " IS UNKNOWN",  " IS NOT UNKNOWN"};
  const bool is_same = e.kind == ExprKind::kDistinctFrom && e.negated;
  if (is_same) {
    Open();
    out_ += "NOT ";
  }
  Open();
  Inner(*e.args[0], e);
  if (e.kind == ExprKind::kDistinctFrom) {
    out_ += " IS DISTINCT FROM ";
    Inner(*e.args[1], e);
  } else {
    out_ += e.kind == ExprKind::kIsNull      ? " IS NULL"
            : e.kind == ExprKind::kIsNotNull ? " IS NOT NULL"
                                             : kTests[int(e.test)];
  }
  Close();
  if (is_same) Close();
}

// Of a varchar and literals PostgreSQL makes an array of varchar, which is then cast.
void QueryWriter::VarcharsOrList(const P& e) {
  const auto is_text = [](const ParsedExprPtr& arg) {
    return IsTypedLiteral(*arg) && arg->type.names.back() == "text";
  };
  const P& value = *e.args[0];
  const bool varchars = value.kind == ExprKind::kCast && !IsTypedLiteral(value) && value.type.names.back() == "text" &&
                        std::all_of(e.args.begin() + 1, e.args.end(), is_text);
  out_ += e.negated ? " <> ALL (" : " = ANY (";
  if (varchars) Open();
  out_ += "ARRAY[";
  for (size_t i = 1; i < e.args.size(); ++i) {
    if (i > 1) out_ += ", ";
    Expression(varchars ? *e.args[i]->args[0] : *e.args[i]);
    if (varchars) out_ += "::character varying";
  }
  out_ += "]";
  if (varchars) Close();
  out_ += varchars ? "::text[])" : ")";
}

// value = ANY (ARRAY[…]), but for one element.
void QueryWriter::In(const P& e) {
  const bool is_row = e.args[0]->kind == ExprKind::kRow;
  Open();
  Inner(*e.args[0], e);
  if (style_.kept || is_row) {
    out_ += e.negated ? " NOT IN (" : " IN (";
    List(e.args, 1);
    out_ += ")";
  } else if (e.args.size() == 2) {
    out_ += e.negated ? " <> " : " = ";
    Inner(*e.args[1], e);
  } else {
    VarcharsOrList(e);
  }
  Close();
}

void QueryWriter::Between(const P& e) {
  if (style_.kept) {
    out_ += "(";
    Expression(*e.args[0]);
    out_ += std::string(e.negated ? " NOT" : "") + " BETWEEN " + (e.symmetric ? "SYMMETRIC " : "");
    Expression(*e.args[1]);
    out_ += " AND ";
    Expression(*e.args[2]);
    out_ += ")";
    return;
  }
  const auto range = [&](const P& low, const P& high) {
    Open();
    Open();
    Expression(*e.args[0]);
    out_ += e.negated ? " < " : " >= ";
    Expression(low);
    Close();
    out_ += e.negated ? " OR " : " AND ";
    Open();
    Expression(*e.args[0]);
    out_ += e.negated ? " > " : " <= ";
    Expression(high);
    Close();
    Close();
  };
  if (!e.symmetric) return range(*e.args[1], *e.args[2]);
  Open();
  const bool enclosed = pretty_ && e.negated;
  if (enclosed) out_ += "(";
  range(*e.args[1], *e.args[2]);
  out_ += enclosed ? ") AND (" : e.negated ? " AND " : " OR ";
  range(*e.args[2], *e.args[1]);
  if (enclosed) out_ += ")";
  Close();
}

void QueryWriter::Cast(const P& e) {
  if (IsTypedLiteral(e)) {
    Expression(*e.args[0]);
  } else {
    const P& value = *e.args[0];
    const bool hides_call =
        !style_.kept && value.kind == ExprKind::kFunction && value.args.size() == 1 && value.names.back() == kCastCall;
    Open();
    Inner(hides_call ? *value.args[0] : value, e);
    Close();
  }
  out_ += "::" + TypeText(e.type);
}

void QueryWriter::Case(const P& e) {
  constexpr int kCaseIndent = 4;
  const bool lines = style_.line_size >= 0;
  Line("CASE", 0, kCaseIndent, 0);
  if (e.args[0]) {
    out_ += " ";
    Expression(*e.args[0]);
  }
  for (size_t i = 1; i + 1 < e.args.size(); i += 2) {
    if (!lines) out_ += " ";
    Line("WHEN ", 0, 0, 0);
    Expression(*e.args[i]);
    out_ += " THEN ";
    Expression(*e.args[i + 1]);
  }
  if (e.args.back()) {
    if (!lines) out_ += " ";
    Line("ELSE ", 0, 0, 0);
    Expression(*e.args.back());
  }
  if (!lines) out_ += " ";
  Line("END", -kCaseIndent, 0, 0);
}

bool QueryWriter::Syntax(const P& e) {
  const std::string& name = e.names[1];
  const size_t count = e.args.size();
  const auto words = [&](std::string_view begin, std::initializer_list<std::pair<size_t, std::string_view>> parts) {
    out_ += begin;
    for (const auto& [arg, before] : parts) {
      if (arg >= count) break;
      out_ += before;
      Expression(*e.args[arg]);
    }
    out_ += ")";
    return true;
  };
  if (name == "timezone" && count == 1) {
    out_ += "(";
    Inner(*e.args[0], e);
    out_ += " AT LOCAL)";
    return true;
  }
  if (name == "timezone" && count == 2) {
    out_ += "(";
    Inner(*e.args[1], e);
    out_ += " AT TIME ZONE ";
    Inner(*e.args[0], e);
    out_ += ")";
    return true;
  }
  if (name == "extract" && count == 2) {
    const P& field = e.args[0]->kind == ExprKind::kCast ? *e.args[0]->args[0] : *e.args[0];
    if (field.kind != ExprKind::kString) return false;
    return words("EXTRACT(" + field.text, {{1, " FROM "}});
  }
  if (name == "overlay") return words("OVERLAY(", {{0, ""}, {1, " PLACING "}, {2, " FROM "}, {3, " FOR "}});
  if (name == "position" && count == 2) return words("POSITION((", {{1, ""}, {0, ") IN ("}}) && (out_ += ")", true);
  if (name == "substring" && count > 1) return words("SUBSTRING(", {{0, ""}, {1, " FROM "}, {2, " FOR "}});
  if (name == "overlaps" && count == 4)
    return words("((", {{0, ""}, {1, ", "}, {2, ") OVERLAPS ("}, {3, ", "}}) && (out_ += ")", true);
  const std::string_view side = name == "btrim"   ? "BOTH"
                                : name == "ltrim" ? "LEADING"
                                : name == "rtrim" ? "TRAILING"
                                                  : "";
  if (side.empty() || count == 0) return false;
  const std::string begin = "TRIM(" + std::string(side) + (count > 1 ? " " : "");
  return count > 1 ? words(begin, {{1, ""}, {0, " FROM "}}) : words(begin, {{0, " FROM "}});
}

void QueryWriter::Function(const P& e) {
  if (!e.text.empty()) return SpecialFormOf(e);
  if (IsSyntax(e) && Syntax(e)) return;
  if (const CallSyntax* const form = FindCallSyntax(e.names.back()); form && e.names[0] == "pg_catalog") {
    out_ += form->before;
    Expression(*e.args[0]);
    out_ += form->after;
    return;
  }
  const bool is_built_in = e.names.size() == 1 || e.names[0] == "pg_catalog";
  if (style_.spells_system_user && is_built_in && e.names.back() == "system_user" && e.args.empty()) {
    out_ += "SYSTEM_USER";
    return;
  }
  if (!is_built_in) out_ += QuoteIdentifier(e.names[0]) + ".";
  out_ += QuoteIdentifier(e.names.back()) + "(";
  if (e.distinct) out_ += "DISTINCT ";
  if (e.star) out_ += "*";
  for (size_t i = 0; i < e.args.size(); ++i) {
    if (i > 0) out_ += ", ";
    if (e.variadic && i + 1 == e.args.size()) out_ += "VARIADIC ";
    if (i < e.arg_names.size() && !e.arg_names[i].empty()) out_ += QuoteIdentifier(e.arg_names[i]) + " => ";
    Expression(*e.args[i]);
  }
  if (e.within_group) out_ += ") WITHIN GROUP (ORDER BY ";
  else if (!e.order_by.empty()) out_ += " ORDER BY ";
  OrderBy(e.order_by, nullptr);
  out_ += ")";
  FilterAndWindow(e);
}

void QueryWriter::FilterAndWindow(const P& e) {
  if (e.filter) {
    out_ += " FILTER (WHERE ";
    Expression(*e.filter);
    out_ += ")";
  }
  if (!e.over) return;
  out_ += " OVER ";
  const bool is_named = !e.over->name.empty();
  if (is_named) out_ += QuoteIdentifier(e.over->name);
  else Window(*e.over);
}

void QueryWriter::Subquery(const P& e) {
  using SubqueryKind = P::SubqueryKind;
  const bool is_test = e.subquery_kind == SubqueryKind::kAny || e.subquery_kind == SubqueryKind::kAll;
  const bool exists = e.subquery_kind == SubqueryKind::kExists;
  out_ += e.subquery_kind == SubqueryKind::kArray ? "ARRAY(" : "(";
  if (exists) out_ += "EXISTS ";
  if (is_test) {
    const P& left = *e.args[0];
    if (left.kind == ExprKind::kRow) {
      out_ += "(";
      List(left.args);
      out_ += ")";
    } else {
      Expression(left);
    }
    const std::string op = OperatorName(e);
    const bool is_in = op == "=" && e.subquery_kind == SubqueryKind::kAny;
    out_ += is_in ? " IN " : " " + op + (e.subquery_kind == SubqueryKind::kAny ? " ANY " : " ALL ");
  }
  if (is_test || exists) out_ += "(";
  Query(*e.subquery, {}, Names::kHidden);
  out_ += is_test || exists ? "))" : ")";
}

void QueryWriter::Subscript(const P& e) {
  const P& of = *e.args[0];
  const bool enclosed = of.kind != ExprKind::kColumn && of.kind != ExprKind::kField;
  if (enclosed) out_ += "(";
  Expression(of);
  if (enclosed) out_ += ")";
  for (size_t i = 1; i < e.args.size(); i += e.slice ? 2 : 1) {
    out_ += "[";
    if (e.args[i]) Expression(*e.args[i]);
    if (e.slice) out_ += ":";
    if (e.slice && e.args[i + 1]) Expression(*e.args[i + 1]);
    out_ += "]";
  }
}

}  // namespace orrery::sql
