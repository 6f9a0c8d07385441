// Triggers are changed with the descriptor of their table.
#include <algorithm>
#include <string>
#include <utility>

#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/access/privilege_checks.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/partitions/inherited_parts.h"
#include "sql/catalog/routines/routine_ddl.h"
#include "sql/catalog/routines/rule_ddl.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/descriptor_changes.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/txn/schema_lookup.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

namespace {

class TriggerDdl {
 public:
  TriggerDdl(const DdlContext& ddl, const Access& access, const TablePtr& table)
      : ddl_(ddl), access_(access), table_(table), after_(table->descriptor) {}

  Status Create(const CreateTrigger& create, TriggerDescriptor trigger) {
    RETURN_IF_ERROR(ddl_.privileges.CheckTable(ddl_.context, *table_, privilege::kTrigger));
    if (trigger.for_each_row && table_->descriptor.is_partitioned()) {  // each partition gets a copy
      ASSIGN_OR_RETURN(const std::vector<TablePtr> partitions, LoadDescendants(ddl_, table_));
      for (const TablePtr& partition : partitions)
        RETURN_IF_ERROR(ddl_.privileges.CheckTable(ddl_.context, *partition, privilege::kTrigger));
    }
    if (FunctionPrivileges(access_, ddl_.scope.role(), ddl_.scope.database(), trigger.function).held == 0)
      return PermissionDenied("function", create.function.back());
    if (TriggerDescriptor* const old = Find(trigger.name)) {
      if (!create.replace || old->is_constraint || old->copy_of != 0) return Duplicate(trigger.name);
      trigger.oid = old->oid;
      trigger.comment = old->comment;
      *old = std::move(trigger);
      return Publish();
    }
    ASSIGN_OR_RETURN(const DescriptorId id, ddl_.scope.NewId(ddl_.context, 1));
    trigger.oid = Oid(id.value());
    after_.triggers.push_back(std::move(trigger));
    return Publish();
  }

  Status Alter(const AlterRoutine& alter) {
    RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *table_));
    TriggerDescriptor* const trigger = Find(alter.target.names[0]);
    if (trigger == nullptr) return Missing(alter.target.names[0]);
    if (alter.new_name != trigger->name && Find(alter.new_name) != nullptr) return Duplicate(alter.new_name);
    if (!alter.new_name.empty() && trigger->copy_of != 0)
      return {Code::kUnimplemented, "0A000",
              "cannot rename trigger \"" + trigger->name + "\" on table \"" + after_.name + "\""};
    if (!alter.new_name.empty()) trigger->name = alter.new_name;
    trigger->comment = alter.comment.value_or(trigger->comment);
    return Publish();
  }

  Status Drop(const DropRoutines& drop) {
    const std::string& name = drop.targets[0].names[0];
    if (Find(name) != nullptr && Find(name)->copy_of != 0)
      return {Code::kFailedPrecondition, "2BP01",
              "cannot drop trigger " + name + " on table " + after_.name +
                  " because the trigger of the partitioned table requires it"};
    if (std::erase_if(after_.triggers, [&](const TriggerDescriptor& trigger) { return trigger.name == name; }) == 0) {
      if (!drop.if_exists) return Missing(name);
      const std::string& schema = drop.targets[0].table.schema;
      ddl_.NoteSkipped("00000", "trigger \"" + name + "\" for relation \"" + (schema.empty() ? "" : schema + ".") +
                                    after_.name + "\" does not exist");
      return OkStatus();
    }
    RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *table_, "relation", after_.name));
    return Publish();
  }

  Status Switch(const SwitchTriggers& statement) {
    RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *table_));
    if (after_.kind != RelationKind::kTable)
      return {Code::kInvalidArgument, "42809", "\"" + after_.name + "\" is not a table"};
    for (const SwitchTriggers::Switch& change : statement.switches) {
      if (change.is_rule) {
        ASSIGN_OR_RETURN(RuleDescriptor* const rule, FindRuleOf(after_, change.name));
        rule->firing = change.firing;
        continue;
      }
      if (!change.name.empty() && Find(change.name) == nullptr) return Missing(change.name);
      for (TriggerDescriptor& trigger : after_.triggers)
        if (change.name.empty() || change.name == trigger.name) trigger.firing = change.firing;
      if (!change.all) continue;
      const bool has_keys = !after_.foreign_keys.empty() || !after_.referenced_by.empty();
      if (has_keys && !access_.IsSuperuser(ddl_.scope.role()))
        return {Code::kPermissionDenied, "42501",
                "permission denied: the triggers of foreign keys are system triggers"};
      after_.ignores_foreign_keys = has_keys && change.firing == TriggerFiring::kNever;
    }
    const bool is_same = after_.triggers.empty() && after_.rules.empty() &&
                         after_.ignores_foreign_keys == table_->descriptor.ignores_foreign_keys;
    return is_same ? OkStatus() : Publish();
  }

 private:
  TriggerDescriptor* Find(const std::string& name) {
    const auto found = std::ranges::find(after_.triggers, name, &TriggerDescriptor::name);
    return found == after_.triggers.end() ? nullptr : &*found;
  }
  Status Missing(const std::string& name) const {
    return {Code::kNotFound, "42704", "trigger \"" + name + "\" for table \"" + after_.name + "\" does not exist"};
  }
  Status Duplicate(const std::string& name) const {
    return {Code::kAlreadyExists, "42710",
            "trigger \"" + name + "\" for relation \"" + after_.name + "\" already exists"};
  }
  Status Publish() {
    std::ranges::sort(after_.triggers, {}, &TriggerDescriptor::name);
    return DescriptorWriter(ddl_).Replace(table_, after_).status();
  }

  const DdlContext ddl_;
  const Access& access_;
  const TablePtr table_;
  TableDescriptor after_;
};

}  // namespace

Status RunTriggerCommand(const DdlContext& ddl, const RoutineCommand& command) {
  const auto* const create = std::get_if<CreateTrigger>(&command.statement->action);
  const auto* const alter = std::get_if<AlterRoutine>(&command.statement->action);
  const auto* const drop = std::get_if<DropRoutines>(&command.statement->action);
  const auto* const switches = std::get_if<SwitchTriggers>(&command.statement->action);
  const auto* const rule = std::get_if<CreateRule>(&command.statement->action);
  const ParsedTableName& written = create  ? create->table
                                   : rule  ? rule->table
                                   : alter ? alter->target.table
                                   : drop  ? drop->targets[0].table
                                           : switches->table;
  const TableName name{written.schema, written.name};
  ASSIGN_OR_RETURN(const TablePtr table, ddl.lookup.LoadForChange(ddl.context, name));
  if (!table) {
    Status missing = ddl.schemas.NoTable(name);
    if (!(drop && drop->if_exists) && !(switches && switches->if_exists)) return missing;
    ddl.NoteSkipped("00000", std::string(missing.message()));
    return OkStatus();
  }
  if (table->virtual_table && !drop) return SystemCatalog(*table);
  if (rule || (alter && alter->target.kind == RoutineKind::kRule) ||
      (drop && drop->targets[0].kind == RoutineKind::kRule))
    return RunRuleCommand(ddl, command, table);
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindAccess(ddl.context));
  TriggerDdl triggers(ddl, *access, table);
  if (create) return triggers.Create(*create, command.trigger);
  return alter ? triggers.Alter(*alter) : drop ? triggers.Drop(*drop) : triggers.Switch(*switches);
}

}  // namespace orrery::sql
