#include "orrery/sql/catalog/online_ddl.h"

#include "orrery/sql/catalog/regional_ddl.h"
#include "sql/catalog/catalog_txn.h"
#include "sql/catalog/ddl/sequence_ddl.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

StatusOr<TablePtr> OnlineDdl::Change(const runtime::Context& context, DescriptorId table, TableLockMode mode,
                                     absl::FunctionRef<Status(const Table&, TableDescriptor&)> edit) {
  DdlResult unused;
  const DdlContext ddl = catalog_.MakeDdlContext(context, unused);
  const ScopedLocking locking(catalog_, {.mode = mode, .waits_for_jobs = false});
  ASSIGN_OR_RETURN(const TablePtr before, ddl.lookup.LoadById(context, table));
  if (!before) return Status(Code::kNotFound, "42P01", "relation " + ToString(table) + " does not exist");
  RETURN_IF_ERROR(ddl.changes.LockOut(context, *before));
  ddl.scope.txn()->BeginStatement();
  TableDescriptor after = before->descriptor;
  RETURN_IF_ERROR(edit(*before, after));
  for (const ColumnDescriptor& column : after.columns) {
    const int ordinal = before->OrdinalOfId(column.id);
    if (column.inherits_identity) continue;
    if (!column.is_identity() || ordinal < 0 || before->columns()[size_t(ordinal)].type == column.type) continue;
    ASSIGN_OR_RETURN(const TablePtr sequence, SequenceDdl(ddl).IdentityOf(column));
    RETURN_IF_ERROR(SequenceDdl(ddl).ChangeOptions(sequence, {.type = column.type}, SequenceChange::kAlterIdentity));
  }
  return DescriptorWriter(ddl).Replace(before, std::move(after));
}

StatusOr<DescriptorId> OnlineDdl::NewId(const runtime::Context& context) {
  DdlResult unused;
  return catalog_.MakeDdlContext(context, unused).scope.NewId(context);
}

StatusOr<TablePtr> OnlineDdl::Peek(const runtime::Context& context, DescriptorId table) {
  DdlResult unused;
  const DdlContext ddl = catalog_.MakeDdlContext(context, unused);
  ASSIGN_OR_RETURN(const CommittedValue stored, ReadCommitted(context, ddl.scope.catalog().db(), DescriptorKey(table)));
  if (!stored.value) return TablePtr();
  ASSIGN_OR_RETURN(TableDescriptor descriptor, DecodeDescriptor(*stored.value));
  std::string schema = ddl.schemas.SchemaNameOf(descriptor.schema);
  return MakeTable(std::move(descriptor), std::move(schema));
}

StatusOr<TablePtr> OnlineDdl::PeekOwned(const runtime::Context& context, const TableName& name) {
  DdlResult unused;
  const DdlContext ddl = catalog_.MakeDdlContext(context, unused);
  for (const std::string& schema : name.schema.empty() ? ddl.schemas.SearchPath() : std::vector{name.schema}) {
    ASSIGN_OR_RETURN(const bool may_use, ddl.privileges.MayUseSchema(context, schema));
    if (!may_use || !ddl.schemas.FindSchema(schema)) continue;
    ASSIGN_OR_RETURN(const NamespaceRecord record, ddl.lookup.FindRelation(context, schema, name.name));
    if (!record.id) continue;
    TablePtr table = ddl.changes.FindOwn(record.id).value_or(nullptr);
    if (!table) {
      ASSIGN_OR_RETURN(table, Peek(context, record.id));
    }
    if (table) RETURN_IF_ERROR(ddl.privileges.CheckOwner(context, *table));
    return table;
  }
  return TablePtr();
}

Status OnlineDdl::AwaitOlderUsers(const runtime::Context& context, const Table& table, TableLockMode mode) {
  DdlResult unused;
  CatalogScope& scope = catalog_.MakeDdlContext(context, unused).scope;
  const auto shown = pins_.ShowWait(table.id(), mode);
  Timestamp ended;
  RETURN_IF_ERROR(scope.WaitForLocks(context, [&](const runtime::Context& limited) -> Status {
    ASSIGN_OR_RETURN(ended, pins_.AwaitUsers(limited, table.descriptor, mode, table.descriptor.version));
    return OkStatus();
  }));
  while (scope.catalog().db().Now() <= ended) RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 5ms));
  return OkStatus();
}

std::shared_ptr<void> OnlineDdl::ShowJob(DescriptorId table) { return pins_.ShowJob(table); }

RegionalDdl OnlineDdl::Regional(const runtime::Context& context, DdlResult& result) {
  return {context, catalog_, result};
}

}  // namespace orrery::sql
