#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "orrery/kv/client/database.h"
#include "sql/catalog/catalog_impl.h"
#include "sql/catalog/catalog_txn.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/ddl/temporary_ddl.h"
#include "sql/catalog/dependencies/drop_objects.h"

namespace orrery::sql {

Status CatalogImpl::RunChange(const runtime::Context& context, std::string_view name, TemporarySchema* temporary,
                              const std::function<Status(const DdlContext&)>& body) {
  std::unique_ptr<CatalogTxnImpl> changes;
  const Status status = db_.RunTxn(context, name, [&](kv::Txn& txn) {
    if (changes) changes->OnRolledBack(CatalogTxn::End::kRolledBack);
    changes = std::make_unique<CatalogTxnImpl>(*this);
    changes->SetTxn(&txn);
    changes->SetTemporary(temporary);
    if (temporary != nullptr) changes->SetDatabase(temporary->database);
    DdlResult ignored;
    return body(changes->MakeDdlContext(context, ignored));
  });
  if (!changes) return status;
  if (status.ok()) changes->OnCommitted(context);
  else changes->OnRolledBack(CatalogTxn::End::kUnknown);
  return status;
}

Status CatalogImpl::SettleTemporary(const runtime::Context& context, TemporarySchema& schema) {
  const std::vector<DescriptorId> dropped(schema.to_drop.begin(), schema.to_drop.end());
  std::vector<DescriptorId> emptied(schema.to_empty.begin(), schema.to_empty.end());
  std::erase_if(emptied, [&](DescriptorId id) { return schema.to_drop.contains(id); });
  if (dropped.empty() && emptied.empty()) return OkStatus();
  RETURN_IF_ERROR(RunChange(context, "on commit", &schema, [&](const DdlContext& ddl) -> Status {
    RETURN_IF_ERROR(TemporaryDdl(ddl).DropTemporaries(dropped));
    return TemporaryDdl(ddl).EmptyTemporaries(emptied);
  }));
  schema.to_drop.clear();
  schema.to_empty.clear();
  return OkStatus();
}

Status CatalogImpl::DropSchemaOfSession(const runtime::Context& context, DescriptorId schema) {
  return RunChange(context, "drop temporary tables", nullptr, [&](const DdlContext& ddl) -> Status {
    ASSIGN_OR_RETURN(const CatalogSet all, access_.FindCatalogs(context, kAllDatabases));
    for (const auto& [database, catalog] : all.databases)
      if (std::ranges::count(RoutinesOf(catalog->descriptor), schema, &RoutineDescriptor::schema) > 0 ||
          std::ranges::count(catalog->types, schema, &TypeDescriptor::schema) > 0)
        ddl.scope.SetDatabase(database);
    ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, ddl.lookup.ListAllTables(context));
    std::vector<DescriptorId> relations;
    for (const TablePtr& table : tables)
      if (table->descriptor.schema == schema) relations.push_back(table->id());
    RETURN_IF_ERROR(TemporaryDdl(ddl).DropTemporaries(relations));
    ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindAccess(context));
    DropRequest request{.cascade = true};
    for (const TypeDescriptor& type : access->types()) {
      if (type.schema == schema && type.kind != UserTypeKind::kMultirange)
        request.objects.emplace_back(ObjectClass::kType, type.id);
    }
    for (const RoutinePtr& routine : RoutinesOf(*access)) {
      if (routine->schema != schema || routine->kind == RoutineKind::kRowType || routine->Attribute("constructor"))
        continue;
      request.objects.emplace_back(ObjectClass::kRoutine, routine->id);
    }
    RETURN_IF_ERROR(DropObjects(ddl, request));
    // No statement is there to copy the rows of a table that has lost its key.
    if (!ddl.result.jobs.empty()) return UnsupportedError("dropping a temporary routine that a primary key needs");
    kv::Batch write;
    write.Delete(TemporarySchemas::RecordKey(schema));
    return ddl.scope.txn()->Run(context, write);
  });
}

Status CatalogImpl::DropTemporary(const runtime::Context& context, TemporarySchema& schema) {
  if (!schema.id) return OkStatus();
  RETURN_IF_ERROR(DropSchemaOfSession(context, schema.id));
  temporaries_.Forget(schema.id);
  schema.id = {};
  schema.relations.clear();
  schema.to_drop.clear();
  schema.to_empty.clear();
  return OkStatus();
}

void CatalogImpl::EndTemporary(const TemporarySchema& schema) {
  if (!schema.id) return;
  temporaries_.Forget(schema.id);
  Enqueue({.kind = Job::Kind::kDropTemporary, .storage = schema.id, .span = {}});
}

}  // namespace orrery::sql
