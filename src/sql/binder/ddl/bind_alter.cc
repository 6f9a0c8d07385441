// ALTER TABLE, in PostgreSQL's passes.
#include <algorithm>
#include <array>

#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/catalog/generated_sql.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/catalog/table_family.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/key_search.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/routine_caller.h"
#include "orrery/sql/types/stored_types.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/alter_steps.h"
#include "sql/binder/ddl/ddl_binder.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/ddl/index_binder.h"
#include "sql/binder/ddl/sequence_binder.h"
#include "sql/binder/ddl/storage_parameters.h"
#include "sql/binder/ddl/typed_tables.h"
#include "sql/binder/ddl/view_ddl_binder.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {

namespace {

bool KeepsInvertedClass(Oid type, const IndexPart& part) {
  if (part.operator_class != "shape_ops") return TakesInvertedClass(type, InvertedClassNamed(part.operator_class));
  if (part.exclusion_operator.empty()) return IsGeometricOrXml(type) && type != kXmlType;
  return BaseTypeOf(type) == kBoxType || BaseTypeOf(type) == kCircleType;
}

using Kind = ParsedAlterTable::Kind;

std::string TableSql(const Table& table, bool only = false) { return (only ? "ONLY " : "") + SqlOfTable(table); }

Status FieldsOf(const Status& status, const Table& table, const std::string& column, const std::string& constraint) {
  ErrorFields fields;
  fields.schema = table.schema_name;
  fields.table = table.name();
  fields.column = column;
  fields.constraint = constraint;
  return status.WithFields(fields);
}

// Fails if a row has NULL in the column.
BoundDdl::Validation NoNulls(const Table& table, const std::string& column, bool only = false) {
  const int ordinal = table.FindColumn(column);
  const Oid type = ordinal < 0 ? oid::kInvalid : table.columns()[size_t(ordinal)].type;
  const std::string operand = NullTestOperand(QuoteIdentifier(column), type);
  return {"SELECT NULL FROM " + TableSql(table, only) + " WHERE " + operand + " IS NULL LIMIT 1",
          FieldsOf(Status(Code::kFailedPrecondition, "23502",
                          "column \"" + column + "\" of relation \"" + table.name() + "\" contains null values"),
                   table, column, "")};
}

BoundDdl::Validation Holds(const Table& table, const CheckDescriptor& check) {
  const std::string& name = check.name;
  return {
      "SELECT NULL FROM " + TableSql(table, check.no_inherit) + " WHERE NOT (" + check.sql + ") LIMIT 1",
      FieldsOf(Status(Code::kFailedPrecondition, "23514",
                      "check constraint \"" + name + "\" of relation \"" + table.name() + "\" is violated by some row"),
               table, "", name)};
}

// Whether the expression goes with a column that this step drops; a step does so after USING has read it.
bool UsesDroppedColumn(const AlterTableCommand& step, std::string_view sql) {
  return std::ranges::any_of(step.actions, [&](const AlterAction& action) {
    const auto* const drop = std::get_if<DropColumnCommand>(&action);
    return drop != nullptr && UsesColumn(sql, drop->name);
  });
}

// Whether a stored value of one type is one of the other as it is.
bool KeepsValues(Type from, Type to) {
  const auto is_text = [](Oid type) { return type == oid::kText || type == oid::kVarchar; };
  if (from == to) return true;
  if (is_text(from.oid) && is_text(to.oid)) return to.typmod < 0 || (from.typmod >= 0 && from.typmod <= to.typmod);
  if (from.oid != to.oid) return false;
  if (to.typmod < 0) return from.oid != oid::kBpchar;
  return from.oid == oid::kNumeric && from.typmod >= 0 && ScaleOfTypmod(from.typmod) == ScaleOfTypmod(to.typmod) &&
         PrecisionOfTypmod(from.typmod) <= PrecisionOfTypmod(to.typmod);
}

// Only the executor has the session that assigns the ID.
bool TakesTransactionId(const Expr& expr) {
  const std::string_view name = expr.function != nullptr ? std::string_view(expr.function->name) : "";
  if (name.starts_with("txid_current") || name.starts_with("pg_current_xact_id")) return true;
  return std::ranges::any_of(expr.args, [](const ExprPtr& arg) { return arg && TakesTransactionId(*arg); });
}

SetRowSecurityCommand RowSecurityCommandOf(std::string_view words) {
  SetRowSecurityCommand command;
  if (words.ends_with("able")) command.enabled = words == "enable";
  else command.forced = words == "force";
  return command;
}

}  // namespace

