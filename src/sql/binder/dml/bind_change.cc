// INSERT, UPDATE and DELETE.
#include <algorithm>
#include <set>
#include <utility>

#include "orrery/sql/types/record.h"
#include "sql/binder/ddl/sequence_binder.h"
#include "sql/binder/expr/constant_parts.h"
#include "sql/binder/query/policy_binder.h"
#include "sql/binder/query/select_block.h"

namespace orrery::sql {

Scope StatementBinder::RowScope(const TablePtr& table, const std::string& alias, std::span<const ColumnId> row) {
  Scope scope;
  scope.tables.push_back({alias, table->schema_name, table->name(), table});
  if (!table->key().empty()) {
    const uint32_t ordinal = table->key()[0].ordinal;
    const ColumnDescriptor& first = table->columns()[ordinal];
    scope.tables.back().present = {row[ordinal], first.name, first.full_type()};
  }
  for (size_t i = 0; i < row.size(); ++i) {
    const ColumnDescriptor& column = table->columns()[i];
    if (column.hidden) continue;
    scope.columns.push_back({.table = alias,
                             .name = column.name,
                             .id = row[i],
                             .type = column.full_type(),
                             .table_oid = uint32_t(table->id().value()),
                             .number = uint16_t(column.id),
                             .mention = required_.target()});
  }
  return scope;
}

StatusOr<ExprPtr> StatementBinder::Default(const Table& table, uint32_t ordinal) {
  const ColumnDescriptor& column = table.columns()[ordinal];
  const bool is_computed = column.generated == Generated::kStored;  // from the complete row: RowRules
  if (!column.default_sql && !is_computed && column.type >= kFirstUserOid) return DomainDefault(column);
  if (!column.default_sql || is_computed) return MakeConstant(column.full_type(), Datum());
  ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(*column.default_sql));
  Scope nothing;
  nothing.clause = "DEFAULT expressions";
  ASSIGN_OR_RETURN(const ExprPtr expr, Bind(*parsed, nothing));
  return Assign(column.is_identity() ? Sequences::WithoutAsking(expr) : expr, column, -1);
}

Status StatementBinder::Returning(const std::vector<ParsedTarget>& targets, Scope& scope, std::vector<ExprPtr>& exprs,
                                  std::vector<ResultColumn>& result) {
  if (targets.empty()) return OkStatus();
  const ParsedSelect none;
  Block block(none);
  block.scope = scope;
  block.scope.query = nullptr;
  block.scope.clause = "RETURNING";
  RETURN_IF_ERROR(Targets(block, targets));
  for (const Target& target : block.targets) {
    ASSIGN_OR_RETURN(ExprPtr expr, KnownType(target.expr));
    result.push_back({target.name, expr->type, target.table_oid, target.number});
    PlanModifier(*expr, options_.format, result.back());
    exprs.push_back(std::move(expr));
  }
  return OkStatus();
}

StatusOr<std::vector<uint32_t>> StatementBinder::InsertColumns(std::span<const ParsedInsert::Column> names,
                                                               const Table& table) const {
  std::vector<uint32_t> out;
  if (names.empty() && through_) {  // up to what the view computes
    for (const ColumnDescriptor& column : through_->view()->columns()) {
      const StatusOr<int> ordinal = TargetOrdinal(table, column.name, privilege::kInsert);
      if (!ordinal.ok()) break;
      out.push_back(uint32_t(*ordinal));
    }
    return out;
  }
  if (names.empty()) {
    for (uint32_t i = 0; i < table.columns().size(); ++i)
      if (!table.columns()[i].hidden) out.push_back(i);
    return out;
  }
  for (const ParsedInsert::Column& column : names) {
    ASSIGN_OR_RETURN(const int ordinal, TargetOrdinal(table, column.name, privilege::kInsert));
    if (ordinal < 0)
      return Error("42703", "column \"" + column.name + "\" of relation \"" + TargetName(table) + "\" does not exist",
                   column.position);
    const auto earlier = std::find(out.begin(), out.end(), uint32_t(ordinal));
    const bool are_parts =
        earlier != out.end() && !column.steps.empty() && !names[size_t(earlier - out.begin())].steps.empty();
    if (earlier != out.end() && !are_parts && names[size_t(earlier - out.begin())].name == column.name)
      return Error("42701", "column \"" + column.name + "\" specified more than once", column.position);
    out.push_back(uint32_t(ordinal));
  }
  return out;
}

