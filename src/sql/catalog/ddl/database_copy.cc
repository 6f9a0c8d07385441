#include "sql/catalog/ddl/database_copy.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

namespace {

// Stored arrays and rows contain the OIDs of their parts' types, but the row types of a copy have new OIDs.
bool EmbedsRowType(const Access& access, Oid type, bool is_part) {
  const auto in_field = [&](const TypeAttribute& field) {
    return !field.dropped && EmbedsRowType(access, field.type, true);
  };
  for (const TypeDescriptor& made : access.types()) {
    if (made.id.value() != type && made.array.value() != type) continue;
    return std::ranges::any_of(made.attributes, in_field) ||
           (made.base != 0 && EmbedsRowType(access, made.base, is_part || made.id.value() != type));
  }
  for (const Oid array : {0, 1}) {
    const RoutinePtr row = FindRoutine(access, type + array);
    if (row && row->database && row->kind == RoutineKind::kRowType)
      return is_part || array == 1 || std::ranges::any_of(row->fields, in_field);
  }
  return false;
}

}  // namespace

DescriptorId DatabaseCopy::New(DescriptorId old) const {
  const auto found = ids_.find(old);
  return found == ids_.end() ? old : found->second;
}

Status DatabaseCopy::AssignIds(const TableDescriptor& d) {
  constexpr uint64_t kIdsOfTable = 4;
  const uint64_t count = kIdsOfTable + d.indexes.size() + d.foreign_keys.size() + d.policies.size() +
                         d.triggers.size() + d.statistics.size();
  ASSIGN_OR_RETURN(const DescriptorId id, ddl_.scope.NewId(ddl_.context, count));
  ids_[d.id] = id;
  for (const ColumnDescriptor& column : d.columns)
    if (d.kind != RelationKind::kView) column_types_.insert(column.type);
  ids_[DescriptorId(kIndexOids + d.id.value())] = DescriptorId(kIndexOids + id.value());  // the primary key's
  uint64_t next = id.value() + kIdsOfTable;
  const auto assign = [&](const auto& parts) {
    for (const auto& part : parts) ids_[part.id] = DescriptorId(next++);
  };
  assign(d.indexes);
  assign(d.foreign_keys);
  assign(d.policies);
  assign(d.statistics);
  for (const TriggerDescriptor& trigger : d.triggers) ids_[DescriptorId(trigger.oid)] = DescriptorId(next++);
  return OkStatus();
}

// Stored expressions name sequences by their ids: nextval('16400'::regclass).
void DatabaseCopy::RenameSequences(std::string& sql) const {
  const auto renumber = [this](Oid type, Oid object) {
    const bool is_copied = type == oid::kRegclass || type == oid::kRegnamespace;
    return is_copied ? ObjectNaming::Name(ToString(New(DescriptorId(object)))) : std::nullopt;
  };
  sql = WithObjectNames(sql, {.constant = renumber});
}

void DatabaseCopy::RenumberRelations(std::string& sql) const {
  const ReplaceName new_relation = [this](std::string_view name) -> std::optional<std::string> {
    const DescriptorId id = IdOfRelation({.schema = std::string(kRelationsById), .name = std::string(name)});
    if (!id) return std::nullopt;
    return "\"" + std::string(kRelationsById) + "\".\"" + ToString(New(id)) + "\"";
  };
  const ReplaceName new_column = [this](std::string_view name) -> std::optional<std::string> {
    const std::string position(name.substr(0, name.find('#')));  // of a function's column
    auto part = ParsePartName(name.substr(position.size()));
    if (!part || FindUserType(part->object) != nullptr) return std::nullopt;
    if (part->number > kConstraintParts && part->number != kPrimaryKeyPart)
      part->number = kConstraintParts + uint32_t(New(DescriptorId(part->number - kConstraintParts)).value());
    return "\"" + position + PartName({Oid(New(DescriptorId(part->object)).value()), part->number}) + "\"";
  };
  sql = WithQuotedNames(WithQuotedNames(sql, kRelationsById, new_relation), "", new_column);
}

Status DatabaseCopy::DescribeQuery(TableDescriptor& relation) const {
  for (std::string* const sql : KeptQueriesOf(relation)) RenumberRelations(*sql);
  RenameSequences(relation.view.query_sql);
  return OkStatus();
}

