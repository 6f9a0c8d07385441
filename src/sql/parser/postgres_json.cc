// The SQL/JSON expressions of PostgreSQL's raw parse tree.
#include <memory>
#include <string>
#include <string_view>

#include "orrery/sql/types/call_syntax.h"
#include "sql/parser/postgres_query_tree.h"

namespace orrery::sql {
namespace {

std::string_view SuffixOfItemType(::JsonValueType type) {
  switch (type) {
    case JS_TYPE_OBJECT: return "_object";
    case JS_TYPE_ARRAY: return "_array";
    case JS_TYPE_SCALAR: return "_scalar";
    case JS_TYPE_ANY: break;
  }
  return "";
}

std::string_view NameOfJsonFunction(::JsonExprOp operation) {
  return operation == JSON_EXISTS_OP ? "JSON_EXISTS" : operation == JSON_QUERY_OP ? "JSON_QUERY" : "JSON_VALUE";
}

}  // namespace

// The grammar has no FORMAT clause here, so node->format is always the default.
ParsedExprPtr PostgresQueryTree::IsJson(const ::JsonIsPredicate* node) {
  auto out = std::make_unique<P>(P::Kind::kFunction, node->location);
  out->names = {"pg_catalog", std::string(kIsJsonPrefix)};
  out->names.back().append(SuffixOfItemType(node->item_type)).append(node->unique_keys ? "_unique" : "");
  out->args.push_back(Expression(node->expr));
  return out;
}

ParsedExprPtr PostgresQueryTree::LaterExpression(const ::Node* node) {
  switch (nodeTag(node)) {
    case T_JsonIsPredicate: return IsJson(As<::JsonIsPredicate>(node));
    case T_JsonObjectConstructor: return state_.Unsupported("JSON_OBJECT", As<::JsonObjectConstructor>(node)->location);
    case T_JsonArrayConstructor: return state_.Unsupported("JSON_ARRAY", As<::JsonArrayConstructor>(node)->location);
    case T_JsonArrayQueryConstructor:
      return state_.Unsupported("JSON_ARRAY", As<::JsonArrayQueryConstructor>(node)->location);
    case T_JsonObjectAgg: return state_.Unsupported("JSON_OBJECTAGG", As<::JsonObjectAgg>(node)->constructor->location);
    case T_JsonArrayAgg: return state_.Unsupported("JSON_ARRAYAGG", As<::JsonArrayAgg>(node)->constructor->location);
    case T_JsonParseExpr: return state_.Unsupported("JSON()", As<::JsonParseExpr>(node)->location);
    case T_JsonScalarExpr: return state_.Unsupported("JSON_SCALAR", As<::JsonScalarExpr>(node)->location);
    case T_JsonSerializeExpr: return state_.Unsupported("JSON_SERIALIZE", As<::JsonSerializeExpr>(node)->location);
    case T_JsonFuncExpr:
      return state_.Unsupported(NameOfJsonFunction(As<::JsonFuncExpr>(node)->op), As<::JsonFuncExpr>(node)->location);
    case T_MergeSupportFunc: return state_.Unsupported("MERGE_ACTION", As<::MergeSupportFunc>(node)->location);
    default: return state_.Unsupported("this kind of expression");
  }
}

}  // namespace orrery::sql