Status StatementBinder::CheckNotGenerated(const Table& table, std::span<const uint32_t> columns) const {
  for (const uint32_t ordinal : columns) {
    const ColumnDescriptor& column = table.columns()[ordinal];
    if (column.generated != Generated::kStored) continue;
    return Error("428C9", "cannot insert a non-DEFAULT value into column \"" + column.name + "\"")
        .WithDetail("Column \"" + column.name + "\" is a generated column.");
  }
  return OkStatus();
}

// Of VALUES: DEFAULT alone is right for a generated column.
Status StatementBinder::CheckGivenValues(const ParsedInsert& insert, const Table& table,
                                         std::span<const uint32_t> columns) const {
  if (!insert.source) return OkStatus();
  for (const auto& row : insert.source->values) {
    for (size_t i = 0; i < std::min(row.size(), columns.size()); ++i)
      if (row[i]->kind != P::Kind::kDefault) RETURN_IF_ERROR(CheckNotGenerated(table, columns.subspan(i, 1)));
  }
  return OkStatus();
}

// The first `values` target columns are written. Too many values are the caller's to report.
Status StatementBinder::NeedOfInsert(const ParsedInsert& insert, const Table& table, size_t values) {
  const std::vector<ColumnDescriptor>& all = (through_ ? *through_->view() : table).columns();
  const bool has_names = !insert.columns.empty();
  if (values > (has_names ? insert.columns.size() : all.size())) return OkStatus();
  std::vector<const std::string*> name_of(table.columns().size());  // two columns of a view may be one of the table
  for (size_t i = 0; i < values && (has_names || !all[i].hidden); ++i) {
    const std::string& name = has_names ? insert.columns[i].name : all[i].name;
    ASSIGN_OR_RETURN(const int ordinal, TargetOrdinal(table, name, privilege::kInsert));
    const std::string* const earlier = std::exchange(name_of[size_t(ordinal)], &name);
    if (earlier != nullptr && *earlier != name)
      return Error("42601", "multiple assignments to same column \"" + table.columns()[size_t(ordinal)].name + "\"");
    NeedOfTarget(privilege::kInsert, table, name);
  }
  return OkStatus();
}

StatusOr<std::vector<ExprPtr>> StatementBinder::InsertDefaults(const ParsedInsert& insert, const Table& table) {
  std::vector<ExprPtr> row(table.columns().size());
  for (uint32_t i = 0; i < row.size(); ++i) {
    ASSIGN_OR_RETURN(row[i], Default(table, i));
  }
  RETURN_IF_ERROR(AddViewDefaults(insert, table, row));
  return row;
}