// Everything by the new ids.
TableDescriptor DatabaseCopy::Describe(const TableDescriptor& old) const {
  TableDescriptor d = old;
  d.id = d.storage = New(old.id);
  d.schema = New(old.schema);
  d.version = 1;
  d.rows_since = {};
  for (std::string* const sql : DefinitionsOf(d)) RenumberRoutines(*sql);
  for (ColumnDescriptor& column : d.columns) Renumber(column.type);
  for (TriggerDescriptor& trigger : d.triggers) {
    Renumber(trigger.oid);
    Renumber(trigger.copy_of);
    Renumber(trigger.function);
  }
  for (StatisticsObject& object : d.statistics) object.id = New(object.id);
  for (IndexDescriptor& index : d.indexes) {
    index.id = New(index.id);
    index.marks.parent = New(index.marks.parent);
  }
  d.primary_key_marks.parent = New(d.primary_key_marks.parent);
  for (DescriptorId& parent : d.parents) parent = New(parent);
  for (ChildTable& child : d.children) child.id = New(child.id);
  for (CheckDescriptor& check : d.checks) RenameSequences(check.sql);
  for (PolicyDescriptor& policy : d.policies) {
    policy.id = New(policy.id);
    RenameSequences(policy.using_sql);
    RenameSequences(policy.with_check_sql);
  }
  for (ForeignKeyDescriptor& key : d.foreign_keys) {
    key.id = New(key.id);
    key.copy_of = New(key.copy_of);
    key.parent = New(key.parent);
    key.parent_index = New(key.parent_index);
  }
  for (ReferenceDescriptor& reference : d.referenced_by) reference = {New(reference.child), New(reference.foreign_key)};
  d.sequence.owner_table = New(d.sequence.owner_table);
  for (ColumnDescriptor& column : d.columns) {
    for (DescriptorId& sequence : column.sequences) sequence = New(sequence);
    if (column.default_sql) RenameSequences(*column.default_sql);
  }
  return d;
}

Status DatabaseCopy::Copy(const TablePtr& listed) {
  ASSIGN_OR_RETURN(const TablePtr from, ddl_.lookup.LoadById(ddl_.context, listed->id()));
  if (!from) return OkStatus();  // dropped meanwhile
  RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *from));
  TableDescriptor descriptor = Describe(from->descriptor);
  RETURN_IF_ERROR(DescribeQuery(descriptor));
  const SchemaDescriptor* const schema = ddl_.schemas.Names().FindSchema(descriptor.schema);
  if (schema != nullptr) descriptor.collation = ddl_.schemas.Names().CollationOf(schema->database);
  ddl_.changes.NoteCreated(descriptor.id);
  ASSIGN_OR_RETURN(TablePtr to, DescriptorWriter(ddl_).Publish(nullptr, std::move(descriptor), RowStorage::kEmpty));
  if (from->descriptor.kind == RelationKind::kView) return OkStatus();
  if (!from->is_sequence()) {
    RETURN_IF_ERROR(ddl_.changes.CheckFresh(ddl_.context, from->id()));
    ddl_.result.jobs.push_back({.from = from, .to = std::move(to)});
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const SequenceState state, ddl_.scope.catalog().sequences().Read(ddl_.context, *from));
  return ddl_.scope.catalog().sequences().Set(ddl_.context, *to, state);
}

Status DatabaseCopy::Run(const std::vector<TablePtr>& relations, const Access& access, DescriptorId from,
                         DescriptorId to) {
  for (const TablePtr& relation : relations) RETURN_IF_ERROR(AssignIds(relation->descriptor));
  RETURN_IF_ERROR(CopyRoutines(access, from, to, [](RoutineDescriptor&) {}));
  for (const TablePtr& relation : relations)
    if (!relation->is_sequence()) RETURN_IF_ERROR(Copy(relation));
  for (const TablePtr& relation : relations)
    if (relation->is_sequence()) RETURN_IF_ERROR(Copy(relation));
  return OkStatus();
}

Status DatabaseCopy::CopyComments(DescriptorId from, DescriptorId to) {
  kv::Batch read;
  read.Scan(AllComments());
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, read));
  kv::Batch write;
  for (const auto& [old, copy] : ids_) {  // before what somebody has said since
    const std::string text(FirstComment(kSchemaClass, old));
    const CommentRecord record{text, to, kSchemaClass, copy, 0, copy};
    if (!text.empty()) write.Put(CommentKey({copy, kSchemaClass, copy, 0}), wire::Encode(record));
  }
  const auto& rows = std::get<kv::ScanResponse>(read.responses[0]).rows;
  for (auto cursor = rows.Begin(); cursor.Next();) {
    CommentRecord record;
    RETURN_IF_ERROR(wire::Decode(cursor.value(), record));
    const DescriptorId object = New(record.object);
    if (record.database != from || object == record.object) continue;
    record.object = object;
    record.owner = New(record.owner);
    record.database = to;
    write.Put(CommentKey({record.owner, record.class_oid, record.object, record.part}), wire::Encode(record));
  }
  return write.requests.empty() ? OkStatus() : ddl_.scope.txn()->Run(ddl_.context, write);
}

