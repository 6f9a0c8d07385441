// PostgresQueryTree converts the expressions, queries and data changes of one statement from PostgreSQL's parse tree to
// ours. After the first error, which is recorded in the ConversionState, every result is null or empty.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "orrery/sql/parser/parser.h"
#include "sql/parser/conversion_state.h"
#include "sql/parser/postgres_nodes.h"

namespace orrery::sql {

struct ParsedMergeAction;  // parsed_merge.h
using GroupingSets = std::vector<std::vector<uint32_t>>;

class PostgresQueryTree {
 public:
  explicit PostgresQueryTree(ConversionState& state) : state_(state) {}

  int parameter_count() const { return parameter_count_; }
  // SELECT INTO is an error, except for this clause.
  void AllowInto(const ::IntoClause* into) { into_ = into; }

  ParsedExprPtr Expression(const ::Node* node);
  void Expressions(const ::List* list, std::vector<ParsedExprPtr>& out);
  ParsedTypeName TypeName(const ::TypeName* node);
  std::vector<ParsedSortItem> SortItems(const ::List* list);
  ParsedWindow Window(const ::WindowDef* node);
  ParsedSelectPtr Select(const ::Node* node);
  ParsedTableName TableName(const ::RangeVar* node);
  ParsedNode Insert(const ::InsertStmt* node);
  ParsedNode Update(const ::UpdateStmt* node);
  ParsedNode Delete(const ::DeleteStmt* node);
  ParsedNode Merge(const ::MergeStmt* node);

 private:
  using P = ParsedExpr;

  // postgres_expressions.cc
  ParsedExprPtr ExpressionOfKind(const ::Node* node);
  ParsedExprPtr Constant(const ::A_Const* node);
  ParsedExprPtr ColumnReference(const ::ColumnRef* node);
  ParsedExprPtr Operator(const ::A_Expr* node);
  ParsedExprPtr Between(const ::A_Expr* node);
  ParsedExprPtr Function(const ::FuncCall* node);
  ParsedExprPtr Case(const ::CaseExpr* node);
  ParsedExprPtr Sublink(const ::SubLink* node);
  ParsedExprPtr Keyword(const ::SQLValueFunction* node);
  ParsedExprPtr Subscripts(const ::List* steps, int& next, ParsedExprPtr of);
  ParsedExprPtr Indirection(const ::A_Indirection* node);
  ParsedExprPtr Cast(const ::TypeCast* node);
  ParsedExprPtr Xml(const ::XmlExpr* node);
  ParsedExprPtr Xml(const ::XmlSerialize* node);
  ParsedExprPtr Boolean(const ::BoolExpr* node);
  ParsedExprPtr Test(const ::BooleanTest* node);
  ParsedExprPtr Parameter(const ::ParamRef* node);
  ParsedExprPtr Make(P::Kind kind, int location, const ::List* args);

  // postgres_queries.cc
  ParsedSelectPtr SelectOfKind(const ::SelectStmt* node);
  void SelectBlock(const ::SelectStmt* node, ParsedSelect& out);
  void SelectTail(const ::SelectStmt* node, ParsedSelect& out);
  std::vector<ParsedCte> With(const ::WithClause* node);
  std::shared_ptr<const ParsedStatement> ChangeInWith(const ::Node* node);
  std::vector<ParsedTarget> Targets(const ::List* list);
  std::vector<ParsedFromPtr> From(const ::List* list);
  ParsedFromPtr FromItem(const ::Node* node);
  ParsedFromPtr OptionsTable(const ::RangeFunction* node, const ::FuncCall* call);
  ParsedFromPtr CatalogFunction(const ::RangeFunction* node);
  ParsedFromPtr FromFunction(const ::RangeFunction* node);
  std::vector<ParsedFrom::Definition> Definitions(const ::List* list);
  ParsedFromPtr Join(const ::JoinExpr* node);
  std::vector<ParsedLocking> Locking(const ::List* list);
  ParsedAlias AliasOf(const ::Alias* node);
  std::vector<ParsedAssignment> Assignments(const ::List* list);
  std::vector<ParsedStep> Steps(const ::List* list, int location);
  std::optional<ParsedOnConflict> OnConflict(const ::OnConflictClause* node);
  std::vector<ParsedInsert::Column> InsertedColumns(const ::List* list);
  // postgres_groups.cc
  bool HasTooMany(size_t sets);
  std::vector<uint32_t> GroupedBy(const ::Node* node, ParsedSelect& out);
  GroupingSets SetsOf(const ::Node* node, ParsedSelect& out);
  void GroupBy(const ::SelectStmt* node, ParsedSelect& out);
  // postgres_merge.cc
  ParsedMergeAction MergeAction(const ::MergeWhenClause* node);
  void SearchAndCycle(const ::CommonTableExpr* node, ParsedCte& out);
  ParsedFromPtr Sample(const ::RangeTableSample* node);

  ConversionState& state_;
  const ::IntoClause* into_ = nullptr;
  int parameter_count_ = 0;
};

}  // namespace orrery::sql
