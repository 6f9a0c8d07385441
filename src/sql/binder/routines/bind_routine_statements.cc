#include "sql/binder/routines/bind_routine_statements.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/catalog/table_family.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/system_columns.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/expr/expr_nodes.h"

namespace orrery::sql {

namespace {

BoundNode QueryOfValues(BindContext& context, std::vector<ExprPtr> values) {
  BoundQuery out{std::make_shared<Relation>(), {}};
  out.root->kind = Relation::Kind::kProject;
  const auto row = std::make_shared<Relation>();
  row->rows.emplace_back();
  out.root->inputs = {row};
  for (const ExprPtr& value : values) {
    out.root->columns.push_back({context.NewColumn(), "?column?", value->type});
    out.result.push_back({"?column?", value->type});
  }
  out.root->exprs = std::move(values);
  return {std::move(out)};
}

Status CheckTriggerKind(const BindContext& context, const CreateTrigger& create, const Table& table) {
  const bool is_instead = create.timing == TriggerTiming::kInsteadOf;
  const bool truncates = (create.events & uint32_t(TriggerEvent::kTruncate)) != 0;
  const Status wrong =
      context.Error("42809", "\"" + table.name() + (table.is_view() ? "\" is a view" : "\" is a table"));
  if (table.is_view()) {
    if (!is_instead && create.for_each_row)
      return wrong.WithDetail("Views cannot have row-level BEFORE or AFTER triggers.");
    if (truncates) return wrong.WithDetail("Views cannot have TRUNCATE triggers.");
    if (!create.transitions.empty()) return wrong.WithDetail("Triggers on views cannot have transition tables.");
  } else if (table.descriptor.kind != RelationKind::kTable) {
    return context.Error("42809", "relation \"" + table.name() + "\" cannot have triggers");
  } else if (is_instead) {
    return wrong.WithDetail("Tables cannot have INSTEAD OF triggers.");
  }
  if (truncates && create.for_each_row)
    return context.Error("0A000", "TRUNCATE FOR EACH ROW triggers are not supported");
  if (is_instead && !create.for_each_row) return context.Error("0A000", "INSTEAD OF triggers must be FOR EACH ROW");
  if (is_instead && create.when) return context.Error("0A000", "INSTEAD OF triggers cannot have WHEN conditions");
  if (is_instead && !create.columns.empty())
    return context.Error("0A000", "INSTEAD OF triggers cannot have column lists");
  return OkStatus();
}

Status AddTransition(const BindContext& context, const CreateTrigger::Transition& transition, TriggerDescriptor& out) {
  if (out.timing != TriggerTiming::kAfter)
    return context.Error("42P17", "transition table name can only be specified for an AFTER trigger");
  if (out.IsFor(TriggerEvent::kTruncate))
    return context.Error("0A000", "TRUNCATE triggers with transition tables are not supported");
  if ((out.events & (out.events - 1)) != 0)
    return context.Error("0A000", "transition tables cannot be specified for triggers with more than one event");
  if (!out.columns.empty())
    return context.Error("0A000", "transition tables cannot be specified for triggers with column lists");
  const std::string word = transition.is_new ? "NEW TABLE" : "OLD TABLE";
  if (out.IsFor(transition.is_new ? TriggerEvent::kDelete : TriggerEvent::kInsert))
    return context.Error("42P17", word + " can only be specified for " +
                                      (transition.is_new ? "an INSERT" : "a DELETE") + " or UPDATE trigger");
  if (!std::exchange(transition.is_new ? out.new_table : out.old_table, transition.name).empty())
    return context.Error("42P17", word + " cannot be specified multiple times");
  if (out.new_table == out.old_table)
    return context.Error("42P17", "OLD TABLE name and NEW TABLE name cannot be the same");
  return OkStatus();
}

Status CheckWhenReference(const BindContext& context, const TriggerDescriptor& trigger, const Table& table,
                          const ScopeColumn& column, int position) {
  const auto error = [&](const char* message) { return context.Error("42P17", message, position); };
  if (!trigger.for_each_row) return error("statement trigger's WHEN condition cannot reference column values");
  if (column.table == "old")
    return trigger.IsFor(TriggerEvent::kInsert) ? error("INSERT trigger's WHEN condition cannot reference OLD values")
                                                : OkStatus();
  if (trigger.IsFor(TriggerEvent::kDelete)) return error("DELETE trigger's WHEN condition cannot reference NEW values");
  if (column.number == 0) {
    if (trigger.timing != TriggerTiming::kBefore) return OkStatus();
    return context.Error("0A000", "BEFORE trigger's WHEN condition cannot reference NEW system columns", position);
  }
  const bool is_generated = table.columns()[table.OrdinalOfId(column.number)].generated == Generated::kStored;
  return is_generated && trigger.timing == TriggerTiming::kBefore
             ? error("BEFORE trigger's WHEN condition cannot reference NEW generated columns")
             : OkStatus();
}

StatusOr<std::string> WhenSql(BindContext& context, ExpressionBinder& expressions, const ParsedExpr& when,
                              const TriggerDescriptor& trigger, const Table& table) {
  Scope scope;
  scope.clause = "trigger WHEN conditions";
  for (const char* const row : {"old", "new"}) {
    scope.tables.push_back({row, "", row, nullptr});
    for (const char* const name : {"tableoid", "xmin"})
      scope.system_columns.push_back(
          {.table = row, .name = name, .id = context.NewColumn(), .type = {FindSystemColumn(name)->type}});
    for (const ColumnDescriptor& column : table.columns()) {
      if (!column.hidden)
        scope.columns.push_back({.table = row,
                                 .name = column.name,
                                 .id = context.NewColumn(),
                                 .type = column.full_type(),
                                 .number = uint16_t(column.id)});
    }
  }
  ASSIGN_OR_RETURN(ExprPtr condition, expressions.Bind(when, scope));
  ASSIGN_OR_RETURN(condition, expressions.coercer().CoerceBool(condition, "WHEN"));
  if (HasSubquery(*condition))
    return context.Error("0A000", "cannot use subquery in trigger WHEN condition", when.position);
  scope.columns.insert(scope.columns.end(), scope.system_columns.begin(), scope.system_columns.end());
  Status status;
  const std::function<ExprPtr(const ExprPtr&)> stored = [&](const ExprPtr& e) -> ExprPtr {
    ExprPtr mapped = MapChildren(e, stored);
    if (e->kind == Expr::Kind::kCast && e->cast->method == CastPath::Method::kRow) return mapped->args[0];
    if (e->kind != Expr::Kind::kColumn && !e->name.ends_with(".*")) return mapped;
    const auto text = New(Expr::Kind::kFunction, e->type, e->position);
    text->function = &UniqueRowIdFunction();  // never called: only the name is written
    text->name = e->name;
    if (e->kind != Expr::Kind::kColumn) return text;
    const ScopeColumn& column = *std::ranges::find(scope.columns, e->column, &ScopeColumn::id);
    if (status.ok()) status = CheckWhenReference(context, trigger, table, column, e->position);
    text->name = column.table + "." + (column.number == 0 ? column.name : "\"#" + std::to_string(column.number) + "\"");
    return text;
  };
  condition = stored(condition);
  RETURN_IF_ERROR(status);
  return DefinitionBinder::StoredSql(condition);
}

}  // namespace

StatusOr<TriggerDescriptor> BindTrigger(BindContext& context, ExpressionBinder& expressions,
                                        const CreateTrigger& create) {
  ASSIGN_OR_RETURN(const TableUse use, context.options().catalog.FindTable(context.runtime_context(),
                                                                           create.table.schema, create.table.name));
  if (!use.table) return expressions.catalog().NoTableToChange(create.table);
  const Table& table = *use.table;
  RETURN_IF_ERROR(CheckTriggerKind(context, create, table));
  TriggerDescriptor out{.name = create.name,
                        .timing = create.timing,
                        .events = create.events,
                        .for_each_row = create.for_each_row,
                        .arguments = create.arguments,
                        .is_constraint = create.is_constraint,
                        .deferrable = create.deferrable,
                        .initially_deferred = create.initially_deferred};
  for (const std::string& name : create.columns) {
    const int ordinal = table.FindColumn(name);
    if (ordinal < 0)
      return context.Error("42703", "column \"" + name + "\" of relation \"" + table.name() + "\" does not exist");
    if (std::ranges::count(create.columns, name) > 1)
      return context.Error("42701", "column \"" + name + "\" specified more than once");
    out.columns.push_back(table.columns()[ordinal].id);
  }
  for (const CreateTrigger::Transition& transition : create.transitions)
    RETURN_IF_ERROR(AddTransition(context, transition, out));
  if (create.when) {
    ASSIGN_OR_RETURN(out.when_sql, WhenSql(context, expressions, *create.when, out, table));
  }
  for (const Oid builtin : kBuiltinTriggers) {
    out.function = builtin;
    if (create.function.back() == BuiltinTriggerName(builtin)) return out;
  }
  ASSIGN_OR_RETURN(const RoutinePtr function, FindNamedRoutine(context, {RoutineKind::kFunction, create.function,
                                                                         std::vector<ParsedRoutineType>()}));
  if (function->result != oid::kTrigger)
    return context.Error("42P17", "function " + function->name + " must return type trigger");
  out.function = function->id;
  return out;
}

StatusOr<BoundNode> BindProcedureCall(BindContext& context, ExpressionBinder& expressions, const CallProcedure& call) {
  Scope scope;
  scope.clause = "CALL arguments";
  RETURN_IF_ERROR(expressions.functions().NoAggregateSyntax(*call.call));
  ASSIGN_OR_RETURN(ExpressionBinder::BoundCall bound,
                   expressions.ResolveCall(*call.call, scope, RoutineKind::kProcedure));
  for (const ExprPtr& arg : bound.args)
    if (HasSubquery(*arg)) return context.Error("0A000", "cannot use subquery in CALL argument", arg->position);
  context.NoteCall(bound.call->scalar);
  if (context.options().routine_uses != nullptr) context.options().routine_uses->procedure = bound.call;
  return QueryOfValues(context, std::move(bound.args));
}

StatusOr<BoundNode> BindPartAssignment(BindContext& context, ExpressionBinder& expressions,
                                       const ParsedUpdate& update) {
  const std::span<const std::string> name = context.variables()->assigned();
  ASSIGN_OR_RETURN(const ExprPtr old, expressions.Variable(name, -1));
  if (!old) return context.Error("42601", "\"" + name[0] + "." + name.back() + "\" is not a known variable");
  if (update.set.size() != 1 || !update.from.empty() || update.where || !update.returning.empty())
    return UnsupportedError("an assignment to a part of a variable from anything but one expression");
  const ColumnDescriptor variable{.name = name.back(), .type = old->type.oid, .typmod = old->type.typmod};
  ASSIGN_OR_RETURN(ExprPtr value,
                   expressions.AssignPart(old, {variable, update.set[0].steps, *update.set[0].expr, -1}, Scope()));
  return QueryOfValues(context, {std::move(value)});
}

namespace {

// A trigger's function and condition are compiled apart from the statement, but their stable routines must not see its
// changes either. A cast in the condition may call one through the check of a domain.
bool MayCallStable(const TriggerDescriptor& trigger, const RoutineSet* routines) {
  const RoutinePtr function = routines != nullptr ? routines->Find(trigger.function) : nullptr;
  return (function && function->volatility != Volatility::kVolatile) || !RoutinesNamedBy(trigger.when_sql).empty() ||
         !TypesNamedBy(trigger.when_sql).empty();
}

// The actions of foreign keys leave their AFTER triggers to the statement, which does not know the tables they reach.
bool MayCascadeToStable(const Table& table, TriggerEvent event, const RoutineSet* routines) {
  if (event == TriggerEvent::kInsert || table.descriptor.referenced_by.empty() || routines == nullptr) return false;
  return std::ranges::any_of(routines->all(), [](const RoutinePtr& routine) {
    return routine->result == oid::kTrigger && routine->volatility != Volatility::kVolatile;
  });
}

}  // namespace

void NoteTriggers(const BindContext& context, const BoundNode& change) {
  if (context.options().routine_uses == nullptr) return;
  std::vector<TriggeredChange>& changes = context.options().routine_uses->changes;
  const auto note_member = [&](const Table& named, const TablePtr& table, TriggerEvent event,
                               std::span<const BoundAssignment> set) {
    RoutineUses& uses = *context.options().routine_uses;
    uses.calls_stable = uses.calls_stable || MayCascadeToStable(*table, event, uses.routines.get());
    if (std::ranges::none_of(table->descriptor.triggers,
                             [&](const TriggerDescriptor& trigger) { return trigger.IsFor(event); }))
      return;
    for (const TriggerDescriptor& trigger : table->descriptor.triggers)
      uses.calls_stable = uses.calls_stable || MayCallStable(trigger, uses.routines.get());
    auto at = std::ranges::find_if(changes, [&](const TriggeredChange& other) {
      return other.table->id() == table->id() && other.event == event;
    });
    if (at == changes.end()) at = changes.insert(at, {.table = table, .event = event, .is_named = false});
    at->is_named |= table->id() == named.id();
    // Such a trigger may change any column, and so any generated one.
    const bool is_rewritten = std::ranges::any_of(table->descriptor.triggers, [](const TriggerDescriptor& trigger) {
      return trigger.for_each_row && trigger.timing == TriggerTiming::kBefore && trigger.IsFor(TriggerEvent::kUpdate);
    });
    for (const BoundAssignment& assignment : set) {
      if (named.columns()[assignment.ordinal].hidden) continue;
      const ColumnDescriptor& assigned =
          table->columns()[size_t(table->FindColumn(named.columns()[assignment.ordinal].name))];
      at->columns.push_back(assigned.id);
      for (const ColumnDescriptor& column : table->columns()) {
        if (column.generated != Generated::kStored) continue;
        if (is_rewritten || UsesColumn(column.default_sql.value_or(""), assigned.name))
          at->columns.push_back(column.id);
      }
    }
  };
  const auto note = [&](const TablePtr& table, TriggerEvent event, std::span<const BoundAssignment> set = {}) {
    if (!table->family) return note_member(*table, table, event, set);
    for (const TableFamily::Member& member : table->family->members) {
      note_member(*table, member.table, event, set);
      if (event != TriggerEvent::kUpdate || member.partitions || !member.table->descriptor.is_partition) continue;
      for (const TriggerEvent of_move : {TriggerEvent::kDelete, TriggerEvent::kInsert})
        note_member(*table, member.table, of_move, {});
    }
    for (TriggeredChange& noted : changes)
      if (noted.table->id() == table->id() && noted.event == event) noted.family = table->family;
  };
  if (const auto* const copy = std::get_if<BoundCopy>(&change)) NoteTriggers(context, copy->statement->node);
  if (const auto* const insert = std::get_if<BoundInsert>(&change)) {
    note(insert->table, TriggerEvent::kInsert);
    if (insert->on_conflict && !insert->on_conflict->set.empty())
      note(insert->table, TriggerEvent::kUpdate, insert->on_conflict->set);
  }
  if (const auto* const update = std::get_if<BoundUpdate>(&change))
    note(update->table, TriggerEvent::kUpdate, update->set);
  if (const auto* const deletion = std::get_if<BoundDelete>(&change)) note(deletion->table, TriggerEvent::kDelete);
  const auto* const merge = std::get_if<BoundMerge>(&change);
  if (merge == nullptr) return;
  using Kind = BoundMergeAction::Kind;
  for (const auto& [kind, event] :
       {std::pair(Kind::kInsert, TriggerEvent::kInsert), std::pair(Kind::kUpdate, TriggerEvent::kUpdate),
        std::pair(Kind::kDelete, TriggerEvent::kDelete)}) {
    for (const BoundMergeAction& action : merge->actions)
      if (action.kind == kind) note(merge->table, event, action.set);
  }
}

bool HasInsteadTrigger(const Table& view, Privileges change) {
  const TriggerEvent event = (change & privilege::kInsert) != 0   ? TriggerEvent::kInsert
                             : (change & privilege::kUpdate) != 0 ? TriggerEvent::kUpdate
                                                                  : TriggerEvent::kDelete;
  return std::ranges::any_of(view.descriptor.triggers, [&](const TriggerDescriptor& trigger) {
    return trigger.timing == TriggerTiming::kInsteadOf && trigger.IsFor(event);
  });
}

}  // namespace orrery::sql