// VALUES are bound cell by cell against the column they go to: DEFAULT has a meaning here, and literals take
// the column's type.
StatusOr<RelationPtr> StatementBinder::InsertValues(const ParsedInsert& insert, const Table& table,
                                                    std::span<const uint32_t> columns) {
  auto values = std::make_shared<Relation>();
  values->kind = Relation::Kind::kValues;
  for (const ColumnDescriptor& column : table.columns())
    values->columns.push_back({NewColumn(), column.name, column.full_type()});
  ASSIGN_OR_RETURN(std::vector<ExprPtr> defaults, InsertDefaults(insert, table));
  if (!insert.source) {
    values->rows.push_back(std::move(defaults));
    return values;
  }
  Scope scope;
  scope.clause = "VALUES";
  const auto& rows = insert.source->values;
  RETURN_IF_ERROR(NeedOfInsert(insert, table, rows[0].size()));
  if (rows.size() == 1) scope.allowed |= Scope::kSets;
  for (const auto& parsed_row : rows) {
    if (parsed_row.size() != rows[0].size())
      return Error("42601", "VALUES lists must all be the same length",
                   parsed_row.empty() ? -1 : parsed_row[0]->position);
    if (parsed_row.size() > columns.size()) {
      const P& extra = *parsed_row[columns.size()];
      int position = extra.position;
      if (extra.kind != P::Kind::kDefault) {
        ASSIGN_OR_RETURN(const ExprPtr bound, Bind(extra, scope));
        position = bound->position;
      }
      return Error("42601", "INSERT has more expressions than target columns", position);
    }
    if (parsed_row.size() < columns.size() && !insert.columns.empty())
      return Error("42601", "INSERT has more target columns than expressions",
                   insert.columns[parsed_row.size()].position);
    std::vector<ExprPtr>& row = values->rows.emplace_back(defaults);
    for (size_t i = 0; i < parsed_row.size(); ++i) {
      if (i < insert.columns.size() && !insert.columns[i].steps.empty()) {  // the rest is NULL, not the default
        const auto before = columns.begin() + ptrdiff_t(i);
        ExprPtr& cell = row[columns[i]];
        if (std::find(columns.begin(), before, columns[i]) == before) cell = nullptr;
        ASSIGN_OR_RETURN(cell, AssignPart(cell,
                                          {table.columns()[columns[i]], insert.columns[i].steps, *parsed_row[i],
                                           insert.columns[i].position},
                                          scope));
        continue;
      }
      if (parsed_row[i]->kind == P::Kind::kDefault) continue;
      const ColumnDescriptor& column = table.columns()[columns[i]];
      ASSIGN_OR_RETURN(const ExprPtr expr, BindAs(*parsed_row[i], scope, column.full_type(), CastContext::kAssignment));
      ASSIGN_OR_RETURN(const bool is_stored, Sequences(*this).TakesValue(insert.overriding, column));
      if (!is_stored) continue;
      ASSIGN_OR_RETURN(row[columns[i]], Assign(expr, table.columns()[columns[i]], parsed_row[i]->position));
    }
  }
  return sets_ > 0 && rows.size() == 1 ? ExpandRow(std::move(values)) : values;
}

RelationPtr StatementBinder::FullRow(const Table& table, RelationPtr input, std::vector<ExprPtr> exprs) {
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  for (const ColumnDescriptor& column : table.columns())
    project->columns.push_back({NewColumn(), column.name, column.full_type()});
  project->exprs = std::move(exprs);
  project->inputs = {std::move(input)};
  return project;
}

StatusOr<RelationPtr> StatementBinder::InsertSelect(const ParsedInsert& insert, const Table& table,
                                                    std::span<const uint32_t> columns) {
  for (const ParsedInsert::Column& column : insert.columns)
    if (!column.steps.empty()) return At(UnsupportedError("INSERT … SELECT into a part of a column"), column.position);
  ASSIGN_OR_RETURN(Output output, Select(*insert.source, nullptr, Unknowns::kKeep));
  RETURN_IF_ERROR(NeedOfInsert(insert, table, output.result.size()));
  if (output.result.size() > columns.size())
    return Error("42601", "INSERT has more expressions than target columns", output.PositionOf(columns.size()));
  if (output.result.size() < columns.size() && !insert.columns.empty())
    return Error("42601", "INSERT has more target columns than expressions",
                 insert.columns[output.result.size()].position);
  RETURN_IF_ERROR(CheckNotGenerated(table, columns.first(output.result.size())));
  // Literals of open type take the column's type where they stand.
  std::vector<Type> types;
  for (size_t i = 0; i < output.result.size(); ++i)
    types.push_back(output.result[i].type.oid == oid::kUnknown ? Type{table.columns()[columns[i]].type}
                                                               : output.result[i].type);
  RETURN_IF_ERROR(CoerceOutput(output, types, CastContext::kAssignment, "INSERT"));
  ASSIGN_OR_RETURN(std::vector<ExprPtr> exprs, InsertDefaults(insert, table));
  for (size_t i = 0; i < output.result.size(); ++i) {
    const RelationColumn& column = output.root->columns[i];
    ASSIGN_OR_RETURN(const bool is_stored, Sequences(*this).TakesValue(insert.overriding, table.columns()[columns[i]]));
    if (!is_stored) continue;
    const ExprPtr value = BeginningAt(MakeColumn(column.id, column.type, column.name), output.PositionOf(i));
    ASSIGN_OR_RETURN(exprs[columns[i]], Assign(value, table.columns()[columns[i]], -1));
  }
  return FullRow(table, std::move(output.root), std::move(exprs));
}

