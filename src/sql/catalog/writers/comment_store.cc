#include "sql/catalog/writers/comment_store.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/types/extensions.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/virtual_tables.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/schema_lookup.h"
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

// The parts of a relation that can have a comment, sorted.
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

StatusOr<std::vector<CatalogReader::Comment>> ReadComments(const runtime::Context& context, const CatalogScope& scope,
                                                           SchemaLookup& schemas) {
  std::vector<CatalogReader::Comment> out;
  for (const First& first : kFirstComments) {
    const SchemaDescriptor* const schema =
        first.class_oid == kSchemaClass ? schemas.Names().FindSchema(first.object) : nullptr;
    const bool is_here = schema != nullptr && (!schema->database || schema->database == scope.database());
    if (first.class_oid == kDatabaseClass || is_here)
      out.push_back({first.class_oid, first.object, 0, std::string(first.text)});
  }
  ASSIGN_OR_RETURN(const AccessPtr access, schemas.FindAccess(context));
  const auto add_extension = [&](uint32_t id, std::string_view name) {
    if (const BuiltinExtension* const builtin = FindBuiltinExtension(name))
      out.push_back({kExtensionClass, DescriptorId(id), 0, std::string(builtin->comment)});
  };
  add_extension(kFirstExtensionOid, kFirstExtension);
  for (const ExtensionDescriptor& extension : access->descriptor().extensions) {
    if (extension.database != scope.database()) continue;
    if (!extension.has_script) add_extension(extension.id, extension.name);
    if (!extension.comment.empty()) out.push_back({kExtensionClass, DescriptorId(extension.id), 0, extension.comment});
  }
  const auto add_own = [&](const auto& objects, uint32_t class_oid) {
    for (const ReplicationObject& object : objects) {
      if (object.database == scope.database() && !object.comment.empty())
        out.push_back({class_oid, object.id, 0, object.comment});
    }
  };
  constexpr uint32_t kPublicationClass = 6104, kSubscriptionClass = 6100;
  add_own(access->descriptor().publications, kPublicationClass);
  add_own(access->descriptor().subscriptions, kSubscriptionClass);
  ASSIGN_OR_RETURN(const KvBlock rows, scope.ScanForView(context, AllComments()));
  for (auto cursor = rows.Begin(); cursor.Next();) {
    CommentRecord record;
    RETURN_IF_ERROR(wire::Decode(cursor.value(), record));
    if (record.database && record.database != scope.database()) continue;
    if (record.class_oid == kExtensionClass || !FirstComment(record.class_oid, record.object).empty())
      std::erase_if(out, [&](const CatalogReader::Comment& c) {
        return c.class_oid == record.class_oid && c.object == record.object;
      });
    if (!record.text.empty()) out.push_back({record.class_oid, record.object, record.part, std::move(record.text)});
  }
  return out;
}

Status CommentStore::ForgetComments(DescriptorId owner, const std::function<bool(const CommentId&)>& choose) {
  if (!ddl_.scope.catalog().has_names()) return OkStatus();
  kv::Batch read;
  read.Scan(CommentsOf(owner));
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, read));
  kv::Batch write;
  const auto& rows = std::get<kv::ScanResponse>(read.responses[0]).rows;
  for (auto cursor = rows.Begin(); cursor.Next();) {
    CommentRecord record;
    RETURN_IF_ERROR(wire::Decode(cursor.value(), record));
    const CommentId id{owner, record.class_oid, record.object, record.part};
    if (choose(id)) write.Delete(CommentKey(id));
  }
  return write.requests.empty() ? OkStatus() : ddl_.scope.txn()->Run(ddl_.context, write);
}

Status CommentStore::ForgetCommentsOfParts(const TableDescriptor& before, const TableDescriptor& after) {
  const std::vector<CommentId> old_parts = PartsOf(before);
  const std::vector<CommentId> new_parts = PartsOf(after);
  if (std::includes(new_parts.begin(), new_parts.end(), old_parts.begin(), old_parts.end())) return OkStatus();
  return ForgetComments(before.id, [&](const CommentId& id) {
    const bool is_of_whole = id.object == before.id && id.part == 0;
    return !is_of_whole && !std::binary_search(new_parts.begin(), new_parts.end(), id);
  });
}

Status CommentStore::CopyComments(const CopiedComments& copied, const TableDescriptor& to) {
  kv::Batch read;
  read.Scan(CommentsOf(copied.from));
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, read));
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
  return write.requests.empty() ? OkStatus() : ddl_.scope.txn()->Run(ddl_.context, write);
}

}  // namespace orrery::sql
