#include "sql/optimizer/verify.h"

#include <algorithm>

#include "orrery/sql/binder/user_code.h"
#include "orrery/sql/catalog/entry_columns.h"
#include "orrery/sql/catalog/table_family.h"
#include "orrery/sql/optimizer/lock_rows.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/ordered_set.h"
#include "sql/optimizer/session_effects.h"
#include "sql/optimizer/value_form.h"

namespace orrery::sql::optimizer {
namespace {

using Row = std::vector<Oid>;  // types of the slots that an expression may read

bool Fits(Oid have, Oid wanted) {
  return have == wanted || FormOf(have) == FormOf(wanted) || FormOf(have) == Form::kAny || FormOf(wanted) == Form::kAny;
}

bool FitsValue(const Datum& value, Oid type) {
  switch (FormOf(type)) {
    case Form::kAny: return true;
    case Form::kBool: return value.kind() == Datum::Kind::kBool;
    case Form::kInt: return value.kind() == Datum::Kind::kInt;
    case Form::kFloat: return value.kind() == Datum::Kind::kFloat;
    case Form::kInterval: return value.kind() == Datum::Kind::kInterval;
    case Form::kNumeric: return value.kind() == Datum::Kind::kNumeric;
    default: return value.kind() == Datum::Kind::kBytes;
  }
}

Status Fault(const std::string& rule) { return InternalError("invalid plan: " + rule); }

// The rules, each with a number or a name that says where it was broken.
Status Require(bool holds, std::string_view rule) { return holds ? OkStatus() : Fault(std::string(rule)); }
Status Require(bool holds, std::string_view rule, uint64_t number) {
  return holds ? OkStatus() : Fault(std::string(rule) + " " + std::to_string(number));
}
Status Require(bool holds, std::string_view rule, std::string_view name) {
  return holds ? OkStatus() : Fault(std::string(rule) + " " + std::string(name));
}
Status RequireType(Oid have, Oid wanted, std::string_view where, uint64_t number) {
  if (Fits(have, wanted)) return OkStatus();
  return Fault(std::string(where) + " " + std::to_string(number) + ": type " + std::string(TypeName(have)) +
               " in place of " + std::string(TypeName(wanted)));
}

class Verifier {
 public:
  Verifier(const PhysicalPlan& plan, NodeSet* row_by_row)
      : plan_(plan),
        row_by_row_(row_by_row),
        variables_(plan.variable_count, oid::kInvalid),
        verified_(plan.subplans.size(), false) {}

  Status Run() {
    RETURN_IF_ERROR(Require(plan_.root != nullptr, "a plan has a root"));
    RETURN_IF_ERROR(Node(*plan_.root));
    const auto& output = plan_.root->output;
    RETURN_IF_ERROR(
        Require(plan_.result.empty() || plan_.result.size() == output.size(), "the root gives the result's columns"));
    for (size_t i = 0; i < plan_.result.size(); ++i)
      RETURN_IF_ERROR(RequireType(output[i].type.oid, plan_.result[i].type.oid, "type of result column", i + 1));
    RETURN_IF_ERROR(Require(!plan_.direct || (IsPoint(plan_.root->kind) && plan_.subplans.empty()),
                            "a direct plan is one point node without subplans"));
    if (row_by_row_ != nullptr && !plan_.calls_volatile && !effects_.AreObservable()) row_by_row_->clear();
    return OkStatus();
  }

 private:
  static bool IsPoint(PhysicalKind kind) { return kind <= PhysicalKind::kPointDelete; }
  static bool HasItsInputs(const PhysicalNode& node) {
    switch (node.kind) {
      case PhysicalKind::kHashJoin:
      case PhysicalKind::kFirstRows: return node.inputs.size() == 2;
      case PhysicalKind::kSetOperation:
        return node.inputs.size() == 2 ||
               (node.inputs.size() > 2 && node.As<PhysicalSetOperation>().operation == SetOperation::kUnion);
      case PhysicalKind::kFilter:
      case PhysicalKind::kHashedFilter:
      case PhysicalKind::kProject:
      case PhysicalKind::kHashAggregate:
      case PhysicalKind::kStreamAggregate:
      case PhysicalKind::kWindow:
      case PhysicalKind::kDistinctOn:
      case PhysicalKind::kSort:
      case PhysicalKind::kLockRows:
      case PhysicalKind::kLimit: return node.inputs.size() == 1;
      case PhysicalKind::kWith:
        return node.inputs.size() == node.As<PhysicalWith>().commons.size() + 1 &&
               node.As<PhysicalWith>().reruns.size() == node.As<PhysicalWith>().commons.size();
      default: return true;
    }
  }

  Status Node(const PhysicalNode& node) {
    const uint64_t before = std::exchange(calls_, calls_ + uint64_t(node.kind == PhysicalKind::kCommonScan));
    RETURN_IF_ERROR(AnyNode(node));
    if (row_by_row_ != nullptr && calls_ != before) row_by_row_->insert(&node);
    return OkStatus();
  }
  Status AnyNode(const PhysicalNode& node);
  Status InnerNode(const PhysicalNode& node);
  Status TableNode(const PhysicalNode& node);
  Status PointNode(const PhysicalNode& node);
  Status Leaf(const PhysicalTableLeaf& leaf);
  Status Scan(const PhysicalScan& scan);
  Status KeyLookup(const PhysicalKeyLookup& lookup);
  Status ProjectSet(const PhysicalProjectSet& sets);
  Status Values(const PhysicalValues& values);
  Status HashJoin(const PhysicalHashJoin& join);
  Status LookupJoin(const PhysicalLookupJoin& join, const PhysicalNode& left);
  Status NestedLoop(const PhysicalNestedLoopJoin& join);
  Status LockRows(const PhysicalLockRows& lock, const Row& row);
  Status Aggregate(const PhysicalAggregate& aggregate);
  Status Window(const PhysicalWindow& window);
  Status WindowArguments(const WindowCall& call, const Row& row);
  Status Insert(const PhysicalInsert& insert);
  Status Update(const PhysicalUpdate& update);
  Status Merge(const PhysicalMerge& merge);