StatusOr<BoundNode> StatementBinder::Insert(const ParsedInsert& insert) {
  // WITH in front of INSERT: its names are used by the source query.
  CteFrames frames;
  RETURN_IF_ERROR(EnterWith(insert.ctes, nullptr, frames));
  ASSIGN_OR_RETURN(const TablePtr table, FindTarget(insert.table, privilege::kInsert));
  const std::string alias = insert.alias.empty() ? TargetName(*table) : insert.alias;
  ASSIGN_OR_RETURN(const std::vector<uint32_t> columns, InsertColumns(insert.columns, *table));
  RETURN_IF_ERROR(CheckGivenValues(insert, *table, columns));
  BoundInsert out;
  out.table = table;
  const bool values = !insert.source || (!insert.source->values.empty() && insert.source->order_by.empty() &&
                                         !insert.source->limit && !insert.source->offset);
  ASSIGN_OR_RETURN(out.input, values ? InsertValues(insert, *table, columns) : InsertSelect(insert, *table, columns));
  for (size_t i = 0; i < table->columns().size(); ++i) out.new_row.push_back(NewColumn());
  ASSIGN_OR_RETURN(out.rules, RowRules(table, out.new_row, RowChange::kWrite));
  if (insert.on_conflict) {
    ASSIGN_OR_RETURN(out.on_conflict, OnConflict(*insert.on_conflict, out, alias));
  }
  ASSIGN_OR_RETURN(Scope scope, TargetRow(table, alias, out.new_row));
  const bool may_update = out.on_conflict && out.on_conflict->action == ParsedOnConflict::Action::kUpdate;
  const ColumnId writer = NewColumn();
  if (may_update) scope.tables.back().writer = writer;
  reads_writer_ = false;
  RETURN_IF_ERROR(Returning(insert.returning, scope, out.returning, out.result));
  const bool returns_writer = std::exchange(reads_writer_, false);
  RETURN_IF_ERROR(NeedOfViews(may_update ? ViewConditions::kAll : ViewConditions::kOfCheckOptions));
  RETURN_IF_ERROR(ForOwnerOfTarget([&] {
    return Policies(*this).AddChecks(table, out.new_row, PolicyCommand::kInsert, may_update, out.rules.checks);
  }));
  RETURN_IF_ERROR(AddViewChecks(table, out.new_row, CheckKind::kView, out.rules.checks));
  if (may_update) RETURN_IF_ERROR(AddViewChecks(table, out.new_row, CheckKind::kVisible, out.rules.checks));
  if (returns_writer) out.new_row.push_back(writer);
  out.input = LeaveWith(frames, std::move(out.input));
  return BoundNode(std::move(out));
}

ExprPtr StatementBinder::WithRows(const ExprPtr& expr, const AssignedRows& rows) {
  for (size_t i = 0; i < rows.columns.size(); ++i)
    if (expr->kind == Expr::Kind::kColumn && expr->column == rows.columns[i].id) return rows.exprs[i];
  return MapChildren(expr, [&](const ExprPtr& child) { return WithRows(child, rows); });
}

