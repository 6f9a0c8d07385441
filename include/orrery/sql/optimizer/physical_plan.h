// PhysicalPlan: what sql/exec runs. Immutable, shared by every session that sends the same statement;
// execution state lives elsewhere. Rows between nodes are slots 0…n−1, one a column of `output`;
// expressions of a node are over its input row (kSlot), the parameters and the variables.
//
// Row order of DML over a table: a "full row" has one slot a column of Table::columns(), by ordinal.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/optimizer/physical_changes.h"
#include "orrery/sql/optimizer/physical_node.h"

namespace orrery::sql {

struct PhysicalTableLeaf : PhysicalNode {
  using PhysicalNode::PhysicalNode;
  TablePtr table;
  std::string alias;                // as EXPLAIN names it
  std::vector<uint32_t> ordinals;   // output slot i is this column
  ExprPtr filter;                   // over the output row; null: none
  // In table->indexes: which keys `bounds`, `keys` and the order are about. Of another index than the primary key's
  // (0) the rows are then fetched by their keys, unless its entries have all columns that are wanted.
  uint32_t index = 0;
  bool index_only = false;
};
// A search in a vector index. It returns, in no order, rows among which the `count` nearest probably are.
struct NearestSearch {
  ExprPtr distance;  // over the scan's row; null: it is another kind of scan
  ExprPtr target;    // this and `count` read no columns of the scan
  ExprPtr count;
};

struct PhysicalScan : PhysicalTableLeaf {
  PhysicalScan() : PhysicalTableLeaf(PhysicalKind::kScan) {}
  // More spans than one: the key begins with the values of any of these, which are equally many (a null pointer: IS
  // NULL), then with any element of `array`, if there is one; `bounds` are about the columns behind. Empty: one span.
  std::vector<std::vector<ExprPtr>> begins;
  ExprPtr array;
  KeyBounds bounds;
  bool is_one_span() const { return begins.empty() && !array; }
  // Columns of the key that have their values before `bounds`.
  size_t columns_before() const { return (begins.empty() ? 0 : begins[0].size()) + (array ? 1 : 0) + skips_first; }
  // Skip scan: the first column takes each value that the index has. There are no `begins` and no `array`.
  bool skips_first = false;
  // If not 0, only the first entry for each value of this many leading columns is read. There is no filter.
  uint32_t distinct_parts = 0;
  NearestSearch nearest;
  bool reverse = false;
  std::optional<uint64_t> row_hint;  // how many rows are probably needed, after the filter
  bool columnar = false;  // it runs as a fragment, together with what can be computed from it in column batches
};
// Rows by full keys of a unique index, in their order: each element of `keys` has one expression a key column.
// Duplicates count once; NULLs find nothing.
struct PhysicalKeyLookup : PhysicalTableLeaf {
  PhysicalKeyLookup() : PhysicalTableLeaf(PhysicalKind::kKeyLookup) {}
  std::vector<std::vector<ExprPtr>> keys;
  ExprPtr array;  // no `keys`: the key's only column is any element of this array; null: `keys` says all
  bool reverse = false;
};
struct PhysicalVirtualScan : PhysicalTableLeaf {
  PhysicalVirtualScan() : PhysicalTableLeaf(PhysicalKind::kVirtualScan) {}
};
// For each row of inputs[0], or for one empty row, the rows of all `sets` side by side, until the last has ended; NULL
// for those that ended before. Output: the input's slots, those of the sets, then perhaps an int8 that counts.
struct PhysicalProjectSet : PhysicalNode {
  PhysicalProjectSet() : PhysicalNode(PhysicalKind::kProjectSet) {}
  std::vector<SetCall> sets;
  bool with_ordinality = false;
};
// Rows of expressions without slots. One row of no columns: SELECT without FROM.
struct PhysicalValues : PhysicalNode {
  PhysicalValues() : PhysicalNode(PhysicalKind::kValues) {}
  std::vector<std::vector<ExprPtr>> rows;
};
// Rows from the client: COPY FROM.
struct PhysicalExternal : PhysicalNode {
  PhysicalExternal() : PhysicalNode(PhysicalKind::kExternal) {}
};

struct PhysicalFilter : PhysicalNode {
  PhysicalFilter() : PhysicalNode(PhysicalKind::kFilter) {}
  ExprPtr condition;
};
// A filter inside a subquery or the right side of a lateral join, which are run for one row after another: it compares
// `keys` with `values` by equality, among other things. Its input depends on no variable, so that it can be read once.
struct PhysicalHashedFilter : PhysicalNode {
  PhysicalHashedFilter() : PhysicalNode(PhysicalKind::kHashedFilter) {}
  std::vector<ExprPtr> keys;    // over the input row
  std::vector<ExprPtr> values;  // over nothing; pairwise of types that hash alike
  ExprPtr condition;            // over the input row: all of it
  bool runs_often = false;      // the input is hashed on the first run
  std::vector<uint32_t> commons;  // the common tables that the input reads
};
struct PhysicalProject : PhysicalNode {
  PhysicalProject() : PhysicalNode(PhysicalKind::kProject) {}
  std::vector<ExprPtr> exprs;
};

// For each left row: the rows of `table` whose first key columns equal `keys` (over the left row). Output: left
// slots, then right slots by `ordinals`, as below. kInner, kLeft, kSemi, kAnti.
struct PhysicalLookupJoin : PhysicalNode {
  PhysicalLookupJoin() : PhysicalNode(PhysicalKind::kLookupJoin) {}
  JoinType join = JoinType::kInner;
  TablePtr table;
  std::string alias;
  std::vector<uint32_t> ordinals;
  uint32_t index = 0;     // as PhysicalTableLeaf's
  bool index_only = false;
  std::vector<ExprPtr> keys;
  bool full_key = false;  // at most one row a left row
  ExprPtr residual;       // over left slots then right slots
  bool finds_rows_of_keys = false;  // the left side is no more than the keys of the table's rows that are wanted
};
// inputs[0] is the left (probe, outer) side, inputs[1] the right (build, inner) one. Output: left slots, then
// right slots; kSemi and kAnti: left slots only.
struct PhysicalHashJoin : PhysicalNode {
  PhysicalHashJoin() : PhysicalNode(PhysicalKind::kHashJoin) {}
  JoinType join = JoinType::kInner;
  std::vector<ExprPtr> left_keys;   // over the left row; pairwise of one type, or of types that hash alike
  std::vector<ExprPtr> right_keys;  // over the right row
  std::vector<const Function*> equals;
  ExprPtr residual;                 // over left slots then right slots; null: none
  bool repeatable_right = false;    // the right side's rows may be kept for the next run
  bool right_reads_common = false;  // except in a recursive step, where a common table may have new rows
  // Merge join: there is one key, by which both inputs ascend with NULLs last. Not for kRight and kFull.
  bool merges = false;
  bool keeps_order = true;  // that of the left side, even if the join spills
  // The same join by key, without inputs: for the first left rows, as long as the right side seems large. Null: none.
  std::unique_ptr<PhysicalLookupJoin> lookup;
};
// All pairs. `variables`: set from the left row before each run of the right side (LATERAL).
struct VariableBinding {
  uint32_t variable = 0;
  ExprPtr value;  // over the left row (joins) or the row the subquery is evaluated for
  // Whether an outer query sets the variable. The binding then only records the dependency.
  bool is_inherited() const { return value->kind == Expr::Kind::kVariable; }
};
struct PhysicalNestedLoopJoin : PhysicalNode {
  PhysicalNestedLoopJoin() : PhysicalNode(PhysicalKind::kNestedLoopJoin) {}
  JoinType join = JoinType::kInner;
  ExprPtr condition;  // over left slots then right slots; null: true
  std::vector<VariableBinding> variables;
  bool repeatable_right = false;  // the right side's rows may be kept for the next run with the same variables
  bool rescans_right = false;     // a rescan gives the same rows, so rows that outgrow memory need not be kept
};

struct PhysicalAggregateCall {
  const Function* function = nullptr;
  std::vector<ExprPtr> args;  // of an ordered set (OrderedSetOf): the direct ones
  Oid result = 0;
  bool distinct = false;
  ExprPtr filter;
  std::vector<SortKey> order_by;
};
// Output: groups, then aggregates. No groups: exactly one row, also for no input. kStreamAggregate: one
// group, or presorted input. No aggregates: DISTINCT. Grouping sets (positions in `groups`): each has rows of its
// own, in which the other groups are NULL, and a last column is the set's number, from 1.
struct PhysicalAggregate : PhysicalNode {
  explicit PhysicalAggregate(PhysicalKind k) : PhysicalNode(k) {}
  std::vector<ExprPtr> groups;
  std::vector<std::vector<uint32_t>> grouping_sets;
  std::vector<PhysicalAggregateCall> aggregates;
  std::vector<SortKey> presorted;  // groups by which the input is sorted; the output keeps this order
};
// Rows of a partition come together, in its order; output: the input's slots, then one a call.
struct PhysicalWindow : PhysicalNode {
  PhysicalWindow() : PhysicalNode(PhysicalKind::kWindow) {}
  std::vector<ExprPtr> partition_by;
  std::vector<SortKey> order_by;
  std::vector<WindowCall> calls;
  std::vector<SortKey> presorted;  // leading partition keys by which the input is sorted
  // If set, the input is fully sorted and no call looks further than this many rows beyond a row's peers.
  std::optional<uint64_t> lookahead;
  bool keeps_order = true;  // of the partitions, by their keys
};
// DISTINCT ON over sorted input: the first row of each run of equal `on` slots.
struct PhysicalDistinctOn : PhysicalNode {
  PhysicalDistinctOn() : PhysicalNode(PhysicalKind::kDistinctOn) {}
  std::vector<uint32_t> on;
};
struct PhysicalSort : PhysicalNode {
  PhysicalSort() : PhysicalNode(PhysicalKind::kSort) {}
  std::vector<SortKey> keys;
  ExprPtr top;  // only the first so many rows are needed (int8, no slots); null: all
  size_t presorted = 0;  // incremental sort: the input is sorted by this many of the keys
};
// The first rows of an order. inputs[0] has all in that order, inputs[1] sorts what a condition finds: both give the
// same.
struct PhysicalFirstRows : PhysicalNode {
  PhysicalFirstRows() : PhysicalNode(PhysicalKind::kFirstRows) {}
  uint64_t rows = 0;  // no more are needed
  uint64_t in_order_first = 0;  // if not 0, inputs[0] is tried first and may read this many rows
};
struct PhysicalLimit : PhysicalNode {
  PhysicalLimit() : PhysicalNode(PhysicalKind::kLimit) {}
  ExprPtr limit, offset;  // int8, no slots; NULL: none. Negative: 2201W, 2201X
  std::vector<SortKey> ties;  // the input's order: rows equal to the last one in it come too; empty: they do not
};
struct PartitionPruning;  // partition_pruning.h

// Rows equal in all slots are one (Comparator::Equal); `all` keeps counts as SQL says. UNION ALL is an append. A UNION has
// two inputs or more, the others two.
struct PhysicalSetOperation : PhysicalNode {
  PhysicalSetOperation() : PhysicalNode(PhysicalKind::kSetOperation) {}
  SetOperation operation = SetOperation::kUnion;
  bool all = false;
  bool of_keys = false;  // of rows that an index each has found
  std::vector<SortKey> order;  // merge append: all inputs are in this order, which the output keeps
  std::shared_ptr<const PartitionPruning> pruning;  // of an append: chooses the inputs whenever it is opened
  bool IsAppend() const { return operation == SetOperation::kUnion && all; }
};

// inputs[0], in which kCommonScan nodes read the others: inputs[1 + i] is common table commons[i]. Each is computed
// once, as far as anybody reads; again for another outer row if `reruns[i]`. Data changes run to their end.
struct PhysicalWith : PhysicalNode {
  PhysicalWith() : PhysicalNode(PhysicalKind::kWith) {}
  std::vector<uint32_t> commons;
  std::vector<bool> reruns;
};
struct PhysicalCommonScan : PhysicalNode {
  PhysicalCommonScan() : PhysicalNode(PhysicalKind::kCommonScan) {}
  uint32_t common = 0;
  std::string name;
};

// A subquery, evaluated for a row of whoever holds the kSubquery expression with this number. Without
// variables its answer is the same for the whole execution: compute it once, when first needed.
struct PhysicalSubplan {
  PhysicalNodePtr root;
  std::vector<VariableBinding> variables;
  bool repeatable = false;  // the same variables give the same answer: nothing volatile, no locks
  bool of_lock = false;     // of PhysicalLockRows::again: EXPLAIN leaves it out
  std::vector<uint32_t> commons = {};  // the common tables that it reads, which a recursive step may compute again
};

struct StoredColumn {
  DescriptorId table;
  uint32_t column_id = 0;
  friend auto operator<=>(const StoredColumn&, const StoredColumn&) = default;
};

struct PhysicalPlan {
  PhysicalNodePtr root;
  std::vector<PhysicalSubplan> subplans;
  uint32_t variable_count = 0;
  std::vector<ResultColumn> result;
  std::vector<Type> parameter_types;
  std::vector<TableUse> uses;
  // Sorted. No part of the plan uses the values of these columns, although a data change may store them again.
  std::vector<StoredColumn> unread_columns;
  std::string_view command;              // command tag: "SELECT", "INSERT" …
  bool read_only = true;                 // changes and locks nothing
  // Parts of it read on while others write: plain reads see what was there before the statement.
  bool hides_own_writes = false;
  // A volatile routine sees the effects of all earlier rows and of no later one. So the plan does not write by the
  // direct path, and the nodes that call one, and those above them, compute one row at a time. The set is only searched.
  bool calls_volatile = false;
  std::unordered_set<const PhysicalNode*> row_by_row;
  RowLock locks = RowLock::kNone;        // a query's locking clause
  bool cacheable = true;
  bool has_columnar_scans = false;
  bool is_immutable = true;  // its rows depend only on the parameters and on the tables
  // The root is one kPointGet, kPointInsert, kPointUpdate or kPointDelete and there are no subplans.
  bool direct = false;
  // A probe classifies parameter values; values of different classes may deserve different plans.
  using ParameterProbe = std::function<int(std::span<const Datum>)>;
  std::vector<ParameterProbe> probes;
  // A custom plan is correct only for parameters for which none of these returns 0.
  std::vector<ParameterProbe> assumptions;
  std::vector<std::string> unused_hints;
  // Whether rows go to the client. A query's may have no columns.
  bool returns_rows() const { return !result.empty() || command == "SELECT"; }
};
using PhysicalPlanPtr = std::shared_ptr<const PhysicalPlan>;

}  // namespace orrery::sql
