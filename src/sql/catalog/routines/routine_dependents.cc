// The part of Dependents that concerns routines, triggers and row types.
#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/ddl/type_commands.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/parser/parsed_types.h"
#include "orrery/sql/types/stored_objects.h"
#include "sql/catalog/access/privilege_checks.h"
#include "sql/catalog/ddl/alter_table_ddl.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/ddl/dependents.h"
#include "sql/catalog/ddl/type_ddl.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/descriptor_changes.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/txn/schema_lookup.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/dependency_locks.h"

namespace orrery::sql {

Status Dependents::AddOfRoutines(const std::vector<RoutinePtr>& routines) {
  for (const RoutinePtr& routine : routines) going_routines_.push_back(routine->id);
  for (const RoutinePtr& routine : routines) RETURN_IF_ERROR(GatherOfRoutine(*routine));
  return OkStatus();
}

Status Dependents::AddRoutinesUsing(Oid object, const std::string& on) {
  return GatherRoutines(
      [&](const RoutineDescriptor& routine) { return std::ranges::count(routine.Dependencies(), object) > 0; }, on);
}

Status Dependents::GatherRoutines(const std::function<bool(const RoutineDescriptor&)>& needs, const std::string& on) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  for (const RoutinePtr& routine : RoutinesOf(*access)) {
    if (routine->database != ddl_.scope.database() || std::ranges::count(going_routines_, routine->id) > 0) continue;
    if (!needs(*routine)) continue;
    going_routines_.push_back(routine->id);
    if (!routine->Attribute("constructor"))
      Insert(entries_, {.told = {RoutineText(*access, ddl_.schemas.SearchPath()).Described(*routine), on},
                        .age = DescriptorId(routine->id),
                        .kind = Kind::kRoutine});
    RETURN_IF_ERROR(GatherOfRoutine(*routine));
  }
  return OkStatus();
}

Status Dependents::GatherOfRowType(const Table& relation) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  if (RoutinesOf(*access).empty()) return OkStatus();
  RETURN_IF_ERROR(AddRoutinesUsing(Oid(relation.id().value()), ddl_.lookup.Described(ddl_.context, relation)));
  const RoutinePtr type = relation.is_sequence() ? nullptr : FindRoutine(*access, RowTypeOf(relation.id()));
  return type && std::ranges::count(going_routines_, type->id) == 0 ? AddOfRoutines({type}) : OkStatus();
}

Status Dependents::GatherOfRoutine(const RoutineDescriptor& routine) {
  RETURN_IF_ERROR(DependencyLocks(ddl_).Exclude(DescriptorId(routine.id)));
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  ASSIGN_OR_RETURN(const std::vector<TablePtr> relations, ddl_.lookup.ListTables(ddl_.context));
  const std::string on = RoutineText(*access, ddl_.schemas.SearchPath()).Described(routine);
  const bool is_type = routine.kind == RoutineKind::kRowType;
  const Needs needs = [&, number = std::to_string(routine.id)](const std::string& sql) {
    return sql.find(number) != std::string::npos &&
           std::ranges::count(is_type ? TypesNamedBy(sql) : RoutinesNamedBy(sql), routine.id) > 0;
  };
  RETURN_IF_ERROR(AddRoutinesUsing(routine.id, on));
  RETURN_IF_ERROR(GatherDefinitions(needs, on, relations));
  for (const TablePtr& relation : relations) {
    if (Goes(relation->id())) continue;
    GatherTriggers(
        *relation, [&](const TriggerDescriptor& trigger) { return trigger.function == routine.id; }, on);
    if (is_type && relation->descriptor.kind == RelationKind::kTable)
      RETURN_IF_ERROR(GatherColumns(relation, routine.id, on));
  }
  GatherTypes(*access, routine.id, needs, on);
  return OkStatus();
}