StatusOr<BoundOnConflict> StatementBinder::OnConflict(const ParsedOnConflict& conflict, const BoundInsert& insert,
                                                      const std::string& alias) {
  BoundOnConflict out;
  out.action = conflict.action;
  const bool update = conflict.action == ParsedOnConflict::Action::kUpdate;
  if (update && !conflict.has_target)
    return Error("42601", "ON CONFLICT DO UPDATE requires inference specification or constraint name",
                 conflict.position)
        .WithHint("For example, ON CONFLICT (column_name).");
  const TablePtr& table = insert.table;
  ASSIGN_OR_RETURN(out.arbiters, Arbiters(conflict, insert, alias));
  for (size_t i = 0; i < table->columns().size(); ++i) out.existing.push_back(NewColumn());
  for (size_t i = 0; i < table->columns().size(); ++i) out.excluded.push_back(NewColumn());
  if (!update) return out;
  ASSIGN_OR_RETURN(Scope scope, TargetRow(table, alias, out.existing));
  ASSIGN_OR_RETURN(Scope excluded, TargetRow(table, "excluded", out.excluded));
  scope.tables.push_back(excluded.tables[0]);
  scope.tables.back().table = nullptr;  // it is nowhere yet: no system columns
  // A bare name means the existing row: PostgreSQL finds `excluded` columns only by their full name.
  for (ScopeColumn& column : excluded.columns) {
    column.merged = true;
    scope.columns.push_back(column);
  }
  AssignedRows rows;
  ASSIGN_OR_RETURN(out.set, Assignments(conflict.set, *table, scope, rows));
  // There is no relation to compute a row in: each column asks the subquery for itself.
  for (const ExprPtr& row : rows.exprs)
    if (HasSideEffects(*row->query))
      return Error("0A000", "assignment of a volatile subquery to several columns in ON CONFLICT is not supported",
                   row->position);
  for (BoundAssignment& assignment : out.set) assignment.expr = WithRows(assignment.expr, rows);
  if (conflict.where) {
    scope.clause = "WHERE";
    ASSIGN_OR_RETURN(const ExprPtr where, Bind(*conflict.where, scope));
    ASSIGN_OR_RETURN(out.where, CoerceBool(where, "WHERE"));
  }
  return out;
}

// The subquery of (a, b) = (SELECT …) as a value: one row. `fields`: their types.
StatusOr<ExprPtr> StatementBinder::AssignedRow(const ParsedAssignment& first, const Scope& scope,
                                               std::vector<Type>& fields) {
  ASSIGN_OR_RETURN(Output output, Select(*first.expr->subquery, &scope, Unknowns::kToText));
  if (output.result.size() != first.fields)
    return Error("42601", "number of columns does not match number of values", first.expr->position);
  for (const RelationColumn& column : output.root->columns) fields.push_back(column.type);
  return RowOfSubquery(output, first.expr->position);
}

// For their errors alone, which come before those about the columns they are for.
Status StatementBinder::BindAll(std::span<const ParsedAssignment> set, const Scope& scope) {
  for (const ParsedAssignment& assignment : set) {
    const bool is_value = assignment.expr && assignment.fields == 0 && assignment.expr->kind != P::Kind::kDefault;
    if (is_value) RETURN_IF_ERROR(Bind(*assignment.expr, scope).status());
  }
  return OkStatus();
}

namespace {
ExprPtr FieldOf(const RelationColumn& row, size_t number, const std::vector<Type>& types) {
  auto field = std::make_shared<Expr>();
  field->kind = Expr::Kind::kFunction;
  field->type = types[number];
  field->function = &RecordField();
  field->args = {MakeColumn(row.id, row.type, "row"), MakeConstant({oid::kInt4}, Datum::Int(int64_t(number)))};
  return field;
}
}  // namespace

namespace {

Status GeneratedIsAssigned(const ColumnDescriptor& column) {
  return Status(Code::kInvalidArgument, "428C9", "column \"" + column.name + "\" can only be updated to DEFAULT")
      .WithDetail("Column \"" + column.name + "\" is a generated column.");
}

}  // namespace

