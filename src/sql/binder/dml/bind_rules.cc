// The rules for a table's rows: defaults, identity and generated columns, CHECK constraints and foreign keys.
#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/table_family.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/sequence_source.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/table_binder.h"

namespace orrery::sql {

StatusOr<std::vector<BoundCheck>> RowBinder::Checks(const Table& table, std::span<const ColumnId> row) {
  std::vector<BoundCheck> out;
  for (const CheckDescriptor& check : table.descriptor.checks) {
    ASSIGN_OR_RETURN(const ExprPtr expr, tables_.BindStored(check.sql, table, row, "check constraints"));
    ASSIGN_OR_RETURN(ExprPtr condition, coercer_.CoerceBool(expr, "CHECK"));
    out.push_back({std::move(condition), check.name});
  }
  // PostgreSQL tests them by their names: a row that breaks several is told the first.
  std::sort(out.begin(), out.end(), [](const BoundCheck& a, const BoundCheck& b) { return a.name < b.name; });
  return out;
}

// The tables at the other ends; as many as there are, since a plan is made for versions of them.
Status RowBinder::ForeignKeys(const TablePtr& table, BoundRowRules& out) {
  const auto& own = table->descriptor.foreign_keys;
  for (uint32_t i = 0; i < own.size(); ++i) {
    ASSIGN_OR_RETURN(TablePtr parent, own[i].parent == table->id() ? table : catalog_.UseTable(own[i].parent));
    ForeignKeyUse& use = out.references.emplace_back(ForeignKeyUse{table, std::move(parent), i});
    if (!use.parent->descriptor.is_partitioned()) continue;
    std::shared_ptr<const PartitionMap>& map = partition_maps_[use.parent->id()];
    if (!map) map = std::make_shared<PartitionMap>(use.parent->descriptor);
    use.parent_partitions = map;
  }
  return AddReferencesTo(table, nullptr, out);
}

StatusOr<std::shared_ptr<const ExclusionRule>> RowBinder::Exclusion(const Table& table, const IndexDescriptor& index) {
  std::vector<ExprPtr> tests;
  const auto count = uint32_t(index.parts.size());
  for (uint32_t i = 0; i < count; ++i) {
    const IndexPart& part = index.parts[i];
    if (part.exclusion_operator == "=" && !IsInverted(index)) continue;  // the entries that are searched are equal
    const Type type = TypeOfPart(table.descriptor, part);
    ASSIGN_OR_RETURN(tests.emplace_back(),
                     expressions_.functions().ApplyOperator(part.exclusion_operator, MakeSlot(i, type),
                                                            MakeSlot(count + i, type), -1));
  }
  return std::make_shared<const ExclusionRule>(
      ExclusionRule{MakeAnd(std::move(tests)), context_.options().functions.additions().routines});
}

Status RowBinder::AddAncestors(const TablePtr& table, std::span<const ColumnId> row, BoundRowRules& out) {
  ASSIGN_OR_RETURN(out.partition_key, tables_.PartitionKey(*table, *table, row));
  for (TablePtr below = table; below->descriptor.is_partition;) {
    ASSIGN_OR_RETURN(const TablePtr parent, catalog_.UseTable(below->descriptor.parents[0]));
    const ChildTable* const child = FindChild(parent->descriptor, below->id());
    if (child == nullptr) return {Code::kAborted, "40001", "table \"" + below->name() + "\" was detached concurrently"};
    std::shared_ptr<const PartitionMap>& map = partition_maps_[parent->id()];
    if (!map) map = std::make_shared<PartitionMap>(parent->descriptor);
    ASSIGN_OR_RETURN(std::vector<ExprPtr> key, tables_.PartitionKey(*parent, *table, row));
    out.partition_checks.push_back({map, uint32_t(child - parent->descriptor.children.data()), std::move(key)});
    RETURN_IF_ERROR(AddReferencesTo(parent, table, out));
    below = parent;
  }
  return OkStatus();
}

Status RowBinder::AddReferencesTo(const TablePtr& table, const TablePtr& partition, BoundRowRules& out) {
  for (const ReferenceDescriptor& reference : table->descriptor.referenced_by) {
    ASSIGN_OR_RETURN(const TablePtr child, reference.child == table->id() ? table : catalog_.UseTable(reference.child));
    const auto& keys = child->descriptor.foreign_keys;
    for (uint32_t i = 0; i < keys.size(); ++i)
      if (keys[i].id == reference.foreign_key) out.referenced_by.push_back({child, table, i, partition});
  }
  return OkStatus();
}

StatusOr<BoundRowRules> RowBinder::RowRules(const TablePtr& table, std::span<const ColumnId> row, RowChange change) {
  BoundRowRules out;
  if (table->family) {
    out.family = table->family;
    for (const TableFamily::Member& member : table->family->members) {
      ASSIGN_OR_RETURN(out.members.emplace_back(), RowRules(member.table, member.Own(row), change));
    }
    return out;
  }
  if (table->target) {
    ASSIGN_OR_RETURN(out.target, TargetRow(table, row));
  }
  std::optional<Requirements::Uncalled> uncalled;
  if (change == RowChange::kDelete) uncalled.emplace(context_.required());  // PostgreSQL leaves the entries to VACUUM
  ASSIGN_OR_RETURN(out.indexes, tables_.IndexExpressions(*table, row));
  if (change != RowChange::kMove) RETURN_IF_ERROR(ForeignKeys(table, out));
  if (change != RowChange::kMove) RETURN_IF_ERROR(AddAncestors(table, row, out));
  if (change == RowChange::kDelete) return out;
  for (uint32_t i = 1; i < table->indexes.size() && change != RowChange::kMove; ++i) {
    const Table::Index& index = table->indexes[i];
    // With the primary key in it there are no duplicates.
    const bool has_key = std::all_of(table->key().begin(), table->key().end(),
                                     [&](const Table::KeyPart& part) { return index.PositionOf(part.ordinal) >= 0; });
    if (index.descriptor.is_deferrable() && !has_key) out.unique_keys.push_back({table, table, i});
    if (!index.descriptor.is_exclusion()) continue;
    ASSIGN_OR_RETURN(auto rule, Exclusion(*table, index.descriptor));
    out.unique_keys.push_back({.child = table, .parent = table, .foreign_key = i, .exclusion = std::move(rule)});
  }
  ASSIGN_OR_RETURN(out.checks, Checks(*table, row));
  for (uint32_t i = 0; i < table->columns().size(); ++i) {
    const ColumnDescriptor& column = table->columns()[i];
    if (column.generated != Generated::kStored || !column.default_sql) continue;
    ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(*column.default_sql));
    ASSIGN_OR_RETURN(const ExprPtr expr, expressions_.Bind(*parsed, TableBinder::StoredScope(
                                                                        *table, row, "column generation expressions")));
    BoundAssignment& assignment = out.generated.emplace_back();
    assignment.ordinal = i;
    ASSIGN_OR_RETURN(assignment.expr, coercer_.AssignStored(expr, column));
  }
  return out;
}