  // Values of another type than expected would be taken for what they are not, by whoever reads them.
  static Status Columns(const PhysicalNode& node, const Row& expected, std::string_view why) {
    RETURN_IF_ERROR(Require(node.output.size() == expected.size(), why));
    for (size_t i = 0; i < expected.size(); ++i)
      RETURN_IF_ERROR(RequireType(expected[i], node.output[i].type.oid, why, i + 1));
    return OkStatus();
  }
  static Status SameColumns(const PhysicalNode& node) {
    return Columns(node, RowOf(*node.inputs[0]), "a node that passes rows on has its input's columns");
  }
  static Status JoinColumns(const PhysicalNode& node, const PhysicalNode& left, JoinType join, const Row& right) {
    const bool left_only = join == JoinType::kSemi || join == JoinType::kAnti;
    return Columns(node, left_only ? RowOf(left) : Joined(RowOf(left), right), "a join has its sides' columns");
  }
  Status Ordinals(const Table* table, const std::vector<uint32_t>& ordinals) {
    RETURN_IF_ERROR(Require(table != nullptr, "a table is missing"));
    for (const uint32_t ordinal : ordinals)
      RETURN_IF_ERROR(Require(ordinal < table->columns().size(), "no table column", ordinal));
    return OkStatus();
  }
  // Values of all parts of an index: one that finds one row or none.
  Status FullKey(const Table::Index& index, const std::vector<ExprPtr>& key, const Row& row) {
    RETURN_IF_ERROR(
        Require(index.descriptor.unique && key.size() == index.parts.size(), "a key has its index's parts"));
    for (size_t i = 0; i < key.size(); ++i) RETURN_IF_ERROR(Value(key[i], row, index.parts[i].type));
    return OkStatus();
  }
  // Of some parts, from `first` on. Where there is no expression, NULL is wanted.
  Status KeyValues(const Table::Index& index, size_t first, const std::vector<ExprPtr>& values, const Row& row) {
    RETURN_IF_ERROR(Require(first + values.size() <= index.parts.size(), "values are of parts of the index"));
    for (size_t i = 0; i < values.size(); ++i) RETURN_IF_ERROR(Optional(values[i], row, index.parts[first + i].type));
    return OkStatus();
  }
  // By which index a table is read; the entries have what is taken of them alone.
  static Status IndexOf(const Table& table, uint32_t index, bool index_only, const std::vector<uint32_t>& ordinals) {
    RETURN_IF_ERROR(Require(index < table.indexes.size(), "no index of the table", index));
    RETURN_IF_ERROR(Require(table.indexes[index].descriptor.state == IndexState::kPublic, "nobody reads index", index));
    for (const uint32_t ordinal : ordinals)
      RETURN_IF_ERROR(Require(!index_only || EntriesHave(table, index, ordinal), "entries lack column", ordinal));
    return OkStatus();
  }
  Status Rules(const Table& table, const PhysicalRowRules& rules) {
    const Row row = RowOf(table);
    for (const PhysicalCheck& check : rules.checks) RETURN_IF_ERROR(Value(check.expr, row, oid::kBool));
    RETURN_IF_ERROR(Assignments(table, rules.generated, row));
    for (const IndexExprs& index : rules.indexes) {
      RETURN_IF_ERROR(Require(index.index < table.indexes.size(), "no index of the table", index.index));
      const std::vector<IndexPart>& parts = table.indexes[index.index].descriptor.parts;
      RETURN_IF_ERROR(Require(index.parts.size() == parts.size(), "an index has all its parts"));
      for (size_t i = 0; i < parts.size(); ++i) RETURN_IF_ERROR(Optional(index.parts[i], row, parts[i].type));
      RETURN_IF_ERROR(Optional(index.predicate, row, oid::kBool));
    }
    return OkStatus();
  }
  Status Assignments(const Table& table, const std::vector<PhysicalAssignment>& set, const Row& row) {
    for (const PhysicalAssignment& a : set) {
      RETURN_IF_ERROR(Require(a.ordinal < table.columns().size(), "no table column", a.ordinal));
      RETURN_IF_ERROR(Value(a.expr, row, table.columns()[a.ordinal].type));
    }
    return OkStatus();
  }
  Status OnConflict(const Table& table, const std::optional<PhysicalOnConflict>& clause) {
    if (!clause) return OkStatus();
    Row both = RowOf(table);
    both.insert(both.end(), both.begin(), both.begin() + ptrdiff_t(table.columns().size()));
    for (const uint32_t index : clause->arbiters)
      RETURN_IF_ERROR(Require(index < table.indexes.size() && (table.indexes[index].descriptor.unique ||
                                                               table.indexes[index].descriptor.is_exclusion()),
                              "an arbiter is a unique index", index));
    RETURN_IF_ERROR(Assignments(table, clause->set, both));
    return clause->where ? Value(clause->where, both, oid::kBool) : OkStatus();
  }
  Status SortKeys(const std::vector<SortKey>& keys, const Row& row) {
    for (const SortKey& key : keys) RETURN_IF_ERROR(Expression(key.expr, row));
    return OkStatus();
  }
  Status Results(const PhysicalNode& node, const std::vector<ExprPtr>& exprs, const Row& row) {
    RETURN_IF_ERROR(Require(exprs.size() == node.output.size(), "each column of a node has its expression"));
    for (size_t i = 0; i < exprs.size(); ++i) RETURN_IF_ERROR(Value(exprs[i], row, node.output[i].type.oid));
    return OkStatus();
  }

