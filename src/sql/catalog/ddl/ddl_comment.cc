// COMMENT ON. The comment on a CHECK constraint, which has no number of its own, is in the table's descriptor.
#include <algorithm>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/types/extensions.h"
#include "sql/catalog/ddl/naming.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/virtual_tables.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

namespace {

struct First {
  uint32_t class_oid;
  DescriptorId object;
  std::string_view text;
};
constexpr First kFirstComments[] = {
    {kDatabaseClass, kTemplate1Id, "default template for new databases"},
    {kDatabaseClass, kTemplate0Id, "unmodifiable empty database"},
    {kDatabaseClass, kDatabaseId, "default administrative connection database"},
    {kSchemaClass, kPgCatalogSchemaId, "system catalog schema"},
    {kSchemaClass, kPublicSchemas[0].id, "standard public schema"},
    {kSchemaClass, kPublicSchemas[1].id, "standard public schema"},
    {kSchemaClass, kPublicSchemas[2].id, "standard public schema"},
};

// What of a relation may have a comment of its own, sorted.
std::vector<CommentId> PartsOf(const TableDescriptor& d) {
  std::vector<CommentId> out;
  for (const ColumnDescriptor& column : d.columns) out.push_back({d.id, kRelationClass, d.id, column.id});
  const auto add = [&](uint32_t class_oid, DescriptorId object) { out.push_back({d.id, class_oid, object, 0}); };
  const auto add_index = [&](DescriptorId index) {
    add(kRelationClass, index);
    add(kConstraintClass, index);
  };
  if (!d.primary_key_name.empty()) add_index(DescriptorId(kIndexOids + d.id.value()));
  for (const IndexDescriptor& index : d.indexes) add_index(index.id);
  for (const ForeignKeyDescriptor& key : d.foreign_keys) add(kConstraintClass, key.id);
  for (const PolicyDescriptor& policy : d.policies) add(kPolicyClass, policy.id);
  std::sort(out.begin(), out.end());
  return out;
}

}  // namespace

std::string_view FirstComment(uint32_t class_oid, DescriptorId object) {
  for (const First& first : kFirstComments)
    if (first.class_oid == class_oid && first.object == object) return first.text;
  return {};
}

StatusOr<std::vector<CatalogReader::Comment>> CatalogTxnImpl::ListComments(const runtime::Context& context) {
  std::vector<Comment> out;
  for (const First& first : kFirstComments) {
    const SchemaDescriptor* const schema = first.class_oid == kSchemaClass ? Names().FindSchema(first.object) : nullptr;
    const bool is_here = schema != nullptr && (!schema->database || schema->database == database_);
    if (first.class_oid == kDatabaseClass || is_here)
      out.push_back({first.class_oid, first.object, 0, std::string(first.text)});
  }
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  const auto add_extension = [&](uint32_t id, std::string_view name) {
    if (const BuiltinExtension* const builtin = FindBuiltinExtension(name))
      out.push_back({kExtensionClass, DescriptorId(id), 0, std::string(builtin->comment)});
  };
  add_extension(kFirstExtensionOid, kFirstExtension);
  for (const ExtensionDescriptor& extension : access->descriptor().extensions)
    if (extension.database == database_) add_extension(extension.id, extension.name);
  kv::Batch read;
  read.Scan(AllComments());
  RETURN_IF_ERROR(txn_ ? txn_->Run(context, read) : catalog_.db().Read(context, read));
  const auto& rows = std::get<kv::ScanResponse>(read.responses[0]).rows;
  for (auto cursor = rows.Begin(); cursor.Next();) {
    CommentRecord record;
    RETURN_IF_ERROR(wire::Decode(cursor.value(), record));
    if (record.database && record.database != database_) continue;
    if (record.class_oid == kExtensionClass || !FirstComment(record.class_oid, record.object).empty())
      std::erase_if(out,
                    [&](const Comment& c) { return c.class_oid == record.class_oid && c.object == record.object; });
    if (!record.text.empty()) out.push_back({record.class_oid, record.object, record.part, std::move(record.text)});
  }
  return out;
}

