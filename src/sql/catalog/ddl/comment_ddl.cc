#include "sql/catalog/ddl/comment_ddl.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl/collation_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/virtual_tables.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

Status CommentDdl::Comment(const CommentOn& command, const CommentId& id) {
  const std::string key = CommentKey(id);
  kv::Batch write;
  const bool has_text = command.text && !command.text->empty();
  if (has_text || id.class_oid == kExtensionClass || !FirstComment(id.class_oid, id.object).empty()) {
    CommentRecord record{command.text.value_or(""), ddl_.scope.database(), id.class_oid, id.object, id.part, id.owner};
    if (id.class_oid == kDatabaseClass) record.database = {};  // everybody sees it
    write.Put(key, wire::Encode(record));
  } else {
    write.Delete(key);
  }
  return ddl_.scope.txn()->Run(ddl_.context, write);
}

Status CommentDdl::CommentOnRelation(const CommentOn& command) {
  const TableName name{command.object.schema, command.object.name};
  const auto wrong = [&](std::string_view kind) {
    return Status(Code::kInvalidArgument, "42809", "\"" + name.name + "\" is not " + std::string(kind));
  };
  ASSIGN_OR_RETURN(const FoundIndex index, ddl_.lookup.FindIndexForChange(ddl_.context, name));
  if (index.table) {
    if (command.target == CommentTarget::kIndex) {
      RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *index.table, "index", name.name));
      return Comment(command, {index.table->id(), kRelationClass, index.id, 0});
    }
  } else {
    ASSIGN_OR_RETURN(const TablePtr relation, ddl_.lookup.LoadForChange(ddl_.context, name));
    if (!relation) return ddl_.schemas.NoTable(name);
    const char kind = RelationKindLetter(*relation);
    const bool fits = (command.target == CommentTarget::kTable && kind == 'r') ||
                      (command.target == CommentTarget::kSequence && kind == 'S') ||
                      (command.target == CommentTarget::kView && kind == 'v') ||
                      (command.target == CommentTarget::kMaterializedView && kind == 'm');
    if (fits) {
      RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *relation));
      return Comment(command, {relation->id(), kRelationClass, relation->id(), 0});
    }
  }
  switch (command.target) {
    case CommentTarget::kIndex: return wrong("an index");
    case CommentTarget::kSequence: return wrong("a sequence");
    case CommentTarget::kView: return wrong("a view");
    case CommentTarget::kMaterializedView: return wrong("a materialized view");
    default: return wrong("a table");
  }
}

Status CommentDdl::CommentOnConstraint(const CommentOn& command, const TablePtr& table) {
  const TableDescriptor& d = table->descriptor;
  const auto comment = [&](DescriptorId constraint) {
    return Comment(command, {table->id(), kConstraintClass, constraint, 0});
  };
  if (!d.primary_key_name.empty() && d.primary_key_name == command.part)
    return comment(DescriptorId(PrimaryKeyOid(*table)));
  for (const IndexDescriptor& index : d.indexes)
    if (index.name == command.part && index.constraint != IndexConstraint::kNone) return comment(index.id);
  for (const ForeignKeyDescriptor& key : d.foreign_keys)
    if (key.name == command.part) return comment(key.id);
  for (size_t i = 0; i < d.checks.size(); ++i) {
    if (d.checks[i].name != command.part) continue;
    TableDescriptor after = d;
    after.checks[i].comment = command.text.value_or("");
    return writer_.Replace(table, std::move(after)).status();
  }
  return {Code::kNotFound, "42704",
          "constraint \"" + command.part + "\" for table \"" + table->name() + "\" does not exist"};
}

Status CommentDdl::CommentOnAttribute(const CommentOn& command) {
  const TableName name{command.object.schema, command.object.name};
  ASSIGN_OR_RETURN(const Oid oid, ddl_.schemas.FindType(ddl_.context, name.schema, name.name));
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  const TypeDescriptor* const type = access->FindType(DescriptorId(oid));
  if (type == nullptr || type->kind != UserTypeKind::kComposite) return ddl_.schemas.NoTable(name);
  if (!IsOwner(*access, ddl_.scope.role(), type->owner == 0 ? kRoleOid : type->owner))
    return NotOwner("relation", name.name);
  for (uint32_t i = 0; i < type->attributes.size(); ++i) {
    if (type->attributes[i].dropped || type->attributes[i].name != command.part) continue;
    return Comment(command, {type->id, kRelationClass, type->relation, i + 1});
  }
  return {Code::kNotFound, "42703", "column \"" + command.part + "\" of relation \"" + name.name + "\" does not exist"};
}

Status CommentDdl::CommentOnPart(const CommentOn& command) {
  const TableName name{command.object.schema, command.object.name};
  ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, name));
  if (!table && command.target == CommentTarget::kColumn) return CommentOnAttribute(command);
  if (!table) return ddl_.schemas.NoTable(name);
  RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *table, "relation", table->name()));
  if (command.target == CommentTarget::kConstraint) return CommentOnConstraint(command, table);
  if (command.target == CommentTarget::kPolicy) {
    for (const PolicyDescriptor& policy : table->descriptor.policies)
      if (policy.name == command.part) return Comment(command, {table->id(), kPolicyClass, policy.id, 0});
    return {Code::kNotFound, "42704",
            "policy \"" + command.part + "\" for table \"" + table->name() + "\" does not exist"};
  }
  if (table->is_sequence()) {
    return Status(Code::kInvalidArgument, "42809", "cannot set comment on relation \"" + table->name() + "\"")
        .WithDetail("This operation is not supported for sequences.");
  }
  const int ordinal = table->FindColumn(command.part);
  if (ordinal < 0) {
    const std::string written = name.schema.empty() ? name.name : name.schema + "." + name.name;
    return {Code::kNotFound, "42703", "column \"" + command.part + "\" of relation \"" + written + "\" does not exist"};
  }
  return Comment(command, {table->id(), kRelationClass, table->id(), table->columns()[size_t(ordinal)].id});
}

