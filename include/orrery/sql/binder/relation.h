// Relation: the relational tree the binder makes and the optimizer rewrites (Bound → Logical). Every output
// column has a ColumnId unique in its statement, so that moving a node never changes an expression.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "orrery/sql/binder/expr.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/types/compare.h"

namespace orrery::sql {

struct BoundStatement;
struct TableStatistics;  // catalog/table_statistics.h

struct RelationColumn {
  ColumnId id = 0;
  std::string name;
  Type type;
};

struct SortKey {
  ExprPtr expr;
  SortDirection direction = SortDirection::kAscending;
  NullsOrder nulls = NullsOrder::kLast;
};

struct AggregateCall {
  const Function* function = nullptr;  // its `aggregate` does the work, or OrderedSetOf says what to do
  // Cast to the function's argument types; empty for count(*). Of an ordered set: the direct ones, alike in all rows.
  std::vector<ExprPtr> args;
  bool distinct = false;
  ExprPtr filter;                      // null: none
  std::vector<SortKey> order_by;
  RelationColumn output;
  int position = -1;  // in the query string
};

// What a window function computes for each row of its partition. kAggregate: `function` over the frame.
enum class WindowFunction : uint8_t {
  kAggregate, kRowNumber, kRank, kDenseRank, kPercentRank, kCumeDist, kNtile, kLag, kLead, kFirstValue, kLastValue,
  kNthValue,
};
struct WindowFrame {
  using Mode = ParsedWindow::Mode;
  using Bound = ParsedWindow::Bound;
  using Exclude = ParsedWindow::Exclude;
  Mode mode = Mode::kRange;
  Bound start = Bound::kUnboundedPreceding;
  Bound end = Bound::kCurrentRow;
  Exclude exclude = Exclude::kNothing;
  ExprPtr start_offset, end_offset;  // over nothing; ROWS and GROUPS: int8
  // RANGE with an offset: what is compared, and the values where the frame of a row starts and ends; over the input.
  ExprPtr range_key, range_start, range_end;
};
struct WindowCall {
  WindowFunction kind = WindowFunction::kAggregate;
  const Function* function = nullptr;
  std::vector<ExprPtr> args;
  ExprPtr filter;
  WindowFrame frame;
  RelationColumn output;
};

// A set-returning function, by what its rows are.
enum class SetFunction : uint8_t {
  kSeries,    // from args[0] to args[1], by args[2] or 1; `function` adds the step to what is no number
  kElements,  // of the array args[0]
  kValue,     // one row, args[0]: a plain function in FROM
  kRows,      // what `function` gives (Function::rows)
};
struct SetCall {
  SetFunction kind = SetFunction::kValue;
  std::string function_name;  // as it was written
  const Function* function = nullptr;
  std::vector<ExprPtr> args;
  // One, or one for each output of `function`. A function of several outputs with one column gives rows as values.
  std::vector<RelationColumn> outputs;
};

// The expressions of an index of a table, over the columns of a row of it.
struct IndexExprs {
  uint32_t index = 0;          // in Table::indexes
  std::vector<ExprPtr> parts;  // by key part; null: a plain column
  ExprPtr predicate;           // null: all rows are in the index
};

struct LockClause {
  RowLock strength = RowLock::kNone;
  RowWait wait = RowWait::kBlock;
};

struct Relation {
  enum class Kind : uint8_t {
    kScan,        // table; columns[i] is the table's column ordinals[i]
    kValues,      // rows of expressions over nothing; no columns and one row: SELECT without FROM
    kProjectSet,  // for each row of inputs[0], or one empty row: the rows of all `sets`, side by side
    kFilter,      // inputs[0], condition
    kProject,     // inputs[0], exprs: columns[i] = exprs[i]
    kJoin,        // inputs[0], inputs[1], join, condition (may be null); lateral: right sees left's columns
    kAggregate,   // inputs[0]; groups (columns first), then aggregates
    kWindow,      // inputs[0]; partitions by exprs, in them order by sort_keys; its columns, then windows' outputs
    kDistinct,    // inputs[0]; on: ColumnIds that make rows equal; the first row of each stays
    kSort,        // inputs[0], sort_keys
    kLock,        // inputs[0]; rows of its scans with a `lock` (not below another kLock) are locked here, as wanted
    kLimit,       // inputs[0], limit, offset (either may be null), both int8; sort_keys: WITH TIES in them
    kSetOp,       // two inputs with equally typed columns, or more of a UNION; set_operation, set_all
    kExternal,    // rows given by the executor: COPY FROM
    kWith,        // inputs[0]; below it kCommonScan reads inputs[1 + i] as common table `commons[i]`
    kCommonScan,  // the rows of common table commons[0]; exprs: the columns of outer queries that it reads
    kChange,      // what `change`, a data change inside WITH, RETURNs; it runs to its end whoever reads how much
  };
  Relation() = default;
  Relation(const Relation&) = default;
  Relation& operator=(const Relation&) = default;
  ~Relation();  // without recursion: a long FROM list makes a deep tree

  Kind kind = Kind::kValues;
  std::vector<RelationColumn> columns;
  std::vector<std::shared_ptr<Relation>> inputs;
  // kScan
  TablePtr table;
  std::vector<uint32_t> ordinals;
  std::shared_ptr<const TableStatistics> statistics;  // null: none are known
  std::string alias;
  LockClause lock;
  std::vector<IndexExprs> index_exprs;  // of those that have any
  std::vector<std::pair<std::string, ExprPtr>> analyzed_exprs;  // that have statistics, with their stored texts
  // Of a family table: a scan of each member, with the same column ids. `exprs` of such a scan is its partition key.
  std::shared_ptr<const std::vector<std::shared_ptr<Relation>>> members;
  // kValues
  std::vector<std::vector<ExprPtr>> rows;
  // kProjectSet: the input's columns, then those of the sets, then perhaps an int8 that counts
  std::vector<SetCall> sets;
  bool with_ordinality = false;
  // kFilter, kJoin
  ExprPtr condition;
  JoinType join = JoinType::kInner;
  bool lateral = false;
  // kProject, kAggregate (the groups)
  std::vector<ExprPtr> exprs;
  std::vector<AggregateCall> aggregates;
  // kAggregate: positions in `exprs`, where there is more than one set; groups outside a row's set are NULL. After the
  // aggregates comes an int4 column, the number of the row's set, from 1: GROUPING() reads it.
  std::vector<std::vector<uint32_t>> grouping_sets;
  // kWindow
  std::vector<WindowCall> windows;
  // kDistinct
  std::vector<ColumnId> on;
  // kSort, kLimit
  std::vector<SortKey> sort_keys;
  ExprPtr limit;
  ExprPtr offset;
  // kWith, kCommonScan: numbers of common tables, unique in the statement; each is computed once, whoever reads it
  std::vector<uint32_t> commons;
  std::shared_ptr<const BoundStatement> change;  // kChange
  // kSetOp
  SetOperation set_operation = SetOperation::kUnion;
  bool set_all = false;
};
using RelationPtr = std::shared_ptr<Relation>;

// Calls `visit` for every expression that the relation itself holds, not for those of its inputs.
void VisitExprs(const Relation& relation, const std::function<void(const ExprPtr&)>& visit);
// Whether running the relation twice may differ from running it once: volatile functions and locks.
bool HasSideEffects(const Relation& relation);

// Whether it is safe to recurse over the tree, subqueries included. One that is deeper gets no plan (54001).
bool IsShallow(const Relation& root);

}  // namespace orrery::sql