// What is bound so far of the present step.
struct DdlBinder::AlterState {
  const Table& table;  // as the steps before have left it
  AlterTableCommand command;
  std::vector<BoundDdl::Validation> validations = {};
  SchemaSteps& steps;
  std::vector<std::string> check_names = {};  // chosen in this step
};

StatusOr<std::optional<BoundDdl>> DdlBinder::NextStep(const ParsedStatement& statement, SchemaSteps& steps) {
  const auto* alter = std::get_if<ParsedAlterTable>(&statement.node);
  if (std::holds_alternative<ViewStatementPtr>(statement.node)) return views_.ViewStep(statement, steps);
  if (!steps.postponed.empty()) return AddPostponed(std::get<ParsedCreateTable>(statement.node), steps);
  if (!alter) {
    if (steps.next++ > 0) return std::optional<BoundDdl>();
    ASSIGN_OR_RETURN(BoundNode node, Node(statement));
    steps.postponed = definitions_.postponed();
    return std::optional(std::get<BoundDdl>(std::move(node)));
  }
  const std::vector<AlterStepItems> plan = PlanAlterSteps(*alter);
  while (size_t(steps.next) < plan.size()) {
    ASSIGN_OR_RETURN(BoundDdl step, AlterStep(*alter, plan[size_t(steps.next++)], steps));
    const auto* const command = std::get_if<AlterTableCommand>(&step.command);
    if (command == nullptr || !command->actions.empty() || !step.validations.empty())
      return std::optional(std::move(step));
    if (steps.next == 1 && alter->if_exists) return std::optional(std::move(step));  // the catalog may have a notice
  }
  return std::optional<BoundDdl>();
}

// All steps at once, against the table as it is.
StatusOr<BoundNode> DdlBinder::AlterTable(const ParsedAlterTable& alter) {
  BoundDdl all;
  SchemaSteps steps;
  const std::vector<AlterStepItems> plan = PlanAlterSteps(alter);
  for (size_t i = 0; i < plan.size(); ++i) {
    ASSIGN_OR_RETURN(BoundDdl step, AlterStep(alter, plan[i], steps));
    if (!std::holds_alternative<AlterTableCommand>(step.command)) return BoundNode(std::move(step));
    auto& command = std::get<AlterTableCommand>(step.command);
    if (i == 0) {
      all = std::move(step);
      continue;
    }
    auto& out = std::get<AlterTableCommand>(all.command);
    std::move(command.actions.begin(), command.actions.end(), std::back_inserter(out.actions));
    out.reads_rows = out.reads_rows || command.reads_rows;
    std::move(step.validations.begin(), step.validations.end(), std::back_inserter(all.validations));
  }
  return BoundNode(std::move(all));
}

StatusOr<BoundDdl> DdlBinder::AlterStep(const ParsedAlterTable& alter, const std::vector<AlterItem>& items,
                                        SchemaSteps& steps) {
  context_.mode().folds = false;
  definitions_.BeginAlterTable();
  AlterTableCommand command{.table = {alter.table.schema, alter.table.name, alter.table.only},
                            .if_exists = alter.if_exists};
  ASSIGN_OR_RETURN(const TableUse use, context_.options().catalog.FindTableForChange(
                                           context_.runtime_context(), alter.table.schema, alter.table.name));
  if (!use.table) {
    if (alter.if_exists) return BoundDdl{std::move(command), {}};  // the catalog gives the notice
    return catalog_.NoTableToChange(alter.table);
  }
  const bool of_view = alter.command == "ALTER VIEW";
  const sql::RelationKind wanted = of_view ? RelationKind::kView : RelationKind::kMaterializedView;
  if (alter.command != "ALTER TABLE" && alter.command != "CLUSTER" && use.table->descriptor.kind != wanted) {
    return context_.Error("42809",
                          "\"" + use.table->name() + "\" is not a " + (of_view ? "view" : "materialized view"));
  }
  RETURN_IF_ERROR(sequences_.CheckAlteration(alter, *use.table));
  if (!items.empty() && !items[0].command->other.name.empty()) return LinkTables(*items[0].command, *use.table);
  AlterState state{.table = *use.table, .command = std::move(command), .steps = steps};
  for (const AlterItem& item : items) {
    RETURN_IF_ERROR(CheckKeepsTableType(*item.command, *use.table));
    if (item.command->kind == Kind::kOfType || item.command->kind == Kind::kNotOfType) {
      ASSIGN_OR_RETURN(const Oid type, BindTableType(context_, *item.command, *use.table));
      state.command.actions.push_back(SetOptionsCommand{.of_type = type});
    } else if (item.column_constraint == nullptr) {
      RETURN_IF_ERROR(AlterAction(*item.command, state));
    } else if (std::ranges::count(steps.present_columns, item.command->column.name) == 0) {
      RETURN_IF_ERROR(AddConstraint(*item.column_constraint, state));
    }
  }
  state.command.reads_rows = !state.validations.empty();
  return BoundDdl{std::move(state.command), std::move(state.validations)};
}

