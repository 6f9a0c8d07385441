// What the binder knows while it binds: scopes of names, a query's state, the queries of WITH. A Scope holds
// the columns an expression may name; scopes chain outwards through subqueries.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/binder/binder.h"

namespace orrery::sql {

// Whether an expression may use a table or column of its scope.
enum class Reach : uint8_t {
  kOpen,
  kHidden,      // known, but not to be used from here: for hints
  kBadLateral,  // LATERAL would reach it, but not through a RIGHT or FULL JOIN: using it is an error
};

struct ScopeColumn {
  std::string table;  // alias
  std::string name;
  ColumnId id = 0;
  Type type;
  uint32_t table_oid = 0;
  uint16_t number = 0;
  bool merged = false;  // behind a USING column: only t.name finds it
  Reach access = Reach::kOpen;
  uint32_t mention = 0;     // of its table, in Requirements: reading it asks for a privilege
  ExprPtr value = nullptr;  // what a column is that a view computes, where rows are changed through it

  ExprPtr Reference() const { return value ? value : MakeColumn(id, type, name, table); }
};

struct ScopeTable {
  std::string alias;
  std::string schema;  // of a plain table
  std::string table_name;
  TablePtr table;          // null: not a plain table
  RelationColumn present;  // never NULL in the table's own rows; id 0: no such column is known
  bool nullable = false;   // an outer join may give rows without it
  bool is_value = false;   // a function of one column: its name means the value, not a row
  bool is_join = false;    // (a JOIN b …) AS name
  Reach access = Reach::kOpen;
  std::string_view unlockable = {};  // "a function": what no lock clause may name
  ColumnId writer = 0;      // ON CONFLICT DO UPDATE: xmax of the rows that RETURNING is over; 0: nobody changes them
  bool is_deleted = false;  // by the statement itself: RETURNING is over what was there
  std::vector<RelationColumn> key = {};  // identifies a row in the table or partition that stores it
  ColumnId version = 0;                  // xmin; 0: the table was bound without it
  bool needs_lateral = false;            // it is hidden only because the subquery is not LATERAL
};

// Aggregates and window functions met while binding a query's expressions. Windows are bound behind all other clauses:
// until then a call has the definition alone.
struct QueryState {
  struct Call {
    WindowCall call;
    const ParsedWindow* window = nullptr;
  };
  struct Window {
    std::vector<ExprPtr> partition_by;
    std::vector<SortKey> order_by;
    std::vector<WindowCall> calls;
  };
  // GROUPING(…): `output` stands for it until the groups are known.
  struct Grouping {
    std::vector<ExprPtr> args;
    RelationColumn output;
  };
  std::vector<AggregateCall> aggregates;
  std::vector<Grouping> groupings;
  std::vector<Call> window_calls;
  std::vector<Window> windows;
  std::vector<ExprPtr> window_keys;      // of all windows, those that nobody uses too, in PostgreSQL's order
  const ParsedSelect* select = nullptr;  // for its WINDOW clause
};

// Lock clauses that a query block stands under: its own first, then those of the blocks around it that mean it.
using LockClauses = std::vector<ParsedLocking>;

// What an expression may see. One level a query; `parent` is the query around it.
struct Scope {
  // What may stand in the present clause besides plain expressions.
  static constexpr uint8_t kAggregates = 1, kWindows = 2, kSets = 4;

  std::vector<ScopeColumn> columns;
  std::vector<ScopeColumn> system_columns;  // in a stored expression, whose rows come from no scan
  size_t first_rival = 0;  // names inside a join with an alias cannot conflict with the tables before this one
  std::vector<ScopeTable> tables;
  const Scope* parent = nullptr;
  QueryState* query = nullptr;  // null: not a query
  std::string_view clause;      // "WHERE": for errors
  uint8_t allowed = 0;
  bool in_aggregate = false;
  bool in_window = false;
  ColumnId merge_action = 0;  // in RETURNING of MERGE: the column that merge_action() reads

  void Enter(std::string_view new_clause, uint8_t now_allowed = 0) {
    clause = new_clause;
    allowed = now_allowed;
  }
  const LockClauses* locking = nullptr;  // of the block whose FROM clause is being bound
};

// A bound query with what is known of its columns.
struct Output {
  RelationPtr root;
  std::vector<ResultColumn> result;
  std::vector<int> positions = {};  // where the columns' expressions begin in the query string; may be fewer

  int PositionOf(size_t column) const { return column < positions.size() ? positions[column] : -1; }
};

// The columns of outer queries that `relation` reads (bind_with.cc).
std::vector<ExprPtr> OuterColumns(const Relation& relation);

// A query of WITH while what may read it is bound.
struct CteFrame {
  const ParsedCte* cte = nullptr;
  CteFrame* outer = nullptr;        // those before it, which it sees itself
  const Scope* parent = nullptr;    // the query around the WITH
  const CteFrame* owner = nullptr;  // the recursive query whose WITH clause defines this query, if any
  Output output;
  std::vector<ExprPtr> outer_columns;  // that it reads
  uint32_t number = 0;
  std::vector<RelationPtr> scans;  // that read it
  bool is_recursive = false;       // it reads itself
  bool is_itself = false;          // as its own recursive term sees it
  size_t added_columns = 0;        // by SEARCH and CYCLE, behind its own
};
using CteFrames = std::vector<std::unique_ptr<CteFrame>>;

enum class Unknowns : uint8_t { kToText, kKeep };

inline std::shared_ptr<Expr> New(Expr::Kind kind, Type type, int position) {
  auto out = std::make_shared<Expr>();
  out->kind = kind;
  out->type = type;
  out->position = position;
  return out;
}

// Set-returning functions that have become columns of a relation.
using Expansions = std::vector<std::pair<ExprPtr, ExprPtr>>;
bool HasSet(const Expr& expr);
ExprPtr ReplaceSets(const ExprPtr& expr, const Expansions& known);

}  // namespace orrery::sql
