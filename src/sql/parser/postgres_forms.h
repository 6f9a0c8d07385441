// PostgresForms converts the constructs of SQL/JSON and SQL/XML to special forms (special_form.h). It is a temporary;
// the arguments of its constructor must outlive it. After the first error every result is null or incomplete.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/sql/types/special_form.h"
#include "sql/parser/postgres_query_tree.h"

namespace orrery::sql {

class PostgresForms {
 public:
  PostgresForms(ConversionState& state, PostgresQueryTree& queries) : state_(state), queries_(queries) {}

  // postgres_json.cc. Json takes any expression of a kind that PostgreSQL 15 does not have.
  ParsedExprPtr Json(const ::Node* node);
  ParsedFromPtr JsonTable(const ::JsonTable* node, ParsedAlias alias);
  // postgres_xml.cc
  ParsedExprPtr Xml(const ::XmlExpr* node);
  ParsedExprPtr XmlSerialize(const ::XmlSerialize* node);
  ParsedFromPtr XmlTable(const ::RangeTableFunc* node, ParsedAlias alias);

 private:
  // A form under construction.
  struct Call {
    Call(FormKind kind, int location)
        : form{{.kind = kind}}, expr(std::make_unique<ParsedExpr>(ParsedExpr::Kind::kFunction, location)) {}
    void Add(const FormArgument& argument, ParsedExprPtr value) {
      form.arguments.push_back(argument);
      expr->args.push_back(std::move(value));
    }
    SpecialForm form;
    ParsedExprPtr expr;
  };
  // The names in one JSON_TABLE, which must all differ.
  struct TableNames {
    std::set<std::string> written;
    int generated = 0;
  };

  static std::string_view View(const char* text) { return text != nullptr ? text : ""; }
  ParsedExprPtr Finish(Call call) const;
  static ParsedFromPtr FromItemOf(ParsedExprPtr table, ParsedAlias alias);
  void Fail(std::string_view sqlstate, const std::string& message, int location);

  ParsedExprPtr IsJson(const ::JsonIsPredicate* node);
  void AddValue(const ::JsonValueExpr* value, Call& call, FormArgument argument = {});
  void AddPair(const ::JsonKeyValue* pair, Call& call);
  void AddPassing(const ::List* list, Call& call);
  void SetOutput(const ::JsonOutput* output, Call& call);
  void AddFallback(const ::JsonBehavior* behavior, FormRole role, Call& call);
  void SetWrapping(::JsonWrapper wrapper, ::JsonQuotes quotes, Call& call);
  template <class Constructor>
  ParsedExprPtr OfOneValue(FormKind kind, const Constructor* node);
  ParsedExprPtr Object(const ::JsonObjectConstructor* node);
  ParsedExprPtr Array(const ::JsonArrayConstructor* node);
  ParsedExprPtr ArrayOfQuery(const ::JsonArrayQueryConstructor* node);
  ParsedExprPtr ObjectAggregate(const ::JsonObjectAgg* node);
  ParsedExprPtr ArrayAggregate(const ::JsonArrayAgg* node);
  ParsedExprPtr FinishAggregate(const ::JsonAggConstructor* node, Call call);
  ParsedExprPtr Query(const ::JsonFuncExpr* node);
  void CollectNames(const ::List* columns, TableNames& names);
  ParsedExprPtr FinishPath(const ::JsonTablePathSpec* path, const ::List* columns, TableNames& names, Call call);
  ParsedExprPtr JsonColumn(const ::JsonTableColumn* node);

  void AddNamedValues(const ::XmlExpr* node, Call& call);
  ParsedExprPtr XmlColumn(const ::RangeTableFuncCol* node);

  ConversionState& state_;
  PostgresQueryTree& queries_;
};

}  // namespace orrery::sql