Status DdlBinder::AddColumnAction(const ParsedAlterTable::Command& parsed, AlterState& state) {
  const Table& table = state.table;
  AddColumnCommand command;
  command.if_not_exists = parsed.if_exists;
  if (parsed.if_exists && table.FindColumn(parsed.column.name) >= 0) {
    state.steps.present_columns.push_back(parsed.column.name);
    command.column.name = parsed.column.name;
    state.command.actions.push_back(std::move(command));
    return OkStatus();
  }
  if (table.FindColumn(parsed.column.name) >= 0 && catalog_.ResolveType(parsed.column.type).ok()) {
    return context_.Error("42701",
                          "column \"" + parsed.column.name + "\" of relation \"" + table.name() + "\" already exists");
  }
  ASSIGN_OR_RETURN(command.column, definitions_.ColumnOf(parsed.column, table.name()));
  ColumnDescriptor& column = command.column;
  ASSIGN_OR_RETURN(command.sequence, sequences_.OfColumn(parsed.column, table.name(), column));
  if (parsed.column.generated) {
    RETURN_IF_ERROR(definitions_.Generate(*parsed.column.generated, table.descriptor, column));
    command.computed_sql = *column.default_sql;
  } else if (column.default_sql) {
    Scope nothing;
    ASSIGN_OR_RETURN(const ExprPtr bound, expressions_.Bind(*parsed.column.default_value, nothing));
    ASSIGN_OR_RETURN(const ExprPtr value, coercer_.Assign(bound, column, -1));
    RETURN_IF_ERROR(context_.CheckCalls());
    if (VolatilityOf(*value) == Volatility::kVolatile || TakesTransactionId(*value)) {
      command.computed_sql = *column.default_sql;
    } else {  // now() is the same for all rows
      EvalContext eval{.format = context_.options().format};
      const auto missing = EvaluateConstant(eval, *value);
      const bool breaks_domain = missing.status().sqlstate() == "23502" || missing.status().sqlstate() == "23514";
      if (missing.ok()) command.missing = missing->Owned();
      else if (missing.status().sqlstate() == kNoRoutineCaller) command.computed_sql = *column.default_sql;
      else if (!breaks_domain) return missing.status();
      else state.validations.push_back({"SELECT NULL FROM " + TableSql(table) + " LIMIT 1", missing.status()});
    }
  } else if (column.type >= kFirstUserOid) {
    ASSIGN_OR_RETURN(const ExprPtr value, expressions_.DomainDefault(column));
    EvalContext eval{.format = context_.options().format};
    const auto missing = EvaluateConstant(eval, *value);
    if (missing.ok()) {
      command.missing = missing->Owned();
    } else if (missing.status().sqlstate() == kNoRoutineCaller) {
      ASSIGN_OR_RETURN(command.computed_sql, StatusOr<std::string>(DefinitionBinder::StoredSql(value)));
    } else {  // rows that are there would have it
      state.validations.push_back({"SELECT NULL FROM " + TableSql(table) + " LIMIT 1", missing.status()});
    }
  }
  if (column.not_null && command.missing.is_null() && !command.sequence)
    state.validations.push_back(NoNulls(table, column.name));
  state.command.actions.push_back(std::move(command));
  return OkStatus();
}

void DdlBinder::SetNotNull(const ColumnDescriptor& column, AlterState& state) {
  state.command.actions.push_back(
      AlterColumnCommand{.kind = AlterColumnCommand::Kind::kSetNotNull, .name = column.name});
  state.validations.push_back(NoNulls(state.table, column.name));
}