  static Row RowOf(const PhysicalNode& node) {
    Row row;
    row.reserve(node.output.size());
    for (const OutputColumn& column : node.output) row.push_back(column.type.oid);
    return row;
  }
  static Row RowOf(const Table& table) {
    Row row;
    row.reserve(table.columns().size());
    for (const ColumnDescriptor& column : table.columns()) row.push_back(column.type);
    return row;
  }
  // With ON CONFLICT, xmax is behind the table's columns.
  static Row ReturnedRow(const Table& table, const std::optional<PhysicalOnConflict>& on_conflict) {
    Row row = RowOf(table);
    if (on_conflict) row.push_back(oid::kXid);
    return row;
  }
  static Row Joined(Row left, const Row& right) {
    left.insert(left.end(), right.begin(), right.end());
    return left;
  }

  Status Expression(const ExprPtr& expr, const Row& row);
  Status Shape(const Expr& e);
  Status Subquery(const Expr& e, const Row& row);
  Status Bind(const std::vector<VariableBinding>& bindings, const Row& row);
  void Unbind(const std::vector<VariableBinding>& bindings) {
    for (const VariableBinding& binding : bindings)
      if (!binding.is_inherited()) variables_[binding.variable] = oid::kInvalid;
  }
  // An expression whose value is taken for one of `type`.
  Status Value(const ExprPtr& expr, const Row& row, Oid type) {
    RETURN_IF_ERROR(Expression(expr, row));
    RETURN_IF_ERROR(RequireType(expr->type.oid, type, "value of expression kind", uint64_t(expr->kind)));
    return OkStatus();
  }
  Status Optional(const ExprPtr& expr, const Row& row, Oid type) { return expr ? Value(expr, row, type) : OkStatus(); }
  static Status Arguments(const Expr& e, size_t min, size_t max) {
    RETURN_IF_ERROR(Require(e.args.size() >= min && e.args.size() <= max, "number of arguments of expression kind",
                            uint64_t(e.kind)));
    return OkStatus();
  }
  static Status Call(const Function* function, std::span<const Oid> types);
  static Status Call(const Function* function, const std::vector<ExprPtr>& args) {
    std::vector<Oid> types;
    types.reserve(args.size());
    for (const ExprPtr& arg : args) types.push_back(arg->type.oid);
    return Call(function, types);
  }
  static Status Equality(const Function* function, Oid left, Oid right) {
    const Oid types[] = {left, right};
    return Call(function, types);
  }