// Also row types, their fields, and text search configurations.
void DatabaseCopy::RenumberRoutines(std::string& sql) const {
  const auto new_configuration = [this](Oid type, Oid object) {
    return type == kRegconfig ? ObjectNaming::Name(ToString(New(DescriptorId(object)))) : std::nullopt;
  };
  sql = WithObjectNames(sql, {.constant = new_configuration});
  sql = WithQuotedNames(sql, "", [&](std::string_view name) -> std::optional<std::string> {
    std::optional<PartId> field = ParsePartName(name);
    Oid object = field ? field->object : MarkedRoutine(name);
    if (!routines_.contains(object)) return std::nullopt;
    Renumber(object);
    return "\"" + (field ? PartName({object, field->number}) : "#" + std::to_string(object)) + "\"";
  });
  for (const Oid type : TypesNamedBy(sql)) {
    if (!routines_.contains(type)) continue;
    const auto text = [](uint64_t oid) { return std::string(kTypesByOid) + ".\"" + std::to_string(oid) + "\""; };
    sql.replace(sql.find(text(type)), text(type).size(), text(New(DescriptorId(type)).value()));
  }
}

Status DatabaseCopy::CopyRoutines(const Access& source, DescriptorId from, DescriptorId to,
                                  const std::function<void(RoutineDescriptor&)>& settle) {
  std::vector<RoutinePtr> copies;
  for (const RoutinePtr& routine : RoutinesOf(source)) {
    if (!routine->database) copies.push_back(routine);  // the row type of a system catalog
    if (routine->database != from || (routine->schema && !Has(routine->schema))) continue;
    routines_.insert(routine->id);
    if (routine->kind == RoutineKind::kRowType) {
      for (const Oid array : {0, 1})
        ids_[DescriptorId(routine->id - array)] = DescriptorId(RowTypeOf(New(RelationOfRowType(routine->id))) - array);
    } else {
      ASSIGN_OR_RETURN(ids_[DescriptorId(routine->id)], ddl_.scope.NewId(ddl_.context, 1));
    }
  }
  if (routines_.empty()) return OkStatus();
  for (const Oid type : column_types_)
    if (EmbedsRowType(source, type, false))
      return UnsupportedError("copying a database that stores a table's row type inside an array or a composite type");
  for (const Oid id : routines_) {
    RoutineDescriptor copy = *FindRoutine(source, id);
    copy.database = to;
    copy.schema = New(copy.schema);
    for (Oid* const oid :
         {&copy.id, &copy.result, &copy.function, &copy.final_function, &copy.combine_function, &copy.state_type})
      Renumber(*oid);
    for (Oid& needed : copy.needs) Renumber(needed);
    for (UsedColumn& column : copy.columns) Renumber(column.relation);
    for (std::string& sql : copy.statements) {
      RenumberRoutines(sql);
      RenumberRelations(sql);
      RenameSequences(sql);
    }
    for (TypeAttribute& field : copy.fields) Renumber(field.type);
    for (RoutineParameter& parameter : copy.parameters) {
      Renumber(parameter.type);
      RenumberRoutines(parameter.default_sql);
      RenameSequences(parameter.default_sql);
    }
    if (copy.kind != RoutineKind::kRowType) settle(copy);
    copies.push_back(MakeRoutine(std::move(copy)));
  }
  ASSIGN_OR_RETURN(const AccessPtr before, AccessWriter(ddl_).FindAccessForChange());
  AccessDescriptor after = before->descriptor();
  AddRoutines(after, std::move(copies));
  std::vector<TypeDescriptor> types = before->types();
  for (TypeDescriptor& type : types) {
    const SchemaDescriptor* const schema = before->FindSchema(type.schema);
    if (schema == nullptr || schema->database != to) continue;
    for (std::string* const sql : DefinitionsOf(type)) RenumberRoutines(*sql);
    Renumber(type.base);
    for (TypeAttribute& attribute : type.attributes) Renumber(attribute.type);
    ++type.version;
  }
  return AccessWriter(ddl_).PublishAccess(*before, std::move(after), before->roles(), std::move(types));
}

}  // namespace orrery::sql