Status DdlBinder::AddConstraint(const ParsedConstraint& constraint, AlterState& state) {
  using ConstraintKind = ParsedConstraint::Kind;
  const Table& table = state.table;
  const bool primary = constraint.kind == ConstraintKind::kPrimaryKey;
  if (!constraint.using_index.empty()) {
    RETURN_IF_ERROR(indexes_.CheckKeyIndex(constraint, table));
    const bool deferrable = constraint.foreign_key.deferrable;
    for (const Table::Index& index : table.indexes) {
      if (!primary || !deferrable || index.descriptor.name != constraint.using_index) continue;
      for (const Table::KeyPart& part : index.parts) SetNotNull(table.columns()[part.ordinal], state);
    }
    state.command.actions.push_back(AddConstraintUsingIndexCommand{
        primary ? IndexConstraint::kPrimaryKey : IndexConstraint::kUnique, constraint.name, constraint.using_index,
        deferrable, constraint.foreign_key.initially_deferred});
    return OkStatus();
  }
  switch (constraint.kind) {
    case ConstraintKind::kPrimaryKey: {
      ASSIGN_OR_RETURN(const std::vector<uint32_t> columns,
                       indexes_.KeyColumns(constraint, table.descriptor, IndexBinder::KeyOf::kTable));
      // An ordinary key makes its own columns NOT NULL, but not those of inheritance children.
      const bool has_heirs =
          !table.descriptor.children.empty() && !table.descriptor.is_partitioned() && !state.command.table.only;
      for (const uint32_t id : columns) {
        const ColumnDescriptor& column = table.columns()[size_t(table.OrdinalOfId(id))];
        if (has_heirs || (!column.not_null && constraint.foreign_key.deferrable)) SetNotNull(column, state);
      }
      if (!constraint.foreign_key.deferrable) {
        ASSIGN_OR_RETURN(const std::vector<std::string> options, ReadIndexParameters(constraint.options));
        ASSIGN_OR_RETURN(const std::vector<uint32_t> included, indexes_.IncludedInKey(constraint, table.descriptor));
        state.command.actions.push_back(
            AddPrimaryKeyCommand{constraint.columns, constraint.name, BucketsOf(options), included});
        return OkStatus();
      }
      [[fallthrough]];
    }
    case ConstraintKind::kUnique: {
      ASSIGN_OR_RETURN(IndexDescriptor index,
                       indexes_.UniqueIndex(constraint, table.descriptor, IndexBinder::KeyOf::kTable));
      state.command.actions.push_back(AddIndexCommand{.index = std::move(index)});
      return OkStatus();
    }
    case ConstraintKind::kForeignKey: {
      ASSIGN_OR_RETURN(AddForeignKeyCommand key, ForeignKeyOf(constraint));
      state.command.actions.push_back(std::move(key));
      return OkStatus();
    }
    case ConstraintKind::kExclusion: {
      ASSIGN_OR_RETURN(IndexDescriptor index, indexes_.ExclusionIndex(constraint, table.descriptor));
      state.command.actions.push_back(AddIndexCommand{.index = std::move(index)});
      return OkStatus();
    }
    case ConstraintKind::kCheck: break;
  }
  ASSIGN_OR_RETURN(const std::string sql,
                   definitions_.Stored(definitions_.CheckSql(*constraint.check, table.descriptor)));
  std::string name = constraint.name;
  if (name.empty()) {
    TableDescriptor named = table.descriptor;
    for (const std::string& taken : state.check_names) named.checks.push_back({taken, ""});
    name = ChooseCheckName(named, sql);
  }
  state.check_names.push_back(name);
  const CheckDescriptor check{
      .name = name, .sql = sql, .not_valid = constraint.not_valid, .no_inherit = constraint.no_inherit};
  state.command.actions.push_back(AddCheckCommand{check});
  if (!constraint.not_valid) state.validations.push_back(Holds(table, check));
  return OkStatus();
}