StatusOr<std::vector<BoundAssignment>> StatementBinder::Assignments(const std::vector<ParsedAssignment>& set,
                                                                    const Table& table, const Scope& scope,
                                                                    AssignedRows& rows) {
  for (const ParsedAssignment& assignment : set) {
    ASSIGN_OR_RETURN(const int ordinal, TargetOrdinal(table, assignment.column, privilege::kUpdate));
    const bool is_default = assignment.expr && assignment.expr->kind == P::Kind::kDefault;
    if (ordinal < 0 || is_default || table.columns()[size_t(ordinal)].generated != Generated::kStored) continue;
    return GeneratedIsAssigned(table.columns()[size_t(ordinal)]);
  }
  std::vector<BoundAssignment> out;
  Scope inner = scope;
  inner.query = nullptr;
  inner.clause = "UPDATE";
  std::vector<Type> fields;  // of the last row
  std::vector<int> positions;
  std::set<uint32_t> whole;  // columns that have got a value of their own
  for (const ParsedAssignment& assignment : set) {
    ASSIGN_OR_RETURN(const int ordinal, TargetOrdinal(table, assignment.column, privilege::kUpdate));
    if (ordinal < 0) {
      RETURN_IF_ERROR(BindAll(std::span(&assignment, &set.back() + 1), inner));
      return Error("42703",
                   "column \"" + assignment.column + "\" of relation \"" + TargetName(table) + "\" does not exist",
                   assignment.position);
    }
    const auto earlier = std::find_if(out.begin(), out.end(),
                                      [&](const BoundAssignment& other) { return other.ordinal == uint32_t(ordinal); });
    if (earlier != out.end() && (assignment.steps.empty() || whole.contains(uint32_t(ordinal))))
      return Error("42601", "multiple assignments to same column \"" + table.columns()[size_t(ordinal)].name + "\"");
    BoundAssignment& bound = earlier != out.end() ? *earlier : out.emplace_back();
    bound.ordinal = uint32_t(ordinal);
    NeedOfTarget(privilege::kUpdate, table, assignment.column);
    if (!assignment.steps.empty()) {  // of the value so far
      if (assignment.fields > 0)
        return At(UnsupportedError("assignment of a subquery to parts of columns"), assignment.position);
      // The target's columns come first in the scope.
      const ScopeColumn& old = *std::ranges::find(scope.columns, assignment.column, &ScopeColumn::name);
      if (!bound.expr) bound.expr = MakeColumn(old.id, old.type, old.name);
      ASSIGN_OR_RETURN(
          bound.expr,
          AssignPart(bound.expr,
                     {table.columns()[bound.ordinal], assignment.steps, *assignment.expr, assignment.position}, inner));
      continue;
    }
    whole.insert(bound.ordinal);
    if (!assignment.expr || assignment.expr->kind != P::Kind::kDefault)
      RETURN_IF_ERROR(Sequences(*this).CheckAssigned(table.columns()[bound.ordinal]));
    if (assignment.fields > 0) {
      if (assignment.field == 0) {
        fields.clear();
        ASSIGN_OR_RETURN(ExprPtr row, AssignedRow(assignment, inner, fields));
        rows.columns.push_back({NewColumn(), "row", row->type});
        rows.exprs.push_back(std::move(row));
        positions.assign(fields.size(), -1);
        const std::vector<ParsedTarget>& targets = assignment.expr->subquery->targets;
        for (size_t i = 0; i < targets.size() && targets.size() == fields.size(); ++i)
          positions[i] = targets[i].expr->position;
      }
      ASSIGN_OR_RETURN(bound.expr, Assign(FieldOf(rows.columns.back(), assignment.field, fields),
                                          table.columns()[bound.ordinal], positions[assignment.field]));
      continue;
    }
    if (assignment.expr->kind == P::Kind::kDefault) {
      ASSIGN_OR_RETURN(bound.expr, DefaultOfUpdate(table, bound.ordinal, assignment.column));
      continue;
    }
    const Type target = table.columns()[bound.ordinal].full_type();
    ASSIGN_OR_RETURN(const ExprPtr expr, BindAs(*assignment.expr, inner, target, CastContext::kAssignment));
    ASSIGN_OR_RETURN(bound.expr, Assign(expr, table.columns()[bound.ordinal], assignment.expr->position));
  }
  return out;
}