Status CatalogTxnImpl::ForgetComments(const runtime::Context& context, DescriptorId owner,
                                      const std::function<bool(const CommentId&)>& choose) {
  if (!catalog_.has_names()) return OkStatus();
  kv::Batch read;
  read.Scan(CommentsOf(owner));
  RETURN_IF_ERROR(txn_->Run(context, read));
  kv::Batch write;
  const auto& rows = std::get<kv::ScanResponse>(read.responses[0]).rows;
  for (auto cursor = rows.Begin(); cursor.Next();) {
    CommentRecord record;
    RETURN_IF_ERROR(wire::Decode(cursor.value(), record));
    const CommentId id{owner, record.class_oid, record.object, record.part};
    if (choose(id)) write.Delete(CommentKey(id));
  }
  return write.requests.empty() ? OkStatus() : txn_->Run(context, write);
}

Status CatalogTxnImpl::ForgetCommentsOfParts(const runtime::Context& context, const TableDescriptor& before,
                                             const TableDescriptor& after) {
  const std::vector<CommentId> old_parts = PartsOf(before);
  const std::vector<CommentId> new_parts = PartsOf(after);
  if (std::includes(new_parts.begin(), new_parts.end(), old_parts.begin(), old_parts.end())) return OkStatus();
  return ForgetComments(context, before.id, [&](const CommentId& id) {
    const bool is_of_whole = id.object == before.id && id.part == 0;
    return !is_of_whole && !std::binary_search(new_parts.begin(), new_parts.end(), id);
  });
}

Status CatalogTxnImpl::Naming::Comment(const CommentOn& command, const CommentId& id) {
  const std::string key = CommentKey(id);
  kv::Batch write;
  const bool has_text = command.text && !command.text->empty();
  if (has_text || id.class_oid == kExtensionClass || !FirstComment(id.class_oid, id.object).empty()) {
    CommentRecord record{command.text.value_or(""), txn_.database_, id.class_oid, id.object, id.part, id.owner};
    if (id.class_oid == kDatabaseClass) record.database = {};  // everybody sees it
    write.Put(key, wire::Encode(record));
  } else {
    write.Delete(key);
  }
  return txn_.txn_->Run(context_, write);
}