// What expressions over the column are with its new type, and with those that this step gave to others.
Status DdlBinder::ExpressionsOfType(const AlterState& state, AlterTypeCommand& command) {
  const DefinitionBinder::Unplaced unplaced(definitions_);
  TableDescriptor table = state.table.descriptor;
  const auto change = [&](const AlterTypeCommand& changed) {
    for (ColumnDescriptor& column : table.columns) {
      if (column.name != changed.name) continue;
      column.type = changed.type.oid;
      column.typmod = changed.type.typmod;
    }
    for (const IndexDescriptor& later : changed.indexes)
      for (IndexDescriptor& index : table.indexes)
        if (index.id == later.id) index = later;
    for (const CheckDescriptor& later : changed.checks)
      for (CheckDescriptor& check : table.checks)
        if (check.name == later.name) check = later;
  };
  for (const sql::AlterAction& action : state.command.actions)
    if (const auto* const earlier = std::get_if<AlterTypeCommand>(&action)) change(*earlier);
  change(command);
  const auto column = std::find_if(table.columns.begin(), table.columns.end(),
                                   [&](const ColumnDescriptor& c) { return c.name == command.name; });
  // Entries of another class are others: an index keeps its own as long as that takes the type.
  const auto class_again = [&](const IndexDescriptor& index, Oid type, IndexPart& part) -> Status {
    if (MetricOf(index) && BaseTypeOf(type) == TypeOfVectorClass(part.operator_class)) return OkStatus();
    return KeepsInvertedClass(type, part) ? OkStatus() : indexes_.ClassOfInverted({}, type, part);
  };
  for (IndexDescriptor index : table.indexes) {
    bool changes = false;
    if (!index.predicate_sql.empty() && UsesColumn(index.predicate_sql, command.name)) {
      ASSIGN_OR_RETURN(index.predicate_sql,
                       definitions_.ConditionAgain(index.predicate_sql, table, DefinitionBinder::kIndexPredicate));
      changes = true;
    }
    for (IndexPart& part : index.parts) {
      if (column != table.columns.end() && part.column_id == column->id && IsInvertedPart(part)) {
        RETURN_IF_ERROR(class_again(index, command.type.oid, part));
        changes = true;
      } else if (column != table.columns.end() && part.column_id == column->id && !IsIndexedType(column->type)) {
        return indexes_.IndexPartOf({.column = column->name}, "btree", table).status();
      }
      if (part.column_id != 0 || !UsesColumn(part.expression_sql, command.name)) continue;
      ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(part.expression_sql));
      ASSIGN_OR_RETURN(ExprPtr expr, definitions_.RowExpression(*parsed, table, DefinitionBinder::kIndexExpression));
      ASSIGN_OR_RETURN(expr, coercer_.KnownType(expr));
      RETURN_IF_ERROR(definitions_.CheckImmutable(*expr, DefinitionBinder::kIndexExpression));
      part.type = expr->type.oid;
      part.own_collation = expr->type.collation & ~kExplicitCollation;
      part.expression_sql = DefinitionBinder::StoredSql(expr);
      if (IsInvertedPart(part)) RETURN_IF_ERROR(class_again(index, part.type, part));
      else if (!IsIndexedType(part.type))
        return UnsupportedError("an index on type " + std::string(TypeName(part.type)));
      changes = true;
    }
    for (IndexPart& part : index.parts) {
      if (!part.by_length || HasLengthKey(TypeOfPart(table, part).oid)) continue;
      part.by_length = false;
      changes = true;
    }
    if (changes) command.indexes.push_back(std::move(index));
  }
  for (CheckDescriptor check : table.checks) {
    if (!UsesColumn(check.sql, command.name) || UsesDroppedColumn(state.command, check.sql)) continue;
    ASSIGN_OR_RETURN(check.sql,
                     definitions_.ConditionAgain(check.sql, table, {"check constraints", "check constraint"}));
    command.checks.push_back(std::move(check));
  }
  return OkStatus();
}

