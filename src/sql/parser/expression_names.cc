// Names that PostgreSQL gives to what has none: result columns, parts of indexes.
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/call_syntax.h"

namespace orrery::sql {

std::string NameOfExpression(const ParsedExpr& expr, int& strength, const SubqueryNamer& subquery) {
  using Kind = ParsedExpr::Kind;
  strength = 2;
  switch (expr.kind) {
    case Kind::kFunction:
      if (const CallSyntax* const form = FindCallSyntax(expr.names.back()); form && expr.names[0] == "pg_catalog")
        return std::string(form->column);
      // XMLSERIALIZE to a type with a length adds calls that were not written.
      if (expr.args.size() == 3 && expr.args[0]->kind == Kind::kFunction && expr.args[0]->position < 0 &&
          expr.args[0]->names.back() == "textout")
        return "xmlserialize";
      [[fallthrough]];
    case Kind::kColumn: return expr.names.back();
    case Kind::kField: return expr.text;
    case Kind::kNullIf: return "nullif";
    case Kind::kCoalesce: return "coalesce";
    case Kind::kGreatest: return "greatest";
    case Kind::kLeast: return "least";
    case Kind::kRow: return "row";
    case Kind::kGrouping: return "grouping";
    case Kind::kArray: return "array";
    case Kind::kKeyword: return expr.text;
    case Kind::kSubscript:
    case Kind::kCollate: return NameOfExpression(*expr.args[0], strength, subquery);
    case Kind::kCast: {
      std::string name = NameOfExpression(*expr.args[0], strength, subquery);
      if (strength > 1) return name;
      strength = 1;
      return expr.type.names.back();
    }
    case Kind::kCase: {
      if (expr.args.back()) {
        std::string name = NameOfExpression(*expr.args.back(), strength, subquery);
        if (strength > 1) return name;
      }
      strength = 1;
      return "case";
    }
    case Kind::kSubquery:
      if (expr.subquery_kind == ParsedExpr::SubqueryKind::kExists) return "exists";
      if (expr.subquery_kind == ParsedExpr::SubqueryKind::kArray) return "array";
      // Also where it is ?column?: a cast around the subquery gives no name.
      if (std::string name = subquery ? subquery(*expr.subquery) : std::string(); !name.empty()) return name;
      [[fallthrough]];
    default: strength = 0; return "?column?";
  }
}

}  // namespace orrery::sql