  const PhysicalPlan& plan_;
  NodeSet* const row_by_row_;
  SessionEffects effects_;
  uint64_t calls_ = 0;  // places so far that may call a volatile routine or change the session
  const Row nothing_;
  Row variables_;               // their types where they are bound, else kInvalid
  std::vector<bool> verified_;  // subplans
};

Status Verifier::Call(const Function* function, std::span<const Oid> types) {
  RETURN_IF_ERROR(Require(function != nullptr, "a function is missing"));
  RETURN_IF_ERROR(Require(function->evaluate || function->aggregate || OrderedSetOf(*function),
                          "no way to call function", function->name));
  const size_t declared = function->arguments.size();
  const size_t least = declared - std::min<size_t>(declared, function->variadic_any ? 1 : function->defaults);
  RETURN_IF_ERROR(Require(types.size() >= least && (types.size() <= declared || function->variadic_any),
                          "number of arguments of function", function->name));
  for (size_t i = 0; i < std::min(types.size(), declared); ++i)
    RETURN_IF_ERROR(Require(Fits(types[i], function->arguments[i]), "types of arguments of function", function->name));
  return OkStatus();
}

Status Verifier::Expression(const ExprPtr& expr, const Row& row) {
  using Kind = Expr::Kind;
  RETURN_IF_ERROR(Require(expr != nullptr, "an expression is missing"));
  const Expr& e = *expr;
  switch (e.kind) {
    case Kind::kConstant:
      RETURN_IF_ERROR(
          Require(e.value.is_null() || FitsValue(e.value, e.type.oid), "value of a constant of type", e.type.oid));
      return OkStatus();
    case Kind::kParameter:
      RETURN_IF_ERROR(Require(e.index < plan_.parameter_types.size(), "no parameter", e.index + 1));
      RETURN_IF_ERROR(RequireType(plan_.parameter_types[e.index].oid, e.type.oid, "type of parameter", e.index + 1));
      return OkStatus();
    case Kind::kSlot:
      RETURN_IF_ERROR(Require(e.index < row.size(), "slot outside of its row:", e.index));
      RETURN_IF_ERROR(RequireType(row[e.index], e.type.oid, "type of slot", e.index));
      return OkStatus();
    case Kind::kVariable:
      RETURN_IF_ERROR(
          Require(e.index < variables_.size() && variables_[e.index] != oid::kInvalid, "unbound variable", e.index));
      RETURN_IF_ERROR(RequireType(variables_[e.index], e.type.oid, "type of variable", e.index));
      return OkStatus();
    case Kind::kColumn:
    case Kind::kSet: return Fault("column " + e.name + " has no slot");
    case Kind::kRaise: RETURN_IF_ERROR(Require(!e.error.ok(), "an error is missing")); return OkStatus();
    default: break;
  }
  for (const ExprPtr& arg : e.args) RETURN_IF_ERROR(Expression(arg, row));
  if (effects_.Add(e.function)) ++calls_;
  if (IsVolatileRoutine(e.function) || (e.cast && (e.cast->domain || IsVolatileRoutine(e.cast->function)))) ++calls_;
  for (const Operator* const op : e.operators) calls_ += uint64_t(IsVolatileRoutine(op->function));
  return e.kind == Kind::kSubquery ? Subquery(e, row) : Shape(e);
}

// Numbers and types of arguments that are right by themselves.
Status Verifier::Shape(const Expr& e) {
  using Kind = Expr::Kind;
  const auto all = [&](size_t from, size_t step, Oid type) -> Status {
    for (size_t i = from; i < e.args.size(); i += step)
      RETURN_IF_ERROR(
          RequireType(e.args[i]->type.oid, type, "type of an argument of expression kind", uint64_t(e.kind)));
    return OkStatus();
  };
  switch (e.kind) {
    case Kind::kFunction:
      RETURN_IF_ERROR(Call(e.function, e.args));
      RETURN_IF_ERROR(Require(!!e.function->evaluate, "not in an aggregation: aggregate", e.function->name));
      RETURN_IF_ERROR(Require(!e.op || e.args.size() <= 2, "an operator has two operands at most"));
      RETURN_IF_ERROR(Require(Fits(e.function->result, e.type.oid), "result type of function", e.function->name));
      return OkStatus();
    case Kind::kCast:
      RETURN_IF_ERROR(Arguments(e, 1, 1));
      RETURN_IF_ERROR(Require(e.cast != nullptr, "a cast is missing"));
      return all(0, 1, e.cast->source);
    case Kind::kAnd:
    case Kind::kOr: RETURN_IF_ERROR(Arguments(e, 1, SIZE_MAX)); return all(0, 1, oid::kBool);
    case Kind::kNot:
    case Kind::kBooleanTest: RETURN_IF_ERROR(Arguments(e, 1, 1)); return all(0, 1, oid::kBool);
    case Kind::kNarrow: RETURN_IF_ERROR(Arguments(e, 1, 1)); return all(0, 1, oid::kInt8);
    case Kind::kIsNull: return Arguments(e, 1, 1);
    case Kind::kCase:
      RETURN_IF_ERROR(Arguments(e, 1, SIZE_MAX));
      RETURN_IF_ERROR(Require(e.args.size() % 2 == 1, "CASE ends with its ELSE"));
      for (size_t i = 0; i + 1 < e.args.size(); i += 2)
        RETURN_IF_ERROR(Require(Fits(e.args[i]->type.oid, oid::kBool), "a condition of CASE is boolean"));
      RETURN_IF_ERROR(all(1, 2, e.type.oid));
      return all(e.args.size() - 1, 1, e.type.oid);
    case Kind::kCoalesce:
    case Kind::kGreatest:
    case Kind::kLeast: RETURN_IF_ERROR(Arguments(e, 1, SIZE_MAX)); return all(0, 1, e.type.oid);
    case Kind::kLet: RETURN_IF_ERROR(Arguments(e, 2, 2)); return all(1, 1, e.type.oid);
    case Kind::kNullIf:
      RETURN_IF_ERROR(Arguments(e, 3, 3));
      return Equality(e.function, e.args[0]->type.oid, e.args[1]->type.oid);
    case Kind::kDistinct:
      RETURN_IF_ERROR(Arguments(e, 2, 2));
      return Equality(e.function, e.args[0]->type.oid, e.args[1]->type.oid);
    case Kind::kIn:
      RETURN_IF_ERROR(Arguments(e, 1, SIZE_MAX));
      RETURN_IF_ERROR(Equality(e.function, e.args[0]->type.oid, e.args[0]->type.oid));
      return all(1, 1, e.args[0]->type.oid);
    case Kind::kAnyArray:
      RETURN_IF_ERROR(Arguments(e, 2, 2));
      RETURN_IF_ERROR(
          Require(e.op && FormOf(e.args[1]->type.oid) == Form::kArray, "ANY and ALL have an operator and an array"));
      return Equality(e.function, e.args[0]->type.oid, ElementTypeOf(e.args[1]->type.oid));
    default: return Require(false, "no physical form of expression kind", uint64_t(e.kind));
  }
}

Status Verifier::Bind(const std::vector<VariableBinding>& bindings, const Row& row) {
  for (const VariableBinding& binding : bindings) {
    RETURN_IF_ERROR(Require(binding.variable < variables_.size(), "no variable", binding.variable));
    RETURN_IF_ERROR(Expression(binding.value, row));
  }
  for (const VariableBinding& binding : bindings) variables_[binding.variable] = binding.value->type.oid;
  return OkStatus();
}

Status Verifier::Subquery(const Expr& e, const Row& row) {
  RETURN_IF_ERROR(
      Require(e.index < plan_.subplans.size() && plan_.subplans[e.index].root != nullptr, "no subplan", e.index));
  const PhysicalSubplan& subplan = plan_.subplans[e.index];
  const auto& output = subplan.root->output;
  switch (e.subquery_kind) {
    case Expr::SubqueryKind::kExists: break;
    case Expr::SubqueryKind::kScalar:
      RETURN_IF_ERROR(Require(!output.empty() && Fits(output[0].type.oid, e.type.oid), "column of subplan", e.index));
      break;
    case Expr::SubqueryKind::kArray:
      RETURN_IF_ERROR(Require(!output.empty() && FormOf(e.type.oid) == Form::kArray, "column of subplan", e.index));
      break;
    case Expr::SubqueryKind::kAny:
    case Expr::SubqueryKind::kAll:
      RETURN_IF_ERROR(Require(!e.args.empty() && e.args.size() == e.operators.size() && e.args.size() <= output.size(),
                              "columns compared with subplan", e.index));
      for (size_t i = 0; i < e.args.size(); ++i) {
        RETURN_IF_ERROR(Require(e.operators[i] != nullptr, "no operator compares with subplan", e.index));
        RETURN_IF_ERROR(Equality(e.operators[i]->function, e.args[i]->type.oid, output[i].type.oid));
      }
      break;
  }
  RETURN_IF_ERROR(Bind(subplan.variables, row));
  if (!verified_[e.index]) {
    verified_[e.index] = true;
    RETURN_IF_ERROR(Node(*subplan.root));
  }
  Unbind(subplan.variables);
  return OkStatus();
}

// ---- nodes -------------------------------------------------------------------------------------------------

Status Verifier::AnyNode(const PhysicalNode& node) {
  for (const PhysicalNodePtr& input : node.inputs) RETURN_IF_ERROR(Require(input != nullptr, "an input is missing"));
  if (IsPoint(node.kind)) return PointNode(node);
  // The right side of a nested loop may read variables that the left one sets.
  if (node.kind == PhysicalKind::kNestedLoopJoin) return NestedLoop(node.As<PhysicalNestedLoopJoin>());
  for (const PhysicalNodePtr& input : node.inputs) RETURN_IF_ERROR(Node(*input));
  switch (node.kind) {
    case PhysicalKind::kScan:
    case PhysicalKind::kKeyLookup:
    case PhysicalKind::kVirtualScan:
    case PhysicalKind::kLookupJoin:
    case PhysicalKind::kInsert:
    case PhysicalKind::kUpdate:
    case PhysicalKind::kDelete:
    case PhysicalKind::kMerge: return TableNode(node);
    case PhysicalKind::kProjectSet: return ProjectSet(node.As<PhysicalProjectSet>());
    case PhysicalKind::kValues: return Values(node.As<PhysicalValues>());
    case PhysicalKind::kExternal: return OkStatus();
    default: return InnerNode(node);
  }
}

Status Verifier::InnerNode(const PhysicalNode& node) {
  RETURN_IF_ERROR(Require(HasItsInputs(node), "number of inputs of node kind", uint64_t(node.kind)));
  if (node.inputs.empty()) return OkStatus();
  const Row row = RowOf(*node.inputs[0]);
  switch (node.kind) {
    case PhysicalKind::kFilter:
      RETURN_IF_ERROR(SameColumns(node));
      return Value(node.As<PhysicalFilter>().condition, row, oid::kBool);
    case PhysicalKind::kHashedFilter: {
      const auto& filter = node.As<PhysicalHashedFilter>();
      RETURN_IF_ERROR(SameColumns(node));
      RETURN_IF_ERROR(Require(filter.keys.size() == filter.values.size(), "keys of a hashed filter come in pairs"));
      for (const ExprPtr& e : filter.keys) RETURN_IF_ERROR(Expression(e, row));
      for (const ExprPtr& e : filter.values) RETURN_IF_ERROR(Expression(e, nothing_));
      return Value(filter.condition, row, oid::kBool);
    }
    case PhysicalKind::kProject: return Results(node, node.As<PhysicalProject>().exprs, row);
    case PhysicalKind::kHashJoin: return HashJoin(node.As<PhysicalHashJoin>());
    case PhysicalKind::kHashAggregate:
    case PhysicalKind::kStreamAggregate: return Aggregate(node.As<PhysicalAggregate>());
    case PhysicalKind::kWindow: return Window(node.As<PhysicalWindow>());
    case PhysicalKind::kDistinctOn:
      for (const uint32_t slot : node.As<PhysicalDistinctOn>().on)
        RETURN_IF_ERROR(Require(slot < row.size(), "no slot", slot));
      return SameColumns(node);
    case PhysicalKind::kSort:
      RETURN_IF_ERROR(SameColumns(node));
      RETURN_IF_ERROR(Optional(node.As<PhysicalSort>().top, nothing_, oid::kInt8));
      RETURN_IF_ERROR(Require(node.As<PhysicalSort>().presorted <= node.As<PhysicalSort>().keys.size(),
                              "presorted keys are sort keys"));
      return SortKeys(node.As<PhysicalSort>().keys, row);
    case PhysicalKind::kLockRows: return LockRows(node.As<PhysicalLockRows>(), row);
    case PhysicalKind::kWith: return SameColumns(node);
    case PhysicalKind::kLimit:
      RETURN_IF_ERROR(SameColumns(node));
      RETURN_IF_ERROR(Optional(node.As<PhysicalLimit>().limit, nothing_, oid::kInt8));
      RETURN_IF_ERROR(Optional(node.As<PhysicalLimit>().offset, nothing_, oid::kInt8));
      return SortKeys(node.As<PhysicalLimit>().ties, row);
    case PhysicalKind::kFirstRows:  // both ways give the same columns
    case PhysicalKind::kSetOperation:
      for (const PhysicalNodePtr& side : node.inputs) {
        RETURN_IF_ERROR(
            Require(side->output.size() == node.output.size(), "each side of a set operation has its columns"));
        for (size_t i = 0; i < node.output.size(); ++i)
          RETURN_IF_ERROR(
              RequireType(side->output[i].type.oid, node.output[i].type.oid, "set operation column", i + 1));
      }
      return node.kind == PhysicalKind::kFirstRows ? OkStatus() : SortKeys(node.As<PhysicalSetOperation>().order, row);
    default: return OkStatus();
  }
}

Status Verifier::TableNode(const PhysicalNode& node) {
  const bool leaf = node.kind == PhysicalKind::kScan || node.kind == PhysicalKind::kKeyLookup ||
                    node.kind == PhysicalKind::kVirtualScan;
  RETURN_IF_ERROR(Require(node.inputs.size() == (leaf ? 0 : 1), "number of inputs of node kind", uint64_t(node.kind)));
  switch (node.kind) {
    case PhysicalKind::kScan: return Scan(node.As<PhysicalScan>());
    case PhysicalKind::kKeyLookup: return KeyLookup(node.As<PhysicalKeyLookup>());
    case PhysicalKind::kVirtualScan: {
      const auto& scan = node.As<PhysicalVirtualScan>();
      RETURN_IF_ERROR(Leaf(scan));
      RETURN_IF_ERROR(Require(scan.table->virtual_table != nullptr, "a virtual scan has a virtual table"));
      return OkStatus();
    }
    case PhysicalKind::kLookupJoin: return LookupJoin(node.As<PhysicalLookupJoin>(), *node.inputs[0]);
    case PhysicalKind::kInsert: return Insert(node.As<PhysicalInsert>());
    case PhysicalKind::kUpdate: return Update(node.As<PhysicalUpdate>());
    case PhysicalKind::kMerge: return Merge(node.As<PhysicalMerge>());
    default: {
      const auto& del = node.As<PhysicalDelete>();
      RETURN_IF_ERROR(Require(del.table && node.inputs[0]->output.size() >= del.table->columns().size(),
                              "a deletion has the old row"));
      RETURN_IF_ERROR(Rules(*del.table, del.rules));
      return Results(node, del.returning, RowOf(*node.inputs[0]));
    }
  }
}

Status Verifier::PointNode(const PhysicalNode& node) {
  RETURN_IF_ERROR(Require(node.inputs.empty(), "a point node has no input"));
  if (node.kind == PhysicalKind::kPointInsert) {
    const auto& insert = node.As<PhysicalPointInsert>();
    RETURN_IF_ERROR(Require(insert.table != nullptr, "a table is missing"));
    const Row row = RowOf(*insert.table);
    for (const auto& exprs : insert.rows) {
      RETURN_IF_ERROR(Require(exprs.size() == row.size(), "a new row has its table's columns"));
      for (size_t i = 0; i < row.size(); ++i) RETURN_IF_ERROR(Value(exprs[i], nothing_, row[i]));
    }
    RETURN_IF_ERROR(Rules(*insert.table, insert.rules));
    RETURN_IF_ERROR(OnConflict(*insert.table, insert.on_conflict));
    return Results(node, insert.returning, ReturnedRow(*insert.table, insert.on_conflict));
  }
  const auto& point = static_cast<const PhysicalPoint&>(node);
  RETURN_IF_ERROR(Require(point.table != nullptr, "a table is missing"));
  RETURN_IF_ERROR(FullKey(point.table->indexes[0], point.key, nothing_));
  const Row row = RowOf(*point.table);
  RETURN_IF_ERROR(Optional(point.filter, row, oid::kBool));
  if (node.kind == PhysicalKind::kPointGet) return Results(node, node.As<PhysicalPointGet>().exprs, row);
  if (node.kind == PhysicalKind::kPointDelete) {
    RETURN_IF_ERROR(Rules(*point.table, node.As<PhysicalPointDelete>().rules));
    return Results(node, node.As<PhysicalPointDelete>().returning, row);
  }
  const auto& update = node.As<PhysicalPointUpdate>();
  RETURN_IF_ERROR(Assignments(*point.table, update.set, row));
  RETURN_IF_ERROR(Rules(*point.table, update.rules));
  return Results(node, update.returning, row);
}

Status Verifier::Leaf(const PhysicalTableLeaf& leaf) {
  RETURN_IF_ERROR(Ordinals(leaf.table.get(), leaf.ordinals));
  if (!leaf.table->virtual_table) RETURN_IF_ERROR(IndexOf(*leaf.table, leaf.index, leaf.index_only, leaf.ordinals));
  RETURN_IF_ERROR(Require(leaf.output.size() == leaf.ordinals.size(), "a scan has one slot a column"));
  for (size_t i = 0; i < leaf.ordinals.size(); ++i)
    RETURN_IF_ERROR(RequireType(leaf.table->columns()[leaf.ordinals[i]].type, leaf.output[i].type.oid,
                                "type of scanned column", leaf.ordinals[i]));
  return Optional(leaf.filter, RowOf(leaf), oid::kBool);
}

Status Verifier::Scan(const PhysicalScan& scan) {
  RETURN_IF_ERROR(Leaf(scan));
  const Table::Index& index = scan.table->indexes[scan.index];
  for (const auto& begin : scan.begins) {
    RETURN_IF_ERROR(Require(begin.size() == scan.begins[0].size(), "the spans of a scan have equally many values"));
    RETURN_IF_ERROR(KeyValues(index, 0, begin, nothing_));
  }
  const size_t before = scan.columns_before();
  RETURN_IF_ERROR(Require(before <= index.parts.size(), "an array is for a part of the index"));
  RETURN_IF_ERROR(Optional(scan.array, nothing_, oid::kAnyarray));
  RETURN_IF_ERROR(Require(scan.distinct_parts <= index.parts.size(), "skipped columns are parts of the index"));
  const KeyBounds& bounds = scan.bounds;
  RETURN_IF_ERROR(KeyValues(index, before, bounds.equal, nothing_));
  if (!bounds.has_range()) return OkStatus();
  const size_t ranged = before + bounds.equal.size();
  RETURN_IF_ERROR(Require(ranged < index.parts.size(), "bounds are on a part of the index"));
  const Oid type = index.parts[ranged].type;
  RETURN_IF_ERROR(Optional(bounds.lower, nothing_, type));
  const Oid like_type = bounds.search == KeySearch::kNone ? oid::kText : bounds.like->type.oid;
  RETURN_IF_ERROR(Optional(bounds.like, nothing_, like_type));
  RETURN_IF_ERROR(Optional(bounds.upper, nothing_, type));
  const std::vector<Table::KeyPart> parts = KeyPartsOf(*scan.table, scan.index);
  for (const std::vector<ExprPtr>* const more : {&bounds.lower_more, &bounds.upper_more}) {
    RETURN_IF_ERROR(Require(ranged + more->size() < parts.size(), "compared rows are parts of the key"));
    for (size_t i = 0; i < more->size(); ++i) RETURN_IF_ERROR(Value((*more)[i], nothing_, parts[ranged + 1 + i].type));
  }
  return OkStatus();
}

Status Verifier::KeyLookup(const PhysicalKeyLookup& lookup) {
  RETURN_IF_ERROR(Leaf(lookup));
  const Table::Index& index = lookup.table->indexes[lookup.index];
  for (const auto& key : lookup.keys) RETURN_IF_ERROR(FullKey(index, key, nothing_));
  if (!lookup.array) return OkStatus();
  RETURN_IF_ERROR(
      Require(index.descriptor.unique && index.parts.size() == 1, "a look-up by array has a key of one column"));
  return Value(lookup.array, nothing_, oid::kAnyarray);
}

Status Verifier::ProjectSet(const PhysicalProjectSet& sets) {
  RETURN_IF_ERROR(Require(sets.inputs.size() <= 1, "set-returning functions have one input at most"));
  const Row row = sets.inputs.empty() ? Row() : RowOf(*sets.inputs[0]);
  size_t added = size_t(sets.with_ordinality);
  for (const SetCall& call : sets.sets) added += call.outputs.size();
  RETURN_IF_ERROR(Require(sets.output.size() == row.size() + added, "set-returning functions add their columns"));
  for (const SetCall& call : sets.sets) {
    RETURN_IF_ERROR(Require(!call.outputs.empty(), "no column of", std::string_view(call.function_name)));
    if (IsVolatileRoutine(call.function) && !IsCalledOnce(sets, call)) ++calls_;
    const bool gives_rows = call.function && call.function->rows;
    RETURN_IF_ERROR(Require(call.kind != SetFunction::kRows || gives_rows, "no way to call function",
                            std::string_view(call.function_name)));
    for (const ExprPtr& arg : call.args) RETURN_IF_ERROR(Expression(arg, row));
    const size_t least = call.kind == SetFunction::kSeries ? 2 : call.kind == SetFunction::kRows ? 0 : 1;
    RETURN_IF_ERROR(Require(call.args.size() >= least, "arguments of", std::string_view(call.function_name)));
  }
  return OkStatus();
}

Status Verifier::Values(const PhysicalValues& values) {
  for (const auto& exprs : values.rows) {
    RETURN_IF_ERROR(Require(exprs.size() == values.output.size(), "a row of VALUES has its columns"));
    for (size_t i = 0; i < exprs.size(); ++i) RETURN_IF_ERROR(Value(exprs[i], nothing_, values.output[i].type.oid));
  }
  return OkStatus();
}

Status Verifier::HashJoin(const PhysicalHashJoin& join) {
  const Row left = RowOf(*join.inputs[0]);
  const Row right = RowOf(*join.inputs[1]);
  RETURN_IF_ERROR(
      Require(join.left_keys.size() == join.right_keys.size() && join.left_keys.size() == join.equals.size(),
              "keys of a hash join come in pairs"));
  for (size_t i = 0; i < join.equals.size(); ++i) {
    RETURN_IF_ERROR(Expression(join.left_keys[i], left));
    RETURN_IF_ERROR(Expression(join.right_keys[i], right));
    RETURN_IF_ERROR(Equality(join.equals[i], join.left_keys[i]->type.oid, join.right_keys[i]->type.oid));
  }
  RETURN_IF_ERROR(JoinColumns(join, *join.inputs[0], join.join, right));
  RETURN_IF_ERROR(Require(!join.merges || join.equals.size() == 1, "a merge join has one key"));
  if (join.lookup) {
    RETURN_IF_ERROR(LookupJoin(*join.lookup, *join.inputs[0]));
    RETURN_IF_ERROR(Columns(join, RowOf(*join.lookup), "the first rows of a hash join have the columns of the others"));
  }
  return Optional(join.residual, Joined(left, right), oid::kBool);
}

Status Verifier::LookupJoin(const PhysicalLookupJoin& join, const PhysicalNode& left) {
  RETURN_IF_ERROR(Ordinals(join.table.get(), join.ordinals));
  const Row row = RowOf(left);
  RETURN_IF_ERROR(Require(!join.keys.empty(), "a look-up join has a key"));
  RETURN_IF_ERROR(IndexOf(*join.table, join.index, join.index_only, join.ordinals));
  const Table::Index& index = join.table->indexes[join.index];
  RETURN_IF_ERROR(join.full_key ? FullKey(index, join.keys, row) : KeyValues(index, 0, join.keys, row));
  Row right;
  for (const uint32_t ordinal : join.ordinals) right.push_back(join.table->columns()[ordinal].type);
  RETURN_IF_ERROR(JoinColumns(join, left, join.join, right));
  return Optional(join.residual, Joined(row, right), oid::kBool);
}

Status Verifier::NestedLoop(const PhysicalNestedLoopJoin& join) {
  RETURN_IF_ERROR(Require(join.inputs.size() == 2, "a join has two inputs"));
  RETURN_IF_ERROR(Node(*join.inputs[0]));
  const Row left = RowOf(*join.inputs[0]);
  RETURN_IF_ERROR(Bind(join.variables, left));
  RETURN_IF_ERROR(Node(*join.inputs[1]));
  Unbind(join.variables);
  RETURN_IF_ERROR(JoinColumns(join, *join.inputs[0], join.join, RowOf(*join.inputs[1])));
  return Optional(join.condition, Joined(left, RowOf(*join.inputs[1])), oid::kBool);
}

Status Verifier::LockRows(const PhysicalLockRows& lock, const Row& row) {
  RETURN_IF_ERROR(Require(lock.kept.size() == lock.output.size(), "row locks pass columns on"));
  for (const uint32_t slot : lock.kept) RETURN_IF_ERROR(Require(slot < row.size(), "no slot", slot));
  Row seen;  // the newest versions' columns, then the row as it came
  for (const PhysicalLockRows::Target& target : lock.targets) {
    RETURN_IF_ERROR(Ordinals(target.table.get(), target.ordinals));
    RETURN_IF_ERROR(Require(target.key.size() == IdentityOf(*target.table).size(), "a locked row has its key"));
    for (const uint32_t slot : target.key) RETURN_IF_ERROR(Require(slot < row.size(), "no slot", slot));
    for (const uint32_t ordinal : target.ordinals) seen.push_back(target.table->columns()[ordinal].type);
  }
  RETURN_IF_ERROR(Require(lock.again.root && lock.again.root->output.size() == lock.output.size(),
                          "a locked row that has changed is made again"));
  RETURN_IF_ERROR(Bind(lock.again.variables, Joined(seen, row)));
  RETURN_IF_ERROR(Node(*lock.again.root));
  Unbind(lock.again.variables);
  return OkStatus();
}

Status Verifier::Aggregate(const PhysicalAggregate& aggregate) {
  const Row row = RowOf(*aggregate.inputs[0]);
  const size_t columns = aggregate.groups.size() + aggregate.aggregates.size() + !aggregate.grouping_sets.empty();
  RETURN_IF_ERROR(Require(aggregate.output.size() == columns, "an aggregation gives its groups and aggregates"));
  RETURN_IF_ERROR(SortKeys(aggregate.presorted, row));
  for (const auto& set : aggregate.grouping_sets)
    for (const uint32_t group : set) RETURN_IF_ERROR(Require(group < aggregate.groups.size(), "no group", group));
  for (size_t i = 0; i < aggregate.groups.size(); ++i)
    RETURN_IF_ERROR(Value(aggregate.groups[i], row, aggregate.output[i].type.oid));
  for (const PhysicalAggregateCall& call : aggregate.aggregates) {
    for (const ExprPtr& arg : call.args) RETURN_IF_ERROR(Expression(arg, row));
    RETURN_IF_ERROR(Optional(call.filter, row, oid::kBool));
    RETURN_IF_ERROR(SortKeys(call.order_by, row));
    const bool ordered_set = call.function && OrderedSetOf(*call.function);
    std::vector<ExprPtr> args = call.args;
    for (const SortKey& key : call.order_by) {
      if (ordered_set) args.push_back(key.expr);
    }
    RETURN_IF_ERROR(Call(call.function, args));
    RETURN_IF_ERROR(Require(ordered_set || call.function->aggregate, "no aggregate: function", call.function->name));
  }
  return OkStatus();
}

Status Verifier::WindowArguments(const WindowCall& call, const Row& row) {
  for (const ExprPtr& arg : call.args) RETURN_IF_ERROR(Expression(arg, row));
  size_t least = 0;
  switch (call.kind) {
    case WindowFunction::kAggregate:
      RETURN_IF_ERROR(Call(call.function, call.args));
      RETURN_IF_ERROR(Require(call.function->aggregate, "no aggregate: function", call.function->name));
      return OkStatus();
    case WindowFunction::kNthValue: least = 2; break;
    case WindowFunction::kNtile:
    case WindowFunction::kLag:
    case WindowFunction::kLead:
    case WindowFunction::kFirstValue:
    case WindowFunction::kLastValue: least = 1; break;
    default: break;
  }
  RETURN_IF_ERROR(Require(call.args.size() >= least, "arguments of window function", uint64_t(call.kind)));
  // Offsets and numbers of buckets.
  const size_t number = call.kind == WindowFunction::kNtile ? 0 : 1;
  RETURN_IF_ERROR(
      Require(number >= call.args.size() || Fits(call.args[number]->type.oid, oid::kInt4), "an offset is an integer"));
  return OkStatus();
}

Status Verifier::Window(const PhysicalWindow& window) {
  const Row row = RowOf(*window.inputs[0]);
  RETURN_IF_ERROR(Require(window.output.size() == row.size() + window.calls.size(), "a window adds one column a call"));
  for (const ExprPtr& e : window.partition_by) RETURN_IF_ERROR(Expression(e, row));
  RETURN_IF_ERROR(SortKeys(window.order_by, row));
  RETURN_IF_ERROR(SortKeys(window.presorted, row));
  for (const WindowCall& call : window.calls) {
    RETURN_IF_ERROR(WindowArguments(call, row));
    RETURN_IF_ERROR(Optional(call.filter, row, oid::kBool));
    const WindowFrame& frame = call.frame;
    for (const ExprPtr& offset : {frame.start_offset, frame.end_offset}) {
      if (offset) RETURN_IF_ERROR(Expression(offset, nothing_));
    }
    for (const ExprPtr& value : {frame.range_key, frame.range_start, frame.range_end}) {
      if (value) RETURN_IF_ERROR(Expression(value, row));
    }
  }
  return OkStatus();
}

// The table's columns come first, by ordinal.
Status HasFullRow(const Table* table, const Row& row) {
  RETURN_IF_ERROR(Require(table && row.size() >= table->columns().size(), "a change has the table's columns"));
  for (size_t i = 0; i < table->columns().size(); ++i)
    RETURN_IF_ERROR(RequireType(row[i], table->columns()[i].type, "type of changed column", i));
  return OkStatus();
}

Status Verifier::Insert(const PhysicalInsert& insert) {
  RETURN_IF_ERROR(HasFullRow(insert.table.get(), RowOf(*insert.inputs[0])));
  RETURN_IF_ERROR(Rules(*insert.table, insert.rules));
  RETURN_IF_ERROR(OnConflict(*insert.table, insert.on_conflict));
  return Results(insert, insert.returning, ReturnedRow(*insert.table, insert.on_conflict));
}

Status Verifier::Update(const PhysicalUpdate& update) {
  const Row row = RowOf(*update.inputs[0]);
  RETURN_IF_ERROR(HasFullRow(update.table.get(), row));
  RETURN_IF_ERROR(Assignments(*update.table, update.set, row));
  RETURN_IF_ERROR(Rules(*update.table, update.rules));
  return Results(update, update.returning, row);
}

Status Verifier::Merge(const PhysicalMerge& merge) {
  Row row = RowOf(*merge.inputs[0]);
  RETURN_IF_ERROR(HasFullRow(merge.table.get(), row));
  RETURN_IF_ERROR(Value(merge.on, row, oid::kBool));
  for (const PhysicalRowRules* const rules : {&merge.inserted, &merge.updated, &merge.deleted})
    RETURN_IF_ERROR(Rules(*merge.table, *rules));
  for (const PhysicalMergeAction& action : merge.actions) {
    RETURN_IF_ERROR(Optional(action.condition, row, oid::kBool));
    RETURN_IF_ERROR(Assignments(*merge.table, action.set, row));
  }
  for (const ExprPtr& test : {merge.target_condition, merge.source_presence, merge.target_presence})
    RETURN_IF_ERROR(Optional(test, row, oid::kBool));
  row.push_back({oid::kText});
  return Results(merge, merge.returning, row);
}

}  // namespace

Status VerifyPlan(const PhysicalPlan& plan, NodeSet* row_by_row) { return Verifier(plan, row_by_row).Run(); }

}  // namespace orrery::sql::optimizer