Status DdlBinder::AlterType(const ParsedAlterTable::Command& parsed, AlterState& state) {
  const Table& table = state.table;
  const ColumnDescriptor& old = table.columns()[size_t(table.FindColumn(parsed.name))];
  const std::string quoted = "column \"" + old.name + "\"";
  for (const sql::AlterAction& action : state.command.actions) {
    const auto* const earlier = std::get_if<AlterTypeCommand>(&action);
    if (earlier != nullptr && earlier->name == old.name && earlier->type != old.full_type())
      return context_.Error("0A000", "cannot alter type of " + quoted + " twice");
  }
  AlterTypeCommand command{.name = old.name};
  {
    const DefinitionBinder::Unplaced unplaced(definitions_);
    ASSIGN_OR_RETURN(command.type, catalog_.ResolveType(parsed.column.type));
    ASSIGN_OR_RETURN(command.type.collation, definitions_.CollationOfColumn(parsed.column, command.type));
  }
  const Type plain{command.type.oid, -1};
  ExprPtr value;
  if (parsed.expr) {
    if (old.generated == Generated::kStored)
      return context_.Error("42611", "cannot specify USING when altering type of generated column")
          .WithDetail("Column \"" + old.name + "\" is a generated column.");
    ASSIGN_OR_RETURN(value, definitions_.RowExpression(*parsed.expr, table.descriptor,
                                                       {"transform expressions", "transform expression"}));
  } else {
    value = MakeColumn(context_.NewColumn(), old.full_type(), old.name);
  }
  if (value->type.oid != oid::kUnknown && value->type.oid != plain.oid &&
      !CanCast(context_.options().functions, value->type.oid, plain.oid, CastContext::kAssignment)) {
    const std::string what = parsed.expr ? "result of USING clause for " + quoted : quoted;
    return context_.Error("42804", what + " cannot be cast automatically to type " + FormatType(plain))
        .WithHint(parsed.expr ? "You might need to add an explicit cast."
                              : "You might need to specify \"USING " + QuoteIdentifier(old.name) +
                                    "::" + FormatType(command.type) + "\".");
  }
  // Keys in another order are other keys.
  const bool sorts_anew = collations_.Effective(old.collation) != collations_.Effective(command.type.collation);
  if (parsed.expr || sorts_anew || !KeepsValues(old.full_type(), command.type))
    command.using_sql = DefinitionBinder::StoredSql(value);
  command.default_sql = old.default_sql;
  if (old.default_sql && old.generated == Generated::kNever && old.type != plain.oid) {
    ASSIGN_OR_RETURN(const ParsedExprPtr text, ParseExpression(*old.default_sql));
    Scope nothing;
    ASSIGN_OR_RETURN(const ExprPtr bound, expressions_.Bind(*text, nothing));
    if (!CanCast(context_.options().functions, bound->type.oid, plain.oid, CastContext::kAssignment))
      return context_.Error("42804",
                            "default for " + quoted + " cannot be cast automatically to type " + FormatType(plain));
    const Type target = IsConstant(*bound) ? plain : Type{BaseTypeOf(plain.oid)};
    ASSIGN_OR_RETURN(const ExprPtr converted, coercer_.Coerce(bound, target, CastContext::kAssignment));
    if (IsConstant(*bound) || IsUserDefinedCast(*converted))  // else it is assigned with each row, as in DefaultSql
      command.default_sql = DefinitionBinder::StoredSql(converted);
  }
  for (const ColumnDescriptor& other : table.columns()) {
    if (other.generated != Generated::kStored || !UsesColumn(*other.default_sql, old.name)) continue;
    if (UsesDroppedColumn(state.command, QuoteIdentifier(other.name))) continue;
    return context_.Error("0A000", "cannot alter type of a column used by a generated column")
        .WithDetail("Column \"" + old.name + "\" is used by generated column \"" + other.name + "\".");
  }
  RETURN_IF_ERROR(ExpressionsOfType(state, command));
  state.command.actions.push_back(std::move(command));
  return OkStatus();
}

// Each descendant has its own default, indexes and constraints to convert.
Status DdlBinder::AlterTypeOfFamily(const ParsedAlterTable::Command& parsed, AlterState& state) {
  RETURN_IF_ERROR(AlterType(parsed, state));
  if (state.table.descriptor.children.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const TablePtr all,
                   catalog_.WithDescendants(std::make_shared<Table>(state.table), TableLockMode::kAccessShare));
  for (size_t i = 1; i < all->family->members.size(); ++i) {
    AlterState own{.table = *all->family->members[i].table, .steps = state.steps};
    for (const sql::AlterAction& action : std::span(state.command.actions).first(state.command.actions.size() - 1)) {
      const auto* const earlier = std::get_if<AlterTypeCommand>(&action);
      own.command.actions.push_back(earlier != nullptr ? sql::AlterAction(earlier->descendants[i - 1]) : action);
    }
    RETURN_IF_ERROR(AlterType(parsed, own));
    auto& descendants = std::get<AlterTypeCommand>(state.command.actions.back()).descendants;
    descendants.emplace_back(std::get<AlterTypeCommand>(own.command.actions.back())).table = own.table.id();
  }
  return OkStatus();
}

