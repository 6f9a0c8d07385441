// ParsedSelect and the data-changing statements, as written. Plain trees, owned by the ParsedStatement.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "orrery/sql/parser/parsed_expression.h"

namespace orrery::sql {

struct ParsedTableName {
  std::string catalog;
  std::string schema;  // empty: search_path decides
  std::string name;
  int position = -1;
  bool only = false;  // without its descendants
};

struct ParsedStatement;

struct ParsedAlias {
  std::string name;  // empty: none
  std::vector<std::string> columns;
};

enum class JoinType : uint8_t { kInner, kLeft, kRight, kFull, kSemi, kAnti };

struct ParsedFrom {
  enum class Kind : uint8_t { kTable, kSubquery, kFunction, kJoin };
  Kind kind = Kind::kTable;
  int position = -1;
  bool lateral = false;
  ParsedAlias alias;
  // kTable
  ParsedTableName table;
  std::string sample_method;  // TABLESAMPLE; empty: all rows
  std::vector<ParsedExprPtr> sample_arguments;
  ParsedExprPtr sample_seed;  // REPEATABLE
  int sample_position = -1;
  // kSubquery
  std::unique_ptr<ParsedSelect> subquery;
  // kFunction
  std::vector<ParsedExprPtr> functions;  // more than one: ROWS FROM (…)
  struct Definition {
    std::string name;
    ParsedTypeName type;
  };
  std::vector<std::vector<Definition>> definitions;  // by function: AS (a int, b text); empty: none at all
  bool defines_all = false;                          // the list stands behind the whole, not in ROWS FROM
  bool with_ordinality = false;
  // kJoin: kSemi and kAnti never come from text. No ON and no USING: a cross join.
  JoinType join = JoinType::kInner;
  bool natural = false;
  std::vector<std::string> using_columns;
  std::string using_alias;  // USING (…) AS alias
  ParsedExprPtr on;
  std::unique_ptr<ParsedFrom> left;
  std::unique_ptr<ParsedFrom> right;
};
using ParsedFromPtr = std::unique_ptr<ParsedFrom>;

struct ParsedTarget {
  ParsedExprPtr expr;
  std::string alias;  // empty: none
  int position = -1;
};

// SEARCH { DEPTH | BREADTH } FIRST BY columns SET sequence.
struct ParsedSearch {
  bool depth_first = false;
  std::vector<std::string> columns;
  std::string sequence;
  int position = -1;
};
// CYCLE columns SET mark [TO value DEFAULT default] USING path.
struct ParsedCycle {
  std::vector<std::string> columns;
  std::string mark;
  ParsedExprPtr value, default_value;
  std::string path;
  int position = -1;
};

struct ParsedCte {
  enum class Materialized : uint8_t { kDefault, kAlways, kNever };
  std::string name;
  std::vector<std::string> columns;
  std::unique_ptr<ParsedSelect> query;            // or
  std::shared_ptr<const ParsedStatement> change;  // a data change: what it RETURNs
  bool recursive = false;
  Materialized materialized = Materialized::kDefault;
  std::optional<ParsedSearch> search;
  std::optional<ParsedCycle> cycle;
  int position = -1;
};

enum class RowLock : uint8_t { kNone, kKeyShare, kShare, kNoKeyUpdate, kUpdate };
constexpr std::string_view NameOf(RowLock strength) {
  constexpr std::string_view kNames[] = {"", "FOR KEY SHARE", "FOR SHARE", "FOR NO KEY UPDATE", "FOR UPDATE"};
  return kNames[size_t(strength)];
}
enum class RowWait : uint8_t { kBlock, kNowait, kSkipLocked };
struct ParsedLocking {
  RowLock strength = RowLock::kUpdate;
  RowWait wait = RowWait::kBlock;
  std::vector<ParsedTableName> of;  // empty: all tables
};

enum class SetOperation : uint8_t { kNone, kUnion, kIntersect, kExcept };

struct ParsedSelect {
  ParsedSelect() = default;
  ~ParsedSelect();  // without recursion to the left: a long UNION makes a deep tree
  std::vector<ParsedCte> ctes;
  // A set operation has `left` and `right` and none of the fields down to `having`.
  SetOperation set_operation = SetOperation::kNone;
  bool set_all = false;
  std::unique_ptr<ParsedSelect> left;
  std::unique_ptr<ParsedSelect> right;
  // VALUES lists; when not empty there are no targets.
  std::vector<std::vector<ParsedExprPtr>> values;
  bool distinct = false;
  std::vector<ParsedExprPtr> distinct_on;
  std::vector<ParsedTarget> targets;
  std::vector<ParsedFromPtr> from;
  ParsedExprPtr where;
  std::vector<ParsedExprPtr> group_by;
  // GROUPING SETS, ROLLUP and CUBE, taken apart: positions in group_by. Empty: all of it is the only set.
  std::vector<std::vector<uint32_t>> grouping_sets;
  bool group_distinct = false;  // GROUP BY DISTINCT: equal sets count once
  ParsedExprPtr having;
  std::vector<ParsedWindow> windows;
  // Of the whole.
  std::vector<ParsedSortItem> order_by;
  ParsedExprPtr limit;   // null: none (also LIMIT ALL)
  ParsedExprPtr offset;
  bool with_ties = false;
  std::vector<ParsedLocking> locking;
  int position = -1;
};
using ParsedSelectPtr = std::unique_ptr<ParsedSelect>;

// One step into a value that is assigned to: c.field, c[upper], c[lower:upper].
struct ParsedStep {
  std::string field;  // empty: an element or a slice
  ParsedExprPtr lower;
  ParsedExprPtr upper;
  bool slice = false;
};

// column = expr. (a, b) = (x, y) is taken apart by the parser. Of (a, b) = (SELECT …) the first has the subquery.
struct ParsedAssignment {
  std::string column;
  ParsedExprPtr expr;  // null: the subquery of the assignment before
  size_t field = 0;    // of the subquery's row
  size_t fields = 0;   // that are assigned; 0: `expr` is a value
  int position = -1;
  std::vector<ParsedStep> steps = {};  // empty: the whole column
};

struct ParsedOnConflict {
  enum class Action : uint8_t { kNothing, kUpdate };
  Action action = Action::kNothing;
  std::vector<std::string> columns;        // the inference target
  std::vector<ParsedExprPtr> expressions;  // likewise
  std::vector<std::string> operator_classes;  // one for each expression; empty: any
  ParsedExprPtr target_where;              // likewise: which partial indexes will do
  std::string constraint;                  // ON CONSTRAINT name
  bool has_target = false;
  std::vector<ParsedAssignment> set;
  ParsedExprPtr where;
  int position = -1;
};

struct ParsedInsert {
  std::vector<ParsedCte> ctes;
  ParsedTableName table;
  std::string alias;
  struct Column {
    std::string name;
    int position = -1;
    std::vector<ParsedStep> steps = {};  // empty: the whole column
  };
  std::vector<Column> columns;  // empty: all
  ParsedSelectPtr source;       // null: DEFAULT VALUES
  enum class Overriding : uint8_t { kNone, kUser, kSystem };
  Overriding overriding = Overriding::kNone;
  std::optional<ParsedOnConflict> on_conflict;
  std::vector<ParsedTarget> returning;
};

struct ParsedUpdate {
  std::vector<ParsedCte> ctes;
  ParsedTableName table;
  std::string alias;
  std::vector<ParsedAssignment> set;
  std::vector<ParsedFromPtr> from;
  ParsedExprPtr where;
  std::vector<ParsedTarget> returning;
};

struct ParsedDelete {
  std::vector<ParsedCte> ctes;
  ParsedTableName table;
  std::string alias;
  std::vector<ParsedFromPtr> from;  // USING
  ParsedExprPtr where;
  std::vector<ParsedTarget> returning;
};

}  // namespace orrery::sql