namespace {
// target × FROM, filtered.
RelationPtr Joined(RelationPtr scan, RelationPtr others) {
  auto join = std::make_shared<Relation>();
  join->kind = Relation::Kind::kJoin;
  join->columns = scan->columns;
  join->columns.insert(join->columns.end(), others->columns.begin(), others->columns.end());
  join->inputs = {std::move(scan), std::move(others)};
  return join;
}
RelationPtr Filtered(RelationPtr input, ExprPtr condition) {
  auto filter = std::make_shared<Relation>();
  filter->kind = Relation::Kind::kFilter;
  filter->columns = input->columns;
  filter->condition = std::move(condition);
  filter->inputs = {std::move(input)};
  return filter;
}
// The input's columns, then those of `exprs`.
RelationPtr WithColumns(RelationPtr input, std::vector<RelationColumn> columns, std::vector<ExprPtr> exprs) {
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = input->columns;
  for (const RelationColumn& column : input->columns)
    project->exprs.push_back(MakeColumn(column.id, column.type, column.name));
  project->columns.insert(project->columns.end(), columns.begin(), columns.end());
  project->exprs.insert(project->exprs.end(), exprs.begin(), exprs.end());
  project->inputs = {std::move(input)};
  return project;
}
std::vector<ColumnId> IdsOf(const Relation& relation) {
  std::vector<ColumnId> out;
  for (const RelationColumn& column : relation.columns) out.push_back(column.id);
  return out;
}
}  // namespace

StatusOr<BoundNode> StatementBinder::Update(const ParsedUpdate& update) {
  CteFrames frames;
  RETURN_IF_ERROR(EnterWith(update.ctes, nullptr, frames));
  ASSIGN_OR_RETURN(const TablePtr table, FindTarget(update.table, privilege::kUpdate));
  const std::string alias = update.alias.empty() ? TargetName(*table) : update.alias;
  BoundUpdate out;
  out.table = table;
  Scope scope;
  RETURN_IF_ERROR(AddTable(scope, {alias, table->schema_name, table->name(), table}));
  ASSIGN_OR_RETURN(const RelationPtr scan, ScanOf(table, alias, required_.target(), scope));
  scan->lock = {RowLock::kNoKeyUpdate, RowWait::kBlock};
  out.old_row = IdsOf(*scan);
  const Policies policies(*this);
  ASSIGN_OR_RETURN(const RelationPtr target, ForOwnerOfTarget([&] { return policies.Target(scan); }));
  ASSIGN_OR_RETURN(RelationPtr input, ShownThroughView(table, out.old_row, target));
  if (through_) {
    ASSIGN_OR_RETURN(scope, TargetRow(table, alias, out.old_row));
  }
  const size_t own_columns = scope.columns.size();
  if (!update.from.empty()) {
    // FROM items do not see the target.
    Scope others;
    others.tables = scope.tables;
    ASSIGN_OR_RETURN(RelationPtr relation, From(update.from, others));
    scope.tables = others.tables;
    scope.columns.insert(scope.columns.end(), others.columns.begin(), others.columns.end());
    input = Joined(std::move(input), std::move(relation));
  }
  if (update.where) {
    scope.clause = "WHERE";
    ASSIGN_OR_RETURN(ExprPtr condition, ConditionOfChange(*update.where, scope, *table, out.old_row));
    input = Filtered(std::move(input), std::move(condition));
  }
  AssignedRows rows;
  ASSIGN_OR_RETURN(out.set, Assignments(update.set, *table, scope, rows));
  if (!rows.exprs.empty()) input = WithColumns(std::move(input), std::move(rows.columns), std::move(rows.exprs));
  for (const BoundAssignment& a : out.set) {
    if (table->MayBeReferenced(a.ordinal)) scan->lock.strength = RowLock::kUpdate;
  }
  out.input = std::move(input);
  for (size_t i = 0; i < table->columns().size(); ++i) out.new_row.push_back(NewColumn());
  ASSIGN_OR_RETURN(out.rules, RowRules(table, out.new_row, RowChange::kWrite));
  for (const BoundAssignment& computed : out.rules.generated) {
    if (table->MayBeReferenced(computed.ordinal)) scan->lock.strength = RowLock::kUpdate;
  }
  ASSIGN_OR_RETURN(Scope after, TargetRow(table, alias, out.new_row));
  after.tables = scope.tables;
  after.columns.insert(after.columns.end(), scope.columns.begin() + ptrdiff_t(own_columns), scope.columns.end());
  RETURN_IF_ERROR(Returning(update.returning, after, out.returning, out.result));
  RETURN_IF_ERROR(NeedOfViews(ViewConditions::kAll));
  RETURN_IF_ERROR(ForOwnerOfTarget([&]() -> Status {
    RETURN_IF_ERROR(policies.Guard(*target, table, out.old_row, Policies::Use::kUpdate));
    return policies.AddChecks(table, out.new_row, PolicyCommand::kUpdate, false, out.rules.checks);
  }));
  RETURN_IF_ERROR(AddViewChecks(table, out.new_row, CheckKind::kView, out.rules.checks));
  out.input = LeaveWith(frames, std::move(out.input));
  return BoundNode(std::move(out));
}

