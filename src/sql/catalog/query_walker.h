// QueryWalker: visits a stored query and keeps track of what each FROM offers, for the translation of column references
// in either direction. It lives for one call. After an error it continues, and status() is the first one.
#pragma once

#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/catalog/stored_statements.h"

namespace orrery::sql {

class QueryWalker {
 public:
  explicit QueryWalker(const RelationLookup& lookup) : lookup_(lookup) {}
  virtual ~QueryWalker() = default;
  QueryWalker(const QueryWalker&) = delete;
  QueryWalker& operator=(const QueryWalker&) = delete;

  // For each output column, the table whose whole row it is, or null.
  using RowTables = std::vector<const TableDescriptor*>;
  RowTables Query(ParsedSelect& query);
  RowTables Statement(const ParsedNode& statement, DescriptorId rule_of = {});
  const Status& status() const { return status_; }

 protected:
  // Keys of a table's alias list and of a reference that are no column's.
  static constexpr std::string_view kNextColumn = "#next";
  static constexpr std::string_view kWholeRow = "*";
  // A column of JOIN … USING that the query names without a table: in its own query level, or in a subquery.
  static constexpr std::string_view kBare = "bare";
  static constexpr std::string_view kBareInside = "bare inside";
  static constexpr size_t kUsingFields = 4;  // name, left key, right key, one of the above or "-"

  struct Column {
    std::string key = {};    // identifies it in its item for good
    std::string own = {};    // its name in the relation, subquery or type
    std::string given = {};  // by an alias list; empty: none
    std::string name = {};   // by which the query refers to it
    PartId part = {};        // of a table's column or an attribute
    bool is_new = false;     // added since the query was stored
    Column* left = nullptr;  // of a join: what it stands for; both for a column of USING
    Column* right = nullptr;
    std::string bare = "-";
    const TableDescriptor* row_of = nullptr;
    bool is_merged() const { return left != nullptr && right != nullptr; }
    Column* source() const { return left != nullptr ? left : right; }
  };
  struct Item {
    ParsedFrom* from = nullptr;
    size_t number = 0;  // from 1; a join comes after its sides
    std::string name = {};
    DescriptorPtr table = nullptr;
    Item* left = nullptr;
    Item* right = nullptr;
    std::deque<Column> columns = {};
    bool is_target = false;  // of a data-modifying statement, which cannot rename its columns
    bool is_join() const { return left != nullptr; }
    bool is_plain_join() const { return is_join() && from->alias.name.empty(); }
  };
  struct Level {
    std::deque<Item> items;
    std::vector<Item*> roots;
    std::vector<Item*> visible;  // from the expression that is being visited
    int reads = 0;               // references to it so far
  };
  enum class Position : uint8_t { kValue, kList };  // in a list, t.* stands for the columns

  // The item has the columns that it offers today: those of a table, a subquery or a WITH query; of others none yet.
  virtual void Describe(Item& item) = 0;
  virtual void Begin(ParsedSelect& query, Level& level) = 0;
  virtual void End(ParsedSelect& query, Level& level) = 0;
  // These return the table whose whole row the expression is, or null.
  virtual const TableDescriptor* Reference(ParsedExpr& expr, Position position) = 0;
  virtual const TableDescriptor* Field(ParsedExpr& expr) = 0;
  // A column of the target that is assigned or listed, and ON CONFLICT ON CONSTRAINT.
  virtual void TargetColumn(Item& target, std::string& name, std::span<ParsedStep> steps) = 0;
  virtual void TargetConstraint(const TableDescriptor& target, std::string& name) = 0;
  virtual void Parameter(ParsedExpr& /*expr*/) {}
  virtual void ExpandStars(std::vector<ParsedExprPtr>& /*list*/) {}

  const TableDescriptor* Expression(ParsedExpr* expr, Position position = Position::kValue);
  // A key of a side's column among the columns of its join.
  static std::string KeyInJoin(const Item& side, const Column& column);
  static void AddMerged(Item& join, const std::string& name, Column* left, Column* right);
  static void AddUnmerged(Item& join);
  static const TableDescriptor* RowTableOf(const Column& column);
  static bool NamesSystemColumn(std::string_view name);
  void Fail(const Status& status);
  void NoColumn(std::string_view name);

  const RelationLookup& lookup_;
  std::vector<Level*> levels_;  // queries with FROM, the innermost last

 private:
  struct Common {
    const ParsedCte* cte = nullptr;
    bool is_visible = true;
    RowTables rows = {};
  };
  Common* FindCommon(const ParsedFrom& from);
  Item& AddItem(ParsedFrom& from, Level& level);
  void AddColumns(Item& item);
  void With(std::vector<ParsedCte>& ctes, size_t first);
  RowTables Targets(std::vector<ParsedTarget>& targets);
  RowTables Change(const ChangeClauses& change);
  void Insert(ParsedInsert& insert, Item& target, Level& level);
  void InsertColumns(std::vector<ParsedInsert::Column>& columns, size_t values, Item& target);
  void Assignments(std::span<ParsedAssignment> set, Item& target);
  void AssignedColumn(Item& target, std::string& name, std::span<ParsedStep> steps);
  void FromItem(Item& item, Level& level);
  void Clauses(ParsedSelect& query);
  void List(std::vector<ParsedExprPtr>& list, Position position = Position::kValue);
  void Sort(std::vector<ParsedSortItem>& items);
  void Window(ParsedWindow& window);

  std::deque<Common> commons_;
  std::vector<DescriptorPtr> tables_;  // outlive their levels, for RowTables
  Status status_;
};

// Replace references by ids, and ids by names. `parts`: what the query depends on.
Status ReferByIds(ParsedSelect& query, const RelationLookup& lookup, QueryForm form, std::vector<PartId>& parts);
Status ReferByNames(ParsedSelect& query, const RelationLookup& lookup, QueryUse use, const std::string& first);

// The same for a statement of a routine. With `shown`, the use is QueryUse::kShow, and parameters get their names.
Status ReferByIds(ParsedNode& statement, const RelationLookup& lookup, std::vector<PartId>& parts,
                  DescriptorId rule_of);
Status ReferByNames(ParsedNode& statement, const RelationLookup& lookup, const RoutineDescriptor* shown,
                    DescriptorId rule_of);
std::string StoredQueryHeader(QueryForm form, const std::vector<PartId>& parts);

}  // namespace orrery::sql