Status CommentDdl::CommentOnType(const CommentOn& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  const std::vector<std::string> path =
      command.object.schema.empty() ? ddl_.schemas.SearchPath() : std::vector{command.object.schema};
  for (const std::string& schema : path) {
    const TypeDescriptor* const type = access->FindType(ddl_.schemas.FindSchema(schema), command.object.name);
    if (type == nullptr) continue;
    if (!IsOwner(*access, ddl_.scope.role(), type->owner == 0 ? kRoleOid : type->owner))
      return NotOwner("type", command.object.name);
    if (command.target == CommentTarget::kDomain && type->kind != UserTypeKind::kDomain)
      return {Code::kInvalidArgument, "42809", "\"" + command.object.name + "\" is not a domain"};
    if (command.target != CommentTarget::kDomainConstraint)
      return Comment(command, {type->id, kTypeClass, type->id, 0});
    for (const DomainCheck& check : type->checks)
      if (check.name == command.part) return Comment(command, {type->id, kConstraintClass, DescriptorId(check.oid), 0});
    return {Code::kNotFound, "42704",
            "constraint \"" + command.part + "\" for domain " + command.object.name + " does not exist"};
  }
  return {Code::kNotFound, "42704", "type \"" + command.object.name + "\" does not exist"};
}

// It goes with the database.
Status CommentDdl::CommentOnExtension(const CommentOn& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  const std::string& name = command.object.name;
  if (name == kFirstExtension) {
    if (!access->IsSuperuser(ddl_.scope.role())) return NotOwner("extension", name);
    return Comment(command, {ddl_.scope.database(), kExtensionClass, DescriptorId(kFirstExtensionOid), 0});
  }
  for (const ExtensionDescriptor& extension : access->descriptor().extensions) {
    if (extension.name != name || extension.database != ddl_.scope.database()) continue;
    if (!IsOwner(*access, ddl_.scope.role(), extension.owner)) return NotOwner("extension", name);
    return Comment(command, {ddl_.scope.database(), kExtensionClass, DescriptorId(extension.id), 0});
  }
  return {Code::kNotFound, "42704", "extension \"" + name + "\" does not exist"};
}

Status CommentDdl::CommentOnCollation(const CommentOn& command) {
  if (!ddl_.scope.catalog().has_version_26()) return AwaitsUpgrade("COMMENT ON COLLATION");
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  const std::string& name = command.object.name;
  const auto found = CollationDdl(ddl_).FindMade(*access, command.object);
  if (found == access->descriptor().collations.end()) {
    if (const Collation* const built_in = FindSystemCollation(name)) {
      if (!IsOwner(*access, ddl_.scope.role(), kRoleOid)) return NotOwner("collation", name);
      return Comment(command, {ddl_.scope.database(), kCollationClass, DescriptorId(built_in->oid), 0});
    }
    return {Code::kNotFound, "42704", "collation \"" + name + "\" for encoding \"UTF8\" does not exist"};
  }
  if (!IsOwner(*access, ddl_.scope.role(), found->owner)) return NotOwner("collation", name);
  return Comment(command, {ddl_.scope.database(), kCollationClass, found->id, 0});
}

Status CommentDdl::CommentOnLanguage(const CommentOn& command) {
  if (!ddl_.scope.catalog().has_version_26()) return AwaitsUpgrade("COMMENT ON LANGUAGE");
  constexpr std::pair<std::string_view, Oid> kLanguages[] = {
      {"internal", 12}, {"c", 13}, {"sql", 14}, {"plpgsql", 13567}};
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  for (const auto& [name, id] : kLanguages) {
    if (name != command.object.name) continue;
    if (!IsOwner(*access, ddl_.scope.role(), kRoleOid)) return NotOwner("language", name);
    return Comment(command, {ddl_.scope.database(), kLanguageClass, DescriptorId(id), 0});
  }
  return {Code::kNotFound, "42704", "language \"" + command.object.name + "\" does not exist"};
}

Status CommentDdl::Run(const CommentOn& command) {
  switch (command.target) {
    case CommentTarget::kColumn:
    case CommentTarget::kConstraint:
    case CommentTarget::kPolicy: return CommentOnPart(command);
    case CommentTarget::kType:
    case CommentTarget::kDomain:
    case CommentTarget::kDomainConstraint: return CommentOnType(command);
    case CommentTarget::kCollation: return CommentOnCollation(command);
    case CommentTarget::kLanguage: return CommentOnLanguage(command);
    case CommentTarget::kExtension: return CommentOnExtension(command);
    case CommentTarget::kSchema: {
      ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
      const DescriptorId schema = ddl_.schemas.FindSchema(command.object.name);
      if (!schema) return NoSuchSchema(command.object.name);
      if (!IsSchemaOwner(*access, ddl_.scope.role(), schema)) return NotOwner("schema", command.object.name);
      return Comment(command, {schema, kSchemaClass, schema, 0});
    }
    case CommentTarget::kDatabase: {
      ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
      const auto database = ddl_.privileges.FindOwnDatabase(*access, command.object.name);
      if (database.status().sqlstate() == "3D000") {  // a dump goes on into a database of another name
        ddl_.result.notices.push_back(
            {.severity = "WARNING", .sqlstate = "3D000", .message = std::string(database.status().message())});
        return OkStatus();
      }
      if (!database.ok()) return database.status();
      return Comment(command, {(*database)->id, kDatabaseClass, (*database)->id, 0});
    }
    default: return CommentOnRelation(command);
  }
}

}  // namespace orrery::sql