StatusOr<BoundNode> StatementBinder::Delete(const ParsedDelete& statement) {
  CteFrames frames;
  RETURN_IF_ERROR(EnterWith(statement.ctes, nullptr, frames));
  ASSIGN_OR_RETURN(const TablePtr table, FindTarget(statement.table, privilege::kDelete));
  const std::string alias = statement.alias.empty() ? TargetName(*table) : statement.alias;
  BoundDelete out;
  out.table = table;
  Scope scope;
  RETURN_IF_ERROR(AddTable(scope, {alias, table->schema_name, table->name(), table}));
  ASSIGN_OR_RETURN(const RelationPtr scan, ScanOf(table, alias, required_.target(), scope));
  scan->lock = {RowLock::kUpdate, RowWait::kBlock};
  out.old_row = IdsOf(*scan);
  const Policies policies(*this);
  ASSIGN_OR_RETURN(const RelationPtr target, ForOwnerOfTarget([&] { return policies.Target(scan); }));
  ASSIGN_OR_RETURN(RelationPtr input, ShownThroughView(table, out.old_row, target));
  if (through_) {
    ASSIGN_OR_RETURN(scope, TargetRow(table, alias, out.old_row));
  }
  if (!statement.from.empty()) {
    Scope others;
    others.tables = scope.tables;
    ASSIGN_OR_RETURN(RelationPtr relation, From(statement.from, others));
    scope.tables = others.tables;
    scope.columns.insert(scope.columns.end(), others.columns.begin(), others.columns.end());
    input = Joined(std::move(input), std::move(relation));
  }
  if (statement.where) {
    scope.clause = "WHERE";
    ASSIGN_OR_RETURN(ExprPtr condition, ConditionOfChange(*statement.where, scope, *table, out.old_row));
    input = Filtered(std::move(input), std::move(condition));
  }
  out.input = std::move(input);
  ASSIGN_OR_RETURN(out.rules, RowRules(table, out.old_row, RowChange::kDelete));
  scope.tables.front().is_deleted = true;
  RETURN_IF_ERROR(Returning(statement.returning, scope, out.returning, out.result));
  RETURN_IF_ERROR(NeedOfViews(ViewConditions::kAll));
  RETURN_IF_ERROR(
      ForOwnerOfTarget([&] { return policies.Guard(*target, table, out.old_row, Policies::Use::kDelete); }));
  out.input = LeaveWith(frames, std::move(out.input));
  return BoundNode(std::move(out));
}

}  // namespace orrery::sql