namespace {

Status NextOfIdentity(EvalContext& context, std::span<const Datum> args, Datum* out) {
  SequenceSource* const source = context.volatile_source ? context.volatile_source->sequences() : nullptr;
  if (source == nullptr) return UnsupportedError("sequences outside of a session");
  ASSIGN_OR_RETURN(const int64_t value, source->NextOfIdentity(Oid(args[0].as_int())));
  *out = Datum::Int(value);
  return OkStatus();
}

}  // namespace

StatusOr<ExprPtr> RowBinder::Default(const Table& table, uint32_t ordinal) {
  const ColumnDescriptor& column = table.columns()[ordinal];
  const bool is_computed = column.generated == Generated::kStored;  // from the complete row: RowRules
  if (!column.default_sql && !is_computed && column.type >= kFirstUserOid) return expressions_.DomainDefault(column);
  if (!column.default_sql || is_computed) return MakeConstant(column.full_type(), Datum());
  ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(*column.default_sql));
  Scope nothing;
  nothing.clause = "DEFAULT expressions";
  ASSIGN_OR_RETURN(const ExprPtr expr, expressions_.Bind(*parsed, nothing));
  return coercer_.AssignStored(column.is_identity() ? WithoutAsking(expr) : expr, column);
}

RelationPtr RowBinder::FullRow(const Table& table, RelationPtr input, std::vector<ExprPtr> exprs) {
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  for (const ColumnDescriptor& column : table.columns())
    project->columns.push_back({context_.NewColumn(), column.name, column.full_type()});
  project->exprs = std::move(exprs);
  project->inputs = {std::move(input)};
  return project;
}

Status RowBinder::CheckNotGenerated(const Table& table, std::span<const uint32_t> columns) const {
  for (const uint32_t ordinal : columns) {
    const ColumnDescriptor& column = table.columns()[ordinal];
    if (column.generated != Generated::kStored || context_.DefinesRule()) continue;
    return context_.Error("428C9", "cannot insert a non-DEFAULT value into column \"" + column.name + "\"")
        .WithDetail("Column \"" + column.name + "\" is a generated column.");
  }
  return OkStatus();
}

StatusOr<bool> RowBinder::TakesValue(ParsedInsert::Overriding overriding, const ColumnDescriptor& column) const {
  using Overriding = ParsedInsert::Overriding;
  const bool always = column.generated == Generated::kIdentityAlways;
  if (!always && column.generated != Generated::kIdentityByDefault) return true;
  if (overriding == Overriding::kUser) return false;
  if (!always || overriding == Overriding::kSystem || context_.DefinesRule()) return true;
  return context_.Error("428C9", "cannot insert a non-DEFAULT value into column \"" + column.name + "\"")
      .WithDetail("Column \"" + column.name + "\" is an identity column defined as GENERATED ALWAYS.")
      .WithHint("Use OVERRIDING SYSTEM VALUE to override.");
}

Status RowBinder::CheckAssigned(const ColumnDescriptor& column) const {
  if (column.generated != Generated::kIdentityAlways || context_.DefinesRule()) return OkStatus();
  return context_.Error("428C9", "column \"" + column.name + "\" can only be updated to DEFAULT")
      .WithDetail("Column \"" + column.name + "\" is an identity column defined as GENERATED ALWAYS.");
}

ExprPtr RowBinder::WithoutAsking(const ExprPtr& next_value) {
  if (next_value->kind != Expr::Kind::kFunction) return next_value;
  static const sql::Function kFunction = [&] {
    sql::Function function = *next_value->function;
    function.evaluate = &NextOfIdentity;
    return function;
  }();
  auto out = std::make_shared<Expr>(*next_value);
  out->function = &kFunction;
  return out;
}

}  // namespace orrery::sql
