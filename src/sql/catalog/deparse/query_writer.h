// QueryWriter: writes one parsed query as ruleutils.c would. Lives for one call.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/stored_statements.h"

namespace orrery::sql {

class QueryWriter {
 public:
  explicit QueryWriter(const QueryStyle& style) : style_(style), pretty_(style.parentheses == Parentheses::kPretty) {}

  // Whether a result that has no name of its own is called something all the same: not where nobody can ask for it.
  enum class Names : uint8_t { kShown, kHidden };
  void Query(const ParsedSelect& query, const std::vector<std::string>& columns, Names names);
  void Expression(const ParsedExpr& expression);
  void BodyStatement(const ParsedNode& statement);  // of BEGIN ATOMIC
  void RuleStatement(const ParsedNode& statement);
  std::string Take() { return std::move(out_); }

 private:
  using P = ParsedExpr;
  static constexpr int kStandardIndent = 8;
  // What a part of an expression is, as far as parentheses depend on it.
  enum class Form : uint8_t { kWord, kCall, kField, kCast, kOperator, kTest, kAnd, kOr, kNot, kZone, kAny };
  static Form FormOf(const P& expression);
  static bool IsText(const ParsedTypeName& type);
  static bool StandsAlone(const P& inner, const P& outer);

  // query_writer.cc
  void With(const std::vector<ParsedCte>& ctes);
  void SearchAndCycle(const ParsedCte& cte);
  void Definitions(const std::vector<ParsedFrom::Definition>& columns);
  void SetTree(const ParsedSelect& query, const std::vector<std::string>& columns, Names names);
  void Block(const ParsedSelect& query, const std::vector<std::string>& columns, Names names);
  void Values(const ParsedSelect& query);
  void Targets(const std::vector<ParsedTarget>& targets, const std::vector<std::string>& columns, Names names);
  void GroupBy(const ParsedSelect& query);
  void ResultKey(const ParsedSelect& query, const P& key);
  void SortKey(const ParsedSelect& query, const P& key);
  void Windows(const ParsedSelect& query);
  void Window(const ParsedWindow& window);
  void Frame(const ParsedWindow& window);
  void OrderBy(const std::vector<ParsedSortItem>& items, const ParsedSelect* of);  // null: of a window
  void Tail(const ParsedSelect& query);
  void From(std::span<const ParsedFromPtr> items, std::string_view word);
  std::string RelationName(ParsedTableName table);  // also returns it, without its schema
  void FromItem(const ParsedFrom& item);
  void FromTable(const ParsedFrom& item);
  void FromFunction(const ParsedFrom& item);
  void Join(const ParsedFrom& item);
  void ColumnNames(const std::vector<std::string>& names);
  void Part(const std::string& text, bool& was_long, bool is_first);
  // ruleutils.c's appendContextKeyword: a new line, where there are any.
  void Line(std::string_view word, int before, int after, int more);
  void DropBlanks();

  // change_writer.cc
  void Change(const ChangeClauses& change, Names names);
  void Clause(std::string_view word, int indent, const ParsedExprPtr& expression);  // nothing if that is null
  void AssignedColumn(const std::string& name, const std::vector<ParsedStep>& steps);
  void Assignments(std::span<const ParsedAssignment> set);
  void InsertColumns(const std::vector<ParsedInsert::Column>& columns, ParsedInsert::Overriding overriding);
  void Insert(const ParsedInsert& insert);
  void OnConflict(const ParsedOnConflict& conflict);
  void MergeAction(const ParsedMergeAction& action, bool names_target);

  // form_writer.cc
  class FormText;
  void SpecialFormOf(const P& call);
  void FromTableForm(const ParsedFrom& item);

  // expression_writer.cc
  void Inner(const P& expression, const P& outer);  // in parentheses where they are needed
  void Key(const P& expression);                    // of GROUP BY and its like
  void List(const std::vector<ParsedExprPtr>& list, size_t from = 0);
  void Open() { out_ += pretty_ ? "" : "("; }
  void Close() { out_ += pretty_ ? "" : ")"; }
  void Logic(const P& expression);
  void Operator(const P& expression);
  std::string OperatorName(const P& expression) const;
  void In(const P& expression);
  void VarcharsOrList(const P& in);
  void Between(const P& expression);
  void Cast(const P& expression);
  void Field(const P& expression);
  void Case(const P& expression);
  void Function(const P& expression);
  void FilterAndWindow(const P& call);
  bool Syntax(const P& call);  // EXTRACT(… FROM …) and its like
  void Subquery(const P& expression);
  void Subscript(const P& expression);
  void Test(const P& expression);
  void Literal(std::string_view text);
  static std::string TypeText(const ParsedTypeName& type);

  const QueryStyle& style_;
  const bool pretty_;
  int indent_ = 0;
  bool is_in_query_ = false;
  bool omits_relation_ = false;  // QueryStyle::omits_sole_relation applies to what is being written
  std::string out_;
};

}  // namespace orrery::sql
