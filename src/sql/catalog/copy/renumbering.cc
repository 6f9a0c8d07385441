#include "sql/catalog/copy/renumbering.h"

#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/stored_objects.h"
#include "sql/catalog/object_oids.h"

namespace orrery::sql {

void CollectIds(const TableDescriptor& relation, std::set<DescriptorId>& ids) {
  constexpr uint64_t kIdsOfRelation = 4;
  for (uint64_t i = 0; i < kIdsOfRelation; ++i) ids.emplace(relation.id.value() + i);
  for (const IndexDescriptor& index : relation.indexes) ids.insert(index.id);
  for (const ForeignKeyDescriptor& key : relation.foreign_keys) ids.insert(key.id);
  for (const PolicyDescriptor& policy : relation.policies) ids.insert(policy.id);
  for (const StatisticsObject& object : relation.statistics) ids.insert(object.id);
  for (const TriggerDescriptor& trigger : relation.triggers) ids.emplace(trigger.oid);
  for (const RuleDescriptor& rule : relation.rules) ids.emplace(rule.oid);
}

void CollectIds(const DatabaseCatalog& catalog, std::set<DescriptorId>& ids) {
  for (const SchemaDescriptor& schema : catalog.schemas)
    if (schema.database) ids.insert(schema.schema);
  for (const TypeDescriptor& type : catalog.types) {
    ids.insert({type.id, type.array});
    if (type.relation) ids.insert(type.relation);
    for (const EnumLabel& label : type.labels) ids.emplace(label.oid);
    for (const DomainCheck& check : type.checks) ids.emplace(check.oid);
  }
  const AccessDescriptor& objects = catalog.descriptor;
  for (const RoutinePtr& routine : RoutinesOf(objects))
    if (routine->kind != RoutineKind::kRowType) ids.emplace(routine->id);
  for (const ExtensionDescriptor& extension : objects.extensions) ids.emplace(extension.id);
  for (const CollationDescriptor& collation : objects.collations) ids.insert(collation.id);
  for (const PublicationDescriptor& publication : objects.publications) {
    ids.insert(publication.id);
    for (const PublicationMember& member : publication.members) ids.insert(member.id);
  }
}

void Renumbering::Assign(const std::set<DescriptorId>& old_ids, DescriptorId first) {
  for (const DescriptorId old : old_ids) {
    if (old) ids_[old] = first;
    first = first.Next();
  }
}

bool Renumbering::Has(DescriptorId old) const { return ids_.contains(old) || New(old) != old; }

DescriptorId Renumbering::New(DescriptorId old) const {
  if (const auto found = ids_.find(old); found != ids_.end()) return found->second;
  if (old.value() >= kIndexOids + kFirstUserOid)  // the index of a primary key
    return DescriptorId(kIndexOids + New(DescriptorId(old.value() - kIndexOids)).value());
  if (unknown_ != nullptr && old.value() >= kFirstUserOid) unknown_->insert(old);
  return old;
}

// The initial databases and schemas share their numbers with built-in objects of other kinds.
Oid Renumbering::NewOid(Oid old) const { return old < kFirstUserOid ? old : Oid(New(DescriptorId(old)).value()); }

Oid Renumbering::NewReference(Oid reg_type, Oid old) const {
  return reg_type == oid::kRegnamespace ? Oid(New(DescriptorId(old)).value()) : NewOid(old);
}

// Each pass handles other forms (docs/formats/catalog.md), so no id is replaced twice.
void Renumbering::Apply(std::string& sql) const {
  using Name = ObjectNaming::Name;
  const auto qualified = [this](std::string_view schema, Oid old) {
    return Name(std::string(schema) + ".\"" + std::to_string(NewOid(old)) + "\"");
  };
  sql = WithObjectNames(sql,
                        {.constant = [this](Oid type, Oid old) { return std::to_string(NewReference(type, old)); },
                         .collation = [&](Oid old) { return old != 0 ? qualified(kCollationsByOid, old) : Name(); },
                         .type = [&](Oid old) { return old >= kFirstUserOid ? qualified(kTypesByOid, old) : Name(); }});
  sql = WithQuotedNames(sql, kRelationsById, [&](std::string_view name) {
    const DescriptorId id = IdOfRelation({.schema = std::string(kRelationsById), .name = std::string(name)});
    return id ? qualified("\"#\"", Oid(id.value())) : Name();
  });
  sql = WithQuotedNames(sql, "", [this](std::string_view name) -> Name {
    if (const Oid routine = MarkedRoutine(name)) return "\"#" + std::to_string(NewOid(routine)) + "\"";
    const std::string position(name.substr(0, name.find('#')));  // of a function's column
    std::optional<PartId> part = ParsePartName(name.substr(position.size()));
    if (!part) return std::nullopt;
    if (part->number > kConstraintParts && part->number != kPrimaryKeyPart)
      part->number = kConstraintParts + NewOid(part->number - kConstraintParts);
    return "\"" + position + PartName({NewOid(part->object), part->number}) + "\"";
  });
}

void Renumbering::Apply(TableDescriptor& relation) const {
  ApplyToAll(relation.id, relation.schema, relation.collation, relation.of_type, relation.parents,
             relation.partition_key, relation.primary_key_marks.parent, relation.sequence.owner_table);
  relation.storage = relation.id;
  relation.version = 1;
  relation.rows_since = {};
  for (std::string* const sql : DefinitionsOf(relation)) Apply(*sql);
  for (ColumnDescriptor& column : relation.columns) ApplyToAll(column.type, column.collation, column.sequences);
  for (KeyCollation& collation : relation.key_collations) Apply(collation.oid);
  for (IndexDescriptor& index : relation.indexes) ApplyToAll(index.id, index.marks.parent, index.parts);
  for (ForeignKeyDescriptor& key : relation.foreign_keys) ApplyToAll(key.id, key.copy_of, key.parent, key.parent_index);
  for (ReferenceDescriptor& reference : relation.referenced_by) ApplyToAll(reference.child, reference.foreign_key);
  for (TriggerDescriptor& trigger : relation.triggers) ApplyToAll(trigger.oid, trigger.copy_of, trigger.function);
  for (RuleDescriptor& rule : relation.rules) Apply(rule.oid);
  for (StatisticsObject& object : relation.statistics) Apply(object.id);
  for (PolicyDescriptor& policy : relation.policies) Apply(policy.id);
  for (ChildTable& child : relation.children) Apply(child.id);
}

void Renumbering::Apply(TypeDescriptor& type) const {
  ApplyToAll(type.id, type.array, type.schema, type.relation, type.base, type.attributes, type.counterpart,
             type.difference, type.collation);
  for (std::string* const sql : DefinitionsOf(type)) Apply(*sql);
  for (EnumLabel& label : type.labels) Apply(label.oid);
  for (DomainCheck& check : type.checks) Apply(check.oid);
}

void Renumbering::Apply(RoutineDescriptor& routine) const {
  ApplyToAll(routine.id, routine.database, routine.schema, routine.result, routine.function, routine.final_function,
             routine.combine_function, routine.state_type, routine.needs, routine.statements, routine.fields);
  for (UsedColumn& column : routine.columns) Apply(column.relation);
  for (RoutineParameter& parameter : routine.parameters) ApplyToAll(parameter.type, parameter.default_sql);
  if (routine.Attribute("constructor")) Apply(routine.body);  // any other body is the user's text
}

void Renumbering::Apply(AccessDescriptor& objects) const {
  for (SchemaDescriptor& schema : objects.schemas) ApplyToAll(schema.schema, schema.database);
  for (DefaultGrants& rule : objects.defaults) Apply(rule.schema);
  for (ExtensionDescriptor& extension : objects.extensions) {
    ApplyToAll(extension.id, extension.schema, extension.database);
    for (ExtensionMember& member : extension.members) Apply(member.id);
    for (ExtensionConfiguration& dumped : extension.configuration) Apply(dumped.relation);
  }
  for (CollationDescriptor& collation : objects.collations) ApplyToAll(collation.id, collation.schema);
  for (BuiltInGrants& built_in : objects.built_ins) Apply(built_in.database);
  for (PublicationDescriptor& publication : objects.publications) {
    ApplyToAll(publication.id, publication.database);
    for (PublicationMember& member : publication.members) ApplyToAll(member.id, member.object, member.filter_sql);
  }
}

}  // namespace orrery::sql