Status DdlBinder::AlterColumn(const ParsedAlterTable::Command& parsed, AlterState& state) {
  using Change = AlterColumnCommand::Kind;
  const Table& table = state.table;
  const int ordinal = table.FindColumn(parsed.name);
  if (ordinal < 0 && parsed.kind == Kind::kAlterType && parsed.expr) {  // what is wrong with USING comes first
    RETURN_IF_ERROR(
        definitions_.RowExpression(*parsed.expr, table.descriptor, {"transform expressions", "transform expression"})
            .status());
  }
  if (ordinal < 0)
    return context_.Error("42703",
                          "column \"" + parsed.name + "\" of relation \"" + table.name() + "\" does not exist");
  if (parsed.kind == Kind::kAlterType) return AlterTypeOfFamily(parsed, state);
  const ColumnDescriptor& column = table.columns()[size_t(ordinal)];
  if (parsed.column.identity || parsed.kind == Kind::kDropIdentity) {
    ASSIGN_OR_RETURN(IdentityCommand command, sequences_.ChangeIdentity(parsed, table, column));
    state.command.actions.push_back(std::move(command));
    return OkStatus();
  }
  RETURN_IF_ERROR(sequences_.CheckColumnChange(parsed, table, column));
  AlterColumnCommand command{.name = parsed.name, .if_exists = parsed.if_exists};
  const bool of_default = parsed.kind == Kind::kSetDefault || parsed.kind == Kind::kDropDefault;
  if (of_default && column.generated == Generated::kStored) {
    const Status error = context_.Error(
        "42601", "column \"" + parsed.name + "\" of relation \"" + table.name() + "\" is a generated column");
    if (parsed.kind == Kind::kSetDefault) return error;
    return error.WithHint("Use ALTER TABLE ... ALTER COLUMN ... DROP EXPRESSION instead.");
  }
  switch (parsed.kind) {
    case Kind::kSetDefault: {
      command.kind = Change::kSetDefault;
      ASSIGN_OR_RETURN(command.default_sql, definitions_.Stored(definitions_.DefaultSql(parsed.expr, column)));
      if (DefinitionBinder::IsNoDefault(command.default_sql, column)) command.kind = Change::kDropDefault;
      break;
    }
    case Kind::kDropDefault: command.kind = Change::kDropDefault; break;
    case Kind::kSetNotNull:
      command.kind = Change::kSetNotNull;
      if (!column.not_null) state.validations.push_back(NoNulls(table, parsed.name, state.command.table.only));
      break;
    case Kind::kDropNotNull: command.kind = Change::kDropNotNull; break;
    case Kind::kSetExpression: {
      if (column.generated != Generated::kStored)
        return context_.Error(
            "55000", "column \"" + parsed.name + "\" of relation \"" + table.name() + "\" is not a generated column");
      ColumnDescriptor changed = column;
      RETURN_IF_ERROR(definitions_.Generate(*parsed.expr, table.descriptor, changed));
      command.kind = Change::kSetExpression;
      command.default_sql = *changed.default_sql;
      break;
    }
    default: command.kind = Change::kDropExpression; break;
  }
  state.command.actions.push_back(std::move(command));
  return OkStatus();
}

Status DdlBinder::TuneColumn(const ParsedAlterTable::Command& parsed, AlterState& state) {
  TuneColumnCommand command{.column = parsed.name};
  if (parsed.column_number != 0) return context_.Error("0A000", "cannot refer to non-index column by number");
  const bool sets_options = parsed.kind == Kind::kSetColumnOptions;
  if ((sets_options || parsed.kind == Kind::kResetColumnOptions) && state.table.FindColumn(parsed.name) < 0)
    return context_.Error("42703",
                          "column \"" + parsed.name + "\" of relation \"" + state.table.name() + "\" does not exist");
  if (parsed.kind == Kind::kSetStatistics) command.statistics = parsed.number;
  if (parsed.kind == Kind::kSetStorage) command.storage = parsed.word;
  if (parsed.kind == Kind::kSetCompression) command.compression = parsed.word;
  if (sets_options) {
    ASSIGN_OR_RETURN(command.options, ReadColumnParameters(parsed.options));
  } else {
    for (const ParsedOption& option : parsed.options) {
      if (option.has_value) return context_.Error("42601", "RESET must not include values for parameters");
      command.options.push_back(option.name);
    }
  }
  state.command.actions.push_back(std::move(command));
  return OkStatus();
}