void Dependents::GatherTriggers(const Table& table, const std::function<bool(const TriggerDescriptor&)>& needs,
                                const std::string& on) {
  for (const TriggerDescriptor& trigger : table.descriptor.triggers) {
    if (!needs(trigger)) continue;
    const std::string object = "trigger " + trigger.name + " on " + ddl_.lookup.Described(ddl_.context, table);
    const auto remove = [oid = trigger.oid](TableDescriptor& descriptor) {
      std::erase_if(descriptor.triggers, [&](const TriggerDescriptor& other) { return other.oid == oid; });
    };
    if (!IsTold(object, {}))
      Insert(entries_, {.told = {object, on},
                        .age = DescriptorId(trigger.oid),
                        .drop = Changing(table.id(), remove),
                        .kind = Kind::kTrigger});
  }
}

Status Dependents::GatherColumns(const TablePtr& table, Oid type, const std::string& on) {
  for (const ColumnDescriptor& column : table->columns()) {
    if (column.type != type && column.type != type - 1) continue;
    const AlterTableCommand command{
        .table = {table->schema_name, table->name()},
        .actions = {DropColumnCommand{.name = column.name, .if_exists = true, .cascade = true}}};
    const auto drop = [this, command](DdlResult& result) {
      return AlterTableDdl(ddl_.WithResult(result)).Run(command);
    };
    const std::string object = "column " + column.name + " of " + ddl_.lookup.Described(ddl_.context, *table);
    Insert(entries_, {.told = {object, column.type == type ? on : on + "[]"}, .age = table->id(), .drop = drop});
    RETURN_IF_ERROR(Gather({table}, column.id, entries_));
  }
  return OkStatus();
}

void Dependents::GatherTypes(const Access& access, Oid object, const Needs& needs, const std::string& on) {
  const auto is_it = [&](Oid type) { return FindUserType(type) != nullptr && FindUserType(type)->info.oid == object; };
  for (const TypeDescriptor& type : access.types()) {
    const auto add = [&](const std::string& part, const std::function<void(TypeDescriptor&)>& change) {
      const auto drop = [this, id = type.id, change](DdlResult&) -> Status {
        ASSIGN_OR_RETURN(const AccessPtr before, AccessWriter(ddl_).FindAccessForChange());
        std::vector<TypeDescriptor> types = before->types();
        const auto found = std::ranges::find(types, id, &TypeDescriptor::id);
        if (found == types.end()) return OkStatus();
        change(*found);
        ++found->version;
        return AccessWriter(ddl_).PublishAccess(*before, before->descriptor(), before->roles(), std::move(types));
      };
      Insert(entries_, {.told = {part, on}, .age = type.id, .drop = drop});
    };
    for (const DomainCheck& check : type.checks) {
      if (!needs(check.sql)) continue;
      add("constraint " + check.name, [oid = check.oid](TypeDescriptor& domain) {
        std::erase_if(domain.checks, [&](const DomainCheck& other) { return other.oid == oid; });
      });
    }
    for (size_t i = 0; i < type.attributes.size(); ++i) {
      if (type.attributes[i].dropped || !is_it(type.attributes[i].type)) continue;
      add("column " + type.attributes[i].name + " of composite type " + type.name,
          [i](TypeDescriptor& composite) { composite.attributes[i].dropped = true; });
    }
    const bool subtracts = type.kind == UserTypeKind::kRange && type.difference == object;
    if (!subtracts && !is_it(type.base) && !needs(type.default_sql.value_or(""))) continue;
    DropTypes types{.types = {}, .if_exists = true, .cascade = true};
    types.types.emplace_back().names = {std::string(ddl_.schemas.SchemaNameOf(type.schema)), type.name};
    const auto statement = std::make_shared<const TypeStatement>(
        TypeStatement{.command = "DROP TYPE", .type = {}, .action = std::move(types)});
    const auto drop = [this, statement](DdlResult& result) {
      return TypeDdl::Execute(ddl_.WithResult(result), {.statement = statement});
    };
    Insert(entries_, {.told = {"type " + type.name, on}, .age = type.id, .drop = drop});
  }
}

}  // namespace orrery::sql
