#include "sql/catalog/ddl/owned_objects.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "orrery/sql/catalog/ddl/type_commands.h"
#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/extension_users.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parsed_names.h"
#include "sql/catalog/ddl/naming.h"

namespace orrery::sql {

bool CatalogTxnImpl::OwnedObjects::IsOwned(RoleId owner) const {
  return std::ranges::find(owners_, owner) != owners_.end();
}

// Tables are dropped together, as their foreign keys may form cycles.
void CatalogTxnImpl::OwnedObjects::AddRelations(const std::vector<TablePtr>& relations) {
  std::vector<TableName> tables;
  std::vector<TableName> sequences;
  for (auto at = relations.rbegin(); at != relations.rend(); ++at) {
    const Table& relation = **at;
    if (!IsOwned(OwnerOf(relation.descriptor))) continue;
    const TableName name{relation.schema_name, relation.name()};
    if (relation.is_sequence() || relation.descriptor.kind == RelationKind::kTable) {
      (relation.is_sequence() ? sequences : tables).push_back(name);
      continue;
    }
    pending_.emplace_back([this, name, materialized = !relation.is_view()](bool cascade, DdlResult& result) {
      return txn_.Run(context_, DropViewsCommand{{name}, materialized, true, cascade}, result);
    });
  }
  std::ranges::reverse(tables);
  if (!tables.empty()) {
    pending_.emplace_back([this, tables](bool cascade, DdlResult& result) {
      return txn_.Run(context_, DropTablesCommand{tables, true, cascade}, result);
    });
  }
  for (const TableName& name : sequences) {
    pending_.emplace_back([this, name](bool cascade, DdlResult& result) {
      return txn_.Run(context_, DropSequencesCommand{{name}, true, cascade}, result);
    });
  }
}

void CatalogTxnImpl::OwnedObjects::AddTypes(const Access& access) {
  for (auto type = access.types().rbegin(); type != access.types().rend(); ++type) {
    const SchemaDescriptor* const schema = access.FindSchema(type->schema);
    if (!IsOwned(type->owner) || schema == nullptr || schema->database != txn_.database_) continue;
    ParsedTypeName name;
    name.names = {schema->name, type->name};
    pending_.emplace_back([this, name](bool cascade, DdlResult& result) {
      const auto statement = std::make_shared<TypeStatement>();
      statement->command = "DROP TYPE";
      statement->action = DropTypes{{name}, true, cascade};
      return txn_.Run(context_, std::make_shared<const TypeCommand>(TypeCommand{statement}), result);
    });
  }
}

void CatalogTxnImpl::OwnedObjects::AddSchemasAndTheirObjects(const Access& access) {
  const auto run = [this](const auto& command, DdlResult& result) {
    const NameStatement statement{.command = "DROP OWNED", .action = {}};
    return Naming(txn_, context_, statement, result).Run(command);
  };
  for (const CollationDescriptor& collation : access.descriptor().collations) {
    const SchemaDescriptor* const schema = access.FindSchema(collation.schema);
    if (!IsOwned(collation.owner) || schema == nullptr || schema->database != txn_.database_) continue;
    const ParsedTableName name{.schema = schema->name, .name = collation.name};
    pending_.emplace_back([run, name](bool cascade, DdlResult& result) {
      return run(DropCollations{{name}, true, cascade}, result);
    });
  }
  for (const ExtensionDescriptor& extension : access.descriptor().extensions) {
    if (!IsOwned(extension.owner) || extension.database != txn_.database_) continue;
    pending_.emplace_back([this, extension](bool cascade, DdlResult&) { return DropExtension(extension, cascade); });
  }
  for (const SchemaDescriptor& schema : access.schemas()) {
    if (!IsOwned(schema.owner) || schema.database != txn_.database_) continue;
    pending_.emplace_back([run, name = schema.name](bool cascade, DdlResult& result) {
      return run(DropSchemas{{name}, true, cascade}, result);
    });
  }
}

Status CatalogTxnImpl::OwnedObjects::DropExtension(const ExtensionDescriptor& extension, bool cascade) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, txn_.ListTables(context_));
  std::string detail;
  for (const std::string& user : UsersOfExtension(extension, tables)) detail += (detail.empty() ? "" : "\n") + user;
  if (!detail.empty() && cascade) return UnsupportedError("DROP EXTENSION … CASCADE of what is used");
  if (!detail.empty()) return StillNeeded("extension " + extension.name, {}).WithDetail(detail);
  return txn_.SetExtensions(context_, [&](std::vector<ExtensionDescriptor>& extensions, uint32_t) {
    std::erase_if(extensions, [&](const ExtensionDescriptor& other) { return other.id == extension.id; });
    return OkStatus();
  });
}

Status CatalogTxnImpl::OwnedObjects::Run(const Dropper& drop, bool cascade) {
  DdlResult inner;
  RETURN_IF_ERROR(drop(cascade, inner));
  for (TableJob& job : inner.jobs) result_.jobs.push_back(std::move(job));
  for (DdlNotice& notice : inner.notices)
    if (!notice.message.ends_with(", skipping")) result_.notices.push_back(std::move(notice));
  return OkStatus();
}

// The objects depend on each other in any order of kinds, so one that is still needed is tried again in the next round.
// A round without progress means that an object of another role is in the way.
Status CatalogTxnImpl::OwnedObjects::Drop(const DropOwned& statement) {
  ASSIGN_OR_RETURN(const AccessPtr access, txn_.FindAccess(context_));
  ASSIGN_OR_RETURN(const std::vector<TablePtr> relations, txn_.ListTables(context_));
  AddRelations(relations);
  AddTypes(*access);
  AddSchemasAndTheirObjects(*access);
  const bool is_one = pending_.size() == 1;
  bool cascade = false;
  while (!pending_.empty()) {
    std::vector<Dropper> needed;
    Status first;
    for (const Dropper& drop : pending_) {
      const Status status = Run(drop, cascade);
      if (status.ok()) continue;
      if (status.sqlstate() != "2BP01") return status;
      if (first.ok()) first = status;
      needed.push_back(drop);
    }
    if (needed.size() == pending_.size()) {
      if (cascade || !statement.cascade)
        return is_one ? first : StillNeeded(kManyObjects, {}).WithDetail(first.fields().detail);
      cascade = true;
    }
    pending_ = std::move(needed);
  }
  return OkStatus();
}

}  // namespace orrery::sql