Status DdlBinder::Validate(const std::string& name, AlterState& state) {
  for (const CheckDescriptor& check : state.table.descriptor.checks) {
    if (check.name != name) continue;
    if (!check.not_valid) return OkStatus();
    state.validations.push_back(Holds(state.table, check));
  }
  state.command.actions.push_back(ValidateConstraintCommand{name});
  return OkStatus();
}

static ReplicaIdentity ReplicaIdentityOf(std::string_view letter) {
  using enum ReplicaIdentity;
  return letter == "f" ? kFull : letter == "n" ? kNothing : letter == "i" ? kIndex : kDefault;
}

Status DdlBinder::AlterAction(const ParsedAlterTable::Command& parsed, AlterState& state) {
  std::vector<sql::AlterAction>& actions = state.command.actions;
  const bool of_column = parsed.kind != Kind::kAddColumn && parsed.kind != Kind::kDropConstraint &&
                         parsed.kind != Kind::kValidateConstraint && parsed.kind != Kind::kAlterConstraint &&
                         parsed.kind != Kind::kOwner && parsed.kind != Kind::kRowSecurity &&
                         parsed.kind != Kind::kClusterOn && parsed.kind != Kind::kReplicaIdentity;
  if (of_column && IsSystemColumn(parsed.name)) {
    const bool drop = parsed.kind == Kind::kDropColumn;
    return context_.Error(
        "0A000", std::string(drop ? "cannot drop" : "cannot alter") + " system column \"" + parsed.name + "\"");
  }
  switch (parsed.kind) {
    case Kind::kAddConstraint: return AddConstraint(parsed.constraint, state);
    case Kind::kDropConstraint:
      actions.push_back(DropConstraintCommand{parsed.name, parsed.if_exists, parsed.cascade});
      return OkStatus();
    case Kind::kValidateConstraint: return Validate(parsed.name, state);
    case Kind::kAlterConstraint: {
      const ParsedForeignKey& key = parsed.constraint.foreign_key;
      actions.push_back(AlterConstraintCommand{parsed.name, key.deferrable, key.initially_deferred});
      return OkStatus();
    }
    case Kind::kAddColumn: return AddColumnAction(parsed, state);
    case Kind::kDropColumn:
      actions.push_back(DropColumnCommand{parsed.name, parsed.if_exists, parsed.cascade});
      return OkStatus();
    case Kind::kSetDefault:
    case Kind::kDropDefault:
    case Kind::kSetNotNull:
    case Kind::kDropNotNull:
    case Kind::kSetExpression:
    case Kind::kDropExpression:
    case Kind::kAddIdentity:
    case Kind::kSetIdentity:
    case Kind::kDropIdentity:
    case Kind::kAlterType: return AlterColumn(parsed, state);
    case Kind::kSetOptions:
    case Kind::kResetOptions: {
      std::vector<std::string> present = state.table.descriptor.options;
      for (const auto& action : actions)
        if (const auto* const set = std::get_if<SetOptionsCommand>(&action); set && !set->unlogged && !set->of_type)
          present = set->options;
      const auto change = parsed.kind == Kind::kSetOptions ? &SetStorageParameters : &ResetStorageParameters;
      ASSIGN_OR_RETURN(std::vector<std::string> options, change(present, parsed.options));
      actions.push_back(SetOptionsCommand{std::move(options)});
      return OkStatus();
    }
    case Kind::kOwner: actions.push_back(SetOwnerCommand{parsed.name}); return OkStatus();
    case Kind::kRowSecurity: actions.push_back(RowSecurityCommandOf(parsed.name)); return OkStatus();
    case Kind::kSetStatistics:
    case Kind::kSetStorage:
    case Kind::kSetCompression:
    case Kind::kSetColumnOptions:
    case Kind::kResetColumnOptions: return TuneColumn(parsed, state);
    case Kind::kClusterOn: actions.push_back(MarkIndexCommand{.index = parsed.name, .identity = {}}); return OkStatus();
    case Kind::kReplicaIdentity:
      actions.push_back(MarkIndexCommand{.index = parsed.name, .identity = ReplicaIdentityOf(parsed.word)});
      return OkStatus();
    case Kind::kSetLogged:
    case Kind::kSetUnlogged:
      actions.push_back(SetOptionsCommand{.unlogged = parsed.kind == Kind::kSetUnlogged});
      return OkStatus();
    default: return InternalError("unknown kind of ALTER TABLE");
  }
}

}  // namespace orrery::sql