Status CatalogTxnImpl::Naming::CommentOnRelation(const CommentOn& command) {
  const TableName name{command.object.schema, command.object.name};
  const auto wrong = [&](std::string_view kind) {
    return Status(Code::kInvalidArgument, "42809", "\"" + name.name + "\" is not " + std::string(kind));
  };
  ASSIGN_OR_RETURN(const FoundIndex index, txn_.FindIndexForChange(context_, name));
  if (index.table) {
    if (command.target == CommentTarget::kIndex) {
      RETURN_IF_ERROR(txn_.CheckOwner(context_, *index.table, "index", name.name));
      return Comment(command, {index.table->id(), kRelationClass, index.id, 0});
    }
  } else {
    ASSIGN_OR_RETURN(const TablePtr relation, txn_.LoadForChange(context_, name));
    if (!relation) return txn_.NoTable(name);
    const char kind = RelationKindLetter(*relation);
    const bool fits = (command.target == CommentTarget::kTable && kind == 'r') ||
                      (command.target == CommentTarget::kSequence && kind == 'S') ||
                      (command.target == CommentTarget::kView && kind == 'v') ||
                      (command.target == CommentTarget::kMaterializedView && kind == 'm');
    if (fits) {
      RETURN_IF_ERROR(txn_.CheckOwner(context_, *relation));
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

Status CatalogTxnImpl::Naming::CommentOnConstraint(const CommentOn& command, const TablePtr& table) {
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
    return txn_.Replace(context_, table, std::move(after)).status();
  }
  return {Code::kNotFound, "42704",
          "constraint \"" + command.part + "\" for table \"" + table->name() + "\" does not exist"};
}

Status CatalogTxnImpl::Naming::CommentOnPart(const CommentOn& command) {
  const TableName name{command.object.schema, command.object.name};
  ASSIGN_OR_RETURN(const TablePtr table, txn_.LoadForChange(context_, name));
  if (!table) return txn_.NoTable(name);
  RETURN_IF_ERROR(txn_.CheckOwner(context_, *table, "relation", table->name()));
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

Status CatalogTxnImpl::Naming::CommentOnType(const CommentOn& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, txn_.FindAccess(context_));
  const std::vector<std::string> path =
      command.object.schema.empty() ? txn_.SearchPath() : std::vector{command.object.schema};
  for (const std::string& schema : path) {
    const TypeDescriptor* const type = access->FindType(txn_.FindSchema(schema), command.object.name);
    if (type == nullptr) continue;
    if (!IsOwner(*access, txn_.role_, type->owner == 0 ? kRoleOid : type->owner))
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
Status CatalogTxnImpl::Naming::CommentOnExtension(const CommentOn& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, txn_.FindAccess(context_));
  const std::string& name = command.object.name;
  if (name == kFirstExtension) {
    if (!access->IsSuperuser(txn_.role_)) return NotOwner("extension", name);
    return Comment(command, {txn_.database_, kExtensionClass, DescriptorId(kFirstExtensionOid), 0});
  }
  for (const ExtensionDescriptor& extension : access->descriptor().extensions) {
    if (extension.name != name || extension.database != txn_.database_) continue;
    if (!IsOwner(*access, txn_.role_, extension.owner)) return NotOwner("extension", name);
    return Comment(command, {txn_.database_, kExtensionClass, DescriptorId(extension.id), 0});
  }
  return {Code::kNotFound, "42704", "extension \"" + name + "\" does not exist"};
}

Status CatalogTxnImpl::CopyComments(const runtime::Context& context, const CopiedComments& copied,
                                    const TableDescriptor& to) {
  kv::Batch read;
  read.Scan(CommentsOf(copied.from));
  RETURN_IF_ERROR(txn_->Run(context, read));
  kv::Batch write;
  const auto& rows = std::get<kv::ScanResponse>(read.responses[0]).rows;
  for (auto cursor = rows.Begin(); cursor.Next();) {
    CommentRecord record;
    RETURN_IF_ERROR(wire::Decode(cursor.value(), record));
    if (record.class_oid != kRelationClass) continue;
    const auto column = std::ranges::find(copied.columns, record.part, &std::pair<uint32_t, uint32_t>::first);
    const auto index = std::ranges::find(copied.indexes, record.object, &std::pair<DescriptorId, size_t>::first);
    const bool is_of_column = record.object == copied.from && column != copied.columns.end();
    if (!is_of_column && index == copied.indexes.end()) continue;
    record.object = is_of_column ? to.id : to.indexes[index->second].id;
    record.part = is_of_column ? column->second : 0;
    record.owner = to.id;
    write.Put(CommentKey({to.id, kRelationClass, record.object, record.part}), wire::Encode(record));
  }
  return write.requests.empty() ? OkStatus() : txn_->Run(context, write);
}

Status CatalogTxnImpl::Naming::Run(const CommentOn& command) {
  switch (command.target) {
    case CommentTarget::kColumn:
    case CommentTarget::kConstraint:
    case CommentTarget::kPolicy: return CommentOnPart(command);
    case CommentTarget::kType:
    case CommentTarget::kDomain:
    case CommentTarget::kDomainConstraint: return CommentOnType(command);
    case CommentTarget::kExtension: return CommentOnExtension(command);
    case CommentTarget::kSchema: {
      ASSIGN_OR_RETURN(const AccessPtr access, txn_.FindAccess(context_));
      const DescriptorId schema = txn_.FindSchema(command.object.name);
      if (!schema) return NoSuchSchema(command.object.name);
      if (!IsSchemaOwner(*access, txn_.role_, schema)) return NotOwner("schema", command.object.name);
      return Comment(command, {schema, kSchemaClass, schema, 0});
    }
    case CommentTarget::kDatabase: {
      ASSIGN_OR_RETURN(const AccessPtr access, txn_.FindAccess(context_));
      const auto database = FindOwnDatabase(*access, command.object.name);
      if (database.status().sqlstate() == "3D000") {  // a dump goes on into a database of another name
        result_.notices.push_back({.severity = "WARNING",
                                   .sqlstate = "3D000",
                                   .message = std::string(database.status().message())});
        return OkStatus();
      }
      if (!database.ok()) return database.status();
      return Comment(command, {(*database)->id, kDatabaseClass, (*database)->id, 0});
    }
    default: return CommentOnRelation(command);
  }
}

}  // namespace orrery::sql
